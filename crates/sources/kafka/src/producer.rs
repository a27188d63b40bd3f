//! Writes data to the partitions of Kafka topics.
//!
//! `write` turns the data into records, with one queue for each partition. `write_batches` then sends the
//! next batch of each queue to its leader, round after round, until all queues are empty. If a broker rejects
//! a batch as too large, `Pending::settle` lowers the batch size, or splits the record if there was only one.
//!
//! A batch whose response is lost is written again, and so is the data of an agent that was killed. The
//! copies become equal rows, which the stores count once, so the producer needs no sequence numbers.

mod divide;
mod records;

use crate::batch::{self, Compression, HEADER_BYTES, Record};
use crate::client::{Client, ms};
use crate::encoding::{Encoding, check_topic, default_topic, section};
use crate::protocol::log::{Layout, Produce};
use crate::protocol::{Code, PartitionId, Request as _};
use base::unit::MS_NS;
use base::{Backoff, Clock, Error, ErrorKind, Result};
use config::kafka::KafkaProducerConfig;
use futures_util::future::join_all;
use model::BoxFuture;
use model::{LabelsRef, PerSignal, RowRef, Signal};
use parking_lot::Mutex;
use records::Records;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Timeout for a partition's replicas to acknowledge a batch.
const REPLICAS_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum age of cached metadata. New partitions are used after this time.
const LAYOUT_AGE_MAX: Duration = Duration::from_secs(60);
/// Bounds of `max_message_bytes`.
const MESSAGE_BYTES: std::ops::RangeInclusive<u64> = 1024..=32 << 20;
/// Overhead in bytes that each partition adds to a request, besides its batch.
const PARTITION_BYTES: usize = 8;
/// Number of consecutive new connections that a broker must close on a record above `max_message_bytes` before the record counts as
/// rejected.
const DISCONNECTS_MAX: u32 = 5;

/// Data that are written.
#[derive(Clone, Copy)]
pub enum Outgoing<'a> {
    /// Streams of lines.
    Lines(&'a [(LabelsRef<'a>, Vec<RowRef<'a>>)]),
    /// A request of remote write 1.0, in snappy.
    RemoteWrite(&'a [u8]),
    /// An export request of OTLP as protobuf.
    Otlp(Signal, &'a [u8]),
}

/// Result of a write.
#[derive(Debug, Default)]
pub struct WriteOutcome {
    /// Bytes of the batches that brokers have taken.
    pub bytes: u64,
    /// Rows that are larger than the topic or broker allows, and were left out.
    pub too_large: u64,
}

/// A producer with checked settings.
pub struct Producer {
    client: Client,
    /// The topic for each signal, and the configured encoding, if there is one.
    topics: PerSignal<(String, Option<Encoding>)>,
    /// The configured compression, until a broker rejects it.
    compression: Mutex<Compression>,
    /// Size limit for one batch before compression, and for all batches of a request after compression.
    batch_bytes_max: usize,
    creates_topics: bool,
    layouts: Mutex<BTreeMap<String, (Instant, Arc<Layout>)>>,
}

/// Records that wait for their partitions.
struct Pending<'a> {
    topic: &'a str,
    records: Records<'a>,
    queues: BTreeMap<usize, VecDeque<Record>>,
    /// Maximum size of a batch. It is lowered if the topic's limit is below the configured one.
    bytes_max: usize,
    /// By partition, the number of consecutive connections that were closed on its first record.
    disconnects: BTreeMap<i32, u32>,
    written: WriteOutcome,
}

impl Outgoing<'_> {
    fn signal(self) -> Signal {
        match self {
            Self::Lines(_) => Signal::Line,
            Self::RemoteWrite(_) => Signal::Sample,
            Self::Otlp(signal, _) => signal,
        }
    }
}

impl Producer {
    /// Checks the settings. Opens no connection.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used.
    pub fn new(config: &KafkaProducerConfig) -> Result<Self> {
        let topic = |signal, config: &config::kafka::KafkaTopicConfig| {
            let name = if config.topic.is_empty() { default_topic(signal) } else { &config.topic };
            check_topic(name)?;
            let encoding = Some(config.encoding.as_str()).filter(|name| !name.is_empty());
            let encoding = encoding.map(|name| Encoding::parse(name, signal)).transpose()?;
            let can_produce = match signal {
                Signal::Line => true,
                Signal::Sample | Signal::Span => {
                    matches!(encoding, None | Some(Encoding::OtlpProto | Encoding::OtlpJson))
                }
            };
            if !can_produce {
                let section = section(signal);
                let name = &config.encoding;
                return Err(Error::invalid(format!(
                    "{section}.encoding of a producer is empty, otlp_proto or otlp_json, not {name:?}"
                )));
            }
            Ok((name.to_owned(), encoding))
        };
        let bytes = config.max_message_bytes.0;
        if !MESSAGE_BYTES.contains(&bytes) {
            let (min, max) = MESSAGE_BYTES.into_inner();
            return Err(Error::invalid(format!("max_message_bytes of {bytes} must be from {min} to {max}")));
        }
        Ok(Self {
            client: Client::new(&config.brokers, &config.client_id, &config.authentication)?,
            topics: PerSignal {
                logs: topic(Signal::Line, &config.logs)?,
                metrics: topic(Signal::Sample, &config.metrics)?,
                traces: topic(Signal::Span, &config.traces)?,
            },
            compression: Mutex::new(Compression::parse(&config.compression)?),
            batch_bytes_max: bytes as usize,
            creates_topics: config.allow_auto_topic_creation,
            layouts: Mutex::default(),
        })
    }

