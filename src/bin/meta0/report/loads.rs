//! Tables of loads, for the domains of a level or for all services.
//!
//! Of a long table, a report shows only the worst rows and a summary.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::input::DecimalWeight;
use meta0::reports::{Band, DomainLoad, ServiceLoad};
use meta0::{Level, Location, Service};

use crate::report::table::{Cell, Table, bar};
use crate::report::{Checks, WIDE};
use crate::system::terminal::{BAD, GOOD, PLAIN};
use crate::text::words::{agree, grouped, natural_key, plural, service_label};

/// The maximum number of lines of a table without `--all`.
const MAX_SHORT_LINES: usize = 12;

/// The maximum number of rows of a shortened table. It has only rows with problems.
const MAX_WORST_ROWS: usize = 5;

/// The minimum number of equal rows that the text shows as one.
const MIN_MERGED_ROWS: usize = 4;

/// The load of a domain or a service.
#[derive(Debug)]
struct Row<'a> {
    name: &'a str,
    location: Option<&'a Location>,
    /// `None` for a domain, and if all services have the same weight.
    weight: Option<DecimalWeight>,
    before: Option<u64>,
    load: u64,
    /// How full the disk of a service is before the plan and at `load`, in per cent.
    full_before: Option<u32>,
    full: Option<u32>,
    /// `None` if the rules can't be satisfied.
    band: Option<Band>,
    /// The replicas on unavailable services of a domain, which are not part of its load.
    unavailable: u64,
    unavailable_before: u64,
    /// Why a service should be empty, such as `down`.
    note: Option<&'static str>,
}

/// The loads of a service before and after a plan. A service can be in only one of the two checks.
#[derive(Default, Clone, Copy)]
struct LoadPair<'a> {
    before: Option<&'a ServiceLoad>,
    after: Option<&'a ServiceLoad>,
}

/// Identifies a service in both checks, and orders services whose rows would sort equally.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ServiceKey<'a> {
    /// The position in the order of locations. Unknown services have the maximum.
    rank: usize,
    name: &'a str,
}

/// A line of the text: a row that stands for `count` equal rows.
#[derive(Clone, Copy)]
struct Line<'a> {
    row: &'a Row<'a>,
    count: usize,
}

impl<'a> Line<'a> {
    const fn single(row: &'a Row<'a>) -> Self {
        Self { row, count: 1 }
    }
}

impl<'a> Row<'a> {
    /// The row of a domain, from its loads before and after a plan.
    fn for_domain(before: Option<&DomainLoad>, after: &'a DomainLoad) -> Self {
        Self {
            name: after.name(),
            location: None,
            weight: None,
            before: before.map(|load| load.load),
            load: after.load,
            full_before: None,
            full: None,
            band: after.band,
            unavailable: after.unavailable,
            unavailable_before: before.map_or(0, |load| load.unavailable),
            note: None,
        }
    }

    /// The row of a service. `None` if neither check has it.
    fn for_service(checks: Checks<'_>, LoadPair { before, after }: LoadPair<'a>) -> Option<Self> {
        let earliest = before.or(after)?;
        let latest = after.or(before)?;
        let load_before = before.map_or(0, |load| load.load);
        Some(Self {
            name: service_label(earliest.name()),
            location: earliest.location.as_ref(),
            weight: latest.unscaled_weight(),
            before: checks.before.is_some().then_some(load_before),
            load: after.map_or(0, |load| load.load),
            full_before: before.and_then(|load| load.percent_full),
            full: after.and_then(|load| load.percent_full),
            band: latest.band,
            unavailable: 0,
            unavailable_before: 0,
            note: reason_to_be_empty(earliest, latest),
        })
    }

    /// Whether the rows of two services differ only in name and location.
    fn has_same_values(&self, other: &Self) -> bool {
        self.weight == other.weight
            && self.before == other.before
            && self.load == other.load
            && self.band == other.band
            && self.note == other.note
    }

