//! The reports of `meta0 lose`, as text and as JSON.

use meta0::{DomainsLost, Harm, Loss, RollingRestart, Topology, WorstLosses};
use serde::Serialize;

use crate::report::{Cell, Fact, PlanCounts, Report, Table, Verdict, survived_losses};
use crate::safety::Losses;
use crate::terminal::{BAD, STRONG};
use crate::words::{agree, grouped, if_any, natural, plural, sorted_names};

/// The number of domains that are shown for each round, without --all.
const SHOWN: usize = 4;

/// The number of domains in no round that are shown without --all.
const NEVER: usize = 8;

/// The loss or the restart of some services.
#[derive(Debug)]
pub(crate) struct Lost<'a> {
    pub(crate) verdict: Verdict,
    pub(crate) topology: &'a Topology,
    /// The effects of the loss. `None` if all services restart.
    pub(crate) loss: Option<&'a Loss>,
    /// The number of lost services that are already down.
    pub(crate) already_down: usize,
    /// The plan that repairs the mapping after the loss, if one is possible.
    pub(crate) repair: Option<Report<'a>>,
    pub(crate) restart: Option<&'a RollingRestart>,
    /// Whether to list all bases that lose replicas.
    pub(crate) list: bool,
}

impl Lost<'_> {
    /// The keys of the JSON.
    pub(crate) fn found(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Object<'a> {
            #[serde(flatten)]
            loss: Option<&'a Loss>,
            #[serde(flatten)]
            plan: Option<PlanCounts>,
            #[serde(skip_serializing_if = "Option::is_none")]
            losses: Option<&'a Losses>,
            #[serde(skip_serializing_if = "Option::is_none")]
            restart: Option<&'a RollingRestart>,
        }
        let plan = self.loss.and_then(Loss::plan).map(PlanCounts::new);
        let losses = self.repair.as_ref().and_then(|repair| repair.losses);
        Object { loss: self.loss, plan, losses, restart: self.restart }
    }

    /// The first lines of the report.
    pub(crate) fn head(&self) -> String {
        let restart = self.restart.map(restart_head);
        let head = restart.or_else(|| self.loss.map(effect)).unwrap_or_default();
        let already = if_any(self.already_down, |count| {
            format!("{} down already; ", agree(count, "service is", "services are"))
        });
        format!("{}: {already}{head}\n", self.verdict)
    }

    /// The losses that the cluster survives before, during and after the loss, and similar facts.
    pub(crate) fn facts(&self, loss: &Loss) -> Vec<Fact> {
        let services = plural(loss.services().len(), "service");
        let bases = plural(loss.bases().len(), "base");
        let already = match self.already_down {
            0 => String::new(),
            count if count == loss.services().len() => ", already down".to_owned(),
            count => format!(", {count} of them already down"),
        };
        let text = format!("{services} with replicas of {bases}{already}");
        let mut facts = vec![Fact::new("lost", text)];
        if self.restart.is_some() {
            facts.push(Fact::new("at once", effect(loss)));
            return facts;
        }
        for (lacking, bases) in loss.short() {
            let lack = agree(bases, "base lacks", "bases lack");
            facts.push(Fact::new("short", format!("{lack} {}", plural(lacking, "replica"))));
        }
        let states = [("survives", Some(loss.meanwhile())), ("  before", Some(loss.before()))];
        for (title, state) in states.into_iter().chain([("  after", loss.after())]) {
            let losses = state.map(|state| survived_losses(state, self.topology));
            facts.extend(losses.map(|losses| Fact::new(title, losses)));
        }
        facts
    }

    /// The report as text. `all` shows all rows of the tables.
    pub(crate) fn text(&self, all: bool) -> String {
        let mut text = self.head();
        if let Some(loss) = self.loss {
            text += "\n";
            text += &Fact::lines(self.facts(loss));
            if self.list {
                text += "\n";
                text.extend(loss.bases().iter().map(|base| format!("{base}\n")));
            }
        }
        if let Some(restart) = self.restart {
            return text + &restart_text(restart, all);
        }
        let Some(loss) = self.loss else { return text };
        let repair = self.repair.iter().map(|repair| {
            let emptied = emptied(loss).map(|bases| format!(" ({bases})")).unwrap_or_default();
            format!("\n{STRONG}After the repair{STRONG:#}{emptied}\n{}", repair.text(all))
        });
        let proof = loss.meanwhile().unsatisfiable();
        let proof = proof.map(|it| format!("\n{BAD}no repair is possible{BAD:#}: {it}\n"));
        text.extend(repair.chain(proof));
        text
    }
}

/// The number of bases without data that the repair makes work again.
pub(crate) fn emptied(loss: &Loss) -> Option<String> {
    let bases = loss.meanwhile().dead() - loss.after()?.dead();
    (bases > 0).then(|| format!("{} lost all data", plural(bases, "base")))
}

/// The number of bases that lose their quorum or all replicas.
fn effect(loss: &Loss) -> String {
    let [quorum, dead] = [Harm::WithoutQuorum, Harm::Dead].map(|harm| loss.hurt(harm));
    let stopped = agree(quorum, "base loses its quorum", "bases lose their quorum");
    match (quorum, dead, loss.before().without_quorum()) {
        (0, 1.., _) => agree(
            dead,
            "base that had no quorum already loses all replicas",
            "bases that had no quorum already lose all replicas",
        ),
        (0, _, 0) => "every base keeps its quorum".to_owned(),
        (0, _, already) => {
            let have = agree(already, "base has", "bases have");
            format!("no base loses its quorum; {have} none already")
        }
        (_, 0, _) => stopped + "; each still has a replica to copy",
        _ => format!("{stopped}; {} all replicas", agree(dead, "base loses", "bases lose")),
    }
}

