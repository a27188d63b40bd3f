//! The parameter `describe`, with which each line of a response says what the server reads in it. A client can then show messages,
//! fields and links to traces without knowing any format.

use crate::QueryRequest;
use api_common::error::{HttpError, HttpResult};
use logline::{Format, GENERAL, Line};
use model::log_fields::{self, LINES, is_named};
use model::log_level::LogLevel;
use model::{Labels, ResultLine};
use query::shared::join::trace_id;
use serde::Serialize;
use wire::response::result::Describe;

/// A description repeats its line as a message and as fields with their names, so a response grows by about this factor.
pub(crate) const GROWTH_FACTOR: u64 = 4;
const FIELDS_MAX: usize = 200;
/// A row has no room for more, and the text of the line has the rest.
const MESSAGE_BYTES_MAX: usize = 8 << 10;
const SPAN_ID_DIGITS: usize = 16;

/// The facts that a row shows in places of their own, or as a link.
const SHOWN_APART: [log_fields::Field; 5] =
    [log_fields::TIME, log_fields::LEVEL, log_fields::OTHER_LEVEL, log_fields::TRACE_ID, log_fields::SPAN_ID];

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Description<'l> {
    /// The level in the labels, by its standard name.
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<&'static str>,
    /// The text with which a row begins. Without it, a row shows the whole line.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    /// The fields that `| parse` gives.
    fields: Vec<Field>,
    /// The names of the metadata that a row leaves out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unlisted_metadata: Vec<&'l str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    span_id: Option<String>,
}

#[derive(Serialize)]
struct Field {
    name: String,
    value: String,
    /// Whether a row lists the field behind the message, because it shows the value nowhere else.
    #[serde(rename = "isListed", skip_serializing_if = "std::ops::Not::not")]
    is_listed: bool,
}

/// The function that describes lines, if the request asks for it.
pub(crate) fn requested(request: &QueryRequest) -> HttpResult<Option<Describe>> {
    match request.params.get("describe") {
        "true" => Ok(Some(describe)),
        "" | "false" => Ok(None),
        other => Err(HttpError::bad_request(format!("describe is {other:?}, must be true or false"))),
    }
}

fn describe(stream: &Labels, result: &ResultLine) -> Vec<u8> {
    let line = Line::parse(&result.text);
    let mut fields = fields_of(&line);
    let mut message = take_message(&line, &mut fields);
    if let Some(message) = &mut message {
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
    }
    let labels = Vec::from_iter(result.parsed.iter().chain(result.metadata.iter()).chain(stream.iter()));
    let level =
        log_fields::LEVEL_LABELS.iter().find_map(|wanted| labels.iter().find(|(name, _)| name == wanted));
    let level = level.and_then(|(_, value)| LogLevel::of_value(value.as_bytes())).map(LogLevel::name);
    let pairs = Vec::from_iter(labels.iter().copied().chain(fields.iter().map(Field::pair)));
    let text = String::from_utf8_lossy(line.text());
    let trace_id = trace_of(&pairs, &text);
    let span_id = span_of(&pairs, &text, trace_id.as_deref());
    let shown_apart = names_shown_apart(&pairs[labels.len()..]);
    let shown_apart = Vec::from_iter(shown_apart.into_iter().map(str::to_owned));
    for field in &mut fields {
        field.is_listed &= !shown_apart.contains(&field.name);
    }
    let description = Description {
        level,
        message,
        fields,
        unlisted_metadata: names_shown_apart(&Vec::from_iter(result.metadata.iter())),
        trace_id,
        span_id,
    };
    serde_json::to_vec(&description).unwrap_or_else(|_| b"null".to_vec())
}

impl Field {
    fn pair(&self) -> (&str, &str) {
        (&self.name, &self.value)
    }
}

/// The fields of `line`. A row lists only those that the line has by itself, because the others repeat them under the names of requests.
fn fields_of(line: &Line<'_>) -> Vec<Field> {
    let mut fields = Vec::<Field>::new();
    let mut add = |name: &str, value: logline::Value<'_>, is_listed: bool| {
        if fields.len() < FIELDS_MAX && !name.is_empty() && fields.iter().all(|field| field.name != name) {
            let value = String::from_utf8_lossy(&value.text()).into_owned();
            fields.push(Field { name: name.to_owned(), value, is_listed });
        }
    };
    line.own_fields(&mut |name, value| add(name, value, true));
    line.fields(|_| true, |name, value| add(name, value, false));
    fields
}

