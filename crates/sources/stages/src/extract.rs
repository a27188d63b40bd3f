//! The stages `logfmt`, `regex` and `pattern`, which extract values from text.

use super::Stage;
use crate::entry::{Entry, Value};
use agent_config::{LogfmtStageConfig, PatternStageConfig, RegexStageConfig};
use base::{Error, Result};
use model::go_regex::GoRegex;
use std::sync::Arc;

/// The text that a stage parses: the line, or the extracted value `source`.
pub fn text_of<'e>(entry: &'e Entry, source: &str) -> Option<std::borrow::Cow<'e, str>> {
    if source.is_empty() { Some(entry.line.as_str().into()) } else { entry.extracted.text(source) }
}

/// Compiles the regular expression of an optional setting. Returns `None` if `text` is empty.
pub fn optional_regex(text: &str) -> Result<Option<GoRegex>> {
    (!text.is_empty()).then(|| GoRegex::new(text)).transpose()
}

/// The stage `logfmt`.
pub struct Logfmt {
    /// Pairs of a logfmt key and the name under which its value is extracted.
    fields: Vec<(String, Arc<str>)>,
    /// Keys that match this regex are also extracted, under their own names.
    further: Option<GoRegex>,
    source: String,
}

impl Logfmt {
    pub fn new(config: &LogfmtStageConfig) -> Result<Self> {
        let fields = config.mapping.iter().map(|(name, field)| {
            let field = if field.is_empty() { name } else { field };
            (field.to_owned(), Arc::from(name))
        });
        Ok(Self {
            fields: fields.collect(),
            further: optional_regex(&config.regex)?,
            source: config.source.clone(),
        })
    }
}

impl Stage for Logfmt {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let Some(text) = text_of(&entry, &self.source) else { return Some(entry) };
        let mut found = Vec::new();
        each_pair(&text, |key, value| {
            let names = self.fields.iter().filter(|(field, _)| {
                field == key && otel_processors::text_budget::spend(size_of::<String>() + value.len())
            });
            found.extend(names.map(|(_, name)| (name.clone(), value.clone())));
            if self.further.as_ref().is_some_and(|regex| regex.is_match(key.as_bytes())) {
                found.push((Arc::from(key), value));
            }
        });
        for (name, value) in found {
            entry.extracted.set(&name, Value::Text(value));
        }
        Some(entry)
    }
}

/// Calls `visit` with the pairs of a line such as `a=1 b="two words" c`.
pub fn each_pair(text: &str, mut visit: impl FnMut(&str, String)) {
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let end = rest.find(|c: char| c == '=' || c.is_ascii_whitespace()).unwrap_or(rest.len());
        let (key, tail) = rest.split_at(end);
        let (value, tail) = match tail.strip_prefix('=') {
            Some(tail) => match tail.strip_prefix('"') {
                Some(quoted) => quoted_value(quoted),
                None => {
                    let end = tail.find(|c: char| c.is_ascii_whitespace()).unwrap_or(tail.len());
                    (tail[..end].to_owned(), &tail[end..])
                }
            },
            None => (String::new(), tail),
        };
        if !key.is_empty() {
            visit(key, value);
        }
        rest = tail.trim_start();
    }
}

/// Parses the value after an opening quote. Returns the unescaped value and the text after it.
fn quoted_value(text: &str) -> (String, &str) {
    let mut end = text.len();
    let mut is_escaped = false;
    for (at, c) in text.char_indices() {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => {
                end = at;
                break;
            }
            _ => {}
        }
    }
    let value = &text[..end];
    let plain = || value.to_owned();
    let value =
        if value.contains('\\') { template::go::unescape(value, '"').unwrap_or_else(plain) } else { plain() };
    (value, text.get(end + 1..).unwrap_or(""))
}

/// The stage `regex`.
pub struct Regex {
    regex: GoRegex,
    /// Number and name of the named groups.
    groups: Vec<(usize, Arc<str>)>,
    source: String,
    sets_labels: bool,
}

impl Regex {
    pub fn new(config: &RegexStageConfig) -> Result<Self> {
        let regex = GoRegex::new(&config.expression)?;
        let groups = named_groups(&regex);
        if groups.is_empty() {
            return Err(Error::invalid("expression: name at least one group, as in (?P<level>\\w+)"));
        }
        Ok(Self { regex, groups, source: config.source.clone(), sets_labels: config.labels_from_groups })
    }

    /// The stage `pattern`. A capture ends at the first occurrence of the literal text that follows it, or at
    /// the end of the line.
    ///
    /// The pattern is translated to a regex in which everything after each capture is optional, so that a
    /// line which ends early still matches. `<a>:<b>` becomes `(?s)^(?P<a>.*?)(?:\x{3a}(?P<b>.*?)$|$)`.
    pub fn of_pattern(config: PatternStageConfig) -> Result<Self> {
        let names = GoRegex::new("<([A-Za-z_][A-Za-z0-9_]*)>")?;
        let literal = |text: &str| {
            text.chars().map(|letter| format!("\\x{{{:x}}}", u32::from(letter))).collect::<String>()
        };
        // `ends` collects the closing `|$)` of each optional group, and `copied` is the length of the pattern
        // translated so far.
        let mut expression = "(?s)^".to_owned();
        let mut ends = String::new();
        let mut copied = 0;
        for found in names.compiled().find_iter(config.pattern.as_bytes()) {
            let before = &config.pattern[copied..found.start()];
            let name = &config.pattern[found.start() + 1..found.end() - 1];
            if copied > 0 {
                expression.push_str("(?:");
                ends.push_str("|$)");
            }
            expression += &literal(before);
            expression += &if name == "_" { ".*?".to_owned() } else { format!("(?P<{name}>.*?)") };
            copied = found.end();
        }
        let last = literal(&config.pattern[copied..]);
        expression += &if last.is_empty() { format!("${ends}") } else { format!("(?:{last}|$){ends}") };
        let PatternStageConfig { source, labels_from_groups, .. } = config;
        let stage = Self::new(&RegexStageConfig { expression, source, labels_from_groups });
        stage.map_err(|_| {
            Error::invalid("pattern: name at least one part, and each once, as in <level> <message>")
        })
    }
}

/// Number and name of the named groups of `regex`.
pub fn named_groups(regex: &GoRegex) -> Vec<(usize, Arc<str>)> {
    let groups = regex.group_names().iter().enumerate();
    groups.filter_map(|(at, name)| Some((at, Arc::from(name.as_deref()?)))).collect()
}

impl Stage for Regex {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let Some(text) = text_of(&entry, &self.source) else { return Some(entry) };
        let Some(captures) = self.regex.compiled().captures(text.as_bytes()) else { return Some(entry) };
        let value = |group| {
            let bytes = captures.get(group).map_or(&[][..], |found| found.as_bytes());
            Value::Text(String::from_utf8_lossy(bytes).into_owned())
        };
        let found = self.groups.iter().map(|(group, name)| (name, value(*group)));
        let found: Vec<_> =
            found.take_while(|(_, value)| otel_processors::text_budget::spend(value.text().len())).collect();
        for (name, value) in found {
            if self.sets_labels && !value.text().is_empty() {
                entry.labels.set(name, &value.text());
            }
            entry.extracted.set(name, value);
        }
        Some(entry)
    }
}
