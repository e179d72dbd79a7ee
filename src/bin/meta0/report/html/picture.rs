//! The picture of a cluster: blocks for sites, racks, hosts and services, which are coloured by
//! their loads.

use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use meta0::parts::ServiceIndex;
use meta0::questions::{Harm, WorstOptions};
use meta0::reports::{Band, DomainLoad, ServiceLoad};
use meta0::{CheckReport, Level, Service};

use crate::input::Placement;
use crate::report::html::label::{Font, MARGIN};
use crate::report::html::layout::{Block, Cells, Content, Position, Scale, blocks, place};
use crate::text::words::{agree, plural, service_label};

/// The classes of the colours, and their meanings.
const LEGEND: [(&str, &str); 14] = [
    ("less3", "over 33% too few"),
    ("less2", "over 10% too few"),
    ("less1", "slightly too few"),
    ("fair", "in its band"),
    ("first", "in its band, but fills up first"),
    ("more1", "slightly too many"),
    ("more2", "over 10% too many"),
    ("more3", "over 33% too many"),
    ("empty", "should be empty, and is"),
    ("unjudged", "up, without a band"),
    ("down", "down or unknown"),
    ("fair stops", "its loss stops bases"),
    ("used", "bar: used part of the disk"),
    ("filled", "bar: over 95% used"),
];

/// The classes and the meanings of the colours that some pictures have.
pub(super) fn legend<'a>(
    pictures: impl IntoIterator<Item = &'a Picture>,
) -> Vec<(&'static str, &'static str)> {
    let mut shapes: Vec<_> = pictures.into_iter().flat_map(|picture| &picture.panels).collect();
    let mut used = BTreeSet::new();
    while let Some(shape) = shapes.pop() {
        used.extend(shape.class.split(' '));
        used.extend(shape.gauge.as_ref().map(|gauge| gauge.class));
        shapes.extend(&shape.parts);
    }
    // The sample of a mark needs a colour too, so the last class is the one that is explained.
    let is_used =
        |classes: &str| classes.rsplit(' ').next().is_some_and(|last| used.contains(last));
    LEGEND.into_iter().filter(|(classes, _)| is_used(classes)).collect()
}

/// A picture of the cluster at one time.
#[derive(Debug)]
pub(crate) struct Picture {
    pub(crate) caption: String,
    pub(crate) panels: Vec<Shape>,
}

impl Picture {
    pub(crate) fn new(
        caption: String,
        state: &CheckReport,
        fullest: Option<&[ServiceIndex]>,
        effects: &LossEffects,
    ) -> Self {
        Self { caption, panels: Shape::all(state, Marks { effects, fullest }) }
    }
}

/// What a picture shows apart from the loads.
#[derive(Clone, Copy)]
struct Marks<'a> {
    effects: &'a LossEffects,
    /// The services that fill up first, ascending. `None` if all fill up about alike.
    fullest: Option<&'a [ServiceIndex]>,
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
    gauge: Option<Gauge>,
    parts: Vec<Shape>,
}

/// The bar at the bottom of a service, which shows how full its disk is.
#[derive(Debug)]
struct Gauge {
    class: &'static str,
    x: u32,
    bottom: u32,
    width: u32,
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
    fn all(state: &CheckReport, marks: Marks<'_>) -> Vec<Self> {
        let scale = Scale::new(state.loads().len());
        let mut blocks = blocks(state);
        place(&mut blocks, scale);
        blocks.iter().map(|block| Self::new(block, marks, scale, 0, Position::default())).collect()
    }

    /// `depth` is the number of blocks around this one, and `origin` is the position of its parent.
    fn new(
        block: &Block<'_>,
        marks: Marks<'_>,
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
            .map(|part| Self::new(part, marks, scale, depth + 1, position))
            .collect();
        let gauge = Gauge::new(block, position);
        let class = css_class(block, marks, depth);
        Self { class, title: title(block, marks.effects), x, y, width, height, lines, gauge, parts }
    }
}

