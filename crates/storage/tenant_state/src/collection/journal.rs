//! The stored form of a collection's snapshots and changes (`docs/internals/format/document.md`). Each field has the form `LENGTH:BYTES`,
//! followed by a line feed.

use super::records::{Frame, Record};
use bytes::Bytes;

const DAMAGED: &str = "a field of the journal is damaged";

/// The value of the snapshot version field in an entry that is itself a snapshot.
const NO_VERSION: u64 = 0;

/// One version of a collection that is a journal.
#[derive(Debug, PartialEq, Eq)]
pub struct JournalEntry {
    /// Version of the snapshot that a change builds on; `None` in a snapshot.
    pub snapshot_version: Option<u64>,
    /// The frame of a snapshot; `None` in a change.
    pub frame: Option<Frame>,
    /// All records of a snapshot, or the changed ones.
    pub records: Vec<Record>,
}

impl JournalEntry {
    /// Reads the content of a version.
    ///
    /// # Errors
    /// A description of the damage.
    pub fn decode(mut rest: Bytes) -> Result<Self, &'static str> {
        let version: u64 = take_text(&mut rest)?.parse().map_err(|_| DAMAGED)?;
        let mut entry = Self { snapshot_version: Some(version), frame: None, records: Vec::new() };
        if version == NO_VERSION {
            let mut text = || take_text(&mut rest).map(Into::into);
            let open = text()?;
            let separator = text()?;
            let close = text()?;
            let empty = text()?;
            // The next field may name an order of the records, on which no reader relies.
            take(&mut rest)?;
            entry.frame = Some(Frame { open, separator, close, empty });
            entry.snapshot_version = None;
        }
        while !rest.is_empty() {
            entry.records.push(Record {
                heading: take(&mut rest)?,
                key: take(&mut rest)?,
                content: take(&mut rest)?,
            });
        }
        Ok(entry)
    }
}

pub(super) fn encode_snapshot<'a>(frame: &Frame, records: impl Iterator<Item = &'a Record>) -> Vec<u8> {
    let mut bytes = Vec::new();
    put(&mut bytes, NO_VERSION.to_string().as_bytes());
    for text in [&frame.open, &frame.separator, &frame.close, &frame.empty] {
        put(&mut bytes, text.as_bytes());
    }
    put(&mut bytes, b"");
    records.for_each(|record| put_record(&mut bytes, record));
    bytes
}

pub(super) fn encode_change(snapshot_version: u64, changes: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::new();
    put(&mut bytes, snapshot_version.to_string().as_bytes());
    changes.iter().for_each(|record| put_record(&mut bytes, record));
    bytes
}

fn put_record(bytes: &mut Vec<u8>, record: &Record) {
    for field in [&record.heading, &record.key, &record.content] {
        put(bytes, field);
    }
}

fn put(bytes: &mut Vec<u8>, field: &[u8]) {
    bytes.extend_from_slice(field.len().to_string().as_bytes());
    bytes.push(b':');
    bytes.extend_from_slice(field);
    bytes.push(b'\n');
}

fn take(rest: &mut Bytes) -> Result<Bytes, &'static str> {
    let colon = rest.iter().position(|byte| *byte == b':').ok_or(DAMAGED)?;
    let length: usize =
        std::str::from_utf8(&rest[..colon]).ok().and_then(|text| text.parse().ok()).ok_or(DAMAGED)?;
    let end = length.checked_add(colon + 1).filter(|end| rest.get(*end) == Some(&b'\n')).ok_or(DAMAGED)?;
    Ok(rest.split_to(end + 1).slice(colon + 1..end))
}

fn take_text(rest: &mut Bytes) -> Result<String, &'static str> {
    String::from_utf8(take(rest)?.to_vec()).map_err(|_| DAMAGED)
}
