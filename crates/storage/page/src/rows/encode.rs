//! Encodes the rows of a page into sections.
//!
//! `encode` writes the times, the body lengths and the metadata, and then the bodies in the column format of
//! their signal or as text. Finally it builds the filters and row counts, whose bytes go to the search region
//! instead of the page body. Span pages with a summary have another order of sections, which
//! `encode_spans_with_summary` writes.

use super::column_choice::prefers_columns;
use super::dictionary_column::ValueColumn;
use super::metadata_encoder::MetadataEncoder;
use super::row_buffer::RowBuffer;
use super::{BODIES_TAG, LENGTHS_TAG, TIMES_TAG, times};
use crate::codec::Codec;
use crate::counts;
use crate::filter::{self, gram::KeySet, word::WordGrams};
use crate::index_keys::LineKeys;
use crate::line::{self, EncodedLines, FieldBounds, RowSources};
use crate::sample;
use crate::section::{Section, SectionWriter, Tag, checksum};
use crate::span;
use crate::summary::PageSummary;
use base::Result;
use model::{LabelsRef, Signal};

/// Choice of how to store the bodies of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BodyEncoding {
    /// One zstd frame of text.
    Text,
    /// Columns, if that is possible at all, regardless of their size.
    Columns,
    /// Columns if they are clearly smaller than text, or hardly larger for lines with fields.
    #[default]
    Smallest,
}

/// Choices for the encoding of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SealOptions {
    /// Encoding of the bodies.
    pub encoding: BodyEncoding,
    /// Whether a page of spans gets a summary and dictionaries, which only blocks of version 2 may have.
    pub has_summary: bool,
    /// Whether to spend more CPU time to save space.
    pub is_dense: bool,
    /// Whether the keys of the rows are collected for a key index afterwards.
    pub has_keys: bool,
}

/// Assumed compression ratio, for the initial capacity of buffers.
const COMPRESSION_RATIO: usize = 8;

/// The row counts may take at most one byte per this many bytes of the page body.
const BODY_BYTES_PER_COUNTS_BYTE: usize = 100;

/// Encoded rows of a page.
#[derive(Debug)]
pub struct EncodedRows {
    /// Whether bodies are stored in columns.
    pub has_columns: bool,
    /// Whether some of these columns refer to the times or the metadata of the rows.
    pub has_references: bool,
    /// Stored bytes of the body, and all sections; those in the search region come last.
    pub writer: SectionWriter,
    /// Sources of the keys of log lines, if they are wanted.
    pub line_keys: Option<LineKeys>,
    /// Stored bytes for the search region.
    pub search: Vec<u8>,
    /// Summary for the directory entry.
    pub summary: Option<PageSummary>,
    /// Bounds of the numeric fields of log lines.
    pub bounds: FieldBounds,
}

