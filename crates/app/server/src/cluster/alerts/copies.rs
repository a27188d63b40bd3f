//! Copies of firing alerts on several rulers. They keep the alerts firing in external Alertmanagers when the process with both a rule
//! group and the tenant's Alertmanager is lost while no state can be read. The built-in Alertmanager never gets them.

use super::{MESSAGE_BYTES, TIMEOUT, alert_bytes, is_of_rules, message_length};
use alertmanager::tenant::PostedAlert;
use api::alerts::work_name;
use base::unit::MINUTE_NS;
use base::{Clock, Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::{Member, Role};
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use model::{Labels, Tenant};
use parking_lot::Mutex;
use rules::evaluator::AlertSource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that takes a [`CopiesMessage`], and returns the alerts that it has prolonged.
const COPIES: &str = "alert-copies";

/// Number of rulers with the copies of a tenant.
const HOLDERS: usize = 3;

/// Size of the copies of all tenants in one process. Each tenant may have [`MESSAGE_BYTES`].
const BYTES_MAX: usize = 8 << 20;

/// Time between two removals of expired copies.
const SWEEP_INTERVAL_NS: i64 = MINUTE_NS;

/// News about the alerts of one tenant.
#[derive(Serialize, Deserialize)]
struct CopiesMessage {
    tenant: Tenant,
    /// Firing and resolved alerts that a ruler has sent.
    alerts: Vec<PostedAlert>,
    /// Rules whose alerts go on firing.
    rules: Vec<AlertSource>,
}

/// Sends alerts to the rulers that rank first for the Alertmanager of their tenant, and gets them back. Clones share their state.
#[derive(Clone)]
pub struct AlertCopies {
    members: Members,
    client: Arc<Client>,
    store: Arc<Mutex<CopyStore>>,
    clock: Clock,
}

impl AlertCopies {
    pub(super) fn new(members: Members, client: Arc<Client>, clock: Clock) -> Self {
        Self { members, client, store: Arc::default(), clock }
    }

    /// Lets other nodes keep copies in this process.
    pub(super) fn serve(&self, services: &Services) {
        services
            .add(COPIES, Arc::new(CopiesService { store: self.store.clone(), clock: self.clock.clone() }));
    }

    /// Drops the copies of `tenant` in this process.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        let mut store = self.store.lock();
        let bytes = store.by_tenant.remove(tenant).as_ref().map_or(0, entries_bytes);
        store.bytes = store.bytes.saturating_sub(bytes);
    }

    /// Keeps copies of the firing `alerts`, and removes those of the resolved ones. Rules repeat both, so there is only one attempt.
    pub async fn update(self, tenant: Tenant, mut alerts: Vec<PostedAlert>) {
        // Resolved alerts come first, because an outdated copy is worse than a missing one.
        alerts.sort_by_key(|alert| alert.ends_ns);
        let length = message_length(&alerts);
        alerts.truncate(length);
        self.exchange(CopiesMessage { tenant, alerts, rules: Vec::new() }).await;
    }

    /// Prolongs the copies of the alerts of `rules` that are about to expire, and returns them.
    pub async fn prolong(self, tenant: Tenant, rules: Vec<AlertSource>) -> Vec<PostedAlert> {
        let mut alerts = self.exchange(CopiesMessage { tenant, alerts: Vec::new(), rules }).await;
        alerts.sort_by(|first, second| first.labels.cmp(&second.labels));
        alerts.dedup_by(|first, second| first.labels == second.labels);
        alerts
    }

    /// Gives `message` to all holders, and returns the answers of those that can be reached.
    async fn exchange(&self, message: CopiesMessage) -> Vec<PostedAlert> {
        let mut holders = self.members.ranked(Role::Ruler, &work_name(&message.tenant));
        holders.retain(|member| member.keeps_alerts());
        holders.truncate(HOLDERS);
        let mut asked = Vec::new();
        for holder in &holders {
            asked.push(self.ask(holder, &message));
        }
        let mut alerts = Vec::new();
        for answer in join_all(asked).await {
            match answer {
                Ok(more) => alerts.extend(more),
                Err(error) => {
                    tracing::debug!(tenant = %message.tenant, %error, "cannot reach a ruler with copies of alerts");
                }
            }
        }
        alerts
    }

    async fn ask(&self, holder: &Member, message: &CopiesMessage) -> Result<Vec<PostedAlert>> {
        if self.members.view().is_own(&holder.name) {
            return Ok(apply(&self.store, message, &self.clock));
        }
        let body =
            serde_json::to_vec(message).map_err(|e| Error::bug("alerts have no JSON").with_source(e))?;
        let request = Request { operation: COPIES, body: body.into(), timeout: TIMEOUT };
        let answer = self.client.send(&holder.address, request).await?;
        serde_json::from_slice(&answer)
            .map_err(|e| Error::invalid("cannot read the alerts of another node").with_source(e))
    }
}

