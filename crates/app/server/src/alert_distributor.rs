//! Routes alerts from rules to external Alertmanagers and to the holders, which are the nodes that keep a
//! tenant's alert state.

use crate::cluster::{EVALUATION_WAIT, Rulers};
use alert_state::{AlertId, GroupState, PostedAlert};
use alertmanager::AlertmanagerService;
use alertmanager::tenant::{Cluster as _, Request};
use base::{ErrorKind, Result};
use config::Config;
use futures_util::future::join_all;
use model::{BoxFuture, Labels, Tenant};
use rules::GroupKey;
use rules::alert::{AlertMessage, annotation_list, annotation_set};
use rules::evaluator::AlertSink;
use rules::expand::{AlertTexts, ExternalLabels};
use rules::notifier::{AlertLabels, Notifier};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Number of attempts to reach a holder, with a pause between them. If all fail, the next evaluation replaces
/// the lost report.
const ATTEMPTS_MAX: u32 = 5;
const PAUSE: Duration = Duration::from_secs(1);

/// Maximum size of the alerts in one request. One rule can produce more alerts than fit into a request
/// between nodes.
const REQUEST_BYTES: usize = 2 << 20;

/// One request to a holder.
enum Delivery {
    /// A report of a rule group's state, or a part of such a report.
    State(Request),
    /// A built-in alert, which ends at its end time unless it is sent again.
    Expiring(PostedAlert),
}

#[derive(Clone)]
pub struct AlertDistributor {
    labels: AlertLabels,
    service: Arc<AlertmanagerService>,
    rulers: Arc<Rulers>,
    pub notifier: Option<Arc<Notifier>>,
    /// Whether the warning that no receiver is configured has been logged.
    has_warned: Arc<AtomicBool>,
}

impl AlertDistributor {
    /// # Errors
    /// Invalid relabeling.
    pub fn new(
        config: &Config,
        service: Arc<AlertmanagerService>,
        rulers: Arc<Rulers>,
        notifier: Option<Arc<Notifier>>,
    ) -> Result<Self> {
        Ok(Self { labels: AlertLabels::new(config)?, service, rulers, notifier, has_warned: Arc::default() })
    }

    pub fn external_labels(&self) -> ExternalLabels {
        self.labels.external.clone()
    }

    /// Fires a built-in `alert`, which links to `url`, for the time range `time_ns`.
    pub fn raise(&self, tenant: &Tenant, alert: PostedAlert, url: &str, time_ns: Range<i64>) {
        if !self.may_send() {
            return;
        }
        let Some(message) = self.labels.apply(built_in_message(alert, url, time_ns)) else { return };
        self.send_to_external(tenant, std::slice::from_ref(&message));
        self.send_to_holders(tenant, vec![Delivery::Expiring(to_posted_alert(message))]);
    }

    /// Whether this node holds the alerts of `tenant`, or no node does.
    pub fn is_responsible_for(&self, tenant: &Tenant) -> bool {
        let holders = self.rulers.holders(tenant);
        holders.is_empty() || holders.contains(&self.rulers.own_name())
    }

    /// Whether this node knows that the alerts of `tenant` go to a receiver or to another Alertmanager.
    pub fn has_receiver(&self, tenant: &Tenant) -> bool {
        self.rulers.alerting.is_on()
            && self.rulers.turn(tenant).is_some()
            && (self.notifier.is_some() || self.service.has_integrations(tenant))
    }

    /// Returns the start time of the built-in alert with `labels`, or `None` if this node does not hold that
    /// alert as firing.
    pub fn firing_since_ns(&self, tenant: &Tenant, labels: &Labels) -> Option<i64> {
        self.rulers.turn(tenant)?;
        let alert = PostedAlert { labels: labels.clone(), ..PostedAlert::default() };
        let relabelled = self.labels.apply(built_in_message(alert, "", 0..0))?;
        self.service.for_tenant(tenant).firing_since_ns(&relabelled.texts.labels)
    }

    fn may_send(&self) -> bool {
        // An evaluation that began before the clock jumped would send end times that have already passed. The
        // ruler that takes over sends the alerts again.
        self.rulers.alerting.is_on() && !self.rulers.has_wrong_clock()
    }

    /// Sends the relabelled `messages` to external Alertmanagers.
    fn send_to_external(&self, tenant: &Tenant, messages: &[AlertMessage]) {
        match &self.notifier {
            Some(notifier) => notifier.send(tenant, messages),
            None if messages.is_empty() => {}
            None => self.warn_without_receiver(tenant),
        }
    }

    fn send_to_holders(&self, tenant: &Tenant, deliveries: Vec<Delivery>) {
        let deliveries: Arc<[Delivery]> = deliveries.into();
        for holder in self.rulers.holders(tenant) {
            base::task::spawn_job(
                "alerts_to_holder",
                deliver(self.rulers.clone(), holder, tenant.clone(), deliveries.clone()),
            );
        }
    }

    fn warn_without_receiver(&self, tenant: &Tenant) {
        if self.has_warned.load(Ordering::Relaxed) || self.rulers.turn(tenant).is_none() {
            return;
        }
        let alertmanager = self.service.for_tenant(tenant);
        let has_warned = self.has_warned.clone();
        if alertmanager.setup().has_integrations() {
            return;
        }
        base::task::spawn_job("alerts_without_receiver", async move {
            // After a start, the tenant's own configuration may not have been read yet.
            alertmanager.ready().await;
            if alertmanager.lacks_integrations() && !has_warned.swap(true, Ordering::Relaxed) {
                tracing::warn!(
                    "alerts fire, but nobody is notified; add a receiver on the page Alerts, or set alertmanager.webhook_url or alertmanager.fallback_config_file"
                );
            }
        });
    }
}

