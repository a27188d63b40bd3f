//! Reader of the lines of a column page.
//!
//! To restore `GET /cart took 5 ms`, the reader looks up the template of the row, `GET /cart took <0> ms`,
//! and takes the next value of column 0. It decodes a column as a whole or only the values of some rows, then
//! assembles all lines in one pass.
//!
//! Streams are decoded when they are first needed. What is decoded stays in the page's cache, if it has one,
//! for the next query.

mod assembler;
mod columns;
mod decimal;
mod describe;
mod hex;
mod indexes;
mod integers;
mod positions;
mod references;
mod slots;
mod streams;
mod table;

pub use assembler::{AssembledTexts, Assembler, AssemblyStep, TemplatePart};
pub use columns::{ColumnValues, value_spans};
pub use decimal::{DECIMAL_BYTES_MAX, write_decimal};
pub use describe::{ColumnStats, TemplateStats};
pub use hex::HexUnpacker;
pub use integers::NarrowPlanes;
pub use positions::{Positions, select};
pub use references::RowValues;
pub use slots::{SlotProjection, used_templates};
pub use streams::{StreamBytes, StreamReader};

use super::layout::index_coding::IndexCoding;
use super::layout::streams::{PADDING_BYTES, StreamId, StreamLocation, locate_streams};
use super::layout::table::{LineTable, Table};
use crate::cached_page::{CacheKey, HeapSize};
use crate::section::PageBody;
use base::{Error, Result};
use bytes::Bytes;
use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

/// Reader of the lines of a column page.
#[derive(Debug)]
pub struct Reader<'a> {
    page: Arc<PageTemplates>,
    /// Streams of the columns.
    pub streams: StreamReader<'a>,
}

/// Decoded TEMPLATES section, and structures derived from it.
#[derive(Debug)]
struct PageTemplates {
    lines: LineTable,
    stream_locations: Arc<[StreamLocation]>,
    /// The template of each line.
    template_ids: OnceLock<Arc<Vec<u32>>>,
    /// One entry per stream. A table's cache is at the index of its `template_ids` stream. Other entries stay
    /// empty.
    table_caches: Vec<TableCache>,
    heap_bytes: usize,
}

/// Structures derived from a table when they are first needed.
#[derive(Debug, Default)]
struct TableCache {
    assembler: OnceLock<Arc<Assembler>>,
    all_slots: OnceLock<Arc<SlotProjection>>,
}

/// If a table has at least this many templates, it pays to skip those that no selected row uses.
const MANY_TEMPLATES: usize = 32;
/// Unused templates are skipped only if at most one in this many templates is used.
const FEW_TEMPLATES_ONE_IN: usize = 4;

/// Estimated memory of a decoded TEMPLATES section with its assemblers, for each byte of the section.
const MEMORY_PER_BYTE: usize = 20;
/// Estimated memory for each byte of the section's literals, which an assembler copies at most once.
const MEMORY_PER_LITERAL_BYTE: usize = 2;

impl HeapSize for PageTemplates {
    fn heap_bytes(&self) -> usize {
        self.heap_bytes
    }
}

impl PageTemplates {
    fn read(body: &PageBody<'_>) -> Result<Self> {
        let mut section = StreamReader::read_templates(body)?;
        let mut input = section.as_slice();
        let headers = streams::take_headers(&mut input)?;
        let stream_locations = locate_streams(headers.iter().copied()).into();
        let section_len = section.len();
        let table_start = section.len() - input.len();
        section.resize(section_len + PADDING_BYTES, 0);
        let page = Self::new(
            LineTable::read(&Bytes::from(section).slice(table_start..), &headers)?,
            stream_locations,
        );
        let caches_bytes = size_of_val(page.table_caches.as_slice());
        let ids_bytes = size_of::<u32>() * page.lines.table.rows as usize;
        let literals = page.lines.literals.len();
        let section_bytes =
            MEMORY_PER_BYTE * section_len.saturating_sub(literals) + MEMORY_PER_LITERAL_BYTE * literals;
        Ok(Self { heap_bytes: section_bytes + ids_bytes + caches_bytes, ..page })
    }

    fn new(lines: LineTable, stream_locations: Arc<[StreamLocation]>) -> Self {
        let table_caches = stream_locations.iter().map(|_| TableCache::default()).collect();
        Self { lines, stream_locations, template_ids: OnceLock::new(), table_caches, heap_bytes: 0 }
    }

    /// The `cell` in the cache of `table`, filled by `new` when it is first needed.
    fn cached<T>(
        &self,
        table: &Table,
        cell: fn(&TableCache) -> &OnceLock<Arc<T>>,
        new: impl FnOnce() -> T,
    ) -> Arc<T> {
        match self.table_caches.get(table.template_ids.0 as usize) {
            Some(cache) => cell(cache).get_or_init(|| Arc::new(new())).clone(),
            None => Arc::new(new()),
        }
    }
}

/// Error about a damaged column page.
pub fn corrupt(part: &str) -> Error {
    Error::corrupt(format!("column page: wrong {part}"))
}

