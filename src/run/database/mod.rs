//! Decides the next step for one replicated database. Nothing here sends a request, but a permit
//! builds the request that it allows. The decisions are pure, and the same for bases and
//! containers: a *directory* names the services of the database in its *row*.
//!
//! [`decide`] takes the [`Facts`] of one look and a [`Goal`]. It names their situation, and returns
//! the step for it. A step that can destroy data or cut it off has a [permit], which only the check
//! of its condition can make. So a wrong decision can't send such a request unless the facts meet
//! its condition.
//!
//! # Why no write is lost
//!
//! A database has peers in three places: the row, the *stored* peers in each copy, and the *cached*
//! peers with which each service joined the election. A master acknowledges a write when a majority
//! of its cached peers has it. A candidate asks a majority of its cached peers, and gives way to a
//! newer copy. So no write is lost as long as any two lists in use have overlapping majorities.
//! That holds for *adjacent* lists, which differ by at most one service.
//!
//! So the peers change by one service at a time. A request without an answer may still take effect,
//! so its list counts as in use too.
//!
//! A copy overwrites its receiver whenever it arrives. So the copy comes first, while no list names
//! the receiver, and no permit names the receiver until the copy has ended. The receiver fetches
//! what it lacks when it joins the election.
//!
//! A service that is down can't be seen, and returns with the peers that it had. So the peers never
//! get further than one service from the list of a silent peer that stays. And an old copy stays
//! until all remaining peers have been seen: it stores the new peers, and so refuses the writes of an
//! older list. Without a file, the dropped service would create the database again and accept them.
//!
//! The peers can lose writes while a dropped service is away. So its file is read before it is removed
//! or overwritten, unless the job has seen it leave as a current peer. A newer file is kept, and so is
//! one that OpenIO doesn't show.
//!
//! A version doesn't show that a file is readable. [`succession`] keeps damage from spreading, and
//! [`loss`] notices a database that has lost its data. With four peers, it doesn't even show that two
//! copies have the same writes: see [`restarts`].
//!
//! # Situations
//!
//! The first matching situation applies. A move passes through `Ready`, `Ready` and `Arrived`.
//!
//! | situation | what is known | step |
//! |---|---|---|
//! | `Blocked` | the row is unknown or foreign, all files are lost, or the services that are up allow no change | none |
//! | `Returning` | the database started empty, and is to get its old data back | store the old peers, link |
//! | `Dead` | no replica is up | link the new services |
//! | `WithoutQuorum` | too few replicas are up, and one more makes a quorum | copy, link |
//! | `Readdressed` | services have new addresses, or the row is empty | link |
//! | `Untouched` | too few replicas are up, and there is nothing to do | end |
//! | `Unused` | no service has a file | link, end |
//! | `Stranded` | only services outside the row have a file | none |
//! | `Uncreated` | a single replica has no file yet | create it |
//! | `Unexamined` | only the files | start the election, read the copies |
//! | `Mixed` | former services are in the election, after an empty start or its rollback | they leave |
//! | `Leaderless` | there is no master | elect one |
//! | `Overtaken` | a copy is ahead of the master | elect it |
//! | `SameVersionOtherPeers` | a slave has the version of the master, and other peers | make the master newer, or store its peers again |
//! | `Unrefreshed` | a slave may have other data than the master, and the last election or the removal of a kept file is next | fetch |
//! | `Changing` | the lists differ by one service | store peers, link, elect |
//! | `Replaced` | one service took the place of another in one step | change to the list with both |
//! | `FellBack` | the row is older than the peers of the master | link these peers |
//! | `MasterHasWrongPeers` | the master was elected with peers far from the right ones | elect again |
//! | `Relinked` | the row was linked without a master | store it, and keep the old copies |
//! | `SlaveHasWrongPeers` | a member of the election has other peers than the master | it leaves |
//! | `Uninherited` | all lists agree, and the heir may lack the file of the source | elect the source, fetch |
//! | `Ready` | all lists agree, and are not the target | copy, store peers, link, elect |
//! | `Arrived` | all lists are the target | read and remove old copies, end |

mod change;
mod damaged;
mod decide;
mod ending;
mod facts;
mod first_back;
mod goal;
mod kept;
mod loss;
mod memory;
mod notice;
pub(super) mod permit;
mod restarts;
mod situation;
mod step;
mod succession;
#[cfg(test)]
mod tests;
mod trail;
mod view;

pub(super) use decide::decide;
pub(super) use facts::{
    Content, Depth, Effect, Fact, Facts, Late, Presence, Replica, Stray, Version, only, single,
};
pub(super) use goal::{Goal, Kind};
pub(super) use kept::KeptCopies;
pub(super) use memory::{Copied, Memory, Raise, Succession};
pub(super) use notice::Notice;
pub(super) use situation::{earlier_effects, is_starting_empty};
pub(super) use step::{Action, Inspection, Step, Then};
pub(super) use trail::{Logs, Returns};
