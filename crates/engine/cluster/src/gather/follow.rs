//! Following what all ingesters append.
//!
//! Each node is asked again and again for the batches since the last answer (long polling). The ingester keeps a subscription
//! between the queries and drops it when they stop.

use super::Network;
use crate::transport::{MESSAGE_BYTES_MAX, Request, Service};
use base::{Error, Result};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, stream};
use model::{Batch, BoxFuture, Follow, FollowEvent, PerSignal, Signal, Tenant, varint};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, timeout};

/// Name of the operation that returns new batches.
pub const FOLLOW: &str = "follow";

/// Time after which an answer without batches is sent.
const POLL: Duration = Duration::from_secs(5);
/// Time that an answer may take longer than [`POLL`].
const POLL_MARGIN: Duration = Duration::from_secs(5);
/// Pause before a node that does not answer is asked again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Time without a query after which a subscription ends.
const EXPIRY: Duration = Duration::from_secs(30);
/// Most subscriptions of a node.
const SUBSCRIPTIONS_MAX: usize = 10_000;
/// Size of an answer from which on no further batch is added.
const ANSWER_BYTES: usize = 4 << 20;
/// Events of other nodes that wait for the caller.
const QUEUED_EVENTS: usize = 64;

const MISSED: u64 = 0;
const BATCH: u64 = 1;

type Events = Pin<Box<dyn Stream<Item = FollowEvent> + Send>>;

#[derive(Serialize, Deserialize)]
struct FollowMessage {
    tenant: Tenant,
    signal: Signal,
    /// Random number that the follower has chosen.
    subscription: u64,
}

/// Follows the stores of all ingesters, for one signal.
pub struct FollowAll {
    pub(super) local: Arc<dyn Follow>,
    pub(super) network: Arc<Network>,
    pub(super) signal: Signal,
}

impl Follow for FollowAll {
    fn follow(&self, tenant: &Tenant) -> Events {
        let (sender, receiver) = mpsc::channel(QUEUED_EVENTS);
        task::spawn_job(
            "follow_peers",
            follow_peers(self.network.clone(), self.signal, tenant.clone(), sender),
        );
        let others = stream::unfold(receiver, |mut receiver| async move {
            receiver.recv().await.map(|event| (event, receiver))
        });
        Box::pin(stream::select(self.local.follow(tenant), others))
    }
}

