//! One generation of the consumer group, from a join to the next rebalance.
//!
//! `run` does four things concurrently, and the session ends when one of them does. `read_all` keeps a reader
//! for each broker that leads an assigned partition, `send_heartbeats` keeps the membership alive,
//! `commit_progress` commits the offsets of stored records, and `watch_lag` updates the lag metrics.

use super::assign::Sizes;
use super::heartbeat::Heartbeats;
use super::metrics::Failure;
use super::partition::Partition;
use super::{Consumer, Handler, Membership, backoff};
use crate::protocol::group::{Member, OffsetCommit, OffsetFetch};
use crate::protocol::log::{End, Layout, ListOffsets};
use crate::protocol::{Code, PartitionId};
use base::{Error, Result};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::{Pin, pin};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{sleep, timeout};

/// Interval between metadata refreshes (topics and leaders) while nothing fails.
const LAYOUT_INTERVAL: Duration = Duration::from_secs(5);
/// Time between two searches for topics that match a pattern, for which brokers describe all their topics.
const PATTERN_INTERVAL: Duration = Duration::from_secs(30);
/// Minimum interval between metadata refreshes.
const LAYOUT_PAUSE: Duration = Duration::from_millis(500);
/// Interval between queries for the end offsets of partitions. Fetch responses include them too, but no fetches happen while the store is
/// behind.
const LAG_INTERVAL: Duration = Duration::from_secs(10);
/// Shortest time between two commits.
const COMMIT_PAUSE: Duration = Duration::from_millis(100);
/// At the end of a session, the timeout for records that are still being stored. The final commit gets the same timeout again.
const END_TIMEOUT: Duration = Duration::from_secs(5);
/// Partitions whose records are decompressed and stored at the same time.
const PARTITIONS_AT_ONCE: usize = 8;

pub struct Session<'c> {
    pub consumer: &'c Consumer,
    pub handler: &'c dyn Handler,
    pub member: Member,
    /// A random id that marks the commits and stored positions of this session.
    pub id: u64,
    /// Notified when an offset can be committed.
    pub progress: Notify,
    coordinator: String,
    /// Partition counts of this member's topics and, for the group's leader, of all members' topics. A change causes a rejoin.
    sizes: Sizes,
    pub partitions: BTreeMap<PartitionId, Partition>,
    pub ending: watch::Sender<bool>,
    /// Notified when a leader may have changed.
    pub leader_change: Notify,
    /// Limits the partitions that are stored at the same time to `PARTITIONS_AT_ONCE`.
    pub turns: Semaphore,
    last_search: Mutex<Instant>,
}

/// Looks up the topics of `consumer` and those in `others`, and returns their layout and partition counts. New topics that match
/// a pattern are found only if `searches` is set.
async fn look_up(consumer: &Consumer, others: &Sizes, searches: bool) -> Result<(Layout, Sizes)> {
    let mut sizes: Sizes =
        consumer.topics.names().into_iter().chain(others.keys().cloned()).map(|name| (name, 0)).collect();
    let names: Vec<String> = sizes.keys().cloned().collect();
    let needs_all = searches && consumer.topics.has_patterns();
    let layout = consumer.client.layout((!needs_all).then_some(&names), false).await?;
    for (name, topic) in &layout.topics {
        if sizes.contains_key(name) || consumer.topics.content(name).is_some() {
            sizes.insert(name.clone(), topic.leaders.len());
        }
    }
    Ok((layout, sizes))
}

