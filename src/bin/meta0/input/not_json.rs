//! Recognizes texts that are not JSON, or have other text around their JSON.

use serde::de::IgnoredAny;
use serde_json::Deserializer;

/// The number of lines that are read to recognize a text.
const LINES: usize = 3;

/// The maximum number of lines above a document.
const ABOVE: usize = 50;

const MESSAGE: &str = "is an error message, not JSON";

/// Words that an error message has.
const FAILURES: [&str; 8] =
    ["error", "errno", "fail", "could not", "cannot", "refused", "denied", "no such"];

/// The maximum number of characters that are shown of a line.
const SHOWN: usize = 60;

/// The description of a file that is not of the expected kind.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub(crate) struct WrongContent {
    /// The words after the name of the file, such as `is empty`.
    pub(crate) what: String,
    pub(crate) first_line: String,
    pub(crate) advice: Option<&'static str>,
}

impl WrongContent {
    /// `text` is the content of the file. It can be empty if there is nothing to show.
    pub(crate) fn new(what: impl Into<String>, text: &str) -> Self {
        Self { what: what.into(), first_line: shortened(text), advice: None }
    }

    /// Adds what to do with the file.
    pub(crate) fn advice(mut self, advice: &'static str) -> Self {
        self.advice = Some(advice);
        self
    }
}

/// The first line that is not empty.
pub(crate) fn first_line(text: &str) -> &str {
    text.trim_start().split(['\n', '\r']).next().unwrap_or_default().trim_end()
}

