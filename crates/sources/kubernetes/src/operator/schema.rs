//! Checks objects against the fields of the operator's CRDs. The chart's CRDs have no schema, so the API server accepts any field, and
//! a misspelt selector would select everything.

use base::{Error, Result};
use config::keys::{Finding, Keys, Verdict};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Maximum number of invalid fields that an error lists.
const FINDINGS_MAX: usize = 5;
/// Deepest nesting of objects. Only routes can reach it.
const DEPTH_MAX: usize = 24;
/// An error lists the fields of a type that has at most this many.
const LISTED_FIELDS_MAX: usize = 8;

struct Field {
    name: &'static str,
    kind: &'static str,
    is_required: bool,
}

/// The types in `schema.txt`, by name. Each paragraph there has the form `Type = field field:kind …`. A field
/// without a kind is a string, `[kind]` is a list and `{kind}` a map. A `!` after the name marks a required
/// field, and a field `*` allows any others.
static TYPES: LazyLock<BTreeMap<&str, Vec<Field>>> = LazyLock::new(|| {
    let field = |text: &'static str| {
        let (name, kind) = text.split_once(':').unwrap_or((text, "string"));
        Field { name: name.trim_end_matches('!'), kind, is_required: name.ends_with('!') }
    };
    let types = include_str!("schema.txt").split("\n\n").filter_map(|text| text.split_once(" = "));
    types.map(|(name, fields)| (name, fields.split_whitespace().map(field).collect())).collect()
});

/// Checks the `spec` of an object of `kind`, such as `PodMonitor`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the paths of fields that are unknown, missing or of another type.
pub fn check_fields(kind: &str, spec: &Value) -> Result<()> {
    let keys = Keys::new("spec", spec);
    check(kind, &keys, 0);
    let text = |Finding { path, verdict }| match verdict {
        Verdict::Refused(reason) => format!("{path}: {reason}"),
        Verdict::Unknown | Verdict::Harmless(_) => format!("{path}: unknown field"),
    };
    let texts: Vec<_> = keys.findings().into_iter().take(FINDINGS_MAX).map(text).collect();
    if texts.is_empty() { Ok(()) } else { Err(Error::invalid(texts.join("; "))) }
}

/// Returns the number of wrong fields. The search ends at [`FINDINGS_MAX`], because each finding is compared with all earlier ones.
fn check(kind: &str, keys: &Keys, depth: usize) -> usize {
    let value = keys.peek();
    let (is_right, expected) = match (kind, TYPES.get(kind)) {
        (_, Some(fields)) if value.is_object() => return check_object(fields, keys, depth),
        // A number or a boolean without quotes has only one meaning here.
        ("string", _) => (!value.is_object() && !value.is_array(), "a string"),
        ("boolean", _) => (value.is_boolean(), "true or false"),
        ("integer", _) => {
            (value.is_i64() || value.as_str().is_some_and(|text| text.parse::<i64>().is_ok()), "an integer")
        }
        ("portName", _) => (
            value.is_string(),
            "the name of a port (write a number as targetPort, or as portNumber in a PodMonitor)",
        ),
        _ => (false, "an object"),
    };
    if !is_right {
        return refuse(keys, &format!("expected {expected}"));
    }
    keys.take_all();
    0
}

fn check_object(fields: &[Field], keys: &Keys, depth: usize) -> usize {
    if depth > DEPTH_MAX {
        return refuse(keys, &format!("more than {DEPTH_MAX} levels are nested; use fewer"));
    }
    let is_open = fields.iter().any(|field| field.name == "*");
    let present = keys.entries().into_iter().map(|(name, child)| {
        match fields.iter().find(|field| field.name == name) {
            Some(field) => check_field(field.kind, keys, &name, depth + 1),
            None if is_open || child.peek().is_null() => {
                child.take_all();
                0
            }
            None => refuse(&child, &format!("unknown field ({})", hint(fields, &name))),
        }
    });
    let missing = fields.iter().filter(|field| field.is_required && keys.peek()[field.name].is_null());
    count(present.chain(missing.map(|field| refuse(&keys.child(field.name), "this field is required"))))
}

fn check_field(kind: &str, parent: &Keys, name: &str, depth: usize) -> usize {
    let keys = parent.child(name);
    let inner = |open: char, close: char| kind.strip_prefix(open)?.strip_suffix(close);
    match (inner('[', ']'), inner('{', '}'), keys.peek()) {
        // Kubernetes treats null as absent.
        (_, _, Value::Null) => {
            keys.take_all();
            0
        }
        (Some(kind), _, Value::Array(_)) => {
            count(parent.items(name).iter().map(|item| check(kind, item, depth)))
        }
        (Some(_), _, _) => refuse(&keys, "expected a list"),
        (_, Some("string"), Value::Object(_)) => {
            count(keys.entries().iter().map(|(_, value)| check("string", value, depth)))
        }
        (_, Some(kind), Value::Object(entries)) => {
            count(entries.keys().map(|name| check_field(kind, &keys, name, depth)))
        }
        _ => check(kind, &keys, depth),
    }
}

fn refuse(keys: &Keys, reason: &str) -> usize {
    keys.refuse("", reason);
    1
}

/// Adds up the numbers of wrong fields that `checks` yield, and stops at `FINDINGS_MAX`. The iterator is
/// lazy, so the remaining checks do not run.
fn count(checks: impl Iterator<Item = usize>) -> usize {
    let mut sum = 0;
    for found in checks {
        sum += found;
        if sum >= FINDINGS_MAX {
            break;
        }
    }
    sum
}

/// Says what to write instead of the field `unknown`.
fn hint(fields: &[Field], unknown: &str) -> String {
    let plain = |name: &str| name.replace('_', "").to_lowercase();
    let unknown = plain(unknown);
    let names = fields.iter().map(|field| field.name);
    match names.clone().filter(|name| plain(name).contains(&unknown)).min_by_key(|name| name.len()) {
        Some(name) => format!("did you mean {name}?"),
        None if fields.len() <= LISTED_FIELDS_MAX => {
            format!("the fields here are {}", names.collect::<Vec<_>>().join(", "))
        }
        None => "check its spelling and indentation".to_owned(),
    }
}
