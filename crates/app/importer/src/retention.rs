//! Computes the time before which retention deletes the data of a stream.

use base::Result;
use base::unit::Period;
use limits::StreamRetention;
use model::{LabelsRef, RowSelector, Signal};
use std::cmp::Reverse;

/// The retention of a tenant at one moment.
#[derive(Debug)]
pub struct Retention {
    /// Selectors, each with the oldest time that it retains, in descending priority. The first rule that
    /// matches applies.
    rules: Vec<(RowSelector, i64)>,
    default_ns: i64,
}

impl Default for Retention {
    fn default() -> Self {
        Self { rules: Vec::new(), default_ns: i64::MIN }
    }
}

impl Retention {
    /// Computes the retention at `now_ns` from the default `period` and the `rules` by selector.
    ///
    /// # Errors
    /// A selector is invalid.
    pub fn new(signal: Signal, period: Period, mut rules: Vec<StreamRetention>, now_ns: i64) -> Result<Self> {
        let oldest_ns =
            |period: Period| if period.ns() > 0 { now_ns.saturating_sub(period.ns()) } else { i64::MIN };
        rules.sort_by_key(|rule| (Reverse(rule.priority), rule.period));
        let parse = |rule: &StreamRetention| {
            Ok((row_selector::parse_row_selector(signal, &rule.selector)?, oldest_ns(rule.period)))
        };
        Ok(Self { rules: rules.iter().map(parse).collect::<Result<_>>()?, default_ns: oldest_ns(period) })
    }

    /// Returns the oldest time for which any stream's data is retained.
    pub fn oldest_ns(&self) -> i64 {
        self.rules.iter().map(|(_, oldest_ns)| *oldest_ns).fold(self.default_ns, i64::min)
    }

    /// Returns the oldest time for which any row of the stream with `labels` is retained.
    pub fn oldest_ns_of(&self, labels: LabelsRef<'_>) -> i64 {
        let mut result_ns = i64::MAX;
        for (selector, oldest_ns) in self.rules.iter().filter(|(selector, _)| selector.matches_stream(labels))
        {
            result_ns = result_ns.min(*oldest_ns);
            // A rule without row conditions covers the whole stream. After any other rule, the remaining rows
            // fall to later rules.
            if selector.rows.is_empty() {
                return result_ns;
            }
        }
        result_ns.min(self.default_ns)
    }
}
