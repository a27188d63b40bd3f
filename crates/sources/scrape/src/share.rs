//! Divides targets among the nodes of a cluster that have discovered them (`docs/internals/design/cluster.md#scraping`).
//!
//! Each node tells the others which targets it has, and all derive the same owner from these [`Claims`].
//! While the nodes disagree, two of them may scrape the same target. They do so at the same scheduled times,
//! so their samples count only once.

mod claims;
mod messages;

use crate::endpoint::Endpoint;
use crate::target_settings::TargetSettings;
use base::{Error, Result};
use bytes::Bytes;
use claims::{Claims, PeerClaims};
use futures_util::StreamExt as _;
use futures_util::future::{join_all, ready};
use futures_util::stream::FuturesUnordered;
use hashbrown::HashMap;
use model::BoxFuture;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::sync::{Arc, Once, Weak};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

pub use claims::TargetId;
pub use messages::{DescribedTarget, Exchange, Message, NodeList, decode, decode_untrusted, encode};

/// Label that distinguishes loopback targets on different nodes, whose series would otherwise be the same.
pub const NODE_LABEL: &str = "trefoil_node";

/// Pause between two rounds, in each of which a node exchanges claims with all others.
const ROUND_PAUSE: Duration = Duration::from_secs(2);
/// Time for one exchange.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(2);
/// If the last round is older than this, the node must have been paused, and its view of the target owners is stale.
const ROUND_AGE_MAX: Duration = Duration::from_secs(6);
/// Delay before a node that has handed a target over tries to reach it again.
const RETRY_PAUSE: Duration = Duration::from_secs(300);
/// Maximum number of nodes that try to reach a target for its owner.
const WITNESSES_MAX: usize = 3;

/// The other nodes of a cluster.
pub trait Peers: Send + Sync + 'static {
    /// Name of this node.
    fn own_name(&self) -> Arc<str>;

    /// Whether this node is fit to work for the cluster.
    fn is_fit(&self) -> bool;

    /// Whether the nodes reach each other on the loopback interface, which is then the same for all.
    fn share_loopback(&self) -> bool;

    /// Names of the other nodes that seem to run.
    fn names(&self) -> Vec<Arc<str>>;

    /// Passes `message` to [`crate::Scraper::answer`] of the node `name`.
    ///
    /// # Errors
    /// The node gives no answer in time.
    fn send(&self, name: &str, message: Bytes, timeout: Duration) -> BoxFuture<'_, Result<Bytes>>;
}

/// A target that this node has discovered.
struct OwnTarget {
    settings: Arc<TargetSettings>,
    /// When this node handed the target over to others, because it could not reach the target or store its samples.
    handed_on_at: Option<Instant>,
}

/// This node's state for sharding targets across the cluster.
pub struct Share {
    pub peers: Arc<dyn Peers>,
    own: Mutex<HashMap<TargetId, OwnTarget>>,
    others: Mutex<PeerClaims>,
    /// End of the last round.
    round_ended_at: watch::Sender<Option<Instant>>,
    /// Starts the exchange rounds when the first target is claimed. A node without targets only answers.
    rounds: Once,
}

/// This node's claim on a target, released on drop.
pub struct Claim {
    share: Arc<Share>,
    settings: Arc<TargetSettings>,
}

impl Claim {
    pub fn is_for(&self, settings: &Arc<TargetSettings>) -> bool {
        Arc::ptr_eq(&self.settings, settings)
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut own = self.share.own.lock();
        let id = TargetId::of(&self.settings.endpoint);
        // Newer settings, or a new target with the same id, have a claim of their own.
        if own.get(&id).is_some_and(|target| self.is_for(&target.settings)) {
            own.remove(&id);
        }
    }
}

impl Share {
    pub fn new(peers: Arc<dyn Peers>) -> Arc<Self> {
        let (own, others) = Default::default();
        Arc::new(Self { peers, own, others, round_ended_at: watch::Sender::new(None), rounds: Once::new() })
    }

    /// Offers to scrape a target with these settings. Needs a tokio runtime.
    pub fn claim(self: &Arc<Self>, settings: Arc<TargetSettings>) -> Claim {
        let mut own = self.own.lock();
        let id = TargetId::of(&settings.endpoint);
        let handed_on_at = own.get(&id).and_then(|target| target.handed_on_at);
        own.insert(id, OwnTarget { settings: settings.clone(), handed_on_at });
        self.rounds.call_once(|| {
            let share = Arc::downgrade(self);
            base::task::spawn_restarting("scrape_claims", move || run_rounds(share.clone()));
        });
        Claim { share: self.clone(), settings }
    }

    /// Whether this node scrapes `endpoint`, by what it knows now.
    pub fn owns(&self, endpoint: &Endpoint) -> bool {
        let id = TargetId::of(endpoint);
        let is_handed_on = self.own.lock().get(&id).is_some_and(|target| target.handed_on_at.is_some());
        self.others.lock().ranks_first(id, &self.peers.own_name(), self.peers.is_fit(), is_handed_on)
    }

