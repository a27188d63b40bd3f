//! An acknowledgement says that somebody is handling an alert, so it is neither escalated nor repeated.
//! Acknowledgements are stored as a document in the bucket.

use super::history::{HISTORY_NS, RULE_LABEL, visible_rule};
use super::lists::{Document, Edit, Items, List, from_json};
use super::{Alertmanager, State};
use crate::alert::{Alert, fingerprint};
use base::{Error, ErrorKind, Result};
use label_access::Policy;
use model::{BoxFuture, Labels, TimeRange};
use quota::ObjectKind;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use tenant_state::{Documents, Erasure};

/// Memory of an acknowledgement besides its texts, with its record in the collection.
const ACKNOWLEDGEMENT_BYTES: u64 = 750;

/// Maximum number of bytes of the name of a rule that are kept.
const RULE_BYTES_MAX: usize = 1024;

/// Maximum number of bytes of the labels of an alert that are kept.
const LABELS_BYTES_MAX: usize = 2048;

/// Maximum number of characters in the name of a person.
const NAME_CHARS_MAX: usize = 100;

pub(super) const ACKNOWLEDGEMENTS: List<Acknowledgements> =
    List { document: Document::Acknowledgements, in_state: |state| &mut state.acknowledgements };

/// Records that a person is handling an alert. It applies until the alert ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Acknowledgement {
    /// Fingerprint of the alert.
    pub alert: u64,
    /// Name of its rule.
    pub rule: String,
    /// Name of the person.
    pub by: String,
    /// Time of the acknowledgement in Unix nanoseconds, never before the start of the alert. It does not
    /// apply to an alert with the same labels that starts later.
    pub time_ns: i64,
    /// Labels of the alert; `None` if they were too large or have been erased. Only unrestricted readers then
    /// count the acknowledgement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
}

impl Acknowledgement {
    fn memory_bytes(&self) -> u64 {
        let label_bytes = self.labels.as_ref().map_or(0, |labels| labels.bytes().len());
        ACKNOWLEDGEMENT_BYTES + 2 * (self.rule.len() + label_bytes + self.by.len()) as u64
    }
}

/// Removes the labels that `erasure` covers from the stored acknowledgements, which stay in force by their fingerprints.
pub(crate) async fn erase_acknowledged_labels(documents: &Documents, erasure: &Erasure) -> Result<()> {
    let name = &Document::Acknowledgements.name(erasure.tenant());
    let erased = documents.change(name, |turn| async move {
        let Some(document) = documents.read(name).await? else { return Ok(Some(())) };
        let version = document.version;
        let values = erasure.values.clone();
        let erase = move || -> Result<Option<Vec<u8>>> {
            let mut all = from_json::<Vec<Acknowledgement>>(&document.content)?;
            let mut has_changed = false;
            for one in &mut all {
                has_changed |=
                    one.labels.take_if(|labels| values.covers_labels(Labels::as_ref(labels))).is_some();
            }
            let content = has_changed.then(|| serde_json::to_vec(&all)).transpose();
            content.map_err(|error| Error::bug("cannot write JSON").with_source(error))
        };
        match base::task::run_blocking(erase).await? {
            Some(content) => Ok(turn.replace(version, &content).await?.then_some(())),
            None => Ok(Some(())),
        }
    });
    erased.await?;
    // Earlier versions of the document may also contain the labels, even in acknowledgements that were since
    // withdrawn.
    documents.erase_history(name).await
}

/// The acknowledgements of a tenant, also those of alerts that have ended.
#[derive(Debug, Default)]
pub(super) struct Acknowledgements {
    /// By fingerprint and time.
    all: BTreeMap<(u64, i64), Acknowledgement>,
    by_time: BTreeSet<(i64, u64)>,
    memory_bytes: u64,
}

impl Acknowledgements {
    /// The acknowledgements that were made since `alert` began, the oldest first.
    fn of(&self, alert: &Alert) -> impl DoubleEndedIterator<Item = &Acknowledgement> + use<'_> {
        let fingerprint = alert.fingerprint();
        self.all.range((fingerprint, alert.starts_ns)..=(fingerprint, i64::MAX)).map(|(_, one)| one)
    }

    /// Whether the alert with `fingerprint` was acknowledged during `time_ns`.
    pub(super) fn has_any(&self, fingerprint: u64, time_ns: Range<i64>) -> bool {
        !time_ns.is_empty()
            && self.all.range((fingerprint, time_ns.start)..(fingerprint, time_ns.end)).next().is_some()
    }

    fn remove(&mut self, alert: u64, time_ns: i64) {
        self.by_time.remove(&(time_ns, alert));
        self.memory_bytes -= self.all.remove(&(alert, time_ns)).map_or(0, |one| one.memory_bytes());
    }
}

