//! Series of some spans, before they are merged with those of others.

use crate::run::pipeline::{GroupKey, OriginSpan, Value};
use hashbrown::HashMap;
use model::span::sampling::DIGITS;
use model::stream::fingerprint;
use model::trace::SpanExemplar;
use model::{Labels, SpanWeights, TimeRange};
use query_shared::eval::accumulator::{Accumulator, AccumulatorKind, WeightedSample};

/// Exemplars of a query, at most one in each of some equal parts of its time range.
#[derive(Clone, Debug, Default)]
pub struct Exemplars {
    range: Option<TimeRange>,
    parts: i64,
    by_part: HashMap<i64, SpanExemplar>,
}

impl Exemplars {
    /// Collects up to `count` exemplars in `range`.
    pub fn new(range: TimeRange, count: usize) -> Self {
        let range = Some(range).filter(|range| count > 0 && range.start_ns < range.end_ns);
        Self { range, parts: i64::try_from(count).unwrap_or(i64::MAX), by_part: HashMap::new() }
    }

    /// Collects in the same range, without the exemplars so far.
    #[must_use]
    pub fn to_empty(&self) -> Self {
        Self { by_part: HashMap::new(), ..self.clone() }
    }

    /// Start of the part after the one with `start_ns`; the end of time if no exemplars are wanted.
    fn next_part_ns(&self, start_ns: i64) -> i64 {
        let Some(range) = self.range else { return i64::MAX };
        let part_ns = (range.length_ns() / self.parts).max(1);
        let part = start_ns.saturating_sub(range.start_ns) / part_ns;
        range.start_ns.saturating_add((part + 1).saturating_mul(part_ns))
    }

    /// Part of the time range in which `start_ns` lies, if that has no exemplar, or a later one.
    fn free_part(&self, start_ns: i64) -> Option<i64> {
        let range = self.range?;
        let part_ns = (range.length_ns() / self.parts).max(1);
        let part = start_ns.saturating_sub(range.start_ns) / part_ns;
        self.by_part.get(&part).is_none_or(|known| start_ns <= known.start_ns).then_some(part)
    }

    /// Keeps the first exemplar of each part. The choice must not depend on the order in which spans are read.
    fn insert(&mut self, part: i64, exemplar: SpanExemplar) {
        let key = |exemplar: &SpanExemplar| (exemplar.start_ns, exemplar.trace_id, exemplar.span_id);
        if self.by_part.get(&part).is_none_or(|known| key(&exemplar) < key(known)) {
            self.by_part.insert(part, exemplar);
        }
    }

    /// Adds exemplars for parts that have none, or only later ones.
    pub fn merge(&mut self, other: Self) {
        other.by_part.into_iter().for_each(|(part, exemplar)| self.insert(part, exemplar));
    }

    /// All exemplars by time.
    pub fn into_sorted(self) -> Vec<SpanExemplar> {
        let mut exemplars: Vec<SpanExemplar> = self.by_part.into_values().collect();
        exemplars.sort_by_key(|exemplar| (exemplar.start_ns, exemplar.trace_id, exemplar.span_id));
        exemplars
    }
}

/// Looks up borrowed `values`. The lifetime lets the map pass as one with borrowed keys.
fn find<'k>(numbers: &HashMap<Vec<GroupKey<'k>>, u32>, values: &[GroupKey<'k>]) -> Option<u32> {
    numbers.get(values).copied()
}

/// Cuts off the randomness with which samplers begin a trace state. It differs between traces, and does not affect the weight.
#[inline]
fn without_randomness(trace_state: &str) -> &str {
    match trace_state.strip_prefix("ot=rv:").and_then(|rest| rest.split_at_checked(DIGITS)) {
        Some((digits, rest))
            if digits.bytes().fold(true, |is_hex, byte| is_hex & byte.is_ascii_hexdigit()) =>
        {
            rest
        }
        _ => trace_state,
    }
}

/// Rounds a weight up or down by a hash of the span's id, so that the mean over many spans is the weight.
fn rounded(weight: f64, span: &OriginSpan<'_>) -> u32 {
    if weight.fract() == 0.0 {
        return weight as u32;
    }
    (weight + fingerprint(&span.span.id()) as f64 / u64::MAX as f64) as u32
}

/// Sum of the weights of neighbouring spans with one form in one pane.
pub(super) struct SpanCount {
    pub form: usize,
    /// Last nanosecond of the pane, or of the gap between windows.
    pub end_ns: i64,
    /// Number of the series, and the pane; `None` outside of all windows.
    pub place: Option<(u32, u64)>,
    pub weight: f64,
}

