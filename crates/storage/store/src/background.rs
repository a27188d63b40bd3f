//! Background work of a store: flushes, catalogue refresh, removal of idle streams, compaction and retention.
//!
//! `run` starts the loops in three stages. Flushes are among those that start as soon as the store is ready.
//! The catalogue refresh starts once the catalogue is read, and maintenance once the names of all blocks are
//! known. Most loops wake up once per tick, and run a *round* (one pass of a job) when its `Schedule` is due.

use crate::compact::CompactionMode;
use crate::engine::{Engine, Phase};
use crate::flush::FlushReason;
use crate::label_aggregation::PLAN_BYTES;
use crate::metrics::CATALOGUE_BYTES;
use crate::on_drop::OnDrop;
use crate::tenant::TenantState;
use base::unit::{HOUR_NS, MINUTE_NS, Period};
use config::Config;
use model::{BoxFuture, TimeRange};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Interval between searches for orphaned objects. Each search lists the whole bucket.
const ORPHAN_INTERVAL: Period = Period(6 * HOUR_NS);
/// Interval between checks for new catalogue entries of other processes.
const REFRESH_INTERVAL: Period = Period::seconds(60);
/// Delay before the older blocks of a large catalogue are read, unless a query needs them sooner. It gives
/// priority to clients that have waited for the startup.
const OLDER_BLOCKS_PAUSE: Period = Period::seconds(10);
/// How often the metric that counts the days maintained by this process is updated.
const SHARE_INTERVAL: Period = Period::seconds(10);
/// Interval between searches for copies whose rows are in blocks.
const COPIES_INTERVAL: Period = Period::seconds(10);
/// Interval between checks whether lost blocks have returned or were given up.
const LOST_BLOCKS_INTERVAL: Period = Period::seconds(10);
/// Maximum interval between searches for rows beyond their retention period.
const RETENTION_INTERVAL: Period = Period(10 * MINUTE_NS);
/// Replaces [`RETENTION_INTERVAL`] while the bucket or the disk is full. On a full disk it only matters for
/// blocks that must be rewritten, because [`crate::disk_space`] removes whole blocks.
const URGENT_RETENTION_INTERVAL: Period = Period(MINUTE_NS);

/// Longest time from the start of a failed round to the next one. It is shorter than the pending period of
/// the alert about the failure, so that a single failure pages nobody.
const RETRY_INTERVAL: Period = Period(2 * MINUTE_NS);

/// Minimum size at which the WAL is emptied because disk space is short. Emptying a smaller WAL would only
/// write tiny blocks.
const LOG_BYTES_MIN: u64 = 8 << 20;

/// Schedule of a periodic task.
struct Schedule {
    period: Period,
    last_ns: i64,
}

impl Schedule {
    fn new(period: Period, now_ns: i64) -> Self {
        Self { period, last_ns: now_ns }
    }

    /// Whether the period has passed, or the clock was set back. Starts the next period if so. A period of 0 disables the task.
    fn is_due(&mut self, now_ns: i64) -> bool {
        let elapsed_ns = now_ns.saturating_sub(self.last_ns);
        let due = self.period.ns() > 0 && !(0..self.period.ns()).contains(&elapsed_ns);
        if due {
            self.last_ns = now_ns;
        }
        due
    }

    /// If the round `has_failed`, shortens the period that has just begun to at most `RETRY_INTERVAL`.
    fn retry_if(&mut self, has_failed: bool) {
        if has_failed {
            self.last_ns = self.last_ns.saturating_sub((self.period.ns() - RETRY_INTERVAL.ns()).max(0));
        }
    }
}

/// Schedules of the rounds that destroy data.
struct RetentionSchedules {
    /// See [`crate::SizeLimits::revision`].
    revision: u64,
    retention: Schedule,
    urgent: Schedule,
    row_retention: Schedule,
    aggregation: Schedule,
    downsampling: Schedule,
}

