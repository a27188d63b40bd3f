//! Chooses exemplar spans and assigns them to series.

use super::QUANTILE_LABEL;
use crate::run::pipeline::OriginSpan;
use hashbrown::HashMap;
use model::attribute::TextType;
use model::span::{SpanId, TraceId};
use model::trace::SpanExemplar;
use model::{Labels, LabelsBuilder, Series, TimeRange};
use query_shared::eval::series::METRIC_NAME;
use std::ops::Range;

/// The exemplars of an aggregate. Its time range is divided into equal parts, and the earliest span in each part is kept. The choice does
/// not depend on the read order.
#[derive(Clone, Debug)]
pub(super) struct Exemplars {
    start_ns: i64,
    /// Length of a part, positive.
    part_ns: i64,
    by_part: Vec<Option<SpanExemplar>>,
    /// A time range in which no span can become an exemplar: from just after the exemplar of the most
    /// recently offered part to the end of that part. Spans arrive in time order, so this check rejects most
    /// of them.
    taken_ns: Range<i64>,
}

impl Exemplars {
    /// Collects up to `count` exemplars in `range`.
    pub fn new(range: TimeRange, count: usize) -> Self {
        let part_ns = range.length_ns().unsigned_abs().div_ceil(count.max(1) as u64).max(1);
        let taken_ns = if count == 0 { i64::MIN..i64::MAX } else { 0..0 };
        let part_ns = i64::try_from(part_ns).unwrap_or(i64::MAX);
        Self { start_ns: range.start_ns, part_ns, by_part: vec![None; count], taken_ns }
    }

    /// Whether a span that starts at `start_ns` may become an exemplar.
    #[inline]
    pub fn wants(&self, start_ns: i64) -> bool {
        !self.taken_ns.contains(&start_ns)
    }

    /// Returns the position of the first span that may become an exemplar. `starts_ns` must be ascending.
    pub fn first_wanted(&self, starts_ns: &[i64]) -> Option<usize> {
        if self.wants(*starts_ns.first()?) {
            return Some(0);
        }
        self.wants(*starts_ns.last()?).then(|| starts_ns.partition_point(|start_ns| !self.wants(*start_ns)))
    }

    /// Makes `span` the exemplar for its part of the time range, unless that part has an earlier span. `value` becomes
    /// [`SpanExemplar::value`].
    pub fn offer(&mut self, series: &Labels, span: &OriginSpan<'_>, value: Option<f64>) {
        let start_ns = span.span.start_ns();
        let part = start_ns.saturating_sub(self.start_ns).div_euclid(self.part_ns);
        let Some(slot) = usize::try_from(part).ok().and_then(|part| self.by_part.get_mut(part)) else {
            return;
        };
        let trace_id = span.span.trace_id();
        let span_id = span.span.id();
        let first = match slot {
            Some(known) if order(known) <= (start_ns, trace_id, span_id) => known,
            slot => slot.insert(SpanExemplar { series: series.clone(), start_ns, trace_id, span_id, value }),
        };
        let end_ns = self.start_ns.saturating_add((part + 1).saturating_mul(self.part_ns));
        self.taken_ns = first.start_ns.saturating_add(1)..end_ns;
    }

    /// Adds the exemplars of `other`, which has the same parts, where they are earlier.
    pub fn merge(&mut self, other: Self) {
        for (slot, new) in self.by_part.iter_mut().zip(other.by_part) {
            *slot = slot.take().into_iter().chain(new).min_by_key(order);
        }
    }

    /// All exemplars by time.
    pub fn into_sorted(self) -> impl Iterator<Item = SpanExemplar> {
        self.by_part.into_iter().flatten()
    }
}

fn order(exemplar: &SpanExemplar) -> (i64, TraceId, SpanId) {
    (exemplar.start_ns, exemplar.trace_id, exemplar.span_id)
}

/// Returns the exemplars of each of `series`, by time. An exemplar needs a series that has a value for the window of its span, which
/// is `range_ns` long. Among the quantiles of a group, it belongs to the one that is nearest to its own value.
pub(super) fn by_series(
    series: &[Series],
    mut exemplars: Vec<SpanExemplar>,
    range_ns: i64,
) -> Vec<Vec<SpanExemplar>> {
    let mut by_series = vec![Vec::new(); series.len()];
    if exemplars.is_empty() {
        return by_series;
    }
    let mut by_labels: HashMap<Labels, Vec<usize>> = HashMap::new();
    for (at, one) in series.iter().enumerate() {
        by_labels.entry(labels_of_spans(&one.labels)).or_default().push(at);
    }
    exemplars.sort_by_key(order);
    for exemplar in exemplars {
        let with_distance = |at: &usize| {
            let points = &series[*at].points;
            let (ts_ns, value) =
                points.get(points.partition_point(|(ts_ns, _)| *ts_ns < exemplar.start_ns))?;
            let distance = exemplar.value.map_or(0.0, |own| (own - value).abs());
            (ts_ns - exemplar.start_ns < range_ns).then_some((distance, *at))
        };
        let candidates = by_labels.get(&labels_of_spans(&exemplar.series)).into_iter().flatten();
        if let Some((_, at)) = candidates.filter_map(with_distance).min_by(|a, b| a.0.total_cmp(&b.0)) {
            by_series[at].push(exemplar);
        }
    }
    by_series
}

/// Returns the labels that identify which spans a series covers. This excludes the metric name, which operators change, and the quantile
/// label.
fn labels_of_spans(labels: &Labels) -> Labels {
    let is_of_spans = |name: &str| name != METRIC_NAME && TextType::of_label(name).0 != QUANTILE_LABEL;
    LabelsBuilder::from(labels.as_ref()).retain(is_of_spans).build()
}
