//! Holds the groups of a table while lines are read. A group summarizes the lines that have the same values of the `by` labels.

use super::summaries::{DistinctValues, Distribution, HASHES_MAX, Moments, NUMBERS_MAX};
use crate::reserved_labels::ERROR_LABEL;
use crate::run::pipeline::Sample;
use base::{Error, Lease, Result};
use hashbrown::HashMap;
use logql_syntax::ast::{StatisticFunction, TableExpr};
use model::{LabelsRef, varint};
use query_shared::go;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Bytes that the two allocations of a group take besides their contents.
const GROUP_OVERHEAD_BYTES: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SummaryKind {
    Count,
    Moments,
    Distribution,
    Distinct,
}

#[derive(Debug)]
enum Summary {
    Count(u64),
    Moments(Moments),
    Distribution(Distribution),
    Distinct(DistinctValues),
}

/// Contribution of one line to one summary.
#[derive(Clone, Copy, Debug)]
enum Input {
    Missing,
    NotANumber,
    Present,
    Number(f64),
    Hash(u64),
}

/// The summaries that each group keeps. Statistics can share a summary: `p50(a)` and `p99(a)` use the same one.
#[derive(Debug)]
pub struct Layout {
    /// The `by` labels, sorted as in a label set.
    by: Vec<String>,
    /// Kind and label of each summary.
    summaries: Vec<(SummaryKind, Option<String>)>,
    /// Function of each statistic, and the position of its summary.
    statistics: Vec<(StatisticFunction, usize)>,
}

impl Layout {
    pub fn new(table: &TableExpr) -> Self {
        let mut layout = Self { by: table.by.clone(), summaries: Vec::new(), statistics: Vec::new() };
        layout.by.sort_unstable();
        for statistic in &table.statistics {
            let kind = match &statistic.function {
                StatisticFunction::Count => SummaryKind::Count,
                StatisticFunction::Unique => SummaryKind::Distinct,
                function if function.quantile().is_some() => SummaryKind::Distribution,
                _ => SummaryKind::Moments,
            };
            let summary = (kind, statistic.label.clone());
            let at = layout.summaries.iter().position(|known| *known == summary).unwrap_or_else(|| {
                layout.summaries.push(summary);
                layout.summaries.len() - 1
            });
            layout.statistics.push((statistic.function.clone(), at));
        }
        layout
    }

    fn new_summaries(&self) -> Box<[Summary]> {
        let new = |(kind, _): &(SummaryKind, _)| match kind {
            SummaryKind::Count => Summary::Count(0),
            SummaryKind::Moments => Summary::Moments(Moments::default()),
            SummaryKind::Distribution => Summary::Distribution(Distribution::default()),
            SummaryKind::Distinct => Summary::Distinct(DistinctValues::default()),
        };
        self.summaries.iter().map(new).collect()
    }
}

/// Value of a number, of a duration in seconds, or of a size in bytes.
fn quantity(text: &str) -> Option<f64> {
    let value = if text.ends_with(|last: char| last.is_ascii_digit() || last == '.') {
        go::parse_float(text).ok()
    } else {
        go::parse_duration_ns(text)
            .map(go::seconds)
            .or_else(|_| go::parse_size(text).map(|bytes| bytes as f64))
            .ok()
    };
    value.filter(|value| value.is_finite())
}

/// Lines that passed the pipeline, prepared so that adding them to the groups is quick.
#[derive(Debug, Default)]
pub struct LineBatch {
    /// Canonical bytes of the `by` labels of all lines.
    keys: Vec<u8>,
    /// For each line, the end offset of its key in `keys` and the number of stored lines that it represents.
    lines: Vec<(usize, u64)>,
    /// For each line, one input for each summary.
    inputs: Vec<Input>,
    lines_with_errors: u64,
}

impl LineBatch {
    /// Adds `count` lines that give `sample`.
    pub fn add(&mut self, layout: &Layout, sample: &Sample<'_>, count: u64) {
        let value = |name: &str| sample.labels.get(name).filter(|value| !value.is_empty());
        for (name, value) in layout.by.iter().filter_map(|name| Some((name, value(name)?))) {
            varint::put_bytes(&mut self.keys, name.as_bytes());
            varint::put_bytes(&mut self.keys, value.as_bytes());
        }
        self.lines.push((self.keys.len(), count));
        self.inputs.extend(layout.summaries.iter().map(|(kind, label)| {
            // The outer `None` means that the statistic reads no label, and `Some(None)` that this line lacks
            // the label.
            match (kind, label.as_deref().map(value)) {
                (_, Some(None)) => Input::Missing,
                (SummaryKind::Count, _) | (_, None) => Input::Present,
                (SummaryKind::Distinct, Some(Some(text))) => Input::Hash(xxh3_64(text.as_bytes())),
                (_, Some(Some(text))) => quantity(text).map_or(Input::NotANumber, Input::Number),
            }
        }));
        self.lines_with_errors += if sample.has_error { count } else { 0 };
    }

    pub fn line_count(&self) -> u64 {
        self.lines.iter().map(|(_, count)| count).sum()
    }

    pub fn held_bytes(&self) -> usize {
        self.keys.len() + size_of_val(&*self.lines) + size_of_val(&*self.inputs)
    }

    pub fn clear(&mut self) {
        self.keys.clear();
        self.lines.clear();
        self.inputs.clear();
        self.lines_with_errors = 0;
    }
}

