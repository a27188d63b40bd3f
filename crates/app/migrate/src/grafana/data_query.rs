//! Reconstructs a query of a Grafana alert rule as Grafana sends it to its data source.
//!
//! `DataQuery::new` decides the language (`is_loki`), computes the range and the step (`window`), replaces
//! variables such as `$__interval` (`with_variables`), and writes the result as PromQL.

use super::label_names::{self, LabelNames};
use super::text;
use base::unit::{Period, SECOND_NS};
use base::{Error, Result};
use logql_syntax::ast::Expr as LogExpr;
use promql_syntax::ast::ValueType;
use serde_json::Value;

/// The assumed scrape interval, because exports lack the data source's setting. It is the default of Prometheus and OpenTelemetry. With
/// Grafana's default of 15 seconds, windows would be too short to compute a rate from such samples.
const SCRAPE_SECONDS: i64 = 60;

const ASSUMED_SCRAPE_INTERVAL: &str = "$__rate_interval is at least 4m, because the files lack the scrape interval of the data \
    source and 1m is assumed; if yours is different, change the window to four scrape intervals";

const SEVERAL_METRICS: &str =
    "its query can select several metrics, so the label metric_name is added to tell their series apart";

/// Default of `maxDataPoints` in rules.
const POINTS_DEFAULT: i64 = 43_200;

/// Prometheus and Loki return at most this many points for one series.
const POINTS_MAX: i64 = 11_000;

/// The steps, in seconds, to which Grafana's Prometheus data source rounds.
const ROUND_STEPS: [i64; 20] =
    [1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 900, 1200, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];

/// The times at which a range query is evaluated.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Window {
    range_seconds: i64,
    step_seconds: i64,
    offset_seconds: i64,
}

impl Window {
    /// Returns a subquery that yields the points of `expression` in this window. Its range is one step
    /// longer, because a range query includes its start and a subquery does not. Ten minutes in steps of one
    /// give `(expression)[11m:1m]`.
    pub fn subquery(self, expression: &str) -> String {
        let Self { range_seconds, step_seconds, offset_seconds } = self;
        let offset =
            if offset_seconds > 0 { format!(" offset {}", duration(offset_seconds)) } else { String::new() };
        format!(
            "({expression})[{}:{}]{offset}",
            duration(range_seconds + step_seconds),
            duration(step_seconds)
        )
    }
}

/// A query of Prometheus or Loki.
#[derive(Clone, Debug)]
pub struct DataQuery {
    /// The query in PromQL, written so that a rule file cannot mistake it for LogQL. A Loki query is wrapped
    /// in `logql(…)`.
    pub promql: String,
    /// The text of a query of Loki.
    pub logql: Option<String>,
    /// The uid of the data source; empty if the file has none.
    pub source_uid: String,
    pub labels: LabelNames,
    /// `None` for an instant query.
    pub window: Option<Window>,
    /// Differences from Grafana.
    pub notes: Vec<&'static str>,
}

