//! Tests the input of the planner: services, locations, rules and options.

mod guards;
mod names;
mod options;
mod pattern;
mod rules;
mod rules_file;
mod services;
mod stored;
mod topology;
