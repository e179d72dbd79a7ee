//! The commands of `docs/daily.md`, run in their order by a shell. Its `bash` blocks need `openio`
//! and real volumes, so only those that list the containers are run, with stand-ins for both.

use std::path::Path;
use std::{env, fs};

use itertools::Itertools;
use meta0::PrefixMapping;

use super::{LINK_TIME, Lab};
use crate::cli::confirmed;
use crate::depth;
use crate::namespace::{Namespace, Server, Settings};
use crate::notation::digits;
use crate::program::isolated;

/// The services, whose hosts are `h0` to `h5`.
const SERVICES: [&str; 6] =
    ["10.0.1.0:1", "10.0.1.1:1", "10.0.1.2:1", "10.0.1.3:1", "10.0.1.4:1", "10.0.1.5:1"];

/// The host whose disk fills up.
const FULL: usize = 4;

fn page() -> String {
    read("docs/daily.md")
}

fn read(page: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).unwrap()
}

/// The blocks of code in a language.
fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let parts = text.split("```").skip(1).step_by(2);
    parts.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}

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

    /// Writes the first services as CSV. Unlike the namespace, it knows that every other host is in another rack.
    fn write_spreadsheet(&self, sizes: &[usize]) {
        let row = |(host, size)| format!("{},r{}.h{host}.v0,{size}\n", SERVICES[host], host % 2);
        let rows = sizes.iter().enumerate().map(row).join("");
        self.write("services.csv", &format!("address,location,size_tb\n{rows}"));
    }

    /// Asserts what a report promises if it calls the mapping valid and balanced, by the spreadsheet alone.
    fn recount(&self, sizes: &[usize], step: &str) {
        let rack = |name| SERVICES.iter().position(|&service| service == name).unwrap() % 2;
        for (base, row) in &self.server.namespace().mapping() {
            assert!(!row.map(rack).all_equal(), "{step}: {base} is in one rack");
        }
        // A service with no base is drained or down, and one with all has no room for more.
        let loads = (0..sizes.len())
            .filter(|&host| host != FULL)
            .map(|host| (host, self.load_of(SERVICES[host])));
        let free = loads.filter(|(_, load)| (1..16).contains(load)).collect_vec();
        for [&(a, load_a), &(b, load_b)] in free.iter().array_combinations() {
            let is_even = (load_a * sizes[b]).abs_diff(load_b * sizes[a]) < sizes[a] + sizes[b];
            assert!(a % 2 != b % 2 || is_even, "{step}: {free:?}");
        }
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
    for later in &SERVICES[4..] {
        namespace.stop(later);
        let id = namespace.id(later);
        namespace.deregister(id);
    }
    let lab =
        Lab { server: Server::start(namespace, LINK_TIME), folder: tempfile::tempdir().unwrap() };
    lab.server.namespace().settings.lists_all_prefixes = depth::is_deep();
    let mut sizes = vec![4, 8, 4, 8];
    lab.write_spreadsheet(&sizes);
    let mut load_when_full = None;
    let (mut exports, mut loads) = (String::new(), Vec::new());
    for section in page().split("\n## ").skip(1) {
        let title = section.lines().next().unwrap();
        match title {
            "Check the mapping" => {
                let readme = read("README.md");
                let line = readme.lines().find(|line| line.starts_with("meta0 bootstrap")).unwrap();
                assert_eq!(lab.shell(&line.replace("--digits 2", "--digits 1")).0, Some(0));
                let (status, text) =
                    lab.shell(&format!("{exports}meta0 check --mapping first.json"));
                assert_eq!(status, Some(0), "{text}");
                assert_eq!([lab.load_of(SERVICES[0]), lab.load_of(SERVICES[1])], [8, 16]);
            }
            "Move bases to new services" => {
                // The first disk is swapped for a larger one.
                sizes = vec![12, 8, 4, 8, 4, 8];
                lab.write_spreadsheet(&sizes);
                // The services load the first mapping when they start, or within a minute.
                for service in &SERVICES[..4] {
                    lab.server.namespace().stop(service);
                    lab.server.namespace().start(service);
                }
                lab.write_to_all_bases();
                lab.server.namespace().start("10.0.1.4:1");
                lab.server.namespace().start("10.0.1.5:1");
            }
            "Drain a host" => {
                lab.server.namespace().rename_host(SERVICES[3], "meta-a");
                lab.server.namespace().set_free_space(SERVICES[FULL], 4);
                load_when_full = Some(lab.load_of(SERVICES[FULL]));
            }
            "Retire the host" => lab.server.namespace().stop("10.0.1.1:1"),
            "A host is dead" => lab.server.namespace().stop("10.0.1.2:1"),
            "The host returns" => {
                let mut namespace = lab.server.namespace();
                // The removal of its old copies waits 65 s, so only a deep run finds any.
                if !depth::is_deep() {
                    digits(1).bases().for_each(|base| namespace.delete_file(base, "10.0.1.2:1"));
                }
                namespace.start("10.0.1.2:1");
            }
            _ => {}
        }
        for line in blocks(section, "sh").into_iter().flat_map(str::lines) {
            if line.starts_with("export ") {
                exports.extend([line, "\n"]);
                continue;
            }
            let (status, text) = lab.shell(&format!("{exports}{}", confirmed(line)));
            let is_problem = (title, line) == ("A host is dead", "meta0 check --down h2");
            assert_eq!(status, Some(is_problem.into()), "{line}\n{text}");
        }
        if lab.load_of(SERVICES[0]) > 0 {
            let (status, text) = lab.shell(&format!("{exports}meta0 check"));
            assert_eq!(status, Some(0), "{title}: {text}");
            assert_eq!(text.contains("has 4% free"), load_when_full.is_some(), "{title}: {text}");
            assert!(
                load_when_full.is_none_or(|load| lab.load_of(SERVICES[FULL]) <= load),
                "{title}"
            );
            lab.recount(&sizes, title);
        }
        loads.push(["10.0.1.1:1", "10.0.1.2:1"].map(|service| lab.load_of(service).min(1)));
    }
    loads.dedup();
    assert_eq!(loads, [[0, 0], [1, 1], [0, 1], [0, 0], [0, 1]]);
    assert!(digits(1).bases().all(|base| lab.server.namespace().lost(base) == 0));
    let (status, text) = lab.shell(&format!("{exports}meta0 check"));
    assert!(status == Some(0) && text.starts_with("OK: "), "{text}");
    assert!(lab.load_of(SERVICES[5]) > lab.load_of(SERVICES[4]) + 4);
}

