//! `json`: extracts fields of a JSON object by JMESPath.

use super::{Stage, StageContext};
use crate::entry::{Entry, Value};
use crate::metrics::LineMetrics;
use agent_config::JsonStageConfig;
use base::{Error, Result};
use model::go_regex::GoRegex;
use std::sync::Arc;

/// Reason for lines that are no JSON object.
const MALFORMED: &str = "malformed_json";
/// Maximum nesting depth of an expression. The library recurses for each level and has no limit of its own.
const DEPTH_MAX: usize = 64;

/// The stage `json`.
pub struct Json {
    fields: Vec<(Arc<str>, Expression)>,
    further: Option<GoRegex>,
    source: Option<String>,
    drops_malformed: bool,
    metrics: LineMetrics,
}

/// A JMESPath expression.
enum Expression {
    /// A plain path of nested field names, such as `a.b`. Most expressions have this form.
    Path(Vec<String>),
    Other(jmespath::Expression<'static>),
}

impl Json {
    pub fn new(config: &JsonStageConfig, context: &StageContext) -> Result<Self> {
        if config.expressions.0.is_empty() && config.regex.is_empty() {
            return Err(Error::invalid("expressions: name at least one field"));
        }
        let fields = config.expressions.iter().map(|(name, text)| {
            let text = if text.is_empty() { name } else { text };
            Ok((Arc::from(name), Expression::parse(text)?))
        });
        Ok(Self {
            fields: fields.collect::<Result<_>>()?,
            further: super::extract::optional_regex(&config.regex)?,
            source: Some(config.source.clone()).filter(|source| !source.is_empty()),
            drops_malformed: config.drop_malformed,
            metrics: context.metrics.clone(),
        })
    }
}

impl Stage for Json {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let object = match &self.source {
            None => model::json::from_str(&entry.line),
            Some(source) => match entry.extracted.text(source) {
                Some(text) => model::json::from_str(&text),
                None => return Some(entry),
            },
        };
        let Some(object) = object.ok().filter(serde_json::Value::is_object) else {
            if self.drops_malformed {
                self.metrics.count_dropped(MALFORMED);
                return None;
            }
            return Some(entry);
        };
        if let (Some(regex), Some(fields)) = (&self.further, object.as_object()) {
            for (name, value) in fields.iter().filter(|(name, _)| regex.is_match(name.as_bytes())) {
                if let Some(value) = to_value(value.clone()) {
                    entry.extracted.set(&Arc::from(name.as_str()), value);
                }
            }
        }
        for (name, expression) in &self.fields {
            if let Some(value) = expression.find(&object) {
                entry.extracted.set(name, value);
            }
        }
        Some(entry)
    }
}

impl Expression {
    fn parse(text: &str) -> Result<Self> {
        if let Some(path) = simple_path(text) {
            return Ok(Self::Path(path));
        }
        let depth = depth_bound(text);
        if depth > DEPTH_MAX {
            return Err(Error::invalid(format!(
                "the expression that begins with {:?} nests or chains {depth} operators and brackets, and the limit is \
                 {DEPTH_MAX}; divide it among several stages",
                crate::entry::start_of(text, 40)
            )));
        }
        let expression = jmespath::compile(text);
        expression.map(Self::Other).map_err(|error| Error::invalid(format!("expression {text:?}: {error}")))
    }

    fn find(&self, object: &serde_json::Value) -> Option<Value> {
        match self {
            Self::Path(names) => {
                let found = names.iter().try_fold(object, |value, name| value.get(name.as_str()));
                found.and_then(|value| to_value(value.clone()))
            }
            Self::Other(expression) => {
                let found = expression.search(object).ok()?;
                to_value(serde_json::to_value(&*found).ok()?)
            }
        }
    }
}

/// The state of `depth_bound` for the comma-separated items within one pair of brackets, as far as they have
/// been read.
#[derive(Default)]
struct Group {
    earlier_items_depth: usize,
    /// Operators and opening brackets of the last item.
    operators: usize,
    /// Depth of the deepest group in the last item.
    inner_depth: usize,
}

impl Group {
    fn depth(&self) -> usize {
        self.earlier_items_depth.max(self.operators + self.inner_depth)
    }

    /// Returns this group after its nested group `inner` has been closed.
    fn around(self, inner: &Self) -> Self {
        Self { inner_depth: self.inner_depth.max(inner.depth()), ..self }
    }
}

/// Returns an upper bound on the depth of the syntax tree of `text`, which may be invalid.
///
/// Each operator and opening bracket counts as one level. Of the items in a comma-separated list, only the
/// deepest counts. Quoted text is skipped. For example, `a.b[c.d, e]` has the bound 3.
fn depth_bound(text: &str) -> usize {
    let mut group = Group::default();
    let mut outer_groups = Vec::<Group>::new();
    let mut bytes = text.bytes().peekable();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' | b'\'' | b'`' => {
                while let Some(quoted) = bytes.next().filter(|quoted| *quoted != byte) {
                    bytes.next_if(|_| quoted == b'\\');
                }
            }
            b'(' | b'[' | b'{' => {
                group.operators += 1;
                outer_groups.push(std::mem::take(&mut group));
            }
            b')' | b']' | b'}' => group = outer_groups.pop().unwrap_or_default().around(&group),
            b',' => group = Group { earlier_items_depth: group.depth(), ..Group::default() },
            b'&' | b'|' | b'!' | b'<' | b'>' | b'=' | b'.' | b'*' => {
                group.operators += 1;
                bytes.next_if(|second| matches!((byte, second), (b'&', b'&') | (b'|', b'|') | (_, b'=')));
            }
            _ => {}
        }
    }
    outer_groups.into_iter().rfold(group, |inner, outer| outer.around(&inner)).depth()
}

/// Converts a JSON value to an extracted value. Objects and lists become JSON text, and `null` gives `None`.
fn to_value(value: serde_json::Value) -> Option<Value> {
    Some(match value {
        serde_json::Value::Null => return None,
        serde_json::Value::Bool(value) => Value::Bool(value),
        serde_json::Value::Number(number) => Value::Number(number),
        serde_json::Value::String(text) => Value::Text(text),
        other => Value::Text(other.to_string()),
    })
}

/// The names in an expression such as `a.b."c.d"`; `None` if it is anything else.
fn simple_path(text: &str) -> Option<Vec<String>> {
    let mut names = Vec::new();
    let mut rest = text.trim();
    loop {
        let (name, tail) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').filter(|(name, _)| !name.contains('\\'))?,
            None => {
                let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
                let end = rest.find(|c| !is_name(c)).unwrap_or(rest.len());
                let is_start = |c: char| c.is_ascii_alphabetic() || c == '_';
                rest.starts_with(is_start).then(|| rest.split_at(end))?
            }
        };
        names.push(name.to_owned());
        match tail.strip_prefix('.') {
            Some(next) => rest = next,
            None => return tail.is_empty().then_some(names),
        }
    }
}
