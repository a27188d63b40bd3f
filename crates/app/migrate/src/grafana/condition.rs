//! Turns the queries and expressions of a rule of Grafana into one expression of PromQL or LogQL.
//!
//! In Grafana a series fires if its value is not 0; in Prometheus, if it is in the result. So each part has two translations: its
//! *value*, and the *condition* that keeps the series which fire.

use super::math::Math;
use super::{list, scalar_text, text};
use base::unit::Period;
use base::{Error, Result};
use serde_json::Value;
use std::collections::BTreeSet;

/// Most parts that are translated for a rule. It ends expressions that refer to each other.
const PARTS_MAX: usize = 300;

/// Shortest step of a range query, which is the default of Grafana's data source for Prometheus.
const STEP_SECONDS_MIN: i64 = 15;

const COMPARISONS: [&str; 6] = ["==", "!=", ">=", "<=", ">", "<"];

/// Translation of the `data` of one rule.
pub struct Translator<'a> {
    data: &'a [Value],
    parts: usize,
    /// Texts of the queries that were used.
    pub queries: BTreeSet<String>,
    /// Differences from Grafana.
    pub notes: BTreeSet<&'static str>,
}

impl<'a> Translator<'a> {
    pub fn new(data: &'a [Value]) -> Self {
        Self { data, parts: 0, queries: BTreeSet::new(), notes: BTreeSet::new() }
    }

    /// Expression with the series for which `math` is not 0.
    pub fn condition(&mut self, math: &Math) -> Result<String> {
        self.count_part()?;
        match math {
            Math::Binary(left, operator @ ("&&" | "||"), right) => {
                self.note_matching(left, right);
                let operator = if *operator == "&&" { "and" } else { "or" };
                Ok(format!("({}) {operator} ({})", self.condition(left)?, self.condition(right)?))
            }
            Math::Binary(left, operator, right) if COMPARISONS.contains(operator) => {
                self.binary(left, operator, right)
            }
            Math::Reference(name) => {
                let node = self.node(name)?;
                let model = &node["model"];
                match text(model, "type") {
                    _ if !is_expression(node) && !text(node, "datasourceUid").is_empty() => {
                        self.binary(math, "!=", &Math::Number(0.0))
                    }
                    "math" | "threshold" => {
                        let math = self.math(model)?;
                        self.condition(&math)
                    }
                    "classic_conditions" => self.classic(model),
                    _ => self.binary(math, "!=", &Math::Number(0.0)),
                }
            }
            _ => self.binary(math, "!=", &Math::Number(0.0)),
        }
    }

    /// Expression with the values of `math`.
    pub fn value(&mut self, math: &Math) -> Result<String> {
        self.count_part()?;
        match math {
            Math::Number(number) => Ok(number.to_string()),
            Math::Call(name, argument) => match name.as_str() {
                "abs" | "ceil" | "floor" | "round" => Ok(format!("{name}({})", self.value(argument)?)),
                "log" => Ok(format!("ln({})", self.value(argument)?)),
                _ => Err(Error::invalid(format!("the function {name} has no counterpart"))),
            },
            Math::Binary(left, operator @ ("&&" | "||"), right) => {
                let truth = |math: &Math| Math::binary(math.clone(), "!=", Math::Number(0.0));
                let joined =
                    Math::binary(truth(left), if *operator == "&&" { "*" } else { "+" }, truth(right));
                self.value(&Math::binary(joined, ">", Math::Number(0.0)))
            }
            Math::Binary(left, "**", right) => self.binary(left, "^", right),
            Math::Binary(left, operator, right) if COMPARISONS.contains(operator) => {
                self.binary(left, &format!("{operator} bool"), right)
            }
            Math::Binary(left, operator, right) => self.binary(left, operator, right),
            Math::Reference(name) => {
                let node = self.node(name)?;
                let model = &node["model"];
                match text(model, "type") {
                    _ if !is_expression(node) => self.reduce(name, "last"),
                    "reduce" => {
                        if text(model, "settings.mode") == "replaceNN" {
                            self.notes.insert("values that are no numbers are not replaced");
                        }
                        self.reduce(input(model), text(model, "reducer"))
                    }
                    "math" | "threshold" => {
                        let math = self.math(model)?;
                        self.value(&math)
                    }
                    other => Err(Error::invalid(format!(
                        "an expression of the type {other:?} has no counterpart here"
                    ))),
                }
            }
        }
    }

    fn count_part(&mut self) -> Result<()> {
        self.parts += 1;
        match self.parts > PARTS_MAX {
            true => Err(Error::invalid(format!(
                "its expressions have more than {PARTS_MAX} parts, or refer to each other"
            ))),
            false => Ok(()),
        }
    }

