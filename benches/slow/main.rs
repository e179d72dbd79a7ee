//! Searches for slow commands on random clusters: `cargo bench --bench slow -- [FIRST_SEED [COUNT]]`.
//! `benches/README.md` says what it measures.
#![expect(clippy::unwrap_used, reason = "a bench that can't go on fails")]
#![expect(clippy::print_stdout, reason = "the table is what it is asked for")]

mod case;
mod cluster;

use std::error::Error;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use itertools::Itertools;

use case::{Case, Command};

const DEFAULT_COUNT: u64 = 300;

/// Up to this number of services, each command should take under a second.
const ORDINARY: usize = 1_000;

/// The number of cases whose files are written, unless more take over a second.
const WORST: usize = 10;

/// Each command runs this often. The shortest time counts, since other work only adds to it.
const RUNS: usize = 2;

struct Measurement {
    seed: u64,
    kind: &'static str,
    services: usize,
    time: Duration,
    /// The time as a multiple of the plain rebalance.
    multiple: f64,
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut numbers = std::env::args().skip(1).filter(|argument| !argument.starts_with('-'));
    let first: u64 = numbers.next().map_or(Ok(0), |number| number.parse())?;
    let count = numbers.next().map_or(Ok(DEFAULT_COUNT), |number| number.parse())?;
    let mut all: Vec<_> = (first..first.saturating_add(count)).map(measure).collect();
    all.sort_by_key(|measured| measured.time);

    println!(
        "| ms, up to {ORDINARY} services | cases | median | 90 % | worst |\n|---|--:|--:|--:|--:|"
    );
    let (ordinary, large): (Vec<_>, Vec<_>) =
        all.iter().partition(|measured| measured.services <= ORDINARY);
    for kind in all.iter().map(|measured| measured.kind).sorted().dedup() {
        print_row(kind, ordinary.iter().copied().filter(|measured| measured.kind == kind));
    }
    print_row("all", ordinary.iter().copied());
    print_row("all, with more services", large.into_iter());
    let too_slow = ordinary.iter().filter(|measured| measured.time.as_secs() > 0).count();
    for measured in ordinary.iter().rev().take(too_slow.max(WORST)) {
        print_replay(measured)?;
    }
    Ok(())
}

fn measure(seed: u64) -> Measurement {
    let Case { services, command, plain, .. } = Case::draw(seed);
    let time = shortest_time(&command);
    let multiple = time.div_duration_f64(shortest_time(&plain));
    Measurement { seed, kind: command.kind(), services, time, multiple }
}

fn shortest_time(command: &Command) -> Duration {
    let time = |_| {
        let start = Instant::now();
        command.run();
        start.elapsed()
    };
    (0..RUNS).map(time).min().unwrap()
}

/// Prints the distribution of some measurements, which ascend.
fn print_row<'a>(name: &str, ascending: impl Iterator<Item = &'a Measurement>) {
    let times: Vec<_> = ascending.map(|measured| measured.time.as_millis()).collect();
    let count = times.len();
    if count > 0 {
        let [median, most, worst] =
            [50, 90, 100].map(|per_cent| times[(count * per_cent).div_ceil(100) - 1]);
        println!("| {name} | {count} | {median} | {most} | {worst} |");
    }
}

/// Writes the input files of a case, and prints the command that reads them.
fn print_replay(measured: &Measurement) -> Result<(), Box<dyn Error>> {
    let Measurement { seed, time, multiple, .. } = measured;
    let Case { services, start, command, plain } = Case::draw(*seed);
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("slow").join(seed.to_string());
    fs::create_dir_all(&folder)?;
    println!(
        "\nseed {seed}: {multiple:.1} times, {} ms, {services} services, {start:?}, {}",
        time.as_millis(),
        command.rules
    );
    println!("  cd {}", folder.display());
    for (prefix, command) in [("", &command), ("plain-", &plain)] {
        let services = format!("{prefix}services.json");
        let rules = format!("{prefix}rules.json");
        let mapping = format!("{prefix}mapping.json");
        fs::write(folder.join(&mapping), &command.mapping)?;
        fs::write(folder.join(&services), &command.services)?;
        fs::write(folder.join(&rules), command.rules.to_string())?;
        let arguments = command.arguments();
        println!("  meta0 {arguments} --services {services} --rules {rules} --mapping {mapping}");
    }
    Ok(())
}
