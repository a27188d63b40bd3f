//! Live tailing of the rows that any ingester appends.
//!
//! Each node is polled for the batches since the last answer (long polling). The ingester keeps a
//! subscription between the queries and drops it when they stop. Batches are lost with a subscription or with
//! an answer, so the follower reports a gap whenever one of these may have been lost.

use super::Network;
use crate::member::State;
use crate::transport::{MESSAGE_BYTES_MAX, Request, Service, Transport};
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
/// Extra time beyond [`POLL`] before a request times out.
const POLL_MARGIN: Duration = Duration::from_secs(5);
/// Pause before a node that does not answer is queried again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Time without a query after which a subscription ends.
const EXPIRY: Duration = Duration::from_secs(30);
/// Maximum number of subscriptions of a node.
const SUBSCRIPTIONS_MAX: usize = 10_000;
/// No further batch is added to an answer that has reached this size.
const ANSWER_BYTES: usize = 4 << 20;
/// Maximum number of events from other nodes that are queued for the caller.
const QUEUED_EVENTS: usize = 64;

/// Event for a time in which an unknown number of batches may have been missed.
const GAP: FollowEvent = FollowEvent::Missed(0);

/// The tags of the two kinds of event in an answer.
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
        base::task::spawn_job(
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

/// Follows every other ingester until the receiver is dropped, including ingesters that join later.
async fn follow_peers(
    network: Arc<Network>,
    signal: Signal,
    tenant: Tenant,
    sender: mpsc::Sender<FollowEvent>,
) {
    let mut view = network.view.clone();
    let mut followed: BTreeMap<String, AbortOnDrop> = BTreeMap::new();
    let mut is_late = false;
    loop {
        let current = view.borrow_and_update().clone();
        let others = current.ingesters().filter(|status| !current.is_own(&status.member.name));
        let addresses: Vec<&str> = others.map(|status| status.member.address.as_str()).collect();
        followed.retain(|address, _| addresses.contains(&address.as_str()));
        for address in addresses {
            if !followed.contains_key(address) {
                let message = FollowMessage { tenant: tenant.clone(), signal, subscription: rand::random() };
                let following = follow_node(ingester(&network, address), message, is_late, sender.clone());
                followed.insert(
                    address.to_owned(),
                    AbortOnDrop(base::task::spawn_job("follow_node", following).abort_handle()),
                );
            }
        }
        is_late = true;
        tokio::select! {
            changed = view.changed() => if changed.is_err() {
                // The view's sender was dropped, for example in a test, so the members no longer change.
                sender.closed().await;
                return;
            },
            () = sender.closed() => return,
        }
    }
}

/// An ingester that is followed.
struct Ingester {
    transport: Arc<dyn Transport>,
    address: String,
    /// Returns whether the ingester may be ingesting rows now. While it joins or leaves, losing contact with
    /// it causes no gap.
    is_active: Box<dyn Fn() -> bool + Send + Sync>,
}

fn ingester(network: &Network, address: &str) -> Ingester {
    let view = network.view.clone();
    let own_address = address.to_owned();
    let is_active = move || {
        let view = view.borrow();
        view.ingesters()
            .any(|status| status.member.address == own_address && status.member.state == State::Active)
    };
    Ingester {
        transport: network.transport.clone(),
        address: address.to_owned(),
        is_active: Box::new(is_active),
    }
}

/// Passes on the events of `ingester`, and a [`GAP`] where contact with it is lost and where it is regained. `is_late` says that the
/// ingester became known only after the tail began.
async fn follow_node(
    ingester: Ingester,
    message: FollowMessage,
    is_late: bool,
    sender: mpsc::Sender<FollowEvent>,
) {
    let Ok(body) = serde_json::to_vec(&message).map(Bytes::from) else { return };
    let Ingester { transport, address, is_active } = ingester;
    // `is_loss_told` ensures that one loss of contact is reported once, and not after every retry.
    let mut is_in_contact = !is_late;
    let mut is_loss_told = false;
    let mut asked_before = Instant::now();
    loop {
        let asked = Instant::now();
        let was_active = is_active();
        let request = Request { operation: FOLLOW, body: body.clone(), timeout: POLL + POLL_MARGIN };
        let answer = transport.send(&address, request).await.and_then(decode);
        let has_gap = match &answer {
            // After a long pause of this process, the ingester answers from a new subscription without an error.
            Ok(_) => was_active && (!is_in_contact || asked_before.elapsed() >= EXPIRY),
            Err(_) => is_active() && !is_loss_told,
        };
        if has_gap {
            let error = answer.as_ref().err().map(Error::to_string);
            tracing::warn!(
                address,
                error,
                "a tail may miss lines, because an ingester could not be followed"
            );
        }
        is_in_contact = answer.is_ok();
        is_loss_told = !is_in_contact && (is_loss_told || has_gap);
        // A pause inside this request is reported now, and must not be reported again after the next one.
        asked_before = if has_gap { Instant::now() } else { asked };
        for event in has_gap.then_some(GAP).into_iter().chain(answer.unwrap_or_default()) {
            if sender.send(event).await.is_err() {
                return;
            }
        }
        if !is_in_contact {
            sleep(RETRY_PAUSE).await;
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
            // Further events are added only if they are ready without waiting.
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
    let mut rest = &answer[..];
    let mut events = Vec::new();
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

#[cfg(test)]
mod tests;
