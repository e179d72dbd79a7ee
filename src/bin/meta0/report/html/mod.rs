//! Shows a [`Report`] as a web page, or as one picture.
//!
//! A page is one file. It needs no network, and works without scripts. Templates escape all texts
//! with [`Plain`], and the script of a page contains no data.
//!
//! Colours go from blue over grey to orange, which colour-blind people can tell apart. Pictures are
//! drawn in whole pixels and never scaled, so that they stay readable on phones.

mod charts;
mod label;
mod layout;
mod picture;

use std::fmt;
use std::io::{self, Write};

use anstream::adapter::strip_str;
use askama::Template;
use askama::filters::{Escaper, Html};

pub(crate) use self::charts::{Chart, Flow, Miniature, Moved, Waves};
use self::label::Font;
use self::layout::PANEL;
use self::picture::Shape;
pub(crate) use self::picture::{LossEffects, Picture};
use crate::args::PageArgs;
use crate::report::table::{AlignedCell, Table};
use crate::report::{Medium, Report, Section};
use crate::system::terminal::BAD;
use crate::text::words::escaped;

#[derive(Debug, Template)]
#[template(path = "page.html")]
pub(crate) struct Page<'a> {
    report: &'a Report<'a>,
    args: &'a PageArgs,
    /// The first lines of the report.
    head: Vec<String>,
    /// The title that the user gave, or the purpose of the plan.
    title: Option<String>,
    cluster: Vec<Section>,
}

impl<'a> Page<'a> {
    /// `cluster` has the sections for the views of the cluster.
    pub(crate) fn new(report: &'a Report<'a>, cluster: Vec<Section>, args: &'a PageArgs) -> Self {
        let styled_head = report.page_head.as_ref().unwrap_or(&report.head);
        let plain_head = strip_str(&report.with_objection(styled_head)).to_string();
        let lines = plain_head.lines().map(str::trim);
        let head = lines.filter(|line| !line.is_empty()).map(str::to_owned).collect();
        let title =
            args.page_title.clone().or_else(|| report.title.clone()).or_else(|| report.purpose());
        Self { report, args, head, title, cluster }
    }

    /// The titles and texts of the findings with their hints, and of the facts.
    fn facts(&self) -> Vec<(String, String)> {
        let mut facts = Vec::new();
        for note in self.report.findings() {
            let is_in_head = self.head.iter().any(|line| line.contains(&note.sentence()));
            if !is_in_head || !note.hints.is_empty() {
                facts.push((note.severity.label().to_owned(), note.sentence()));
            }
            for hint in &note.hints {
                facts.push(("  hint".to_owned(), hint.text.clone()));
                facts.extend(hint.caveats().map(|caveat| (String::new(), caveat.clone())));
            }
        }
        for fact in self.report.facts_for(Medium::Page) {
            facts.push((fact.title().to_owned(), strip_str(&fact.text).to_string()));
        }
        facts
    }

    /// The sections of the report that have a title, and then those of the cluster.
    fn sections(&self) -> impl Iterator<Item = &Section> {
        let titled = self.report.sections.iter().filter(|section| section.title.is_some());
        titled.chain(&self.cluster)
    }

    /// The title of this page, or one for the command.
    fn title(&self) -> &str {
        self.title.as_deref().unwrap_or(match self.report.command {
            "bootstrap" => "New mapping",
            "check" => "State of the databases",
            "compare" => "Comparison of rules",
            "decommission" => "Plan to empty services",
            "lose" => "Effects of a loss",
            "outlive" => "Ways to survive a loss",
            "rebalance" => "Plan to repair and balance the databases",
            "replace" => "Plan to replace services",
            _ => "Scenario",
        })
    }

    /// The first line of the report, without the word of its verdict.
    fn answer(&self) -> &str {
        self.head.first().map_or_default(|line| line.trim_prefix(self.report.verdict().word))
    }

    /// The namespace and the date, if they are given.
    fn subtitle(&self) -> String {
        let mut parts = Vec::new();
        if let Some(name) = &self.args.page_namespace {
            parts.push(format!("Namespace {name}"));
        }
        if let Some(date) = &self.args.page_date {
            parts.push(date.clone());
        }
        parts.join(" · ")
    }

