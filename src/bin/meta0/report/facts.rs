//! The facts of a report, a line each: the cluster, the mapping, the rules, and the losses that the
//! cluster survives. Text and web pages have the same facts.

use std::{fmt, iter};

use meta0::{BreachKind, CheckReport, Level, Rules, Service, Spread, Tolerance, Topology};

use crate::args::RuleArgs;
use crate::report::{Checks, Report, named_levels};
use crate::terminal::{BAD, STRONG};
use crate::words::{agree, escaped, first_bases, first_names, grouped, if_any, plural};

/// The title of the fact that names the rules file.
pub(crate) const RULES_FILE: &str = "file";

/// The width of the column of titles.
const TITLES: usize = 9;

/// A line with a title.
#[derive(Debug)]
pub(crate) struct Fact {
    /// Empty if the title is that of the line above.
    pub(crate) title: String,
    pub(crate) text: String,
    /// An option or a command that would help.
    pub(crate) hint: Option<String>,
}

impl Fact {
    pub(crate) fn new(title: impl Into<String>, text: impl fmt::Display) -> Self {
        Self { title: title.into(), text: text.to_string(), hint: None }
    }

    /// A line for each text. Only the first has the title.
    pub(crate) fn list(
        title: &str,
        texts: impl IntoIterator<Item: fmt::Display>,
    ) -> impl Iterator<Item = Self> {
        let titles = iter::once(title).chain(iter::repeat(""));
        titles.zip(texts).map(|(title, text)| Self::new(title, text))
    }

    /// The text of some facts.
    pub(crate) fn lines(facts: impl IntoIterator<Item = Self>) -> String {
        let lines = facts.into_iter().map(|fact| format!("{fact}\n"));
        lines.collect()
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { title, text, hint } = self;
        let gap = TITLES.saturating_sub(title.len());
        write!(f, "{STRONG}{title}{STRONG:#}{:gap$} {text}", "")?;
        hint.iter().try_for_each(|hint| write!(f, " ({hint})"))
    }
}

impl Report<'_> {
    pub(crate) fn facts(&self) -> Vec<Fact> {
        let (rule_args, Checks { topology, before, state }) = (self.rule_args, self.checks);
        let survived = |state| survived_losses(state, topology);
        let data = self.spreads.map(|it| kept_data(&it.now, state, topology));
        let data_before =
            self.spreads.and_then(|it| Some(kept_data(it.before.as_ref()?, before?, topology)));
        let facts = [
            ("cluster", self.cluster()),
            ("mapping", self.mapping()),
            ("rules", rules_text(self.rules, rule_args.tolerance())),
            (RULES_FILE, rule_args.loaded.as_ref().map(ToString::to_string).unwrap_or_default()),
            ("drained", first_names(&rule_args.drain)),
            ("held", self.held()),
            ("weights", weights_text(topology, rule_args).unwrap_or_default()),
            ("survives", survived(state)),
            ("  before", before.map(survived).unwrap_or_default()),
            ("data", data.clone().unwrap_or_default()),
            ("  before", data_before.filter(|it| Some(it) != data.as_ref()).unwrap_or_default()),
            ("spread", self.crowded().unwrap_or_default()),
        ];
        let facts = facts.into_iter().filter(|(_, text)| !text.is_empty());
        let facts = facts.map(|(title, text)| Fact::new(title, text));
        let notes =
            self.notes.iter().filter(|note| !note.is_urgent()).enumerate().map(|(place, note)| {
                Fact {
                    title: if place == 0 { "notes" } else { "" }.to_owned(),
                    text: escaped(&note.text),
                    hint: note.hint.as_ref().map(|hint| escaped(hint)),
                }
            });
        facts.chain(notes).collect()
    }

    fn cluster(&self) -> String {
        let topology = self.checks.topology;
        let services = topology.services().len();
        let count = plural(services, "service");
        match services - topology.available() {
            0 => count,
            down => format!("{count}, {} unavailable", grouped(down)),
        }
    }

    fn mapping(&self) -> String {
        let digits = self.rule_args.digits();
        let bases = plural(digits.count(), "base");
        format!("{bases} ({})", plural(digits.get(), "digit"))
    }

    /// The number of crowded bases. `None` if there are no even caps.
    fn crowded(&self) -> Option<String> {
        let spreads = self.spreads.filter(|_| self.checks.state.unsatisfiable().is_none())?;
        let now = spreads.now.crowded().len();
        let mut text = match now {
            0 => "no base is crowded".to_owned(),
            bases => agree(bases, "base is crowded", "bases are crowded"),
        };
        let has_caps = self.checks.before.is_some_and(|it| it.unsatisfiable().is_none());
        let before = spreads.before.as_ref().filter(|_| has_caps).map(|it| it.crowded().len());
        text.extend(before.filter(|&it| it != now).map(|it| format!(", {} before", grouped(it))));
        if now > 0 && !self.rules.is_spread() {
            text += "; a rebalance with the rule spread repairs this";
        }
        Some(text)
    }

    /// The held services, as the user named them, and the held bases.
    fn held(&self) -> String {
        let bases = if_any(self.held_bases.len(), |count| {
            format!("{}: {}", plural(count, "base"), first_bases(self.held_bases))
        });
        let mut held = vec![first_names(&self.rule_args.hold), bases];
        held.retain(|names| !names.is_empty());
        held.join("; ")
    }
}

