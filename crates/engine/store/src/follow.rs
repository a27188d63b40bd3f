//! Subscriptions to new batches, for live tailing.

use base::{ByteBudget, Lease};
use futures_util::Stream;
use model::{Batch, FollowEvent, Tenant};
use parking_lot::{Mutex, RwLock};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::sync::mpsc;

/// Maximum number of batches in the queue of a follower.
const QUEUE_BATCHES: usize = 1024;
/// Maximum bytes of batches in the queue of a follower.
const QUEUE_BYTES: u64 = 16 << 20;

/// Followers of a store. Appends never wait for them: a follower that is too slow loses batches and receives
/// their number.
#[derive(Debug, Default)]
pub struct Followers {
    followers: RwLock<Vec<Follower>>,
}

#[derive(Debug)]
struct Follower {
    tenant: Tenant,
    queue: mpsc::Sender<(FollowEvent, Option<Lease>)>,
    budget: ByteBudget,
    missed: Mutex<u64>,
}

/// Stream of events for one follower.
struct FollowStream {
    queue: mpsc::Receiver<(FollowEvent, Option<Lease>)>,
}

impl Followers {
    /// Subscribes to new batches of `tenant`.
    pub fn follow(&self, tenant: &Tenant) -> Pin<Box<dyn Stream<Item = FollowEvent> + Send>> {
        let (sender, queue) = mpsc::channel(QUEUE_BATCHES);
        let follower = Follower {
            tenant: tenant.clone(),
            queue: sender,
            budget: ByteBudget::new("follower", QUEUE_BYTES),
            missed: Mutex::default(),
        };
        let mut followers = self.followers.write();
        followers.retain(|follower| !follower.queue.is_closed());
        followers.push(follower);
        Box::pin(FollowStream { queue })
    }

    /// Sends `batch` to the followers of its tenant.
    pub fn publish(&self, batch: &Batch) {
        let followers = self.followers.read();
        let mut has_closed = false;
        for follower in followers.iter().filter(|follower| follower.tenant == *batch.tenant()) {
            follower.publish(batch);
            has_closed |= follower.queue.is_closed();
        }
        drop(followers);
        if has_closed {
            self.followers.write().retain(|follower| !follower.queue.is_closed());
        }
    }
}

impl Follower {
    fn publish(&self, batch: &Batch) {
        let mut missed = self.missed.lock();
        if !self.queue_batch(batch, &mut missed) {
            *missed += 1;
        }
    }

    /// Queues `batch`, and before it the number of missed batches if there were any. Returns false if the
    /// queue is full.
    fn queue_batch(&self, batch: &Batch, missed: &mut u64) -> bool {
        let Ok(lease) = self.budget.lease(batch.bytes().len() as u64) else { return false };
        if *missed > 0 {
            if self.queue.try_send((FollowEvent::Missed(*missed), None)).is_err() {
                return false;
            }
            *missed = 0;
        }
        self.queue.try_send((FollowEvent::Batch(batch.clone()), Some(lease))).is_ok()
    }
}

impl Stream for FollowStream {
    type Item = FollowEvent;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<FollowEvent>> {
        self.queue.poll_recv(context).map(|event| event.map(|(event, _)| event))
    }
}

#[cfg(test)]
mod tests;
