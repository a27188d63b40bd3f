//! Distinguishes counters from gauges, for label aggregation and downsampling. Blocks do not store the type, and assuming the wrong type
//! would corrupt the values. [`evident_type`] infers the type from metadata and labels, and [`Changes::metric_type`] checks it against the
//! samples. The type stays unknown if the two disagree or are inconclusive.

use model::LabelsRef;
use std::collections::HashMap;

/// A series with at least this many increases per decrease behaves like a counter.
const RISES_PER_FALL: u64 = 10;
/// Number of small decreases tolerated in a counter. A reset looks like a small decrease if the counter regains half its former value by
/// the next sample.
const SMALL_FALLS_MAX: u64 = 2;

/// The meaning of the values of a series.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MetricType {
    /// Only the increases are meaningful, and a decrease is a reset.
    Counter,
    /// The values themselves are meaningful.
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
        if model::sample::has_counter_suffix(name) { Self::Counter } else { Self::Gauge }
    }
}

/// Types from the metadata of a tenant, by the name of the metric family.
pub type DeclaredTypes = HashMap<String, MetricType>;

/// Whether [`evident_type`] may pass this name to its `exists` callback.
pub fn is_companion_name(name: &str) -> bool {
    ["_total", "_count", "_sum"].iter().any(|ending| name.ends_with(ending))
}

/// Returns the type of a series if there is evidence beyond its name, such as metadata or a companion metric. `exists` checks whether
/// another metric exists; see [`is_companion_name`].
pub fn evident_type(
    labels: LabelsRef<'_>,
    declared: &DeclaredTypes,
    exists: &dyn Fn(&str) -> bool,
) -> Option<MetricType> {
    let name = labels.get("__name__")?;
    match declared.get(name) {
        // OpenMetrics declares `x_total` as the counter `x`, which says nothing about a metric `x` beside it.
        Some(MetricType::Counter) if exists(&format!("{name}_total")) => return None,
        Some(declared) => return Some(*declared),
        // Prometheus sends no metadata for the series that it adds to each scrape.
        None if name == "up" || labels.get("quantile").is_some() => return Some(MetricType::Gauge),
        None => {}
    }
    let is_counter = match name.rsplit_once('_')? {
        (stem, "total") => declared.get(stem) == Some(&MetricType::Counter),
        (stem, "count") => exists(&format!("{stem}_sum")),
        (stem, "sum") => exists(&format!("{stem}_count")),
        (_, "bucket") => labels.get("le").or(labels.get("vmrange")).is_some(),
        _ => false,
    };
    is_counter.then_some(MetricType::Counter)
}

/// Statistics on the changes between neighbouring samples, from which a metric's type is inferred.
#[derive(Clone, Copy, Debug, Default)]
pub struct Changes {
    rises: u64,
    falls: u64,
    /// Number of decreases that leave more than half of the previous value, and so do not look like resets.
    small_falls: u64,
    /// Whether any single series behaves like a counter. The totals are not enough, because many series that each rise once may be a gauge.
    has_counter: bool,
    has_nonzero: bool,
    has_negative: bool,
}

impl Changes {
    /// Adds the values of one series.
    pub fn add(&mut self, values: impl Iterator<Item = f64> + Clone) {
        let mut rises = 0;
        let mut falls = 0;
        for (before, after) in values.clone().zip(values.clone().skip(1)) {
            rises += u64::from(after > before);
            falls += u64::from(after < before);
            self.small_falls += u64::from(after < before && after > before / 2.0);
        }
        self.rises += rises;
        self.falls += falls;
        self.has_counter |= rises >= RISES_PER_FALL * falls.max(1);
        self.has_nonzero |= values.clone().any(|value| value != 0.0);
        self.has_negative |= values.into_iter().any(|value| value < 0.0);
    }

    /// Returns the type of the metric `name` with these samples, or `None` if it is unknown. `evident` is its [`evident_type`].
    pub fn metric_type(self, name: &str, evident: Option<MetricType>) -> Option<MetricType> {
        let assumed = evident.unwrap_or_else(|| MetricType::of_metric(name));
        let is_confirmed = match assumed {
            // A series of zeros has the same meaning as a counter and as a gauge.
            _ if evident.is_some() || !self.has_nonzero => true,
            // Many growing gauges end in `_count` or `_sum`.
            MetricType::Counter => self.has_counter && name.ends_with("_total"),
            // A series that is constant, rises or drops to zero may be a counter with any name.
            MetricType::Gauge => self.has_negative || self.contradict(MetricType::Counter),
        };
        (is_confirmed && !self.contradict(assumed)).then_some(assumed)
    }

    /// Whether the samples behave like the other type.
    fn contradict(self, assumed: MetricType) -> bool {
        match assumed {
            MetricType::Counter => {
                self.small_falls > SMALL_FALLS_MAX && self.small_falls * RISES_PER_FALL > self.rises
            }
            MetricType::Gauge => self.rises >= RISES_PER_FALL * self.falls.max(1),
        }
    }
}
