//! Finds hidden fields in any text: logfmt, URLs, headers, XML, printed objects, and JSON that is truncated or has a prefix.
//!
//! `find` visits every `:`, `=` and `>`, even inside other values, so a stray quote cannot make it miss a
//! field. At each one, `pair` or `element` reads the key to the left and guesses the `Syntax`. If the key's
//! path is hidden, `value` finds the extent of the value. Otherwise, a value with members extends the
//! `FieldPath`, so that `user={email=x}` gives the path `user.email`. Where the end of a value is uncertain,
//! the later end is chosen.

use super::escapes::DecodedText;
use super::json::{block_end, closing_quote};
use super::{Edit, StringPaths, has_members};
use crate::field_name::{NAME_BYTES_MAX, is_word_byte};
use crate::rule::{Rules, hides_field};
use crate::value_kind::{skip, skip_back};

/// Maximum number of passes over a text; nested values cause repeated passes. If a text needs more, the rest of it is hidden.
const PASSES_MAX: usize = 64;

/// Maximum number of elements that one end tag closes. HTML elements, such as `<br>`, may have no end tag of
/// their own.
const UNCLOSED_MAX: usize = 16;

/// The keys from the outermost object to the current field, joined with dots.
pub struct FieldPath {
    keys: Vec<u8>,
    /// Length of the keys that lead to the text itself.
    root_len: usize,
    /// Length of `keys` at the start of each open object or array.
    parents: Vec<usize>,
}

impl FieldPath {
    pub fn below(parent: &[u8]) -> Self {
        Self { keys: parent.to_vec(), root_len: parent.len(), parents: Vec::new() }
    }

    /// Returns the tail of the path. A hidden name that ends in a deeper key can only begin within this part.
    pub fn end(&self) -> &[u8] {
        &self.keys[self.keys.len().saturating_sub(2 * NAME_BYTES_MAX)..]
    }

    fn parent_len(&self) -> usize {
        self.parents.last().copied().unwrap_or(self.root_len)
    }

    pub fn enter(&mut self) {
        self.parents.push(self.keys.len());
    }

    pub fn leave(&mut self) {
        self.parents.pop();
        self.keys.truncate(self.parent_len());
    }

    pub fn set_key(&mut self, key: &[u8]) -> &Self {
        self.keys.truncate(self.parent_len());
        if !self.keys.is_empty() {
            self.keys.push(b'.');
        }
        let has_escapes = key.iter().any(|byte| matches!(byte, b'\\' | b'%'));
        let decoded = has_escapes.then(|| DecodedText::without_escapes(key)).flatten();
        self.keys.extend_from_slice(decoded.as_ref().map_or(key, |decoded| &decoded.text));
        self
    }

    pub fn is_hidden(&self, rules: &Rules) -> bool {
        // A field name that begins earlier in the path ends within a parent key, and was already found there.
        hides_field(rules, &self.keys[self.parent_len().saturating_sub(2 * NAME_BYTES_MAX)..])
    }
}

/// Syntax of a pair. It decides where a value without quotes ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// `"key": value` ends at a comma or closing bracket.
    Json,
    /// `""key"": value` is JSON in a column of CSV, and ends likewise.
    JsonInCsv,
    /// `?key=value` ends at `&` or a space.
    Url,
    /// `key=value` and `key:value` end at the next pair.
    Logfmt,
    /// `key: value` ends with the line.
    Header,
    /// `<key>value` ends at the end tag.
    Xml,
}

struct Pair<'t> {
    key: &'t [u8],
    syntax: Syntax,
    value_start: usize,
}

/// A value whose members are being searched.
struct Parent<'t> {
    /// End offset of the value. For an XML element, this is the end of the enclosing value.
    end: usize,
    /// The name in the tag that ends an element; empty for other values.
    tag: &'t [u8],
}

