//! The small pictures of a page: a flow diagram of the moves, the waves of a plan, the result for
//! each number of moves, and a miniature of a cluster.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use itertools::Itertools;
use meta0::questions::{Curve, CurvePoint};
use meta0::{CheckReport, Plan};

use crate::report::html::label::clipped;
use crate::report::html::layout::{Block, Content, PANEL, Position, Scale, blocks};
use crate::report::html::picture::colour;
use crate::text::words::plural;

/// The height of all ribbons together, in pixels.
const RIBBONS_HEIGHT: usize = 200;

/// The height of a name.
const NAME_HEIGHT: usize = 18;

/// The maximum number of nodes on a side. The smallest domains share one.
const MAX_NODES: usize = 20;

/// The name of the node for the smallest domains.
const OTHERS: &str = "(others)";

/// The number of replicas that move from one domain to another.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moved<'a> {
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
    pub(crate) replicas: usize,
}

/// Ribbons from the domains that lose replicas to those that gain them. The width of a ribbon is
/// proportional to its number of replicas.
#[derive(Debug, Template)]
#[template(path = "flow.svg")]
pub(crate) struct Flow {
    height: usize,
    sources: Vec<Node>,
    targets: Vec<Node>,
    ribbons: Vec<Ribbon>,
}

/// A domain on the left or right side.
#[derive(Debug, Default)]
struct Node {
    name: String,
    replicas: usize,
    top: usize,
    height: usize,
    /// The part of the height that has ribbons.
    used: usize,
}

/// The replicas that move from one domain to another.
#[derive(Debug)]
struct Ribbon {
    title: String,
    /// Whether both ends are the same domain.
    stays: bool,
    /// The vertical centre of the left end.
    from: usize,
    /// The vertical centre of the right end.
    to: usize,
    width: usize,
}

/// The order of the nodes of a side, from top to bottom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NodeKey<'a> {
    /// Names that are not domains come last, such as `(removed)`.
    is_placeholder: bool,
    name: &'a str,
}

impl<'a> NodeKey<'a> {
    /// The node of a domain. All domains that are not in `shown` share the node [`OTHERS`].
    fn new(domain: &'a str, shown: &BTreeSet<&str>) -> Self {
        let name = if shown.contains(domain) { domain } else { OTHERS };
        Self { is_placeholder: name.starts_with('('), name }
    }
}

/// The order of the ribbons, from top to bottom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RibbonKey<'a> {
    source: NodeKey<'a>,
    target: NodeKey<'a>,
    /// Whether the replicas stay in their domain. The nodes don't tell this, since [`OTHERS`] stands
    /// for many domains.
    stays: bool,
}

/// The nodes on the left or on the right.
type Side<'a> = BTreeMap<NodeKey<'a>, Node>;

impl Flow {
    /// Draws the moves between pairs of domains.
    pub(crate) fn new(pairs: &[Moved<'_>]) -> Self {
        let between_nodes = replicas_between_nodes(pairs);
        let total = between_nodes.values().sum::<usize>().max(1);
        let ribbon_width = |replicas: usize| (replicas * RIBBONS_HEIGHT / total).max(1);

        // A node is as high as its ribbons together, and has to be placed before they are.
        let mut sources = Side::new();
        let mut targets = Side::new();
        for (&RibbonKey { source, target, .. }, &replicas) in &between_nodes {
            sources.entry(source).or_default().widen(replicas, ribbon_width(replicas));
            targets.entry(target).or_default().widen(replicas, ribbon_width(replicas));
        }
        let sources_height = place_in_column(&mut sources);
        let targets_height = place_in_column(&mut targets);

        let mut ribbons = Vec::new();
        for (RibbonKey { source, target, stays }, replicas) in between_nodes {
            let width = ribbon_width(replicas);
            let title =
                format!("{} from {} to {}", plural(replicas, "replica"), source.name, target.name);
            let from = sources.entry(source).or_default().add_ribbon(width);
            let to = targets.entry(target).or_default().add_ribbon(width);
            ribbons.push(Ribbon { title, stays, from, to, width });
        }
        Self {
            height: sources_height.max(targets_height),
            sources: sources.into_values().collect(),
            targets: targets.into_values().collect(),
            ribbons,
        }
    }
}

impl Node {
    fn widen(&mut self, replicas: usize, width: usize) {
        self.replicas += replicas;
        self.height += width;
    }

    /// Adds the end of a ribbon below the others, and returns its vertical centre.
    const fn add_ribbon(&mut self, width: usize) -> usize {
        self.used += width;
        self.top + self.used - width.div_ceil(2)
    }

    /// The baseline of the name.
    const fn line(&self) -> usize {
        self.top + self.height / 2 + 4
    }
}

/// Places the nodes of a side below each other. Returns the height of the side.
fn place_in_column(side: &mut Side<'_>) -> usize {
    let mut y = 0;
    for (key, node) in side {
        // A thin node is centred in the room that its name needs.
        let room = node.height.max(NAME_HEIGHT);
        node.name = clipped(key.name, 12);
        node.top = y + (room - node.height) / 2;
        y += room + 4;
    }
    y
}

/// The number of replicas of each ribbon.
fn replicas_between_nodes<'a>(pairs: &[Moved<'a>]) -> BTreeMap<RibbonKey<'a>, usize> {
    let shown_sources = shown_domains(pairs, |pair| pair.from);
    let shown_targets = shown_domains(pairs, |pair| pair.to);
    let mut replicas = BTreeMap::new();
    for pair in pairs {
        let source = NodeKey::new(pair.from, &shown_sources);
        let target = NodeKey::new(pair.to, &shown_targets);
        let stays = pair.from == pair.to;
        *replicas.entry(RibbonKey { source, target, stays }).or_default() += pair.replicas;
    }
    replicas
}

