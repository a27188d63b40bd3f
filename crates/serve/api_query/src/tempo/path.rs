//! Parses trace ids and tag names in paths.

use api_common::error::{HttpError, HttpResult};
use http::StatusCode;
use model::span::TraceId;
use query::traceql;
use query::traceql::parse::ast::{Attribute, Expr, Field, Scope};

/// Maximum length of a trace id, in hexadecimal digits.
const DIGITS_MAX: usize = 32;

/// Parses a trace id in hexadecimal. Leading zeros may be missing.
///
/// # Errors
/// 400 for any other text.
pub fn trace_id(text: &str) -> HttpResult<TraceId> {
    if text.len() > DIGITS_MAX {
        let text = format!("a trace id has {DIGITS_MAX} hexadecimal digits at most, not {}", text.len());
        return Err(HttpError::bad_request(text));
    }
    let is_hex = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let number = u128::from_str_radix(text, 16).ok().filter(|_| is_hex);
    let error = || HttpError::bad_request(format!("a trace id has only hexadecimal digits, not {text:?}"));
    number.map(u128::to_be_bytes).ok_or_else(error)
}

/// Parses the tag in a path that ends with `{name}/{*values}`. Grafana does not escape slashes in a tag name,
/// so the name may continue in `values`: for the tag `.a/b`, `name` is `.a` and `values` is `b/values`.
///
/// # Errors
/// 404 if the path does not end with `/values`.
pub fn tag(name: &str, values: &str) -> HttpResult<Field> {
    let not_found = || HttpError::new(StatusCode::NOT_FOUND, "404 page not found");
    format!("{name}/{values}").strip_suffix("/values").map(field).ok_or_else(not_found)
}

/// Parses the name of a tag: an attribute with a scope (`span.a`, `.a`), an intrinsic field, or the name of
/// an attribute in any scope. Clients percent-encode names twice, and the router has decoded only one layer.
fn field(name: &str) -> Field {
    let name = percent_decoded(name);
    for scope in Scope::ALL {
        if let Some(name) = name.strip_prefix(scope.text()).and_then(|rest| rest.strip_prefix('.')) {
            return Field::Attribute(Attribute { scope: *scope, name: unquoted(name) });
        }
    }
    // The TraceQL parser decides whether the name is an intrinsic, such as `duration` or `span:name`.
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == ':';
    if name.chars().all(is_word)
        && let Ok(query) = traceql::parse(&format!("{{ {name} != nil }}"))
        && let Expr::Spans(pipeline) = query.expr
        && let [field @ Field::Intrinsic(_)] = pipeline.fields().as_slice()
    {
        return field.clone();
    }
    Field::Attribute(Attribute { scope: Scope::Any, name })
}

/// Removes the quotes around parts of a name such as `a."b c"`, and resolves `\"` and `\\` in them.
fn unquoted(name: &str) -> String {
    let mut plain = String::new();
    let mut is_quoted = false;
    let mut chars = name.chars().peekable();
    while let Some(next) = chars.next() {
        match next {
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => plain.push(chars.next_if(|c| matches!(c, '"' | '\\')).unwrap_or(next)),
            _ => plain.push(next),
        }
    }
    if is_quoted { name.to_owned() } else { plain }
}

/// Resolves percent escapes. Returns a name with an invalid escape unchanged.
fn percent_decoded(name: &str) -> String {
    if api_common::params::form::invalid_escape(name.as_bytes()).is_some() {
        return name.to_owned();
    }
    percent_encoding::percent_decode_str(name).decode_utf8().map_or_else(|_| name.to_owned(), Into::into)
}

#[cfg(test)]
mod tests;