/// Returns the edits for the values of hidden fields in `text`, which is the value at the path `parent`. Adds
/// to `paths` the field path of each double-quoted string that has members.
pub fn find(rules: &Rules, parent: &[u8], text: &[u8], paths: &mut StringPaths) -> Vec<Edit> {
    let mut edits = Vec::new();
    let mut path = FieldPath::below(parent);
    let mut parents = Vec::<Parent<'_>>::new();
    let mut quotes = QuoteState::default();
    let mut searched_bytes = 0;
    let mut last = 0;
    let mut tag = &text[..0];
    for at in memchr::memchr3_iter(b':', b'=', b'>', text) {
        // The name of the tag in which `at` lies. An end tag's name begins with its slash.
        if let Some(open) = memchr::memrchr(b'<', &text[last..at]).map(|open| last + open + 1) {
            tag = &text[open..skip(text, open, |byte| is_word_byte(byte) || b"_-.:/".contains(&byte))];
        }
        last = at;
        // An end tag closes the innermost open element of that name, and any unclosed elements inside it.
        if text[at] == b'>'
            && let [b'/', name @ ..] = std::mem::take(&mut tag)
        {
            let mut elements = parents.iter().rev().take(UNCLOSED_MAX).take_while(|one| !one.tag.is_empty());
            let closed = elements.position(|one| one.tag == name).map_or(0, |depth| depth + 1);
            parents.iter_mut().rev().take(closed).for_each(|one| one.end = at);
        }
        while parents.pop_if(|one| one.end <= at).is_some() {
            path.leave();
        }
        let Some(pair) = (if text[at] == b'>' { element(text, at) } else { pair(text, at) }) else {
            continue;
        };
        let start = pair.value_start;
        let is_element = pair.syntax == Syntax::Xml;
        // The first key in `user=Account(name=a)` is read as `Account(name`, but the type name is not part of
        // the path.
        let inner_key = memchr::memrchr2(b'(', b'[', pair.key).map(|open| &pair.key[open + 1..]);
        // An attribute continues the path of its element. A hidden element's attributes, such as its type,
        // stay visible.
        let is_attribute =
            text[at] == b'=' && (1..=NAME_BYTES_MAX).contains(&tag.len()) && !hides_field(rules, tag);
        let attribute = is_attribute.then(|| [local_name(tag), local_name(pair.key)].join(&b'.'));
        // Try each reading of the key. If none is hidden, the last one stays in the path.
        let keys =
            [attribute.as_deref(), inner_key, Some(pair.key), is_element.then(|| local_name(pair.key))];
        if keys.into_iter().flatten().any(|key| path.set_key(key).is_hidden(rules)) {
            let edit = value(text, &pair, quotes.is_open_at(text, at));
            searched_bytes += edit.place.len();
            edits.push(edit);
        } else if is_element && text[start..].trim_ascii_start().starts_with(b"<") {
            parents.push(Parent { end: parents.last().map_or(text.len(), |one| one.end), tag: pair.key });
            path.enter();
        } else if let Some(end) = members_end(text, start) {
            paths.extend((text[start] == b'"').then(|| (start + 1, path.end().to_vec())));
            searched_bytes += end - at;
            parents.push(Parent { end, tag: &[] });
            path.enter();
        }
        if searched_bytes > PASSES_MAX * text.len() {
            edits.push(Edit::plain(at + 1..text.len()));
            break;
        }
    }
    edits
}

/// A name of XML without the prefix of its namespace.
fn local_name(name: &[u8]) -> &[u8] {
    &name[memchr::memrchr(b':', name).map_or(0, |colon| colon + 1)..]
}

/// End of the value at `at`, if that is an object, an array, or a string with members.
fn members_end(text: &[u8], at: usize) -> Option<usize> {
    match text[at..] {
        // Some programs put JSON between quotes without escaping it.
        [b'"', b'{', b'"', next, ..] if is_word_byte(next) => Some(block_end(text, at + 1)),
        [quote @ (b'"' | b'\''), ref rest @ ..] => {
            has_members(rest).then(|| closing_quote(text, at + 1, quote))
        }
        _ => block_start(text, at).map(|open| block_end(text, open)),
    }
}

/// Position of the bracket of the object at `at`, which may follow the name of its type.
fn block_start(text: &[u8], at: usize) -> Option<usize> {
    let end = skip(text, at, |byte| is_word_byte(byte) || b"_.$&@".contains(&byte));
    match text[end..] {
        [b'{' | b'[' | b'(', ..] => Some(end),
        [b' ', b'{', ..] => Some(end + 1),
        _ => None,
    }
}

/// Tracks whether a double-quoted string is open while a text is scanned from left to right.
#[derive(Default)]
struct QuoteState {
    position: usize,
    is_open: bool,
}

