//! Prefilters: the conditions of a query that storage can check. Every trace that the query selects has at least one
//! span that passes at least one of its prefilters. Other spans may pass as well.
//!
//! An attribute is stored as a metadata pair whose name includes the type of the value. So one condition becomes
//! several predicates: `.a = 5` can be an integer, a float or an array, of the span or of its resource. Each
//! combination of predicates that fulfils all conditions is a prefilter of its own. Conditions that would give too many
//! combinations are left to the evaluation of the trace.

use super::ast::{
    Attribute, Comparison, Field, FieldBinary, FieldExpr, FieldOp, Form, Intrinsic, Literal, Match, Pipeline,
    Scope, SpansetBinary, SpansetExpr, SpansetOp, Stage,
};
use model::attribute::Value;
use model::filter::Predicate;
use model::go_regex::quote_meta;
use model::span::{RESOURCE, SCOPE, SCOPE_NAME, SCOPE_VERSION};
use model::{MatchOp, Matcher};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Number of hexadecimal digits of a trace id.
pub const TRACE_ID_DIGITS: usize = 32;

/// Maximum number of prefilters of one query.
const PREFILTERS_MAX: usize = 16;

/// Conditions on a span, all of which must hold. The default has none, and every span passes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Prefilter {
    /// Matchers on the labels of the stream, which are the attributes of resource and instrumentation scope.
    pub matchers: Vec<Matcher>,
    /// Predicates on the row.
    pub predicates: Vec<Predicate>,
    /// Condition that storage cannot check. It is evaluated on each span, without the rest of its trace.
    pub span_condition: Option<Arc<FieldExpr>>,
}

impl Prefilter {
    /// Whether key indexes can tell which blocks have spans that pass.
    pub fn is_indexed(&self) -> bool {
        let is_exact = |matcher: &Matcher| matcher.op != MatchOp::Regex && !matcher.matches_empty();
        self.matchers.iter().any(is_exact)
            || self.predicates.iter().any(|predicate| match predicate {
                Predicate::Metadata(matcher) => is_exact(matcher),
                other => matches!(other, Predicate::Key(_)),
            })
    }
}

/// Condition that storage can check.
#[derive(Clone, Debug, PartialEq)]
enum StorageCondition {
    Stream(Matcher),
    Row(Predicate),
}

/// Conditions that must all hold. An empty conjunction always holds.
type Conjunction = Vec<StorageCondition>;

/// The role that the spans selected by a filter play in a match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// The spans may be in the result, as the spans of `B` are in `A > B`.
    Returned,
    /// The spans may contribute to the result, as the spans of both `A` and `B` do in `A > B`.
    Involved,
    /// A trace cannot match without such a span, unlike the operands of `A || B`.
    Required,
}

/// Returns prefilters such that every span that `pipeline` selects passes at least one. If storage can check nothing, the result is one
/// prefilter that every span passes.
pub fn pipeline_prefilters(pipeline: &Pipeline) -> Vec<Prefilter> {
    any_of(of_pipeline(pipeline, Role::Returned))
}

/// Like [`pipeline_prefilters`], for the spans of all operands that contribute to a match.
pub fn operand_prefilters(pipeline: &Pipeline) -> Vec<Prefilter> {
    any_of(of_pipeline(pipeline, Role::Involved))
}

/// Returns the prefilters of each operand that every matching trace must satisfy.
pub fn required_prefilters(pipeline: &Pipeline) -> Vec<Vec<Prefilter>> {
    of_pipeline(pipeline, Role::Required)
}

/// Prefilters of each filter with `role`. They come from the first stage, as later stages only remove spans.
fn of_pipeline(pipeline: &Pipeline, role: Role) -> Vec<Vec<Prefilter>> {
    match pipeline.stages.first() {
        Some(Stage::Spansets(expr)) => of_spansets(expr, role),
        _ => vec![vec![Prefilter::default()]],
    }
}

fn of_spansets(expr: &SpansetExpr, role: Role) -> Vec<Vec<Prefilter>> {
    match expr {
        SpansetExpr::Filter(filter) => vec![filter_prefilters(filter)],
        SpansetExpr::Pipeline(pipeline) => of_pipeline(pipeline, role),
        SpansetExpr::Binary(binary) => {
            let SpansetBinary { op, left, right } = &**binary;
            match (op, role) {
                (SpansetOp::Or, Role::Required) => Vec::new(),
                (SpansetOp::Structural(_, Form::Negated), _)
                | (SpansetOp::Structural(_, Form::Plain), Role::Returned) => of_spansets(right, role),
                _ => [left, right].into_iter().flat_map(|side| of_spansets(side, role)).collect(),
            }
        }
    }
}

