//! What a change stores in its database for a later run, after the name of its receiver.

use std::collections::BTreeMap;

/// A master, and the sequence number of its node in `ZooKeeper`. Each restart, leave or lost session of a master
/// changes this number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::run) struct Term {
    pub(super) master: String,
    pub(super) id: i64,
}

/// The evidence for the rule about [restarts](super::restarts).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::run) struct Notice {
    /// For each steady peer, the time of the latest entry in its election log. An entry is `PEER=TIME`.
    pub(super) log_times: BTreeMap<String, u64>,
    /// The master that has every acknowledged write, as `MASTER#ID`.
    pub(super) witness: Option<Term>,
    /// The highest ID in the election, with the nodes that the next requests of the job create, as `>ID`.
    pub(super) last_id: Option<i64>,
}

impl Notice {
    pub(in crate::run) fn read(entries: impl Iterator<Item = String>) -> Self {
        let mut notice = Self::default();
        for entry in entries {
            if let Some((peer, time)) = entry.rsplit_once('=')
                && let Ok(time) = time.parse()
            {
                notice.log_times.insert(peer.to_owned(), time);
            } else if let Some((master, id)) = entry.rsplit_once('#')
                && let Ok(id) = id.parse()
            {
                notice.witness = Some(Term { master: master.to_owned(), id });
            } else if let Some(id) = entry.strip_prefix('>') {
                notice.last_id = id.parse().ok();
            }
        }
        notice
    }

    /// The value of the property.
    pub(super) fn text(&self, receiver: &str) -> String {
        let mut entries = vec![receiver.to_owned()];
        entries.extend(self.log_times.iter().map(|(peer, time)| format!("{peer}={time}")));
        entries.extend(self.witness.iter().map(|Term { master, id }| format!("{master}#{id}")));
        entries.extend(self.last_id.map(|id| format!(">{id}")));
        entries.join(",")
    }
}

#[test]
fn each_stored_notice_is_read() {
    for (text, times, has_witness) in [
        ("d:1", 0, false),
        ("d:1,a:1=7,b:1=9", 2, false),
        ("d:1,a:1=7,a:1#-3", 1, true),
        ("d:1,a:1=7,a:1#3,>6", 1, true),
    ] {
        let notice = Notice::read(text.split(',').skip(1).map(str::to_owned));
        assert_eq!(
            (notice.log_times.len(), notice.witness.is_some()),
            (times, has_witness),
            "{text}"
        );
        assert_eq!(notice.text("d:1"), text);
    }
}
