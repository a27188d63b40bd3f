//! Stores this node's scrape records, and reads the records from the whole cluster.
//!
//! A scrape record is a sample of the `SCRAPE_DUE` metric that says when the next scrape is due. The nodes
//! exchange these samples through the metrics store: `save_records` appends the new ones once a second, and
//! `follow_records` queries them and merges them into `Scrapes`.

use super::{INTERVAL, SKEW_NS_MAX, Sources};
use api::context::SignalStore;
use base::unit::{HOUR_NS, MS_NS, SECOND_NS};
use base::{Backoff, ByteBudget, Error, Result};
use futures_util::TryStreamExt as _;
use model::sample::{METRIC_NAME, decode_float, is_stale};
use model::stream::fingerprint;
use model::{
    Append, Batch, BatchBuilder, Labels, MatchOp, Matcher, Select, Selection, Signal, Tenant, TimeRange,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use stopped_sources::{Announcement, SCRAPE_DUE, SourceKind};
use tokio::time::{Instant, sleep, timeout};

/// Time between two reads of the records: the minimum while a target seems overdue, and the maximum
/// otherwise.
const PAUSE_NS_MIN: i64 = 2 * SECOND_NS;
const PAUSE_NS_MAX: i64 = 10 * SECOND_NS;

/// Consecutive reads overlap by this much, because a record is timestamped before it is stored, and by
/// another node's clock.
const OVERLAP_NS: i64 = SKEW_NS_MAX + 15 * SECOND_NS;

const READ_TIMEOUT: Duration = Duration::from_secs(30);
const READ_BYTES_MAX: u64 = 256 << 20;

/// Older records are not read.
const HISTORY_NS_MAX: i64 = 24 * HOUR_NS;
/// Longest pause between two attempts to read the older records.
const HISTORY_PAUSE_MAX: Duration = Duration::from_secs(600);

/// The records and stale markers that wait to be stored, by their series.
type UnsavedRecords = BTreeMap<Labels, f64>;

/// How far the records have been read without a gap.
struct History {
    /// All records up to this time have been read. It is 0 until a read is complete.
    complete_until_ns: i64,
    /// After a failure, only the newest records are read until this time.
    retry_at: Instant,
    backoff: Backoff,
}

impl History {
    fn new() -> Self {
        Self {
            complete_until_ns: 0,
            retry_at: Instant::now(),
            backoff: Backoff::new(INTERVAL, HISTORY_PAUSE_MAX),
        }
    }

    fn is_complete_until(&self, time_ns: i64) -> bool {
        self.complete_until_ns > 0 && self.complete_until_ns == time_ns
    }

    fn note_complete(&mut self, now_ns: i64) {
        self.complete_until_ns = now_ns;
        self.backoff.reset();
    }
}

#[derive(Clone, Copy)]
struct Sample {
    ts_ns: i64,
    value: f64,
}

/// The newest record and the newest stale marker of each series.
#[derive(Default)]
struct NewestSamples {
    records: BTreeMap<Labels, Sample>,
    stale_markers: BTreeMap<Labels, Sample>,
}

impl NewestSamples {
    fn add(&mut self, labels: &Labels, sample: Sample) {
        let by_series = if is_stale(sample.value) { &mut self.stale_markers } else { &mut self.records };
        let newest = by_series.entry(labels.clone()).or_insert(sample);
        if sample.ts_ns > newest.ts_ns {
            *newest = sample;
        }
    }
}

impl Sources {
    /// Starts to store this node's records in `store`, and to read those of all nodes from it.
    pub(super) fn share_records(self: &Arc<Self>, store: SignalStore) {
        self.scrapes.lock().unsaved = Some(BTreeMap::new());
        *self.read_ns.lock() = 0;
        self.stops.is_loading.store(true, Relaxed);
        let sources = self.clone();
        base::task::spawn_restarting("scrape_records", move || {
            sources.clone().exchange_records(store.clone())
        });
    }

    async fn exchange_records(self: Arc<Self>, store: SignalStore) {
        tokio::join!(self.save_records(&*store.append), self.follow_records(&*store.select));
    }

    async fn save_records(&self, append: &dyn Append) {
        let mut was_failing = false;
        loop {
            sleep(INTERVAL).await;
            let records = self.take_unsaved_records();
            if records.is_empty() {
                continue;
            }
            let batch = batch_of(&records, self.clock.now_ns());
            let error = match append.append(batch.clone()).await {
                // The store may have rejected some of the series.
                Ok(ack) => ack.series_text(&batch),
                Err(error) => {
                    self.keep_stale_markers(records);
                    Some(error.to_string())
                }
            };
            let is_failing = error.is_some();
            if is_failing && !was_failing {
                tracing::warn!(error, "cannot store the records by which rules notice missing scrapes");
            }
            was_failing = is_failing;
        }
    }

    fn take_unsaved_records(&self) -> UnsavedRecords {
        match &mut self.scrapes.lock().unsaved {
            Some(unsaved) => std::mem::take(unsaved),
            None => UnsavedRecords::new(),
        }
    }

    /// Queues the stale markers among `lost_records` again, unless their series has a newer record. The next
    /// scrape repeats a lost record, but a marker is written only once.
    fn keep_stale_markers(&self, lost_records: UnsavedRecords) {
        let mut scrapes = self.scrapes.lock();
        let Some(unsaved) = &mut scrapes.unsaved else { return };
        for (labels, value) in lost_records {
            if is_stale(value) {
                unsaved.entry(labels).or_insert(value);
            }
        }
    }

    async fn follow_records(&self, select: &dyn Select) {
        let mut history = History::new();
        loop {
            sleep(INTERVAL).await;
            let now_ns = self.clock.now_ns();
            let last_read_ns = *self.read_ns.lock();
            let first_overdue_ns = self.scrapes.lock().first_overdue_ns();
            let pause_ns = match first_overdue_ns {
                Some(overdue_ns) if overdue_ns < now_ns => PAUSE_NS_MIN,
                _ => PAUSE_NS_MAX,
            };
            // The difference is negative if the clock was set back.
            let is_read_due = (now_ns - last_read_ns).abs() >= pause_ns;
            if !is_read_due || !self.can_judge_scrapes() {
                continue;
            }
            let has_nothing_to_read =
                history.is_complete_until(last_read_ns) && first_overdue_ns.is_none() && !self.has_scrapers();
            if has_nothing_to_read {
                history.note_complete(now_ns);
            } else if self.catch_up(select, &mut history, now_ns).await.is_err() {
                continue;
            }
            *self.read_ns.lock() = now_ns;
            self.update();
            self.stops.is_loading.store(false, Relaxed);
        }
    }

    /// Whether any node of the cluster scrapes.
    fn has_scrapers(&self) -> bool {
        let view = self.members.view();
        for status in view.members() {
            let Some(announcement) = Announcement::decode(&status.member.sources) else { continue };
            if announcement.sources.iter().any(|source| source.kind == SourceKind::Scraper) {
                return true;
            }
        }
        false
    }

    /// Reads all records that `history` lacks, or else only the newest. The older ones may be in a bucket that
    /// is down, which must not delay the newest. Fails if not even those can be read.
    async fn catch_up(&self, select: &dyn Select, history: &mut History, now_ns: i64) -> Result<()> {
        let is_in_backoff = Instant::now() < history.retry_at;
        if is_in_backoff {
            return self.read_records(select, now_ns, now_ns).await;
        }
        let since_ns = history.complete_until_ns.clamp(now_ns - HISTORY_NS_MAX, now_ns);
        if self.read_records(select, since_ns, now_ns).await.is_ok() {
            history.note_complete(now_ns);
            return Ok(());
        }
        self.read_records(select, now_ns, now_ns).await?;
        history.retry_at = Instant::now() + history.backoff.pause();
        Ok(())
    }

    /// Merges the records that were stored since `since_ns` into `Scrapes`.
    async fn read_records(&self, select: &dyn Select, since_ns: i64, now_ns: i64) -> Result<()> {
        let range = TimeRange::new(since_ns - OVERLAP_NS, now_ns + SKEW_NS_MAX);
        let Ok(selected) = timeout(READ_TIMEOUT, select_newest(select, range)).await else {
            return Err(Error::unavailable(format!(
                "the records of scrapes were not read within {READ_TIMEOUT:?}"
            )));
        };
        let newest = selected?;
        let mut scrapes = self.scrapes.lock();
        // A marker ends a record that is already known, so the markers come last.
        for (labels, sample) in newest.records.iter().chain(&newest.stale_markers) {
            scrapes.merge(labels, (sample.ts_ns, sample.value), range.end_ns);
        }
        Ok(())
    }
}

fn batch_of(records: &UnsavedRecords, now_ns: i64) -> Batch {
    // Samples have timestamps in whole milliseconds.
    let ts_ns = now_ns / MS_NS * MS_NS;
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, ts_ns);
    for (labels, value) in records {
        batch.add_float(labels.as_ref(), fingerprint(labels.bytes()), ts_ns, *value);
    }
    batch.build()
}

async fn select_newest(select: &dyn Select, range: TimeRange) -> Result<NewestSamples> {
    let budget = ByteBudget::new("reading of the records of scrapes", READ_BYTES_MAX);
    let mut runs = select.select(Selection {
        matchers: vec![Matcher::new(METRIC_NAME, MatchOp::Equal, SCRAPE_DUE)?],
        ..Selection::new(Tenant::single(), Signal::Sample, range, budget)
    });
    let mut newest = NewestSamples::default();
    while let Some(run) = runs.try_next().await? {
        // The rows of a run ascend in time, and nothing before its last record matters.
        for row in run.rows.rows().rev() {
            let Some(value) = decode_float(row.body) else { continue };
            newest.add(&run.stream.labels, Sample { ts_ns: row.ts_ns, value });
            if !is_stale(value) {
                break;
            }
        }
    }
    Ok(newest)
}
