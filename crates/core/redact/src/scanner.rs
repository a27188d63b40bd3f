//! Finds the values of secret fields and options in a text, in the forms in which programs print them.
//!
//! The scanner walks over names and quoted strings. After a secret name, `field` finds the start of the value and `extent` its end. A part
//! with escapes is decoded and scanned again, so each form is also found inside JSON, URLs and XML.
//!
//! Scanning takes linear time: each lookahead is either bounded or skipped over afterwards, and the number of escape layers is limited.

mod decode;
mod extent;
mod field;
mod prose;

use crate::names::{self, Secrecy};
use decode::{DecodedText, Escape};
use std::ops::Range;

/// At most this many nested layers of escapes and colour codes are decoded.
const LAYERS_MAX: usize = 5;

/// Longest quoted string that counts as a name.
const NAME_BYTES_MAX: usize = 128;

/// Byte ranges of the secret values in `text`. They are never empty, but may overlap.
pub fn find(text: &[u8]) -> Vec<Range<usize>> {
    scan(text, 0)
}

/// Scans `text`, from which `layer` layers of escapes have already been decoded. If it has colour codes, only
/// the text without them is scanned.
fn scan(text: &[u8], layer: usize) -> Vec<Range<usize>> {
    let mut scanner = Scanner { text, layer, ..Scanner::default() };
    if !scanner.scan_decoded(0..text.len(), decode::colour) {
        let mut at = 0;
        while at < text.len() {
            at = scanner.step(at);
        }
    }
    scanner.found
}

#[derive(Default)]
struct Scanner<'t> {
    text: &'t [u8],
    layer: usize,
    found: Vec<Range<usize>>,
    /// Number of open brackets. Between brackets, a value without quotes may have spaces.
    open: usize,
    /// The value of `open` before the opening bracket of an object or list under a secret name, such as
    /// `"password": [1, 2]`. It is `None` outside such an object or list.
    secret_from: Option<usize>,
    /// Byte range of the secret name that `secret_from` belongs to.
    secret_name: Range<usize>,
    /// End of the last quoted string.
    string_end: usize,
    /// Position of the quote that revealed an earlier quote to be unpaired. All quotes between the two are
    /// escaped, so no string starts before this position.
    stray_end: usize,
    /// End of the last part that was decoded for `\`, `%` and `&`.
    decoded_ends: [usize; 3],
}

impl Scanner<'_> {
    /// Scans the token at `at`, and returns the position at which scanning continues.
    fn step(&mut self, at: usize) -> usize {
        let text = self.text;
        let rest = &text[at..];
        match rest[0] {
            b'"' if at >= self.stray_end => return self.string(at),
            b'{' | b'[' | b'(' => self.open += 1,
            b'}' | b']' | b')' => {
                self.open = self.open.saturating_sub(1);
                self.secret_from = self.secret_from.filter(|from| *from < self.open);
            }
            b'\\' => {
                if let Some((_, length)) = decode::backslash(rest) {
                    self.scan_around(at, 0, decode::backslash, b"\"");
                    return at + length;
                }
            }
            b'%' if decode::percent(rest).is_some() => self.scan_around(at, 1, decode::percent, b"\"& \t\n"),
            b'&' if decode::entity(rest).is_some() => self.scan_around(at, 2, decode::entity, b"\""),
            byte if names::is_part(byte) => {
                let end = extent::skip(self.text, at, names::is_part);
                return self.named(at..end).unwrap_or(end);
            }
            _ => {}
        }
        at + 1
    }

    /// Scans the string whose opening double quote is at `at`, and returns the position at which scanning
    /// continues. The string may be the name of a field, or contain fields itself.
    fn string(&mut self, at: usize) -> usize {
        let content = at + 1..extent::closing_quote(self.text, at);
        // If a word directly follows the second quote, that quote opens a string, so the first quote was unpaired.
        if self.text.get(content.end + 1).is_some_and(|byte| names::is_part(*byte) && *byte != b'.') {
            self.stray_end = content.end;
            return at + 1;
        }
        let text = self.text;
        let name = &text[content.clone()];
        let is_name = name.len() <= NAME_BYTES_MAX
            && name
                .iter()
                .all(|byte| names::is_part(*byte) || !byte.is_ascii() || b" []:/@$*".contains(byte));
        let end = is_name.then(|| self.named(content.clone())).flatten();
        if end.is_none() || name.contains(&b' ') {
            self.scan_string(content.clone());
        }
        self.string_end = end.unwrap_or(content.end + 1);
        self.string_end
    }

    /// Scans the `content` of a string, in which each double quote is escaped.
    fn scan_string(&mut self, content: Range<usize>) {
        // Undecoded quotes remain only after `LAYERS_MAX` layers. Such content is not scanned, because it could nest without end.
        if !self.scan_decoded(content.clone(), decode::backslash)
            && !self.text[content.clone()].contains(&b'"')
        {
            let found = scan(&self.text[content.clone()], self.layer).into_iter();
            self.found.extend(found.map(|place| content.start + place.start..content.start + place.end));
        }
    }

    /// Records the value that follows `name` if it is secret, and returns the end of the value.
    fn named(&mut self, name: Range<usize>) -> Option<usize> {
        let text = &self.text[name.clone()];
        let parent = &self.text[self.secret_name.clone()];
        let inherited =
            (self.secret_from.is_some() && !names::is_reference(parent, text)).then_some(Secrecy::Always);
        // A closing bracket does not count, so that `"user[password]"` is found.
        let own = names::secrecy(text.strip_suffix(b"]").unwrap_or(text));
        // A name that is certainly secret decides first, then an enclosing secret object, and then an
        // ambiguous name.
        self.field(name, own.filter(|own| own.is_certain()).or(inherited).or(own)?)
    }

    /// Decodes and scans the text around `at`, up to the nearest of `borders` on each side, unless that part
    /// was already scanned. `kind` is the index of this type of escape in `decoded_ends`.
    fn scan_around(&mut self, at: usize, kind: usize, escape: Escape, borders: &[u8]) {
        if at < self.decoded_ends[kind] {
            return;
        }
        let from = self.decoded_ends[kind].max(self.string_end).min(at);
        let border = self.text[from..at].iter().rposition(|byte| borders.contains(byte));
        let start = border.map_or(from, |border| from + border + 1);
        let mut end = at;
        while end < self.text.len() && !borders.contains(&self.text[end]) {
            end += escape(&self.text[end..]).map_or(1, |(_, length)| length);
        }
        self.decoded_ends[kind] = end;
        self.scan_decoded(start..end, escape);
    }

    /// Decodes one layer of escapes in `part` and scans the result. Returns whether anything was decoded.
    fn scan_decoded(&mut self, part: Range<usize>, escape: Escape) -> bool {
        let decoded = (self.layer < LAYERS_MAX).then(|| DecodedText::new(&self.text[part.clone()], escape));
        let Some(decoded) = decoded.flatten() else { return false };
        let found = scan(&decoded.text, self.layer + 1).into_iter().map(|place| decoded.origin(&place));
        self.found.extend(found.map(|place| part.start + place.start..part.start + place.end));
        true
    }

    /// Records `place` as a secret if its value qualifies under `secrecy` and is not a placeholder.
    fn note(&mut self, place: Range<usize>, secrecy: Secrecy) {
        let value = &self.text[place.clone()];
        if secrecy.covers(value) && !prose::is_placeholder(value) {
            self.found.push(place);
        }
    }
}
