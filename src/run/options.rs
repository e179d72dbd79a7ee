//! The options of a run.

use std::collections::BTreeSet;
use std::time::Duration;

use super::mark::RunMark;
use super::times::DEFAULT_PATIENCE;
use crate::cluster::Topology;

/// The options of a [`Run`](crate::run::Run).
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of its own")]
pub struct RunOptions {
    pub(super) namespace: String,
    pub(super) proxies: usize,
    pub(super) proxy_addresses: Option<BTreeSet<String>>,
    pub(super) jobs: usize,
    pub(super) batch: usize,
    pub(super) patience: Duration,
    pub(super) wave: Option<usize>,
    pub(super) back: bool,
    pub(super) settle: bool,
    pub(super) remove_kept: bool,
    pub(super) allow_changed: bool,
    pub(super) clients_stopped: bool,
    pub(super) repaired: bool,
    pub(super) restore: bool,
    pub(super) mark: Option<RunMark>,
    pub(super) killed: Option<RunMark>,
    pub(super) sites: Option<Topology>,
}

impl RunOptions {
    /// Options to carry out a whole plan on a namespace with one proxy.
    #[must_use]
    pub fn new(namespace: impl Into<String>) -> Self {
        Self {
            namespace: namespace.into(),
            proxies: 1,
            proxy_addresses: None,
            jobs: 8,
            batch: 200,
            patience: DEFAULT_PATIENCE,
            wave: None,
            back: false,
            settle: false,
            remove_kept: false,
            allow_changed: false,
            clients_stopped: false,
            repaired: false,
            restore: false,
            mark: None,
            killed: None,
            sites: None,
        }
    }

    /// The number of proxies, from 1 to 65,535. Count all proxies of the namespace: each has a
    /// cache to flush.
    #[must_use]
    pub fn proxies(self, proxies: usize) -> Self {
        Self { proxies: proxies.clamp(1, u16::MAX.into()), ..self }
    }

    /// The address of each of these proxies, as `IP:PORT`. A plan or a move of containers then ends with
    /// [`RunError::UnnamedProxies`](crate::run::RunError::UnnamedProxies) if the conscience lists another
    /// proxy as up.
    ///
    /// For a host name with several addresses, give them all, joined by commas. They count only if the
    /// conscience lists exactly one of them, since a flush reaches only one.
    #[must_use]
    pub fn proxy_addresses(self, addresses: impl IntoIterator<Item: ToString>) -> Self {
        let addresses = addresses.into_iter().map(|address| address.to_string()).collect();
        Self { proxy_addresses: Some(addresses), ..self }
    }

    /// The maximum number of requests at the same time, not counting one link, and four requests for each
    /// service that hangs. The default is 8, and 0 counts as 1.
    #[must_use]
    pub fn jobs(self, jobs: usize) -> Self {
        Self { jobs: jobs.max(1), ..self }
    }

    /// The number of bases that begin a change together. The default is 200, and 0 counts as 1.
    /// The last batch of a wave can be larger by half. Larger batches need fewer links, and clients
    /// get more errors.
    #[must_use]
    pub fn batch(self, batch: usize) -> Self {
        Self { batch: batch.max(1), ..self }
    }

