//! Records which series and time ranges a sum includes (`docs/internals/format/batch.md`).
//!
//! Rows can reappear after they were aggregated, through a repeated import, the WAL of a node that was down, or a rebuilt catalogue. The
//! record prevents them from being counted twice.

use crate::{Day, MetricType};
use base::unit::{DAY_NS, HOUR_NS};
use model::sample::{Sample, is_stale};
use model::{RowColumns, RowRef};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// Metadata name under which the marker that ends a sum's day stores its record.
pub const RECORD_NAME: &str = "__aggregated__";

/// A half-open time range, in nanoseconds since the start of the day.
pub type Stretch = (i64, i64);

/// The stretches that a sum includes, by series fingerprint. Those of one series are disjoint and ascending.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Coverage {
    series: BTreeMap<u64, Vec<Stretch>>,
    /// Total number of stretches of all series.
    stretches: usize,
}

/// Description of one day of a sum.
#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    pub metric_type: MetricType,
    pub interval_ns: i64,
    pub coverage: Coverage,
}

impl Coverage {
    pub fn stretches(&self) -> usize {
        self.stretches
    }

    /// The fingerprints of the series, with their stretches.
    pub fn members(&self) -> impl Iterator<Item = (u64, &[Stretch])> {
        self.series.iter().map(|(fingerprint, stretches)| (*fingerprint, stretches.as_slice()))
    }

    /// Whether a part of the stretch is covered.
    pub fn overlaps(&self, fingerprint: u64, (from_ns, to_ns): Stretch) -> bool {
        let Some(known) = self.series.get(&fingerprint) else { return false };
        known.get(known.partition_point(|one| one.1 <= from_ns)).is_some_and(|one| one.0 < to_ns)
    }

    /// Adds stretches of a series, and merges those that overlap or touch.
    pub fn add(&mut self, fingerprint: u64, stretches: impl IntoIterator<Item = Stretch>) {
        let known = self.series.entry(fingerprint).or_default();
        self.stretches -= known.len();
        known.extend(stretches.into_iter().filter(|one| one.0 < one.1));
        known.sort_unstable();
        known.dedup_by(|next, last| {
            let touches = next.0 <= last.1;
            if touches {
                last.1 = last.1.max(next.1);
            }
            touches
        });
        known.shrink_to_fit();
        self.stretches += known.len();
    }

    pub fn extend(&mut self, other: Self) {
        other.series.into_iter().for_each(|(fingerprint, stretches)| self.add(fingerprint, stretches));
    }
}

/// The times of the samples among a series' `rows`, without exemplars.
pub fn sample_times_ns(rows: &RowColumns) -> impl Iterator<Item = i64> {
    rows.rows().filter(|row| !model::sample::is_exemplar(row.body)).map(|row| row.ts_ns)
}

/// Takes a series' sample times, `times_ns`, and returns for each whether a sum already includes that sample.
/// `record_of` returns the record of the series' sum on a day.
///
/// A counter sample next to a new sample does not count as repeated, because the sum lacks the increase between the two.
pub fn repeated_samples<'r>(
    fingerprint: u64,
    times_ns: &[i64],
    record_of: impl Fn(Day) -> Option<&'r Record>,
) -> Vec<bool> {
    let type_in_sum = |ts_ns: &i64| {
        let day = Day::of(*ts_ns)?;
        let record = record_of(day)?;
        record.contains(fingerprint, ts_ns - day.start_ns()).then_some(record.metric_type)
    };
    let types: Vec<Option<MetricType>> = times_ns.iter().map(type_in_sum).collect();
    let has_new_neighbour = |at: usize| types[at.saturating_sub(1)..types.len().min(at + 2)].contains(&None);
    let is_repeated =
        |at: usize| types[at].is_some_and(|known| known == MetricType::Gauge || !has_new_neighbour(at));
    (0..types.len()).map(is_repeated).collect()
}

/// Returns the sorted `rows` of a series, without the rows that the sum with `record` already includes on `day`.
pub fn without_repeats(fingerprint: u64, rows: &RowColumns, day: Day, record: &Record) -> RowColumns {
    // Markers, exemplars and rows of other days do not continue a counter, so they must not cause their neighbours to be kept.
    let samples = rows.rows().filter(|row| day.range().contains(row.ts_ns) && has_value(row));
    let times_ns: Vec<i64> = samples.map(|row| row.ts_ns).collect();
    let are_repeated = repeated_samples(fingerprint, &times_ns, |_| Some(record));
    let is_repeated = |ts_ns: i64| match times_ns.binary_search(&ts_ns) {
        Ok(at) => are_repeated[at],
        Err(_) => day.range().contains(ts_ns) && record.contains(fingerprint, ts_ns - day.start_ns()),
    };
    RowColumns::from_rows(rows.rows().filter(|row| !is_repeated(row.ts_ns)))
}

/// Whether a row is a real sample rather than a staleness marker or an exemplar.
pub(crate) fn has_value(row: &RowRef<'_>) -> bool {
    match Sample::decode(row.body) {
        Some(Sample::Float(value)) => !is_stale(value),
        Some(Sample::Histogram(histogram)) => !is_stale(histogram.sum),
        Some(Sample::Exemplar(_)) | None => false,
    }
}

impl Record {
    /// Whether the sum has a sample of a series at `offset_ns` since the start of the day.
    fn contains(&self, fingerprint: u64, offset_ns: i64) -> bool {
        let reach = match self.metric_type {
            // The sample at the end of a stretch belongs to it.
            MetricType::Counter => (offset_ns - 1, offset_ns + 1),
            // A stretch begins with the first interval after the first sample.
            MetricType::Gauge => (offset_ns, offset_ns + self.interval_ns),
        };
        self.coverage.overlaps(fingerprint, reach)
    }

    /// Encodes the record as `1 TYPE INTERVAL_NS`, followed by one `FINGERPRINT:FROM_NS:TO_NS` per stretch.
    /// Fingerprints are hexadecimal.
    pub fn encode(&self) -> String {
        let mut text = format!("1 {} {}", self.metric_type.name(), self.interval_ns);
        for (fingerprint, stretches) in &self.coverage.series {
            for (from_ns, to_ns) in stretches {
                let _ = write!(text, " {fingerprint:x}:{from_ns}:{to_ns}");
            }
        }
        text
    }

    pub fn decode(text: &str) -> Option<Self> {
        let mut words = text.strip_prefix("1 ")?.split(' ');
        let time = |text: &str, max_ns: i64| text.parse().ok().filter(|ns| (0..=max_ns).contains(ns));
        let metric_type = MetricType::parse(words.next()?)?;
        let interval_ns = time(words.next()?, HOUR_NS)?;
        let mut coverage = Coverage::default();
        for word in words {
            let (fingerprint, rest) = word.split_once(':')?;
            let (from, to) = rest.split_once(':')?;
            let stretch = (time(from, DAY_NS)?, time(to, 2 * DAY_NS)?);
            coverage.add(u64::from_str_radix(fingerprint, 16).ok()?, [stretch]);
        }
        Some(Self { metric_type, interval_ns, coverage })
    }
}

/// Decodes any text as a record and as a segment, for fuzzing.
pub fn decode_untrusted(text: &str) {
    let _ = Record::decode(text).map(|record| record.encode());
    let _ = model::segment::Segment::decode(text, 0).map(|segment| segment.count_until(segment.start_ns / 3));
}

#[cfg(test)]
mod tests;
