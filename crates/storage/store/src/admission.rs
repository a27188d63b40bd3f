//! Admission control: limits how many active streams a tenant has, and how fast each stream may ingest.
//!
//! A stream is active from its first row until it has received no row for a while, or until its rows are
//! deleted. It does not matter whether its rows are in memory or already in blocks, so a flush does not
//! change what the limits allow. The active streams in memory are only a cache, which
//! [`crate::active_streams`] fills from the stored rows.
//!
//! Once the stream limit is reached, new streams are rejected for the senders that have used up the limit
//! ([`base::shares`]).
//!
//! If an ingestion policy has its own stream limit, its streams are counted separately.
//!
//! Series that have received only backfills use the capacity that live series leave free, and lose it when
//! live series need it.
//!
//! If neither the number of streams nor their rate is limited, as for traces, no state is kept.

use base::shares::{Shares, UsedBy};
use base::unit::ByteSize;
use futures_util::future::{BoxFuture, Shared};
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use limits::{IngestionPolicies, IngestionPolicy, Limits};
use model::batch::BatchStream;
use model::{Batch, LabelsRef, Matcher, RejectReason, RejectedStream, Signal, StreamOwner};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// Age at arrival up to which a replayed row makes its stream active. The write-ahead log does not mark imported batches, and their
/// streams must not use up the limit after a restart.
const REPLAYED_AGE_MAX_NS: i64 = base::unit::HOUR_NS;

/// Active streams of a tenant.
#[derive(Debug, Default)]
pub struct Admission {
    /// Active streams, keyed by the ingestion policy that counts them. Streams that no policy counts are
    /// under the empty name.
    groups: Mutex<BTreeMap<String, ActiveStreams>>,
    /// Matchers of recent delete requests, each with the time up to which it deactivates streams. The deleted
    /// rows are still stored, and must not reactivate their streams.
    deletions: Mutex<Vec<(Vec<Matcher>, i64)>>,
    pub search: Mutex<StreamSearch>,
}

/// The state of the search for the active streams in the stored rows.
#[derive(Debug, Default)]
pub struct StreamSearch {
    /// Completes when the latest search ends, or when new streams have waited long enough for it. It is
    /// `None` if stored rows may belong to active streams that this node does not know.
    pub wait: Option<Shared<BoxFuture<'static, ()>>>,
    /// Monotonic time of the last batch.
    pub batch_ns: i64,
}

#[derive(Debug, Default)]
struct ActiveStreams {
    /// The streams by their fingerprint. Two streams with the same fingerprint (one pair in 2^64) count as one.
    streams: HashMap<u64, ActiveStream, foldhash::fast::RandomState>,
    /// The senders that the streams belong to.
    shares: Shares,
    spread: Spread,
    /// Streams that have received only backfills. They are ignored when live streams are admitted.
    backfilled: Option<Box<ActiveStreams>>,
    /// Lower bound for the time of the last row of every stream. No search for idle streams is needed until this time counts as
    /// idle.
    oldest_ns: i64,
}

/// This node's view of how many nodes share the tenant's streams.
#[derive(Debug, Default)]
struct Spread {
    leaders: u64,
    /// Number of streams that are still active here, but have moved to other nodes.
    moved: u64,
    /// Time of the last change.
    changed_ns: i64,
}

impl Spread {
    /// Notes a batch of a tenant that is spread over `leaders` nodes, while `active` of its streams are active here. Returns
    /// how many of these streams have moved to other nodes. Moved streams stay counted here until they are idle, so the caller
    /// raises this node's limit by their number, and the tenant has no less room than before.
    fn observe(&mut self, leaders: u64, active: u64, now_ns: i64) -> u64 {
        if leaders > self.leaders.max(1) {
            // Assume an even spread. Going from 2 to 3 nodes with 900 active streams, 600 stay here and 300
            // move.
            self.moved = active - active * self.leaders.max(1) / leaders;
            self.changed_ns = now_ns;
        } else if leaders < self.leaders {
            self.moved = 0;
        }
        self.leaders = leaders;
        self.moved
    }
}

