//! One generation of the group: reads from the leader of each partition, sends heartbeats and commits offsets.

use super::assign::Sizes;
use super::metrics::Failure;
use super::partition::{Partition, position_text};
use super::{Consumer, Handler, Membership, backoff};
use crate::client::ms;
use crate::protocol::group::{Heartbeat, Member, OffsetCommit, OffsetFetch};
use crate::protocol::log::{End, Fetch, Layout, ListOffsets};
use crate::protocol::{Code, PartitionId};
use base::{Error, Result};
use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::{Pin, pin};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{sleep, timeout};

/// Time between two looks at topics and leaders while nothing fails.
const LAYOUT_INTERVAL: Duration = Duration::from_secs(5);
/// The same with patterns, for which brokers describe all their topics.
const PATTERN_INTERVAL: Duration = Duration::from_secs(30);
/// Shortest time between two looks.
const LAYOUT_PAUSE: Duration = Duration::from_millis(500);
/// Time between two looks at the ends of partitions. Answers with records tell them, too, but none come while the store is behind.
const LAG_INTERVAL: Duration = Duration::from_secs(10);
/// Shortest time between two commits.
const COMMIT_PAUSE: Duration = Duration::from_millis(100);
/// Time at the end of a session for the records that are being stored, and again for the last commit.
const END_TIMEOUT: Duration = Duration::from_secs(5);
/// Partitions whose records are decompressed and stored at the same time.
const PARTITIONS_AT_ONCE: usize = 8;

pub struct Session<'c> {
    pub consumer: &'c Consumer,
    pub handler: &'c dyn Handler,
    pub member: Member,
    /// Random number in the commits and positions of this session.
    pub id: u64,
    /// Notified when an offset can be committed.
    pub progress: Notify,
    coordinator: String,
    /// The topics of this member, and for the leader of the group those of all. It joins again when they change.
    sizes: Sizes,
    partitions: BTreeMap<PartitionId, Partition>,
    ending: watch::Sender<bool>,
    /// Notified when a leader may have changed.
    leader_change: Notify,
    turns: Semaphore,
}

/// Looks up the topics of `consumer` and the `others`. Returns also the number of partitions of each.
async fn look_up(consumer: &Consumer, others: &Sizes) -> Result<(Layout, Sizes)> {
    let mut sizes: Sizes =
        consumer.topics.names().into_iter().chain(others.keys().cloned()).map(|name| (name, 0)).collect();
    let names: Vec<String> = sizes.keys().cloned().collect();
    let layout = consumer.client.layout((!consumer.topics.has_patterns()).then_some(&names), false).await?;
    for (name, topic) in &layout.topics {
        if sizes.contains_key(name) || consumer.topics.content(name).is_some() {
            sizes.insert(name.clone(), topic.leaders.len());
        }
    }
    Ok((layout, sizes))
}

