//! Splits the text of one file into lines, and decides when a last line without a line break is sent.
//!
//! `FileLines::take` cuts the text at each line break, and at the length limit within a long line. An
//! unterminated last line waits until the file has been idle for `REST`, or for `BUFFERED_REST` if it looks
//! as if its end is still in the writer's buffer (`is_last`).
//!
//! A position always points just after the bytes that were sent, even in the middle of a line. Nothing is
//! therefore sent twice if the line is continued later.

use super::decoder::incomplete_end_bytes;
use super::reader::FileReader;
use logfile::Encoding;
use serde::de::IgnoredAny;
use std::path::Path;
use std::time::{Duration, Instant};

/// Without `max_line_size`, lines longer than this are split. It equals the default limit of servers.
const DEFAULT_BYTES: usize = 256 << 10;
/// With `max_line_size`, at least this much of a line goes through the stages, which may shorten it.
const STAGED_BYTES_MIN: usize = 4 << 20;
/// Most bytes of one line that are held in memory.
const HELD_BYTES_MAX: usize = 32 << 20;
/// A last line without a line break is sent when its file has not grown for this long.
const REST: Duration = Duration::from_secs(10);
/// The longer wait that applies if the end of the line is probably still in its writer's buffer.
const BUFFERED_REST: Duration = Duration::from_secs(600);
/// Maximum length of an unterminated line that is copied to memory, in case the file is overwritten.
const WAITING_BYTES_MAX: usize = 16 << 10;
/// Write buffers are a multiple of this size, so a file that ends on such a boundary probably awaits a flush.
const BLOCK_BYTES: u64 = 1024;

/// How lines are read.
#[derive(Clone, Copy, Debug)]
pub struct LineRules {
    /// Longest line that is passed on whole.
    pub bytes_max: usize,
    /// Whether the rest of a longer line becomes further lines. Otherwise it is skipped, because `max_line_size` cuts or drops the line.
    pub splits: bool,
    /// [`REST`], except in tests.
    pub rest: Duration,
    /// [`BUFFERED_REST`], except in tests.
    pub buffered_rest: Duration,
}

impl LineRules {
    /// The rules for the setting `max_line_size`, where 0 is the default.
    pub fn new(max_line_size: usize) -> Self {
        let bytes_max = match max_line_size {
            0 => DEFAULT_BYTES,
            size => size.saturating_mul(2).clamp(STAGED_BYTES_MIN, HELD_BYTES_MAX),
        };
        Self {
            bytes_max,
            splits: max_line_size == 0 || max_line_size >= bytes_max,
            rest: REST,
            buffered_rest: BUFFERED_REST,
        }
    }
}

/// Lines that were taken from a file.
#[derive(Debug, Default)]
pub struct TakenLines {
    /// Each line with the offset at which it begins.
    pub lines: Vec<(u64, String)>,
    /// Number of lines that were split into several parts.
    pub split: u64,
}

/// Why a piece of text ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    LineBreak,
    Limit,
    /// The file ends here for now.
    File,
}

/// The state of a file between two reads.
pub struct FileLines {
    rules: LineRules,
    /// Number of parts of the current line that have already been emitted.
    parts: u64,
    last_end: End,
    /// Offset at which the last read ended, and since when it has ended there.
    end: (u64, Instant),
    /// Whether the size of the file, or of its last growth, is a multiple of the write buffer size.
    ends_at_block: bool,
    /// Copy of the unterminated last line, in case the file is overwritten. Empty if the line is longer than
    /// [`WAITING_BYTES_MAX`].
    waiting: Vec<u8>,
    has_warned_of_rest: bool,
    has_long_lines: bool,
}

impl FileLines {
    /// Prepares to continue at the position of `reader`.
    pub fn new(rules: LineRules, reader: &FileReader) -> Self {
        let is_within_line = !reader.tail().is_empty() && !reader.tail().ends_with(line_break(reader));
        Self {
            rules,
            parts: is_within_line.into(),
            last_end: if is_within_line { End::File } else { End::LineBreak },
            end: (reader.offset(), Instant::now()),
            ends_at_block: false,
            waiting: Vec::new(),
            has_warned_of_rest: false,
            has_long_lines: false,
        }
    }

    /// Starts again at the beginning of a truncated file. The next call of [`Self::take`] returns the
    /// unterminated line that was waiting.
    pub fn restart(&mut self, reader: &FileReader) {
        *self = Self { waiting: std::mem::take(&mut self.waiting), ..Self::new(self.rules, reader) };
    }

    /// Forgets the waiting line, because a copy of the file has it.
    pub fn forget_waiting(&mut self) {
        self.waiting.clear();
    }

