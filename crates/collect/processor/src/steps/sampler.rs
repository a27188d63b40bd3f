//! `probabilistic_sampler`: keeps a share of spans and log records, the same ones on every machine.

use super::Processor;
use super::settings::Settings;
use crate::data::{Record, Telemetry, attribute};
use base::{Error, Result};
use model::Signal;
use wire::otlp::value::AnyValue;

/// Buckets of the hash.
const BUCKETS: f64 = 16_384.0;
/// Bits at the end of a trace id that are random.
const RANDOM_BITS: u32 = 56;

/// The processor `probabilistic_sampler`.
#[derive(Debug)]
pub struct Sampler {
    percent: f64,
    hash_seed: u32,
    /// Whether items without an id are removed.
    fails_closed: bool,
    /// Whether log records are chosen by `from_attribute` also where they have a trace.
    prefers_attribute: bool,
    from_attribute: String,
    priority: String,
}

impl Sampler {
    pub fn new(settings: &mut Settings) -> Result<Self> {
        let mode: String = settings.take("mode")?;
        if !["", "hash_seed", "proportional"].contains(&mode.as_str()) {
            return Err(Error::invalid(format!("the agent does not have the mode {mode:?}")));
        }
        settings.skip(&["sampling_precision"]);
        let source: String = settings.take("attribute_source")?;
        Ok(Self {
            percent: settings
                .optional("sampling_percentage")?
                .ok_or_else(|| Error::invalid("sampling_percentage is missing"))?,
            hash_seed: settings.take("hash_seed")?,
            fails_closed: settings.optional("fail_closed")?.unwrap_or(true),
            prefers_attribute: match source.as_str() {
                "" | "traceID" => false,
                "record" => true,
                other => {
                    return Err(Error::invalid(format!(
                        "attribute_source must be traceID or record, not {other:?}"
                    )));
                }
            },
            from_attribute: settings.take("from_attribute")?,
            priority: settings.take("sampling_priority")?,
        })
    }

    fn keeps(&self, signal: Signal, item: &mut Record<'_>) -> bool {
        let is_span = signal == Signal::Span;
        let priority = if is_span { "sampling.priority" } else { &self.priority };
        let priority = attribute(item.attributes(), priority.as_bytes()).and_then(number);
        let percent = match priority {
            Some(0.0) => 0.0,
            Some(_) if is_span => 100.0,
            Some(percent) => percent,
            None => self.percent,
        };
        if percent >= 100.0 || percent <= 0.0 {
            return percent > 0.0;
        }
        let trace = item.text(if is_span { 1 } else { 9 });
        let has_trace = trace.iter().any(|byte| *byte != 0);
        let of_attribute =
            !is_span && !self.from_attribute.is_empty() && (self.prefers_attribute || !has_trace);
        if of_attribute {
            let value = attribute(item.attributes(), self.from_attribute.as_bytes()).map(AnyValue::text);
            let value = value.filter(|value| !value.is_empty());
            return value.map_or(!self.fails_closed, |value| self.is_in_bucket(&value, percent));
        }
        if !has_trace {
            return !self.fails_closed;
        }
        if self.hash_seed != 0 {
            return self.is_in_bucket(&trace, percent);
        }
        // The last bytes of an id are random, and a threshold on them keeps the same traces everywhere.
        let random = trace.iter().rev().take(7).rev().fold(0u64, |bits, byte| bits << 8 | u64::from(*byte));
        let threshold = (1.0 - percent / 100.0) * (1u64 << RANDOM_BITS) as f64;
        random as f64 >= threshold
    }

    fn is_in_bucket(&self, id: &[u8], percent: f64) -> bool {
        let seed = self.hash_seed.to_le_bytes();
        let step = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(16_777_619);
        let hash = seed.iter().chain(id).fold(2_166_136_261, step);
        f64::from(hash & (BUCKETS as u32 - 1)) < percent * BUCKETS / 100.0
    }
}

fn number(value: &AnyValue<'_>) -> Option<f64> {
    String::from_utf8_lossy(&value.text()).parse().ok()
}

impl Processor for Sampler {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        if data.signal == Signal::Sample {
            return Ok(data);
        }
        let signal = data.signal;
        for scope in data.resources.iter_mut().flat_map(|group| &mut group.scopes) {
            scope.items.retain_mut(|item| self.keeps(signal, item));
        }
        data.remove_empty();
        Ok(data)
    }
}