/// Token bucket of one stream. A token allows one byte.
#[derive(Clone, Copy, Debug)]
struct ActiveStream {
    last_ns: i64,
    tokens: f32,
    /// Hashed name of the holder in `Shares` that this stream is counted for.
    holder: u32,
}

impl ActiveStream {
    /// Takes `asked_bytes` tokens at `now_ns`. `rate` holds the bytes per second and the burst. Returns the
    /// reason if there are too few tokens.
    fn take_tokens(
        &mut self,
        asked_bytes: u64,
        rate: (ByteSize, ByteSize),
        now_ns: i64,
    ) -> Option<RejectReason> {
        let (ByteSize(rate), ByteSize(burst)) = rate;
        let passed_s = now_ns.saturating_sub(self.last_ns).max(0) as f64 / 1e9;
        // The cap also applies to tokens from before a change of the limits.
        let tokens = (f64::from(self.tokens) + passed_s * rate as f64).min(burst as f64);
        self.last_ns = self.last_ns.max(now_ns);
        let rest = tokens - asked_bytes as f64;
        self.tokens = if rest < 0.0 { tokens } else { rest } as f32;
        (rest < 0.0).then_some(RejectReason::StreamRate { limit_bytes: rate, requested_bytes: asked_bytes })
    }
}

/// Limits on the number of streams; 0 means unlimited. This node enforces its share of each limit, but errors report the
/// cluster-wide value.
#[derive(Clone, Copy, Debug)]
struct StreamCounts {
    /// Limit for the tenant: on this node, and in the whole cluster.
    tenant: [u64; 2],
    /// Limit for one owner: on this node, and in the whole cluster.
    owner: [u64; 2],
    /// Number of nodes that share the limits.
    nodes: u64,
}

impl StreamCounts {
    fn new(batch: &Batch, limits: &Limits, policy: &IngestionPolicy) -> Self {
        let signal = batch.signal();
        let nodes = [batch.leaders(), 1];
        Self {
            tenant: nodes.map(|nodes| policy.max_streams(signal, limits, nodes)),
            owner: nodes.map(|nodes| limits.max_streams_of_owner(signal, nodes)),
            nodes: batch.leaders(),
        }
    }

    fn is_limited(&self) -> bool {
        self.tenant[0] > 0 || self.owner[0] > 0
    }

    /// Leaves room for streams that are counted here, but belong to other nodes now.
    fn add_moved(&mut self, moved: u64) {
        let [here, in_cluster] = self.tenant;
        self.tenant[0] = (here + moved).min(in_cluster);
        // The owners of the moved streams are unknown, so if any have moved, the cluster-wide limit applies
        // to each owner.
        self.owner[0] = self.owner[usize::from(moved > 0)];
    }

    /// Counts a new stream, and returns the hashed name of its holder.
    fn take(&self, shares: &mut Shares, owner: StreamOwner<'_>) -> Result<u32, RejectReason> {
        let holder = owner.hashed();
        let [here, limit] = self.owner;
        if here > 0 && holder.owners[0].is_some_and(|owner| shares.owned(owner) >= here) {
            return Err(RejectReason::OwnerLimit { limit });
        }
        let [here, limit] = self.tenant;
        let here = if here == 0 { u64::MAX } else { here };
        let reason = |used_by: UsedBy| {
            let used_by = used_by.on_nodes(self.nodes);
            RejectReason::StreamLimit { limit, used_by }
        };
        shares.take(holder, 1, here).map(|()| holder.name).map_err(reason)
    }

    /// Checks that a further backfilled stream of `owner` fits beside the `live` ones.
    fn check_backfill(
        &self,
        [live, backfilled]: [&Shares; 2],
        owner: Option<u32>,
    ) -> Result<(), RejectReason> {
        let [here, limit] = self.owner;
        if here > 0 && owner.is_some_and(|owner| live.owned(owner) + backfilled.owned(owner) >= here) {
            return Err(RejectReason::OwnerLimit { limit });
        }
        let [here, limit] = self.tenant;
        // Backfills may also use the reserve of 20 % above the limit, because live streams can reclaim it.
        if here > 0 && live.total() + backfilled.total() >= here.saturating_add(here / 10 * 2) {
            return Err(RejectReason::StreamLimit { limit, used_by: UsedBy::All });
        }
        Ok(())
    }
}

