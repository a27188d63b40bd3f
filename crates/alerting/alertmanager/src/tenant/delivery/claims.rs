//! A holder *claims* the notifications that it is about to send, and later holders wait while the claim lasts. So a slow receiver
//! gets no message twice. A claim ends when its integration makes no progress, or when its holder no longer renews it.

use super::window::Window;
use crate::notification_log::{NotificationKey, TURN_NS};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Time for which the claims of a peer hold, and between two renewals.
const VALIDITY: Duration = Duration::from_nanos(TURN_NS.unsigned_abs());
pub(in crate::tenant) const RENEWAL_INTERVAL: Duration = Duration::from_secs(4);

/// All claims of one holder, as its peers get them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::tenant) struct ClaimList {
    turn: u32,
    /// Hashes of the keys of the notifications.
    keys: HashSet<u64>,
}

impl ClaimList {
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }
}

#[derive(Default)]
pub(in crate::tenant) struct Claims {
    /// The number of deliveries with each key, and the window of their integration.
    own: Mutex<HashMap<u64, (usize, Arc<Window>)>>,
    /// The newest list of each turn, with the time of its arrival.
    of_peers: Mutex<BTreeMap<u32, (Instant, HashSet<u64>)>>,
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
}

impl Claim<'_> {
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
