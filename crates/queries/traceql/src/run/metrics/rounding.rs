//! Bounds the memory of quantiles.
//!
//! An exact quantile needs every distinct value, and nearly all durations differ. Once the collected values
//! take too much memory, further values are rounded. A window then gains at most 128 distinct values for each
//! power of two, however many spans it has.

use base::ByteBudget;
use base::budget::Refusal;
use query_shared::eval::accumulator::{Accumulator, PaneValueCounts};

/// Exact values may use one third of the query's memory. The rest is for rounded values, for spans, and for
/// the copy that is made when a series is evaluated.
const MEMORY_DIVISOR: u64 = 3;

/// Low bits that a value loses. Seven bits of its fraction remain, so it changes by less than 0.4 %.
const DROPPED_BITS: u32 = 45;

/// Rounds the values of quantiles when they take too much memory.
#[derive(Clone)]
pub(super) struct QuantileRounding {
    memory: ByteBudget,
    exact_bytes_max: u64,
    /// Whether rounding has changed a value.
    has_rounded: bool,
}

impl QuantileRounding {
    /// Creates the rounding for a query with the memory `budget`.
    pub fn new(budget: &ByteBudget) -> Self {
        Self {
            memory: budget.part("query", u64::MAX, Refusal::default()),
            exact_bytes_max: budget.limit_bytes() / MEMORY_DIVISOR,
            has_rounded: false,
        }
    }

    /// The part of the query's memory budget to which quantile values must be charged.
    pub fn memory(&self) -> &ByteBudget {
        &self.memory
    }

    /// Rounds the values of `new` if adding them would exceed the memory allowed for exact values.
    pub fn apply(&mut self, new: &mut Accumulator) {
        let fits = self.memory.used_bytes() + new.held_bytes() <= self.exact_bytes_max;
        let (false, Accumulator::ValueCounts(panes)) = (fits, new) else { return };
        let mut rounded_panes = PaneValueCounts::default();
        let mut values = Vec::new();
        for (position, pane) in (0..).map_while(|position| Some((position, panes.pane(position)?))) {
            panes.copy_to(position..position + 1, &mut values);
            for (value, count) in values.iter().copied() {
                let rounded = rounded(value);
                self.has_rounded |= rounded.to_bits() != value.to_bits();
                rounded_panes.add(pane, rounded, count);
            }
        }
        *panes = rounded_panes;
    }

    /// Reason why the quantiles are approximate; `None` if they are exact.
    pub fn reason(&self) -> Option<String> {
        self.has_rounded.then(|| {
            format!(
                "the quantiles have an error of up to 0.4 %, because exact values would take more than {} bytes, a third of \
                 max_query_memory; for exact quantiles, raise the limit or select fewer spans",
                self.exact_bytes_max
            )
        })
    }
}

/// The nearest number without the [`DROPPED_BITS`], or `value` itself if either is not finite.
fn rounded(value: f64) -> f64 {
    let bits = value.to_bits().saturating_add(1 << (DROPPED_BITS - 1)) >> DROPPED_BITS << DROPPED_BITS;
    let rounded = f64::from_bits(bits);
    if value.is_finite() && rounded.is_finite() { rounded } else { value }
}