/// Result of checking a batch against the limits.
#[derive(Debug, Default)]
pub struct AdmissionResult {
    /// Streams that exceed a limit.
    pub refused: Vec<RejectedStream>,
    /// Number of streams that became active.
    pub created: u64,
}

/// Returns the group in which the active streams of `policy` are counted.
fn group_of<'g>(
    groups: &'g mut BTreeMap<String, ActiveStreams>,
    policy: &IngestionPolicy,
) -> &'g mut ActiveStreams {
    groups
        .entry(if policy.limits.counts_streams() { policy.name.clone() } else { String::new() })
        .or_default()
}

/// Makes `streams` active, each with its fingerprint and the time of its last row. Returns the number of new ones.
fn register<'s>(
    groups: &mut BTreeMap<String, ActiveStreams>,
    signal: Signal,
    streams: impl Iterator<Item = (LabelsRef<'s>, u64, i64)>,
    policies: &IngestionPolicies,
) -> u64 {
    let mut created = 0;
    for (labels, fingerprint, last_ns) in
        streams.filter(|(labels, ..)| !signal.is_exempt_from_limits(*labels))
    {
        let ActiveStreams { streams, shares, oldest_ns, backfilled, .. } =
            group_of(groups, policies.of_stream(labels));
        *oldest_ns = last_ns.min(*oldest_ns);
        match streams.entry(fingerprint) {
            Entry::Occupied(mut slot) => slot.get_mut().last_ns = last_ns.max(slot.get().last_ns),
            // A stream that is known to have received only backfills does not become live here.
            Entry::Vacant(_)
                if backfilled.as_ref().is_some_and(|old| old.streams.contains_key(&fingerprint)) => {}
            Entry::Vacant(slot) => {
                let holder = StreamOwner::of(signal, labels).hashed();
                shares.add(holder, 1);
                slot.insert(ActiveStream { last_ns, tokens: f32::MAX, holder: holder.name });
                created += 1;
            }
        }
    }
    created
}

impl Admission {
    /// Checks the streams of `batch` against `limits` and `policies` at `now_ns` and registers new ones.
    pub fn admit(
        &self,
        batch: &Batch,
        limits: &Limits,
        policies: &IngestionPolicies,
        now_ns: i64,
    ) -> AdmissionResult {
        let mut admitted = AdmissionResult::default();
        let streams = batch.streams().enumerate();
        // Imports are exempt: a year of history has far more streams than are ever active at once, and must
        // not lock out the live streams.
        if batch.is_import() {
            return admitted;
        }
        if !policies.any(|own| own.limits_streams()) {
            self.admit_streams(batch, streams, (limits, &IngestionPolicy::default()), now_ns, &mut admitted);
            return admitted;
        }
        for (position, stream) in streams {
            let policy = policies.of_stream(stream.labels);
            self.admit_streams(batch, [(position, stream)], (limits, policy), now_ns, &mut admitted);
        }
        admitted
    }

