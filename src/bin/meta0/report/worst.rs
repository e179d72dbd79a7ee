//! The report about all losses of some domains: the worst ones, and how many of them hurt a base.

use meta0::Level;
use meta0::questions::{DomainsLost, Harm, WorstLosses, WorstOptions};
use serde::Serialize;

use crate::failure::advice::SAME_INPUT;
use crate::input::Placement;
use crate::report::table::{Cell, Table};
use crate::report::verdict::Verdict;
use crate::report::{Fact, Report, Section};
use crate::text::note::Note;
use crate::text::words::{agree, grouped, natural_key, plural, repeated_option, sorted_names};

/// The answer of `lose --any`.
#[derive(Debug, Serialize)]
pub(crate) struct Worst {
    #[serde(flatten)]
    losses: WorstLosses,
    /// `None` if there are too many losses to count.
    #[serde(flatten)]
    counts: Option<Counts>,
}

/// The number of all losses, and of those that stop or destroy at least one base.
#[derive(Debug, Clone, Copy, Serialize)]
struct Counts {
    #[serde(rename = "possible_losses")]
    possible: u64,
    #[serde(rename = "stopping_losses")]
    stopping: u64,
    #[serde(rename = "destroying_losses")]
    destroying: u64,
}

impl Worst {
    pub(crate) fn new(placement: Placement<'_>, losses: WorstLosses) -> Self {
        Self { counts: Counts::new(placement, &losses), losses }
    }

    pub(crate) fn report<'a>(&self) -> Report<'a> {
        let losses = &self.losses;
        let can_hurt = losses.at_most() > 0;
        let verdict = Verdict::ok_if(!can_hurt);
        let worst = worst_text(losses);
        let not_counted = not_counted_note(losses);

        // A plain `OK` would hide the bases that are harmed already.
        let mut head = match &not_counted {
            Some(note) if verdict.is_ok() => format!("{verdict}: {}; {worst}\n", note.text),
            _ => format!("{verdict}: {worst}\n"),
        };
        if let Some(shares) = self.counts.and_then(|counts| counts.sentence(losses)) {
            head.push_str(&shares);
            head.push('\n');
        }

        let mut report = Report::new("lose", verdict, head);
        if can_hurt {
            let hint = outlive_hint(losses.count(), losses.level(), &[]);
            report.notes.push(Note::with_hint("loss", worst, hint).problem());
            report.sections.push(losses_section(losses));
        }
        if let Some(note) = not_counted {
            report.notes.push(note);
        }
        if let Some(text) = percentiles_text(losses) {
            report.facts.push(Fact::new("losses", text));
        }
        report
    }
}

impl Counts {
    fn new((mapping, cluster): Placement<'_>, losses: &WorstLosses) -> Option<Self> {
        let options = WorstOptions::new(losses.level(), losses.count());
        let stopping = mapping.count_harmful_losses(cluster, &options.harm(Harm::WithoutQuorum))?;
        let destroying = mapping.count_harmful_losses(cluster, &options.harm(Harm::Dead))?;
        let domains = cluster.domains(losses.level()).len() as u64;
        let possible = binomial(domains, losses.count() as u64);
        Some(Self { possible, stopping, destroying })
    }

    /// The shares of the losses that hurt a base. `None` if the headline says it all.
    fn sentence(self, losses: &WorstLosses) -> Option<String> {
        if self.possible <= 1 || self.stopping + self.destroying == 0 {
            return None;
        }
        let possible = grouped(self.possible);
        let lost = plural(losses.count(), losses.level());
        let stopping = self.share(self.stopping, "stop");
        let destroying = self.share(self.destroying, "destroy");
        Some(format!("of {possible} possible losses of {lost}, {stopping}, and {destroying}"))
    }

    /// A number of losses with their share and their effect: `3 (20%) stop a base`.
    fn share(self, count: u64, verb: &str) -> String {
        match count {
            0 => format!("none {verb}s a base"),
            1 => format!("1 ({}) {verb}s a base", percent(1, self.possible)),
            _ => format!("{} ({}) {verb} a base", grouped(count), percent(count, self.possible)),
        }
    }
}

/// The number of ways to choose `count` of `total` things.
fn binomial(total: u64, count: u64) -> u64 {
    let mut ways = 1;
    for chosen in 0..count {
        // The result of each step is a binomial coefficient, so the division is exact.
        ways = ways * total.saturating_sub(chosen) / (chosen + 1);
    }
    ways
}

/// A share above 0, to a tenth of a percent. Only the whole is `100%`.
fn percent(part: u64, whole: u64) -> String {
    match (2000 * part / whole).div_ceil(2) {
        0 => "under 0.1%".to_owned(),
        1000 if part < whole => "over 99.9%".to_owned(),
        tenths if tenths % 10 == 0 => format!("{}%", tenths / 10),
        tenths => format!("{}.{}%", tenths / 10, tenths % 10),
    }
}

/// The hint for a loss of some domains that stops bases, in a cluster without the services
/// `emptied`.
pub(crate) fn outlive_hint(count: usize, level: Level, emptied: &[String]) -> String {
    let command = format!("meta0 outlive {count} {level} {}", repeated_option("--drain", emptied));
    format!("`{}` shows how to survive such a loss{SAME_INPUT}", command.trim_end())
}

