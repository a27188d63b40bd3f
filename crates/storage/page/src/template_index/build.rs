//! Collects the templates of a block's pages, and writes an index for those pages where it is worth the space.

use super::literals::put_literals;
use crate::counts::{LEVELS_MAX, MINUTE_NS, NAMES_MAX};
use crate::rows::RunSlice;
use crate::template_mask::Masker;
use hashbrown::HashTable;
use model::{DETECTED_LEVEL, LabelsRef, varint};
use std::collections::BTreeSet;
use std::hash::BuildHasher as _;
use std::ops::Range;

/// Maximum total size of a block's templates. Once it is reached, a page with a new template is not indexed.
const TEXT_BYTES_MAX: usize = 32 << 20;
/// Maximum number of postings in a block. Once it is reached, later pages are not indexed.
const POSTINGS_MAX: usize = 2 << 20;
/// A page is not indexed if more than three quarters of this many first rows have new templates.
const SAMPLE_ROWS: usize = 512;
/// A page is indexed only if it has at least this many bytes of text per byte of its share of the templates. Otherwise searching the page
/// itself is hardly slower.
const TEXT_BYTES_PER_TEMPLATE_BYTE: u64 = 6;
/// Widths of cells in minutes, ascending. Each is a multiple of the one before.
const WIDTHS: [i64; 4] = [1, 5, 15, 60];
/// A page gets the narrowest cells with at least this many rows for each posting.
const ROWS_PER_POSTING: usize = 5;

/// Builder of the template index of a block.
#[derive(Debug, Default)]
pub struct TemplateIndexBuilder {
    masker: Masker,
    hasher: foldhash::fast::RandomState,
    /// Texts of the templates without separators.
    text: Vec<u8>,
    templates: Vec<Template>,
    /// Positions in `templates`.
    numbers: HashTable<u32>,
    names: BTreeSet<Vec<u8>>,
    levels: Vec<Vec<u8>>,
    /// All pages of the block; `None` for those that are left out.
    pages: Vec<Option<IndexedPage>>,
    posting_count: usize,
}

/// A template of the index. Lines with the same text but different levels have different templates.
#[derive(Debug)]
struct Template {
    text: Range<usize>,
    /// 0 without a level, otherwise 1 + the position of the level.
    level: u8,
    hash: u64,
}

/// A row of a page.
#[derive(Clone, Copy, Debug)]
struct Row {
    run: u32,
    template: u32,
    minute: i64,
}

#[derive(Debug)]
struct IndexedPage {
    text_bytes: u64,
    width_minutes: i64,
    /// Run and number of each cell that has rows, ascending.
    cells: Vec<(u32, i64)>,
    /// Ascending by cell.
    postings: Vec<Posting>,
}

/// The rows of a template in a cell.
#[derive(Clone, Copy, Debug)]
struct Posting {
    template: u32,
    /// Position in the cells of the page or, when the index is written, of all pages.
    cell: u32,
    rows: u32,
}

