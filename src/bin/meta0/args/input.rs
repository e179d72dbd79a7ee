//! The arguments for the input of a command: the cluster, its mapping and the rules.

use std::iter;

use clap::{Args, ValueHint};
use meta0::files::Setup;
use meta0::input::Naming;
use meta0::review::{Drawback, Review, Wish};
use meta0::{Digits, PrefixMapping, Topology};

use crate::args::cluster::Cluster;
use crate::args::confirm::ConfirmArgs;
use crate::args::name;
use crate::args::no_effect::host_option_note;
use crate::args::rules::RuleArgs;
use crate::cluster::added::added_text;
use crate::cluster::planned::{Added, parse_pattern};
use crate::cluster::warnings::location_notes;
use crate::failure::{Failure, Kind};
use crate::input::{FileKind, Input};
use crate::output::{Named, Output, reject_shared_stdin};
use crate::system::parallel::both;
use crate::text::note::Note;
use crate::text::words::{agree, first_names};

/// The subject of errors about services that `--add` or `grow` name.
const PLANNED: &str = "the planned services";

#[derive(Debug, Args)]
pub(crate) struct InputArgs {
    #[command(flatten)]
    pub(crate) cluster: ClusterArgs,

    /// Current mapping: output of `openio directory dump`; - is standard input
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Input")]
    mapping: Option<Input>,

    #[command(flatten)]
    pub(crate) rules: RuleArgs,

    #[command(flatten)]
    pub(crate) confirm: ConfirmArgs,
}

impl InputArgs {
    pub(crate) fn inputs(&self) -> [Named<'_, Input>; 3] {
        [self.cluster.input(), ("--mapping", self.mapping.as_ref()), self.rules.input()]
    }

    /// Reads the rules file. Then fetches the services and the mapping, unless files are named for
    /// them.
    pub(crate) fn open(&mut self) -> Result<(), Failure> {
        self.rules.read_file()?;
        self.fetch()
    }

    /// The second half of [`Self::open`], for a command that reads the rules file itself.
    pub(crate) fn fetch(&mut self) -> Result<(), Failure> {
        self.rules.fetch(Some(self.cluster.services_mut()), Some(&mut self.mapping))?;
        // Fails if neither a file nor the namespace has given the services.
        self.cluster.services()?;
        Ok(())
    }

    pub(crate) fn mapping(&self) -> Result<&Input, Failure> {
        self.mapping.as_ref().ok_or_else(|| missing_input("--mapping", FileKind::MAPPING))
    }

    /// Reads the cluster as it is listed, and the mapping with the stated digits.
    pub(crate) fn read(&self) -> Result<(Cluster, PrefixMapping), Failure> {
        self.cluster.read_with(&self.rules, self.mapping()?, self.rules.digits())
    }

    /// Reads the input of the library.
    pub(crate) fn setup(&self) -> Result<(Cluster, Setup), Failure> {
        let (mut cluster, mapping) = self.read()?;
        let setup = self.rules.setup(&mut cluster, mapping, self.confirm)?;
        Ok((cluster, self.rules.measured(setup)))
    }

    /// Like [`Self::setup`], with the [warnings](Self::warnings) of a question in the cluster.
    pub(crate) fn setup_for_question(&self) -> Result<(Cluster, Setup), Failure> {
        let (cluster, setup) = self.setup()?;
        Ok((self.for_question(cluster, &setup)?, setup))
    }

    /// The second half of [`Self::setup_for_question`].
    pub(crate) fn for_question(
        &self,
        mut cluster: Cluster,
        setup: &Setup,
    ) -> Result<Cluster, Failure> {
        cluster
            .notes
            .extend(added_text(&setup.topology, None).map(|text| Note::fact("added", text)));
        cluster.warnings = self.warnings(&cluster, setup)?;
        Ok(cluster)
    }

    /// The warnings of a report without notes about the services: those of the cluster and its
    /// locations, the mistakes, the obsolete names of the rules file, and an unused
    /// `--location-from-address`.
    pub(crate) fn warnings(&self, cluster: &Cluster, setup: &Setup) -> Result<Vec<Note>, Failure> {
        let slips = Drawback::of_locations_with(
            &setup.mapping,
            &cluster.topology,
            setup.options.get_drain(),
        );
        let mut warnings = cluster.location_warnings(&slips);

        warnings.extend(self.confirm.inspect(setup)?);
        warnings.extend(location_notes(&slips, &cluster.topology));
        warnings.extend(cluster.obsolete.clone());
        warnings.extend(host_option_note(cluster));
        Ok(warnings)
    }

    /// Asks the services of a running namespace, and treats those that don't answer as down.
    /// Returns a warning about them.
    pub(crate) fn add_unreachable(&self, setup: &mut Setup) -> Option<Note> {
        let note = match self.rules.live.unreachable(&setup.topology) {
            Ok(down) if down.is_empty() => return None,
            Ok(down) => {
                let subject = agree(
                    down.len(),
                    "service doesn't answer, and counts",
                    "services don't answer, and count",
                );
                let note = Note::new("down", format!("{subject} as down: {}", first_names(&down)));
                let services: Vec<_> =
                    down.iter().filter_map(|name| setup.topology.find(name)).collect();
                setup.topology = setup.topology.with_down(&services);
                note
            }
            Err(error) => Note::new("down", "a service that is listed as up may be down")
                .because(error.to_string())
                .hint("name the services that you know to be down with --down"),
        };
        Some(note.warning())
    }

