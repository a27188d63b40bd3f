//! Retention rules of one tenant: how long the rows of each stream are kept.
//!
//! A rule selects whole streams, or only some rows of them. Removing data means rewriting a block, so expired
//! rows wait up to `WAIT_NS` for others to be removed with them. `RetentionRules::apply` decides from the
//! index of a block which streams to drop, and `RowRetention` is the deletion that tests each row.

use crate::block::{Block, BlockMeta};
use base::Result;
use base::unit::{DAY_NS, Period};
use hashbrown::HashMap;
use limits::StreamRetention;
use model::{Deletion, LabelsRef, Matcher, RowColumns, RowRef, RowSelector, Signal, Tenant, TimeRange};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Longest time for which an expired row waits for the other rows of its block.
const WAIT_NS: i64 = DAY_NS;

/// Parser of the selectors of a signal, such as `{app="shop"}`. The store itself knows no query language.
pub type SelectorParser = fn(Signal, &str) -> Result<RowSelector>;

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

/// Decision about the streams of a block. All streams with the same period are dropped together, when the
/// newest of their rows has expired, so that a block is rewritten once per period. If their rows span more
/// than [`WAIT_NS`], the block is instead rewritten once per [`WAIT_NS`].
#[derive(Debug, PartialEq, Eq)]
pub enum BlockRetention {
    /// No stream is dropped before this time.
    Unchanged { until_ns: i64 },
    /// All streams have expired.
    Expired,
    /// Only the streams with these ordinals are kept.
    Partial(Vec<u32>),
    /// Some streams have both expired and unexpired rows.
    Rows,
}

impl RetentionRules {
    /// Rules with `default` for all streams that none of `rules` matches.
    ///
    /// # Errors
    /// Errors of `parse` for a selector.
    pub fn new(
        default: Period,
        rules: &[StreamRetention],
        parse: impl Fn(&str) -> Result<RowSelector>,
    ) -> Result<Self> {
        let mut rules: Vec<&StreamRetention> = rules.iter().collect();
        rules.sort_by_key(|rule| (Reverse(rule.priority), rule.period));
        let parsed = |rule: &StreamRetention| {
            let text = format!("{} {}\n", rule.period.ns(), rule.selector);
            Ok(StreamRule { selector: parse(&rule.selector)?, period: rule.period, text })
        };
        Ok(Self { streams: rules.into_iter().map(parsed).collect::<Result<_>>()?, default })
    }

    /// Each rule's period, followed by the default period for all other streams. 0 keeps rows forever.
    pub fn periods(&self) -> impl Iterator<Item = Period> {
        self.streams.iter().map(|rule| rule.period).chain([self.default])
    }

    /// Whether all rows of a block have expired at `now_ns`, whatever their streams are.
    pub fn has_expired(&self, meta: &BlockMeta, now_ns: i64) -> bool {
        self.periods().all(|period| is_expired(period, meta.max_ns, now_ns))
    }

    /// Earliest time at which [`RetentionRules::apply`] can do more for the block than [`RetentionRules::has_expired`].
    pub fn first_expiry_ns(&self, meta: &BlockMeta) -> i64 {
        let first_ns = self.periods().map(|period| expiry_ns(period, meta.min_ns)).min().unwrap_or(i64::MAX);
        // With one period, the block is removed as a whole unless its oldest row has to wait too long for that.
        if self.streams.is_empty() { first_ns.saturating_add(WAIT_NS) } else { first_ns }
    }

