//! `truncate`: cuts long lines, labels, metadata and extracted values.

use super::Stage;
use crate::entry::{Entry, Value, start_of};
use agent_config::{TruncateRuleConfig, TruncateStageConfig};
use base::{Error, Result};
use std::collections::BTreeSet;
use std::sync::Arc;

const PARTS: [&str; 4] = ["line", "label", "structured_metadata", "extracted"];

/// The stage `truncate`.
pub struct Truncate(Vec<TruncateRuleConfig>);

impl Truncate {
    pub fn new(config: TruncateStageConfig) -> Result<Self> {
        for rule in &config.rules {
            if !PARTS.contains(&rule.source_type.as_str()) {
                return Err(Error::invalid(format!(
                    "source_type is one of {}, not {:?}",
                    PARTS.join(", "),
                    rule.source_type
                )));
            }
            if rule.limit.0 <= rule.suffix.len() as u64 {
                return Err(Error::invalid(format!(
                    "the limit of {} bytes must be longer than the suffix",
                    rule.limit.0
                )));
            }
        }
        Ok(Self(config.rules))
    }
}

/// Returns `name` and the truncated `text`, or `None` if the text is short enough or the rule does not apply
/// to `name`. The log line itself has an empty name.
fn cut(rule: &TruncateRuleConfig, name: &str, text: &str) -> Option<(String, String)> {
    let is_meant =
        name.is_empty() || rule.sources.is_empty() || rule.sources.iter().any(|source| source == name);
    let start = || start_of(text, rule.limit.0 as usize - rule.suffix.len());
    (is_meant && text.len() as u64 > rule.limit.0)
        .then(|| (name.to_owned(), format!("{}{}", start(), rule.suffix)))
}

impl Stage for Truncate {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let mut parts = BTreeSet::new();
        for rule in &self.0 {
            let part = rule.source_type.as_str();
            let changes: Vec<(String, String)> = match part {
                "line" => cut(rule, "", &entry.line).into_iter().collect(),
                "label" => {
                    entry.labels.build().iter().filter_map(|(name, text)| cut(rule, name, text)).collect()
                }
                "extracted" => {
                    entry.extracted.texts().filter_map(|(name, text)| cut(rule, name, &text)).collect()
                }
                _ => entry.metadata.iter().filter_map(|(name, text)| cut(rule, name, text)).collect(),
            };
            for (name, text) in changes {
                parts.insert(part);
                match part {
                    "line" => entry.line = text,
                    "label" => entry.labels.set(&name, &text),
                    "extracted" => entry.extracted.set(&Arc::from(name), Value::Text(text)),
                    _ => entry.set_metadata(&name, text),
                }
            }
        }
        if !parts.is_empty() {
            entry.extracted.set(&Arc::from("truncated"), Value::Text(Vec::from_iter(parts).join(",")));
        }
        Some(entry)
    }
}
