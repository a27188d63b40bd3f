//! Matches recorded selectors with streams.

use super::{ReadLog, Reads, compile};
use crate::attribution::METRIC_LABEL;
use base::{Lease, Result};
use model::{Labels, MatchOp, Signal};
use policy::{HiddenFields, Policy};
use std::collections::HashMap;
use std::collections::hash_map::Entry;

/// Positions of streams by the value of one label.
type Postings<'a> = HashMap<&'a str, Vec<usize>>;

impl ReadLog {
    /// Returns the reads of each of `groups` groups. Each stream has the number of its group. A selector counts once for a group
    /// if it matches any of its streams.
    pub(crate) fn of_groups(
        &self,
        signal: Signal,
        streams: &[(&Labels, usize)],
        groups: usize,
        lease: &mut Lease,
    ) -> Result<Vec<Reads>> {
        let (mut found, mut last_selector) = (vec![Reads::default(); groups], vec![usize::MAX; groups]);
        let (index, all) = (self.index(signal, streams, lease)?, Vec::from_iter(0..streams.len()));
        let mut policies = HashMap::new();
        for (number, (selector, reads)) in
            self.selectors.iter().filter(|(one, _)| one.signal == signal).enumerate()
        {
            base::pool::check_cancelled()?;
            let matchers = compile(&selector.matchers)?;
            let policy = match policies.entry(&selector.policy) {
                Entry::Occupied(entry) => entry.into_mut(),
                // A policy that a query could not apply has shown nothing.
                Entry::Vacant(entry) => {
                    entry.insert(Policy::new(&selector.policy, HiddenFields::default()).ok())
                }
            };
            let Some(policy) = policy else { continue };
            let required = matchers.iter().filter(|matcher| !matcher.matches_empty());
            let anchor =
                required.max_by_key(|matcher| (matcher.name == METRIC_LABEL, matcher.op == MatchOp::Equal));
            let candidates: Vec<&Vec<usize>> =
                match anchor.map(|matcher| (matcher, &index[matcher.name.as_str()])) {
                    Some((matcher, postings)) if matcher.op == MatchOp::Equal => {
                        Vec::from_iter(postings.get(matcher.value.as_str()))
                    }
                    Some((matcher, postings)) => postings
                        .iter()
                        .filter(|(value, _)| matcher.matches(value))
                        .map(|(_, list)| list)
                        .collect(),
                    None => vec![&all],
                };
            for (labels, group) in candidates.into_iter().flatten().map(|at| streams[*at]) {
                if last_selector[group] != number
                    && matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
                    && policy.permits(signal, labels.as_ref())
                {
                    last_selector[group] = number;
                    found[group].merge(*reads);
                }
            }
        }
        Ok(found)
    }

    /// Indexes the streams by every label that a selector names.
    fn index<'a>(
        &'a self,
        signal: Signal,
        streams: &[(&'a Labels, usize)],
        lease: &mut Lease,
    ) -> Result<HashMap<&'a str, Postings<'a>>> {
        let matchers = self.selectors.keys().filter(|one| one.signal == signal).flat_map(|one| &one.matchers);
        let mut index: HashMap<&str, Postings<'_>> =
            matchers.map(|[name, ..]| (name.as_str(), Postings::new())).collect();
        for (at, (labels, _)) in streams.iter().enumerate() {
            let mut bytes = 0;
            for (name, value) in labels.iter() {
                if let Some(postings) = index.get_mut(name) {
                    let list = postings.entry(value).or_default();
                    bytes += if list.is_empty() { 96 } else { 12 };
                    list.push(at);
                }
            }
            lease.grow(bytes)?;
        }
        Ok(index)
    }
}
