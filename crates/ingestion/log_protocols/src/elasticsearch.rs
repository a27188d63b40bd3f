//! The Elasticsearch requests that index documents, and their responses.

mod endpoint;
mod sender;

pub use endpoint::Endpoint;
pub use sender::Sender;

use crate::documents::{Content, DocumentsBuilder, Envelope, ID_FIELD};
use crate::json;
use crate::rejections::Rejection;
use base::Error;
use serde_json::{Value, json};
use wire::WireError;
use wire::go_json::ValueKind;
use wire::json_text::{put_array, put_integer, put_key, put_string};

/// Elasticsearch's own limits.
const INDEX_BYTES_MAX: usize = 255;
const ID_BYTES_MAX: usize = 512;

/// The instruction that precedes a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    operation: &'static str,
    index: Vec<u8>,
    id: Vec<u8>,
    has_pipeline: bool,
    /// Whether the line has the key `attempts`, which only winston-elasticsearch writes.
    counts_attempts: bool,
}

impl Action {
    fn new(index: &str, id: &str) -> Self {
        Self {
            operation: "index",
            index: index.into(),
            id: id.into(),
            has_pipeline: false,
            counts_attempts: false,
        }
    }

    /// Reads a line such as `{"create": {"_index": "logs"}}`. Like Elasticsearch 8, it reads only the first member, and tolerates
    /// further members, a missing last brace and text after the object.
    fn parse(line: &[u8], default_index: &str) -> Option<Self> {
        let mut first = None;
        let mut counts_attempts = false;
        let _ = json::members(line, &mut |name, value| match first {
            None => first = Some((name, value)),
            Some(_) => counts_attempts |= *name == *b"attempts",
        });
        let (name, value) = first?;
        let operation =
            ["index", "create", "update", "delete"].into_iter().find(|word| *word.as_bytes() == *name)?;
        let mut action = Self { operation, counts_attempts, ..Self::new(default_index, "") };
        let read = json::members(value.raw, &mut |name, value| match &*name {
            _ if value.kind == ValueKind::Null => {}
            b"_index" => action.index = value.text().into_owned(),
            b"_id" => action.id = value.text().into_owned(),
            b"pipeline" => action.has_pipeline = is_pipeline(&value.text()),
            _ => {}
        });
        read.ok().map(|()| action)
    }

    /// Whether the sender expects an ingest pipeline to change the document.
    pub fn has_pipeline(&self) -> bool {
        self.has_pipeline
    }

    /// Adds `document` as an item.
    ///
    /// # Errors
    /// The request takes too much memory.
    pub fn apply(&self, document: &[u8], documents: &mut DocumentsBuilder<'_>) -> Result<(), WireError> {
        let problem = match (self.operation, self.index.len(), self.id.len()) {
            ("update" | "delete", ..) => format!(
                "{} is not supported, because log lines do not change; use index or create",
                self.operation
            ),
            (_, len, _) if len > INDEX_BYTES_MAX => {
                format!("_index has {len} bytes, more than {INDEX_BYTES_MAX}")
            }
            (.., len) if len > ID_BYTES_MAX => format!("_id has {len} bytes, more than {ID_BYTES_MAX}"),
            _ => {
                let fields = [("_index", without_date(&self.index)), (ID_FIELD, &self.id)];
                return documents
                    .add(Envelope { fields: &fields, ..Envelope::default() }, Content::Document(document));
            }
        };
        documents.end_item(Err(Error::invalid(problem)))
    }

    /// The success response for a request that consists of this one action. Typed clients require all of these fields.
    pub fn answer(&self) -> Value {
        json!({
            "_index": String::from_utf8_lossy(&self.index), "_id": String::from_utf8_lossy(&self.id), "_version": 1, "result": "created",
            "_shards": {"total": 1, "successful": 1, "failed": 0}, "_seq_no": 0, "_primary_term": 1,
        })
    }
}

/// Whether `name`, from an action or a URL, asks for an ingest pipeline.
pub fn is_pipeline(name: &[u8]) -> bool {
    !matches!(name, b"" | b"_none")
}

/// Strips a date suffix such as `-2026.01.31` from `index`, because it would create new streams every day.
fn without_date(index: &[u8]) -> &[u8] {
    let is_separator = |byte: &u8| b"-._".contains(byte);
    let is_date = |end: &[u8]| match end {
        [first, b'2', b'0', b'0'..=b'9', b'0'..=b'9', rest @ ..]
            if is_separator(first) && rest.len() >= 3 =>
        {
            rest.iter().all(|byte| byte.is_ascii_digit() || is_separator(byte))
        }
        _ => false,
    };
    (1..index.len()).find(|at| is_date(&index[*at..])).map_or(index, |at| &index[..at])
}

