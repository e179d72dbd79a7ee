//! The options for rules, and the rules files that they stand for.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use clap::builder::BoolishValueParser;
use clap::{Args, ValueHint};
use meta0::files::{Caps, Degradation, RulesFile};
use meta0::input::{Bytes, Size};
use meta0::rules::LoadLevel;
use meta0::{Digits, MinDist, Tolerance};

use crate::args::{at_most, file, load_level, max_load, name, replicas, weight, whole};
use crate::input::Input;
use crate::live::NamespaceArgs;

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Rules")]
pub(super) struct Flags {
    /// File with rules, as `meta0 rules` prints it. Options on the command line override it;
    /// --at-most, --drain, --hold, --hold-base, --weight and --max-load add to it [default: `$META0_RULES`]
    #[arg(long = "rules", value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(value_parser = file())]
    pub(super) file: Vec<Input>,

    #[command(flatten)]
    pub(super) live: NamespaceArgs,

    /// Number of replicas of each base [default: 3, or more if all bases of the mapping have more]
    #[arg(long, value_name = "N", value_parser = replicas, allow_negative_numbers = true)]
    replicas: Option<u16>,

    /// Number of hex digits that name a base: `ns.meta1_digits` of the namespace [default: from the
    /// mapping, or 4]
    #[arg(long, value_name = "N", value_parser = whole::<Digits>, allow_negative_numbers = true)]
    digits: Option<Digits>,

    /// Require replicas of a base on different volumes (1), hosts (2), racks (3) or sites (4). They
    /// are as far apart as the cluster allows anyway [default: 1]
    #[arg(long, value_name = "N", value_parser = whole::<MinDist>, allow_negative_numbers = true)]
    min_dist: Option<MinDist>,

    /// Give all domains of this level equal loads. With `cluster`, each service gets a load by its
    /// weight, wherever it is [default: cluster]
    ///
    /// OpenIO's name for this option is --balanced-level, which works too.
    #[arg(long, alias = "balanced-level", value_name = "LEVEL", value_parser = load_level())]
    level: Option<LoadLevel>,

    /// Keep the quorum of every base if any N domains of --level fail. `auto` is the maximum: 1
    /// with 3 replicas, 2 with 5 [default: 0]
    ///
    /// OpenIO's name for this option is --acceptable-degradation, which works too.
    #[arg(long, alias = "acceptable-degradation", value_name = "N|auto")]
    #[arg(allow_negative_numbers = true)]
    degradation: Option<Degradation>,

    /// Maximum number of replicas of a base in a failure domain: rack=2,host=1, or 2.2.1.1 from site to
    /// volume, or backup=1 for a named domain. Can be repeated [default: the tightest caps that fit]
    ///
    /// The cap of a level replaces its default, and rack=auto restores that. With 3 replicas, rack=3
    /// means no cap. A later cap replaces only that of the same level or domain.
    #[arg(long, value_name = "CAPS", value_parser = at_most, allow_hyphen_values = true)]
    at_most: Vec<Caps>,

    /// Maximum number of bases on each service, or on those of an address, ID or location. Can be
    /// repeated
    #[arg(long, value_name = "[SERVICE=]N", value_parser = max_load, allow_negative_numbers = true)]
    max_load: Vec<(String, NonZeroU32)>,

    /// Size of a base, such as 50MB. With it, no plan fills a disk past 95% [default: measured on a
    /// namespace, or else from the rules]
    #[arg(long, value_name = "SIZE", allow_hyphen_values = true)]
    base_size: Option<Bytes>,

    /// Make crowded bases invalid, so that a rebalance spreads each base over sites, racks and
    /// hosts as a bootstrap does. By default, plans spread bases beyond their caps only where
    /// this costs no move
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    #[arg(value_parser = BoolishValueParser::new())]
    spread: Option<bool>,

    /// How far a load may be outside its fair share: 0.05, 5% or 1/20 [default: 0]
    #[arg(long, value_name = "RATIO", allow_negative_numbers = true)]
    tolerance: Option<Tolerance>,

    /// Empty this service: it gets no replicas, and a rebalance moves its replicas away. Address,
    /// ID or location; can be repeated
    #[arg(long, alias = "drained", value_name = "SERVICE", value_parser = name())]
    drain: Vec<String>,

    /// Cordon this service: it keeps its replicas and gets no new ones. Can be repeated
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    hold: Vec<String>,

    /// Let these bases keep their services, even if they are invalid. Separate them by commas
    #[arg(long, value_name = "BASE", value_delimiter = ',', value_parser = name())]
    hold_base: Vec<String>,

    /// Weight of a service, such as 2 or 3.64. If the sizes in the list have units, 960GB works too.
    /// Twice the weight gives twice the bases. Address, ID or location; can be repeated [default: the
    /// size in the list or in the rules, or 1]
    #[arg(long, value_name = "SERVICE=N", value_parser = weight)]
    weight: Vec<(String, Size)>,

    /// Take the weights from a number in the list of services, such as tag.capacity or a column of
    /// CSV. --weight overrides it [default: the column weight, or the only column size or capacity]
    ///
    /// `openio cluster list` prints tags only with --tags, and statistics only with --stats. Before
    /// OpenIO 7, it has no --tags: read the list with --namespace instead.
    #[arg(long, value_name = "TAG", value_parser = name())]
    weight_from: Option<String>,

    /// Use the host of the address (10.0.0.1 of 10.0.0.1:6001) for services without a location.
    /// If every location is only a host name, read it as the host
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    #[arg(value_parser = BoolishValueParser::new())]
    location_from_address: Option<bool>,
}

impl Flags {
    /// The options as rules files, of which each overrides those before it. A file has no order, so
    /// each cap, weight and maximum load gets one of its own.
    pub(super) fn to_layers(&self) -> Vec<RulesFile> {
        // The pattern names every field, so that a new option can't be forgotten here.
        #[rustfmt::skip]
        let Self {
            file: _, live, replicas, digits, min_dist, level, degradation, at_most, max_load, base_size,
            spread, tolerance, drain, hold, hold_base, weight, weight_from, location_from_address,
        } = self.clone();

        let mut layers = vec![layer(|file| {
            file.namespace = live.namespace;
            file.proxies = live.proxy.iter().map(ToString::to_string).collect();
            file.replicas = replicas;
            file.digits = digits;
            file.min_dist = min_dist;
            file.level = level;
            file.degradation = degradation;
            file.base_size = base_size;
            file.spread = spread;
            file.tolerance = tolerance;
            file.drained = drain;
            file.held = hold;
            file.held_bases = hold_base;
            file.weight_from = weight_from;
            file.location_from_address = location_from_address;
        })];
        for caps in at_most {
            layers.push(layer(|file| file.at_most = Some(caps)));
        }
        for named_load in max_load {
            layers.push(layer(|file| file.max_load = BTreeMap::from([named_load])));
        }
        for named_weight in weight {
            layers.push(layer(|file| file.weight = BTreeMap::from([named_weight])));
        }
        layers
    }
}

fn layer(set: impl FnOnce(&mut RulesFile)) -> RulesFile {
    let mut file = RulesFile::default();
    set(&mut file);
    file
}
