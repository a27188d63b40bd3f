//! Stores this node's scrape records, and reads the records from the whole cluster.
//!
//! A scrape record is a sample of the `SCRAPE_DUE` metric that says when the next scrape is due. The nodes
//! exchange these samples through the metrics store: `save_records` appends the new ones once a second, and
//! `follow_records` queries them and merges them into `Scrapes`.

use super::{INTERVAL, SKEW_NS_MAX, Sources};
use api::context::SignalStore;
use base::unit::{HOUR_NS, MS_NS, SECOND_NS};
use base::{Backoff, ByteBudget, Result};
use futures_util::TryStreamExt as _;
use model::sample::{METRIC_NAME, decode_float, is_stale};
use model::stream::fingerprint;
use model::{Append, BatchBuilder, MatchOp, Matcher, Select, Selection, Signal, Tenant, TimeRange};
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

impl Sources {
    pub(super) fn share_records(self: &Arc<Self>, store: SignalStore) {
        self.scrapes.lock().unsaved = Some(BTreeMap::new());
        *self.read_ns.lock() = 0;
        self.stops.is_loading.store(true, Relaxed);
        let sources = self.clone();
        base::task::spawn_restarting("scrape_records", move || {
            let (sources, store) = (sources.clone(), store.clone());
            async move {
                _ = tokio::join!(sources.save_records(&*store.append), sources.follow_records(&*store.select))
            }
        });
    }

    async fn save_records(&self, append: &dyn Append) {
        let mut is_failing = false;
        loop {
            sleep(INTERVAL).await;
            let Some(samples) =
                self.scrapes.lock().unsaved.as_mut().map(std::mem::take).filter(|all| !all.is_empty())
            else {
                continue;
            };
            let now_ns = self.clock.now_ns() / MS_NS * MS_NS;
            let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, now_ns);
            for (labels, value) in &samples {
                batch.add_float(labels.as_ref(), fingerprint(labels.bytes()), now_ns, *value);
            }
            let batch = batch.build();
            let result = append.append(batch.clone()).await;
            let error =
                result.as_ref().map_or_else(|error| Some(error.to_string()), |ack| ack.series_text(&batch));
            // Logs only the first of consecutive failures.
            if !std::mem::replace(&mut is_failing, error.is_some()) && is_failing {
                tracing::warn!(error, "cannot store the records by which rules notice missing scrapes");
            }
            // The next scrape writes a lost record again, but a stale marker is written only once, so retry
            // it.
            if let (Err(_), Some(unsaved)) = (result, &mut self.scrapes.lock().unsaved) {
                for (labels, marker) in samples.into_iter().filter(|(_, value)| is_stale(*value)) {
                    unsaved.entry(labels).or_insert(marker);
                }
            }
        }
    }

    async fn follow_records(&self, select: &dyn Select) {
        // All records up to `whole_ns` have been read. Older records may be in a bucket that is down, which
        // must not delay reading the newest ones.
        let (mut whole_ns, mut retry_at) = (0, Instant::now());
        let mut backoff = Backoff::new(INTERVAL, Duration::from_secs(600));
        loop {
            sleep(INTERVAL).await;
            let (now_ns, read_ns) = (self.clock.now_ns(), *self.read_ns.lock());
            let overdue_ns = self.scrapes.lock().first_overdue_ns();
            let pause_ns = if overdue_ns.is_some_and(|ns| ns < now_ns) { PAUSE_NS_MIN } else { PAUSE_NS_MAX };
            if (now_ns - read_ns).abs() < pause_ns || !self.can_judge_scrapes() {
                continue;
            }
            let read = async |since_ns: i64| {
                let range = TimeRange::new(since_ns - OVERLAP_NS, now_ns + SKEW_NS_MAX);
                matches!(timeout(READ_TIMEOUT, self.read_records(select, range)).await, Ok(Ok(())))
            };
            // Nothing needs to be read if all earlier records have been read and no node scrapes.
            let is_idle = whole_ns > 0 && whole_ns == read_ns && overdue_ns.is_none() && !self.has_scrapers();
            let tries_all = retry_at <= Instant::now();
            // Try to read everything since `whole_ns`, going back at most a day. If that fails or is in
            // backoff, read only the newest records.
            if is_idle || (tries_all && read(whole_ns.clamp(now_ns - 24 * HOUR_NS, now_ns)).await) {
                whole_ns = now_ns;
                backoff.reset();
            } else if !read(now_ns).await {
                continue;
            } else if tries_all {
                retry_at = Instant::now() + backoff.pause();
            }
            *self.read_ns.lock() = now_ns;
            self.update();
            self.stops.is_loading.store(false, Relaxed);
        }
    }

    fn has_scrapers(&self) -> bool {
        let view = self.members.view();
        let all = view.members().iter().filter_map(|status| Announcement::decode(&status.member.sources));
        all.flat_map(|announcement| announcement.sources).any(|source| source.kind == SourceKind::Scraper)
    }

    async fn read_records(&self, select: &dyn Select, range: TimeRange) -> Result<()> {
        let budget = ByteBudget::new("reading of the records of scrapes", READ_BYTES_MAX);
        let mut runs = select.select(Selection {
            matchers: vec![Matcher::new(METRIC_NAME, MatchOp::Equal, SCRAPE_DUE)?],
            ..Selection::new(Tenant::single(), Signal::Sample, range, budget)
        });
        // Holds the newest record and the newest stale marker of each series. The key starts with whether the
        // sample is a stale marker, so the markers are merged after all records.
        let mut newest = BTreeMap::new();
        while let Some(run) = runs.try_next().await? {
            for (ts_ns, value) in
                run.rows.rows().rev().filter_map(|row| Some((row.ts_ns, decode_float(row.body)?)))
            {
                let known =
                    newest.entry((is_stale(value), run.stream.labels.clone())).or_insert((ts_ns, value));
                if known.0 < ts_ns {
                    *known = (ts_ns, value);
                }
                if !is_stale(value) {
                    break;
                }
            }
        }
        let mut scrapes = self.scrapes.lock();
        for ((_, labels), sample) in newest {
            scrapes.merge(&labels, sample, range.end_ns);
        }
        Ok(())
    }
}
