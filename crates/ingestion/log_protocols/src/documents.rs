//! Turns the items of a request into log lines, grouped by stream.
//!
//! `DocumentsBuilder::add_line` flattens an item's envelope and JSON document into `Fields`, which picks out
//! the message, time, level, trace ids and labels. The message becomes the log line, and the other fields
//! become structured metadata. If the document has no message, or its fields cannot all become metadata, the
//! whole document becomes the log line.

use crate::fields::{FIELDS_MAX, Fields};
use crate::mapping::{FIRST_LABEL, FieldMapping, MESSAGE, SPAN_ID, TRACE_ID};
use crate::rejections::Rejections;
use crate::renamings;
use base::Error;
use foldhash::HashMap;
use hidden_fields::renaming::RECORD;
use model::{DETECTED_LEVEL, varint};
use std::borrow::Cow;
use std::ops::Range;
use wire::label_name::normalize;
use wire::push::{MetadataPair, PushBuilder};
use wire::{Push, WireError};

/// Approximate memory of an item besides its texts: here, in admission, and in the answer.
pub const ITEM_BYTES: usize = 256;

/// Memory of a pair of metadata or a label besides its texts.
pub const PAIR_BYTES: usize = size_of::<MetadataPair<'_>>() + size_of::<(u32, u32)>();

/// The field of an envelope that identifies a document.
pub const ID_FIELD: &str = "_id";

/// The decoded items of a request.
#[derive(Debug, Default)]
pub struct Documents {
    pub streams: Vec<Stream>,
    /// Items that could not be decoded.
    pub rejections: Rejections,
    pub item_count: usize,
    /// Approximate memory that the request needs besides its message and its batch.
    pub memory_bytes: usize,
    /// For each line the names and values of its metadata, and then its text.
    pub(crate) bytes: Vec<u8>,
    /// Lengths of these names and values.
    pair_lens: Vec<(u32, u32)>,
}

#[derive(Debug)]
pub struct Stream {
    pub(crate) labels: Vec<(String, String)>,
    pub lines: Vec<Line>,
}

#[derive(Debug)]
pub struct Line {
    /// Position of its item in the request.
    pub item: usize,
    /// `None` for a document without a time, until [`crate::RepeatTracker`] gives it one.
    pub(crate) ts_ns: Option<i64>,
    pub(crate) has_id: bool,
    /// The range in `Documents::bytes` with the line's metadata and text.
    pub(crate) bytes: Range<usize>,
    /// The range in `Documents::pair_lens` with the line's metadata pairs.
    pairs: Range<usize>,
}

impl Documents {
    /// Builds a push from `lines`, a subset of the lines of `stream`.
    pub fn push<'a>(&'a self, stream: &'a Stream, lines: &[Line]) -> Push<'a> {
        let mut push = PushBuilder::default();
        for line in lines {
            let mut rest = &self.bytes[line.bytes.clone()];
            for (name_len, value_len) in &self.pair_lens[line.pairs.clone()] {
                let (name, tail) = rest.split_at(*name_len as usize);
                let (value, tail) = tail.split_at(*value_len as usize);
                push.add_metadata(name, value);
                rest = tail;
            }
            push.end_entry(line.ts_ns.unwrap_or(wire::push::MISSING_TS_NS), rest);
        }
        push.end_stream(stream.labels.iter().map(|(name, value)| (name.into(), value.into())).collect());
        push.build()
    }
}

/// The fields and timestamp that a protocol supplies for an item outside its content.
#[derive(Clone, Copy, Default)]
pub(crate) struct Envelope<'a> {
    /// Fields such as `_index`. They precede fields of the document that have the same name.
    pub fields: &'a [(&'static str, &'a [u8])],
    /// A JSON object with further fields.
    pub object: Option<&'a [u8]>,
    pub ts_ns: Option<i64>,
}

#[derive(Clone, Copy)]
pub(crate) enum Content<'a> {
    /// A JSON object, which is not checked yet.
    Document(&'a [u8]),
    Text(&'a [u8]),
}

type Metadata<'a> = Vec<(Cow<'a, str>, &'a [u8])>;

/// Collects the items of a request.
pub struct DocumentsBuilder<'m> {
    mapping: &'m FieldMapping,
    bytes_max: usize,
    documents: Documents,
    /// Positions of the streams by the values of their labels.
    streams: HashMap<Vec<u8>, usize>,
    key: Vec<u8>,
}

impl<'m> DocumentsBuilder<'m> {
    /// Begins a request that may take `bytes_max` of memory.
    pub fn new(mapping: &'m FieldMapping, bytes_max: usize) -> Self {
        let bytes_max = bytes_max.min(u32::MAX as usize);
        Self {
            mapping,
            bytes_max,
            documents: Documents::default(),
            streams: HashMap::default(),
            key: Vec::new(),
        }
    }

    pub fn build(self) -> Documents {
        self.documents
    }

    /// Counts `bytes` of memory.
    ///
    /// # Errors
    /// The request takes too much.
    pub(crate) fn charge(&mut self, bytes: usize) -> Result<(), WireError> {
        self.documents.memory_bytes += bytes;
        if self.documents.memory_bytes <= self.bytes_max {
            return Ok(());
        }
        Err(WireError::too_large(format!(
            "the first {} items need more than the {} bytes of memory that one push may take when it is decoded; send smaller \
             batches, or raise distributor.max_inflight_bytes",
            self.documents.item_count, self.bytes_max
        )))
    }

