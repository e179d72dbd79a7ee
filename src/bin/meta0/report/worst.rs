//! The report about all losses of some domains: the worst ones, and how many of them hurt a base.

use meta0::Level;
use meta0::questions::{DomainsLost, Harm, WorstLosses, WorstOptions};
use serde::Serialize;

use crate::failure::advice::KEEP_OPTIONS;
use crate::input::Placement;
use crate::report::table::{Cell, Table};
use crate::report::verdict::Verdict;
use crate::report::{Fact, Report, Section};
use crate::text::note::Note;
use crate::text::words::{agree, grouped, natural_key, plural, sorted_names};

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
        let verdict = Verdict::ok_if(losses.at_most() == 0);
        let shares = self.counts.and_then(|counts| counts.sentence(losses));
        let worst = worst_text(losses);
        let already = not_counted(losses);
        let first = match &already {
            Some(note) if verdict.is_ok() => format!("{verdict}: {}; {worst}\n", note.text),
            _ => format!("{verdict}: {worst}\n"),
        };
        let mut report = Report::new("lose", verdict, first);
        report.head.extend(shares.map(|line| line + "\n"));
        if losses.at_most() > 0 {
            let hint = outlive_hint(losses.count(), losses.level());
            report.notes.push(Note::with_hint("loss", worst, hint).problem());
        }
        report.notes.extend(already);
        report.facts = Fact::list("losses", percentiles(losses));
        report.sections.extend((losses.at_most() > 0).then(|| tables(losses)));
        report
    }
}

impl Counts {
    fn new((mapping, cluster): Placement<'_>, losses: &WorstLosses) -> Option<Self> {
        let options = WorstOptions::new(losses.level(), losses.count());
        let count = |harm| mapping.count_harmful_losses(cluster, &options.harm(harm));
        let (stopping, destroying) = (count(Harm::WithoutQuorum)?, count(Harm::Dead)?);
        let domains = cluster.domains(losses.level()).len() as u64;
        let choose = |ways: u64, at| ways * domains.saturating_sub(at) / (at + 1);
        let possible = (0..losses.count() as u64).fold(1, choose);
        Some(Self { possible, stopping, destroying })
    }

    /// The shares of the losses that hurt a base. `None` if the first line of the report says it all.
    fn sentence(self, losses: &WorstLosses) -> Option<String> {
        let Self { possible, stopping, destroying } = self;
        let share = |count: u64, verb: &str| match count {
            0 => format!("none {verb}s a base"),
            1 => format!("1 ({}) {verb}s a base", percent(1, possible)),
            _ => format!("{} ({}) {verb} a base", grouped(count), percent(count, possible)),
        };
        (possible > 1 && stopping + destroying > 0).then(|| {
            let (all, lost) = (grouped(possible), plural(losses.count(), losses.level()));
            let [stop, destroy] = [share(stopping, "stop"), share(destroying, "destroy")];
            format!("of {all} possible losses of {lost}, {stop}, and {destroy}")
        })
    }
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

/// The hint for a loss of some domains that stops bases.
pub(crate) fn outlive_hint(count: usize, level: Level) -> String {
    format!(
        "`meta0 outlive {count} {level}` looks for changes with which no such loss stops a base{KEEP_OPTIONS}"
    )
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
    let at_most = plural(losses.at_most(), "base");
    match losses.at_most() {
        0 => format!("no loss of {lost} can {harm} a base"),
        _ if losses.is_exact() => format!("the loss of {lost} can {harm} {at_most}"),
        _ => format!(
            "the loss of {lost} can {harm} {}; proven: at most {at_most}",
            plural(worst.hurt(), "base")
        ),
    }
}

/// A note about the bases that are harmed without any loss.
fn not_counted(losses: &WorstLosses) -> Option<Note> {
    let harmed = match losses.harm() {
        Harm::Dead => "dead",
        Harm::WithoutQuorum => "stopped",
    };
    let are = agree(losses.hurt_already(), "base is", "bases are");
    let text = format!("{are} {harmed} already, and not counted");
    (losses.hurt_already() > 0).then(|| Note::new("not_counted", text))
}

/// Percentiles of the bases that a loss hurts, each value once and without the maximum. `None` if
/// the table of the worst losses has all that hurt a base.
fn percentiles(losses: &WorstLosses) -> Option<String> {
    let distribution = losses.distribution();
    let all: u64 = distribution.iter().map(|(_, count)| count).sum();
    let harmful = distribution.iter().filter(|(hurt, _)| *hurt > 0).map(|(_, count)| count);
    if harmful.sum::<u64>() <= losses.worst().len() as u64 {
        return None;
    }
    let at_most = |percent: u64| {
        let mut seen = 0;
        let mut reached = distribution.iter().skip_while(|(_, count)| {
            seen += count;
            seen * 100 < all * percent
        });
        reached.next().map_or(0, |&(hurt, _)| hurt)
    };
    let mut points = Vec::from([99, 90, 50].map(|percent| (percent, at_most(percent))));
    points.dedup_by_key(|(_, hurt)| *hurt);
    points.retain(|&(_, hurt)| hurt > 0 && hurt < losses.at_most());
    let phrase = |(place, &(percent, hurt)): (usize, &(u64, u32))| match place {
        0 => format!("{percent}% of the losses hurt at most {}", plural(hurt, "base")),
        _ => format!("{percent}% at most {}", grouped(hurt)),
    };
    let phrases: Vec<_> = points.iter().rev().enumerate().map(phrase).collect();
    (!phrases.is_empty()).then(|| phrases.join(", "))
}

/// The worst losses that hurt a base, and the mildest ones that are milder than all of these.
fn tables(losses: &WorstLosses) -> Section {
    let least = losses.worst().last().map_or(0, DomainsLost::hurt);
    let worst = losses.worst().iter().filter(|loss| loss.hurt() > 0);
    let mildest = losses.best().iter().filter(|loss| loss.hurt() < least);
    let title = match losses.harm() {
        Harm::Dead => "Bases that are destroyed",
        Harm::WithoutQuorum => "Bases that stop",
    };
    Section::new(title, "")
        .table("Worst losses", losses_table("worst losses", worst))
        .table("Mildest losses", losses_table("mildest losses", mildest))
}

/// A row for each loss, with the number of bases that it hurts.
pub(crate) fn losses_table<'a>(
    title: &str,
    losses: impl IntoIterator<Item = &'a DomainsLost>,
) -> Table {
    let mut losses: Vec<_> = losses.into_iter().collect();
    for equal in losses.chunk_by_mut(|a, b| a.hurt() == b.hurt()) {
        equal.sort_by_cached_key(|lost| {
            sorted_names(lost.domains()).into_iter().map(natural_key).collect::<Vec<_>>()
        });
    }
    let row =
        |it: &DomainsLost| [Cell::new(sorted_names(it.domains()).join(" ")), Cell::new(it.hurt())];
    Table::new([title, ">bases"]).rows(losses.into_iter().map(row))
}
