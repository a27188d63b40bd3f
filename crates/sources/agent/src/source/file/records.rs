//! Reads the log records of one file for the receiver `filelog`.

use super::names::is_packed;
use super::reader::{Chunk, FileReader, ReadBuffer};
use crate::stage::log_receiver::{Filelog, SplitState, Token};
use otel_operators::{Attributes, LogRecord, Value, text};
use std::fs::File;
use std::io;
use std::path::Path;
use std::time::Instant;
use wire::otlp::value::KeyValue;

/// Room for the attributes that operators usually add.
const SPARE_ATTRIBUTES: usize = 2;

/// The state of a file between two reads.
pub struct FileRecords {
    /// The attributes of the file and of its header.
    attributes: Attributes,
    /// An empty record, whose clones share one resource.
    blank: LogRecord,
    is_in_header: bool,
    /// Number of the last record.
    number: i64,
    split: SplitState,
    /// Offset at which the last read ended, and since when it has ended there.
    end: (u64, Instant),
}

/// Calls `visit` with each record that the file at `path` has now.
///
/// # Errors
/// Errors of the file.
pub fn read_records(
    filelog: &Filelog,
    path: &Path,
    now_ns: i64,
    visit: &mut dyn FnMut(Box<LogRecord>),
) -> io::Result<()> {
    let file = File::open(path)?;
    let encoding = filelog.splitter.encoding;
    let mut reader = if is_packed(path) {
        FileReader::compressed(path, file, 0, encoding)?
    } else {
        FileReader::plain(file, 0, encoding)?
    };
    let mut state = FileRecords::new(filelog, path, &reader, now_ns);
    let mut buffer = ReadBuffer::default();
    while let Chunk::Text(text) = reader.read(&mut buffer)? {
        let is_final = !reader.has_more(&text);
        let Some(records) = state.take(filelog, &mut reader, &text, is_final, now_ns) else { break };
        records.into_iter().for_each(|(_, record)| visit(record));
    }
    Ok(())
}

impl FileRecords {
    /// Prepares to continue at the position of `reader`. The text before it is read again if it has a header or records to count.
    pub fn new(filelog: &Filelog, path: &Path, reader: &FileReader, now_ns: i64) -> Self {
        let mut state = Self {
            attributes: filelog.attributes_of(path),
            blank: LogRecord::default(),
            is_in_header: filelog.header.is_some(),
            number: 0,
            split: SplitState::default(),
            end: (0, Instant::now()),
        };
        if reader.offset() > 0
            && (state.is_in_header || filelog.has_record_number)
            && let Err(error) =
                reader.reopen().and_then(|past| state.replay(filelog, past, reader.offset(), now_ns))
        {
            tracing::warn!(file = %path.display(), %error, "cannot read the start of a file again; its header and record numbers are unknown");
        }
        state
    }

    /// Reads the file through `past` up to the offset `end`, discarding the records, to restore the header
    /// attributes and the record number.
    fn replay(&mut self, filelog: &Filelog, mut past: FileReader, end: u64, now_ns: i64) -> io::Result<()> {
        let mut buffer = ReadBuffer::default();
        while self.is_in_header || filelog.has_record_number {
            let Chunk::Text(mut text) = past.read(&mut buffer)? else { break };
            let left = usize::try_from(end - past.offset()).unwrap_or(usize::MAX);
            text.truncate(left);
            if text.is_empty() || self.take(filelog, &mut past, &text, text.len() == left, now_ns).is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Consumes the complete records in `text`, which `reader` has just read, and returns each with its
    /// offset. Returns `None` if the file has to grow first. The list can be empty, for example if only
    /// header lines were read.
    pub fn take(
        &mut self,
        filelog: &Filelog,
        reader: &mut FileReader,
        text: &[u8],
        is_final: bool,
        now_ns: i64,
    ) -> Option<Vec<(u64, Box<LogRecord>)>> {
        let offset = reader.offset();
        let has_more = reader.has_more(text);
        if self.end.0 != offset + text.len() as u64 {
            self.end = (offset + text.len() as u64, Instant::now());
        }
        let is_idle = !filelog.flush_period.is_zero() && self.end.1.elapsed() >= filelog.flush_period;
        let is_final = is_final || (!has_more && (is_idle || reader.is_compressed()));
        let header = filelog.header.as_ref().filter(|_| self.is_in_header);
        let splitter = header.map_or(&filelog.splitter, |header| &header.splitter);
        let (mut tokens, mut used) = splitter.split(text, reader.encoding(), is_final, &mut self.split);
        if used == 0 {
            return (has_more && reader.widen(text)).then(Vec::new);
        }
        if let Some(header) = header {
            for Token { start, body } in tokens.drain(..) {
                if !header.read(body, &mut self.attributes, now_ns) {
                    // The first line that does not belong to the header stays unconsumed, so that the next
                    // call splits it as a record.
                    (used, self.is_in_header, self.split) = (start, false, SplitState::default());
                    break;
                }
            }
        }
        reader.advance(&text[..used]);
        let record = |Token { start, body }| {
            let offset = offset + start as u64;
            self.number += 1;
            (!body.is_empty()).then(|| (offset, self.record(filelog, body, offset)))
        };
        Some(tokens.into_iter().filter_map(record).collect())
    }

    fn record(&self, filelog: &Filelog, body: Vec<u8>, offset: u64) -> Box<LogRecord> {
        let mut attributes = Vec::with_capacity(self.attributes.len() + SPARE_ATTRIBUTES);
        attributes.extend_from_slice(&self.attributes);
        if filelog.has_record_number {
            attributes
                .push(KeyValue { key: b"log.file.record_number".into(), value: Value::Int(self.number) });
        }
        if filelog.has_record_offset {
            attributes
                .push(KeyValue { key: b"log.file.record_offset".into(), value: Value::Int(offset as i64) });
        }
        Box::new(LogRecord { body: text(body), attributes, ..self.blank.clone() })
    }
}
