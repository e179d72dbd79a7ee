//! The small pictures of a page: a flow diagram of the moves, the waves of a plan, the result for
//! each number of moves, and a miniature of a cluster.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use meta0::questions::{Curve, CurvePoint};
use meta0::{CheckReport, Plan};

use crate::report::html::layout::{Block, Content, PANEL, Scale, blocks};
use crate::report::html::picture::{clipped, colour};
use crate::text::words::plural;

/// The height of all ribbons together, in pixels.
const HEIGHT: usize = 200;

/// The height of a name.
const LINE: usize = 18;

/// The maximum number of nodes on a side. The smallest domains share one.
const NODES: usize = 20;

/// The name of the node for the smallest domains.
const OTHERS: &str = "(others)";

/// The number of replicas that move from the first domain to the second.
pub(crate) type Moved<'a> = ((&'a str, &'a str), usize);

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

/// The nodes of a side by the [`key`] of their names.
type Side<'a> = BTreeMap<(bool, &'a str), Node>;

impl Flow {
    /// Draws the moves between pairs of domains.
    pub(crate) fn new(pairs: &[Moved<'_>]) -> Self {
        let (from, to) = (node_names(pairs, |(from, _)| from), node_names(pairs, |(_, to)| to));
        let mut merged = BTreeMap::new();
        for &(ends, replicas) in pairs {
            *merged.entry((key(from(ends.0)), key(to(ends.1)))).or_default() += replicas;
        }
        let all = merged.values().sum::<usize>().max(1);
        let width = |replicas: usize| (replicas * HEIGHT / all).max(1);
        let (mut sources, mut targets) = (Side::new(), Side::new());
        for (&(from, to), &replicas) in &merged {
            sources.entry(from).or_default().widen(replicas, width(replicas));
            targets.entry(to).or_default().widen(replicas, width(replicas));
        }
        let height = place_in_column(&mut sources).max(place_in_column(&mut targets));
        let mut ribbons = Vec::new();
        for ((from, to), replicas) in merged {
            let width = width(replicas);
            let title = format!("{} from {} to {}", plural(replicas, "replica"), from.1, to.1);
            let stays = from == to;
            let from = sources.entry(from).or_default().add_ribbon(width);
            let to = targets.entry(to).or_default().add_ribbon(width);
            ribbons.push(Ribbon { title, stays, from, to, width });
        }
        let [sources, targets] = [sources, targets].map(|side| side.into_values().collect());
        Self { height, sources, targets, ribbons }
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
    for ((_, name), node) in side {
        let room = node.height.max(LINE);
        (node.name, node.top) = (clipped(name, 12), y + (room - node.height) / 2);
        y += room + 4;
    }
    y
}

/// Sorts names that are not domains last, such as `(removed)`.
const fn key(name: &str) -> (bool, &str) {
    (matches!(name.as_bytes(), [b'(', ..]), name)
}

/// Returns the name of the node for each domain of a side. The smallest domains are [`OTHERS`].
fn node_names<'a>(
    pairs: &[Moved<'a>],
    end: impl Fn((&'a str, &'a str)) -> &'a str,
) -> impl Fn(&'a str) -> &'a str {
    let mut replicas = BTreeMap::<&str, usize>::new();
    for &(ends, count) in pairs {
        *replicas.entry(end(ends)).or_default() += count;
    }
    let mut names: Vec<_> = replicas.into_iter().collect();
    names.sort_by_key(|&(_, count)| Reverse(count));
    if names.len() > NODES {
        names.truncate(NODES - 1);
    }
    let kept: BTreeSet<_> = names.into_iter().map(|(name, _)| name).collect();
    move |name| if kept.contains(name) { name } else { OTHERS }
}

/// The width and height of the chart without its axes, in pixels.
const SIZE: [usize; 2] = [272, 120];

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
        let largest = curve.points().iter().map(&value).max().unwrap_or_default();
        let [width, height] = SIZE;
        let points = curve.points().iter().map(|point| {
            let x = point.moves() * width / curve.moves().max(1);
            [x, height - value(point) * height / largest.max(1)]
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
        let all = plan.changes().len().max(1);
        let place = |changes: usize| changes * PANEL as usize / all;
        let mut done = 0;
        let waves = plan.waves().enumerate().map(|(number, wave)| {
            let x = place(done);
            done += wave.len();
            let title = format!("wave {}: {}", number + 1, plural(wave.len(), "change"));
            Wave { title, x, width: place(done) - x }
        });
        Self { waves: waves.collect() }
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
        outline(&cluster, [0, 0], &mut outlines);
        Self { width: cluster.width, height: cluster.height, outlines }
    }
}

/// Adds the cells of a block to the paths of their colours. `origin` is the position of the block
/// around it.
fn outline(block: &Block<'_>, origin: [u32; 2], outlines: &mut BTreeMap<&'static str, String>) {
    let Block { content, width, height, .. } = *block;
    let [x, y] = [origin[0] + block.x, origin[1] + block.y];
    if let Content::Service(load) = content {
        let cell = format!("M{x} {y}h{width}v{height}h-{width}z");
        *outlines.entry(colour(load)).or_default() += &cell;
    }
    for part in &block.parts {
        outline(part, [x, y], outlines);
    }
}