impl TemplateIndexBuilder {
    /// Adds the next page of the block, which has the rows of `slices`.
    pub fn add_page(&mut self, slices: &[RunSlice<'_>]) {
        let known = self.templates.len();
        let rows = if self.posting_count < POSTINGS_MAX { self.rows_of(slices) } else { None };
        let Some(rows) = rows else {
            self.forget_templates_from(known);
            self.pages.push(None);
            return;
        };
        let text_bytes = slices.iter().map(RunSlice::raw_bytes).sum();
        let mut page = IndexedPage::new(&rows, self.templates.len(), text_bytes, WIDTHS[0]);
        for width_minutes in &WIDTHS[1..] {
            if page.postings.len() * ROWS_PER_POSTING > rows.len() {
                page = IndexedPage::new(&rows, self.templates.len(), text_bytes, *width_minutes);
            }
        }
        self.posting_count += page.postings.len();
        self.pages.push(Some(page));
    }

    /// Finds the template of each row. Returns `None` if the page should not be indexed.
    fn rows_of(&mut self, slices: &[RunSlice<'_>]) -> Option<Vec<Row>> {
        let mut rows = Vec::with_capacity(slices.iter().map(|slice| slice.range.len()).sum());
        let known = self.templates.len();
        let mut run = 0;
        let mut last_set = (LabelsRef::EMPTY, 0);
        for slice in slices {
            run += u32::from(!slice.continues_run && !rows.is_empty());
            for at in slice.range.clone() {
                let row = slice.rows.row(at);
                let metadata = slice.metadata.map_or(row.metadata, |sets| sets.row(at));
                if metadata != last_set.0 {
                    last_set = (metadata, self.add_metadata(metadata)?);
                }
                let template = self.number_of(row.body, last_set.1)?;
                rows.push(Row { run, template, minute: row.ts_ns.saturating_sub(1).div_euclid(MINUTE_NS) });
                if rows.len() == SAMPLE_ROWS && 4 * (self.templates.len() - known) > 3 * SAMPLE_ROWS {
                    return None;
                }
            }
        }
        Some(rows)
    }

    /// Notes the names of `metadata`, and returns its level. `None` if there are too many names or levels.
    fn add_metadata(&mut self, metadata: LabelsRef<'_>) -> Option<u8> {
        let mut level = 0;
        for (name, value) in metadata.pairs() {
            if !self.names.contains(name) {
                (self.names.len() < NAMES_MAX).then(|| self.names.insert(name.to_vec()))?;
            }
            if name == DETECTED_LEVEL.as_bytes() {
                let at = self.levels.iter().position(|known| known == value).unwrap_or(self.levels.len());
                if at == self.levels.len() {
                    (at < LEVELS_MAX).then(|| self.levels.push(value.to_vec()))?;
                }
                level = at as u8 + 1;
            }
        }
        Some(level)
    }

    /// Position of the template of `line`. `None` if it is new and there is no room for it.
    fn number_of(&mut self, line: &[u8], level: u8) -> Option<u32> {
        let start = self.text.len();
        self.masker.append_template(line, &mut self.text);
        let text = &self.text[start..];
        let templates = &self.templates;
        let hash = self.hasher.hash_one((text, level));
        let is_same = |number: &u32| {
            let known = &templates[*number as usize];
            known.level == level && self.text[known.text.clone()] == *text
        };
        let known = self.numbers.find(hash, is_same).copied();
        if known.is_some() || self.text.len() > TEXT_BYTES_MAX {
            self.text.truncate(start);
            return known;
        }
        let number = self.templates.len() as u32;
        self.templates.push(Template { text: start..self.text.len(), level, hash });
        self.numbers.insert_unique(hash, number, |number| self.templates[*number as usize].hash);
        Some(number)
    }

    fn forget_templates_from(&mut self, first: usize) {
        for (number, template) in (first as u32..).zip(self.templates.drain(first..)) {
            if let Ok(entry) = self.numbers.find_entry(template.hash, |other| *other == number) {
                entry.remove();
            }
        }
        self.text.truncate(self.templates.last().map_or(0, |last| last.text.end));
    }

    /// Approximate memory in bytes.
    pub fn held_bytes(&self) -> u64 {
        let postings = self.posting_count * size_of::<Posting>();
        (self.text.len() + size_of_val(self.templates.as_slice()) + postings) as u64
    }

    /// Returns the raw content of the section, and for each page whether it is indexed. Returns `None` if no page is indexed.
    pub fn finish(mut self) -> Option<(Vec<u8>, Vec<bool>)> {
        self.leave_out_costly_pages();
        self.pages.iter().flatten().next()?;
        let mut out = Vec::new();
        for list in [Vec::from_iter(&self.names), Vec::from_iter(&self.levels)] {
            varint::put(&mut out, list.len() as u64);
            list.iter().for_each(|text| varint::put_bytes(&mut out, text));
        }
        for page in &self.pages {
            match page {
                Some(page) => page.put_cells(&mut out),
                None => out.push(0),
            }
        }
        self.put_templates(&mut out);
        Some((out, self.pages.iter().map(Option::is_some).collect()))
    }

    /// Drops the pages whose templates take too much space. A template's size is split evenly among the pages that use it.
    fn leave_out_costly_pages(&mut self) {
        let used: Vec<Vec<u32>> = self
            .pages
            .iter()
            .map(|page| page.as_ref().map_or_else(Vec::new, IndexedPage::templates))
            .collect();
        let mut page_counts = vec![0u64; self.templates.len()];
        used.iter().flatten().for_each(|template| page_counts[*template as usize] += 1);
        let share = |template: &u32| {
            let at = *template as usize;
            (self.templates[at].text.len() as u64 + 1).div_ceil(page_counts[at])
        };
        for (page, used) in self.pages.iter_mut().zip(&used) {
            let template_bytes: u64 = used.iter().map(share).sum();
            page.take_if(|page| template_bytes * TEXT_BYTES_PER_TEMPLATE_BYTE > page.text_bytes);
        }
    }

    /// Appends the templates that have postings. They are sorted, because similar neighbours compress best.
    fn put_templates(&self, out: &mut Vec<u8>) {
        let mut lists: Vec<Vec<Posting>> = vec![Vec::new(); self.templates.len()];
        let mut first_cell = 0;
        for page in self.pages.iter().flatten() {
            for posting in &page.postings {
                lists[posting.template as usize]
                    .push(Posting { cell: first_cell + posting.cell, ..*posting });
            }
            first_cell += page.cells.len() as u32;
        }
        let text_of = |template: &Template| &self.text[template.text.clone()];
        let mut used: Vec<_> =
            self.templates.iter().zip(lists).filter(|(_, list)| !list.is_empty()).collect();
        used.sort_unstable_by_key(|(template, _)| (text_of(template), template.level));
        let [mut lengths, mut cells, mut rows]: [Vec<u8>; 3] = Default::default();
        for (_, list) in &used {
            let starts = [cells.len(), rows.len()];
            let mut next_cell = 0;
            for posting in list {
                varint::put(&mut cells, u64::from(posting.cell - next_cell));
                varint::put(&mut rows, u64::from(posting.rows));
                next_cell = posting.cell + 1;
            }
            varint::put(&mut lengths, (cells.len() - starts[0]) as u64);
            varint::put(&mut lengths, (rows.len() - starts[1]) as u64);
        }
        let levels: Vec<u8> = used.iter().map(|(template, _)| template.level).collect();
        [levels, lengths, cells, rows].iter().for_each(|part| varint::put_bytes(out, part));
        put_literals(used.iter().map(|(template, _)| text_of(template)), out);
    }
}

impl IndexedPage {
    /// Counts `rows`, whose templates are below `template_count`, in cells of `width_minutes`.
    fn new(rows: &[Row], template_count: usize, text_bytes: u64, width_minutes: i64) -> Self {
        let mut cells = Vec::new();
        let mut postings = Vec::<Posting>::new();
        // The position of each template's last posting.
        let mut last_postings = vec![u32::MAX; template_count];
        for of_minute in rows.chunk_by(|a, b| (a.run, a.minute) == (b.run, b.minute)) {
            let key = (of_minute[0].run, of_minute[0].minute.div_euclid(width_minutes));
            if cells.last() != Some(&key) {
                cells.push(key);
            }
            let cell = cells.len() as u32 - 1;
            for Row { template, .. } in of_minute {
                let last = &mut last_postings[*template as usize];
                match postings.get_mut(*last as usize) {
                    Some(posting) if posting.cell == cell => posting.rows += 1,
                    _ => {
                        *last = postings.len() as u32;
                        postings.push(Posting { template: *template, cell, rows: 1 });
                    }
                }
            }
        }
        postings.shrink_to_fit();
        Self { text_bytes, width_minutes, cells, postings }
    }

    /// The distinct templates of the page.
    fn templates(&self) -> Vec<u32> {
        let mut templates: Vec<u32> = self.postings.iter().map(|posting| posting.template).collect();
        templates.sort_unstable();
        templates.dedup();
        templates
    }

    fn put_cells(&self, out: &mut Vec<u8>) {
        varint::put(out, self.width_minutes.unsigned_abs());
        let mut last = 0i64;
        for of_run in self.cells.chunk_by(|a, b| a.0 == b.0) {
            varint::put(out, of_run.len() as u64);
            for (_, number) in of_run {
                varint::put(out, varint::zigzag(number - std::mem::replace(&mut last, *number)));
            }
        }
    }
}
