//! `meta0 replace`: moves replicas from old services to new ones.

use std::net::{IpAddr, SocketAddr};

use clap::Args;
use meta0::operations::ReaddressError;
use meta0::parts::Naming;
use meta0::review::Wish;
use meta0::{PrefixMapping, Topology};

use crate::args::{InputArgs, PlanArgs, name, order};
use crate::cluster::topology::{find_service, is_up};
use crate::failure::{Failure, RejectedName};
use crate::notes::plan::weight_note;
use crate::planning::{Difference, PlanContext, PlanFiles};
use crate::report::Verdict;
use crate::text::note::Note;

const HELP: &str = "\
Example: see what a new host would receive, before it exists:
  meta0 replace par1.r01.h01 par1.r01.h99 --add 'par1.r01.h99.d{1..5}' \\
    --services services.json --mapping mapping.json --min-dist 2

Example: two new hosts take over from two old ones, and nothing else moves:
  meta0 replace par1.r01.h01 par1.r01.h98 par1.r01.h02 par1.r01.h99 --only \\
    --add 'par1.r01.h{98,99}.d{1..5}' --services services.json --mapping mapping.json

Example: two servers have new addresses and kept their disks:
  meta0 replace 10.0.1.1 10.9.1.1 10.0.1.2 10.9.1.2 --no-copy \\
    --services services.json --mapping mapping.json --plan plan.json";

/// Move the replicas of old services to new ones.
///
/// Each replica goes from the old service to the new one where the rules allow it. The fewest
/// further moves make the mapping valid and balanced, unless --only is given.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT add down only no-copy plan html format")))]
pub(crate) struct ReplaceArgs {
    /// Old service: address, ID, or location of several services
    #[arg(value_parser = name())]
    old: String,

    /// New service, or location with as many services
    #[arg(value_parser = name())]
    new: String,

    /// More pairs
    #[arg(value_name = "OLD NEW", value_parser = name())]
    more: Vec<String>,

    /// Move only the replicas of the old services: repair and balance nothing else
    #[arg(long, help_heading = "Limits", conflicts_with = "no_copy")]
    only: bool,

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
    let pairs = args.pairs()?;
    args.input.open()?;
    if args.no_copy {
        return readdress(&args, &pairs);
    }
    let old: Vec<_> = pairs.iter().map(|[old, _]| old.clone()).collect();
    let mut context = PlanContext::new(&args.input, &args.plan)?;
    let naming = Naming { cluster: &context.setup.topology, mapping: Some(&context.setup.mapping) };
    naming.all("", &old)?;
    for [_, new] in &pairs {
        if naming.find(new)?.is_empty() {
            let rejected = RejectedName::Service { option: String::new(), name: new.clone() };
            return Err(Failure::new(format!("no service or location is named {new:?}"))
                .hint("if the new service is not listed yet, --add LOCATION plans with it anyway")
                .caused_by(rejected));
        }
    }
    let review = context.review(Wish::replace(pairs, args.only), &old)?;
    context.notes.extend(weight_note(&context.setup, &review));
    context.deliver("replace", review)
}

impl ReplaceArgs {
    /// The old and the new name of each pair.
    fn pairs(&self) -> Result<Vec<[String; 2]>, Failure> {
        let (more, []) = self.more.as_chunks() else {
            return Err(Failure::new(format!("{} names are not pairs", self.more.len() + 2))
                .hint("name an old and a new address for each server: OLD NEW OLD NEW"));
        };
        Ok([&[[self.old.clone(), self.new.clone()]], more].concat())
    }
}

/// Plans the change of addresses for `--no-copy`. The input isn't checked for dead bases and
/// unknown services, since all old addresses are unknown.
fn readdress(args: &ReplaceArgs, pairs: &[[String; 2]]) -> Result<Verdict, Failure> {
    let files = PlanFiles::from_args(&args.plan, &args.input)?;
    let (cluster, before) = args.input.read()?;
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