    fn node(&self, name: &str) -> Result<&'a Value> {
        self.data
            .iter()
            .find(|node| text(node, "refId") == name)
            .ok_or_else(|| Error::invalid(format!("it has no query {name:?}")))
    }

    fn binary(&mut self, left: &Math, operator: &str, right: &Math) -> Result<String> {
        self.note_matching(left, right);
        Ok(format!("{} {operator} {}", enclosed(self.value(left)?), enclosed(self.value(right)?)))
    }

    /// Grafana also pairs series if the labels of one are a part of the other's.
    fn note_matching(&mut self, left: &Math, right: &Math) {
        let (left, right) = (references(left), references(right));
        if !left.is_empty() && !right.is_empty() && left != right {
            self.notes.insert("series of two queries are paired only if their labels are equal; add on (…) where they differ");
        }
    }

    /// A math expression or a threshold as a syntax tree.
    fn math(&mut self, model: &Value) -> Result<Math> {
        if text(model, "type") == "math" {
            return Math::parse(text(model, "expression"));
        }
        let first = list(model, "conditions")
            .first()
            .ok_or_else(|| Error::invalid("a threshold has no condition"))?;
        if first.get("unloadEvaluator").is_some() {
            self.notes.insert("the recovery threshold is left out; keep_firing_for calms an alert, too");
        }
        comparison(&Math::Reference(input(model).to_owned()), &first["evaluator"])
    }

    /// Classic conditions make one alert without labels if any series fulfils them.
    fn classic(&mut self, model: &Value) -> Result<String> {
        let mut all = String::new();
        for condition in list(model, "conditions") {
            self.count_part()?;
            let name = list(condition, "query.params").first().and_then(Value::as_str).unwrap_or_default();
            let values = enclosed(self.reduce(name, text(condition, "reducer.type"))?);
            let own = match text(condition, "evaluator.type") {
                "no_value" => absence(&values),
                _ => format!("max({})", with_bounds(&values, &condition["evaluator"])?),
            };
            all = match text(condition, "operator.type") {
                _ if all.is_empty() => own,
                "or" | "logic-or" => format!("({all}) or ({own})"),
                _ => format!("({all}) and ({own})"),
            };
        }
        Ok(all)
    }

    /// Expression with one value for each series of the query `name`.
    fn reduce(&mut self, name: &str, reducer: &str) -> Result<String> {
        let node = self.node(name)?;
        let (from_seconds, to_seconds) = (seconds(node, "from"), seconds(node, "to"));
        if is_expression(node) {
            return match reducer {
                "last" => self.value(&Math::Reference(name.to_owned())),
                _ => Err(Error::invalid(format!(
                    "the reducer {reducer:?} is applied to an expression; put that into the query"
                ))),
            };
        }
        let model = &node["model"];
        let range_seconds = from_seconds.saturating_sub(to_seconds).max(STEP_SECONDS_MIN);
        let interval_seconds = model["intervalMs"].as_i64().unwrap_or(0) / 1000;
        let step_seconds =
            interval_seconds.max(range_seconds / model["maxDataPoints"].as_i64().unwrap_or(i64::MAX).max(1));
        let step_seconds = step_seconds.clamp(STEP_SECONDS_MIN, range_seconds);
        let query = query(node, range_seconds, step_seconds)?;
        self.queries.insert(query.clone());
        let is_instant = (model["instant"] == true && model["range"] != true)
            || [node, model].iter().any(|it| text(it, "queryType") == "instant");
        let function = match reducer {
            "count" if is_instant => {
                return Err(Error::invalid("the reducer count is applied to an instant query"));
            }
            "last" | "last_non_null" | "mean" | "avg" | "min" | "max" | "sum" | "median" if is_instant => {
                "last_over_time("
            }
            "last" | "last_non_null" => "last_over_time(",
            "mean" | "avg" => "avg_over_time(",
            "min" => "min_over_time(",
            "max" => "max_over_time(",
            "sum" => "sum_over_time(",
            "count" | "count_non_null" => "count_over_time(",
            "median" => "quantile_over_time(0.5, ",
            other => return Err(Error::invalid(format!("the reducer {other:?} has no counterpart"))),
        };
        if function == "last_over_time(" && to_seconds == 0 {
            return Ok(query);
        }
        if text(model, "datasource.type") == "loki" || query::promql::parse(&query).is_err() {
            return Err(Error::invalid(format!(
                "LogQL cannot take the {reducer} of a range query, nor look at an earlier time; give the query itself this range"
            )));
        }
        let offset = if to_seconds > 0 { format!(" offset {}", duration(to_seconds)) } else { String::new() };
        Ok(format!("{function}({query})[{}:{}]{offset})", duration(range_seconds), duration(step_seconds)))
    }
}

