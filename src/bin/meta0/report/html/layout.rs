//! The position and size of each block of a picture.
//!
//! The parts of a block are placed in rows, like words, and determine its size. All sizes are whole
//! pixels. Pictures are never scaled, so their text has the same size as other text. A web page
//! places the outermost blocks itself.

use std::mem;
use std::slice::Iter;

use meta0::reports::{DomainLoad, ServiceLoad};
use meta0::{CheckReport, Level};

use super::label::{Font, MARGIN};
use crate::report::distinct_levels;
use crate::text::words::natural_key;

/// The maximum width of an outermost block, which fits on a phone.
pub(crate) const PANEL: u32 = 344;

/// A domain with its parts, or a service.
#[derive(Debug, Clone)]
pub(crate) struct Block<'a> {
    pub(crate) content: Content<'a>,
    pub(crate) parts: Vec<Block<'a>>,
    /// The position in the block around it.
    pub(crate) x: u32,
    pub(crate) y: u32,
    pub(crate) width: u32,
    pub(crate) height: u32,
}

/// A point of a picture, from its upper left corner.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Position {
    pub(crate) x: u32,
    pub(crate) y: u32,
}

/// What a block stands for.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Content<'a> {
    Domain(&'a DomainLoad),
    Service(&'a ServiceLoad),
    /// All services, if no level divides them into several domains.
    Cluster,
    /// All unknown services.
    Unknown,
}

/// The outermost blocks of a cluster, in the order of their locations. Unknown services come last.
pub(crate) fn blocks(state: &CheckReport) -> Vec<Block<'_>> {
    let (mut known, unknown): (Vec<_>, Vec<_>) =
        state.loads().iter().partition(|load| load.location.is_some());
    // This is the order of the domains. Services of one location stay in the order of their
    // addresses.
    known.sort_by_key(|&load| &load.location);

    let mut levels: Vec<_> = distinct_levels(state)
        .map(|level| LevelCursor { level, domains: state.domain_loads(level).iter() })
        .collect();
    let mut blocks = nest(&mut levels, &known);
    if levels.is_empty() && !blocks.is_empty() {
        blocks = vec![Block::new(Content::Cluster, blocks)];
    }
    if !unknown.is_empty() {
        blocks.push(Block::new(Content::Unknown, service_blocks(&unknown)));
    }
    blocks
}

/// The domains of a level that have no block yet, in the order of their locations.
struct LevelCursor<'a> {
    level: Level,
    domains: Iter<'a, DomainLoad>,
}

/// The blocks of the first level, which contain those of the other levels.
fn nest<'a>(levels: &mut [LevelCursor<'a>], services: &[&'a ServiceLoad]) -> Vec<Block<'a>> {
    let Some((cursor, finer_levels)) = levels.split_first_mut() else {
        return service_blocks(services);
    };
    // Services and domains have the same order, so each run of services is the next domain. The
    // runs come first in `zip`, so that their end takes no domain from the cursor.
    let level = cursor.level;
    let runs = services.chunk_by(|a, b| share_domain(a, b, level));
    let mut blocks = Vec::new();
    for (members, domain) in runs.zip(&mut cursor.domains) {
        blocks.push(Block::new(Content::Domain(domain), nest(finer_levels, members)));
    }
    sorted(blocks)
}

fn share_domain(a: &ServiceLoad, b: &ServiceLoad, level: Level) -> bool {
    match (a.location.as_ref(), b.location.as_ref()) {
        (Some(a), Some(b)) => a.shares(b, level),
        _ => false,
    }
}

fn service_blocks<'a>(services: &[&'a ServiceLoad]) -> Vec<Block<'a>> {
    let blocks = services.iter().map(|load| Block::new(Content::Service(load), Vec::new()));
    sorted(blocks.collect())
}

