//! Regular clusters of any size.

use meta0::{Service, Topology};

/// How services are spread over sites, racks and hosts.
#[derive(Debug, Clone, Copy)]
pub(super) enum Shape {
    /// Hosts with one volume each, and no racks or sites.
    Hosts,
    /// Racks of 8 hosts of 4 volumes, and no sites.
    Racks,
    /// Such racks on 3 sites.
    Sites,
    /// Such racks on 5 sites.
    ManySites,
    /// Three sites whose sizes are as 2 to 5 to 11, with 3, 4 and 5 racks.
    UnevenSites,
    /// Each rack has twice as many hosts as the one before it.
    UnevenRacks,
}

impl Shape {
    pub(super) const ALL: [Self; 6] = [
        Self::Hosts,
        Self::Racks,
        Self::Sites,
        Self::ManySites,
        Self::UnevenSites,
        Self::UnevenRacks,
    ];

    fn location(self, service: usize) -> String {
        let rack = service / 32;
        let host = service / 4;
        let volume = service % 4;
        match self {
            Self::Hosts => format!("h{service}.v"),
            Self::Racks => format!("r{rack}.h{host}.v{volume}"),
            Self::Sites => format!("s{}.r{}.h{host}.v{volume}", host % 3, host / 24),
            Self::ManySites => format!("s{}.r{}.h{host}.v{volume}", host % 5, host / 40),
            Self::UnevenSites => {
                let site = [2, 7, 18].partition_point(|end| service % 18 >= *end);
                let rack = service / 18 % (site + 3);
                format!("s{site}.r{rack}.h{}.v{service}", service / 18 % 7)
            }
            Self::UnevenRacks => format!("r{}.h{host}.v{volume}", (host + 1).ilog2()),
        }
    }

    pub(super) fn topology(self, services: usize) -> Topology {
        let service =
            |index| Service::new(format!("s{index:04}"), self.location(index).parse().unwrap());
        Topology::new((0..services).map(service)).unwrap()
    }
}
