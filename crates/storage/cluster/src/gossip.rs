//! Carries the messages of [`membership`](crate::membership) to other nodes, and discovers the first peers.
//!
//! Each message says which cluster its sender belongs to. Nodes of another cluster are rejected with the
//! reason, and so are nodes of a release that is too old.
//!
//! Once a second, `begin_round` starts an `exchange` with a few members. The caller sends a digest of its
//! records. The peer replies with the records that the caller lacks, and the names of those that it wants
//! itself. The caller sends these in a second message. Meanwhile, `search` keeps calling the join addresses
//! to find further nodes.

mod bucket_probes;
mod change_counters;
mod metrics;
mod notices;
mod outdated_peers;
mod second_cluster;
mod start;
mod upkeep;

use crate::fitness;
use crate::identity::Identity;
use crate::identity::presence::Presence;
use crate::join::{JoinAddresses, JoinTargets};
use crate::member::{Member, State};
use crate::members::Members;
use crate::membership::{Digest, MemberStatus, Membership, News, ROUND_NS, Reply};
use crate::peer_clocks::{ClockReading, RoundTrip};
use crate::rpc::is_refused;
use crate::transport::{Request, Service, Transport};
use crate::view::View;
use base::metrics::Registry;
use base::{Error, Result};
use bucket::Bucket;
use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
pub use metrics::MemberMetrics;
pub use notices::Notices;
use outdated_peers::OutdatedPeers;
use parking_lot::Mutex;
use rand::seq::IteratorRandom as _;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Name of the operation by which nodes exchange what they know.
pub const OPERATION: &str = "gossip";

/// Timeout for one gossip request.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for notifying all other members that this node is leaving.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two searches for nodes at the join addresses. The search never stops, so that the parts of a
/// partitioned cluster rejoin.
const JOIN_INTERVAL: Duration = Duration::from_secs(30);
/// Replaces [`JOIN_INTERVAL`] while this node knows no other node.
const LONELY_JOIN_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of join addresses that are called in one search.
const JOIN_CALLS_MAX: usize = 16;
/// Maximum number of extra members, those whose clocks disagree, that a node with a wrong clock calls in each
/// round.
const DISSENTER_CALLS_MAX: usize = 8;
/// A node warns if it has found no other node after this time.
const LONELY_WARNING: Duration = Duration::from_secs(300);
/// Time after a start within which presence records reveal any nodes on the other side of a partition.
const UNSETTLED_TIME: Duration = Duration::from_secs(120);

/// Exchanges records with the other members.
pub struct Gossip {
    members: Members,
    transport: Arc<dyn Transport>,
    bucket: Bucket,
    identity: Mutex<Identity>,
    /// The error from the last check of the bucket's id, if that id was not this cluster's.
    id_conflict: Mutex<Option<String>>,
    presence: Presence,
    outdated_peers: OutdatedPeers,
    join_addresses: JoinAddresses,
    contacts: Mutex<BTreeMap<String, Contact>>,
    /// The record of another process that has this node's name, if one was found. A change wakes
    /// [`Gossip::run`].
    conflict: tokio::sync::watch::Sender<Option<Arc<Member>>>,
    metrics: MemberMetrics,
    warnings: base::Warnings,
    /// Time at which this node began to serve.
    announced_at: Mutex<Instant>,
}

/// Last answer from a join address.
#[derive(Clone, Debug)]
pub struct Contact {
    /// Name of the node that answered, or the reason why none did.
    pub answer: Result<Arc<str>, Arc<Error>>,
    /// Time of the answer, Unix nanoseconds.
    pub at_ns: i64,
    /// Whether the connection was refused, as by a host on which no node runs.
    is_refused: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct Call {
    from: SenderInfo,
    message: Message,
}

#[derive(Debug, Serialize, Deserialize)]
enum Message {
    /// A digest of the sender's state. The reply contains the state that the sender lacks.
    Digest(Digest),
    /// Records that the receiver asked for.
    News(News),
    /// Request for the [`Notices`] of the receiver.
    Notices,
    /// Request to probe the bucket now, with a write or a read.
    ProbeBucket { writes: bool },
}

#[derive(Debug, Serialize, Deserialize)]
struct Answer {
    from: SenderInfo,
    reply: Reply,
    /// Whether the responding node has found the caller's mark in its own bucket.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_seen_mark: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    notices: Option<Notices>,
    /// The responder's clock. Only responses carry the time, because only the caller can measure the round
    /// trip.
    #[serde(default)]
    clock: Option<ClockReading>,
    /// Whether the probe for a [`Message::ProbeBucket`] has succeeded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    can_use_bucket: bool,
}

/// The node that sends a message.
#[derive(Debug, Serialize, Deserialize)]
struct SenderInfo {
    cluster: Identity,
    name: Arc<str>,
    incarnation: u64,
    /// Newest format version that it reads. It is 0 if the node is so outdated that it names none.
    #[serde(default)]
    reads_format: u32,
}

impl Gossip {
    /// Gossip of a node that stores its blocks in `bucket`, to which `identity` belongs.
    pub fn new(
        members: Members,
        transport: Arc<dyn Transport>,
        bucket: Bucket,
        identity: Identity,
        join_addresses: JoinAddresses,
        registry: &Registry,
    ) -> Arc<Self> {
        Arc::new(Self {
            presence: Presence::new(bucket.clone(), members.clone()),
            id_conflict: Mutex::default(),
            outdated_peers: OutdatedPeers::default(),
            members,
            transport,
            identity: Mutex::new(identity),
            bucket,
            join_addresses,
            contacts: Mutex::default(),
            conflict: tokio::sync::watch::Sender::new(None),
            metrics: MemberMetrics::new(registry),
            warnings: registry.warnings().clone(),
            announced_at: Mutex::new(Instant::now()),
        })
    }

