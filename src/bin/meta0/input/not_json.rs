//! Recognizes texts that are not JSON, or have other text around their JSON.

use meta0::parts::byte_offset;
use serde::de::IgnoredAny;
use serde_json::Deserializer;

/// The number of bytes that are read to recognize a file.
pub(super) const START: usize = 64 << 10;

/// The number of lines that are read to recognize a text.
const LINES: usize = 3;

/// The maximum number of lines above a document.
const ABOVE: usize = 50;

const MESSAGE: &str = "is an error message, not JSON";

const CSV: &str = "is CSV, not JSON";

const WRITER_FAILED: &str = "the command that wrote it may have failed";

/// Words that an error message has.
const FAILURES: [&str; 8] =
    ["error", "errno", "fail", "could not", "cannot", "refused", "denied", "no such"];

const TYPOGRAPHIC_QUOTES: [char; 6] =
    ['\u{201C}', '\u{201D}', '\u{201E}', '\u{2018}', '\u{2019}', '\u{AB}'];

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
            Some(Err(error)) => Self::Broken(error_place(text, &error)),
        }
    }
}

/// The byte at which the character of a syntax error begins.
fn error_place(text: &str, error: &serde_json::Error) -> usize {
    (0..=byte_offset(text, error)).rfind(|&byte| text.is_char_boundary(byte)).unwrap_or(0)
}

/// Describes a text that is not JSON. `None` if it is JSON, or if the parser's error says more.
pub(crate) fn recognize(text: &str) -> Option<WrongContent> {
    if text.trim_start().is_empty() {
        return Some(WrongContent::new("is empty", "").advice(WRITER_FAILED));
    }
    if text.starts_with('\0') {
        return Some(WrongContent::new("is binary, not text", ""));
    }
    if !text.trim_start().starts_with(['{', '[']) {
        let before_json = text_before(text).or_else(|| text_above(text));
        return Some(before_json.unwrap_or_else(|| other_format(text)));
    }

    match JsonState::new(text) {
        JsonState::Complete => None,
        JsonState::Truncated => {
            let line = line_number(text, text.len());
            let what = format!("is truncated: it ends within its JSON, in line {line}");
            Some(WrongContent::new(what, text).advice(WRITER_FAILED))
        }
        JsonState::Followed(place) => {
            let what = text_after(&text[place..], line_number(text, place));
            Some(WrongContent::new(what, text))
        }
        JsonState::Broken(place) => broken_json(text, place),
    }
}

/// Whether a text looks like CSV, whatever its columns are.
pub(super) fn is_separated(text: &str) -> bool {
    recognize(text).is_some_and(|content| content.what == CSV)
}

/// Describes a text that begins like JSON, and has a syntax error at the byte `place`.
fn broken_json(text: &str, place: usize) -> Option<WrongContent> {
    let (before, rest) = text.split_at(place);
    if let Some(mistake) = syntax_mistake(before, rest) {
        let what = format!("has {mistake} in line {}", line_number(text, place));
        return Some(WrongContent::new(what, text));
    }
    // A prompt can begin with a bracket too, as in `[root@node ~]# `.
    let may_be_prompt = !before.contains(['"', '\n']);
    if may_be_prompt { text_above(text) } else { None }
}

/// Describes a text in which no document was found.
fn other_format(text: &str) -> WrongContent {
    let content = WrongContent::new(describe(text), text);
    if content.what == MESSAGE { content.advice(WRITER_FAILED) } else { content }
}

/// The line of the byte `place`, from 1.
fn line_number(text: &str, place: usize) -> usize {
    text[..place].split(line_end(text)).count()
}

/// The character that ends a line, which is CR in some files.
fn line_end(text: &str) -> char {
    if text.contains('\n') { '\n' } else { '\r' }
}

/// Describes the text after a document.
fn text_after(rest: &str, line: usize) -> String {
    if !rest.starts_with(['{', '[']) {
        format!("has text after its JSON, from line {line} on: {}", shortened(rest))
    } else if line == 2 {
        "is JSON Lines, with a document on each line".to_owned()
    } else {
        format!("has two JSON documents, the second from line {line} on")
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
    for (index, line) in text.split_inclusive(line_end(text)).enumerate().take(ABOVE) {
        let is_start = index > 0 && line.trim_start().starts_with(['{', '[']);
        if is_start && !matches!(JsonState::new(&text[place..]), JsonState::Broken(_)) {
            let what =
                format!("has {} above its JSON, which begins in line {}", heading(text), index + 1);
            return Some(WrongContent::new(what, text).advice("remove what is not JSON"));
        }
        place += line.len();
    }
    None
}

fn starts_with_any(text: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| text.starts_with(start))
}

