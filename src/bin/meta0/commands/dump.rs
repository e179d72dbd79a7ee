//! `meta0 dump`: the services, the mapping and the rules of a namespace, as files.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use serde::Serialize;

use crate::args::{FormatArgs, RuleArgs, order};
use crate::failure::Failure;
use crate::input::Input;
use crate::output::StagedFolder;
use crate::report::{Report, Verdict};
use crate::text::words::escaped;

const HELP: &str = "\
The folder gets services.json, mapping.json and rules.json. Give them to other commands with
--services, --mapping and --rules. These rules have the digits of the namespace and the measured
size of a base, and no proxies.";

/// Save the services, the mapping and the rules of a running namespace.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "namespace proxy rules format")))]
pub(crate) struct DumpArgs {
    /// New or empty folder for the files
    #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: PathBuf,

    #[command(flatten)]
    rules: RuleArgs,

    #[command(flatten)]
    report: FormatArgs,
}

#[derive(Serialize)]
struct Json<'a> {
    dir: &'a str,
    files: Vec<&'a str>,
}

pub(crate) fn run(mut args: DumpArgs) -> Result<Verdict, Failure> {
    args.rules.read_file()?;
    args.rules.live.require("dump")?;
    // Invalid rules fail here, before any request.
    args.rules.validate()?;

    let mut services = None;
    let mut mapping = None;
    args.rules.fetch(Some(&mut services), Some(&mut mapping))?;

    let cluster = services.as_ref().and_then(|list| list.read_topology(None).ok());
    // A dump also saves what no command can read.
    if let Some(((cluster, _), mapping)) = cluster.zip(mapping.as_ref())
        && let Ok(mapping) = mapping.read_mapping(args.rules.digits(), Some(&cluster))
        && let Some(size) = args.rules.measure(&mapping, &cluster)
    {
        args.rules.merged.base_size = Some(size);
    }

    // The saved rules are for work on files, so they get no proxies.
    args.rules.live.proxy.clear();
    let mut files = vec![("rules.json".to_owned(), args.rules.to_text())];
    for (name, input) in [("services.json", services), ("mapping.json", mapping)] {
        if let Some(Input::Text { text, .. }) = input {
            files.push((name.to_owned(), text));
        }
    }
    let mut folder = StagedFolder::new("dump", &args.dir)?;
    for (name, text) in &files {
        folder.add(name.clone(), text)?;
    }
    folder.place()?.keep();

    let dir = args.dir.to_string_lossy();
    let names = files.iter().map(|(name, _)| name.as_str()).collect();
    let json = Json { dir: &dir, files: names };
    let text = format!("{} written to {}\n", json.files.join(", "), escaped(&dir));
    Report::new("dump", Verdict::DONE, text).print(&json, args.report.format, false)
}