impl<'a> Reader<'a> {
    /// Reads the templates of the page `body`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(body: &PageBody<'a>) -> Result<Self> {
        let page = body.get_or_decode(CacheKey::Lines, || PageTemplates::read(body))?;
        let streams = StreamReader::new(*body, page.stream_locations.clone());
        Ok(Self { page, streams })
    }

    /// Reader of other lines with the same stream locations.
    pub fn with_lines(&self, lines: LineTable, streams: StreamReader<'a>) -> Self {
        let page = PageTemplates::new(lines, self.page.stream_locations.clone());
        Self { page: Arc::new(page), streams }
    }

    /// Templates and columns of the lines.
    pub fn lines(&self) -> &LineTable {
        &self.page.lines
    }

    /// Replaces `out` by all lines without separators. They must have `text_bytes` bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild(&self, text_bytes: usize, out: &mut Vec<u8>) -> Result<()> {
        if self.lines().table.text_bytes as usize != text_bytes {
            return Err(corrupt("length of texts"));
        }
        let mut texts = AssembledTexts::with_buffer(std::mem::take(out));
        self.assemble(&self.lines().table, None, &mut texts)?;
        *out = texts.into_bytes();
        Ok(())
    }

    /// The lines at the positions `rows`, ascending, without separators, and the end of each line.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild_rows(&self, rows: &[u32]) -> Result<(Vec<u8>, Vec<u32>)> {
        let mut texts = AssembledTexts::default();
        self.assemble(&self.lines().table, Some(rows), &mut texts)?;
        Ok(texts.into_bytes_and_ends())
    }

    /// Assembles the texts of `table` at the positions `rows`.
    fn assemble(&self, table: &Table, rows: Positions<'_>, out: &mut AssembledTexts) -> Result<()> {
        let template_ids = self.template_ids(table)?;
        let (slots, assembler) = self.assembly_for(table, &template_ids, rows);
        let columns = self.read_columns(table, &slots, &template_ids, rows)?;
        if rows.is_none() {
            assembler.assemble(&template_ids, &columns, table.text_bytes as usize, out)?;
            let is_complete = out.text_bytes() == table.text_bytes as usize;
            return if is_complete { Ok(()) } else { Err(corrupt("length of texts")) };
        }
        let template_ids = select(Cow::Borrowed(template_ids.as_slice()), rows);
        let bytes_max = assembler.text_bytes_max(table.text_bytes as usize, &template_ids, &columns)?;
        assembler.assemble(&template_ids, &columns, bytes_max, out)
    }

    /// Returns the slots and the assembler for the texts of `table` at `rows`. If these rows use only a few of many templates, the unused
    /// templates are skipped.
    fn assembly_for(
        &self,
        table: &Table,
        template_ids: &[u32],
        rows: Positions<'_>,
    ) -> (Arc<SlotProjection>, Arc<Assembler>) {
        let template_count = table.templates.len();
        if rows.is_some() && template_count >= MANY_TEMPLATES {
            let is_used = used_templates(template_ids, template_count, rows);
            if is_used.iter().filter(|is_used| **is_used).count() * FEW_TEMPLATES_ONE_IN <= template_count {
                let slots = SlotProjection::new(table, |template, _| is_used[template]);
                let assembler =
                    Assembler::of_templates(table, &self.lines().literals, |template| is_used[template]);
                return (slots.into(), assembler.into());
            }
        }
        (self.all_slots(table), self.assembler(table))
    }

    /// Reads, for each column of `table`, the values that fill the projected `slots` of the texts at `rows`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_columns(
        &self,
        table: &Table,
        slots: &SlotProjection,
        template_ids: &[u32],
        rows: Positions<'_>,
    ) -> Result<Vec<ColumnValues<'_>>> {
        let positions = slots.value_positions(template_ids, rows);
        let columns = table.columns.iter().zip(positions);
        columns.map(|(column, positions)| self.read_column(column, positions.as_deref())).collect()
    }

    /// Texts of a nested table at the positions `rows`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_nested_table(&self, table: &Table, rows: Positions<'_>) -> Result<ColumnValues<'_>> {
        let mut texts = AssembledTexts::default();
        self.assemble(table, rows, &mut texts)?;
        Ok(texts.into_column_values())
    }

    /// The template of each text of `table`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn template_ids(&self, table: &Table) -> Result<Arc<Vec<u32>>> {
        let is_outermost = std::ptr::eq(table, &self.lines().table);
        if let Some(known) = self.page.template_ids.get().filter(|_| is_outermost) {
            return Ok(known.clone());
        }
        let stored = (table.template_coding, table.template_ids);
        let ids = self.read_indexes(stored, table.rows as usize, table.templates.len())?;
        Ok(if is_outermost { self.page.template_ids.get_or_init(|| ids).clone() } else { ids })
    }

    /// Decodes `count` indexes, each below `limit`, of this coding and stream.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_indexes(
        &self,
        (coding, stream): (IndexCoding, StreamId),
        count: usize,
        limit: usize,
    ) -> Result<Arc<Vec<u32>>> {
        let decode = || coding.decode(self.streams.get(stream)?.bytes, count, limit);
        if coding.is_sequential() {
            self.streams.get_or_decode(CacheKey::Indexes(stream.0), decode)
        } else {
            decode().map(Arc::new)
        }
    }

    /// Decodes only the indexes at `positions`. Otherwise like [`Reader::read_indexes`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn select_indexes(
        &self,
        (coding, stream): (IndexCoding, StreamId),
        count: usize,
        limit: usize,
        positions: Positions<'_>,
    ) -> Result<Vec<u32>> {
        if coding.is_sequential() {
            let all = self.read_indexes((coding, stream), count, limit)?;
            return Ok(select(Cow::Borrowed(all.as_slice()), positions).into_owned());
        }
        coding.decode_selected(self.streams.get(stream)?.bytes, count, limit, positions)
    }

    /// Assembler for the texts of `table`.
    pub fn assembler(&self, table: &Table) -> Arc<Assembler> {
        let new = || Assembler::new(table, &self.lines().literals);
        self.page.cached(table, |cache| &cache.assembler, new)
    }

    /// Projection of all slots of `table`.
    pub fn all_slots(&self, table: &Table) -> Arc<SlotProjection> {
        self.page.cached(table, |cache| &cache.all_slots, || SlotProjection::new(table, |_, _| true))
    }
}
