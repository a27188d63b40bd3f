//! Type checker: types and numbers of arguments, and other rules that the grammar does not express.
//!
//! A query with several errors gets the same error as in Prometheus. So operands are checked before their operator, but
//! the number of arguments of a function before the arguments.

use super::ast::{
    Aggregation, Binary, Call, Expr, METRIC_NAME, Matching, Selector, Subquery, Unary,
    ValueType::{self, Matrix, Scalar, String, Vector},
};
use super::functions::Function;
use super::span::{Span, parse_error};
use base::{Error, Result};
use query_shared::go;

/// Checks `expr`, the syntax tree of the query `text`, and returns its type. Removes vector matching that has no
/// effect.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the position and Prometheus's error message.
pub fn check(expr: &mut Expr, text: &str) -> Result<ValueType> {
    Checker { text }.expr(expr)
}

/// Part of the query that expects a value of a certain type, for errors.
#[derive(Clone, Copy)]
enum Context {
    Aggregation,
    Parameter,
    Call(Function),
}

impl std::fmt::Display for Context {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Aggregation => f.write_str("aggregation expression"),
            Self::Parameter => f.write_str("aggregation parameter"),
            Self::Call(function) => {
                write!(f, "call to function {}", go::quote(function.signature().name))
            }
        }
    }
}

/// Type checker of one query. Trees may be a thousand operators deep, so the stack frames of recursive functions must
/// stay small.
struct Checker<'t> {
    text: &'t str,
}

