//! The operators that parse a field, and the settings that they share.

mod formats;
mod json;
mod severity;
mod syslog;
pub mod time;
mod uri;

use crate::field::{Field, Root};
use crate::record::LogRecord;
use crate::settings::{is_set, optional, required};
use crate::transformer::{Build, Edit};
use crate::value::{Value, as_string};
use base::{Error, Result};
use config::keys::Keys;
use model::go_regex::decode_utf8;

pub const TYPES: &[(&str, Build)] = &[
    ("csv_parser", formats::csv),
    ("json_array_parser", json::array_parser),
    ("json_parser", json::object_parser),
    ("key_value_parser", formats::key_value),
    ("regex_parser", formats::regex),
    ("scope_name_parser", scope_name),
    ("severity_parser", severity::parser),
    ("syslog_parser", syslog::parser),
    ("time_parser", time::parser),
    ("trace_parser", trace),
    ("uri_parser", |keys| Some(Parser::new(keys).with(|input, _| uri::parse(&decode_utf8(input))))),
];

/// The sections that any parser may have. They run after the parser, so they can read the fields that it has
/// set.
const EMBEDDED: &[(&str, Build)] = &[
    ("timestamp", time::parser),
    ("severity", severity::parser),
    ("trace", trace),
    ("scope_name", scope_name),
];

/// Where a parser finds its input, and what happens with its result.
pub struct Parser {
    from: Field,
    to: Field,
    body: Option<Field>,
    embedded: Vec<Edit>,
}

impl Parser {
    pub fn new(keys: &Keys) -> Self {
        let embedded = EMBEDDED.iter().filter_map(|(key, build)| {
            let section = keys.section(key);
            if is_set(keys, key) { build(&section) } else { None }
        });
        let parser = Self {
            from: optional(keys, "parse_from", Field::parse).unwrap_or(Field::BODY),
            to: optional(keys, "parse_to", Field::parse_with_roots).unwrap_or(Field::ATTRIBUTES),
            body: optional(keys, "body", Field::parse),
            embedded: embedded.collect(),
        };
        if parser.body.is_some() && parser.to == Field::BODY {
            keys.refuse("body", "parse_to sets the body, too; remove one of the two");
        }
        parser
    }

    /// Whether the parser only reads the body into the attributes.
    pub fn is_plain(&self) -> bool {
        self.from == Field::BODY
            && self.to == Field::ATTRIBUTES
            && self.body.is_none()
            && self.embedded.is_empty()
    }

    pub fn input<'r>(&self, record: &'r LogRecord) -> Result<&'r [u8]> {
        as_string(self.from.require(record)?)
    }

    /// Stores the result, and runs all embedded parsers even if one of them fails.
    pub fn store(&mut self, record: &mut LogRecord, parsed: Value) -> Result<()> {
        self.to.set(record, parsed)?;
        if let Some(body) = self.body.as_ref().and_then(|field| field.get(record)) {
            record.body = body.clone();
        }
        let mut result = Ok(());
        for parse in &mut self.embedded {
            result = result.and(parse(record));
        }
        result
    }

    fn with(mut self, mut parse: impl FnMut(&[u8], &LogRecord) -> Result<Value> + Send + 'static) -> Edit {
        Box::new(move |record| {
            let parsed = parse(self.input(record)?, record)?;
            self.store(record, parsed)
        })
    }
}

fn scope_name(keys: &Keys) -> Option<Edit> {
    let from = required(keys, "parse_from", Field::parse)?;
    Some(Box::new(move |record| {
        record.scope_name = decode_utf8(as_string(from.require(record)?)?).into_owned();
        Ok(())
    }))
}

/// Builds `trace_parser`. Each id is padded with zeros or cut to its length in bytes. An id that is missing,
/// invalid or all zeros leaves the record without it.
fn trace(keys: &Keys) -> Option<Edit> {
    let fields = [("trace_id", 16), ("span_id", 8), ("trace_flags", 1)].map(|(name, length)| {
        let from = optional(&keys.section(name), "parse_from", Field::parse);
        (name, from.unwrap_or_else(|| Field::new(Root::Body, name)), length)
    });
    Some(Box::new(move |record| {
        let mut result = Ok(());
        let [trace_id, span_id, flags] = fields.each_ref().map(|(name, from, length)| {
            let Some(mut bytes) = base::hex::decode(&from.get(record)?.text()) else {
                result = Err(Error::invalid(format!("{name} is not hexadecimal")));
                return None;
            };
            bytes.resize(*length, 0);
            bytes.iter().any(|byte| *byte != 0).then_some(bytes)
        });
        record.trace_id = trace_id.unwrap_or_default();
        record.span_id = span_id.unwrap_or_default();
        record.trace_flags = flags.map_or(0, |flags| flags[0]);
        result
    }))
}