fn apply(store: &Mutex<CopyStore>, message: &CopiesMessage, clock: &Clock) -> Vec<PostedAlert> {
    let (mut store, now_ns) = (store.lock(), clock.now_ns());
    store.sweep(now_ns);
    store.update(&message.tenant, &message.alerts, now_ns);
    store.prolong(&message.tenant, &message.rules, now_ns)
}

/// Copies that this process holds.
#[derive(Default)]
struct CopyStore {
    /// Its kind is [`tenant_state::StateKind::Alerts`].
    by_tenant: BTreeMap<Tenant, BTreeMap<Labels, Entry>>,
    /// Size of all entries.
    bytes: usize,
    /// Number of alerts that found no room since the last sweep.
    rejected: usize,
    swept_ns: i64,
}

struct Entry {
    alert: PostedAlert,
    /// Time of the newest message about the alert.
    updated_ns: i64,
}

fn is_firing(alert: &PostedAlert, now_ns: i64) -> bool {
    alert.ends_ns.is_some_and(|ends_ns| ends_ns > now_ns)
}

fn entries_bytes(entries: &BTreeMap<Labels, Entry>) -> usize {
    entries.values().map(|entry| alert_bytes(&entry.alert)).sum()
}

impl CopyStore {
    fn update(&mut self, tenant: &Tenant, alerts: &[PostedAlert], now_ns: i64) {
        let entries = self.by_tenant.entry(tenant.clone()).or_default();
        let mut own_bytes = entries_bytes(entries);
        let other_bytes = self.bytes.saturating_sub(own_bytes);
        let room = BYTES_MAX.saturating_sub(other_bytes).min(MESSAGE_BYTES);
        for alert in alerts {
            own_bytes -= entries.remove(&alert.labels).map_or(0, |older| alert_bytes(&older.alert));
            if !is_firing(alert, now_ns) {
                continue;
            }
            if own_bytes + alert_bytes(alert) > room {
                self.rejected += 1;
                continue;
            }
            own_bytes += alert_bytes(alert);
            entries.insert(alert.labels.clone(), Entry { alert: alert.clone(), updated_ns: now_ns });
        }
        self.bytes = other_bytes + own_bytes;
    }

    /// Prolongs and returns the firing alerts of `rules`. An alert is left to its sender until half of its time is over.
    fn prolong(&mut self, tenant: &Tenant, rules: &[AlertSource], now_ns: i64) -> Vec<PostedAlert> {
        let mut alerts = Vec::new();
        let Some(entries) = self.by_tenant.get_mut(tenant) else { return alerts };
        for Entry { alert, updated_ns } in entries.values_mut() {
            let valid_ns = alert.ends_ns.unwrap_or_default().saturating_sub(*updated_ns);
            let is_due = is_firing(alert, now_ns) && now_ns - *updated_ns > valid_ns / 2;
            if is_due && is_of_rules(&alert.labels, &alert.generator_url, rules) {
                alert.ends_ns = Some(now_ns.saturating_add(valid_ns));
                *updated_ns = now_ns;
                alerts.push(alert.clone());
            }
        }
        alerts
    }

