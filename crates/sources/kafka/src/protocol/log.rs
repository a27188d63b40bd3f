//! Requests about topics and their records.

use super::codec::{Reader, Writer};
use super::{Code, NO_EPOCH, PartitionId, Position, Request};
use base::Result;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The replica id that a client sends if it is not a broker.
const CLIENT: i32 = -1;
/// Isolation level that holds back the records of open transactions.
const READ_COMMITTED: i8 = 1;
/// Maximum number of bytes that a fetch requests from one partition.
const PARTITION_BYTES: i32 = 1 << 20;

/// Requests brokers and partitions.
pub struct Metadata<'a> {
    /// `None` for all topics.
    pub topics: Option<&'a [String]>,
    pub creates_topics: bool,
}

/// Brokers and topics of a cluster.
#[derive(Debug, Default)]
pub struct Layout {
    /// Address of the broker that has answered.
    pub source: String,
    /// Addresses of all brokers.
    pub brokers: Vec<String>,
    pub topics: BTreeMap<String, TopicLayout>,
}

#[derive(Debug)]
pub struct TopicLayout {
    pub code: Code,
    /// Leader of each partition.
    pub leaders: Vec<Leader>,
}

/// The leader of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leader {
    /// `None` while no broker leads the partition.
    pub address: Option<String>,
    /// Rises with each election.
    pub epoch: i32,
}

static NO_LEADER: Leader = Leader { address: None, epoch: NO_EPOCH };

impl Default for Leader {
    fn default() -> Self {
        NO_LEADER.clone()
    }
}

impl Layout {
    pub fn leader(&self, id: &PartitionId) -> &Leader {
        self.topics
            .get(&id.topic)
            .and_then(|topic| topic.leaders.get(id.index as usize))
            .unwrap_or(&NO_LEADER)
    }
}

/// Reads a host and a port.
pub fn address(answer: &mut Reader) -> Result<String> {
    let host = answer.topic()?;
    let port = answer.i32()?;
    Ok(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

impl Request for Metadata<'_> {
    const NAME: &'static str = "Metadata";
    const KEY: i16 = 3;
    const VERSIONS: RangeInclusive<i16> = 1..=7;
    type Answer = Layout;

    fn write(&self, version: i16, out: &mut Writer) {
        match self.topics {
            Some(topics) => out.array(topics, |out, topic| _ = out.text(topic)),
            None => out.i32(-1),
        };
        if version >= 4 {
            out.i8(self.creates_topics.into());
        }
    }

    fn read(version: i16, answer: &mut Reader) -> Result<Layout> {
        let brokers = answer.skip(if version >= 3 { 4 } else { 0 })?.array(|broker| {
            let id = broker.i32()?;
            let address = address(broker)?;
            let _rack = broker.text()?;
            Ok((id, address))
        })?;
        let brokers = BTreeMap::from_iter(brokers);
        if version >= 2 {
            let _cluster = answer.text()?;
        }
        let _controller = answer.i32()?;
        let topics = answer.array(|topic| {
            let code = topic.code()?;
            let name = topic.topic()?;
            let mut partitions = topic.skip(1)?.array(|partition| {
                // The error code also reports replicas that are down, which does not concern a client.
                let index = partition.skip(2)?.i32()?;
                let leader = partition.i32()?;
                let epoch = if version >= 7 { partition.i32()? } else { NO_EPOCH };
                let _replicas = partition.array(Reader::i32)?;
                let _in_sync = partition.array(Reader::i32)?;
                if version >= 5 {
                    let _offline = partition.array(Reader::i32)?;
                }
                Ok((index, leader, epoch))
            })?;
            partitions.sort_unstable();
            let leaders = partitions
                .iter()
                .map(|(_, id, epoch)| Leader { address: brokers.get(id).cloned(), epoch: *epoch })
                .collect();
            Ok((name, TopicLayout { code, leaders }))
        })?;
        Ok(Layout {
            source: String::new(),
            brokers: brokers.into_values().collect(),
            topics: topics.into_iter().collect(),
        })
    }

    fn throttle_field(version: i16, answer: &[u8]) -> Option<&[u8; 4]> {
        answer.first_chunk().filter(|_| version >= 3)
    }
}

/// Appends one batch to each of some partitions, and waits for all replicas that are in sync.
pub struct Produce<'a> {
    pub batches: &'a [(PartitionId, Vec<u8>)],
    pub timeout_ms: i32,
}

impl Request for Produce<'_> {
    const NAME: &'static str = "Produce";
    const KEY: i16 = 0;
    const VERSIONS: RangeInclusive<i16> = 3..=7;
    type Answer = Vec<(PartitionId, Code)>;

    fn write(&self, _: i16, out: &mut Writer) {
        let no_transaction = -1;
        let all_replicas = -1;
        out.i16(no_transaction).i16(all_replicas).i32(self.timeout_ms);
        out.partitions(self.batches, |out, batch| _ = out.bytes(batch));
    }

    fn read(version: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.partitions(|partition| {
            let code = partition.code()?;
            partition.skip(if version >= 5 { 24 } else { 16 })?;
            Ok(code)
        })
    }

    fn throttle_field(_: i16, answer: &[u8]) -> Option<&[u8; 4]> {
        answer.last_chunk()
    }
}