    /// The other nodes that may own targets. A node that has just died is included until the others take over its targets.
    pub fn possible_owners(&self) -> BTreeSet<Arc<str>> {
        self.peers.names().into_iter().chain(self.others.lock().nodes_with_targets()).collect()
    }

    /// Waits until this node knows the claims of the others, which takes a round after its start and after a pause.
    pub async fn wait_for_claims(&self) {
        let is_recent = |at: &Option<Instant>| at.is_some_and(|at| at.elapsed() < ROUND_AGE_MAX);
        let _ = self.round_ended_at.subscribe().wait_for(is_recent).await;
    }

    /// Records whether this node can reach `id` and store its samples. If it cannot, it ranks below all nodes that can.
    pub fn set_capable(&self, id: TargetId, is_capable: bool) {
        if let Some(target) = self.own.lock().get_mut(&id) {
            target.handed_on_at = (!is_capable).then(Instant::now);
        }
    }

    /// Whether this node should try again to reach a target that it has handed on.
    pub fn is_retry_due(&self, id: TargetId) -> bool {
        self.own
            .lock()
            .get(&id)
            .and_then(|target| target.handed_on_at)
            .is_some_and(|at| at.elapsed() >= RETRY_PAUSE)
    }

    /// The settings of `id`, if this node has that target.
    pub fn settings(&self, id: TargetId) -> Option<Arc<TargetSettings>> {
        Some(self.own.lock().get(&id)?.settings.clone())
    }

    /// Asks the next-ranked nodes that have `endpoint` to scrape it. Returns whether any of them reached it, and so stores its samples.
    pub async fn is_reached_by_others(&self, endpoint: &Endpoint) -> bool {
        let id = TargetId::of(endpoint);
        let timeout = endpoint.timeout.duration() + EXCHANGE_TIMEOUT;
        let witnesses = self.others.lock().fit_holders(id);
        let message = Message::Reach(id);
        let asks = witnesses.iter().take(WITNESSES_MAX).map(|name| self.ask::<bool>(name, &message, timeout));
        asks.collect::<FuturesUnordered<_>>().any(|answer| ready(answer.unwrap_or(false))).await
    }

    /// Whether another node still has a target two scrape intervals after this node lost it. That node has scraped it by then, and will
    /// write the staleness markers. Nodes lose a target at slightly different times, so the current claims alone cannot answer this.
    pub async fn is_taken_over(&self, endpoint: &Endpoint) -> bool {
        let id = TargetId::of(endpoint);
        let since = Instant::now();
        while self.others.lock().is_held(id) || self.own.lock().contains_key(&id) {
            if since.elapsed() > 2 * endpoint.interval.duration() + ROUND_AGE_MAX {
                return true;
            }
            sleep(ROUND_PAUSE).await;
            self.wait_for_claims().await;
        }
        false
    }

    /// Tells the others at once that this node has given up its targets.
    pub async fn leave(&self) {
        if self.rounds.is_completed() {
            self.exchange_with_all().await;
        }
    }

    /// Records the claims of another node, and replies with this node's claims.
    pub fn answer_exchange(&self, exchange: Exchange) -> Exchange {
        let name = exchange.node.clone();
        let claims = self.claims();
        let mut others = self.others.lock();
        others.note(exchange);
        others.exchange_for(&name, self.peers.own_name(), &claims)
    }

    /// Sends `message` to the node `name`.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn ask<T: DeserializeOwned>(
        &self,
        name: &str,
        message: &Message,
        timeout: Duration,
    ) -> Result<T> {
        let answer = tokio::time::timeout(timeout, self.peers.send(name, encode(message)?, timeout)).await;
        decode(&answer.map_err(|_| Error::unavailable("it does not answer in time"))??)
    }

    fn claims(&self) -> Claims {
        let own = self.own.lock();
        Claims::new(self.peers.is_fit(), own.iter().map(|(id, target)| (*id, target.handed_on_at.is_some())))
    }

    async fn exchange_with_all(&self) {
        let claims = &self.claims();
        let exchange_with = async |name: Arc<str>| {
            let own = self.others.lock().exchange_for(&name, self.peers.own_name(), claims);
            let answer = self.ask(&name, &Message::Exchange(own), EXCHANGE_TIMEOUT).await;
            answer.map(|theirs| self.others.lock().note(theirs)).unwrap_or_else(|error: Error| {
                tracing::debug!(node = %name, %error, "cannot exchange the claims on targets with a node");
            });
        };
        join_all(self.peers.names().into_iter().map(exchange_with)).await;
    }
}

async fn run_rounds(share: Weak<Share>) {
    while let Some(share) = share.upgrade() {
        let started_at = Instant::now();
        share.exchange_with_all().await;
        // If a pause interrupted the round, its requests timed out through no fault of the peers, so ignore that round.
        if started_at.elapsed() < ROUND_AGE_MAX {
            share.others.lock().forget_silent_nodes();
            share.round_ended_at.send_replace(Some(Instant::now()));
            drop(share);
            sleep(ROUND_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests;
