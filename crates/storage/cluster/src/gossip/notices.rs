//! Warnings and facts about the bucket that single nodes know, collected for the status of the cluster.

use super::{Gossip, Message};
use crate::identity::presence::Presence;
use crate::losses::Losses;
use base::Warnings;
use base::unit::{SECOND_NS, go_duration_text};
use futures_util::future::join_all;
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Timeout for a member's response. The status reports unresponsive members anyway.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Time after which a failing flush is reported. Shorter failures are usual, and harmless.
const FLUSH_FAILURE_MIN: Duration = Duration::from_secs(120);
/// Maximum number of nodes that a sentence names.
const NAMES_MAX: usize = 5;

/// Outages, losses, repairs and conflicts that some nodes have seen.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Notices {
    /// Messages about other clusters and outdated nodes that use the same bucket.
    conflicts: BTreeSet<String>,
    /// The reason why the bucket is unavailable, by node.
    outages: BTreeMap<Arc<str>, String>,
    /// Minutes for which a block could not be stored, and the cause, by node.
    flush_failures: BTreeMap<Arc<str>, (u64, String)>,
    /// Cause for which the list of members cannot be read, by node.
    list_failures: BTreeMap<Arc<str>, String>,
    /// Lost objects that were restored, by kind. Their names contain tenants and the status is served without
    /// a token, so the names are only logged.
    repairs: BTreeMap<String, RepairCount>,
    /// The nodes that have each lasting warning.
    warnings: BTreeMap<String, BTreeSet<Arc<str>>>,
    /// The nodes that have each transient warning.
    passing: BTreeMap<String, BTreeSet<Arc<str>>>,
    /// Losses in the bucket that nobody has confirmed.
    pub losses: Losses,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct RepairCount {
    objects: u64,
    nodes: BTreeSet<Arc<str>>,
    last_ns: i64,
}

impl Notices {
    /// The notices of the process called `name`, which has `presence` and `warnings`.
    pub fn of(name: &Arc<str>, presence: &Presence, warnings: &Warnings) -> Self {
        let count = |repairs: bucket::Repairs| {
            let count = RepairCount {
                objects: repairs.count,
                nodes: [name.clone()].into(),
                last_ns: repairs.last_ns,
            };
            (repairs.kind.name().to_owned(), count)
        };
        let oldest = presence
            .bucket()
            .write_failures()
            .into_iter()
            .find(|failure| failure.duration() >= FLUSH_FAILURE_MIN);
        let oldest =
            oldest.map(|failure| (name.clone(), (failure.duration().as_secs() / 60, failure.cause())));
        Self {
            flush_failures: oldest.into_iter().collect(),
            conflicts: presence.conflict().into_iter().collect(),
            outages: presence.bucket().any_outage().map(|cause| (name.clone(), cause)).into_iter().collect(),
            list_failures: BTreeMap::new(),
            warnings: warnings.texts().into_iter().map(|text| (text, [name.clone()].into())).collect(),
            passing: warnings.passing_texts().into_iter().map(|text| (text, [name.clone()].into())).collect(),
            losses: Losses::of(name, presence.bucket()),
            repairs: presence.bucket().repairs().into_iter().map(count).collect(),
        }
    }

    fn add(&mut self, other: Self) {
        self.conflicts.extend(other.conflicts);
        self.outages.extend(other.outages);
        self.losses.add(other.losses);
        self.flush_failures.extend(other.flush_failures);
        self.list_failures.extend(other.list_failures);
        for (text, nodes) in other.warnings {
            self.warnings.entry(text).or_default().extend(nodes);
        }
        for (text, nodes) in other.passing {
            self.passing.entry(text).or_default().extend(nodes);
        }
        for (kind, count) in other.repairs {
            let sum = self.repairs.entry(kind).or_default();
            sum.objects = sum.objects.saturating_add(count.objects);
            sum.nodes.extend(count.nodes);
            sum.last_ns = sum.last_ns.max(count.last_ns);
        }
    }

    /// Sentences about everything that makes the cluster unhealthy.
    pub fn problems(&self) -> Vec<String> {
        self.conflicts.iter().cloned().chain(self.losses.problems()).collect()
    }

    /// Returns a message about the nodes that cannot store blocks. This does not count as a problem of the
    /// cluster, because a problem would stop the rollout that may fix it.
    pub fn flush_failure(&self) -> Option<String> {
        let (minutes, cause) = self.flush_failures.values().max()?;
        Some(format!(
            "{} could not store a block for {minutes} minutes: {cause}; the data is safe in the write-ahead log, but ingestion stops \
             when memory or disk is full; correct the error that the server's log names",
            names(self.flush_failures.keys())
        ))
    }

