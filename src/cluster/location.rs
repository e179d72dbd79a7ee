//! Locations, their levels, and the distance between two locations.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

/// A level of a location, from coarse to fine.
///
/// Reads and prints as a word, with serde too: `site`, `rack`, `host` or `volume`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// The first token.
    Site,
    /// The first two tokens: site and rack.
    Rack,
    /// The first three tokens: site, rack and host.
    Host,
    /// All four tokens.
    Volume,
}

impl Level {
    /// All levels, coarsest first.
    pub const ALL: [Self; 4] = [Self::Site, Self::Rack, Self::Host, Self::Volume];

    /// The next finer level; `None` for a volume.
    pub(crate) fn finer(self) -> Option<Self> {
        Self::ALL.get(self.index() + 1).copied()
    }

    /// The index in [`Level::ALL`], 0 to 3.
    #[must_use]
    pub const fn index(self) -> usize {
        self as usize
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Site => "site",
            Self::Rack => "rack",
            Self::Host => "host",
            Self::Volume => "volume",
        })
    }
}

impl FromStr for Level {
    type Err = LocationError;

    fn from_str(text: &str) -> Result<Self, LocationError> {
        Self::ALL
            .into_iter()
            .find(|level| level.to_string() == text)
            .ok_or_else(|| LocationError::NotALevel { text: text.to_owned() })
    }
}

/// The minimum distance between two replicas of a base: 1 to 4.
///
/// With serde, this is a number.
///
/// # Examples
///
/// ```
/// use meta0::{Level, MinDist};
///
/// assert_eq!((MinDist::HOST.get(), MinDist::HOST.level()), (2, Level::Host));
/// assert_eq!((MinDist::new(2), MinDist::new(5)), (Some(MinDist::HOST), None));
/// assert_eq!("2".parse(), Ok(MinDist::HOST));
/// assert_eq!("rack".parse(), Ok(Level::Rack));
/// assert!(Level::Site < Level::Rack && Level::Rack < Level::Host);
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "u8", try_from = "u8")]
pub struct MinDist(u8);

impl MinDist {
    /// 1: replicas are on different volumes. This is the default.
    pub const VOLUME: Self = Self(1);
    /// 2: replicas are on different hosts.
    pub const HOST: Self = Self(2);
    /// 3: replicas are in different racks.
    pub const RACK: Self = Self(3);
    /// 4: replicas are on different sites.
    pub const SITE: Self = Self(4);

    /// Creates a minimum distance; `None` if the number is not 1 to 4.
    #[must_use]
    pub const fn new(min_dist: u8) -> Option<Self> {
        match min_dist {
            1..=4 => Some(Self(min_dist)),
            _ => None,
        }
    }

    /// The distance as a number, 1 to 4.
    #[must_use]
    pub const fn get(self) -> u8 {
        self.0
    }

    /// The level at which a domain holds at most one replica of a base: 1 is volume, 2 host, 3
    /// rack, 4 site.
    #[must_use]
    pub const fn level(self) -> Level {
        Level::ALL[4 - self.0 as usize]
    }
}

/// The default is [`MinDist::VOLUME`].
impl Default for MinDist {
    fn default() -> Self {
        Self::VOLUME
    }
}

impl From<MinDist> for u8 {
    fn from(min_dist: MinDist) -> Self {
        min_dist.0
    }
}

impl fmt::Display for MinDist {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl TryFrom<u8> for MinDist {
    type Error = LocationError;

    fn try_from(min_dist: u8) -> Result<Self, LocationError> {
        Self::new(min_dist).ok_or_else(|| LocationError::NotAMinDist { text: min_dist.to_string() })
    }
}

impl FromStr for MinDist {
    type Err = LocationError;

    fn from_str(text: &str) -> Result<Self, LocationError> {
        let min_dist = text.parse().ok().and_then(Self::new);
        min_dist.ok_or_else(|| LocationError::NotAMinDist { text: text.to_owned() })
    }
}

/// The location of a service: `site.rack.host.volume`.
///
/// A location has 1 to 4 tokens. None of them is empty or contains a dot. A short location lacks
/// the coarse tokens: `host.volume`.
///
/// Two locations that both lack a token count as equal in it. Locations are ordered token by token,
/// coarsest first. A missing token comes before all others.
///
/// Reads and prints as its tokens with dots between them, with serde too. Clones share the tokens.
///
/// # Examples
///
/// ```
/// use meta0::Location;
///
/// let a: Location = "paris.rack1.host1.disk1".parse()?;
/// let b = Location::new(["paris", "rack1", "host2", "disk1"])?;
/// assert_eq!(a.distance(&b), 2);
/// // A short location lacks the coarse tokens: this one is a host and a volume.
/// assert_eq!(a.distance(&"host1.disk1".parse()?), 4);
/// assert!(Location::new(["10.0.0.1", "disk0"]).is_err());
/// assert_eq!(Location::of_host("10.0.0.1:6001").to_string(), "10-0-0-1.6001");
/// # Ok::<(), meta0::parts::LocationError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Location {
    /// Shared, since topologies that are made from others have the same locations.
    tokens: Arc<[Option<Box<str>>; 4]>,
}