/// Expression with one series if `query` has none. It is valid in both languages.
pub fn absence(query: &str) -> String {
    format!("vector(1) unless count({query})")
}

/// Text of a query, with values for Grafana's variables.
fn query(node: &Value, range_seconds: i64, step_seconds: i64) -> Result<String> {
    let (model, name) = (&node["model"], text(node, "refId"));
    let (kind, mut query) = (text(model, "datasource.type"), text(model, "expr").trim().to_owned());
    if query.is_empty() || !(kind.is_empty() || kind == "loki" || kind.contains("prometheus")) {
        let source = if kind.is_empty() { text(node, "datasourceUid") } else { kind };
        return Err(Error::invalid(format!(
            "the query {name} asks the data source {source:?}, which is neither Prometheus nor Loki"
        )));
    }
    let is_instant = [node, model].iter().any(|it| text(it, "queryType") == "instant");
    for (variable, value) in [
        ("__rate_interval", duration((step_seconds + STEP_SECONDS_MIN).max(4 * STEP_SECONDS_MIN))),
        ("__interval_ms", step_seconds.saturating_mul(1000).to_string()),
        ("__interval", duration(step_seconds)),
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

/// Comparisons of an evaluator, and the operator that joins them.
fn bounds(evaluator: &Value) -> Result<(Vec<(&'static str, f64)>, &'static str)> {
    let (operators, join): (&[&str], _) = match text(evaluator, "type") {
        "gt" => (&[">"], ""),
        "lt" => (&["<"], ""),
        "gte" => (&[">="], ""),
        "lte" => (&["<="], ""),
        "eq" => (&["=="], ""),
        "ne" => (&["!="], ""),
        "within_range" => (&[">", "<"], "&&"),
        "within_range_included" => (&[">=", "<="], "&&"),
        "outside_range" => (&["<", ">"], "||"),
        "outside_range_included" => (&["<=", ">="], "||"),
        other => return Err(Error::invalid(format!("the evaluator {other:?} is unknown"))),
    };
    let numbers =
        list(evaluator, "params").iter().map_while(|number| scalar_text(number).parse::<f64>().ok());
    let bounds: Vec<_> = operators.iter().copied().zip(numbers).collect();
    match bounds.len() == operators.len() {
        true => Ok((bounds, join)),
        false => Err(Error::invalid("a threshold lacks its number")),
    }
}

fn comparison(values: &Math, evaluator: &Value) -> Result<Math> {
    let (bounds, join) = bounds(evaluator)?;
    let parts = bounds
        .into_iter()
        .map(|(operator, number)| Math::binary(values.clone(), operator, Math::Number(number)));
    parts
        .reduce(|left, right| Math::binary(left, join, right))
        .ok_or_else(|| Error::invalid("a threshold is empty"))
}

fn with_bounds(values: &str, evaluator: &Value) -> Result<String> {
    let (bounds, join) = bounds(evaluator)?;
    let parts: Vec<_> =
        bounds.iter().map(|(operator, number)| format!("{values} {operator} {number}")).collect();
    Ok(parts.join(if join == "&&" { " and " } else { " or " }))
}

fn references(math: &Math) -> BTreeSet<&str> {
    match math {
        Math::Number(_) => BTreeSet::new(),
        Math::Reference(name) => BTreeSet::from([name.as_str()]),
        Math::Call(_, argument) => references(argument),
        Math::Binary(left, _, right) => &references(left) | &references(right),
    }
}

fn is_expression(node: &Value) -> bool {
    matches!(text(node, "datasourceUid"), "__expr__" | "-100")
        || text(node, "model.datasource.type") == "__expr__"
}

/// `refId` of what a reducer or threshold reads.
fn input(model: &Value) -> &str {
    text(model, "expression").trim_start_matches('$')
}

fn seconds(node: &Value, end: &str) -> i64 {
    node["relativeTimeRange"][end].as_i64().unwrap_or(0).clamp(0, i32::MAX.into())
}

fn duration(seconds: i64) -> String {
    Period::seconds(seconds).prometheus_text()
}

/// `expression` as an operand: in parentheses, unless it is a number or a name.
fn enclosed(expression: String) -> String {
    match expression.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.')) {
        true => expression,
        false => format!("({expression})"),
    }
}
