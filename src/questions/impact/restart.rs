//! Rolling restarts: which domains can be down at the same time.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::exposure::Exposure;
use super::schedule::Schedule;
use super::{DomainsLost, Harm};
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::util::{Shown, Unit};

/// The rounds in which services can restart while every base keeps its quorum.
///
/// Made by [`PrefixMapping::rolling_restart`], which has an example. Prints a line for each round.
/// Serializes as an object with `level`, `rounds` (names of domains), `at_least` and `never`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollingRestart {
    level: Level,
    rounds: Vec<Vec<Arc<str>>>,
    at_least: usize,
    never: Vec<DomainsLost>,
}

impl RollingRestart {
    /// The level of the domains that restart together.
    #[must_use]
    pub const fn level(&self) -> Level {
        self.level
    }

    /// The domains of each round, ascending by location.
    ///
    /// The services of a round can be down together, after those of the previous round are back.
    #[must_use]
    pub fn rounds(
        &self,
    ) -> impl ExactSizeIterator<Item = impl ExactSizeIterator<Item = &str> + Clone> + Clone {
        self.rounds.iter().map(|round| round.iter().map(AsRef::as_ref))
    }

    /// A proven lower bound on the number of rounds. There may be no schedule with so few.
    #[must_use]
    pub const fn at_least(&self) -> usize {
        self.at_least
    }

    /// The domains that are in no round, since each takes the quorum of some bases alone, with the
    /// number of these bases.
    ///
    /// The bases must move first, or they lose their quorum during the restart.
    #[must_use]
    pub fn never(&self) -> &[DomainsLost] {
        &self.never
    }
}

impl fmt::Display for RollingRestart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rounds, minimum {}", self.rounds.len(), self.at_least)?;
        for (place, round) in self.rounds.iter().enumerate() {
            write!(f, "\n{}: {}", place + 1, Shown(&round.join(" ")))?;
        }
        for lost in &self.never {
            write!(f, "\nnever: {lost}")?;
        }
        Ok(())
    }
}

impl PrefixMapping {
    /// Finds rounds in which some services can restart while every base keeps its quorum.
    ///
    /// The services of a domain restart together. If machines reboot, `level` is [`Level::Host`].
    /// The number of rounds is small, but not always the minimum. [`RollingRestart::at_least`]
    /// gives a lower bound. Bases that have no quorum already are ignored.
    ///
    /// Indices of another topology are ignored if they are out of range here.
    ///
    /// Takes `O(domains^2 + rounds * bases * replicas^2)`. Besides the result, it allocates at most
    /// 16 bytes for each replica, 200 for each service, and 4 for each pair of domains that share a
    /// base.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, Level, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("{name}.disk").parse().unwrap());
    /// let topology = Topology::new(["a", "b", "c", "d", "e"].map(service))?;
    /// let digits = Digits::try_from(1)?;
    /// let rows = [["a", "b", "c"], ["a", "b", "d"]];
    /// let mapping = PrefixMapping::from_rows(digits, digits.bases().zip(rows))?;
    ///
    /// let restart = mapping.rolling_restart(&topology, topology.by_location(), Level::Host);
    /// assert_eq!(restart.to_string(), "3 rounds, minimum 3\n1: a e\n2: b\n3: c d");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn rolling_restart(
        &self,
        topology: &Topology,
        services: &[ServiceIndex],
        level: Level,
    ) -> RollingRestart {
        let domains = topology.domains(level);
        let mut unit_of = vec![Unit::NONE; topology.services().len()];
        let mut restarts = vec![false; domains.len()];
        for &service in services {
            if let Some(domain) = topology.domain_of(level, service) {
                unit_of[service.index()] = Unit::new(domain);
                restarts[domain] = true;
            }
        }
        let exposure =
            Exposure::new(self, topology, Harm::WithoutQuorum, domains.len(), |service| {
                unit_of[service.index()]
            });
        let name = |unit: Unit| domains[unit.index()].shared_name();
        let schedule = Schedule::new(&exposure, |unit| restarts[unit.index()]);
        let rounds = schedule.rounds.into_iter();
        let never = schedule.harmful.into_iter();
        RollingRestart {
            level,
            rounds: rounds.map(|round| round.into_iter().map(name).collect()).collect(),
            at_least: schedule.at_least,
            never: never.map(|(unit, hurt)| DomainsLost::new([name(unit)], hurt)).collect(),
        }
    }
}