/// The number of rounds, and the proof of their minimum.
fn restart_head(restart: &RollingRestart) -> String {
    let (level, rounds) = (restart.level(), restart.rounds().len());
    let in_rounds = plural(rounds, "round");
    let stops = format!("the restart of {} stops bases", plural(restart.never().len(), level));
    let head = match (restart.never().len(), rounds) {
        (0, _) => format!("all {level}s can restart in {in_rounds}, and no base stops"),
        (_, 0) => stops,
        _ => format!("{stops}; the others can restart in {in_rounds}"),
    };
    match restart.at_least() {
        _ if rounds == 0 => head,
        least if least == rounds => head + "\nproven: no plan has fewer rounds",
        least => format!("{head}\nproven: every plan has at least {}", plural(least, "round")),
    }
}

fn restart_text(restart: &RollingRestart, all: bool) -> String {
    let rounds = (restart.rounds().len() > 0).then(|| format!("\n{}", restart_table(restart, all)));
    let never = (!restart.never().is_empty()).then(|| {
        let all_never = restart.never();
        let shown = if all { all_never.len() } else { NEVER.min(all_never.len()) };
        let rest =
            if_any(all_never.len() - shown, |more| format!("and {more} more (--all shows them)\n"));
        format!(
            "\n{BAD}in no round{BAD:#}: each of these stops bases whenever it restarts\n{}{rest}",
            table_of(&restart.level().to_string(), &all_never[..shown])
        )
    });
    rounds.unwrap_or_default() + &never.unwrap_or_default()
}

/// The rounds of a restart, with the first domains of each or all.
pub(crate) fn restart_table(restart: &RollingRestart, all: bool) -> Table {
    let mut table = Table::new([">round", &*format!(">{}s", restart.level()), ""]);
    for (place, round) in restart.rounds().enumerate() {
        let shown = if all { round.len() } else { SHOWN.min(round.len()) };
        let mut names = sorted_names(round.clone())[..shown].join(" ");
        if shown < round.len() {
            names += " …";
        }
        table.push(vec![Cell::new(place + 1), Cell::new(round.len()), Cell::new(names)]);
    }
    table
}

pub(crate) fn worst_text(verdict: Verdict, losses: &WorstLosses) -> String {
    let mut text = worst_head(verdict, losses);
    text.extend(worst_tables(losses).map(|table| format!("\n{table}")));
    text
}

/// The first lines of that report.
pub(crate) fn worst_head(verdict: Verdict, losses: &WorstLosses) -> String {
    let lost = plural(losses.count(), losses.level());
    let (harm, harmed) = match losses.harm() {
        Harm::Dead => ("destroy all replicas of", "dead"),
        Harm::WithoutQuorum => ("stop", "stopped"),
    };
    let Some(worst) = losses.worst().first() else {
        return format!("the cluster has fewer than {lost}\n");
    };
    let at_most = plural(losses.at_most(), "base");
    let head = match losses.at_most() {
        0 => format!("{verdict}: no loss of {lost} can {harm} a base\n"),
        _ if losses.is_exact() => format!("{verdict}: the loss of {lost} can {harm} {at_most}\n"),
        _ => format!(
            "{verdict}: the loss of {lost} can {harm} {}; proven: at most {at_most}\n",
            plural(worst.hurt(), "base")
        ),
    };
    let already = if_any(losses.hurt_already(), |bases| {
        let are = agree(bases, "base that is", "bases that are");
        format!("not counted: {are} {harmed} already\n")
    });
    head + &already + &distribution(losses, &lost)
}

/// The number of possible losses, and how many bases most of them hurt at most.
fn distribution(losses: &WorstLosses, lost: &str) -> String {
    let all: u64 = losses.distribution().iter().map(|(_, count)| count).sum();
    if all <= 1 || losses.at_most() == 0 {
        return String::new();
    }
    // The smallest number of bases that this percentage of all losses doesn't exceed.
    let at_most = |percent: u128| {
        let mut seen = 0;
        let mut reached = losses.distribution().iter().skip_while(|(_, count)| {
            seen += u128::from(*count);
            seen * 100 < u128::from(all) * percent
        });
        reached.next().map_or(0, |&(hurt, _)| hurt)
    };
    format!(
        "\nof {} possible losses of {lost}, half hurt at most {}, 90% at most {}, 99% at most {}\n",
        grouped(all),
        plural(at_most(50), "base"),
        at_most(90),
        at_most(99)
    )
}

/// The losses that hurt most bases, and those that hurt fewest, if there are any.
pub(crate) fn worst_tables(losses: &WorstLosses) -> impl Iterator<Item = Table> {
    let ends = [("worst losses", losses.worst()), ("mildest losses", losses.best())];
    let some = ends.into_iter().filter(|(_, losses)| !losses.is_empty());
    some.map(|(title, losses)| table_of(title, losses))
}

/// A row for each loss, with the number of bases that it hurts.
pub(crate) fn table_of(title: &str, losses: &[DomainsLost]) -> Table {
    let mut table = Table::new([title, ">bases"]);
    let mut losses: Vec<_> = losses.iter().collect();
    for equal in losses.chunk_by_mut(|a, b| a.hurt() == b.hurt()) {
        equal.sort_by_cached_key(|lost| {
            sorted_names(lost.domains()).into_iter().map(natural).collect::<Vec<_>>()
        });
    }
    for lost in losses {
        let domains = sorted_names(lost.domains()).join(" ");
        table.push(vec![Cell::new(domains), Cell::new(lost.hurt())]);
    }
    table
}