/// Requests the records from an offset of each of some partitions.
pub struct Fetch<'a> {
    /// Each offset with the current leader epoch. A broker in another epoch rejects the partition.
    pub offsets: &'a [(PartitionId, (i64, i32))],
    pub wait_ms: i32,
    pub bytes_max: i32,
}

/// A transaction that was aborted, as a broker reports it in the response to a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// Id of its producer.
    pub producer: i64,
    /// Offset of its first record.
    pub first_offset: i64,
}

/// Records of a partition.
pub struct PartitionData {
    pub code: Code,
    /// The offset just past the last readable record.
    pub end: i64,
    /// Whether an open transaction holds back records from `end` on.
    pub has_open_transaction: bool,
    /// The transactions that were aborted.
    pub aborted: Vec<AbortedTransaction>,
    /// Batches, of which the last may be cut off.
    pub batches: Bytes,
}

impl Request for Fetch<'_> {
    const NAME: &'static str = "Fetch";
    const KEY: i16 = 1;
    const VERSIONS: RangeInclusive<i16> = 4..=10;
    type Answer = Vec<(PartitionId, PartitionData)>;

    fn write(&self, version: i16, out: &mut Writer) {
        out.i32(CLIENT).i32(self.wait_ms).i32(1).i32(self.bytes_max).i8(READ_COMMITTED);
        if version >= 7 {
            let no_session = 0;
            let last_epoch = -1;
            out.i32(no_session).i32(last_epoch);
        }
        out.partitions(self.offsets, |out, (offset, leader_epoch)| {
            let no_log_start = -1;
            if version >= 9 {
                out.i32(*leader_epoch);
            }
            out.i64(*offset);
            if version >= 5 {
                out.i64(no_log_start);
            }
            out.i32(PARTITION_BYTES.min(self.bytes_max));
        });
        if version >= 7 {
            let forgotten_topics = 0;
            out.i32(forgotten_topics);
        }
    }

    fn read(version: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.skip(4)?;
        if version >= 7 {
            answer.code()?.check(Self::NAME)?;
            answer.skip(4)?;
        }
        answer.partitions(|partition| {
            let code = partition.code()?;
            let high_watermark = partition.i64()?;
            let stable = partition.i64()?;
            partition.skip(if version >= 5 { 8 } else { 0 })?;
            let aborted = partition.array(|aborted| {
                Ok(AbortedTransaction { producer: aborted.i64()?, first_offset: aborted.i64()? })
            })?;
            let end = if stable >= 0 { stable } else { high_watermark };
            Ok(PartitionData {
                code,
                end,
                has_open_transaction: end < high_watermark,
                aborted,
                batches: partition.bytes()?,
            })
        })
    }
}

/// An end of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Earliest = -2,
    Latest = -1,
}

/// Requests the offset at an end of each of some partitions.
pub struct ListOffsets<'a>(pub &'a [(PartitionId, End)]);

impl Request for ListOffsets<'_> {
    const NAME: &'static str = "ListOffsets";
    const KEY: i16 = 2;
    const VERSIONS: RangeInclusive<i16> = 2..=2;
    type Answer = Vec<(PartitionId, (Code, i64))>;

    fn write(&self, _: i16, out: &mut Writer) {
        out.i32(CLIENT).i8(READ_COMMITTED).partitions(self.0, |out, end| _ = out.i64(*end as i64));
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.skip(4)?.partitions(|partition| Ok((partition.code()?, partition.skip(8)?.i64()?)))
    }
}

/// The epochs in an [`OffsetForLeaderEpoch`].
pub struct EpochQuery {
    /// Epoch of the leader that is queried.
    pub current: i32,
    /// Epoch whose end is wanted.
    pub earlier: i32,
}

/// Asks where an earlier leader epoch ends in the log of each of some partitions. The offset is negative if the leader cannot tell.
pub struct OffsetForLeaderEpoch<'a>(pub &'a [(PartitionId, EpochQuery)]);

impl Request for OffsetForLeaderEpoch<'_> {
    const NAME: &'static str = "OffsetForLeaderEpoch";
    const KEY: i16 = 23;
    // Brokers that lack this version answer the request only for other brokers.
    const VERSIONS: RangeInclusive<i16> = 3..=3;
    type Answer = Vec<(PartitionId, (Code, Position))>;

    fn write(&self, _: i16, out: &mut Writer) {
        out.i32(CLIENT).partitions(self.0, |out, epochs| _ = out.i32(epochs.current).i32(epochs.earlier));
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.skip(4)?.partitions_with_index(|partition| {
            let code = partition.code()?;
            let index = partition.i32()?;
            Ok((index, (code, Position { epoch: partition.i32()?, offset: partition.i64()? })))
        })
    }

    fn fallback() -> Option<Self::Answer> {
        Some(Vec::new())
    }
}
