//! Functions of labels: `label_replace`, `label_join`, `absent`, and sorting.

use super::evaluator::{Evaluator, Operand, Series, merge_equal_labels};
use super::sample::Value;
use base::{Error, Result};
use model::{Labels, LabelsBuilder, MatchOp, Matcher};
use promql_syntax::ast::{Call, Expr};
use promql_syntax::functions::Function;
use query_shared::eval::aggregate::nan_last;
use query_shared::eval::label_replace::{LabelReplacer, VALUE_BYTES_MAX};
use query_shared::eval::series::{METRIC_LABELS, METRIC_NAME, StepSeries};
use query_shared::eval::window::Steps;
use std::cmp::Ordering;

/// Returns the result labels of `absent` and `absent_over_time`: each label that has exactly one matcher in the selector `expr`, if that is
/// an equality matcher.
pub(super) fn absent_labels(expr: &Expr) -> Labels {
    let matchers: &[Matcher] = match expr {
        Expr::Paren(paren) => return absent_labels(&paren.expr),
        Expr::Selector(selector) => &selector.matchers,
        Expr::Range(range) => &range.selector.matchers,
        _ => &[],
    };
    let mut labels = LabelsBuilder::default();
    for (at, matcher) in
        matchers.iter().enumerate().filter(|(_, matcher)| !METRIC_LABELS.contains(&matcher.name.as_str()))
    {
        let is_single = matchers.iter().enumerate().all(|(other, m)| other == at || m.name != matcher.name);
        if is_single && matcher.op == MatchOp::Equal && !matcher.value.is_empty() {
            labels.set(&matcher.name, &matcher.value);
        }
    }
    labels.build()
}

/// Creates the result of `absent`: 1 at every step at which no series has a value.
pub(super) fn absent_series(series: &[Series], labels: Labels, count: u32) -> Series {
    let mut is_present = vec![false; count as usize];
    for (step, _) in series.iter().flat_map(|one| &one.points) {
        if let Some(is_present) = is_present.get_mut(*step as usize) {
            *is_present = true;
        }
    }
    let steps = (0..count).zip(is_present).filter(|(_, is_present)| !is_present);
    StepSeries::new(labels, steps.map(|(step, _)| (step, Value::Float(1.0))).collect())
}

