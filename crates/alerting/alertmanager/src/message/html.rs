//! Escapes the values that an HTML template prints, following the rules of Go's `html/template` for text,
//! attributes and URLs.
//!
//! Before a value is printed, a small state machine (`Place::after`) reads the output so far to find the
//! context. For example, after `<a href="/logs?q=` the value is in the query of a URL, so `a&b` is printed as
//! `a%26b`.
//!
//! Every context escapes `<`, `>`, `&` and quotes, so a value stays text even if the state machine misreads
//! the HTML. Scripts and styles have no rules of their own.

use std::fmt::Write as _;
use std::rc::Rc;
use template::{Escaper, Object, ObjectKind, Value};

/// Go type names that mark a text as already being HTML, or part of a URL.
pub const TRUSTED_HTML: &str = "template.HTML";
pub const TRUSTED_URL: &str = "template.URL";

const URL_ATTRIBUTES: [&str; 7] = ["action", "background", "cite", "formaction", "href", "poster", "src"];

/// Schemes that a value may give to a URL, and Go's replacement for a value with any other.
const SAFE_SCHEMES: [&str; 3] = ["http", "https", "mailto"];
const REJECTED_URL: &str = "#ZgotmplZ";

const ENTITIES: [(char, &str); 5] =
    [('\'', "&#39;"), ('"', "&#34;"), ('>', "&gt;"), ('<', "&lt;"), ('&', "&amp;")];

/// Gives `text` the type [`TRUSTED_HTML`] or [`TRUSTED_URL`].
pub fn trusted<'a>(type_name: &'static str, text: Value<'a>) -> Value<'a> {
    Value::Object(Rc::new(Object { type_name, methods: &[], kind: ObjectKind::Other, content: text }))
}

/// The parser's context at a position in an HTML text. A `UrlPart` is present in attributes that hold a URL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Place {
    #[default]
    Text,
    /// Directly after `<`.
    TagStart,
    /// Inside a tag, and outside the values of its attributes.
    Tag,
    /// Between `=` and the value of an attribute.
    BeforeValue(Option<UrlPart>),
    /// The value of an attribute, with its quotation mark if it has one.
    Value(Option<u8>, Option<UrlPart>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UrlPart {
    /// The start, where a colon would end a scheme. The URL begins at this position of the output.
    Scheme(usize),
    Path,
    /// The query or the fragment.
    Query,
}

impl UrlPart {
    fn after(self, byte: u8) -> Self {
        match (self, byte) {
            (_, b'?' | b'#') => Self::Query,
            (Self::Scheme(_), b':' | b'/') => Self::Path,
            _ => self,
        }
    }
}

#[derive(Debug, Default)]
pub struct HtmlEscaper {
    /// The number of output bytes that the state machine has read, and its context after them.
    read_bytes: usize,
    place: Place,
}

impl Escaper for HtmlEscaper {
    fn print(&mut self, value: &Value<'_>, out: &mut String) {
        if matches!(value, Value::Nil) {
            return;
        }
        self.place = (self.read_bytes..out.len()).fold(self.place, |place, at| place.after(out, at));
        self.read_bytes = out.len();
        let mut text = value.to_text();
        let (is_unquoted, url_part) = match self.place {
            Place::Text | Place::TagStart | Place::Tag if value.type_name() == TRUSTED_HTML => {
                return out.push_str(&text);
            }
            Place::Text | Place::TagStart => (false, None),
            Place::Tag => (true, None),
            Place::BeforeValue(part) => (true, part),
            Place::Value(quote, part) => (quote.is_none(), part),
        };
        // Trusted HTML is inside an attribute here. Decode its entities, so that the loop below does not
        // escape them twice.
        if value.type_name() == TRUSTED_HTML {
            text = ENTITIES.iter().fold(text, |text, (c, entity)| text.replace(entity, &c.to_string()));
        }
        if let Some(part) = url_part {
            text = in_url(&text, part, value.type_name() == TRUSTED_URL, out);
        }
        for c in text.chars() {
            if let Some((_, entity)) = ENTITIES.iter().find(|(known, _)| *known == c) {
                out.push_str(entity);
            } else if is_unquoted && (c.is_ascii_whitespace() || c == '=' || c == '`') {
                let _ = write!(out, "&#{};", u32::from(c));
            } else {
                out.push(c);
            }
        }
    }
}

impl Place {
    /// Returns the place that follows the byte at position `at` of `html`.
    fn after(self, html: &str, at: usize) -> Self {
        let Some(&byte) = html.as_bytes().get(at) else { return self };
        match (self, byte) {
            (Self::Text | Self::TagStart, b'<') => Self::TagStart,
            (Self::TagStart, _) if byte.is_ascii_alphabetic() => Self::Tag,
            (Self::Text | Self::TagStart, _)
            | (Self::Tag | Self::BeforeValue(_) | Self::Value(None, _), b'>') => Self::Text,
            (Self::Tag, b'=') => {
                let is_url = ends_with_url_attribute(html.get(..at).unwrap_or_default());
                Self::BeforeValue(is_url.then_some(UrlPart::Scheme(at + 1)))
            }
            (Self::Tag, _) => self,
            (Self::BeforeValue(_), _) if byte.is_ascii_whitespace() => self,
            (Self::BeforeValue(part), b'"' | b'\'') => {
                Self::Value(Some(byte), part.map(|_| UrlPart::Scheme(at + 1)))
            }
            (Self::BeforeValue(part), _) => Self::Value(None, part.map(|part| part.after(byte))),
            (Self::Value(Some(quote), _), _) if byte == quote => Self::Tag,
            (Self::Value(None, _), _) if byte.is_ascii_whitespace() => Self::Tag,
            (Self::Value(quote, part), _) => Self::Value(quote, part.map(|part| part.after(byte))),
        }
    }
}

fn ends_with_url_attribute(html: &str) -> bool {
    let name = html.trim_end().rsplit(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    URL_ATTRIBUTES.iter().any(|known| name.eq_ignore_ascii_case(known))
}

/// Percent-encodes `text` for the given `part` of the URL at the end of `html`. In a query, untrusted text is
/// encoded as the value of one parameter. Otherwise it keeps URL delimiters and existing escapes. Untrusted
/// text that would give the URL an unsafe scheme, such as `javascript:`, is replaced with `REJECTED_URL`.
fn in_url(text: &str, part: UrlPart, is_trusted: bool, html: &str) -> String {
    if let UrlPart::Scheme(start) = part
        && !is_trusted
        && let Some((scheme_end, _)) = text.split_once(':').filter(|(before, _)| !before.contains('/'))
    {
        let scheme = format!("{}{scheme_end}", html.get(start..).unwrap_or_default());
        if !SAFE_SCHEMES.iter().any(|safe| scheme.trim_start().eq_ignore_ascii_case(safe)) {
            return REJECTED_URL.to_owned();
        }
    }
    let keeps_syntax = is_trusted || part != UrlPart::Query;
    let bytes = text.as_bytes();
    let mut encoded = String::with_capacity(bytes.len());
    for (at, byte) in bytes.iter().enumerate() {
        let is_escape = *byte == b'%'
            && bytes.get(at + 1..at + 3).is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit));
        let is_syntax = is_escape || b"!#$&*+,/:;=?@[]".contains(byte);
        if byte.is_ascii_alphanumeric() || b"-._~".contains(byte) || (keeps_syntax && is_syntax) {
            encoded.push(char::from(*byte));
        } else {
            // Go's HTML templates write the digits in lower case.
            encoded.push_str(&percent_encoding::percent_encode_byte(*byte).to_ascii_lowercase());
        }
    }
    encoded
}
