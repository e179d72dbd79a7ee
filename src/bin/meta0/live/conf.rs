//! OpenIO's `sds.conf`, which names the proxies of a namespace.
//!
//! The files are read as the `openio` command reads them, so that both programs reach the same
//! cluster.

use std::path::{Path, PathBuf};
use std::{env, fs, iter};

use configparser::ini::{Ini, IniDefault};

use super::Proxy;
use crate::failure::Failure;
use crate::text::words::escaped;

const HINT: &str = "name a proxy with --proxy HOST:PORT";

/// The proxies of a namespace in the configuration of this machine. There is at least one.
pub(super) fn proxies(namespace: &str) -> Result<Vec<Proxy>, Failure> {
    let user = env::home_dir().map(|home| home.join(".oio/sds.conf"));
    proxies_in(Path::new("/etc/oio"), user.as_deref(), namespace)
}

/// The proxies of a namespace in the folder `system`, or else in the file `user`.
fn proxies_in(system: &Path, user: Option<&Path>, namespace: &str) -> Result<Vec<Proxy>, Failure> {
    let mut files: Vec<_> = system_paths(system).filter_map(ConfFile::read).collect();
    // Any file of the system hides that of the user, even if it lacks the namespace.
    let hidden = user.filter(|user| !files.is_empty() && user.is_file());
    if files.is_empty() {
        files.extend(user.map(Path::to_owned).and_then(ConfFile::read));
    }
    let files = files.into_iter().collect::<Result<Vec<_>, _>>()?;
    let has_section = files.iter().any(|file| file.ini.get_map_ref().contains_key(namespace));
    let last_in = |section| files.iter().rev().find_map(|it| Some((it, it.proxy(section)?)));
    let found = last_in(namespace).or_else(|| last_in("DEFAULT"));
    if let Some((file, value)) = found.filter(|(_, value)| has_section && !value.is_empty()) {
        return parse(value).map_err(|it| invalid(&file.path, &format!("proxy={value}: {it}")));
    }
    let read: Vec<_> = files.iter().map(|file| file.path.to_string_lossy()).collect();
    let place = if read.is_empty() {
        "/etc/oio/sds.conf, /etc/oio/sds.conf.d or ~/.oio/sds.conf".to_owned()
    } else {
        read.join(", ")
    };
    let hidden = hidden.map(|user| {
        format!(
            ". Like OpenIO, meta0 ignores {} if {} has a file",
            user.display(),
            system.display()
        )
    });
    let text = format!("no proxy of the namespace {} is in {place}", escaped(namespace));
    Err(Failure::new(text + &hidden.unwrap_or_default()).hint(HINT))
}

/// The files of the system. A later one overrides an earlier one.
fn system_paths(system: &Path) -> impl Iterator<Item = PathBuf> {
    // OpenIO doesn't sort the entries, so sorting them could select another cluster.
    let entries = fs::read_dir(system.join("sds.conf.d")).into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    iter::once(system.join("sds.conf")).chain(visible.map(|entry| entry.path()))
}

struct ConfFile {
    path: PathBuf,
    ini: Ini,
}

impl ConfFile {
    /// `None` if the file can't be read. OpenIO skips such a file too.
    fn read(path: PathBuf) -> Option<Result<Self, Failure>> {
        let text = path.is_file().then(|| fs::read(&path))?.ok()?;
        let text = String::from_utf8_lossy(&text).trim_start_matches('\u{FEFF}').to_owned();
        let mut syntax = IniDefault::default();
        // Names of sections are case-sensitive, and a semicolon in a value separates proxies.
        (syntax.case_sensitive, syntax.enable_inline_comments) = (true, false);
        syntax.multiline = true;
        let mut ini = Ini::new_from_defaults(syntax);
        Some(match ini.read(text) {
            Ok(_) => Ok(Self { path, ini }),
            Err(reason) => Err(invalid(&path, &reason)),
        })
    }

    /// The value of the key `proxy`, in any letter case.
    fn proxy(&self, section: &str) -> Option<&str> {
        let keys = self.ini.get_map_ref().get(section)?.iter();
        let (_, value) = keys.filter(|(key, _)| key.eq_ignore_ascii_case("proxy")).max()?;
        value.as_deref().map(str::trim)
    }
}

fn invalid(path: &Path, reason: &str) -> Failure {
    Failure::new(format!("{}: {reason}", path.display())).hint(HINT)
}