/// Encodes `rows`, of which each run must be sorted by time.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if a codec fails or a section is longer than readers accept.
pub fn encode(signal: Signal, rows: &RowBuffer<'_>, options: SealOptions) -> Result<EncodedRows> {
    let wants_columns = options.encoding != BodyEncoding::Text;
    let samples = match signal {
        Signal::Span if wants_columns && options.has_summary => return encode_spans_with_summary(rows),
        Signal::Sample if wants_columns => {
            Some(sample::encode(rows.runs().map(|run| (run.ts_ns, run.bodies()))))
        }
        Signal::Line | Signal::Sample | Signal::Span => None,
    };
    let RowBuffer { ts_ns, lengths, text, metadata, .. } = rows;
    let mut writer = SectionWriter::new(options.is_dense);
    writer.bytes.reserve(text.len() / COMPRESSION_RATIO);
    if options.is_dense {
        writer.add(Tag::DENSE, 0, |_| Ok(Codec::None))?;
    }
    match &samples {
        Some(samples) => writer.add_bytes(TIMES_TAG, &samples.times)?,
        None => {
            let run_times = rows.runs().map(|run| run.ts_ns);
            writer.add(TIMES_TAG, 8 * ts_ns.len(), |out| times::encode(run_times, out))?;
        }
    }
    writer.add_planes(LENGTHS_TAG, lengths)?;
    metadata.write(&mut writer)?;
    let mut filter_keys = PageFilterKeys::default();
    let mut has_references = false;
    let mut parts = None;
    let mut bounds = FieldBounds::default();
    let has_columns = match (samples, signal) {
        (Some(samples), _) => {
            writer.add(BODIES_TAG, text.len(), |_| Ok(Codec::Samples))?;
            samples.write(&mut writer)?;
            true
        }
        (None, Signal::Span) if wants_columns => {
            writer.add(BODIES_TAG, text.len(), |_| Ok(Codec::Spans))?;
            span::encode(text, lengths).write(&mut writer)?;
            true
        }
        (None, Signal::Line) => {
            let mut lines = encode_lines(rows, options);
            parts = lines.as_mut().and_then(|lines| lines.parts.take());
            let has_columns = write_lines(text, lengths, lines.as_ref(), options.encoding, &mut writer)?;
            has_references = has_columns && lines.as_ref().is_some_and(|lines| lines.has_references);
            let is_metadata = |name: &[u8]| metadata.pairs().iter().any(|(other, _)| *other == name);
            bounds = FieldBounds::new(lines.as_ref().map_or(&[], |lines| &lines.numeric_fields), is_metadata);
            filter_keys = PageFilterKeys::for_lines(text, lengths, lines);
            has_columns
        }
        (None, Signal::Sample | Signal::Span) => {
            writer.add_bytes(BODIES_TAG, text)?;
            false
        }
    };
    if signal.forms_traces() {
        trace_id_keys(text, lengths).for_each(|key| filter_keys.ids.add(key));
    }
    let words = filter_keys.words.as_ref().filter(|_| options.has_keys);
    let line_keys = words.map(|words| LineKeys { words: words.clone(), parts });
    let mut search = filter_keys.write(metadata, &mut writer);
    if signal.has_text_bodies() {
        add_counts(rows, has_references, &mut writer, &mut search)?;
    }
    Ok(EncodedRows { has_columns, has_references, line_keys, writer, search, summary: None, bounds })
}

/// Adds the counts of `rows` to the `search` part of the page whose body is in `writer`, if they are small enough.
fn add_counts(
    rows: &RowBuffer<'_>,
    has_references: bool,
    writer: &mut SectionWriter,
    search: &mut Vec<u8>,
) -> Result<()> {
    // References may halve the size of the body. The limit is doubled then, so that the counts do not become coarser.
    let limit = (1 + usize::from(has_references)) * writer.bytes.len() / BODY_BYTES_PER_COUNTS_BYTE;
    let run_times = rows.runs().map(|run| run.ts_ns);
    let counts = counts::encode(run_times, rows.metadata.sets(), rows.metadata.row_numbers(), limit)?;
    if let Some(mut counts) = counts {
        writer.sections.append(&mut counts.sections);
        search.append(&mut counts.bytes);
    }
    Ok(())
}

/// Encodes log lines as templates and columns. Returns `None` if `options` ask for text or the lines have too
/// little in common.
fn encode_lines(rows: &RowBuffer<'_>, options: SealOptions) -> Option<EncodedLines> {
    let RowBuffer { ts_ns, lengths, text, metadata, .. } = rows;
    if options.encoding == BodyEncoding::Text {
        return None;
    }
    let sets = metadata.row_numbers().iter().map(|set| metadata.get(*set).unwrap_or(LabelsRef::EMPTY));
    let sources = options.is_dense.then(|| RowSources { ts_ns, metadata: sets.collect() });
    let allow_few_lines = options.encoding == BodyEncoding::Columns;
    line::encode_with(text, lengths, allow_few_lines, sources.as_ref(), options.has_keys)
}

/// Encodes spans with a summary and dictionaries. The sections that a search needs are adjacent, so that one
/// read fetches them all.
fn encode_spans_with_summary(rows: &RowBuffer<'_>) -> Result<EncodedRows> {
    let RowBuffer { ts_ns, lengths, text, metadata, .. } = rows;
    let mut writer = SectionWriter::default();
    writer.bytes.reserve(text.len());
    writer.add_planes(LENGTHS_TAG, lengths)?;
    let (columns, others) = metadata.value_columns();
    metadata.write_dictionaries(&columns, !others.is_empty(), &mut writer)?;
    writer.add(TIMES_TAG, 8 * ts_ns.len(), |out| times::encode(rows.runs().map(|run| run.ts_ns), out))?;
    writer.add(BODIES_TAG, text.len(), |_| Ok(Codec::Spans))?;
    let spans = span::encode(text, lengths);
    spans.write_for_searches(&mut writer)?;
    let mut ids = KeySet::default();
    for ValueColumn { name, values, .. } in columns.iter().chain(&others) {
        values.iter().for_each(|value| ids.add(filter::value_key(name, value)));
    }
    let search = PageFilterKeys { ids, words: None }.write_filters(&mut writer);
    let [column_names, other_names]: [Vec<&[u8]>; 2] =
        [&columns, &others].map(|columns| columns.iter().map(|column| column.name).collect());
    let summary = PageSummary::new(spans.trace_ids(), &column_names, &other_names);
    Ok(EncodedRows {
        has_columns: true,
        has_references: false,
        line_keys: None,
        writer,
        search,
        summary: Some(summary),
        bounds: FieldBounds::of_durations(&spans.durations_ns),
    })
}

