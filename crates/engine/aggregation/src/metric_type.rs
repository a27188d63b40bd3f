//! Tells counters from gauges. Blocks do not store the type, and the wrong one would destroy the values.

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

/// Returns `x_sum` for `x_count`. Many gauges end in `_count`, so only that metric shows that `name` is a counter.
pub fn sum_of_count(name: &str) -> Option<String> {
    name.strip_suffix("_count").map(|stem| format!("{stem}_sum"))
}

/// Changes between neighbouring samples.
#[derive(Clone, Copy, Debug, Default)]
pub struct Changes {
    rises: u64,
    falls: u64,
    /// Falls to more than half of the value, which do not look like resets.
    small_falls: u64,
}

impl Changes {
    pub fn add(&mut self, before: f64, after: f64) {
        self.rises += u64::from(after > before);
        self.falls += u64::from(after < before);
        self.small_falls += u64::from(after < before && after > before / 2.0);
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
