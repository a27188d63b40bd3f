//! Reads what follows a secret name: the separator, and the value in the syntax of its language.
//!
//! `Scanner::field` first tries an XML element. Otherwise it finds the start of the value with `separator`
//! (`password=x`), `sibling_value` (`"name": "password", "value": "x"`) or `next_item` (`--password x`). It
//! rules out lookalikes, such as paths and error messages. `Scanner::value` then chooses by the first byte
//! how to read the value: as a quoted string, a list, an object, a value in brackets, a YAML block or a bare
//! word.

use super::Scanner;
use super::extent::{self, LOOKAHEAD_BYTES, is_blank, is_quote, is_space, skip};
use super::prose::{self, is_harmless};
use crate::names::{self, Secrecy, is_part};
use std::ops::Range;

/// Maximum length of an XML start tag. The WS-Security tag contains a long URL.
const TAG_BYTES_MAX: usize = 256;

/// Syntax between a name and its value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Separator {
    /// `name=value`.
    Equals,
    /// `name: value` and `name = value`.
    Colon,
    /// `name => value`.
    Arrow,
    /// `--name value` and `('name', 'value')`.
    Item,
}

/// A secret name with its separator.
struct Field {
    name: Range<usize>,
    secrecy: Secrecy,
    separator: Separator,
}

