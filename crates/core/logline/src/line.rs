//! One line, with everything that it says by itself.

use crate::formats::pattern::{METHOD, PATH, STATUS};
use crate::formats::sink::Captures;
use crate::formats::table::GENERAL;
use crate::formats::{self, LAYERS_MAX, Layer, Tail};
use crate::json::{begins_object, members};
use crate::level::LevelReader;
use crate::pairs::{Pairs, begins_with_pair};
use crate::request::duration::{Duration, Unit};
use crate::request::{Certainty, Request, RequestBuilder};
use crate::time::own::{OwnTime, own_time};
use crate::value::{Value, first_line};
use model::fields::append_key;
use model::log_fields::{self, Field, LINES, is_named};
use model::log_level::LogLevel;
use model::{LabelsRef, colours};
use std::borrow::Cow;
use std::cell::OnceCell;

/// Fields of JSON are flattened to this depth.
const JSON_DEPTH_MAX: usize = 16;
/// An object with a longer name has no fields. Each of them repeats the name, so together they could be far larger than the line.
const OBJECT_NAME_BYTES_MAX: usize = 256;
const MESSAGE: &str = "message";
const ROUTE: &str = "route";
const DURATION_S: &str = "duration_s";
/// The fields that a request has in any format.
pub const REQUEST_FIELDS: [&str; 5] = [METHOD, PATH, STATUS, ROUTE, DURATION_S];

/// The format of a line. Of several formats within each other, it is the innermost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// An object.
    Json,
    /// `key=value` pairs.
    Logfmt,
    /// A header and a message, with the name of the row in the table, such as `postgresql` or `general`.
    Logger(&'static str),
    /// A request, with the name of the row in the table, such as `combined`.
    Access(&'static str),
    /// Text without a known structure.
    Plain,
}

/// A log line. Parsing finds its format, and each method reads only what it needs besides.
#[derive(Debug)]
pub struct Line<'t> {
    /// The line without colour codes.
    text: Cow<'t, [u8]>,
    format: Format,
    /// The fields that the patterns of the rows have found.
    captures: Captures,
    /// The innermost tail. Most queries need none of its fields.
    tail: Tail,
    /// The fields with those of the tail.
    all_captures: OnceCell<Box<Captures>>,
    status: Option<u16>,
    /// The start of the message, if the line has a header.
    message: Option<usize>,
    /// The start of the text behind all headers.
    inner: usize,
}

impl<'t> Line<'t> {
    /// Parses `text`, which can be an entry of several lines.
    pub fn parse(text: &'t [u8]) -> Self {
        let text = if begins_object(text) { text.into() } else { colours::remove(text) };
        let mut line = Self {
            captures: Captures::new(&text),
            text,
            format: Format::Plain,
            tail: Tail::default(),
            all_captures: OnceCell::new(),
            status: None,
            message: None,
            inner: 0,
        };
        let mut has_level = false;
        for _ in 0..LAYERS_MAX {
            let Some(layer) = line.read_layer(has_level) else { break };
            line.status = layer.found.status;
            if !layer.tail.is_empty() {
                line.tail = layer.tail;
            }
            match line.format {
                _ if line.status.is_some() => line.format = Format::Access(layer.row.name),
                Format::Logger(_) if layer.row.name == GENERAL => {}
                _ => line.format = Format::Logger(layer.row.name),
            }
            let Some(inner) = layer.found.inner else { break };
            line.message = layer.found.message.map(|message| line.inner + message);
            line.inner += inner;
            has_level = layer.found.level.is_some();
        }
        line
    }

    /// Reads the text behind the headers so far. Behind a level it is a message, which can describe a request but has no header.
    fn read_layer(&mut self, has_level: bool) -> Option<Layer> {
        let text = self.text[self.inner..].trim_ascii_start();
        self.inner = self.text.len() - text.len();
        if begins_object(text) {
            self.format = Format::Json;
            None
        } else if has_level {
            formats::read_request(text, &mut self.captures)
        } else if begins_with_pair(text) {
            self.format = Format::Logfmt;
            None
        } else {
            formats::read(text, &mut self.captures)
        }
    }

    /// The line without colour codes.
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// The format.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Whether the line is JSON, or logfmt without words between its pairs.
    pub fn has_only_fields(&self) -> bool {
        if self.format != Format::Logfmt {
            return self.format == Format::Json;
        }
        let mut pairs = Pairs::new(&self.text[self.inner..]);
        pairs.by_ref().for_each(drop);
        !pairs.has_text
    }

