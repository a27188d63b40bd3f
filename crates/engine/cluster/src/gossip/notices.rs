//! Facts about the bucket that single nodes know, collected for the status of the cluster.

use super::{Gossip, Message, PRESENCE_PROTOCOL};
use crate::identity::presence::Presence;
use base::Clock;
use base::unit::{SECOND_NS, go_duration_text};
use futures_util::future::join_all;
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Time that a member has for its answer. The status tells by itself of members that do not answer.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Most nodes that a sentence names.
const NAMES_MAX: usize = 5;

/// Outages, repairs and conflicts that some nodes have seen.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Notices {
    /// Sentences about other clusters on the bucket.
    conflicts: BTreeSet<String>,
    /// Cause for which the bucket does not answer, by node.
    outages: BTreeMap<Arc<str>, String>,
    /// Cause for which the list of members cannot be read, by node.
    list_failures: BTreeMap<Arc<str>, String>,
    /// Objects that were put back, by their kind. The status needs no token, so their names, which have tenants, are only logged.
    repairs: BTreeMap<String, RepairCount>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct RepairCount {
    objects: u64,
    nodes: BTreeSet<Arc<str>>,
    last_ns: i64,
}

impl Notices {
    /// The notices of the process called `name`, which has `presence`.
    pub fn of(name: &Arc<str>, presence: &Presence) -> Self {
        let count = |repairs: bucket::Repairs| {
            let count = RepairCount {
                objects: repairs.count,
                nodes: [name.clone()].into(),
                last_ns: repairs.last_ns,
            };
            (repairs.kind.name().to_owned(), count)
        };
        Self {
            conflicts: presence.conflict().into_iter().collect(),
            outages: presence.bucket().outage().map(|cause| (name.clone(), cause)).into_iter().collect(),
            list_failures: BTreeMap::new(),
            repairs: presence.bucket().repairs().into_iter().map(count).collect(),
        }
    }

    fn add(&mut self, other: Self) {
        self.conflicts.extend(other.conflicts);
        self.outages.extend(other.outages);
        self.list_failures.extend(other.list_failures);
        for (kind, count) in other.repairs {
            let sum = self.repairs.entry(kind).or_default();
            sum.objects = sum.objects.saturating_add(count.objects);
            sum.nodes.extend(count.nodes);
            sum.last_ns = sum.last_ns.max(count.last_ns);
        }
    }

    /// Sentences about everything that makes the cluster unhealthy.
    pub fn problems(&self) -> Vec<String> {
        self.conflicts.iter().cloned().collect()
    }

    /// Sentences about everything else. Acknowledged rows are as safe during an outage of the bucket as before.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(cause) = self.outages.values().next() {
            let nodes = names(self.outages.keys());
            notes.push(format!(
                "the bucket cannot be reached from {nodes}, so new data stays in the write-ahead log: {cause}"
            ));
        }
        if let Some(cause) = self.list_failures.values().next() {
            notes.push(format!(
                "{} cannot read the list of members: {cause}",
                names(self.list_failures.keys())
            ));
        }
        for (kind, RepairCount { objects, nodes, last_ns }) in &self.repairs {
            let age_ns = Clock::System.now_ns().saturating_sub(*last_ns).max(SECOND_NS);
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
            others.retain(|other| other.is_healthy && other.member.protocol >= PRESENCE_PROTOCOL);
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
        let mut notices = Notices::of(&name, &self.presence);
        notices.conflicts.extend(self.id_conflict.lock().clone());
        notices.list_failures.extend(self.join_addresses.failure().map(|cause| (name, cause)));
        notices
    }
}