    /// Splits `text`, which `reader` has just read from `path`, into lines. With `is_final`, nothing will
    /// follow `text`. Returns `None` if the file must first grow or stay idle for a while.
    pub fn take(
        &mut self,
        path: &Path,
        reader: &mut FileReader,
        text: &[u8],
        is_final: bool,
        now_ns: i64,
    ) -> Option<TakenLines> {
        if reader.is_closed() {
            return None;
        }
        let offset = reader.offset();
        let has_more = reader.has_more(text);
        let line_break = line_break(reader);
        self.note_end(offset + text.len() as u64);
        let bytes_max = HELD_BYTES_MAX.min(self.rules.bytes_max * line_break.len());
        let mut taken = TakenLines::default();
        let mut start = 0;
        // The unterminated line from the previous call is no longer in the file, so send the saved copy.
        if !text.starts_with(&self.waiting) {
            taken.lines.push((offset, reader.decode(&self.waiting, offset == 0, &self.waiting)));
        }
        while start < text.len() {
            let rest = &text[start..];
            // `length` is the size of the piece without its line break, and `next` is the size with it.
            let (length, next, end) = match line_end(rest, line_break) {
                Some((length, next)) if length <= bytes_max => (length, next, End::LineBreak),
                end if end.is_some() || rest.len() > bytes_max => {
                    let length = end_of_part(rest, bytes_max, reader.encoding());
                    (length, length, End::Limit)
                }
                _ if is_final || (!has_more && self.is_last(reader, rest, now_ns)) => {
                    let has_return = line_break.len() == 1 && rest.ends_with(b"\r");
                    (rest.len() - usize::from(has_return), rest.len(), End::File)
                }
                _ => break,
            };
            let is_skipped = self.last_end == End::Limit && !self.rules.splits;
            if !is_skipped {
                let line = reader.decode(&rest[..length], start == 0 && offset == 0, rest);
                self.add(path, offset + start as u64, line, &mut taken);
            } else if !std::mem::replace(&mut self.has_long_lines, true) {
                tracing::warn!(
                    file = %path.display(), read_bytes = self.rules.bytes_max,
                    "a log line is far longer than limits_config.max_line_size, so the stages get only its beginning"
                );
            }
            if end == End::LineBreak {
                self.parts = 0;
            }
            if !is_skipped || end == End::LineBreak {
                self.last_end = end;
            }
            start += next;
        }
        let waiting = &text[start..];
        self.waiting =
            if has_more || waiting.len() > WAITING_BYTES_MAX { Vec::new() } else { waiting.to_vec() };
        if start == 0 {
            // No line was complete. If the file has more text, try again with a larger read.
            let is_widened = has_more && !text.is_empty() && reader.widen(text);
            return (is_widened || !taken.lines.is_empty()).then_some(taken);
        }
        reader.advance(&text[..start]);
        Some(taken)
    }

    /// Adds a line, or a further part of one.
    fn add(&mut self, path: &Path, offset: u64, mut line: String, taken: &mut TakenLines) {
        if self.parts > 0 && line.is_empty() {
            return;
        }
        if self.last_end == End::File && !std::mem::replace(&mut self.has_warned_of_rest, true) {
            tracing::warn!(
                file = %path.display(),
                "a log has grown after a line without a line break was sent, so the new text is an entry of its own; if it belongs to \
                 that line, let the program write whole lines, for example with `stdbuf -oL`"
            );
        }
        let mut is_long = self.last_end == End::Limit;
        loop {
            // Decoding can make a line longer.
            let rest = (self.rules.splits && line.len() > self.rules.bytes_max)
                .then(|| line.split_off(line.floor_char_boundary(self.rules.bytes_max)));
            self.parts += 1;
            taken.split += u64::from(self.parts == 2);
            taken.lines.push((offset, line));
            let Some(rest) = rest else { break };
            (line, is_long) = (rest, true);
        }
        if is_long && !std::mem::replace(&mut self.has_long_lines, true) {
            tracing::warn!(
                file = %path.display(), limit_bytes = self.rules.bytes_max,
                "a log line is longer than the limit, and is sent as several entries; raise limits_config.max_line_size of the agent \
                 and of the server, up to 32 MiB"
            );
        }
    }

    /// Records that the readable text now ends at the offset `end`, and restarts the idle timer if that has
    /// changed.
    fn note_end(&mut self, end: u64) {
        if end != self.end.0 {
            self.ends_at_block =
                [end, end.abs_diff(self.end.0)].iter().any(|bytes| bytes.is_multiple_of(BLOCK_BYTES));
            self.end = (end, Instant::now());
        }
    }

    /// Whether the unterminated line `text` at the end of the file should be sent without waiting any longer
    /// for its line break.
    fn is_last(&self, reader: &FileReader, text: &[u8], now_ns: i64) -> bool {
        if reader.is_compressed() {
            return true;
        }
        let rest = self.end.1.elapsed();
        // Sending half of a UTF-16 code unit would misalign all later ones.
        if rest < self.rules.rest || !text.len().is_multiple_of(line_break(reader).len()) {
            return false;
        }
        let is_buffered = self.ends_at_block || incomplete_end_bytes(text) > 0 || is_open_json(text);
        !is_buffered || rest.max(reader.age(now_ns)) >= self.rules.buffered_rest
    }
}

/// Whether `text` is the beginning of a JSON object, such as a record of Docker.
fn is_open_json(text: &[u8]) -> bool {
    text.starts_with(b"{") && serde_json::from_slice::<IgnoredAny>(text).is_err_and(|error| error.is_eof())
}

fn line_break(reader: &FileReader) -> &'static [u8] {
    match reader.encoding().map(Encoding::name) {
        Some("UTF-16LE") => b"\n\0",
        Some("UTF-16BE") => b"\0\n",
        _ => b"\n",
    }
}

/// Returns the length of the first line in `text`, without and with its line break; `None` if there is no
/// line break.
fn line_end(text: &[u8], line_break: &[u8]) -> Option<(usize, usize)> {
    if line_break.len() == 1 {
        let end = memchr::memchr(b'\n', text)?;
        let has_return = end > 0 && text[end - 1] == b'\r';
        return Some((end - usize::from(has_return), end + 1));
    }
    let end = 2 * text.as_chunks::<2>().0.iter().position(|unit| *unit == line_break)?;
    Some((end, end + 2))
}

/// Returns where to split a line that is longer than `bytes_max`. It never splits a UTF-8 character.
fn end_of_part(text: &[u8], bytes_max: usize, encoding: Option<Encoding>) -> usize {
    let is_continuation = |at: &usize| encoding.is_none() && text[*at] & 0xc0 == 0x80;
    (bytes_max - 3..=bytes_max).rev().find(|at| !is_continuation(at)).unwrap_or(bytes_max)
}
