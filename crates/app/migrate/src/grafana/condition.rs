//! Turns a Grafana rule's queries and expressions into one PromQL or LogQL expression.
//!
//! In Grafana, a series fires if its value is not 0. In Prometheus, it fires if it is in the result at all.
//! So each part has two translations: `Translator::value` computes the values that Grafana would, and
//! `Translator::condition` keeps only the series that fire.
//!
//! For example, if the query `A` is `up`, the value of `$A > 5` is `up > bool 5`, and its condition is `up >
//! 5`.

use super::data_query::{DataQuery, Window};
use super::label_names::{LabelNames, Pairing};
use super::math::Math;
use super::{list, scalar_text, text};
use base::{Error, Result};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of parts that are translated for a rule. The limit stops expressions that refer to each other.
const PARTS_MAX: usize = 300;

/// Maximum length of an operand that has to be written twice in the result.
const REPEATED_BYTES_MAX: usize = 64 << 10;

const COMPARISONS: [&str; 6] = ["==", "!=", ">=", "<=", ">", "<"];

/// A part of a rule in PromQL.
#[derive(Clone, Debug)]
pub struct Operand {
    pub text: String,
    labels: LabelNames,
    /// The evaluation window of a range query. It is `None` once a reducer has turned the points into one value.
    window: Option<Window>,
    /// For a condition, the expression that supplies the values of its series.
    pub shown: Option<String>,
}

impl Operand {
    /// Whether the text of the queries says that the series are grouped by the label `name`.
    pub fn is_grouped_by(&self, name: &str) -> bool {
        matches!(&self.labels, LabelNames::Known(names) if names.contains(name))
    }

    /// Whether the series can have the label `name`.
    pub fn may_have_label(&self, name: &str) -> bool {
        self.is_grouped_by(name) || matches!(self.labels, LabelNames::OfQuery(_))
    }
}

/// The condition under which the queries of one data source have no data.
pub struct NoData {
    /// An expression that returns a series while any of the queries has no data in its whole range.
    pub expr: String,
    pub source_uid: String,
    /// The `refId` of each query, separated by commas.
    pub ref_ids: String,
}

/// Translation of the `data` of one rule.
pub struct Translator<'a> {
    data: &'a [Value],
    parts: usize,
    /// The queries that were used, by `refId`.
    queries: BTreeMap<String, DataQuery>,
    /// Differences from Grafana.
    pub notes: BTreeSet<&'static str>,
    /// Whether the labels in the data decide if series are paired as they are in Grafana, so that the
    /// translation cannot be sure of it.
    pub has_uncertain_pairs: bool,
    /// Whether a threshold has a second value for active alerts, which is not translated.
    pub has_recovery_threshold: bool,
}

impl<'a> Translator<'a> {
    pub fn new(data: &'a [Value]) -> Self {
        Self {
            data,
            parts: 0,
            queries: BTreeMap::new(),
            notes: BTreeSet::new(),
            has_uncertain_pairs: false,
            has_recovery_threshold: false,
        }
    }

    /// The text of `operand` for a rule.
    pub fn finish(&mut self, operand: &Operand) -> String {
        if operand.window.is_some() {
            self.notes
                .insert("a range query has no reducer, which Grafana rejects; its current value is used");
        }
        self.simplified(&operand.text)
    }

    /// The conditions for missing data, one for each data source that the used queries read.
    pub fn no_data(&self) -> Vec<NoData> {
        let mut by_source: BTreeMap<&str, Vec<(&str, &DataQuery)>> = BTreeMap::new();
        for (name, query) in &self.queries {
            by_source.entry(query.source_uid.as_str()).or_default().push((name.as_str(), query));
        }
        let absent = |query: &DataQuery| {
            let last =
                query.window.map(|window| format!("last_over_time({})", window.subquery(&query.promql)));
            format!("({})", absence(last.as_ref().unwrap_or(&query.promql)))
        };
        let mut conditions = Vec::new();
        for (source_uid, queries) in by_source {
            let (names, absences): (Vec<&str>, Vec<String>) =
                queries.into_iter().map(|(name, query)| (name, absent(query))).unzip();
            conditions.push(NoData {
                expr: self.simplified(&absences.join(" or ")),
                source_uid: source_uid.to_owned(),
                ref_ids: names.join(","),
            });
        }
        conditions
    }