impl Summary {
    fn add(&mut self, input: Input, count: u64) {
        match (self, input) {
            (Self::Count(lines), Input::Present) => *lines += count,
            (Self::Moments(moments), Input::Number(value)) => moments.add(value, count),
            (Self::Distribution(distribution), Input::Number(value)) => distribution.add(value, count),
            (Self::Distinct(distinct), Input::Hash(hash)) => distinct.add(hash),
            _ => {}
        }
    }

    fn value(&self, function: &StatisticFunction) -> f64 {
        match (self, function) {
            (Self::Count(lines), _) => *lines as f64,
            (Self::Distinct(distinct), _) => distinct.count(),
            (Self::Distribution(distribution), _) => {
                distribution.quantile(function.quantile().unwrap_or(f64::NAN))
            }
            (Self::Moments(moments), StatisticFunction::Sum) => moments.sum(),
            (Self::Moments(moments), StatisticFunction::Min) => moments.min(),
            (Self::Moments(moments), StatisticFunction::Max) => moments.max(),
            (Self::Moments(moments), StatisticFunction::Stddev) => moments.stddev(),
            (Self::Moments(moments), _) => moments.mean(),
        }
    }

    /// Bytes on the heap.
    fn held_bytes(&self) -> usize {
        match self {
            Self::Count(_) | Self::Moments(_) => 0,
            Self::Distribution(distribution) => distribution.held_bytes(),
            Self::Distinct(distinct) => distinct.held_bytes(),
        }
    }

    /// Warning about the precision; `None` if the summary is exact.
    fn estimate_note(&self, label: &str) -> Option<String> {
        match self {
            Self::Distribution(distribution) if !distribution.is_exact() => Some(format!(
                "percentiles of {label} are estimates in groups with more than {NUMBERS_MAX} distinct numbers"
            )),
            Self::Distinct(distinct) if !distinct.is_exact() => {
                Some(format!("unique({label}) is an estimate above {HASHES_MAX}, about 1 % off"))
            }
            _ => None,
        }
    }
}

/// All groups so far, within the memory of the query.
#[derive(Debug)]
pub struct Groups {
    layout: Arc<Layout>,
    /// Summaries by the canonical bytes of the `by` labels.
    summaries: HashMap<Vec<u8>, Box<[Summary]>, foldhash::fast::RandomState>,
    /// Bytes of all keys and summaries.
    allocated_bytes: usize,
    lease: Lease,
    /// For each summary, the lines whose label is not a number.
    not_numbers: Vec<u64>,
    lines_with_errors: u64,
}

impl Groups {
    /// Creates an empty set of groups. A table without `by` starts with its single group, so it has one row even if there are no lines.
    pub fn new(layout: Arc<Layout>, lease: Lease) -> Self {
        let only = layout.by.is_empty().then(|| (Vec::new(), layout.new_summaries()));
        let not_numbers = vec![0; layout.summaries.len()];
        let summaries = only.into_iter().collect();
        Self { layout, summaries, allocated_bytes: 0, lease, not_numbers, lines_with_errors: 0 }
    }

    /// Adds the lines of `batch`.
    ///
    /// # Errors
    /// The groups do not fit into the memory of the query.
    pub fn add(&mut self, batch: &LineBatch) -> Result<()> {
        self.lines_with_errors += batch.lines_with_errors;
        let mut start = 0;
        for ((end, count), inputs) in batch.lines.iter().zip(batch.inputs.chunks(self.layout.summaries.len()))
        {
            let key = &batch.keys[std::mem::replace(&mut start, *end)..*end];
            let summaries = self.summaries.entry_ref(key).or_insert_with(|| {
                self.allocated_bytes +=
                    key.len() + inputs.len() * size_of::<Summary>() + GROUP_OVERHEAD_BYTES;
                self.layout.new_summaries()
            });
            for ((summary, input), not_numbers) in summaries.iter_mut().zip(inputs).zip(&mut self.not_numbers)
            {
                self.allocated_bytes -= summary.held_bytes();
                summary.add(*input, *count);
                self.allocated_bytes += summary.held_bytes();
                *not_numbers += if matches!(input, Input::NotANumber) { *count } else { 0 };
            }
        }
        let held_bytes = self.allocated_bytes + self.summaries.allocation_size();
        self.lease.resize(held_bytes as u64).map_err(|error| {
            let groups = self.summaries.len();
            let message =
                format!("stats has {groups} groups so far; group by labels with fewer values: {error}");
            Error::new(error.kind(), message)
        })
    }

    /// Labels and statistics of each group, in any order.
    pub fn rows(&self) -> impl ExactSizeIterator<Item = (LabelsRef<'_>, Vec<f64>)> {
        self.summaries.iter().map(|(key, summaries)| {
            let values = self.layout.statistics.iter().map(|(function, at)| summaries[*at].value(function));
            (LabelsRef::from_canonical(key), values.collect())
        })
    }

    /// Returns warnings about lines that could not be parsed and about statistics that are estimates.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.lines_with_errors > 0 {
            warnings.push(format!(
                "lines that a stage could not read are counted too ({}); | {ERROR_LABEL}=\"\" before stats leaves them out",
                self.lines_with_errors
            ));
        }
        for (at, ((_, label), count)) in self.layout.summaries.iter().zip(&self.not_numbers).enumerate() {
            let label = label.as_deref().unwrap_or_default();
            let skipped =
                format!("values of {label} that are no number, duration or size are left out ({count})");
            if *count > 0 && !warnings.contains(&skipped) {
                warnings.push(skipped);
            }
            warnings.extend(self.summaries.values().find_map(|summaries| summaries[at].estimate_note(label)));
        }
        warnings
    }
}
