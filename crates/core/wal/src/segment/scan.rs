//! Scanner that reads a segment record by record and continues after damaged bytes. It holds one record in
//! memory.
//!
//! Every record header begins with the segment's random 8-byte mark. After damage, `next_valid` searches for
//! the next occurrence of the mark, and `check` tests whether a record starts there: the header's check
//! value, the sequence number and the payload's checksum must all be right. The bytes in between are reported
//! as one `Event::Damage`.

use super::{
    HEADER_BYTES, Header, HeaderError, PAYLOAD_MAX_BYTES, RECORD_HEADER_BYTES, RecordHeader,
    payload_checksum, unknown_version,
};
use bytes::Bytes;
use memchr::memmem;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

/// Bytes read at once, unless a record is longer.
const WINDOW_BYTES: usize = 1 << 20;

/// Random access to the bytes of a segment.
pub trait Source {
    /// Length in bytes.
    ///
    /// # Errors
    /// Errors of the source.
    fn length(&self) -> io::Result<u64>;

    /// Fills `into` with the bytes from `offset` on.
    ///
    /// # Errors
    /// [`io::ErrorKind::UnexpectedEof`] when the source is too short, and errors of the source.
    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()>;
}

impl Source for File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        self.read_exact_at(into, offset)
    }
}

impl Source for &[u8] {
    fn length(&self) -> io::Result<u64> {
        Ok(self.len() as u64)
    }

    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        let start = usize::try_from(offset).map_err(|_| io::ErrorKind::UnexpectedEof)?;
        let end = start.checked_add(into.len()).ok_or(io::ErrorKind::UnexpectedEof)?;
        into.copy_from_slice(self.get(start..end).ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }
}

/// Part of a segment, as found by a scanner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A valid record.
    Record {
        /// Number of the record in its segment.
        sequence: u64,
        /// Payload as it was appended.
        payload: Bytes,
    },
    /// Bytes in which no valid record starts.
    Damage {
        /// Start of the damaged range in the segment.
        offset: u64,
        /// Length of the damaged range.
        bytes: u64,
    },
}

/// Reads the events of one segment in order.
#[derive(Debug)]
pub struct Scanner<S> {
    window: Window<S>,
    mark: u64,
    offset: u64,
    /// Smallest sequence number that the next record may have.
    next_sequence: u64,
    /// End of the last valid record, or of the valid header if no record was found yet.
    valid_end: u64,
    /// Length of the damaged header, reported as the first event.
    header_damage: Option<u64>,
}

/// Result of looking for a record at an offset.
enum RecordCheck {
    Valid(RecordHeader),
    /// The header is valid but the payload is not. The record ends at `end`.
    BadPayload {
        end: u64,
    },
    NoRecord,
}

impl<S: Source> Scanner<S> {
    /// Starts to scan `source`. If `segment` is given, a header with another segment number counts as
    /// damaged.
    ///
    /// # Errors
    /// [`io::ErrorKind::Unsupported`] for an unknown version, and errors of the source.
    pub fn new(source: S, segment: Option<u64>) -> io::Result<Self> {
        let mut window = Window::new(source)?;
        let header = Header::decode(window.bytes(0, HEADER_BYTES)?.unwrap_or_default());
        let header = match header {
            Ok(header) if segment.is_none_or(|number| number == header.segment) => Some(header),
            Ok(_) | Err(HeaderError::Damaged) => None,
            Err(HeaderError::Version(version)) => {
                let what = unknown_version(version);
                return Err(io::Error::new(io::ErrorKind::Unsupported, what));
            }
        };
        let offset = HEADER_BYTES as u64;
        let mut scanner =
            Self { window, mark: 0, offset, next_sequence: 0, valid_end: 0, header_damage: None };
        if let Some(header) = header {
            scanner.mark = header.mark;
            scanner.valid_end = offset;
        } else {
            scanner.recover_mark()?;
        }
        Ok(scanner)
    }

    /// Takes the mark from the first record because the header is damaged. Without a valid first record, the
    /// whole segment is reported as damaged.
    fn recover_mark(&mut self) -> io::Result<()> {
        let first = self.window.bytes(self.offset, RECORD_HEADER_BYTES)?.and_then(RecordHeader::decode);
        self.mark = first.map_or(0, |header| header.mark);
        if !matches!(self.check(self.offset)?, RecordCheck::Valid(_)) {
            self.offset = self.window.length;
        }
        self.header_damage = Some(self.offset);
        Ok(())
    }

    /// Reads the length of the source again, because the source may have grown.
    ///
    /// # Errors
    /// Errors of the source.
    pub fn refresh_length(&mut self) -> io::Result<()> {
        self.window.length = self.window.source.length()?;
        Ok(())
    }

