//! Converts the parameter `tags`, the search syntax before TraceQL, into a query:
//! `service.name=shop http.method=GET name="GET /"`.

use base::Error;
use model::go_regex::GoRegex;
use query::traceql::parse::ast::{
    Attribute, Comparison, Field, FieldBinary, FieldExpr, FieldOp, Intrinsic, Literal, Match, Pipeline,
    Scope, SpanKind, SpansetBinary, SpansetExpr, SpansetOp, Stage, Status,
};

/// Tags that are matched as substrings, as in Tempo. All other tags must match exactly.
const PARTIAL_TAGS: [&str; 15] = [
    "name",
    "root.name",
    "rootName",
    "root.service.name",
    "rootServiceName",
    "service.name",
    "cluster",
    "namespace",
    "pod",
    "container",
    "k8s.cluster.name",
    "k8s.namespace.name",
    "k8s.pod.name",
    "http.method",
    "http.url",
];

/// Maximum number of tags in a request.
const TAGS_MAX: usize = 100;

/// The query that finds traces with all `tags`, each in any of their spans; without tags it finds all traces.
///
/// # Errors
/// Text about a syntax error, or too many tags.
pub fn pipeline(tags: &str) -> base::Result<Pipeline> {
    let tags = pairs(tags)?;
    if tags.len() > TAGS_MAX {
        return Err(Error::invalid(format!("tags holds {} tags, the most is {TAGS_MAX}", tags.len())));
    }
    let filters = tags.iter().map(|(name, value)| SpansetExpr::Filter(condition(name, value)));
    let both = |left, right| SpansetExpr::Binary(Box::new(SpansetBinary { op: SpansetOp::And, left, right }));
    let all = filters.reduce(both).unwrap_or(SpansetExpr::Filter(FieldExpr::Literal(Literal::Bool(true))));
    Ok(Pipeline { stages: vec![Stage::Spansets(all)] })
}

fn binary(op: FieldOp, left: FieldExpr, right: FieldExpr) -> FieldExpr {
    FieldExpr::Binary(Box::new(FieldBinary { op, left, right }))
}

fn equals(field: Field, literal: Literal) -> FieldExpr {
    binary(FieldOp::Compare(Comparison::Equal), FieldExpr::Field(field), FieldExpr::Literal(literal))
}

/// The condition for one tag. Values have no type in this syntax, so `500` matches the number and the text.
fn condition(name: &str, value: &str) -> FieldExpr {
    let text = Literal::Text(value.to_owned());
    let is_partial = PARTIAL_TAGS.contains(&name);
    let matches = |field| match GoRegex::anchored(&format!(".*{}.*", model::go_regex::quote_meta(value))) {
        Ok(regex) if is_partial => {
            FieldExpr::Match(Box::new(Match { value: FieldExpr::Field(field), negated: false, regex }))
        }
        _ => equals(field, text.clone()),
    };
    let intrinsic = |intrinsic| matches(Field::Intrinsic(intrinsic));
    match name {
        "name" => return intrinsic(Intrinsic::Name),
        "root.name" | "rootName" => return intrinsic(Intrinsic::RootName),
        "root.service.name" | "rootServiceName" => return intrinsic(Intrinsic::RootServiceName),
        "status" | "status.code" if let Some(status) = Status::from_text(value) => {
            return equals(Field::Intrinsic(Intrinsic::Status), Literal::Status(status));
        }
        "error" if value == "true" => {
            return equals(Field::Intrinsic(Intrinsic::Status), Literal::Status(Status::Error));
        }
        "kind" if let Some(kind) = SpanKind::from_text(value) => {
            return equals(Field::Intrinsic(Intrinsic::Kind), Literal::Kind(kind));
        }
        _ => {}
    }
    let attribute = || Field::Attribute(Attribute { scope: Scope::Any, name: name.to_owned() });
    let as_text = matches(attribute());
    let literal = match (value.parse::<i64>(), value.parse::<f64>(), value.parse::<bool>()) {
        (Ok(number), ..) => Literal::Int(number),
        (_, Ok(number), _) if number.is_finite() => Literal::Float(number),
        (_, _, Ok(flag)) => Literal::Bool(flag),
        _ => return as_text,
    };
    binary(FieldOp::Or, as_text, equals(attribute(), literal))
}

/// Parses names and values. A value with spaces is in double quotes, in which `\"` and `\\` are escapes.
fn pairs(text: &str) -> base::Result<Vec<(String, String)>> {
    let mut pairs = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let error = || Error::invalid(format!("tags: expected name=value, found {rest:?}"));
        let (name, tail) = rest.split_once('=').ok_or_else(error)?;
        if name.is_empty() || name.contains(char::is_whitespace) {
            return Err(error());
        }
        let (value, tail) = match tail.strip_prefix('"') {
            Some(quoted) => quoted_value(quoted).ok_or_else(error)?,
            None => {
                let (value, tail) = tail.split_at(tail.find(char::is_whitespace).unwrap_or(tail.len()));
                (value.to_owned(), tail)
            }
        };
        pairs.push((name.to_owned(), value));
        rest = tail.trim_start();
    }
    Ok(pairs)
}

/// Reads a value after its opening quote. Returns it with the rest of the text.
fn quoted_value(text: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut escaped = false;
    for (at, c) in text.char_indices() {
        match c {
            '\\' if !escaped => escaped = true,
            '"' if !escaped => return Some((value, &text[at + 1..])),
            c => {
                value.push(c);
                escaped = false;
            }
        }
    }
    None
}

#[cfg(test)]
mod tests;
