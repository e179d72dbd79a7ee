//! Tables of loads, for the domains of a level or for all services.
//!
//! Of a long table, a report shows only the worst rows and a summary.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::parts::Ratio;
use meta0::reports::{Band, DomainLoad, ServiceLoad};
use meta0::{CheckReport, Level, Location};

use crate::report::table::{Cell, Table, bar};
use crate::report::{Checks, WIDE};
use crate::system::terminal::{BAD, GOOD, PLAIN};
use crate::text::words::{agree, grouped, natural_key, plural};

/// The maximum number of lines of a table without `--all`.
const SHORT: usize = 12;

/// The maximum number of rows of a shortened table. It has only rows with problems.
const WORST: usize = 5;

/// The minimum number of equal rows that the text shows as one.
const EQUAL: usize = 4;

/// The load of a domain or a service.
#[derive(Debug)]
struct Row<'a> {
    name: &'a str,
    location: Option<&'a Location>,
    /// The weight, and the load divided by it. `None` for a domain, and if all services have the
    /// same weight.
    weight: Option<(NonZeroU16, Ratio)>,
    before: Option<u64>,
    load: u64,
    /// `None` if the rules can't be satisfied.
    band: Option<Band>,
    /// The replicas on unavailable services of a domain, which are not part of its load.
    unavailable: u64,
    unavailable_before: u64,
    /// Why a service should be empty, such as `down`. Empty for others.
    note: &'static str,
}

impl<'a> Row<'a> {
    /// The row of a service, from its loads before and after a plan.
    fn for_service(checks: Checks<'_>, loads: [Option<&'a ServiceLoad>; 2]) -> Option<Self> {
        let [before, after] = loads;
        // A service can be in only one of the two checks.
        let (now, then) = (before.or(after)?, after.or(before)?);
        let load = |load: Option<&ServiceLoad>| load.map_or(0, ServiceLoad::load);
        Some(Self {
            name: now.name(),
            location: now.location(),
            weight: then.weight().zip(then.load_by_weight()),
            before: checks.before.map(|_| load(before)),
            load: load(after),
            band: then.band(),
            unavailable: 0,
            unavailable_before: 0,
            note: match now.service() {
                None => "unknown",
                Some(_) if !now.is_up() => "down",
                Some(_) if !then.is_up() => "lost",
                Some(_) if !now.is_available() => "unavailable",
                // An available service with an empty band is drained by the plan.
                Some(_) if then.band().is_some_and(|band| band.ceil == 0) => "drained",
                Some(_) => "",
            },
        })
    }

    /// Whether the rows of two services differ only in name and location.
    fn equals(&self, other: &Self) -> bool {
        let values = |row: &Self| (row.weight, row.before, row.load, row.band, row.note);
        values(self) == values(other)
    }

    /// Whether the row has this band, its load is in it before and after the plan, and it has no
    /// note or weight.
    fn is_plain_in(&self, band: Band) -> bool {
        self.band == Some(band)
            && self.misplaced() + self.unavailable_before == 0
            && self.before.is_none_or(|before| band.distance(before) == 0)
            && self.note.is_empty()
            && self.weight.is_none()
    }

    /// The location, or the name if there is none.
    fn place(&self) -> String {
        self.location.map_or_else(|| self.name.to_owned(), Location::to_string)
    }

    /// By how many replicas the load is outside its band.
    fn off(&self) -> u64 {
        self.band.map_or(0, |band| band.distance(self.load))
    }

    /// The number of replicas that are missing or too many.
    fn misplaced(&self) -> u64 {
        self.off() + self.unavailable
    }

    /// The cell of the column `off`.
    fn difference(&self) -> Cell {
        let off = self.off();
        match off {
            0 => Cell::new(self.note),
            _ if !self.note.is_empty() => Cell::styled(self.note, BAD),
            _ if self.band.is_some_and(|band| self.load < band.floor) => {
                Cell::styled(format_args!("-{off}"), BAD)
            }
            _ => Cell::styled(format_args!("+{off}"), BAD),
        }
    }

    fn cells(&self) -> Vec<Cell> {
        vec![
            Cell::new(self.name),
            Cell::optional(self.location),
            Cell::optional(self.weight.map(|(weight, _)| weight)),
            Cell::optional(self.before),
            Cell::new(self.load),
            Cell::optional(self.weight.map(|(_, load)| match load.to_f64() {
                load if load < 1.0 => format!("{load:.4}"),
                load => format!("{load:.2}"),
            })),
            Cell::optional(self.band),
            self.difference(),
            Cell::positive(self.unavailable_before).bad(),
            Cell::positive(self.unavailable).bad(),
        ]
    }

    fn bar(&self, longest: u64, length: usize) -> Cell {
        let style = if self.band.is_some() && self.off() == 0 { GOOD } else { PLAIN };
        let load = self.load;
        let band = self.band.unwrap_or(Band { floor: 0, ceil: load });
        Cell::styled(bar(load, band, longest, length), style)
    }
}