    /// Join addresses with their last answers.
    pub fn contacts(&self) -> BTreeMap<String, Contact> {
        self.contacts.lock().clone()
    }

    /// Exchanges records once a second. Returns only when this process must stop: another process with the
    /// same name has started later, or the bucket, which was unavailable at the start, turns out not to
    /// belong to the cluster.
    pub fn run(self: Arc<Self>) -> BoxFuture<'static, Error> {
        Box::pin(async move {
            let mut round = tokio::time::interval(Duration::from_nanos(ROUND_NS as u64));
            round.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            let mut conflict = self.conflict.subscribe();
            let mut exchanges = base::task::Group::new();
            let mut view = self.members.view();
            let mut search = std::pin::pin!(self.search());
            let mut bucket_watch = std::pin::pin!(self.watch_bucket());
            let mut upkeep = std::pin::pin!(self.upkeep());
            loop {
                tokio::select! {
                    _ = round.tick() => {
                        self.begin_round(&mut exchanges);
                        let previous = std::mem::replace(&mut view, self.members.view());
                        log_changes(&previous, &view);
                        self.metrics.update(&view);
                    }
                    Some(_) = exchanges.join_next() => {}
                    () = &mut search => {}
                    () = &mut bucket_watch => {}
                    error = &mut upkeep => return error,
                    Ok(()) = conflict.changed() => {
                        let other = conflict.borrow_and_update().clone();
                        if let Some(other) = other && self.is_alive(&other).await {
                            return self.name_conflict(&other);
                        }
                    }
                }
            }
        })
    }

    /// Advances this node's heartbeat, and starts exchanges with a few members.
    fn begin_round(self: &Arc<Self>, exchanges: &mut base::task::Group) {
        self.members.clock_readings().retain_members(&self.members.view());
        self.note_strangers();
        let begin = |membership: &mut Membership, now_ns| membership.begin_round(now_ns, &mut rand::rng());
        let mut peers = self.members.change(begin);
        self.members.judge_fitness();
        if self.members.own().is_unfit_by(fitness::CLOCK) {
            // The clocks of the peers that disagree may have made the same step since they were sampled, so these peers are
            // asked again.
            let view = self.members.view();
            let names = fitness::dissenters(self.members.peer_clocks()).take(DISSENTER_CALLS_MAX);
            let dissenters = names.filter_map(|name| Some(view.member(&name)?.member.clone()));
            let further: Vec<_> =
                dissenters.filter(|other| peers.iter().all(|peer| peer.name != other.name)).collect();
            peers.extend(further);
        }
        for peer in peers {
            let gossip = self.clone();
            exchanges.spawn_job("gossip_exchange", async move { gossip.exchange_with(&peer).await });
        }
    }

    /// Records whether nodes that this node has never reached may be accepting rows. Soon after a start, any
    /// unreached node may. Later, such nodes would find this side's disks in the bucket, so they can accept
    /// rows only as the majority. An outdated node is no member, but may always accept rows.
    fn note_strangers(&self) {
        let view = self.members.view();
        let contacts = self.contacts();
        let is_member = |address: &str| view.members().iter().any(|status| status.member.address == address);
        let unreached =
            contacts.iter().filter(|(address, contact)| contact.answer.is_err() && !is_member(address));
        let may_have_strangers = if !self.outdated_peers.refusals().is_empty() {
            true
        } else if self.announced_at.lock().elapsed() < UNSETTLED_TIME {
            view.members().len() == 1 || unreached.count() > 0
        } else {
            unreached.filter(|(_, contact)| !contact.is_refused).count() > view.members().len()
        };
        if self.members.read(|membership, _| membership.may_have_strangers) != may_have_strangers {
            self.members.change(|membership, _| membership.may_have_strangers = may_have_strangers);
        }
    }

