//! Alerts that senders report, and their merging.

mod store;

pub use alert_state::ServiceFailure;
pub(crate) use store::AlertStore;

use alert_state::{AlertId, PostedAlert, RuleId};
use base::unit::MINUTE_NS;
use base::{Error, Result};
use label_access::{Policy, Provenance};
use model::Labels;
use serde::{Deserialize, Serialize};
use std::hash::Hasher as _;
use std::sync::Arc;
use tenant_state::Reading;

/// Memory of a stored alert besides its texts.
const ALERT_BYTES: u64 = 376;

/// The end of an alert that fires until its rule ends it.
pub(crate) const NO_END_NS: i64 = i64::MAX;

/// Time within which a rule with default settings confirms or ends its alerts, even if two evaluations fail.
pub(crate) const CONFIRMATION_NS: i64 = 4 * MINUTE_NS;

/// Alert as receivers and clients see it. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// Labels, which identify the alert.
    pub labels: Labels,
    /// Texts about it.
    pub annotations: Labels,
    /// Beginning.
    pub starts_ns: i64,
    /// Time at which it ends, or counts as resolved if no other message comes.
    pub ends_ns: i64,
    /// Arrival of the newest message.
    pub updated_ns: i64,
    /// Whether the sender named no end.
    pub has_timeout: bool,
    /// Link to the rule.
    pub generator_url: String,
    /// Value of its series in the newest evaluation that was reported; `None` for an alert of another program.
    pub value: Option<f64>,
    /// Service that fails, if the sender says so.
    pub failure: Option<ServiceFailure>,
    /// Facts about its rule; `None` for an alert of another program.
    pub provenance: Option<Arc<Provenance>>,
    /// The read of rows from which its texts come. It determines which delete requests apply to the texts.
    pub reading: Option<Arc<Reading>>,
    /// If this alert is a copy with deleted values removed, the original alert's fingerprint.
    pub original_fingerprint: Option<u64>,
}

/// One firing of a rule's alert, with the key of its record in the state of the rule group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Occurrence {
    pub labels: Labels,
    /// Key of the rule group.
    pub rule_group: Arc<str>,
    pub place: (RuleId, AlertId),
    pub fired_ns: Option<i64>,
}

impl Alert {
    /// The alert of a `message` that arrives at `now_ns`. Without an end, it lasts for `timeout_ns`.
    pub(crate) fn new(message: PostedAlert, now_ns: i64, timeout_ns: i64) -> Self {
        let ends_ns = message.ends_ns.unwrap_or(now_ns.saturating_add(timeout_ns));
        Self {
            labels: without_empty(&message.labels),
            annotations: without_empty(&message.annotations),
            // The beginning of an alert that has only an end is not known.
            starts_ns: message.starts_ns.unwrap_or(ends_ns.min(now_ns)),
            ends_ns,
            updated_ns: now_ns,
            has_timeout: message.ends_ns.is_none(),
            generator_url: message.generator_url,
            value: message.value,
            failure: message.failure,
            provenance: message.provenance,
            reading: message.reading,
            original_fingerprint: None,
        }
    }

    /// Returns how long after the last message the next one is expected.
    pub(crate) fn valid_ns(&self) -> i64 {
        if self.ends_ns == NO_END_NS { CONFIRMATION_NS } else { self.ends_ns.saturating_sub(self.updated_ns) }
    }

    /// Whether the alert has ended at `now_ns`.
    pub fn is_resolved(&self, now_ns: i64) -> bool {
        self.ends_ns <= now_ns
    }

    /// See [`Provenance::reports_events`].
    pub(crate) fn is_about_event(&self) -> bool {
        self.provenance.as_ref().is_some_and(|rule| rule.reports_events)
    }

    /// Identity in the API: Prometheus' fingerprint of the labels.
    pub fn fingerprint(&self) -> u64 {
        self.original_fingerprint.unwrap_or_else(|| fingerprint(&self.labels))
    }

    /// Size of its texts, which `alertmanager_max_alerts_size_bytes` limits.
    pub fn size_bytes(&self) -> u64 {
        (self.labels.bytes().len() + self.annotations.bytes().len() + self.generator_url.len()) as u64
    }

    /// Memory of a stored alert, with its entries in the indexes of the store.
    pub(crate) fn memory_bytes(&self) -> u64 {
        ALERT_BYTES
            + self.size_bytes()
            + self.provenance_bytes() as u64
            + self.reading.as_deref().map_or(0, Reading::list_bytes) as u64
            + self.failure.as_ref().map_or(0, ServiceFailure::bytes) as u64
    }