/// The domains of a side that get their own node: those with most replicas.
fn shown_domains<'a>(
    pairs: &[Moved<'a>],
    domain_of: impl Fn(&Moved<'a>) -> &'a str,
) -> BTreeSet<&'a str> {
    let mut replicas = BTreeMap::<&str, usize>::new();
    for pair in pairs {
        *replicas.entry(domain_of(pair)).or_default() += pair.replicas;
    }
    let mut domains: Vec<_> = replicas.into_iter().collect();
    domains.sort_by_key(|&(_, count)| Reverse(count));
    if domains.len() > MAX_NODES {
        // The last node is needed for the other domains.
        domains.truncate(MAX_NODES - 1);
    }
    domains.into_iter().map(|(name, _)| name).collect()
}

/// The width and height of the chart without its axes, in pixels.
const CHART_WIDTH: usize = 272;
const CHART_HEIGHT: usize = 120;

/// A line chart of the result for each number of moves.
#[derive(Debug, Template)]
#[template(path = "curve.svg")]
pub(crate) struct Chart {
    /// What the vertical axis counts.
    title: &'static str,
    /// The largest value.
    largest: usize,
    moves: usize,
    /// The points of the line, from the upper left corner.
    points: Vec<[usize; 2]>,
}

impl Chart {
    /// Draws a value of each point of a curve.
    pub(crate) fn new(
        curve: &Curve,
        title: &'static str,
        value: impl Fn(&CurvePoint) -> usize,
    ) -> Self {
        let largest = curve.points.iter().map(&value).max().unwrap_or_default();
        // A curve can have far more points than the chart has pixels.
        let limits = (0..=CHART_WIDTH).map(|x| x * curve.moves() / CHART_WIDTH);
        let points = limits.map(|moves| curve.after(moves)).dedup().map(|point| {
            let x = point.moves * CHART_WIDTH / curve.moves().max(1);
            let y = CHART_HEIGHT - value(&point) * CHART_HEIGHT / largest.max(1);
            [x, y]
        });
        Self { title, largest, moves: curve.moves(), points: points.collect() }
    }
}

/// A bar with the waves of a plan, each as wide as its share of the changes.
#[derive(Debug, Template)]
#[template(path = "waves.svg")]
pub(crate) struct Waves {
    waves: Vec<Wave>,
}

#[derive(Debug)]
struct Wave {
    title: String,
    x: usize,
    width: usize,
}

impl Waves {
    pub(crate) fn new(plan: &Plan) -> Self {
        let total = plan.changes().len().max(1);
        let x_after = |changes: usize| changes * PANEL as usize / total;

        // Each width is the difference of two rounded positions, so the waves leave no gaps.
        let mut waves = Vec::new();
        let mut changes = 0;
        for (index, wave) in plan.waves().enumerate() {
            let x = x_after(changes);
            changes += wave.len();
            let title = format!("wave {}: {}", index + 1, plural(wave.len(), "change"));
            waves.push(Wave { title, x, width: x_after(changes) - x });
        }
        Self { waves }
    }
}

/// A small picture of a cluster without text: a coloured cell for each service.
#[derive(Debug, Template)]
#[template(path = "miniature.svg")]
pub(crate) struct Miniature {
    width: u32,
    height: u32,
    /// The SVG path of all cells of a colour.
    outlines: BTreeMap<&'static str, String>,
}

impl Miniature {
    pub(crate) fn new(state: &CheckReport) -> Self {
        let mut cluster = Block::new(Content::Cluster, blocks(state));
        cluster.place(Scale::miniature(state.loads().len()), 0, PANEL);
        let mut outlines = BTreeMap::new();
        add_outlines(&cluster, Position::default(), &mut outlines);
        Self { width: cluster.width, height: cluster.height, outlines }
    }
}

/// Adds the cells of a block to the paths of their colours. `origin` is the position of the block
/// around it.
fn add_outlines(
    block: &Block<'_>,
    origin: Position,
    outlines: &mut BTreeMap<&'static str, String>,
) {
    let Block { content, width, height, .. } = *block;
    let position = block.position_from(origin);
    if let Content::Service(load) = content {
        let Position { x, y } = position;
        let cell = format!("M{x} {y}h{width}v{height}h-{width}z");
        *outlines.entry(colour(load)).or_default() += &cell;
    }
    for part in &block.parts {
        add_outlines(part, position, outlines);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ribbon_of_small_domains_is_grey_only_if_its_replicas_stay_in_their_domain() {
        let large: Vec<_> = (1..MAX_NODES).map(|rack| format!("r{rack}")).collect();
        let mut pairs: Vec<_> =
            large.iter().map(|rack| Moved { from: rack, to: rack, replicas: 100 }).collect();
        pairs.push(Moved { from: "x", to: "y", replicas: 2 });
        pairs.push(Moved { from: "z", to: "z", replicas: 3 });

        let ribbons = Flow::new(&pairs).ribbons;
        let of_small = ribbons.iter().filter(|ribbon| ribbon.title.contains(OTHERS));
        let drawn: Vec<_> = of_small.map(|ribbon| (&*ribbon.title, ribbon.stays)).collect();
        let expected = [
            ("2 replicas from (others) to (others)", false),
            ("3 replicas from (others) to (others)", true),
        ];
        assert_eq!(drawn, expected);
    }
}
