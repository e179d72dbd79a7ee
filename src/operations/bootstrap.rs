//! Bootstrap: creates a valid, balanced and mixed mapping.
//!
//! # The problem
//!
//! Place `B` bases with `R` replicas each, so that:
//!
//! - the load of every service and domain is in its band;
//! - every base has `floor` or `ceil` of each domain's share of a base in this domain, at every
//!   level;
//! - the bases of a service are spread over about as many partner services as in a random
//!   placement.
//!
//! # Algorithm
//!
//! 1. *Layout.* The services lie on a line in the order of their locations, each as long as its
//!    share. The whole numbers on the line are *positions*, `B * R` in total. A position belongs to
//!    the service at this point of the line. A domain is an interval, so it has `floor` or `ceil`
//!    of its share of positions.
//! 2. *Blocks.* The bases are divided into `m` blocks of `B / m`. Position `p` goes to block
//!    `p mod m`. An interval of `n` positions has `floor(n/m)` or `ceil(n/m)` of them in each
//!    block.
//! 3. *Order.* Each block gets its own random order of its positions. The *leaves* are the largest
//!    domains with at most `B` positions. The children of each larger domain are put in random
//!    order, down to the leaves, so that every larger domain stays an interval. Consecutive leaves
//!    of a domain form a *run* as long as they have at most `B/m` positions in the block together.
//!    The positions of a run are shuffled.
//! 4. *Sampling.* Base `t` of a block takes the positions `t`, `t + B/m`, `t + 2B/m`, … of this
//!    order: a systematic sample.
//!
//! # Why it keeps the rules
//!
//! A systematic sample with step `B/m` takes `floor` or `ceil` of `n / (B/m)` positions from an
//! interval of `n`. An interval with `N` positions in total has between `floor(N/m)` and
//! `ceil(N/m)` of them in the block. So each base gets between `floor(N/B)` and `ceil(N/B)` of
//! them, since rounding twice can't pass a whole number. These are `floor` or `ceil` of the
//! domain's share of a base. If a domain has a cap, its share of a base is at most this cap, so no
//! base gets more replicas there.
//!
//! Within a run, the positions are shuffled, and each base gets at most one of them. This is enough
//! for the domains in the run: each either has a share of less than one replica of a base, or is
//! the whole run.
//!
//! Steps 1 and 2 don't depend on the seed. It changes only which services have bases in common.
//!
//! # Complexity
//!
//! `O(B * R + m * services)` time. Since `m` is at most the mean load, this is linear in the size
//! of the table. The heap holds the table, and `O(services + B * R / m)` beside it.
//!
//! A single order, shifted by one for each base, would be balanced too. But a service would then
//! share its bases with as few as four partners.

use std::borrow::Cow;
use std::ops::Range;

use rand_xoshiro::Xoshiro256PlusPlus;
use rand_xoshiro::rand_core::{Rng, SeedableRng};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::cluster::{Digits, Level, Ratio, Rules, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, TABLE_LIMIT, by_width};
use crate::placement::{Shares, Unsatisfiable};
use crate::planner::RebalanceError;
use crate::util::MappingIndex;

/// The maximum number of blocks. With this many random orders, two services have bases in common
/// about as often as in a random placement. Each block costs a pass over the services.
const MAX_BLOCKS: usize = 64;

/// The number of positions of a service that are written at once.
const STRIDE: usize = 4;

/// Options of [`PrefixMapping::bootstrap`]: the rules and the seed.
///
/// With serde, the options are an object with a key for each setter: `rules` and `seed`. Absent
/// keys have their defaults, and unknown keys are an error.
#[must_use]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BootstrapOptions {
    rules: Rules,
    seed: u64,
}

impl BootstrapOptions {
    /// Creates options with these rules and the seed 0.
    pub const fn new(rules: Rules) -> Self {
        Self { rules, seed: 0 }
    }

