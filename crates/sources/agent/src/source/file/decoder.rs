//! Turns the bytes of a file's lines into text.

use logfile::{Encoding, encoding};
use std::borrow::Cow;

/// Streams of a container, as lines in the CRI format name them.
const STREAMS: [&[u8]; 2] = [b"stdout", b"stderr"];

/// Decodes the lines of one file, in their order.
pub struct LineDecoder {
    /// Encoding of all lines, by the settings or the start of the file. `None` for UTF-8 and for an unknown one.
    fixed: Option<Encoding>,
    /// Encoding of the lines that are not UTF-8. It applies to no others, because one stray byte is enough to cause a guess.
    guessed: Option<Encoding>,
    /// Whether the file is known to be UTF-8. Invalid bytes then count as corruption, and no encoding is
    /// guessed.
    has_utf8: bool,
    /// For each stream, the leading bytes of a character that the container runtime has split at the end of
    /// the last line.
    cut_characters: [Vec<u8>; 2],
}

impl LineDecoder {
    /// A decoder for `encoding`, which is detected if it is `None`.
    pub fn new(encoding: Option<Encoding>) -> Self {
        Self {
            fixed: encoding.filter(|encoding| !encoding.is_utf8()),
            guessed: None,
            has_utf8: encoding.is_some_and(Encoding::is_utf8),
            cut_characters: Default::default(),
        }
    }

    /// The encoding of all lines, unless it is UTF-8 or unknown.
    pub fn fixed_encoding(&self) -> Option<Encoding> {
        self.fixed
    }

    /// Decodes `line`. `evidence` is the line plus the text after it, and is used if the encoding must be
    /// guessed.
    pub fn decode(&mut self, line: &[u8], is_first: bool, evidence: &[u8]) -> String {
        if let Some(encoding) = self.fixed {
            let text = encoding.decode(line);
            let text: &str = &text;
            let text = text.strip_prefix('\u{feff}').unwrap_or(text);
            return text.strip_suffix('\r').unwrap_or(text).to_owned();
        }
        // A log that was truncated while its writer had it open can begin with NUL bytes.
        let zeros = line.iter().take_while(|byte| **byte == 0).count();
        let line = &line[zeros..];
        if self.cut_characters.iter().all(Vec::is_empty)
            && let Some(text) = self.valid_text(line, is_first)
        {
            return text;
        }
        let line = self.with_whole_characters(line);
        if let Some(text) = self.valid_text(&line, is_first) {
            return text;
        }
        if is_mostly_utf8(&line) || (self.has_utf8 && self.guessed.is_none()) {
            return String::from_utf8_lossy(&line).into_owned();
        }
        self.guessed.get_or_insert_with(|| encoding::guess(evidence)).decode(&line).into_owned()
    }

    fn valid_text(&mut self, line: &[u8], is_first: bool) -> Option<String> {
        let text = std::str::from_utf8(line).ok()?;
        self.has_utf8 |= !text.is_ascii();
        let text = if is_first { text.strip_prefix('\u{feff}').unwrap_or(text) } else { text };
        Some(text.to_owned())
    }

    /// Moves an incomplete character from the end of a partial CRI line to the next line of its stream. Runtimes cut lines
    /// after a number of bytes.
    fn with_whole_characters<'l>(&mut self, line: &'l [u8]) -> Cow<'l, [u8]> {
        let Some(CriLine { prefix, stream, is_part, content }) = CriLine::parse(line) else {
            return Cow::Borrowed(line);
        };
        let cut = &mut self.cut_characters[stream];
        let mut whole = [prefix, cut.as_slice(), content].concat();
        let cut_bytes = if is_part { incomplete_end_bytes(&whole) } else { 0 };
        *cut = whole.split_off(whole.len() - cut_bytes);
        Cow::Owned(whole)
    }
}

/// A line such as `2019-01-01T01:00:00Z stdout P text`.
struct CriLine<'l> {
    /// All that precedes the content.
    prefix: &'l [u8],
    /// Index in [`STREAMS`].
    stream: usize,
    /// Whether the next line of the stream continues this one.
    is_part: bool,
    content: &'l [u8],
}

impl<'l> CriLine<'l> {
    fn parse(line: &'l [u8]) -> Option<Self> {
        let mut fields = line.splitn(4, |byte| *byte == b' ');
        let name = fields.nth(1)?;
        let flags = fields.next()?;
        let content = fields.next()?;
        let stream = STREAMS.iter().position(|stream| *stream == name)?;
        let is_part = flags == b"P" || flags.starts_with(b"P:");
        Some(Self { prefix: &line[..line.len() - content.len()], stream, is_part, content })
    }
}

/// Returns how many bytes at the end of `text` form an incomplete UTF-8 character. For `b"a\xE2\x82"`, which
/// ends with two of the three bytes in `€`, it returns 2.
pub fn incomplete_end_bytes(text: &[u8]) -> usize {
    let end = text.utf8_chunks().last().map(|chunk| chunk.invalid()).unwrap_or_default();
    let is_incomplete = std::str::from_utf8(end).is_err_and(|error| error.error_len().is_none());
    if is_incomplete { end.len() } else { 0 }
}

/// Whether `line` has more valid multi-byte characters than invalid sequences, which is rare in other
/// encodings.
fn is_mostly_utf8(line: &[u8]) -> bool {
    let mut valid = 0;
    let mut invalid = 0;
    for chunk in line.utf8_chunks() {
        valid += chunk.valid().chars().filter(|character| !character.is_ascii()).count();
        invalid += usize::from(!chunk.invalid().is_empty());
    }
    valid > invalid
}
