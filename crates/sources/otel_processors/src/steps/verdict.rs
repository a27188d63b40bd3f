//! The decision of a tail sampler on a trace, and its record in the trace states of the spans.

use model::span::sampling::{Draw, UNSAMPLED_ENTRY, record_draw, with_entry};

/// Decision on a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The trace is kept, and represents only itself.
    Kept,
    /// The trace is kept by probabilistic sampling, and also represents the traces that were dropped.
    Drawn(Draw),
    /// The trace is dropped by probabilistic sampling, so the sampled traces represent it.
    Represented,
    /// The trace is dropped, and no sampled trace represents it.
    Dropped,
    /// A rule forbids the trace, so it is dropped even if other signals point to it.
    Excluded,
}

impl Verdict {
    /// The decision on a trace that had the `probability` of being kept. `position` is its hash in `0..1`.
    pub fn new(is_kept: bool, probability: f64, position: f64) -> Self {
        match (is_kept, 0.0 < probability && probability < 1.0) {
            // A negated policy keeps the high positions.
            (true, true) if position >= probability => Self::Drawn(Draw::new(probability, 1.0 - position)),
            (true, true) => Self::Drawn(Draw::new(probability, position)),
            (true, false) => Self::Kept,
            (false, true) => Self::Represented,
            (false, false) => Self::Dropped,
        }
    }

    pub fn is_kept(self) -> bool {
        matches!(self, Self::Kept | Self::Drawn(_))
    }

    /// Returns the same decision in a form that leaves the trace states unchanged.
    #[must_use]
    pub fn unrecorded(self) -> Self {
        match self {
            Self::Drawn(_) => Self::Kept,
            Self::Represented => Self::Dropped,
            other => other,
        }
    }

    /// The new trace state of a span that has `old`; `None` if it stays.
    pub fn trace_state(self, old: &[u8]) -> Option<String> {
        match self {
            Self::Drawn(draw) => Some(record_draw(&String::from_utf8_lossy(old), draw)),
            Self::Represented => Some(with_entry(&String::from_utf8_lossy(old), UNSAMPLED_ENTRY)),
            Self::Kept | Self::Dropped | Self::Excluded => None,
        }
    }
}