    /// How long to wait for a service that stops answering, and to repeat a request that fails.
    /// The default is 60 s. A service that is down from the start gets a quarter of this time.
    ///
    /// It never shortens the wait for a request that may still take effect. A database without progress
    /// gets no request after this time plus 4 minutes, and is stuck. Its first copy to a receiver and
    /// each new row are progress. The time in which it waits for its turn doesn't count.
    #[must_use]
    pub fn patience(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Carries out, or takes back, only one wave, counted from 0.
    #[must_use]
    pub fn wave(self, wave: usize) -> Self {
        Self { wave: Some(wave), ..self }
    }

    /// Takes back what is done of the plan, the last wave first.
    ///
    /// A base that [started empty](crate::Plan::starting_empty) returns to its old copies, if the
    /// [clients are stopped](Self::clients_stopped). What was written to it in the meantime stays in
    /// the copies on its other services, which are kept.
    #[must_use]
    pub fn back(self, back: bool) -> Self {
        Self { back, ..self }
    }

    /// Begins no change, and only brings half-changed bases to the next row of the plan, or back to
    /// the previous one. If somebody else has changed the mapping, the
    /// [foreign bases](crate::Plan::rest_on) stay as they are.
    #[must_use]
    pub fn settle(self, settle: bool) -> Self {
        Self { settle, ..self }
    }

    /// Also removes or overwrites the old copies of bases that were restored, started empty or
    /// reduced to one replica. These copies may have data that exists nowhere else. So may the stray
    /// files of an audit that are as many as a quorum, the files that [`Self::repaired`] keeps, those that
    /// OpenIO up to version 7 doesn't show, and
    /// [newer copies](crate::run::RunReport::newer_copies). With this option, no old copy is read.
    ///
    /// Before a copy goes that was [kept after restarts](crate::run::RunReport::kept_after_restarts), all slaves of
    /// its database fetch the file of the master. So first give the master what only other files have.
    #[must_use]
    pub fn remove_kept(self, remove_kept: bool) -> Self {
        Self { remove_kept, ..self }
    }

    /// Goes on if somebody else has changed replicas that the plan doesn't move. The run still
    /// fails if a base is [foreign](crate::Plan::rest_on). Name the [sites](Self::sites), so that it can
    /// check the rules for racks and sites.
    #[must_use]
    pub fn allow_changed(self, allow_changed: bool) -> Self {
        Self { allow_changed, ..self }
    }

    /// Confirms that no client uses the namespace until the run is complete. Without this, the bases
    /// of [`Preview::single`](crate::run::Preview::single) and
    /// [`Preview::returning`](crate::run::Preview::returning) are stuck.
    #[must_use]
    pub fn clients_stopped(self, clients_stopped: bool) -> Self {
        Self { clients_stopped, ..self }
    }

    /// Confirms that the files of the databases that an earlier run has stopped as
    /// [damaged](crate::run::Hindrance::Damaged) were checked or restored, or that their data is given up.
    /// This also gives up the data of [destroyed](crate::run::Hindrance::Destroyed) bases.
    ///
    /// Only a whole file on a service that has stayed up counts. If all files that are up are damaged,
    /// `OpenIO` renames them, and the database continues empty. So the files of the peers that are
    /// down are [kept](Self::remove_kept).
    #[must_use]
    pub fn repaired(self, repaired: bool) -> Self {
        Self { repaired, ..self }
    }

    /// Lets the run continue a database from one file that it can't check. Without this, such a
    /// database is stuck, and stays as it is.
    ///
    /// A base [without a quorum](crate::run::Preview::restored) is then restored from a replica that may lack
    /// the latest writes. And a single replica is copied, which empties its database if the file is damaged.
    #[must_use]
    pub fn restore(self, restore: bool) -> Self {
        Self { restore, ..self }
    }

    /// Tells the run the site of each service. If no service that is up leaves a base, its file then
    /// comes from the site of the receiver if possible. In a cluster with one site, the same holds for
    /// its racks. In a changed mapping, the run also keeps the caps (`files::RulesFile::cap`) of
    /// `topology`. Without this option, it checks no cap of a rack or site.
    #[must_use]
    pub fn sites(self, topology: Topology) -> Self {
        Self { sites: Some(topology), ..self }
    }

    /// Leaves this mark in the namespace while a plan runs, and refuses to begin while it finds the mark of
    /// another run. A mark of the [same plan](RunMark::is_same_plan) counts as an interrupted run, so
    /// lock the plan on its machine.
    #[must_use]
    pub fn mark(self, mark: RunMark) -> Self {
        Self { mark: Some(mark), ..self }
    }

    /// Confirms that the run with this mark has ended, so that this run need not wait until the mark
    /// expires. A renewed mark counts again.
    #[must_use]
    pub fn killed(self, mark: RunMark) -> Self {
        Self { killed: Some(mark), ..self }
    }
}