impl DataQuery {
    /// Reads an item of a rule's `data`.
    ///
    /// # Errors
    /// Another or an unknown data source, and an invalid query.
    pub fn new(node: &Value) -> Result<Self> {
        let model = &node["model"];
        let name = text(node, "refId");
        let is_loki = is_loki(node)?;
        let has_type = |kind: &str| [node, model].iter().any(|it| text(it, "queryType") == kind);
        let has_flag = model["instant"] == true && model["range"] != true;
        let is_instant =
            if is_loki { has_type("instant") || (has_flag && !has_type("range")) } else { has_flag };
        let window = window(node, is_loki)?;
        let query = with_variables(model, window, is_loki, is_instant)?;
        let mut notes = Vec::new();
        if text(model, "expr").contains("__rate_interval") && seconds(model, "interval")?.is_none() {
            notes.push(ASSUMED_SCRAPE_INTERVAL);
        }
        if is_loki {
            notes.extend(logql_syntax::loki_differences::find(&query).iter().map(|(_, kind)| kind.advice()));
        }
        let (mut promql, names) = match (is_loki, logql_syntax::parse(&query)) {
            (true, Ok(LogExpr::Metric(expr))) => (format!("logql({query})"), label_names::of_logql(&expr)),
            (true, Ok(_)) => {
                return Err(Error::invalid(format!("the query {name} returns log lines, not numbers")));
            }
            (true, Err(error)) => return Err(error),
            (false, as_logql) => {
                let expr = promql_syntax::parse(&query)?;
                let mut promql = match as_logql {
                    _ if expr.value_type() == ValueType::Scalar => format!("vector({query})"),
                    // LogQL allows no sign before parentheses, so the sign marks this query as PromQL.
                    Ok(LogExpr::Metric(_)) if query.contains('{') => format!("+({query})"),
                    _ => query.clone(),
                };
                // Reducers, math and alerts drop the metric name, and a rule fails if two series are equal then.
                if label_names::has_several_metrics(&expr) {
                    promql = format!(r#"label_replace({promql}, "metric_name", "$1", "__name__", "(.+)")"#);
                    notes.push(SEVERAL_METRICS);
                }
                (promql, label_names::of_promql(&expr))
            }
        };
        // An instant query in the past becomes the last point of a one-second subquery at that offset.
        if is_instant && window.offset_seconds > 0 {
            let moment = Window { range_seconds: 0, step_seconds: 1, ..window };
            promql = format!("last_over_time({})", moment.subquery(&promql));
        }
        let labels = names.map_or_else(|| LabelNames::OfQuery(name.to_owned()), LabelNames::Known);
        let window = (!is_instant).then_some(window);
        let source_uid = text(node, "datasourceUid").to_owned();
        Ok(Self { promql, logql: is_loki.then_some(query), source_uid, labels, window, notes })
    }
}

/// Whether a query is for Loki. Many files have only the data source's uid. In that case the query syntax decides, and failing that the
/// uid.
fn is_loki(node: &Value) -> Result<bool> {
    let model = &node["model"];
    let name = text(node, "refId");
    let uid = text(node, "datasourceUid");
    let kind = text(model, "datasource.type");
    if text(model, "expr").trim().is_empty()
        || !(kind.is_empty() || kind == "loki" || kind.contains("prometheus"))
    {
        let source = if kind.is_empty() { uid } else { kind };
        return Err(Error::invalid(format!(
            "the query {name} uses the data source {source:?}, which is neither Prometheus nor Loki"
        )));
    }
    if !kind.is_empty() {
        return Ok(kind == "loki");
    }
    let query = with_variables(model, window(node, false)?, false, false)?;
    let is_logql = matches!(logql_syntax::parse(&query), Ok(LogExpr::Metric(_))) && query.contains('{');
    let is_named = |names: &[&str]| names.iter().any(|name| uid.to_lowercase().contains(name));
    match (is_logql, promql_syntax::parse(&query).is_ok()) {
        (true, false) | (false, true) => Ok(is_logql),
        (true, true) if is_named(&["loki"]) == is_named(&["prom", "mimir", "thanos"]) => {
            Err(Error::invalid(format!(
                "the query {name} is valid for Prometheus and for Loki, and the type of the data source {uid:?} is unknown; \
             set model.datasource.type to prometheus or loki"
            )))
        }
        _ => Ok(is_named(&["loki"])),
    }
}

/// Computes the range, the offset and the step of a query.
///
/// For Loki, the step is the configured one, or else the interval, raised to stay within `POINTS_MAX`. For
/// Prometheus, it is the round step whose number of points comes nearest to covering the range, but at least
/// the interval.
fn window(node: &Value, is_loki: bool) -> Result<Window> {
    let number = |value: &Value| value.as_i64().unwrap_or(0).clamp(0, i32::MAX.into());
    let model = &node["model"];
    let offset_seconds = number(&node["relativeTimeRange"]["to"]);
    let range_seconds = (number(&node["relativeTimeRange"]["from"]) - offset_seconds).max(1);
    let safe_seconds = (range_seconds + POINTS_MAX - 1) / POINTS_MAX;
    let step_seconds = if is_loki {
        let step = seconds(model, "step")?.unwrap_or(interval_seconds(model).max(safe_seconds));
        step * number(&model["resolution"]).clamp(1, 10)
    } else {
        let least = seconds(model, "interval")?.unwrap_or(interval_seconds(model));
        let points = model["maxDataPoints"]
            .as_i64()
            .filter(|points| *points > 0)
            .unwrap_or(POINTS_DEFAULT)
            .min(POINTS_MAX);
        let rounded = ROUND_STEPS.into_iter().min_by_key(|step| (step * points - range_seconds).abs());
        least.max(rounded.unwrap_or(1)) * number(&model["intervalFactor"]).clamp(1, 10)
    };
    Ok(Window { range_seconds, step_seconds: step_seconds.min(i32::MAX.into()), offset_seconds })
}

fn interval_seconds(model: &Value) -> i64 {
    (model["intervalMs"].as_i64().unwrap_or(0) / 1000).clamp(1, i32::MAX.into())
}

/// The duration at `key`; `None` if Grafana chooses it.
fn seconds(model: &Value, key: &str) -> Result<Option<i64>> {
    let written = text(model, key).trim_start_matches('>');
    if matches!(written, "" | "0s") || written.starts_with('$') {
        return Ok(None);
    }
    let with_unit =
        || serde_json::from_value::<Period>(written.into()).ok().map(|period| period.ns() / SECOND_NS);
    match written.parse::<i64>().ok().or_else(with_unit) {
        Some(seconds) => Ok(Some(seconds.clamp(1, i32::MAX.into()))),
        None => Err(Error::invalid(format!("the {key} {written:?} is not a duration such as 15s"))),
    }
}

/// Text of a query, with values for Grafana's variables.
fn with_variables(model: &Value, window: Window, is_loki: bool, is_instant: bool) -> Result<String> {
    let Window { range_seconds, step_seconds, .. } = window;
    let interval = if is_loki { interval_seconds(model) } else { step_seconds };
    let scrape = seconds(model, "interval")?.unwrap_or(SCRAPE_SECONDS);
    let rate_interval = (step_seconds + scrape).max(4 * scrape);
    let mut query = text(model, "expr").trim().to_owned();
    for (variable, value) in [
        ("__rate_interval_ms", (rate_interval * 1000).to_string()),
        ("__rate_interval", duration(rate_interval)),
        ("__interval_ms", (interval * 1000).to_string()),
        ("__interval", duration(interval)),
        ("__range_ms", (range_seconds * 1000).to_string()),
        ("__range_s", range_seconds.to_string()),
        ("__range", duration(range_seconds)),
        ("__auto", duration(if is_instant { range_seconds } else { step_seconds })),
    ] {
        query = query.replace(&format!("${{{variable}}}"), &value).replace(&format!("${variable}"), &value);
    }
    // A comment in the last line would hide what is added to the query.
    if query.lines().last().is_some_and(|line| line.contains('#')) {
        query.push('\n');
    }
    Ok(query)
}

fn duration(seconds: i64) -> String {
    Period::seconds(seconds).prometheus_text()
}
