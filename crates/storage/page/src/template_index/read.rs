//! The decoded template index of a block.
//!
//! A search goes through three tables:
//!
//! - `literal_at` maps a position in `text`, which has all literals, to the literal there.
//! - `for_each_template` lists the templates that contain a literal.
//! - `for_each_posting` lists the *cells* that have rows of a template. A cell is one time interval of one
//!   run of one page.
//!
//! The lists of templates and postings stay encoded until they are visited. Each table entry stores only
//! where its data ends, so the data starts at the end of the previous entry (see `before`).

use super::TERMINATOR;
use crate::counts::{LEVELS_MAX, MINUTE_NS, NAMES_MAX, WIDTHS, take_texts};
use base::{Error, Result};
use bytes::Bytes;
use model::varint;
use std::ops::Range;

/// The templates of the lines of a block, and the rows of each by page, run and time cell.
#[derive(Debug)]
pub struct TemplateIndex {
    /// The metadata names of the indexed pages, ascending. The list may include additional names.
    pub(super) names: Vec<String>,
    pub(super) levels: Vec<String>,
    /// All pages of the block; `None` for those that the index leaves out.
    pub(super) pages: Vec<Option<PageCells>>,
    /// The number of each cell's time interval, in the order of pages, runs and time. The *position* of a
    /// cell is its index here.
    pub(super) cells: Vec<i64>,
    templates: Vec<Template>,
    posting_cells: Bytes,
    posting_rows: Bytes,
    /// Texts of the literals, each with a terminator.
    pub(super) text: Bytes,
    literals: Vec<Literal>,
    /// Ranges of the templates that have each literal.
    template_lists: Bytes,
    raw_bytes: usize,
}

/// The time cells of a page.
#[derive(Debug)]
pub(super) struct PageCells {
    pub width_ns: i64,
    /// For each run, the range of its cells in `TemplateIndex::cells`.
    pub runs: Vec<Range<usize>>,
}

/// The level of a template, and the ends of its postings.
#[derive(Clone, Copy, Debug, Default)]
struct Template {
    cells_end: u32,
    rows_end: u32,
    level: u8,
}

/// The first template that contains a literal, and the end offsets of the literal's text and template list.
#[derive(Clone, Copy, Debug, Default)]
struct Literal {
    first_template: u32,
    /// Position after the terminator.
    text_end: u32,
    list_end: u32,
}

fn corrupt(part: &str) -> Error {
    Error::corrupt(format!("template index: wrong {part}"))
}

impl TemplateIndex {
    /// Decodes the raw section. `run_counts` has the run count for each page in the block.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read(raw: &Bytes, run_counts: impl Iterator<Item = usize>) -> Result<Self> {
        let input = &mut raw.as_ref();
        let names = take_texts(input, NAMES_MAX)?;
        let levels = take_texts(input, LEVELS_MAX)?;
        if !names.is_sorted_by(|a, b| a < b) {
            return Err(corrupt("names"));
        }
        let mut cells = Vec::new();
        // A single zero byte stands for a page that the index leaves out.
        let pages = run_counts.map(|runs| match input.strip_prefix(&[0]) {
            Some(rest) => {
                *input = rest;
                Ok(None)
            }
            None => take_page(input, runs, &mut cells).map(Some).ok_or_else(|| corrupt("cells")),
        });
        let pages = pages.collect::<Result<_>>()?;
        let mut part = || varint::take_bytes(input).ok_or_else(|| corrupt("length"));
        let template_levels = part()?;
        let lengths = part()?;
        let posting_cells = part()?;
        let posting_rows = part()?;
        let heads = part()?;
        let template_lists = part()?;
        let templates = take_templates(template_levels, lengths).ok_or_else(|| corrupt("templates"))?;
        let literals = take_literals(heads, input).ok_or_else(|| corrupt("literals"))?;
        // The last template and the last literal must end exactly where their parts end.
        let template = before(&templates, templates.len());
        let literal = before(&literals, literals.len());
        let ends = [template.cells_end, template.rows_end, literal.list_end, literal.text_end];
        let parts = [posting_cells, posting_rows, template_lists, *input];
        if ends.map(|end| end as usize) != parts.map(<[u8]>::len)
            || template_levels.iter().any(|level| usize::from(*level) > levels.len())
        {
            return Err(corrupt("length"));
        }
        let [posting_cells, posting_rows, template_lists, text] = parts.map(|part| raw.slice_ref(part));
        let raw_bytes = raw.len();
        Ok(Self {
            names,
            levels,
            pages,
            cells,
            templates,
            posting_cells,
            posting_rows,
            text,
            literals,
            template_lists,
            raw_bytes,
        })
    }

    /// Memory in bytes, for caches.
    pub fn held_bytes(&self) -> u64 {
        let runs: usize = self.pages.iter().flatten().map(|page| size_of_val(page.runs.as_slice())).sum();
        let tables = size_of_val(self.cells.as_slice())
            + size_of_val(self.templates.as_slice())
            + size_of_val(self.literals.as_slice());
        (self.raw_bytes + size_of_val(self.pages.as_slice()) + runs + tables) as u64
    }

    pub(super) fn template_count(&self) -> usize {
        self.templates.len()
    }

    /// Returns the literal that contains offset `position` of `text`.
    pub(super) fn literal_at(&self, position: usize) -> usize {
        self.literals.partition_point(|literal| literal.text_end as usize <= position)
    }

    /// Positions of a literal in the text, without its terminator.
    pub(super) fn text_range(&self, literal: usize) -> Range<usize> {
        before(&self.literals, literal).text_end as usize..self.literals[literal].text_end as usize - 1
    }

    /// Calls `visit` with the templates that have `literal`, in ranges.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn for_each_template(
        &self,
        literal: usize,
        mut visit: impl FnMut(Range<usize>),
    ) -> Result<()> {
        let own = self.literals[literal];
        let mut list =
            &self.template_lists[before(&self.literals, literal).list_end as usize..own.list_end as usize];
        // The list has the length of the first range, and then the gap before and the length of each further
        // range.
        let mut start = own.first_template;
        while !list.is_empty() {
            let end = take_sum(&mut list, start).filter(|end| *end as usize <= self.templates.len());
            let end = end.ok_or_else(|| corrupt("literals"))?;
            visit(start as usize..end as usize);
            if !list.is_empty() {
                start = take_sum(&mut list, end).ok_or_else(|| corrupt("literals"))?;
            }
        }
        Ok(())
    }

    /// 0 for a template without a level, otherwise 1 + the position of its level.
    pub(super) fn level(&self, template: usize) -> usize {
        self.templates[template].level.into()
    }

    /// Length of the postings of `template`.
    pub(super) fn posting_bytes(&self, template: usize) -> u64 {
        let before = before(&self.templates, template);
        let own = self.templates[template];
        u64::from(own.cells_end - before.cells_end) + u64::from(own.rows_end - before.rows_end)
    }

    /// Calls `visit` with the position of each cell that has rows of `template`, and with the number of these rows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn for_each_posting(&self, template: usize, mut visit: impl FnMut(usize, u32)) -> Result<()> {
        let before = before(&self.templates, template);
        let own = self.templates[template];
        let mut gaps = &self.posting_cells[before.cells_end as usize..own.cells_end as usize];
        let mut counts = &self.posting_rows[before.rows_end as usize..own.rows_end as usize];
        let mut next_cell = 0u64;
        while !gaps.is_empty() {
            let cell = varint::take(&mut gaps).and_then(|gap| next_cell.checked_add(gap));
            let cell = cell.filter(|cell| *cell < self.cells.len() as u64);
            let rows =
                varint::take(&mut counts).filter(|rows| (1..=crate::PAGE_ROWS_MAX as u64).contains(rows));
            let (cell, rows) = cell.zip(rows).ok_or_else(|| corrupt("postings"))?;
            visit(cell as usize, rows as u32);
            next_cell = cell + 1;
        }
        Ok(())
    }
}