impl Scanner<'_> {
    /// Records the value of the secret `name`, and returns the position at which scanning continues; `None` if no value follows.
    pub(super) fn field(&mut self, name: Range<usize>, secrecy: Secrecy) -> Option<usize> {
        let text = self.text;
        let mut end = name.end + usize::from(text.get(name.end).is_some_and(|byte| is_quote(*byte)));
        let is_quoted = end > name.end;
        end += visibility_length(&text[end..]);
        // A closing bracket may stand before the separator, as in `user[password]=` and PHP's `[password] =>`.
        if text.get(end) == Some(&b']') && separator(text, end + 1).is_some() {
            end += 1;
        }
        if secrecy != Secrecy::Collection
            && let Some(end) = self.element(&name, end, is_quoted, secrecy)
        {
            return Some(end);
        }
        let (separator, start) = separator(text, end)
            .or_else(|| sibling_value(text, end))
            .or_else(|| next_item(text, &name, end, is_quoted))?;
        if is_path(text, &name, end)
            || is_working_directory(text, &name, start)
            || is_object_name(text, &name, start)
            || prose::is_sentence(text, &name, start, secrecy)
        {
            return None;
        }
        let secrecy = match secrecy {
            Secrecy::Collection if opens_collection(text, start) => Secrecy::Always,
            Secrecy::Collection => return None,
            other => other,
        };
        let is_json = text.get(name.end) == Some(&b'"') && separator == Separator::Colon;
        self.value(&Field { name, secrecy, separator }, unwrapped(text, start), is_json)
    }

    /// Records the content of `<password>…</password>` or `<entry key="password">…</entry>` as a secret.
    /// Returns the position at which scanning continues, or `None` if the name is not part of such an
    /// element.
    fn element(
        &mut self,
        name: &Range<usize>,
        end: usize,
        is_quoted: bool,
        secrecy: Secrecy,
    ) -> Option<usize> {
        let text = self.text;
        let mut before = text[..name.start].iter().rev().take(LOOKAHEAD_BYTES);
        let is_tag = before.find(|byte| !is_part(**byte) && **byte != b':') == Some(&b'<');
        let start = match text.get(end)? {
            b'>' if is_tag || is_quoted => end + 1,
            b' ' if is_tag => {
                end + 1 + text[end..].iter().take(TAG_BYTES_MAX).position(|byte| *byte == b'>')?
            }
            _ => return None,
        };
        let start = skip(text, start, is_space);
        if let Some(data) = text[start..].strip_prefix(b"<![CDATA[") {
            let start = text.len() - data.len();
            let end = start + data.windows(3).position(|three| three == b"]]>").unwrap_or(data.len());
            self.note(start..end, secrecy);
            return Some(end);
        }
        // Stopping at `>` keeps the scan linear. A `>` is rare in the content of an element, and the search for `<` after it is bounded.
        let stop = skip(text, start, |byte| !b"<>".contains(&byte));
        let end = stop + text[stop..].iter().take(TAG_BYTES_MAX).position(|byte| *byte == b'<')?;
        // If the start tag has attributes, scanning continues inside it, because they may be secret too.
        text[end..].starts_with(b"</").then(|| {
            self.note(start..start + text[start..end].trim_ascii_end().len(), secrecy);
            if text[name.end] == b' ' { name.end } else { end }
        })
    }

    /// Records the value at `start`, and returns the position at which scanning continues. Returns `None` if
    /// the text there is not a value. `is_json` says that the name is in double quotes and followed by a
    /// colon.
    fn value(&mut self, field: &Field, start: usize, is_json: bool) -> Option<usize> {
        let text = self.text;
        let secrecy = field.secrecy;
        let inner = skip(text, start + 1, is_space);
        let has_items = text.get(inner).is_some_and(|byte| is_quote(*byte) || b"{]}".contains(byte));
        match *text.get(start)? {
            byte if is_quote(byte) => Some(self.quoted(start, secrecy)),
            // The value starts with an escaped quote, so it is found when the next layer of escapes is decoded.
            b'\\'
                if text.get(skip(text, start, |byte| byte == b'\\')).is_some_and(|byte| is_quote(*byte)) =>
            {
                None
            }
            b'-' if field.separator == Separator::Item && is_option(text, start) => None,
            // Docker's `--secret id=npm,src=.npmrc` names a file.
            b'i' if text[field.name.start..].starts_with(b"--secret id=") => None,
            b'[' if has_items || is_json => Some(self.list(field, start)),
            b'{' if has_items || extent::is_field(text, inner) => Some(self.enter(field, start)),
            b'[' | b'{' | b'<' => Some(self.enclosed(start, secrecy)),
            b'|' | b'>' => {
                let block = extent::block(text, start).inspect(|block| self.note(block.clone(), secrecy));
                Some(block.map_or_else(|| self.bare(field, start, is_json), |block| block.end))
            }
            _ => Some(self.bare(field, start, is_json)),
        }
    }

    /// Records the value whose opening quote is at `start`, and returns the position at which scanning
    /// continues.
    fn quoted(&mut self, start: usize, secrecy: Secrecy) -> usize {
        let text = self.text;
        let mut end = extent::closing_quote(text, start);
        // SQL, YAML and connection strings double a quote inside a value.
        while end > start + 1 && text.get(end + 1) == Some(&text[start]) {
            end = extent::closing_quote(text, end + 1);
        }
        // A string that is not a credential as a whole may still contain secret fields.
        let content = &text[start + 1..end];
        if !secrecy.covers(content) {
            if text[start] == b'"' {
                self.scan_string(start + 1..extent::closing_quote(text, start));
            } else if content.contains(&b' ') {
                return start + 1;
            }
        }
        self.note(start + 1..end, secrecy);
        self.string_end = end + 1;
        self.string_end
    }

    /// Records the strings and numbers of a list as secrets.
    fn list(&mut self, field: &Field, start: usize) -> usize {
        let text = self.text;
        let secrecy = field.secrecy;
        let mut at = start + 1;
        loop {
            at = skip(text, at, |byte| is_space(byte) || byte == b',');
            match text.get(at) {
                Some(byte) if is_quote(*byte) => {
                    let end = extent::closing_quote(text, at);
                    self.note(at + 1..end, secrecy);
                    at = end + 1;
                }
                Some(byte) if is_part(*byte) => {
                    let end = skip(text, at, is_part);
                    self.note_bare(at..end, secrecy);
                    at = end;
                }
                _ => break,
            }
        }
        // Scanning resumes inside the list, so its opening bracket is counted here. Any remaining items, such
        // as objects, are then scanned as part of the secret.
        self.enter(field, start);
        self.open += 1;
        at
    }

    /// Makes all fields secret until the bracket at `start` is closed.
    fn enter(&mut self, field: &Field, start: usize) -> usize {
        if field.secrecy.is_certain() && self.secret_from.is_none() {
            (self.secret_from, self.secret_name) = (Some(self.open), field.name.clone());
        }
        start
    }

    /// Records a secret value in brackets, such as Go's `[Bearer x]`, ODBC's `{a;b}` or Node's `<Buffer 61>`.
    fn enclosed(&mut self, start: usize, secrecy: Secrecy) -> usize {
        let text = self.text;
        let closer = match text[start] {
            b'[' => b']',
            b'{' => b'}',
            _ => b'>',
        };
        let length = text[start..].iter().position(|byte| *byte == closer || *byte == b'\n');
        let close = length.map_or(text.len(), |length| start + length);
        if text.get(close) != Some(&closer) {
            self.note(start..close, secrecy);
            return close;
        }
        let end = extent::bare(text, close + 1, false);
        // If text directly follows the closing bracket, as in `{abc}def`, the brackets are part of the
        // secret.
        match extent::trimmed(text, close + 1..end) {
            rest if rest.is_empty() => self.note_bare(start + 1..close, secrecy),
            rest => self.note(start..rest.end, secrecy),
        }
        end
    }

    /// Records the unquoted value at `start`, and returns the position at which scanning continues. The kind
    /// of secret decides how far the value extends beyond its first word.
    fn bare(&mut self, field: &Field, start: usize, is_json: bool) -> usize {
        let text = self.text;
        let word_end = extent::bare(text, start, false);
        if is_harmless(&text[extent::trimmed(text, start..word_end)]) {
            return word_end;
        }
        let place = match field.secrecy {
            _ if is_json && text[start..word_end].iter().all(|byte| b"0123456789+-.eE,".contains(byte)) => {
                start..word_end
            }
            // A word that is not a credential may still contain further fields, as in `token=a|password=b`.
            Secrecy::Possible
                if word_end - start <= LOOKAHEAD_BYTES && !field.secrecy.covers(&text[start..word_end]) =>
            {
                return start;
            }
            Secrecy::Possible | Secrecy::Collection => start..word_end,
            Secrecy::Authorization => extent::credentials(text, start, field.separator != Separator::Equals),
            Secrecy::Cookie => start..extent::parameters(text, start, b";").max(word_end),
            Secrecy::Always if !text[..word_end].ends_with(b";") && self.has_spaces(field, start) => {
                start..extent::bare(text, start, true)
            }
            Secrecy::Always => start..word_end,
        };
        let end = place.end.max(word_end);
        self.note(extent::trimmed(text, place), field.secrecy);
        end
    }

    /// Whether the surrounding syntax allows an unquoted value to contain spaces.
    fn has_spaces(&self, field: &Field, start: usize) -> bool {
        let text = self.text;
        let mut before = text[..field.name.start].iter().rev().take(LOOKAHEAD_BYTES);
        let begins_line =
            before.find(|byte| !is_blank(**byte) && !b"-<>".contains(byte)).is_none_or(|byte| *byte == b'\n');
        let is_in_connection_string = || {
            let near = &text[..text.len().min(start + 2 * LOOKAHEAD_BYTES)];
            let end = extent::bare(near, start, true);
            let follows_one =
                text[..field.name.start].ends_with(b";") && !text[..field.name.start].ends_with(b"&amp;");
            follows_one || near.get(end) == Some(&b';')
        };
        match field.separator {
            Separator::Item => false,
            Separator::Arrow => true,
            Separator::Colon => self.open > 0 || begins_line,
            Separator::Equals => {
                text[field.name.start] != b'-' && (self.open > 0 || is_in_connection_string())
            }
        }
    }

    fn note_bare(&mut self, place: Range<usize>, secrecy: Secrecy) {
        if !is_harmless(&self.text[place.clone()]) {
            self.note(place, secrecy);
        }
    }
}

