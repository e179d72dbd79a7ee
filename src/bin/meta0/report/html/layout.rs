//! The position and size of each block of a picture.
//!
//! The parts of a block are placed in rows, like words, and determine its size. All sizes are whole
//! pixels. Pictures are never scaled, so their text has the same size as other text. A web page
//! places the outermost blocks itself.

use std::mem;
use std::slice::Iter;

use meta0::reports::{DomainLoad, ServiceLoad};
use meta0::{CheckReport, Level};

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
        state.loads().iter().partition(|load| load.location().is_some());
    // This is the order of the domains. Services of one location stay in the order of their
    // addresses.
    known.sort_by_key(|load| load.location());
    let levels = distinct_levels(state);
    let mut levels: Vec<_> =
        levels.map(|level| (level, state.domain_loads(level).iter())).collect();
    let mut blocks = nest(&mut levels, &known);
    if levels.is_empty() && !blocks.is_empty() {
        blocks = vec![Block::new(Content::Cluster, blocks)];
    }
    if !unknown.is_empty() {
        blocks.push(Block::new(Content::Unknown, services(&unknown)));
    }
    blocks
}

/// The blocks of the first level, which contain those of the other levels.
fn nest<'a>(
    levels: &mut [(Level, Iter<'a, DomainLoad>)],
    members: &[&'a ServiceLoad],
) -> Vec<Block<'a>> {
    let Some(((level, domains), finer)) = levels.split_first_mut() else {
        return services(members);
    };
    let is_one_domain = |a: &&ServiceLoad, b: &&ServiceLoad| match (a.location(), b.location()) {
        (Some(a), Some(b)) => a.shares(b, *level),
        _ => false,
    };
    let block = |(members, domain)| Block::new(Content::Domain(domain), nest(finer, members));
    sorted(members.chunk_by(is_one_domain).zip(domains).map(block).collect())
}

fn services<'a>(services: &[&'a ServiceLoad]) -> Vec<Block<'a>> {
    sorted(services.iter().map(|load| Block::new(Content::Service(load), Vec::new())).collect())
}

/// The blocks in the order of the tables of a report.
fn sorted(mut blocks: Vec<Block<'_>>) -> Vec<Block<'_>> {
    blocks.sort_by_cached_key(|block| match block.content {
        Content::Domain(domain) => natural_key(domain.name()),
        Content::Service(load) => load
            .location()
            .map_or_else(|| natural_key(load.name()), |it| natural_key(&it.to_string())),
        Content::Cluster | Content::Unknown => Vec::new(),
    });
    blocks
}

/// The sizes in a picture, which depend on the number of services.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scale {
    pub(crate) cells: Cells,
    width: u32,
    height: u32,
    /// The space between blocks and around them.
    gap: u32,
    /// The height of the name of a block at each depth.
    lines: [u32; 4],
}

/// The content of the block of a service.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Cells {
    Names,
    Loads,
    Colours,
}

impl Scale {
    const LARGE: Self =
        Self { cells: Cells::Names, width: 149, height: 34, gap: 6, lines: [26, 20, 20, 20] };
    const MEDIUM: Self =
        Self { cells: Cells::Loads, width: 45, height: 18, gap: 4, lines: [24, 18, 16, 16] };
    const SMALL: Self =
        Self { cells: Cells::Colours, width: 10, height: 10, gap: 2, lines: [24, 18, 0, 0] };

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
        Self { cells: Cells::Colours, width: side, height: side, gap: 1, lines: [0; 4] }
    }

    /// The height of the name of a block. `depth` is the number of blocks around it.
    pub(crate) fn line(self, depth: usize) -> u32 {
        self.lines.get(depth).copied().unwrap_or_default()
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

    /// Places the parts of a block. Its width is at most `most`, if no single part is wider.
    pub(crate) fn place(&mut self, scale: Scale, depth: usize, most: u32) {
        (self.width, self.height) = (scale.width, scale.height);
        if self.parts.is_empty() {
            return;
        }
        let (gap, top) = (scale.gap, scale.line(depth).max(scale.gap));
        let room = most.saturating_sub(2 * gap);
        for part in &mut self.parts {
            part.place(scale, depth + 1, room);
        }
        let (width, height) = place_in_rows(&mut self.parts, room, gap, top);
        // With one part in each row, all parts get the same width.
        if self.parts.iter().all(|part| part.x == gap) {
            for part in &mut self.parts {
                part.width = width;
            }
        }
        (self.width, self.height) = (width + 2 * gap, height + gap);
    }
}

/// Places blocks in rows, the first of them at the height `top`. Returns the width of the widest
/// row, and the height where the last one ends.
fn place_in_rows(parts: &mut [Block<'_>], room: u32, gap: u32, top: u32) -> (u32, u32) {
    let most = row_length(parts, room, gap);
    let (mut widest, mut y, mut rest) = (0, top, parts);
    while !rest.is_empty() {
        let (mut fit, mut width) = (0, 0);
        while let Some(part) = rest.get(fit).filter(|_| fit < most)
            && (fit == 0 || width + gap + part.width <= room)
        {
            width += part.width + if fit == 0 { 0 } else { gap };
            fit += 1;
        }
        let (row, others) = mem::take(&mut rest).split_at_mut(fit);
        let height = row.iter().map(|part| part.height).max().unwrap_or_default();
        let mut x = gap;
        for part in row {
            (part.x, part.y, part.height) = (x, y, height);
            x += part.width + gap;
        }
        (widest, y, rest) = (widest.max(width), y + height + gap, others);
    }
    (widest, y - gap)
}

/// The maximum number of blocks in a row. If all blocks have the same width, the rows get about the
/// same number.
fn row_length(parts: &[Block<'_>], room: u32, gap: u32) -> usize {
    let Some(first) = parts.first() else { return usize::MAX };
    if parts.iter().any(|part| part.width != first.width) {
        return usize::MAX;
    }
    let fit = usize::try_from((room + gap) / (first.width + gap)).unwrap_or_default();
    parts.len().div_ceil(parts.len().div_ceil(fit.max(1)))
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

    /// Whether all parts of a block are inside it, and no two overlap.
    fn has_room(placed: &Block<'_>) -> bool {
        let ends = |part: &Block<'_>| [part.x + part.width, part.y + part.height];
        let is_apart = |a: &Block<'_>, b: &Block<'_>| {
            let ([ax, ay], [bx, by]) = (ends(a), ends(b));
            ax < b.x || bx < a.x || ay < b.y || by < a.y
        };
        placed.parts.iter().enumerate().all(|(place, part)| {
            let [x, y] = ends(part);
            let is_inside = x < placed.width && y < placed.height;
            let mut others = placed.parts[..place].iter();
            is_inside && others.all(|other| is_apart(part, other)) && has_room(part)
        })
    }

    proptest! {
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
