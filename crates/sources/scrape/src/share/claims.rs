//! Decides which node of a cluster scrapes a target that several nodes have discovered.
//!
//! Nodes exchange their lists of targets (`Claims`). Each node computes the same `Rank` for every node that
//! claims a target, and the node with the lowest rank owns it. A list is sent again only if the peer's digest
//! of it is out of date.

use super::Exchange;
use crate::endpoint::Endpoint;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::{Xxh3, xxh3_64, xxh3_64_with_seed};

/// Time without an exchange after which the targets of a node pass to others.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// Hash of the labels and the URL of a target. Nodes of different releases compare it, so it must never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TargetId(pub(super) u64);

impl TargetId {
    pub fn of(endpoint: &Endpoint) -> Self {
        Self(xxh3_64_with_seed(endpoint.url.as_bytes(), xxh3_64(endpoint.labels.bytes())))
    }
}

/// The targets that one node offers to scrape.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Claims {
    /// Hash of the other fields, by which nodes avoid sending them again.
    digest: u64,
    is_fit: bool,
    /// Targets in ascending order, each with whether the node has handed it on.
    targets: Vec<(TargetId, bool)>,
}

impl Claims {
    pub fn new(is_fit: bool, targets: impl Iterator<Item = (TargetId, bool)>) -> Self {
        let mut targets: Vec<_> = targets.collect();
        targets.sort_unstable();
        let mut hasher = Xxh3::with_seed(u64::from(is_fit));
        for (id, is_handed_on) in &targets {
            hasher.update(&id.0.to_le_bytes());
            hasher.update(&[u8::from(*is_handed_on)]);
        }
        Self { digest: hasher.digest(), is_fit, targets }
    }

    /// The rank of the node `name`, which has these claims, for `id`; `None` if it lacks that target.
    fn rank(&self, id: TargetId, name: &str) -> Option<Rank> {
        let at = self.targets.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        Some(Rank::new(id, name, self.is_fit, self.targets[at].1))
    }
}

/// A node's rank among the nodes that have a target. The lowest rank owns the target, so it has an owner even
/// if no node is fit.
///
/// Fields compare in order: fit nodes come first, then those that have not handed the target on, then the
/// highest hash.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_unfit: bool,
    is_handed_on: bool,
    /// Rendezvous hashing, as for all work that nodes divide: when a node joins or leaves, only its own
    /// targets move.
    weight: Reverse<u64>,
}

impl Rank {
    fn new(id: TargetId, name: &str, is_fit: bool, is_handed_on: bool) -> Self {
        Self { is_unfit: !is_fit, is_handed_on, weight: Reverse(xxh3_64_with_seed(name.as_bytes(), id.0)) }
    }
}

struct Peer {
    /// The peer's claims. `None` until the peer sends them, which it does once it learns that this node lacks
    /// them.
    claims: Option<Claims>,
    /// Digest of the peer's copy of this node's claims.
    known_digest: Option<u64>,
    heard_at: Instant,
}

/// The claims of the other nodes, by their names.
#[derive(Default)]
pub struct PeerClaims(BTreeMap<Arc<str>, Peer>);

impl PeerClaims {
    /// Records a request or a response from another node. If it carries no claims, the previous ones are
    /// kept.
    pub fn note(&mut self, Exchange { node, claims, known_digest }: Exchange) {
        let claims = claims.or_else(|| self.0.remove(&node)?.claims);
        self.0.insert(node, Peer { claims, known_digest, heard_at: Instant::now() });
    }

    /// Builds the message from this node (`own_name`) to the node `name`. It includes the claims `own` only
    /// if that node lacks them.
    pub fn exchange_for(&self, name: &str, own_name: Arc<str>, own: &Claims) -> Exchange {
        let peer = self.0.get(name);
        let is_known = peer.is_some_and(|peer| peer.known_digest == Some(own.digest));
        Exchange {
            node: own_name,
            claims: (!is_known).then(|| own.clone()),
            known_digest: peer.and_then(|peer| Some(peer.claims.as_ref()?.digest)),
        }
    }

    pub fn forget_silent_nodes(&mut self) {
        self.0.retain(|_, peer| peer.heard_at.elapsed() < SILENCE_MAX);
    }

    /// Whether the node `name` ranks before all others that have `id`.
    pub fn ranks_first(&self, id: TargetId, name: &str, is_fit: bool, is_handed_on: bool) -> bool {
        let own = Rank::new(id, name, is_fit, is_handed_on);
        self.ranks(id).all(|(rank, _)| own <= rank)
    }

    pub fn nodes_with_targets(&self) -> Vec<Arc<str>> {
        let has_targets = |peer: &Peer| peer.claims.as_ref().is_some_and(|claims| !claims.targets.is_empty());
        self.0.iter().filter(|(_, peer)| has_targets(peer)).map(|(name, _)| name.clone()).collect()
    }

    pub fn is_held(&self, id: TargetId) -> bool {
        self.ranks(id).next().is_some()
    }

    /// The fit nodes that have `id`, in the order of their ranks.
    pub fn fit_holders(&self, id: TargetId) -> Vec<Arc<str>> {
        let fit: BTreeMap<_, _> = self.ranks(id).filter(|(rank, _)| !rank.is_unfit).collect();
        fit.into_values().cloned().collect()
    }

    fn ranks(&self, id: TargetId) -> impl Iterator<Item = (Rank, &Arc<str>)> {
        self.0.iter().filter_map(move |(name, peer)| Some((peer.claims.as_ref()?.rank(id, name)?, name)))
    }
}
