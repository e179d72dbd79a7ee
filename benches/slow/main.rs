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

/// The number of cases whose files are written.
const WORST: usize = 10;

/// Each command runs this often. The shortest time counts, since other work only adds to it.
const RUNS: usize = 2;

struct Measurement {
    seed: u64,
    kind: &'static str,
    time: Duration,
    /// The time as a multiple of the plain rebalance.
    multiple: f64,
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut numbers = std::env::args().skip(1).filter(|argument| !argument.starts_with('-'));
    let first: u64 = numbers.next().map_or(Ok(0), |number| number.parse())?;
    let count = numbers.next().map_or(Ok(DEFAULT_COUNT), |number| number.parse())?;
    let mut all: Vec<_> = (first..first.saturating_add(count)).map(measure).collect();
    all.sort_by(|a, b| a.multiple.total_cmp(&b.multiple));

    println!("| times a plain rebalance | cases | median | 90 % | worst |\n|---|--:|--:|--:|--:|");
    for kind in all.iter().map(|measured| measured.kind).sorted().dedup() {
        print_row(kind, all.iter().filter(|measured| measured.kind == kind));
    }
    print_row("all", all.iter());
    for measured in all.iter().rev().take(WORST) {
        print_replay(measured)?;
    }
    Ok(())
}

fn measure(seed: u64) -> Measurement {
    let Case { command, plain, .. } = Case::draw(seed);
    let time = shortest_time(&command);
    let multiple = time.div_duration_f64(shortest_time(&plain));
    Measurement { seed, kind: command.kind(), time, multiple }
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
    let multiples: Vec<_> = ascending.map(|measured| measured.multiple).collect();
    let count = multiples.len();
    if count > 0 {
        let [median, most, worst] =
            [50, 90, 100].map(|per_cent| multiples[(count * per_cent).div_ceil(100) - 1]);
        println!("| {name} | {count} | {median:.1} | {most:.1} | {worst:.1} |");
    }
}

/// Writes the input files of a case, and prints the command that reads them.
fn print_replay(measured: &Measurement) -> Result<(), Box<dyn Error>> {
    let Measurement { seed, time, multiple, .. } = measured;
    let Case { services, command, plain } = Case::draw(*seed);
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("slow").join(seed.to_string());
    fs::create_dir_all(&folder)?;
    fs::write(folder.join("mapping.json"), &command.mapping)?;
    println!(
        "\nseed {seed}: {multiple:.1} times, {time:.0?}, {services} services, {}",
        command.rules
    );
    println!("  cd {}", folder.display());
    for (prefix, command) in [("", &command), ("plain-", &plain)] {
        let services = format!("{prefix}services.json");
        let rules = format!("{prefix}rules.json");
        fs::write(folder.join(&services), &command.services)?;
        fs::write(folder.join(&rules), command.rules.to_string())?;
        let arguments = command.arguments();
        println!(
            "  meta0 {arguments} --services {services} --rules {rules} --mapping mapping.json"
        );
    }
    Ok(())
}
