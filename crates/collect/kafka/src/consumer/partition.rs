//! Stores the records of one partition in their order, and moves its offset behind what is stored.

use super::delivery::Delivery;
use super::metrics::{Failure, PartitionMetrics};
use super::session::Session;
use crate::batch::{Batches, Record};
use crate::encoding::{ENCODING_HEADER, Encoding, TENANT_HEADER};
use crate::protocol::PartitionId;
use crate::protocol::log::PartitionData;
use base::unit::MS_NS;
use base::{Clock, Error, Result};
use model::{Signal, Tenant};
use parking_lot::Mutex;
use wire::port::{PushError, PushOutcome};

/// Bytes of records that are stored at once.
const DELIVERY_BYTES: usize = 1 << 20;
/// Records after which the earlier ones weigh half as much in the rows per record.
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
    /// Address of the leader.
    pub leader: Option<String>,
    /// Offset of the first record that is not stored; `None` until the start is known.
    pub offset: Option<i64>,
    /// Offset that this session has committed.
    pub committed: Option<i64>,
    end: i64,
    /// Rows and records that were stored lately.
    rows: f64,
    records: f64,
}

/// The session has ended before all records were stored.
struct SessionEnd;

/// Text that says how far `session` has stored a partition.
pub fn position_text(session: u64, offset: i64) -> String {
    format!("{session:x} {offset}")
}

impl State {
    fn rows_per_record(&self) -> f64 {
        if self.rows > 0.0 && self.records > 0.0 { self.rows / self.records } else { 1.0 }
    }
}

