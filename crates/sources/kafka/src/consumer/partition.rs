//! Stores the records of one partition in order, and advances its offset past the stored records.
//!
//! Fetching starts once a position has been committed and validated against the current leader
//! (`begin_validation`, `to_fetch`). `store_all` then decodes each response, and `store_records` delivers the
//! records in groups. Temporary failures are retried. A group that is rejected as invalid is halved until the
//! bad record is isolated, and `keep_aside` writes that record to a file, so that the partition can move on.

use super::STALL_TIME;
use super::delivery::Delivery;
use super::metrics::{Failure, PartitionMetrics};
use super::position;
use super::session::Session;
use crate::batch::{Batches, Record};
use crate::encoding::{ENCODING_HEADER, Encoding, TENANT_HEADER};
use crate::protocol::log::{EpochQuery, Leader, PartitionData};
use crate::protocol::topic_id::TopicId;
use crate::protocol::{NO_EPOCH, PartitionId, Position};
use base::unit::MS_NS;
use base::{Backoff, Clock, Error, Result};
use model::{Signal, Tenant};
use parking_lot::Mutex;
use std::time::Instant;
use wire::port::{PushError, PushOutcome};

/// Bytes of records that are stored at once.
const DELIVERY_BYTES: usize = 1 << 20;
/// After this many records, the weight of earlier records in the rows-per-record average is halved.
const MEAN_RECORDS: f64 = 10_000.0;

pub struct Partition {
    pub id: PartitionId,
    signal: Signal,
    encoding: Encoding,
    pub metrics: PartitionMetrics,
    pub state: Mutex<State>,
    /// Held while records are fetched and stored.
    pub reader: tokio::sync::Mutex<()>,
}

#[derive(Default)]
pub struct State {
    pub leader: Leader,
    /// Position of the first record that is not stored; `None` until the start is known.
    pub position: Option<Position>,
    /// Position that this session has committed.
    pub committed: Option<Position>,
    /// ID of the topic to which `position` belongs, if a broker or the commit has stated it.
    topic_id: Option<TopicId>,
    /// Time at which `topic_id` was last compared with that of the broker.
    pub topic_checked: Option<Instant>,
    /// Number of times that this session has gone back to the start of the partition.
    restarts: u64,
    /// The end of the pause after a failure, and the backoff for further failures.
    pub pause: Option<(Instant, Backoff)>,
    /// Epoch of the leader whose log is known to contain `position`.
    validated_epoch: Option<i32>,
    /// Time since which an open transaction has held back all new records.
    blocked_since: Option<Instant>,
    /// The last known end offset of the partition.
    end: i64,
    /// The last time at which all records of the partition were found to be stored.
    pub end_read: Option<tokio::time::Instant>,
    /// Decaying totals of the stored rows and records. Their ratio is used to estimate the rows in lost
    /// records.
    rows: f64,
    records: f64,
}

/// The session has ended before all records were stored.
struct SessionEnd;

impl State {
    /// The number that identifies `session` in commits and positions. It changes whenever the partition restarts from the beginning,
    /// because positions from before the restart would otherwise count as the latest.
    fn session_number(&self, session: u64) -> u64 {
        session.wrapping_add(self.restarts)
    }

    /// Restarts at `offset`, because the partition's log was replaced. Fetching waits until the new position
    /// is committed.
    fn restart_at(&mut self, offset: i64) {
        self.position = Some(Position { offset, epoch: NO_EPOCH });
        (self.committed, self.validated_epoch) = (None, None);
        self.restarts += 1;
    }

    fn rows_per_record(&self) -> f64 {
        if self.rows > 0.0 && self.records > 0.0 { self.rows / self.records } else { 1.0 }
    }
}