/// The sentence about the worst loss.
fn worst_text(losses: &WorstLosses) -> String {
    let lost = plural(losses.count(), losses.level());
    let harm = match losses.harm() {
        Harm::Dead => "destroy all replicas of",
        Harm::WithoutQuorum => "stop",
    };
    let Some(worst) = losses.worst().first() else {
        return format!("the cluster has fewer than {lost}");
    };
    if losses.at_most() == 0 {
        return format!("no loss of {lost} can {harm} a base");
    }
    let at_most = plural(losses.at_most(), "base");
    if losses.is_exact() {
        return format!("the loss of {lost} can {harm} {at_most}");
    }
    let found = plural(worst.hurt(), "base");
    format!("the loss of {lost} can {harm} {found}; proven: at most {at_most}")
}

/// A note about the bases that are harmed without any loss.
fn not_counted_note(losses: &WorstLosses) -> Option<Note> {
    if losses.hurt_already() == 0 {
        return None;
    }
    let harmed = match losses.harm() {
        Harm::Dead => "dead",
        Harm::WithoutQuorum => "stopped",
    };
    let bases_are = agree(losses.hurt_already(), "base is", "bases are");
    Some(Note::new("not_counted", format!("{bases_are} {harmed} already, and not counted")))
}

/// At least `percent` of all losses hurt at most `bases`.
struct Percentile {
    percent: u64,
    bases: u32,
}

impl Percentile {
    fn of(losses: &WorstLosses, percent: u64) -> Self {
        let distribution = losses.distribution();
        let total: u64 = distribution.iter().map(|(_, count)| count).sum();
        // The distribution ascends by the number of bases.
        let mut covered = 0;
        for &(bases, count) in distribution {
            covered += count;
            if covered * 100 >= total * percent {
                return Self { percent, bases };
            }
        }
        Self { percent, bases: 0 }
    }
}

/// Percentiles of the bases that a loss hurts, each value once and without the maximum. `None` if
/// the table of the worst losses has all that hurt a base.
fn percentiles_text(losses: &WorstLosses) -> Option<String> {
    let harmful = losses.distribution().iter().filter(|(bases, _)| *bases > 0);
    let harmful_losses: u64 = harmful.map(|(_, count)| count).sum();
    if harmful_losses <= losses.worst().len() as u64 {
        return None;
    }

    // Of percentiles with the same value, the highest says most. It comes first, and so it stays.
    let mut percentiles = Vec::from([99, 90, 50].map(|percent| Percentile::of(losses, percent)));
    percentiles.dedup_by_key(|percentile| percentile.bases);
    percentiles.retain(|percentile| percentile.bases > 0 && percentile.bases < losses.at_most());

    let verb = if losses.harm() == Harm::Dead { "destroy" } else { "stop" };
    let mut phrases = Vec::new();
    for Percentile { percent, bases } in percentiles.into_iter().rev() {
        if phrases.is_empty() {
            phrases
                .push(format!("{percent}% of the losses {verb} at most {}", plural(bases, "base")));
        } else {
            phrases.push(format!("{percent}% at most {}", grouped(bases)));
        }
    }
    (!phrases.is_empty()).then(|| phrases.join(", "))
}

/// The worst losses that hurt a base, and the mildest ones that are milder than all of these.
fn losses_section(losses: &WorstLosses) -> Section {
    let mildest_of_worst = losses.worst().last().map_or(0, DomainsLost::hurt);
    let worst = losses.worst().iter().filter(|loss| loss.hurt() > 0);
    let mildest = losses.best().iter().filter(|loss| loss.hurt() < mildest_of_worst);
    let title = match losses.harm() {
        Harm::Dead => "Bases that are destroyed",
        Harm::WithoutQuorum => "Bases that stop",
    };
    Section::new(title, "")
        .table("Worst losses", losses_table("worst losses", losses.harm(), worst))
        .table("Mildest losses", losses_table("mildest losses", losses.harm(), mildest))
}

/// A row for each loss, with the number of bases that it hurts.
pub(crate) fn losses_table<'a>(
    title: &str,
    harm: Harm,
    losses: impl IntoIterator<Item = &'a DomainsLost>,
) -> Table {
    let mut losses: Vec<_> = losses.into_iter().collect();
    // The order by harm stays. Only losses with equal harm are sorted by name.
    for equally_harmful in losses.chunk_by_mut(|a, b| a.hurt() == b.hurt()) {
        equally_harmful.sort_by_cached_key(|loss| name_keys(loss));
    }
    let rows = losses.into_iter().map(|loss| {
        let domains = sorted_names(loss.domains()).join(" ");
        [Cell::new(domains), Cell::new(loss.hurt())]
    });
    let bases = if harm == Harm::Dead { ">destroyed bases" } else { ">stopped bases" };
    Table::new([title, bases]).rows(rows)
}

/// The sort keys of the lost domains, ascending.
fn name_keys(loss: &DomainsLost) -> Vec<Vec<u8>> {
    sorted_names(loss.domains()).into_iter().map(natural_key).collect()
}
