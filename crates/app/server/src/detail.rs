//! Requests detail (debug logs and unsampled spans) from agents when an alert starts firing.

use base::unit::MS_NS;
use base::{Clock, ErrorKind};
use fleet::detail::{ALERT_ANNOTATION, DetailRequests, RANGE_MS, for_alert};
use model::Tenant;
use rules::alert::AlertMessage;
use rules::evaluator::{AlertSink, GroupState};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::Semaphore;
use wire::agents::DetailOrigin;

/// Maximum number of evaluations whose detail requests are waiting for the bucket. Alerts beyond this limit
/// request their detail when they are next sent.
const WAITING_MAX: usize = 256;

/// Passes alerts on to `next`, and requests detail from agents for newly firing alerts.
pub struct DetailOfAlerts<S> {
    requests: Arc<DetailRequests>,
    waiting: Arc<Semaphore>,
    clock: Clock,
    next: S,
}

impl<S> DetailOfAlerts<S> {
    pub fn new(requests: Arc<DetailRequests>, clock: Clock, next: S) -> Self {
        Self { requests, waiting: Arc::new(Semaphore::new(WAITING_MAX)), clock, next }
    }
}

impl<S: AlertSink> AlertSink for DetailOfAlerts<S> {
    fn recall<'a>(
        &'a self,
        group: &'a rules::GroupKey,
        names: Vec<String>,
    ) -> model::BoxFuture<'a, (GroupState, bool)> {
        self.next.recall(group, names)
    }

    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>, state: Option<GroupState>) {
        let now_ns = self.clock.now_ns();
        // Messages are repeated while an alert fires. For a repeated message, the request of the first
        // message already exists, so no second request is added.
        let is_new = |alert: &&AlertMessage| {
            !alert.is_outdated() && alert.ends_ns > now_ns && now_ns - alert.starts_ns < RANGE_MS * MS_NS
        };
        let wanted = messages.iter().filter(is_new).filter_map(|alert| {
            let annotation =
                alert.texts.annotations.iter().find(|(name, _)| name.as_str() == ALERT_ANNOTATION);
            let (selector, range) =
                for_alert(&alert.texts.labels, annotation.map(|(_, text)| text.as_str()), alert.starts_ns)?;
            Some(permitted_selectors(selector, alert).into_iter().map(move |selector| (selector, range)))
        });
        let wanted: BTreeSet<_> = wanted.flatten().collect();
        self.next.send(tenant, messages, state);
        let permit = self.waiting.clone().try_acquire_owned();
        let Some(permit) = permit.ok().filter(|_| !wanted.is_empty()) else { return };
        let requests = self.requests.clone();
        let tenant = tenant.clone();
        base::task::spawn_job("detail_of_alerts", async move {
            let _permit = permit;
            for (selector, range) in wanted {
                let Err(error) = requests.ask(&tenant, &selector, range, DetailOrigin::Alert).await else {
                    continue;
                };
                if error.kind() != ErrorKind::Missing {
                    tracing::warn!(%tenant, %selector, %error, "cannot request the detail of an alert from agents");
                }
                if error.kind() != ErrorKind::Invalid {
                    break;
                }
            }
        });
    }
}

/// Narrows `selector` to the access policy of the rule behind `alert`, so that a team cannot trigger an
/// upload of other teams' debug data.
fn permitted_selectors(selector: String, alert: &AlertMessage) -> Vec<String> {
    let permitted = alert.provenance.as_ref().map(|rule| rule.policy.matchers()).unwrap_or_default();
    if permitted.is_empty() {
        return vec![selector];
    }
    let wanted = query::promql::parse_selector(&selector).unwrap_or_default();
    let narrowed =
        permitted.iter().map(|own| Vec::from_iter(wanted.iter().chain(own).map(ToString::to_string)));
    narrowed.map(|matchers| format!("{{{}}}", matchers.join(", "))).collect()
}