impl Partition {
    /// Creates a partition that resumes at the committed offset. The `text` of the commit names the session that made it, the
    /// rows per record and the ID of the topic. A `known` position of the same session is newer than the commit, and is preferred.
    /// A position of another session is ignored, because another member has read further or the group was reset.
    pub fn new(
        id: PartitionId,
        (signal, encoding): (Signal, Encoding),
        (committed, text): (Position, String),
        known: &[Option<String>],
        metrics: PartitionMetrics,
    ) -> Self {
        let mut words = text.split(' ');
        let [session, rows, topic_id] = std::array::from_fn(|_| words.next().unwrap_or_default());
        let position = (committed.offset >= 0).then(|| position::latest(committed, session, known));
        let rows = rows.parse().ok().filter(|rows: &f64| rows.is_normal() && *rows > 0.0);
        let state = State {
            position,
            topic_id: position.and(TopicId::parse(topic_id)),
            rows: rows.unwrap_or(0.0),
            records: rows.map_or(0.0, |_| 1.0),
            ..State::default()
        };
        Self {
            id,
            signal,
            encoding,
            metrics,
            state: Mutex::new(state),
            reader: tokio::sync::Mutex::default(),
        }
    }

    pub fn position(&self) -> Option<Position> {
        self.state.lock().position
    }

    pub fn offset(&self) -> Option<i64> {
        self.position().map(|position| position.offset)
    }

    pub fn leader(&self) -> Option<String> {
        self.state.lock().leader.address.clone()
    }

    pub fn set_leader(&self, leader: &Leader) {
        let mut state = self.state.lock();
        if state.leader != *leader {
            (state.leader, state.pause) = (leader.clone(), None);
        }
    }

    pub fn is_paused(&self) -> bool {
        self.state.lock().pause.as_ref().is_some_and(|(end, _)| *end > Instant::now())
    }

    /// Offset and leader epoch of the next fetch, once the position is committed and validated.
    pub fn to_fetch(&self) -> Option<(i64, i32)> {
        let state = self.state.lock();
        let epoch = state.validated_epoch.filter(|epoch| *epoch == state.leader.epoch)?;
        Some((state.committed.and(state.position)?.offset, epoch))
    }

    /// Returns the query that a new leader must answer before the next fetch, if one is needed.
    pub fn begin_validation(&self) -> Option<EpochQuery> {
        let mut state = self.state.lock();
        let Position { offset, epoch } = state.position?;
        let current = state.leader.epoch;
        if state.leader.address.is_none() || state.validated_epoch == Some(current) {
            return None;
        }
        if (0..current).contains(&epoch) {
            return Some(EpochQuery { current, earlier: epoch });
        }
        if (0..epoch).contains(&current) && state.topic_id.is_none() {
            tracing::warn!(
                topic = %self.id.topic, partition = self.id.index, offset,
                "the leader epoch has fallen; if the topic was created anew, reset the offsets of the group"
            );
        }
        (state.position, state.validated_epoch) = (Some(Position { offset, epoch: current }), Some(current));
        None
    }

    /// Completes the validation against the leader of `epoch`. `end` is where the position's own epoch ends in that leader's log.
    /// If the position is beyond `end`, the log was truncated, and reading resumes at `end`.
    pub fn end_validation(&self, session: &Session<'_>, epoch: i32, end: Option<Position>) {
        let offset = self.offset().unwrap_or(0);
        if let Some(end) = end.filter(|end| (0..offset).contains(&end.offset)) {
            tracing::warn!(
                group = %session.member.group, topic = %self.id.topic, partition = self.id.index, offset = end.offset,
                records = offset - end.offset,
                "Kafka has truncated records that were already read, as after an unclean leader election; resuming where the logs diverge"
            );
            self.move_to(session, end);
        }
        self.state.lock().validated_epoch = Some(epoch);
    }

    /// Returns the position and the text for its commit, unless it is already committed. The text has the
    /// session number in hexadecimal, the rows per record, and the topic ID if it is known.
    pub fn to_commit(&self, session: u64) -> Option<(Position, String)> {
        let state = self.state.lock();
        let position = state.position.filter(|_| state.position != state.committed)?;
        let rows = if state.rows > 0.0 { state.rows_per_record() } else { 0.0 };
        let topic_id = state.topic_id.as_ref().map(|id| format!(" {id}")).unwrap_or_default();
        Some((position, format!("{:x} {rows:.2}{topic_id}", state.session_number(session))))
    }

    /// Returns the text that says that `session` has stored this partition up to `position`.
    pub fn position_text(&self, session: u64, position: Position) -> String {
        position::position_text(self.state.lock().session_number(session), position)
    }

