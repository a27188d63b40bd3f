//! Label filters: `| level="error" or latency > 5s`.

use super::ip::IpMatcher;
use crate::run::pipeline::labels::OwnedName;
use crate::run::pipeline::numbers::{DURATIONS, FLOATS, SIZES, short_decimal};
use crate::run::pipeline::row::Row;
use base::Result;
use logql_syntax::ast::{CompareOp, LabelFilter};
use model::fields::Comparisons;
use model::{MatchOp, Matcher};
use query_shared::go;

/// Value of `__error__` for a label that is not the number, duration or byte size that a filter compares.
const LABEL_FILTER_ERROR: &str = "LabelFilterErr";

/// A compiled label filter.
#[derive(Clone, Debug)]
pub enum Condition {
    And(Box<Condition>, Box<Condition>),
    Or(Box<Condition>, Box<Condition>),
    Text(OwnedName, Matcher),
    Quantity(OwnedName, CompareOp, Quantity),
    Ip { name: OwnedName, negated: bool, addresses: IpMatcher },
}

/// The right-hand side of a numeric, duration or byte size comparison.
#[derive(Clone, Copy, Debug)]
pub enum Quantity {
    Number(f64),
    DurationNs(i64),
    Bytes(u64),
}

impl Condition {
    /// Compiles `filter`.
    ///
    /// # Errors
    /// Loki's message for an invalid address pattern.
    pub fn compile(filter: &LabelFilter) -> Result<Self> {
        let quantity = |name: &str, op, quantity| Self::Quantity(OwnedName::new(name), op, quantity);
        Ok(match filter {
            LabelFilter::And(left, right) => {
                Self::And(Box::new(Self::compile(left)?), Box::new(Self::compile(right)?))
            }
            LabelFilter::Or(left, right) => {
                Self::Or(Box::new(Self::compile(left)?), Box::new(Self::compile(right)?))
            }
            LabelFilter::Text(matcher) => Self::Text(OwnedName::new(&matcher.name), matcher.clone()),
            LabelFilter::Number { name, op, value } => quantity(name, *op, Quantity::Number(*value)),
            LabelFilter::Duration { name, op, ns } => quantity(name, *op, Quantity::DurationNs(*ns)),
            LabelFilter::Bytes { name, op, bytes } => quantity(name, *op, Quantity::Bytes(*bytes)),
            LabelFilter::Ip { name, op, pattern } => Self::Ip {
                name: OwnedName::new(name),
                negated: *op == MatchOp::NotEqual,
                addresses: IpMatcher::compile(pattern)?,
            },
        })
    }

    /// Whether the line passes. It also passes, with an error, if a label is not of the kind that is
    /// compared.
    pub fn holds(&self, row: &mut Row<'_>) -> bool {
        match self {
            // The right side is always evaluated, because it may set an error.
            Self::And(left, right) => {
                let left = left.holds(row);
                right.holds(row) && left
            }
            Self::Or(left, right) => left.holds(row) || right.holds(row),
            Self::Text(name, matcher) => matcher.matches(row.text(name.get())),
            Self::Quantity(name, op, quantity) => compare(row, name, *op, *quantity),
            Self::Ip { name, negated, addresses } => {
                // In Loki this filter, unlike the others, passes every line that has an error.
                row.labels.error().is_some()
                    || row.get(name.get()).is_some_and(|text| addresses.is_in(text.as_bytes()) != *negated)
            }
        }
    }

    /// Whether a label with the value `text` passes, if that depends on nothing else. `None` if the value sets an error.
    pub fn holds_for(&self, text: &str) -> Option<bool> {
        match self {
            Self::Text(_, matcher) => Some(matcher.matches(text)),
            Self::Quantity(_, op, quantity) => compare_text(text, *op, *quantity).ok(),
            Self::And(..) | Self::Or(..) | Self::Ip { .. } => None,
        }
    }

