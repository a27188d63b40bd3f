//! Formats syntax trees on one line, as Prometheus does. The text does not depend on spaces, case, quotes and
//! the order of matchers in the original query, since the parser sorts the matchers. Parentheses are kept.
//!
//! Trees may be a thousand operators deep, so the stack frames of recursive functions must stay small: there is one
//! function for each kind of expression.

use super::ast::{
    AggregateOp, Aggregation, AtModifier, Binary, BinaryOp, Call, Duration, DurationBinary, DurationChoice,
    DurationExpr, Expr, Grouping, METRIC_NAME, Matching, Modifiers, NumberLiteral, Paren, RangeSelector,
    Selector, Subquery, Unary,
};
use model::labels::GoQuoted;
use model::{MatchOp, Matcher};
use query_shared::go;
use query_shared::syntax::duration;
use std::fmt::{Display, Formatter, Result};

impl Display for Expr {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::String(text) => GoQuoted(&text.value).fmt(f),
            Self::Selector(selector) => selector.fmt(f),
            Self::Range(range) => range.fmt(f),
            Self::Subquery(subquery) => subquery.fmt(f),
            Self::Call(call) => call.fmt(f),
            Self::Aggregation(aggregation) => aggregation.fmt(f),
            Self::Unary(unary) => unary.fmt(f),
            Self::Binary(binary) => binary.fmt(f),
            Self::Paren(paren) => paren.fmt(f),
        }
    }
}

impl Display for Subquery {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", self.expr, SubquerySuffix(self))
    }
}

impl Display for Unary {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", if self.negative { "-" } else { "+" }, self.expr)
    }
}

impl Display for Binary {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if is_power_of_infinity(self) {
            write!(f, "Inf {} {}", OperatorText(self), self.right)
        } else {
            write!(f, "{} {} {}", self.left, OperatorText(self), self.right)
        }
    }
}

/// Whether `binary` is `Inf ^ …`. That infinity is printed without its plus sign, because the sign would
/// apply to the whole power.
pub fn is_power_of_infinity(binary: &Binary) -> bool {
    let infinite = matches!(binary.left, Expr::Number(NumberLiteral { value: f64::INFINITY, .. }));
    infinite && binary.op == BinaryOp::Pow
}

impl Display for Paren {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "({})", self.expr)
    }
}

impl Display for NumberLiteral {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.is_duration {
            duration_text((self.value * 1000.0).round() as i64).fmt(f)
        } else {
            go::format_float(self.value, b'f', -1).fmt(f)
        }
    }
}

fn duration_text(ms: i64) -> String {
    duration::write(ms.saturating_mul(1_000_000))
}

/// Whether a label name can be written without quotes.
fn is_plain(name: &str) -> bool {
    let mut bytes = name.bytes();
    bytes.next().is_some_and(|first| first == b'_' || first.is_ascii_alphabetic())
        && bytes.all(|byte| byte == b'_' || byte.is_ascii_alphanumeric())
}

/// Label name, in quotes if necessary.
struct LabelName<'a>(&'a str);

impl Display for LabelName<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if is_plain(self.0) { f.write_str(self.0) } else { GoQuoted(self.0).fmt(f) }
    }
}

/// List of label names: `(a, "b.c")`.
struct LabelList<'a>(&'a [String]);

impl Display for LabelList<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str("(")?;
        for (at, label) in self.0.iter().enumerate() {
            f.write_str(if at == 0 { "" } else { ", " })?;
            // In a list these names would be read as numbers.
            if ["inf", "nan"].iter().any(|number| label.eq_ignore_ascii_case(number)) {
                GoQuoted(label).fmt(f)?;
            } else {
                LabelName(label).fmt(f)?;
            }
        }
        f.write_str(")")
    }
}

/// Matcher: `name="value"`.
pub struct MatcherText<'a>(pub &'a Matcher);

impl Display for MatcherText<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let Matcher { name, op, value, .. } = self.0;
        write!(f, "{}{}{}", LabelName(name), op.text(), GoQuoted(value))
    }
}

/// Selector without modifiers.
struct SelectorText<'a>(&'a Selector);

impl Display for SelectorText<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let Selector { name, matchers, .. } = self.0;
        f.write_str(name)?;
        let is_name = |matcher: &Matcher| {
            matcher.name == METRIC_NAME && matcher.op == MatchOp::Equal && matcher.value == *name
        };
        let mut others = matchers.iter().filter(|matcher| name.is_empty() || !is_name(matcher));
        match others.next() {
            Some(first) => write!(f, "{{{}", MatcherText(first))?,
            None if name.is_empty() => return f.write_str("{}"),
            None => return Ok(()),
        }
        for matcher in others {
            write!(f, ",{}", MatcherText(matcher))?;
        }
        f.write_str("}")
    }
}

