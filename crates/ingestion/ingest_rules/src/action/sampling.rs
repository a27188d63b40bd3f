//! The action `sample`. It chooses by a hash of the trace id, so that lines and spans of a trace stay or go together.

use super::{RowChange, RowContext};
use base::{Error, Result};
use model::span::sampling::{Draw, SamplingState, UNSAMPLED_ENTRY, has_entry};
use model::span::{Span, SpanHead};
use model::{Labels, RowRef};
use query_shared::join::trace_id;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Smallest probability that [`model::SpanWeights`] accepts, with a margin for rounding.
const RATE_MIN: f64 = 0.0001;

/// Makes the choice independent of other samplers. Nodes of different releases must agree, so it never changes.
const SEED: u64 = u64::from_be_bytes(*b"ingestrl");

pub fn check_rate(rate: f64) -> Result<f64> {
    if (RATE_MIN..=1.0).contains(&rate) {
        Ok(rate)
    } else {
        Err(Error::invalid(format!(
            "the rate is {rate}; it must be the fraction to keep, from {RATE_MIN} to 1"
        )))
    }
}

/// A hash in `0..1`.
fn position(bytes: &[u8], seed: u64) -> f64 {
    (xxh3_64_with_seed(bytes, seed) >> 11) as f64 / (1_u64 << 53) as f64
}

/// Whether a line is kept. One without a trace id is chosen by its time and text.
pub fn keeps_line(rate: f64, labels: &Labels, row: RowRef<'_>) -> bool {
    let named =
        trace_id::LABELS.iter().filter_map(|name| row.metadata.get(name).or_else(|| labels.get(name)));
    let id = named.filter(|text| trace_id::is_id(text)).find_map(|text| trace_id::parse(text.as_bytes()));
    // Libraries write zeros outside of a trace.
    match id.or_else(|| trace_id::find(row.body)).filter(|id| *id != [0; 16]) {
        Some(id) => position(&id, SEED) < rate,
        None => position(row.body, row.ts_ns as u64) < rate,
    }
}

/// The span with its new probability; `None` if it is dropped.
pub fn sample_span(rate: f64, context: &RowContext<'_>, row: RowRef<'_>) -> Result<Option<RowChange>> {
    let damaged = || Error::corrupt("a span cannot be read");
    let head = SpanHead::read(row.body).ok_or_else(damaged)?;
    // Keep the span unchanged if earlier rules have already sampled at this rate or a lower one. Also keep an
    // unsampled span, because it was explicitly requested from an agent.
    if rate >= context.kept_rate || has_entry(head.trace_state, UNSAMPLED_ENTRY) {
        return Ok(Some(RowChange::default()));
    }
    let position = position(&head.trace_id, SEED);
    if position >= rate {
        return Ok(None);
    }
    let mut state = SamplingState::read(head.trace_state);
    // A threshold in the trace state takes precedence over a probability in an attribute, so a new threshold must include that
    // probability.
    let weight = || context.weights.of_row(context.labels.as_ref(), &head, row.metadata);
    state.threshold.get_or_insert_with(|| Draw::new(1.0 / weight(), 0.0).threshold);
    // Earlier rules use the same hash, so this rule chooses only among the positions that they have kept. For
    // example, after a rule with the rate 0.5, a rate of 0.1 keeps a fifth of the remaining spans.
    let draw = Draw::new(rate / context.kept_rate, position / context.kept_rate);
    let mut span = Span::decode_body(row.ts_ns, row.body).ok_or_else(damaged)?;
    let mut body = Vec::new();
    span.details.trace_state = state.after(draw).write(head.trace_state);
    span.encode_body(&mut body);
    Ok(Some(RowChange { body: Some(body), ..RowChange::default() }))
}
