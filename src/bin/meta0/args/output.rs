//! The arguments for the output of a command: reports, web pages, pictures and plans.

use clap::{Args, ValueEnum, ValueHint};
use meta0::Plan;

use crate::args::at_least;
use crate::input::Placement;
use crate::output::{Named, Output};

#[derive(Debug, Clone, Copy, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct ReportArgs {
    /// Format of the report
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: Format,

    /// Show all findings and hints, and all services and domains in the tables
    #[arg(long)]
    pub(crate) all: bool,
}

#[derive(Debug, Clone, Copy, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct FormatArgs {
    /// Format of the report
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: Format,
}

#[derive(Debug, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct PageArgs {
    /// Write the report as a web page with pictures. The page works offline
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) html: Option<Output>,

    /// Title of the page, instead of the default title
    #[arg(long, value_name = "TEXT", requires = "html")]
    pub(crate) page_title: Option<String>,

    /// Date on the page, in any form
    #[arg(long, value_name = "TEXT", requires = "html")]
    pub(crate) page_date: Option<String>,

    /// Namespace on the page
    #[arg(long, value_name = "NS", requires = "html")]
    pub(crate) page_namespace: Option<String>,

    /// Write the picture of the cluster as SVG
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) svg: Option<Output>,
}

impl PageArgs {
    pub(crate) const fn outputs(&self) -> [Named<'_, Output>; 2] {
        [("--html", self.html.as_ref()), ("--svg", self.svg.as_ref())]
    }

    pub(crate) const fn is_requested(&self) -> bool {
        self.html.is_some() || self.svg.is_some()
    }
}

#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    /// Write the new mapping, in the format of `meta0_force`. - is standard output; the report then
    /// goes to standard error
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Output")]
    pub(crate) output: Option<Output>,

    /// Write only the changed bases to --output. An upload of this file copies no data: use --plan and
    /// `meta0 plan run` for a namespace that is in use
    #[arg(long, requires = "output", help_heading = "Output")]
    pub(crate) partial: bool,

    #[command(flatten)]
    pub(crate) waves: WaveArgs,

    #[command(flatten)]
    pub(crate) page: PageArgs,

    /// Exit with status 1 if problems are left, or the report has a warning. A plan that only replaces
    /// replicas that are down passes
    #[arg(long, help_heading = "Output")]
    pub(crate) strict: bool,

    #[command(flatten)]
    pub(crate) report: ReportArgs,
}

#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct WaveArgs {
    /// Write the plan as JSON; - is standard output
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) plan: Option<Output>,

    /// Maximum number of copies that a service receives or sends in one wave
    #[arg(long, value_name = "N", value_parser = at_least(1), allow_negative_numbers = true)]
    pub(crate) max_per_service: Option<usize>,

    /// Maximum number of changes in one wave. Moves and removals count
    #[arg(long, value_name = "N", value_parser = at_least(1), allow_negative_numbers = true)]
    pub(crate) max_per_wave: Option<usize>,
}

impl WaveArgs {
    /// Divides the plan into waves that keep the limits of --max-per-service and --max-per-wave.
    pub(crate) fn arrange(&self, mut plan: Plan, (before, cluster): Placement<'_>) -> Plan {
        if let Some(max_copies) = self.max_per_service {
            plan = plan.max_per_live_service(max_copies, before, cluster);
        }
        if let Some(max_changes) = self.max_per_wave {
            plan = plan.max_per_wave(max_changes, before, cluster);
        }
        plan
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Format {
    /// Text for people
    #[default]
    Text,
    /// One JSON object for programs
    Json,
}