    /// Ends the current item. If `result` is an error, the item is recorded as rejected.
    pub(crate) fn end_item(&mut self, result: base::Result<()>) -> Result<(), WireError> {
        if let Err(reason) = result {
            self.documents.rejections.add(self.documents.item_count, 400, reason.message());
        }
        self.documents.item_count += 1;
        self.charge(ITEM_BYTES)
    }

    /// Adds an item as a log line, or rejects it.
    pub(crate) fn add(&mut self, envelope: Envelope<'_>, content: Content<'_>) -> Result<(), WireError> {
        let result = self.add_line(envelope, content);
        self.end_item(result)
    }

    fn add_line(&mut self, envelope: Envelope<'_>, content: Content<'_>) -> base::Result<()> {
        let mut fields = Fields::new(self.mapping, envelope.ts_ns);
        for (name, value) in envelope.fields {
            fields.add(name.as_bytes().into(), (*value).into());
        }
        if let Some(object) = envelope.object {
            fields.add_object(object, &[], 0)?;
        }
        if fields.is_cut {
            return Err(Error::invalid(format!("the event has more than {FIELDS_MAX} fields; send fewer")));
        }
        // The message must come from the content, so an envelope field with such a name stays an ordinary
        // field.
        fields.release(MESSAGE);
        let envelope_count = fields.list.len();
        let whole = match content {
            Content::Text(text) => text,
            Content::Document(object) => fields.add_object(object, &[], 0).map(|()| object.trim_ascii())?,
        };
        // A document whose fields cannot all become metadata is stored whole, so that none is lost.
        let apart = fields.get(MESSAGE).filter(|_| !fields.is_cut).and_then(|message| {
            Some((message, self.metadata(&fields, usize::MAX).ok().filter(|pairs| self.fits(pairs))?))
        });
        let record = renamings::record(self.mapping, &fields, apart.is_some());
        let (text, mut metadata) = match apart {
            Some(apart) => apart,
            None => (whole, self.metadata(&fields, envelope_count)?),
        };
        metadata.extend(record.as_deref().map(|record| (Cow::Borrowed(RECORD), record)));
        let stream = self.stream(&fields);
        let Documents { streams, bytes, pair_lens, memory_bytes, item_count, .. } = &mut self.documents;
        let start = bytes.len();
        let first_pair = pair_lens.len();
        for (name, value) in &metadata {
            bytes.extend_from_slice(name.as_bytes());
            bytes.extend_from_slice(value);
            pair_lens.push((name.len() as u32, value.len() as u32));
        }
        bytes.extend_from_slice(text);
        *memory_bytes += bytes.len() - start + metadata.len() * PAIR_BYTES;
        streams[stream].lines.push(Line {
            item: *item_count,
            ts_ns: fields.ts_ns,
            has_id: envelope.fields.iter().any(|(name, value)| *name == ID_FIELD && !value.is_empty()),
            bytes: start..bytes.len(),
            pairs: first_pair..pair_lens.len(),
        });
        Ok(())
    }

    /// Returns the structured metadata of a line, sorted by name: the level, the trace and span ids, and the
    /// ordinary fields among the first `count`.
    ///
    /// # Errors
    /// A field has no valid name, or two with different values get the same name.
    fn metadata<'f>(&self, fields: &'f Fields<'_>, count: usize) -> base::Result<Metadata<'f>> {
        let mut pairs = Metadata::with_capacity(fields.list.len());
        for field in fields.others(count) {
            pairs.push((normalize(&field.name)?, &field.value));
        }
        // If the tenant allows no metadata, these pairs are left out for a document that is stored whole,
        // because it still contains them.
        if self.mapping.metadata_pairs_max > 0 || count >= fields.list.len() {
            let level = fields.level.map(str::as_bytes);
            let found = [
                (DETECTED_LEVEL, level),
                ("trace_id", fields.get(TRACE_ID)),
                ("span_id", fields.get(SPAN_ID)),
            ];
            pairs.extend(found.into_iter().filter_map(|(name, value)| Some((Cow::Borrowed(name), value?))));
        }
        pairs.sort_unstable();
        pairs.dedup();
        match pairs.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => {
                Err(Error::invalid(format!("two fields would both be called {}; rename one", pair[0].0)))
            }
            None => Ok(pairs),
        }
    }

    fn fits(&self, pairs: &Metadata<'_>) -> bool {
        let bytes: usize = pairs.iter().map(|(name, value)| name.len() + value.len()).sum();
        pairs.len() <= self.mapping.metadata_pairs_max && bytes <= self.mapping.metadata_bytes_max
    }

    /// The position of the stream with the labels in `fields`, which is added if it is new.
    fn stream(&mut self, fields: &Fields<'_>) -> usize {
        let labels =
            self.mapping.labels.iter().zip(FIRST_LABEL..).map(|(name, slot)| (name, fields.get(slot)));
        self.key.clear();
        labels.clone().for_each(|(_, value)| varint::put_bytes(&mut self.key, value.unwrap_or_default()));
        if let Some(position) = self.streams.get(&self.key) {
            return *position;
        }
        let labels: Vec<_> = labels
            .filter_map(|(name, value)| Some((name.clone(), String::from_utf8_lossy(value?).into_owned())))
            .collect();
        let label_bytes: usize =
            labels.iter().map(|(name, value)| PAIR_BYTES + name.len() + value.len()).sum();
        self.documents.memory_bytes += ITEM_BYTES + self.key.len() + label_bytes;
        self.documents.streams.push(Stream { labels, lines: Vec::new() });
        self.streams.insert(self.key.clone(), self.streams.len());
        self.streams.len() - 1
    }
}