    /// Notes the ID that the topic has now. If the topic was deleted and created again, the partition goes back to its start, and
    /// `true` is returned.
    pub fn note_topic_id(&self, id: &TopicId) -> bool {
        let mut state = self.state.lock();
        let is_recreated = state.topic_id.replace(id.clone()).is_some_and(|earlier| id.replaces(&earlier));
        if is_recreated {
            state.restart_at(0);
        }
        is_recreated
    }

    /// Records the partition's end offset, which is one past the last record.
    pub fn note_end(&self, end: i64) {
        let mut state = self.state.lock();
        state.end = end;
        let lag = state.position.map_or(0, |position| end.saturating_sub(position.offset).max(0));
        self.metrics.lag_records.set(lag as f64);
        if lag == 0 {
            self.metrics.lag_seconds.set(0.0);
        }
    }

    fn move_to(&self, session: &Session<'_>, position: Position) {
        let mut state = self.state.lock();
        state.position = Some(position);
        let end = state.end;
        drop(state);
        self.note_end(end);
        session.progress.notify_one();
    }

    fn advance(&self, session: &Session<'_>, position: Position) {
        if self.offset() < Some(position.offset) {
            self.move_to(session, position);
        }
    }

    /// Recovers after the broker reported that the offset is out of range.
    pub fn move_inside(&self, session: &Session<'_>, earliest: i64, latest: i64) -> Result<()> {
        let offset = self.offset().unwrap_or(0);
        let group = &session.member.group;
        let PartitionId { topic, index } = &self.id;
        if offset < earliest {
            let records = earliest - offset;
            let rows = (records as f64 * self.state.lock().rows_per_record()).round();
            self.metrics.lost_records.add(records as f64);
            self.metrics.lost_rows.add(rows);
            tracing::error!(
                %group, %topic, partition = index, offset, records, estimated_rows = rows,
                "Kafka has removed records before they were read; raise the retention of the topic"
            );
        } else if offset > latest {
            tracing::warn!(
                %group, %topic, partition = index, offset, end = latest,
                "the partition ends before the offset of the group, so it is new or has lost records; reading it from its start"
            );
            let mut state = self.state.lock();
            state.restart_at(earliest);
            // If the topic is new, its ID must not cause a second restart.
            state.topic_id = None;
        } else {
            return Err(Error::unavailable(format!(
                "{}: the broker does not have the offset {offset} yet",
                self.id
            )));
        }
        self.move_to(session, Position { offset: earliest, epoch: NO_EPOCH });
        Ok(())
    }

    /// Stores the records of a fetch response, stopping early if the session ends.
    pub async fn store_all(&self, session: &Session<'_>, fetched: PartitionData) -> Result<()> {
        let end = fetched.end;
        self.note_end(end);
        let start = self.offset();
        let has_bytes = !fetched.batches.is_empty();
        self.watch_transaction(session, fetched.has_open_transaction && start >= Some(fetched.end));
        let result = self.store_batches(session, Batches::new(fetched.batches, fetched.aborted)).await;
        if self.offset() >= Some(end) {
            self.state.lock().end_read = Some(tokio::time::Instant::now());
            session.note_progress();
        }
        if result.is_ok() && has_bytes && self.offset() == start {
            Err(Error::unavailable(format!(
                "{}: the broker sends no complete batch; raise max_fetch_size",
                self.id
            )))
        } else {
            Ok(())
        }
    }

    /// Warns each time that an open transaction has blocked the partition for `STALL_TIME`.
    fn watch_transaction(&self, session: &Session<'_>, is_blocked: bool) {
        let mut state = self.state.lock();
        state.blocked_since = is_blocked.then(|| state.blocked_since.unwrap_or_else(Instant::now));
        if state.blocked_since.take_if(|since| since.elapsed() >= STALL_TIME).is_some() {
            drop(state);
            session
                .consumer
                .client
                .warn(&format!("{}: records wait behind an open transaction of a producer", self.id));
        }
    }

