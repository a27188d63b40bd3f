//! The syntax of a point: `measurement,tag=value field=1,other="text" timestamp`.

use crate::influx::Options;
use std::borrow::Cow;

/// Maximum number of bytes of the measurement with its tags, as in InfluxDB.
const KEY_BYTES_MAX: usize = 65_535;
const TAGS_MAX: usize = 256;
/// Maximum length of a measurement name. Every field repeats it in its metric name, so a long name would multiply the work.
const MEASUREMENT_BYTES_MAX: usize = 1024;
const FIELDS_MAX: usize = 10_000;

/// The reason why a line is not a valid point.
pub type Problem = &'static str;

pub struct Point<'a> {
    pub measurement: Cow<'a, str>,
    /// Tags sorted by their unique keys, without empty values.
    pub tags: Vec<(Cow<'a, str>, Cow<'a, str>)>,
    pub fields: Vec<(Cow<'a, str>, Value<'a>)>,
    pub ts_ns: i64,
}

pub enum Value<'a> {
    Float(f64),
    Integer(i128),
    Boolean(bool),
    Text(Cow<'a, [u8]>),
}

impl Value<'_> {
    pub fn number(&self) -> Option<f64> {
        match *self {
            Self::Float(value) => Some(value),
            Self::Integer(value) => Some(value as f64),
            Self::Boolean(value) => Some(value.into()),
            Self::Text(_) => None,
        }
    }
}

/// Returns the lines of `message` with their offsets, without comments and empty lines.
pub fn lines(message: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let mut rest = message.strip_prefix("\u{feff}".as_bytes()).unwrap_or(message);
    let all = std::iter::from_fn(move || {
        rest = rest.trim_ascii_start();
        let offset = message.len() - rest.len();
        let line = first_line(rest);
        rest = &rest[line.len()..];
        (!line.is_empty()).then_some((offset, line))
    });
    all.filter(|(_, line)| !line.starts_with(b"#"))
}

/// Returns the start of `text` up to the first line break outside a string. The end is found before parsing, so that the text in the
/// strings of an invalid point is never taken for further points.
pub fn first_line(text: &[u8]) -> &[u8] {
    let mut at = 0;
    let mut is_in_fields = false;
    loop {
        match &text[at..] {
            [] | [b'\n', ..] => return &text[..at],
            [b'\\', next, ..] if *next != b'\n' => at += 1,
            [b' ', ..] => is_in_fields = !text.starts_with(b"#"),
            // Skip to the closing quote. A quote that is never closed does not start a string.
            [b'=', b'"', string @ ..] if is_in_fields => {
                at += find(string, |byte| byte == b'"').map_or(0, |end| end + 2);
            }
            _ => {}
        }
        at += 1;
    }
}

/// Returns the position of the first byte that ends a token and has no backslash before it.
fn find(text: &[u8], is_end: impl Fn(u8) -> bool) -> Option<usize> {
    let mut at = 0;
    loop {
        match *text.get(at)? {
            b'\\' => at += 2,
            byte if is_end(byte) => return Some(at),
            _ => at += 1,
        }
    }
}

/// Removes the backslashes before the bytes of `escaped`. All others are part of the text.
fn unescape<'a>(text: &'a [u8], escaped: &[u8]) -> Cow<'a, [u8]> {
    if !text.contains(&b'\\') {
        return text.into();
    }
    let mut bytes = text.iter().copied().peekable();
    let mut plain = Vec::with_capacity(text.len());
    while let Some(byte) = bytes.next() {
        plain.push(bytes.next_if(|next| byte == b'\\' && escaped.contains(next)).unwrap_or(byte));
    }
    plain.into()
}

struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    fn skip(&mut self, byte: u8) -> bool {
        self.0.strip_prefix(&[byte]).map(|rest| self.0 = rest).is_some()
    }

    fn until(&mut self, is_end: impl Fn(u8) -> bool) -> &'a [u8] {
        let token;
        (token, self.0) = self.0.split_at(find(self.0, is_end).unwrap_or(self.0.len()));
        token
    }

    fn name(&mut self, is_key: bool) -> Result<Cow<'a, str>, Problem> {
        let token = self.until(|byte| matches!(byte, b',' | b' ') || (is_key && byte == b'='));
        let name = match unescape(token, b", =\\") {
            Cow::Borrowed(bytes) => std::str::from_utf8(bytes).ok().map(Cow::Borrowed),
            Cow::Owned(bytes) => String::from_utf8(bytes).ok().map(Cow::Owned),
        };
        name.ok_or("a name or a tag is not UTF-8")
    }

    fn key(&mut self, problem: Problem) -> Result<Cow<'a, str>, Problem> {
        let key = self.name(true)?;
        if !key.is_empty() && self.skip(b'=') { Ok(key) } else { Err(problem) }
    }

    fn value(&mut self) -> Result<Value<'a>, Problem> {
        if self.skip(b'"') {
            let text = unescape(self.until(|byte| byte == b'"'), b"\"\\");
            let is_closed = self.skip(b'"') && matches!(self.0, [] | [b',' | b' ', ..]);
            return is_closed.then_some(Value::Text(text)).ok_or("a string has unbalanced quotes");
        }
        let value = match self.until(|byte| matches!(byte, b',' | b' ')) {
            b"t" | b"T" | b"true" | b"True" | b"TRUE" => Some(Value::Boolean(true)),
            b"f" | b"F" | b"false" | b"False" | b"FALSE" => Some(Value::Boolean(false)),
            [digits @ .., b'i'] => number::<i64>(digits).map(|value| Value::Integer(value.into())),
            [digits @ .., b'u'] => number::<u64>(digits).map(|value| Value::Integer(value.into())),
            digits => number(digits).map(Value::Float),
        };
        value.ok_or("a field value is not a 64-bit number, a boolean or a string in double quotes")
    }
}

fn number<T: std::str::FromStr>(digits: &[u8]) -> Option<T> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

impl<'a> Point<'a> {
    pub fn parse(line: &'a [u8], options: &Options) -> Result<Self, Problem> {
        let mut cursor = Cursor(line.trim_ascii_end());
        let measurement = cursor.name(false)?;
        let mut tags = Vec::new();
        let mut fields = Vec::new();
        if !(1..=MEASUREMENT_BYTES_MAX).contains(&measurement.len()) {
            return Err("the measurement must have 1 to 1024 bytes");
        }
        while cursor.skip(b',') {
            if tags.len() == TAGS_MAX {
                return Err("the point has more than 256 tags; remove some");
            }
            tags.push((cursor.key("expected a tag as key=value")?, cursor.name(false)?));
        }
        if line.trim_ascii_end().len() - cursor.0.len() > KEY_BYTES_MAX {
            return Err(
                "the measurement and the tags have more than 65535 bytes; send long values as fields",
            );
        }
        tags.retain(|(_, value)| !value.is_empty());
        tags.sort_unstable();
        if tags.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err("two tags have the same key");
        }
        while cursor.skip(b' ') {}
        while fields.is_empty() || cursor.skip(b',') {
            if fields.len() == FIELDS_MAX {
                return Err("the point has more than 10000 fields; split it");
            }
            fields.push((cursor.key("expected a field as key=value")?, cursor.value()?));
        }
        let ts_ns = match cursor.0.trim_ascii_start() {
            [] => options.received_ns,
            digits => {
                options.precision.to_ns(number(digits).ok_or("the timestamp is not a 64-bit integer")?)?
            }
        };
        Ok(Self { measurement, tags, fields, ts_ns })
    }

    pub fn tag(&self, key: &str) -> Option<&Cow<'a, str>> {
        let at = self.tags.binary_search_by(|(other, _)| (**other).cmp(key)).ok()?;
        Some(&self.tags[at].1)
    }
}