    pub(crate) fn provenance_bytes(&self) -> usize {
        self.provenance.as_deref().map_or(0, Provenance::size_bytes)
    }

    /// Policy of its rule. The alert suppresses only alerts that this policy permits.
    pub(crate) fn policy(&self) -> Policy {
        self.provenance.as_ref().map_or_else(Policy::unrestricted, |rule| rule.policy.clone())
    }

    /// The alert as a reader with `policy` sees it; `None` if it is not permitted.
    pub(crate) fn visible_part(self: &Arc<Self>, policy: &Policy) -> Option<Arc<Self>> {
        if policy.is_unrestricted() {
            return Some(self.clone());
        }
        let view = policy.view_alert(&self.labels, self.provenance.as_deref())?;
        let texts: Vec<_> = self
            .annotations
            .iter()
            .filter_map(|(name, text)| Some((name, view.annotation(name, text)?)))
            .collect();
        Some(Arc::new(Self {
            annotations: Labels::from_pairs(texts.iter().map(|(name, text)| (*name, &**text))),
            generator_url: if view.shows_rule { self.generator_url.clone() } else { String::new() },
            labels: view.labels,
            failure: None,
            provenance: None,
            reading: self.reading.clone(),
            ..**self
        }))
    }

    /// Applies this message to `older`, the stored version of the same alert, and returns the new version.
    pub(crate) fn following(self, older: &Self) -> Self {
        // Reuses the labels of the older version, which the indexes share, so that no second copy stays in
        // memory.
        let reading = self.reading.or_else(|| older.reading.clone());
        let alert = Self { labels: older.labels.clone(), reading, ..self };
        // For the alert of a rule, merging the rule group states has already determined the times.
        if [alert.ends_ns, older.ends_ns].contains(&NO_END_NS) {
            return alert;
        }
        // Two rulers send while a group moves, so the end of one occurrence may arrive after the beginning of the next.
        let is_overtaken = alert.is_resolved(alert.updated_ns) && alert.ends_ns <= older.starts_ns;
        if is_overtaken && alert.provenance.is_some() && alert.starts_ns < older.starts_ns {
            return older.clone();
        }
        if overlaps(&alert, older) { alert.merged(older) } else { alert }
    }

    /// Checks what the sender has written.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the text of Alertmanager.
    pub fn check(&self) -> Result<()> {
        if self.labels.is_empty() {
            return Err(Error::invalid("at least one label pair required"));
        }
        if self.ends_ns < self.starts_ns {
            return Err(Error::invalid("start time must be before end time"));
        }
        Ok(())
    }

    /// Joins two messages about the same alert whose times overlap.
    fn merged(self, older: &Self) -> Self {
        let starts_ns = self.starts_ns.min(older.starts_ns);
        let is_resolved = self.is_resolved(self.updated_ns);
        let ends_ns = match is_resolved {
            // The latest end counts if both have ended.
            true if older.is_resolved(self.updated_ns) => self.ends_ns.max(older.ends_ns),
            true => self.ends_ns,
            // If the sender of the older message gave an explicit end, the later end wins. An end that came from the timeout is
            // replaced. A rule replaces any end, because its resolution lies in the future if the clock of its node is ahead.
            false if !older.has_timeout && self.provenance.is_none() => self.ends_ns.max(older.ends_ns),
            false => self.ends_ns,
        };
        Self { starts_ns, ends_ns, ..self }
    }
}

/// FNV-1a over names and values in the order of names, as Prometheus' `LabelSet.Fingerprint`.
pub fn fingerprint(labels: &Labels) -> u64 {
    const SEPARATOR: u8 = 0xff;
    let mut hasher = fnv::FnvHasher::default();
    for text in labels.iter().flat_map(|(name, value)| [name, value]) {
        hasher.write(text.as_bytes());
        hasher.write_u8(SEPARATOR);
    }
    hasher.finish()
}

fn without_empty(labels: &Labels) -> Labels {
    if labels.iter().all(|(_, value)| !value.is_empty()) {
        return labels.clone();
    }
    Labels::from_pairs(labels.iter().filter(|(_, value)| !value.is_empty()))
}

/// Whether the start or the end of `new` lies strictly inside the time range of `old`.
fn overlaps(new: &Alert, old: &Alert) -> bool {
    (new.ends_ns > old.starts_ns && new.ends_ns < old.ends_ns)
        || (new.starts_ns > old.starts_ns && new.starts_ns < old.ends_ns)
}

#[cfg(test)]
pub(crate) mod tests;
