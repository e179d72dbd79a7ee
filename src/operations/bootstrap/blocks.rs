//! Steps 2 to 4 of a bootstrap: fills the table block by block, each from its own random order of
//! the positions.
//!
//! The [parent module](super) defines the terms, and proves that the result keeps the rules.

use std::ops::Range;

use rand_xoshiro::Xoshiro256PlusPlus;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

use super::layout::Segment;
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::by_width;
use crate::util::MappingIndex;

/// The maximum number of blocks. With this many random orders, two services have bases in common
/// about as often as in a random placement. Each block costs a pass over the services.
const MAX_BLOCKS: usize = 64;

/// The number of positions of a service that are written at once.
const STRIDE: usize = 4;

/// A node of the tree of domains.
enum Branch {
    /// The children of a domain with more positions than bases, in the order of the last block.
    Inner(Vec<Self>),
    /// A domain with at most as many positions as bases: the range of its services in the layout.
    Leaf(Range<usize>),
}

/// Fills the table of a mapping, one block after the other.
pub(super) struct TableBuilder {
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
    pub(super) fn new(
        topology: &Topology,
        segments: Vec<Segment>,
        bases: usize,
        replicas: usize,
        seed: u64,
    ) -> Self {
        // With no more blocks than the mean load, the passes over the loaded services take no
        // longer than filling the table. A power of 2 divides the number of bases, so all blocks
        // are equal.
        let loaded_services = segments.iter().filter(|segment| segment.end > segment.start).count();
        let mean_load = bases * replicas / loaded_services.max(1);
        let log_blocks = mean_load.clamp(1, MAX_BLOCKS.min(bases)).ilog2();

        let positions_per_block = (bases >> log_blocks) * replicas;
        Self {
            bases,
            replicas,
            log_blocks,
            root: build_tree(topology, &segments, bases, 0..segments.len(), &Level::ALL),
            segments,
            random: Xoshiro256PlusPlus::seed_from_u64(seed),
            order: vec![MappingIndex::new(0); positions_per_block + STRIDE],
            written: 0,
            run_start: 0,
        }
    }

    /// Returns the table. Its rows are not sorted.
    pub(super) fn run(mut self) -> Vec<MappingIndex> {
        let mut table = vec![MappingIndex::new(0); self.bases * self.replicas];
        // The tree is moved out, since `arrange` changes both the tree and the builder.
        let mut root = std::mem::replace(&mut self.root, Branch::Leaf(0..0));

        let blocks = table.chunks_exact_mut(self.bases_per_block() * self.replicas);
        for (block, cells) in blocks.enumerate() {
            self.written = 0;
            self.run_start = 0;
            self.arrange(&mut root, block);
            self.end_run(self.written);
            self.sample(cells);
        }
        table
    }

    const fn bases_per_block(&self) -> usize {
        self.bases >> self.log_blocks
    }

    /// Step 3: writes the positions of a branch in this block, in a new random order.
    fn arrange(&mut self, branch: &mut Branch, block: usize) {
        match branch {
            Branch::Inner(children) => {
                // No run may cross a border of this domain, or shuffling the run would mix
                // positions of other domains into its interval.
                self.end_run(self.written);
                shuffle(children, &mut self.random);
                for child in children {
                    self.arrange(child, block);
                }
                self.end_run(self.written);
            }
            Branch::Leaf(places) => {
                let leaf_start = self.written;
                self.write_positions(places.clone(), block);
                // A longer run could give one base two positions of the same leaf. So this leaf
                // then starts the next run.
                let run_length = self.written - self.run_start;
                if run_length > self.bases_per_block() {
                    self.end_run(leaf_start);
                }
            }
        }
    }