impl Location {
    /// Creates a location from its tokens, coarsest first.
    ///
    /// # Errors
    ///
    /// [`LocationError`] if there is no token or more than four, or if a token is empty or contains
    /// a dot.
    pub fn new(tokens: impl IntoIterator<Item: AsRef<str>>) -> Result<Self, LocationError> {
        let items: Vec<_> = tokens.into_iter().collect();
        let tokens: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
        if let Some(&token) = tokens.iter().find(|token| token.contains('.')) {
            return Err(LocationError::DotInToken { token: token.to_owned() });
        }
        Self::from_tokens(&tokens, || tokens.join("."))
    }

    /// Creates a location from tokens without dots. `text` makes the input, which only errors need.
    fn from_tokens(tokens: &[&str], text: impl Fn() -> String) -> Result<Self, LocationError> {
        let count = tokens.len();
        if count == 0 || count > Level::ALL.len() {
            return Err(LocationError::TokenCount { text: text(), count });
        }

        // A short location lacks the coarse levels.
        let first_level = Level::ALL.len() - count;
        let mut by_level = [const { None }; 4];
        for (slot, &token) in by_level[first_level..].iter_mut().zip(tokens) {
            if token.is_empty() {
                return Err(LocationError::EmptyToken { text: text() });
            }
            *slot = Some(token.into());
        }
        Ok(Self { tokens: Arc::new(by_level) })
    }

    /// The rack for a cluster that has sites but no racks, as in `paris.all.host1.disk1`. Reviews
    /// don't mention such a rack, and [names](crate::input::Naming) can leave it out.
    pub const ONLY_RACK: &'static str = "all";

    /// Makes a location from an address: its host part is the host, and its port is the volume.
    ///
    /// Dots become dashes, since a dot separates two levels.
    #[must_use]
    pub fn of_host(address: &str) -> Self {
        let (host, port) = address.rsplit_once(':').unwrap_or((address, "0"));
        Self { tokens: Arc::new([None, None, Some(to_token(host)), Some(to_token(port))]) }
    }

    /// The token at a level; `None` if the location is too short.
    #[must_use]
    pub fn token(&self, level: Level) -> Option<&str> {
        self.tokens[level.index()].as_deref()
    }

    /// The tokens of the location, coarsest first: one to four.
    pub fn tokens(&self) -> impl DoubleEndedIterator<Item = &str> + Clone {
        self.tokens.iter().flatten().map(AsRef::as_ref)
    }

    /// The distance to another location: 4 minus the number of leading tokens that they share.
    ///
    /// 0 is the same volume, 1 different volumes, 2 different hosts, 3 different racks, 4 different
    /// sites.
    ///
    /// OpenIO's `dist_between` differs for locations of unequal length. It takes a short location
    /// for one without the fine tokens, and here it lacks the coarse ones. So `r1.h1` and `r1.h1.d1`
    /// have the distance 1 there, and 3 here.
    #[doc(alias = "dist_between")]
    #[must_use]
    pub fn distance(&self, other: &Self) -> u8 {
        let pairs = self.tokens.iter().zip(&*other.tokens);
        let unshared_levels = pairs.skip_while(|(token, other_token)| token == other_token);
        // Unlike `count`, a sum can be a `u8`.
        unshared_levels.map(|_| 1).sum()
    }

    /// Whether both locations are in the same domain of a level.
    #[must_use]
    pub fn shares(&self, other: &Self, level: Level) -> bool {
        self.tokens[..=level.index()] == other.tokens[..=level.index()]
    }
}

/// Makes a valid token from any text: it is not empty, and has no dot.
fn to_token(text: &str) -> Box<str> {
    if text.is_empty() { "-".into() } else { text.replace('.', "-").into_boxed_str() }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.tokens().join("."))
    }
}

