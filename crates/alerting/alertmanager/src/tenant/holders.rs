//! Up to three *holders* have the alerts of a tenant. Each sends a notification in its turn, unless another one has sent it.
//!
//! A holder sends its claims and each successful notification to its peers, and also queries them before it
//! notifies. It is therefore enough if requests work in one direction.

use super::delivery::{ClaimList, RENEWAL_INTERVAL, Takeover};
use super::rule_alerts::displaces;
use super::{Alertmanager, AlertmanagerState};
use crate::alert::Alert;
use crate::notification_log::SharedEntry;
use alert_state::{GroupState, Header};
use base::unit::SECOND_NS;
use base::{Error, Result};
use futures_util::future::join_all;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// Time for which a notification waits for the knowledge of peers. A later answer still counts for later notifications.
const ANSWER_WAIT: Duration = Duration::from_secs(2);

/// Overlap of the time ranges of consecutive requests to a peer, because the peer records only approximate times of its changes.
const OVERLAP_NS: i64 = 10 * SECOND_NS;

/// After a response with at least `LARGE_ANSWER_ITEMS` items, queries to that peer are skipped for
/// `PAUSE_PER_ITEM` per item, up to `ASK_PAUSE_MAX`. In an alert storm each response has thousands of items,
/// and the peer reports its notifications anyway.
const LARGE_ANSWER_ITEMS: usize = 500;
const PAUSE_PER_ITEM: Duration = Duration::from_millis(2);
const ASK_PAUSE_MAX: Duration = Duration::from_secs(10);

/// Maximum number of items that are queued for one peer. Further items are dropped, and the peer gets them
/// with its next query.
const OUTBOX_ITEMS_MAX: usize = 10_000;

/// The processes that hold alerts and evaluate rules. The defaults describe a process that is alone.
pub trait Cluster: Send + Sync {
    /// Number of holders that send before this process; `None` if it is no holder of `tenant`.
    fn turn(&self, _tenant: &Tenant) -> Option<u32> {
        Some(0)
    }

    /// Names of the other holders.
    fn peers(&self, _tenant: &Tenant) -> Vec<Arc<str>> {
        Vec::new()
    }

    /// Passes `request` to [`Alertmanager::answer`] of a peer.
    fn ask<'a>(&'a self, peer: &'a str, _: &'a Tenant, _: &'a Request) -> BoxFuture<'a, Result<Knowledge>> {
        Box::pin(ready(Err(Error::bug(format!("{peer} is no peer")))))
    }

    /// Finds out why a rule group has not been evaluated for `silent_ns`.
    fn fate<'a>(&'a self, _group: &'a Header, _silent_ns: i64) -> BoxFuture<'a, GroupFate> {
        Box::pin(ready(GroupFate::Unknown))
    }
}

/// The cluster of a process without peers and rules.
pub struct Alone;

impl Cluster for Alone {}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupFate {
    Removed,
    NotEvaluated,
    /// Nodes that this one cannot reach may evaluate the group.
    Unknown,
}

/// A request that a ruler or a peer sends to a holder.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// A ruler reports an evaluation, with all rules of the group.
    Report(GroupState),
    /// A ruler sends some alerts ahead of a report that would be too large.
    ReportPart(GroupState),
    /// A ruler wants the state of the group with this key, and the firing alerts with these names.
    Recall(String, Vec<String>),
    /// A peer pushes its updates.
    Tell(Knowledge),
    /// A peer requests what the holder has learned since this time, measured on the holder's clock.
    Ask { since_ns: i64 },
}

/// State that holders exchange: rule groups, posted alerts, notification log entries and claims.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Knowledge {
    pub groups: Vec<GroupState>,
    /// Whether the holder has read all that was stored before its start.
    pub is_whole: bool,
    pub(super) posted: Vec<Arc<Alert>>,
    pub(super) entries: Vec<SharedEntry>,
    pub(super) claims: Option<ClaimList>,
    pub(super) takeovers: Vec<Takeover>,
    pub(super) now_ns: i64,
}

/// The newest request to each peer, by the peer's name. Only one request to a peer is in flight at a time.
#[derive(Default)]
pub(super) struct Cursors(Mutex<HashMap<Arc<str>, Arc<tokio::sync::Mutex<Cursor>>>>);