    /// Sets the seed. Another seed changes which services have bases in common, and nothing else.
    /// Defaults to 0.
    pub const fn seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self
    }

    /// The rules.
    #[must_use]
    pub const fn get_rules(&self) -> Rules {
        self.rules
    }

    /// The seed.
    #[must_use]
    pub const fn get_seed(&self) -> u64 {
        self.seed
    }
}

/// # Bootstrap, rebalance, decommission
impl PrefixMapping {
    /// Creates a valid, balanced and mixed mapping.
    ///
    /// - *Valid*: every base has the wanted number of replicas and keeps all caps.
    /// - *Balanced*: the load of every service and domain is in its [`Band`](crate::reports::Band).
    /// - *Spread*: each domain holds its [share](Shares) of each base, rounded down or up.
    /// - *Mixed*: a service shares its bases with about as many others as in a random placement.
    ///
    /// Unavailable and [put-locked](crate::Service::is_put_locked) services get no replicas and no
    /// share, although a check expects replicas on put-locked services. The same input gives the
    /// same mapping on every machine, and in every version unless the changelog says otherwise.
    ///
    /// # Errors
    ///
    /// [`BootstrapError`] if the topology can't satisfy the rules, or if a mapping has no room for
    /// this many replicas.
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::*;
    /// let three_hosts = Topology::new([
    ///     Service::new("s1", "host1.disk".parse()?),
    ///     Service::new("s2", "host2.disk".parse()?),
    ///     Service::new("s3", "host3.disk".parse()?),
    /// ])?;
    /// let (rules, digits) = (Rules::new(3)?, Digits::try_from(2)?);
    /// let mapping = PrefixMapping::bootstrap(&three_hosts, digits, &BootstrapOptions::new(rules))?;
    /// assert_eq!(mapping.managed_bases("s1").count(), 256);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(alias = "placement")]
    pub fn bootstrap(
        topology: &Topology,
        digits: Digits,
        options: &BootstrapOptions,
    ) -> Result<Self, BootstrapError> {
        let locked: Vec<_> = topology.put_locked().collect();
        let topology = &*match &locked[..] {
            [] => Cow::Borrowed(topology),
            locked => Cow::Owned(topology.drained(locked)),
        };
        let shares =
            Shares::new(topology, digits, options.rules).map_err(BootstrapError::Unsatisfiable)?;
        let replicas = usize::from(options.rules.replicas());
        if replicas > TABLE_LIMIT / digits.count() {
            return Err(BootstrapError::TooManyReplicas { replicas, digits });
        }
        let table =
            TableBuilder::new(topology, &shares, digits.count(), replicas, options.seed).run();
        let names = topology.services().iter().map(|service| service.address().into()).collect();
        Ok(Self::from_table(digits, names, replicas, table))
    }
}

/// The reason why there is no mapping.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BootstrapError {
    /// The topology can't satisfy the rules. The field has the proof.
    #[error(transparent)]
    Unsatisfiable(Unsatisfiable),
    /// A mapping has no room for this many replicas of each base.
    #[error("{}", RebalanceError::TooManyReplicas { replicas: *replicas, digits: *digits })]
    TooManyReplicas {
        /// The number of replicas.
        replicas: usize,
        /// The digits of the mapping.
        digits: Digits,
    },
}

/// A node of the tree of domains.
enum Branch {
    /// The children of a domain with more positions than bases, in the order of the last block.
    Inner(Vec<Self>),
    /// A domain with at most as many positions as bases: the range of its services in the layout.
    Leaf(Range<usize>),
}

/// The positions of a service in the layout: `start..end`.
#[derive(Debug, Clone, Copy)]
struct Segment {
    /// The name of the service. Names have the order of the services in the topology.
    name: MappingIndex,
    start: usize,
    end: usize,
}

/// Fills the table of a mapping, one block after the other.
struct TableBuilder {
    bases: usize,
    replicas: usize,
    /// The binary logarithm of the number of blocks.
    log_blocks: u32,
    segments: Vec<Segment>,
    root: Branch,
    random: Xoshiro256PlusPlus,
    /// The positions of the current block in its order, as names of services. It has room for one
    /// extra stride.
    order: Vec<MappingIndex>,
    /// The number of positions in `order` that are written.
    written: usize,
    /// The start of the current run in `order`.
    run_start: usize,
}