/// The loads of all domains of a level, or of all services.
#[derive(Debug)]
pub(crate) struct Loads<'a> {
    checks: Checks<'a>,
    /// `service`, or the level.
    noun: String,
    rows: Vec<Row<'a>>,
}

impl<'a> Loads<'a> {
    /// The domains of a level, in the order of their locations.
    pub(crate) fn for_domains(checks: Checks<'a>, level: Level) -> Self {
        let before = checks.before.map_or(&[][..], |before| before.domain_loads(level));
        let rows = checks.state.domain_loads(level).iter().enumerate().map(|(place, domain)| Row {
            name: domain.name(),
            location: None,
            weight: None,
            before: before.get(place).map(DomainLoad::load),
            load: domain.load(),
            band: domain.band(),
            unavailable: domain.unavailable(),
            unavailable_before: before.get(place).map_or(0, DomainLoad::unavailable),
            note: "",
        });
        let mut rows: Vec<_> = rows.collect();
        rows.sort_by_cached_key(|row| natural_key(row.name));
        Self { checks, noun: level.to_string(), rows }
    }

    /// All services in the order of their locations, then the unknown ones.
    pub(crate) fn for_services(checks: Checks<'a>) -> Self {
        let mut rank = vec![usize::MAX; checks.topology.services().len()];
        for (place, service) in checks.topology.by_location().iter().enumerate() {
            rank[service.index()] = place;
        }
        let mut pairs = BTreeMap::<_, [Option<&ServiceLoad>; 2]>::new();
        for (side, state) in [checks.before, Some(checks.state)].into_iter().enumerate() {
            for load in state.map_or(&[][..], CheckReport::loads) {
                let rank = load.service().map_or(usize::MAX, |service| rank[service.index()]);
                pairs.entry((rank, load.name())).or_default()[side] = Some(load);
            }
        }
        let mut rows = Vec::with_capacity(pairs.len());
        rows.extend(pairs.into_values().filter_map(|loads| Row::for_service(checks, loads)));
        rows.sort_by_cached_key(|row| (row.location.is_none(), natural_key(&row.place())));
        Self { checks, noun: "service".to_owned(), rows }
    }

    /// The location of each row.
    pub(crate) fn places(&self) -> impl Iterator<Item = String> {
        self.rows.iter().map(Row::place)
    }

    /// The table of all rows, without bars.
    pub(crate) fn table(&self) -> Table {
        self.table_with(self.rows.iter().map(Row::cells))
    }

    fn table_with(&self, rows: impl Iterator<Item = Vec<Cell>>) -> Table {
        let load = if self.checks.before.is_some() { ">after" } else { ">load" };
        let names = [&self.noun, "location", ">weight", ">before", load, ">by weight"];
        let judgements = [">band", ">off", ">unavailable before", ">unavailable"];
        Table::new(names.into_iter().chain(judgements)).rows(rows)
    }

    /// Whether a load is outside its band, or on a service that has to be emptied.
    pub(crate) fn has_misplaced(&self) -> bool {
        self.rows.iter().any(|row| row.misplaced() > 0)
    }

    /// Whether one line says as much as the table.
    pub(crate) fn is_plain(&self) -> bool {
        let band = self.rows.first().and_then(|row| row.band);
        band.is_some_and(|band| self.rows.iter().all(|row| row.is_plain_in(band)))
    }

    /// Whether all rows fit into a report, if equal ones share a line.
    pub(crate) fn is_short(&self) -> bool {
        self.rows.len() <= WIDE && merged(&self.rows).len() <= SHORT
    }

    /// All rows as text with bars.
    pub(crate) fn whole_text(&self) -> String {
        self.text(&self.rows.iter().map(|row| (row, 1)).collect::<Vec<_>>())
    }

