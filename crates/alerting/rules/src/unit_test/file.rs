//! Test files as they are written.

use base::Error;
use base::unit::{MINUTE_NS, Period, SECOND_NS};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TestFile {
    /// Paths and patterns of rule files.
    pub rule_files: Vec<String>,
    #[serde(default = "minute")]
    pub evaluation_interval: Period,
    pub group_eval_order: Vec<String>,
    /// Whether numbers may differ a little.
    pub fuzzy_compare: bool,
    pub tests: Vec<TestCase>,
}

/// Series, and the tests on them.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TestCase {
    pub name: String,
    /// Time between two samples of the input series. The default is the evaluation interval.
    pub interval: Option<Period>,
    /// Time at which series and evaluations begin, Unix nanoseconds. Written as Unix seconds or RFC 3339.
    #[serde(rename = "start_timestamp", deserialize_with = "timestamp")]
    pub start_ns: i64,
    pub input_series: Vec<InputSeries>,
    /// Log lines, which Prometheus does not have.
    pub input_streams: Vec<InputStream>,
    pub alert_rule_test: Vec<AlertTest>,
    pub promql_expr_test: Vec<ExpressionTest>,
    pub external_labels: BTreeMap<String, String>,
    pub external_url: String,
}

/// Series in the notation of `query::promql::series_notation`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InputSeries {
    pub series: String,
    #[serde(default, deserialize_with = "text_or_null")]
    pub values: String,
}

/// Log lines of a stream. Each point of `values` is the number of equal lines at that time.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InputStream {
    pub stream: String,
    pub line: String,
    pub values: String,
}

/// Firing alerts that are expected at a time.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AlertTest {
    #[serde(default)]
    pub eval_time: Period,
    pub alertname: String,
    #[serde(default)]
    pub exp_alerts: Vec<ExpectedAlert>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ExpectedAlert {
    pub exp_labels: BTreeMap<String, String>,
    pub exp_annotations: BTreeMap<String, String>,
}

/// Result of an expression that is expected at a time.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpressionTest {
    pub expr: String,
    #[serde(default)]
    pub eval_time: Period,
    #[serde(default)]
    pub exp_samples: Vec<ExpectedSample>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ExpectedSample {
    pub labels: String,
    pub value: f64,
    /// Native histogram, instead of `value`.
    pub histogram: String,
}

/// A time as people write it.
#[derive(Deserialize)]
#[serde(untagged)]
enum Timestamp {
    Seconds(i64),
    Text(String),
}

fn timestamp<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
    match Timestamp::deserialize(deserializer)? {
        Timestamp::Seconds(seconds) => Ok(seconds.saturating_mul(SECOND_NS)),
        Timestamp::Text(text) => model::time::parse_rfc3339(&text).map_err(D::Error::custom),
    }
}

fn text_or_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

fn minute() -> Period {
    Period(MINUTE_NS)
}

/// Parses a test file.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the position of the error.
pub fn parse(text: &str) -> base::Result<TestFile> {
    config::yaml::from_str(text).map_err(|error| Error::invalid(format!("invalid test file: {error}")))
}