/// Length of the visibility suffix that PHP prints after a property name, as in `[password:Login:private]`.
fn visibility_length(rest: &[u8]) -> usize {
    if !rest.starts_with(b":") {
        return 0;
    }
    let length =
        rest.iter().take(2 * LOOKAHEAD_BYTES).position(|byte| *byte == b']' || is_space(*byte)).unwrap_or(0);
    if rest[..length].ends_with(b":private") || rest[..length].ends_with(b":protected") { length } else { 0 }
}

/// Whether the field is the shell's `PWD=/home/ann`, which `sudo` logs.
fn is_working_directory(text: &[u8], name: &Range<usize>, start: usize) -> bool {
    // Lower-case `pwd` usually means a password, so it only counts as a directory if the whole value looks like a path.
    let is_plain_path = || {
        let near = &text[..text.len().min(start + LOOKAHEAD_BYTES)];
        let end = skip(near, start, |byte| byte.is_ascii_lowercase() || b"/._-".contains(&byte));
        text.get(end).is_none_or(|byte| is_space(*byte)) && text[start + 1..end].contains(&b'/')
    };
    text.get(start) == Some(&b'/')
        && !text[..name.start].ends_with(b";")
        && match &text[name.clone()] {
            b"PWD" | b"OLDPWD" => true,
            b"pwd" => is_plain_path(),
            _ => false,
        }
}

