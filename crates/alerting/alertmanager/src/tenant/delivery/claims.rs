//! A holder *claims* the notifications that it is about to send, and later holders wait while the claim
//! lasts, so that a slow receiver gets no duplicates. A claim ends when its integration makes no progress, or
//! when its holder no longer renews it.
//!
//! Group timers can differ between holders, so a later holder may be ready first. It announces that
//! *takeover* before it queries the claims. If two holders start together, at least one therefore learns of
//! the other.

use super::window::Window;
use crate::notification_log::{NotificationKey, TURN_NS};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// How long the claims of a peer stay valid, and how often a holder renews its own.
const VALIDITY: Duration = Duration::from_nanos(TURN_NS.unsigned_abs());
pub(in crate::tenant) const RENEWAL_INTERVAL: Duration = Duration::from_secs(4);

/// All claims of one holder, as its peers get them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::tenant) struct ClaimList {
    /// The holder's position in the order of sending; 0 sends first.
    turn: u32,
    /// Hashes of the keys of the notifications.
    keys: HashSet<u64>,
}

impl ClaimList {
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }
}

/// A notification that a later holder is about to send, because it knows of no claim.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(in crate::tenant) struct Takeover {
    turn: u32,
    key: u64,
    /// The timestamp that the notification will have in the log.
    time_ns: i64,
}

#[derive(Default)]
pub(in crate::tenant) struct Claims {
    /// The number of deliveries with each key, and the window of their integration.
    own: Mutex<HashMap<u64, (usize, Arc<Window>)>>,
    /// The newest claims of each peer, by the peer's turn, with their arrival time.
    of_peers: Mutex<BTreeMap<u32, (Instant, HashSet<u64>)>>,
    /// The newest takeover of each key, with the time of its arrival.
    takeovers: Mutex<HashMap<u64, (Instant, Takeover)>>,
}

/// A claim of this holder, which lasts until it is dropped.
pub(super) struct Claim<'a> {
    claims: &'a Claims,
    key: u64,
}

fn hash(key: &NotificationKey) -> u64 {
    let texts = [&key.receiver, &key.integration, &key.group];
    texts.into_iter().fold(0, |hash, text| xxh3_64_with_seed(text.as_bytes(), hash))
}

impl Claims {
    pub(super) fn claim(&self, key: &NotificationKey, window: Arc<Window>) -> Claim<'_> {
        let key = hash(key);
        self.own.lock().entry(key).or_insert((0, window)).0 += 1;
        Claim { claims: self, key }
    }

    /// The claims of this holder, which has `turn`.
    pub fn list(&self, turn: u32) -> ClaimList {
        let own = self.own.lock();
        let valid = own.iter().filter(|(_, (_, window))| window.makes_progress());
        ClaimList { turn, keys: valid.map(|(key, _)| *key).collect() }
    }

    pub fn learn(&self, ClaimList { turn, keys }: ClaimList) {
        self.of_peers.lock().insert(turn, (Instant::now(), keys));
    }

    pub fn learn_takeovers(&self, takeovers: Vec<Takeover>) {
        let mut known = self.takeovers.lock();
        known.retain(|_, (at, _)| at.elapsed() < VALIDITY);
        known.extend(takeovers.into_iter().map(|takeover| (takeover.key, (Instant::now(), takeover))));
    }
}

impl Claim<'_> {
    pub fn takeover(&self, turn: u32, time_ns: i64) -> Takeover {
        Takeover { turn, key: self.key, time_ns }
    }

    /// Whether a holder after `turn` is sending the same notification. `sent_ns` is when it was last sent
    /// according to the log.
    pub fn is_taken_over(&self, turn: u32, sent_ns: Option<i64>) -> bool {
        self.claims.takeovers.lock().get(&self.key).is_some_and(|(at, takeover)| {
            at.elapsed() < VALIDITY && takeover.turn > turn && sent_ns < Some(takeover.time_ns)
        })
    }

    /// Whether a holder before `turn` claims the same notification.
    pub fn is_preceded(&self, turn: u32) -> bool {
        let of_peers = self.claims.of_peers.lock();
        of_peers.range(..turn).any(|(_, (at, keys))| at.elapsed() < VALIDITY && keys.contains(&self.key))
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let mut own = self.claims.own.lock();
        match own.get_mut(&self.key) {
            Some((count @ 2.., _)) => *count -= 1,
            _ => drop(own.remove(&self.key)),
        }
    }
}