    /// Checks streams of one policy, each with its position in `batch`.
    fn admit_streams<'b>(
        &self,
        batch: &Batch,
        checked: impl IntoIterator<Item = (usize, BatchStream<'b>)>,
        (limits, policy): (&Limits, &IngestionPolicy),
        now_ns: i64,
        admitted: &mut AdmissionResult,
    ) {
        let signal = batch.signal();
        let rate = policy.stream_rate(signal, limits).filter(|_| !batch.is_backfill());
        let mut counts = StreamCounts::new(batch, limits, policy);
        if !counts.is_limited() && rate.is_none() {
            return;
        }
        let mut groups = self.groups.lock();
        let ActiveStreams { streams, shares, spread, oldest_ns, backfilled } = group_of(&mut groups, policy);
        *oldest_ns = now_ns.min(*oldest_ns);
        counts.add_moved(spread.observe(batch.leaders(), streams.len() as u64, now_ns));
        // Agents send their backlog of log lines as a backfill, and those streams are live.
        if batch.is_backfill() && signal.has_floats() {
            let others = checked.into_iter().filter(|(_, stream)| {
                !streams.contains_key(&stream.fingerprint()) && !signal.is_exempt_from_limits(stream.labels)
            });
            backfilled.get_or_insert_default().admit_backfill(
                signal,
                others,
                (&counts, shares),
                now_ns,
                admitted,
            );
            return;
        }
        for (position, stream) in checked {
            let slot = match streams.entry(stream.fingerprint()) {
                Entry::Occupied(slot) => slot.into_mut(),
                // The server's own streams do not count towards the tenant's limit, and the tenant cannot
                // block them by using up that limit.
                Entry::Vacant(_) if signal.is_exempt_from_limits(stream.labels) => continue,
                Entry::Vacant(slot) => match counts.take(shares, StreamOwner::of(signal, stream.labels)) {
                    Ok(holder) => {
                        // A backfilled stream that becomes live changes groups, and does not count as
                        // created. `known` is then 1.
                        let known = backfilled
                            .as_mut()
                            .map_or(0, |old| old.remove(&[stream.fingerprint()], i64::MAX));
                        admitted.created += 1 - known;
                        slot.insert(ActiveStream { last_ns: now_ns, tokens: f32::MAX, holder })
                    }
                    Err(reason) => {
                        admitted.refused.push(RejectedStream { stream: position, reason });
                        continue;
                    }
                },
            };
            match rate {
                // Like Loki, the rate counts text and structured metadata.
                Some(rate) => admitted.refused.extend(
                    slot.take_tokens(stream.row_bytes(), rate, now_ns)
                        .map(|why| RejectedStream { stream: position, reason: why }),
                ),
                None => slot.last_ns = slot.last_ns.max(now_ns),
            }
        }
    }

    /// Whether `batch` has a stream that is not active here, and that a limit would count.
    pub fn counts_new_stream(&self, batch: &Batch, limits: &Limits, policies: &IngestionPolicies) -> bool {
        let has_limit = StreamCounts::new(batch, limits, &IngestionPolicy::default()).is_limited()
            || policies.any(|own| own.limits_streams());
        let groups = self.groups.lock();
        let is_active = |stream: &BatchStream<'_>| {
            groups.values().any(|group| group.streams.contains_key(&stream.fingerprint()))
        };
        let is_counted = |stream: BatchStream<'_>| {
            !batch.signal().is_exempt_from_limits(stream.labels)
                && StreamCounts::new(batch, limits, policies.of_stream(stream.labels)).is_limited()
        };
        has_limit && !batch.is_import() && batch.streams().filter(|stream| !is_active(stream)).any(is_counted)
    }

    /// Registers the streams of a replayed batch without checking limits, because they were admitted before.
    /// Returns the number of new streams.
    pub fn register(&self, batch: &Batch, policies: &IngestionPolicies) -> u64 {
        let recent_ns = batch.received_ns().saturating_sub(REPLAYED_AGE_MAX_NS);
        let recent = batch.streams().filter(|stream| stream.row_headers().any(|row| row.ts_ns >= recent_ns));
        let streams = recent.map(|stream| (stream.labels, stream.fingerprint(), batch.received_ns()));
        register(&mut self.groups.lock(), batch.signal(), streams, policies)
    }

    /// Registers the streams of all nodes with recent rows, each with its fingerprint and the time of its last row. Returns the number
    /// of new streams.
    pub fn register_stored<'s>(
        &self,
        signal: Signal,
        streams: impl Iterator<Item = (LabelsRef<'s>, u64, i64)>,
        policies: &IngestionPolicies,
    ) -> u64 {
        let deletions = self.deletions.lock();
        let mut groups = self.groups.lock();
        let is_deleted = |labels: LabelsRef<'_>, last_ns: i64| {
            let mut later = deletions.iter().filter(|(_, until_ns)| last_ns <= *until_ns);
            later.any(|(matchers, _)| matchers.iter().all(|matcher| matcher.matches_labels(labels)))
        };
        let streams = streams.filter(|(labels, _, last_ns)| !is_deleted(*labels, *last_ns));
        let created = register(&mut groups, signal, streams, policies);
        // This node now counts all streams, as the only leader would.
        groups.values_mut().for_each(|group| group.spread = Spread::default());
        created
    }

    /// Records a delete request, so that stored rows do not reactivate the streams that match `matchers` and
    /// have no row after `until_ns`.
    pub fn note_deletion(&self, matchers: &[Matcher], until_ns: i64) {
        let mut deletions = self.deletions.lock();
        let deletion = (matchers.to_vec(), until_ns);
        if !deletions.contains(&deletion) {
            deletions.push(deletion);
        }
    }

    /// Removes streams without a row since `since_ns` and returns their number.
    pub fn remove_idle(&self, since_ns: i64) -> u64 {
        self.deletions.lock().retain(|(_, until_ns)| *until_ns >= since_ns);
        self.groups.lock().values_mut().map(|group| group.remove_idle(since_ns)).sum()
    }

    /// Removes the streams with `fingerprints` that have received no row after `until_ns`, and returns how
    /// many were removed.
    pub fn remove(&self, fingerprints: &[u64], until_ns: i64) -> u64 {
        self.groups.lock().values_mut().map(|group| group.remove(fingerprints, until_ns)).sum()
    }

    /// Number of active streams.
    pub fn len(&self) -> usize {
        self.groups.lock().values().map(ActiveStreams::len).sum()
    }
}