    /// The CSS class of the verdict.
    fn tone(&self) -> &'static str {
        let verdict = self.report.verdict();
        if verdict.style == BAD {
            "bad"
        } else if verdict.is_plain_ok() {
            "good"
        } else {
            ""
        }
    }

    pub(crate) fn write_html(&self, mut out: &mut dyn Write) -> io::Result<()> {
        self.write_into(&mut out)
    }

    pub(crate) fn write_svg(&self, mut out: &mut dyn Write) -> io::Result<()> {
        SvgFile::new(self).write_into(&mut out)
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

/// A table with more rows than this is hidden until the reader opens it.
const MAX_OPEN_ROWS: usize = 24;

/// The titles of columns that phones don't show. The pictures of the cluster have the same
/// information.
const MINOR_TITLES: [&str; 2] = ["location", "replicas outside bands"];

/// A table with a caption.
#[derive(Debug, Template)]
#[template(path = "table.html")]
struct HtmlTable {
    caption: String,
    is_long: bool,
    /// The class and the text of each cell.
    head: Vec<(&'static str, String)>,
    body: Vec<Vec<(&'static str, String)>>,
}

impl HtmlTable {
    fn new(caption: &str, table: &Table) -> Self {
        let mut rows: Vec<Vec<_>> =
            table.visible_rows().map(|row| row.into_iter().map(class_and_text).collect()).collect();

        let titles = rows.first().map_or_default(Vec::as_slice);
        let minor_column =
            titles.iter().position(|(_, title)| MINOR_TITLES.contains(&title.as_str()));
        if let Some(column) = minor_column {
            for row in &mut rows {
                let (class, _) = &mut row[column];
                *class = "minor";
            }
        }

        let mut rows = rows.into_iter();
        let head = rows.next().unwrap_or_default();
        let body: Vec<_> = rows.collect();
        Self { caption: caption.into(), is_long: body.len() > MAX_OPEN_ROWS, head, body }
    }
}

fn class_and_text(AlignedCell { cell, is_right }: AlignedCell<'_>) -> (&'static str, String) {
    let class = match (is_right, cell.is_bad()) {
        (true, true) => "number bad",
        (true, false) => "number",
        (false, true) => "bad",
        (false, false) => "",
    };
    (class, cell.text().to_owned())
}

/// The height of a line of text or of the legend.
const LINE_HEIGHT: u32 = 18;

/// The space around panels.
const GAP: u32 = 12;

/// The maximum number of panels in a row.
const MAX_COLUMNS: usize = 4;

/// The file of `--svg`: the verdict and the pictures of a page, for a wiki or a ticket.
#[derive(Debug, Template)]
#[template(path = "picture.svg")]
struct SvgFile<'a> {
    width: u32,
    /// The height so far. Each new part is added at the bottom.
    height: u32,
    title: String,
    lines: Vec<Line>,
    /// The position of each panel, and the panel.
    panels: Vec<(u32, u32, &'a Shape)>,
    /// The position of each colour, its class and its meaning.
    legend: Vec<(u32, u32, &'static str, &'static str)>,
}

#[derive(Debug)]
struct Line {
    class: &'static str,
    y: u32,
    text: String,
}

impl<'a> SvgFile<'a> {
    fn new(page: &'a Page<'_>) -> Self {
        let pictures = || page.sections().flat_map(|section| &section.pictures);
        let max_panels = pictures().map(|picture| picture.panels.len()).max().unwrap_or_default();
        let columns = max_panels.clamp(1, MAX_COLUMNS);
        let panels = pictures().flat_map(|picture| &picture.panels);
        let widest = panels.map(|panel| panel.width).max().unwrap_or(PANEL);

        let summary = page.head.first().map_or_default(String::as_str);
        let mut file = Self {
            width: (u32::try_from(columns).unwrap_or(1) * (widest + GAP)).max(PANEL + GAP) + GAP,
            height: GAP,
            lines: Vec::new(),
            panels: Vec::new(),
            legend: Vec::new(),
            title: format!("{}. {summary}", page.title()),
        };

        file.add_text(Font::Heading, page.title());
        for line in &page.head {
            file.add_text(Font::Plain, line);
        }
        file.add_legend(pictures());
        for Picture { caption, panels } in pictures() {
            file.height += GAP;
            file.add_text(Font::Heading, caption);
            for row in panels.chunks(columns) {
                file.add_panels(row);
            }
        }
        file
    }

    /// The style of the page's pictures with plain colours, since only browsers know CSS variables.
    fn style() -> String {
        let mut style = include_str!("templates/picture.css").to_owned();
        // The light colours come first, and leave no variable for the dark ones.
        for declaration in include_str!("templates/palette.css").split(';') {
            if let Some((name, colour)) = declaration.trim().split_once(": ") {
                style = style.replace(&format!("var({name})"), colour);
            }
        }
        style
    }

    fn add_text(&mut self, font: Font, text: &str) {
        for text in font.wrapped(text, self.width - GAP) {
            self.height += LINE_HEIGHT;
            self.lines.push(Line { class: font.class(), y: self.height - 4, text });
        }
    }

    fn add_legend(&mut self, pictures: impl Iterator<Item = &'a Picture>) {
        let mut x = GAP;
        let mut y = self.height + 8;
        for (class, words) in picture::legend(pictures) {
            let width = 32 + Font::Plain.width(words);
            if x + width > self.width {
                x = GAP;
                y += LINE_HEIGHT;
            }
            self.legend.push((x, y, class, words));
            x += width;
        }
        self.height = y + LINE_HEIGHT;
    }

    fn add_panels(&mut self, row: &'a [Shape]) {
        let mut x = GAP;
        for panel in row {
            self.panels.push((x, self.height, panel));
            x += panel.width + GAP;
        }
        self.height += row.iter().map(|panel| panel.height).max().unwrap_or_default() + GAP;
    }
}