/// Returns the prefilters of one filter in braces.
pub fn filter_prefilters(filter: &FieldExpr) -> Vec<Prefilter> {
    let span_condition = span_local_part(filter).map(Arc::new);
    let prefilter = |conjunction: Conjunction| {
        let mut prefilter = Prefilter { span_condition: span_condition.clone(), ..Prefilter::default() };
        for condition in conjunction {
            match condition {
                StorageCondition::Stream(matcher) => prefilter.matchers.push(matcher),
                StorageCondition::Row(predicate) => prefilter.predicates.push(predicate),
            }
        }
        prefilter
    };
    conjunctions(filter).into_iter().map(prefilter).collect()
}

/// Concatenates the prefilters of all filters. If there are too many, or one of them accepts every span, the
/// result is the single prefilter that accepts every span.
fn any_of(filters: Vec<Vec<Prefilter>>) -> Vec<Prefilter> {
    let all = filters.concat();
    if all.len() > PREFILTERS_MAX || all.contains(&Prefilter::default()) {
        vec![Prefilter::default()]
    } else {
        all
    }
}

/// Returns `expr` as alternatives (disjunctive normal form), reduced to what storage can check. If `expr` holds for a
/// span, at least one of them does. There is always at least one.
fn conjunctions(expr: &FieldExpr) -> Vec<Conjunction> {
    match expr {
        FieldExpr::Binary(binary) if binary.op == FieldOp::And => {
            let left = conjunctions(&binary.left);
            let right = conjunctions(&binary.right);
            // Ignoring one side of `&&` only lets more spans pass.
            if left.len() * right.len() > PREFILTERS_MAX {
                return left;
            }
            let with_right =
                |a: &Conjunction| right.iter().map(|b| [a.as_slice(), b].concat()).collect::<Vec<_>>();
            left.iter().flat_map(with_right).collect()
        }
        FieldExpr::Binary(binary) if binary.op == FieldOp::Or => {
            let mut either: Vec<Conjunction> =
                alternatives(expr).into_iter().flat_map(conjunctions).collect();
            if either.len() > PREFILTERS_MAX {
                either = merge_values(either);
            }
            if either.len() > PREFILTERS_MAX || either.contains(&Conjunction::new()) {
                return vec![Conjunction::new()];
            }
            either
        }
        FieldExpr::Binary(binary) => comparison(binary).unwrap_or_else(|| vec![Conjunction::new()]),
        FieldExpr::Join(Field::Intrinsic(Intrinsic::TraceId), join) if !join.is_negated => {
            let ids = join.keys.iter().map(|keys| StorageCondition::Row(Predicate::Keys(keys.ids().clone())));
            vec![ids.collect()]
        }
        FieldExpr::Match(regex_match) => {
            regex_conjunctions(regex_match).unwrap_or_else(|| vec![Conjunction::new()])
        }
        _ => vec![Conjunction::new()],
    }
}

/// The operands of a chain of `||`.
fn alternatives(expr: &FieldExpr) -> Vec<&FieldExpr> {
    let mut found = Vec::new();
    let mut open = vec![expr];
    while let Some(expr) = open.pop() {
        match expr {
            FieldExpr::Binary(binary) if binary.op == FieldOp::Or => {
                open.extend([&binary.right, &binary.left]);
            }
            _ => found.push(expr),
        }
    }
    found
}

