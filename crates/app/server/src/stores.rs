//! The stores of a process: one for each signal. They share the bucket, the memory budget and the compute
//! threads.

use anyhow::{Context as _, Result};
use api::cluster::MaintenanceReport;
use api::context::SignalStore;
use futures_util::future::{join_all, select_all};
use model::{PerSignal, Signal};
use std::sync::Arc;
use std::time::Duration;
use store::{MaintenanceShare, Phase, SharedResources, Store};
use tokio::sync::watch;

/// Longest and shortest time between two searches for deleted blocks in caches.
const CACHE_INTERVAL_MAX: Duration = Duration::from_secs(60);
const CACHE_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// Time between two attempts to make room on the disk.
const DISK_INTERVAL: Duration = Duration::from_secs(10);

/// Time for which the status waits for a check of lost blocks.
const LOSS_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// One store for each signal.
#[derive(Clone)]
pub struct Stores(PerSignal<Store>);

impl Stores {
    /// Opens the stores. They read their catalogues and replay their WALs in the background.
    ///
    /// # Errors
    /// Invalid settings, or a directory of a write-ahead log that cannot be used.
    pub async fn open(shared: &SharedResources) -> Result<Self> {
        let open = async |signal: Signal| {
            let store = Store::open(signal, shared.clone()).await;
            store.with_context(|| format!("cannot open the store of {}", signal.name()))
        };
        let logs = open(Signal::Line).await?;
        let metrics = open(Signal::Sample).await?;
        Ok(Self(PerSignal { logs, metrics, traces: open(Signal::Span).await? }))
    }

    /// The interfaces of each store for the API.
    pub fn by_signal(&self) -> PerSignal<SignalStore> {
        self.shared().map(SignalStore::new)
    }

    /// The interfaces of the store of `signal`.
    pub fn of(&self, signal: Signal) -> SignalStore {
        SignalStore::new(Arc::new(self.0[signal].clone()))
    }

    /// Each store, for code that shares it.
    pub fn shared(&self) -> PerSignal<Arc<Store>> {
        self.0.clone().map(Arc::new)
    }

    /// Progress of the start of all stores.
    pub fn startup_progress(&self) -> StartupProgress {
        StartupProgress { phases: self.0.values().map(Store::phase).into(), replayed_bytes: [(0, 0); 3] }
    }

    /// Phase of each store, by the name of its signal.
    pub fn phases(&self) -> Vec<(&'static str, Phase)> {
        let phases = self.0.values().map(|store| store.phase().borrow().clone());
        Signal::ALL.iter().map(|signal| signal.name()).zip(phases).collect()
    }

    /// See [`Store::receive_times_ns`]. `None` until all stores have read their catalogues.
    pub fn receive_times_ns(&self) -> Option<Vec<i64>> {
        let times: Option<Vec<_>> = self.0.values().into_iter().map(Store::receive_times_ns).collect();
        times.map(|times| times.concat())
    }

    /// Reports, for each signal, the part of the maintenance work that this process does. `node` is the name
    /// of this process.
    pub fn maintenance_reports(&self, node: &str) -> Vec<MaintenanceReport> {
        let report = |signal: Signal| {
            let MaintenanceShare { is_leader, days, backlog } = self.0[signal].maintenance_share();
            MaintenanceReport {
                node: node.to_owned(),
                signal: signal.name().to_owned(),
                is_leader,
                days,
                backlog,
            }
        };
        Signal::ALL.map(report).into()
    }

    /// Makes the blocks visible that other processes have written until now. A failure is only logged.
    pub async fn read_new_blocks(&self) {
        for store in self.0.values() {
            if let Err(error) = store.read_new_blocks().await {
                tracing::warn!(%error, "cannot read new catalogue entries; will try again");
            }
        }
    }

    /// Updates the lists of lost blocks, with a short timeout. Background tasks finish the work and log
    /// errors.
    pub async fn check_lost_blocks(&self) {
        let checks = join_all(self.0.values().map(Store::check_lost_blocks));
        let _ = tokio::time::timeout(LOSS_CHECK_TIMEOUT, checks).await;
    }