    async fn store_batches(&self, session: &Session<'_>, batches: Batches) -> Result<(), SessionEnd> {
        let mut next = self.offset().unwrap_or(0);
        let mut epoch = self.position().map_or(NO_EPOCH, |position| position.epoch);
        let mut records = Vec::new();
        let mut bytes = 0;
        let leader_epoch = self.state.lock().validated_epoch.unwrap_or(NO_EPOCH);
        for batch in batches {
            if batch.end.is_some_and(|end| end <= next) {
                continue;
            }
            let batch_epoch = position::epoch_after(epoch, batch.leader_epoch, leader_epoch);
            // A delivery has a single leader epoch, so store the pending records when it changes.
            if batch_epoch != epoch {
                self.store_records(session, epoch, &std::mem::take(&mut records)).await?;
                (bytes, epoch) = (0, batch_epoch);
            }
            let (all, mut damage) =
                batch.records.map_or_else(|error| (None, Some(error)), |all| (Some(all), None));
            for record in all.into_iter().flatten() {
                match record {
                    // A batch may begin before the offset that was requested.
                    Ok(record) if record.offset < next => {}
                    Ok(record) => {
                        (next, bytes) = (record.offset.saturating_add(1), bytes + record.bytes());
                        records.extend(Some(record).filter(|record| !record.value.is_empty()));
                    }
                    Err(error) => damage = Some(error),
                }
                if bytes >= DELIVERY_BYTES {
                    self.store_records(session, epoch, &std::mem::take(&mut records)).await?;
                    bytes = 0;
                }
            }
            if let Some(error) = damage {
                self.store_records(session, epoch, &std::mem::take(&mut records)).await?;
                self.keep_aside(session, next.max(batch.offset), &batch.bytes, &error).await?;
            }
            // Compaction and transactions leave offsets without records.
            next = next.max(batch.end.unwrap_or_else(|| next.max(batch.offset).saturating_add(1)));
        }
        self.store_records(session, epoch, &records).await?;
        self.advance(session, Position { offset: next, epoch });
        Ok(())
    }

    /// Stores `records` from one leader `epoch`. Consecutive records with the same headers are delivered together.
    async fn store_records(
        &self,
        session: &Session<'_>,
        epoch: i32,
        records: &[Record],
    ) -> Result<(), SessionEnd> {
        let is_alike = |a: &Record, b: &Record| {
            a.headers == b.headers
                || [ENCODING_HEADER, TENANT_HEADER].iter().all(|name| a.header(name) == b.header(name))
        };
        let runs: Vec<&[Record]> = records.chunk_by(is_alike).collect();
        for run in runs {
            let (encoding, tenant) = match self.read_headers(session, &run[0]) {
                Ok(found) => found,
                Err(error) => {
                    for record in run {
                        self.keep_aside(session, record.offset, &record.value, &error).await?;
                    }
                    continue;
                }
            };
            let is_merged = Delivery::can_merge(encoding, self.signal)
                && (!self.signal.has_series() || session.handler.merges_samples(tenant.as_ref()));
            // A stack of the groups that remain to be stored, with the earliest on top.
            let mut open: Vec<&[Record]> = run.chunks(if is_merged { run.len() } else { 1 }).rev().collect();
            while let Some(records) = open.pop() {
                let end = Position { offset: records[records.len() - 1].offset.saturating_add(1), epoch };
                let delivery = Delivery {
                    topic: &self.id.topic,
                    partition: self.id.index,
                    member_id: &session.member.id,
                    signal: self.signal,
                    encoding,
                    tenant: tenant.as_ref(),
                    records,
                    position: self.position_text(session.id, end),
                };
                match self.store(session, &delivery).await? {
                    Ok(outcome) => self.count(session, records, &outcome),
                    Err(_) if records.len() > 1 => {
                        let (first, second) = records.split_at(records.len() / 2);
                        open.extend([second, first]);
                        continue;
                    }
                    Err(error) => {
                        self.keep_aside(session, records[0].offset, &records[0].value, &error.message())
                            .await?;
                    }
                }
                self.advance(session, end);
            }
        }
        Ok(())
    }