    /// The review of a rebalance, whatever mistakes its input has.
    pub(crate) fn rebalance(&self, setup: &Setup) -> Result<Review, Failure> {
        setup
            .review(&Wish::rebalance())
            .map_err(|refusal| Failure::refused(&refusal, setup, &[], self.rules.limits()))
    }
}

#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    #[command(flatten)]
    list: ServicesArgs,

    #[command(flatten)]
    what_if: WhatIfArgs,
}

#[derive(Debug, Args)]
#[command(next_help_heading = "Input")]
pub(crate) struct ServicesArgs {
    /// Services as JSON, CSV or a table, such as the output of `openio cluster list meta1`; - is
    /// standard input
    ///
    /// A list that is written by hand needs only addresses and locations:
    ///
    /// [{"address": "10.0.0.1:6111", "location": "dc.r1.h1.d1"}]
    ///
    /// CSV needs a header, such as address,location or ip,port,site,rack,host,disk.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) services: Option<Input>,
}

impl ClusterArgs {
    pub(crate) const fn input(&self) -> Named<'_, Input> {
        ("--services", self.list.services.as_ref())
    }

    pub(crate) fn services(&self) -> Result<&Input, Failure> {
        self.list.services.as_ref().ok_or_else(|| missing_input("--services", FileKind::SERVICES))
    }

    pub(crate) const fn services_mut(&mut self) -> &mut Option<Input> {
        &mut self.list.services
    }

    /// Whether there are planned services.
    pub(crate) const fn has_added(&self) -> bool {
        !self.what_if.add.is_empty()
    }

    /// Adds planned services, as --add does.
    pub(crate) fn add(&mut self, planned: &[String]) {
        self.what_if.add.extend_from_slice(planned);
    }

    /// Reads the cluster, changed by --add and --down. Planned services need no list.
    pub(crate) fn read(&self, rules: &RuleArgs) -> Result<Cluster, Failure> {
        let mut cluster = if self.list.services.is_none() && self.has_added() {
            Cluster::without_list()
        } else {
            self.services()?
                .read_cluster(rules.merged.list_options(), rules.live.states.as_ref())?
        };
        cluster.topology = rules.merged.located(&cluster.topology);
        cluster.notes.extend(rules.live.lacks_stats.then(|| {
            Note::new(
                "list",
                "the namespace gave no statistics, so nearly full disks are not known",
            )
        }));
        let added = rules.planned(&cluster.topology, &self.what_if.add);
        let added = added.map_err(|error| error.prefixed(PLANNED))?;
        let topology = self.what_if.apply(cluster.topology, &added)?;
        Ok(Cluster { topology, added, ..cluster })
    }

    /// Fails if an output is given with --add, since added services have no addresses yet.
    pub(crate) fn reject_outputs<'a>(
        &self,
        outputs: impl IntoIterator<Item = Named<'a, Output>>,
    ) -> Result<(), Failure> {
        if !self.has_added() {
            return Ok(());
        }
        let Some((name, _)) = outputs.into_iter().find(|(_, output)| output.is_some()) else {
            return Ok(());
        };
        let text =
            format!("{name} can't be used with --add: the added services have no addresses yet");
        let hint = format!("leave out {name}, or start the services and list them again");
        Err(Failure::new(text).hint(hint))
    }

    /// Reads the cluster and a mapping at the same time. Service IDs become addresses.
    pub(crate) fn read_with(
        &self,
        rules: &RuleArgs,
        mapping: &Input,
        digits: Digits,
    ) -> Result<(Cluster, PrefixMapping), Failure> {
        reject_shared_stdin(&[self.input(), ("--mapping", Some(mapping))])?;
        let (prefixes, cluster) = both(|| mapping.read_prefixes(), || self.read(rules));
        // If both inputs are invalid, the error of the services is reported.
        let cluster = cluster?;
        let mapping = mapping.finish_mapping(prefixes?, digits, Some(&cluster.topology))?;
        Ok((cluster, mapping))
    }
}

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "What if")]
pub(crate) struct WhatIfArgs {
    /// Add a planned service at each location: "par1.r09.h{1..4}.d{1,2}". Can be repeated. No plan
    /// or mapping can be written, since planned services have no addresses
    #[arg(long, value_name = "LOCATIONS", value_parser = parse_pattern)]
    pub(crate) add: Vec<String>,

    /// Treat services as down. Can be repeated
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    down: Vec<String>,
}

impl WhatIfArgs {
    fn apply(&self, mut cluster: Topology, added: &[Added]) -> Result<Topology, Failure> {
        if !added.is_empty() {
            let locations = added.iter().flat_map(|added| &added.locations).cloned();
            cluster =
                cluster.imagine(locations).map_err(|error| Failure::because(PLANNED, &error))?;
        }
        let naming = Naming { cluster: &cluster, mapping: None };
        let down = naming.services(&self.down).map_err(|error| error.under("--down"))?;
        Ok(cluster.with_down(&down))
    }
}

/// The error if the user names neither a file nor a namespace for an input.
pub(crate) fn missing_input(option: &str, kind: FileKind) -> Failure {
    let hint = "name this file, or a running namespace with --namespace NS and --proxy HOST:PORT";
    Failure::new(format!("{option} <FILE> is missing"))
        .of_kind(Kind::Usage)
        .hints(iter::once(hint).chain(kind.source.lines()))
}