    /// The period of each stream of `block`, and the times at which its first and its last row expire.
    fn stream_expiries(&self, block: &Block) -> Result<(Vec<Period>, Vec<[i64; 2]>)> {
        let mut periods = vec![self.default; block.meta().streams as usize];
        // The rules are applied in reverse, so that the first matching rule wins. A rule for only some rows
        // can lengthen the stream's period but not shorten it, because the other rows must stay.
        for rule in self.streams.iter().rev() {
            for ordinal in block.matching_streams(&rule.selector.streams, TimeRange::ALL)? {
                if let Some(period) = periods.get_mut(ordinal as usize) {
                    *period = if rule.is_for_rows() { longest(*period, rule.period) } else { rule.period };
                }
            }
        }
        let expiry_of = |(ordinal, period): (u32, &Period)| {
            let runs = block.run_stats(ordinal, TimeRange::ALL);
            let first_ns = runs.iter().map(|run| run.min_ns).min();
            let last_ns = runs.iter().map(|run| run.max_ns).max();
            [first_ns, last_ns].map(|row_ns| expiry_ns(*period, row_ns.unwrap_or(i64::MIN)))
        };
        let expiries_ns: Vec<[i64; 2]> = (0..).zip(&periods).map(expiry_of).collect();
        Ok((periods, expiries_ns))
    }

    /// Decides which streams of `block` are kept at `now_ns`. Reads only its index and the table of its runs.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn apply(&self, block: &Block, now_ns: i64) -> Result<BlockRetention> {
        let (periods, expiries_ns) = self.stream_expiries(block)?;
        let due_ns = due_times(&periods, &expiries_ns);
        let until_ns = due_ns.values().copied().min().unwrap_or(i64::MAX);
        if until_ns > now_ns {
            return Ok(BlockRetention::Unchanged { until_ns });
        }
        // Whether the first row (`end` 0) or the last row (`end` 1) of stream `at` has expired, and its
        // period is due.
        let is_over = |at: usize, end: usize| expiries_ns[at][end].max(due_ns[&periods[at]]) <= now_ns;
        if (0..periods.len()).any(|at| is_over(at, 0) && !is_over(at, 1)) {
            return Ok(BlockRetention::Rows);
        }
        let kept: Vec<u32> = (0..block.meta().streams).filter(|at| !is_over(*at as usize, 1)).collect();
        Ok(if kept.is_empty() { BlockRetention::Expired } else { BlockRetention::Partial(kept) })
    }
}

impl StreamRule {
    fn is_for_rows(&self) -> bool {
        !self.selector.rows.is_empty()
    }
}

/// Returns, for each period, the time at which its expired rows are removed from a block: when the last of
/// them expires, so that the block is rewritten once, but at most [`WAIT_NS`] after the first. Both slices
/// have one entry per stream; `expiries_ns` has the expiry times of its first and its last row.
fn due_times(periods: &[Period], expiries_ns: &[[i64; 2]]) -> BTreeMap<Period, i64> {
    let mut ends: BTreeMap<Period, [i64; 2]> = BTreeMap::new();
    for (period, [first_ns, last_ns]) in periods.iter().zip(expiries_ns) {
        let known = ends.entry(*period).or_insert([*first_ns, *last_ns]);
        *known = [known[0].min(*first_ns), known[1].max(*last_ns)];
    }
    let due = |(period, [first_ns, last_ns]): (Period, [i64; 2])| {
        (period, last_ns.min(first_ns.saturating_add(WAIT_NS)))
    };
    ends.into_iter().map(due).collect()
}

/// The longer period. 0 keeps rows forever.
fn longest(a: Period, b: Period) -> Period {
    if a.is_zero() || b.is_zero() { Period(0) } else { a.max(b) }
}

/// All rows of a tenant that have expired at one time.
pub struct RowRetention {
    tenant: Tenant,
    rules: Arc<RetentionRules>,
    now_ns: i64,
}

impl RowRetention {
    /// Chooses the rows of a block that have expired at `now_ns`.
    pub fn new(rules: &Arc<RetentionRules>, meta: &BlockMeta, now_ns: i64) -> Self {
        Self { tenant: meta.tenant.clone(), rules: rules.clone(), now_ns }
    }

    /// Chooses all rows of a block.
    pub fn all(meta: &BlockMeta) -> Self {
        Self::before(meta, i64::MAX)
    }

