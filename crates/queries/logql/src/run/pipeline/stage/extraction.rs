//! `| json a="x.y[0]", b` and `| logfmt a="x", b`: only the named labels are extracted.

use super::json::{JSON_ERROR, set_json_error, string_value};
use super::json_scan::{Kind, Value, value};
use super::json_search::{collect, search};
use super::logfmt::{Flags, Pairs, finish};
use super::path_expression::{Segment, parse_json_path, parse_logfmt_key};
use super::sanitize::{sanitize_name, sanitize_value};
use crate::reserved_labels::EXTRACTED_SUFFIX;
use crate::run::pipeline::labels::{Category, OwnedName};
use crate::run::pipeline::row::Row;
use base::Result;
use logql_syntax::ast::Extraction;
use model::fields::append_key;
use smallvec::SmallVec;
use std::borrow::Cow;

/// A label to extract, with the JSON path or logfmt key of its value.
#[derive(Clone, Debug)]
struct ExtractedLabel<P> {
    label: OwnedName,
    /// Name that the label gets if it clashes with a stream label.
    suffixed_label: OwnedName,
    path: P,
}

impl<P> ExtractedLabel<P> {
    fn new(label: &str, path: P) -> Self {
        let suffixed_label = OwnedName::new(&format!("{label}{EXTRACTED_SUFFIX}"));
        Self { label: OwnedName::new(label), suffixed_label, path }
    }

    fn set(&self, row: &mut Row<'_>, value: &str) {
        let name = if row.has_clash(self.label.get()) { &self.suffixed_label } else { &self.label };
        row.labels.set(Category::Parsed, name.get(), value);
    }
}

/// Path of a value in JSON.
#[derive(Clone, Debug)]
struct JsonPath {
    /// Segments before the first `[*]`.
    head: Vec<Segment>,
    /// Segments from the first `[*]` on. If there are any, the label's value is a JSON array of all values at
    /// the path.
    tail: Vec<Segment>,
}

impl JsonPath {
    fn parse(expression: &str) -> Result<Self> {
        let mut head = parse_json_path(expression)?;
        let first = head.iter().position(|segment| *segment == Segment::Every).unwrap_or(head.len());
        let tail = head.split_off(first);
        Ok(Self { head, tail })
    }

    /// Value of the label, given the JSON value at the head of the path.
    fn label_value<'t>(&self, value: &Value<'t>) -> Cow<'t, str> {
        if !self.tail.is_empty() {
            let mut elements = String::new();
            collect(*value, &self.tail, &mut elements);
            return if elements.is_empty() { "".into() } else { format!("[{elements}]").into() };
        }
        match value.kind {
            Kind::Null => "".into(),
            Kind::Object => value.text.into(),
            _ => string_value(value.text),
        }
    }
}

/// Extracts labels from JSON.
#[derive(Clone, Debug)]
pub struct JsonExtractor(Vec<ExtractedLabel<JsonPath>>);

impl JsonExtractor {
    /// Compiles `extractions`.
    ///
    /// # Errors
    /// Loki's message for an invalid path.
    pub fn compile(extractions: &[Extraction]) -> Result<Self> {
        let label = |e: &Extraction| Ok(ExtractedLabel::new(&e.label, JsonPath::parse(&e.expression)?));
        Ok(Self(extractions.iter().map(label).collect::<Result<_>>()?))
    }

    /// Names of the extracted fields, as in [`model::FieldProjection`]. `None` if a path contains anything other than object keys.
    pub fn field_names(&self) -> Option<Vec<String>> {
        let field_name = |label: &ExtractedLabel<JsonPath>| {
            let mut name = String::new();
            for segment in &label.path.head {
                let Segment::Field(key) = segment else { return None };
                append_key(&mut name, key);
            }
            (label.path.tail.is_empty() && !name.is_empty()).then_some(name)
        };
        self.0.iter().map(field_name).collect()
    }

    /// Names of the labels, in the order of [`JsonExtractor::field_names`].
    pub fn label_names(&self) -> Vec<&str> {
        self.0.iter().map(|label| label.label.get().text()).collect()
    }

    /// Sets the labels; a missing value gives an empty one. Returns whether the line passes.
    pub fn parse(&self, text: &str, row: &mut Row<'_>) -> bool {
        if text.is_empty() || row.hints.is_complete(row) {
            return true;
        }
        if !text.starts_with(['{', '[', '"']) {
            return row.set_parser_error(JSON_ERROR, "");
        }
        let paths: SmallVec<&[Segment], 8> = self.0.iter().map(|label| &*label.path.head).collect();
        let mut passes = true;
        search(text, &paths, |at, result| match (at.and_then(|at| self.0.get(at)), result) {
            (_, Err(error)) => passes &= set_json_error(row, error),
            (Some(label), Ok(value)) => label.set(row, &label.path.label_value(&value)),
            (None, Ok(_)) => {}
        });
        for label in &self.0 {
            // The search finds only what is inside the outermost value, not that value itself.
            if label.path.head.is_empty()
                && let Ok(outermost) = value(text, 0)
            {
                label.set(row, &label.path.label_value(&outermost));
            }
            if row.get(label.label.get()).is_none() {
                row.labels.set(Category::Parsed, label.label.get(), "");
            }
        }
        passes
    }
}

/// Extracts labels from logfmt.
#[derive(Clone, Debug)]
pub struct LogfmtExtractor(Vec<ExtractedLabel<String>>);

impl LogfmtExtractor {
    /// Compiles `extractions`. If two have the same label, the last one counts.
    ///
    /// # Errors
    /// Loki's message for an invalid key.
    pub fn compile(extractions: &[Extraction]) -> Result<Self> {
        let mut labels: Vec<ExtractedLabel<String>> = Vec::new();
        for Extraction { label, expression } in extractions {
            let new = ExtractedLabel::new(label, parse_logfmt_key(expression)?);
            match labels.iter_mut().find(|known| known.label.get() == new.label.get()) {
                Some(known) => *known = new,
                None => labels.push(new),
            }
        }
        Ok(Self(labels))
    }

    /// The extracted keys.
    pub fn keys(&self) -> Vec<String> {
        self.0.iter().map(|label| label.path.clone()).collect()
    }

    /// Names of the labels, in the order of [`LogfmtExtractor::keys`].
    pub fn label_names(&self) -> Vec<&str> {
        self.0.iter().map(|label| label.label.get().text()).collect()
    }

    /// Sets the labels, and returns whether the line passes. A missing key gives an empty value. If a key is
    /// repeated, its last value wins.
    pub fn parse(&self, text: &str, flags: Flags, row: &mut Row<'_>, buffer: &mut String) -> bool {
        if row.hints.is_complete(row) {
            return true;
        }
        for label in &self.0 {
            if !row.has_clash(label.label.get()) {
                row.labels.set(Category::Parsed, label.label.get(), "");
            }
        }
        let mut pairs = Pairs::new(text);
        while let Some(pair) = pairs.next_pair(flags) {
            let key = sanitize_name(pair.key, buffer);
            for label in self.0.iter().filter(|label| label.path == key) {
                label.set(row, &sanitize_value(&pair.value));
            }
        }
        finish(&pairs, flags, row)
    }
}
