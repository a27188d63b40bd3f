//! Retention rules of one tenant: how long the rows of each stream are kept.

use crate::block::{Block, BlockMeta};
use base::Result;
use base::unit::{DAY_NS, Period};
use hashbrown::HashMap;
use model::limits::StreamRetention;
use model::{Deletion, LabelsRef, Matcher, RowColumns, RowRef, RowSelector, Tenant, TimeRange};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Parser of selectors, such as `{app="shop"}`. The store itself knows no query language.
pub type SelectorParser = fn(&str) -> Result<RowSelector>;

/// Retention rules of one tenant.
#[derive(Debug, PartialEq)]
pub struct RetentionRules {
    /// Rules for single streams. The first one that matches applies.
    streams: Vec<StreamRule>,
    /// Period of all other streams.
    default: Period,
}

#[derive(Debug, PartialEq)]
struct StreamRule {
    selector: RowSelector,
    period: Period,
    /// Text from which the hash of the rules is made.
    text: String,
}

/// Decision about the streams of a block. All streams with the same period are dropped together, when the newest
/// row of all has expired. So a block is rewritten at most once for each period.
#[derive(Debug, PartialEq, Eq)]
pub enum BlockRetention {
    /// No stream is dropped before this time.
    Unchanged { until_ns: i64 },
    /// All streams have expired.
    Expired,
    /// Only the streams with these ordinals are kept.
    Partial(Vec<u32>),
}

impl RetentionRules {
    /// Rules with `default` for all streams that none of `rules` matches.
    ///
    /// # Errors
    /// Errors of `parse` for a selector.
    pub fn new(default: Period, rules: &[StreamRetention], parse: SelectorParser) -> Result<Self> {
        let mut rules: Vec<&StreamRetention> = rules.iter().collect();
        rules.sort_by_key(|rule| (Reverse(rule.priority), rule.period));
        let parsed = |rule: &StreamRetention| {
            let text = format!("{} {}\n", rule.period.ns(), rule.selector);
            Ok(StreamRule { selector: parse(&rule.selector)?, period: rule.period, text })
        };
        Ok(Self { streams: rules.into_iter().map(parsed).collect::<Result<_>>()?, default })
    }

    /// Whether some streams have periods of their own.
    pub fn has_stream_rules(&self) -> bool {
        !self.streams.is_empty()
    }

    fn periods(&self) -> impl Iterator<Item = Period> {
        self.streams.iter().map(|rule| rule.period).chain([self.default])
    }

    /// Whether all rows of a block have expired at `now_ns`, whatever their streams are.
    pub fn has_expired(&self, meta: &BlockMeta, now_ns: i64) -> bool {
        self.periods().all(|period| is_expired(period, meta.max_ns, now_ns))
    }

    /// Earliest time at which a stream of the block can have expired.
    pub fn first_expiry_ns(&self, meta: &BlockMeta) -> i64 {
        self.periods().map(|period| expiry_ns(period, meta.min_ns)).min().unwrap_or(i64::MAX)
    }

    /// Decides which streams of `block` are kept at `now_ns`. Reads only its index and the table of its runs.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn apply(&self, block: &Block, now_ns: i64) -> Result<BlockRetention> {
        let mut periods = vec![self.default; block.meta().streams as usize];
        // The first rule that matches applies, so it comes last here. One for some rows may keep them longer than the others.
        for rule in self.streams.iter().rev() {
            for ordinal in block.matching_streams(&rule.selector.streams, TimeRange::ALL)? {
                if let Some(period) = periods.get_mut(ordinal as usize) {
                    *period = if rule.is_for_rows() { longest(*period, rule.period) } else { rule.period };
                }
            }
        }
        let expiry_of = |(ordinal, period): (u32, &Period)| {
            let runs = block.run_stats(ordinal, TimeRange::ALL);
            expiry_ns(*period, runs.iter().map(|run| run.max_ns).max().unwrap_or(i64::MIN))
        };
        let expiries_ns: Vec<i64> = (0..).zip(&periods).map(expiry_of).collect();
        let due_ns = due_times(&periods, &expiries_ns);
        let until_ns = due_ns.values().copied().min().unwrap_or(i64::MAX);
        if until_ns > now_ns {
            return Ok(BlockRetention::Unchanged { until_ns });
        }
        let is_kept = |at: &u32| expiries_ns[*at as usize].max(due_ns[&periods[*at as usize]]) > now_ns;
        let kept: Vec<u32> = (0..block.meta().streams).filter(is_kept).collect();
        Ok(if kept.is_empty() { BlockRetention::Expired } else { BlockRetention::Partial(kept) })
    }
}

