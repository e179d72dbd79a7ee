//! The options `--add` and `--down`, which change the cluster that a command plans for.

use std::fmt;
use std::str::FromStr;

use clap::Args;
use meta0::{Location, Naming, Topology};

use crate::args::values::name;
use crate::failure::Failure;

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "What if")]
pub(crate) struct ImagineArgs {
    /// Add a planned service at each location: 'par1.r09.h{1..4}.d{1,2}'. Can be repeated. No plan
    /// or mapping can be written, since planned services have no addresses
    #[arg(long, value_name = "LOCATIONS")]
    pub(crate) add: Vec<Locations>,

    /// Treat services as down. Can be repeated
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    down: Vec<String>,
}

impl ImagineArgs {
    pub(crate) fn apply(&self, mut cluster: Topology) -> Result<Topology, Failure> {
        if !self.add.is_empty() {
            let locations = self.add.iter().flat_map(|added| added.locations.iter().cloned());
            cluster =
                cluster.imagine(locations).map_err(|error| Failure::because("--add", &error))?;
        }
        let naming = Naming { cluster: &cluster, mapping: None };
        let down = naming.services("--down", &self.down)?;
        Ok(cluster.with_down(&down))
    }
}

/// Locations from a pattern with braces, such as `par1.r09.h{1..4}`. Prints as the pattern.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Locations {
    pattern: String,
    pub(crate) locations: Vec<Location>,
}

impl fmt::Display for Locations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.pattern)
    }
}

impl FromStr for Locations {
    type Err = String;

    fn from_str(pattern: &str) -> Result<Self, String> {
        let locations = Location::expand(pattern).map_err(|error| error.reason)?;
        Ok(Self { pattern: pattern.to_owned(), locations })
    }
}
