//! The picture of a cluster: blocks for sites, racks, hosts and services, which are coloured by
//! their loads.

use std::collections::BTreeMap;

use askama::Template;
use meta0::questions::{Harm, WorstOptions};
use meta0::reports::{Band, ServiceLoad};
use meta0::{CheckReport, Level};

use crate::input::Placement;
use crate::report::html::layout::{Block, Cells, Content, Scale, blocks, place};
use crate::text::words::{agree, escaped, plural};

/// The classes of the colours, and their meanings.
pub(crate) const LEGEND: [(&str, &str); 10] = [
    ("less3", "over 33% too few"),
    ("less2", "over 10% too few"),
    ("less1", "slightly too few"),
    ("fair", "in its band"),
    ("more1", "slightly too many"),
    ("more2", "over 10% too many"),
    ("more3", "over 33% too many"),
    ("empty", "should be empty, and is"),
    ("down", "down or unknown"),
    ("fair stops", "its loss stops bases"),
];

/// A picture of the cluster at one time.
#[derive(Debug)]
pub(crate) struct Picture {
    pub(crate) caption: &'static str,
    pub(crate) panels: Vec<Shape>,
}

impl Picture {
    pub(crate) fn new(caption: &'static str, state: &CheckReport, harms: &LossEffects) -> Self {
        Self { caption, panels: Shape::all(state, harms) }
    }
}

/// A block and its parts, as SVG.
#[derive(Debug, Template)]
#[template(path = "shape.svg")]
pub(crate) struct Shape {
    class: String,
    pub(crate) title: String,
    x: u32,
    y: u32,
    pub(crate) width: u32,
    pub(crate) height: u32,
    lines: Vec<Line>,
    parts: Vec<Shape>,
}

#[derive(Debug)]
struct Line {
    class: &'static str,
    x: u32,
    y: u32,
    text: String,
}

impl Shape {
    /// The outermost blocks of a cluster, in the order of its locations.
    pub(crate) fn all(state: &CheckReport, harms: &LossEffects) -> Vec<Self> {
        let (mut blocks, scale) = (blocks(state), Scale::new(state.loads().len()));
        place(&mut blocks, scale);
        blocks.iter().map(|block| Self::new(block, harms, scale, 0, [0, 0])).collect()
    }

    /// `depth` is the number of blocks around this one, and `origin` is the position of its parent.
    fn new(
        block: &Block<'_>,
        harms: &LossEffects,
        scale: Scale,
        depth: usize,
        origin: [u32; 2],
    ) -> Self {
        let Block { content, width, height, .. } = *block;
        let [x, y] = [origin[0] + block.x, origin[1] + block.y];
        let stops = |block: &Block<'_>| hurt(block.content, harms).without_quorum > 0;
        // If the loss of a part stops bases, that of the whole block does too. Only the part is
        // marked.
        let is_marked = stops(block) && !block.parts.iter().any(stops);
        let colour = match content {
            Content::Service(load) => colour(load).to_owned(),
            _ => format!("d{depth}"),
        };
        let class = if is_marked { colour + " stops" } else { colour };
        let lines = lines(content, scale, depth, width).into_iter();
        let lines = lines.map(|line| Line { x: x + line.x, y: y + line.y, ..line }).collect();
        let parts = block.parts.iter().map(|part| Self::new(part, harms, scale, depth + 1, [x, y]));
        let parts = parts.collect();
        Self { class, title: title(content, harms), x, y, width, height, lines, parts }
    }
}

/// The text of a block, with positions from its upper left corner.
fn lines(content: Content<'_>, scale: Scale, depth: usize, width: u32) -> Vec<Line> {
    let left = |y, text| Line { class: "", x: 6, y, text };
    let right = |y, text| Line { class: "end", x: width - 6, y, text };
    match (content, scale.cells) {
        (Content::Service(load), Cells::Names) => {
            let state = match load.location() {
                None => format!("unknown, {}", load.load()),
                _ if !load.is_up() => format!("down, {}", load.load()),
                _ => load_label(load.load(), load.band()),
            };
            vec![left(14, clipped(load.name(), 21)), left(27, state)]
        }
        (Content::Service(load), Cells::Loads) => vec![right(13, load.load().to_string())],
        (Content::Service(_), Cells::Colours) => Vec::new(),
        _ if scale.line(depth) == 0 => Vec::new(),
        (Content::Domain(domain), _) => {
            let name = domain.name();
            let (class, name) = match depth {
                0 => ("name", name),
                _ => ("soft", name.rsplit('.').next().unwrap_or(name)),
            };
            let y = scale.line(depth) - 5;
            let room = usize::try_from(width / 12).unwrap_or_default();
            let mut lines = vec![Line { class, ..left(y, clipped(name, room.max(4))) }];
            if width > 100 {
                lines.push(Line {
                    class: "soft end",
                    ..right(y, load_label(domain.load(), domain.band()))
                });
            }
            lines
        }
        (Content::Cluster, _) => vec![Line { class: "name", ..left(19, "services".to_owned()) }],
        (Content::Unknown, _) => {
            vec![Line { class: "name", ..left(19, "not in the list".to_owned()) }]
        }
    }
}

