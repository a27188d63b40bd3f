//! Measures the write path in this process, without HTTP: push bodies are decoded to batches, batches are
//! written to the synced write-ahead log and to memory, rows in memory are flushed to blocks, and blocks are
//! compacted.

use crate::row::Row;
use anyhow::Result;
use base::metrics::Registry;
use base::unit::ByteSize;
use base::{Clock, Pool};
use bucket::Bucket;
use config::Config;
use limits::Limits;
use model::{Append as _, Operate as _, Signal, Tenant};
use push_admission::lines::StreamCache;
use push_admission::lines::{LinePush, decode};
use rustix::time::{ClockId, clock_gettime};
use std::path::Path;
use std::sync::Arc;
use store::{SharedResources, Store};
use wire::port::{BodyFormat, MessageFormat};

/// Last stage to measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    Append,
    Flush,
    Merge,
}

/// CPU seconds of each stage.
#[derive(Clone, Copy, Debug, Default)]
pub struct StageCosts {
    /// Decoding push bodies to batches.
    pub prepare: f64,
    /// Writing batches to the WAL and to memory, and flushes that happen meanwhile.
    pub append: f64,
    /// Flushing the remaining rows to blocks.
    pub flush: f64,
    /// Compacting blocks.
    pub merge: f64,
}

impl StageCosts {
    /// CPU seconds from push bodies to blocks.
    pub fn total(&self) -> f64 {
        self.prepare + self.append + self.flush
    }

    /// Prints a row for each measured stage. `raw_bytes` is the size of the text.
    pub fn print(&self, raw_bytes: f64) {
        let stages = [
            ("bodies to batches", self.prepare),
            ("batches to log and heads, flushes meanwhile", self.append),
            ("heads to blocks", self.flush),
            ("compacting blocks", self.merge),
        ];
        for (name, seconds) in stages.into_iter().filter(|(_, seconds)| *seconds > 0.0) {
            Row::new(name, "CPU s/GB", seconds / (raw_bytes / 1e9)).print();
        }
    }
}

/// CPU seconds that this process or thread has used, depending on `clock`.
pub fn cpu_seconds(clock: ClockId) -> f64 {
    let time = clock_gettime(clock);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

async fn open(dir: &Path, limits: &Limits, flush_bytes: u64) -> Result<Store> {
    let huge = ByteSize(1 << 40);
    let mut config = Config::default();
    config.common.path_prefix = dir.display().to_string();
    config.trefoil.head_memory = huge;
    config.trefoil.flush_bytes = ByteSize(flush_bytes);
    config.tuning.wal_size = huge;
    config.compactor.compaction_interval = base::unit::Period(0);
    let bucket = Bucket::memory();
    let limits = limits.clone().fixed();
    let config = Arc::new(config);
    let registry = Registry::default();
    let shared = SharedResources::new(config, bucket, limits, Clock::System, registry, Pool::new(1)?);
    let store = Store::open(Signal::Line, shared).await?;
    store.started().await?;
    Ok(store)
}

/// Pushes `bodies` and measures all stages up to `until`. Creating the bodies does not count. Rows in memory
/// are flushed when they reach `flush_bytes`.
pub async fn measure(
    mut bodies: impl Iterator<Item = Result<Vec<u8>>>,
    until: Stage,
    flush_bytes: u64,
) -> Result<StageCosts> {
    let limits = Limits {
        max_global_streams_per_user: 0,
        per_stream_rate_limit_burst: ByteSize(1 << 40),
        ..Limits::default()
    };
    let dir = tempfile::tempdir()?;
    let store = open(dir.path(), &limits, flush_bytes).await?;
    let limits = Arc::new(limits);
    let streams = StreamCache::default();
    let mut costs = StageCosts::default();
    let mut creating = 0.0;
    let process = ClockId::ProcessCPUTime;
    let thread = ClockId::ThreadCPUTime;
    let before = cpu_seconds(process);
    loop {
        let started = cpu_seconds(thread);
        let body = bodies.next().transpose()?;
        creating += cpu_seconds(thread) - started;
        let Some(body) = body else { break };
        let push = LinePush {
            format: BodyFormat { compression: None, message: MessageFormat::LokiProto },
            body: body.into(),
            tenant: Tenant::single(),
            limits: limits.clone(),
            streams: streams.clone(),
            received_ns: Clock::System.now_ns(),
            policies: Default::default(),
            is_backfill: false,
            decompressed_bytes_max: 1 << 30,
        };
        let started = cpu_seconds(thread);
        let admitted = decode(&push).map_err(|error| anyhow::anyhow!("{error:?}"))?;
        costs.prepare += cpu_seconds(thread) - started;
        let ack = store.append(admitted.batch).await?;
        anyhow::ensure!(ack.rejected.is_empty(), "the store rejected streams");
    }
    costs.append = cpu_seconds(process) - before - creating - costs.prepare;
    if until >= Stage::Flush {
        let before = cpu_seconds(process);
        store.flush(None).await?;
        costs.flush = cpu_seconds(process) - before;
    }
    if until >= Stage::Merge {
        let before = cpu_seconds(process);
        store.compact_now().await?;
        costs.merge = cpu_seconds(process) - before;
    }
    Ok(costs)
}