impl<'c> Session<'c> {
    /// Joins the group and finds the offset at which each partition resumes. Returns `None` if the join must be retried.
    pub async fn begin(
        consumer: &'c Consumer,
        handler: &'c dyn Handler,
        membership: &mut Membership,
    ) -> Result<Option<Self>> {
        let (_, mut sizes) = look_up(consumer, &Sizes::new(), true).await?;
        let topics: Vec<String> = sizes.keys().cloned().collect();
        let Some((assignment, shared)) = consumer.join(handler, membership, &topics).await? else {
            return Ok(None);
        };
        sizes.extend(shared);
        let Membership { member, coordinator, positions } = membership;
        let mut committed = BTreeMap::new();
        if !assignment.is_empty() {
            let request = OffsetFetch { group: &member.group, partitions: &assignment };
            committed.extend(consumer.client.call(coordinator, &request).await?);
        }
        let mut partitions = BTreeMap::new();
        for (id, ()) in assignment {
            let Some(content) = consumer.topics.content(&id.topic) else { continue };
            let known = [positions.get(&id).cloned(), handler.position(&id.topic, id.index)];
            let (code, position, text) = committed
                .remove(&id)
                .ok_or_else(|| Error::unavailable(format!("the coordinator leaves out {id}")))?;
            match code.check(&id) {
                // The size of the topic changes when it becomes visible, which ends the session.
                Err(error) if code.is_about_topic() => {
                    consumer.note(handler, Failure::Broker, &error);
                    sizes.insert(id.topic, 0);
                    continue;
                }
                result => result?,
            }
            let metrics = consumer.metrics.of_partition(&id);
            let partition = Partition::new(id.clone(), content, (position, text), &known, metrics);
            if let Some(position) = partition.position() {
                consumer.client.note_epoch(&id, position.epoch);
            }
            partitions.insert(id, partition);
        }
        let session = Self {
            consumer,
            handler,
            member: member.clone(),
            id: rand::random(),
            progress: Notify::new(),
            coordinator: coordinator.clone(),
            sizes,
            partitions,
            ending: watch::Sender::new(false),
            leader_change: Notify::new(),
            turns: Semaphore::new(PARTITIONS_AT_ONCE),
            last_search: Mutex::new(Instant::now()),
        };
        // Stored positions of this session are used only if the committed offset is from the same session, so it commits at once.
        if !session.commit(session.partitions.values().collect()).await? {
            return Ok(None);
        }
        // A member without partitions has no backlog.
        session.note_progress();
        consumer.metrics.rebalances.inc();
        consumer.metrics.partitions.set(session.partitions.len() as f64);
        let missing: Vec<_> =
            session.sizes.iter().filter(|(_, size)| **size == 0).map(|(name, _)| name).collect();
        tracing::info!(group = %member.group, partitions = session.partitions.len(), missing_topics = ?missing, "reading from Kafka");
        Ok(Some(session))
    }

    /// Reads until the group or its topics change (`true`), or until `stop` returns (`false`).
    pub async fn run(&self, stop: Pin<&mut (dyn Future<Output = ()> + Send)>) -> Result<bool> {
        let mut reading = pin!(self.read_all());
        let (result, is_reading) = tokio::select! {
            () = &mut reading => (Ok(true), false),
            result = self.send_heartbeats() => (result.map(|()| true), true),
            result = self.commit_progress() => (result.map(|()| true), true),
            () = self.watch_lag() => (Ok(true), true),
            () = stop => (Ok(false), true),
        };
        self.ending.send_replace(true);
        if is_reading {
            _ = timeout(END_TIMEOUT, reading).await;
        }
        // If it fails, the records are read again.
        _ = timeout(END_TIMEOUT, self.commit(self.partitions.values().collect())).await;
        result
    }

    /// Gives up the partitions. Returns how far each was stored.
    pub fn end(self) -> BTreeMap<PartitionId, String> {
        self.consumer.metrics.partitions.set(0.0);
        self.consumer.metrics.leaderless.set(0.0);
        let position = |(id, partition): (PartitionId, Partition)| {
            partition.metrics.lag_records.set(0.0);
            partition.metrics.lag_seconds.set(0.0);
            Some((id, partition.position_text(self.id, partition.position()?)))
        };
        self.partitions.into_iter().filter_map(position).collect()
    }

    pub fn is_ending(&self) -> bool {
        *self.ending.borrow()
    }

