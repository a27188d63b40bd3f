//! Applies ingest rules to stored rows. It records totals, the outcome for each stream, and example rows before and after the rules.

use super::Preview;
use super::example::Example;
use super::pieces::scatter;
use base::{Lease, Result};
use ingest_rules::RuleSet;
use limits::Limits;
use model::log_fields::LEVEL_LABELS;
use model::{
    Batch, BatchBuilder, DETECTED_LEVEL, Labels, LabelsRef, Matcher, RowColumns, RowRef, Signal, StreamStats,
    Tenant, float_body,
};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use tokio::time::Instant;

/// Rows that go through the rules together.
const CHUNK_ROWS: usize = 128;

/// Number of lines in a synthetic stream. Several are needed to distinguish sampling from dropping.
const MADE_UP_LINES: i64 = 32;

const EXAMPLES_MAX: usize = 5;

/// Maximum memory of each [`Chunks`].
const CHUNKS_BYTES_MAX: u64 = 8 << 20;

/// Memory overhead per label set, beyond its bytes, in this module's tables and in the collision tables.
pub const STREAM_BYTES: u64 = 160;

/// Rows and their bytes, multiplied by their weights.
#[derive(Clone, Copy, Default)]
pub struct Size {
    pub rows: f64,
    pub bytes: f64,
}

impl Size {
    fn add(&mut self, batch: &Batch, weight: f64) {
        self.rows += batch.row_count() as f64 * weight;
        self.bytes += batch.streams().map(|stream| stream.row_bytes()).sum::<u64>() as f64 * weight;
    }
}

/// Result of the rules for one stream.
pub struct Fate {
    /// The streams that this stream's rows end up in; empty if all rows are dropped.
    pub outputs: HashSet<Labels>,
    /// Timestamps of the stream's first and last row.
    pub times_ns: (i64, i64),
}

/// Some rows of one stream, and the result of the rules.
pub struct Chunk {
    pub before: Batch,
    pub after: Batch,
}

/// A uniform sample of chunks, bounded in size. Each chunk gets a pseudo-random rank, and the highest ranks
/// are evicted first.
#[derive(Default)]
pub struct Chunks {
    pub by_rank: BTreeMap<u64, Chunk>,
    offered: u64,
    bytes: u64,
}

impl Chunks {
    fn offer(&mut self, before: &Batch, after: &Batch) -> Result<()> {
        // The buffer of a built batch can be far larger than its content.
        let copy = |batch: &Batch| Batch::decode(batch.bytes().to_vec().into());
        let size = |chunk: &Chunk| {
            (chunk.before.bytes().len() + chunk.after.bytes().len() + 2 * size_of::<Chunk>()) as u64
        };
        let chunk = Chunk { before: copy(before)?, after: copy(after)? };
        self.offered += 1;
        self.bytes += size(&chunk);
        self.by_rank.insert(scatter(self.offered), chunk);
        while self.bytes > CHUNKS_BYTES_MAX
            && let Some((_, last)) = self.by_rank.pop_last()
        {
            self.bytes -= size(&last);
        }
        Ok(())
    }
}

/// Results of the rules for the rows so far.
pub struct Trial {
    pub rules: Arc<RuleSet>,
    /// Conditions on streams in the selectors of the rules.
    pub rule_matchers: Vec<Matcher>,
    pub is_pushed: Box<dyn Fn(&Labels) -> bool + Send + Sync>,
    limits: Arc<Limits>,
    tenant: Tenant,
    pub signal: Signal,
    pub before: Size,
    pub after: Size,
    pub changed_rows: f64,
    /// Number of rows that were read, and how many of them were dropped or changed. Neither count is weighted.
    pub read_rows: u64,
    pub affected_rows: u64,
    pub streams: HashMap<Labels, Fate>,
    pub examples: Vec<Example>,
    /// Sampled chunks of lines or spans. Changed chunks are sampled separately, so that rare changes are not lost.
    pub changed: Chunks,
    pub unchanged: Chunks,
    /// Set if the rules' output would exceed a limit, with the reason.
    pub rejection: Option<String>,
    pub warnings: Vec<String>,
    /// The chunk of which the rules kept the most rows, and that number. Its rows are used in place of an
    /// unread stream's rows.
    stand_in: Option<(RowColumns, u64)>,
    is_sample: bool,
    stream_memory: Lease,
    chunk_memory: Lease,
}

