//! The options that `defaults` and each mapping can set.

use base::unit::{MINUTE_NS, Period};
use config::keys::Keys;

/// The default buckets of Prometheus' client libraries.
const BUCKETS: [f64; 11] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];
const FIXED_ERROR: &str = "quantiles have a fixed relative error";
const CLASSIC: &str = "the agent makes classic histograms only; remove the key";

#[derive(Clone, Debug, PartialEq)]
pub struct Options {
    pub drops: bool,
    /// Whether tags take precedence over the labels of the mapping.
    pub honors_labels: bool,
    pub scale: f64,
    /// 0: the series never expires.
    pub ttl_ns: i64,
    /// Whether a gauge value with a sign is a change, as in StatsD, and not the new value, as in DogStatsD.
    pub has_relative_gauges: bool,
    pub is_histogram: bool,
    /// Finite upper bounds, ascending.
    pub buckets: Vec<f64>,
    pub quantiles: Vec<f64>,
    pub max_age_ns: i64,
    pub age_buckets: u8,
}

impl Options {
    pub fn new(ttl: Period) -> Self {
        Self {
            drops: false,
            honors_labels: false,
            scale: 1.0,
            ttl_ns: ttl.ns(),
            has_relative_gauges: true,
            is_histogram: false,
            buckets: BUCKETS.to_vec(),
            quantiles: vec![0.5, 0.9, 0.99],
            max_age_ns: 10 * MINUTE_NS,
            age_buckets: 5,
        }
    }

    pub fn overridden_by(&self, keys: &Keys) -> Self {
        let summary = keys.section("summary_options");
        let histogram = keys.section("histogram_options");
        summary.allow(&[("buf_cap", FIXED_ERROR)]);
        for key in ["native_histogram_bucket_factor", "native_histogram_max_buckets"] {
            histogram.only(key, &0.into(), CLASSIC);
        }
        let is_histogram = |key| choice(keys, key, &[("summary", false), ("histogram", true)]);
        let signed_gauges = choice(keys, "signed_gauges", &[("relative", true), ("absolute", false)]);
        Self {
            ttl_ns: keys.read("ttl").map_or(self.ttl_ns, Period::ns),
            has_relative_gauges: signed_gauges.unwrap_or(self.has_relative_gauges),
            is_histogram: is_histogram("observer_type")
                .or(is_histogram("timer_type"))
                .unwrap_or(self.is_histogram),
            buckets: buckets(&histogram).or(buckets(keys)).unwrap_or_else(|| self.buckets.clone()),
            quantiles: quantiles(&summary).or(quantiles(keys)).unwrap_or_else(|| self.quantiles.clone()),
            max_age_ns: summary
                .read("max_age")
                .map(Period::ns)
                .filter(|ns| *ns > 0)
                .unwrap_or(self.max_age_ns),
            age_buckets: summary.read("age_buckets").filter(|count| *count > 0).unwrap_or(self.age_buckets),
            ..*self
        }
    }
}

fn buckets(keys: &Keys) -> Option<Vec<f64>> {
    let mut list: Vec<serde_json::Value> = keys.read("buckets")?;
    // The parser keeps YAML's infinity as text. Every histogram has that bucket anyway.
    list.pop_if(|last| last.as_str().is_some_and(|text| text.to_ascii_lowercase().ends_with(".inf")));
    let mut bounds: Vec<f64> =
        config::yaml::read(list.into()).map_err(|error| keys.refuse("buckets", &error.to_string())).ok()?;
    if !bounds.is_sorted_by(|a, b| a < b) {
        keys.refuse("buckets", "the bounds must increase");
    }
    bounds.retain(|bound| bound.is_finite());
    (!bounds.is_empty()).then_some(bounds)
}

fn quantiles(keys: &Keys) -> Option<Vec<f64>> {
    let mut quantiles = Vec::new();
    for item in keys.items("quantiles") {
        item.allow(&[("error", FIXED_ERROR)]);
        match item.read("quantile") {
            Some(quantile @ 0.0..=1.0) if !quantiles.contains(&quantile) => quantiles.push(quantile),
            _ => item.refuse("quantile", "each quantile must be a different number from 0 to 1"),
        }
    }
    (!quantiles.is_empty()).then_some(quantiles)
}

/// Takes a key whose value is one of some words.
pub fn choice<T: Copy>(keys: &Keys, key: &str, choices: &[(&str, T)]) -> Option<T> {
    let text = keys.text(key).filter(|text| !text.is_empty())?;
    let found = choices.iter().find(|(word, _)| *word == text);
    if found.is_none() {
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        keys.refuse(key, &format!("{text:?} is not one of {}", words.join(", ")));
    }
    found.map(|(_, value)| *value)
}