    /// Tells all other members at once that this node leaves.
    pub fn leave(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.members.update_own(|own| own.state = State::Leaving);
            let own_name = self.members.own().name.clone();
            let news = || {
                self.members
                    .read(|membership, now_ns| membership.news_of(std::slice::from_ref(&own_name), now_ns))
            };
            let telling = self.others().into_iter().filter(|other| other.is_healthy).map(|other| {
                let news = Message::News(news());
                async move { self.call(&other.member.address, news).await }
            });
            // A member that misses the message notices that the heartbeats stop.
            let _ = tokio::time::timeout(LEAVE_TIMEOUT, join_all(telling)).await;
            if self.keeper().is_none() {
                let _ = tokio::time::timeout(LEAVE_TIMEOUT, self.presence.withdraw()).await;
            }
        })
    }

    fn others(&self) -> Vec<MemberStatus> {
        let view = self.members.view();
        view.members().iter().filter(|status| !view.is_own(&status.member.name)).cloned().collect()
    }

    /// Searches for nodes at the join addresses. Never returns.
    async fn search(&self) {
        let started = Instant::now();
        let mut has_warned = false;
        loop {
            let is_alone = self.others().is_empty();
            tokio::time::sleep(if is_alone { LONELY_JOIN_INTERVAL } else { JOIN_INTERVAL }).await;
            let resolved = self.search_once().await;
            if !has_warned && started.elapsed() >= LONELY_WARNING && self.others().is_empty() {
                has_warned = self.warn_of_loneliness(&resolved);
            }
        }
    }

    /// Exchanges records with the nodes at the join addresses that do not lead to a member yet.
    async fn search_once(&self) -> JoinTargets {
        let resolved = self.resolve().await;
        let unknown = resolved.addresses.iter().filter(|address| !self.leads_to_member(address));
        let unknown = unknown.sample(&mut rand::rng(), JOIN_CALLS_MAX);
        let calling = unknown.iter().map(|address| self.exchange(address));
        for (address, answer) in unknown.iter().zip(join_all(calling).await) {
            self.note(address, answer.as_ref());
        }
        resolved
    }

    /// Whether a healthy member answered at `address` the last time.
    fn leads_to_member(&self, address: &str) -> bool {
        let contacts = self.contacts.lock();
        let Some(Contact { answer: Ok(name), .. }) = contacts.get(address) else { return false };
        self.members.view().member(name).is_some_and(|status| status.is_healthy)
    }

    /// Warns when there should be other nodes. Returns whether it did.
    fn warn_of_loneliness(&self, resolved: &JoinTargets) -> bool {
        let contacts = self.contacts();
        let failures = contacts.values().filter_map(|contact| contact.answer.as_ref().err());
        let reason =
            failures.map(ToString::to_string).chain(resolved.errors.iter().map(ToString::to_string)).next();
        if let Some(reason) = &reason {
            tracing::warn!(
                reason,
                "no other member was found for 5 minutes; check memberlist.join_members, or remove it for a single server"
            );
        }
        reason.is_some()
    }

    async fn resolve(&self) -> JoinTargets {
        let own = self.members.own();
        let identity = self.identity();
        let resolved = self.join_addresses.resolve(&own.address, identity.last_addresses()).await;
        self.contacts.lock().retain(|address, _| resolved.addresses.contains(address));
        resolved
    }

    fn note(&self, address: &str, answer: Result<&Arc<str>, &Error>) {
        let at_ns = self.members.read(|_, now_ns| now_ns);
        let is_refused = answer.is_err_and(is_refused);
        let answer =
            answer.map(Arc::clone).map_err(|error| Arc::new(Error::new(error.kind(), error.to_string())));
        self.contacts.lock().insert(address.to_owned(), Contact { answer, at_ns, is_refused });
    }

    fn identity(&self) -> Identity {
        self.identity.lock().clone()
    }

    async fn exchange_with(&self, peer: &Member) {
        if let Err(error) = self.exchange(&peer.address).await {
            tracing::debug!(member = %peer.name, %error, "gossip failed");
            if is_refused(&error) {
                self.members.suspect(&peer.name);
            }
        }
    }

    /// Exchanges records in both directions with the node at `address`. Returns that node's name.
    async fn exchange(&self, address: &str) -> Result<Arc<str>> {
        let digest = self.members.read(|membership, _| membership.digest());
        let Answer { from, reply, .. } = self.call(address, Message::Digest(digest)).await?;
        self.merge(reply.news);
        // Fitness is checked before this node's record is sent, so that a node that starts with a wrong clock
        // gets no work.
        self.members.judge_fitness();
        if !reply.wanted.is_empty() {
            let news = self.members.read(|membership, now_ns| membership.news_of(&reply.wanted, now_ns));
            self.call(address, Message::News(news)).await?;
        }
        Ok(from.name)
    }

    fn merge(&self, news: News) {
        if let Err(conflict) = self.members.merge(news) {
            self.conflict.send_replace(Some(conflict.other));
        }
    }

    fn speaker(&self) -> SenderInfo {
        let own = self.members.own();
        SenderInfo {
            cluster: self.identity(),
            name: own.name.clone(),
            incarnation: own.incarnation,
            reads_format: own.reads_format(),
        }
    }

    async fn call(&self, address: &str, message: Message) -> Result<Answer> {
        self.send(address, &Call { from: self.speaker(), message }).await
    }

    async fn send(&self, address: &str, call: &Call) -> Result<Answer> {
        let body = encode(call)?;
        let request = Request { operation: OPERATION, body, timeout: CALL_TIMEOUT };
        let sent_ns = self.members.clock().monotonic_ns();
        let answer: Answer = decode(&self.transport.send(address, request).await?)?;
        let round_trip = RoundTrip { sent_ns, answered_ns: self.members.clock().monotonic_ns() };
        self.check(&answer.from, Some(&answer.reply.news))?;
        if let Some(reading) = answer.clock {
            let SenderInfo { name, incarnation, .. } = &answer.from;
            self.members.clock_readings().note(name, *incarnation, reading, round_trip);
        }
        Ok(answer)
    }

    /// Checks that `speaker`, whose message has `news`, can be in one cluster with this node.
    fn check(&self, speaker: &SenderInfo, news: Option<&News>) -> Result<()> {
        self.identity().check(&self.members.own().name, &speaker.cluster, &speaker.name)?;
        if let Some(news) = news {
            self.outdated_peers.note(news);
        }
        // Queries must look for the rows of a refused node at once, not only from the next round on.
        self.outdated_peers.check(speaker).inspect_err(|_| self.note_strangers())
    }

    async fn receive(&self, body: &[u8]) -> Result<Bytes> {
        let Call { from, message } = decode(body)?;
        let news = match &message {
            Message::News(news) => Some(news),
            _ => None,
        };
        self.check(&from, news)?;
        // Only a starting node sends an empty digest. A running member is never rejected here, because it may hold rows that
        // queries must find.
        if matches!(&message, Message::Digest(digest) if *digest == Digest::default()) {
            crate::format_version::admit(&self.members.view(), &from.name, from.reads_format)?;
        }
        let identity = self.identity();
        let own = self.members.own();
        let has_seen_mark = identity.check_mark(&own.name, &from.cluster, &from.name, &self.bucket).await?;
        let notices = matches!(message, Message::Notices).then(|| self.own_notices());
        let can_use_bucket = match message {
            Message::ProbeBucket { writes } => self.probe_for_peer(writes).await,
            _ => false,
        };
        let reply = match message {
            Message::Digest(digest) => {
                self.members.read(|membership, now_ns| membership.reply(&digest, now_ns))
            }
            Message::News(news) => {
                self.merge(news);
                Reply::default()
            }
            Message::Notices | Message::ProbeBucket { .. } => Reply::default(),
        };
        let clock = Some(ClockReading::of(self.members.clock()));
        encode(&Answer { from: self.speaker(), reply, has_seen_mark, notices, clock, can_use_bucket })
    }
}