/// The first line that is not empty, truncated if it is long.
pub(crate) fn shortened(text: &str) -> String {
    let line = first_line(text);
    match line.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// How much of a text is a JSON document.
pub(crate) enum JsonState {
    Complete,
    /// The text ends within the document.
    Truncated,
    /// The document is complete, and other text begins at this byte.
    Followed(usize),
    /// There is a syntax error at this byte.
    Broken(usize),
}

impl JsonState {
    pub(crate) fn new(text: &str) -> Self {
        let mut documents = Deserializer::from_str(text).into_iter::<IgnoredAny>();
        match documents.next() {
            None => Self::Truncated,
            Some(Ok(_)) => match text[documents.byte_offset()..].trim_start() {
                "" => Self::Complete,
                rest => Self::Followed(text.len() - rest.len()),
            },
            Some(Err(error)) if error.is_eof() => Self::Truncated,
            Some(Err(error)) => {
                // The parser reports a control character one column too early.
                let is_early = error.to_string().starts_with("control character");
                let above = text.split_inclusive('\n').take(error.line().saturating_sub(1));
                let line_start: usize = above.map(str::len).sum();
                let column = error.column().saturating_sub(1) + usize::from(is_early);
                Self::Broken(text.floor_char_boundary(line_start + column))
            }
        }
    }
}

/// Describes a text that is not JSON. `None` if it is JSON, or if the parser's error says more.
pub(crate) fn recognize(text: &str) -> Option<WrongContent> {
    const AGAIN: &str = "the command that wrote it may have failed";
    let line = |place: usize| text[..place].split(line_end(text)).count();
    if text.trim_start().is_empty() {
        return Some(WrongContent::new("is empty", "").advice(AGAIN));
    }
    if text.starts_with('\0') {
        return Some(WrongContent::new("is binary, not text", ""));
    }
    if !text.trim_start().starts_with(['{', '[']) {
        let described = || {
            let found = WrongContent::new(describe(text), text);
            if found.what == MESSAGE { found.advice(AGAIN) } else { found }
        };
        return text_before(text).or_else(|| text_above(text)).or_else(|| Some(described()));
    }
    match JsonState::new(text) {
        JsonState::Complete => None,
        JsonState::Truncated => {
            let what =
                format!("is truncated: it ends within its JSON, in line {}", line(text.len()));
            Some(WrongContent::new(what, text).advice(AGAIN))
        }
        JsonState::Followed(place) => {
            Some(WrongContent::new(text_after(&text[place..], line(place)), text))
        }
        JsonState::Broken(place) => match syntax_mistake(&text[..place], &text[place..]) {
            Some(slip) => {
                Some(WrongContent::new(format!("has {slip} in line {}", line(place)), text))
            }
            // It can be a prompt, such as `[root@node ~]# `.
            None if !text[..place].contains(['"', '\n']) => text_above(text),
            None => None,
        },
    }
}

/// The character that ends a line, which is CR in some files.
fn line_end(text: &str) -> char {
    if text.contains('\n') { '\n' } else { '\r' }
}

/// Describes the text after a document.
fn text_after(rest: &str, line: usize) -> String {
    match rest.starts_with(['{', '[']) {
        true if line == 2 => "is JSON Lines, with a document on each line".to_owned(),
        true => format!("has two JSON documents, the second from line {line} on"),
        false => format!("has text after its JSON, from line {line} on: {}", shortened(rest)),
    }
}

/// Describes the text before a document that begins in the first line, such as `Password: `.
fn text_before(text: &str) -> Option<WrongContent> {
    let line = first_line(text);
    let place = text.find(line)? + line.find(['{', '['])?;
    let is_json = matches!(JsonState::new(&text[place..]), JsonState::Complete);
    let what = "has other text before its JSON, in the same line";
    is_json.then(|| WrongContent::new(what, text).advice("remove what is not JSON"))
}

/// Describes the text above a document, if one begins on its own line.
fn text_above(text: &str) -> Option<WrongContent> {
    let mut place = 0;
    for (above, line) in text.split_inclusive(line_end(text)).enumerate().take(ABOVE) {
        let is_start = above > 0 && line.trim_start().starts_with(['{', '[']);
        if is_start && !matches!(JsonState::new(&text[place..]), JsonState::Broken(_)) {
            let what =
                format!("has {} above its JSON, which begins in line {}", heading(text), above + 1);
            return Some(WrongContent::new(what, text).advice("remove what is not JSON"));
        }
        place += line.len();
    }
    None
}

/// The text of the first condition that is met.
fn first_met(cases: &[(bool, &'static str)]) -> Option<&'static str> {
    cases.iter().find(|(is_met, _)| *is_met).map(|(_, text)| *text)
}

/// Describes the first line above a document.
fn heading(text: &str) -> &'static str {
    let line = first_line(text);
    let starts = |starts: &[&str]| starts.iter().any(|start| line.starts_with(start));
    let is_prompt = |end: &str| {
        line.split_once(end).is_some_and(|(host, _)| host.is_empty() || host.contains(['@', '~']))
    };
    first_met(&[
        (starts(&["```", "~~~"]), "a code fence"),
        (starts(&["HTTP/"]), "HTTP headers"),
        (starts(&["% Total"]), "the progress of curl"),
        (starts(&["//", "/*", "#"]), "a comment"),
        (["$ ", "# ", "% ", "> "].into_iter().any(is_prompt), "a shell prompt"),
        (starts(&["PS "]), "a shell prompt"),
        (line.to_lowercase().contains("warn"), "a warning"),
    ])
    .unwrap_or("other text")
}

/// Describes a text that doesn't begin like an object or an array.
fn describe(text: &str) -> &'static str {
    let lines = text.split(['\n', '\r']).filter(|line| !line.trim().is_empty());
    let lines: Vec<_> = lines.take(LINES).collect();
    let first = lines.first().copied().unwrap_or_default().trim_start();
    let are_addresses = lines.iter().all(|line| line.split_whitespace().any(is_address));
    let is_value = serde_json::from_str::<IgnoredAny>(text).is_ok();
    first_met(&[
        (first.starts_with("+--") || first.starts_with('|'), "is a table, not JSON"),
        (first.starts_with('<'), "is HTML or XML, not JSON"),
        (is_message(&lines), MESSAGE),
        (is_yaml(first, &lines), "is YAML, not JSON"),
        (text.trim_end().ends_with(['}', ']']), "lacks the start of its JSON"),
        (is_csv(first, &lines), "is CSV, not JSON"),
        (are_addresses, "is a list of plain values, not JSON"),
        (is_value, "is neither an object nor an array"),
    ])
    .unwrap_or("is not JSON")
}

/// Whether a text is the error of the command that should have written JSON.
fn is_message(lines: &[&str]) -> bool {
    let [line] = lines else { return lines[0].starts_with("Traceback") };
    let line = line.to_lowercase();
    FAILURES.iter().any(|word| line.contains(word))
}

/// Whether each line is an item or a key. A single line needs a simple value, since it can also be
/// a message, such as `curl: (7) Failed`.
fn is_yaml(first: &str, lines: &[&str]) -> bool {
    let is_key = |text: &str| {
        text.chars().all(|letter| letter.is_alphanumeric() || " _-'\"".contains(letter))
    };
    let value = |line: &str| {
        let (key, value) = line.split_once(':')?;
        let is_value = value.is_empty() || value.starts_with(' ');
        (is_key(key) && is_value).then(|| value.trim().to_owned())
    };
    let is_single = |line: &str| {
        value(line).is_some_and(|value| value.starts_with(['[', '{']) || !value.contains(' '))
    };
    first.starts_with("---")
        || first.starts_with("- ")
        || match lines {
            [line] => is_single(line),
            lines => {
                lines.iter().all(|line| line.trim().starts_with("- ") || value(line).is_some())
            }
        }
}

/// Whether all lines have the same number of separators, or the first one has names in quotes.
fn is_csv(first: &str, lines: &[&str]) -> bool {
    let are_columns = |separator: char| {
        let count = |line: &str| line.matches(separator).count();
        count(first) > 0 && lines.len() > 1 && lines.iter().all(|line| count(line) == count(first))
    };
    [',', ';', '\t'].into_iter().any(are_columns)
        || ["\",\"", "\";\""]
            .iter()
            .any(|between| first.starts_with('"') && first.contains(between))
}

/// Whether a word is a host and a port, like `10.0.0.1:6111`.
fn is_address(word: &str) -> bool {
    word.rsplit_once(':')
        .is_some_and(|(host, port)| !host.contains('/') && port.parse::<u16>().is_ok())
}

/// Describes a common syntax error. `before` is the valid start of the document, and `rest` begins
/// with the error.
fn syntax_mistake(before: &str, rest: &str) -> Option<&'static str> {
    let starts = |starts: &[&str]| starts.iter().any(|start| rest.starts_with(start));
    let quotes = ["\u{201C}", "\u{201D}", "\u{201E}", "\u{2018}", "\u{2019}", "\u{AB}"];
    let is_after_comma = before.trim_end().ends_with(',');
    first_met(&[
        (starts(&["//", "/*", "#"]), "a comment"),
        (starts(&["'", "None", "True", "False"]), "a Python value"),
        (starts(&quotes), "typographic quotes"),
        (starts(&["...", "…"]), "an omission (...)"),
        (starts(&["\u{A0}", "\u{FEFF}", "\u{200B}"]), "a special space, as in web pages,"),
        (starts(&["]", "}"]) && is_after_comma, "a comma after the last value"),
    ])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::depth;

    fn found(text: &str) -> String {
        recognize(text).map(|mistake| mistake.what).unwrap_or_default()
    }

    #[test]
    fn what_is_not_json_is_named() {
        for (text, wanted) in [
            (" \n", "is empty"),
            ("+------+\n| Type |\n", "is a table"),
            ("- Addr: a:1\n  Service Id: n/a\n", "is YAML"),
            ("'0000':\n- a:1\n", "is YAML"),
            ("digits: 2", "is YAML"),
            ("\"Type\",\"Slots\"\n\"meta1\",\"a,b\"\n", "is CSV"),
            ("Addr;Score\r\na:1;9\r\n", "is CSV"),
            ("meta1 10.0.0.1:6111 n/a True 55\nmeta1 10.0.0.2:6111 n/a True 9\n", "plain values"),
            ("<html>\n<body>", "is HTML"),
            ("\0\0\0\0", "is binary"),
            ("curl: (7) Failed to connect to 10.0.0.1 port 6000", MESSAGE),
            ("Could not connect to proxy: [Errno 111] Connection refused\n", MESSAGE),
            ("\"10.0.0.1:6111\"],\"0050\":[\"10.0.0.1:6111\",\"b:1\"]}", "lacks the start"),
            ("null\n", "neither an object nor an array"),
        ] {
            assert!(found(text).contains(wanted), "{text}: {}", found(text));
        }
    }

    #[test]
    fn what_stands_around_a_document_is_named() {
        for (text, wanted) in [
            ("$ curl -s http://127.0.0.1:6000/\n{}", "a shell prompt above its JSON"),
            ("[root@node ~]# cat m.json\n{\n}\n[root@node ~]#", "a shell prompt above"),
            ("http.py:9: InsecureRequestWarning: no\n[\n{}]", "a warning above"),
            ("# cluster list of 12 May\r[]", "a comment above"),
            ("Password: [\n{}\n]\n", "other text before its JSON, in the same line"),
            ("  % Total    % Received % Xferd\n{}", "the progress of curl above"),
            ("```json\n{}\n```\n", "a code fence above"),
            ("HTTP/1.1 200 OK\r\nServer: x\r\n\r\n{}", "HTTP headers above"),
            ("{}\n{}\n{}", "is JSON Lines"),
            ("{}\r{}", "is JSON Lines"),
            ("{\n}\n{\n}", "has two JSON documents, the second from line 3 on"),
            ("{}\nroot@node:~$ ", "has text after its JSON, from line 2 on: root@node:~$"),
            ("{\n\"0000\": [\"a", "is truncated: it ends within its JSON, in line 2"),
        ] {
            assert!(found(text).contains(wanted), "{text}: {}", found(text));
        }
    }

    #[test]
    fn what_json_does_not_have_is_named_with_its_line() {
        for (text, wanted) in [
            ("{\n// all\n\"0000\": []}", "has a comment in line 2"),
            ("{'0000': ['a:1']}", "has a Python value in line 1"),
            ("[\n{\"Up\": True}]", "has a Python value in line 2"),
            ("{\u{201C}0000\u{201D}: []}", "has typographic quotes in line 1"),
            ("{\"0000\": [],\n}", "has a comma after the last value in line 2"),
            ("{\"0000\": [],\n...", "has an omission (...) in line 2"),
        ] {
            assert_eq!(found(text), wanted, "{text}");
        }
    }

    #[rustfmt::skip]
    const PARTS: [&str; 18] = [
        "{", "}", "[", "]", ":", ",", "\"a\"", "\"é\u{85}", "\\", "é", "\u{201C}", "1e", "nul",
        "\n", "\r", " ", "\0", "# ",
    ];

    proptest! {
        #![proptest_config(depth::config(20_000))]

        #[test]
        fn no_object_and_no_array_is_taken_for_anything_else(
            parts in prop::collection::vec(prop::sample::select(&PARTS), 0..12),
        ) {
            let text = parts.concat();
            let found = recognize(&text);
            let is_json = serde_json::from_str::<IgnoredAny>(&text).is_ok();
            if is_json && text.trim_start().starts_with(['{', '[']) {
                prop_assert!(found.is_none(), "{found:?}");
            }
        }
    }

    #[test]
    fn json_and_its_smaller_errors_are_left_to_its_reader() {
        for text in ["{}", " []\n", "[{\"a\": 1} {\"b\": 2}]", "[{\"a\" 1},\n{\"b\": 2}]"] {
            assert_eq!(found(text), "", "{text}");
        }
    }
}