impl Display for Selector {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        // As in Prometheus, `@` comes before `anchored` or `smoothed` here, but after them in a range
        // selector.
        write!(f, "{}{}", SelectorText(self), AtText(&self.modifiers))?;
        if let Some(extended_range) = self.extended_range {
            write!(f, " {}", extended_range.text())?;
        }
        OffsetText(&self.modifiers).fmt(f)
    }
}

impl Display for RangeSelector {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}[{}]", SelectorText(&self.selector), self.range)?;
        if let Some(extended_range) = self.selector.extended_range {
            write!(f, " {}", extended_range.text())?;
        }
        let modifiers = &self.selector.modifiers;
        write!(f, "{}{}", AtText(modifiers), OffsetText(modifiers))
    }
}

/// Range, step and modifiers of a subquery.
pub struct SubquerySuffix<'a>(pub &'a Subquery);

impl Display for SubquerySuffix<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let Subquery { range, step, modifiers, .. } = self.0;
        write!(f, "[{range}:")?;
        if let Some(step) = step {
            step.fmt(f)?;
        }
        write!(f, "]{}{}", AtText(modifiers), OffsetText(modifiers))
    }
}

/// Modifier `@ …`.
struct AtText<'a>(&'a Modifiers);

impl Display for AtText<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0.at {
            None => Ok(()),
            Some(AtModifier::Start) => f.write_str(" @ start()"),
            Some(AtModifier::End) => f.write_str(" @ end()"),
            Some(AtModifier::Time(ms)) => {
                let sign = if ms < 0 { "-" } else { "" };
                let ms = ms.unsigned_abs();
                write!(f, " @ {sign}{}.{:03}", ms / 1000, ms % 1000)
            }
        }
    }
}

/// Modifier `offset …`.
struct OffsetText<'a>(&'a Modifiers);

impl Display for OffsetText<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.0.offset {
            Some(offset) => write!(f, " offset {offset}"),
            None => Ok(()),
        }
    }
}

impl Display for Duration {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Fixed(ms) => duration_text(*ms).fmt(f),
            Self::Computed(expr) => expr.fmt(f),
        }
    }
}

impl Display for DurationExpr {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Step(_) => f.write_str("step()"),
            Self::Range(_) => f.write_str("range()"),
            Self::Negative(inner, _) => write!(f, "-{inner}"),
            Self::Paren(inner, _) => write!(f, "({inner})"),
            Self::Choice(choice) => choice.fmt(f),
            Self::Binary(binary) => binary.fmt(f),
        }
    }
}

impl Display for DurationChoice {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}({}, {})", if self.largest { "max_of" } else { "min_of" }, self.left, self.right)
    }
}

impl Display for DurationBinary {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{} {} {}", self.left, self.op.text(), self.right)
    }
}

impl Display for Call {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}(", self.function.signature().name)?;
        if let (Some(_), [Expr::String(query)]) = (self.function.joined_language(), self.args.as_slice()) {
            return write!(f, "{})", query.value);
        }
        for (at, arg) in self.args.iter().enumerate() {
            write!(f, "{}{arg}", if at == 0 { "" } else { ", " })?;
        }
        f.write_str(")")
    }
}

/// Operator and grouping of an aggregation: `sum by (a) `.
pub struct AggregationHead<'a>(pub AggregateOp, pub Option<&'a Grouping>);

impl Display for AggregationHead<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(self.0.text())?;
        match self.1 {
            None => Ok(()),
            Some(Grouping { without, labels }) => {
                write!(f, " {} {} ", if *without { "without" } else { "by" }, LabelList(labels))
            }
        }
    }
}

impl Display for Aggregation {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}(", AggregationHead(self.op, self.grouping.as_ref()))?;
        if let Some(parameter) = &self.parameter {
            write!(f, "{parameter}, ")?;
        }
        write!(f, "{})", self.inner)
    }
}

/// Binary operator with its modifiers.
pub struct OperatorText<'a>(pub &'a Binary);

impl Display for OperatorText<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(self.0.op.text())?;
        if self.0.return_bool {
            f.write_str(" bool")?;
        }
        self.0.matching.as_ref().map_or(Ok(()), |matching| matching.fmt(f))
    }
}

impl Display for Matching {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.on || !self.labels.is_empty() || self.group.is_some() {
            write!(f, " {} {}", if self.on { "on" } else { "ignoring" }, LabelList(&self.labels))?;
        }
        if let Some((side, include)) = &self.group {
            write!(f, " {} {}", side.name(), LabelList(include))?;
        }
        let value = |number: &NumberLiteral| go::format_g(number.value);
        match (&self.fill_left, &self.fill_right) {
            (Some(left), Some(right)) if left == right => write!(f, " fill ({})", value(left)),
            (left, right) => {
                for (word, number) in [("fill_left", left), ("fill_right", right)] {
                    if let Some(number) = number {
                        write!(f, " {word} ({})", value(number))?;
                    }
                }
                Ok(())
            }
        }
    }
}
