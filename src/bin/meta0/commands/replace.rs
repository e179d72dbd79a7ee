//! `meta0 replace`: moves replicas from old services to new ones.

use std::net::{IpAddr, SocketAddr};
use std::slice;

use clap::Args;
use meta0::{Naming, PrefixMapping, ReaddressError, Topology};

use crate::args::{InputArgs, PlanArgs, name, order};
use crate::failure::{Failure, RejectedName};
use crate::notes::Note;
use crate::planning::{Difference, PlanContext, PlanFiles};
use crate::report::Verdict;
use crate::topology::{find_service, is_up};

const HELP: &str = "\
Example: see what a new host would receive, before it exists:
  meta0 replace par1.r01.h01 par1.r01.h99 --add 'par1.r01.h99.d{1..5}' \\
    --services services.json --mapping mapping.json --min-dist 2

Example: two servers have new addresses and kept their disks:
  meta0 replace 10.0.1.1 10.9.1.1 10.0.1.2 10.9.1.2 --no-copy \\
    --services services.json --mapping mapping.json --plan plan.json";

/// Move the replicas of old services to new ones.
///
/// Each replica goes from the old service to the new one where the rules allow it. The fewest
/// further moves make the mapping valid and balanced.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT add no-copy plan html")))]
pub(crate) struct ReplaceArgs {
    /// Old service: address, ID, or location of several services
    #[arg(value_parser = name())]
    old: String,

    /// New service, or location with as many services
    #[arg(value_parser = name())]
    new: String,

    /// More pairs, only with --no-copy
    #[arg(value_name = "OLD NEW", requires = "no_copy")]
    more: Vec<String>,

    /// Copy nothing: the servers have new addresses and kept their data
    #[arg(long, help_heading = "Limits")]
    #[arg(conflicts_with_all = ["html", "svg", "strict", "keep_tolerance"])]
    no_copy: bool,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    plan: PlanArgs,
}

pub(crate) fn run(mut args: ReplaceArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    args.input.rules.replaced = Some([args.old.clone(), args.new.clone()]);
    if args.no_copy {
        return readdress(&args);
    }
    let context = PlanContext::new(&args.input, &args.plan, slice::from_ref(&args.old))?;
    let (topology, mapping) = (&context.cluster.topology, &context.mapping);
    let naming = Naming { cluster: topology, mapping: Some(mapping) };
    if naming.find(&args.new)?.is_empty() {
        let rejected = RejectedName::Service { option: String::new(), name: args.new.clone() };
        return Err(Failure::new(format!("no service or location is named {:?}", args.new))
            .hint("if the new service is not listed yet, --add LOCATION plans with it anyway")
            .caused_by(rejected));
    }
    let (old, new) = (naming.one(&args.old)?, naming.one(&args.new)?);
    context.plan("replace", |cluster, options| mapping.replace(cluster, &old, &new, &options))
}

/// Plans the change of addresses for `--no-copy`. The input isn't checked for dead bases and
/// unknown services, since all old addresses are unknown.
fn readdress(args: &ReplaceArgs) -> Result<Verdict, Failure> {
    let files = PlanFiles::from_args(&args.plan, &args.input)?;
    let (cluster, before) = args.input.read()?;
    let names: Vec<_> = [&args.old, &args.new].into_iter().chain(&args.more).collect();
    let (pairs, []) = names.as_chunks() else {
        return Err(Failure::new(format!("{} addresses are not pairs", names.len()))
            .hint("name an old and a new address for each server: OLD NEW OLD NEW"));
    };
    let pairs = pairs.iter().map(|[old, new]| addresses(&before, old, new));
    let pairs = pairs.collect::<Result<Vec<_>, _>>()?.concat();
    reject_absent(&pairs, &cluster.topology)?;
    let warnings = still_up(&pairs, &cluster.topology).into_iter().chain(cluster.obsolete);
    let warnings: Vec<_> = warnings.collect();
    let plan = before.readdress(pairs).map_err(|error| {
        let failure = Failure::because("no plan", &error);
        match error {
            ReaddressError::Unknown { .. } => {
                failure.hint("name addresses that are in the mapping")
            }
            _ => failure,
        }
    })?;
    let cluster = &cluster.topology;
    let plan = files.waves.arrange(plan, (&before, cluster));
    let after = before.apply(&plan)?;
    let (old, new, plan) = (&before, &after, &plan);
    let report = Difference { old, new, cluster: Some(cluster), plan, warnings: &warnings };
    report.deliver(files, cluster, args.plan.report)
}

/// Fails unless a service is up at each new address. With a wrong address, bases would lose a
/// replica.
fn reject_absent(pairs: &[(String, String)], cluster: &Topology) -> Result<(), Failure> {
    for (old, new) in pairs {
        let problem = match find_service(cluster, new) {
            Some(service) if service.is_up() => continue,
            Some(_) => "is down",
            None => "is not in the list of services",
        };
        return Err(Failure::new(format!("{new}, the new address of {old}, {problem}"))
            .hint("start the server, and list the services again"));
    }
    Ok(())
}

/// A note if a service is up at an old address. Then the new address may be another server, which
/// has none of the data.
fn still_up(pairs: &[(String, String)], cluster: &Topology) -> Option<Note> {
    let is_new = |old: &str| pairs.iter().any(|(_, new)| new == old);
    let (old, new) = pairs.iter().find(|(old, _)| is_up(cluster, old) && !is_new(old))?;
    let text =
        format!("service {old} is still up. If {new} is another server, it has none of the data");
    Some(Note::with_hint("address", text, "leave out --no-copy to copy the data"))
}

/// The pairs of addresses that two arguments stand for. Two IP addresses stand for all services on
/// the old one.
fn addresses(
    mapping: &PrefixMapping,
    old: &str,
    new: &str,
) -> Result<Vec<(String, String)>, Failure> {
    let Ok(old_ip) = old.parse::<IpAddr>() else {
        return Ok(vec![(old.to_owned(), new.to_owned())]);
    };
    let new_ip: IpAddr = new.parse().map_err(|_| {
        Failure::new(format!("{old} is an IP address, but {new} is not"))
            .hint("name two IP addresses, or two addresses with ports")
    })?;
    let services = mapping.names().filter_map(|name| name.parse::<SocketAddr>().ok());
    let services = services.filter(|service| service.ip() == old_ip);
    let pair = |service: SocketAddr| {
        (service.to_string(), SocketAddr::new(new_ip, service.port()).to_string())
    };
    let pairs: Vec<_> = services.map(pair).collect();
    if pairs.is_empty() {
        return Err(Failure::new(format!("no base is on {old}"))
            .hint("name addresses that are in the mapping"));
    }
    Ok(pairs)
}