/// Adds each action in the `body` of a `_bulk` request as an item, and returns the actions.
///
/// # Errors
/// The request takes too much memory.
pub fn decode_bulk(
    body: &[u8],
    default_index: &str,
    documents: &mut DocumentsBuilder<'_>,
) -> Result<Vec<Action>, WireError> {
    let mut lines = json::lines(body).peekable();
    let mut actions = Vec::new();
    while let Some(line) = lines.find(|line| !line.trim_ascii().is_empty()) {
        let parsed = Action::parse(line, default_index);
        // A missing or extra line must not turn all later actions into documents.
        let has_document = parsed.as_ref().is_none_or(|action| action.operation != "delete");
        let document = lines.next_if(|line| has_document && !is_only_action(line));
        match &parsed {
            Some(action) => action.apply(document.unwrap_or_default(), documents)?,
            None => documents.end_item(Err(Error::invalid(
                r#"expected an action such as {"create": {"_index": "logs"}}"#,
            )))?,
        }
        let action = parsed.unwrap_or_else(|| Action::new("", ""));
        // The response repeats the index and the id, so charge for them twice.
        documents.charge(2 * (action.index.len() + action.id.len()))?;
        actions.push(action);
    }
    Ok(actions)
}

/// Whether `line` is unambiguously an action: it has a single member, which is empty or starts with an Elasticsearch metadata key. The
/// strict check is needed because a document may also have a field named `index` or `update`.
fn is_only_action(line: &[u8]) -> bool {
    // Every second part lies between quotes, so this yields the strings of the line without parsing it.
    let mut parts = line.split(|byte| *byte == b'"').skip(1).step_by(2);
    let mut count = 0_usize;
    matches!(parts.next(), Some(b"index" | b"create" | b"update" | b"delete"))
        && matches!(parts.next(), None | Some(b"_index" | b"_id" | b"_type"))
        && json::members(line, &mut |_, _| count += 1).is_ok()
        && count == 1
        && Action::parse(line, "").is_some()
}

fn error_type(status: u16) -> &'static str {
    match status {
        401 | 403 => "security_exception",
        429 | 500.. => "es_rejected_execution_exception",
        _ => "illegal_argument_exception",
    }
}

/// The answer to a request that has failed as a whole.
pub fn error_answer(status: u16, reason: &str) -> Value {
    let kind = error_type(status);
    json!({"error": {"root_cause": [{"type": kind, "reason": reason}], "type": kind, "reason": reason}, "status": status})
}

/// The response to a `_bulk` request. `rejection` returns the rejection of the item at an index, if any.
pub fn bulk_answer<'a>(
    actions: &[Action],
    sender: Sender,
    took_ms: i64,
    rejection: &dyn Fn(usize) -> Option<&'a Rejection>,
) -> Vec<u8> {
    let has_errors = (0..actions.len()).filter_map(rejection).any(|rejection| rejection.status >= 300);
    // If the response exceeds its buffer, Fluent Bit searches it for the fields in exactly this order.
    let mut out = format!(r#"{{"took":{took_ms},"errors":{has_errors},"items":"#).into_bytes();
    put_array(&mut out, actions.iter().enumerate(), |out, (item, action)| {
        let rejection = rejection(item);
        out.push(b'{');
        put_key(out, action.operation);
        out.extend_from_slice(br#"{"status":"#);
        put_integer(out, rejection.map_or(201, |rejection| rejection.status));
        if sender != Sender::FluentBit {
            put_text(out, "_index", &action.index);
            put_text(out, "_id", &action.id);
            if rejection.is_none() {
                put_text(out, "result", b"created");
            }
        }
        if let Some(rejection) = rejection.filter(|rejection| rejection.status >= 300) {
            out.extend_from_slice(br#","error":{"#);
            put_text(out, "type", error_type(rejection.status).as_bytes());
            put_text(out, "reason", rejection.reason.as_bytes());
            out.push(b'}');
        }
        out.extend_from_slice(b"}}");
    });
    out.push(b'}');
    out
}

fn put_text(out: &mut Vec<u8>, key: &str, text: &[u8]) {
    put_key(out, key);
    put_string(out, text);
}
