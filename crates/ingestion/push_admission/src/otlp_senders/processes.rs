//! Tells the processes of Go's SDK apart by the start times of their instruments (`docs/internals/design/ingest.md`).
//!
//! The *name* of a process is its `process.creation.time`, which is the earliest start time in its first
//! export. A later export can have an earlier start time, so the stored series decide which one is the name.
//! This module caches that decision.
//!
//! `Processes::name` looks up each start time of an export in the cache. If one is missing or outdated, or if
//! they disagree, it returns the candidate names. The caller queries the store for them, and
//! `Processes::settle` picks one.

use super::export::Hasher;
use base::unit::MINUTE_NS;
use hashbrown::HashMap;
use model::Tenant;
use parking_lot::Mutex;
use std::cmp::Reverse;
use wire::otlp::metrics::MetricsData;
use wire::otlp::metrics::translate::TranslationOptions;

/// How long a cached name is used before the store is queried again. This lets nodes that named a process concurrently converge.
const TRUSTED_NS: i64 = 10 * MINUTE_NS;

/// How long a name stays in the cache after it was last checked.
const MEMORY_NS: i64 = 30 * MINUTE_NS;

/// Maximum number of cached start times across all processes (about 20 MB). The cache is cleared when it is full.
const ENTRIES_MAX: usize = 400_000;

/// The hash of a resource with its tenant, and a start time in Unix nanoseconds.
type Start = (u64, i64);

/// The names of processes by the start times of their instruments.
#[derive(Debug, Default)]
pub struct Processes {
    hasher: Hasher,
    cache: Mutex<Cache>,
}

#[derive(Debug, Default)]
struct Cache {
    names: HashMap<Start, Name, foldhash::fast::RandomState>,
    swept_ns: i64,
}

#[derive(Clone, Copy, Debug)]
struct Name {
    creation_ns: i64,
    checked_ns: i64,
}

/// An export whose process may have series under one of several names.
#[derive(Clone, Debug)]
pub struct UnsettledProcess {
    resource: u64,
    /// Sorted, and not empty.
    starts_ns: Vec<i64>,
    /// Each possible creation time, with the `instance` label that the series would get from it.
    pub candidates: Vec<(i64, String)>,
    /// Time of the export, by the sender's clock.
    pub time_ns: i64,
}

impl Processes {
    /// Adds `process.creation.time` to resources from the Go SDK that do not identify their process. If any unsettled processes are
    /// returned, the request must be decoded again after [`Processes::settle`].
    pub fn name(
        &self,
        tenant: &Tenant,
        metrics: &mut MetricsData<'_>,
        options: &TranslationOptions,
        now_ns: i64,
    ) -> Vec<UnsettledProcess> {
        let mut unsettled = Vec::new();
        for export in &mut metrics.resources {
            let starts_ns = options.instrument_starts(export);
            let Some(&earliest_ns) = starts_ns.first() else { continue };
            let resource = self.hasher.resource(tenant, &export.attributes, |_| true);
            let names = self.cache.lock().names_of(resource, &starts_ns);
            let creation_ns = names.first().map_or(earliest_ns, |name| name.creation_ns);
            let is_trusted =
                |name: &Name| name.creation_ns == creation_ns && now_ns - name.checked_ns <= TRUSTED_NS;
            if names.len() < starts_ns.len() || !names.iter().all(is_trusted) {
                let mut times_ns = Vec::from_iter(
                    names.iter().map(|name| name.creation_ns).chain(starts_ns.iter().copied()),
                );
                times_ns.sort_unstable();
                times_ns.dedup();
                let candidates =
                    times_ns.into_iter().map(|at_ns| (at_ns, export.instance_if_created(at_ns))).collect();
                let all = export
                    .scopes
                    .iter()
                    .flat_map(|scope| &scope.metrics)
                    .flat_map(|metric| metric.data.headers());
                let time_ns =
                    all.filter_map(|header| i64::try_from(header.time_ns).ok()).max().unwrap_or(now_ns);
                unsettled.push(UnsettledProcess { resource, starts_ns, candidates, time_ns });
            }
            export.set_creation_time(creation_ns);
        }
        unsettled
    }

    /// Chooses the names of `processes`. `stored_rows` returns the number of recent samples that have an `instance`.
    pub fn settle(&self, processes: &[UnsettledProcess], stored_rows: impl Fn(&str) -> u64, now_ns: i64) {
        let mut cache = self.cache.lock();
        cache.make_room(now_ns);
        for UnsettledProcess { resource, starts_ns, candidates, .. } in processes {
            // Among the names with stored samples, prefer one of the export's own start times, because every
            // node can find those. Then prefer the most samples, and then the earliest time.
            let stored = candidates
                .iter()
                .map(|(at_ns, instance)| (*at_ns, stored_rows(instance)))
                .filter(|(_, rows)| *rows > 0);
            let best = stored
                .max_by_key(|(at_ns, rows)| (starts_ns.binary_search(at_ns).is_ok(), *rows, Reverse(*at_ns)));
            // Without stored samples, use the cached name, because an earlier export in the same request is
            // not stored yet.
            let cached = || cache.names_of(*resource, starts_ns).first().map(|name| name.creation_ns);
            let chosen = best.map(|(at_ns, _)| at_ns).or_else(cached).or(starts_ns.first().copied());
            let Some(creation_ns) = chosen else { continue };
            let name = Name { creation_ns, checked_ns: now_ns };
            cache.names.extend(starts_ns.iter().map(|start_ns| ((*resource, *start_ns), name)));
        }
    }
}

impl Cache {
    fn names_of(&self, resource: u64, starts_ns: &[i64]) -> Vec<Name> {
        starts_ns.iter().filter_map(|start_ns| self.names.get(&(resource, *start_ns)).copied()).collect()
    }

    fn make_room(&mut self, now_ns: i64) {
        if self.names.len() >= ENTRIES_MAX {
            self.names = HashMap::default();
        } else if self.swept_ns.abs_diff(now_ns) >= MINUTE_NS.unsigned_abs() {
            self.names.retain(|_, name| now_ns - name.checked_ns <= MEMORY_NS);
            self.swept_ns = now_ns;
        }
    }
}
