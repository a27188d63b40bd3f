//! Finds changes of versions in the times at which each version ran.
//!
//! `VersionHistory::changes` merges the time ranges of each version into periods, and sorts the starts of all
//! periods of a service. Each start whose version differs from that of the previous start is a change.

use crate::namesakes::Services;
use model::service::ServiceId;
use std::collections::BTreeMap;

pub use diagnosis::observations::Deployment as VersionChange;

/// A version counts as paused after this long without data. Services with few requests may send nothing for
/// several minutes.
pub const PAUSE_NS: i64 = 10 * base::unit::MINUTE_NS;

/// First and last times of rows, by version.
type Versions = BTreeMap<String, Vec<(i64, i64)>>;

/// Times at which the versions of services ran.
#[derive(Debug, Default)]
pub struct VersionHistory {
    /// The versions of each service, keyed by the identity in its labels.
    services: BTreeMap<ServiceId, Versions>,
}

impl VersionHistory {
    /// Records that `version` sent data between `min_ns` and `max_ns`.
    pub fn add(&mut self, service: &ServiceId, version: &str, min_ns: i64, max_ns: i64) {
        let versions = self.services.entry(service.clone()).or_default();
        versions.entry(version.to_owned()).or_default().push((min_ns, max_ns));
    }

    /// The services that have versions, as the labels of their rows identify them.
    pub fn services(&self) -> impl Iterator<Item = &ServiceId> {
        self.services.keys()
    }

    /// Returns the version changes of the `known` services since `start_ns`. The first version of a service is not a change.
    /// Neither is a version that resumes after a pause in which no other version began.
    pub fn changes(self, known: &Services, start_ns: i64) -> Vec<VersionChange> {
        let mut services: BTreeMap<String, Versions> = BTreeMap::new();
        for (service, versions) in self.services {
            let all = services.entry(known.display_name(&service).to_owned()).or_default();
            for (version, runs) in versions {
                all.entry(version).or_default().extend(runs);
            }
        }
        let mut changes = Vec::new();
        for (service, versions) in services {
            let mut begins: Vec<(i64, String)> = Vec::new();
            for (version, runs) in versions {
                begins.extend(merged(runs).into_iter().map(|(min_ns, _)| (min_ns, version.clone())));
            }
            begins.sort_unstable();
            // The version that began most recently, which is taken to be the running one.
            let mut present: Option<String> = None;
            for (at_ns, version) in begins {
                let previous = present.replace(version.clone());
                if let Some(previous) = previous.filter(|previous| *previous != version && at_ns >= start_ns)
                {
                    changes.push(VersionChange { service: service.clone(), version, previous, at_ns });
                }
            }
        }
        changes
    }
}

/// Merges time ranges that overlap or are at most `PAUSE_NS` apart.
fn merged(mut runs: Vec<(i64, i64)>) -> Vec<(i64, i64)> {
    runs.sort_unstable();
    let mut merged: Vec<(i64, i64)> = Vec::new();
    for (min_ns, max_ns) in runs {
        match merged.last_mut() {
            Some(last) if min_ns <= last.1.saturating_add(PAUSE_NS) => last.1 = last.1.max(max_ns),
            _ => merged.push((min_ns, max_ns)),
        }
    }
    merged
}

#[cfg(test)]
mod tests;