/// The blocks in the order of the tables of a report.
fn sorted(mut blocks: Vec<Block<'_>>) -> Vec<Block<'_>> {
    blocks.sort_by_cached_key(|block| match block.content {
        Content::Domain(domain) => natural_key(domain.name()),
        Content::Service(load) => match &load.location {
            Some(location) => natural_key(&location.to_string()),
            None => natural_key(load.name()),
        },
        Content::Cluster | Content::Unknown => Vec::new(),
    });
    blocks
}

/// The sizes in a picture, which depend on the number of services.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scale {
    pub(crate) cells: Cells,
    /// The size of the block of a service.
    width: u32,
    height: u32,
    /// The space between blocks and around them.
    gap: u32,
    /// The height of the name of a block at each depth.
    name_heights: [u32; 4],
}

/// The content of the block of a service.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Cells {
    Names,
    Loads,
    Colours,
}

impl Scale {
    const LARGE: Self = Self {
        cells: Cells::Names,
        width: 149,
        height: 34,
        gap: 6,
        name_heights: [26, 20, 20, 20],
    };
    const MEDIUM: Self =
        Self { cells: Cells::Loads, width: 45, height: 18, gap: 4, name_heights: [24, 18, 16, 16] };
    const SMALL: Self =
        Self { cells: Cells::Colours, width: 10, height: 10, gap: 2, name_heights: [24, 18, 0, 0] };

    pub(crate) const fn new(services: usize) -> Self {
        match services {
            0..=32 => Self::LARGE,
            33..=200 => Self::MEDIUM,
            _ => Self::SMALL,
        }
    }

    /// The sizes of a small picture without text.
    pub(crate) const fn miniature(services: usize) -> Self {
        let side = match services {
            0..=32 => 16,
            33..=200 => 7,
            _ => 3,
        };
        Self { cells: Cells::Colours, width: side, height: side, gap: 1, name_heights: [0; 4] }
    }

    /// The height of the name of a block. `depth` is the number of blocks around it.
    pub(crate) fn name_height(self, depth: usize) -> u32 {
        self.name_heights.get(depth).copied().unwrap_or_default()
    }
}