impl From<Location> for String {
    fn from(location: Location) -> Self {
        location.to_string()
    }
}

impl TryFrom<String> for Location {
    type Error = LocationError;

    fn try_from(text: String) -> Result<Self, LocationError> {
        text.parse()
    }
}

impl FromStr for Location {
    type Err = LocationError;

    fn from_str(text: &str) -> Result<Self, LocationError> {
        let tokens: Vec<_> = text.split('.').collect();
        Self::from_tokens(&tokens, || text.to_owned())
    }
}

/// The reason why a location, a level or a distance can't be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LocationError {
    /// The location has no token, or more than four.
    #[error("location {text:?} has {count} parts: expected 1 to 4, site.rack.host.volume")]
    TokenCount {
        /// The text that was read.
        text: String,
        /// The number of tokens.
        count: usize,
    },
    /// The location has an empty token.
    #[error("location {text:?} has an empty part")]
    EmptyToken {
        /// The text that was read.
        text: String,
    },
    /// A token contains a dot, which would make it two tokens.
    #[error("part {token:?} of a location has a dot in it")]
    DotInToken {
        /// The token.
        token: String,
    },
    /// The text is not the name of a level.
    #[error("{text:?} is not a level: expected site, rack, host or volume")]
    NotALevel {
        /// The text that was read.
        text: String,
    },
    /// The text is not a distance from 1 to 4.
    #[error("{text:?} is not a minimum distance: expected 1 to 4")]
    NotAMinDist {
        /// The text that was read.
        text: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn location(text: &str) -> Location {
        text.parse().unwrap()
    }

    #[test]
    fn distance_counts_from_the_coarsest_token() {
        let distance = |a, b| location(a).distance(&location(b));
        assert_eq!(distance("s.r.h.v", "s.r.h.v"), 0);
        assert_eq!(distance("s.r.h.v", "s.r.h.w"), 1);
        assert_eq!(distance("s.r.h.v", "s.r.i.v"), 2);
        assert_eq!(distance("s.r.h.v", "s.q.h.v"), 3);
        assert_eq!(distance("s.r.h.v", "t.r.h.v"), 4);
        assert_eq!(distance("h.v", "h.w"), 1);
        assert_eq!(distance("h.v", "r.h.v"), 3);
    }

    #[test]
    fn the_host_of_an_address_is_one_token() {
        let here = Location::of_host("10.0.0.1:6001");
        assert_eq!(here.to_string(), "10-0-0-1.6001");
        assert_eq!(here, location("10-0-0-1.6001"));
        assert_eq!(here.distance(&Location::of_host("10.0.0.1:6002")), 1);
        assert_eq!(here.distance(&Location::of_host("10.0.0.2:6001")), 2);
    }

    #[test]
    fn tokens_are_a_location() {
        assert_eq!(Location::new(["s", "r", "h", "v"]), Ok(location("s.r.h.v")));
        assert_eq!(Location::new(location("h.v").tokens()), Ok(location("h.v")));
        assert_eq!(Location::new(vec!["v".to_owned()]), Ok(location("v")));
        let message = |tokens: &[&str]| Location::new(tokens).unwrap_err().to_string();
        assert_eq!(
            message(&[]),
            "location \"\" has 0 parts: expected 1 to 4, site.rack.host.volume"
        );
        assert_eq!(
            message(&["a", "b", "c", "d", "e"]),
            "location \"a.b.c.d.e\" has 5 parts: expected 1 to 4, site.rack.host.volume"
        );
        assert_eq!(message(&["a", ""]), "location \"a.\" has an empty part");
        assert_eq!(message(&["10.0.0.1", "v"]), "part \"10.0.0.1\" of a location has a dot in it");
    }

    #[test]
    fn refusals() {
        let message = |text: &str| text.parse::<Location>().unwrap_err().to_string();
        assert_eq!(
            message("a.b.c.d.e"),
            "location \"a.b.c.d.e\" has 5 parts: expected 1 to 4, site.rack.host.volume"
        );
        assert_eq!(message("a..b"), "location \"a..b\" has an empty part");
        assert_eq!(message(""), "location \"\" has an empty part");
        assert_eq!(
            "room".parse::<Level>().unwrap_err().to_string(),
            "\"room\" is not a level: expected site, rack, host or volume"
        );
        assert_eq!(
            "0".parse::<MinDist>().unwrap_err().to_string(),
            "\"0\" is not a minimum distance: expected 1 to 4"
        );
    }
}