    /// Accepts the loss of the blocks that are missing from the bucket, and returns their number.
    ///
    /// # Errors
    /// Errors of [`Store::give_up_lost_blocks`].
    pub async fn give_up_lost_blocks(&self) -> base::Result<usize> {
        let mut count = 0;
        for store in self.0.values() {
            count += store.give_up_lost_blocks().await?;
        }
        Ok(count)
    }

    /// Evicts blocks that were deleted from the bucket from the caches, every `interval`. Never returns.
    pub async fn clean_caches(self, interval: Duration) {
        let interval = interval.clamp(CACHE_INTERVAL_MIN, CACHE_INTERVAL_MAX);
        let mut progress = self.startup_progress();
        while progress.phase() != Phase::Ready && progress.changed().await {}
        loop {
            tokio::time::sleep(interval).await;
            if let Err(error) = Store::clean_caches(&self.0.values()).await {
                tracing::warn!(%error, "cannot drop deleted blocks from the cache");
            }
        }
    }

    /// See [`Store::measure_disks`].
    pub async fn measure_disks(&self) -> Vec<store::Disk> {
        let stores = self.0.clone();
        base::task::run_blocking(move || Store::measure_disks(&stores.values())).await
    }

    /// Lets retention free disk space, even during WAL replay, which may be waiting for space. Never returns.
    pub async fn make_room(self) {
        loop {
            if let Err(error) = Store::make_room(&self.0.values()).await {
                tracing::warn!(%error, "cannot free space on the disk; will try again");
            }
            tokio::time::sleep(DISK_INTERVAL).await;
        }
    }

    /// Shuts down all stores in parallel.
    pub async fn shutdown(&self) {
        join_all(self.0.values().map(Store::shutdown)).await;
    }
}

/// Progress of the start of several stores, combined into one phase.
pub struct StartupProgress {
    phases: Vec<watch::Receiver<Phase>>,
    /// Replayed and total bytes of each store's WAL, as last reported.
    replayed_bytes: [(u64, u64); 3],
}

impl StartupProgress {
    /// Returns the combined phase: the phase of any store that has failed or is stopping, and otherwise that
    /// of the slowest store.
    pub fn phase(&mut self) -> Phase {
        let phases: Vec<Phase> =
            self.phases.iter_mut().map(|phase| phase.borrow_and_update().clone()).collect();
        for (phase, bytes) in phases.iter().zip(&mut self.replayed_bytes) {
            match phase {
                Phase::Replaying { done_bytes, total_bytes } => *bytes = (*done_bytes, *total_bytes),
                Phase::Ready => bytes.0 = bytes.1,
                _ => {}
            }
        }
        combined(&phases, self.replayed_bytes)
    }

    /// Waits until the phase of any store changes. Returns `false` if a store has been dropped.
    pub async fn changed(&mut self) -> bool {
        let changes = self.phases.iter_mut().map(|phase| Box::pin(phase.changed()));
        select_all(changes).await.0.is_ok()
    }
}

fn combined(phases: &[Phase], replayed_bytes: [(u64, u64); 3]) -> Phase {
    let has_ended = |phase: &&Phase| matches!(phase, Phase::Failed(_) | Phase::Draining | Phase::Closed);
    if let Some(phase) = phases.iter().find(has_ended) {
        return phase.clone();
    }
    // The total is only known when all catalogues are read.
    if phases.contains(&Phase::Opening) {
        return Phase::Opening;
    }
    if phases.iter().all(|phase| *phase == Phase::Ready) {
        return Phase::Ready;
    }
    let sum = |part: fn(&(u64, u64)) -> u64| replayed_bytes.iter().map(part).sum();
    Phase::Replaying { done_bytes: sum(|bytes| bytes.0), total_bytes: sum(|bytes| bytes.1) }
}

#[cfg(test)]
mod tests;
