//! Detail: debug logs and unsampled spans, which stay on the agent's disk until a server requests them.
//!
//! Detail has passed all stages and processors, and is stored as outbox records in a separate WAL
//! (`docs/internals/format/outbox.md`). The oldest segments are removed when this WAL is too large, or when
//! they are older than the retention.

mod answered;
mod debug_lines;
mod selection;
mod summary;

pub use selection::DetailSelection;

use crate::outbox::{Content, Importance, Part, Record, SignalRequest};
use crate::route::Servers;
use agent_config::{AgentConfig, DetailConfig};
use answered::AnsweredRequests;
use base::metrics::Registry;
use base::{Clock, Error, Result};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;
use summary::Summary;
use wal::{Position, Sync, Wal};

/// Names of the WAL, and of the list of answered requests, in the directory of the outbox.
const DIRECTORY: &str = "detail";
const ANSWERED_FILE: &str = "detail-answered.json";
/// A segment holds about 1/16 of the maximum size or of the retention at most, so that removing one loses
/// little.
const SEGMENTS_MIN: u64 = 16;
const SEGMENT_BYTES_MAX: u64 = 4 << 20;
const SIZE_BYTES_MIN: u64 = 1 << 20;
const QUEUE_BYTES: u32 = 8 << 20;
/// Interval between syncs. Records survive `kill -9` immediately, but a power failure only after this time.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between checks for expired segments, which are needed while nothing is written.
const TRIM_INTERVAL: Duration = Duration::from_secs(10);
/// Approximate size of the content that one read returns.
const PORTION_BYTES: u64 = 1 << 20;

/// Position before all records.
pub const START: Position = Position { segment: 0, sequence: 0 };

/// The agent's local store of debug logs and unsampled spans.
#[derive(Debug)]
pub struct Detail {
    config: DetailConfig,
    clock: Clock,
    wal: Wal,
    /// Summary of each segment with records.
    segments: Mutex<BTreeMap<u64, Summary>>,
    /// Held while the WAL is appended to or trimmed, so that `segments` describes it.
    writing: tokio::sync::Mutex<()>,
    /// Requests from servers that have been answered in full.
    pub answered: AnsweredRequests,
}

/// Selected detail from some records.
#[derive(Debug)]
pub struct Portion {
    /// Lines and spans.
    pub record: Record,
    /// Number of lines.
    pub lines: u64,
    /// Number of spans.
    pub spans: u64,
    /// Position at which the next read continues.
    pub next: Position,
    /// Whether the read reached the current end of the store.
    pub is_last: bool,
}

/// Checks the settings of detail.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a size or retention that is too small, or if no server could request
/// detail.
pub fn check(config: &AgentConfig) -> Result<()> {
    let DetailConfig { enabled, max_size, retention, .. } = &config.detail;
    let mut clients = config.clients.iter().chain(&config.client);
    let refusal = if !enabled {
        return Ok(());
    } else if max_size.0 < SIZE_BYTES_MIN {
        format!("detail.max_size is {} bytes; it must be at least 1MiB", max_size.0)
    } else if retention.is_zero() {
        "detail.retention is 0; set a time such as 24h".to_owned()
    } else if !clients.any(|client| {
        client.otlp_url.is_empty()
            && client.local_target().is_none()
            && client.kafka_producer.is_none()
            && !client.report_interval.is_zero()
    }) {
        "detail.enabled needs a client with a url and a report_interval above 0, so that its server can \
         request detail"
            .to_owned()
    } else {
        return Ok(());
    };
    Err(Error::invalid(refusal))
}