    /// Step 2: appends to `order` the positions that the services at `places` have in this block.
    fn write_positions(&mut self, places: Range<usize>, block: usize) {
        // With `m` blocks, this block has the positions `block`, `block + m`, and so on. The number
        // of those below `position` is `(position - block) / m`, rounded up.
        let rounding = (1 << self.log_blocks) - 1 - block;
        let count_below = |position: usize| (position + rounding) >> self.log_blocks;

        let segments = &self.segments[places];
        let count_before_leaf = segments.first().map_or(0, |first| count_below(first.start));
        let leaf_start = self.written;
        let mut written = leaf_start;
        for segment in segments {
            let segment_end = leaf_start + count_below(segment.end) - count_before_leaf;
            // Whole strides are written, since a branch on whether a count was rounded up or down
            // would be unpredictable. The next segment overwrites the excess.
            while written < segment_end {
                let stride = self.order[written..].first_chunk_mut();
                *stride.expect("room for one stride more") = [segment.name; STRIDE];
                written += STRIDE;
            }
            written = segment_end;
        }
        self.written = written;
    }

    /// Shuffles the current run, which ends at `end`, and starts the next one.
    fn end_run(&mut self, end: usize) {
        shuffle(&mut self.order[self.run_start..end], &mut self.random);
        self.run_start = end;
    }

    /// Step 4: gives each base of the block its systematic sample. `cells` are the rows of the
    /// block.
    fn sample(&self, cells: &mut [MappingIndex]) {
        // The order is cut into one column for each replica. Base `t` takes entry `t` of each
        // column.
        let bases = self.bases_per_block();
        let column_of = |replica: usize| &self.order[replica * bases..][..bases];
        by_width!(self.replicas, REPLICAS => {
            // The rows and all columns are cut to the same length, so the loop needs no bounds
            // checks.
            let columns: [_; REPLICAS] = std::array::from_fn(column_of);
            let rows = &mut cells.as_chunks_mut::<REPLICAS>().0[..bases];
            (0..bases).for_each(|base| rows[base] = columns.map(|column| column[base]));
        }, else {
            for (base, row) in cells.chunks_exact_mut(self.replicas).enumerate() {
                for (replica, cell) in row.iter_mut().enumerate() {
                    *cell = column_of(replica)[base];
                }
            }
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
    let members = &segments[places.clone()];
    if count_positions(members) <= bases {
        return Branch::Leaf(places);
    }
    let Some((&level, finer_levels)) = levels.split_first() else { return Branch::Leaf(places) };

    let domain_of =
        |segment: &Segment| topology.domain_at(level, ServiceIndex::new(segment.name.index()));
    let mut children = Vec::new();
    let mut child_start = places.start;
    for child_members in members.chunk_by(|a, b| domain_of(a) == domain_of(b)) {
        let child_end = child_start + child_members.len();
        children.push(build_tree(topology, segments, bases, child_start..child_end, finer_levels));
        child_start = child_end;
    }
    Branch::Inner(children)
}

/// The number of positions of consecutive segments.
fn count_positions(segments: &[Segment]) -> usize {
    let start = segments.first().map_or(0, |first| first.start);
    let end = segments.last().map_or(0, |last| last.end);
    end - start
}

/// The shuffle of Fisher and Yates. Each draw of 64 bits gives two steps.
fn shuffle<T>(items: &mut [T], random: &mut Xoshiro256PlusPlus) {
    let mut unshuffled = items.len();
    while unshuffled > 1 {
        let bits = random.next_u64();
        let high_bits = bits >> 32;
        items.swap(unshuffled - 1, random_below(high_bits, unshuffled));
        unshuffled -= 1;

        // If only one item is left, this step swaps it with itself.
        let low_bits = bits & u64::from(u32::MAX);
        items.swap(unshuffled - 1, random_below(low_bits, unshuffled));
        unshuffled -= 1;
    }
}

/// A number below `bound` from 32 random bits. It is uniform up to a bias of `bound / 2^32` (Lemire
/// 2019, without the rejection).
fn random_below(bits: u64, bound: usize) -> usize {
    usize::try_from((bits * bound as u64) >> 32).expect("less than the bound")
}
