//! Each link of the manual leads to a file, and to a heading of this file.

use std::fs;
use std::path::Path;

/// The name that a link uses for a heading.
fn anchor(heading: &str) -> String {
    let mut name = heading.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-");
    name.retain(|letter| letter.is_alphanumeric() || letter == '-');
    name
}

fn exists(page: &Path, link: &str) -> bool {
    let (file, name) = link.split_once('#').unwrap_or((link, ""));
    let path = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    let Ok(text) = fs::read_to_string(path) else { return false };
    name.is_empty() || text.lines().any(|line| line.starts_with('#') && anchor(line) == name)
}

#[test]
fn each_link_has_its_target() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let manual = fs::read_dir(root.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let others = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "benches/README.md"];
    for page in manual.chain(others.map(|name| root.join(name))) {
        for rest in fs::read_to_string(&page).unwrap().split("](").skip(1) {
            let (link, _) = rest.split_once(')').unwrap();
            assert!(exists(&page, link), "{}: {link}", page.display());
        }
    }
}