impl Trial {
    pub fn new(preview: &Preview, rules: Arc<RuleSet>) -> Result<Self> {
        Ok(Self {
            rules,
            rule_matchers: preview
                .rules
                .iter()
                .flat_map(|rule| rule.stream_matchers().unwrap_or_default())
                .collect(),
            is_pushed: Box::new(preview.pushed_filter()),
            limits: preview.limits.clone(),
            tenant: preview.tenant.clone(),
            signal: preview.signal,
            before: Size::default(),
            after: Size::default(),
            changed_rows: 0.0,
            read_rows: 0,
            affected_rows: 0,
            streams: HashMap::new(),
            examples: Vec::new(),
            changed: Chunks::default(),
            unchanged: Chunks::default(),
            rejection: None,
            warnings: Vec::new(),
            stand_in: None,
            is_sample: false,
            stream_memory: preview.memory.lease(0)?,
            chunk_memory: preview.memory.lease(0)?,
        })
    }

    /// Returns the streams that the rules drop entirely or relabel.
    pub fn changed_streams(&self) -> impl Iterator<Item = (&Labels, &Fate)> {
        self.streams
            .iter()
            .filter(|(labels, fate)| fate.outputs.len() != 1 || !fate.outputs.contains(*labels))
    }

    /// Whether the chunks have every row of the time range.
    pub fn has_all_rows(&self) -> bool {
        !self.is_sample
            && [&self.changed, &self.unchanged]
                .iter()
                .all(|chunks| chunks.by_rank.len() as u64 == chunks.offered)
    }

    /// Applies the rules to `rows`, each of which stands for `weight` rows.
    pub fn add(&mut self, labels: &Labels, rows: &RowColumns, weight: f64) -> Result<()> {
        for start in (0..rows.len()).step_by(CHUNK_ROWS) {
            base::pool::check_cancelled()?;
            let rows: Vec<_> = (start..rows.len().min(start + CHUNK_ROWS)).map(|at| rows.row(at)).collect();
            let Chunk { before, after } = self.apply(labels, &rows)?;
            let affected =
                if before.bytes() == after.bytes() { Vec::new() } else { affected(labels, &rows, &after) };
            self.before.add(&before, weight);
            self.after.add(&after, weight);
            // The output rows that are not unchanged input rows are the changed ones.
            self.changed_rows +=
                after.row_count().saturating_sub((rows.len() - affected.len()) as u64) as f64 * weight;
            self.read_rows += rows.len() as u64;
            self.affected_rows += affected.len() as u64;
            let is_new = !self.streams.contains_key(labels);
            self.note_stream(labels, (rows[0].ts_ns, rows[rows.len() - 1].ts_ns), &after)?;
            let example_count = if self.signal.has_series() { usize::from(is_new) } else { 2 };
            for row in affected.iter().take(example_count.min(EXAMPLES_MAX - self.examples.len())) {
                let after = self.apply(labels, &[*row])?.after;
                self.examples.push(Example::new(labels.as_ref(), *row, &after));
            }
            if self.signal.has_events() {
                if self.stand_in.as_ref().is_none_or(|(_, kept)| after.row_count() > *kept) {
                    self.stand_in = Some((RowColumns::from_rows(rows), after.row_count()));
                }
                let chunks = if affected.is_empty() { &mut self.unchanged } else { &mut self.changed };
                chunks.offer(&before, &after)?;
                self.chunk_memory.resize(self.changed.bytes + self.unchanged.bytes)?;
            }
        }
        Ok(())
    }