/// Whether `name` ends a path, as in `open /run/secret: denied`, and is not a Windows option such as `/password:x`.
fn is_path(text: &[u8], name: &Range<usize>, end: usize) -> bool {
    text[..name.start].ends_with(b"/")
        && text.get(end) == Some(&b':')
        && (text.get(end + 1).is_none_or(|byte| is_space(*byte))
            || text[..name.end].ends_with(b"/etc/passwd"))
}

/// Whether the whole value at `start`, with or without quotes, is the name of an object of Kubernetes.
fn is_object_name(text: &[u8], name: &Range<usize>, start: usize) -> bool {
    let near = &text[..text.len().min(start + 4 * LOOKAHEAD_BYTES)];
    let quote = text.get(start).filter(|byte| is_quote(**byte));
    let start = start + usize::from(quote.is_some());
    let end = skip(near, start, |byte| is_part(byte) || byte == b'/');
    let is_whole = if quote.is_some() {
        text.get(end) == quote
    } else {
        text.get(end).is_none_or(|byte| is_space(*byte))
    };
    is_whole && names::is_object_name(&text[name.clone()], &text[start..end])
}

/// Whether the dash at `start` begins `--user` or `-u`. A password may begin with a dash, too.
fn is_option(text: &[u8], start: usize) -> bool {
    text.get(start + 1).is_none_or(|byte| *byte == b'-' || is_space(*byte))
        || text.get(start + 2).is_none_or(|byte| is_space(*byte) || b",]".contains(byte))
}

/// Whether a map, or a list of strings or maps, begins at `start`.
fn opens_collection(text: &[u8], start: usize) -> bool {
    let inner = skip(text, start + 1, is_space);
    match text.get(start) {
        Some(b'{') => extent::is_field(text, inner) || text.get(inner).is_some_and(|byte| is_quote(*byte)),
        Some(b'[') => text.get(inner).is_some_and(|byte| is_quote(*byte) || *byte == b'{'),
        _ => false,
    }
}

