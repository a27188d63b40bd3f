//! The `probabilistic_sampler` processor, which keeps a share of spans and log records, the same ones on
//! every host.
//!
//! Each item has a 56-bit *randomness* value, usually derived from its trace id, and is kept if that value is
//! at least the rejection *threshold*. Keeping 25% means a threshold of 0.75 × 2^56. A threshold of 0 keeps
//! everything, and `NEVER` keeps nothing. The threshold is recorded in each kept item that has a randomness
//! value, so that later samplers can take it into account.

mod state;

use super::Processor;
use super::settings::Settings;
use crate::data::{Record, Telemetry, attribute};
use base::{Error, Result};
use model::Signal;
use model::span::sampling::{DIGITS, Draw, NEVER, SamplingState};
use wire::otlp::value::AnyValue;

/// Bits of the hash that choose a bucket.
const BUCKET_BITS: u32 = 14;
const BUCKETS: u64 = 1 << BUCKET_BITS;
/// Bits at the end of a trace id that are random.
const RANDOM_BITS: u32 = 56;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    HashSeed,
    Proportional,
    Equalizing,
}

/// The processor `probabilistic_sampler`.
#[derive(Debug)]
pub struct Sampler {
    mode: Mode,
    /// The sampling percentage. It is an `f32` because the Collector uses single precision, which affects the thresholds.
    percent: f32,
    /// Significant hexadecimal digits of a threshold.
    precision: u8,
    hash_seed: u32,
    /// Whether items without an id are removed.
    fails_closed: bool,
    /// Whether log records are sampled by `from_attribute` even if they have a trace id.
    prefers_attribute: bool,
    from_attribute: String,
    priority: String,
}

impl Sampler {
    pub fn new(settings: &Settings) -> Result<Self> {
        let mode = match settings.take::<String>("mode").as_str() {
            "" | "hash_seed" => Mode::HashSeed,
            "proportional" => Mode::Proportional,
            "equalizing" => Mode::Equalizing,
            other => {
                return Err(Error::invalid(format!(
                    "mode must be hash_seed, proportional or equalizing, not {other:?}"
                )));
            }
        };
        let source: String = settings.take("attribute_source");
        Ok(Self {
            mode,
            precision: settings.optional("sampling_precision").filter(|digits| *digits > 0).unwrap_or(4),
            percent: settings
                .optional("sampling_percentage")
                .ok_or_else(|| Error::invalid("sampling_percentage is missing"))?,
            hash_seed: settings.take("hash_seed"),
            fails_closed: settings.optional("fail_closed").unwrap_or(true),
            prefers_attribute: match source.as_str() {
                "" | "traceID" => false,
                "record" => true,
                other => {
                    return Err(Error::invalid(format!(
                        "attribute_source must be traceID or record, not {other:?}"
                    )));
                }
            },
            from_attribute: settings.take("from_attribute"),
            priority: settings.take("sampling_priority"),
        })
    }

    fn keeps(&self, item: &mut Record<'_>, is_span: bool) -> bool {
        let priority = if is_span { "sampling.priority" } else { &self.priority };
        let priority = attribute(item.attributes(), priority.as_bytes()).and_then(number);
        let arrived = state::read(item, is_span);
        let is_hashed = self.mode == Mode::HashSeed;
        let randomness = arrived.randomness.filter(|_| !is_hashed).or_else(|| self.randomness(item, is_span));
        // A priority of 0 drops the item. Any other priority keeps a span, and is the sampling percentage for
        // a log record.
        let threshold = match priority {
            Some(0.0) => NEVER,
            Some(_) if is_span => 0,
            Some(percent) => self.rounded_threshold(percent / 100.0),
            None => self.threshold(arrived.threshold.unwrap_or(0)),
        };
        let Some(randomness) = randomness else {
            return threshold == 0 || (threshold < NEVER && !self.fails_closed);
        };
        let is_kept = randomness >= threshold;
        if is_kept {
            let kept = if is_hashed {
                arrived.after(Draw { randomness, threshold })
            } else {
                SamplingState { threshold: arrived.threshold.max(Some(threshold)), ..arrived }
            };
            state::write(kept, item, is_span);
        }
        is_kept
    }

    /// Returns the threshold for an item that an earlier sampler kept with the threshold `arrived`.
    /// `Proportional` multiplies the two probabilities, `Equalizing` takes the lower one, and `HashSeed`
    /// ignores the earlier one.
    fn threshold(&self, arrived: u64) -> u64 {
        let ratio = f64::from(self.percent.min(100.0)) / 100.0;
        match self.mode {
            Mode::HashSeed => (BUCKETS - (ratio * BUCKETS as f64) as u64) << (RANDOM_BITS - BUCKET_BITS),
            Mode::Proportional => self.rounded_threshold(ratio * (NEVER - arrived) as f64 / NEVER as f64),
            Mode::Equalizing => self.rounded_threshold(ratio).max(arrived),
        }
    }

    /// Converts a sampling probability into a threshold, rounded to `precision` significant hexadecimal
    /// digits.
    fn rounded_threshold(&self, probability: f64) -> u64 {
        let exact = NEVER.saturating_sub((probability * NEVER as f64).round() as u64);
        // Leading digits 0 or f are not significant.
        let leading = (exact.min(NEVER - exact).leading_zeros() - (u64::BITS - RANDOM_BITS)) / 4;
        let unit = 1 << (4 * DIGITS.saturating_sub(leading as usize + usize::from(self.precision)));
        (exact + unit / 2) / unit * unit
    }

    /// Derives the randomness from the trace id, or from `from_attribute` of a log record. Returns `None` if
    /// the item lacks that value.
    fn randomness(&self, item: &mut Record<'_>, is_span: bool) -> Option<u64> {
        let trace = item.text(if is_span { 1 } else { 9 });
        let has_trace = trace.iter().any(|byte| *byte != 0);
        if !is_span && !self.from_attribute.is_empty() && (self.prefers_attribute || !has_trace) {
            let value = attribute(item.attributes(), self.from_attribute.as_bytes())?.text();
            return (!value.is_empty()).then(|| self.hash(&value));
        }
        has_trace.then(|| match self.mode {
            Mode::HashSeed => self.hash(&trace),
            _ => trace.iter().fold(0, |bits, byte| bits << 8 | u64::from(*byte)) % NEVER,
        })
    }

    /// Spreads the FNV-1a hash over the bits of a random value in the Collector's layout. Low buckets become high values.
    fn hash(&self, id: &[u8]) -> u64 {
        let hash = u64::from(base::fnv32::fnv1a(self.hash_seed.to_le_bytes().iter().chain(id).copied()));
        let bucket = hash % BUCKETS;
        let filler = hash >> (u32::BITS - BUCKET_BITS);
        (BUCKETS - 1 - bucket) << (RANDOM_BITS - BUCKET_BITS)
            | (filler ^ (filler << 10)) << BUCKET_BITS
            | bucket
    }
}

fn number(value: &AnyValue<'_>) -> Option<f64> {
    String::from_utf8_lossy(&value.text()).parse().ok()
}

impl Processor for Sampler {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        let is_span = match data.signal {
            Signal::Line => false,
            Signal::Sample => return Ok(data),
            Signal::Span => true,
        };
        for scope in data.resources.iter_mut().flat_map(|group| &mut group.scopes) {
            scope.items.retain_mut(|item| self.keeps(item, is_span));
        }
        data.remove_empty();
        Ok(data)
    }
}