impl StreamRule {
    fn is_for_rows(&self) -> bool {
        !self.selector.rows.is_empty()
    }
}

/// Time at which the expired streams of each period leave a block: when the last of them expires, so that the block is rewritten once,
/// but at most a day after the first. Both slices have an entry for each stream.
fn due_times(periods: &[Period], expiries_ns: &[i64]) -> BTreeMap<Period, i64> {
    let mut ends: BTreeMap<Period, (i64, i64)> = BTreeMap::new();
    for (period, expiry_ns) in periods.iter().zip(expiries_ns) {
        let (first_ns, last_ns) = ends.entry(*period).or_insert((*expiry_ns, *expiry_ns));
        (*first_ns, *last_ns) = ((*first_ns).min(*expiry_ns), (*last_ns).max(*expiry_ns));
    }
    let due = |(period, (first_ns, last_ns)): (Period, (i64, i64))| {
        (period, last_ns.min(first_ns.saturating_add(DAY_NS)))
    };
    ends.into_iter().map(due).collect()
}

/// The longer period. 0 keeps rows forever.
fn longest(a: Period, b: Period) -> Period {
    if a.is_zero() || b.is_zero() { Period(0) } else { a.max(b) }
}

/// Rows of one block that have expired by rules for single rows. As for streams, all rows with the same period are removed together.
pub struct RowRetention {
    tenant: Tenant,
    rules: Arc<RetentionRules>,
    /// Time of the newest row in the block.
    newest_ns: i64,
    now_ns: i64,
}

impl RowRetention {
    /// Chooses the rows that have expired at `now_ns`, and a hash of the rules that decide it. `None` if no period is over, or
    /// without rules for single rows.
    pub fn new(rules: &Arc<RetentionRules>, meta: &BlockMeta, now_ns: i64) -> Option<(Self, u64)> {
        let (newest_ns, tenant) = (meta.max_ns, meta.tenant.clone());
        let is_over = |period: &Period| is_expired(*period, newest_ns, now_ns);
        if !rules.streams.iter().any(StreamRule::is_for_rows)
            || !rules.periods().any(|period| is_over(&period))
        {
            return None;
        }
        let rule_texts = rules.streams.iter().map(|rule| rule.text.clone());
        let over = rules.periods().filter(is_over).map(|period| format!("{} ", period.ns()));
        let text: String = rule_texts.chain(over).collect();
        let hash = xxhash_rust::xxh3::xxh3_64(text.as_bytes());
        Some((Self { tenant, rules: rules.clone(), newest_ns, now_ns }, hash))
    }
}

impl Deletion for RowRetention {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        TimeRange::ALL
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let matching = || self.rules.streams.iter().filter(|rule| rule.selector.matches_stream(labels));
        if !matching().next()?.is_for_rows() {
            return None;
        }
        let rules: Vec<&StreamRule> = matching().collect();
        let is_kept = |row: &RowRef<'_>| {
            let rule = rules.iter().find(|rule| rule.selector.matches_row(labels, row.metadata));
            !is_expired(rule.map_or(self.rules.default, |rule| rule.period), self.newest_ns, self.now_ns)
        };
        let kept = RowColumns::from_rows(rows.rows().filter(is_kept));
        (kept.len() < rows.len()).then_some(kept)
    }
}

/// First time at which a row of the time `row_ns` has expired. A period of 0 keeps it forever.
fn expiry_ns(period: Period, row_ns: i64) -> i64 {
    if period.ns() > 0 { row_ns.saturating_add(period.ns()).saturating_add(1) } else { i64::MAX }
}

fn is_expired(period: Period, row_ns: i64, now_ns: i64) -> bool {
    period.ns() > 0 && now_ns >= expiry_ns(period, row_ns)
}

/// Times at which the blocks of each tenant have to be looked at again. So each block is opened only when one of
/// its streams has expired.
#[derive(Debug, Default)]
pub struct RetentionSchedule(pub HashMap<Tenant, TenantSchedule>);

/// Times at which the blocks of one tenant have to be looked at again.
#[derive(Debug)]
pub struct TenantSchedule {
    /// Rules that the times were computed with.
    pub rules: Arc<RetentionRules>,
    /// Times by the names of blocks.
    pub due_ns: HashMap<String, i64>,
}

impl TenantSchedule {
    /// A schedule without blocks.
    pub fn new(rules: Arc<RetentionRules>) -> Self {
        Self { rules, due_ns: HashMap::new() }
    }
}

#[cfg(test)]
mod tests;