/// Parses a proxy and its fallbacks, as in `A;B`. Invalid fallbacks are skipped, since OpenIO works
/// with them as long as the first proxy answers.
fn parse(value: &str) -> Result<Vec<Proxy>, String> {
    // After a space, a word without a port is a comment and must not be contacted.
    let has_space = value.contains(char::is_whitespace);
    let proxy = |text: &str| {
        let text = text.trim().trim_end_matches('/');
        let port = if text.starts_with("https://") { 443 } else { 80 };
        text.parse::<Proxy>().or_else(|error| {
            let with_port = format!("{text}:{port}").parse().ok().filter(|_| !has_space);
            with_port.ok_or_else(|| error.to_string())
        })
    };
    let mut parts = value.split('#').next().unwrap_or_default().split([';', '\n']);
    let mut proxies = vec![proxy(parts.next().unwrap_or_default())?];
    for fallback in parts.filter_map(|part| proxy(part).ok()) {
        if !proxies.contains(&fallback) {
            proxies.push(fallback);
        }
    }
    Ok(proxies)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A folder with these files. `user` is the file of the user.
    fn folder(files: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir_all(folder.path().join("sds.conf.d/folder")).unwrap();
        for (name, text) in files {
            fs::write(folder.path().join(name), text).unwrap();
        }
        folder
    }

    /// The proxies of `NS`, separated by spaces.
    fn found_in(folder: &Path) -> Option<String> {
        let proxies = proxies_in(folder, Some(&folder.join("user")), "NS").ok()?;
        let proxies: Vec<_> = proxies.iter().map(ToString::to_string).collect();
        Some(proxies.join(" ").replace("http://", ""))
    }

    #[test]
    fn the_files_of_the_system_hide_that_of_the_user() {
        let (a, b, user) = ("[NS]\nproxy=a:1", "[NS]\nproxy=b:1", ("user", "[NS]\nproxy=u:1"));
        for (files, expected) in [
            (&[][..], None),
            (&[user], Some("u:1")),
            (&[user, ("sds.conf", a)], Some("a:1")),
            (&[user, ("sds.conf.d/NS", b)], Some("b:1")),
            (&[user, ("sds.conf", "[OTHER]\nproxy=a:1")], None),
            (&[user, ("sds.conf.d/.NS.swp", b)], Some("u:1")),
            (&[("sds.conf", a), ("sds.conf.d/NS", b)], Some("b:1")),
            (&[("sds.conf", a), ("sds.conf.d/NS", "[NS]\nother=1")], Some("a:1")),
            (&[("sds.conf", a), ("sds.conf.d/NS", "[NS]\nproxy=")], None),
            (&[("sds.conf", a), ("sds.conf.d/NS", "[DEFAULT]\nproxy=b:1")], Some("a:1")),
            (&[("sds.conf", "[DEFAULT]\nproxy=a:1"), ("sds.conf.d/NS", "[NS]")], Some("a:1")),
        ] {
            assert_eq!(found_in(folder(files).path()).as_deref(), expected, "{files:?}");
        }
    }

    #[test]
    fn the_file_that_the_folder_lists_last_counts() {
        let folder = folder(&[]);
        let more = folder.path().join("sds.conf.d");
        for name in ["c", "a", "d", "b"] {
            fs::write(more.join(name), format!("[NS]\nproxy={name}:1")).unwrap();
        }
        let names = fs::read_dir(more).unwrap().map(|entry| entry.unwrap().file_name());
        let last = names.filter(|name| name != "folder").last().unwrap();
        assert_eq!(found_in(folder.path()), Some(format!("{}:1", last.display())));
    }

    #[test]
    fn a_file_has_the_syntax_of_openio() {
        for (text, expected) in [
            ("[NS]\nPROXY = a:1", Some("a:1")),
            ("[NS]\nproxy: http://a:1/", Some("a:1")),
            ("[NS] ; ours\n#proxy=b:1\nproxy=a:1\n; proxy=c:1", Some("a:1")),
            ("[NS]\nproxy=a:1;b:2;a:1;", Some("a:1 b:2")),
            ("[NS]\nproxy=\n  a:1;\n  b:2", Some("a:1 b:2")),
            ("[NS]\nproxy=a;http://b", Some("a:80 b:80")),
            ("[NS]\nproxy=a:1 ;local", Some("a:1")),
            ("[NS]\nproxy=a:1 # was c:1;b:1", Some("a:1")),
            ("[NS]\n  other=1\n  proxy=a:1", Some("a:1")),
            ("[NS]\nproxy=a:1\nother=1\n  proxy=b:1", Some("a:1")),
            ("[DEFAULT]\nProxy=a:1\n[NS]", Some("a:1")),
            ("[DEFAULT]\nproxy=a:1\n[OTHER]", None),
            ("[default]\nproxy=a:1\n[NS]", None),
            ("[ns]\nproxy=a:1", None),
            ("[NS]\nproxy=a:port;b:1", None),
            ("[NS\nproxy=a:1", None),
        ] {
            assert_eq!(
                found_in(folder(&[("sds.conf", text)]).path()).as_deref(),
                expected,
                "{text}"
            );
        }
    }
}
