//! Matches the selectors of recorded reads against streams, to find out when each group of streams was last
//! read.
//!
//! Testing every selector against every stream would be slow. `match_streams` therefore builds an inverted
//! index of the streams, looks up the candidates for one matcher of each selector, and tests only those.

use super::{ReadLog, Reads, Selector, compile};
use crate::attribution::METRIC_LABEL;
use base::{Lease, Result};
use label_access::{HiddenFields, Policy};
use model::{Labels, MatchOp, Signal};
use std::collections::HashMap;
use std::collections::hash_map::Entry;

/// Positions of streams by the value of one label.
type Postings<'a> = HashMap<&'a str, Vec<usize>>;

/// The reads of groups of streams, which are matched in batches.
#[derive(Default)]
pub(crate) struct GroupReads {
    reads: Vec<Reads>,
    /// For each group, whether anything other than a rule over all services has read it.
    is_asked_for: Vec<bool>,
    /// For each selector, a bitset of the groups for which it has already been counted.
    counted: Vec<Vec<u64>>,
}

impl GroupReads {
    pub(crate) fn of(&self, group: usize) -> Reads {
        self.reads.get(group).copied().unwrap_or_default()
    }

    pub(crate) fn is_asked_for(&self, group: usize) -> bool {
        self.is_asked_for.get(group).copied().unwrap_or(false)
    }

    fn has_counted(&self, selector: usize, group: usize) -> bool {
        let word = self.counted.get(selector).and_then(|words| words.get(group / 64));
        word.is_some_and(|word| word & (1 << (group % 64)) != 0)
    }

    /// Counts the reads of a selector for a group. Returns the additional memory used, in bytes.
    fn count(&mut self, selector: usize, group: usize, reads: Reads, is_asked_for: bool) -> u64 {
        let bytes = extend_to(&mut self.counted, selector)
            + extend_to(&mut self.counted[selector], group / 64)
            + extend_to(&mut self.reads, group)
            + extend_to(&mut self.is_asked_for, group);
        self.is_asked_for[group] |= is_asked_for;
        self.counted[selector][group / 64] |= 1 << (group % 64);
        self.reads[group].merge(reads);
        bytes as u64
    }
}

/// Grows `list` so that `position` is a valid index, and returns the number of bytes added.
fn extend_to<T: Clone + Default>(list: &mut Vec<T>, position: usize) -> usize {
    let added = (position + 1).saturating_sub(list.len());
    list.resize(list.len() + added, T::default());
    added * size_of::<T>()
}

impl ReadLog {
    /// Returns the last reads of any of `streams`. Only selectors that name particular streams count.
    ///
    /// # Errors
    /// The rejection of `lease`, a cancellation, and [`base::ErrorKind::Corrupt`] for a damaged selector.
    pub fn reads_of<'a>(
        &self,
        signal: Signal,
        streams: impl Iterator<Item = &'a Labels>,
        lease: &mut Lease,
    ) -> Result<Reads> {
        let mut specific = Self::default();
        let mut found = GroupReads::default();
        for (selector, reads) in self.selectors.iter().filter(|(one, _)| one.signal == signal) {
            base::pool::check_cancelled()?;
            if Selector::names_streams(&compile(&selector.matchers)?) {
                specific.add(selector.clone(), *reads);
            }
        }
        let streams = Vec::from_iter(streams.map(|labels| (labels.clone(), 0)));
        specific.match_streams(signal, &streams, &mut found, lease)?;
        Ok(found.of(0))
    }

    /// Adds the reads of `streams` to `found`, whose memory is on `lease`. Each stream has the number of its group. A selector counts
    /// once for a group if it matches any of its streams in any batch.
    pub(crate) fn match_streams(
        &self,
        signal: Signal,
        streams: &[(Labels, usize)],
        found: &mut GroupReads,
        lease: &mut Lease,
    ) -> Result<()> {
        let bytes_before = lease.bytes();
        let index = self.index(signal, streams, lease)?;
        let all = Vec::from_iter(0..streams.len());
        let index_bytes = lease.bytes() - bytes_before;
        let mut policies = HashMap::new();
        for (number, (selector, reads)) in
            self.selectors.iter().filter(|(one, _)| one.signal == signal).enumerate()
        {
            base::pool::check_cancelled()?;
            let matchers = compile(&selector.matchers)?;
            let is_asked_for =
                reads.query_ms.or(reads.dashboard_ms).is_some() || Selector::names_streams(&matchers);
            let policy = match policies.entry(&selector.policy) {
                Entry::Occupied(entry) => entry.into_mut(),
                // If the policy is invalid, the query could not apply it and has read nothing.
                Entry::Vacant(entry) => {
                    entry.insert(Policy::new(&selector.policy, HiddenFields::default()).ok())
                }
            };
            let Some(policy) = policy else { continue };
            // The anchor is the matcher that is looked up in the index, so it must require its label to be
            // present. The metric name is preferred, and then an equality.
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
            for (labels, group) in candidates.into_iter().flatten().map(|at| &streams[*at]) {
                if !found.has_counted(number, *group)
                    && matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
                    && policy.permits(signal, labels.as_ref())
                {
                    lease.grow(found.count(number, *group, *reads, is_asked_for))?;
                }
            }
        }
        lease.shrink(index_bytes);
        Ok(())
    }

    /// Indexes the streams by every label that a selector names.
    fn index<'a>(
        &'a self,
        signal: Signal,
        streams: &'a [(Labels, usize)],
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
                    // Estimated bytes of a new posting list, or of one more entry.
                    bytes += if list.is_empty() { 96 } else { 12 };
                    list.push(at);
                }
            }
            lease.grow(bytes)?;
        }
        Ok(index)
    }
}
