//! `drop`: drops lines for which all conditions hold.

use super::extract::text_of;
use super::{Stage, StageContext};
use crate::entry::Entry;
use crate::metrics::LineMetrics;
use agent_config::DropStageConfig;
use base::{Clock, Error, Result};
use model::go_regex::GoRegex;
use std::borrow::Cow;

/// The stage `drop`.
pub struct Drop {
    config: DropStageConfig,
    /// Names of the extracted values.
    sources: Vec<String>,
    regex: Option<GoRegex>,
    clock: Clock,
    metrics: LineMetrics,
}

impl Drop {
    pub fn new(config: &DropStageConfig, context: &StageContext) -> Result<Self> {
        let has_condition = !config.source.0.is_empty()
            || config.expression.is_some()
            || config.older_than.is_some()
            || config.longer_than.is_some();
        if !has_condition {
            return Err(Error::invalid("set at least one of source, expression, older_than and longer_than"));
        }
        if config.value.is_some() && (config.source.0.is_empty() || config.expression.is_some()) {
            return Err(Error::invalid("`value` needs `source`, and cannot be combined with `expression`"));
        }
        let regex = config.expression.as_deref().map(GoRegex::new).transpose()?;
        let clock = context.clock.clone();
        let metrics = context.metrics.clone();
        let names = config.source.0.iter().flat_map(|names| names.split(','));
        let sources = names.map(|name| name.trim().to_owned()).collect();
        Ok(Self { config: config.clone(), sources, regex, clock, metrics })
    }

    /// Whether `entry` meets every configured condition, and so is dropped. `value` and `expression` apply to
    /// the joined source values, or to the line if there are no sources.
    fn is_chosen(&self, entry: &Entry) -> bool {
        let config = &self.config;
        if config.longer_than.is_some_and(|size| entry.line.len() as u64 <= size.0) {
            return false;
        }
        if config
            .older_than
            .is_some_and(|age| entry.ts_ns >= self.clock.confirmed_ns().saturating_sub(age.ns()))
        {
            return false;
        }
        let mut values = Vec::new();
        for name in &self.sources {
            match text_of(entry, name) {
                Some(value) => values.push(value),
                None => return false,
            }
        }
        let text: Cow<'_, str> = if values.is_empty() {
            entry.line.as_str().into()
        } else {
            values.join(&config.separator).into()
        };
        config.value.as_deref().is_none_or(|value| value == text)
            && self.regex.as_ref().is_none_or(|regex| regex.is_match(text.as_bytes()))
    }
}

impl Stage for Drop {
    fn apply(&mut self, entry: Entry) -> Option<Entry> {
        if !self.is_chosen(&entry) {
            return Some(entry);
        }
        self.metrics.count_dropped(&self.config.drop_counter_reason);
        None
    }
}