/// Merges equality conditions on the same label into one regular expression, and removes duplicates among the
/// other alternatives. For example, `a="x" || a="y"` becomes `a=~"x|y"`. Grafana's search form writes such
/// chains for a choice of values.
fn merge_values(either: Vec<Conjunction>) -> Vec<Conjunction> {
    let mut merged: Vec<Conjunction> = Vec::new();
    let mut of_streams = ValuesByLabel::new();
    let mut of_rows = ValuesByLabel::new();
    for conjunction in &either {
        let (values, matcher) = match conjunction.as_slice() {
            [StorageCondition::Stream(matcher)] if matcher.op == MatchOp::Equal => (&mut of_streams, matcher),
            [StorageCondition::Row(Predicate::Metadata(matcher))] if matcher.op == MatchOp::Equal => {
                (&mut of_rows, matcher)
            }
            _ if merged.len() > PREFILTERS_MAX => return either,
            _ => {
                merged.extend((!merged.contains(conjunction)).then(|| conjunction.clone()));
                continue;
            }
        };
        values.entry(matcher.name.to_string()).or_default().push(quote_meta(&matcher.value));
    }
    let add = |values: ValuesByLabel, condition: fn(Matcher) -> StorageCondition| {
        values.into_iter().map(move |(name, values)| {
            // If the regular expression is too large, the condition is left to the engine.
            Matcher::new(&name, MatchOp::Regex, &values.join("|")).ok().map(condition).into_iter().collect()
        })
    };
    merged.extend(add(of_streams, StorageCondition::Stream));
    merged.extend(add(of_rows, |matcher| StorageCondition::Row(Predicate::Metadata(matcher))));
    merged
}

/// The values to match, escaped for a regular expression, by label name.
type ValuesByLabel = BTreeMap<String, Vec<String>>;

/// Alternatives of `field = value` or `value = field`; `None` if storage cannot check it.
fn comparison(binary: &FieldBinary) -> Option<Vec<Conjunction>> {
    if binary.op != FieldOp::Compare(Comparison::Equal) {
        return None;
    }
    match (&binary.left, &binary.right) {
        (FieldExpr::Field(field), FieldExpr::Literal(value))
        | (FieldExpr::Literal(value), FieldExpr::Field(field)) => equality(field, value),
        _ => None,
    }
}

fn equality(field: &Field, literal: &Literal) -> Option<Vec<Conjunction>> {
    match (field, literal) {
        (Field::Attribute(attribute), literal) => {
            attribute_conjunctions(attribute, equal_values(literal)?, MatchOp::Equal)
        }
        (Field::Intrinsic(Intrinsic::TraceId), Literal::Text(text)) => {
            let key = u128::from_str_radix(&complete_id(text, TRACE_ID_DIGITS)?, 16).ok()?;
            Some(vec![vec![StorageCondition::Row(Predicate::Key(key.to_be_bytes()))]])
        }
        (Field::Intrinsic(intrinsic), Literal::Text(text)) => {
            let matcher = Matcher::new(stream_label(*intrinsic)?, MatchOp::Equal, text).ok()?;
            Some(vec![vec![StorageCondition::Stream(matcher)]])
        }
        _ => None,
    }
}

/// Pads an id with leading zeros and converts it to lower case. Returns `None` if `text` is not an id of at most `digits` hexadecimal
/// digits.
pub fn complete_id(text: &str, digits: usize) -> Option<String> {
    let is_id = !text.is_empty() && text.len() <= digits && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then(|| format!("{text:0>digits$}").to_ascii_lowercase())
}

/// Stream label that stores an intrinsic of the instrumentation scope.
fn stream_label(intrinsic: Intrinsic) -> Option<&'static str> {
    match intrinsic {
        Intrinsic::InstrumentationName => Some(SCOPE_NAME),
        Intrinsic::InstrumentationVersion => Some(SCOPE_VERSION),
        _ => None,
    }
}

/// Alternatives of `field =~ "…"`; `None` if storage cannot check it.
fn regex_conjunctions(regex_match: &Match) -> Option<Vec<Conjunction>> {
    let FieldExpr::Field(field) = &regex_match.value else { return None };
    if regex_match.negated {
        return None;
    }
    let regex = &regex_match.regex;
    match field {
        Field::Attribute(attribute) => {
            attribute_conjunctions(attribute, vec![Value::String(regex.text().to_owned())], MatchOp::Regex)
        }
        Field::Intrinsic(intrinsic) => {
            let matcher = Matcher::new(stream_label(*intrinsic)?, MatchOp::Regex, regex.text()).ok()?;
            Some(vec![vec![StorageCondition::Stream(matcher)]])
        }
    }
}

/// Attribute values that equal `literal`; `None` if they cannot be listed.
fn equal_values(literal: &Literal) -> Option<Vec<Value>> {
    /// Integers below this limit are exactly representable as floats.
    const EXACT: u64 = 1 << 53;
    match literal {
        Literal::Text(text) => Some(vec![Value::String(text.clone())]),
        Literal::Bool(flag) => Some(vec![Value::Bool(*flag)]),
        // Zero also equals the float -0.0, which is stored differently.
        Literal::Int(number) | Literal::Duration(number) if *number != 0 && number.unsigned_abs() < EXACT => {
            Some(vec![Value::Int(*number), Value::Double(*number as f64)])
        }
        Literal::Float(number) if number.fract() != 0.0 => Some(vec![Value::Double(*number)]),
        _ => None,
    }
}

