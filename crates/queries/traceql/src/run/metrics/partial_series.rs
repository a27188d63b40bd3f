//! The series that one job accumulates from its spans, before they are merged with those of other jobs.
//!
//! Building labels for every span would be slow, so a series is identified by its *number*, an index into
//! `PartialSeries::series`. Callers get the number from a cache (`number`, `number_list`, `number_of_origin`
//! or `numbers_of_attribute`) and pass it to `update` or `add_count`. Labels are built only for new series.

use super::exemplars::Exemplars;
use crate::run::pipeline::{GroupKey, OriginSpan, Value};
use hashbrown::HashMap;
use model::attribute::TextType;
use model::span::Origin;
use model::span::sampling::DIGITS;
use model::span_columns::AttributeText;
use model::stream::fingerprint;
use model::{Labels, SpanWeights};
use query_shared::eval::accumulator::{Accumulator, AccumulatorKind, WeightedSample};
use std::sync::Arc;

/// Looks up borrowed `values`. The shared lifetime lets a map with `'static` keys be used as a map with borrowed keys.
fn find<'k, V: Clone>(map: &HashMap<Vec<GroupKey<'k>>, V>, values: &[GroupKey<'k>]) -> Option<V> {
    map.get(values).cloned()
}

fn to_owned(values: &[GroupKey<'_>]) -> Vec<GroupKey<'static>> {
    values.iter().map(|GroupKey(value)| GroupKey(Value::clone(value).into_owned())).collect()
}

/// Strips the `ot=rv:…` random value that samplers put at the start of a trace state. It differs between traces and does not affect the
/// weight.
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
    if weight == 1.0 || weight.fract() == 0.0 {
        return weight as u32;
    }
    (weight + fingerprint(&span.span.id()) as f64 / u64::MAX as f64) as u32
}

/// Total weight of consecutive spans that have the same form (name, kind and status) and lie in the same pane.
pub(super) struct SpanCount {
    pub form: usize,
    /// Last nanosecond of the pane, or of the gap between windows.
    pub end_ns: i64,
    /// Number of the series, and the pane; `None` outside of all windows.
    pub place: Option<(u32, u64)>,
    pub weight: f64,
    pub spans: u32,
}

impl Default for SpanCount {
    fn default() -> Self {
        Self { form: 0, end_ns: i64::MIN, place: None, weight: 0.0, spans: 0 }
    }
}

/// The part of one series that a single job has accumulated.
pub(super) struct SeriesPart {
    pub labels: Labels,
    pub accumulator: Accumulator,
    /// Number of stored spans, whatever their weights are.
    pub spans: u32,
}

/// The series numbers for one span attribute.
struct AttributeNumbers {
    /// Series of all spans with the attribute.
    total: u32,
    /// For each attribute type, the series number of each stored value. Nearly all attributes have only one
    /// type.
    values: Vec<(TextType, HashMap<String, u32>)>,
}

/// Accumulators of series, found by the values by which spans are grouped.
pub(super) struct PartialSeries {
    numbers: HashMap<Vec<GroupKey<'static>>, u32>,
    /// Lists of series numbers, keyed by the span values that determine all series in a list.
    number_lists: HashMap<Vec<GroupKey<'static>>, Arc<[u32]>>,
    /// Series numbers, keyed by the address of the origin that determines the series. Addresses are unique because all origins of a job are
    /// allocated before it begins.
    origin_numbers: HashMap<usize, u32>,
    /// The series numbers for `compare()`, keyed by attribute name: one map for the baseline and one for the
    /// selection.
    attribute_numbers: [HashMap<String, AttributeNumbers>; 2],
    series: Vec<SeriesPart>,
    pub exemplars: Exemplars,
    /// Whether any span had a weight other than 1.
    pub is_extrapolated: bool,
    /// The last trace state that was parsed, without its randomness, and its weight.
    last_weight: (String, f64),
}

impl PartialSeries {
    /// Creates an empty set of series.
    pub fn new(exemplars: Exemplars) -> Self {
        Self {
            numbers: HashMap::new(),
            number_lists: HashMap::new(),
            origin_numbers: HashMap::new(),
            attribute_numbers: Default::default(),
            series: Vec::new(),
            exemplars,
            is_extrapolated: false,
            last_weight: (String::new(), 1.0),
        }
    }

    /// Counts the series and the lists of series numbers. Memory use grows with this count.
    pub fn entry_count(&self) -> usize {
        self.series.len() + self.number_lists.len()
    }

    /// Numbers of the series to which spans with the given `values` belong. If these are new, `numbers` looks up each series.
    pub fn number_list(
        &mut self,
        values: &[GroupKey<'_>],
        numbers: impl FnOnce(&mut Self) -> Vec<u32>,
    ) -> Arc<[u32]> {
        find(&self.number_lists, values).unwrap_or_else(|| {
            let list: Arc<[u32]> = numbers(self).into();
            self.number_lists.insert(to_owned(values), list.clone());
            list
        })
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
        self.numbers.insert(to_owned(values), number);
        self.series.push(SeriesPart { labels: labels(), accumulator: kind.new_accumulator(), spans: 0 });
        number
    }

    /// Returns the number of the series to which all spans from `origin` belong. For a new origin, `number`
    /// looks it up.
    pub fn number_of_origin(&mut self, origin: &Origin, number: impl FnOnce(&mut Self) -> u32) -> u32 {
        let address = std::ptr::from_ref(origin).addr();
        self.origin_numbers.get(&address).copied().unwrap_or_else(|| {
            let number = number(self);
            self.origin_numbers.insert(address, number);
            number
        })
    }

    /// Returns two series numbers: one for a stored attribute value and one for the attribute's total.
    /// `labels` builds the labels for a new series; it gets true for the value's series and false for the
    /// total.
    pub fn numbers_of_attribute(
        &mut self,
        (is_selection, name, value): (bool, &str, AttributeText<'_>),
        kind: AccumulatorKind,
        labels: impl Fn(bool) -> Labels,
    ) -> [u32; 2] {
        let mut add_series = |has_value| {
            self.series.push(SeriesPart {
                labels: labels(has_value),
                accumulator: kind.new_accumulator(),
                spans: 0,
            });
            self.series.len() as u32 - 1
        };
        let AttributeNumbers { total, values } = self.attribute_numbers[usize::from(is_selection)]
            .entry_ref(name)
            .or_insert_with(|| AttributeNumbers { total: add_series(false), values: Vec::new() });
        let at =
            values.iter().position(|(text_type, _)| *text_type == value.text_type).unwrap_or_else(|| {
                values.push((value.text_type, HashMap::new()));
                values.len() - 1
            });
        [*values[at].1.entry_ref(value.text).or_insert_with(|| add_series(true)), *total]
    }

    /// Returns the weight of `span`, and records whether the weight turns the results into estimates.
    #[inline]
    pub fn weigh(&mut self, weights: &SpanWeights, span: &OriginSpan<'_>) -> f64 {
        // Parsing takes ten times as long as counting, and most spans have the same sampling threshold as the previous span.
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

    /// Adds a value of `span` with a weight above 0 to series `number`. `exemplar_value` is the value that the span has as an exemplar.
    pub fn update(
        &mut self,
        number: u32,
        kind: AccumulatorKind,
        pane: u64,
        (value, weight): (f64, f64),
        span: &OriginSpan<'_>,
        exemplar_value: Option<f64>,
    ) {
        if let Some(SeriesPart { accumulator, spans, .. }) = self.series.get_mut(number as usize) {
            *spans = spans.saturating_add(1);
            let sample = WeightedSample {
                ts_ns: span.span.start_ns(),
                stream_rank: 0,
                value,
                count: rounded(weight, span),
            };
            accumulator.update_weighted(kind, pane, sample, weight);
            self.add_exemplar(number, span, exemplar_value);
        }
    }

    /// Adds the spans of `group`, if they are in a window.
    pub fn add_count(&mut self, group: &SpanCount, kind: AccumulatorKind) {
        if let Some((number, pane)) = group.place
            && let Some(SeriesPart { accumulator, spans, .. }) = self.series.get_mut(number as usize)
        {
            *spans = spans.saturating_add(group.spans);
            let sample =
                WeightedSample { ts_ns: group.end_ns, stream_rank: 0, value: group.weight, count: 1 };
            accumulator.update(kind, pane, sample);
        }
    }

    /// Takes `span` of series `number` as an exemplar, if its part of the time range has no earlier one.
    #[inline]
    pub fn add_exemplar(&mut self, number: u32, span: &OriginSpan<'_>, value: Option<f64>) {
        if self.exemplars.wants(span.span.start_ns())
            && let Some(series) = self.series.get(number as usize)
        {
            self.exemplars.offer(&series.labels, span, value);
        }
    }

    /// All series and exemplars.
    pub fn into_parts(self) -> (Vec<SeriesPart>, Exemplars) {
        (self.series, self.exemplars)
    }
}
