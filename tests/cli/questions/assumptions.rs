//! What-ifs on a spreadsheet with mixed disks: a report shows what it has assumed.

use std::fs;

use tempfile::TempDir;

use crate::program::{answer, folder_with, meta0, shorten};

const THREE_SITES: &str = "address,site,rack,host,tb
a:1,x,r1,a.example.org,8
b:1,x,r2,b.example.org,8
c:1,y,r1,c.example.org,4
d:1,y,r2,d.example.org,4
e:1,z,r1,e.example.org,1
f:1,z,r2,f.example.org,3
";

const WITHOUT_RACKS: &str = "address,site,host\na:1,x,a\nb:1,x,b\nc:1,x,c\nd:1,y,d\ne:1,y,e\n";

pub(super) struct Cluster {
    pub(super) folder: TempDir,
    input: String,
}

impl Cluster {
    pub(super) fn new(list: &str, rules: &str) -> Self {
        let (folder, _) = folder_with("s", list);
        let input = format!("--services s --digits 1 {rules}");
        answer(meta0(&format!("bootstrap {input} -o m")).current_dir(&folder), 0);
        shorten(&folder, "m", 1);
        Self { folder, input: input + " --mapping m" }
    }

    /// The same files with further options, which replace earlier ones.
    pub(super) fn with_options(self, options: &str) -> Self {
        Self { input: format!("{} {options}", self.input), ..self }
    }

    pub(super) fn with_three_sites() -> Self {
        Self::new(THREE_SITES, "--level cluster --at-most site=1 --weight-from tb")
    }

    #[track_caller]
    pub(super) fn text(&self, command: &str, status: i32) -> String {
        let mut program = meta0(&format!("{command} {}", self.input));
        let output = program.current_dir(&self.folder).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(status), "{command}: {text}");
        text
    }

    #[track_caller]
    pub(super) fn assert_says(&self, command: &str, status: i32, words: &str) {
        let text = self.text(command, status);
        assert!(text.contains(words), "{command}: {text}");
    }
}

#[test]
fn two_spellings_of_a_domain_are_a_warning() {
    let cluster = Cluster::with_three_sites();
    for added in ["Z.r1.{g,h}.d", "'z.r1.{g,h}.d'", "z.R1.g.d", "z.r1.{g,G}.d"] {
        cluster.assert_says(
            &format!("rebalance --strict --add {added:?}"),
            1,
            "only in their spelling",
        );
    }
    cluster.text("rebalance --strict --add z.r1.g.d --add z.r2.G.d", 0);
}

#[test]
fn added_services_are_described() {
    let cluster = Cluster::with_three_sites();
    let added = "--add z.r3.g.d{1,2} --weight g=2";
    cluster.assert_says(
        &format!("rebalance {added}"),
        0,
        "2 services with weight 2 and a load of 4; new rack z.r3\n",
    );
    cluster.assert_says(r"lose a:1 --add w\,v.r.g.d", 0, "; new site w,v\n");
    for command in ["rebalance --drain z.r1", "decommission z.r1"] {
        cluster.assert_says(
            &format!("{command} --add z.r1.g.d --strict"),
            1,
            "warning: 1 added service is drained",
        );
    }
}

#[test]
fn a_name_works_as_it_stands_in_the_list() {
    let cluster = Cluster::with_three_sites();
    for name in ["e.example.org", "z.r1.e.example.org", "e.example.org.1"] {
        cluster.assert_says(&format!("rebalance --drain {name}"), 0, "4 moves");
    }
    cluster.assert_says("lose e", 2, "z.r1.e-example-org");
    cluster.assert_says("lose example.org", 2, "no service or location");
    Cluster::new("ip,port,site\n10.0.0.1,1,x\n", "--replicas 1 --at-most 10.0.0.1=1");
}

#[test]
fn a_cluster_without_racks_gets_no_word_about_them() {
    let cluster = Cluster::new(WITHOUT_RACKS, "");
    for (command, status) in [("rebalance --drain y.d", 0), ("rebalance --max-load 8", 1)] {
        let text = cluster.text(command, status);
        let is_about_racks = |line: &str| line.contains("rack") || line.contains(".all ");
        assert!(
            !text.lines().filter(|line| !line.starts_with("columns")).any(is_about_racks),
            "{text}"
        );
    }
}

#[test]
fn a_plan_shows_the_usable_space_in_the_unit_of_a_header() {
    let figures = "room for 8 TB of data (before: 4 TB); 25% of the disk space can't be used";
    Cluster::with_three_sites().assert_says("rebalance --add z.r1.g.d --weight g=4", 0, figures);
}

#[test]
fn the_share_of_a_small_site_is_explained_by_its_cap() {
    Cluster::with_three_sites().assert_says(
        "explain f:1",
        0,
        "is 12, since site x already has every base",
    );
}

#[test]
fn a_new_host_is_like_the_largest_of_its_site() {
    Cluster::with_three_sites().assert_says("rebalance --max-load z=7", 1, "1 volume of weight 3");
}

#[test]
fn a_looser_cap_for_sites_keeps_the_racks_safe() {
    let list = format!("{THREE_SITES}g:1,x,r1,g,16\n");
    let cluster = Cluster::new(&list, "--level cluster --at-most site=1 --weight-from tb");
    cluster.assert_says("lose z", 0, "hint: --at-most site=2 ");
    cluster.with_options("--at-most site=2").assert_says(
        "rebalance --down z",
        0,
        "1 in a rack (default)",
    );
}

#[test]
fn named_caps_grow_with_the_replicas() {
    let cluster = Cluster::new(WITHOUT_RACKS, "--min-dist 2 --at-most x=2,y=1");
    cluster.assert_says("outlive 2 hosts", 0, "hint: --replicas 5 --at-most x=3,y=2,");
    cluster.assert_says("rebalance --replicas 5", 1, "hint: --at-most x=3,y=2 ");
}

#[test]
fn a_danger_of_a_stated_cap_changes_only_the_first_word() {
    let cluster = Cluster::new("address,host\na:1,a\na:2,a\nb:1,b\nc:1,c\n", "--at-most host=2");
    cluster.assert_says("check --format json", 0, r#""ok":true,"finding":"ok_but""#);
}

#[test]
fn a_picture_has_plain_colours_and_the_bands_of_the_plan() {
    let cluster = Cluster::with_three_sites();
    cluster.text("rebalance --drain e:1 --svg p", 0);
    let picture = fs::read_to_string(cluster.folder.path().join("p")).unwrap();
    assert!(!picture.contains("var("));
    for label in [">4 (4 too many)<", ">12 (4 too few)<", ">16, weight 3<"] {
        assert!(picture.contains(label), "{label}: {picture}");
    }
}

#[test]
fn a_limit_delays_no_lost_replica_for_the_loads() {
    let hosts = ["r0.h00", "r0.h01", "r1.h10", "r2.h20", "r2.h21", "r3.h30", "r3.h31"];
    let rows: Vec<_> =
        (0..).zip(hosts).map(|(number, host)| format!("a{number}:1,{host}.d\n")).collect();
    let cluster = Cluster::new(
        &format!("address,location\n{}", rows.concat()),
        "--min-dist 3 --level cluster",
    );
    let change = "--down h20 --weight h31=4";
    let night = format!("rebalance --max-moves 8 {change}");
    cluster.assert_says(&night, 0, "survives  loss of any 1 rack");
}