impl Items for Acknowledgements {
    type Item = Acknowledgement;

    fn parse(json: &[u8]) -> Result<Acknowledgement> {
        from_json(json)
    }

    fn key(item: &Acknowledgement) -> String {
        format!("{:020}@{:020}", item.alert, item.time_ns)
    }

    fn json(item: &Acknowledgement) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(item)
    }

    fn all(&self) -> Vec<Acknowledgement> {
        self.all.values().cloned().collect()
    }

    fn apply(&mut self, edit: Edit<Acknowledgement>) {
        for (alert, time_ns) in edit.removed.iter().filter_map(|key| key.split_once('@')) {
            if let (Ok(alert), Ok(time_ns)) = (alert.parse(), time_ns.parse()) {
                self.remove(alert, time_ns);
            }
        }
        for one in edit.put {
            self.remove(one.alert, one.time_ns);
            self.memory_bytes += one.memory_bytes();
            self.by_time.insert((one.time_ns, one.alert));
            self.all.insert((one.alert, one.time_ns), one);
        }
    }

    fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }
}

impl State {
    pub(super) fn acknowledgement(&self, alert: &Alert) -> Option<&Acknowledgement> {
        self.acknowledgements.of(alert).next_back()
    }

    /// Whether `alert` has started again after `sent_ns`, so that its earlier acknowledgement no longer applies. The person who
    /// acknowledged it must be notified.
    pub(super) fn has_lost_acknowledgement(&self, alert: &Alert, sent_ns: i64, now_ns: i64) -> bool {
        let is_new = sent_ns < alert.starts_ns && alert.starts_ns <= now_ns && !alert.is_resolved(now_ns);
        is_new
            && self.acknowledgement(alert).is_none()
            && self.acknowledgements.has_any(alert.fingerprint(), i64::MIN..alert.starts_ns)
    }

    fn firing_alerts(&self, fingerprint: u64, now_ns: i64) -> impl Iterator<Item = &Arc<Alert>> {
        self.alerts.with_fingerprint(fingerprint).filter(move |alert| !alert.is_resolved(now_ns))
    }

    /// Plans the edit in which `by` acknowledges `alerts`. At the limit, the oldest acknowledgements of ended
    /// alerts are removed to make room.
    fn plan_acknowledgements(
        &self,
        alerts: &[Arc<Alert>],
        by: &str,
        now_ns: i64,
    ) -> Result<Edit<Acknowledgement>> {
        let new: Vec<_> = alerts.iter().filter(|alert| self.acknowledgement(alert).is_none()).collect();
        let Acknowledgements { all, by_time, .. } = &self.acknowledgements;
        let limit = ObjectKind::Acknowledgement.limits(&self.quotas.limits(&self.tenant)).count;
        let mut count = all.len() + new.len();
        let mut removed = Vec::new();
        // Go from the oldest acknowledgement until one is within the history period and the count is within
        // the limit. Keep those that still apply to a firing alert.
        for one in by_time.iter().filter_map(|(time_ns, alert)| all.get(&(*alert, *time_ns))) {
            if one.time_ns > now_ns - HISTORY_NS && limit.is_none_or(|limit| limit.allows(count as u64)) {
                break;
            }
            if !self.firing_alerts(one.alert, now_ns).any(|alert| self.acknowledgement(alert) == Some(one)) {
                removed.push(one);
                count -= 1;
            }
        }
        if !new.is_empty() {
            self.quotas
                .check_count(&self.tenant, ObjectKind::Acknowledgement, count)
                .map_err(|error| Error::limit(format!("{error}; silence so many alerts instead")))?;
        }
        let put = new.into_iter().map(|alert| {
            let rule = alert.labels.get(RULE_LABEL).unwrap_or_default();
            Acknowledgement {
                alert: alert.fingerprint(),
                rule: rule[..rule.floor_char_boundary(RULE_BYTES_MAX)].to_owned(),
                by: by.to_owned(),
                labels: Some(alert.labels.clone()).filter(|labels| labels.bytes().len() <= LABELS_BYTES_MAX),
                time_ns: now_ns.max(alert.starts_ns),
            }
        });
        let put: Vec<_> = put.collect();
        let freed_bytes = removed.iter().map(|one| one.memory_bytes()).sum();
        let growth_bytes =
            put.iter().map(Acknowledgement::memory_bytes).sum::<u64>().saturating_sub(freed_bytes);
        Ok(Edit { put, removed: removed.into_iter().map(Acknowledgements::key).collect(), growth_bytes })
    }
}

