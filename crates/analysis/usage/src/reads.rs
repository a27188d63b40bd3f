//! Records which selectors were read, with the last time for each kind of reader.
//!
//! A `ReadLog` has a bounded size, and must also forget the values that delete requests cover. In both cases
//! it first widens a selector to its metric or service, so that `http_requests_total{pod="a"}` becomes
//! `http_requests_total`. Only if that is not enough is the selector dropped. `since_ms` then advances, so
//! that data which was read is never reported as unread.

mod awaited;
mod matching;

pub(crate) use matching::GroupReads;

use crate::attribution::{METRIC_LABEL, names_owner};
use crate::document::pairs;
use base::{Error, Result};
use model::log_fields::LEVEL_LABELS;
use model::{MatchOp, Matcher, Signal};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenant_state::Erasure;

/// The origin of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    Query,
    Dashboard,
    Rule,
}

/// Times of the last reads, in Unix milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Reads {
    pub query_ms: Option<i64>,
    pub dashboard_ms: Option<i64>,
    pub rule_ms: Option<i64>,
    /// Number of selections by all readers.
    pub count: u64,
}

impl Reads {
    pub(crate) fn one(reader: Reader, time_ms: i64) -> Self {
        let of = |kind| (kind == reader).then_some(time_ms);
        Self {
            query_ms: of(Reader::Query),
            dashboard_ms: of(Reader::Dashboard),
            rule_ms: of(Reader::Rule),
            count: 1,
        }
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.query_ms = self.query_ms.max(other.query_ms);
        self.dashboard_ms = self.dashboard_ms.max(other.dashboard_ms);
        self.rule_ms = self.rule_ms.max(other.rule_ms);
        self.count = self.count.saturating_add(other.count);
    }

    /// The time of the last read by anyone.
    pub fn last_ms(&self) -> Option<i64> {
        self.query_ms.max(self.dashboard_ms).max(self.rule_ms)
    }
}

/// The streams that a read has asked for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Selector {
    pub signal: Signal,
    /// Name, operator and value of each matcher.
    pub matchers: Vec<[String; 3]>,
    /// Selectors of the reader's policy. Streams outside of them were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub policy: Vec<String>,
}

impl Selector {
    /// Approximate memory of the selector with its entry in a log.
    fn held_bytes(&self) -> usize {
        160 + self.matchers.iter().flatten().chain(&self.policy).map(|text| 32 + text.len()).sum::<usize>()
    }

    /// Whether `matchers` ask for particular streams, unlike a rule over all logs or over all errors.
    fn names_streams(matchers: &[Matcher]) -> bool {
        matchers.iter().any(|matcher| is_specific(matcher) && !LEVEL_LABELS.contains(&matcher.name.as_str()))
    }

    fn is_covered_by(&self, erasure: &Erasure) -> bool {
        let matchers: Vec<_> = self.matchers.iter().map(|one| one.each_ref().map(String::as_str)).collect();
        self.signal == erasure.signal
            && (erasure.covers_selector(&matchers)
                || self.policy.iter().any(|one| erasure.values.covers_text(one)))
    }

    /// Keeps only the matchers on the metric name, or failing that, those on the service and namespace. Returns whether any matcher was
    /// removed.
    fn widen(&mut self) -> bool {
        let before = self.matchers.len();
        let choices: [fn(&str) -> bool; 2] = [|name| name == METRIC_LABEL, names_owner];
        if let Some(keeps) = choices.iter().find(|keeps| self.matchers.iter().any(|[name, ..]| keeps(name))) {
            self.matchers.retain(|[name, ..]| keeps(name));
            self.matchers.shrink_to_fit();
        }
        self.matchers.len() < before
    }
}

/// Compiles matchers from their names, operators and values.
pub fn compile(matchers: &[[String; 3]]) -> Result<Vec<Matcher>> {
    let compile = |[name, operator, value]: &[String; 3]| {
        let mut all = [MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex].into_iter();
        let unknown = || Error::corrupt(format!("a recorded read has the unknown operator {operator:?}"));
        Matcher::new(name, all.find(|op| op.text() == operator).ok_or_else(unknown)?, value)
    };
    matchers.iter().map(compile).collect()
}