/// An `openio` that knows two accounts with a container each. It prints nothing if its arguments have
/// `$SILENT`, and fails after its output if they have `$FAILING`. Like the real one, it takes a separate
/// argument that begins with a dash for an option.
const OPENIO: &str = r#"#!/bin/sh
case "$*" in
  *"--oio-account -"*) exit 2 ;;
  *"$SILENT"*) ;;
  account*) printf '%s\n' -first "it's second" ;;
  *) echo container ;;
esac
case "$*" in *"$FAILING"*) exit 1 ;; esac
"#;

#[test]
fn a_list_of_all_containers_exists_only_if_it_is_complete() {
    let lab = Lab::new();
    lab.write("openio", OPENIO);
    let page = page() + &read("docs/recovery.md");
    let recipes = blocks(&page, "bash").into_iter().filter(|block| block.contains("account list"));
    let recipes: Vec<_> = recipes.map(|block| block.split("meta0 meta2").next().unwrap()).collect();
    assert_eq!(recipes.len(), 2);
    for recipe in recipes {
        let listed = |fault: &str| {
            lab.write("all.txt", "an old list\n");
            let setup = "chmod +x openio; export PATH=\"$PWD:$PATH\" SILENT=never FAILING=never";
            lab.shell(&format!("{setup} {fault}\n{recipe}"));
            fs::read_to_string(lab.path().join("all.txt")).ok().map(|list| list.lines().count())
        };
        assert_eq!(listed(""), Some(2), "{recipe}");
        for fault in ["FAILING='account list'", "FAILING=first", "FAILING=second", "SILENT=list"] {
            assert_eq!(listed(fault), None, "{fault}: {recipe}");
        }
    }
}

#[test]
fn the_containers_of_a_volume_are_moved_only_if_it_can_be_listed() {
    let lab = Lab::new();
    let id = "AB".repeat(32);
    fs::create_dir_all(lab.path().join("volume/ABA")).unwrap();
    lab.write(&format!("volume/ABA/{id}.1.meta2"), "");
    lab.write(&format!("volume/ABA/{id}.1.meta2-journal"), "");
    let page = page();
    let recipe =
        blocks(&page, "bash").into_iter().find(|block| block.starts_with("find ")).unwrap();
    let recipe = recipe.replace("meta0 meta2 move --from 10.0.1.2:6120 --list", "cat");

    let listed = |volume| lab.shell(&recipe.replace("/srv/meta2-1", volume));
    assert_eq!(listed("volume"), (Some(0), format!("{id}.1\n")));
    std::os::unix::fs::symlink("volume", lab.path().join("link")).unwrap();
    assert_eq!(listed("link"), listed("volume"));
    let (status, text) = listed("absent");
    assert!(status != Some(0) && !text.contains(&id), "{text}");
}

#[test]
fn the_line_of_the_crontab_is_silent_once_the_plan_is_done() {
    let lab = Lab::new();
    lab.stdout("rebalance --plan growth.json", 0);
    let page = page();
    let line = blocks(&page, "text")[0].strip_prefix("0 1 * * * ").unwrap();
    let line = line.replace("/home/oio/.cargo/bin/", "").replace("/home/oio", ".");

    let (_, unfinished) = lab.shell(&line.replace("--for 2h", "--for 0s"));
    assert!(!unfinished.contains("DONE") && !unfinished.is_empty(), "{unfinished}");
    let (_, finished) = lab.shell(&line);
    assert!(finished.contains("DONE"), "{finished}");
    assert_eq!(lab.shell(&line).1, "");
}
