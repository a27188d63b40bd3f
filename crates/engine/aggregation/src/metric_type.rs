//! Tells counters from gauges. Blocks do not store the type, and the wrong one would destroy the values.

use model::Labels;
use std::collections::HashMap;

/// Endings of the names of counters.
const COUNTER_ENDINGS: [&str; 4] = ["_total", "_count", "_sum", "_bucket"];
/// A series that rises this often for each fall behaves like a counter.
const RISES_PER_FALL: u64 = 10;
/// Number of small falls that any counter may have, because it can pass half its former value soon after a reset.
const SMALL_FALLS_MAX: u64 = 2;

/// The way in which series are added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MetricType {
    /// Increases are added.
    Counter,
    /// Values are added.
    Gauge,
}

impl MetricType {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
        }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        [Self::Counter, Self::Gauge].into_iter().find(|known| known.name() == text)
    }

    pub(crate) fn of_metric(name: &str) -> Self {
        if COUNTER_ENDINGS.iter().any(|ending| name.ends_with(ending)) { Self::Counter } else { Self::Gauge }
    }
}

/// Types from the metadata of a tenant, by the name of the metric family.
pub type DeclaredTypes = HashMap<String, MetricType>;

/// Returns the type of a series if more than its name tells it. `exists` tests for another metric that ends in `_sum` or `_count`.
pub fn evident_type(
    labels: &Labels,
    declared: &DeclaredTypes,
    exists: &dyn Fn(&str) -> bool,
) -> Option<MetricType> {
    let name = labels.get("__name__")?;
    if declared.get(name) == Some(&MetricType::Gauge) {
        return Some(MetricType::Gauge);
    }
    let is_declared = |family: &str| declared.get(family) == Some(&MetricType::Counter);
    // OpenMetrics declares `x_total` as the counter `x`, which says nothing about a metric `x`.
    let is_counter = match name.rsplit_once('_')? {
        (stem, "total") => is_declared(name) || is_declared(stem),
        (stem, "count") => exists(&format!("{stem}_sum")),
        (stem, "sum") => exists(&format!("{stem}_count")),
        (_, "bucket") => labels.get("le").or(labels.get("vmrange")).is_some(),
        _ => false,
    };
    is_counter.then_some(MetricType::Counter)
}

/// Changes between neighbouring samples.
#[derive(Clone, Copy, Debug, Default)]
pub struct Changes {
    rises: u64,
    falls: u64,
    /// Falls to more than half of the value, which do not look like resets.
    small_falls: u64,
    /// Whether one series on its own behaves like a counter. Many series that rise once may be a gauge.
    has_counter: bool,
    has_nonzero: bool,
}

impl Changes {
    /// Adds the values of one series.
    pub fn add(&mut self, mut values: impl Iterator<Item = f64> + Clone) {
        let (mut rises, mut falls) = (0, 0);
        for (before, after) in values.clone().zip(values.clone().skip(1)) {
            rises += u64::from(after > before);
            falls += u64::from(after < before);
            self.small_falls += u64::from(after < before && after > before / 2.0);
        }
        self.rises += rises;
        self.falls += falls;
        self.has_counter |= rises >= RISES_PER_FALL * falls.max(1);
        self.has_nonzero |= values.any(|value| value != 0.0);
    }

    /// Whether the samples justify keeping only the increases of the metric `name`. That would turn a constant gauge into 0.
    pub fn confirm_counter(self, name: &str) -> bool {
        // Many growing gauges end in `_count` or `_sum`.
        self.has_counter && name.ends_with("_total") || !self.has_nonzero
    }

    /// Whether the samples behave like the other type.
    pub fn contradict(self, assumed: MetricType) -> bool {
        match assumed {
            MetricType::Counter => {
                self.small_falls > SMALL_FALLS_MAX && self.small_falls * RISES_PER_FALL > self.rises
            }
            MetricType::Gauge => self.rises >= RISES_PER_FALL * self.falls.max(1),
        }
    }
}
