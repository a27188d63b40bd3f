//! The section `meanings` of a file, which tells the diagnosis what metrics measure. `docs/reference/meanings.md` describes its keys.

mod measure;
mod selector;
mod traffic;

pub use measure::{Formula, Measure, MeasureKind, Reading, Subject};
pub use selector::{Conditions, Pattern, Selector};
pub use traffic::{Calls, Histogram, Requests, Source, Status};

use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Meanings {
    pub requests: Vec<Requests>,
    pub calls: Vec<Calls>,
    pub statuses: Vec<Status>,
    pub measures: Vec<Measure>,
}

impl Meanings {
    /// Joins the meanings of several files in their order of precedence, which does not depend on the order of the files.
    pub fn merged<'a>(files: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut all = Self::default();
        for file in files {
            all.requests.extend_from_slice(&file.requests);
            all.calls.extend_from_slice(&file.calls);
            all.statuses.extend_from_slice(&file.statuses);
            all.measures.extend_from_slice(&file.measures);
        }
        all.requests.sort_by_cached_key(|one| (one.source, Reverse(one.priority), one.count.to_string()));
        all.calls.sort_by_cached_key(|one| (one.source, Reverse(one.priority), one.count.to_string()));
        all.measures.sort_by_cached_key(|one| {
            let other = one.formula.operand().map(Selector::to_string);
            (Reverse(one.priority), one.subject, one.metric.to_string(), other)
        });
        all
    }

    /// The names of all metrics that have a meaning, as the files write them.
    pub fn metric_names(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        let mut add = |selectors: [Option<&Selector>; 2], histograms: [Option<&Histogram>; 2]| {
            names.extend(selectors.into_iter().flatten().map(|selector| selector.name.clone()));
            for histogram in histograms.into_iter().flatten() {
                names.extend(["count", "sum", "bucket"].map(|part| format!("{}_{part}", histogram.name)));
            }
        };
        for one in &self.requests {
            add([Some(&one.count), one.failures.as_ref()], [one.duration.as_ref(), None]);
        }
        for one in &self.calls {
            let durations = [one.client_duration.as_ref(), one.server_duration.as_ref()];
            add([Some(&one.count), one.failures.as_ref()], durations);
        }
        for one in &self.measures {
            add([Some(&one.metric), one.formula.operand()], [None, None]);
        }
        names
    }
}

#[cfg(test)]
mod tests;