#[derive(Default)]
struct Cursor {
    /// Start of the last request, plus any pause after it. Callers that wanted a request before this time
    /// skip theirs.
    asked_at: Option<Instant>,
    since_ns: i64,
}

/// Updates that are queued for each peer while a request to it is in flight. A key without a value means that
/// a request is in flight and nothing is queued.
pub(super) type Outboxes = Arc<Mutex<HashMap<Arc<str>, Option<Knowledge>>>>;

impl Knowledge {
    fn item_count(&self) -> usize {
        let records: usize =
            self.groups.iter().flat_map(|group| group.rules.values()).map(|rule| rule.alerts.len()).sum();
        records + self.posted.len() + self.entries.len()
    }

    /// Adds the newer knowledge `more`, as far as an outbox has room.
    fn add(&mut self, more: Self) {
        if self.groups.len() + self.entries.len() + self.takeovers.len() < OUTBOX_ITEMS_MAX {
            self.groups.extend(more.groups);
            self.entries.extend(more.entries);
            self.takeovers.extend(more.takeovers);
        }
        self.claims = more.claims.or(self.claims.take());
    }
}

impl Alertmanager {
    /// Answers a ruler or a peer.
    pub fn answer(&self, request: Request) -> BoxFuture<'_, Knowledge> {
        Box::pin(async move {
            if matches!(request, Request::Recall(..)) {
                self.ready().await;
            }
            let shared = self.shared.clone();
            base::task::run_blocking(move || shared.answer(request)).await
        })
    }
}

impl AlertmanagerState {
    pub(super) fn turn(&self) -> Option<u32> {
        self.environment.cluster.turn(&self.tenant)
    }

    pub(super) fn is_holder(&self) -> bool {
        self.turn().is_some()
    }

    /// Handles a request of a ruler or a peer. Blocks.
    fn answer(self: &Arc<Self>, request: Request) -> Knowledge {
        let now_ns = self.environment.clock.now_ns();
        let mut answer =
            Knowledge { now_ns, is_whole: self.state.lock().has_whole_log, ..Knowledge::default() };
        match request {
            Request::Report(report) => self.take_report(report, true),
            Request::ReportPart(part) => self.take_report(part, false),
            Request::Recall(key, names) => {
                answer.groups.push(self.state.lock().rule_groups.recall(&key, &names))
            }
            Request::Tell(knowledge) => self.learn(knowledge),
            Request::Ask { since_ns } => {
                // The claims are read first, so that every notification whose claim has ended is among the
                // entries.
                answer.claims = self.turn().map(|turn| self.claims.list(turn));
                // The clock may have been set back since the last request.
                let state = self.state.lock();
                let since_ns = if since_ns > now_ns { 0 } else { since_ns };
                let is_wanted =
                    |alert: &&Arc<Alert>| alert.provenance.is_none() && alert.updated_ns >= since_ns;
                answer.posted = state.alerts.after(None).filter(is_wanted).cloned().collect();
                answer.groups = state.rule_groups.learned_since(since_ns).cloned().collect();
                answer.entries = state.log.learned_since(since_ns);
            }
        }
        answer
    }

    /// Adds the knowledge of a peer or of the stored log. Blocks.
    pub(super) fn learn(&self, Knowledge { groups, posted, entries, claims, takeovers, .. }: Knowledge) {
        self.claims.learn_takeovers(takeovers);
        let now_ns = self.environment.clock.now_ns();
        let limits = self.environment.quotas.limits(&self.tenant);
        let mut state = self.state.lock();
        groups.into_iter().for_each(|group| drop(state.merge_group(group, &limits, now_ns)));
        let is_news = |alert: &&Arc<Alert>| {
            state
                .alerts
                .get(&alert.labels)
                .is_none_or(|own| own.updated_ns < alert.updated_ns || displaces(alert, own, now_ns))
        };
        let news = posted.iter().filter(is_news).map(|alert| (Alert::clone(alert), false)).collect();
        state.admit_all(news, &limits, now_ns);
        let setup = state.setup().clone();
        for fingerprint in state.log.learn(entries) {
            // The resolved alert may have been dropped from its groups here, because no receiver seemed to
            // know it.
            let ended =
                state.alerts.with_fingerprint(fingerprint).find(|alert| alert.is_resolved(now_ns)).cloned();
            if let Some(Err(error)) =
                ended.map(|alert| state.dispatcher.insert(&setup.config.route, &alert, now_ns))
            {
                tracing::warn!(tenant = %self.tenant, %error, "the end of an alert is left to other nodes");
            }
        }
        if let Some(claims) = claims {
            self.claims.learn(claims);
        }
        self.has_changed.notify_one();
    }

