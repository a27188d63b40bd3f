//! Detection of the fields in lines: structured metadata, labels that the query's pipeline parsed, and fields
//! that a parser would find. Each comes with a guess of its type and the number of its values.

use super::reserved_labels::{ERROR_DETAILS_LABEL, ERROR_LABEL};
use super::run::pipeline::{Pipeline, PipelineOutput, Scratch, StreamPipeline, json_path_of_label};
use base::{ByteBudget, Result};
use hashbrown::HashSet;
use indexmap::IndexMap;
use logql_syntax::ast::Stage;
use model::{LabelsRef, ResultLine, ResultStream, RowRef};
use query_shared::go;
use std::collections::BTreeSet;

/// Estimated bytes per hash in a half-full hash table. `TEXT_BYTES` is the overhead per string in a B-tree.
const HASH_BYTES: u64 = 18;
const TEXT_BYTES: u64 = 64;

/// Type of the values of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    Int,
    Float,
    Boolean,
    Duration,
    Bytes,
    String,
}

impl FieldType {
    /// Name of the type in answers.
    pub fn text(self) -> &'static str {
        match self {
            Self::Int => "int",
            Self::Float => "float",
            Self::Boolean => "boolean",
            Self::Duration => "duration",
            Self::Bytes => "bytes",
            Self::String => "string",
        }
    }

    /// Returns the first type that `value` can be parsed as.
    fn detect(value: &str) -> Self {
        const BOOLEANS: [&str; 12] =
            ["1", "t", "T", "TRUE", "true", "True", "0", "f", "F", "FALSE", "false", "False"];
        if go::parse_int(value, 10).is_ok() {
            Self::Int
        } else if go::parse_float(value).is_ok() {
            Self::Float
        } else if BOOLEANS.contains(&value) {
            Self::Boolean
        } else if go::parse_duration_ns(value).is_ok() {
            Self::Duration
        } else if go::parse_size(value).is_ok() {
            Self::Bytes
        } else {
            Self::String
        }
    }
}

/// Parser that finds a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parser {
    /// `| json`
    Json,
    /// `| logfmt`
    Logfmt,
    /// `| parse`
    Parse,
}

impl Parser {
    /// The parsers that clients of Loki know, in the order in which they are tried.
    pub const OF_LOKI: &[Self] = &[Self::Json, Self::Logfmt];

    /// Name of the stage.
    pub fn text(self) -> &'static str {
        match self {
            Self::Json => "json",
            Self::Logfmt => "logfmt",
            Self::Parse => "parse",
        }
    }

    fn stage(self) -> Stage {
        match self {
            Self::Json => Stage::Json(Vec::new()),
            Self::Logfmt => Stage::Logfmt { strict: false, keep_empty: false, extractions: Vec::new() },
            Self::Parse => Stage::Parse,
        }
    }

    /// Whether `labels` say that the parser could not read a line. Only the value of [`ERROR_LABEL`] distinguishes a parser error from a
    /// log field named `__error__`. Only `json` can fail.
    fn has_failed(self, labels: LabelsRef<'_>) -> bool {
        self == Self::Json && labels.get(ERROR_LABEL) == Some("JSONParserErr")
    }
}

/// A detected field.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Label that a parser makes of the field.
    pub label: String,
    /// Type of the last value.
    pub field_type: FieldType,
    /// Number of distinct values.
    pub cardinality: u64,
    /// Parsers that find the field; none for structured metadata.
    pub parsers: Vec<Parser>,
    /// Keys from the outermost JSON object to the field; empty if it is not from JSON.
    pub json_path: Vec<String>,
}

/// Detects the first `limit` fields in `streams`, whose lines must have their labels by category.
///
/// # Errors
/// Errors of [`for_each_field`]; [`base::ErrorKind::Limit`] if the distinct values exceed `budget`.
pub fn fields(
    streams: &[ResultStream],
    parsers: &[Parser],
    limit: usize,
    budget: &ByteBudget,
) -> Result<Vec<Field>> {
    let mut fields = IndexMap::<String, FieldStats>::new();
    let mut lease = budget.lease(0)?;
    for_each_field(streams, parsers, |(name, value), parser, line| {
        let is_full = fields.len() >= limit;
        let stats = match fields.get_mut(name) {
            Some(stats) => stats,
            None if is_full => return Ok(()),
            None => fields.entry(name.to_owned()).or_default(),
        };
        let known = stats.values.len();
        stats.add(name, value, parser, line);
        lease.grow((stats.values.len() - known) as u64 * HASH_BYTES)
    })?;
    Ok(fields.into_iter().map(|(label, stats)| stats.into_field(label)).collect())
}