impl QuoteState {
    fn is_open_at(&mut self, text: &[u8], at: usize) -> bool {
        while self.position < at {
            let quote = closing_quote(&text[..at], self.position, b'"');
            if quote < at {
                // A quote directly after a letter or digit never opens a string.
                self.is_open = !self.is_open && !text[..quote].last().is_some_and(u8::is_ascii_alphanumeric);
            }
            self.position = quote + 1;
        }
        self.is_open
    }
}

/// Returns the XML element whose start tag ends with the `>` at `at`. End tags and self-closing tags give
/// `None`.
fn element(text: &[u8], at: usize) -> Option<Pair<'_>> {
    let open = memchr::memrchr2(b'<', b'>', &text[..at])?;
    let end = skip(text, open + 1, |byte| is_word_byte(byte) || b"_-.:".contains(&byte));
    let is_tag =
        text[open] == b'<' && end > open + 1 && (end == at || text[end] <= b' ') && text[at - 1] != b'/';
    is_tag.then(|| Pair { key: &text[open + 1..end], syntax: Syntax::Xml, value_start: at + 1 })
}

/// Returns the pair whose `:` or `=` is at `at`, or `None` if there is no key or the value is missing.
fn pair(text: &[u8], at: usize) -> Option<Pair<'_>> {
    // The first colon of `a::b` and the colon of `://` are not separators. `=>` and `==` are two bytes long.
    let behind = match text[at..] {
        [b':', b':', b'a'..=b'z' | b'A'..=b'Z', ..] | [b':', b'/', b'/', ..] => return None,
        [b'=', b'>' | b'=', ..] => at + 2,
        _ => at + 1,
    };
    let is_colon = text[at] == b':';
    let key_end = skip_back(text, at, |byte| byte <= b' ' || byte == b']');
    let value_start = skip(text, behind, |byte| byte <= b' ');
    let mut syntax = if is_colon && value_start > behind { Syntax::Header } else { Syntax::Logfmt };
    let key = match &text[..key_end] {
        // This pair is found later, after one layer of escapes has been removed.
        [.., b'\\', b'"' | b'\''] => return None,
        [before @ .., b'"', b'"'] if is_colon && before.last().is_some_and(|byte| is_word_byte(*byte)) => {
            syntax = Syntax::JsonInCsv;
            &before[memchr::memrchr(b'"', before).map_or(0, |open| open + 1)..]
        }
        [before @ .., quote @ (b'"' | b'\'')] => {
            if is_colon {
                syntax = if *quote == b'"' { Syntax::Json } else { Syntax::Logfmt };
            }
            &before[memchr::memrchr(*quote, before).map_or(0, |open| open + 1)..]
        }
        _ => {
            let start = skip_back(text, key_end, |byte| match byte {
                ..=b' ' | b'=' | b'"' | b'&' | b'?' | b',' | b';' | b'{' => false,
                b':' | b'/' => !is_colon,
                _ => true,
            });
            if !is_colon && matches!(text[..start], [.., b'?' | b'&']) {
                syntax = Syntax::Url;
            }
            &text[start..key_end]
        }
    };
    // In `a= b=1`, the value of `a` is empty: the text after the space is the next pair.
    let is_empty = !is_colon
        && key_end == at
        && value_start > behind
        && (syntax == Syntax::Url || begins_pair(text, value_start));
    (!key.is_empty() && !is_empty).then_some(Pair { key, syntax, value_start })
}

/// Whether a key and its separator begin at `at`.
fn begins_pair(text: &[u8], at: usize) -> bool {
    let end = skip(text, at, |byte| is_word_byte(byte) || b"_-.'".contains(&byte));
    // Base64 padding, as in `Basic dXNlcjo=`, and the colons in a time of day are not separators.
    match text[end..] {
        _ if end == at || text[at].is_ascii_digit() => false,
        [b'=', next, ..] => next > b' ' && !matches!(next, b'=' | b',') && !ends_string(text, end + 1),
        [b':', ..] => text[at].is_ascii_uppercase() || text[at] == b'\'',
        _ => false,
    }
}

/// Whether the byte `at` is a double quote that looks like the end of a string.
fn ends_string(text: &[u8], at: usize) -> bool {
    matches!(text[at..], [b'"'] | [b'"', ..=b' ' | b',' | b'}' | b']', ..])
}

