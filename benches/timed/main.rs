//! Times all cases on 65,536 bases. `cargo bench --bench timed -- rebalance` selects those with this
//! word in their name. Inputs are lazy, so only the selected cases build theirs.
#![expect(clippy::unwrap_used, reason = "a bench that can't go on fails")]

#[path = "../case/mod.rs"]
mod case;
#[path = "../fixture/mod.rs"]
mod fixture;
mod growth;
mod limited;
mod names;
mod operation;
mod read_json;
mod what_ifs;
mod write_json;

use std::time::Duration;

use criterion::Criterion;

/// The numbers of services for reading and writing JSON.
const SIZES: [usize; 3] = [12, 96, 1000];

/// Samples few and short enough for all benches to end within minutes.
fn short_samples() -> Criterion {
    Criterion::default()
        .sample_size(10)
        .warm_up_time(Duration::from_millis(200))
        .measurement_time(Duration::from_millis(800))
        .without_plots()
}

fn main() {
    let mut criterion = short_samples().configure_from_args();
    for benches in [
        operation::all,
        what_ifs::what_ifs,
        read_json::read,
        write_json::write,
        growth::growth,
        limited::limited,
        names::names,
        names::refusals,
    ] {
        benches(&mut criterion);
    }
    criterion.final_summary();
}
