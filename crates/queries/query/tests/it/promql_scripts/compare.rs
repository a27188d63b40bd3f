//! Comparison of results with the expected ones.

use super::script::{Eval, Expectation, ExpectedResult, MessagePattern};
use base::Error;
use model::Labels;
use model::sample::{ResetHint, Sample};
use query::promql::run::sample::Value;
use query::promql::run::sample::histogram::Histogram;
use query::promql::run::{MetricAnswer, MetricOutcome, MetricSeries};
use query::shared::eval::window::Steps;
use std::fmt::Write as _;

/// Allowed difference of two numbers, relative to their sum.
const TOLERANCE: f64 = 1e-6;

/// Checks the result of a query, its annotations and its error.
pub fn check(eval: &Eval, outcome: &Result<MetricOutcome, Error>) -> Result<(), String> {
    let fails: Vec<&Expectation> =
        eval.expectations.iter().filter(|expectation| expectation.kind == "fail").collect();
    let outcome = match (outcome, fails.is_empty()) {
        (Ok(outcome), true) => outcome,
        (Err(error), true) => return Err(format!("fails: {error}")),
        (Ok(outcome), false) => return Err(format!("should fail, gave {}", answer_text(&outcome.answer))),
        (Err(error), false) => {
            let message = error.to_string();
            return if fails.iter().all(|expectation| matches(expectation, &message)) {
                Ok(())
            } else {
                Err(format!("fails with another message: {message}"))
            };
        }
    };
    let annotations = &outcome.annotations;
    for expectation in &eval.expectations {
        let (messages, is_expected) = match expectation.kind.as_str() {
            "warn" => (&annotations.warnings, true),
            "no_warn" => (&annotations.warnings, false),
            "info" => (&annotations.infos, true),
            "no_info" => (&annotations.infos, false),
            other => return Err(format!("unknown expectation {other:?}")),
        };
        // Each message must be expected, if any is.
        let same_kind = || eval.expectations.iter().filter(|other| other.kind == expectation.kind);
        let is_known = |message: &String| same_kind().any(|expectation| matches(expectation, message));
        let is_right = if is_expected {
            messages.iter().any(|message| matches(expectation, message)) && messages.iter().all(is_known)
        } else {
            messages.is_empty()
        };
        if !is_right {
            return Err(format!("{}: {messages:?}", expectation.kind));
        }
    }
    let steps = eval.steps;
    let is_same = match (&eval.result, &outcome.answer) {
        (ExpectedResult::Scalar(expected), MetricAnswer::Scalar(_, value)) => is_close(*expected, *value),
        (ExpectedResult::Text(expected), MetricAnswer::String(_, text)) => expected == text,
        (ExpectedResult::Series(expected), MetricAnswer::Vector(actual)) if eval.ordered => {
            let expected = expected_series(expected, steps, true);
            expected.len() == actual.len() && expected.iter().zip(actual).all(|(a, b)| is_same_series(a, b))
        }
        (ExpectedResult::Series(expected), MetricAnswer::Vector(actual)) => {
            has_same_series(&expected_series(expected, steps, true), actual)
        }
        (ExpectedResult::Series(expected), MetricAnswer::Matrix(actual)) => {
            has_same_series(&expected_series(expected, steps, false), actual)
        }
        (ExpectedResult::Range(steps, expected), MetricAnswer::Matrix(actual)) => {
            has_same_series(&expected_series(expected, *steps, false), actual)
        }
        _ => false,
    };
    if is_same { Ok(()) } else { Err(format!("gave {}", answer_text(&outcome.answer))) }
}

fn matches(expectation: &Expectation, message: &str) -> bool {
    match &expectation.message {
        None => true,
        Some(MessagePattern::Text(text)) => message == text,
        Some(MessagePattern::Regex(regex)) => {
            model::go_regex::GoRegex::anchored(&format!("(?s).*({regex}).*"))
                .is_ok_and(|r| r.is_match(message.as_bytes()))
        }
    }
}

