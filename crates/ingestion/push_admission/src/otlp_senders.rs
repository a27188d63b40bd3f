//! Compares each export of OTLP metrics with the previous one of its resource, to find new counters and series that have two senders
//! (`docs/internals/design/ingest.md`).
//!
//! Only hashes are kept, and only in memory. A process that has forgotten a sender adds fewer zeros, and never a wrong one.

mod export;
mod processes;
mod zeros;

use base::unit::{HOUR_NS, MINUTE_NS, MS_NS};
use export::{Export, Hasher};
use hashbrown::HashMap;
use model::Tenant;
use parking_lot::Mutex;
pub use processes::{Processes, UnsettledProcess};
use std::sync::Arc;
use wire::otlp::metrics::MetricsData;
use wire::otlp::metrics::translate::TranslationOptions;
pub use zeros::Zeros;

/// Time for which a silent sender is remembered.
const MEMORY_NS: i64 = HOUR_NS;
const MEMORY_MS: i64 = MEMORY_NS / MS_NS;

/// Memory for all exports, which suffices for some million counters. Further senders are not remembered.
const BYTES_MAX: usize = 64 << 20;

/// A tenant stays in the conflict state for this long after a second sender was last detected.
const CONFLICT_NS: i64 = 10 * MINUTE_NS;

type ByHash<V> = HashMap<u64, V, foldhash::fast::RandomState>;

/// The last exports of all tenants' resources.
#[derive(Debug, Default)]
pub struct OtlpSenders {
    hasher: Hasher,
    known: Mutex<Memory>,
}

#[derive(Debug, Default)]
struct Memory {
    exports: Exports,
    bytes: usize,
    swept_ns: i64,
    /// Time of the last conflict, by the hash of the tenant.
    conflicts_ns: ByHash<i64>,
}

#[derive(Debug, Default)]
struct Exports {
    by_resource: ByHash<Arc<Export>>,
    /// The last export of any resource whose series get these labels.
    by_labels: ByHash<Arc<Export>>,
}

impl Exports {
    /// Replaces the export of the same resource, if there is one.
    fn insert(&mut self, export: Arc<Export>) {
        self.by_labels.insert(export.labels, export.clone());
        self.by_resource.insert(export.resource, export);
    }
}

/// The exports in a request. They are remembered only once the request is stored, so that a retry still sees the same counters as new.
#[derive(Debug, Default)]
pub struct RequestExports {
    exports: Vec<Arc<Export>>,
    /// Name of a metric in which two senders write the same series.
    pub shared_metric: Option<String>,
}

/// The start or end of a conflict, in which two senders of a tenant write to the same series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConflictChange {
    Began,
    Ended,
}

impl OtlpSenders {
    /// Compares the resources of a request with their previous exports, and returns the zeros of their new counters.
    pub fn compare<'a>(
        &self,
        tenant: &Tenant,
        metrics: &MetricsData<'a>,
        options: &TranslationOptions,
        now_ns: i64,
    ) -> (RequestExports, Zeros<'a>) {
        let mut request = RequestExports::default();
        let mut zeros = Zeros::default();
        // A Collector's batch can have several exports of one resource.
        let mut earlier = Exports::default();
        for resource in &metrics.resources {
            let Some(mut export) = self.hasher.export(tenant, resource, options, now_ns) else { continue };
            let (previous, last_writer) = {
                let known = self.known.lock();
                let all = [&earlier, &known.exports];
                (
                    all.iter().find_map(|exports| exports.by_resource.get(&export.resource)).cloned(),
                    all.iter().find_map(|exports| exports.by_labels.get(&export.labels)).cloned(),
                )
            };
            // An export that is not newer than the previous one is late. It neither replaces that export nor
            // counts as a sign of a second sender.
            let is_late = previous.as_ref().is_some_and(|previous| previous.time_ms >= export.time_ms);
            let previous = previous.filter(|previous| export.time_ms - previous.time_ms <= MEMORY_MS);
            zeros.add(&self.hasher, resource, &export, previous.as_deref());
            if is_late {
                continue;
            }
            if let Some(previous) = previous {
                export.known_since_ms = previous.known_since_ms;
                let shared = || export.shared_series(&previous, last_writer.as_deref()?);
                if request.shared_metric.is_none() {
                    request.shared_metric =
                        shared().and_then(|series| self.hasher.metric_name(resource, series));
                }
            }
            let export = Arc::new(export);
            if metrics.resources.len() > 1 {
                earlier.insert(export.clone());
            }
            request.exports.push(export);
        }
        (request, zeros)
    }

    /// Remembers the exports of a stored request. Returns a change if a conflict between two senders of
    /// `tenant` has begun or ended.
    pub fn remember(&self, tenant: &Tenant, request: &RequestExports, now_ns: i64) -> Option<ConflictChange> {
        let mut known = self.known.lock();
        if known.swept_ns.abs_diff(now_ns) >= MINUTE_NS.unsigned_abs() {
            known.sweep(now_ns);
        }
        for export in &request.exports {
            let replaced_bytes = known.exports.by_resource.get(&export.resource).map_or(0, |old| old.bytes());
            let bytes = known.bytes + export.bytes() - replaced_bytes;
            if bytes <= BYTES_MAX {
                known.exports.insert(export.clone());
                known.bytes = bytes;
            }
        }
        let tenant = self.hasher.tenant(tenant);
        if request.shared_metric.is_some() {
            return known.conflicts_ns.insert(tenant, now_ns).is_none().then_some(ConflictChange::Began);
        }
        let has_ended = known.conflicts_ns.get(&tenant).is_some_and(|last_ns| now_ns - last_ns > CONFLICT_NS);
        has_ended.then(|| known.conflicts_ns.remove(&tenant)).map(|_| ConflictChange::Ended)
    }
}

impl Memory {
    fn sweep(&mut self, now_ns: i64) {
        let Exports { by_resource, by_labels } = &mut self.exports;
        by_resource.retain(|_, export| now_ns - export.received_ns <= MEMORY_NS);
        by_labels.retain(|_, export| by_resource.contains_key(&export.resource));
        self.bytes = by_resource.values().map(|export| export.bytes()).sum();
        self.swept_ns = now_ns;
    }
}

#[cfg(test)]
mod tests;