    /// Waits for `work`, unless the session ends first.
    pub async fn unless_ending<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut ending = self.ending.subscribe();
        tokio::select! {
            biased;
            _ = ending.wait_for(|is_ending| *is_ending) => None,
            result = work => Some(result),
        }
    }

    pub fn note(&self, failure: Failure, error: &dyn std::fmt::Display) {
        self.consumer.note(self.handler, failure, error);
    }

    pub fn note_progress(&self) {
        self.consumer
            .stall
            .note_progress(self.partitions.values().map(|partition| partition.state.lock().end_read));
    }

    /// Reports the failure of one partition, and leaves it out of the next requests.
    pub fn pause(&self, partition: &Partition, error: &Error) {
        if partition.is_paused() {
            return;
        }
        self.note(Failure::Broker, error);
        self.leader_change.notify_one();
        let mut state = partition.state.lock();
        let mut pauses = state.pause.take().map_or_else(backoff, |(_, pauses)| pauses);
        state.pause = Some((Instant::now() + pauses.pause(), pauses));
    }

    async fn send_heartbeats(&self) -> Result<()> {
        let client = self.consumer.client.clone();
        let interval = self.consumer.config.heartbeat_interval.duration();
        let heartbeats = Heartbeats::start(client, self.coordinator.clone(), self.member.clone(), interval);
        let code = heartbeats.rejection().await?;
        self.consumer.is_member(code).map(|_| ())
    }

    async fn commit_progress(&self) -> Result<()> {
        loop {
            self.progress.notified().await;
            if !self.commit(self.partitions.values().collect()).await? {
                return Ok(());
            }
            sleep(COMMIT_PAUSE).await;
        }
    }

    /// Commits the offsets of those `partitions` that have moved. Returns whether this is still a member of the group.
    pub async fn commit(&self, partitions: Vec<&Partition>) -> Result<bool> {
        let moved = |partition: &Partition| Some((partition.id.clone(), partition.to_commit(self.id)?));
        let mut offsets: Vec<_> = partitions.into_iter().filter_map(moved).collect();
        offsets.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        if offsets.is_empty() {
            return Ok(true);
        }
        let request = OffsetCommit { member: &self.member, offsets: &offsets };
        let codes = BTreeMap::from_iter(self.consumer.client.call(&self.coordinator, &request).await?);
        for (id, (position, _)) in &offsets {
            let partition = &self.partitions[id];
            let code = codes.get(id).copied().unwrap_or(Code::UNKNOWN_TOPIC);
            match code.check(id) {
                Ok(()) => partition.state.lock().committed = Some(*position),
                Err(error) if code.is_about_topic() => self.pause(partition, &error),
                Err(_) => return self.consumer.is_member(code),
            }
        }
        Ok(true)
    }

    /// Keeps one reader for each broker that leads a partition, until the session ends or the topics change.
    async fn read_all(&self) {
        let mut readers = FuturesUnordered::new();
        let mut brokers = BTreeSet::new();
        let mut look = Box::pin(self.find_leaders(true));
        loop {
            tokio::select! {
                Some(address) = readers.next() => {
                    brokers.remove(&address);
                }
                has_same_topics = self.unless_ending(&mut look) => {
                    if has_same_topics != Some(true) {
                        break;
                    }
                    look = Box::pin(self.find_leaders(false));
                }
            }
            for leader in self.partitions.values().filter_map(Partition::leader) {
                if !self.is_ending() && brokers.insert(leader.clone()) {
                    readers.push(self.read_from(leader));
                }
            }
        }
        self.ending.send_replace(true);
        _ = timeout(END_TIMEOUT, readers.count()).await;
    }

    /// Refreshes the leaders of the partitions. Unless `at_once` is set, first waits for the refresh interval
    /// or for a reported change of leader. Returns whether the topics and their partition counts are still
    /// the same.
    async fn find_leaders(&self, at_once: bool) -> bool {
        if !at_once {
            sleep(LAYOUT_PAUSE).await;
            _ = timeout(LAYOUT_INTERVAL, self.leader_change.notified()).await;
        }
        let searches = self.last_search.lock().elapsed() >= PATTERN_INTERVAL;
        if searches {
            *self.last_search.lock() = Instant::now();
        }
        let (layout, sizes) = match look_up(self.consumer, &self.sizes, searches).await {
            Ok(found) => found,
            Err(error) => {
                self.note(Failure::Broker, &error);
                self.leader_change.notify_one();
                return true;
            }
        };
        for (name, topic) in layout
            .topics
            .iter()
            .filter(|(name, topic)| sizes.contains_key(*name) && topic.code != Code::UNKNOWN_TOPIC)
        {
            _ = topic
                .code
                .check(format_args!("topic {name}"))
                .map_err(|error| self.note(Failure::Broker, &error));
        }
        let mut leaderless = 0;
        for (id, partition) in &self.partitions {
            let leader = layout.leader(id);
            if leader.address.is_none() {
                leaderless += 1;
                self.note(Failure::Broker, &format_args!("{id} has no leader; the others are read"));
                self.leader_change.notify_one();
            }
            partition.set_leader(leader);
        }
        self.consumer.metrics.leaderless.set(f64::from(leaderless));
        self.note_progress();
        sizes == self.sizes
    }

    pub fn led_by<'s>(&'s self, address: &'s str) -> impl Iterator<Item = &'s Partition> {
        self.partitions
            .values()
            .filter(move |partition| partition.state.lock().leader.address.as_deref() == Some(address))
    }

    /// Keeps the metrics of lag current. Never returns.
    async fn watch_lag(&self) {
        loop {
            sleep(LAG_INTERVAL).await;
            let leaders: BTreeSet<String> = self.partitions.values().filter_map(Partition::leader).collect();
            for address in leaders {
                let ends: Vec<_> =
                    self.led_by(&address).map(|partition| (partition.id.clone(), End::Latest)).collect();
                // A failing broker is reported by the readers.
                let answer =
                    self.consumer.client.call(&address, &ListOffsets(&ends)).await.unwrap_or_default();
                for (id, (code, end)) in answer {
                    if let Some(partition) = self.partitions.get(&id).filter(|_| code == Code::NONE) {
                        partition.note_end(end);
                    }
                }
            }
        }
    }
}
