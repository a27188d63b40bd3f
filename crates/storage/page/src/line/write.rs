//! Encoder: turns lines into templates and columns.
//!
//! The lines
//!
//! ```text
//! GET /cart took 5 ms
//! GET /cart took 31 ms
//! POST /order took 8 ms
//! ```
//!
//! become the templates `GET /cart took <0> ms` and `POST /order took <1> ms`, the template numbers 0 0 1,
//! and the columns 0 with `5 31` and 1 with `8`. The slots have two columns because different bytes stand in
//! front of their values.
//!
//! A *text* in this module is a line, or a value that is split once more because its column has templates of
//! its own.
//!
//! On the way the encoder collects the keys of the page's filters, since it sees each distinct literal and
//! value only once.

mod byte_classes;
mod columns;
mod compare;
mod dictionary;
mod digit_mask;
mod entropy;
mod hex;
mod indexes;
mod integers;
mod references;
mod streams;
mod table;
mod table_builder;
mod template_matcher;
mod tokenizer;
mod trie;

use super::fields::{NumericField, TableValues};
use super::layout::alphabet::Alphabet;
use super::layout::index_coding::IndexCoding;
use super::layout::span::Span;
use super::layout::streams::{ALPHABETS_TAG, StreamClass};
use super::layout::table::{Table, Templates};
use super::layout::{ROWS_MAX, TEXT_BYTES_MAX};
use crate::filter::gram::{self, KeySet};
use crate::filter::word::WordGrams;
use crate::index_keys::LineParts;
use crate::section::SectionWriter;
use base::Result;
pub use references::RowSources;
use references::Rows;
use streams::StreamWriter;
use table_builder::{TableBuilder, keep_buffers};
use tokenizer::TokenizerMode;
use trie::RandomState;

/// Minimum number of lines for column encoding. With fewer lines, columns take more space than text.
const ROWS_MIN: usize = 64;
/// In the outermost table, columns with fewer values than this are merged into one column.
const COLUMN_VALUES_MIN: usize = 16;
/// In a nested table, columns with fewer values than this are merged into one column.
const NESTED_COLUMN_VALUES_MIN: usize = 4;

/// Lines of a page as templates and columns, ready to be written.
#[derive(Debug)]
pub struct EncodedLines {
    streams: StreamWriter,
    /// Content of the TEMPLATES section.
    templates: Vec<u8>,
    /// The alphabet of each column of the outermost table.
    alphabets: Vec<Alphabet>,
    /// Grams of the words in all lines, for the word filter.
    pub word_grams: WordGrams,
    /// Keys of the ids in all lines, for the id filter.
    pub id_keys: KeySet<'static>,
    /// The line fragments from which key index entries are built, if the caller requested them.
    pub parts: Option<LineParts>,
    /// Fields of the lines that have only numbers.
    pub numeric_fields: Vec<NumericField>,
    /// Whether lines cannot be restored without the times and the metadata of their rows.
    pub has_references: bool,
}

impl EncodedLines {
    /// Writes the sections.
    ///
    /// # Errors
    /// See [`SectionWriter::add`].
    pub fn write(&self, out: &mut SectionWriter) -> Result<()> {
        self.streams.write(&self.templates, out)?;
        let alphabets: Vec<u8> = self.alphabets.iter().map(|alphabet| alphabet.byte()).collect();
        out.add_bytes(ALPHABETS_TAG, &alphabets)
    }
}

/// Encodes the lines in `text`, which follow each other without separators and have these lengths in bytes.
///
/// Returns `None` if the lines share too few templates, or if there are fewer than 64 lines and `allow_few_lines` is not set. If `sources`
/// is given, values that repeat their row's timestamp or metadata are stored as references.
pub fn encode_with(
    text: &[u8],
    lengths: &[u32],
    allow_few_lines: bool,
    sources: Option<&RowSources<'_>>,
    wants_parts: bool,
) -> Option<EncodedLines> {
    let has_few_lines = lengths.len() < ROWS_MIN && !allow_few_lines;
    if text.len() > TEXT_BYTES_MAX || lengths.len() > ROWS_MAX || has_few_lines {
        return None;
    }
    let mut end = 0;
    let rows: Vec<Span> = lengths
        .iter()
        .map(|len| {
            end += len;
            Span { start: end - len, len: *len }
        })
        .collect();
    let mut encoder = Encoder {
        text,
        rows: sources.map(|sources| Rows { sources, lines: &rows }),
        streams: StreamWriter::default(),
        literals: Vec::new(),
        alphabets: Vec::new(),
        hasher: RandomState::default(),
        word_grams: WordGrams::default(),
        id_keys: KeySet::for_text_len(text.len()),
        parts: wants_parts.then(LineParts::default),
        numeric_fields: Vec::new(),
    };
    let table = encoder.write_table(&rows, TokenizerMode::Words, 0);
    let table = table.or_else(|| encoder.write_reference_table(encoder.rows?, &rows, 0))?;
    let mut templates = Vec::new();
    encoder.streams.put_headers(&mut templates);
    table.put(&mut templates);
    templates.extend_from_slice(&encoder.literals);
    let Encoder { streams, alphabets, word_grams, id_keys, parts, numeric_fields, .. } = encoder;
    Some(EncodedLines {
        streams,
        templates,
        alphabets,
        word_grams,
        id_keys,
        parts,
        numeric_fields,
        has_references: table.has_references(),
    })
}