/// Returns the text with which the row of `line` begins, and unlists the `fields` that this text shows.
fn take_message(line: &Line<'_>, fields: &mut [Field]) -> Option<String> {
    let body = String::from_utf8_lossy(&line.body()).trim().to_owned();
    if line.has_only_fields() {
        let is_message = |field: &Field| {
            field.value.trim() == body
                && log_fields::MESSAGE.names(LINES).any(|name| is_named(&field.name, name))
        };
        let Some(field) = fields.iter_mut().find(|field| is_message(field)) else {
            return Some(String::new());
        };
        field.is_listed = false;
        return Some(body);
    }
    if let Some(request) = request_text(line) {
        for field in &mut *fields {
            field.is_listed &=
                !["method", "path", "status", "route", "message"].contains(&field.name.as_str());
        }
        // The duration ends a line of nginx, where a long user agent would push it out of the row.
        fields.sort_by_key(|field| !field.name.starts_with("duration"));
        return Some(request + body.find('\n').map_or("", |end| &body[end..]));
    }
    // A header of the general format can have parts that no field keeps.
    let has_known_header =
        matches!(line.format(), Format::Logger(name) | Format::Access(name) if name != GENERAL);
    for field in fields {
        field.is_listed &=
            has_known_header && field.name != "message" && line.format_field(&field.name).is_some();
    }
    has_known_header.then_some(body)
}

/// The method, path and status in a line of an access log.
fn request_text(line: &Line<'_>) -> Option<String> {
    let part = |name| Some(String::from_utf8_lossy(&line.format_field(name)?.text()).into_owned());
    Some([part("method")?, part("path")?, part("status")?].join(" "))
}

/// The pair that has the first of the names of `field`, of those with a value.
fn first_pair<'p>(pairs: &[(&'p str, &'p str)], field: log_fields::Field) -> Option<(&'p str, &'p str)> {
    let named = |wanted| pairs.iter().find(|(name, value)| is_named(name, wanted) && !value.is_empty());
    field.names(LINES).find_map(named).copied()
}

fn names_shown_apart<'p>(pairs: &[(&'p str, &'p str)]) -> Vec<&'p str> {
    SHOWN_APART.into_iter().filter_map(|field| first_pair(pairs, field)).map(|(name, _)| name).collect()
}

/// The id at the start of `text`. A pair in a header can end with punctuation, as in `[span_id=…]`.
fn leading_id(text: &str) -> &str {
    text.split(|character: char| !character.is_ascii_alphanumeric()).next().unwrap_or_default()
}

/// The trace id with all 32 digits.
fn trace_of(pairs: &[(&str, &str)], text: &str) -> Option<String> {
    let joined = pairs.iter().copied().find(|(name, _)| *name == trace_id::ANY_LABEL);
    let named = first_pair(pairs, log_fields::TRACE_ID).or(joined).map(|(_, value)| leading_id(value));
    let id = named.filter(|id| trace_id::is_id(id)).and_then(|id| trace_id::parse(id.as_bytes()));
    let id = u128::from_be_bytes(id.or_else(|| trace_id::find(text.as_bytes()))?);
    (id != 0).then(|| format!("{id:032x}"))
}

/// The span id in a field, behind its name in the text, or behind the trace id as in a `traceparent`.
fn span_of(pairs: &[(&str, &str)], text: &str, trace_id: Option<&str>) -> Option<String> {
    let named = first_pair(pairs, log_fields::SPAN_ID).map(|(_, value)| leading_id(value));
    let in_text = || {
        let trace_id = trace_id.map(|id| id.trim_start_matches('0'));
        let rests = log_fields::SPAN_ID.names(LINES).filter_map(|name| text.split_once(name));
        rests
            .chain(trace_id.and_then(|id| text.split_once(id)))
            .map(|(_, rest)| leading_id(rest.trim_start_matches(['"', '\'', '\\', '=', ':', ' ', '-', ','])))
            .find(|id| id.len() == SPAN_ID_DIGITS && trace_id::is_id(id))
    };
    named.or_else(in_text).map(str::to_ascii_lowercase)
}

#[cfg(test)]
mod tests;