    /// Returns when all replicas that are in sync have `data` in records with `headers`. After a failure,
    /// which is reported to `note`, the remaining data is retried indefinitely.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for damaged data. Nothing was written then.
    pub fn write<'a>(
        &'a self,
        data: Outgoing<'a>,
        headers: &'a [(&'a str, &'a str)],
        mut pauses: Backoff,
        note: &'a (dyn Fn(&Error) + Sync),
    ) -> BoxFuture<'a, Result<WriteOutcome>> {
        Box::pin(async move {
            let (topic, encoding) = &self.topics[data.signal()];
            let mut has_failed = false;
            let mut fail = |error: Error| {
                // The caller logs the start of an outage, but its cause may change.
                if std::mem::replace(&mut has_failed, true) {
                    self.client.warn(&format!("still cannot write to Kafka: {error}"));
                }
                note(&error);
                self.layouts.lock().remove(topic);
                tokio::time::sleep(pauses.pause())
            };
            let partitions = loop {
                match self.layout(topic).await {
                    Ok((_, partitions)) => break partitions,
                    Err(error) => fail(error).await,
                }
            };
            let records = Records::new(data, *encoding, headers);
            let mut queues: BTreeMap<usize, VecDeque<Record>> = BTreeMap::new();
            for (partition, record) in records.of(data, partitions, self.batch_bytes_max)? {
                queues.entry(partition).or_default().push_back(record);
            }
            let mut pending = Pending {
                topic,
                records,
                queues,
                bytes_max: self.batch_bytes_max,
                disconnects: BTreeMap::new(),
                written: WriteOutcome::default(),
            };
            while !pending.queues.is_empty() {
                if let Err(error) = self.write_batches(&mut pending).await {
                    fail(error).await;
                }
            }
            Ok(pending.written)
        })
    }

    /// The leaders of `topic`, and the number of its partitions.
    async fn layout(&self, topic: &str) -> Result<(Arc<Layout>, usize)> {
        let known = self.layouts.lock().get(topic).filter(|(at, _)| at.elapsed() < LAYOUT_AGE_MAX).cloned();
        let (at, layout) = match known {
            Some(known) => known,
            None => (
                Instant::now(),
                Arc::new(self.client.layout(Some(&[topic.to_owned()]), self.creates_topics).await?),
            ),
        };
        let (code, partitions) =
            layout.topics.get(topic).map_or((Code::NONE, 0), |found| (found.code, found.leaders.len()));
        code.check(format_args!("topic {topic}"))?;
        if partitions == 0 {
            return Err(Error::unavailable(format!("topic {topic} has no partitions")));
        }
        self.layouts.lock().insert(topic.to_owned(), (at, layout.clone()));
        Ok((layout, partitions))
    }

    /// Writes the next batch of each partition. A partition without a leader waits, because sending its records elsewhere would split its
    /// streams across partitions.
    async fn write_batches(&self, pending: &mut Pending<'_>) -> Result<()> {
        let (layout, partitions) = self.layout(pending.topic).await?;
        // The topic was recreated, with fewer partitions.
        for (partition, queue) in pending.queues.split_off(&partitions) {
            pending.queues.entry(partition % partitions).or_default().extend(queue);
        }
        let mut leaders = Vec::new();
        let mut result = Ok(());
        for (partition, queue) in &mut pending.queues {
            let id = PartitionId { topic: pending.topic.to_owned(), index: *partition as i32 };
            let Some(leader) = layout.leader(&id).address.as_deref() else {
                result = Err(Error::unavailable(format!("{id} has no leader")));
                continue;
            };
            // Waits for the quota before the records get their timestamps, so that these are current when the
            // batch is sent.
            self.client.wait_for_quota(leader, Produce::KEY).await;
            leaders.push((leader, id, queue));
        }
        let compression = *self.compression.lock();
        // `requests` has the batches for each leader, and `sizes` the record count and bytes of each batch
        // that is still unanswered.
        let mut requests = BTreeMap::<&str, Vec<(PartitionId, Vec<u8>)>>::new();
        let mut sizes = BTreeMap::new();
        for (leader, id, queue) in leaders {
            let batches = requests.entry(leader).or_default();
            let used: usize = batches.iter().map(|(_, batch)| batch.len() + PARTITION_BYTES).sum();
            let room = self.batch_bytes_max.saturating_sub(used).min(pending.bytes_max);
            // Send an oversized record on its own, and let the broker decide.
            let count = fitting(queue, room).max(usize::from(batches.is_empty()));
            if count > 0 {
                let batch = encode_now(&mut queue.make_contiguous()[..count], compression)?;
                sizes.insert(id.clone(), (count, batch.len()));
                batches.push((id, batch));
            }
        }
        let mut calls = Vec::new();
        for (leader, batches) in &requests {
            let request = Produce { batches, timeout_ms: ms(REPLICAS_TIMEOUT) };
            calls.push(async move { self.client.call_waiting(leader, &request, REPLICAS_TIMEOUT).await });
        }
        let answers = join_all(calls).await;
        for (answer, batches) in answers.into_iter().zip(requests.values()) {
            let answer = match batches.as_slice() {
                [(id, batch)] if batch.len() > self.batch_bytes_max => pending.judge_oversized(id, answer),
                _ => answer,
            };
            for (id, code) in answer.map_err(|error| result = Err(error)).unwrap_or_default() {
                let Some((count, bytes)) = sizes.remove(&id) else { continue };
                if !self.falls_back(code, compression) {
                    result = result.and(pending.settle(&id, code, count, bytes));
                }
            }
        }
        pending.queues.retain(|_, queue| !queue.is_empty());
        result?;
        sizes
            .keys()
            .next()
            .map_or(Ok(()), |id| Err(Error::unavailable(format!("the broker's answer leaves out {id}"))))
    }

    /// Changes to a more common compression if `code` rejects the `used` one. Azure Event Hubs takes only gzip, or none at all.
    fn falls_back(&self, code: Code, used: Compression) -> bool {
        if used == Compression::None
            || !matches!(code, Code::UNSUPPORTED_FORMAT | Code::UNSUPPORTED_COMPRESSION)
        {
            return false;
        }
        let (next, name) =
            if used == Compression::Gzip { (Compression::None, "none") } else { (Compression::Gzip, "gzip") };
        *self.compression.lock() = next;
        self.client.warn(&format!(
            "the Kafka broker rejects {used:?} batches; continuing with `compression: {name}`"
        ));
        true
    }
}

