//! `meta0 replace`: moves replicas from old services to new ones.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};

use clap::Args;
use itertools::Itertools;
use meta0::Topology;
use meta0::files::Setup;
use meta0::input::Naming;
use meta0::operations::ReaddressError;
use meta0::parts::ServiceIndex;
use meta0::review::Wish;

use crate::args::{InputArgs, PlanArgs, name, order};
use crate::cluster::topology::{find_service, is_up};
use crate::failure::advice::drain_instead;
use crate::failure::{Failure, RejectedName};
use crate::notes::plan::weight_note;
use crate::planning::{Difference, PlanContext, PlanFiles};
use crate::report::Verdict;
use crate::text::note::Note;

const HELP: &str = "\
Example: see what a new host would receive, before it exists:
  meta0 replace par1.r01.h01 par1.r01.h99 --add \"par1.r01.h99.d{1..5}\" \\
    --services services.json --mapping mapping.json

Example: two new hosts take over from two old ones, and nothing else moves:
  meta0 replace par1.r01.h01 par1.r01.h98 par1.r01.h02 par1.r01.h99 --only \\
    --add \"par1.r01.h{98,99}.d{1..5}\" --services services.json --mapping mapping.json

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
    #[arg(conflicts_with_all = ["html", "svg", "strict"])]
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

    let mut context = PlanContext::new(&args.input, &args.plan)?;
    let naming = Naming { cluster: &context.setup.topology, mapping: Some(&context.setup.mapping) };
    let pairs = expanded(&pairs, naming);
    let leavers: Vec<_> = pairs.iter().map(|pair| pair.old.clone()).collect();
    naming.all(&leavers)?;
    for pair in &pairs {
        reject_unknown(&pair.new, naming)?;
        naming
            .one(&pair.old)
            .map_err(|error| Failure::from(error).hint(drain_instead(&leavers)))?;
    }

    let pairs = pairs.into_iter().map(|pair| [pair.old, pair.new]);
    let review = context.review(&Wish::replace(pairs, args.only), &leavers)?;
    context.notes.extend(weight_note(&context.setup, &review));
    context.deliver("replace", review)
}

/// An old name or address, and the one that replaces it.
#[derive(Clone)]
struct Pair {
    old: String,
    new: String,
}

/// Two patterns with equally many names stand for a pair of each old and new name.
fn expanded(pairs: &[Pair], naming: Naming<'_>) -> Vec<Pair> {
    let mut expanded = Vec::new();
    for pair in pairs {
        let old = naming.expand(&pair.old);
        let new = naming.expand(&pair.new);
        // No cluster has more services, so the other pairs need no names for their error.
        if old.len() == new.len() && expanded.len() <= ServiceIndex::LIMIT {
            expanded.extend(old.into_iter().zip(new).map(|(old, new)| Pair { old, new }));
        } else {
            expanded.push(pair.clone());
        }
    }
    expanded
}

/// Fails if no service or location has the name of a new service.
fn reject_unknown(name: &str, naming: Naming<'_>) -> Result<(), Failure> {
    if !naming.find(name)?.is_empty() {
        return Ok(());
    }
    let rejected = RejectedName::Service { option: None, name: name.to_owned() };
    Err(Failure::new(format!("no service or location is named {name:?}"))
        .hint("if the new service is not listed yet, --add LOCATION plans with it anyway")
        .caused_by(rejected))
}

impl ReplaceArgs {
    /// All pairs of the command line. Fails if a name has no partner.
    fn pairs(&self) -> Result<Vec<Pair>, Failure> {
        let (more, []) = self.more.as_chunks() else {
            return Err(Failure::new(format!("{} names are not pairs", self.more.len() + 2))
                .hint("name an old and a new address for each server: OLD NEW OLD NEW"));
        };
        let mut pairs = vec![Pair { old: self.old.clone(), new: self.new.clone() }];
        for [old, new] in more {
            pairs.push(Pair { old: old.clone(), new: new.clone() });
        }
        Ok(pairs)
    }
}

/// Plans the change of addresses for `--no-copy`. The input isn't checked for dead bases and
/// unknown services, since all old addresses are unknown.
fn readdress(args: &ReplaceArgs, named: &[Pair]) -> Result<Verdict, Failure> {
    let files = PlanFiles::from_args(&args.plan, &args.input)?;
    let (cluster, Setup { topology, mapping: before, .. }) = args.input.setup()?;
    let topology = &topology;

    let sockets = before.names().filter_map(|name| name.parse::<SocketAddr>().ok());
    let by_ip = sockets.into_group_map_by(SocketAddr::ip);
    let mut pairs = Vec::new();
    for pair in expanded(named, Naming { cluster: topology, mapping: Some(&before) }) {
        pairs.extend(address_pairs(&by_ip, &pair.old, &pair.new)?);
    }
    reject_absent(&pairs, topology)?;
    let warnings: Vec<_> =
        still_up_note(&pairs, topology).into_iter().chain(cluster.obsolete).collect();

    let pairs = pairs.into_iter().map(|pair| (pair.old, pair.new));
    let plan = before.readdress(pairs).map_err(|error| readdress_failure(&error))?;
    let plan = files.waves.arrange(plan, (&before, topology));
    let after = before.apply(&plan)?;
    let report = Difference {
        old: &before,
        new: &after,
        cluster: Some(topology),
        plan: &plan,
        warnings: &warnings,
        list_notes: &cluster.notes,
    };
    report.deliver(files, topology, args.plan.report)
}

fn readdress_failure(error: &ReaddressError) -> Failure {
    let failure = Failure::because("no plan", error);
    match error {
        ReaddressError::Unknown { .. } => failure.hint("name addresses that are in the mapping"),
        _ => failure,
    }
}

/// Fails unless a service is up at each new address. With a wrong address, bases would lose a
/// replica.
fn reject_absent(pairs: &[Pair], cluster: &Topology) -> Result<(), Failure> {
    for Pair { old, new } in pairs {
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
fn still_up_note(pairs: &[Pair], cluster: &Topology) -> Option<Note> {
    // One server can take over the address of another. A service is then up there for a reason.
    let is_reused = |address: &str| pairs.iter().any(|pair| pair.new == address);
    let Pair { old, new } =
        pairs.iter().find(|pair| is_up(cluster, &pair.old) && !is_reused(&pair.old))?;
    let text =
        format!("service {old} is still up. If {new} is another server, it has none of the data");
    Some(Note::with_hint("address", text, "leave out --no-copy to copy the data"))
}

/// The pairs of addresses that two arguments stand for. Two IP addresses stand for all services on
/// the old one.
fn address_pairs(
    by_ip: &HashMap<IpAddr, Vec<SocketAddr>>,
    old: &str,
    new: &str,
) -> Result<Vec<Pair>, Failure> {
    let Ok(old_ip) = old.parse::<IpAddr>() else {
        return Ok(vec![Pair { old: old.to_owned(), new: new.to_owned() }]);
    };
    let new_ip: IpAddr = new.parse().map_err(|_| {
        Failure::new(format!("{old} is an IP address, but {new} is not"))
            .hint("name two IP addresses, or two addresses with ports")
    })?;

    let Some(addresses) = by_ip.get(&old_ip) else {
        return Err(Failure::new(format!("no base is on {old}"))
            .hint("name addresses that are in the mapping"));
    };
    let pair = |old: &SocketAddr| Pair {
        old: old.to_string(),
        new: SocketAddr::new(new_ip, old.port()).to_string(),
    };
    Ok(addresses.iter().map(pair).collect())
}