    /// The numbers at which the result of [`Condition::holds_for`] changes, if the condition compares numbers.
    pub fn comparisons(&self) -> Option<Comparisons> {
        let Self::Quantity(_, op, quantity) = self else { return None };
        // A constant that is too large for an exact float exceeds every number that the readers return, even
        // after rounding. So the conversion does not change any result.
        let (reader, constant) = match *quantity {
            Quantity::Number(number) => (FLOATS, number),
            Quantity::DurationNs(ns) => (DURATIONS, ns as f64),
            Quantity::Bytes(bytes) => (SIZES, bytes as f64),
        };
        let thresholds = match op {
            CompareOp::GreaterEqual | CompareOp::Less => vec![constant],
            CompareOp::Greater | CompareOp::LessEqual => vec![constant.next_up()],
            CompareOp::Equal | CompareOp::NotEqual => vec![constant, constant.next_up()],
        };
        let required = match op {
            CompareOp::GreaterEqual => constant..=f64::MAX,
            CompareOp::Greater => constant.next_up()..=f64::MAX,
            CompareOp::LessEqual => f64::MIN..=constant,
            CompareOp::Less => f64::MIN..=constant.next_down(),
            CompareOp::Equal => constant..=constant,
            CompareOp::NotEqual => f64::MIN..=f64::MAX,
        };
        Some(Comparisons { reader, thresholds, required: Some(required) })
    }

    /// Returns a string that identifies the test: conditions with equal strings give the same results in [`Condition::holds_for`].
    pub fn describe_test(&self) -> String {
        match self {
            Self::Text(_, matcher) => format!("{}{:?}", matcher.op.text(), matcher.value),
            Self::Quantity(_, op, quantity) => format!("{op:?} {quantity:?}"),
            Self::And(..) | Self::Or(..) | Self::Ip { .. } => String::new(),
        }
    }

    /// Whether the condition is `label=""`.
    pub fn requires_empty(&self) -> bool {
        matches!(self, Self::Text(_, matcher) if matcher.op == MatchOp::Equal && matcher.value.is_empty())
    }

    /// Appends all single-label conditions that this condition contains.
    pub fn single_conditions<'a>(&'a self, conditions: &mut Vec<&'a Self>) {
        match self {
            Self::And(left, right) | Self::Or(left, right) => {
                left.single_conditions(conditions);
                right.single_conditions(conditions);
            }
            Self::Text(..) | Self::Quantity(..) | Self::Ip { .. } => conditions.push(self),
        }
    }

    /// Appends the conditions that must all hold for this one to hold.
    pub fn conjuncts<'a>(&'a self, conditions: &mut Vec<&'a Self>) {
        match self {
            Self::And(left, right) => {
                left.conjuncts(conditions);
                right.conjuncts(conditions);
            }
            _ => conditions.push(self),
        }
    }

    /// Name of the label that the condition tests; `None` for `and` and `or`.
    pub fn single_label(&self) -> Option<&str> {
        match self {
            Self::And(..) | Self::Or(..) => None,
            Self::Text(name, _) | Self::Quantity(name, ..) | Self::Ip { name, .. } => Some(name.get().text()),
        }
    }

    /// Appends the names of all labels that the condition tests.
    pub fn label_names<'a>(&'a self, names: &mut Vec<&'a str>) {
        let mut conditions = Vec::new();
        self.single_conditions(&mut conditions);
        names.extend(conditions.into_iter().filter_map(Self::single_label));
    }
}

/// Compares a label with a quantity. A line without the label does not pass. A label of another kind passes
/// and sets an error, unless the line has one.
fn compare(row: &mut Row<'_>, name: &OwnedName, op: CompareOp, quantity: Quantity) -> bool {
    let Some(text) = row.get(name.get()) else { return false };
    compare_text(text, op, quantity).unwrap_or_else(|details| {
        if row.labels.error().is_none() {
            row.labels.set_error(LABEL_FILTER_ERROR, details.message());
        }
        true
    })
}

/// Compares `text` with a quantity. Fails if the text cannot be parsed as that kind of quantity.
fn compare_text(text: &str, op: CompareOp, quantity: Quantity) -> Result<bool> {
    match quantity {
        Quantity::Number(right) => {
            let left = short_decimal(text.as_bytes()).map_or_else(|| go::parse_float(text), Ok)?;
            Ok(compare_values(op, left, right))
        }
        Quantity::DurationNs(right) => {
            go::parse_duration_ns(text).map(|left| compare_values(op, left, right))
        }
        Quantity::Bytes(right) => go::parse_size(text).map(|left| compare_values(op, left, right)),
    }
}

fn compare_values<T: PartialOrd>(op: CompareOp, left: T, right: T) -> bool {
    match op {
        CompareOp::Equal => left == right,
        CompareOp::NotEqual => left != right,
        CompareOp::Greater => left > right,
        CompareOp::GreaterEqual => left >= right,
        CompareOp::Less => left < right,
        CompareOp::LessEqual => left <= right,
    }
}