    fn read_headers(&self, session: &Session<'_>, record: &Record) -> Result<(Encoding, Option<Tenant>)> {
        let header = |name| {
            let value = record.header(name).filter(|value| !value.is_empty())?;
            Some(String::from_utf8_lossy(&value).into_owned())
        };
        let encoding =
            header(ENCODING_HEADER).map_or(Ok(self.encoding), |name| Encoding::parse(&name, self.signal))?;
        let tenant = match &session.consumer.tenant {
            Some(tenant) => Some(tenant.clone()),
            None => header(TENANT_HEADER).map(|name| Tenant::new(&name)).transpose()?,
        };
        Ok((encoding, tenant))
    }

    /// Passes `delivery` to the handler, and retries until it is accepted or the session ends. The inner
    /// error means that the data was rejected (400, 413 or 422), so that the delivery must be split or set
    /// aside.
    async fn store(
        &self,
        session: &Session<'_>,
        delivery: &Delivery<'_>,
    ) -> Result<Result<PushOutcome, PushError>, SessionEnd> {
        let mut pauses = super::backoff();
        while !session.is_ending() {
            if let Some(first) = delivery.records.first().filter(|record| record.time_ms > 0) {
                let age_ms = (Clock::System.now_ns() / MS_NS - first.time_ms).max(0);
                self.metrics.lag_seconds.set(age_ms as f64 / 1000.0);
            }
            let mut storing = session.handler.store(delivery);
            let result = loop {
                match tokio::time::timeout(STALL_TIME, &mut storing).await {
                    Ok(result) => break result,
                    Err(_) => session.note(
                        Failure::Store,
                        &format_args!("{}: the store or disk buffer is slow or full", self.id),
                    ),
                }
            };
            let error = match result {
                Err(error) if matches!(error.status.as_u16(), 400 | 413 | 422) => return Ok(Err(error)),
                Err(error) => error,
                // Only some streams were stored. Retrying all of them is safe, because repeating a stored one
                // changes nothing.
                Ok(PushOutcome { error: Some(error), .. }) if error.status.as_u16() == 429 => error,
                Ok(outcome) => return Ok(Ok(outcome)),
            };
            session.note(Failure::Store, &format_args!("{}: {}", self.id, error.message()));
            session.unless_ending(tokio::time::sleep(pauses.pause())).await;
        }
        Err(SessionEnd)
    }

    fn count(&self, session: &Session<'_>, records: &[Record], outcome: &PushOutcome) {
        self.metrics.records.add(records.len() as f64);
        if let Some(error) = outcome.error.as_ref().filter(|_| outcome.rejected > 0) {
            self.metrics.refused_rows.add(outcome.rejected as f64);
            tracing::warn!(
                group = %session.member.group, topic = %self.id.topic, partition = self.id.index, offset = records[0].offset,
                records = records.len(), rows = outcome.rejected, reason = %format_args!("{:.500}", error.message()),
                "data from Kafka is permanently rejected"
            );
        }
        let mut state = self.state.lock();
        let weight = if state.records > MEAN_RECORDS { 0.5 } else { 1.0 };
        state.rows = state.rows * weight + (outcome.stored + outcome.rejected) as f64;
        state.records = state.records * weight + records.len() as f64;
    }

    /// Writes a broken record to a file. Retries until that succeeds or the session ends, because the offset
    /// moves past the record afterwards.
    async fn keep_aside(
        &self,
        session: &Session<'_>,
        offset: i64,
        value: &[u8],
        reason: &(dyn std::fmt::Display + Sync),
    ) -> Result<(), SessionEnd> {
        let mut pauses = super::backoff();
        while !session.is_ending() {
            match session.consumer.broken.keep(&self.id, offset, value) {
                Ok(file) => {
                    self.metrics.broken.inc();
                    tracing::warn!(
                        group = %session.member.group, topic = %self.id.topic, partition = self.id.index, offset,
                        file = %file.display(), reason = %format_args!("{:.500}", reason.to_string()),
                        "a record from Kafka is broken and kept aside"
                    );
                    return Ok(());
                }
                Err(error) => session.note(
                    Failure::Store,
                    &format_args!(
                        "{}: cannot write the broken record {offset} below kafka-broken: {error}",
                        self.id
                    ),
                ),
            }
            session.unless_ending(tokio::time::sleep(pauses.pause())).await;
        }
        Err(SessionEnd)
    }
}

#[cfg(test)]
mod tests;