/// Encodes `records` with the current time. If they carried an older time, from their log lines or an earlier attempt, a topic might reject
/// them forever.
fn encode_now(records: &mut [Record], compression: Compression) -> Result<Vec<u8>> {
    let now_ms = Clock::System.now_ns() / MS_NS;
    records.iter_mut().for_each(|record| record.time_ms = now_ms);
    batch::encode(records, compression)
}

/// Returns how many records from the front of `queue` fit into a batch.
fn fitting(queue: &VecDeque<Record>, bytes_max: usize) -> usize {
    let sums = queue.iter().scan(HEADER_BYTES, |bytes, record| {
        *bytes += record.bytes();
        Some(*bytes)
    });
    sums.take_while(|bytes| *bytes <= bytes_max).count()
}

impl Pending<'_> {
    /// Turns repeated disconnects at a batch above `max_message_bytes` into a rejection. A broker gives no other answer to a request
    /// above its limit, and all later data would wait forever.
    fn judge_oversized(
        &mut self,
        id: &PartitionId,
        answer: Result<Vec<(PartitionId, Code)>>,
    ) -> Result<Vec<(PartitionId, Code)>> {
        let disconnects = self.disconnects.remove(&id.index).unwrap_or(0) + 1;
        if answer.as_ref().is_err_and(|error| error.kind() == ErrorKind::Limit) {
            if disconnects >= DISCONNECTS_MAX {
                return Ok(vec![(id.clone(), Code::MESSAGE_TOO_LARGE)]);
            }
            self.disconnects.insert(id.index, disconnects);
        }
        answer
    }

    /// Handles the response `code` for a batch of `bytes` that held the first `count` records of a partition.
    /// On success, removes them from the queue. If the batch was too large, lowers the batch size to half of
    /// these records' size. If it had a single record, splits that record, or drops it if it cannot be split.
    fn settle(&mut self, id: &PartitionId, code: Code, count: usize, bytes: usize) -> Result<()> {
        let Some(queue) = self.queues.get_mut(&(id.index as usize)) else { return Ok(()) };
        if !matches!(code, Code::MESSAGE_TOO_LARGE | Code::BATCH_TOO_LARGE) {
            code.check(id)?;
            queue.drain(..count);
            self.written.bytes += bytes as u64;
        } else if count > 1 {
            self.bytes_max =
                self.bytes_max.min(queue.iter().take(count).map(Record::bytes).sum::<usize>() / 2);
        } else if let Some(record) = queue.pop_front() {
            match self.records.halves(&record) {
                Some(halves) => halves.into_iter().rev().for_each(|half| queue.push_front(half)),
                None => self.written.too_large += 1,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