    /// Whether the row has this band, its load is in it before and after the plan, and it has no
    /// note or weight.
    fn is_plain_in(&self, band: Band) -> bool {
        self.band == Some(band)
            && self.misplaced() + self.unavailable_before == 0
            && self.before.is_none_or(|before| band.distance(before) == 0)
            && self.note.is_none()
            && self.weight.is_none()
    }

    /// The location, or the name if there is none.
    fn place(&self) -> String {
        self.location.map_or_else(|| self.name.to_owned(), Location::to_string)
    }

    /// By how many replicas the load is outside its band.
    fn distance_from_band(&self) -> u64 {
        self.band.map_or(0, |band| band.distance(self.load))
    }

    /// The number of replicas that are missing or too many.
    fn misplaced(&self) -> u64 {
        self.distance_from_band() + self.unavailable
    }

    /// The load for each unit of weight. A small one gets more digits, or an exponent.
    fn load_by_weight(&self) -> Option<String> {
        let weight: f64 = self.weight?.to_string().parse().ok()?;
        let load = f64::from(u32::try_from(self.load).ok()?) / weight;
        Some(if load >= 1.0 || self.load == 0 {
            format!("{load:.2}")
        } else if load >= 0.001 {
            format!("{load:.4}")
        } else {
            format!("{load:.2e}")
        })
    }

    /// The cell of the column `off`.
    fn difference(&self) -> Cell {
        let distance = self.distance_from_band();
        if distance == 0 {
            return Cell::optional(self.note);
        }
        if let Some(note) = self.note {
            return Cell::styled(note, BAD);
        }
        let is_below = self.band.is_some_and(|band| self.load < band.floor);
        let sign = if is_below { '-' } else { '+' };
        Cell::styled(format_args!("{sign}{distance}"), BAD)
    }

    /// The cells in the order of the titles of [`Loads::table_with`].
    fn cells(&self) -> Vec<Cell> {
        vec![
            Cell::new(self.name),
            Cell::optional(self.location),
            Cell::optional(self.weight),
            Cell::optional(self.before),
            Cell::new(self.load),
            Cell::optional(self.load_by_weight()),
            Cell::optional(self.band),
            self.difference(),
            Cell::positive(self.unavailable_before).bad(),
            Cell::positive(self.unavailable).bad(),
            percent_cell(self.full_before.into_iter()),
            percent_cell(self.full.into_iter()),
        ]
    }

    /// The load at which the bar ends. A bar also shows the replicas that are missing.
    fn bar_end(&self) -> u64 {
        self.load.max(self.band.map_or(0, |band| band.floor))
    }

    fn bar(&self, longest: u64, length: usize) -> Cell {
        let is_in_band = self.band.is_some() && self.distance_from_band() == 0;
        let style = if is_in_band { GOOD } else { PLAIN };
        // Without a band, no replica is drawn as missing or too many.
        let band = self.band.unwrap_or(Band { floor: 0, ceil: self.load });
        Cell::styled(bar(self.load, band, longest, length), style)
    }
}

/// How full one or more disks are.
fn percent_cell(percents: impl Iterator<Item = u32>) -> Cell {
    let Some((lowest, highest)) = percents.minmax().into_option() else { return Cell::new("") };
    let text = Band { floor: lowest.into(), ceil: highest.into() };
    let is_nearly_full = highest > u32::from(100 - Service::LOW_SPACE);
    Cell::styled(format_args!("{text}%"), if is_nearly_full { BAD } else { PLAIN })
}