/// Returns the edit for the value of `pair`, whose range may be empty. `is_in_string` means that the pair
/// itself lies inside a double-quoted string, so a quote may end that string instead of opening the value.
fn value(text: &[u8], pair: &Pair<'_>, is_in_string: bool) -> Edit {
    let start = pair.value_start;
    let is_escaped_string =
        || matches!(text.get(skip(text, start, |byte| byte == b'\\')), Some(b'"' | b'\''));
    match (text.get(start), pair.syntax) {
        (_, Syntax::Xml) => {
            let length = memchr::memmem::find(&text[start..], &[b"</", pair.key, b">"].concat());
            Edit::plain(start..length.map_or(text.len(), |length| start + length))
        }
        (Some(b'"'), syntax) if let Some(edit) = in_repeated_quotes(text, start, syntax) => edit,
        (Some(b'"'), syntax) if syntax == Syntax::Json || !(is_in_string && ends_string(text, start)) => {
            Edit::plain(start + 1..closing_quote(text, start + 1, b'"'))
        }
        (Some(b'\''), _) => {
            let mut end = closing_quote(text, start + 1, b'\'');
            // An apostrophe, which SQL doubles, does not end the value.
            while text.get(end + 1).is_some_and(|byte| is_word_byte(*byte) || *byte == b'\'') {
                end = closing_quote(text, end + 2, b'\'');
            }
            Edit::plain(start + 1..end)
        }
        (Some(b'{' | b'['), Syntax::Json) => Edit::quoted(start..block_end(text, start)),
        (_, Syntax::Json) => Edit::quoted(start..skip(text, start, |byte| !b",}]\r\n".contains(&byte))),
        (Some(b'{' | b'['), Syntax::JsonInCsv) => Edit::plain(start..text.len()),
        (_, Syntax::JsonInCsv) => Edit::plain(start..skip(text, start, |byte| !b",}]".contains(&byte))),
        // The end of this string is found later, after one layer of escapes has been removed.
        (Some(b'\\'), _) if is_in_string && is_escaped_string() => Edit::plain(start..start),
        _ => Edit::plain(start..bare_end(text, start, pair.syntax, is_in_string)),
    }
}

/// Returns the edit for a value in doubled quotes, as in CSV, or in tripled quotes. The empty string `""` does not count as such a value.
fn in_repeated_quotes(text: &[u8], start: usize, syntax: Syntax) -> Option<Edit> {
    let count = match text[start..] {
        [b'"', b'"', ..] if syntax == Syntax::JsonInCsv => 2,
        [b'"', b'"', b'"', next, ..] if !b"\",".contains(&next) => 3,
        [b'"', b'"', next, ..] if next > b' ' && !b"\"',;&)]}/>\\".contains(&next) => 2,
        _ => return None,
    };
    let mut end = closing_quote(text, start + count, b'"');
    while end < text.len() && !text[end..].starts_with(&text[start..start + count]) {
        end = closing_quote(text, end + 1, b'"');
    }
    Some(Edit::plain(start + count..end))
}

/// End of a value without quotes around it. Brackets and strings in it, as in `User(id=1, name="a b")`, belong to it.
fn bare_end(text: &[u8], start: usize, syntax: Syntax, is_in_string: bool) -> usize {
    let mut at = start;
    let mut depth = 0usize;
    while let Some(byte) = text.get(at) {
        match byte {
            b'\\' if matches!(text.get(at + 1), Some(b'"' | b'\\')) => at += 1,
            b'"' if is_in_string && ends_string(text, at) => return at,
            b'"' => at = closing_quote(text, at + 1, b'"'),
            // Strings of Python and SQL can have a prefix, as in `b'a x=1'`.
            b'\''
                if (1..=2).contains(&(at - start))
                    && text[start..at].iter().all(|byte| b"bBrRuUfFeEnN".contains(byte)) =>
            {
                at = closing_quote(text, at + 1, b'\'');
            }
            b'&' | ..=b' ' if syntax == Syntax::Url => return at,
            // The `[` of a terminal escape sequence is not an opening bracket.
            b'{' | b'[' | b'(' if text[at - 1] != 0x1b => depth += 1,
            b'}' | b']' | b')' => depth = depth.saturating_sub(1),
            _ if depth > 0 => {}
            b'\r' | b'\n' => return at,
            b' ' | b'\t' if syntax == Syntax::Logfmt && begins_pair(text, at + 1) => return at,
            _ => {}
        }
        at += 1;
    }
    text.len()
}