impl Detail {
    /// Opens the detail store under `directory`, and indexes its records. Does blocking disk I/O. Must be
    /// called inside a tokio runtime.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub fn open(
        directory: &Path,
        config: &DetailConfig,
        clock: Clock,
        registry: Registry,
    ) -> Result<Arc<Self>> {
        let options = wal::Options {
            segment_bytes: (config.max_size.0 / SEGMENTS_MIN).min(SEGMENT_BYTES_MAX),
            queue_bytes: QUEUE_BYTES,
            sync: Sync::Interval(SYNC_INTERVAL),
            version: 1,
            name: "detail",
            registry,
        };
        let (wal, replay) = Wal::open(&directory.join(DIRECTORY), options)?;
        let mut segments = BTreeMap::<u64, Summary>::new();
        for record in replay {
            let record = record?;
            segments.entry(record.position.segment).or_default().merge(Summary::of_payload(&record.payload));
        }
        let detail = Arc::new(Self {
            config: config.clone(),
            clock,
            wal,
            segments: Mutex::new(segments),
            writing: tokio::sync::Mutex::default(),
            answered: AnsweredRequests::load(directory.join(ANSWERED_FILE)),
        });
        let weak = Arc::downgrade(&detail);
        base::task::spawn_restarting("detail_retention", move || trim_regularly(weak.clone()));
        Ok(detail)
    }

    /// Moves the debug lines of `record` into this store. If the write fails, they stay in `record` and are
    /// sent like other lines.
    pub async fn take_debug_lines(&self, record: &mut Record) {
        if !self.config.debug_lines {
            return;
        }
        let (debug, others) = debug_lines::split(&record.parts);
        if !debug.is_empty() && self.append(debug).await {
            record.parts = others;
        }
    }

    /// Whether unsampled spans are stored.
    pub fn keeps_spans(&self) -> bool {
        self.config.unsampled_spans
    }

    /// Stores requests with unsampled spans, each together with the servers that it is meant for.
    pub async fn keep_spans(&self, requests: Vec<(SignalRequest, Servers)>) {
        let mut parts = Vec::new();
        let mut bytes = 0;
        for (request, servers) in requests {
            bytes += request.body.len() as u64;
            parts.push(Part { servers, importance: Importance::Low, content: Content::Request(request) });
            if bytes >= PORTION_BYTES {
                bytes = 0;
                self.append(std::mem::take(&mut parts)).await;
            }
        }
        if !parts.is_empty() {
            self.append(parts).await;
        }
    }

    /// Appends `parts` as one record. Returns whether the write succeeded.
    async fn append(&self, parts: Vec<Part>) -> bool {
        let summary = Summary::of_parts(&parts, self.clock.now_ns());
        let record = Record { positions: summary.encode(), parts };
        let append = async {
            let payload = record.encode()?;
            let _writing = self.writing.lock().await;
            self.trim(payload.len() as u64).await?;
            let position = self.wal.append(payload).await?;
            self.segments.lock().entry(position.segment).or_default().merge(summary);
            Ok::<_, Error>(())
        };
        let report = |error: &Error| tracing::warn!(%error, "cannot keep detail; debug lines are sent, unsampled spans are dropped");
        append.await.inspect_err(report).is_ok()
    }

    /// Removes the oldest segments while they have expired or leave no room for `new_bytes`. The caller must
    /// hold `writing`.
    async fn trim(&self, new_bytes: u64) -> Result<()> {
        let now_ns = self.clock.confirmed_ns();
        let retention_ns = self.config.retention.ns();
        // Only closed segments can be removed. On a quiet agent the newest segment never fills up, so it is
        // closed once its first record is older than a fraction of the retention.
        let closes_before_ns = now_ns.saturating_sub(retention_ns / SEGMENTS_MIN as i64);
        let newest = self.wal.segment_sizes().into_keys().next_back().unwrap_or(0);
        let is_old =
            self.segments.lock().get(&newest).is_some_and(|summary| summary.written().0 < closes_before_ns);
        let open_segment = if is_old { self.wal.rotate().await?.segment } else { newest };
        let mut sizes = self.wal.segment_sizes();
        let mut bytes = sizes.values().sum::<u64>() + new_bytes;
        sizes.retain(|segment, _| *segment < open_segment);
        let mut first_kept = None;
        for (segment, size) in sizes {
            let written_ns =
                self.segments.lock().get(&segment).map_or(i64::MIN, |summary| summary.written().1);
            if bytes <= self.config.max_size.0 && written_ns >= now_ns.saturating_sub(retention_ns) {
                break;
            }
            bytes -= size;
            first_kept = Some(segment + 1);
        }
        let Some(segment) = first_kept else { return Ok(()) };
        self.wal.truncate_before(Position { segment, sequence: 0 }).await?;
        self.segments.lock().retain(|known, _| *known >= segment);
        Ok(())
    }

    /// Returns the tenants whose detail may be sent to `server`. [`crate::outbox::CLIENT_TENANT`] means the client's own tenant.
    pub fn tenants(&self, server: &str) -> BTreeSet<String> {
        self.segments.lock().values().flat_map(|summary| summary.tenants(server)).map(str::to_owned).collect()
    }

    /// Reads the next portion of the detail that matches `selection`, starting at `from`. Segments and
    /// records whose summaries rule out a match are skipped without decoding. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub fn read(&self, selection: &DetailSelection, from: Position) -> Result<Portion> {
        let mut portion =
            Portion { record: Record::default(), lines: 0, spans: 0, next: from, is_last: false };
        let mut reader = self.wal.reader(from);
        let mut checked_segment = None;
        let mut bytes = 0;
        while bytes < PORTION_BYTES {
            let at = reader.position().segment;
            if checked_segment != Some(at) {
                let segments = self.segments.lock();
                let wanted = segments.range(at..).find(|(_, summary)| summary.may_have(selection));
                let Some((&segment, _)) = wanted else { return Ok(Portion { is_last: true, ..portion }) };
                if segment > at {
                    reader.skip_to(Position { segment, sequence: 0 });
                }
                checked_segment = Some(segment);
            }
            let Some(stored) = reader.next_record()? else { return Ok(Portion { is_last: true, ..portion }) };
            portion.next = reader.position();
            if !Summary::of_payload(&stored.payload).may_have(selection) {
                continue;
            }
            match Record::decode(&stored.payload) {
                Ok(record) => bytes += selection.add(&record, &mut portion),
                Err(error) => tracing::warn!(%error, "detail on the disk is damaged"),
            }
        }
        Ok(portion)
    }

    /// Closes the WAL, so that it can be opened again.
    pub async fn close(&self) {
        self.wal.close().await;
    }
}

async fn trim_regularly(detail: Weak<Detail>) {
    loop {
        tokio::time::sleep(TRIM_INTERVAL).await;
        let Some(detail) = detail.upgrade() else { return };
        let _writing = detail.writing.lock().await;
        if let Err(error) = detail.trim(0).await {
            tracing::warn!(%error, "cannot remove old detail");
        }
    }
}

#[cfg(test)]
mod tests;
