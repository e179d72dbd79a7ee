//! The SVG file of `--svg`: the clusters of a page with the verdict, for a wiki or a ticket.

use std::io::{self, Write};

use askama::Template;

use crate::page::cluster::{LEGEND, Shape};
use crate::page::layout::PANEL;
use crate::page::{Page, State};

/// The space around panels.
const GAP: u32 = 12;

/// The maximum number of panels in a row.
const COLUMNS: usize = 4;

/// The number of characters of a line, for each panel of a row.
const CHARACTERS: usize = 50;

#[derive(Debug, Template)]
#[template(path = "picture.svg")]
struct Picture<'a> {
    width: u32,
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

impl Page {
    pub(crate) fn write_svg(&self, mut out: &mut dyn Write) -> io::Result<()> {
        Picture::new(self).write_into(&mut out)
    }
}

impl<'a> Picture<'a> {
    fn new(page: &'a Page) -> Self {
        let states = || page.sections.iter().flat_map(|section| &section.states);
        let most = states().map(|state| state.panels.len()).max().unwrap_or_default();
        let columns = most.clamp(1, COLUMNS);
        let panels = states().flat_map(|state| &state.panels);
        let widest = panels.map(|panel| panel.width).max().unwrap_or(PANEL);
        let title = format!("{} {}", page.verdict.word, page.head.join("; "));
        let mut picture = Self {
            width: u32::try_from(columns).unwrap_or(1) * (widest + GAP) + GAP,
            height: GAP,
            lines: Vec::new(),
            panels: Vec::new(),
            legend: Vec::new(),
            title: title.clone(),
        };
        for line in textwrap::wrap(&title, columns * CHARACTERS) {
            picture.add_line("", &line);
        }
        picture.add_legend();
        for State { caption, panels } in states() {
            picture.height += GAP;
            picture.add_line("name", caption);
            for row in panels.chunks(columns) {
                picture.add_panels(row);
            }
        }
        picture
    }

    fn add_line(&mut self, class: &'static str, text: &str) {
        self.height += 18;
        self.lines.push(Line { class, y: self.height - 4, text: text.to_owned() });
    }

    fn add_legend(&mut self) {
        let (mut x, mut y) = (GAP, self.height + 8);
        for (class, words) in LEGEND {
            // Most characters are at most 7 pixels wide.
            let width = 32 + 7 * u32::try_from(words.len()).unwrap_or_default();
            if x + width > self.width {
                (x, y) = (GAP, y + 18);
            }
            self.legend.push((x, y, class, words));
            x += width;
        }
        self.height = y + 18;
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