fn expected_series(
    expected: &[(Labels, Vec<Option<Sample>>)],
    steps: Steps,
    instant: bool,
) -> Vec<MetricSeries> {
    let to_series = |(labels, points): &(Labels, Vec<Option<Sample>>)| {
        let points = (0u32..).zip(points).filter_map(|(step, point)| {
            let value = match point.as_ref()? {
                Sample::Float(value) | Sample::Exemplar(value) => Value::Float(*value),
                Sample::Histogram(stored) => Histogram::from_stored(stored).into(),
            };
            Some((if instant { steps.start_ns } else { steps.ts_ns(step) }, value))
        });
        MetricSeries { labels: labels.clone(), points: points.collect() }
    };
    let series = expected.iter().map(to_series);
    series.filter(|series| !series.points.is_empty()).collect()
}

/// Whether two results are equal. The order of series does not matter, and numbers may differ by [`TOLERANCE`].
pub fn is_same_answer(a: &MetricAnswer, b: &MetricAnswer) -> bool {
    match (a, b) {
        (MetricAnswer::Scalar(s, a), MetricAnswer::Scalar(t, b)) => s == t && is_close(*a, *b),
        (MetricAnswer::String(s, a), MetricAnswer::String(t, b)) => s == t && a == b,
        (MetricAnswer::Vector(a), MetricAnswer::Vector(b))
        | (MetricAnswer::Matrix(a), MetricAnswer::Matrix(b)) => has_same_series(a, b),
        _ => false,
    }
}

fn has_same_series(a: &[MetricSeries], b: &[MetricSeries]) -> bool {
    let sorted = |series: &[MetricSeries]| {
        let mut series: Vec<MetricSeries> =
            series.iter().filter(|series| !series.points.is_empty()).cloned().collect();
        series.sort_by(|a, b| a.labels.cmp(&b.labels));
        series
    };
    let a = sorted(a);
    let b = sorted(b);
    a.len() == b.len() && a.iter().zip(&b).all(|(a, b)| is_same_series(a, b))
}

fn is_same_series(a: &MetricSeries, b: &MetricSeries) -> bool {
    a.labels == b.labels
        && a.points.len() == b.points.len()
        && a.points.iter().zip(&b.points).all(|(a, b)| a.0 == b.0 && is_same_value(&a.1, &b.1))
}

fn is_same_value(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Float(a), Value::Float(b)) => is_close(*a, *b),
        (Value::Histogram(a), Value::Histogram(b)) => {
            let a = a.without_empty_buckets();
            let b = b.without_empty_buckets();
            let counts = |a: &[(i32, f64)], b: &[(i32, f64)]| {
                a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.0 == b.0 && is_close(a.1, b.1))
            };
            a.schema == b.schema
                && is_close(a.count, b.count)
                && is_close(a.sum, b.sum)
                && is_close(a.zero_count, b.zero_count)
                && is_close(a.zero_threshold, b.zero_threshold)
                && counts(&a.positive, &b.positive)
                && counts(&a.negative, &b.negative)
                && a.bounds == b.bounds
                && (a.hint == ResetHint::Unknown || a.hint == b.hint)
        }
        _ => false,
    }
}

fn is_close(a: f64, b: f64) -> bool {
    if a == b || a.is_nan() && b.is_nan() {
        return true;
    }
    let sum = a.abs() + b.abs();
    let difference = (a - b).abs();
    if a == 0.0 || b == 0.0 || sum < f64::MIN_POSITIVE {
        return difference < TOLERANCE * f64::MIN_POSITIVE;
    }
    difference / sum.min(f64::MAX) < TOLERANCE
}

/// Formats the first series and points of a result.
pub fn answer_text(answer: &MetricAnswer) -> String {
    let mut out = String::new();
    match answer {
        MetricAnswer::Scalar(_, value) => out = value.to_string(),
        MetricAnswer::String(_, text) => out.clone_from(text),
        MetricAnswer::Vector(series) | MetricAnswer::Matrix(series) => {
            for series in series.iter().take(12) {
                let _ = write!(out, "\n      {}", series.labels);
                for (ts_ns, value) in series.points.iter().take(12) {
                    let _ = match value {
                        Value::Float(value) => write!(out, " {}s:{value}", ts_ns / 1_000_000_000),
                        Value::Histogram(h) => {
                            write!(out, " {}s:{:?}", ts_ns / 1_000_000_000, h.to_stored())
                        }
                    };
                }
            }
        }
    }
    out
}