impl Partition {
    /// A partition that goes on at the committed offset, whose text has the session that made it and the rows per record. A `known`
    /// position of the same session is more recent. One of another session is not: somebody has read on, or has reset the group.
    pub fn new(
        id: PartitionId,
        (signal, encoding): (Signal, Encoding),
        (committed, text): (i64, String),
        known: &[Option<String>],
        metrics: PartitionMetrics,
    ) -> Self {
        let (session, rows) = text.split_once(' ').unwrap_or_default();
        let positions = known.iter().flatten().filter_map(|position| position.split_once(' '));
        let later = positions.filter(|(of, _)| *of == session).filter_map(|(_, offset)| offset.parse().ok());
        let offset = (committed >= 0).then(|| later.fold(committed, i64::max));
        let rows = rows.parse().ok().filter(|rows: &f64| rows.is_normal() && *rows > 0.0);
        let state = State {
            offset,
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

    pub fn offset(&self) -> Option<i64> {
        self.state.lock().offset
    }

    pub fn leader(&self) -> Option<String> {
        self.state.lock().leader.clone()
    }

    /// The offset with its text, if it is not committed yet.
    pub fn to_commit(&self, session: u64) -> Option<(i64, String)> {
        let state = self.state.lock();
        let offset = state.offset.filter(|_| state.offset != state.committed)?;
        let rows = if state.rows > 0.0 { state.rows_per_record() } else { 0.0 };
        Some((offset, format!("{session:x} {rows:.2}")))
    }

    /// Notes the offset behind the last record.
    pub fn note_end(&self, end: i64) {
        let mut state = self.state.lock();
        state.end = end;
        let lag = state.offset.map_or(0, |offset| end.saturating_sub(offset).max(0));
        self.metrics.lag_records.set(lag as f64);
        if lag == 0 {
            self.metrics.lag_seconds.set(0.0);
        }
    }

    fn move_to(&self, session: &Session<'_>, offset: i64) {
        let mut state = self.state.lock();
        state.offset = Some(offset);
        let end = state.end;
        drop(state);
        self.note_end(end);
        session.progress.notify_one();
    }

    fn advance(&self, session: &Session<'_>, offset: i64) {
        if self.offset() < Some(offset) {
            self.move_to(session, offset);
        }
    }

    /// Goes on after the broker has said that the offset is outside of the partition.
    pub fn move_inside(&self, session: &Session<'_>, earliest: i64, latest: i64) -> Result<()> {
        let (offset, group, PartitionId { topic, index }) =
            (self.offset().unwrap_or(0), &session.member.group, &self.id);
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
        } else {
            return Err(Error::unavailable(format!(
                "{}: the broker does not have the offset {offset} yet",
                self.id
            )));
        }
        self.move_to(session, earliest);
        Ok(())
    }

    /// Stores the records of an answer, as far as the session lasts.
    pub async fn store_all(&self, session: &Session<'_>, fetched: PartitionData) -> Result<()> {
        self.note_end(fetched.end);
        let (start, has_bytes) = (self.offset(), !fetched.batches.is_empty());
        let result = self.store_batches(session, Batches::new(fetched.batches, fetched.aborted)).await;
        match result.is_ok() && has_bytes && self.offset() == start {
            true => Err(Error::unavailable(format!(
                "{}: the broker sends no complete batch; raise max_fetch_size",
                self.id
            ))),
            false => Ok(()),
        }
    }

    async fn store_batches(&self, session: &Session<'_>, batches: Batches) -> Result<(), SessionEnd> {
        let mut next = self.offset().unwrap_or(0);
        let (mut records, mut bytes) = (Vec::new(), 0);
        for batch in batches {
            if batch.end.is_some_and(|end| end <= next) {
                continue;
            }
            let (all, mut damage) =
                batch.records.map_or_else(|error| (None, Some(error)), |all| (Some(all), None));
            for record in all.into_iter().flatten() {
                match record {
                    // A batch may begin before the offset that was asked for.
                    Ok(record) if record.offset < next => {}
                    Ok(record) => {
                        (next, bytes) = (record.offset.saturating_add(1), bytes + record.bytes());
                        records.extend(Some(record).filter(|record| !record.value.is_empty()));
                    }
                    Err(error) => damage = Some(error),
                }
                if bytes >= DELIVERY_BYTES {
                    self.store_records(session, &std::mem::take(&mut records)).await?;
                    bytes = 0;
                }
            }
            if let Some(error) = damage {
                self.store_records(session, &std::mem::take(&mut records)).await?;
                self.keep_aside(session, next.max(batch.offset), &batch.bytes, &error).await?;
            }
            // Compaction and transactions leave offsets without records.
            next = next.max(batch.end.unwrap_or_else(|| next.max(batch.offset).saturating_add(1)));
        }
        self.store_records(session, &records).await?;
        self.advance(session, next);
        Ok(())
    }

    /// Stores `records`, of which neighbours with the same headers go together.
    async fn store_records(&self, session: &Session<'_>, records: &[Record]) -> Result<(), SessionEnd> {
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
                && (self.signal != Signal::Sample || session.handler.merges_samples(tenant.as_ref()));
            let mut open: Vec<&[Record]> = run.chunks(if is_merged { run.len() } else { 1 }).rev().collect();
            while let Some(records) = open.pop() {
                let end = records[records.len() - 1].offset.saturating_add(1);
                let delivery = Delivery {
                    topic: &self.id.topic,
                    partition: self.id.index,
                    member_id: &session.member.id,
                    signal: self.signal,
                    encoding,
                    tenant: tenant.as_ref(),
                    records,
                    position: position_text(session.id, end),
                };
                match self.store(session, &delivery).await? {
                    Ok(outcome) => self.count(session, records, &outcome),
                    Err(_) if records.len() > 1 => {
                        let (first, second) = records.split_at(records.len() / 2);
                        open.extend([second, first]);
                        continue;
                    }
                    Err(error) => {
                        self.keep_aside(session, end - 1, &records[0].value, &error.message()).await?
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

    /// Gives `delivery` to the handler until that takes it, or until it should be tried in parts or kept aside.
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
            let error = match session.handler.store(delivery).await {
                Err(error) if matches!(error.status.as_u16(), 400 | 413 | 422) => return Ok(Err(error)),
                Err(error) => error,
                // Some streams are stored. Repeating them changes nothing.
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
                "rows from Kafka are refused for good"
            );
        }
        let mut state = self.state.lock();
        let weight = if state.records > MEAN_RECORDS { 0.5 } else { 1.0 };
        state.rows = state.rows * weight + (outcome.stored + outcome.rejected) as f64;
        state.records = state.records * weight + records.len() as f64;
    }

    /// Writes a broken record to a file. The partition waits until that works, because its offset then moves on.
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
