//! `limit` and `sampling`: let a part of the lines pass.

use super::{Stage, StageContext};
use crate::entry::Entry;
use crate::metrics::LineMetrics;
use agent_config::{LimitStageConfig, SamplingStageConfig};
use base::{Clock, Error, Result, TokenBucket};
use std::collections::HashMap;
use std::time::Duration;

/// Maximum pause. A tiny rate could otherwise give a pause that overflows a `Duration`.
const PAUSE_MAX: Duration = Duration::from_secs(365 * 86_400);

/// The stage `limit`.
pub struct Limit {
    config: LimitStageConfig,
    clock: Clock,
    metrics: LineMetrics,
    /// Token buckets by the value of the configured label. Without such a label, the only key is the empty string.
    tokens: HashMap<String, TokenBucket>,
    pause: Duration,
}

impl Limit {
    pub fn new(config: LimitStageConfig, context: &StageContext) -> Result<Self> {
        // `rate` and `burst` may be NaN, which is in no range.
        if !(config.rate > 0.0 && config.burst >= 1.0) {
            return Err(Error::invalid("rate and burst must be larger than 0"));
        }
        if !config.by_label_name.is_empty() && !config.drop {
            return Err(Error::invalid("by_label_name needs `drop: true`"));
        }
        let clock = context.clock.clone();
        let metrics = context.metrics.clone();
        Ok(Self { config, clock, metrics, tokens: HashMap::new(), pause: Duration::ZERO })
    }

    /// Takes a token from the bucket of `value`, and returns the tokens left. A negative result means that
    /// the line exceeds the rate. With `drop`, no token is taken then. Otherwise the result is the debt that
    /// the source must pay off by pausing.
    fn take(&mut self, value: &str) -> f64 {
        let now_ns = self.clock.now_ns();
        let full = TokenBucket::full(self.config.burst, now_ns);
        if !self.tokens.contains_key(value) {
            if self.tokens.len() >= self.config.max_distinct_labels.max(1) {
                let burst = self.config.burst;
                let rate = self.config.rate;
                // A full bucket can be forgotten, because a new one starts full, too.
                self.tokens.retain(|_, tokens| tokens.fill(rate, burst, now_ns) < burst);
            }
            if self.tokens.len() >= self.config.max_distinct_labels.max(1) {
                self.tokens.clear();
            }
            self.tokens.insert(value.to_owned(), full);
        }
        let rate = self.config.rate;
        let burst = self.config.burst;
        let drops = self.config.drop;
        let tokens = self.tokens.entry(value.to_owned()).or_insert(full);
        if tokens.fill(rate, burst, now_ns) >= 1.0 || !drops {
            tokens.tokens -= 1.0;
            return tokens.tokens;
        }
        -1.0
    }
}

impl Stage for Limit {
    fn apply(&mut self, entry: Entry) -> Option<Entry> {
        let value = match self.config.by_label_name.as_str() {
            "" => String::new(),
            name => match entry.labels.get(name) {
                Some(value) => value.to_owned(),
                None => return Some(entry),
            },
        };
        let tokens = self.take(&value);
        if tokens >= 0.0 {
            return Some(entry);
        }
        if self.config.drop {
            self.metrics.count_dropped("ratelimit_drop_stage");
            return None;
        }
        let pause = Duration::try_from_secs_f64(-tokens / self.config.rate);
        self.pause = pause.map_or(PAUSE_MAX, |pause| pause.min(PAUSE_MAX));
        Some(entry)
    }

    fn take_pause(&mut self) -> Duration {
        std::mem::take(&mut self.pause)
    }
}

/// The stage `sampling`.
pub struct Sampling {
    rate: f64,
    reason: String,
    metrics: LineMetrics,
}

impl Sampling {
    pub fn new(config: &SamplingStageConfig, context: &StageContext) -> Result<Self> {
        if !(0.0..=1.0).contains(&config.rate) {
            return Err(Error::invalid(format!("rate must be from 0 to 1, not {}", config.rate)));
        }
        Ok(Self {
            rate: config.rate,
            reason: config.drop_counter_reason.clone(),
            metrics: context.metrics.clone(),
        })
    }
}

impl Stage for Sampling {
    fn apply(&mut self, entry: Entry) -> Option<Entry> {
        if rand::random::<f64>() < self.rate {
            return Some(entry);
        }
        self.metrics.count_dropped(&self.reason);
        None
    }
}