impl Alertmanager {
    /// Records that the person `by` acknowledges the firing alerts with `fingerprints`. Existing
    /// acknowledgements are kept.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if none of them fires; [`ErrorKind::Invalid`] for a name that is empty or too long;
    /// [`ErrorKind::Limit`]; errors of the bucket.
    pub fn acknowledge<'a>(
        &'a self,
        fingerprints: &'a BTreeSet<u64>,
        by: &'a str,
        policy: &'a Policy,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if by.trim().is_empty() || by.chars().count() > NAME_CHARS_MAX {
                return Err(Error::invalid(format!("by must be a name of 1 to {NAME_CHARS_MAX} characters")));
            }
            let alerts = self.firing(fingerprints, policy).await?;
            let now_ns = self.shared.environment.clock.now_ns();
            let add = |state: &State, _| state.plan_acknowledgements(&alerts, by.trim(), now_ns);
            self.shared.change_list(&ACKNOWLEDGEMENTS, &add).await
        })
    }

    /// Takes back the acknowledgements of the alerts with `fingerprints`.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] if none of them fires; errors of the bucket.
    pub fn unacknowledge<'a>(
        &'a self,
        fingerprints: &'a BTreeSet<u64>,
        policy: &'a Policy,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let alerts = self.firing(fingerprints, policy).await?;
            let remove = |state: &State, _| {
                let found = alerts.iter().flat_map(|alert| state.acknowledgements.of(alert));
                Ok(Edit { removed: found.map(Acknowledgements::key).collect(), ..Edit::default() })
            };
            self.shared.change_list(&ACKNOWLEDGEMENTS, &remove).await
        })
    }

    /// Number of permitted alerts of each rule that were acknowledged in `range`.
    pub fn acknowledgements_by_rule(&self, range: TimeRange, policy: &Policy) -> BTreeMap<String, u64> {
        let mut counts = BTreeMap::new();
        for one in self.shared.state.lock().acknowledgements.all.values() {
            let rule = || {
                if policy.is_unrestricted() {
                    Some(one.rule.clone())
                } else {
                    visible_rule(one.labels.as_ref()?, policy)
                }
            };
            if (range.start_ns..=range.end_ns).contains(&one.time_ns)
                && let Some(rule) = rule()
            {
                *counts.entry(rule).or_default() += 1;
            }
        }
        counts
    }

    /// Returns the firing alerts whose fingerprint, as a reader with `policy` sees it, is in `fingerprints`.
    async fn firing(&self, fingerprints: &BTreeSet<u64>, policy: &Policy) -> Result<Vec<Arc<Alert>>> {
        let now_ns = self.shared.environment.clock.now_ns();
        let mut alerts: Vec<Arc<Alert>> = {
            let state = self.shared.state.lock();
            if policy.hidden().is_empty() {
                fingerprints
                    .iter()
                    .filter_map(|one| state.firing_alerts(*one, now_ns).next())
                    .cloned()
                    .collect()
            } else {
                // The index has only the fingerprints of unmasked labels, so take all firing alerts and
                // filter them below.
                state.alerts.after(None).filter(|alert| !alert.is_resolved(now_ns)).cloned().collect()
            }
        };
        if !policy.is_unrestricted() {
            let policy = policy.clone();
            let wanted = fingerprints.clone();
            let is_wanted = move |alert: &Arc<Alert>| {
                policy
                    .alert_labels(&alert.labels)
                    .is_some_and(|labels| wanted.contains(&fingerprint(&labels)))
            };
            alerts = base::task::run_blocking(move || alerts.into_iter().filter(is_wanted).collect()).await;
        }
        if alerts.is_empty() {
            Err(Error::new(ErrorKind::Missing, "none of these alerts fires"))
        } else {
            Ok(alerts)
        }
    }
}
