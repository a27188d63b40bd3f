//! Binary operators. Series are matched by [`query_shared::eval::join`].

use super::evaluator::{Evaluator, Operand, Series, map_values, merge_equal_labels};
use super::sample::operator::{Operator, float_operation};
use super::sample::{Annotation, Value};
use base::{Error, Result};
use model::labels::GoQuoted;
use promql_syntax::ast::{Binary, BinaryOp, NumberLiteral};
use query_shared::eval::join;
use query_shared::eval::join::{FillValues, Join, MatchError, MatchingLabels, MetricLabelsRule};
use query_shared::eval::window::Steps;

impl Evaluator<'_> {
    /// Evaluates `left op right`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if series do not match one to one where they must.
    pub fn binary(&self, binary: &Binary, steps: &Steps) -> Result<Operand> {
        let left = self.eval(&binary.left, steps)?;
        let right = self.eval(&binary.right, steps)?;
        match (left, right) {
            (Operand::Scalar(a), Operand::Scalar(b)) => {
                let combine = |(a, b)| {
                    let result = float_operation(binary.op, a, b);
                    result.ok_or_else(|| {
                        let op = GoQuoted(binary.op.text());
                        Error::invalid(format!("operator {op} not allowed for Scalar operations"))
                    })
                };
                a.into_iter().zip(b).map(combine).collect::<Result<_>>().map(Operand::Scalar)
            }
            (Operand::Vector(series), Operand::Scalar(numbers)) => {
                Ok(Operand::Vector(self.vector_and_scalar(binary, series, &numbers, false)))
            }
            (Operand::Scalar(numbers), Operand::Vector(series)) => {
                Ok(Operand::Vector(self.vector_and_scalar(binary, series, &numbers, true)))
            }
            (Operand::Vector(left), Operand::Vector(right)) => {
                self.vectors(binary, left, right).map(Operand::Vector)
            }
            _ => Err(Error::bug("binary operators take only scalars and instant vectors")),
        }
    }

    fn vector_and_scalar(
        &self,
        binary: &Binary,
        series: Vec<Series>,
        numbers: &[f64],
        scalar_is_left: bool,
    ) -> Vec<Series> {
        let operator = Operator { op: binary.op, return_bool: binary.return_bool };
        let keeps_name = !binary.return_bool && keeps_metric(binary.op);
        let mut annotations = Vec::new();
        let mut combine = |step: u32, value: &Value| {
            let number = Value::Float(numbers.get(step as usize).copied().unwrap_or(f64::NAN));
            let (a, b) = if scalar_is_left { (&number, value) } else { (value, &number) };
            operator.apply(a, b, value, &mut |annotation| insert(&mut annotations, annotation))
        };
        let result = if keeps_name {
            let filtered = series.into_iter().map(|one| {
                let points = one.points.into_iter();
                let points = points.filter_map(|(step, value)| Some((step, combine(step, &value)?)));
                Series { points: points.collect(), ..one }
            });
            filtered.filter(|one| !one.points.is_empty()).collect()
        } else {
            map_values(series, |step, value| combine(step, &value))
        };
        self.annotate_operator(binary, annotations);
        result
    }

    fn annotate_operator(&self, binary: &Binary, found: Vec<Annotation>) {
        let span = binary.left.span().to(binary.right.span());
        self.annotate(|annotations, text| {
            found.into_iter().for_each(|one| annotations.add_for_operator(text, span, binary.op, one));
        });
    }

    fn vectors(&self, binary: &Binary, mut left: Vec<Series>, mut right: Vec<Series>) -> Result<Vec<Series>> {
        let op = binary.op;
        let modifiers = binary.matching.as_ref();
        let metric_labels = if keeps_metric(op) { MetricLabelsRule::Keep } else { MetricLabelsRule::Drop };
        let (on, labels) = modifiers.map_or((false, [].as_slice()), |m| (m.on, m.labels.as_slice()));
        let matching = MatchingLabels { on, labels, metric_labels };
        match op {
            BinaryOp::Or => {
                join::retain(matching, &mut right, &left, false);
                left.append(&mut right);
                return Ok(left);
            }
            BinaryOp::And | BinaryOp::Unless => {
                join::retain(matching, &mut left, &right, op == BinaryOp::And);
                return Ok(left);
            }
            _ => {}
        }
        let group = modifiers.and_then(|matching| matching.group.as_ref());
        let group = group.map(|(side, included)| (*side, included.as_slice()));
        let operator = Operator { op, return_bool: binary.return_bool };
        let mut annotations = Vec::new();
        let join = Join { matching, group };
        let value = |number: Option<NumberLiteral>| number.map(|number| Value::Float(number.value));
        let fill = FillValues {
            left: value(modifiers.and_then(|matching| matching.fill_left)),
            right: value(modifiers.and_then(|matching| matching.fill_right)),
        };
        let joined = join.join_with_fill(&left, &right, fill, |a, b| {
            operator.apply(a, b, a, &mut |annotation| insert(&mut annotations, annotation))
        });
        let mut joined = joined.map_err(match_error)?;
        joined.iter_mut().for_each(|one| one.drops_name |= binary.return_bool);
        self.annotate_operator(binary, annotations);
        merge_equal_labels(joined)
    }
}

/// Whether the operator's results still belong to the operand's metric. This holds for operators that filter samples or trim histograms.
fn keeps_metric(op: BinaryOp) -> bool {
    op.is_comparison() || op.is_set_operator() || matches!(op, BinaryOp::TrimUpper | BinaryOp::TrimLower)
}

fn insert(annotations: &mut Vec<Annotation>, annotation: Annotation) {
    if !annotations.contains(&annotation) {
        annotations.push(annotation);
    }
}

fn match_error(error: MatchError) -> Error {
    Error::invalid(match error {
        MatchError::DuplicateSeries { right, group, series } => {
            let side = if right { "right" } else { "left" };
            let [a, b] = *series;
            format!(
                "found duplicate series for the match group {group} on the {side} hand-side of the operation: \
                 [{a}, {b}];many-to-many matching not allowed: matching labels must be unique on one side"
            )
        }
        MatchError::ImplicitManyToOne => {
            "multiple matches for labels: many-to-one matching must be explicit (group_left/group_right)"
                .to_owned()
        }
        MatchError::DuplicateResult => {
            "multiple matches for labels: grouping labels must ensure unique matches".to_owned()
        }
    })
}
