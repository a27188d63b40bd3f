//! Limits how many alerts of a large group a notification lists, because formatting takes many times the
//! memory of the alerts themselves. The remaining alerts are summarised in `OmittedAlerts`.

use super::Message;
use crate::alert::Alert;
use model::Labels;
use std::cmp::{Ordering, Reverse};

/// Maximum number of alerts in a notification, and the largest size of their labels and annotations.
const ALERTS_MAX: usize = 10_000;
const TEXT_BYTES_MAX: usize = 4 << 20;

/// Estimated memory for formatting: a fixed amount per notification, an amount per alert for its template or
/// JSON value, and a factor per byte of alert text.
const BASE_BYTES: usize = 1 << 20;
const ALERT_BYTES: usize = 2500;
const BYTES_PER_TEXT_BYTE: usize = 8;

/// Alerts that a notification counts but does not list.
#[derive(Clone, Debug)]
pub struct OmittedAlerts {
    /// Number of alerts, and of those among them that fire.
    pub count: usize,
    pub firing: usize,
    /// Labels and annotations that all of them have.
    pub labels: Labels,
    pub annotations: Labels,
}

impl Message {
    /// Returns a copy with only as many alerts as a notification may list, sorted as in Alertmanager.
    /// Resolved alerts are dropped unless `with_resolved` is set.
    pub fn excerpt(&self, with_resolved: bool) -> Self {
        let mut excerpt = self.shortened(with_resolved, self.listed(with_resolved).0);
        excerpt.alerts.sort_by(|one, other| order(&one.labels, &other.labels));
        excerpt
    }

    /// The message with at most `count` alerts.
    pub fn first_alerts(&self, count: usize) -> Self {
        self.shortened(true, count)
    }

    /// Copies the annotation `name` from the first listed alert to the summary of the omitted alerts, so that
    /// it counts as a common annotation.
    pub fn extend_annotation_to_omitted(&mut self, name: &str) {
        let value = self.alerts.first().and_then(|alert| alert.annotations.get(name));
        if let (Some(omitted), Some(value)) = (&mut self.omitted, value) {
            let others = omitted.annotations.iter().filter(|(other, _)| *other != name);
            omitted.annotations = Labels::from_pairs(others.chain([(name, value)]));
        }
    }

    /// Memory for formatting and sending [`Message::excerpt`].
    pub fn excerpt_bytes(&self, with_resolved: bool) -> usize {
        let (count, text_bytes) = self.listed(with_resolved);
        memory_bytes(count, text_bytes)
    }

    /// Largest size of all texts that are formatted for this message.
    pub fn formatted_bytes_max(&self) -> usize {
        memory_bytes(self.alerts.len(), self.text_bytes())
    }

    /// Size of the labels, annotations and URLs of the alerts.
    pub fn text_bytes(&self) -> usize {
        self.alerts.iter().map(text_bytes).sum()
    }

    fn wanted(&self, with_resolved: bool) -> impl Iterator<Item = &Alert> + Clone {
        self.alerts.iter().filter(move |alert| with_resolved || !alert.is_resolved(self.now_ns))
    }

    /// The number of alerts that fit, and their size. The first one always does.
    fn listed(&self, with_resolved: bool) -> (usize, usize) {
        let mut count = 0;
        let mut bytes = 0;
        for more in self.wanted(with_resolved).take(ALERTS_MAX).map(text_bytes) {
            if count > 0 && bytes + more > TEXT_BYTES_MAX {
                break;
            }
            (count, bytes) = (count + 1, bytes + more);
        }
        (count, bytes)
    }

    /// Returns a copy that lists the first `count` wanted alerts. The rest are added to the summary of any
    /// alerts that were omitted before.
    fn shortened(&self, with_resolved: bool, count: usize) -> Self {
        let rest = self.wanted(with_resolved).skip(count);
        let before = self.omitted.as_ref();
        let omitted = OmittedAlerts {
            count: rest.clone().count() + before.map_or(0, |before| before.count),
            firing: rest.clone().filter(|alert| !alert.is_resolved(self.now_ns)).count()
                + before.map_or(0, |before| before.firing),
            labels: common(
                rest.clone().map(|alert| &alert.labels).chain(before.map(|before| &before.labels)),
            ),
            annotations: common(
                rest.map(|alert| &alert.annotations).chain(before.map(|before| &before.annotations)),
            ),
        };
        Self {
            receiver: self.receiver.clone(),
            group_key: self.group_key.clone(),
            original_hash: self.original_hash.clone(),
            group_labels: self.group_labels.clone(),
            route_labels: self.route_labels.clone(),
            alerts: self.wanted(with_resolved).take(count).cloned().collect(),
            omitted: (omitted.count > 0).then_some(omitted),
            external_url: self.external_url.clone(),
            ..*self
        }
    }
}

/// The order of alerts in Alertmanager's messages: by `job` and `instance`, then by the number of labels, then by their values.
fn order<'a>(one: &'a Labels, other: &'a Labels) -> Ordering {
    let target = |labels: &'a Labels| {
        ["job", "instance"].map(|name| labels.get(name)).map(|value| (value.is_none(), value))
    };
    // Where the names differ, the alert that lacks the earlier name comes first.
    let pairs = |labels: &'a Labels| labels.iter().map(|(name, value)| (Reverse(name), value));
    target(one)
        .cmp(&target(other))
        .then_with(|| one.iter().count().cmp(&other.iter().count()))
        .then_with(|| pairs(one).cmp(pairs(other)))
}

fn memory_bytes(alerts: usize, text_bytes: usize) -> usize {
    BASE_BYTES + alerts * ALERT_BYTES + text_bytes * BYTES_PER_TEXT_BYTE
}

fn text_bytes(alert: &Alert) -> usize {
    alert.labels.bytes().len() + alert.annotations.bytes().len() + alert.generator_url.len()
}

/// The pairs that all `sets` have.
pub fn common<'a>(mut sets: impl Iterator<Item = &'a Labels>) -> Labels {
    let mut pairs: Vec<_> = sets.next().into_iter().flat_map(Labels::iter).collect();
    for set in sets {
        // Both are sorted by name.
        let mut others = set.iter().peekable();
        pairs.retain(|pair| {
            while others.next_if(|other| other.0 < pair.0).is_some() {}
            others.peek() == Some(pair)
        });
    }
    Labels::from_pairs(pairs)
}
