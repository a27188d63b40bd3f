//! Pattern mining: online clustering of lines after Drain (He et al., "Drain: An Online Log Parsing Approach
//! with Fixed Depth Tree", 2017).
//!
//! Lines of one stream and level are compared token by token if they have the same number of tokens and the
//! same first token. Similar lines form a pattern, in which tokens that differ are `<_>`. Each pattern counts
//! its lines in buckets of ten seconds. The constants below bound the memory.

mod cluster;
mod tokens;

use cluster::Clusters;
use hashbrown::HashMap;
use model::{Labels, Matcher, TimeRange};
use std::collections::BTreeMap;

/// Length of a bucket of counts.
pub const BUCKET_NS: i64 = 10_000_000_000;
/// Age at which counts are deleted.
pub const RETENTION_NS: i64 = 3 * 3600 * 1_000_000_000;
/// Longest line that is clustered.
const LINE_BYTES_MAX: usize = 3000;
/// Most pairs of stream and level of a tenant. Further ones have no patterns.
const STREAMS_MAX: usize = 5000;
/// Most patterns in an answer.
const PATTERNS_MAX: usize = 300;

/// Patterns of one tenant.
#[derive(Debug, Default)]
pub struct Miner {
    /// Clusters by stream and level.
    streams: HashMap<(Labels, String), Clusters>,
}

/// A pattern with its counts over time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    /// Text with `<_>` for tokens that differ.
    pub text: String,
    /// Level of the lines; empty if unknown.
    pub level: String,
    /// Start of each step in Unix nanoseconds with the number of lines in the step, ascending.
    pub samples: Vec<(i64, u64)>,
}

impl Miner {
    /// Adds a line of `stream`.
    pub fn observe(&mut self, stream: &Labels, level: &str, ts_ns: i64, text: &[u8]) {
        let Ok(text) = std::str::from_utf8(text) else { return };
        if text.is_empty() || text.len() > LINE_BYTES_MAX {
            return;
        }
        let is_full = self.streams.len() >= STREAMS_MAX;
        let key = (stream.clone(), level.to_owned());
        let clusters = match self.streams.get_mut(&key) {
            Some(clusters) => clusters,
            None if is_full => return,
            None => self.streams.entry(key).or_default(),
        };
        clusters.observe(ts_ns.div_euclid(BUCKET_NS), text);
    }

    /// Deletes counts that are older than [`RETENTION_NS`], and patterns without counts.
    pub fn delete_old(&mut self, now_ns: i64) {
        let oldest = (now_ns - RETENTION_NS).div_euclid(BUCKET_NS);
        self.streams.retain(|_, clusters| clusters.delete_before(oldest));
    }

    /// Returns the patterns of matching streams in `range`, those with most lines first. Lines are counted by
    /// steps of `step_ns`, or of a bucket if that is longer.
    pub fn find(&self, matchers: &[Matcher], range: TimeRange, step_ns: i64) -> Vec<Pattern> {
        let step = (step_ns / BUCKET_NS).max(1);
        let mut counts_by_pattern: BTreeMap<(String, &str), BTreeMap<i64, u64>> = BTreeMap::new();
        let matches =
            |stream: &Labels| matchers.iter().all(|matcher| matcher.matches_labels(stream.as_ref()));
        for ((_, level), clusters) in self.streams.iter().filter(|((stream, _), _)| matches(stream)) {
            for (text, counts) in clusters.patterns() {
                let in_range = counts.iter().filter(|(bucket, _)| range.contains(**bucket * BUCKET_NS));
                let mut in_range = in_range.peekable();
                if in_range.peek().is_none() {
                    continue;
                }
                let samples = counts_by_pattern.entry((text, level.as_str())).or_default();
                for (bucket, count) in in_range {
                    *samples.entry(bucket.div_euclid(step) * step).or_default() += count;
                }
            }
        }
        let mut patterns: Vec<Pattern> = counts_by_pattern
            .into_iter()
            .map(|((text, level), samples)| Pattern {
                text,
                level: level.to_owned(),
                samples: samples.into_iter().map(|(bucket, count)| (bucket * BUCKET_NS, count)).collect(),
            })
            .collect();
        let lines = |pattern: &Pattern| pattern.samples.iter().map(|(_, count)| count).sum::<u64>();
        patterns.sort_by_key(|pattern| std::cmp::Reverse(lines(pattern)));
        patterns.truncate(PATTERNS_MAX);
        patterns
    }
}

#[cfg(test)]
mod tests;
