//! Reports as web pages with pictures.
//!
//! A page is one file. It needs no network, and works without scripts. It shows the same values as
//! the text and the JSON. Templates escape all texts with [`Plain`], and the script of a page
//! contains no data.

mod charts;
mod cluster;
mod files;
mod layout;
mod of_report;
mod picture;

use std::fmt;
use std::io::{self, Write};

use anstream::adapter::strip_str;
use askama::Template;
use askama::filters::{Escaper, Html};
use meta0::CheckReport;

pub(crate) use self::charts::{Chart, Miniature};
pub(crate) use self::cluster::LossEffects;
use self::cluster::Shape;
pub(crate) use self::of_report::loads;
use crate::notes::Note;
use crate::report::{Cell, Fact, RULES_FILE, Risk, Table, Verdict};
use crate::terminal::BAD;
use crate::words::escaped;

#[derive(Debug, Template)]
#[template(path = "page.html")]
pub(crate) struct Page {
    command: &'static str,
    pub(crate) title: Option<String>,
    pub(crate) date: Option<String>,
    pub(crate) namespace: Option<String>,
    /// The risks that the page begins with, each after the words that say when it holds.
    pub(crate) risks: Vec<(&'static str, Risk)>,
    verdict: Verdict,
    /// The first lines of the report, without the verdict.
    pub(crate) head: Vec<String>,
    /// The facts of the report, as titles and texts.
    facts: Vec<(String, String)>,
    pub(crate) sections: Vec<Section>,
}

/// A picture of the cluster before or after a change.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) caption: &'static str,
    pub(crate) panels: Vec<Shape>,
}

impl State {
    pub(crate) fn new(caption: &'static str, state: &CheckReport, harms: &LossEffects) -> Self {
        Self { caption, panels: Shape::all(state, harms) }
    }
}

/// A part of a page with a heading.
#[derive(Debug, Default)]
pub(crate) struct Section {
    pub(crate) title: &'static str,
    /// A few sentences that explain the content.
    pub(crate) words: &'static str,
    pub(crate) states: Vec<State>,
    pub(crate) figures: Vec<Figure>,
    pub(crate) tables: Vec<Rows>,
    /// Whether two sections fit beside each other.
    pub(crate) is_narrow: bool,
}

/// A picture with a caption, which can be empty.
#[derive(Debug)]
pub(crate) struct Figure {
    caption: String,
    /// The picture as SVG.
    drawing: String,
}

impl Figure {
    pub(crate) fn new(caption: impl Into<String>, drawing: &impl Template) -> Self {
        Self { caption: caption.into(), drawing: drawing.to_string() }
    }
}

/// Escapes markup and control characters.
#[derive(Debug, Clone, Copy)]
struct Plain;

impl Escaper for Plain {
    fn write_escaped_str<W: fmt::Write>(&self, to: W, text: &str) -> fmt::Result {
        Html.write_escaped_str(to, &escaped(text))
    }
}

impl Page {
    /// A page without sections. `head` are the first lines of the report.
    pub(crate) fn new(command: &'static str, verdict: Verdict, head: &str) -> Self {
        let head = strip_str(head).to_string();
        let head = head.strip_prefix(verdict.word).unwrap_or(&head).trim_start_matches([':', ' ']);
        let head = head.lines().map(str::trim).filter(|line| !line.is_empty());
        Self {
            command,
            title: None,
            date: None,
            namespace: None,
            risks: Vec::new(),
            verdict,
            head: head.map(str::to_owned).collect(),
            facts: Vec::new(),
            sections: Vec::new(),
        }
    }

    /// Begins the facts with what looks like a mistake in the input.
    pub(crate) fn warnings(mut self, warnings: &[Note]) -> Self {
        // Readers of a page can't run commands, so hints are left out.
        self.facts.splice(..0, warnings.iter().map(|note| ("note".to_owned(), note.text.clone())));
        self
    }

    pub(crate) fn add_facts(&mut self, facts: Vec<Fact>) {
        // Readers of a page can't open the rules file.
        let facts = facts.into_iter().filter(|fact| fact.title != RULES_FILE);
        let plain = facts.map(|fact| (fact.title, strip_str(&fact.text).to_string()));
        self.facts.extend(plain);
    }

    /// Adds the section with pictures of the cluster.
    pub(crate) fn add_states(&mut self, states: Vec<State>) {
        self.sections.push(Section {
            title: "The cluster",
            words: "Each of the smallest blocks is a service. Its colour compares the number of its \
                    bases with its band, the range of fair loads. Numbers are replicas: +2 means 2 \
                    too many, -2 means 2 too few.",
            states,
            ..Section::default()
        });
    }

    /// The title that the user gave, or one for the command.
    pub(crate) fn title(&self) -> &str {
        self.title.as_deref().unwrap_or(match self.command {
            "bootstrap" => "New mapping",
            "check" => "State of the databases",
            "compare" => "Comparison of rules",
            "decommission" => "Plan to empty services",
            "grow" => "Growth of the cluster",
            "lose" => "Effects of a loss",
            "outlive" => "Ways to survive a loss",
            "rebalance" => "Plan to repair and balance the databases",
            "replace" => "Plan to replace services",
            _ => "Scenario",
        })
    }

    /// The namespace and the date, if they are given.
    fn subtitle(&self) -> String {
        let namespace = self.namespace.iter().map(|name| format!("Namespace {name}"));
        namespace.chain(self.date.clone()).collect::<Vec<_>>().join(" · ")
    }

    /// The CSS class of the verdict.
    fn tone(&self) -> &'static str {
        match self.verdict {
            Verdict { style: BAD, .. } => "bad",
            Verdict::OK => "good",
            _ => "",
        }
    }

    pub(crate) fn write_html(&self, mut out: &mut dyn Write) -> io::Result<()> {
        self.write_into(&mut out)
    }
}

/// A table with more rows than this is hidden until the reader opens it.
const LONG: usize = 24;

/// The titles of columns that phones don't show. The pictures of the cluster have the same
/// information.
const MINOR: [&str; 2] = ["location", "replicas outside bands"];

/// A table with a caption.
#[derive(Debug, Template)]
#[template(path = "table.html")]
pub(crate) struct Rows {
    caption: String,
    is_long: bool,
    /// The class and the text of each cell.
    head: Vec<(&'static str, String)>,
    body: Vec<Vec<(&'static str, String)>>,
}

impl Rows {
    pub(crate) fn new(caption: impl Into<String>, table: &Table) -> Self {
        let field = |(cell, is_right): (&Cell, bool)| {
            let class = match (is_right, cell.is_bad()) {
                (true, true) => "number bad",
                (true, false) => "number",
                (false, true) => "bad",
                (false, false) => "",
            };
            (class, cell.text().to_owned())
        };
        let mut rows: Vec<Vec<_>> =
            table.visible_rows().map(|row| row.into_iter().map(field).collect()).collect();
        let titles = rows.first().map(Vec::as_slice).unwrap_or_default();
        if let Some(place) = titles.iter().position(|(_, text)| MINOR.contains(&text.as_str())) {
            for row in &mut rows {
                row[place].0 = "minor";
            }
        }
        let body = rows.split_off(rows.len().min(1));
        let head = rows.pop().unwrap_or_default();
        Self { caption: caption.into(), is_long: body.len() > LONG, head, body }
    }
}