impl Evaluator<'_> {
    fn strings(&self, args: &[Expr], steps: &Steps) -> Result<Vec<String>> {
        args.iter().map(|arg| self.string(arg, steps)).collect()
    }

    /// Evaluates `label_replace(v, dst, replacement, src, regex)`.
    pub fn label_replace(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let [inner, strings @ ..] = call.args.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        let strings = self.strings(strings, steps)?;
        let [dst, replacement, src, regex] = strings.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        let invalid_regex =
            |_| Error::invalid(format!("invalid regular expression in label_replace(): {regex}"));
        let replacer = LabelReplacer::new(dst, replacement, src, regex).map_err(invalid_regex)?;
        check_name(dst, "destination label name in label_replace()")?;
        let mut series = self.vector(inner, steps)?;
        for one in &mut series {
            if let Some(labels) = replacer.replace(&one.labels)? {
                one.labels = labels;
                // A metric name that the query sets explicitly is kept in the result.
                one.drops_name &= replacer.dst() != METRIC_NAME;
            }
        }
        merge_equal_labels(series).map(Operand::Vector)
    }

    /// Evaluates `label_join(v, dst, separator, src…)`.
    pub fn label_join(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let [inner, strings @ ..] = call.args.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        let strings = self.strings(strings, steps)?;
        let [dst, separator, sources @ ..] = strings.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        for source in sources {
            check_name(source, "source label name in label_join()")?;
        }
        check_name(dst, "destination label name in label_join()")?;
        let mut series = self.vector(inner, steps)?;
        for one in &mut series {
            let values: Vec<&str> = sources.iter().map(|name| one.labels.get(name).unwrap_or("")).collect();
            let bytes = values.iter().map(|value| value.len() + separator.len()).sum::<usize>();
            if bytes > VALUE_BYTES_MAX {
                return Err(Error::limit(format!(
                    "label_join would make a value of {bytes} bytes for label '{dst}', limit {VALUE_BYTES_MAX}"
                )));
            }
            let value = values.join(separator);
            let mut labels = LabelsBuilder::from(one.labels.as_ref());
            if value.is_empty() {
                labels.remove(dst)
            } else {
                labels.set(dst, &value)
            };
            one.labels = labels.build();
            one.drops_name &= dst != METRIC_NAME;
        }
        merge_equal_labels(series).map(Operand::Vector)
    }

    /// Evaluates `absent(v)`.
    pub fn absent(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let inner = call.args.first().ok_or_else(|| Error::bug("arguments are missing"))?;
        let series = self.vector(inner, steps)?;
        Ok(Operand::Vector(vec![absent_series(&series, absent_labels(inner), steps.count())]))
    }

    /// Evaluates `sort(v)` and `sort_desc(v)`. Only instant queries are sorted; histograms are dropped from their results because
    /// histograms have no order.
    pub fn sort(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let inner = call.args.first().ok_or_else(|| Error::bug("arguments are missing"))?;
        self.warn_of_sorted_range(call);
        let mut series = self.vector(inner, steps)?;
        if self.query.instant {
            let value = |one: &Series| one.points.first().and_then(|point| point.1.float());
            series.retain(|one| value(one).is_some());
            let descending = call.function == Function::SortDesc;
            let order = |a: f64, b: f64| if descending { b.total_cmp(&a) } else { a.total_cmp(&b) };
            series.sort_by(|a, b| {
                let x = value(a).unwrap_or(f64::NAN);
                let y = value(b).unwrap_or(f64::NAN);
                nan_last(x, y, order).then_with(|| a.labels.cmp(&b.labels))
            });
        }
        Ok(Operand::Vector(series))
    }

    /// Warns if a range query sorts its series.
    fn warn_of_sorted_range(&self, call: &Call) {
        if !self.query.instant {
            let message = "sort is ineffective for range queries since results are always ordered by labels";
            self.warn(call.span, message);
        }
    }

    /// Evaluates `sort_by_label(v, label…)` and `sort_by_label_desc(v, label…)`.
    pub fn sort_by_label(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let [inner, names @ ..] = call.args.as_slice() else {
            return Err(Error::bug("arguments are missing"));
        };
        let names = self.strings(names, steps)?;
        self.warn_of_sorted_range(call);
        let mut series = self.vector(inner, steps)?;
        let value = |one: &Series, name: &String| one.labels.get(name).unwrap_or("").to_owned();
        series.sort_by(|a, b| {
            let by_names = names.iter().map(|name| natural_order(&value(a, name), &value(b, name)));
            let order = by_names.fold(Ordering::Equal, Ordering::then);
            order.then_with(|| a.labels.cmp(&b.labels))
        });
        if call.function == Function::SortByLabelDesc {
            series.reverse();
        }
        Ok(Operand::Vector(series))
    }
}

fn check_name(name: &str, what: &str) -> Result<()> {
    // Names must be UTF-8. The parser replaces invalid bytes by U+FFFD.
    if name.is_empty() || name.contains('\u{fffd}') {
        Err(Error::invalid(format!("invalid {what}: {name}")))
    } else {
        Ok(())
    }
}

/// Compares strings with runs of digits as numbers: `a2` comes before `a10`.
fn natural_order(a: &str, b: &str) -> Ordering {
    let mut a = a;
    let mut b = b;
    while let (Some(x), Some(y)) = (a.chars().next(), b.chars().next()) {
        if x.is_ascii_digit() && y.is_ascii_digit() {
            let digits = |text: &str| text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
            let (number_a, rest_a) = a.split_at(digits(a));
            let (number_b, rest_b) = b.split_at(digits(b));
            let trim_a = number_a.trim_start_matches('0');
            let trim_b = number_b.trim_start_matches('0');
            // Comparing by length and then by text orders numbers of any size without parsing them.
            let order = trim_a.len().cmp(&trim_b.len()).then_with(|| trim_a.cmp(trim_b));
            if order != Ordering::Equal {
                return order;
            }
            (a, b) = (rest_a, rest_b);
        } else {
            if x != y {
                return x.cmp(&y);
            }
            (a, b) = (&a[x.len_utf8()..], &b[y.len_utf8()..]);
        }
    }
    a.len().cmp(&b.len())
}