/// The rules in words.
pub(crate) fn rules_text(rules: Rules, tolerance: Tolerance) -> String {
    let (apart, level) = (rules.get_min_dist().level(), rules.get_level());
    let replicas = match rules.replicas() {
        1 => "1 replica".to_owned(),
        replicas => format!("{replicas} replicas on different {apart}s"),
    };
    let loads = if rules.is_cluster_level() {
        "loads by weight in the whole cluster".to_owned()
    } else {
        format!("equal loads on all {level}s")
    };
    let mut phrases = vec![replicas, loads];
    match rules.get_degradation() {
        0 => {}
        lost => {
            let lost = plural(lost, level);
            phrases.push(format!("every base survives the loss of {lost}"));
        }
    }
    let caps = Level::ALL.into_iter();
    let caps = caps.filter_map(|level| Some((level, rules.get_at_most(level)?)));
    phrases.extend(caps.enumerate().map(|(place, (level, cap))| match place {
        0 => format!("at most {} of a base in a {level}", plural(cap, "replica")),
        _ => format!("{cap} in a {level}"),
    }));
    phrases.extend(rules.is_spread().then(|| "no crowded bases".to_owned()));
    if tolerance != Tolerance::ZERO {
        phrases.push(format!("loads up to {} outside the fair share", percentage(tolerance)));
    }
    phrases.join(", ")
}

/// The smallest and the largest weight, if they differ.
pub(crate) fn weights_text(topology: &Topology, rule_args: &RuleArgs) -> Option<String> {
    let weights = || topology.services().iter().map(Service::weight);
    let (least, largest) = (weights().min()?, weights().max()?);
    let from = match &rule_args.weight_from {
        Some(tag) => format!(", from {}", escaped(tag)),
        None => String::new(),
    };
    (least < largest).then(|| format!("{least} to {largest}{from}"))
}

/// The tolerance like `5%`, or as a fraction if that isn't a whole number.
fn percentage(tolerance: Tolerance) -> String {
    let (part, whole) = tolerance.get().parts();
    if 100 * part % whole == 0 { format!("{}%", 100 * part / whole) } else { tolerance.to_string() }
}

/// `a, b or c`.
fn either(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [all @ .., last] => format!("{} or {last}", all.join(", ")),
    }
}

/// The losses that a cluster survives, at the levels that its locations have.
pub(crate) fn survived_losses(state: &CheckReport, topology: &Topology) -> String {
    let (mut survived, mut fatal) = (Vec::new(), Vec::new());
    for level in named_levels(topology) {
        match state.tolerated(level) {
            None => {
                let missing = state.count(BreachKind::Missing);
                let why = match state.without_quorum() {
                    0 => agree(missing, "base is missing", "bases are missing"),
                    bases => agree(bases, "base has no quorum", "bases have no quorum"),
                };
                return format!("{BAD}no loss{BAD:#}: {why}");
            }
            Some(0) => fatal.push(level.to_string()),
            Some(lost) => survived.push(plural(lost, level)),
        }
    }
    match (&survived[..], &fatal[..]) {
        ([], fatal) => format!("no loss of a {}", either(fatal)),
        (survived, []) => format!("loss of any {}", either(survived)),
        (survived, fatal) => {
            format!("loss of any {}, but not of a {}", either(survived), either(fatal))
        }
    }
}

/// The losses that leave a replica to every base, and the bases that the others can destroy.
fn kept_data(spread: &Spread, state: &CheckReport, topology: &Topology) -> String {
    let (safe, fatal): (Vec<_>, Vec<_>) =
        named_levels(topology).partition(|&it| spread.confined(it) == 0);
    let all_up = if state.loads().iter().all(|it| it.is_up() || it.load() == 0) {
        ""
    } else {
        " that are up"
    };
    let fatal =
        fatal.iter().enumerate().map(|(place, &level)| match (place, spread.confined(level)) {
            (0, bases) => format!(
                "{} all replicas{all_up} in one {level}",
                agree(bases, "base has", "bases have")
            ),
            (_, bases) => format!("{} in one {level}", grouped(bases)),
        });
    let which = match state.dead() + state.count(BreachKind::Missing) {
        0 => "every base keeps a replica",
        _ => "every base with a replica up keeps one",
    };
    let safe: Vec<_> = safe.iter().map(Level::to_string).collect();
    let safe = (!safe.is_empty()).then(|| format!("{which} after the loss of a {}", either(&safe)));
    let fatal = Some(fatal.collect::<Vec<_>>().join(", ")).filter(|text| !text.is_empty());
    fatal.into_iter().chain(safe).collect::<Vec<_>>().join("; ")
}