/// Like [`encode_with`], without references and parts.
#[cfg(test)]
pub fn encode(text: &[u8], lengths: &[u32], allow_few_lines: bool) -> Option<EncodedLines> {
    encode_with(text, lengths, allow_few_lines, None, false)
}

/// State that all tables of a page share.
#[derive(Debug)]
struct Encoder<'a> {
    /// All lines.
    text: &'a [u8],
    /// Rows that values may refer to.
    rows: Option<Rows<'a>>,
    streams: StreamWriter,
    /// Literals of the tables written so far.
    literals: Vec<u8>,
    /// Alphabets of the columns of the outermost table.
    alphabets: Vec<Alphabet>,
    hasher: RandomState,
    /// Grams of all literals and values. The tokenizer never splits a word of letters, so these are the grams
    /// of the lines.
    word_grams: WordGrams,
    /// Keys of the ids in all lines.
    id_keys: KeySet<'static>,
    parts: Option<LineParts>,
    numeric_fields: Vec<NumericField>,
}

impl Encoder<'_> {
    /// Stores the texts `rows` as a table of depth `depth`. `None` if they have too few templates in common.
    fn write_table(&mut self, rows: &[Span], mode: TokenizerMode, depth: usize) -> Option<Table> {
        let mut builder = TableBuilder::new(self.text, mode, self.hasher.clone());
        if !builder.add_rows(rows, depth) {
            let (.., columns) = builder.into_parts();
            keep_buffers(columns);
            return None;
        }
        Some(self.finish_table(builder, rows, depth))
    }

    fn finish_table(&mut self, mut builder: TableBuilder<'_>, rows: &[Span], depth: usize) -> Table {
        let values_min = if depth == 0 { COLUMN_VALUES_MIN } else { NESTED_COLUMN_VALUES_MIN };
        let merged_values = builder.merge_small_columns(values_min);
        self.write_parts(builder.into_parts(), &merged_values, rows, depth)
    }

    /// Writes the table for the texts at `rows`. The tuple holds the templates, each row's template id, and each column's values.
    /// `merged_values`, unless empty, become an additional last column.
    fn write_parts(
        &mut self,
        (mut templates, template_ids, column_values): (Templates, Vec<u32>, Vec<Vec<Span>>),
        merged_values: &[Span],
        rows: &[Span],
        depth: usize,
    ) -> Table {
        if depth == 0 {
            self.add_id_keys_of_literals(&templates, &template_ids, rows);
        }
        let template_coding = IndexCoding::choose(&template_ids, templates.len());
        let encoded_ids = template_coding.encode(&template_ids);
        let id_stream = self.streams.add_parts(StreamClass::Numbers, encoded_ids, template_ids.len());
        templates.all_literals().for_each(|literal| self.word_grams.add(literal.bytes_in(self.text)));
        templates.copy_literals(self.text, &mut self.literals);
        let columns = column_values.iter().map(|values| self.write_column(values, depth));
        let mut columns: Vec<_> = columns.collect();
        if !merged_values.is_empty() {
            columns.push(self.write_merged_column(merged_values));
        }
        if depth == 0 {
            for (values, column) in
                column_values.iter().map(Vec::as_slice).chain([merged_values]).zip(&columns)
            {
                let alphabet = self.alphabet(values, column);
                self.alphabets.push(alphabet);
                self.add_id_keys(values, column);
                self.add_parts(values, column);
            }
        }
        let text_bytes = rows.iter().map(|row| row.len).sum();
        let table = Table {
            rows: rows.len() as u32,
            text_bytes,
            template_coding,
            template_ids: id_stream,
            templates,
            columns,
        };
        if depth == 0 {
            let values = TableValues {
                text: self.text,
                lines: rows,
                table: &table,
                literals: &self.literals,
                alphabets: &self.alphabets,
                template_ids: &template_ids,
                columns: &column_values,
            };
            self.numeric_fields = values.numeric_fields();
        }
        keep_buffers(column_values);
        table
    }

    /// Adds the keys of ids that lie wholly or partly in literals. If an id may span a literal and a value, all lines of that template are
    /// searched. Ids within values are added elsewhere, column by column. The searched texts are also added to [`LineParts`].
    fn add_id_keys_of_literals(&mut self, templates: &Templates, template_ids: &[u32], rows: &[Span]) {
        let text = self.text;
        // Whether an id may reach from a literal into a value, or from a value into the next one.
        let may_split_ids = |template: usize| {
            let literals = templates.literals(template);
            literals.windows(2).enumerate().any(|(at, pair)| {
                let last = pair[0].bytes_in(text).last();
                let first = pair[1].bytes_in(text).first();
                let has_adjacent_values = first.is_none() && at + 2 < literals.len();
                has_adjacent_values || [last, first].into_iter().flatten().any(|byte| gram::is_id_byte(*byte))
            })
        };
        let may_split_ids: Vec<bool> = (0..templates.len()).map(may_split_ids).collect();
        let mut add = |span: &Span| {
            self.id_keys.add_distinct_ids(span.bytes_in(text));
            if let Some(parts) = &mut self.parts {
                parts.extend([span.bytes_in(text)]);
            }
        };
        for (template, row) in template_ids.iter().zip(rows) {
            if may_split_ids.get(*template as usize) == Some(&true) {
                add(row);
            }
        }
        for template in (0..templates.len()).filter(|template| !may_split_ids[*template]) {
            templates.literals(template).iter().for_each(&mut add);
        }
    }
}