/// Reads the cells of a page with this number of `runs`, and appends their numbers to `cells`.
fn take_page(input: &mut &[u8], runs: usize, cells: &mut Vec<i64>) -> Option<PageCells> {
    let minutes = varint::take(input)?;
    let width_ns = MINUTE_NS * WIDTHS.iter().find(|width| width.unsigned_abs() == minutes)?;
    let mut last = 0i64;
    let mut take_run = || {
        let start = cells.len();
        for _ in 0..varint::take(input)? {
            last = last.checked_add(varint::unzigzag(varint::take(input)?))?;
            cells.push(last);
        }
        cells[start..].is_sorted_by(|a, b| a < b).then_some(start..cells.len())
    };
    Some(PageCells { width_ns, runs: (0..runs).map(|_| take_run()).collect::<Option<_>>()? })
}

/// The entry in front of position `at`, or zeros at the start.
fn before<T: Copy + Default>(entries: &[T], at: usize) -> T {
    at.checked_sub(1).map_or_else(T::default, |before| entries[before])
}

/// Reads a number, and adds it to `sum`.
fn take_sum(input: &mut &[u8], sum: u32) -> Option<u32> {
    sum.checked_add(varint::take(input)?.try_into().ok()?)
}

/// Builds the template table. `levels` has one byte per template. `lengths` has two varints per template: its
/// byte counts in `posting_cells` and `posting_rows`.
fn take_templates(levels: &[u8], mut lengths: &[u8]) -> Option<Vec<Template>> {
    let mut last = Template::default();
    let template = |level: &u8| {
        let cells_end = take_sum(&mut lengths, last.cells_end)?;
        let rows_end = take_sum(&mut lengths, last.rows_end)?;
        last = Template { cells_end, rows_end, level: *level };
        Some(last)
    };
    levels.iter().map(template).collect()
}

/// Builds the literal table, with one entry per terminator in `text`. `heads` has two varints per literal:
/// its first template as a difference from that of the previous literal, and the byte count of its template
/// list.
fn take_literals(mut heads: &[u8], text: &[u8]) -> Option<Vec<Literal>> {
    let mut last = Literal::default();
    let literal = |terminator: usize| {
        let first_template = take_sum(&mut heads, last.first_template)?;
        let list_end = take_sum(&mut heads, last.list_end)?;
        last = Literal { first_template, text_end: u32::try_from(terminator + 1).ok()?, list_end };
        Some(last)
    };
    memchr::memchr_iter(TERMINATOR, text).map(literal).collect()
}
