//! Comparison of answers with the expected ones.

use super::script::{Eval, Expectation, Message, Times};
use base::Error;
use model::go_regex::GoRegex;
use model::{Labels, QueryResult};
use query::shared::eval::window::Steps;
use std::collections::BTreeMap;

/// Allowed difference of two numbers, relative to the larger one.
const TOLERANCE: f64 = 1e-9;

/// Labels, times and values of a series.
type Series = (Labels, Vec<(i64, f64)>);

/// Checks the answer to a query.
pub fn check(eval: &Eval, answer: Result<QueryResult, Error>) -> Result<(), String> {
    match (&eval.expected, answer) {
        (Expectation::Failure(message), Err(error)) => check_message(message, &error.to_string()),
        (Expectation::Failure(_), Ok(answer)) => Err(format!("should fail, gave {answer:?}")),
        (_, Err(error)) => Err(format!("fails: {error}")),
        (Expectation::Scalar(expected), Ok(QueryResult::Scalar { value, .. }))
            if is_close(*expected, value) =>
        {
            Ok(())
        }
        (Expectation::Series { series, ordered }, Ok(answer)) => {
            check_series(expected_series(series, eval.times), *ordered, &answer)
        }
        (Expectation::Scalar(expected), Ok(answer)) => Err(format!("gave {answer:?}, expected {expected}")),
    }
}

fn check_message(expected: &Message, actual: &str) -> Result<(), String> {
    let is_expected = match expected {
        Message::Any => true,
        Message::Part(part) => actual.contains(part),
        Message::Regex(regex) => GoRegex::anchored(&format!("(?s).*({regex}).*"))
            .is_ok_and(|regex| regex.is_match(actual.as_bytes())),
    };
    if is_expected { Ok(()) } else { Err(format!("fails with another text: {actual}")) }
}

fn expected_series(series: &[(Labels, Vec<Option<f64>>)], times: Times) -> Vec<Series> {
    let steps = match times {
        Times::Instant(time_ns) => Steps::instant(time_ns),
        Times::Range(steps) => steps,
    };
    let with_times = |(labels, points): &(Labels, Vec<Option<f64>>)| {
        let points = (0..).zip(points).filter_map(|(step, value)| Some((steps.ts_ns(step), (*value)?)));
        (labels.clone(), points.collect())
    };
    series.iter().map(with_times).collect()
}

fn check_series(expected: Vec<Series>, ordered: bool, answer: &QueryResult) -> Result<(), String> {
    let actual: Vec<Series> = match answer {
        QueryResult::Vector(points) => {
            points.iter().map(|point| (point.labels.clone(), vec![(point.ts_ns, point.value)])).collect()
        }
        QueryResult::Matrix(matrix) => {
            matrix.iter().map(|series| (series.labels.clone(), series.points.clone())).collect()
        }
        other => return Err(format!("gave {other:?} instead of series")),
    };
    let is_same = |(a, b): (&Series, &Series)| {
        let same_point = |(a, b): (&(i64, f64), &(i64, f64))| a.0 == b.0 && is_close(a.1, b.1);
        a.0 == b.0 && a.1.len() == b.1.len() && a.1.iter().zip(&b.1).all(same_point)
    };
    let text = format!("gave {}\n    expected {}", text(&actual), text(&expected));
    let mut expected = expected;
    let mut actual = actual;
    if !ordered {
        // A series that the answer has twice must not pass for one.
        let mut labels = BTreeMap::new();
        actual.iter().for_each(|series| *labels.entry(&series.0).or_insert(0) += 1);
        if labels.values().any(|count| *count > 1) {
            return Err(text);
        }
        expected.sort_by(|a, b| a.0.cmp(&b.0));
        actual.sort_by(|a, b| a.0.cmp(&b.0));
    }
    let are_same = expected.len() == actual.len() && expected.iter().zip(&actual).all(is_same);
    if are_same { Ok(()) } else { Err(text) }
}

fn text(series: &[Series]) -> String {
    let values = |points: &[(i64, f64)]| {
        let seconds = |ts_ns: i64| (ts_ns - super::script::EPOCH_NS) / 1_000_000_000;
        points.iter().map(|(ts_ns, value)| format!(" {}s:{value}", seconds(*ts_ns))).collect::<String>()
    };
    series.iter().map(|(labels, points)| format!("{labels}{}", values(points))).collect::<Vec<_>>().join(", ")
}

fn is_close(a: f64, b: f64) -> bool {
    if !a.is_finite() || !b.is_finite() {
        return a == b || a.is_nan() && b.is_nan();
    }
    (a - b).abs() <= TOLERANCE * a.abs().max(b.abs()).max(1.0)
}