/// The reads of one tenant.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReadLog {
    /// Reads before this time may be missing.
    pub(crate) since_ms: i64,
    /// Reads up to this time may have been widened, so they may count for more streams than they selected.
    pub(crate) widened_until_ms: Option<i64>,
    #[serde(with = "pairs")]
    pub(crate) selectors: BTreeMap<Selector, Reads>,
    /// The memory used by the selectors. It is 0 in a freshly parsed log, so merge such a log into another one.
    #[serde(skip)]
    pub(crate) held_bytes: usize,
}

/// Whether `matcher` asks for particular values, unlike `=~".+"` and all exclusions.
pub fn is_specific(matcher: &Matcher) -> bool {
    match matcher.op {
        MatchOp::Equal => !matcher.value.is_empty(),
        // A regex that accepts two unrelated nonsense words is assumed to accept anything.
        MatchOp::Regex => {
            !matcher.value.is_empty() && !["qzjx", "wvky_9"].iter().all(|word| matcher.matches(word))
        }
        MatchOp::NotEqual | MatchOp::NotRegex => false,
    }
}

impl ReadLog {
    /// Maximum memory of a log, which is enough for about 20,000 selectors.
    pub(crate) const BYTES_MAX: usize = 8 << 20;

    pub(crate) fn add(&mut self, selector: Selector, reads: Reads) {
        let new = |selector: &Selector| {
            self.held_bytes += selector.held_bytes();
            Reads::default()
        };
        self.selectors.entry(selector).or_insert_with_key(new).merge(reads);
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.since_ms = self.since_ms.max(other.since_ms);
        self.widened_until_ms = self.widened_until_ms.max(other.widened_until_ms);
        other.selectors.into_iter().for_each(|(selector, reads)| self.add(selector, reads));
    }

    /// Removes the reads of `saved`, an earlier copy of this log.
    pub(crate) fn subtract(&mut self, saved: &Self) {
        for (selector, reads) in &saved.selectors {
            match self.selectors.get_mut(selector) {
                Some(own) if own.count > reads.count => own.count -= reads.count,
                // The count has not grown but the times differ, so the entry is kept.
                Some(own) if own != reads => {}
                _ => _ = self.remove(selector),
            }
        }
    }

    /// Removes the selectors that `erasure` covers, and returns whether there were any. As in [`ReadLog::trim`], each selector is
    /// widened. If that is not enough, it is dropped, and `since_ms` moves past its last read.
    pub(crate) fn erase(&mut self, erasure: &Erasure) -> bool {
        let covered: Vec<_> =
            self.selectors.keys().filter(|one| one.is_covered_by(erasure)).cloned().collect();
        let has_covered = !covered.is_empty();
        for mut selector in covered {
            let Some(reads) = self.remove(&selector) else { continue };
            selector.widen();
            selector.policy.clear();
            if selector.is_covered_by(erasure) {
                self.since_ms = self.since_ms.max(reads.last_ms().unwrap_or(0).saturating_add(1));
            } else {
                self.widened_until_ms = self.widened_until_ms.max(reads.last_ms());
                self.add(selector, reads);
            }
        }
        has_covered
    }

    fn remove(&mut self, selector: &Selector) -> Option<Reads> {
        self.selectors.remove(selector).inspect(|_| self.held_bytes -= selector.held_bytes())
    }

    /// Shrinks a log beyond `bytes_max` to three quarters of that. The oldest selectors are widened, so that many become one. Only if
    /// that is not enough are they forgotten. Either way, nothing that was read after `since_ms` looks unread.
    pub(crate) fn trim(&mut self, bytes_max: usize) {
        if self.held_bytes <= bytes_max {
            return;
        }
        for forgets in [false, true] {
            let mut by_age = BTreeMap::<_, Vec<Selector>>::new();
            for (selector, reads) in &self.selectors {
                by_age.entry(reads.last_ms()).or_default().push(selector.clone());
            }
            for mut selector in by_age.into_values().flatten() {
                if self.held_bytes <= bytes_max / 4 * 3 {
                    return;
                }
                let Some(reads) = self.remove(&selector) else { continue };
                if forgets {
                    self.since_ms = self.since_ms.max(reads.last_ms().unwrap_or(0).saturating_add(1));
                    continue;
                }
                if selector.widen() {
                    self.widened_until_ms = self.widened_until_ms.max(reads.last_ms());
                }
                self.add(selector, reads);
            }
        }
    }
}

#[cfg(test)]
mod tests;
