//! A query to all ingesters: which nodes to query, and what their answers say about rows that are still
//! missing.
//!
//! The caller works in rounds. `ingesters` returns the first targets, which are queried for their own rows.
//! `accept` records each answer, which also lists the write-ahead logs that the node has copies of.
//! `next_targets` then returns the nodes with copies of the logs whose writers are silent. If rows may still
//! be missing, it returns the silent nodes for a last try. Finally, `warning` names the nodes whose rows
//! could not be read.

use super::{ANSWER_TIMEOUT, Network, RECENT, STREAMS, message};
use crate::disk_list::UNKNOWN_INGESTERS;
use crate::disks::{Disk, names_text};
use crate::member::State;
use crate::membership::MemberStatus;
use crate::transport::Request;
use crate::view::View;
use base::{ErrorKind, Result};
use model::{
    Completeness, NewerEntries, Recent, RecentLogs, RecentQuery, RecentRows, RecentSource, RecentStreams,
    StreamQuery, Tenant, TimeRange, UNCONFIRMED_ENTRY,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Timeout for one more request to a node that is believed to be down, in case it has come back.
const LAST_TRY_TIMEOUT: Duration = Duration::from_secs(2);

/// In a cluster with fewer ingesters than this, the failure of one leaves the other to ingest rows without
/// copies.
const SMALL_CLUSTER: usize = 3;

/// Suffix of the warning during a network partition. The receivers of the alert about frozen rules see it
/// too.
const PARTITION_HINT: &str =
    "; this node is cut off from nodes that are still running, where queries and rules may work";

/// Node that is queried, and the rows that are requested from it.
#[derive(Clone, Debug)]
pub struct Target {
    name: Arc<str>,
    /// Address of the node. `None` for this node.
    address: Option<String>,
    /// Rows that are requested from the node.
    pub source: RecentSource,
    /// Timeout for the node's response.
    timeout: Duration,
}

/// Query to all ingesters, and what is known from their answers.
pub struct PeerQuery {
    network: Arc<Network>,
    local: Arc<dyn Recent>,
    view: Arc<View>,
    /// The write-ahead log of each node that has answered, by node name.
    led: BTreeMap<Arc<str>, Arc<str>>,
    /// Nodes with copies of a log, by the name of the log.
    copied: BTreeMap<Arc<str>, BTreeSet<Arc<str>>>,
    /// Copies that were requested, as pairs of log and node.
    asked: BTreeSet<(Arc<str>, Arc<str>)>,
    /// Nodes that do not answer.
    silent: BTreeSet<Arc<str>>,
    /// Silent nodes that are queried once more if too many are silent.
    left_out: Vec<Target>,
    catalogue_entry: u64,
    /// Nodes that have answered with [`UNCONFIRMED_ENTRY`].
    unconfirmed: BTreeSet<Arc<str>>,
    /// Whether a node that may have written a catalogue entry has not reported its newest entry.
    lacks_entries: bool,
}

impl PeerQuery {
    /// A query to the ingesters in `view`.
    pub fn new(network: Arc<Network>, local: Arc<dyn Recent>, view: Arc<View>) -> Self {
        let (led, copied, asked, silent, left_out) = Default::default();
        let mut peer_query = Self {
            network,
            local,
            view,
            led,
            copied,
            asked,
            silent,
            left_out,
            catalogue_entry: 0,
            unconfirmed: BTreeSet::new(),
            lacks_entries: false,
        };
        let own_name = peer_query.view.own_name().clone();
        let logs = peer_query.local.logs();
        peer_query.accept_logs(&own_name, &logs);
        peer_query
    }

    /// All other ingesters, to be queried for their own rows. Nodes that are known not to answer are left out
    /// at first, if others have copies.
    pub async fn ingesters(&mut self, completeness: &Completeness) -> Vec<Target> {
        if self.view.may_have_strangers() {
            // An ingester lists its disk in the bucket before it acknowledges its first row.
            if !self.network.disks.find_strangers(&self.network.members).await {
                completeness.report_doubt(UNKNOWN_INGESTERS.to_owned());
            }
            self.view = self.network.members.view();
        }
        let others = self.view.ingesters().filter(|status| !self.view.is_own(&status.member.name));
        let (healthy, unhealthy): (Vec<_>, Vec<_>) = others.partition(|status| status.is_healthy);
        let to_ask = |status: &MemberStatus, timeout| Target {
            name: status.member.name.clone(),
            address: Some(status.member.address.clone()),
            source: RecentSource::Own,
            timeout,
        };
        self.lacks_entries = !unhealthy.is_empty();
        self.silent.extend(unhealthy.iter().map(|status| status.member.name.clone()));
        let back = unhealthy.iter().filter(|status| status.member.state != State::Leaving);
        self.left_out.extend(back.map(|status| to_ask(status, LAST_TRY_TIMEOUT)));
        let suspects = self.network.suspects.names();
        let quorum = self.quorum();
        let mut targets = Vec::new();
        for status in healthy {
            let name = status.member.name.clone();
            let target = to_ask(status, ANSWER_TIMEOUT);
            // Suspected nodes are skipped only while fewer than a quorum are silent, so that the remaining nodes have a copy of
            // every row.
            if suspects.contains(&name) && self.silent.len() + 1 < quorum {
                self.silent.insert(name);
                self.left_out.push(target);
                self.lacks_entries = true;
            } else {
                targets.push(target);
            }
        }
        // This node may have copies even if there is no other one to query.
        if targets.is_empty() { self.next_targets() } else { targets }
    }

    /// Nodes to query in the next round: for copies of logs whose writers do not answer, and, if too many are
    /// silent, the silent nodes once more.
    pub fn next_targets(&mut self) -> Vec<Target> {
        let targets = self.holders_of_copies();
        if !targets.is_empty() {
            return targets;
        }
        let mut left_out = std::mem::take(&mut self.left_out);
        if self.disks_with_missing_rows().is_empty() {
            // In a cluster of two, the other ingester may have just accepted rows without copies, which its gossip record here
            // does not show yet.
            let is_small = self.view.ingester_count() < SMALL_CLUSTER;
            left_out.retain(|target| is_small && self.view.is_healthy(&target.name));
        }
        for target in &left_out {
            self.silent.remove(&target.name);
        }
        left_out
    }

    /// Nodes that were not queried yet for copies of logs whose writers do not answer.
    fn holders_of_copies(&mut self) -> Vec<Target> {
        let mut logs_by_node: BTreeMap<Arc<str>, Vec<Arc<str>>> = BTreeMap::new();
        for (log, holders) in &self.copied {
            if self.led.values().any(|led| led == log) {
                continue;
            }
            for holder in holders.iter().filter(|holder| !self.silent.contains(*holder)) {
                if self.asked.insert((log.clone(), holder.clone())) {
                    logs_by_node.entry(holder.clone()).or_default().push(log.clone());
                }
            }
        }
        let target = |(name, logs): (Arc<str>, Vec<Arc<str>>)| {
            let source = RecentSource::Copies(logs);
            let timeout = ANSWER_TIMEOUT;
            if self.view.is_own(&name) {
                return Some(Target { name, address: None, source, timeout });
            }
            let address = self.view.member(&name)?.member.address.clone();
            Some(Target { name, address: Some(address), source, timeout })
        };
        logs_by_node.into_iter().filter_map(target).collect()
    }

    /// Records what a response reports about write-ahead logs. If the node does not respond, records that and
    /// returns `None`.
    ///
    /// # Errors
    /// An invalid query or an exceeded limit, which other nodes would report too.
    pub fn accept<T>(
        &mut self,
        target: &Target,
        answer: Result<T>,
        logs: impl Fn(&T) -> &RecentLogs,
    ) -> Result<Option<T>> {
        match answer {
            Ok(answer) => {
                self.network.suspects.remove(&target.name);
                self.accept_logs(&target.name, logs(&answer));
                Ok(Some(answer))
            }
            Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Limit) => Err(error),
            Err(error) => {
                tracing::debug!(node = %target.name, %error, "an ingester gives no answer");
                if target.address.is_some() {
                    self.network.suspects.add(&target.name);
                }
                self.lacks_entries = true;
                self.led.remove(&target.name);
                self.silent.insert(target.name.clone());
                if target.timeout > LAST_TRY_TIMEOUT {
                    self.left_out.push(Target { timeout: LAST_TRY_TIMEOUT, ..target.clone() });
                }
                Ok(None)
            }
        }
    }

    fn accept_logs(&mut self, node: &Arc<str>, logs: &RecentLogs) {
        match logs.catalogue_entry {
            UNCONFIRMED_ENTRY => drop(self.unconfirmed.insert(node.clone())),
            entry => self.catalogue_entry = self.catalogue_entry.max(entry),
        }
        if let Some(own) = &logs.own {
            self.led.insert(node.clone(), own.clone());
        }
        for log in &logs.copied {
            self.copied.entry(log.clone()).or_default().insert(node.clone());
        }
    }

    /// Newest catalogue entry that a node has reported, and whether rows may be in newer ones.
    pub fn catalogue_entry(&self) -> (u64, NewerEntries) {
        let newer = if !self.lacks_entries && self.unconfirmed.is_empty() {
            if self.view.may_have_unseen_writers() { NewerEntries::Optional } else { NewerEntries::Unneeded }
        } else if self.network.are_entries_known(&self.view, &self.silent, &self.unconfirmed) {
            NewerEntries::Optional
        } else {
            NewerEntries::Required
        };
        (self.catalogue_entry, newer)
    }

    /// Returns the minimum number of write-ahead logs that have an acknowledged row.
    fn quorum(&self) -> usize {
        self.view.quorum(self.network.copies)
    }

    /// Disks whose newest rows may be missing, because too few of the nodes with copies answer.
    fn disks_with_missing_rows(&self) -> Vec<Disk> {
        let members = self.view.members().iter().filter(|status| !self.silent.contains(&status.member.name));
        let there: BTreeSet<Arc<str>> = members
            .filter(|status| status.is_healthy || !status.is_released)
            .map(|status| status.member.disk_id())
            .collect();
        let mut disks = self.view.disks(self.network.copies);
        disks.retain(|disk| !there.contains(&disk.id) && disk.may_miss_rows(|id| there.contains(id)));
        disks
    }

    /// Returns the latest possible time of a row of `tenant` on `disk`. There is a bound only if the disk's node has restarted
    /// with another disk, because only then is it certain that `disk` gets no more rows.
    fn latest_row_ns(&self, disk: &Disk, tenant: &Tenant) -> i64 {
        let successor = self.view.member(&disk.node).map(|status| &status.member);
        let successor = successor.filter(|member| !member.has_disk(disk) && member.registered_ns > 0);
        successor.map_or(i64::MAX, |member| self.local.latest_row_ns(tenant, member.registered_ns))
    }

    /// Text that names the nodes whose rows of `tenant` in `range` may be missing.
    pub fn warning(&self, tenant: &Tenant, range: TimeRange) -> Option<String> {
        if !self.view.knows_disks() {
            return Some(
                "the newest data may be missing, because the list of ingesters has not been read from the \
                 bucket yet"
                    .to_owned(),
            );
        }
        let mut disks = self.disks_with_missing_rows();
        disks.retain(|disk| range.start_ns <= self.latest_row_ns(disk, tenant));
        let owners: BTreeSet<Arc<str>> = disks.into_iter().map(|disk| disk.node).collect();
        let (silent, replaced): (Vec<Arc<str>>, Vec<Arc<str>>) =
            owners.into_iter().partition(|name| self.silent.contains(name) || !self.view.is_healthy(name));
        let text = "the newest data may be missing, because";
        let hint = if self.view.has_other_side() { PARTITION_HINT } else { "" };
        match (silent.is_empty(), replaced.is_empty()) {
            (true, true) => None,
            (true, false) => {
                Some(format!("{text} these ingesters have lost their disks: {}", names_text(&replaced)))
            }
            _ => Some(format!(
                "{text} these ingesters do not answer: {}{hint}",
                names_text(&[silent, replaced].concat())
            )),
        }
    }

    /// Requests rows.
    ///
    /// # Errors
    /// Errors of the remote node or of the transport.
    pub async fn fetch_rows(&self, target: &Target, query: RecentQuery) -> Result<RecentRows> {
        let Some(address) = &target.address else { return self.local.recent_rows(query).await };
        let body = message::encode_query(&query)?;
        let request = Request { operation: RECENT, body, timeout: target.timeout };
        let answer = self.network.send(address, request).await?;
        self.network.pool.run(move || message::decode_rows(answer)).await?
    }

    /// Requests statistics of streams.
    ///
    /// # Errors
    /// Errors of the remote node or of the transport.
    pub async fn fetch_streams(&self, target: &Target, query: &StreamQuery) -> Result<RecentStreams> {
        let query = query.clone();
        let source = target.source.clone();
        let Some(address) = &target.address else { return self.local.recent_streams(query, source).await };
        let body = message::encode_stream_query(&query, &source)?;
        let request = Request { operation: STREAMS, body, timeout: target.timeout };
        let answer = self.network.send(address, request).await?;
        self.network.pool.run(move || message::decode_streams(answer)).await?
    }
}
