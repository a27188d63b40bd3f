//! Decides which series and selectors a delete request covers, for state that holds series or selectors but
//! not their rows.

use crate::{DeletedValues, Erasure, ErasureStage};
use base::Result;
use model::{Deletion, LabelsBuilder, LabelsRef, MatchOp, Matcher, RowColumns, Signal, Tenant, TimeRange};
use std::sync::Arc;

type ListErasures = dyn Fn(&Tenant) -> Result<Vec<Erasure>> + Send + Sync;

/// The delete requests that are currently in effect, for owners that apply them when they read. The default
/// value has none.
#[derive(Clone, Default)]
pub struct CurrentErasures(Option<Arc<ListErasures>>);

impl CurrentErasures {
    /// Creates a source of delete requests that calls `list`, which must answer from memory.
    pub fn new(list: impl Fn(&Tenant) -> Result<Vec<Erasure>> + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(list)))
    }

    /// The requests of `tenant` for `signal`, without cancelled ones.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] until this node has read the requests.
    pub fn of(&self, tenant: &Tenant, signal: Signal) -> Result<Vec<Erasure>> {
        let mut erasures = self.0.as_ref().map_or(Ok(Vec::new()), |list| list(tenant))?;
        erasures.retain(|erasure| erasure.signal == signal);
        Ok(erasures)
    }
}

impl Erasure {
    /// A request of `tenant` for all rows of the streams with `matchers` until `created_ns`, for tests.
    pub fn of_streams(tenant: Tenant, signal: Signal, matchers: Vec<Matcher>, created_ns: i64) -> Self {
        let streams = Arc::new(WholeStreams { tenant, matchers, created_ns });
        Self { stage: ErasureStage::Hidden, signal, created_ns, rows: streams.clone(), values: streams }
    }

    /// Whether this request deletes samples between `first_ns` and `last_ns`. Only times up to the request's
    /// arrival count.
    pub fn covers_sample_times(&self, first_ns: i64, last_ns: i64) -> bool {
        self.signal.has_series()
            && first_ns <= self.created_ns
            && self.rows.range().overlaps(first_ns, last_ns.min(self.created_ns))
    }

    /// Whether this request covers a value in a selector. Each of `matchers` is a label name, an operator and
    /// a value. Negative operators count too, because an exclusion also contains the value.
    pub fn covers_selector(&self, matchers: &[[&str; 3]]) -> bool {
        let mut labels = LabelsBuilder::default();
        for [name, _, value] in matchers {
            labels.set(name, value);
        }
        let all = labels.build();
        // Reduces one alternative of a regular expression to its literal text, such as `.*alice\.b.*` to
        // `alice.b`.
        let covers_alternative = |name: &str, alternative: &str| {
            let literal = alternative.replace(".*", "").replace('\\', "");
            let literal = literal.trim_matches(['(', ')', '^', '$']);
            let labels = LabelsBuilder::from(all.as_ref()).set(name, literal).build();
            self.values.covers_labels(labels.as_ref()) || self.values.covers_text(literal)
        };
        self.values.covers_labels(all.as_ref())
            || matchers.iter().any(|[name, operator, value]| {
                let is_regex = [MatchOp::Regex, MatchOp::NotRegex].iter().any(|op| op.text() == *operator);
                self.values.covers_text(value)
                    || (is_regex && value.split('|').any(|alternative| covers_alternative(name, alternative)))
            })
    }
}

struct WholeStreams {
    tenant: Tenant,
    matchers: Vec<Matcher>,
    created_ns: i64,
}

impl Deletion for WholeStreams {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        TimeRange::new(i64::MIN, self.created_ns.saturating_add(1))
    }

    fn matchers(&self) -> &[Matcher] {
        &self.matchers
    }

    fn removes_streams(&self) -> bool {
        true
    }

    fn remaining(&self, _: LabelsRef<'_>, _: &RowColumns) -> Option<RowColumns> {
        Some(RowColumns::default())
    }
}

impl DeletedValues for WholeStreams {
    fn covers_labels(&self, labels: LabelsRef<'_>) -> bool {
        self.matches(labels)
    }

    fn covers_text(&self, _: &str) -> bool {
        false
    }

    fn filters_apply_to(&self, _: LabelsRef<'_>) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selector_is_covered_in_each_spelling_of_the_value() {
        let matchers = vec![Matcher::new("user", MatchOp::Equal, "a.b").unwrap()];
        let erasure = Erasure::of_streams(Tenant::single(), Signal::Sample, matchers, 0);
        for (matcher, is_covered) in [
            (["user", "=", "a.b"], true),
            (["user", "!=", "a.b"], true),
            (["user", "=~", r"(c|a\.b)"], true),
            (["user", "!~", ".*a.b.*"], true),
            (["user", "=", "c|a.b"], false),
            (["user", "=~", ".+"], false),
            (["pod", "=", "a.b"], false),
        ] {
            assert_eq!(erasure.covers_selector(&[["job", "=", "x"], matcher]), is_covered, "{matcher:?}");
        }
    }
}