impl<'c> Session<'c> {
    /// Joins the group and finds out where each partition goes on. Returns `None` if it must be tried again.
    pub async fn begin(
        consumer: &'c Consumer,
        handler: &'c dyn Handler,
        membership: &mut Membership,
    ) -> Result<Option<Self>> {
        let (_, mut sizes) = look_up(consumer, &Sizes::new()).await?;
        let topics: Vec<String> = sizes.keys().cloned().collect();
        let Some((assignment, shared)) = consumer.join(membership, &topics).await? else { return Ok(None) };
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
            let commit = committed
                .remove(&id)
                .ok_or_else(|| Error::unavailable(format!("the coordinator leaves out {id}")))?;
            let partition =
                Partition::new(id.clone(), content, commit, &known, consumer.metrics.of_partition(&id));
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
        };
        // Positions of this session count only beside a commit of it.
        if !session.commit(session.partitions.values()).await? {
            return Ok(None);
        }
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
        _ = timeout(END_TIMEOUT, self.commit(self.partitions.values())).await;
        result
    }

    /// Gives up the partitions. Returns how far each was stored.
    pub fn end(self) -> BTreeMap<PartitionId, String> {
        self.consumer.metrics.partitions.set(0.0);
        self.consumer.metrics.leaderless.set(0.0);
        let position = |(id, partition): (PartitionId, Partition)| {
            partition.metrics.lag_records.set(0.0);
            partition.metrics.lag_seconds.set(0.0);
            Some((id, position_text(self.id, partition.offset()?)))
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

    async fn send_heartbeats(&self) -> Result<()> {
        loop {
            sleep(self.consumer.config.heartbeat_interval.duration()).await;
            let code = self.consumer.client.call(&self.coordinator, &Heartbeat(&self.member)).await?;
            if !self.consumer.is_member(code)? {
                return Ok(());
            }
        }
    }

    async fn commit_progress(&self) -> Result<()> {
        loop {
            self.progress.notified().await;
            if !self.commit(self.partitions.values()).await? {
                return Ok(());
            }
            sleep(COMMIT_PAUSE).await;
        }
    }

    /// Commits the offsets of those `partitions` that have moved. Returns whether this is still a member of the group.
    async fn commit(&self, partitions: impl IntoIterator<Item = &Partition>) -> Result<bool> {
        let moved = |partition: &Partition| Some((partition.id.clone(), partition.to_commit(self.id)?));
        let offsets: Vec<_> = partitions.into_iter().filter_map(moved).collect();
        if offsets.is_empty() {
            return Ok(true);
        }
        let request = OffsetCommit { member: &self.member, offsets: &offsets };
        for (_, code) in self.consumer.client.call(&self.coordinator, &request).await? {
            if !self.consumer.is_member(code)? {
                return Ok(false);
            }
        }
        for (id, (offset, _)) in &offsets {
            self.partitions[id].state.lock().committed = Some(*offset);
        }
        Ok(true)
    }

    /// Keeps one reader for each broker that leads a partition, until the session ends or the topics change.
    async fn read_all(&self) {
        let (mut readers, mut brokers) = (FuturesUnordered::new(), BTreeSet::new());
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

    /// Looks up the leaders when it is time to. Returns whether the topics are still the same.
    async fn find_leaders(&self, at_once: bool) -> bool {
        if !at_once {
            sleep(LAYOUT_PAUSE).await;
            let interval =
                if self.consumer.topics.has_patterns() { PATTERN_INTERVAL } else { LAYOUT_INTERVAL };
            _ = timeout(interval, self.leader_change.notified()).await;
        }
        let (layout, sizes) = match look_up(self.consumer, &self.sizes).await {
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
            let leader = layout.leader(id).map(str::to_owned);
            if leader.is_none() {
                leaderless += 1;
                self.note(Failure::Broker, &format_args!("{id} has no leader; the others are read"));
                self.leader_change.notify_one();
            }
            partition.state.lock().leader = leader;
        }
        self.consumer.metrics.leaderless.set(f64::from(leaderless));
        sizes == self.sizes
    }

    fn led_by<'s>(&'s self, address: &'s str) -> impl Iterator<Item = &'s Partition> {
        self.partitions
            .values()
            .filter(move |partition| partition.state.lock().leader.as_deref() == Some(address))
    }

    /// Reads from the broker at `address` while it leads a partition. Returns the address.
    async fn read_from(&self, address: String) -> String {
        let mut pauses = backoff();
        for round in 0.. {
            if self.is_ending() || self.led_by(&address).next().is_none() {
                break;
            }
            // The reader of the former leader may still be storing records of a partition.
            let (mut partitions, claims): (Vec<_>, Vec<_>) = self
                .led_by(&address)
                .filter_map(|partition| Some((partition, partition.reader.try_lock().ok()?)))
                .unzip();
            // A broker fills its answer from the first partitions.
            let first = round % partitions.len().max(1);
            partitions.rotate_left(first);
            let result = self.read_once(&address, &partitions).await;
            drop(claims);
            if let Err(error) = &result {
                self.note(Failure::Broker, error);
                self.leader_change.notify_one();
            }
            match result {
                Ok(true) => pauses.reset(),
                _ => _ = self.unless_ending(sleep(pauses.pause())).await,
            }
        }
        address
    }

    /// Fetches and stores records of `partitions`. Returns whether the next request can follow at once.
    async fn read_once(&self, address: &str, partitions: &[&Partition]) -> Result<bool> {
        self.find_starts(address, partitions).await?;
        let mut offsets: Vec<_> = partitions
            .iter()
            .filter_map(|partition| Some((partition.id.clone(), partition.offset()?)))
            .collect();
        let Some(first_topic) = offsets.first().map(|(id, _)| id.topic.clone()) else { return Ok(false) };
        offsets.sort_by_key(|(id, _)| id.topic != first_topic);
        let (config, wait) = (&self.consumer.config, self.consumer.config.max_fetch_wait.duration());
        let request =
            Fetch { offsets: &offsets, wait_ms: ms(wait), bytes_max: config.max_fetch_size.0 as i32 };
        let Some(answer) =
            self.unless_ending(self.consumer.client.call_waiting(address, &request, wait)).await
        else {
            return Ok(true);
        };
        let mut answer = BTreeMap::from_iter(answer?);
        let fetched: Vec<_> = partitions
            .iter()
            .filter_map(|partition| Some((*partition, answer.remove(&partition.id)?)))
            .collect();
        let has_records = fetched.iter().any(|(_, fetched)| !fetched.batches.is_empty());
        let mut work = Vec::new();
        for (partition, fetched) in fetched {
            work.push(async move {
                if fetched.code == Code::OFFSET_OUT_OF_RANGE {
                    let earliest = self.offset_at(address, partition, End::Earliest).await?;
                    partition.move_inside(
                        self,
                        earliest,
                        self.offset_at(address, partition, End::Latest).await?,
                    )?;
                    return Ok(());
                }
                fetched.code.check(&partition.id)?;
                let _turn = self.turns.acquire().await;
                partition.store_all(self, fetched).await
            });
        }
        let results: Vec<Result<()>> = join_all(work).await;
        let is_stored = has_records && results.iter().any(Result::is_ok);
        match results.into_iter().find_map(Result::err) {
            // One partition that fails does not slow down the others.
            Some(error) if is_stored => {
                self.note(Failure::Broker, &error);
                self.leader_change.notify_one();
                Ok(true)
            }
            Some(error) => Err(error),
            None => Ok(true),
        }
    }

    /// Finds and commits the first offset of partitions that the group has never read. Without the commit a crash would let `latest`
    /// skip records, and records that Kafka removes would not be missed.
    async fn find_starts(&self, address: &str, partitions: &[&Partition]) -> Result<()> {
        for partition in partitions.iter().copied() {
            if partition.state.lock().committed.is_some() {
                continue;
            }
            if partition.offset().is_none() {
                match self.offset_at(address, partition, self.consumer.initial_offset).await {
                    Ok(offset) => partition.state.lock().offset = Some(offset),
                    Err(error) => {
                        self.note(Failure::Broker, &error);
                        self.leader_change.notify_one();
                    }
                }
            }
            if !self.commit([partition]).await? {
                self.ending.send_replace(true);
            }
        }
        Ok(())
    }

    async fn offset_at(&self, address: &str, partition: &Partition, end: End) -> Result<i64> {
        let answer = self.consumer.client.call(address, &ListOffsets(&[(partition.id.clone(), end)])).await?;
        let (code, offset) = answer.first().map_or((Code::UNKNOWN_TOPIC, 0), |(_, found)| *found);
        code.check(&partition.id).map(|()| offset.max(0))
    }

    /// Keeps the metrics of lag current. Never returns.
    async fn watch_lag(&self) {
        loop {
            sleep(LAG_INTERVAL).await;
            let leaders: BTreeSet<String> = self.partitions.values().filter_map(Partition::leader).collect();
            for address in leaders {
                let ends: Vec<_> =
                    self.led_by(&address).map(|partition| (partition.id.clone(), End::Latest)).collect();
                // The readers tell of a broker that fails.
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