    fn apply(&mut self, labels: &Labels, rows: &[RowRef<'_>]) -> Result<Chunk> {
        let before = self.batch(labels, rows);
        let applied = self.rules.apply(&before, &self.limits)?;
        if applied.rejected.rows > 0 {
            self.rejection.get_or_insert(applied.rejected.reason);
        }
        Ok(Chunk { before, after: applied.batch })
    }

    /// Applies `rules` to synthetic samples or log lines of the stream `labels`. Returns the streams in which
    /// they end up, and whether any row is dropped.
    pub fn try_stream(&self, rules: &RuleSet, labels: &Labels) -> Result<(HashSet<Labels>, bool)> {
        let level = LEVEL_LABELS.iter().find_map(|name| labels.get(name));
        let metadata = Labels::from_pairs(level.map(|level| (DETECTED_LEVEL, level)));
        let sample = float_body(1.0);
        let rows: Vec<_> = match self.signal {
            Signal::Sample => vec![RowRef { ts_ns: 0, body: &sample, metadata: LabelsRef::EMPTY }],
            Signal::Line | Signal::Span => (0..MADE_UP_LINES)
                .map(|ts_ns| RowRef { ts_ns, body: b"-", metadata: metadata.as_ref() })
                .collect(),
        };
        let after = rules.apply(&self.batch(labels, &rows), &self.limits)?.batch;
        let outputs = after.streams().map(|stream| stream.labels.to_owned()).collect();
        Ok((outputs, after.row_count() < rows.len() as u64))
    }

    fn batch(&self, labels: &Labels, rows: &[RowRef<'_>]) -> Batch {
        let received_ns = rows.last().map_or(0, |row| row.ts_ns);
        let mut batch = BatchBuilder::new(self.tenant.clone(), self.signal, received_ns);
        batch.add_rows(labels.as_ref(), rows.iter().copied());
        batch.build()
    }

    fn note_stream(&mut self, labels: &Labels, times_ns: (i64, i64), after: &Batch) -> Result<()> {
        if !self.streams.contains_key(labels) {
            self.stream_memory.grow(STREAM_BYTES)?;
        }
        let fate =
            self.streams.entry(labels.clone()).or_insert_with(|| Fate { outputs: HashSet::new(), times_ns });
        fate.times_ns = (fate.times_ns.0.min(times_ns.0), fate.times_ns.1.max(times_ns.1));
        for stream in after.streams() {
            if fate.outputs.insert(stream.labels.to_owned()) {
                self.stream_memory.grow(STREAM_BYTES + stream.labels.bytes().len() as u64)?;
            }
        }
        Ok(())
    }

    /// Multiplies all weights so far.
    pub fn scale(&mut self, factor: f64) {
        let Self { before, after, changed_rows, .. } = self;
        for number in [&mut before.rows, &mut before.bytes, &mut after.rows, &mut after.bytes, changed_rows] {
            *number *= factor;
        }
    }

    /// Determines what the rules do to each of `streams`, because the number of distinct label sets cannot be
    /// extrapolated from a sample. If no row of a stream was read or kept, the rules are tried on substitute
    /// rows: a synthetic sample, or another stream's lines or spans. That is exact for rules that look only
    /// at labels.
    pub fn add_unread(&mut self, streams: &[StreamStats], deadline: Instant) -> Result<()> {
        self.is_sample = true;
        let body = float_body(1.0);
        let stand_in = self.stand_in.take().unwrap_or_default().0;
        let mut skipped = 0;
        let rows: Vec<_> = match self.signal {
            Signal::Sample => vec![RowRef { ts_ns: 0, body: &body, metadata: LabelsRef::EMPTY }],
            Signal::Line | Signal::Span => stand_in.rows().collect(),
        };
        if rows.is_empty() {
            return Ok(());
        }
        for stats in streams {
            let labels = &stats.stream.labels;
            let mut after = self.batch(labels, &[]);
            if self.streams.get(labels).is_none_or(|fate| fate.outputs.is_empty()) {
                if Instant::now() < deadline {
                    after = self.apply_until_kept(labels, &rows)?;
                } else {
                    (after, skipped) = (self.batch(labels, &rows[..1]), skipped + 1);
                }
            }
            self.note_stream(labels, times_of(stats), &after)?;
        }
        if skipped > 0 {
            self.warnings.push(format!(
                "{skipped} streams or series were not checked in time, and count as unchanged."
            ));
        }
        Ok(())
    }

    /// Applies the rules to the first of `rows`. If that row is dropped, applies them to all rows.
    fn apply_until_kept(&mut self, labels: &Labels, rows: &[RowRef<'_>]) -> Result<Batch> {
        let after = self.apply(labels, &rows[..1])?.after;
        Ok(if after.is_empty() && rows.len() > 1 { self.apply(labels, rows)?.after } else { after })
    }
}

/// Times of the first and the last row of a stream.
pub fn times_of(stats: &StreamStats) -> (i64, i64) {
    stats
        .runs
        .iter()
        .fold((i64::MAX, i64::MIN), |(first, last), run| (first.min(run.min_ns), last.max(run.max_ns)))
}

/// Returns the `rows` that the rules changed or dropped, that is, those not found unchanged in `after`.
fn affected<'a>(labels: &Labels, rows: &[RowRef<'a>], after: &Batch) -> Vec<RowRef<'a>> {
    let same = after.streams().filter(|stream| stream.labels == labels.as_ref());
    let kept: HashSet<_> =
        same.flat_map(|stream| stream.rows()).map(|row| (row.ts_ns, row.body, row.metadata)).collect();
    rows.iter().filter(|row| !kept.contains(&(row.ts_ns, row.body, row.metadata))).copied().collect()
}
