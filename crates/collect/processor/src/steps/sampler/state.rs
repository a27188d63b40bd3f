//! The threshold and randomness with which OpenTelemetry records how an item was sampled.

use crate::data::{FieldContent, Record, attribute, set_attribute};
use wire::otlp::value::AnyValue;

/// Hexadecimal digits of thresholds and random values.
pub const DIGITS: usize = 14;

const TRACE_STATE: u32 = 3;

/// Attributes of log records for the randomness and the threshold.
const ATTRIBUTES: [&str; 2] = ["sampling.randomness", "sampling.threshold"];

/// Their prefixes in the entry `ot` of a span's trace state.
const PREFIXES: [&str; 2] = ["rv:", "th:"];

/// An item is kept if its randomness is at least the threshold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SamplingState {
    pub randomness: Option<u64>,
    pub threshold: Option<u64>,
}

impl SamplingState {
    pub fn read(item: &mut Record<'_>, is_span: bool) -> Self {
        let [randomness, threshold] = if is_span {
            let state = item.text(TRACE_STATE);
            let state = String::from_utf8_lossy(&state);
            PREFIXES.map(|prefix| parse(own_fields(&state).find_map(|field| field.strip_prefix(prefix))?))
        } else {
            ATTRIBUTES
                .map(|key| parse(str::from_utf8(&attribute(item.attributes(), key.as_bytes())?.text()).ok()?))
        };
        Self { randomness, threshold }
    }

    pub fn write(self, item: &mut Record<'_>, is_span: bool) {
        let digits = |value: u64| format!("{value:0DIGITS$x}");
        let texts = [
            self.randomness.map(digits),
            self.threshold.map(|value| format!("{:0<1}", digits(value).trim_end_matches('0'))),
        ];
        if !is_span {
            for (key, text) in ATTRIBUTES.iter().zip(texts).filter_map(|(key, text)| Some((key, text?))) {
                set_attribute(
                    item.attributes_mut(),
                    key.as_bytes().into(),
                    AnyValue::String(text.into_bytes().into()),
                );
            }
            return;
        }
        let old = item.text(TRACE_STATE);
        let old = String::from_utf8_lossy(&old);
        let fields =
            PREFIXES.iter().zip(texts).filter_map(|(prefix, text)| Some(format!("{prefix}{}", text?)));
        let others =
            own_fields(&old).filter(|field| !PREFIXES.iter().any(|prefix| field.starts_with(prefix)));
        let mut new = format!("ot={}", fields.chain(others.map(str::to_owned)).collect::<Vec<_>>().join(";"));
        for entry in
            old.split(',').map(str::trim).filter(|entry| !entry.is_empty() && !entry.starts_with("ot="))
        {
            new.extend([",", entry]);
        }
        item.set_field(TRACE_STATE, Some(FieldContent::Bytes(new.into_bytes().into())));
    }
}

fn own_fields(state: &str) -> impl Iterator<Item = &str> {
    state.split(',').filter_map(|entry| entry.trim().strip_prefix("ot=")).flat_map(|entry| entry.split(';'))
}

/// Parses digits whose trailing zeros may be left out.
fn parse(digits: &str) -> Option<u64> {
    Some(u64::from_str_radix(digits, 16).ok()? << (4 * DIGITS.checked_sub(digits.len())?))
}