/// Ends the task when it is dropped.
struct AbortOnDrop(AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Follows every other ingester until the receiver is dropped, also those that join later.
async fn follow_peers(
    network: Arc<Network>,
    signal: Signal,
    tenant: Tenant,
    sender: mpsc::Sender<FollowEvent>,
) {
    let mut view = network.view.clone();
    let mut followed: BTreeMap<String, AbortOnDrop> = BTreeMap::new();
    loop {
        let current = view.borrow_and_update().clone();
        let others = current.ingesters().filter(|status| !current.is_own(&status.member.name));
        let addresses: Vec<&str> = others.map(|status| status.member.address.as_str()).collect();
        followed.retain(|address, _| addresses.contains(&address.as_str()));
        for address in addresses {
            if !followed.contains_key(address) {
                let message = FollowMessage { tenant: tenant.clone(), signal, subscription: rand::random() };
                let following = follow_node(network.clone(), address.to_owned(), message, sender.clone());
                followed.insert(
                    address.to_owned(),
                    AbortOnDrop(task::spawn_job("follow_node", following).abort_handle()),
                );
            }
        }
        tokio::select! {
            changed = view.changed() => if changed.is_err() {
                // Members change no more, for example in a test.
                sender.closed().await;
                return;
            },
            () = sender.closed() => return,
        }
    }
}

async fn follow_node(
    network: Arc<Network>,
    address: String,
    message: FollowMessage,
    sender: mpsc::Sender<FollowEvent>,
) {
    let Ok(body) = serde_json::to_vec(&message).map(Bytes::from) else { return };
    loop {
        let request = Request { operation: FOLLOW, body: body.clone(), timeout: POLL + POLL_MARGIN };
        match network.transport.send(&address, request).await.and_then(decode) {
            Ok(events) => {
                for event in events {
                    if sender.send(event).await.is_err() {
                        return;
                    }
                }
            }
            Err(error) => {
                tracing::debug!(address, %error, "cannot follow an ingester; trying again");
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

/// Answers the operation [`FOLLOW`].
pub struct FollowService {
    stores: PerSignal<Arc<dyn Follow>>,
    subscriptions: Mutex<HashMap<u64, Subscription>>,
}

#[derive(Clone)]
struct Subscription {
    events: Arc<tokio::sync::Mutex<Events>>,
    asked_at: Instant,
}

impl FollowService {
    /// Follows `stores`.
    pub fn new(stores: PerSignal<Arc<dyn Follow>>) -> Self {
        Self { stores, subscriptions: Mutex::default() }
    }

    fn subscription(&self, message: &FollowMessage) -> Result<Arc<tokio::sync::Mutex<Events>>> {
        let mut subscriptions = self.subscriptions.lock().unwrap_or_else(PoisonError::into_inner);
        subscriptions.retain(|_, subscription| subscription.asked_at.elapsed() < EXPIRY);
        if subscriptions.len() >= SUBSCRIPTIONS_MAX {
            return Err(Error::busy(format!("{SUBSCRIPTIONS_MAX} tails are open, which is the maximum")));
        }
        let subscription = subscriptions.entry(message.subscription).or_insert_with(|| {
            let store = &self.stores[message.signal];
            let events = Arc::new(tokio::sync::Mutex::new(store.follow(&message.tenant)));
            Subscription { events, asked_at: Instant::now() }
        });
        subscription.asked_at = Instant::now();
        Ok(subscription.events.clone())
    }
}

impl Service for FollowService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let message: FollowMessage = serde_json::from_slice(&body)
                .map_err(|e| Error::invalid("cannot read the request to follow").with_source(e))?;
            let events = self.subscription(&message)?;
            let mut events = events.lock().await;
            let mut answer = Vec::new();
            if let Ok(Some(first)) = timeout(POLL, events.next()).await {
                encode(&mut answer, &first);
            }
            // Further events are taken only if they are there already.
            while answer.len() < ANSWER_BYTES
                && let Some(Some(event)) = futures_util::FutureExt::now_or_never(events.next())
            {
                encode(&mut answer, &event);
            }
            Ok(answer.into())
        })
    }
}

fn encode(answer: &mut Vec<u8>, event: &FollowEvent) {
    match event {
        FollowEvent::Batch(batch) if batch.bytes().len() <= MESSAGE_BYTES_MAX / 2 => {
            varint::put(answer, BATCH);
            varint::put_bytes(answer, batch.bytes());
        }
        // A larger batch does not fit into an answer.
        FollowEvent::Batch(_) => [MISSED, 1].into_iter().for_each(|number| varint::put(answer, number)),
        FollowEvent::Missed(batches) => {
            [MISSED, *batches].into_iter().for_each(|number| varint::put(answer, number));
        }
    }
}

fn decode(answer: Bytes) -> Result<Vec<FollowEvent>> {
    let damaged = || Error::corrupt("another node sent damaged events");
    let (mut rest, mut events) = (&answer[..], Vec::new());
    while !rest.is_empty() {
        match varint::take(&mut rest) {
            Some(MISSED) => events.push(FollowEvent::Missed(varint::take(&mut rest).ok_or_else(damaged)?)),
            Some(BATCH) => {
                let batch = varint::take_bytes(&mut rest).ok_or_else(damaged)?;
                events.push(FollowEvent::Batch(Batch::decode(answer.slice_ref(batch))?));
            }
            _ => return Err(damaged()),
        }
    }
    Ok(events)
}