    /// Tells the peers of the claims of this holder while it has any. Never returns.
    pub(super) async fn renew_claims(&self) {
        let mut had_claims = false;
        loop {
            tokio::time::sleep(RENEWAL_INTERVAL).await;
            let claims = self.turn().map(|turn| self.claims.list(turn));
            let has_claims = claims.as_ref().is_some_and(|claims| !claims.is_empty());
            if std::mem::replace(&mut had_claims, has_claims) || has_claims {
                self.tell_peers(Knowledge { claims, ..Knowledge::default() });
            }
        }
    }

    /// Sends `knowledge` to the peers in the background. A peer that misses it gets it with its next query.
    pub(super) fn tell_peers(&self, knowledge: Knowledge) {
        for peer in self.environment.cluster.peers(&self.tenant) {
            // Posted alerts bypass the shared queue, because they already come in batches that may each fill
            // a request.
            let outboxes =
                if knowledge.posted.is_empty() { self.outboxes.clone() } else { Outboxes::default() };
            match outboxes.lock().entry(peer.clone()) {
                Entry::Occupied(waiting) => {
                    waiting.into_mut().get_or_insert_default().add(knowledge.clone());
                    continue;
                }
                Entry::Vacant(idle) => {
                    idle.insert(None);
                }
            }
            let cluster = self.environment.cluster.clone();
            let tenant = self.tenant.clone();
            let mut next = Some(knowledge.clone());
            base::task::spawn_job("alert_peers", async move {
                while let Some(knowledge) = next {
                    let _ = cluster.ask(&peer, &tenant, &Request::Tell(knowledge)).await;
                    // Send what was queued meanwhile, and keep the peer marked as busy while doing so.
                    let mut outboxes = outboxes.lock();
                    next = outboxes.remove(&peer).flatten();
                    outboxes.extend(next.is_some().then(|| (peer.clone(), None)));
                }
            });
        }
    }

    /// Queries all peers and merges their state. Waits only briefly for their responses.
    pub(super) async fn ask_peers(self: &Arc<Self>) {
        let peers = self.environment.cluster.peers(&self.tenant);
        self.cursors.0.lock().retain(|peer, _| peers.contains(peer));
        let questions =
            peers.into_iter().map(|peer| base::task::spawn_job("alert_peers", self.clone().ask_peer(peer)));
        let _ = timeout(ANSWER_WAIT, join_all(questions)).await;
    }

    async fn ask_peer(self: Arc<Self>, peer: Arc<str>) {
        let wanted_at = Instant::now();
        let cursor = self.cursors.0.lock().entry(peer.clone()).or_default().clone();
        let mut cursor = cursor.lock().await;
        if cursor.asked_at > Some(wanted_at) {
            return;
        }
        cursor.asked_at = Some(Instant::now());
        let request = Request::Ask { since_ns: cursor.since_ns };
        // If the peer does not respond, this holder notifies based on its own state.
        let Ok(knowledge) = self.environment.cluster.ask(&peer, &self.tenant, &request).await else { return };
        cursor.since_ns = knowledge.now_ns.saturating_sub(OVERLAP_NS);
        let items = knowledge.item_count();
        base::task::run_blocking(move || self.learn(knowledge)).await;
        if items >= LARGE_ANSWER_ITEMS {
            let pause = PAUSE_PER_ITEM.saturating_mul(u32::try_from(items).unwrap_or(u32::MAX));
            cursor.asked_at = Some(Instant::now() + pause.min(ASK_PAUSE_MAX));
        }
    }

    /// Makes the next request to each peer ask for all that it knows.
    pub(super) fn reset_cursors(&self) {
        self.cursors.0.lock().clear();
    }
}

#[cfg(test)]
pub(super) mod tests;
