//! Turns the deltas of OTLP into cumulative series (`docs/internals/design/ingest.md`).
//!
//! ```text
//! batch with deltas ─▶ wait for its series ─▶ read their last samples ─▶ add the deltas that these lack ─▶ append
//! ```
//!
//! Nothing is kept between pushes. The stored samples are the sum, and also show which deltas it has. So any process can continue a
//! sum, and two processes that add the same delta write the same row.

mod stored;
mod sum;
mod turns;

use crate::delta::{Delta, DeltaId};
use base::unit::{MINUTE_NS, MS_NS};
use base::{ByteBudget, Error, OpaqueArc, Pool, Result};
use hashbrown::HashMap;
use limits::TenantLimits;
use model::{
    Ack, Append, Batch, BatchBuilder, BoxFuture, Labels, LabelsRef, RejectReason, RejectedStream, RowRef,
    Select,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use sum::{Outcome, Sum};
use turns::Turns;

/// Largest batch that is added up on the connection's thread. For smaller ones the switch to a compute thread costs more.
const INLINE_BYTES_MAX: usize = 16 << 10;

/// The sums of a batch by the fingerprints of their series.
type Sums = HashMap<u64, Sum, foldhash::fast::RandomState>;

/// The components that [`DeltaSums`] uses.
pub struct DeltaSumParts {
    /// Stores the samples of the sums.
    pub append: Arc<dyn Append>,
    /// Reads samples from all nodes, excluding samples covered by delete requests.
    pub select: Arc<dyn Select>,
    /// Limits by tenant.
    pub limits: TenantLimits,
    /// Memory for the samples that are read.
    pub memory: ByteBudget,
    /// Compute threads.
    pub pool: Pool,
}

/// Appends batches of samples in which some rows are deltas. Only one process at a time should get the deltas of a series.
#[derive(Clone)]
pub struct DeltaSums(OpaqueArc<Inner>);

struct Inner {
    parts: DeltaSumParts,
    turns: Turns,
    /// The Unix minute of the last conflict warning. It throttles the warning, because every push detects the same conflict for several
    /// minutes.
    warned_minute: AtomicI64,
}

/// A batch in which the rows of sums have replaced the deltas.
struct SummedBatch {
    batch: Batch,
    /// The index of each stream in the original batch of deltas. Streams that have only late deltas are omitted.
    positions: Vec<usize>,
    /// The streams that have late deltas, keyed by their index in the original batch.
    late: BTreeMap<usize, RejectReason>,
}

impl DeltaSums {
    /// Creates the sums of a process.
    pub fn new(parts: DeltaSumParts) -> Self {
        Self(OpaqueArc::new(Inner { parts, turns: Turns::default(), warned_minute: AtomicI64::new(0) }))
    }

    fn warn_of_conflict(&self, batch: &Batch, sums: &Sums) {
        let minute = batch.received_ns() / MINUTE_NS;
        if let Some((sum, ts_ms)) = sums.values().find_map(|sum| Some((sum, sum.conflict_ms?)))
            && self.0.warned_minute.swap(minute, Ordering::Relaxed) != minute
        {
            let metric = sum.labels.get("__name__");
            let time = model::time::rfc3339(ts_ms.saturating_mul(MS_NS));
            tracing::warn!(
                tenant = %batch.tenant(), metric, time,
                "a sum of deltas has had two writers, such as two nodes during a failover; it lacks a delta, and its rate can show a \
                 spike at that time; cumulative temporality avoids this"
            );
        }
    }

    async fn add_up(self, batch: Batch) -> Result<Ack> {
        let parts = &self.0.parts;
        let tenant = batch.tenant().clone();
        let is_short = batch.bytes().len() <= INLINE_BYTES_MAX;
        let sent = batch.clone();
        let mut sums = parts.pool.run_unless_short(is_short, move || sums_of(&sent)).await?;
        let _turn = self.0.turns.wait(&tenant, sums.keys().copied()).await?;
        let _memory = stored::read(parts, &tenant, &mut sums).await?;
        let buckets_max = (parts.limits)(&tenant).max_native_histogram_buckets;
        let process = self.clone();
        let add_up = move || {
            sums.values_mut().for_each(|sum| sum.add_all(buckets_max));
            process.warn_of_conflict(&batch, &sums);
            with_sums(&batch, &sums)
        };
        let SummedBatch { batch, positions, late: mut rejected } =
            parts.pool.run_unless_short(is_short, add_up).await?;
        let ack = if batch.is_empty() { Ack::default() } else { parts.append.append(batch).await? };
        // A limit rejects all rows of a stream, so its reason takes precedence over a rejection for late deltas.
        rejected.extend(
            ack.rejected
                .into_iter()
                .filter_map(|limited| Some((*positions.get(limited.stream)?, limited.reason))),
        );
        Ok(Ack {
            rejected: rejected
                .into_iter()
                .map(|(stream, reason)| RejectedStream { stream, reason })
                .collect(),
        })
    }
}

impl Append for DeltaSums {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        // Run in a separate task: the series must stay locked until the rows are stored, even if the client stops waiting.
        let adding = base::task::spawn_job("delta_sums", self.clone().add_up(batch));
        Box::pin(async { adding.await.map_err(|e| Error::bug("adding up deltas panicked").with_source(e))? })
    }
}

fn sums_of(batch: &Batch) -> Sums {
    let mut sums = Sums::default();
    for stream in batch.streams() {
        for delta in stream.rows().filter_map(|row| Delta::decode(&row)) {
            sums.entry(stream.fingerprint())
                .or_insert_with(|| Sum::new(stream.labels.to_owned()))
                .expect(delta);
        }
    }
    sums
}

/// Replaces each delta of `batch` by the rows of its sum.
fn with_sums(batch: &Batch, sums: &Sums) -> SummedBatch {
    let mut output = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
    let mut positions = Vec::new();
    let mut late = BTreeMap::new();
    for (position, stream) in batch.streams().enumerate() {
        let Some(sum) = sums.get(&stream.fingerprint()) else {
            output.copy_stream(&stream);
            positions.push(position);
            continue;
        };
        let mut late_count = 0;
        for row in stream.rows() {
            match Delta::decode(&row).and_then(|delta| sum.outcome(&delta)) {
                None => output.add_row(row),
                Some(Outcome::Rows(rows)) => rows.iter().for_each(|row| output.add_row(row.as_ref())),
                Some(Outcome::TooLate) => late_count += 1,
            }
        }
        output.end_stream_with_fingerprint(stream.labels, stream.fingerprint());
        if late_count < stream.row_count {
            positions.push(position);
        }
        if late_count > 0 {
            late.insert(position, RejectReason::LateDeltas { rows: late_count });
        }
    }
    SummedBatch { batch: output.build().with_origin_of(batch), positions, late }
}

/// Fuzz target entry point: decodes arbitrary bytes as a delta and as a delta id, and adds the delta to itself.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = DeltaId::parse(&String::from_utf8_lossy(bytes));
    let mut sum = Sum::new(Labels::default());
    let rows = [0, 1 << 30].map(|ts_ns| RowRef { ts_ns, body: bytes, metadata: LabelsRef::EMPTY });
    rows.iter().filter_map(Delta::decode).for_each(|delta| sum.expect(delta));
    sum.add_all(0);
}

#[cfg(test)]
mod tests;