impl Checker<'_> {
    fn error(&self, at: Span, message: &str) -> Error {
        parse_error(self.text, at, message)
    }

    fn expr(&self, expr: &mut Expr) -> Result<ValueType> {
        match expr {
            Expr::Number(_) => Ok(Scalar),
            Expr::String(_) => Ok(String),
            Expr::Selector(selector) => self.selector(selector).map(|()| Vector),
            Expr::Range(range) => self.selector(&range.selector).map(|()| Matrix),
            Expr::Subquery(subquery) => self.subquery(subquery),
            Expr::Call(call) => self.call(call),
            Expr::Aggregation(aggregation) => self.aggregation(aggregation),
            Expr::Unary(unary) => self.unary(unary),
            Expr::Binary(binary) => self.binary(binary),
            Expr::Paren(paren) => self.expr(&mut paren.expr),
        }
    }

    fn expect(&self, expr: &mut Expr, expected: ValueType, context: Context) -> Result<()> {
        let actual = self.expr(expr)?;
        if actual == expected { Ok(()) } else { Err(self.wrong_type(expr.span(), expected, actual, context)) }
    }

    fn wrong_type(&self, at: Span, expected: ValueType, actual: ValueType, context: Context) -> Error {
        let expected = expected.documented_name();
        let actual = actual.documented_name();
        self.error(at, &format!("expected type {expected} in {context}, got {actual}"))
    }

    fn selector(&self, selector: &Selector) -> Result<()> {
        let Some((name, others)) = selector.matchers.split_last().filter(|_| !selector.name.is_empty())
        else {
            // An empty matcher list would read all series, which is usually a typo.
            return if selector.matchers.iter().all(model::Matcher::matches_empty) {
                let message = "vector selector must contain at least one non-empty matcher";
                Err(self.error(selector.span, message))
            } else {
                Ok(())
            };
        };
        match others.iter().find(|matcher| matcher.name == METRIC_NAME) {
            Some(second) => {
                let name = go::quote(&name.value);
                let second = go::quote(&second.value);
                let message = format!("metric name must not be set twice: {name} or {second}");
                Err(self.error(selector.span, &message))
            }
            None => Ok(()),
        }
    }

    fn subquery(&self, subquery: &mut Subquery) -> Result<ValueType> {
        match self.expr(&mut subquery.expr)? {
            Vector => Ok(Matrix),
            other => Err(self.no_subquery(subquery.span, other)),
        }
    }

    fn no_subquery(&self, at: Span, of: ValueType) -> Error {
        let of = of.name();
        self.error(at, &format!("subquery is only allowed on instant vector, got {of} instead"))
    }

    fn aggregation(&self, aggregation: &mut Aggregation) -> Result<ValueType> {
        self.expect(&mut aggregation.inner, Vector, Context::Aggregation)?;
        if let (Some(expected), Some(parameter)) = (aggregation.op.parameter(), &mut aggregation.parameter) {
            self.expect(parameter, expected, Context::Parameter)?;
        }
        Ok(Vector)
    }

    fn unary(&self, unary: &mut Unary) -> Result<ValueType> {
        match self.expr(&mut unary.expr)? {
            actual @ (Scalar | Vector) => Ok(actual),
            other => Err(self.no_sign(unary.span, other)),
        }
    }

    fn no_sign(&self, at: Span, of: ValueType) -> Error {
        let of = go::quote(of.documented_name());
        let message = format!(
            "unary expression only allowed on expressions of type scalar or instant vector, got {of}"
        );
        self.error(at, &message)
    }

    fn call(&self, call: &mut Call) -> Result<ValueType> {
        self.number_of_arguments(call)?;
        let signature = call.function.signature();
        let context = Context::Call(call.function);
        let mut checked = None;
        if let (Function::Info, Some(arg)) = (call.function, call.args.get(1)) {
            self.label_selector(arg, call.span, context)?;
            checked = Some(1);
        }
        for (index, arg) in call.args.iter_mut().enumerate().filter(|(index, _)| Some(*index) != checked) {
            if let Some(expected) = signature.arg_type(index) {
                self.expect(arg, expected, context)?;
            }
        }
        Ok(signature.returns)
    }

    fn number_of_arguments(&self, call: &Call) -> Result<()> {
        let signature = call.function.signature();
        let actual = call.args.len();
        let min_args = signature.min_args();
        let max_args = signature.max_args();
        let (bound, expected) = match max_args {
            Some(max_args) if max_args == min_args && actual != min_args => ("", min_args),
            _ if actual < min_args => ("at least ", min_args),
            Some(max_args) if actual > max_args => ("at most ", max_args),
            _ => return Ok(()),
        };
        let name = go::quote(signature.name);
        let message = format!("expected {bound}{expected} argument(s) in call to {name}, got {actual}");
        Err(self.error(call.span, &message))
    }

    /// Checks the second argument of `info`. Its matchers choose labels to add; it selects no series by itself.
    fn label_selector(&self, arg: &Expr, call: Span, context: Context) -> Result<()> {
        match arg {
            Expr::Selector(selector) if selector.name.is_empty() => Ok(()),
            Expr::Selector(selector) => {
                Err(self.error(selector.span, "expected label selectors only, got vector selector instead"))
            }
            other if other.value_type() != Vector => {
                Err(self.wrong_type(call, Vector, other.value_type(), context))
            }
            other => Err(self.error(other.span(), "expected label selectors only")),
        }
    }

    fn binary(&self, binary: &mut Binary) -> Result<ValueType> {
        let left = self.expr(&mut binary.left)?;
        let right = self.expr(&mut binary.right)?;
        self.operator(binary, left, right)
    }

    /// Checks the operator of `binary` between operands of the types `left` and `right`, and returns its type.
    fn operator(&self, binary: &mut Binary, left: ValueType, right: ValueType) -> Result<ValueType> {
        let op = binary.op;
        let at = binary.op_span;
        if binary.return_bool && !op.is_comparison() {
            return Err(self.error(at, "bool modifier can only be used on comparison operators"));
        }
        if op.is_comparison() && !binary.return_bool && left == Scalar && right == Scalar {
            return Err(self.error(at, "comparisons between scalars must use BOOL modifier"));
        }
        let matching = binary.matching.take().unwrap_or_default();
        if let Some(label) = label_on_both_sides(&matching) {
            let label = go::quote(label);
            return Err(
                self.error(at, &format!("label {label} must not occur in ON and GROUP clause at once"))
            );
        }
        for (operand, actual) in [(&binary.left, left), (&binary.right, right)] {
            if actual != Scalar && actual != Vector {
                let message = "binary expression must contain only scalar and instant vector types";
                return Err(self.error(operand.span(), message));
            }
        }
        let vectors = left == Vector && right == Vector;
        let span = binary.left.span().to(binary.right.span());
        if let Some(error) = matching_error(binary, &matching, vectors) {
            return Err(self.error(span, &error));
        }
        if op.is_set_operator() && !vectors {
            let op = go::quote(op.text());
            let message = format!("set operator {op} not allowed in binary scalar expression");
            return Err(self.error(span, &message));
        }
        binary.matching = Some(matching).filter(|matching| vectors && *matching != Matching::default());
        Ok(if left == Scalar && right == Scalar { Scalar } else { Vector })
    }
}

/// Returns the error in a vector matching, if there is one.
fn matching_error(binary: &Binary, matching: &Matching, vectors: bool) -> Option<std::string::String> {
    let fills = matching.fill_left.is_some() || matching.fill_right.is_some();
    let error = match vectors {
        false if !matching.labels.is_empty() => "vector matching only allowed between instant vectors",
        false if fills => "filling in missing series only allowed between instant vectors",
        true if binary.op.is_set_operator() && matching.group.is_some() => {
            return Some(format!("no grouping allowed for {} operation", go::quote(binary.op.text())));
        }
        true if binary.op.is_set_operator() && fills => {
            "filling in missing series not allowed for set operators"
        }
        _ => return None,
    };
    Some(error.to_owned())
}

/// Returns a label that is in both `on (…)` and the list of the group modifier, which is not allowed.
fn label_on_both_sides(matching: &Matching) -> Option<&str> {
    let (_, include) = matching.group.as_ref().filter(|_| matching.on)?;
    matching.labels.iter().find(|label| include.contains(label)).map(std::string::String::as_str)
}
