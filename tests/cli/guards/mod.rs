//! Mistakes and outages must not lose data.

mod confirmations;
mod emergencies;
mod repairs;
mod suspect_input;
mod undamaged;
