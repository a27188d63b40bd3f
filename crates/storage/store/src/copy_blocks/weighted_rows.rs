//! Handles data that is both in a backup and in the storage, when one of the two has sampled the traces. A
//! *weighted* span stands for the spans of its window that the sampler has removed. The *twin* of a span is
//! the same span in the storage, perhaps with another weight. Restoring a span that a weighted span already
//! stands for would count it twice.
//!
//! - `StoredWeights::read` collects the storage's sampling probabilities by window and service.
//! - `compare` divides a block of the backup into *parts*, one per stream and window, and looks for twins.
//!   The storage represents a part if it has sampled that window and service, and the part has a twin or so
//!   few traces that the sample may have missed them all.
//! - `conflicts` reports the spans of represented parts, and the spans whose twins have another weight.

use super::content::BlockContent;
use super::overlap::{Conflict, Overlap, StoredForm};
use crate::block::BlockMeta;
use base::Result;
use bucket::Bucket;
use model::{Deletion, LabelsRef, RowColumns, RowRef, TimeRange};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// If at least this many traces of a part are expected in the sample and none is there, the sample is taken
/// not to represent that part. This conclusion is wrong with a probability of at most e⁻²⁰.
const EXPECTED_TWINS_MIN: f64 = 20.0;

/// Describes how to recognise the output of the sampler of stored traces. The caller supplies it, because the
/// store does not know how rows encode this.
#[derive(Clone, Copy, Debug)]
pub struct SamplingMarks {
    /// Length of the windows that are sampled as a whole.
    pub window_ns: i64,
    /// The label of a stream that names its service.
    pub service_label: &'static str,
    /// Reads the body of a row; `None` if it is damaged.
    pub read: fn(&[u8]) -> Option<TracedRow>,
}

/// A row as a part of its trace.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TracedRow {
    pub trace_id: [u8; 16],
    /// Its id within the trace.
    pub id: [u8; 8],
    /// The probability with which it was kept, if the sampler has weighted it. It is 0 if it is unknown.
    pub probability: Option<f64>,
}

/// The part of a row that the comparison needs.
struct RowFacts {
    /// Hashes of its trace, and of its identity.
    trace: u64,
    id: u64,
    window: i64,
    /// The sampling probability of a weighted span, as `f64` bits. These sort in the same order as the
    /// probabilities.
    weighted: Option<u64>,
}

impl SamplingMarks {
    fn facts(self, row: &RowRef<'_>) -> Option<RowFacts> {
        let traced = (self.read)(row.body)?;
        let trace = xxh3_64(&traced.trace_id);
        Some(RowFacts {
            trace,
            id: xxh3_64_with_seed(&traced.id, trace ^ row.ts_ns.cast_unsigned()),
            window: row.ts_ns.div_euclid(self.window_ns),
            weighted: traced.probability.map(f64::to_bits),
        })
    }

    fn service_of(self, labels: LabelsRef<'_>) -> u64 {
        xxh3_64(labels.get(self.service_label).unwrap_or_default().as_bytes())
    }
}

/// The positions of the `rows` that `deletion` removes.
fn removed_by(deletion: &dyn Deletion, labels: LabelsRef<'_>, rows: &RowColumns) -> Vec<usize> {
    let Some(remaining) = deletion.apply(labels, rows) else { return Vec::new() };
    let mut remaining = remaining.rows().peekable();
    (0..rows.len()).filter(|at| remaining.next_if_eq(&rows.row(*at)).is_none()).collect()
}

/// The weighted spans of a storage in some windows.
pub struct StoredWeights {
    marks: SamplingMarks,
    bucket: Bucket,
    blocks: Vec<Arc<BlockMeta>>,
    deletions: Vec<Arc<dyn Deletion>>,
    /// The probabilities of the weighted spans, by window and service.
    probabilities: HashMap<(i64, u64), BTreeSet<u64>>,
    /// Pairs of a window and an index into `deletions`, for each deletion that still matches a weighted span
    /// in that window, and so has not been applied there yet.
    unapplied: HashSet<(i64, usize)>,
}

/// The spans of one stream and window in a block of the backup.
#[derive(Default)]
struct Part {
    service: u64,
    traces: HashSet<u64>,
    /// The probabilities of its weighted spans.
    probabilities: BTreeSet<u64>,
    has_twin: bool,
}

/// Window, and fingerprint of the stream.
type PartKey = (i64, u64);

/// The conflicts of one block of the backup.
pub struct WeightOverlap {
    stored: Arc<StoredWeights>,
    /// The parts for which weighted spans of the storage stand.
    represented: HashSet<PartKey>,
    /// The spans whose twins have another weight.
    reweighted: HashMap<u64, StoredForm>,
}

impl StoredWeights {
    /// Reads the weighted spans in `blocks` of the storage. `deletions` are its delete requests.
    pub async fn read(
        marks: SamplingMarks,
        bucket: &Bucket,
        blocks: Vec<Arc<BlockMeta>>,
        deletions: Vec<Arc<dyn Deletion>>,
    ) -> Result<Self> {
        let (probabilities, unapplied) = Default::default();
        let mut sample =
            Self { marks, bucket: bucket.clone(), blocks: Vec::new(), deletions, probabilities, unapplied };
        for meta in &blocks {
            if let Some(content) = BlockContent::read(bucket, meta).await? {
                content
                    .visit(&content.ordinals(), |stream, rows| sample.add(stream.labels.as_ref(), rows))?;
            }
        }
        Ok(Self { blocks, ..sample })
    }