    /// The table with one line for equal rows. Of a long table, the worst rows and a summary.
    pub(crate) fn short_text(&self) -> String {
        if self.is_short() {
            return self.text(&merged(&self.rows));
        }
        let mut worst: Vec<_> = self.rows.iter().filter(|row| row.misplaced() > 0).collect();
        worst.sort_by_key(|row| Reverse(row.misplaced()));
        let lines: Vec<_> = worst.into_iter().take(WORST).map(|row| (row, 1)).collect();
        self.text(&lines) + &self.summary(lines.len())
    }

    /// Some rows with bars. Each stands for a number of equal rows.
    fn text(&self, lines: &[(&Row<'_>, usize)]) -> String {
        let length = |row: &Row<'_>| row.load.max(row.band.map_or(0, |band| band.floor));
        let longest = lines.iter().map(|(row, _)| length(row)).max().unwrap_or(0);
        let mut table = self.table_with(lines.iter().map(|&(row, count)| {
            let mut cells = row.cells();
            if count > 1 {
                cells[0] = Cell::new(plural(count, &self.noun));
                cells[1] = Cell::new("each");
            }
            cells
        }));
        table.push_bars(|place, length| lines[place].0.bar(longest, length));
        table.to_string()
    }

    /// A line that sums up all rows.
    pub(crate) fn summary(&self, shown: usize) -> String {
        let rows = &self.rows;
        let worst = if shown > 0 { format!("the worst {shown} of ") } else { String::new() };
        let all = plural(rows.len(), &self.noun);
        let (filled, emptied): (Vec<_>, Vec<_>) =
            rows.iter().partition(|row| row.band.is_none_or(|band| band.ceil > 0));
        let each = match range(&filled, |row| row.load) {
            Band { ceil: 1, floor: 1 } => "1 replica each".to_owned(),
            loads => format!("{loads} replicas each"),
        };
        let loads = if emptied.is_empty() {
            format!(" with {each}")
        } else {
            let left = match range(&emptied, |row| row.load + row.unavailable) {
                Band { ceil: 0, .. } => "empty".to_owned(),
                left => format!("to empty with {left} each"),
            };
            format!(
                ": {} with {each}, {} {left}{}",
                grouped(filled.len()),
                grouped(emptied.len()),
                reasons(&emptied)
            )
        };
        // Rows with a note should be empty, and are counted above.
        let outside = rows.iter().filter(|row| row.off() > 0 && row.note.is_empty()).count();
        let bands = match outside {
            _ if rows.iter().any(|row| row.band.is_none()) => String::new(),
            0 => "; all are in their bands".to_owned(),
            _ => format!("; {}", agree(outside, "is outside its band", "are outside their bands")),
        };
        format!("{worst}{all}{loads}{bands} (--all shows them)\n")
    }
}

/// Merges each large group of equal services into one line, below the other rows. Returns each line
/// with its number of rows. Services with a note are never merged.
fn merged<'a, 'b>(rows: &'a [Row<'b>]) -> Vec<(&'a Row<'b>, usize)> {
    let mut single = Vec::new();
    let mut groups = Vec::<(&Row<'_>, usize)>::new();
    for row in rows {
        let can_merge = row.location.is_some() && row.note.is_empty();
        let count =
            if can_merge { rows.iter().filter(|other| row.equals(other)).count() } else { 1 };
        if count < EQUAL {
            single.push((row, 1));
        } else if !groups.iter().any(|(other, _)| row.equals(other)) {
            groups.push((row, count));
        }
    }
    [single, groups].concat()
}

/// The smallest and the largest value of some rows.
fn range(rows: &[&Row<'_>], value: impl Fn(&Row<'_>) -> u64) -> Band {
    let held = || rows.iter().map(|row| value(row));
    Band { floor: held().min().unwrap_or(0), ceil: held().max().unwrap_or(0) }
}

/// The notes of some rows, like ` (drained)` or ` (2 down, 1 drained)`. Empty if there is none.
fn reasons(rows: &[&Row<'_>]) -> String {
    let mut counts = BTreeMap::<_, usize>::new();
    for row in rows.iter().filter(|row| !row.note.is_empty()) {
        *counts.entry(row.note).or_default() += 1;
    }
    let reason = |(note, count): (&str, usize)| match count {
        count if count == rows.len() => note.to_owned(),
        count => format!("{count} {note}"),
    };
    let reasons: Vec<_> = counts.into_iter().map(reason).collect();
    if reasons.is_empty() { String::new() } else { format!(" ({})", reasons.join(", ")) }
}
