//! Names of the metrics that the rules of a tenant record, on whatever node.

use crate::expression::Expression;
use crate::group::Group;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Recorded metrics of a tenant, each with the number of groups that record it. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Records(Arc<Mutex<BTreeMap<String, usize>>>);

/// Metrics of one group. Dropping it takes them out of those of the tenant.
#[derive(Debug)]
pub(crate) struct GroupRecords {
    all: Records,
    names: BTreeSet<String>,
}

impl Records {
    pub fn add(&self, group: &Group) -> GroupRecords {
        let recording = group.rules.iter().filter(|rule| !rule.definition.is_alert());
        let names: BTreeSet<String> = recording.map(|rule| rule.definition.record.clone()).collect();
        let mut counts = self.0.lock();
        names.iter().for_each(|name| *counts.entry(name.clone()).or_default() += 1);
        GroupRecords { all: self.clone(), names }
    }

    /// Whether `expression` names a metric that a group other than `own` records.
    pub fn is_read_by(&self, expression: &Expression, own: &GroupRecords) -> bool {
        let (counts, has_own) = (self.0.lock(), Arc::ptr_eq(&self.0, &own.all.0));
        let is_of_others =
            |(name, count): (&String, &usize)| *count > usize::from(has_own && own.names.contains(name));
        expression.any_named_selector(&mut |name, _| match name.op {
            model::MatchOp::Equal => counts.get_key_value(&name.value).is_some_and(is_of_others),
            _ => counts.iter().any(|entry| name.matches(entry.0) && is_of_others(entry)),
        })
    }
}

impl Drop for GroupRecords {
    fn drop(&mut self) {
        let mut counts = self.all.0.lock();
        for name in &self.names {
            if let Some(count @ 2..) = counts.remove(name) {
                counts.insert(name.clone(), count - 1);
            }
        }
    }
}