impl RetentionSchedules {
    fn new(engine: &Engine, now_ns: i64) -> Self {
        let revision = (engine.size_limits)().revision;
        let retention = retention_interval(engine);
        let rewriting = rewriting_interval(&engine.config);
        Self {
            revision,
            retention: Schedule::new(retention, now_ns),
            urgent: Schedule::new(retention.min(URGENT_RETENTION_INTERVAL), now_ns),
            row_retention: Schedule::new(retention, now_ns),
            aggregation: Schedule::new(rewriting, now_ns),
            downsampling: Schedule::new(rewriting, now_ns),
        }
    }

    /// Begins all periods again if a reload has changed the settings.
    fn follow(&mut self, engine: &Engine, now_ns: i64) -> &mut Self {
        if (engine.size_limits)().revision != self.revision {
            *self = Self::new(engine, now_ns);
        }
        self
    }
}

/// Runs the background work until the store shuts down.
pub async fn run(engine: Arc<Engine>) {
    let mut phase = engine.phase();
    let served = phase.wait_for(|phase| !matches!(phase, Phase::Opening | Phase::Replaying { .. })).await;
    if !served.is_ok_and(|phase| *phase == Phase::Ready) {
        return;
    }
    // Separate loops, so that flushes continue while the bucket does not respond. They end when the group is dropped.
    let mut loops = base::task::Group::new();
    spawn_loop(&mut loops, "new_keys", &engine, |engine| Box::pin(crate::key_index::run_key_loops(engine)));
    spawn_loop(&mut loops, "flush", &engine, |engine| Box::pin(run_flush_loop(engine)));
    spawn_loop(&mut loops, "copy_cleanup", &engine, |engine| Box::pin(run_copies_loop(engine)));
    spawn_loop(&mut loops, "lost_blocks", &engine, |engine| Box::pin(run_lost_blocks_loop(engine)));
    let mut ended = std::pin::pin!(async { drop(phase.wait_for(|phase| *phase != Phase::Ready).await) });
    tokio::select! {
        () = read_older_blocks(&engine) => {}
        () = &mut ended => return,
    }
    spawn_loop(&mut loops, "catalogue", &engine, |engine| Box::pin(run_catalogue_loop(engine)));
    // The following loops need the names of all blocks, because they treat an unknown block as deleted.
    tokio::select! {
        () = read_blocks_for_maintenance(&engine) => {}
        () = &mut ended => return,
    }
    spawn_loop(&mut loops, "retention", &engine, |engine| Box::pin(run_retention_loop(engine)));
    spawn_loop(&mut loops, "compaction", &engine, |engine| Box::pin(run_compaction_loop(engine)));
    spawn_loop(&mut loops, "dense_encoding", &engine, |engine| Box::pin(run_dense_encoding_loop(engine)));
    spawn_loop(&mut loops, "key_index", &engine, |engine| Box::pin(run_key_index_loop(engine)));
    ended.await;
}

/// Starts a loop that begins again after a panic. That is safe because each step of a loop may be dropped at any point, and no
/// lock of the store is poisoned.
fn spawn_loop(
    loops: &mut base::task::Group,
    name: &'static str,
    engine: &Arc<Engine>,
    run_loop: fn(&Arc<Engine>) -> BoxFuture<'_, ()>,
) {
    let engine = engine.clone();
    loops.spawn_restarting(name, move || {
        let engine = engine.clone();
        async move { run_loop(&engine).await }
    });
}

/// Whether this process takes part in the maintenance of the store's signal.
fn takes_part(engine: &Engine) -> bool {
    engine.division.takes_part(engine.signal)
}

/// Runs `round` only if `is_own`, that is, if this process is responsible for the work.
async fn only_if<T>(is_own: bool, round: impl Future<Output = base::Result<T>>) -> base::Result<()> {
    if is_own { round.await.map(drop) } else { Ok(()) }
}