    /// Rewrites `promql` as plain LogQL if it reads only logs and the result cannot be mistaken for PromQL.
    fn simplified(&self, promql: &str) -> String {
        let unwrap = |text: String, query: &DataQuery| {
            let logql = query.logql.as_ref()?;
            let joined = format!("logql({logql})");
            let plain = format!("({logql})");
            Some(text.replace(&format!("({joined})"), &plain).replace(&joined, &plain))
        };
        let logql = self.queries.values().try_fold(promql.to_owned(), unwrap);
        logql
            .filter(|text| logql_syntax::parse(text).is_ok() && promql_syntax::parse(text).is_err())
            .unwrap_or_else(|| promql.to_owned())
    }

    /// Expression with the series for which `math` is not 0.
    pub fn condition(&mut self, math: &Math) -> Result<Operand> {
        self.count_part()?;
        match math {
            Math::Binary(left, "&&", right) => {
                let left = self.condition(left)?;
                let right = self.condition(right)?;
                let Pairing { on, keeps_right, .. } = self.pair(&left, &right)?;
                let (kept, other) = if keeps_right { (right, left) } else { (left, right) };
                Ok(Operand { text: format!("({}) and{on} ({})", kept.text, other.text), ..kept })
            }
            // `or` is used only if both sides have the same inputs. Otherwise it would also keep series that have no match on the
            // other side.
            Math::Binary(left, "||", right) if references(left) == references(right) => {
                let left = self.condition(left)?;
                let right = self.condition(right)?;
                let shown = right.shown.filter(|shown| left.shown.as_ref() == Some(shown));
                Ok(Operand { text: format!("({}) or ({})", left.text, right.text), shown, ..left })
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
    pub fn value(&mut self, math: &Math) -> Result<Operand> {
        self.count_part()?;
        match math {
            Math::Number(number) => Ok(Operand {
                text: number.to_string(),
                labels: LabelNames::Constant,
                window: None,
                shown: None,
            }),
            Math::Call(name, argument) => {
                let function = match name.as_str() {
                    name @ ("abs" | "ceil" | "floor" | "round") => name,
                    "log" => "ln",
                    _ => return Err(Error::invalid(format!("the function {name} has no counterpart"))),
                };
                let argument = self.value(argument)?;
                Ok(Operand { text: format!("{function}({})", argument.text), ..argument })
            }
            Math::Binary(left, operator @ ("&&" | "||"), right) => {
                // Both sides become 0 or 1, so that `&&` is a product and `||` a sum, which is then compared
                // with 0.
                let truth = |math: &Math| match math {
                    Math::Binary(_, operator, _) if COMPARISONS.contains(operator) => math.clone(),
                    _ => Math::binary(math.clone(), "!=", Math::Number(0.0)),
                };
                let joined =
                    Math::binary(truth(left), if *operator == "&&" { "*" } else { "+" }, truth(right));
                self.value(&Math::binary(joined, ">", Math::Number(0.0)))
            }
            Math::Binary(left, "**", right) => self.binary(left, "^", right),
            Math::Binary(left, operator, right) if COMPARISONS.contains(operator) => {
                self.binary(left, &format!("{operator} bool"), right)
            }
            Math::Binary(left, operator, right) => self.binary(left, operator, right),
            Math::Reference(name) => self.reference(name),
        }
    }

    /// Expression with the values of the query or expression `name`.
    pub fn reference(&mut self, name: &str) -> Result<Operand> {
        self.count_part()?;
        let node = self.node(name)?;
        let model = &node["model"];
        match text(model, "type") {
            _ if !is_expression(node) => {
                let query = DataQuery::new(node)?;
                self.notes.extend(query.notes.iter().copied());
                self.queries.insert(name.to_owned(), query.clone());
                Ok(Operand { text: query.promql, labels: query.labels, window: query.window, shown: None })
            }
            "reduce" => {
                let points = self.reference(input(model))?;
                let points = match text(model, "settings.mode") {
                    "dropNN" => finite(points),
                    "replaceNN" => with_replacement(points, &model["settings"]["replaceWithValue"])?,
                    _ => points,
                };
                reduce(points, text(model, "reducer"))
            }
            "math" | "threshold" => {
                let math = self.math(model)?;
                self.value(&math)
            }
            other => {
                Err(Error::invalid(format!("an expression of the type {other:?} has no counterpart here")))
            }
        }
    }

    fn count_part(&mut self) -> Result<()> {
        self.parts += 1;
        if self.parts > PARTS_MAX {
            Err(Error::invalid(format!(
                "its expressions have more than {PARTS_MAX} parts, or refer to each other"
            )))
        } else {
            Ok(())
        }
    }

    fn node(&self, name: &str) -> Result<&'a Value> {
        self.data
            .iter()
            .find(|node| text(node, "refId") == name)
            .ok_or_else(|| Error::invalid(format!("it has no query {name:?}")))
    }

    /// Joins the values of two operands with the PromQL `operator`, and adds the vector matching that pairs
    /// their series.
    fn binary(&mut self, left: &Math, operator: &str, right: &Math) -> Result<Operand> {
        let left = self.value(left)?;
        let right = self.value(right)?;
        let Pairing { on, keeps_right, .. } = self.pair(&left, &right)?;
        let group = match keeps_right {
            _ if on.is_empty() => "",
            true => " group_right ()",
            false => " group_left ()",
        };
        let text = format!("{} {operator}{on}{group} {}", enclosed(&left.text), enclosed(&right.text));
        let shown = Some(if left.labels == LabelNames::Constant { &right.text } else { &left.text }.clone());
        Ok(Operand { text, shown, ..if keeps_right { right } else { left } })
    }

    /// Decides how the series of two operands are matched. Fails if the operands have different windows or
    /// incompatible labels.
    fn pair(&mut self, left: &Operand, right: &Operand) -> Result<Pairing> {
        let sides = [&left.labels, &right.labels];
        if left.window != right.window && !sides.contains(&&LabelNames::Constant) {
            return Err(Error::invalid(
                "it combines the points of a range query with values of other times; reduce each query first",
            ));
        }
        let pairing = left.labels.pair(&right.labels).ok_or_else(|| {
            Error::invalid(
                "it combines queries that are grouped by different labels; group them by the same ones",
            )
        })?;
        self.has_uncertain_pairs |= !pairing.is_certain;
        if self.queries.len() > 1
            && sides.iter().all(|side| matches!(side, LabelNames::Known(names) if !names.is_empty()))
        {
            self.notes.insert("series are paired by their labels, even if each query returns only one");
        }
        Ok(pairing)
    }

    /// A math expression or a threshold as a syntax tree.
    fn math(&mut self, model: &Value) -> Result<Math> {
        if text(model, "type") == "math" {
            return Math::parse(text(model, "expression"));
        }
        let first = list(model, "conditions")
            .first()
            .ok_or_else(|| Error::invalid("a threshold has no condition"))?;
        self.has_recovery_threshold |= first["unloadEvaluator"].is_object();
        comparison(&Math::Reference(input(model).to_owned()), &first["evaluator"])
    }

    /// Translates classic conditions, which fire one alert without labels if any series meets them.
    fn classic(&mut self, model: &Value) -> Result<Operand> {
        let mut all = String::new();
        for condition in list(model, "conditions") {
            self.count_part()?;
            let name = list(condition, "query.params").first().and_then(Value::as_str).unwrap_or_default();
            let points = self.reference(name)?;
            let reducer = text(condition, "reducer.type");
            let skips_nan = points.window.is_some() && reducer != "count";
            let values = enclosed(&reduce(if skips_nan { finite(points) } else { points }, reducer)?.text);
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
        Ok(Operand { text: all, labels: LabelNames::Known(BTreeSet::new()), window: None, shown: None })
    }
}

/// Expression with one value for each series of `points`.
fn reduce(points: Operand, reducer: &str) -> Result<Operand> {
    let function = match reducer.to_lowercase().as_str() {
        "last" | "last_non_null" => "last_over_time(",
        "mean" | "avg" => "avg_over_time(",
        "min" => "min_over_time(",
        "max" => "max_over_time(",
        "sum" => "sum_over_time(",
        "count" | "count_non_null" if points.window.is_none() => {
            return Err(Error::invalid("the reducer count is applied to an instant query"));
        }
        "count" | "count_non_null" => "count_over_time(",
        "median" => "quantile_over_time(0.5, ",
        other => return Err(Error::invalid(format!("the reducer {other:?} has no counterpart"))),
    };
    Ok(match points.window {
        Some(window) => {
            Operand { text: format!("{function}{})", window.subquery(&points.text)), window: None, ..points }
        }
        None => points,
    })
}

/// `points` without NaN and infinities.
fn finite(points: Operand) -> Operand {
    Operand { text: format!("{} > -Inf < +Inf", enclosed(&points.text)), ..points }
}

/// `points` with `value` instead of NaN and infinities.
fn with_replacement(points: Operand, value: &Value) -> Result<Operand> {
    let value = value
        .as_f64()
        .ok_or_else(|| Error::invalid("the mode replaceNN needs the number replaceWithValue"))?;
    if points.text.len() > REPEATED_BYTES_MAX {
        return Err(Error::invalid(format!(
            "the input of replaceNN is longer than {REPEATED_BYTES_MAX} bytes"
        )));
    }
    // The sum drops the name of the metric, so that both sides form one series.
    let text = format!(
        "sum without () ({} or ({} != bool 0) * 0 + {value})",
        finite(points.clone()).text,
        enclosed(&points.text)
    );
    Ok(Operand { text, ..points })
}

/// Returns an expression that yields one series if `query` yields none. It is valid in both PromQL and LogQL.
fn absence(query: &str) -> String {
    format!("vector(1) unless count({query})")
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
    if bounds.len() == operators.len() {
        Ok((bounds, join))
    } else {
        Err(Error::invalid("a threshold lacks its number"))
    }
}

/// Converts a threshold's evaluator into comparisons of `values`. For example, `within_range` with 1 and 5
/// becomes `$A > 1 && $A < 5`.
fn comparison(values: &Math, evaluator: &Value) -> Result<Math> {
    let (bounds, join) = bounds(evaluator)?;
    let parts = bounds
        .into_iter()
        .map(|(operator, number)| Math::binary(values.clone(), operator, Math::Number(number)));
    parts
        .reduce(|left, right| Math::binary(left, join, right))
        .ok_or_else(|| Error::invalid("a threshold is empty"))
}

/// Returns PromQL that keeps the series of `values` that meet the evaluator of a classic condition.
fn with_bounds(values: &str, evaluator: &Value) -> Result<String> {
    let (mut bounds, join) = bounds(evaluator)?;
    // Classic conditions accept the ends of a range in either order.
    if let [(_, low), (_, high)] = bounds.as_mut_slice()
        && *low > *high
    {
        std::mem::swap(low, high);
    }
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

/// Returns the `refId` of a reducer's or threshold's input.
fn input(model: &Value) -> &str {
    text(model, "expression").trim_start_matches('$')
}

/// `expression` as an operand: in parentheses, unless it is a number or a name.
fn enclosed(expression: &str) -> String {
    if expression.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.')) {
        expression.to_owned()
    } else {
        format!("({expression})")
    }
}