impl Service for Gossip {
    fn answer(&self, body: Bytes, _: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { self.receive(&body).await })
    }
}

fn encode(message: &impl Serialize) -> Result<Bytes> {
    let bytes = serde_json::to_vec(message);
    bytes.map(Bytes::from).map_err(|e| Error::bug("cannot encode a message between nodes").with_source(e))
}

fn decode<'a, M: Deserialize<'a>>(bytes: &'a [u8]) -> Result<M> {
    serde_json::from_slice(bytes)
        .map_err(|e| Error::invalid("cannot read a message between nodes").with_source(e))
}

/// Logs which members have joined, have left or have changed their health.
fn log_changes(before: &View, after: &View) {
    let is_leaving = |status: &MemberStatus| status.member.state == State::Leaving;
    for status in after.members() {
        let name = &status.member.name;
        match before.member(name) {
            None => tracing::info!(member = %name, address = status.member.address, "a member joined"),
            Some(known) if is_leaving(status) => {
                if !is_leaving(known) {
                    tracing::info!(member = %name, "a member leaves");
                }
            }
            Some(known) if known.is_healthy && !status.is_healthy => {
                tracing::warn!(member = %name, address = status.member.address, "a member does not answer");
            }
            Some(known) if !known.is_healthy && status.is_healthy => {
                tracing::info!(member = %name, "a member answers again");
            }
            Some(_) => {}
        }
    }
    for status in before.members().iter().filter(|status| after.member(&status.member.name).is_none()) {
        tracing::info!(member = %status.member.name, "the gossip record of a member is dropped");
    }
}

#[cfg(test)]
mod tests;