    /// The time of the line, as it is written.
    pub fn time(&self) -> Option<OwnTime> {
        own_time(&self.text)
    }

    /// The level, as a server with the default settings stores it if no label or metadata names one.
    pub fn level(&self) -> Option<LogLevel> {
        LevelReader::standard().read(&self.text).map(|found| found.level)
    }

    /// The message with any further lines, such as a stack trace: the field for it, or the text behind the header, or the whole line.
    pub fn body(&self) -> Cow<'_, [u8]> {
        let of_field = self.is_record().then(|| self.first_of(log_fields::MESSAGE)).flatten();
        of_field.map_or_else(|| self.behind_header().into(), Value::text)
    }

    /// The first line of [`Self::body`].
    pub fn message(&self) -> Cow<'_, [u8]> {
        match self.body() {
            Cow::Borrowed(body) => first_line(body.trim_ascii_start()).into(),
            Cow::Owned(body) => first_line(body.trim_ascii_start()).to_vec().into(),
        }
    }

    /// The trace id in a field with one of the names in `model::log_fields::TRACE_ID`, as it is written.
    pub fn trace_id(&self) -> Option<&[u8]> {
        let value = self.first_of(log_fields::TRACE_ID)?.source();
        // A pair in a header can be followed by a bracket or a comma.
        let id = value.split(|byte| b"]),".contains(byte)).next()?;
        id.iter().any(|byte| *byte != b'0').then_some(id)
    }

    /// Calls `visit` with each field whose name it `wants`. Names have the form of labels, with `_` between the keys of nested objects. A
    /// name can occur again, and then its first value counts.
    ///
    /// The fields of the format come first, and then those of JSON or the pairs of the line. Last, a request in any format has `method`,
    /// `path`, `status`, `route` and `duration_s`, as far as it tells them.
    pub fn fields(&self, wants: impl Fn(&str) -> bool, mut visit: impl FnMut(&str, Value<'_>)) {
        let mut lacks = REQUEST_FIELDS.map(&wants);
        self.own_fields(&mut |name, value| {
            if wants(name) {
                if let Some(at) = REQUEST_FIELDS.iter().position(|field| *field == name) {
                    lacks[at] = false;
                }
                visit(name, value);
            }
        });
        let Some(request) = lacks.contains(&true).then(|| self.request(LabelsRef::EMPTY)).flatten() else {
            return;
        };
        for (name, _) in REQUEST_FIELDS.into_iter().zip(lacks).filter(|(_, lacks)| *lacks) {
            let number = |number: Option<f64>| {
                number.map(|number| number.to_string().into_bytes()).unwrap_or_default()
            };
            let value = match name {
                METHOD => Cow::Borrowed(&*request.method),
                PATH => Cow::Borrowed(&*request.path),
                ROUTE => request.route(),
                STATUS => number(request.status.map(f64::from)).into(),
                _ => number(request.latency().and_then(Duration::seconds)).into(),
            };
            if !value.is_empty() {
                visit(name, Value::Plain(&value));
            }
        }
    }

    /// Only the fields of the text format, with `route`. This costs next to nothing, so a caller that needs few fields asks here first.
    pub fn format_field(&self, name: &str) -> Option<Value<'_>> {
        let captured = |name: &str| {
            self.captures.get(name, &self.text).or_else(|| self.all_captures().get(name, &self.text))
        };
        match name {
            ROUTE => captured(PATH).map(Value::RouteOf),
            MESSAGE if self.is_record() => None,
            MESSAGE => self.message.map(|_| Value::Plain(first_line(self.behind_header()))),
            _ => captured(name).map(Value::Plain),
        }
    }

    /// The request that the line or its `metadata` describes, unless it is a call that the service has made.
    pub fn request<'l>(&'l self, metadata: LabelsRef<'l>) -> Option<Request<'l>> {
        if self.status.is_some() {
            return Some(self.request_of_format());
        }
        let mut builder = RequestBuilder::default();
        metadata.iter().for_each(|(name, value)| builder.add(name, Value::Plain(value.as_bytes())));
        self.keyed_fields(&mut |name, value| builder.add(name, value));
        let message = builder.message;
        let before_fields =
            self.behind_header().split(|byte| b"{=".contains(byte)).next().unwrap_or_default();
        builder.build(first_line(before_fields)).or_else(|| {
            let text = message?.text();
            let line = Line::parse(&text);
            line.status.map(|_| line.request_of_format().into_owned())
        })
    }

    fn request_of_format(&self) -> Request<'_> {
        let mut request = Request { status: self.status, ..Request::default() };
        for (name, value) in self.all_captures().iter(&self.text) {
            match name {
                METHOD => request.method = value.into(),
                PATH => request.path = value.into(),
                "upstream" => request.upstream = value.into(),
                "address" => request.address = value.into(),
                "duration" => request.duration = Duration::parse(value, None),
                _ => {
                    if let Some(unit) = name.strip_prefix("duration_") {
                        request.duration = Duration::parse(value, Unit::of_name(unit));
                    }
                }
            }
        }
        if request.is_outbound() {
            request.certainty = Certainty::Outbound;
        }
        request
    }

    fn all_captures(&self) -> &Captures {
        if self.tail.is_empty() {
            return &self.captures;
        }
        self.all_captures.get_or_init(|| {
            let mut captures = Box::new(self.captures.clone());
            self.tail.read(&self.text, &mut captures);
            captures
        })
    }

    fn is_record(&self) -> bool {
        matches!(self.format, Format::Json | Format::Logfmt)
    }

    fn behind_header(&self) -> &[u8] {
        self.text[self.message.unwrap_or(0)..].trim_ascii_start()
    }

    /// The value under the first name of `field` that the line has.
    fn first_of(&self, field: Field) -> Option<Value<'_>> {
        let mut best: Option<(usize, Value<'_>)> = None;
        self.own_fields(&mut |name, value| {
            let rank = field.names(LINES).position(|known| is_named(name, known));
            if let Some(rank) = rank.filter(|rank| best.is_none_or(|(best, _)| *rank < best))
                && !value.source().is_empty()
            {
                best = Some((rank, value));
            }
        });
        best.map(|(_, value)| value)
    }

    /// Visits the fields that [`Self::fields`] has before those of a request in any format.
    pub fn own_fields<'l>(&'l self, visit: &mut impl FnMut(&str, Value<'l>)) {
        for (at, (name, value)) in self.all_captures().iter(&self.text).enumerate() {
            // The field of an inner format hides that of its envelope.
            if self.all_captures().iter(&self.text).skip(at + 1).all(|(later, _)| later != name) {
                visit(name, Value::Plain(value));
            }
        }
        for name in [MESSAGE, ROUTE] {
            if let Some(value) = self.format_field(name).filter(|value| !value.source().is_empty()) {
                visit(name, value);
            }
        }
        self.keyed_fields(visit);
    }

    /// Visits the members of JSON, or else the pairs in the first line of the text behind the headers.
    fn keyed_fields<'l>(&'l self, visit: &mut impl FnMut(&str, Value<'l>)) {
        let text = &self.text[self.inner..];
        let mut name = String::new();
        if self.format == Format::Json {
            return visit_members(text, &mut name, 1, visit);
        }
        for (key, value) in Pairs::new(if self.format == Format::Logfmt { text } else { first_line(text) }) {
            name.clear();
            append_key(&mut name, &String::from_utf8_lossy(key));
            visit(&name, value);
        }
    }
}

/// Visits the strings, numbers and booleans in `object`, whose own name is `name`.
fn visit_members<'l>(
    object: &'l [u8],
    name: &mut String,
    depth: usize,
    visit: &mut impl FnMut(&str, Value<'l>),
) {
    let parent_length = name.len();
    for (key, value) in members(object) {
        name.truncate(parent_length);
        append_key(name, &String::from_utf8_lossy(&Value::Quoted(key).text()));
        let may_nest = depth < JSON_DEPTH_MAX && name.len() <= OBJECT_NAME_BYTES_MAX;
        let value = value.trim_ascii_end();
        match value {
            [b'"', text @ .., b'"'] | [b'"', text @ ..] => visit(name, Value::Quoted(text)),
            [b'{', ..] if may_nest => visit_members(value, name, depth + 1, visit),
            [] | [b'{' | b'[', ..] | b"null" => {}
            _ => visit(name, Value::Plain(value)),
        }
    }
}

#[cfg(test)]
mod tests;