impl Gauge {
    /// `None` for a domain, and if it isn't known how full the disk is.
    fn new(block: &Block<'_>, Position { x, y }: Position) -> Option<Self> {
        let Content::Service(load) = block.content else { return None };
        let percent = load.percent_full?;
        let class = if percent > u32::from(100 - Service::LOW_SPACE) { "filled" } else { "used" };
        let width = (block.width * percent.min(100)).div_ceil(100);
        Some(Self { class, x, bottom: y + block.height, width })
    }
}

/// The CSS classes of a block: its colour, and a mark if its loss stops bases.
fn css_class(block: &Block<'_>, Marks { effects, fullest }: Marks<'_>, depth: usize) -> String {
    let is_fullest = |service| fullest.is_some_and(|all| all.binary_search(&service).is_ok());
    let colour = match block.content {
        Content::Service(load)
            if colour(load) == "fair" && load.service.is_some_and(is_fullest) =>
        {
            "first".to_owned()
        }
        Content::Service(load) => colour(load).to_owned(),
        _ => format!("d{depth}"),
    };
    // If the loss of a part stops bases, that of the whole block does too. Only the part is marked.
    let stops_bases = |block: &Block<'_>| loss_effect(block.content, effects).without_quorum > 0;
    let is_marked = stops_bases(block) && !block.parts.iter().any(stops_bases);
    if is_marked { colour + " stops" } else { colour }
}

/// The text of a block, with positions from its upper left corner.
fn lines(block: &Block<'_>, scale: Scale, depth: usize, width: u32) -> Vec<Line> {
    if let Content::Service(load) = block.content {
        return service_lines(load, scale.cells, width);
    }
    // At this depth, the scale may have no room for a name.
    let Some(y) = scale.name_height(depth).checked_sub(5) else { return Vec::new() };
    let (name, font) = block.heading(depth);
    let name = font.fitted(name, width);
    let room = width.saturating_sub(font.width(&name) + 3 * MARGIN);
    let class = if depth == 0 { "name" } else { "soft" };
    let mut lines = vec![Line { class, x: MARGIN, y, text: name }];

    if let Content::Domain(domain) = block.content {
        let labels = load_labels(running_load(block), domain.band);
        if let Some(text) = labels.into_iter().find(|text| Font::Plain.width(text) <= room) {
            lines.push(Line { class: "soft end", x: width - MARGIN, y, text });
        }
    }
    lines
}

/// The replicas on the services of a block that are up. Those of drained services have to move too.
fn running_load(block: &Block<'_>) -> u64 {
    match block.content {
        Content::Service(load) if load.up => load.load,
        _ => block.parts.iter().map(running_load).sum(),
    }
}

fn service_lines(load: &ServiceLoad, cells: Cells, width: u32) -> Vec<Line> {
    match cells {
        Cells::Names => {
            let fits = |text: &String| Font::Plain.width(text) + 2 * MARGIN <= width;
            let state = if load.location.is_none() {
                format!("unknown, {}", load.load)
            } else if load.up {
                load_labels(load.load, load.band).into_iter().find(fits).unwrap_or_default()
            } else {
                format!("down, {}", load.load)
            };
            let with_weight =
                load.unscaled_weight().map(|weight| format!("{state}, weight {weight}"));
            let state = with_weight.filter(fits).unwrap_or(state);
            vec![
                Line { class: "", x: MARGIN, y: 14, text: service_name(load.name(), width) },
                Line { class: "", x: MARGIN, y: 27, text: state },
            ]
        }
        Cells::Loads => {
            vec![Line { class: "end", x: width - MARGIN, y: 13, text: load.load.to_string() }]
        }
        Cells::Colours => Vec::new(),
    }
}

/// The name of a service, short enough for its block. A planned service has `+` and the end of its
/// location, since the blocks around it show the beginning.
fn service_name(address: &str, width: u32) -> String {
    let mut label = service_label(address);
    if label == address {
        return Font::Plain.fitted(address, width);
    }
    while Font::Plain.width(&format!("+{label}")) + 2 * MARGIN > width
        && let Some((_, finer)) = label.split_once('.')
    {
        label = finer;
    }
    Font::Plain.fitted(&format!("+{label}"), width)
}