/// Places the parts of outermost blocks, which all get the same width and the position 0.
pub(crate) fn place(blocks: &mut [Block<'_>], scale: Scale) {
    for block in &mut *blocks {
        block.place(scale, 0, PANEL);
    }
    let width = blocks.iter().map(|block| block.width).max().unwrap_or_default();
    for block in blocks {
        block.width = width;
    }
}

impl<'a> Block<'a> {
    pub(crate) const fn new(content: Content<'a>, parts: Vec<Self>) -> Self {
        Self { content, parts, x: 0, y: 0, width: 0, height: 0 }
    }

    /// The name of a block with parts, and its font. `depth` is the number of blocks around it.
    pub(super) fn heading(&self, depth: usize) -> (&'a str, Font) {
        let font = if depth == 0 { Font::Heading } else { Font::Plain };
        let name = match self.content {
            Content::Domain(domain) if depth == 0 => domain.name(),
            // The blocks around an inner domain show the beginning of its name.
            Content::Domain(domain) => domain.name().rsplit('.').next().unwrap_or_default(),
            Content::Service(load) => load.name(),
            Content::Cluster => "services",
            Content::Unknown => "not in the list",
        };
        (name, font)
    }

    /// The position in the picture, if the block around this one is at `origin`.
    pub(crate) const fn position_from(&self, origin: Position) -> Position {
        Position { x: origin.x + self.x, y: origin.y + self.y }
    }

    /// Places the parts of a block. Its width is at most `max_width`, if no single part is wider.
    pub(crate) fn place(&mut self, scale: Scale, depth: usize, max_width: u32) {
        if self.parts.is_empty() {
            self.width = scale.width;
            self.height = scale.height;
            return;
        }

        let gap = scale.gap;
        let room = max_width.saturating_sub(2 * gap);
        for part in &mut self.parts {
            part.place(scale, depth + 1, room);
        }
        let top = scale.name_height(depth).max(gap);
        let extent = place_in_rows(&mut self.parts, room, gap, top);

        // With one part in each row, all parts get the same width.
        let is_one_column = self.parts.iter().all(|part| part.x == gap);
        if is_one_column {
            for part in &mut self.parts {
                part.width = extent.width;
            }
        }
        self.width = extent.width + 2 * gap;
        if scale.name_height(depth) > 0 {
            let (name, font) = self.heading(depth);
            self.width = self.width.max(max_width.min(font.width(name) + 2 * MARGIN));
        }
        self.height = extent.bottom + gap;
    }
}

/// The space that rows of blocks take.
struct Extent {
    /// The width of the widest row.
    width: u32,
    /// The height where the last row ends.
    bottom: u32,
}

/// Places blocks in rows, the first of them at the height `top`.
fn place_in_rows(parts: &mut [Block<'_>], room: u32, gap: u32, top: u32) -> Extent {
    let max_length = max_row_length(parts, room, gap);
    let mut widest = 0;
    let mut y = top;
    let mut unplaced = parts;
    while !unplaced.is_empty() {
        let RowSize { length, width } = first_row(unplaced, max_length, room, gap);
        let (row, rest) = mem::take(&mut unplaced).split_at_mut(length);
        unplaced = rest;

        // All blocks of a row get the height of the highest one.
        let height = row.iter().map(|part| part.height).max().unwrap_or_default();
        let mut x = gap;
        for part in row {
            part.x = x;
            part.y = y;
            part.height = height;
            x += part.width + gap;
        }
        widest = widest.max(width);
        y += height + gap;
    }
    Extent { width: widest, bottom: y - gap }
}

struct RowSize {
    /// The number of blocks.
    length: usize,
    width: u32,
}

/// Measures the row that the first blocks fill. It has the first block even if that is too wide.
fn first_row(parts: &[Block<'_>], max_length: usize, room: u32, gap: u32) -> RowSize {
    let mut row = RowSize { length: 0, width: 0 };
    for part in parts.iter().take(max_length) {
        let is_first = row.length == 0;
        let width = if is_first { part.width } else { row.width + gap + part.width };
        if !is_first && width > room {
            break;
        }
        row = RowSize { length: row.length + 1, width };
    }
    row
}

/// The maximum number of blocks in a row. If all blocks have the same width, the rows get about the
/// same number.
fn max_row_length(parts: &[Block<'_>], room: u32, gap: u32) -> usize {
    let Some(first) = parts.first() else { return usize::MAX };
    if parts.iter().any(|part| part.width != first.width) {
        return usize::MAX;
    }
    let fitting = usize::try_from((room + gap) / (first.width + gap)).unwrap_or_default();
    let rows = parts.len().div_ceil(fitting.max(1));
    parts.len().div_ceil(rows)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn block(parts: Vec<Block<'static>>) -> Block<'static> {
        Block::new(Content::Cluster, parts)
    }

    fn blocks() -> impl Strategy<Value = Block<'static>> {
        let service = Just(()).prop_map(|()| block(Vec::new()));
        service.prop_recursive(4, 200, 12, |parts| vec(parts, 1..12).prop_map(block))
    }

    fn right(block: &Block<'_>) -> u32 {
        block.x + block.width
    }

    fn bottom(block: &Block<'_>) -> u32 {
        block.y + block.height
    }

    fn are_apart(a: &Block<'_>, b: &Block<'_>) -> bool {
        right(a) < b.x || right(b) < a.x || bottom(a) < b.y || bottom(b) < a.y
    }

    /// Whether all parts of a block are inside it, and no two overlap.
    fn has_room(placed: &Block<'_>) -> bool {
        placed.parts.iter().enumerate().all(|(index, part)| {
            let is_inside = right(part) < placed.width && bottom(part) < placed.height;
            let is_apart = placed.parts[..index].iter().all(|other| are_apart(part, other));
            is_inside && is_apart && has_room(part)
        })
    }

    proptest! {
        #![proptest_config(crate::depth::seeded())]

        #[test]
        fn no_block_covers_another(
            mut blocks in vec(blocks(), 1..5),
            services in 0_usize..1_000,
        ) {
            place(&mut blocks, Scale::new(services));
            for placed in blocks {
                prop_assert!(placed.width <= PANEL && has_room(&placed), "{placed:?}");
            }
        }
    }
}
