//! The effect of delete requests on alerts. Alerts keep their labels in memory, because routes, groups and
//! silences depend on them. Each list, each notification attempt and each log entry gets a copy without the
//! deleted values.

use super::{Alertmanager, AlertmanagerState};
use crate::alert::Alert;
use crate::message::Message;
use crate::notification_log::erased_group_key;
use label_access::Policy;
use model::Labels;
use std::borrow::Cow;
use std::sync::Arc;
use tenant_state::Reading;
use tenant_state::alert_texts::{AlertEraser, DELETED, is_quote};

impl Alert {
    /// Returns the read of the stores that produced the texts of the alert. If that was not recorded, the
    /// texts are assumed to be as old as the alert.
    pub(crate) fn reading(&self) -> Arc<Reading> {
        self.reading.clone().unwrap_or_else(|| Arc::new(Reading::before_requests_after(self.starts_ns)))
    }

    /// The alert without deleted values, and with the fingerprint by which receivers know it.
    pub(crate) fn erased(&self, eraser: &AlertEraser) -> Self {
        let plain = self.provenance.as_ref().map_or(&[][..], |rule| &rule.plain_annotations);
        Self {
            labels: eraser.labels(),
            annotations: eraser.annotations(&self.annotations, plain),
            generator_url: eraser.url(&self.generator_url),
            value: None,
            failure: self.failure.clone().filter(|_| eraser.deleted_labels().is_empty()),
            original_fingerprint: Some(self.fingerprint()),
            ..self.clone()
        }
    }

    /// Its annotations that quote rows.
    pub(crate) fn quotes(&self) -> impl Iterator<Item = &str> {
        self.annotations.iter().filter(|(name, _)| is_quote(&self.labels, name)).map(|(_, text)| text)
    }
}

/// Returns the labels of a group, with a value marked as deleted only if it is deleted in all of its
/// `alerts`.
pub(super) fn erased_group_labels<'a>(
    group: &Labels,
    alerts: &(impl Iterator<Item = &'a Alert> + Clone),
) -> Labels {
    let is_deleted = |name: &str| {
        let mut alerts = alerts.clone().peekable();
        alerts.peek().is_some() && alerts.all(|alert| alert.labels.get(name) == Some(DELETED))
    };
    Labels::from_pairs(
        group.iter().map(|(name, value)| (name, if is_deleted(name) { DELETED } else { value })),
    )
}

impl AlertmanagerState {
    /// Returns the eraser for `alert`; `None` if no delete request affects its texts.
    pub(crate) fn eraser(&self, alert: &Alert) -> Option<AlertEraser> {
        let reading = alert.reading();
        AlertEraser::new(self.erasures.missed_by(&self.tenant, &reading), &alert.labels, &reading)
    }

    /// The alert as a reader with `policy` sees it; `None` if it is not permitted. The policy judges the original labels.
    pub(super) fn shown(&self, alert: &Arc<Alert>, policy: &Policy) -> Option<Arc<Alert>> {
        let visible = alert.visible_part(policy)?;
        Some(match self.eraser(&visible) {
            Some(eraser) => Arc::new(visible.erased(&eraser)),
            None => visible,
        })
    }

    /// `message` without deleted values, and with the hash of its group by which receivers know it.
    pub(super) fn erased_message<'a>(&self, message: &'a Message) -> Cow<'a, Message> {
        let mut erased = Cow::Borrowed(message);
        for (at, alert) in message.alerts.iter().enumerate() {
            let Some(eraser) = self.eraser(alert) else { continue };
            let erased = erased.to_mut();
            erased.alerts[at] = alert.erased(&eraser);
            // The labels of the route may have been formatted before the delete request.
            let text = |text: &str| {
                if alert.quotes().flat_map(str::lines).any(|line| !line.is_empty() && text.contains(line)) {
                    DELETED.to_owned()
                } else {
                    eraser.text(text)
                }
            };
            let texts: Vec<_> = erased.route_labels.iter().map(|(name, value)| (name, text(value))).collect();
            erased.route_labels = Labels::from_pairs(texts.iter().map(|(name, text)| (*name, text.as_str())));
        }
        if let Cow::Owned(erased) = &mut erased {
            erased.original_hash = Some(message.group_hash());
            erased.group_labels = erased_group_labels(&message.group_labels, &erased.alerts.iter());
            let deleted = message
                .group_labels
                .iter()
                .filter(|(name, _)| erased.group_labels.get(name) == Some(DELETED));
            erased.group_key = erased_group_key(&message.group_key, &Labels::from_pairs(deleted));
        }
        erased
    }
}

impl Alertmanager {
    /// Drops all alerts, and what is known of their notifications. Notifications under way end without a further attempt.
    pub(crate) fn forget_tenant(&self) {
        self.shared.forget_alerts();
        self.shared.state.lock().refusals = super::admission::Refusals::default();
        self.shared.forgotten.send_replace(());
    }
}

#[cfg(test)]
mod tests;
