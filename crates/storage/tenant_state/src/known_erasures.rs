//! The delete requests that a node knows, for state that travels through queues, retries and other nodes.
//!
//! A [`crate::Holder`] cannot reach every copy of such state. So each copy carries the [`Reading`] that it
//! comes from. Code that shows, sends or stores a copy first applies the delete requests that this reading
//! has missed.

use crate::{DeletedValues, Erasure, ErasureStage};
use base::unit::DAY_NS;
use model::{Labels, Tenant};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

/// Time for which a request is remembered. It is longer than the notification log keeps an alert.
const REMEMBERED_NS: i64 = 30 * DAY_NS;

/// Alerts are assumed to be derived from deleted rows for this long after the last of these rows. Few rules
/// look back further.
pub const RULE_WINDOW_MAX_NS: i64 = DAY_NS;

/// Metadata of the query from which the texts of an alert come: when it ran, and which delete requests it had
/// applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reading {
    /// Start of the query in Unix nanoseconds, or 0 once the query is known to have missed a delete request.
    pub time_ns: i64,
    /// Arrival time of the newest delete request that the querying node knew. A node that learns of that request later need not apply it to
    /// these texts.
    pub known_ns: i64,
    /// The tenants that were read, apart from the owner of the alert.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_tenants: Vec<Tenant>,
    /// Names of the labels whose values come from the rule, and not from rows.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub plain_labels: Vec<String>,
}

impl Reading {
    /// A reading that has missed all requests which arrived after `time_ns`.
    pub fn before_requests_after(time_ns: i64) -> Self {
        Self { known_ns: time_ns, ..Self::default() }
    }

    /// Whether the node that made this reading has found that it missed a delete request.
    pub fn is_outdated(&self) -> bool {
        self.time_ns == 0
    }

    /// Approximate heap size of `other_tenants` and `plain_labels`, in bytes.
    pub fn list_bytes(&self) -> usize {
        let names =
            self.other_tenants.iter().map(Tenant::as_str).chain(self.plain_labels.iter().map(String::as_str));
        names.map(|name| name.len() + size_of::<String>()).sum()
    }
}

/// The requests that a component has learned of.
#[derive(Default)]
pub struct KnownErasures(Mutex<State>);

#[derive(Default)]
struct State {
    /// Requests with the times at which they were learned, the oldest first.
    by_tenant: HashMap<Tenant, Vec<(i64, Erasure)>>,
    last_ns: i64,
}

impl State {
    /// Returns a time after all times returned before, so that readings and requests stay in order even if
    /// the clock goes back.
    fn next_ns(&mut self, now_ns: i64) -> i64 {
        self.last_ns = now_ns.max(self.last_ns.saturating_add(1));
        self.last_ns
    }

    fn of<'a>(
        &'a self,
        owner: &'a Tenant,
        others: &'a [Tenant],
    ) -> impl Iterator<Item = &'a [(i64, Erasure)]> {
        others.iter().chain([owner]).filter_map(|tenant| self.by_tenant.get(tenant)).map(Vec::as_slice)
    }
}

impl fmt::Debug for KnownErasures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KnownErasures").finish_non_exhaustive()
    }
}

impl KnownErasures {
    /// Records that queries on this node no longer return the rows of `erasure`. Returns whether the request
    /// was added, which happens only for an unknown request in the stage `Hidden`.
    pub fn learn(&self, erasure: &Erasure, now_ns: i64) -> bool {
        let mut state = self.0.lock();
        let is_same = |(_, known): &(i64, Erasure)| Arc::ptr_eq(&known.values, &erasure.values);
        let is_known = state.by_tenant.get(erasure.tenant()).is_some_and(|known| known.iter().any(is_same));
        if is_known || erasure.stage != ErasureStage::Hidden {
            return false;
        }
        let learned_ns = state.next_ns(now_ns);
        let known = state.by_tenant.entry(erasure.tenant().clone()).or_default();
        known.retain(|(earlier_ns, _)| learned_ns - earlier_ns < REMEMBERED_NS);
        known.push((learned_ns, erasure.clone()));
        true
    }