    fn add(&mut self, labels: LabelsRef<'_>, rows: &RowColumns) {
        let marks = self.marks;
        let service = self.marks.service_of(labels);
        let weighted = |at: usize| {
            let span = marks.facts(&rows.row(at))?;
            Some((span.window, span.weighted?))
        };
        let mut has_weights = false;
        for (window, probability) in (0..rows.len()).filter_map(weighted) {
            self.probabilities.entry((window, service)).or_default().insert(probability);
            has_weights = true;
        }
        for (number, deletion) in self.deletions.iter().enumerate().filter(|_| has_weights) {
            let matched = removed_by(&**deletion, labels, rows).into_iter().filter_map(weighted);
            self.unapplied.extend(matched.map(|(window, _)| (window, number)));
        }
    }

    /// Compares a block of the backup with the storage. Returns `None` if neither has weighted spans. If the
    /// storage still lists the block (`is_listed`), none of its parts counts as represented by a sample.
    pub async fn compare(
        self: Arc<Self>,
        content: &BlockContent,
        is_listed: bool,
    ) -> Result<Option<WeightOverlap>> {
        let mut spans = BlockRows::read(self.marks, content)?;
        if spans.sampled_windows.is_empty() && self.probabilities.is_empty() {
            return Ok(None);
        }
        let own = content.block.meta();
        let range = TimeRange::new(own.min_ns, own.max_ns.saturating_add(1));
        for meta in &self.blocks {
            if meta.overlaps(range)
                && let Some(stored) = BlockContent::read(&self.bucket, meta).await?
            {
                let ordinals = stored.block.matching_streams(&[], range)?;
                stored.visit(&ordinals, |_, rows| spans.find_twins(self.marks, rows))?;
            }
        }
        let is_represented = |((window, _), part): &(&PartKey, &Part)| {
            let Some(stored) = self.probabilities.get(&(*window, part.service)) else { return false };
            let least = stored.first().copied().map_or(0.0, f64::from_bits);
            let may_be_sampled = part.has_twin || part.traces.len() as f64 * least < EXPECTED_TWINS_MIN;
            // If the backup and the storage have the same sample, any spans that the storage lacks were deleted, and not
            // removed by the sampler.
            let is_same_sample =
                spans.sampled_windows.contains(window) && part.probabilities.is_subset(stored);
            may_be_sampled && !is_listed && !is_same_sample
        };
        let represented = spans.parts.iter().filter(is_represented).map(|(key, _)| *key).collect();
        Ok(Some(WeightOverlap { stored: self, represented, reweighted: spans.reweighted }))
    }
}

/// The spans in a block of the backup.
#[derive(Default)]
struct BlockRows {
    /// For each `RowFacts::id`: the span's part, the hash of its body, and whether it is weighted.
    spans: HashMap<u64, (PartKey, u64, bool)>,
    parts: HashMap<PartKey, Part>,
    /// Windows in which the block has been sampled.
    sampled_windows: HashSet<i64>,
    reweighted: HashMap<u64, StoredForm>,
}

impl BlockRows {
    fn read(marks: SamplingMarks, content: &BlockContent) -> Result<Self> {
        let mut all = Self::default();
        content.visit(&content.ordinals(), |stream, rows| {
            let service = marks.service_of(stream.labels.as_ref());
            for row in rows.rows() {
                let Some(span) = marks.facts(&row) else { continue };
                let key = (span.window, stream.fingerprint);
                let part = all.parts.entry(key).or_insert_with(|| Part { service, ..Part::default() });
                part.traces.insert(span.trace);
                part.probabilities.extend(span.weighted);
                all.spans.insert(span.id, (key, xxh3_64(row.body), span.weighted.is_some()));
                all.sampled_windows.extend(span.weighted.map(|_| span.window));
            }
        })?;
        Ok(all)
    }

    /// Notes the twins among `rows` of the storage.
    fn find_twins(&mut self, marks: SamplingMarks, rows: &RowColumns) {
        for row in rows.rows() {
            let Some(twin) = marks.facts(&row) else { continue };
            let Some((key, body, is_weighted)) = self.spans.get(&twin.id).copied() else { continue };
            self.parts.entry(key).and_modify(|part| part.has_twin = true);
            if body == xxh3_64(row.body) {
                continue;
            }
            if twin.weighted.is_some() {
                self.reweighted.insert(twin.id, StoredForm::Sample);
            } else if is_weighted {
                self.reweighted.insert(twin.id, StoredForm::Spans);
            }
        }
    }
}

impl Overlap for WeightOverlap {
    fn conflicts(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Vec<Option<Conflict>> {
        let stored = &self.stored;
        let stream = model::stream::fingerprint(labels.bytes());
        let spans: Vec<_> = rows.rows().map(|row| stored.marks.facts(&row)).collect();
        let is_represented = |span: &RowFacts| self.represented.contains(&(span.window, stream));
        let mut represented: Vec<bool> =
            spans.iter().map(|span| span.as_ref().is_some_and(is_represented)).collect();
        // Once a delete request has been applied, it has also removed the weighted spans that stood for the spans it matches.
        // These spans have no conflict any more, and are restored.
        let has_candidates = represented.contains(&true);
        for (number, deletion) in stored.deletions.iter().enumerate().filter(|_| has_candidates) {
            for at in removed_by(&**deletion, labels, rows) {
                represented[at] &=
                    spans[at].as_ref().is_some_and(|span| stored.unapplied.contains(&(span.window, number)));
            }
        }
        let conflict = |(span, is_represented): (Option<RowFacts>, bool)| {
            let of_twin = self.reweighted.get(&span?.id).copied();
            let stored = of_twin.or(is_represented.then_some(StoredForm::Sample))?;
            Some(Conflict { stored, is_missing: false })
        };
        spans.into_iter().zip(represented).map(conflict).collect()
    }
}
