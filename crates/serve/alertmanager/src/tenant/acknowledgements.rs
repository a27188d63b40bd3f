//! Acknowledgements: somebody takes care of an alert, so it is neither escalated nor repeated. They are a document in the bucket.

use super::history::{HISTORY_NS, RULE_LABEL};
use super::lists::List;
use super::{Alertmanager, State};
use crate::alert::Alert;
use base::{Error, ErrorKind, Result};
use model::{BoxFuture, TimeRange};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Most acknowledgements of a tenant. Beyond it, the oldest ones of alerts that have ended are forgotten.
const ACKNOWLEDGEMENTS_MAX: usize = 5000;

/// Most characters in the name of a person.
const NAME_CHARS_MAX: usize = 100;

/// Sorted by fingerprint and time.
pub(super) const ACKNOWLEDGEMENTS: List<Acknowledgement> =
    List { name: "acknowledgements", in_state: |state| &mut state.acknowledgements };

/// Statement of somebody who takes care of an alert. It holds until the alert ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Acknowledgement {
    /// Fingerprint of the alert.
    pub alert: u64,
    /// Name of its rule.
    pub rule: String,
    /// Name of the person.
    pub by: String,
    /// Unix nanoseconds, not before the beginning of the alert. An alert with the same labels that begins later is another one.
    pub time_ns: i64,
}

/// The acknowledgement of `alert` among `all`, which are sorted.
fn find<'a>(all: &'a [Acknowledgement], alert: &Alert) -> Option<&'a Acknowledgement> {
    let fingerprint = alert.fingerprint();
    let newest = all[..all.partition_point(|one| one.alert <= fingerprint)].last()?;
    (newest.alert == fingerprint && newest.time_ns >= alert.starts_ns).then_some(newest)
}

impl State {
    pub(super) fn acknowledgement(&self, alert: &Alert) -> Option<&Acknowledgement> {
        find(&self.acknowledgements.value, alert)
    }

    fn firing_alerts(&self, now_ns: i64) -> impl Iterator<Item = &Alert> {
        self.alerts.iter().filter(move |alert| !alert.is_resolved(now_ns))
    }
}

impl Alertmanager {
    /// Notes that the person `by` takes care of those alerts with `fingerprints` that fire. Earlier acknowledgements of them stay.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if none of them fires; [`ErrorKind::Invalid`] for a name that is empty or too long;
    /// [`ErrorKind::Limit`]; errors of the bucket.
    pub fn acknowledge<'a>(
        &'a self,
        fingerprints: &'a BTreeSet<u64>,
        by: &'a str,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if by.trim().is_empty() || by.chars().count() > NAME_CHARS_MAX {
                return Err(Error::invalid(format!("by must be a name of 1 to {NAME_CHARS_MAX} characters")));
            }
            let (alerts, now_ns) = (self.firing(fingerprints)?, self.shared.environment.clock.now_ns());
            let in_force: BTreeSet<(u64, i64)> = {
                let state = self.shared.state.lock();
                let found = state.firing_alerts(now_ns).filter_map(|alert| state.acknowledgement(alert));
                found.map(|one| (one.alert, one.time_ns)).collect()
            };
            let add = |all: &mut Vec<Acknowledgement>| {
                let new =
                    alerts.iter().filter(|alert| find(all, alert).is_none()).map(|alert| Acknowledgement {
                        alert: alert.fingerprint(),
                        rule: alert.labels.get(RULE_LABEL).unwrap_or_default().to_owned(),
                        by: by.trim().to_owned(),
                        time_ns: now_ns.max(alert.starts_ns),
                    });
                let new: Vec<_> = new.collect();
                let (mut kept, mut past): (Vec<_>, Vec<_>) =
                    all.drain(..).partition(|one| in_force.contains(&(one.alert, one.time_ns)));
                kept.extend(new);
                let room = ACKNOWLEDGEMENTS_MAX.checked_sub(kept.len()).ok_or_else(|| {
                    let text = format!(
                        "{ACKNOWLEDGEMENTS_MAX} alerts can be acknowledged at a time; silence so many instead"
                    );
                    Error::new(ErrorKind::Limit, text)
                })?;
                past.retain(|one| one.time_ns > now_ns - HISTORY_NS);
                past.sort_by_key(|one| one.time_ns);
                all.extend(kept.into_iter().chain(past.into_iter().rev().take(room)));
                all.sort_by_key(|one| (one.alert, one.time_ns));
                Ok(())
            };
            self.shared.change_list(&ACKNOWLEDGEMENTS, add).await
        })
    }

    /// Takes back the acknowledgements of the alerts with `fingerprints`.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if none of them fires; errors of the bucket.
    pub fn unacknowledge<'a>(&'a self, fingerprints: &'a BTreeSet<u64>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let starts_ns: BTreeMap<u64, i64> = self
                .firing(fingerprints)?
                .iter()
                .map(|alert| (alert.fingerprint(), alert.starts_ns))
                .collect();
            let remove = |all: &mut Vec<Acknowledgement>| {
                all.retain(|one| starts_ns.get(&one.alert).is_none_or(|starts_ns| one.time_ns < *starts_ns));
                Ok(())
            };
            self.shared.change_list(&ACKNOWLEDGEMENTS, remove).await
        })
    }

    /// Number of alerts of each rule that were acknowledged in `range`.
    pub fn acknowledgements_by_rule(&self, range: TimeRange) -> BTreeMap<String, u64> {
        let mut counts = BTreeMap::new();
        for one in &self.shared.state.lock().acknowledgements.value {
            if (range.start_ns..=range.end_ns).contains(&one.time_ns) {
                *counts.entry(one.rule.clone()).or_default() += 1;
            }
        }
        counts
    }

    fn firing(&self, fingerprints: &BTreeSet<u64>) -> Result<Vec<Alert>> {
        let (state, now_ns) = (self.shared.state.lock(), self.shared.environment.clock.now_ns());
        let alerts = state.firing_alerts(now_ns).filter(|alert| fingerprints.contains(&alert.fingerprint()));
        let alerts: Vec<Alert> = alerts.cloned().collect();
        match alerts.is_empty() {
            true => Err(Error::new(ErrorKind::Missing, "none of these alerts fires")),
            false => Ok(alerts),
        }
    }
}