/// A load with its distance from the band, and then the load alone for a narrow block. The distance
/// is in words, `12 (2 too many)`, since a sign would read as the change that a plan makes.
fn load_labels(load: u64, band: Option<Band>) -> [String; 2] {
    let with_distance = match band {
        Some(band) if load < band.floor => format!("{load} ({} too few)", band.floor - load),
        Some(band) if load > band.ceil => format!("{load} ({} too many)", load - band.ceil),
        _ => load.to_string(),
    };
    [with_distance, load.to_string()]
}

/// The class of the colour of a service.
pub(crate) fn colour(load: &ServiceLoad) -> &'static str {
    if !load.up {
        return "down";
    }
    let Some(band) = load.band else { return "unjudged" };
    let distance = band.distance(load.load);
    if distance == 0 {
        return if band.ceil == 0 { "empty" } else { "fair" };
    }

    // The shades change at 10 % and at 33 %, as the legend says.
    let is_below = load.load < band.floor;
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
    let holds = holds_text(load, "replica", domain.band);
    let title = format!("{} {} {holds}", domain.level, domain.name());
    match domain.load + domain.unavailable - load {
        0 => title,
        replicas => format!("{title}; {replicas} more on services that are down"),
    }
}

fn service_title(load: &ServiceLoad) -> String {
    let name = load.name();
    let full = load.percent_full.map_or_default(|percent| format!("; its disk is {percent}% full"));
    let holds = holds_text(load.load, "base", load.band) + &full;
    match &load.location {
        Some(location) if load.up => format!("{name} at {location} {holds}"),
        Some(location) => format!("{name} at {location} is down and {holds}"),
        None => format!("{name} is not in the list of services and {holds}"),
    }
}

/// The effect of losing a block.
fn loss_effect(content: Content<'_>, effects: &LossEffects) -> LossEffect {
    match content {
        Content::Domain(domain) => effects.get(domain.level, domain.name()),
        Content::Service(load) => match &load.location {
            Some(location) => effects.get(Level::Volume, &location.to_string()),
            None => LossEffect::default(),
        },
        Content::Cluster | Content::Unknown => LossEffect::default(),
    }
}

fn holds_text(load: u64, noun: &str, band: Option<Band>) -> String {
    let band = band.map_or_default(|band| format!(", band {band}"));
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

#[cfg(test)]
mod tests {
    use meta0::{BootstrapOptions, CheckOptions, Digits, PrefixMapping, Rules, Service, Topology};
    use proptest::prelude::*;

    use super::*;

    fn assert_labels_apart(shape: &Shape) {
        let mut right_edges = BTreeMap::new();
        for line in &shape.lines {
            let font = if line.class == "name" { Font::Heading } else { Font::Plain };
            let width = font.width(&line.text);
            let left = if line.class.ends_with("end") { line.x - width } else { line.x };
            let taken = right_edges.insert(line.y, left + width).unwrap_or(shape.x);
            assert!(taken < left && left + width < shape.x + shape.width, "{shape:?}");
        }
        shape.parts.iter().for_each(assert_labels_apart);
    }

    proptest! {
        #![proptest_config(crate::depth::config(400))]

        #[test]
        fn each_label_has_room_in_its_block(name in "[a-zA-Z0-9-]{1,40}", hosts in 2..30_u32, disks in 1..4_u32) {
            let service = |n: u32| {
                let host = n / disks;
                let location = format!("{name}{}.r{}.{name}{host}.d{n}", host % 2, host % 3);
                Service::new(format!("{name}:{n}"), location.parse().unwrap())
            };
            let rules = Rules::new(1).unwrap();
            let old = Topology::new([service(0)]).unwrap();
            let mapping = PrefixMapping::bootstrap(&old, Digits::MAX, &BootstrapOptions::new(rules));
            let topology = Topology::new((0..hosts * disks).map(service)).unwrap();
            let state = mapping.unwrap().check(&topology, &CheckOptions::new(rules));
            let picture = Picture::new(String::new(), &state, None, &LossEffects(Default::default()));
            picture.panels.iter().for_each(assert_labels_apart);
        }
    }
}