/// Alternatives for an attribute that matches one of `values`, in every place that its scope allows. An array is always
/// an alternative, as one of its elements may match.
fn attribute_conjunctions(
    attribute: &Attribute,
    values: Vec<Value>,
    op: MatchOp,
) -> Option<Vec<Conjunction>> {
    let name = attribute.name.as_str();
    let mut matchers = Vec::new();
    for value in values {
        let (name, text) = value.to_label(name);
        matchers.push(Matcher::new(&name, op, &text).ok()?);
    }
    let array = Value::Array(Vec::new());
    matchers.push(Matcher::new(&array.to_label(name).0, MatchOp::NotEqual, "").ok()?);
    let on_row = matchers.iter().cloned().map(|matcher| StorageCondition::Row(Predicate::Metadata(matcher)));
    let on_stream = |prefix: &'static str| {
        let prefixed = matchers.iter().map(move |matcher| {
            let name = format!("{prefix}{}", matcher.name);
            Matcher::new(&name, matcher.op, &matcher.value).ok().map(StorageCondition::Stream)
        });
        prefixed.collect::<Option<Vec<_>>>()
    };
    let conditions = match attribute.scope {
        Scope::Span => on_row.collect(),
        Scope::Resource => on_stream(RESOURCE)?,
        Scope::Instrumentation => on_stream(SCOPE)?,
        Scope::Any => on_row.chain(on_stream(RESOURCE)?).collect(),
        Scope::Event | Scope::Link => return None,
    };
    Some(conditions.into_iter().map(|condition| vec![condition]).collect())
}

/// Returns the conditions of `expr`, joined by `&&`, that depend on a single span. `None` if there are none.
pub fn span_local_part(expr: &FieldExpr) -> Option<FieldExpr> {
    match expr {
        FieldExpr::Literal(Literal::Bool(true)) => None,
        FieldExpr::Binary(binary) if binary.op == FieldOp::And => {
            match (span_local_part(&binary.left), span_local_part(&binary.right)) {
                (Some(left), Some(right)) => {
                    Some(FieldExpr::Binary(Box::new(FieldBinary { op: FieldOp::And, left, right })))
                }
                (left, right) => left.or(right),
            }
        }
        expr => is_span_local(expr).then(|| expr.clone()),
    }
}

/// Whether the value of `field` depends on a single span, and not on other spans of its trace.
pub fn is_span_local_field(field: &Field) -> bool {
    !matches!(
        field,
        Field::Intrinsic(
            Intrinsic::RootName
                | Intrinsic::RootServiceName
                | Intrinsic::TraceDuration
                | Intrinsic::NestedSetLeft
                | Intrinsic::NestedSetRight
                | Intrinsic::NestedSetParent
                | Intrinsic::ChildCount
        )
    )
}

/// Whether the value of `expr` depends on a single span, and not on other spans of its trace.
pub fn is_span_local(expr: &FieldExpr) -> bool {
    match expr {
        FieldExpr::Literal(_) => true,
        FieldExpr::Field(field) => is_span_local_field(field),
        FieldExpr::Not(inner) | FieldExpr::Negate(inner) => is_span_local(inner),
        // Until its query was evaluated, a join depends on other rows.
        FieldExpr::Join(field, join) => join.keys.is_some() && is_span_local_field(field),
        FieldExpr::Match(regex_match) => is_span_local(&regex_match.value),
        FieldExpr::Binary(binary) => {
            is_root_condition(binary) || is_span_local(&binary.left) && is_span_local(&binary.right)
        }
    }
}

/// Whether `binary` is `nestedSetParent < 0`, by which clients select root spans. It holds for each span without a
/// parent id, whatever other spans there are.
pub fn is_root_condition(binary: &FieldBinary) -> bool {
    binary.op == FieldOp::Compare(Comparison::Less)
        && binary.left == FieldExpr::Field(Field::Intrinsic(Intrinsic::NestedSetParent))
        && binary.right == FieldExpr::Literal(Literal::Int(0))
}