impl ActiveStreams {
    fn len(&self) -> usize {
        self.streams.len() + self.backfilled.as_ref().map_or(0, |old| old.len())
    }

    /// Admits streams into this group of backfilled streams. Even a known stream is rejected once the `live`
    /// streams have taken its capacity; otherwise a tenant could use its limit twice.
    fn admit_backfill<'b>(
        &mut self,
        signal: Signal,
        checked: impl Iterator<Item = (usize, BatchStream<'b>)>,
        (counts, live): (&StreamCounts, &Shares),
        now_ns: i64,
        admitted: &mut AdmissionResult,
    ) {
        self.oldest_ns = now_ns.min(self.oldest_ns);
        for (position, stream) in checked {
            let fingerprint = stream.fingerprint();
            let holder = StreamOwner::of(signal, stream.labels).hashed();
            // Remove the stream first, so that the check treats known and new streams alike. `known` is 1 if
            // it was there.
            let known = self.remove(&[fingerprint], i64::MAX);
            if let Err(reason) = counts.check_backfill([live, &self.shares], holder.owners[0]) {
                admitted.refused.push(RejectedStream { stream: position, reason });
                continue;
            }
            self.shares.add(holder, 1);
            self.streams
                .insert(fingerprint, ActiveStream { last_ns: now_ns, tokens: f32::MAX, holder: holder.name });
            admitted.created += 1 - known;
        }
    }

    fn remove_idle(&mut self, since_ns: i64) -> u64 {
        let Self { streams, shares, spread, oldest_ns, backfilled } = self;
        let before = streams.len();
        if *oldest_ns < since_ns {
            *oldest_ns = i64::MAX;
            streams.retain(|_, stream| {
                let is_active = stream.last_ns >= since_ns;
                if is_active {
                    *oldest_ns = stream.last_ns.min(*oldest_ns);
                } else {
                    shares.remove(stream.holder, 1);
                }
                is_active
            });
        }
        if streams.len() * 4 < streams.capacity() {
            streams.shrink_to_fit();
            shares.shrink();
        }
        if since_ns > spread.changed_ns {
            spread.moved = 0;
        }
        (before - streams.len()) as u64 + backfilled.as_mut().map_or(0, |old| old.remove_idle(since_ns))
    }

    fn remove(&mut self, fingerprints: &[u64], until_ns: i64) -> u64 {
        let Self { streams, shares, backfilled, .. } = self;
        let mut removed = backfilled.as_mut().map_or(0, |old| old.remove(fingerprints, until_ns));
        for fingerprint in fingerprints {
            if let Entry::Occupied(slot) = streams.entry(*fingerprint)
                && slot.get().last_ns <= until_ns
            {
                shares.remove(slot.remove().holder, 1);
                removed += 1;
            }
        }
        removed
    }
}

#[cfg(test)]
mod tests;
