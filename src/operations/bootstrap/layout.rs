//! Step 1 of a bootstrap: lays out the services on a line, each as long as its share.
//!
//! Shares are fractions. The fraction that one service leaves is carried over to the next service,
//! so the rounding errors of a domain don't add up.

use std::ops::Range;

use crate::cluster::{Level, Ratio, ServiceIndex, Topology};
use crate::placement::Shares;
use crate::util::MappingIndex;

/// The number of bits of a denominator above which the carry is set aside.
const MAX_DENOMINATOR_BITS: u32 = 60;

/// The positions of a service in the layout: `start..end`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Segment {
    /// The name of the service. Names have the order of the services in the topology.
    pub(super) name: MappingIndex,
    pub(super) start: usize,
    pub(super) end: usize,
}

/// The segment of each service, in the order of their locations. Each segment starts where the
/// previous one ends.
pub(super) fn lay_out(topology: &Topology, shares: &Shares) -> Vec<Segment> {
    let segments = Vec::with_capacity(topology.services().len());
    let mut layout = Layout { topology, shares, segments, end: 0, carry: Ratio::ZERO };
    let all_sites = 0..topology.domains(Level::Site).len();
    layout.add_domains(Level::Site, all_sites);
    layout.segments
}

/// The line so far. Its exact length is `end + carry`.
struct Layout<'a> {
    topology: &'a Topology,
    shares: &'a Shares,
    segments: Vec<Segment>,
    /// The number of positions so far.
    end: usize,
    /// The fraction after the last position, below 1.
    carry: Ratio,
}

impl Layout<'_> {
    /// Adds some domains of a level, with all that they contain.
    fn add_domains(&mut self, level: Level, indices: Range<usize>) {
        for index in indices {
            let domain = &self.topology.domains(level)[index];
            let mut carry_set_aside = None;
            if self.must_set_carry_aside(level, index) {
                carry_set_aside = Some(self.carry);
                self.carry = Ratio::ZERO;
            }

            if let Some(finer) = level.finer() {
                self.add_domains(finer, self.topology.parts(domain));
            } else {
                for &service in self.topology.members(domain) {
                    self.add_service(service);
                }
            }

            if let Some(carry) = carry_set_aside {
                self.carry = carry;
            }
        }
    }

    /// Whether a domain is laid out without the carry, so that the carry doesn't overflow.
    ///
    /// All shares between the starts of two full domains have the same denominator, which is below
    /// 2^48. But for nested full domains, these denominators multiply, and could exceed 128 bits.
    /// The share of a full domain is a whole number. So the domain has the same number of positions
    /// with any carry, and leaves the carry as it was.
    fn must_set_carry_aside(&self, level: Level, index: usize) -> bool {
        if !self.carry.has_denominator_beyond(MAX_DENOMINATOR_BITS) {
            return false;
        }
        let (_, denominator) = self.shares.domains(level)[index].parts();
        denominator == 1
    }

    fn add_service(&mut self, service: ServiceIndex) {
        let share = self.shares.services()[service.index()];
        let (positions, carry) = self.carry.plus(share).split();

        let start = self.end;
        self.end += usize::try_from(positions).expect("the table has a cell for each");
        self.carry = carry;
        let name = MappingIndex::new(service.index());
        self.segments.push(Segment { name, start, end: self.end });
    }
}