    /// Returns a message about the nodes that cannot reach the bucket. An outage does not put acknowledged
    /// rows at risk.
    pub fn outage(&self) -> Option<String> {
        let cause = self.outages.values().next()?;
        let nodes = names(self.outages.keys());
        Some(format!(
            "the bucket cannot be reached from {nodes}, so new data stays in the write-ahead log: {cause}; check the store, its \
             address and the credentials"
        ))
    }

    /// The cause of each lasting warning, and a sentence with its nodes and the action that ends it.
    pub fn warnings(&self) -> Vec<(&str, String)> {
        let mut warnings = Vec::new();
        for (text, nodes) in &self.warnings {
            let cause = text.split_once("; ").map_or(text.as_str(), |(cause, _)| cause);
            warnings.push((cause, format!("on {}, {text}", names(nodes.iter()))));
        }
        if let Some(cause) = self.list_failures.values().next() {
            let nodes = names(self.list_failures.keys());
            let text =
                format!("{nodes} cannot read the list of members: {cause}; check the source of that list");
            warnings.push(("the list of members cannot be read", text));
        }
        warnings
    }

    /// Sentences about facts that need no action.
    pub fn notes(&self, now_ns: i64) -> Vec<String> {
        let passing = self.passing.iter().map(|(text, nodes)| format!("on {}, {text}", names(nodes.iter())));
        let mut notes: Vec<String> = passing.collect();
        for (kind, RepairCount { objects, nodes, last_ns }) in &self.repairs {
            let age_ns = now_ns.saturating_sub(*last_ns).max(SECOND_NS);
            notes.push(format!(
                "the bucket had lost {kind} objects, and {} put {objects} back, the last one {} ago; if a lifecycle rule deletes old \
                 objects, remove it",
                names(nodes.iter()),
                go_duration_text(age_ns - age_ns % SECOND_NS)
            ));
        }
        notes
    }
}

fn names<'a>(nodes: impl ExactSizeIterator<Item = &'a Arc<str>>) -> String {
    let more = nodes.len().saturating_sub(NAMES_MAX);
    let names = nodes.take(NAMES_MAX).cloned().collect::<Vec<_>>().join(", ");
    if more == 0 { names } else { format!("{names} and {more} more") }
}

impl Gossip {
    /// Collects the notices of all members that answer.
    pub fn notices(&self) -> BoxFuture<'_, Notices> {
        Box::pin(async move {
            let mut others = self.others();
            others.retain(|other| other.is_healthy);
            let asking = others.iter().map(|other| {
                tokio::time::timeout(TIMEOUT, self.call(&other.member.address, Message::Notices))
            });
            let answers = join_all(asking).await;
            let mut notices = self.own_notices();
            for answer in answers.into_iter().flatten().flatten() {
                notices.add(answer.notices.unwrap_or_default());
            }
            notices
        })
    }

    pub(super) fn own_notices(&self) -> Notices {
        let name = self.members.own().name.clone();
        let mut notices = Notices::of(&name, &self.presence, &self.warnings);
        notices.conflicts.extend(self.id_conflict.lock().clone());
        notices.conflicts.extend(self.outdated_peers.refusals());
        notices.list_failures.extend(self.join_addresses.failure().map(|cause| (name, cause)));
        notices
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::member::Member;
    use crate::members::Members;
    use base::Clock;

    #[tokio::test(start_paused = true)]
    async fn other_nodes_report_a_failing_flush_after_two_minutes() {
        let bucket = bucket::Bucket::memory();
        let presence =
            Presence::new(bucket.clone(), Members::new(Member::new("a", "", Vec::new()), Clock::System));
        let reported = || {
            let sent = serde_json::to_string(&Notices::of(&Arc::from("a"), &presence, &Warnings::default()))
                .unwrap();
            let mut notices = Notices::default();
            notices.add(serde_json::from_str(&sent).unwrap());
            notices.flush_failure()
        };
        let failure = bucket.begin_write_failure("logs");
        failure.set_cause(&base::Error::unavailable("upload acme/1.block: status code: 403 Forbidden"));
        tokio::time::advance(Duration::from_secs(119)).await;
        assert_eq!(reported(), None);
        tokio::time::advance(Duration::from_secs(1)).await;
        let text = reported().unwrap();
        assert!(
            text.starts_with("a could not store a block for 2 minutes: the bucket answers 403;"),
            "{text}"
        );
        drop(failure);
        assert_eq!(reported(), None);
    }
}
