//! Keeps a late sample out of the store if a rewrite has already put something in its place (`docs/internals/design/retention.md#downsampling`).
//!
//! Normally a repeated row equals a stored one, and counts once. Downsampling and label aggregation remove
//! that stored row. Their results, *segments* and *sums*, record which times of which series they replace.
//! Late samples at all other times are stored, and rewritten later.
//!
//! `without_replaced_samples` returns early unless a downsampled block overlaps the batch. Otherwise it
//! queries the store for the segments (`read_segments`) and the records of sums (`read_sums`), and filters
//! the batch (`remove_from`).

use crate::engine::Engine;
use crate::select;
use aggregation::{Day, RECORD_NAME, Record, may_be_member};
use base::unit::HOUR_NS;
use base::{ByteBudget, Error, Result};
use futures_util::TryStreamExt as _;
use hashbrown::{HashMap, HashSet};
use model::batch::BatchStream;
use model::segment::Segment;
use model::{
    Batch, BatchBuilder, Completeness, Deletions, Labels, MatchOp, Matcher, PartialResponse, Selection,
    TimeRange,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The sums and segments that rewrites have stored in place of samples, for the series in a batch. They are
/// keyed by series fingerprint.
#[derive(Default)]
struct Substitutes {
    sums: HashMap<(Day, u64), Arc<Record>>,
    /// Disjoint and ascending.
    segments: HashMap<u64, Vec<Segment>>,
    /// The labels of the sums that lack their record, for each day. A delete request, or retention next to a
    /// pinned range, can remove the record. Any series with these labels and more may then be a member.
    unrecorded: HashMap<Day, HashSet<Labels>>,
}

/// The samples that were taken out of a batch.
pub struct ReplacedRows {
    count: u64,
    example: String,
    /// Whether some of the samples may never have been stored. They were rejected only because a sum without
    /// a record may contain them.
    pub may_be_new: bool,
}

impl ReplacedRows {
    /// Returns the error for the sender. `limited` is the reason why other series of the same push were
    /// rejected, if any.
    pub fn error(&self, limited: Option<String>) -> Error {
        let limited = limited.map(|why| format!("new series were rejected: {why}; ")).unwrap_or_default();
        Error::invalid(format!(
            "{} samples, such as {}, were rejected, because their series is already downsampled or aggregated at that time; {limited}the \
             other samples were stored; to replace the old data, delete its whole days, and wait until the request is processed",
            self.count, self.example
        ))
    }
}

impl Engine {
    /// Returns `batch` without the samples that a segment or a sum already represents, and a description of
    /// the removed samples.
    ///
    /// # Errors
    /// Errors of a selection, except for an outage of the bucket.
    pub async fn without_replaced_samples(
        self: &Arc<Self>,
        batch: Batch,
    ) -> Result<(Batch, Option<ReplacedRows>)> {
        let Some((min_ns, max_ns)) = self.signal.has_floats().then(|| extent_ns(&batch)) else {
            return Ok((batch, None));
        };
        // Pushes continue without the bucket. Queries and the next rewrite then count the samples once.
        let partial = PartialResponse::default();
        let completeness = partial.completeness();
        // A sum begins up to an interval after its first sample.
        let range = TimeRange::new(min_ns, max_ns.saturating_add(HOUR_NS));
        let blocks = self
            .state_for_read(batch.tenant(), range, &completeness)
            .await?
            .known_blocks_in(batch.tenant(), range);
        let rewritten = blocks.iter().filter_map(|meta| Some((meta.max_ns, meta.downsampled?.interval_ns)));
        let Some((until_ns, interval_ns)) =
            rewritten.reduce(|one, other| (one.0.max(other.0), one.1.max(other.1)))
        else {
            return Ok((batch, None));
        };
        // No segment is longer than two intervals.
        let margin_ns = interval_ns.saturating_mul(2);
        let range =
            TimeRange::new(min_ns.saturating_sub(margin_ns), max_ns.min(until_ns).saturating_add(margin_ns));
        let late: Vec<_> =
            batch.streams().filter(|stream| times_ns(stream).any(|ts_ns| ts_ns <= until_ns)).collect();
        let mut substitutes = Substitutes::default();
        substitutes.read_segments(self, self.late_selection(&batch, range, &completeness), &late).await?;
        let days = late.iter().flat_map(times_ns).filter(|ts_ns| *ts_ns <= until_ns).filter_map(Day::of);
        let days = BTreeSet::from_iter(days);
        for &day in &days {
            let marker = day.record_range();
            substitutes
                .read_sums(self, self.late_selection(&batch, marker, &completeness), day, &late)
                .await?;
        }
        // A record that cannot be read now may still exist.
        let is_complete = partial.reasons().is_empty();
        substitutes.unrecorded.retain(|day, sums| is_complete && days.contains(day) && !sums.is_empty());
        if substitutes.unrecorded.is_empty() && substitutes.sums.is_empty() && substitutes.segments.is_empty()
        {
            return Ok((batch, None));
        }
        self.pool.run(move || substitutes.remove_from(&batch)).await
    }

    fn late_selection(&self, batch: &Batch, range: TimeRange, completeness: &Completeness) -> Selection {
        let budget = ByteBudget::new("check of late samples", self.memory.query_bytes);
        Selection {
            completeness: completeness.clone(),
            ..Selection::new(batch.tenant().clone(), self.signal, range, budget)
        }
    }
}

impl Substitutes {
    /// Reads the segments of the `late` series. Other series that look like sums are noted in `unrecorded`,
    /// until `read_sums` finds their records.
    async fn read_segments(
        &mut self,
        engine: &Arc<Engine>,
        all: Selection,
        late: &[BatchStream<'_>],
    ) -> Result<()> {
        let series: HashSet<u64> = late.iter().map(BatchStream::fingerprint).collect();
        let matchers = series_and_sums(late)?;
        let mut lease = all.budget.lease(0)?;
        let mut runs = select::select(engine.clone(), Selection { matchers, ..all }, Deletions::default());
        let mut stored = HashMap::<u64, (Vec<Segment>, Vec<i64>)>::new();
        while let Some(run) = runs.try_next().await? {
            if series.contains(&run.stream.fingerprint) {
                let (segments, times_ns) = stored.entry(run.stream.fingerprint).or_default();
                let rows = run.rows.into_plain();
                lease.grow((rows.len() * size_of::<(Segment, i64)>()) as u64)?;
                segments.extend(rows.rows().filter_map(|row| Segment::of_row(&row)));
                times_ns.extend(aggregation::sample_times_ns(&rows));
            } else {
                for day in aggregation::summed_days(&run.rows.into_plain()) {
                    lease.grow(run.stream.labels.bytes().len() as u64)?;
                    self.unrecorded.entry(day).or_default().insert(run.stream.labels.clone());
                }
            }
        }
        for (fingerprint, (segments, mut times_ns)) in
            stored.into_iter().filter(|(_, found)| !found.0.is_empty())
        {
            times_ns.sort_unstable();
            times_ns.dedup();
            self.segments.insert(
                fingerprint,
                model::segment::locate(&segments, &times_ns).into_iter().flatten().collect(),
            );
        }
        Ok(())
    }

    /// Reads the records in the `markers` that end `day`.
    async fn read_sums(
        &mut self,
        engine: &Arc<Engine>,
        markers: Selection,
        day: Day,
        late: &[BatchStream<'_>],
    ) -> Result<()> {
        let series: HashSet<u64> = late.iter().map(BatchStream::fingerprint).collect();
        let names: BTreeSet<&str> = late.iter().filter_map(|stream| stream.labels.get("__name__")).collect();
        let markers = Selection { matchers: vec![Matcher::any_of("__name__", names)?], ..markers };
        let mut runs = select::select(engine.clone(), markers, Deletions::default());
        while let Some(run) = runs.try_next().await? {
            let rows = run.rows.into_plain();
            for record in
                rows.rows().filter_map(|row| Record::decode(row.metadata.get(RECORD_NAME)?)).map(Arc::new)
            {
                if let Some(sums) = self.unrecorded.get_mut(&day) {
                    sums.remove(&run.stream.labels);
                }
                let members =
                    record.coverage.members().filter(|(fingerprint, _)| series.contains(fingerprint));
                self.sums.extend(members.map(|(fingerprint, _)| ((day, fingerprint), record.clone())));
            }
        }
        Ok(())
    }

    fn remove_from(&self, batch: &Batch) -> (Batch, Option<ReplacedRows>) {
        let mut output = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
        let mut replaced = None;
        for stream in batch.streams() {
            let fingerprint = stream.fingerprint();
            let sum_of = |day| self.sums.get(&(day, fingerprint)).map(Arc::as_ref);
            let are_in_sum =
                aggregation::repeated_samples(fingerprint, &Vec::from_iter(times_ns(&stream)), sum_of);
            let segments = self.segments.get(&fingerprint).map_or(&[][..], Vec::as_slice);
            let unrecorded = self
                .unrecorded
                .iter()
                .filter(|(_, sums)| sums.iter().any(|sum| may_be_member(stream.labels, sum)));
            let doubtful_days: Vec<TimeRange> = unrecorded.map(|(day, _)| day.range()).collect();
            for (row, is_in_sum) in stream.rows().zip(are_in_sum) {
                let next = segments.get(segments.partition_point(|segment| segment.end_ns <= row.ts_ns));
                let is_replaced = is_in_sum || next.is_some_and(|segment| segment.start_ns < row.ts_ns);
                if is_replaced || doubtful_days.iter().any(|day| day.contains(row.ts_ns)) {
                    let example =
                        || format!("that of {} at {}", stream.labels, model::time::rfc3339(row.ts_ns));
                    let replaced = replaced.get_or_insert_with(|| ReplacedRows {
                        count: 0,
                        example: example(),
                        may_be_new: false,
                    });
                    replaced.count += 1;
                    replaced.may_be_new |= !is_replaced;
                } else {
                    output.add_row(row);
                }
            }
            output.end_stream_with_fingerprint(stream.labels, fingerprint);
        }
        (output.build().with_origin_of(batch), replaced)
    }
}

/// Returns matchers that select the `late` series and their sums. A sum lacks some labels, so each matcher
/// except that of the metric name also accepts an absent label.
fn series_and_sums(late: &[BatchStream<'_>]) -> Result<Vec<Matcher>> {
    let or_absent = |matcher: Matcher| match matcher.op {
        _ if matcher.name == "__name__" => Ok(matcher),
        MatchOp::Equal => Matcher::any_of(&matcher.name, [&*matcher.value, ""]),
        _ => Matcher::new(&matcher.name, MatchOp::Regex, &format!("{}|", matcher.value)),
    };
    Matcher::covering(late.iter().map(|stream| stream.labels))?.into_iter().map(or_absent).collect()
}

fn times_ns<'b>(stream: &BatchStream<'b>) -> impl Iterator<Item = i64> + use<'b> {
    stream.row_headers().map(|row| row.ts_ns)
}

/// The times of the oldest and of the newest row.
fn extent_ns(batch: &Batch) -> (i64, i64) {
    let mut min_ns = i64::MAX;
    let mut max_ns = i64::MIN;
    let mut include = |ts_ns: i64| (min_ns, max_ns) = (min_ns.min(ts_ns), max_ns.max(ts_ns));
    for stream in batch.streams() {
        match stream.only_float() {
            Some((ts_ns, _)) => include(ts_ns),
            None => times_ns(&stream).for_each(&mut include),
        }
    }
    (min_ns, max_ns)
}
