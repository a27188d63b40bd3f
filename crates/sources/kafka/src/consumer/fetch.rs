//! Reads the partitions that one broker leads. A failing partition is paused on its own, because including it in a fetch would make the
//! broker answer at once instead of waiting for records of the other partitions.

use super::backoff;
use super::metrics::Failure;
use super::partition::Partition;
use super::session::Session;
use crate::client::ms;
use crate::protocol::log::{End, Fetch, ListOffsets, OffsetForLeaderEpoch, PartitionData};
use crate::protocol::topic_id::TopicIds;
use crate::protocol::{Code, NO_EPOCH, PartitionId, Position, Request as _};
use base::{Error, Result};
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// Pause while no partition of a broker can be read.
const IDLE_PAUSE: Duration = Duration::from_millis(100);
/// Shortest time between two checks of the ID of a topic. A late check loses nothing, because the new topic is read from its start.
const TOPIC_CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Session<'_> {
    /// Reads from the broker at `address` while it leads a partition. Returns the address.
    pub async fn read_from(&self, address: String) -> String {
        let mut pauses = backoff();
        for round in 0.. {
            self.unless_ending(self.consumer.client.wait_for_quota(&address, Fetch::KEY)).await;
            if self.is_ending() || self.led_by(&address).next().is_none() {
                break;
            }
            // The reader of the former leader may still be storing records of a partition.
            let (mut partitions, claims): (Vec<_>, Vec<_>) = self
                .led_by(&address)
                .filter(|partition| !partition.is_paused())
                .filter_map(|partition| Some((partition, partition.reader.try_lock().ok()?)))
                .unzip();
            // Rotate the order for fairness, because a broker fills its response starting with the first partitions.
            let first = round % partitions.len().max(1);
            partitions.rotate_left(first);
            let result = self.read_once(&address, &partitions).await;
            drop(claims);
            match result {
                Ok(()) => pauses.reset(),
                Err(error) => {
                    self.note(Failure::Broker, &error);
                    self.leader_change.notify_one();
                    self.unless_ending(sleep(pauses.pause())).await;
                }
            }
        }
        address
    }

    /// Fetches and stores records of `partitions`.
    async fn read_once(&self, address: &str, partitions: &[&Partition]) -> Result<()> {
        let Some(answer) = self.unless_ending(self.fetch(address, partitions)).await else { return Ok(()) };
        let mut answer = BTreeMap::from_iter(answer?);
        let mut work = Vec::new();
        let checked = self.discard_recreated(address, partitions, &mut answer);
        if self.unless_ending(checked).await.is_none() {
            return Ok(());
        }
        for partition in partitions.iter().copied() {
            let Some(fetched) = answer.remove(&partition.id) else { continue };
            work.push(async move {
                match self.accept(address, partition, fetched).await {
                    Ok(()) => partition.state.lock().pause = None,
                    Err(error) => self.pause(partition, &error),
                }
            });
        }
        join_all(work).await;
        Ok(())
    }

    async fn fetch(
        &self,
        address: &str,
        partitions: &[&Partition],
    ) -> Result<Vec<(PartitionId, PartitionData)>> {
        self.find_starts(address, partitions).await?;
        self.validate_positions(address, partitions).await?;
        let mut offsets: Vec<_> = partitions
            .iter()
            .filter_map(|partition| Some((partition.id.clone(), partition.to_fetch()?)))
            .collect();
        let Some(first_topic) = offsets.first().map(|(id, _)| id.topic.clone()) else {
            sleep(IDLE_PAUSE).await;
            return Ok(Vec::new());
        };
        offsets.sort_by_key(|(id, _)| id.topic != first_topic);
        let config = &self.consumer.config;
        let wait = self.consumer.config.max_fetch_wait.duration();
        let request =
            Fetch { offsets: &offsets, wait_ms: ms(wait), bytes_max: config.max_fetch_size.0 as i32 };
        self.consumer.client.call_waiting(address, &request, wait).await
    }

    /// Restarts the partitions whose topic was deleted and created again, and removes their records from `answer`. Neither offsets
    /// nor leader epochs reveal a new topic whose log has grown past the position.
    async fn discard_recreated(
        &self,
        address: &str,
        partitions: &[&Partition],
        answer: &mut BTreeMap<PartitionId, PartitionData>,
    ) {
        let mut due = partitions.to_vec();
        due.retain(|partition| {
            let is_old =
                partition.state.lock().topic_checked.is_none_or(|at| at.elapsed() >= TOPIC_CHECK_INTERVAL);
            answer
                .get(&partition.id)
                .is_some_and(|fetched| is_old || fetched.code == Code::OFFSET_OUT_OF_RANGE)
        });
        let mut topics: Vec<&str> = due.iter().map(|partition| partition.id.topic.as_str()).collect();
        topics.sort_unstable();
        topics.dedup();
        if topics.is_empty() {
            return;
        }
        let ids = self.consumer.client.call(address, &TopicIds(&topics)).await.unwrap_or_else(|error| {
            self.consumer.client.warn(&format!("cannot check whether a Kafka topic was recreated: {error}"));
            BTreeMap::new()
        });
        for partition in due {
            let PartitionId { topic, index } = &partition.id;
            partition.state.lock().topic_checked = Some(Instant::now());
            if ids.get(topic).is_some_and(|id| partition.note_topic_id(id)) {
                tracing::warn!(
                    group = %self.member.group, %topic, partition = index,
                    "the Kafka topic was deleted and created again; reading it from its start"
                );
                answer.remove(&partition.id);
            }
        }
    }

    /// Handles the fetch result of one partition. Stores its records or, if the offset is out of range, moves
    /// the position into the partition's current range.
    async fn accept(&self, address: &str, partition: &Partition, fetched: PartitionData) -> Result<()> {
        let id = &partition.id;
        if fetched.code != Code::OFFSET_OUT_OF_RANGE {
            fetched.code.check(id)?;
            let _turn = self.turns.acquire().await;
            return partition.store_all(self, fetched).await;
        }
        let earliest = self.offset_at(address, partition, End::Earliest).await??;
        let latest = self.offset_at(address, partition, End::Latest).await??;
        if partition.offset() > Some(latest) {
            // The offset is also beyond the end if this broker is a former leader with an outdated log. Without leader epochs,
            // only another broker can reveal that.
            for _ in 0..2 {
                let layout =
                    self.consumer.client.layout(Some(std::slice::from_ref(&id.topic)), false).await?;
                if layout.leader(id).address.as_deref() != Some(address) {
                    return Err(Error::unavailable(format!("{id}: the brokers disagree about its leader")));
                }
            }
        }
        partition.move_inside(self, earliest, latest)
    }

    /// Finds and commits the initial offset of partitions that the group has never read. Without the commit, `latest` would skip
    /// records after a crash, and nobody would notice records that Kafka removes before they are read.
    async fn find_starts(&self, address: &str, partitions: &[&Partition]) -> Result<()> {
        let mut new = partitions.to_vec();
        new.retain(|partition| partition.state.lock().committed.is_none());
        for partition in new.iter().copied() {
            if partition.offset().is_none() {
                match self.offset_at(address, partition, self.consumer.initial_offset).await? {
                    Ok(offset) => {
                        partition.state.lock().position = Some(Position { offset, epoch: NO_EPOCH });
                    }
                    Err(error) => self.pause(partition, &error),
                }
            }
        }
        if !self.commit(new).await? {
            self.ending.send_replace(true);
        }
        Ok(())
    }

    /// Asks a new leader whether its log has the records that were read last (KIP-320).
    async fn validate_positions(&self, address: &str, partitions: &[&Partition]) -> Result<()> {
        let mut asked: Vec<_> = partitions
            .iter()
            .filter_map(|partition| Some((partition.id.clone(), partition.begin_validation()?)))
            .collect();
        if asked.is_empty() {
            return Ok(());
        }
        asked.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        let ends =
            BTreeMap::from_iter(self.consumer.client.call(address, &OffsetForLeaderEpoch(&asked)).await?);
        for (id, epochs) in &asked {
            let partition = &self.partitions[id];
            match ends.get(id).map(|(code, end)| code.check(id).map(|()| *end)).transpose() {
                Ok(end) => partition.end_validation(self, epochs.current, end),
                Err(error) => self.pause(partition, &error),
            }
        }
        Ok(())
    }

    /// Returns the offset at one `end` of a partition. The outer error concerns the broker, and the inner
    /// error concerns the partition.
    async fn offset_at(&self, address: &str, partition: &Partition, end: End) -> Result<Result<i64>> {
        let answer = self.consumer.client.call(address, &ListOffsets(&[(partition.id.clone(), end)])).await?;
        let (code, offset) = answer.first().map_or((Code::UNKNOWN_TOPIC, 0), |(_, found)| *found);
        Ok(code.check(&partition.id).map(|()| offset.max(0)))
    }
}
