//! Mines patterns of log lines in the background, after their push was acknowledged. Patterns are a sample: batches that
//! arrive faster than they can be mined are skipped.

use base::{Clock, Pool, Result};
use hashbrown::HashMap;
use model::{Ack, Append, Batch, BoxFuture, Matcher, Tenant, TimeRange};
use parking_lot::Mutex;
use query::logql::patterns::{Miner, Pattern};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// Batches that may wait to be mined.
const QUEUE_BATCHES: usize = 64;

/// Interval at which miners drop old counts.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

type MinersByTenant = Arc<Mutex<HashMap<Tenant, Arc<Mutex<Miner>>>>>;

/// Pattern miners of all tenants. Clones share them.
#[derive(Clone, Debug)]
pub struct PatternMiners {
    miners: MinersByTenant,
    queue: mpsc::Sender<Batch>,
}

impl PatternMiners {
    /// Starts mining on `pool`. Must be called inside a tokio runtime.
    pub fn start(pool: Pool, clock: Clock) -> Self {
        let (queue, batches) = mpsc::channel(QUEUE_BATCHES);
        let miners = MinersByTenant::default();
        let (mined, batches) = (miners.clone(), Arc::new(tokio::sync::Mutex::new(batches)));
        task::spawn_restarting("log_patterns", move || {
            run(mined.clone(), batches.clone(), pool.clone(), clock.clone())
        });
        Self { miners, queue }
    }

    /// Wraps `append` so that every stored batch is mined too.
    pub fn observe(&self, append: Arc<dyn Append>) -> Arc<dyn Append> {
        Arc::new(ObservedAppend { append, queue: self.queue.clone() })
    }

    /// Patterns in the streams of `tenant` that match one of the disjoint `conditions`, with their counts per step of `step_ns`.
    pub fn find(
        &self,
        tenant: &Tenant,
        conditions: &[Vec<Matcher>],
        range: TimeRange,
        step_ns: i64,
    ) -> Vec<Pattern> {
        let Some(miner) = self.miners.lock().get(tenant).cloned() else { return Vec::new() };
        let mut sums = BTreeMap::<_, BTreeMap<i64, u64>>::new();
        for pattern in conditions.iter().flat_map(|matchers| miner.lock().find(matchers, range, step_ns)) {
            let sum = sums.entry((pattern.text, pattern.level)).or_default();
            pattern.samples.into_iter().for_each(|(ts_ns, lines)| *sum.entry(ts_ns).or_default() += lines);
        }
        let patterns = sums.into_iter().map(|((text, level), sum)| Pattern {
            text,
            level,
            samples: Vec::from_iter(sum),
        });
        let mut patterns: Vec<Pattern> = patterns.collect();
        patterns.sort_by_cached_key(|pattern| {
            Reverse(pattern.samples.iter().map(|(_, lines)| lines).sum::<u64>())
        });
        patterns
    }
}

/// Mines `batches` until all their senders are dropped.
async fn run(
    miners: MinersByTenant,
    batches: Arc<tokio::sync::Mutex<mpsc::Receiver<Batch>>>,
    pool: Pool,
    clock: Clock,
) {
    let mut batches = batches.lock().await;
    let mut cleanup = tokio::time::interval(CLEANUP_INTERVAL);
    cleanup.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        let miners = miners.clone();
        let result = tokio::select! {
            batch = batches.recv() => {
                let Some(batch) = batch else { return };
                pool.run(move || mine(&miners, &batch)).await
            }
            _ = cleanup.tick() => {
                let now_ns = clock.now_ns();
                pool.run(move || all(&miners).iter().for_each(|miner| miner.lock().delete_old(now_ns))).await
            }
        };
        if let Err(error) = result {
            tracing::error!(%error, "mining log patterns failed");
        }
    }
}

fn all(miners: &MinersByTenant) -> Vec<Arc<Mutex<Miner>>> {
    miners.lock().values().cloned().collect()
}

fn mine(miners: &MinersByTenant, batch: &Batch) {
    let miner = miners.lock().entry(batch.tenant().clone()).or_default().clone();
    let mut miner = miner.lock();
    for stream in batch.streams() {
        let labels = stream.labels.to_owned();
        for line in stream.rows() {
            let level = line.metadata.get(model::DETECTED_LEVEL).unwrap_or("");
            miner.observe(&labels, level, line.ts_ns, line.body);
        }
    }
}

/// See [`PatternMiners::observe`].
struct ObservedAppend {
    append: Arc<dyn Append>,
    queue: mpsc::Sender<Batch>,
}

impl Append for ObservedAppend {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        // Imports would fill the queue, and push out the recent lines of which patterns are made.
        if batch.is_import() {
            return self.append.append(batch);
        }
        Box::pin(async move {
            let ack = self.append.append(batch.clone()).await?;
            let rejected: Vec<_> = ack.rejected.iter().map(|rejected| rejected.stream).collect();
            let stored = if rejected.is_empty() { batch } else { batch.without_streams(&rejected) };
            // With a full queue this batch is not mined.
            let _ = self.queue.try_send(stored);
            Ok(ack)
        })
    }
}

#[cfg(test)]
mod tests;
