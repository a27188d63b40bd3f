//! The alerts of a rule in the form in which they are stored.

use super::{Alert, AlertState, AlertTracker, Basis, annotation_list};
use crate::expand::AlertTexts;
use alert_state::{AlertId, Record, RuleState};
use model::Labels;
use std::collections::BTreeMap;
use tenant_state::alert_texts::{NOT_STORED, without_quotes};

impl AlertTracker {
    /// The state for the report of the evaluation at `ts_ns`. It has no texts, which come from the messages that are due.
    pub(crate) fn state(&self, ts_ns: i64) -> RuleState {
        let alerts = self.alerts.iter().map(|(labels, alert)| (AlertId::of(labels), alert.record()));
        let inherited =
            self.inherited.iter().map(|(id, record)| (*id, Record { message: None, ..record.clone() }));
        RuleState {
            listed_ns: ts_ns,
            complete_ns: self.complete_ns,
            alerts: alerts.chain(inherited).collect(),
        }
    }

    /// Takes `alerts` as the result of a complete evaluation at `complete_ns` by another program. Older stored alerts end with it.
    pub(crate) fn take_over(&mut self, alerts: Vec<(AlertTexts, Record)>, complete_ns: i64) {
        self.complete_ns = complete_ns;
        for (texts, record) in alerts {
            let alert = Alert { is_unconfirmed: true, ..Alert::new(texts, &record) };
            self.alerts.insert(alert.texts.labels.clone(), alert);
        }
    }

    /// Merges the `stored` state into this tracker. `external` holds the labels that are added to all
    /// messages.
    ///
    /// Each merged record updates the matching alert in memory, or else rebuilds a firing alert from its
    /// message. A record for which neither is possible goes to `inherited`, unless it has ended.
    pub(crate) fn adopt(&mut self, stored: RuleState, external: &Labels) {
        let mut merged = self.state(0);
        self.inherited.clear();
        merged.merge(stored);
        self.complete_ns = merged.complete_ns;
        let own =
            std::mem::take(&mut self.alerts).into_iter().map(|(labels, alert)| (AlertId::of(&labels), alert));
        let mut own: BTreeMap<_, _> = own.collect();
        for (id, record) in merged.alerts {
            let known = own.remove(&id).filter(|alert| alert.fired_ns == record.fired_ns);
            match known.or_else(|| Alert::restored(id, &record, external)) {
                Some(mut alert) if record.fired_ns.is_some() || !record.has_ended => {
                    alert.set_record(&record);
                    self.alerts.insert(alert.texts.labels.clone(), alert);
                }
                _ if record.has_ended => {}
                _ => drop(self.inherited.insert(id, record)),
            }
        }
    }
}

impl Alert {
    pub(super) fn new(texts: AlertTexts, record: &Record) -> Self {
        let mut alert = Self {
            texts,
            value: 0.0,
            state: AlertState::Pending,
            active_ns: 0,
            fired_ns: None,
            resolved_ns: None,
            keep_firing_since_ns: None,
            seen_ns: 0,
            basis: Basis::Unknown,
            pause: None,
            evidence: Vec::new(),
            reference: None,
            reading: None,
            is_outdated: false,
            is_unconfirmed: false,
            failure: None,
            causes: Vec::new(),
            last_sent_ns: None,
            logged: AlertState::Pending,
        };
        alert.set_record(record);
        alert
    }

    /// Rebuilds a firing alert from `record`. Returns `None` if the record has no message of a firing alert,
    /// or if relabelling or a delete request has changed its labels.
    fn restored(id: AlertId, record: &Record, external: &Labels) -> Option<Self> {
        let message = record.message.as_ref().filter(|_| record.is_firing())?;
        let without_external =
            message.labels.iter().filter(|(name, value)| external.get(name) != Some(*value));
        let candidates = [Labels::from_pairs(without_external), message.labels.clone()];
        let labels = candidates.into_iter().find(|labels| AlertId::of(labels) == id)?;
        let annotations = annotation_list(&without_quotes(&labels, &message.annotations, NOT_STORED));
        let value = message.value.unwrap_or_default();
        let reading = message.reading.clone();
        Some(Self {
            value,
            reading,
            failure: message.failure.clone(),
            ..Self::new(AlertTexts::new(labels, annotations), record)
        })
    }

    fn record(&self) -> Record {
        Record {
            seen_ns: self.resolved_ns.unwrap_or(self.seen_ns),
            active_ns: self.active_ns,
            fired_ns: self.fired_ns,
            kept_ns: self.keep_firing_since_ns,
            has_ended: self.resolved_ns.is_some(),
            ..Record::default()
        }
    }

    fn set_record(&mut self, record: &Record) {
        (self.seen_ns, self.active_ns, self.fired_ns) = (record.seen_ns, record.active_ns, record.fired_ns);
        (self.keep_firing_since_ns, self.resolved_ns) =
            (record.kept_ns, record.has_ended.then_some(record.seen_ns));
        self.state = match record {
            Record { has_ended: true, .. } => AlertState::Inactive,
            Record { fired_ns: Some(_), .. } => AlertState::Firing,
            _ => AlertState::Pending,
        };
        // The ruler that has made a change has also written it to the history.
        self.logged = self.state;
    }
}
