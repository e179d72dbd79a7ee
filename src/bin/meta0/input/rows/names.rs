//! The names of columns, and what they mean.

use meta0::Level;

use super::lines::{Row, is_blank};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Meaning {
    Address,
    Ip,
    Port,
    Location,
    Part(Level),
    Type,
    /// A field that the JSON forms have under this key.
    Field(&'static str),
}

impl Meaning {
    /// The meaning of a standard name.
    pub(super) fn of(name: &str) -> Option<Self> {
        const KEYS: [&str; 11] = [
            "id",
            "Slots",
            "up",
            "score",
            "Scores",
            "Locks",
            "put_locked",
            "weight",
            "max_load",
            "Tags",
            "Stats",
        ];
        Some(match normalized(name).as_str() {
            "address" | "addr" => Self::Address,
            "ip" => Self::Ip,
            "port" => Self::Port,
            "location" => Self::Location,
            "site" => Self::Part(Level::Site),
            "rack" => Self::Part(Level::Rack),
            "host" => Self::Part(Level::Host),
            "volume" | "disk" => Self::Part(Level::Volume),
            "type" => Self::Type,
            "service_id" => Self::Field("id"),
            name => Self::Field(KEYS.into_iter().find(|key| key.eq_ignore_ascii_case(name))?),
        })
    }

    /// The meaning of another usual name. Names with several meanings, such as `zone` and `name`,
    /// have none.
    pub(super) fn of_synonym(name: &str) -> Option<Self> {
        // A header can be written as a comment. Textile has a mark before each name.
        if let Some(rest) = name.strip_prefix('#').or(name.strip_prefix("_.")) {
            return Self::of_any(
                rest.trim_start_matches(|letter| "#_.".contains(letter) || is_blank(letter)),
            );
        }
        Some(match normalized(name).replace(['_', '.'], "").as_str() {
            "ipaddress" | "ipaddr" | "ipv4" | "ipv4address" | "ipv6" | "ipv6address"
            | "primaryip" | "hostip" | "serverip" | "serviceip" | "ipadresse" | "adresseip"
            | "endpoint" | "serviceaddress" | "ip:port" | "host:port" => Self::Ip,
            "tcpport" | "portnumber" | "serviceport" | "meta1port" => Self::Port,
            "datacenter" | "datacentre" | "dc" | "sitename" => Self::Part(Level::Site),
            "rackname" | "rackid" | "cabinet" => Self::Part(Level::Rack),
            "hostname" | "fqdn" | "server" | "servername" | "node" | "nodename" | "machine" => {
                Self::Part(Level::Host)
            }
            _ => return None,
        })
    }

    pub(super) fn of_any(name: &str) -> Option<Self> {
        Self::of(name).or_else(|| Self::of_synonym(name))
    }
}

/// A name in lower case, with `_` between its words.
pub(super) fn normalized(name: &str) -> String {
    name.to_lowercase().replace([' ', '\u{A0}', '-'], "_")
}

/// The meanings that the cells of a row have as names of columns.
pub(super) fn meanings(row: &Row<'_>) -> Vec<Meaning> {
    row.filled().filter_map(Meaning::of_any).collect()
}

/// The column that has the addresses, among columns with these meanings.
pub(super) fn address_column(meanings: &[Meaning]) -> Option<Meaning> {
    // Each column, and the one that it needs. Before 2018, `openio` has the address in `Id`.
    let candidates = [
        (Meaning::Address, Meaning::Address),
        (Meaning::Ip, Meaning::Ip),
        (Meaning::Field("id"), Meaning::Field("score")),
        (Meaning::Part(Level::Host), Meaning::Port),
    ];
    let mut candidates = candidates.into_iter();
    let (column, _) = candidates
        .find(|(column, needed)| meanings.contains(column) && meanings.contains(needed))?;
    Some(column)
}

/// What an ignored column may be about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    /// A failure domain above the host.
    Domain,
    Host,
    State,
    Other,
}

impl Topic {
    pub(super) fn of(name: &str) -> Self {
        const DOMAINS: &str = "zone availabilityzone az region site dc datacenter datacentre room \
            hall row aisle pod cage floor building campus facility colo city country rack cabinet \
            chassis enclosure hypervisor location loc failure failuredomain fault faultdomain \
            standort rechenzentrum salle baie";
        const STATES: &str = "status state health active inactive enabled disabled online offline \
            up down alive available maintenance retired decommissioned drain drained lifecycle \
            statut état zustand";
        // `Rack Unit` and `Warranty Status` are details, whose values can look like any others.
        const DETAILS: &str =
            "unit units u position face slot date time since contact warranty contract";

        let plain_name = normalized(name);
        let has_word = |list: &str| {
            let mut words = plain_name.split(|letter: char| !letter.is_alphabetic());
            words.any(|word| list.split(' ').any(|listed| listed == word))
        };
        match Meaning::of_any(name) {
            Some(Meaning::Part(Level::Host)) => Self::Host,
            Some(Meaning::Part(Level::Site | Level::Rack)) => Self::Domain,
            _ if has_word(DETAILS) => Self::Other,
            _ if has_word(STATES) || plain_name.ends_with("status") => Self::State,
            _ if has_word(DOMAINS) => Self::Domain,
            _ => Self::Other,
        }
    }
}