impl TableBuilder {
    fn new(topology: &Topology, shares: &Shares, bases: usize, replicas: usize, seed: u64) -> Self {
        let segments = lay_out(topology, shares);
        let loaded = segments.iter().filter(|segment| segment.end > segment.start).count();
        let mean = bases * replicas / loaded.max(1);
        let log_blocks = mean.clamp(1, MAX_BLOCKS.min(bases)).ilog2();
        Self {
            bases,
            replicas,
            log_blocks,
            root: build_tree(topology, &segments, bases, 0..segments.len(), &Level::ALL),
            segments,
            random: Xoshiro256PlusPlus::seed_from_u64(seed),
            order: vec![MappingIndex::new(0); (bases >> log_blocks) * replicas + STRIDE],
            written: 0,
            run_start: 0,
        }
    }

    fn run(mut self) -> Vec<MappingIndex> {
        let mut table = vec![MappingIndex::new(0); self.bases * self.replicas];
        let mut root = std::mem::replace(&mut self.root, Branch::Leaf(0..0));
        let rows = table.chunks_exact_mut(self.block_bases() * self.replicas);
        for (block, rows) in rows.enumerate() {
            (self.written, self.run_start) = (0, 0);
            self.arrange(&mut root, block);
            self.end_run(self.written);
            self.sample(rows);
        }
        table
    }

    const fn block_bases(&self) -> usize {
        self.bases >> self.log_blocks
    }

    /// Writes the positions of a branch in this block, in a new random order.
    fn arrange(&mut self, branch: &mut Branch, block: usize) {
        match branch {
            Branch::Inner(children) => {
                self.end_run(self.written);
                shuffle(children, &mut self.random);
                for child in children {
                    self.arrange(child, block);
                }
                self.end_run(self.written);
            }
            Branch::Leaf(places) => {
                let start = self.written;
                self.write_positions(places.clone(), block);
                if self.written - self.run_start > self.block_bases() {
                    self.end_run(start);
                }
            }
        }
    }

    /// Appends to `order` the positions that the services at `places` have in this block.
    fn write_positions(&mut self, places: Range<usize>, block: usize) {
        let before_block = (1 << self.log_blocks) - 1 - block;
        let upto = |position: usize| (position + before_block) >> self.log_blocks;
        let segments = &self.segments[places];
        let skipped = segments.first().map_or(0, |first| upto(first.start));
        let (start, mut written) = (self.written, self.written);
        for segment in segments {
            let end = start + upto(segment.end) - skipped;
            // Whole strides are written, since a branch on whether a count was rounded up or down
            // would be unpredictable. The next segment overwrites the excess.
            while written < end {
                let order = self.order[written..].first_chunk_mut();
                *order.expect("room for one stride more") = [segment.name; STRIDE];
                written += STRIDE;
            }
            written = end;
        }
        self.written = written;
    }

    /// Shuffles the current run, which ends at `end`, and starts the next one.
    fn end_run(&mut self, end: usize) {
        shuffle(&mut self.order[self.run_start..end], &mut self.random);
        self.run_start = end;
    }

    /// Gives each base of the block its systematic sample.
    fn sample(&self, rows: &mut [MappingIndex]) {
        let bases = self.block_bases();
        let slice = |slice: usize| &self.order[slice * bases..][..bases];
        by_width!(self.replicas, REPLICAS => {
            let slices: [_; REPLICAS] = std::array::from_fn(slice);
            let rows = &mut rows.as_chunks_mut::<REPLICAS>().0[..bases];
            (0..bases).for_each(|base| rows[base] = slices.map(|slice| slice[base]));
        }, else {
            for (base, row) in rows.chunks_exact_mut(self.replicas).enumerate() {
                row.iter_mut().enumerate().for_each(|(at, cell)| *cell = slice(at)[base]);
            }
        });
    }
}

