//! Ensures that a range is fetched once when several readers need it at the same time: the first one fetches, the others wait.

use crate::ranges;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use tokio::sync::watch;

/// The running requests of each object.
type Fetches = Mutex<HashMap<u128, Vec<Follower>>>;

/// The ranges that are being fetched.
#[derive(Debug, Default)]
pub struct SingleFlight(Arc<Fetches>);

impl SingleFlight {
    /// Splits the `wanted` ranges of `object` into the fetches that the caller must perform, and the running fetches of other readers that
    /// cover the rest.
    pub fn join(&self, object: u128, mut wanted: Vec<Range<u64>>) -> (Vec<Leader>, Vec<Follower>) {
        let mut fetches = self.0.lock();
        let running = fetches.get(&object).into_iter().flatten();
        let followers =
            running.filter(|other| !ranges::remove(&mut wanted, &other.range).is_empty()).cloned().collect();
        let lead = |range: Range<u64>| {
            let (sender, receiver) = watch::channel(None);
            fetches.entry(object).or_default().push(Follower { range: range.clone(), receiver });
            Leader { fetches: Arc::clone(&self.0), object, range, sender }
        };
        let joined = ranges::join(&wanted, ranges::GAP_BYTES, ranges::FETCH_BYTES_MAX);
        (joined.into_iter().map(lead).collect(), followers)
    }
}

/// A request of another reader.
#[derive(Clone, Debug)]
pub struct Follower {
    range: Range<u64>,
    receiver: watch::Receiver<Option<Bytes>>,
}

impl Follower {
    /// Waits for the response. `None` when the request failed or was cancelled.
    pub async fn wait(mut self) -> Option<(Range<u64>, Bytes)> {
        let bytes = self.receiver.wait_for(Option::is_some).await.ok()?.clone()?;
        Some((self.range, bytes))
    }
}

/// The right to fetch a range. Dropping it lets the next reader become leader.
#[derive(Debug)]
pub struct Leader {
    fetches: Arc<Fetches>,
    object: u128,
    range: Range<u64>,
    sender: watch::Sender<Option<Bytes>>,
}

impl Leader {
    /// The range to fetch.
    pub fn range(&self) -> Range<u64> {
        self.range.clone()
    }

    /// Passes the response to all followers.
    pub fn publish(&self, bytes: Bytes) {
        self.sender.send_replace(Some(bytes));
    }
}

impl Drop for Leader {
    fn drop(&mut self) {
        let mut fetches = self.fetches.lock();
        let own = self.sender.subscribe();
        let running = fetches.entry(self.object).or_default();
        running.retain(|other| !other.receiver.same_channel(&own));
        if running.is_empty() {
            fetches.remove(&self.object);
        }
    }
}
