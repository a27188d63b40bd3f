//! Follows the rules API, to know when rules were frozen or had no owner.

use super::report::Report;
use crate::chaos::client::ClusterClient;
use crate::chaos::health::NOTICED;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Time before and after a change of the members in which two nodes may both own the same work.
const HANDOVER: Duration = Duration::from_secs(2);

/// State of the rules of a tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    Ok,
    /// A rule has the health `err`, with this error.
    Frozen(String),
    /// A node has just ended or started, and the API shows no evaluation by the current owner yet.
    Ownerless,
    /// The API shows no evaluation, and no change of the members explains that.
    Unknown(String),
}

impl Health {
    /// Whether notifications may wait meanwhile.
    fn is_excused(&self) -> bool {
        matches!(self, Self::Frozen(_) | Self::Ownerless)
    }
}

#[derive(Default)]
pub struct RuleWatch {
    /// All observations of each tenant, the oldest first.
    observations: Mutex<HashMap<&'static str, Vec<(Instant, Health)>>>,
    /// Beginning and end of each start and stop of nodes.
    changes: Mutex<Vec<(Instant, Option<Instant>)>>,
}

/// A start or stop of nodes, which lasts until this is dropped.
pub struct MemberChange(Arc<RuleWatch>);

impl MemberChange {
    pub fn begin(watch: Arc<RuleWatch>) -> Self {
        watch.changes.lock().unwrap().push((Instant::now(), None));
        Self(watch)
    }
}

impl Drop for MemberChange {
    fn drop(&mut self) {
        self.0.changes.lock().unwrap().last_mut().unwrap().1 = Some(Instant::now());
    }
}

impl RuleWatch {
    /// Observes the rules of `tenant` for ever.
    pub async fn follow(&self, server: &ClusterClient, tenant: &'static str, report: &Report) {
        let server = server.of_tenant(tenant.to_owned());
        let mut frozen_since = None;
        loop {
            let health = tokio::time::timeout(REQUEST_TIMEOUT, read_health(&server)).await;
            let health = match health.unwrap_or_else(|_| Health::Unknown("no answer".to_owned())) {
                Health::Unknown(_) if self.is_near_change(Instant::now(), NOTICED) => Health::Ownerless,
                health => health,
            };
            match health {
                Health::Frozen(_) => {
                    let frozen = frozen_since.get_or_insert_with(Instant::now).elapsed() + PAUSE;
                    report.record(|results| results.frozen = results.frozen.max(frozen));
                }
                Health::Ok => frozen_since = None,
                Health::Ownerless | Health::Unknown(_) => (),
            }
            self.observations.lock().unwrap().entry(tenant).or_default().push((Instant::now(), health));
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Observations of `tenant` after `since`.
    pub fn since(&self, tenant: &str, since: Instant) -> Vec<Health> {
        let observations = self.observations.lock().unwrap();
        let later = observations.get(tenant).into_iter().flatten().filter(|(at, _)| *at > since);
        later.map(|(_, health)| health.clone()).collect()
    }

    /// Time from `from` to `to` in which the rules of `tenant` were neither frozen nor without an owner.
    pub async fn working_time(&self, tenant: &str, from: Instant, to: Instant) -> Duration {
        while self.since(tenant, to).is_empty() {
            tokio::time::sleep(PAUSE / 10).await;
        }
        let observations = self.observations.lock().unwrap();
        // The state has changed somewhere between two observations, so the whole time between them is excused.
        let excused =
            observations[tenant].windows(2).filter(|pair| pair.iter().any(|(_, health)| health.is_excused()));
        let excused = excused.map(|pair| pair[1].0.min(to).saturating_duration_since(pair[0].0.max(from)));
        to.saturating_duration_since(from).saturating_sub(excused.sum())
    }

    /// The last moment up to `to` at which the members changed, or the rules of `tenant` were frozen or without an owner.
    pub fn last_disturbance(&self, tenant: &str, to: Instant) -> Option<Instant> {
        let observations = self.observations.lock().unwrap();
        let changes = self.changes.lock().unwrap();
        let observed = observations[tenant].iter().rfind(|(at, health)| *at <= to && health.is_excused());
        let changed = changes.iter().rfind(|(began, _)| *began <= to);
        observed.map(|(at, _)| *at).max(changed.map(|(_, ended)| ended.unwrap_or(to)))
    }

    /// Whether the members were changing at some time from `from` to `to`.
    pub fn has_change(&self, from: Instant, to: Instant) -> bool {
        let changes = self.changes.lock().unwrap();
        changes.iter().any(|(began, ended)| *began <= to && ended.is_none_or(|ended| ended >= from))
    }

    /// Whether the node that sent a notification at `at` may have ended, or handed its work over, before it could log the notification.
    pub fn is_near_handover(&self, at: Instant) -> bool {
        self.is_near_change(at, HANDOVER)
    }

    /// Whether `at` lies between [`HANDOVER`] before a change of the members and `after` behind it.
    fn is_near_change(&self, at: Instant, after: Duration) -> bool {
        let changes = self.changes.lock().unwrap();
        changes
            .iter()
            .any(|(began, ended)| at + HANDOVER >= *began && ended.is_none_or(|ended| at <= ended + after))
    }
}

async fn read_health(server: &ClusterClient) -> Health {
    let answer =
        match server.try_get("/prometheus/api/v1/rules", &[("exclude_alerts", "true".to_owned())]).await {
            Ok(answer) => answer,
            Err(error) => return Health::Unknown(error),
        };
    let groups = answer["data"]["groups"].as_array().into_iter().flatten();
    let groups = groups.filter(|group| group["name"] == "chaos");
    let rules: Vec<&Value> = groups.filter_map(|group| group["rules"].as_array()).flatten().collect();
    match rules.iter().find(|rule| rule["health"] == "err") {
        Some(rule) => Health::Frozen(rule["lastError"].to_string()),
        None if !rules.is_empty() && rules.iter().all(|rule| rule["health"] == "ok") => Health::Ok,
        None => Health::Unknown(format!("{:.300}", answer.to_string())),
    }
}
