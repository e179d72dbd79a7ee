//! The page that lists the names of `oio.directory` with ours.

use std::fs;
use std::path::Path;

use itertools::Itertools;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Each Python name of the page with each of our items for it.
fn pairs() -> Vec<(String, String)> {
    let page = fs::read_to_string(root().join("src/guide/openio_names.md")).unwrap();
    let names = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect_vec();
    let rows = page.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next_tuple());
    let pairs =
        rows.flat_map(|(theirs, ours)| names(theirs).into_iter().cartesian_product(names(ours)));
    let pairs = pairs.collect_vec();
    assert!(!pairs.is_empty());
    pairs
}

fn source(path: &Path) -> String {
    if path.is_dir() {
        fs::read_dir(path).unwrap().map(|entry| source(&entry.unwrap().path())).collect()
    } else if path.extension() == Some("rs".as_ref()) {
        fs::read_to_string(path).unwrap()
    } else {
        String::new()
    }
}

fn has_word(text: &str, word: &str) -> bool {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').contains(word)
}

#[test]
fn every_item_of_the_page_is_public() {
    let listing = fs::read_to_string(root().join("tests/public-api.txt")).unwrap();
    for (_, ours) in pairs() {
        let (item, member) = ours.split_once("::").unwrap_or((&ours, &ours));
        let is_it =
            |block: &str| has_word(block.lines().next().unwrap(), item) && has_word(block, member);
        assert!(listing.split("\n\n").any(is_it), "{ours}");
    }
}

#[test]
fn every_python_name_is_the_name_or_an_alias_of_our_item() {
    let source = source(&root().join("src"));
    for (theirs, ours) in pairs() {
        let name = ours.rsplit("::").next().unwrap();
        let is_alias = |after: &str| {
            let mut lines = after.lines().map(str::trim);
            has_word(lines.next().unwrap(), &theirs)
                && lines.find(|line| !line.starts_with('#')).is_some_and(|it| has_word(it, name))
        };
        let has_alias = source.match_indices("#[doc(alias").any(|(at, _)| is_alias(&source[at..]));
        assert!(has_alias || name.eq_ignore_ascii_case(&theirs), "{theirs}: {ours}");
    }
}
