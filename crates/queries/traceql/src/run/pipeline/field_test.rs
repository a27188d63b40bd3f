//! Conditions that test the values of one field. They decide which events, links and elements of an array a query is about.

use super::field::{self, Items};
use super::value::Value;
use super::{Trace, expression, id_text, operator};
use traceql_syntax::ast::{Comparison, Field, FieldBinary, FieldExpr, FieldOp, Literal, Match};

/// Condition that each value of a field passes or fails on its own: `.a > 1`, `.a != nil`, `event:name =~ "retry.*"`.
#[derive(Clone, Copy, Debug)]
pub struct FieldTest<'q> {
    pub field: &'q Field,
    form: Form<'q>,
}

#[derive(Clone, Copy, Debug)]
enum Form<'q> {
    Exists,
    Match(&'q Match),
    /// `own op other`, where `own` is the field.
    Compare {
        own: &'q FieldExpr,
        op: Comparison,
        other: &'q FieldExpr,
    },
}

/// A test with the value that its other operand has for one span.
pub struct SpanTest<'q> {
    pub field: &'q Field,
    form: Form<'q>,
    operand: Value<'q>,
}

impl<'q> FieldTest<'q> {
    /// Converts `expr` to a field test, or returns `None` if it is another kind of expression.
    pub fn of(expr: &'q FieldExpr) -> Option<Self> {
        match expr {
            FieldExpr::Match(regex) => match &regex.value {
                FieldExpr::Field(field) => Some(Self { field, form: Form::Match(regex) }),
                _ => None,
            },
            FieldExpr::Binary(binary) => {
                let FieldBinary { op: FieldOp::Compare(op), left, right } = &**binary else { return None };
                Self::comparison(left, *op, right).or_else(|| Self::comparison(right, mirrored(*op), left))
            }
            _ => None,
        }
    }

    /// Creates the test `own op other` if `own` is a field. `other` must be a literal, unless the field
    /// belongs to events or links. Of the comparisons with `nil`, only `!= nil` is a test.
    fn comparison(own: &'q FieldExpr, op: Comparison, other: &'q FieldExpr) -> Option<Self> {
        let FieldExpr::Field(field) = own else { return None };
        let compare = Form::Compare { own, op, other };
        let form = match other {
            FieldExpr::Literal(Literal::Nil) => (op == Comparison::NotEqual).then_some(Form::Exists),
            FieldExpr::Literal(_) => Some(compare),
            _ => Items::of(field).map(|_| compare),
        };
        Some(Self { field, form: form? })
    }

    /// The expression with which the field is compared, if there is one.
    pub fn operand(self) -> Option<&'q FieldExpr> {
        match self.form {
            Form::Compare { other, .. } => Some(other),
            Form::Exists | Form::Match(_) => None,
        }
    }

    /// Prepares the test for the values of the span at `at`.
    pub fn for_span(self, trace: &'q Trace<'_>, at: usize) -> SpanTest<'q> {
        let operand = match self.form {
            Form::Compare { own, other, .. } => id_text::comparable(expression::value(trace, other, at), own),
            Form::Exists | Form::Match(_) => Value::Nil,
        };
        SpanTest { field: self.field, form: self.form, operand }
    }
}

impl SpanTest<'_> {
    /// Whether one value of the field passes.
    pub fn passes(&self, value: Value<'_>) -> bool {
        match self.form {
            Form::Exists => value != Value::Nil,
            Form::Match(regex) => operator::matches(regex, &id_text::matchable(value, &regex.value)),
            Form::Compare { op, other, .. } => {
                operator::compare(op, &id_text::comparable(value, other), &self.operand)
            }
        }
    }

    /// Whether one event or link of the span at `at` passes.
    pub fn passes_item(&self, trace: &Trace<'_>, at: usize, item: usize) -> bool {
        self.passes(field::item_value(trace, self.field, at, item))
    }
}

/// The operator that gives the same result for swapped operands.
fn mirrored(op: Comparison) -> Comparison {
    match op {
        Comparison::Equal | Comparison::NotEqual => op,
        Comparison::Less => Comparison::Greater,
        Comparison::LessEqual => Comparison::GreaterEqual,
        Comparison::Greater => Comparison::Less,
        Comparison::GreaterEqual => Comparison::LessEqual,
    }
}

/// Whether a single event passes all event tests in the `&&` chain `conjunction`, and a single link passes all link tests. The caller must
/// already know that each test passes for some item.
pub fn pass_together(trace: &Trace<'_>, conjunction: &FieldBinary, at: usize) -> bool {
    let span = trace.spans[at].span;
    [Items::Events, Items::Links].into_iter().filter(|items| items.count(span) > 1).all(|items| {
        let mut tests = Vec::new();
        add_conjuncts(conjunction, &mut tests);
        tests.retain(|test| Items::of(test.field) == Some(items));
        let tests: Vec<SpanTest<'_>> = tests.into_iter().map(|test| test.for_span(trace, at)).collect();
        (0..items.count(span)).any(|item| tests.iter().all(|test| test.passes_item(trace, at, item)))
    })
}

fn add_conjuncts<'q>(conjunction: &'q FieldBinary, tests: &mut Vec<FieldTest<'q>>) {
    for operand in [&conjunction.left, &conjunction.right] {
        match operand {
            FieldExpr::Binary(inner) if inner.op == FieldOp::And => add_conjuncts(inner, tests),
            operand => tests.extend(FieldTest::of(operand)),
        }
    }
}