/// Why a service should be empty, from the first and the last check that has it. `None` if the
/// service may hold replicas.
fn reason_to_be_empty(earliest: &ServiceLoad, latest: &ServiceLoad) -> Option<&'static str> {
    if earliest.service.is_none() {
        Some("unknown")
    } else if !earliest.up {
        Some("down")
    } else if !latest.up {
        Some("lost")
    } else if earliest.drained {
        Some("drained")
    } else if !earliest.is_available() {
        Some("unavailable")
    } else if !latest.is_available() {
        // The plan drains it.
        Some("drained")
    } else {
        None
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
        let before = checks.before.map_or_default(|before| before.domain_loads(level));
        let domains = checks.state.domain_loads(level).iter().enumerate();
        let mut rows: Vec<_> =
            domains.map(|(index, after)| Row::for_domain(before.get(index), after)).collect();
        rows.sort_by_cached_key(|row| natural_key(row.name));
        Self { checks, noun: level.to_string(), rows }
    }

    /// All services in the order of their locations, then the unknown ones.
    pub(crate) fn for_services(checks: Checks<'a>) -> Self {
        let pairs = load_pairs(checks);
        let mut rows = Vec::with_capacity(pairs.len());
        rows.extend(pairs.into_values().filter_map(|pair| Row::for_service(checks, pair)));
        rows.sort_by_cached_key(|row| {
            let is_unknown = row.location.is_none();
            (is_unknown, natural_key(&row.place()))
        });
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
        let unavailable = format!(">{}", self.checks.unavailable_word());
        let judgements = [">band", ">off by", &format!("{unavailable} before"), &unavailable];
        let disks =
            [">full before", if self.checks.before.is_some() { ">full after" } else { ">full" }];
        Table::new(names.into_iter().chain(judgements).chain(disks)).rows(rows)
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
        self.rows.len() <= WIDE && merged(&self.rows).len() <= MAX_SHORT_LINES
    }

    /// All rows as text with bars.
    pub(crate) fn whole_text(&self) -> String {
        let lines: Vec<_> = self.rows.iter().map(Line::single).collect();
        self.text(&lines)
    }

    /// The table with one line for equal rows. Of a long table, the worst rows and a summary.
    pub(crate) fn short_text(&self) -> String {
        if self.is_short() {
            return self.text(&merged(&self.rows));
        }
        let mut worst: Vec<_> = self.rows.iter().filter(|row| row.misplaced() > 0).collect();
        worst.sort_by_key(|row| Reverse(row.misplaced()));
        let lines: Vec<_> = worst.into_iter().take(MAX_WORST_ROWS).map(Line::single).collect();
        self.text(&lines) + &self.summary(lines.len())
    }

    /// The table of some lines, with bars.
    fn text(&self, lines: &[Line<'_>]) -> String {
        let mut table = self.table_with(lines.iter().map(|&line| self.line_cells(line)));
        let longest = lines.iter().map(|line| line.row.bar_end()).max().unwrap_or(0);
        table.push_bars(|index, length| lines[index].row.bar(longest, length));
        table.to_string()
    }

    /// The cells of a line. Merged rows have their number in place of a name and a location.
    fn line_cells(&self, Line { row, count }: Line<'_>) -> Vec<Cell> {
        let mut cells = row.cells();
        if count > 1 {
            cells[0] = Cell::new(plural(count, &self.noun));
            cells[1] = Cell::new("each");
            let group = self.rows.iter().filter(|other| row.has_same_values(other));
            cells.truncate(cells.len() - 2);
            cells.push(percent_cell(group.clone().filter_map(|row| row.full_before)));
            cells.push(percent_cell(group.filter_map(|row| row.full)));
        }
        cells
    }

    /// A line that sums up all rows. `shown` is the number of worst rows above this line.
    pub(crate) fn summary(&self, shown: usize) -> String {
        let worst = if shown > 0 { format!("the worst {shown} of ") } else { String::new() };
        let total = plural(self.rows.len(), &self.noun);
        let loads = self.loads_clause();
        let bands = self.bands_clause().unwrap_or_default();
        format!("{worst}{total}{loads}{bands} (--all shows them)\n")
    }

    /// The range of the loads, for the summary. Rows that should be empty are counted separately.
    fn loads_clause(&self) -> String {
        let (filled, emptied): (Vec<_>, Vec<_>) =
            self.rows.iter().partition(|row| row.band.is_none_or(|band| band.ceil > 0));
        let filled_loads = match range(&filled, |row| row.load) {
            Band { ceil: 1, floor: 1 } => "1 replica each".to_owned(),
            loads => format!("{loads} replicas each"),
        };
        if emptied.is_empty() {
            return format!(" with {filled_loads}");
        }

        let emptied_loads = match range(&emptied, |row| row.load + row.unavailable) {
            Band { ceil: 0, .. } => "empty".to_owned(),
            loads => format!("to empty with {loads} each"),
        };
        format!(
            ": {} with {filled_loads}, {} {emptied_loads}{}",
            grouped(filled.len()),
            grouped(emptied.len()),
            reasons(&emptied).unwrap_or_default()
        )
    }

    /// The number of loads outside their bands, for the summary. `None` without bands.
    fn bands_clause(&self) -> Option<String> {
        if self.rows.iter().any(|row| row.band.is_none()) {
            return None;
        }
        // Rows with a note should be empty, and `loads_clause` counts them.
        let outside =
            self.rows.iter().filter(|row| row.distance_from_band() > 0 && row.note.is_none());
        Some(match outside.count() {
            0 => "; all are in their bands".to_owned(),
            count => {
                format!("; {}", agree(count, "is outside its band", "are outside their bands"))
            }
        })
    }
}