impl Default for SpanCount {
    fn default() -> Self {
        Self { form: 0, end_ns: i64::MIN, place: None, weight: 0.0 }
    }
}

/// Accumulators of series, found by the values by which spans are grouped.
pub(super) struct PartialSeries {
    numbers: HashMap<Vec<GroupKey<'static>>, u32>,
    series: Vec<(Labels, Accumulator)>,
    pub exemplars: Exemplars,
    /// Whether a span had another weight than 1.
    pub is_extrapolated: bool,
    /// The last trace state that was parsed, without its randomness, and its weight.
    last_weight: (String, f64),
}

impl PartialSeries {
    /// Has no series.
    pub fn new(exemplars: &Exemplars) -> Self {
        Self {
            numbers: HashMap::new(),
            series: Vec::new(),
            exemplars: exemplars.to_empty(),
            is_extrapolated: false,
            last_weight: (String::new(), 1.0),
        }
    }

    /// Number of the series with the given `values`. If it is new, `labels` makes its labels.
    pub fn number(
        &mut self,
        values: &[GroupKey<'_>],
        kind: AccumulatorKind,
        labels: impl FnOnce() -> Labels,
    ) -> u32 {
        if let Some(number) = find(&self.numbers, values) {
            return number;
        }
        let number = self.series.len() as u32;
        let values =
            values.iter().map(|GroupKey(value)| GroupKey(Value::clone(value).into_owned())).collect();
        self.numbers.insert(values, number);
        self.series.push((labels(), kind.new_accumulator()));
        number
    }

    /// Returns the weight of `span`, and notes whether it makes the series estimates.
    #[inline]
    pub fn weigh(&mut self, weights: &SpanWeights, span: &OriginSpan<'_>) -> f64 {
        // Parsing takes ten times as long as counting, and most spans have the threshold of the one before.
        let state = span.span.details().map_or("", |details| without_randomness(&details.trace_state));
        let is_reusable = !state.is_empty() && weights.attribute.is_none();
        if is_reusable && state == self.last_weight.0 {
            return self.last_weight.1;
        }
        let weight = weights.of_span(span.origin, span.span);
        if is_reusable {
            state.clone_into(&mut self.last_weight.0);
            self.last_weight.1 = weight;
        }
        self.is_extrapolated |= weight != 1.0;
        weight
    }

    /// Adds a value of `span` with a weight above 0 to series `number`. `exemplar_value` is the one of [`SpanExemplar::value`].
    pub fn update(
        &mut self,
        number: u32,
        kind: AccumulatorKind,
        pane: u64,
        (value, weight): (f64, f64),
        span: &OriginSpan<'_>,
        exemplar_value: Option<f64>,
    ) {
        if let Some((_, accumulator)) = self.series.get_mut(number as usize) {
            let sample = WeightedSample { ts_ns: span.span.start_ns(), value, count: rounded(weight, span) };
            accumulator.update_weighted(kind, pane, sample, weight);
            self.add_exemplar(number, span, exemplar_value);
        }
    }

    /// Adds the spans of `group`, if they are in a window.
    pub fn add_count(&mut self, group: &SpanCount, kind: AccumulatorKind) {
        if let Some((number, pane)) = group.place
            && let Some((_, accumulator)) = self.series.get_mut(number as usize)
        {
            let sample = WeightedSample { ts_ns: group.end_ns, value: group.weight, count: 1 };
            accumulator.update(kind, pane, sample);
        }
    }

    /// Takes `span` of series `number` as an exemplar, if its part of the time range has no earlier one. Returns the time from which others
    /// may be needed, if spans are added by time.
    pub fn add_exemplar(&mut self, number: u32, span: &OriginSpan<'_>, value: Option<f64>) -> i64 {
        let start_ns = span.span.start_ns();
        if let Some(part) = self.exemplars.free_part(start_ns)
            && let Some((labels, _)) = self.series.get(number as usize)
        {
            let (trace_id, span_id) = (span.span.trace_id(), span.span.id());
            let exemplar = SpanExemplar { series: labels.clone(), start_ns, trace_id, span_id, value };
            self.exemplars.insert(part, exemplar);
        }
        self.exemplars.next_part_ns(start_ns)
    }

    /// All series and exemplars.
    pub fn into_parts(self) -> (Vec<(Labels, Accumulator)>, Exemplars) {
        (self.series, self.exemplars)
    }
}
