//! Compares the answers of the servers.

use crate::queries::QUERIES;
use crate::server::Kind;
use anyhow::{Result, bail};
use serde_json::Value;
use std::collections::BTreeMap;

/// Allowed difference of two numbers, relative to the larger one.
const TOLERANCE: f64 = 1e-9;

/// Points of each series by its labels; label values are series without points.
pub type Answer = BTreeMap<String, Vec<(f64, f64)>>;

/// Reads the field `data` of a response.
pub fn answer(data: &Value) -> Answer {
    let Some(series) = data["result"].as_array() else {
        let texts = data.as_array().into_iter().flatten().filter_map(Value::as_str);
        return texts.map(|text| (text.to_owned(), Vec::new())).collect();
    };
    let number = |value: &Value| value.as_str().and_then(|text| text.parse().ok()).unwrap_or(f64::NAN);
    let point = |point: &Value| (point[0].as_f64().unwrap_or(f64::NAN), number(&point[1]));
    let points = |one: &Value| one["values"].as_array().into_iter().flatten().map(point).collect();
    series.iter().map(|one| (one["metric"].to_string(), points(one))).collect()
}

/// Compares all answers with those of the first server. Only queries that mean the same to both are compared.
pub fn check(all: &[(Kind, &[Answer])]) -> Result<()> {
    let Some(((_, own), others)) = all.split_first() else { return Ok(()) };
    let mut differences = Vec::new();
    for (at, answer) in own.iter().enumerate() {
        let query = &QUERIES[at % QUERIES.len()];
        if answer.is_empty() {
            differences.push(format!("{}: the answer is empty", query.name));
        }
        for (kind, answers) in others.iter().filter(|(kind, _)| *kind == Kind::Prometheus || query.is_common)
        {
            if let Some(difference) = difference(answer, &answers[at]) {
                differences.push(format!("{}: {} has {difference}", query.name, kind.name()));
            }
        }
    }
    if differences.is_empty() {
        println!("all answers agree");
        return Ok(());
    }
    bail!("answers differ\n{}", differences.join("\n"))
}

fn difference(own: &Answer, other: &Answer) -> Option<String> {
    if own.len() != other.len() {
        return Some(format!("{} series instead of {}", other.len(), own.len()));
    }
    for ((labels, points), (other_labels, other_points)) in own.iter().zip(other) {
        if labels != other_labels || points.len() != other_points.len() {
            return Some(format!(
                "{other_labels} with {} points instead of {labels} with {}",
                other_points.len(),
                points.len()
            ));
        }
        let is_other = |((a_time, a), (b_time, b)): &(&(f64, f64), &(f64, f64))| {
            a_time != b_time || (a - b).abs() > TOLERANCE * a.abs().max(b.abs())
        };
        if let Some((a, b)) = points.iter().zip(other_points).find(is_other) {
            return Some(format!("{b:?} instead of {a:?} in {labels}"));
        }
    }
    None
}