/// A load with its distance from the band: `12 +2`.
fn load_label(load: u64, band: Option<Band>) -> String {
    match band {
        Some(band) if load < band.floor => format!("{load} -{}", band.floor - load),
        Some(band) if load > band.ceil => format!("{load} +{}", load - band.ceil),
        _ => load.to_string(),
    }
}

/// The class of the colour of a service.
pub(crate) fn colour(load: &ServiceLoad) -> &'static str {
    if !load.is_up() {
        return "down";
    }
    let (load, Some(band)) = (load.load(), load.band()) else { return "unjudged" };
    let off = band.distance(load);
    let [some, more, most] =
        if load < band.floor { ["less1", "less2", "less3"] } else { ["more1", "more2", "more3"] };
    match off {
        0 if band.ceil == 0 => "empty",
        0 => "fair",
        _ if off * 10 <= band.ceil => some,
        _ if off * 3 <= band.ceil => more,
        _ => most,
    }
}

pub(crate) fn title(content: Content<'_>, harms: &LossEffects) -> String {
    let title = match content {
        Content::Domain(domain) => {
            let name = format!("{} {}", domain.level(), domain.name());
            let held = holds(domain.load(), "replica", domain.band());
            match domain.unavailable() {
                0 => name + &held,
                beside => format!("{name}{held}; {beside} more on unavailable services"),
            }
        }
        Content::Service(load) => {
            let held = holds(load.load(), "base", load.band());
            let down = if load.is_up() { "" } else { " is down and" };
            match load.location() {
                Some(location) => format!("{} at {location}{down}{held}", load.name()),
                None => format!("{} is not in the list of services and{held}", load.name()),
            }
        }
        Content::Cluster => return "all services".to_owned(),
        Content::Unknown => return "services that are not in the list".to_owned(),
    };
    match hurt(content, harms) {
        // The loss of most services stops no base, so their titles don't mention it.
        LossEffect { without_quorum: 0, .. } if matches!(content, Content::Service(_)) => title,
        hurt => format!("{title}. {}", loss(hurt)),
    }
}

/// The effect of losing a block.
pub(crate) fn hurt(content: Content<'_>, harms: &LossEffects) -> LossEffect {
    match content {
        Content::Domain(domain) => harms.get(domain.level(), domain.name()),
        Content::Service(load) => load.location().map_or_else(LossEffect::default, |location| {
            harms.get(Level::Volume, &location.to_string())
        }),
        Content::Cluster | Content::Unknown => LossEffect::default(),
    }
}

fn holds(load: u64, noun: &str, band: Option<Band>) -> String {
    let band = band.map(|band| format!(", band {band}")).unwrap_or_default();
    format!(" holds {}{band}", plural(load, noun))
}

fn loss(hurt: LossEffect) -> String {
    let stopped = agree(hurt.without_quorum, "base loses its quorum", "bases lose their quorum");
    match (hurt.without_quorum, hurt.dead) {
        (0, _) => "If it fails, no base loses its quorum".to_owned(),
        (_, 0) => format!("If it fails, {stopped}"),
        (_, dead) => format!("If it fails, {stopped}, and no replica is left for {dead} of them"),
    }
}

/// Shortens a name in the middle, since its end distinguishes it from others.
pub(crate) fn clipped(name: &str, most: usize) -> String {
    let letters: Vec<_> = escaped(name).chars().collect();
    if letters.len() <= most {
        return letters.into_iter().collect();
    }
    let end = most / 2;
    let (start, end) = (&letters[..most - end - 1], &letters[letters.len() - end..]);
    start.iter().chain(&['…']).chain(end).collect()
}

/// The number of bases that a loss hurts, without those that are hurt already.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct LossEffect {
    pub(crate) without_quorum: u32,
    pub(crate) dead: u32,
}

/// The effects of losing each domain, by level and name.
#[derive(Debug)]
pub(crate) struct LossEffects([BTreeMap<String, LossEffect>; 4]);

impl LossEffects {
    pub(crate) fn new((mapping, topology): Placement<'_>) -> Self {
        let lost = |level, harm| {
            let options = WorstOptions::new(level, 1).harm(harm).examples(usize::MAX);
            mapping.worst_losses(topology, &options)
        };
        Self(Level::ALL.map(|level| {
            let mut hurt = BTreeMap::<_, LossEffect>::new();
            for loss in lost(level, Harm::WithoutQuorum).worst() {
                hurt.entry(loss.domains().collect()).or_default().without_quorum = loss.hurt();
            }
            for loss in lost(level, Harm::Dead).worst() {
                hurt.entry(loss.domains().collect()).or_default().dead = loss.hurt();
            }
            hurt
        }))
    }

    /// The effect of losing a domain.
    pub(crate) fn get(&self, level: Level, name: &str) -> LossEffect {
        self.0[level.index()].get(name).copied().unwrap_or_default()
    }
}