/// Lays out the services in the order of their locations.
fn lay_out(topology: &Topology, shares: &Shares) -> Vec<Segment> {
    let segments = Vec::with_capacity(topology.services().len());
    let mut layout = Layout { topology, shares, segments, end: 0, rest: Ratio::ZERO };
    layout.add(Level::Site, 0..topology.domains(Level::Site).len());
    layout.segments
}

/// Lays out the services on the line, one after the other.
struct Layout<'a> {
    topology: &'a Topology,
    shares: &'a Shares,
    segments: Vec<Segment>,
    /// The line ends at `end + rest`, with `rest` below 1.
    end: usize,
    rest: Ratio,
}

impl Layout<'_> {
    /// Adds the domains of a level, with all that they contain.
    ///
    /// The fraction `rest` must not overflow. All shares between the starts of two full domains
    /// have the same denominator, which is below 2^48. But for nested full domains, these
    /// denominators multiply, and could exceed 128 bits. The share of a full domain is a whole
    /// number, so the domain has the same number of positions wherever it starts. So if the
    /// denominator gets too large, `rest` is set aside while such a domain is laid out.
    fn add(&mut self, level: Level, domains: Range<usize>) {
        for place in domains {
            let domain = &self.topology.domains(level)[place];
            let is_whole = || self.shares.domains(level)[place].parts().1 == 1;
            let set_aside =
                (self.rest.has_denominator_beyond(60) && is_whole()).then_some(self.rest);
            if set_aside.is_some() {
                self.rest = Ratio::ZERO;
            }
            match level.finer() {
                Some(finer) => self.add(finer, self.topology.parts(domain)),
                None => self.topology.members(domain).iter().for_each(|&it| self.add_service(it)),
            }
            self.rest = set_aside.unwrap_or(self.rest);
        }
    }

    fn add_service(&mut self, service: ServiceIndex) {
        let start = self.end;
        let (more, rest) = self.rest.plus(self.shares.services()[service.index()]).split();
        self.end += usize::try_from(more).expect("the table has a cell for each");
        self.rest = rest;
        self.segments.push(Segment {
            name: MappingIndex::new(service.index()),
            start,
            end: self.end,
        });
    }
}

/// Builds the tree of the services at `places`. They are all in one domain, and `levels` are the
/// levels below it.
fn build_tree(
    topology: &Topology,
    segments: &[Segment],
    bases: usize,
    places: Range<usize>,
    levels: &[Level],
) -> Branch {
    let here = &segments[places.clone()];
    let positions =
        here.last().map_or(0, |last| last.end) - here.first().map_or(0, |first| first.start);
    let Some((&level, finer)) = levels.split_first().filter(|_| positions > bases) else {
        return Branch::Leaf(places);
    };
    let domain =
        |segment: &Segment| topology.domain_at(level, ServiceIndex::new(segment.name.index()));
    let mut start = places.start;
    let children = here.chunk_by(|a, b| domain(a) == domain(b)).map(|members| {
        start += members.len();
        build_tree(topology, segments, bases, start - members.len()..start, finer)
    });
    Branch::Inner(children.collect())
}

/// The shuffle of Fisher and Yates. Each draw of 64 bits gives two steps.
fn shuffle<T>(items: &mut [T], random: &mut Xoshiro256PlusPlus) {
    let mut rest = items.len();
    while rest > 1 {
        let bits = random.next_u64();
        items.swap(rest - 1, random_below(bits >> 32, rest));
        rest -= 1;
        items.swap(rest - 1, random_below(bits & u64::from(u32::MAX), rest));
        rest -= 1;
    }
}

/// A number below `bound` from 32 random bits. It is uniform up to a bias of `bound / 2^32` (Lemire
/// 2019, without the rejection).
fn random_below(bits: u64, bound: usize) -> usize {
    usize::try_from((bits * bound as u64) >> 32).expect("less than the bound")
}