    /// Chooses the rows of a block that are older than `kept_from_ns`.
    pub fn before(meta: &BlockMeta, kept_from_ns: i64) -> Self {
        // With a period of 1 ns, exactly the rows before `kept_from_ns` have expired at `kept_from_ns + 1`.
        let rules = Arc::new(RetentionRules { streams: Vec::new(), default: Period(1) });
        Self::new(&rules, meta, kept_from_ns.saturating_add(1))
    }

    /// Chooses the rows that had expired at the start of the day, or when a period ended for the whole block. The choice changes
    /// rarely, so that a block whose oldest rows are pinned is not rewritten in every pass.
    pub fn daily(rules: &Arc<RetentionRules>, meta: &BlockMeta, now_ns: i64) -> Self {
        let ends_ns = rules.periods().map(|period| expiry_ns(period, meta.max_ns));
        let day_ns = now_ns - now_ns.rem_euclid(WAIT_NS);
        Self::new(rules, meta, ends_ns.filter(|end_ns| *end_ns <= now_ns).fold(day_ns, i64::max))
    }

    /// Returns a hash of the rules and of their cut-off times, clamped to the block's time range. It stays
    /// the same as long as the cut-offs within the block do.
    pub fn hash(&self, meta: &BlockMeta) -> u64 {
        let kept_from = |period: Period| {
            let from_ns = if period.is_zero() { i64::MIN } else { self.now_ns.saturating_sub(period.ns()) };
            format!("{} ", from_ns.max(meta.min_ns).min(meta.max_ns.saturating_add(1)))
        };
        let texts = self.rules.streams.iter().map(|rule| rule.text.clone());
        let text: String = texts.chain(self.rules.periods().map(kept_from)).collect();
        xxhash_rust::xxh3::xxh3_64(text.as_bytes())
    }

    /// Returns two flags for each stream in `block`: whether its first row and its last row are older than
    /// the stream's longest retention period.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn expired_ends(&self, block: &Block) -> Result<Vec<[bool; 2]>> {
        let (_, expiries_ns) = self.rules.stream_expiries(block)?;
        Ok(expiries_ns.iter().map(|ends_ns| ends_ns.map(|end_ns| end_ns <= self.now_ns)).collect())
    }

    /// Returns a hash that changes whenever the row-level rules must be applied to the block again: once when
    /// a period has ended for all its rows, and daily while it has ended only for some rows that have waited
    /// [`WAIT_NS`]. Returns `None` before that, or if there are no row-level rules.
    pub fn due_hash(&self, meta: &BlockMeta) -> Option<u64> {
        let Self { rules, now_ns, .. } = self;
        let progress = |period: Period| {
            let waited_ns = now_ns.saturating_sub(expiry_ns(period, meta.min_ns));
            if is_expired(period, meta.max_ns, *now_ns) {
                Some(format!("{} ", period.ns()))
            } else {
                (waited_ns >= WAIT_NS).then(|| format!("{}/{} ", period.ns(), now_ns / WAIT_NS))
            }
        };
        if !rules.streams.iter().any(StreamRule::is_for_rows) {
            return None;
        }
        let over: String = rules.periods().filter_map(progress).collect();
        let text: String =
            rules.streams.iter().map(|rule| rule.text.as_str()).chain([over.as_str()]).collect();
        (!over.is_empty()).then(|| xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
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
        let rules: Vec<&StreamRule> =
            self.rules.streams.iter().filter(|rule| rule.selector.matches_stream(labels)).collect();
        let is_kept = |row: &RowRef<'_>| {
            let rule = rules.iter().find(|rule| rule.selector.matches_row(labels, row.metadata));
            !is_expired(rule.map_or(self.rules.default, |rule| rule.period), row.ts_ns, self.now_ns)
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

/// The next expiry in each block that was opened, by its name.
pub type RetentionSchedule = HashMap<String, NextExpiry>;

/// Time at which a block has to be looked at again, unless its rules change.
#[derive(Debug)]
pub struct NextExpiry {
    pub rules: Arc<RetentionRules>,
    pub at_ns: i64,
}

#[cfg(test)]
mod tests;