#[derive(Default)]
struct PageFilterKeys<'t> {
    /// Keys of ids, metadata values and trace ids.
    ids: KeySet<'t>,
    /// Grams of words. `None` for pages without a filter of words.
    words: Option<WordGrams>,
}

impl<'t> PageFilterKeys<'t> {
    /// Keys of log lines. `encoded` has them already, if the lines were encoded.
    ///
    /// Ids are searched in the concatenated lines. If the end of one line and the start of the next form an id, this adds spurious keys but
    /// loses none.
    fn for_lines(text: &'t [u8], lengths: &[u32], encoded: Option<EncodedLines>) -> Self {
        if let Some(encoded) = encoded {
            return Self { ids: encoded.id_keys, words: Some(encoded.word_grams) };
        }
        let mut ids = KeySet::default();
        ids.add_ids(text);
        Self { ids, words: Some(word_grams(text, lengths)) }
    }

    /// Adds the keys of all metadata values, and writes the filters.
    fn write(mut self, metadata: &MetadataEncoder<'_>, writer: &mut SectionWriter) -> Vec<u8> {
        for (name, value) in metadata.pairs() {
            self.ids.add(filter::value_key(name, value));
        }
        self.write_filters(writer)
    }

    /// Writes the filters. Their stored bytes are returned, because they belong to the search region.
    fn write_filters(self, writer: &mut SectionWriter) -> Vec<u8> {
        let Self { ids, words } = self;
        let words = words.and_then(|grams| filter::build(grams.keys()?));
        let mut search = Vec::new();
        for (tag, bytes) in [(Tag::FILTER, filter::build(ids.keys())), (Tag::WORD_FILTER, words)] {
            let Some(bytes) = bytes else { continue };
            writer.sections.push(Section {
                tag,
                codec: Codec::None,
                stored_len: bytes.len() as u32,
                raw_len: bytes.len() as u32,
                checksum: checksum(&bytes),
            });
            search.extend_from_slice(&bytes);
        }
        search
    }
}

/// Writes log lines, as columns if `encoded` has some and `encoding` permits it. Returns whether it wrote columns.
fn write_lines(
    text: &[u8],
    lengths: &[u32],
    encoded: Option<&EncodedLines>,
    encoding: BodyEncoding,
    writer: &mut SectionWriter,
) -> Result<bool> {
    if let Some(encoded) = encoded {
        let mut columns = writer.sibling();
        columns.bytes.reserve(text.len() / COMPRESSION_RATIO);
        columns.add(BODIES_TAG, text.len(), |_| Ok(Codec::Columns))?;
        encoded.write(&mut columns)?;
        if encoding == BodyEncoding::Columns || prefers_columns(text, lengths, columns.stored_bytes())? {
            writer.append(columns);
            return Ok(true);
        }
    }
    writer.add_bytes(BODIES_TAG, text)?;
    Ok(false)
}

/// Filter keys of the trace ids at the start of bodies.
fn trace_id_keys<'a>(bodies: &'a [u8], lengths: &'a [u32]) -> impl Iterator<Item = u64> + 'a {
    let mut rest = bodies;
    lengths.iter().filter_map(move |length| {
        let (body, later) = rest.split_at_checked(*length as usize)?;
        rest = later;
        model::span::trace_id_of(body).map(|id| filter::row_key(&id))
    })
}

/// Grams of the words of all lines.
fn word_grams(text: &[u8], lengths: &[u32]) -> WordGrams {
    let mut grams = WordGrams::default();
    let mut rest = text;
    for length in lengths {
        let Some((line, later)) = rest.split_at_checked(*length as usize) else { break };
        grams.add(line);
        rest = later;
    }
    grams
}