    /// Removes the expired copies now and then.
    fn sweep(&mut self, now_ns: i64) {
        if (now_ns - self.swept_ns).abs() < SWEEP_INTERVAL_NS {
            return;
        }
        self.by_tenant.retain(|_, entries| {
            entries.retain(|_, entry| is_firing(&entry.alert, now_ns));
            !entries.is_empty()
        });
        self.bytes = self.by_tenant.values().map(entries_bytes).sum();
        self.swept_ns = now_ns;
        let alerts = std::mem::take(&mut self.rejected);
        if alerts > 0 {
            tracing::warn!(
                alerts,
                "too many alerts fire to keep copies of all; if rulers and ingesters fail together, external Alertmanagers may resolve some"
            );
        }
    }
}

/// Answers the operation [`COPIES`].
struct CopiesService {
    store: Arc<Mutex<CopyStore>>,
    clock: Clock,
}

impl Service for CopiesService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        let (store, clock) = (self.store.clone(), self.clock.clone());
        Box::pin(task::run_blocking(move || -> Result<Bytes> {
            let message: CopiesMessage = serde_json::from_slice(&body)
                .map_err(|e| Error::invalid("cannot read the alerts of another node").with_source(e))?;
            let alerts = serde_json::to_vec(&apply(&store, &message, &clock));
            alerts.map(Bytes::from).map_err(|e| Error::bug("alerts have no JSON").with_source(e))
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alert(name: &str, ends_minute: i64) -> PostedAlert {
        PostedAlert {
            labels: Labels::from_pairs([("alertname", name)]),
            ends_ns: Some(ends_minute * MINUTE_NS),
            generator_url: "http://node-1/graph?up".to_owned(),
            ..PostedAlert::default()
        }
    }

    #[test]
    fn only_firing_alerts_of_the_given_rules_are_prolonged() {
        let (mut store, tenant) = (CopyStore::default(), Tenant::single());
        let source = |name: &str| AlertSource { name: name.to_owned(), url_suffix: "/graph?up".to_owned() };
        let rules = [source("Down"), source("Ended")];
        store.update(&tenant, &[alert("Down", 4), alert("Ended", 4), alert("Other", 4)], 0);
        store.update(&tenant, &[alert("Ended", 1)], MINUTE_NS);
        assert!(store.prolong(&tenant, &rules, MINUTE_NS).is_empty(), "its sender may still repeat it");
        assert_eq!(store.prolong(&tenant, &rules, 3 * MINUTE_NS), [alert("Down", 7)]);
        assert_eq!(store.prolong(&tenant, &rules, 6 * MINUTE_NS), [alert("Down", 10)]);
        assert!(store.prolong(&tenant, &rules, 10 * MINUTE_NS).is_empty(), "an expired alert stays resolved");
        store.sweep(10 * MINUTE_NS);
        assert_eq!((store.bytes, store.by_tenant.len()), (0, 0));
    }

    #[test]
    fn the_copies_of_a_tenant_and_of_all_tenants_are_bounded() {
        let large = |name: &str| PostedAlert { generator_url: "x".repeat(900 << 10), ..alert(name, 4) };
        let (mut store, alerts) = (CopyStore::default(), [large("A"), large("B"), large("C")]);
        for name in ["a", "b", "c", "d", "e", "f", "a"] {
            store.update(&Tenant::new(name).unwrap(), &alerts, 0);
        }
        let counts: Vec<usize> = store.by_tenant.values().map(BTreeMap::len).collect();
        assert_eq!(counts, [2, 2, 2, 2, 1, 0]);
        assert_eq!(store.bytes, 9 * alert_bytes(&alerts[0]));
    }
}