/// Pairs the loads that each service has in the two checks.
fn load_pairs<'a>(checks: Checks<'a>) -> BTreeMap<ServiceKey<'a>, LoadPair<'a>> {
    let mut ranks = vec![usize::MAX; checks.topology.services().len()];
    for (rank, service) in checks.topology.by_location().iter().enumerate() {
        ranks[service.index()] = rank;
    }
    let key = |load: &'a ServiceLoad| {
        let rank = load.service.map_or(usize::MAX, |service| ranks[service.index()]);
        ServiceKey { rank, name: load.name() }
    };

    let mut pairs = BTreeMap::<_, LoadPair<'a>>::new();
    if let Some(before) = checks.before {
        for load in before.loads() {
            pairs.entry(key(load)).or_default().before = Some(load);
        }
    }
    for load in checks.state.loads() {
        pairs.entry(key(load)).or_default().after = Some(load);
    }
    pairs
}

/// Merges each large group of equal services into one line, below the other rows. Services with a
/// note are never merged.
fn merged<'a>(rows: &'a [Row<'a>]) -> Vec<Line<'a>> {
    let mut singles = Vec::new();
    let mut groups: Vec<Line<'a>> = Vec::new();
    for row in rows {
        let can_merge = row.location.is_some() && row.note.is_none();
        let count = if can_merge {
            rows.iter().filter(|other| row.has_same_values(other)).count()
        } else {
            1
        };
        if count < MIN_MERGED_ROWS {
            singles.push(Line::single(row));
        } else if !groups.iter().any(|group| row.has_same_values(group.row)) {
            groups.push(Line { row, count });
        }
    }
    [singles, groups].concat()
}

/// The smallest and the largest value of some rows.
fn range(rows: &[&Row<'_>], value: impl Fn(&Row<'_>) -> u64) -> Band {
    let values = || rows.iter().map(|row| value(row));
    Band { floor: values().min().unwrap_or(0), ceil: values().max().unwrap_or(0) }
}

/// The notes of some rows, like ` (drained)` or ` (2 down, 1 drained)`. `None` without any.
fn reasons(rows: &[&Row<'_>]) -> Option<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for note in rows.iter().filter_map(|row| row.note) {
        *counts.entry(note).or_default() += 1;
    }

    let mut reasons = Vec::new();
    for (note, count) in counts {
        let is_for_all = count == rows.len();
        reasons.push(if is_for_all { note.to_owned() } else { format!("{count} {note}") });
    }
    (!reasons.is_empty()).then(|| format!(" ({})", reasons.join(", ")))
}
