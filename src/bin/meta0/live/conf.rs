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
    // Tests name another folder, so that they never reach the proxy of a real namespace.
    let system = env::var_os("META0_TEST_ETC_OIO").unwrap_or_else(|| "/etc/oio".into());
    proxies_in(Path::new(&system), user.as_deref(), namespace)
}

/// The proxies of a namespace in the folder `system`, or else in the file `user`.
fn proxies_in(system: &Path, user: Option<&Path>, namespace: &str) -> Result<Vec<Proxy>, Failure> {
    let mut files = Vec::new();
    for path in system_paths(system) {
        if let Some(file) = ConfFile::read(path)? {
            files.push(file);
        }
    }

    // Any file of the system hides that of the user, even if it lacks the namespace.
    let mut hidden = None;
    if !files.is_empty() {
        hidden = user.filter(|path| path.is_file());
    } else if let Some(path) = user
        && let Some(file) = ConfFile::read(path.to_owned())?
    {
        files.push(file);
    }

    if let Some((file, value)) = proxy_value(&files, namespace) {
        return parse(value)
            .map_err(|reason| invalid(&file.path, &format!("proxy={value}: {reason}")));
    }

    let mut text =
        format!("no proxy of the namespace {} is in {}", escaped(namespace), places(&files));
    if let Some(hidden) = hidden {
        let hidden = hidden.display();
        let system = system.display();
        text = format!("{text}. Like OpenIO, meta0 ignores {hidden} if {system} has a file");
    }
    Err(Failure::new(text).hint(HINT))
}

/// The value of `proxy` that applies to a namespace, and its file. `None` if the value is empty.
fn proxy_value<'a>(files: &'a [ConfFile], namespace: &str) -> Option<(&'a ConfFile, &'a str)> {
    // `DEFAULT` applies only to a namespace that has a section.
    let has_section = files.iter().any(|file| file.ini.get_map_ref().contains_key(namespace));
    if !has_section {
        return None;
    }
    let last_in = |section| files.iter().rev().find_map(|file| Some((file, file.proxy(section)?)));
    let (file, value) = last_in(namespace).or_else(|| last_in("DEFAULT"))?;
    if value.is_empty() { None } else { Some((file, value)) }
}

/// The paths of the files that were read. Without any, the places where OpenIO looks for them.
fn places(files: &[ConfFile]) -> String {
    if files.is_empty() {
        return "/etc/oio/sds.conf, /etc/oio/sds.conf.d or ~/.oio/sds.conf".to_owned();
    }
    let paths: Vec<_> = files.iter().map(|file| file.path.to_string_lossy()).collect();
    paths.join(", ")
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
    fn read(path: PathBuf) -> Result<Option<Self>, Failure> {
        if !path.is_file() {
            return Ok(None);
        }
        let Ok(bytes) = fs::read(&path) else { return Ok(None) };
        let text = String::from_utf8_lossy(&bytes).trim_start_matches('\u{FEFF}').to_owned();

        let mut syntax = IniDefault::default();
        // Names of sections are case-sensitive, and a semicolon in a value separates proxies.
        syntax.case_sensitive = true;
        syntax.enable_inline_comments = false;
        syntax.multiline = true;
        let mut ini = Ini::new_from_defaults(syntax);
        ini.read(text).map_err(|reason| invalid(&path, &reason))?;
        Ok(Some(Self { path, ini }))
    }

    /// The value of the key `proxy`, in any letter case.
    fn proxy(&self, section: &str) -> Option<&str> {
        let keys = self.ini.get_map_ref().get(section)?.iter();
        // The keys have no fixed order. If several spellings occur, `max` always picks the same.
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
    let needs_port = value.contains(char::is_whitespace);
    let parse_part = |part: &str| {
        let text = part.trim().trim_end_matches('/');
        match text.parse::<Proxy>() {
            Err(reason) if !needs_port => with_default_port(text).ok_or(reason),
            result => result,
        }
    };

    let before_comment = value.split('#').next().unwrap_or_default();
    let mut parts = before_comment.split([';', '\n']);
    let first = parse_part(parts.next().unwrap_or_default())?;
    let mut proxies = vec![first];
    for part in parts {
        if let Ok(fallback) = parse_part(part)
            && !proxies.contains(&fallback)
        {
            proxies.push(fallback);
        }
    }
    Ok(proxies)
}

/// Parses a proxy that has no port, and gives it the port of its scheme.
fn with_default_port(text: &str) -> Option<Proxy> {
    let port = if text.starts_with("https://") { 443 } else { 80 };
    format!("{text}:{port}").parse().ok()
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
        let a = "[NS]\nproxy=a:1";
        let b = "[NS]\nproxy=b:1";
        let user = ("user", "[NS]\nproxy=u:1");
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
