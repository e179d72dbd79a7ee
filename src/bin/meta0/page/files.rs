//! The files of a page: the page itself, and its picture of the cluster.

use serde::Serialize;

use crate::args::PageArgs;
use crate::failure::Failure;
use crate::output::Staged;
use crate::page::Page;
use crate::report::{Answer, Format, Verdict};

impl PageArgs {
    /// Adds the files that are asked for.
    pub(crate) fn stage<'a>(
        &'a self,
        files: &mut Staged<'a>,
        page: impl FnOnce() -> Page,
    ) -> Result<(), Failure> {
        if self.outputs().iter().all(|(_, output)| output.is_none()) {
            return Ok(());
        }
        let mut page = page();
        page.title.clone_from(&self.page_title);
        page.date.clone_from(&self.page_date);
        page.namespace.clone_from(&self.page_namespace);
        files.add("page", self.html.as_ref(), |out| page.write_html(out))?;
        files.add("picture", self.svg.as_ref(), |out| page.write_svg(out))
    }

    /// Prints a report and writes its page. A text ends with the names of the files.
    pub(crate) fn report<T: Serialize>(
        &self,
        answer: &Answer<'_, T>,
        format: Format,
        page: impl FnOnce() -> Page,
        text: impl FnOnce() -> String,
    ) -> Result<Verdict, Failure> {
        let mut files = Staged::default();
        self.stage(&mut files, || page().warnings(answer.warnings))?;
        let written = files.describe("");
        let written = if written.is_empty() { written } else { format!("\n{written}\n") };
        let verdict = answer.print(format, files.use_stdout(), || text() + &written)?;
        files.commit()?;
        Ok(verdict)
    }
}