impl AlertSink for AlertDistributor {
    /// Sends `messages` to external Alertmanagers. The tenant's holders get `state`, with the messages attached
    /// to its alerts.
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>, state: Option<GroupState>) {
        if !self.may_send() {
            return;
        }
        // An alert is identified by its labels before relabelling and by the time at which it fired. This key
        // links each relabelled message to its record in `state`.
        let occurrence =
            |message: &AlertMessage| (AlertId::of(&message.texts.labels), Some(message.starts_ns));
        // The texts stay empty if relabelling drops the alert.
        let empty = Arc::<PostedAlert>::default();
        let mut texts =
            BTreeMap::from_iter(messages.iter().map(|message| (occurrence(message), empty.clone())));
        let relabel = |message| Some((occurrence(&message), self.labels.apply(message)?));
        let (occurrences, messages): (Vec<_>, Vec<_>) = messages.into_iter().filter_map(relabel).unzip();
        self.send_to_external(tenant, &messages);

        let Some(mut state) = state else { return };
        let alerts = messages.into_iter().map(to_posted_alert).map(Arc::new);
        texts.extend(occurrences.into_iter().zip(alerts));
        for (id, record) in state.rules.values_mut().flat_map(|rule| &mut rule.alerts) {
            record.message = texts.get(&(*id, record.fired_ns)).cloned();
        }
        state.header.ruler = self.rulers.own_name().to_string();
        self.send_to_holders(tenant, report_in_parts(state).map(Delivery::State).collect());
    }

    /// Asks the tenant's holders for their copies of the state of `group`, and merges them. The flag says
    /// whether any holder's copy is known to be complete.
    fn recall<'a>(&'a self, group: &'a GroupKey, names: Vec<String>) -> BoxFuture<'a, (GroupState, bool)> {
        Box::pin(async move {
            let mut state = GroupState::default();
            let mut is_whole = false;
            let holders = self.rulers.holders(&group.tenant);
            let request = Request::Recall(group.encode(), names);
            let ask = |holder| {
                tokio::time::timeout(EVALUATION_WAIT, self.rulers.ask(holder, &group.tenant, &request))
            };
            let questions: Vec<_> = holders.iter().map(|holder| ask(holder)).collect();
            for answer in join_all(questions).await.into_iter().flatten().flatten() {
                is_whole |= answer.is_whole;
                answer.groups.into_iter().for_each(|copy| drop(state.merge(copy)));
            }
            (state, is_whole)
        })
    }
}

fn built_in_message(alert: PostedAlert, url: &str, time_ns: Range<i64>) -> AlertMessage {
    AlertMessage {
        texts: AlertTexts::new(alert.labels, annotation_list(&alert.annotations)),
        // The clock may have been set back.
        starts_ns: time_ns.start.min(time_ns.end),
        ends_ns: time_ns.end,
        generator_url: url.to_owned(),
        provenance: alert.provenance,
        value: None,
        failure: None,
        causes: Vec::new(),
        reading: None,
    }
}

/// Splits the report of `state` into requests. They must be sent in order, because the last request resolves
/// every alert that is in none of them. That request has all rules of `state`, but only the alerts of the
/// last part.
fn report_in_parts(mut state: GroupState) -> impl Iterator<Item = Request> {
    let mut parts = state.parts(state.records(), REQUEST_BYTES);
    let mut last = parts.pop().unwrap_or_default();
    for (id, rule) in &mut state.rules {
        rule.alerts = last.rules.remove(id).unwrap_or_default().alerts;
    }
    parts.into_iter().map(Request::ReportPart).chain([Request::Report(state)])
}

async fn deliver(rulers: Arc<Rulers>, holder: Arc<str>, tenant: Tenant, deliveries: Arc<[Delivery]>) {
    let mut rest = &deliveries[..];
    let mut failures = 0;
    while let [delivery, later @ ..] = rest {
        let result = match delivery {
            Delivery::State(request) => rulers.ask(&holder, &tenant, request).await.map(drop),
            Delivery::Expiring(alert) => rulers.post(&holder, &tenant, alert.clone()).await,
        };
        match (result, delivery) {
            (Ok(()), _) => rest = later,
            // The holder would reject the alert again.
            (Err(error), Delivery::Expiring(_))
                if matches!(error.kind(), ErrorKind::Limit | ErrorKind::Invalid) =>
            {
                tracing::error!(%tenant, %error, "the Alertmanager rejects alerts, so nobody is notified of them");
                rest = later;
            }
            (Err(_), _) if failures + 1 < ATTEMPTS_MAX => {
                failures += 1;
                tokio::time::sleep(PAUSE).await;
            }
            (Err(error), _) => {
                return tracing::warn!(%tenant, %holder, %error, "cannot send alerts to one of their holders");
            }
        }
    }
}

/// Converts a rule's alert message to the form that the Alertmanager accepts.
pub fn to_posted_alert(message: AlertMessage) -> PostedAlert {
    PostedAlert {
        annotations: annotation_set(message.texts.annotations.iter()),
        labels: message.texts.labels,
        starts_ns: Some(message.starts_ns),
        ends_ns: Some(message.ends_ns),
        generator_url: message.generator_url,
        value: message.value,
        provenance: message.provenance,
        reading: message.reading,
        failure: message.failure,
    }
}