/// Describes the first line above a document.
fn heading(text: &str) -> &'static str {
    let line = first_line(text);
    if starts_with_any(line, &["```", "~~~"]) {
        "a code fence"
    } else if line.starts_with("HTTP/") {
        "HTTP headers"
    } else if line.starts_with("% Total") {
        "the progress of curl"
    } else if starts_with_any(line, &["//", "/*", "#"]) {
        "a comment"
    } else if has_prompt(line) {
        "a shell prompt"
    } else if line.to_lowercase().contains("warn") {
        "a warning"
    } else {
        "other text"
    }
}

/// Whether a line begins with the prompt of a Unix shell or of `PowerShell`.
fn has_prompt(line: &str) -> bool {
    let ends_prompt = |end: &str| {
        line.split_once(end).is_some_and(|(host, _)| host.is_empty() || host.contains(['@', '~']))
    };
    ["$ ", "# ", "% ", "> "].into_iter().any(ends_prompt) || line.starts_with("PS ")
}

/// Describes a text that doesn't begin like an object or an array.
fn describe(text: &str) -> &'static str {
    let lines = text.split(['\n', '\r']).filter(|line| !line.trim().is_empty());
    let lines: Vec<_> = lines.take(LINES).collect();
    let first = lines.first().copied().unwrap_or_default().trim_start();

    if first.starts_with("+--") || first.starts_with('|') {
        "is a table, not JSON"
    } else if first.starts_with('<') {
        "is HTML or XML, not JSON"
    } else if is_message(&lines) {
        MESSAGE
    } else if is_yaml(first, &lines) {
        "is YAML, not JSON"
    } else if text.trim_end().ends_with(['}', ']']) {
        "lacks the start of its JSON"
    } else if is_csv(first, &lines) {
        CSV
    } else if lines.iter().all(|line| line.split_whitespace().any(is_address)) {
        "is a list of plain values, not JSON"
    } else if serde_json::from_str::<IgnoredAny>(text).is_ok() {
        "is neither an object nor an array"
    } else {
        "is not JSON"
    }
}

/// Whether a text is the error of the command that should have written JSON.
fn is_message(lines: &[&str]) -> bool {
    let [line] = lines else { return lines[0].starts_with("Traceback") };
    let line = line.to_lowercase();
    FAILURES.iter().any(|word| line.contains(word))
}

/// Whether each line is an item or a key.
fn is_yaml(first: &str, lines: &[&str]) -> bool {
    if starts_with_any(first, &["---", "- "]) {
        return true;
    }
    // A single line needs a simple value, since it can be a message, such as `curl: (7) Failed`.
    if let [line] = lines {
        let Some(value) = yaml_value(line) else { return false };
        return value.starts_with(['[', '{']) || !value.contains(' ');
    }
    lines.iter().all(|line| line.trim().starts_with("- ") || yaml_value(line).is_some())
}

/// The value of a line of the form `key: value`. It can be empty.
fn yaml_value(line: &str) -> Option<&str> {
    let (key, value) = line.split_once(':')?;
    let is_key = key.chars().all(|letter| letter.is_alphanumeric() || " _-'\"".contains(letter));
    let is_value = value.is_empty() || value.starts_with(' ');
    (is_key && is_value).then(|| value.trim())
}

/// Whether all lines have the same number of separators, or the first one has names in quotes.
fn is_csv(first: &str, lines: &[&str]) -> bool {
    let are_columns = |separator: char| {
        let count = |line: &str| line.matches(separator).count();
        count(first) > 0 && lines.len() > 1 && lines.iter().all(|line| count(line) == count(first))
    };
    let has_quoted_names =
        first.starts_with('"') && (first.contains(r#"",""#) || first.contains(r#"";""#));
    [',', ';', '\t'].into_iter().any(are_columns) || has_quoted_names
}

/// Whether a word is a host and a port, like `10.0.0.1:6111`.
fn is_address(word: &str) -> bool {
    word.rsplit_once(':')
        .is_some_and(|(host, port)| !host.contains('/') && port.parse::<u16>().is_ok())
}

/// Describes a common syntax error. `before` is the valid start of the document, and `rest` begins
/// with the error.
fn syntax_mistake(before: &str, rest: &str) -> Option<&'static str> {
    if starts_with_any(rest, &["//", "/*", "#"]) {
        Some("a comment")
    } else if starts_with_any(rest, &["'", "None", "True", "False"]) {
        Some("a Python value")
    } else if rest.starts_with(TYPOGRAPHIC_QUOTES) {
        Some("typographic quotes")
    } else if starts_with_any(rest, &["...", "…"]) {
        Some("an omission (...)")
    } else if rest.starts_with(['\u{A0}', '\u{FEFF}', '\u{200B}']) {
        Some("a special space, as in web pages,")
    } else if rest.starts_with([']', '}']) && before.trim_end().ends_with(',') {
        Some("a comma after the last value")
    } else {
        None
    }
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