/// Returns the separator after the name that ends at `end`, and the start of the value.
fn separator(text: &[u8], end: usize) -> Option<(Separator, usize)> {
    let at = skip(text, end, is_blank);
    Some(match text.get(at..)? {
        [b'=' | b'-', b'>', ..] => (Separator::Arrow, skip(text, at + 2, is_space)),
        [b':', b':', ..] => return None,
        [b':', b'=', b' ', ..] | [b'=', b'=' | b'~', b' ' | b'"', ..] => {
            (Separator::Colon, skip(text, at + 2, is_blank))
        }
        [b':', ..] => {
            // In JSON, the value may start on the next line.
            let next = skip(text, at + 1, is_space);
            let is_json = text[..end].ends_with(b"\"") && next < text.len();
            (Separator::Colon, if is_json { next } else { skip(text, at + 1, is_blank) })
        }
        [b'=', ..] if at > end => (Separator::Colon, skip(text, at + 1, is_blank)),
        [b'=', ..] => {
            // In `password= user=ann` the value is empty.
            let next = skip(text, at + 1, is_blank);
            (Separator::Equals, if extent::is_field(text, next) { at + 1 } else { next })
        }
        _ => return None,
    })
}

/// The value of the field `value` that follows, as in `{"name": "DB_PASSWORD", "value": "x"}` and its forms in YAML and XML.
fn sibling_value(text: &[u8], end: usize) -> Option<(Separator, usize)> {
    let near = &text[..text.len().min(end + LOOKAHEAD_BYTES)];
    let at = skip(near, end, |byte| is_space(byte) || is_quote(byte) || byte == b',');
    let is_value = text.get(at..at + "value".len())?.eq_ignore_ascii_case(b"value");
    is_value.then(|| separator(text, skip(text, at + "value".len(), is_quote))).flatten()
}

/// Returns the start of a value that follows its name as the next item: after an option (`--password x`), in
/// a pair (`('password', 'x')`), or in a map that PHP has serialised (`"password";s:1:"x"`).
fn next_item(text: &[u8], name: &Range<usize>, end: usize, is_quoted: bool) -> Option<(Separator, usize)> {
    if is_quoted && text[end..].starts_with(b";s:") {
        return Some((
            Separator::Item,
            skip(text, end + ";s:".len(), |byte| byte.is_ascii_digit() || byte == b':'),
        ));
    }
    let has_comma = text.get(end) == Some(&b',');
    let start = skip(text, end + usize::from(has_comma), if has_comma { is_space } else { is_blank });
    let is_quoted_pair =
        is_quoted && has_comma && text.get(unwrapped(text, start)).is_some_and(|byte| is_quote(*byte));
    let opens_tuple = || {
        let mut before =
            text[..name.start].iter().rev().take(LOOKAHEAD_BYTES).filter(|byte| !is_space(**byte));
        // A standalone list, as in `"required": ["password", "email"]`, is not a name-value pair.
        match before.find(|byte| !is_quote(**byte) && **byte != b'b') {
            Some(b'[') => matches!(before.next(), Some(b'[' | b',')),
            opener => opener == Some(&b'('),
        }
    };
    let name = &text[name.clone()];
    let is_item = match is_quoted {
        true if is_quoted_pair => names::precedes_secret(name) || opens_tuple(),
        true => {
            !has_comma && names::is_secret_option(name) && text.get(start).is_some_and(|byte| is_quote(*byte))
        }
        false => names::is_secret_option(name),
    };
    (is_item && start > end).then_some((Separator::Item, start))
}

/// The position of the quote in `b'x'`, `Some("x")`, `[]string{"x"}` or `string(1) "x"` at `start`; otherwise `start`.
fn unwrapped(text: &[u8], start: usize) -> usize {
    let near = &text[..text.len().min(start + LOOKAHEAD_BYTES)];
    let rest = near.get(start..).unwrap_or_default();
    let name_start = start + if rest.starts_with(b"[]") { 2 } else { 0 };
    let name_end = skip(near, name_start, |byte| byte.is_ascii_alphabetic());
    let quote = match near.get(name_end) {
        _ if rest.starts_with(b"string(") => {
            skip(near, name_end, |byte| byte.is_ascii_digit() || b"() ".contains(&byte))
        }
        Some(b'(' | b'{') if name_end > name_start => name_end + 1,
        _ if matches!(rest, [b'b' | b'u', b'\'' | b'"', ..]) => name_end,
        _ => start,
    };
    if near.get(quote).is_some_and(|byte| is_quote(*byte)) { quote } else { start }
}
