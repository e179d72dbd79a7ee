//! The commands of `docs/daily.md`, run in their order by a shell. Its `bash` blocks are left out,
//! since they need `openio` and real volumes.

use std::path::Path;
use std::{env, fs};

use meta0::PrefixMapping;

use super::{LINK_TIME, Lab};
use crate::depth;
use crate::namespace::{Namespace, Server, Settings};
use crate::notation::digits;
use crate::program::isolated;

/// The services, whose hosts are `h0` to `h5`.
const SERVICES: [&str; 6] = ["a:1", "b:1", "c:1", "d:1", "e:1", "f:1"];

impl Lab {
    /// Runs a line in a shell that finds the program, and returns its status and all it printed.
    fn shell(&self, line: &str) -> (Option<i32>, String) {
        let proxies = format!("{},{}", self.server.address(0), self.server.address(1));
        let line = line.replace("10.0.0.1:6006,10.0.0.2:6006", &proxies).replace("OPENIO", "NS");
        let folder = Path::new(env!("CARGO_BIN_EXE_meta0")).parent().unwrap();
        let path = format!("{}:{}", folder.display(), env::var("PATH").unwrap());
        let mut shell = assert_cmd::Command::from_std(isolated("sh"));
        shell.args(["-c", &line]).current_dir(self.path()).env("PATH", path);
        let output = shell.output().unwrap();
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    fn load_of(&self, service: &str) -> usize {
        let mapping = self.server.namespace().mapping();
        mapping.iter().filter(|(_, row)| row.clone().any(|it| it == service)).count()
    }
}

#[test]
fn the_daily_jobs_work_in_their_order() {
    let mut namespace =
        Namespace::new(SERVICES, &PrefixMapping::new(digits(1)), Settings::default());
    namespace.stop("e:1");
    namespace.stop("f:1");
    let lab =
        Lab { server: Server::start(namespace, LINK_TIME), folder: tempfile::tempdir().unwrap() };
    lab.server.namespace().settings.lists_all_prefixes = depth::is_deep();
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/daily.md");
    let (mut exports, mut loads) = (String::new(), Vec::new());
    for section in fs::read_to_string(page).unwrap().split("\n## ").skip(1) {
        let title = section.lines().next().unwrap();
        match title {
            "Move bases to new services" => {
                // The services load the first mapping when they start, or within a minute.
                for service in &SERVICES[..4] {
                    lab.server.namespace().stop(service);
                    lab.server.namespace().start(service);
                }
                lab.write_to_all_bases();
                lab.server.namespace().start("e:1");
                lab.server.namespace().start("f:1");
            }
            "Retire the host" => lab.server.namespace().stop("b:1"),
            "A host is dead" => lab.server.namespace().stop("c:1"),
            "The host returns" => lab.server.namespace().start("c:1"),
            _ => {}
        }
        let blocks = section.split("```sh\n").skip(1).map(|it| it.split("```").next().unwrap());
        for line in blocks.flat_map(str::lines) {
            if line.starts_with("export ") {
                exports.extend([line, "\n"]);
                continue;
            }
            let (status, text) = lab.shell(&format!("{exports}{line}"));
            let is_problem = (title, line) == ("A host is dead", "meta0 check --down h2");
            assert_eq!(status, Some(is_problem.into()), "{line}\n{text}");
        }
        loads.push(["b:1", "c:1"].map(|service| lab.load_of(service).min(1)));
    }
    loads.dedup();
    assert_eq!(loads, [[0, 0], [1, 1], [0, 1], [0, 0], [0, 1]]);
    assert!(digits(1).bases().all(|base| lab.server.namespace().lost(base) == 0));
}
