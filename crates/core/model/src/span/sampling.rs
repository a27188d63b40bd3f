//! The probability with which a span was sampled, as OpenTelemetry records it in the trace state: `ot=th:e666;rv:…`.
//!
//! A span is kept if its *randomness* is at least the *threshold*. Both have 56 bits, and the sampling
//! probability is `1 - threshold / 2^56`. For example, `th:e666` is the threshold `0xe6660000000000`, which
//! keeps about 10 % of the spans.
//!
//! The randomness is the end of the trace id, unless the trace state gives an explicit value. A sampler that
//! decides by a hash must record both values. Otherwise a later sampler that decides by the trace id would
//! drop spans that the threshold claims are kept.

/// Hexadecimal digits of thresholds and random values.
pub const DIGITS: usize = 14;

/// A threshold above every possible randomness, so that no span is kept.
pub const NEVER: u64 = 1 << (4 * DIGITS);

/// Prefixes of the randomness and the threshold in the entry `ot`.
const PREFIXES: [&str; 2] = ["rv:", "th:"];

/// Trace state entry that marks a span that a sampler dropped but that was stored later on request. In
/// estimates, the weights of the sampled spans already account for such a span.
pub const UNSAMPLED_ENTRY: &str = "trefoil=unsampled";

/// The randomness and threshold that samplers have recorded in the trace state of a span.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SamplingState {
    /// Explicit randomness, below [`NEVER`].
    pub randomness: Option<u64>,
    /// Rejection threshold, below [`NEVER`]. Spans with a lower randomness were dropped.
    pub threshold: Option<u64>,
}

/// The decision of a sampler that kept a span based on its own hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    /// The hash as randomness, at least `threshold`.
    pub randomness: u64,
    /// Threshold of this sampler alone, below [`NEVER`].
    pub threshold: u64,
}

impl Draw {
    /// Describes a span that was kept because its hash `position`, in `0..1`, is below `probability`.
    pub fn new(probability: f64, position: f64) -> Self {
        // `kept` is the number of random values that pass. The hash is mirrored, because a span is kept for a
        // low hash but for a high randomness.
        let kept = ((probability * NEVER as f64) as u64).clamp(1, NEVER);
        Self {
            randomness: NEVER - 1 - ((position * NEVER as f64) as u64).min(kept - 1),
            threshold: NEVER - kept,
        }
    }
}

impl SamplingState {
    /// Reads the entry `ot` of a trace state. A malformed field counts as missing.
    pub fn read(trace_state: &str) -> Self {
        let field =
            |prefix| parse_digits(own_fields(trace_state).find_map(|field| field.strip_prefix(prefix))?);
        let [randomness, threshold] = PREFIXES.map(field);
        Self { randomness, threshold }
    }

    /// Probability with which the span was kept; `None` if no sampler has recorded it.
    pub fn probability(self) -> Option<f64> {
        self.threshold.map(|threshold| (NEVER - threshold) as f64 / NEVER as f64)
    }

    /// The state after a further sampler has kept the span.
    #[must_use]
    pub fn after(self, draw: Draw) -> Self {
        let earlier = self.threshold.unwrap_or(0);
        // Samplers with the same hash keep the same spans, so the stricter one decides. Others are independent.
        if self.randomness == Some(draw.randomness) {
            return Self { threshold: Some(earlier.max(draw.threshold)), ..self };
        }
        // Maps the full range of values linearly onto the range that the earlier samplers kept,
        // `earlier..NEVER`. This multiplies the two probabilities.
        let scaled = |value: u64| {
            let distance = u128::from(NEVER - value) * u128::from(NEVER - earlier) / u128::from(NEVER);
            Some(NEVER - (distance as u64).max(1))
        };
        Self { randomness: scaled(draw.randomness), threshold: scaled(draw.threshold) }
    }

    /// Returns the randomness and the threshold in hexadecimal, the threshold without trailing zeros.
    pub fn digits(self) -> [Option<String>; 2] {
        let digits = |value: u64| format!("{value:0DIGITS$x}");
        let short = |value: u64| format!("{:0<1}", digits(value).trim_end_matches('0'));
        [self.randomness.map(digits), self.threshold.map(short)]
    }

    /// Writes this state into the `ot` entry of `trace_state` and moves that entry to the front. Other fields
    /// and entries are preserved.
    pub fn write(self, trace_state: &str) -> String {
        let own = PREFIXES
            .iter()
            .zip(self.digits())
            .filter_map(|(prefix, text)| Some(format!("{prefix}{}", text?)));
        let others =
            own_fields(trace_state).filter(|field| !PREFIXES.iter().any(|prefix| field.starts_with(prefix)));
        let mut written =
            format!("ot={}", own.chain(others.map(str::to_owned)).collect::<Vec<_>>().join(";"));
        for entry in entries(trace_state).filter(|entry| !entry.starts_with("ot=")) {
            written.extend([",", entry]);
        }
        written
    }
}

/// Returns `trace_state` after a further sampler has kept its span.
pub fn record_draw(trace_state: &str, draw: Draw) -> String {
    SamplingState::read(trace_state).after(draw).write(trace_state)
}

/// Whether `trace_state` has `entry`, such as [`UNSAMPLED_ENTRY`].
pub fn has_entry(trace_state: &str, entry: &str) -> bool {
    entries(trace_state).any(|own| own == entry)
}

/// Returns `trace_state` with `entry` at the front, replacing any entry that has the same key.
pub fn with_entry(trace_state: &str, entry: &str) -> String {
    let key = |entry: &'_ str| entry.split('=').next().map(str::to_owned);
    let others = entries(trace_state).filter(|own| key(own) != key(entry));
    std::iter::once(entry).chain(others).collect::<Vec<_>>().join(",")
}

/// Parses up to [`DIGITS`] hexadecimal digits, whose trailing zeros may be left out.
pub fn parse_digits(digits: &str) -> Option<u64> {
    let shift = 4 * DIGITS.checked_sub(digits.len())?;
    u64::from_str_radix(digits, 16).ok().filter(|_| !digits.starts_with('+')).map(|value| value << shift)
}

fn entries(trace_state: &str) -> impl Iterator<Item = &str> {
    trace_state.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// Returns the `;`-separated fields of the `ot` entry.
fn own_fields(trace_state: &str) -> impl Iterator<Item = &str> {
    entries(trace_state).filter_map(|entry| entry.strip_prefix("ot=")).flat_map(|entry| entry.split(';'))
}

#[cfg(test)]
mod tests;