/// Returns up to `limit` distinct values of the field `name` in `streams`, sorted.
///
/// # Errors
/// Errors of [`fields`].
pub fn field_values(
    streams: &[ResultStream],
    parsers: &[Parser],
    name: &str,
    limit: usize,
    budget: &ByteBudget,
) -> Result<Vec<String>> {
    let mut values = BTreeSet::new();
    let mut lease = budget.lease(0)?;
    for_each_field(streams, parsers, |(label, value), _, _| {
        if label == name && values.len() < limit && !values.contains(value) {
            lease.grow(TEXT_BYTES + value.len() as u64)?;
            values.insert(value.to_owned());
        }
        Ok(())
    })?;
    Ok(values.into_iter().collect())
}

/// Whether a value is a UUID: plain, as `urn:uuid:…`, in braces or without hyphens.
pub fn is_uuid(value: &str) -> bool {
    let is_hex = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let bare = value.strip_prefix("urn:uuid:").unwrap_or(value);
    let bare = bare.strip_prefix('{').and_then(|inner| inner.strip_suffix('}')).unwrap_or(bare);
    if bare.len() == 32 {
        return is_hex(bare);
    }
    let lengths: Vec<_> = bare.split('-').map(str::len).collect();
    lengths == [8, 4, 4, 4, 12] && bare.split('-').all(is_hex)
}

/// Statistics of a field.
#[derive(Default)]
struct FieldStats {
    field_type: Option<FieldType>,
    /// Hashes of the values.
    values: HashSet<u64>,
    parsers: Vec<Parser>,
    json_path: Vec<String>,
}

impl FieldStats {
    fn add(&mut self, name: &str, value: &str, parser: Option<Parser>, line: &[u8]) {
        self.field_type = Some(FieldType::detect(value));
        self.values.insert(xxhash_rust::xxh3::xxh3_64(value.as_bytes()));
        let Some(parser) = parser else { return };
        if !self.parsers.contains(&parser) {
            self.parsers.push(parser);
        }
        if parser != Parser::Logfmt && self.json_path.is_empty() {
            self.json_path = std::str::from_utf8(line)
                .ok()
                .and_then(|text| json_path_of_label(text, name))
                .unwrap_or_default();
        }
    }

    fn into_field(self, label: String) -> Field {
        Field {
            label,
            field_type: self.field_type.unwrap_or(FieldType::String),
            cardinality: self.values.len() as u64,
            parsers: self.parsers,
            json_path: self.json_path,
        }
    }
}

/// Calls `each` for every field of every line, with its name and value, its parser, and the text of the line. The lines must
/// have their labels by category. A line has the first of `parsers` that reads it. Structured metadata has no parser.
///
/// # Errors
/// The first error of `each`; [`base::ErrorKind::Bug`] if the parsers do not compile.
pub fn for_each_field(
    streams: &[ResultStream],
    parsers: &[Parser],
    mut each: impl FnMut((&str, &str), Option<Parser>, &[u8]) -> Result<()>,
) -> Result<()> {
    let compile = |parser: &Parser| Pipeline::compile(&[parser.stage()], PipelineOutput::Lines);
    let pipelines = parsers.iter().map(compile).collect::<Result<Vec<_>>>()?;
    let mut scratch = Scratch::default();
    for stream in streams {
        let pipelines = pipelines.iter().map(|pipeline| pipeline.for_stream(&stream.labels)).collect();
        let stream_parsers = StreamParsers { parsers, pipelines };
        for line in &stream.lines {
            for pair in line.metadata.iter() {
                each(pair, None, &line.text)?;
            }
            stream_parsers.for_each_field(line, &mut scratch, &mut each)?;
        }
    }
    Ok(())
}

/// The parsers that are tried on each line of a stream.
struct StreamParsers<'p> {
    parsers: &'p [Parser],
    /// The pipeline of each parser.
    pipelines: Vec<StreamPipeline>,
}

impl StreamParsers<'_> {
    /// Calls `each` for the parsed fields of a line. Labels that only the query's own pipeline parsed are
    /// attributed to the parser that reads the line.
    fn for_each_field(
        &self,
        line: &ResultLine,
        scratch: &mut Scratch,
        each: &mut impl FnMut((&str, &str), Option<Parser>, &[u8]) -> Result<()>,
    ) -> Result<()> {
        let is_field = |name: &str| name != ERROR_LABEL && name != ERROR_DETAILS_LABEL;
        let row = RowRef { ts_ns: line.ts_ns, body: &line.text, metadata: LabelsRef::EMPTY };
        let mut parsed_by = None;
        for (parser, pipeline) in self.parsers.iter().copied().zip(&self.pipelines) {
            let Some(mut processed) = pipeline.line(scratch, row) else { continue };
            let labels = processed.parsed_labels();
            if parser.has_failed(labels) {
                continue;
            }
            for pair in labels.iter().filter(|(name, _)| is_field(name)) {
                each(pair, Some(parser), &line.text)?;
            }
            parsed_by = Some((parser, labels.to_owned()));
            break;
        }
        for (name, value) in line.parsed.iter().filter(|(name, _)| is_field(name)) {
            let is_reported = parsed_by.as_ref().is_some_and(|(_, labels)| labels.get(name).is_some());
            if !is_reported {
                each((name, value), parsed_by.as_ref().map(|(parser, _)| *parser), &line.text)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
