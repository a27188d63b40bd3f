//! Reads and writes the sampling state of an item: the trace state of a span, or two attributes of a log
//! record.

use crate::data::{FieldContent, Record, attribute, set_attribute};
use model::span::sampling::{SamplingState, parse_digits};
use wire::otlp::value::AnyValue;

const TRACE_STATE: u32 = 3;

/// Attributes of log records for the randomness and the threshold.
const ATTRIBUTES: [&str; 2] = ["sampling.randomness", "sampling.threshold"];

pub fn read(item: &mut Record<'_>, is_span: bool) -> SamplingState {
    if is_span {
        return SamplingState::read(&String::from_utf8_lossy(&item.text(TRACE_STATE)));
    }
    let [randomness, threshold] = ATTRIBUTES
        .map(|key| parse_digits(str::from_utf8(&attribute(item.attributes(), key.as_bytes())?.text()).ok()?));
    SamplingState { randomness, threshold }
}

pub fn write(state: SamplingState, item: &mut Record<'_>, is_span: bool) {
    if is_span {
        let new = state.write(&String::from_utf8_lossy(&item.text(TRACE_STATE)));
        item.set_field(TRACE_STATE, Some(FieldContent::Bytes(new.into_bytes().into())));
        return;
    }
    for (key, text) in ATTRIBUTES.iter().zip(state.digits()).filter_map(|(key, text)| Some((key, text?))) {
        set_attribute(
            item.attributes_mut(),
            key.as_bytes().into(),
            AnyValue::String(text.into_bytes().into()),
        );
    }
}
