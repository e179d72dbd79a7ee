//! The picture of a cluster: blocks for sites, racks, hosts and services, which are coloured by
//! their loads.

use std::collections::BTreeMap;

use askama::Template;
use meta0::questions::{Harm, WorstOptions};
use meta0::reports::{Band, DomainLoad, ServiceLoad};
use meta0::{CheckReport, Level};

use crate::input::Placement;
use crate::report::html::layout::{Block, Cells, Content, Position, Scale, blocks, place};
use crate::text::words::{agree, escaped, plural, service_label};

/// The classes of the colours, and their meanings.
pub(crate) const LEGEND: [(&str, &str); 11] = [
    ("less3", "over 33% too few"),
    ("less2", "over 10% too few"),
    ("less1", "slightly too few"),
    ("fair", "in its band"),
    ("more1", "slightly too many"),
    ("more2", "over 10% too many"),
    ("more3", "over 33% too many"),
    ("empty", "should be empty, and is"),
    ("unjudged", "up, without a band"),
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
    pub(crate) fn new(caption: &'static str, state: &CheckReport, effects: &LossEffects) -> Self {
        Self { caption, panels: Shape::all(state, effects) }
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
    pub(crate) fn all(state: &CheckReport, effects: &LossEffects) -> Vec<Self> {
        let scale = Scale::new(state.loads().len());
        let mut blocks = blocks(state);
        place(&mut blocks, scale);
        blocks
            .iter()
            .map(|block| Self::new(block, effects, scale, 0, Position::default()))
            .collect()
    }

    /// `depth` is the number of blocks around this one, and `origin` is the position of its parent.
    fn new(
        block: &Block<'_>,
        effects: &LossEffects,
        scale: Scale,
        depth: usize,
        origin: Position,
    ) -> Self {
        let Block { width, height, .. } = *block;
        let position = block.position_from(origin);
        let Position { x, y } = position;

        let mut lines = lines(block, scale, depth, width);
        for line in &mut lines {
            line.x += x;
            line.y += y;
        }
        let parts = block
            .parts
            .iter()
            .map(|part| Self::new(part, effects, scale, depth + 1, position))
            .collect();
        let class = css_class(block, effects, depth);
        Self { class, title: title(block, effects), x, y, width, height, lines, parts }
    }
}

/// The CSS classes of a block: its colour, and a mark if its loss stops bases.
fn css_class(block: &Block<'_>, effects: &LossEffects, depth: usize) -> String {
    let colour = match block.content {
        Content::Service(load) => colour(load).to_owned(),
        _ => format!("d{depth}"),
    };
    // If the loss of a part stops bases, that of the whole block does too. Only the part is marked.
    let stops_bases = |block: &Block<'_>| loss_effect(block.content, effects).without_quorum > 0;
    let is_marked = stops_bases(block) && !block.parts.iter().any(stops_bases);
    if is_marked { colour + " stops" } else { colour }
}

/// The space between a text and the left or right edge of its block.
const MARGIN: u32 = 6;

/// The text of a block, with positions from its upper left corner.
fn lines(block: &Block<'_>, scale: Scale, depth: usize, width: u32) -> Vec<Line> {
    let heading = |text: &str| Line { class: "name", x: MARGIN, y: 19, text: text.to_owned() };
    match block.content {
        Content::Service(load) => service_lines(load, scale.cells, width),
        // At this depth, the scale has no room for a name.
        _ if scale.name_height(depth) == 0 => Vec::new(),
        Content::Domain(domain) => domain_lines(domain, running_load(block), scale, depth, width),
        Content::Cluster => vec![heading("services")],
        Content::Unknown => vec![heading("not in the list")],
    }
}

/// The replicas on the services of a block that are up. Those of drained services have to move too.
fn running_load(block: &Block<'_>) -> u64 {
    match block.content {
        Content::Service(load) if load.is_up() => load.load(),
        _ => block.parts.iter().map(running_load).sum(),
    }
}

fn service_lines(load: &ServiceLoad, cells: Cells, width: u32) -> Vec<Line> {
    match cells {
        Cells::Names => {
            let state = if load.location().is_none() {
                format!("unknown, {}", load.load())
            } else if load.is_up() {
                load_label(load.load(), load.band())
            } else {
                format!("down, {}", load.load())
            };
            vec![
                Line { class: "", x: MARGIN, y: 14, text: service_name(load.name()) },
                Line { class: "", x: MARGIN, y: 27, text: state },
            ]
        }
        Cells::Loads => {
            vec![Line { class: "end", x: width - MARGIN, y: 13, text: load.load().to_string() }]
        }
        Cells::Colours => Vec::new(),
    }
}

/// The name of a service, short enough for its block. A planned service has `+` and the end of its
/// location, since the blocks around it show the beginning.
fn service_name(address: &str) -> String {
    const MAX_LETTERS: usize = 21;
    let mut label = service_label(address);
    if label == address {
        return clipped(address, MAX_LETTERS);
    }
    while label.chars().count() >= MAX_LETTERS
        && let Some((_, finer)) = label.split_once('.')
    {
        label = finer;
    }
    clipped(&format!("+{label}"), MAX_LETTERS)
}

/// The name of a domain, and its load if the block is wide enough.
fn domain_lines(
    domain: &DomainLoad,
    load: u64,
    scale: Scale,
    depth: usize,
    width: u32,
) -> Vec<Line> {
    // The blocks around an inner domain show the beginning of its name.
    let full_name = domain.name();
    let name =
        if depth == 0 { full_name } else { full_name.rsplit('.').next().unwrap_or(full_name) };
    let class = if depth == 0 { "name" } else { "soft" };
    let max_letters = usize::try_from(width / 12).unwrap_or_default().max(4);
    let y = scale.name_height(depth) - 5;

    let mut lines = vec![Line { class, x: MARGIN, y, text: clipped(name, max_letters) }];
    if width > 100 {
        let text = load_label(load, domain.band());
        lines.push(Line { class: "soft end", x: width - MARGIN, y, text });
    }
    lines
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
    let Some(band) = load.band() else { return "unjudged" };
    let distance = band.distance(load.load());
    if distance == 0 {
        return if band.ceil == 0 { "empty" } else { "fair" };
    }

    // The shades change at 10 % and at 33 %, as the legend says.
    let is_below = load.load() < band.floor;
    let [light, medium, dark] =
        if is_below { ["less1", "less2", "less3"] } else { ["more1", "more2", "more3"] };
    if distance * 10 <= band.ceil {
        light
    } else if distance * 3 <= band.ceil {
        medium
    } else {
        dark
    }
}

/// The tooltip of a block: its load, and the effect of its loss.
fn title(block: &Block<'_>, effects: &LossEffects) -> String {
    let content = block.content;
    let title = match content {
        Content::Domain(domain) => domain_title(domain, running_load(block)),
        Content::Service(load) => service_title(load),
        Content::Cluster => return "all services".to_owned(),
        Content::Unknown => return "services that are not in the list".to_owned(),
    };
    let effect = loss_effect(content, effects);
    // The loss of most services stops no base, so their titles don't mention it.
    if effect.without_quorum == 0 && matches!(content, Content::Service(_)) {
        return title;
    }
    format!("{title}. {}", loss_text(effect))
}

fn domain_title(domain: &DomainLoad, load: u64) -> String {
    let holds = holds_text(load, "replica", domain.band());
    let title = format!("{} {} {holds}", domain.level(), domain.name());
    match domain.load() + domain.unavailable() - load {
        0 => title,
        replicas => format!("{title}; {replicas} more on services that are down"),
    }
}

fn service_title(load: &ServiceLoad) -> String {
    let name = load.name();
    let holds = holds_text(load.load(), "base", load.band());
    match load.location() {
        Some(location) if load.is_up() => format!("{name} at {location} {holds}"),
        Some(location) => format!("{name} at {location} is down and {holds}"),
        None => format!("{name} is not in the list of services and {holds}"),
    }
}

/// The effect of losing a block.
fn loss_effect(content: Content<'_>, effects: &LossEffects) -> LossEffect {
    match content {
        Content::Domain(domain) => effects.get(domain.level(), domain.name()),
        Content::Service(load) => match load.location() {
            Some(location) => effects.get(Level::Volume, &location.to_string()),
            None => LossEffect::default(),
        },
        Content::Cluster | Content::Unknown => LossEffect::default(),
    }
}

fn holds_text(load: u64, noun: &str, band: Option<Band>) -> String {
    let band = band.map(|band| format!(", band {band}")).unwrap_or_default();
    format!("holds {}{band}", plural(load, noun))
}

fn loss_text(effect: LossEffect) -> String {
    if effect.without_quorum == 0 {
        return "If it fails, no base loses its quorum".to_owned();
    }
    let stopped = agree(effect.without_quorum, "base loses its quorum", "bases lose their quorum");
    match effect.dead {
        0 => format!("If it fails, {stopped}"),
        dead => format!("If it fails, {stopped}, and no replica is left for {dead} of them"),
    }
}

/// Shortens a name in the middle, since its end distinguishes it from others.
pub(crate) fn clipped(name: &str, max_letters: usize) -> String {
    let letters: Vec<_> = escaped(name).chars().collect();
    if letters.len() <= max_letters {
        return letters.into_iter().collect();
    }
    let end_length = max_letters / 2;
    let start_length = max_letters - end_length - 1;
    let start = &letters[..start_length];
    let end = &letters[letters.len() - end_length..];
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
    pub(crate) fn new(placement: Placement<'_>) -> Self {
        Self(Level::ALL.map(|level| effects_by_domain(placement, level)))
    }

    /// The effect of losing a domain.
    pub(crate) fn get(&self, level: Level, name: &str) -> LossEffect {
        self.0[level.index()].get(name).copied().unwrap_or_default()
    }
}

/// The effect of losing each domain of a level, by its name.
fn effects_by_domain(
    (mapping, topology): Placement<'_>,
    level: Level,
) -> BTreeMap<String, LossEffect> {
    let single_losses = |harm| {
        let options = WorstOptions::new(level, 1).harm(harm).examples(usize::MAX);
        mapping.worst_losses(topology, &options)
    };
    // Each loss has one domain, so collecting its domains gives the name of this domain.
    let mut effects = BTreeMap::<String, LossEffect>::new();
    for loss in single_losses(Harm::WithoutQuorum).worst() {
        effects.entry(loss.domains().collect()).or_default().without_quorum = loss.hurt();
    }
    for loss in single_losses(Harm::Dead).worst() {
        effects.entry(loss.domains().collect()).or_default().dead = loss.hurt();
    }
    effects
}