    /// A reading for `owner` that begins now.
    pub fn begin_reading(&self, owner: &Tenant, other_tenants: Vec<Tenant>, now_ns: i64) -> Reading {
        let mut state = self.0.lock();
        let known_ns = state.of(owner, &other_tenants).flatten().map(|(_, erasure)| erasure.created_ns).max();
        let time_ns = state.next_ns(now_ns);
        Reading { time_ns, known_ns: known_ns.unwrap_or(0), other_tenants, plain_labels: Vec::new() }
    }

    /// Returns the requests that this node has learned of since `reading` began on it. They may have been
    /// created in any order.
    pub fn learned_since(&self, owner: &Tenant, reading: &Reading) -> Erasures {
        let state = self.0.lock();
        let mut found = Vec::new();
        for known in state.of(owner, &reading.other_tenants) {
            let later = known.iter().rev().take_while(|(learned_ns, _)| *learned_ns >= reading.time_ns);
            found.extend(later.map(|(_, erasure)| erasure.clone()));
        }
        Erasures(found)
    }

    /// Returns the requests that `reading` has missed, whichever node made the reading.
    pub fn missed_by(&self, owner: &Tenant, reading: &Reading) -> Erasures {
        let mut erasures = self.learned_since(owner, reading);
        erasures.0.retain(|erasure| erasure.created_ns > reading.known_ns);
        erasures
    }
}

/// The requests that a reading has missed.
#[derive(Clone, Default)]
pub struct Erasures(Vec<Erasure>);

impl Erasures {
    /// Whether the reading is still valid.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether one of these requests covers an alert or a series with `labels`.
    pub fn covers_labels(&self, labels: &Labels) -> bool {
        self.named_values().any(|values| values.covers_labels(labels.as_ref()))
    }

    /// Whether one of these requests covers `text` in an alert with `labels`.
    pub(crate) fn covers_text(&self, labels: &Labels, text: &str) -> bool {
        self.named_values().any(|values| values.filters_apply_to(labels.as_ref()) && values.covers_text(text))
    }

    /// Returns the values of the requests that delete recent rows. A current alert cannot have got its labels from older rows.
    fn named_values(&self) -> impl Iterator<Item = &dyn DeletedValues> {
        let is_recent =
            |one: &&Erasure| one.rows.range().end_ns.saturating_add(RULE_WINDOW_MAX_NS) > one.created_ns;
        self.0.iter().filter(is_recent).map(|erasure| &*erasure.values)
    }

    /// Returns the names of the `labels` whose values a delete request removes. This is the case if the
    /// request covers that label by itself, or if it no longer covers the labels without it.
    pub(crate) fn deleted_labels<'a>(&self, labels: &'a Labels) -> Vec<&'a str> {
        let mut names = Vec::new();
        for values in self.named_values().filter(|values| values.covers_labels(labels.as_ref())) {
            let is_deleted = |&(name, value): &(&str, &str)| {
                let others = labels.as_ref().filtered(|other, _| other != name.as_bytes());
                values.covers_labels(Labels::from_pairs([(name, value)]).as_ref())
                    || !values.covers_labels(others.as_ref())
            };
            names.extend(labels.iter().filter(is_deleted).map(|(name, _)| name));
        }
        names
    }

    /// Returns `reading` in a form that makes all nodes apply these requests, even a node that learned of them before the
    /// reading began.
    pub fn outdate(&self, reading: &Reading) -> Reading {
        let before_ns = self.0.iter().map(|erasure| erasure.created_ns.saturating_sub(1));
        Reading { time_ns: 0, known_ns: before_ns.fold(reading.known_ns, i64::min), ..reading.clone() }
    }
}

#[cfg(test)]
mod tests;