    /// Returns the next event, or `None` at the end of the segment.
    ///
    /// # Errors
    /// Errors of the source. Damage is an event.
    #[expect(clippy::should_implement_trait, reason = "fallible: io::Result<Option> reads better with `?`")]
    pub fn next(&mut self) -> io::Result<Option<Event>> {
        if let Some(bytes) = self.header_damage.take() {
            return Ok(Some(Event::Damage { offset: 0, bytes }));
        }
        if self.offset >= self.window.length {
            return Ok(None);
        }
        let offset = self.offset;
        if let RecordCheck::Valid(header) = self.check(offset)? {
            let start = offset + RECORD_HEADER_BYTES as u64;
            let payload = self.window.bytes(start, header.length as usize)?.unwrap_or_default();
            let payload = Bytes::copy_from_slice(payload);
            self.offset = start + u64::from(header.length);
            self.valid_end = self.offset;
            self.next_sequence = header.sequence + 1;
            return Ok(Some(Event::Record { sequence: header.sequence, payload }));
        }
        self.offset = self.next_valid(offset)?;
        Ok(Some(Event::Damage { offset, bytes: self.offset - offset }))
    }

    /// Bytes scanned so far.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Length of the segment in bytes.
    pub fn length(&self) -> u64 {
        self.window.length
    }

    /// End of the last valid record so far, or of the header if there is none. 0 if nothing was valid.
    pub fn valid_end(&self) -> u64 {
        self.valid_end
    }

    /// Offset of the next valid record at or after `from`, or the end of the segment.
    fn next_valid(&mut self, from: u64) -> io::Result<u64> {
        let mut at = from;
        loop {
            at = match self.check(at)? {
                RecordCheck::Valid(_) => return Ok(at),
                RecordCheck::BadPayload { end } => end,
                RecordCheck::NoRecord => at + 1,
            };
            match self.window.find(&self.mark.to_le_bytes(), at)? {
                Some(found) => at = found,
                None => return Ok(self.window.length),
            }
        }
    }

    fn check(&mut self, at: u64) -> io::Result<RecordCheck> {
        let header = self.window.bytes(at, RECORD_HEADER_BYTES)?.and_then(RecordHeader::decode);
        let Some(header) = header.filter(|header| self.is_plausible(header, at)) else {
            return Ok(RecordCheck::NoRecord);
        };
        let length = header.length as usize;
        let start = at + RECORD_HEADER_BYTES as u64;
        Ok(match self.window.bytes(start, length)? {
            Some(payload) if payload_checksum(payload) == header.payload_checksum => {
                RecordCheck::Valid(header)
            }
            Some(_) => RecordCheck::BadPayload { end: start + length as u64 },
            None => RecordCheck::NoRecord,
        })
    }

    /// Whether `header`, found at offset `at`, can belong to this segment. Each earlier record takes at least
    /// a record header, which bounds the sequence number from above.
    fn is_plausible(&self, header: &RecordHeader, at: u64) -> bool {
        let most = at.saturating_sub(HEADER_BYTES as u64) / RECORD_HEADER_BYTES as u64;
        header.mark == self.mark
            && (self.next_sequence..=most).contains(&header.sequence)
            && header.length as usize <= PAYLOAD_MAX_BYTES
    }
}

/// Buffered part of a source.
#[derive(Debug)]
struct Window<S> {
    source: S,
    length: u64,
    start: u64,
    buffer: Vec<u8>,
}

impl<S: Source> Window<S> {
    fn new(source: S) -> io::Result<Self> {
        let length = source.length()?;
        Ok(Self { source, length, start: 0, buffer: Vec::new() })
    }

    /// Returns `count` bytes from `offset` on, or `None` if the source is too short.
    fn bytes(&mut self, offset: u64, count: usize) -> io::Result<Option<&[u8]>> {
        if offset.checked_add(count as u64).is_none_or(|end| end > self.length) {
            return Ok(None);
        }
        let buffer_end = self.start + self.buffer.len() as u64;
        if offset < self.start || offset + count as u64 > buffer_end {
            self.fetch(offset, count.max(WINDOW_BYTES))?;
        }
        let from = (offset - self.start) as usize;
        Ok(self.buffer.get(from..from + count))
    }

    /// Fills the buffer with up to `count` bytes from `offset` on.
    fn fetch(&mut self, offset: u64, count: usize) -> io::Result<()> {
        let count = (self.length - offset).min(count as u64) as usize;
        // Empties the buffer before reading, so that a failed read leaves no wrong bytes in it.
        self.buffer.clear();
        self.start = offset;
        let mut buffer = std::mem::take(&mut self.buffer);
        // A single long record must not leave a large buffer for the rest of the segment.
        if buffer.capacity() > 2 * WINDOW_BYTES.max(count) {
            buffer = Vec::new();
        }
        buffer.resize(count, 0);
        self.source.read_at(offset, &mut buffer)?;
        self.buffer = buffer;
        Ok(())
    }

    /// Offset of the first `needle` at or after `from`.
    fn find(&mut self, needle: &[u8], mut from: u64) -> io::Result<Option<u64>> {
        let finder = memmem::Finder::new(needle);
        while from < self.length {
            let count = (self.length - from).min(WINDOW_BYTES as u64) as usize;
            let piece = self.bytes(from, count)?.unwrap_or_default();
            if let Some(at) = finder.find(piece) {
                return Ok(Some(from + at as u64));
            }
            // Chunks overlap, because the needle may span a chunk boundary.
            let overlap = if from + count as u64 == self.length { 0 } else { needle.len() - 1 };
            from += (count - overlap) as u64;
        }
        Ok(None)
    }
}
