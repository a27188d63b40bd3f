//! Comparison of results with the expected ones. Failures read as those of promtool.

use super::file::{AlertTest, ExpectedSample, ExpressionTest};
use crate::alert::Alert;
use crate::expand::{ALERT_NAME, ResultSample};
use base::{Error, Result};
use model::Labels;
use model::sample::Sample;
use query::promql::run::sample::Value;
use query::promql::run::sample::histogram::Histogram;
use query::promql::series_notation;
use query::shared::go::format_g;
use std::collections::BTreeMap;

/// Labels and annotations of an alert.
type AlertPair = (BTreeMap<String, String>, BTreeMap<String, String>);

/// Text about the difference between the firing alerts and the expected ones; `None` if there is none.
pub fn alerts(test: &AlertTest, alerts: &[Alert]) -> Option<String> {
    let with_name = |labels: &BTreeMap<String, String>| {
        let mut labels = labels.clone();
        labels.insert(ALERT_NAME.to_owned(), test.alertname.clone());
        labels
    };
    let expected = test.exp_alerts.iter();
    let mut expected: Vec<AlertPair> =
        expected.map(|alert| (with_name(&alert.exp_labels), alert.exp_annotations.clone())).collect();
    let mut actual: Vec<AlertPair> = alerts
        .iter()
        .map(|alert| {
            let labels = alert.texts.labels.iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
            (labels.collect(), alert.texts.annotations.iter().cloned().collect())
        })
        .collect();
    expected.sort_unstable();
    actual.sort_unstable();
    (expected != actual).then(|| {
        let name = &test.alertname;
        let time = test.eval_time;
        format!(
            "    alertname: {name}, time: {time},\n        exp:{},\n        got:{}",
            list(&expected),
            list(&actual)
        )
    })
}

fn list(alerts: &[AlertPair]) -> String {
    let text = |pairs: &BTreeMap<String, String>| {
        Labels::from_pairs(pairs.iter().map(|(name, value)| (name.as_str(), value.as_str()))).to_string()
    };
    let alerts = (0..).zip(alerts).map(|(at, (labels, annotations))| {
        let labels = text(labels);
        let annotations = text(annotations);
        format!("\n            {at}:\n              Labels:{labels}\n              Annotations:{annotations}")
    });
    let alerts: String = alerts.collect();
    if alerts.is_empty() { "[]".to_owned() } else { format!("[{alerts}\n            ]") }
}

/// Text about the difference between the result of an expression and the expected one; `None` if there is none.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for malformed expected samples.
pub fn expression(
    test: &ExpressionTest,
    result: Result<Vec<ResultSample>>,
    is_fuzzy: bool,
) -> Result<Option<String>> {
    let head = format!("    expr: {:?}, time: {},", test.expr, test.eval_time);
    let mut actual = match result {
        Ok(samples) => samples,
        Err(error) => return Ok(Some(format!("{head} err: {error}"))),
    };
    let mut expected = test.exp_samples.iter().map(parse_sample).collect::<Result<Vec<_>>>()?;
    expected.sort_by(|a, b| a.labels.cmp(&b.labels));
    actual.sort_by(|a, b| a.labels.cmp(&b.labels));
    let is_same = |a: &ResultSample, b: &ResultSample| {
        a.labels == b.labels
            && match (&a.value, &b.value) {
                (Value::Float(a), Value::Float(b)) => is_equal(*a, *b, is_fuzzy),
                (Value::Histogram(a), Value::Histogram(b)) => a.equals(b),
                _ => false,
            }
    };
    if expected.len() == actual.len() && expected.iter().zip(&actual).all(|(a, b)| is_same(a, b)) {
        return Ok(None);
    }
    let text = |samples: &[ResultSample]| match samples {
        [] => "nil".to_owned(),
        _ => samples.iter().map(sample_text).collect::<Vec<_>>().join("\n            "),
    };
    Ok(Some(format!("{head}\n        exp: {}\n        got: {}", text(&expected), text(&actual))))
}

fn parse_sample(sample: &ExpectedSample) -> Result<ResultSample> {
    let invalid = |error: Error| Error::invalid(format!("labels {:?}: {error}", sample.labels));
    let (labels, _) = series_notation::labels(sample.labels.trim()).map_err(invalid)?;
    if sample.histogram.is_empty() {
        return Ok(ResultSample { labels, value: sample.value.into() });
    }
    match series_notation::points(&sample.histogram).map_err(invalid)?.pop().flatten() {
        Some(Sample::Histogram(stored)) => {
            Ok(ResultSample { labels, value: Histogram::from_stored(&stored).into() })
        }
        _ => Err(invalid(Error::invalid(format!("{:?} is no histogram", sample.histogram)))),
    }
}

fn sample_text(sample: &ResultSample) -> String {
    let value = match &sample.value {
        Value::Float(value) => format_g(*value),
        Value::Histogram(histogram) => histogram.to_string(),
    };
    format!("{} {value}", sample.labels)
}

/// Whether two numbers are equal, or next to each other if the comparison `is_fuzzy`.
fn is_equal(a: f64, b: f64, is_fuzzy: bool) -> bool {
    a == b || a.is_nan() && b.is_nan() || is_fuzzy && (a.next_up() == b || a.next_down() == b)
}