/// Waits until the catalogue has been read from the bucket, and either holds all blocks or can load the older
/// blocks by day.
async fn read_older_blocks(engine: &Engine) {
    while !engine.catalogue.is_read() {
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
    while !engine.catalogue.state().is_complete() {
        tokio::time::sleep(OLDER_BLOCKS_PAUSE.duration()).await;
        match engine.catalogue.states_in_memory().await {
            Ok(_) => return,
            Err(error) => {
                tracing::warn!(%error, "cannot read the older blocks of the catalogue; will try again");
            }
        }
    }
}

/// Returns when this process takes part in the maintenance of the signal, and its catalogue has the names of all blocks.
async fn read_blocks_for_maintenance(engine: &Engine) {
    loop {
        if !takes_part(engine) {
            tokio::time::sleep(engine.config.tuning.tick.duration()).await;
            continue;
        }
        let Err(error) = engine.catalogue.state_for_maintenance().await else { return };
        tracing::warn!(%error, "cannot read all blocks of the catalogue for compaction and retention; will try again");
        tokio::time::sleep(OLDER_BLOCKS_PAUSE.duration()).await;
    }
}

async fn run_catalogue_loop(engine: &Engine) {
    let mut measuring = Schedule::new(SHARE_INTERVAL, 0);
    let mut refresh = Schedule::new(REFRESH_INTERVAL, engine.clock.now_ns());
    let mut measured = None;
    loop {
        if measuring.is_due(engine.clock.now_ns()) {
            engine.measure_share();
            measure_blocks(engine, &mut measured);
            engine.note_tombstones();
        }
        if refresh.is_due(engine.clock.now_ns()) {
            if let Err(error) = engine.catalogue.refresh_if_changed().await {
                tracing::warn!(%error, "cannot read new catalogue entries; will try again");
            } else if let Err(error) = engine.catalogue.maintain().await {
                tracing::warn!(%error, "cannot check the parts of the catalogue; will try again");
            } else if engine.division.leads(engine.signal)
                && let Err(error) = engine.catalogue.check_base().await
            {
                tracing::warn!(%error, "cannot check whether the catalogue is whole; will try again");
            }
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

/// Updates the metric of the size of all blocks, unless the catalogue is unchanged. `measured` holds the
/// catalogue's sequence number at the previous call. While the catalogue is incomplete, it is `None` and the
/// metric is removed.
fn measure_blocks(engine: &Engine, measured: &mut Option<u64>) {
    let state = engine.catalogue.state();
    let sequence = state.is_complete().then_some(state.sequence);
    if std::mem::replace(measured, sequence) == sequence {
        return;
    }
    let blocks = state.tenants().flat_map(|tenant| state.blocks(tenant, TimeRange::ALL));
    let (stored_bytes, raw_bytes) =
        blocks.fold((0, 0), |(stored, raw), meta| (stored + meta.size_bytes, raw + meta.raw_bytes));
    for (form, bytes) in [("stored", stored_bytes), ("raw", raw_bytes)] {
        let labels = [engine.signal.name(), form];
        match sequence {
            Some(_) => engine.registry.gauge(&CATALOGUE_BYTES, &labels).set(bytes as f64),
            None => engine.registry.remove(&CATALOGUE_BYTES, &labels),
        }
    }
}

/// Keeps the list of lost blocks current. It makes no request while nothing is lost or suspected.
async fn run_lost_blocks_loop(engine: &Engine) {
    let mut rechecking = Schedule::new(LOST_BLOCKS_INTERVAL, engine.clock.now_ns());
    let mut has_failed = false;
    loop {
        if rechecking.is_due(engine.clock.now_ns()) || !has_failed && engine.has_unchecked_blocks() {
            let checked = engine.check_lost_blocks().await;
            has_failed = checked.is_err();
            if let Err(error) = checked
                && !engine.bucket.is_outage(&error)
            {
                tracing::warn!(%error, "cannot check whether blocks are lost; will try again");
            }
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

async fn run_flush_loop(engine: &Arc<Engine>) {
    loop {
        if engine.can_truncate_log.swap(false, Ordering::Relaxed) {
            engine.try_truncate_log().await;
        }
        start_due_flushes(engine);
        tokio::select! {
            () = tokio::time::sleep(engine.config.tuning.tick.duration()) => {}
            () = engine.wake.notified() => {}
        }
    }
}

/// Interval between searches for rows beyond their retention period. As in Loki, a shorter interval of the
/// compactor applies to retention as well.
fn retention_interval(engine: &Engine) -> Period {
    if engine.has_retention() { rewriting_interval(&engine.config) } else { Period(0) }
}

/// Returns the interval between searches for blocks to expire, aggregate or downsample.
pub fn rewriting_interval(config: &Config) -> Period {
    match config.compactor.compaction_interval {
        Period(0) => RETENTION_INTERVAL,
        interval => interval.min(RETENTION_INTERVAL),
    }
}

/// Waits until the clock has a confirmed time, and returns that time.
async fn wait_for_confirmed_time(engine: &Engine) -> i64 {
    while !engine.clock.has_confirmed_time() {
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
    engine.clock.confirmed_ns()
}

async fn run_retention_loop(engine: &Engine) {
    let mut schedules = RetentionSchedules::new(engine, wait_for_confirmed_time(engine).await);
    loop {
        let now_ns = engine.clock.confirmed_ns();
        let RetentionSchedules { retention, urgent, .. } = schedules.follow(engine, now_ns);
        let is_urgent = urgent.is_due(now_ns) && engine.bucket.is_full();
        if retention.is_due(now_ns) || is_urgent {
            let round = engine.retain(now_ns);
            retention.retry_if(engine.run_round("remove blocks beyond their retention period", round).await);
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

/// Drops copies of rows that are in blocks.
async fn run_copies_loop(engine: &Engine) {
    let mut cleaning = Schedule::new(COPIES_INTERVAL, engine.clock.now_ns());
    loop {
        if cleaning.is_due(engine.clock.now_ns())
            && engine.catalogue.is_read()
            && let Some(copies) = engine.copies.get()
            && let Err(error) = copies.clean(&engine.catalogue.state()).await
        {
            tracing::warn!(%error, "cannot drop copies of data that is already in blocks; will try again");
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

/// Runs compaction and the jobs that rewrite blocks. They can take long, so retention has its own loop.
async fn run_compaction_loop(engine: &Engine) {
    let now_ns = wait_for_confirmed_time(engine).await;
    let mut compaction = Schedule::new(engine.config.compactor.compaction_interval, now_ns);
    let mut orphans = Schedule::new(ORPHAN_INTERVAL, now_ns.saturating_sub(ORPHAN_INTERVAL.ns()));
    let mut schedules = RetentionSchedules::new(engine, now_ns);
    loop {
        let now_ns = engine.clock.confirmed_ns();
        let RetentionSchedules { retention, urgent, row_retention, aggregation, downsampling, .. } =
            schedules.follow(engine, now_ns);
        let is_urgent = urgent.is_due(now_ns) && engine.is_disk_full();
        // Rules for single rows come first: their rewrite also removes expired streams, so a block is rewritten once.
        if row_retention.is_due(now_ns) {
            let round = engine.drop_expired_rows(now_ns, CompactionMode::Background);
            row_retention.retry_if(engine.run_round("remove expired data from blocks", round).await);
        }
        if retention.is_due(now_ns) || is_urgent {
            let round = engine.drop_expired_streams(now_ns, CompactionMode::Background);
            retention.retry_if(engine.run_round("remove expired streams from blocks", round).await);
        }
        if aggregation.is_due(now_ns) && takes_part(engine) {
            engine.aggregate_labels(now_ns, CompactionMode::Background, PLAN_BYTES).await;
        }
        if downsampling.is_due(now_ns) {
            let round = engine.downsample(now_ns, CompactionMode::Background);
            downsampling.retry_if(engine.run_round("downsample old samples", round).await);
        }
        if compaction.is_due(now_ns) {
            let mut has_failed =
                engine.run_round("compact blocks", engine.compact(CompactionMode::Background)).await;
            let leads = engine.division.leads(engine.signal);
            // The search also finds lost blocks, but only among the loaded blocks.
            let searches = leads || takes_part(engine) && !engine.catalogue.state().is_complete();
            // A process that does not search runs an empty round, which clears its warning about an earlier
            // failed search.
            if !searches || orphans.is_due(now_ns) {
                let round = only_if(searches, engine.mark_orphans(now_ns));
                let has_search_failed = engine.run_round("search for orphaned objects", round).await;
                orphans.retry_if(has_search_failed);
                has_failed |= has_search_failed;
            }
            let round = only_if(leads, engine.delete_removed(now_ns));
            has_failed |= engine.run_round("delete the objects of removed blocks", round).await;
            compaction.retry_if(has_failed);
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

/// Re-encodes old blocks densely. It has its own loop because a long history can take weeks.
async fn run_dense_encoding_loop(engine: &Engine) {
    let mut encoding = Schedule::new(engine.config.compactor.compaction_interval, engine.clock.now_ns());
    let mut failed = hashbrown::HashSet::new();
    loop {
        if encoding.is_due(engine.clock.now_ns()) {
            let round = engine.encode_old_blocks(CompactionMode::Background, &mut failed);
            encoding.retry_if(engine.run_round("encode old blocks densely", round).await);
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

/// Maintains the key indexes. It has its own loop because merging large indexes can take hours.
async fn run_key_index_loop(engine: &Engine) {
    let mut indexing = Schedule::new(engine.config.compactor.compaction_interval, engine.clock.now_ns());
    loop {
        if indexing.is_due(engine.clock.now_ns()) && !engine.is_disk_full() {
            let round = engine.maintain_key_indexes(CompactionMode::Background);
            indexing.retry_if(engine.run_round("write key indexes", round).await);
        }
        tokio::time::sleep(engine.config.tuning.tick.duration()).await;
    }
}

/// Starts the flushes that are due, removes idle streams and updates metrics.
fn start_due_flushes(engine: &Arc<Engine>) {
    let now_ns = engine.clock.now_ns();
    let tenants = engine.all_tenants();
    let mut runs = 0;
    for tenant in &tenants {
        tenant.replace_unused_head(&engine.head_budget);
        runs += tenant.heads().iter().map(|head| head.run_count()).sum::<u64>();
        let idle = tenant
            .admission
            .remove_idle(now_ns.saturating_sub(engine.config.ingester.chunk_idle_period.ns()));
        if idle > 0 {
            tenant.metrics.streams_removed.add(idle as f64);
            tenant.metrics.streams.set(tenant.admission.len() as f64);
        }
        if let Some(reason) = flush_reason(engine, tenant, now_ns) {
            spawn_flush(engine, tenant, reason);
        }
    }
    if engine.head_budget.should_flush() {
        for tenant in engine.largest_tenants(&tenants) {
            spawn_flush(engine, tenant, FlushReason::Memory);
        }
    }
    let log_bytes = engine.wal.usage().bytes;
    flush_for_log(engine, &tenants, log_bytes);
    engine.metrics.blocks.set(engine.catalogue.block_count() as f64);
    let failure =
        engine.bucket.write_failures().into_iter().find(|failure| failure.writer == engine.signal.name());
    engine.metrics.flush_failing_seconds.set(failure.map_or(0.0, |failure| failure.duration().as_secs_f64()));
    engine.metrics.memory_runs.set(runs as f64);
    engine.metrics.head_bytes.set(engine.head_budget.share_bytes() as f64);
    engine.metrics.wal_bytes.set(log_bytes as f64);
}

/// Starts flushes that allow the WAL to be truncated: of the tenant that needs the oldest part of the WAL if
/// the WAL is too large, or of all tenants if its disk has little space or has rejected a record.
fn flush_for_log(engine: &Arc<Engine>, tenants: &[Arc<TenantState>], log_bytes: u64) {
    // The size of the WAL bounds the size of the next blocks. Compressed lines and spans can be much smaller than the filters
    // and keys of their blocks, so their size in memory counts if it is larger.
    let uncompressed_bytes = if engine.signal.has_floats() { 0 } else { engine.head_budget.share_bytes() };
    engine.block_disk.wal_bytes[engine.signal].store(log_bytes.max(uncompressed_bytes), Ordering::Relaxed);
    let has_rows = |tenant: &&Arc<TenantState>| !tenant.active().is_empty();
    // Appends continue during the flush, so the WAL may double in size before it is truncated.
    let has_little_space = |free_bytes| log_bytes >= free_bytes;
    // Until their heads are dropped, the new blocks also take space outside the reserve, so only half of that space is left for
    // the WAL.
    let nears_reserve = || has_little_space(engine.spare_bytes() / 2);
    let is_space_short = || {
        log_bytes >= LOG_BYTES_MIN
            && (engine.wal.free_bytes().is_some_and(has_little_space) || nears_reserve())
    };
    if engine.wal_rejected_record.swap(false, Ordering::Relaxed) || is_space_short() {
        if !engine.is_emptying_log.swap(true, Ordering::Relaxed) {
            base::task::spawn_job("empty_log", empty_log(engine.clone()));
        }
    } else if log_bytes > engine.config.tuning.wal_size.0 {
        let oldest = tenants.iter().filter(has_rows).min_by_key(|tenant| tenant.active().log_extent().after);
        if let Some(tenant) = oldest {
            spawn_flush(engine, tenant, FlushReason::Log);
        }
    }
}

/// Moves all rows of the WAL into blocks and removes its segments. Appends continue meanwhile, as far as
/// there is space.
async fn empty_log(engine: Arc<Engine>) {
    let _done = OnDrop(|| engine.is_emptying_log.store(false, Ordering::Relaxed));
    let mut phase = engine.phase();
    let emptied = async {
        // Without a new segment, rows that arrive during the flush would keep the full segment from being removed.
        engine.rotate_log().await?;
        engine.flush_tenants(engine.all_tenants(), FlushReason::Log).await
    };
    tokio::select! {
        emptied = emptied => {
            if let Err(error) = emptied {
                tracing::warn!(%error, "cannot empty the write-ahead log; will try again");
            }
        }
        _ = phase.wait_for(|phase| *phase == Phase::Closed) => {}
    }
}

/// Reason to flush the rows of `tenant`, or `None` if no flush is due.
fn flush_reason(engine: &Engine, tenant: &TenantState, now_ns: i64) -> Option<FlushReason> {
    let head = tenant.active();
    let (first_ns, last_ns) = head.log_extent().received_ns?;
    let config = &engine.config;
    if head.held_bytes() >= engine.flush_bytes {
        Some(FlushReason::Full)
    } else if now_ns.saturating_sub(first_ns) >= config.ingester.max_chunk_age.ns() {
        Some(FlushReason::MaxAge)
    } else if now_ns.saturating_sub(last_ns) >= config.ingester.chunk_idle_period.ns() {
        Some(FlushReason::Idle)
    } else {
        None
    }
}

/// Starts a flush of `tenant` in the background, unless one is scheduled already. The flush waits for a
/// permit.
fn spawn_flush(engine: &Arc<Engine>, tenant: &Arc<TenantState>, reason: FlushReason) {
    if !tenant.schedule_flush() {
        return;
    }
    let engine = engine.clone();
    let tenant = tenant.clone();
    base::task::spawn_job("flush_tenant", async move {
        // The flag is also cleared after a panic; otherwise the tenant would never be flushed again.
        let _done = OnDrop(|| tenant.unschedule_flush());
        let mut phase = engine.phase();
        let flush = async {
            let _permits = engine.acquire_flush_permits(&tenant).await?;
            engine.flush(&tenant, reason).await
        };
        tokio::select! {
            done = flush => {
                if let Err(error) = done {
                    tracing::warn!(
                        tenant = %tenant.name, %error,
                        "a flush failed; its data stays in memory and in the write-ahead log"
                    );
                }
            }
            _ = phase.wait_for(|phase| *phase == Phase::Closed) => {}
        }
    });
}
