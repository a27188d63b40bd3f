//! The functions that rule templates can call. They behave as in Prometheus.
//!
//! Each entry of `FUNCTIONS` gives the name, the types of the fixed parameters, the type of the variadic
//! parameter if there is one, and the implementation. In rule templates, `context.line` holds the external
//! URL.

use super::ResultSample;
use base::{Error, Result};
use std::net::IpAddr;
use template::Type::{Any, Text};
use template::humanize::{self, to_float};
use template::strings::{lower, regex_replace, title, upper, url_encode};
use template::{
    BUILTIN_FUNCTIONS, Context, Function, FunctionTable, PRINT_FUNCTIONS, Type, Value, function, text,
    time_value,
};

/// Functions of Prometheus and of Go.
pub const ALL: FunctionTable = &[FUNCTIONS, BUILTIN_FUNCTIONS, PRINT_FUNCTIONS];

/// Go type of a query result.
const QUERY_RESULT: &str = "template.queryResult";
/// Go type of an element of it.
const SAMPLE: &str = "*template.sample";

/// Maximum estimated size of a compiled regular expression. An execution caches up to 64 of them.
const REGEX_BYTES_MAX: u64 = 1 << 20;

const ONE: &[Type] = &[Any];
const TEXT: &[Type] = &[Text];

const FUNCTIONS: &[Function] = &[
    function("query", TEXT, None, |context, args| match &mut context.host {
        Some(host) => host.query(text(args, 0)),
        None => Err(Error::invalid("queries are not available here")),
    }),
    function("first", ONE, None, |_, args| match args.first().map(Value::underlying) {
        Some(Value::List(samples)) => samples
            .first()
            .cloned()
            .ok_or_else(|| Error::invalid("first() called on vector with no elements")),
        _ => Err(wrong_type(args, 0, QUERY_RESULT)),
    }),
    function("label", &[Text, Any], None, |_, args| {
        let labels = sample_field(args, 1, "Labels")?;
        Ok(labels.entry(text(args, 0)).unwrap_or_else(|| Value::text("")))
    }),
    function("value", ONE, None, |_, args| sample_field(args, 0, "Value")),
    function("strvalue", ONE, None, |_, args| {
        let labels = sample_field(args, 0, "Labels")?;
        Ok(labels.entry("__value__").unwrap_or_else(|| Value::text("")))
    }),
    function("sortByLabel", &[Text, Any], None, |_, args| sort_by_label(args)),
    function("args", &[], Some(Any), |_, args| {
        Ok(Value::map(args.iter().enumerate().map(|(at, arg)| (format!("arg{at}"), arg.clone()))))
    }),
    function("reReplaceAll", &[Text, Text, Text], None, |context, args| {
        check_regex(text(args, 0))?;
        regex_replace(context, text(args, 0), text(args, 2), text(args, 1), true)
    }),
    function("match", &[Text, Text], None, |context, args| {
        check_regex(text(args, 0))?;
        Ok(Value::Bool(context.regexes.get(text(args, 0))?.compiled().is_match(text(args, 1).as_bytes())))
    }),
    function("safeHtml", TEXT, None, |_, args| Ok(args.first().cloned().unwrap_or(Value::Nil))),
    function("title", TEXT, None, |_, args| Ok(Value::text(title(text(args, 0))))),
    function("toUpper", TEXT, None, |_, args| Ok(Value::text(upper(text(args, 0))))),
    function("toLower", TEXT, None, |_, args| Ok(Value::text(lower(text(args, 0))))),
    function("humanize", ONE, None, |_, args| formatted(args, humanize::number)),
    function("humanize1024", ONE, None, |_, args| formatted(args, humanize::binary_number)),
    function("humanizeDuration", ONE, None, |_, args| formatted(args, humanize::duration)),
    function("humanizePercentage", ONE, None, |_, args| formatted(args, humanize::percentage)),
    function("humanizeTimestamp", ONE, None, |_, args| {
        let seconds = number(args)?;
        if !seconds.is_finite() {
            return Ok(Value::text(template::go::format_float(seconds, b'g', 4)));
        }
        Ok(Value::text(seconds_to_time(seconds)?.to_text()))
    }),
    function("toTime", ONE, None, |_, args| seconds_to_time(number(args)?)),
    function("toDuration", ONE, None, |_, args| Ok(Value::Duration((number(args)? * 1e9) as i64))),
    function("now", &[], None, |context, _| Ok(Value::Float((context.ts_ns / 1_000_000) as f64 / 1e3))),
    function("parseDuration", TEXT, None, |_, args| {
        let period =
            text(args, 0).parse::<base::unit::Period>().map_err(|e| Error::invalid(e.to_string()))?;
        Ok(Value::Float(period.ns() as f64 / 1e9))
    }),
    function("stripPort", TEXT, None, |_, args| {
        let address = text(args, 0);
        Ok(Value::text(split_port(address).map_or(address, |(host, _)| host).to_owned()))
    }),
    function("stripDomain", TEXT, None, |_, args| Ok(Value::text(strip_domain(text(args, 0))))),
    function("graphLink", TEXT, None, |_, args| Ok(Value::text(link(text(args, 0), 0)))),
    function("tableLink", TEXT, None, |_, args| Ok(Value::text(link(text(args, 0), 1)))),
    function("externalURL", &[], None, |context, _| Ok(Value::text(context.line))),
    function("pathPrefix", &[], None, |context, _| Ok(Value::text(path_of(context)))),
    function("urlQueryEscape", TEXT, None, |_, args| Ok(Value::text(url_encode(text(args, 0))))),
];

/// Result of a query as value of a template.
pub fn query_result(samples: &[ResultSample]) -> Value<'static> {
    let samples = samples.iter().map(|sample| {
        let labels = sample.labels.iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
        let value = sample.value.float().unwrap_or(0.0);
        let fields =
            [("Labels", Value::text_map("map[string]string", &[], labels)), ("Value", Value::Float(value))];
        Value::structure(SAMPLE, &[], fields)
    });
    Value::list(QUERY_RESULT, &[], samples)
}

/// Memory of `samples` and of their [`query_result`].
pub fn query_result_bytes(samples: &[ResultSample]) -> usize {
    let bytes = |labels: &model::Labels| 500 + 2 * labels.bytes().len() + 80 * labels.iter().count();
    samples.iter().map(|sample| bytes(&sample.labels)).sum()
}

fn check_regex(pattern: &str) -> Result<()> {
    match crate::regex_size::regex_bytes(pattern.as_bytes()) {
        bytes if bytes <= REGEX_BYTES_MAX => Ok(()),
        bytes => Err(Error::limit(format!(
            "the regular expression would take {bytes} bytes of memory, but the limit is {REGEX_BYTES_MAX}; simplify it"
        ))),
    }
}

fn wrong_type(args: &[Value<'_>], at: usize, expected: &str) -> Error {
    let type_name = args.get(at).map_or("<nil>", Value::type_name);
    Error::invalid(format!("wrong type for value; expected {expected}; got {type_name}"))
}

/// Field of an argument that is an element of a query result.
fn sample_field<'a>(args: &[Value<'a>], at: usize, field: &str) -> Result<Value<'a>> {
    let sample = args.get(at).filter(|value| value.type_name() == SAMPLE);
    sample.and_then(|sample| sample.entry(field)).ok_or_else(|| wrong_type(args, at, SAMPLE))
}

fn sort_by_label<'a>(args: &[Value<'a>]) -> Result<Value<'a>> {
    let Some(Value::List(samples)) = args.get(1).map(Value::underlying) else {
        return Err(wrong_type(args, 1, QUERY_RESULT));
    };
    let label = |sample: &Value<'a>| {
        let labels = sample.entry("Labels");
        labels.and_then(|labels| labels.entry(text(args, 0))).map(|value| value.to_text()).unwrap_or_default()
    };
    let mut samples = samples.to_vec();
    samples.sort_by_cached_key(label);
    Ok(Value::list(QUERY_RESULT, &[], samples))
}

fn number(args: &[Value<'_>]) -> Result<f64> {
    to_float(args.first().unwrap_or(&Value::Nil))
}

fn formatted<'a>(args: &[Value<'a>], format: fn(f64) -> String) -> Result<Value<'a>> {
    Ok(Value::text(format(number(args)?)))
}

fn seconds_to_time<'a>(seconds: f64) -> Result<Value<'a>> {
    let ns = seconds * 1e9;
    if ns.is_nan() || ns.abs() >= i64::MAX as f64 {
        return Err(Error::invalid(format!(
            "{} cannot be represented as a nanoseconds timestamp",
            seconds * 1e9
        )));
    }
    Ok(time_value(ns as i64))
}

/// Splits `host:port`. The host of an IPv6 address is in brackets.
fn split_port(address: &str) -> Option<(&str, &str)> {
    let (host, port) = address.rsplit_once(':')?;
    match host.strip_prefix('[') {
        Some(host) => Some((host.strip_suffix(']')?, port)),
        None if host.contains(':') => None,
        None => Some((host, port)),
    }
}

/// Removes the domain from a host name and keeps the port.
fn strip_domain(address: &str) -> String {
    let (host, port) = split_port(address).map_or((address, None), |(host, port)| (host, Some(port)));
    if host.parse::<IpAddr>().is_ok() {
        return address.to_owned();
    }
    let name = host.split('.').next().unwrap_or(host);
    match port {
        Some(port) if !port.is_empty() => format!("{name}:{port}"),
        _ => name.to_owned(),
    }
}

/// Path of the web page that shows `expression`, as a graph (tab 0) or a table (tab 1).
pub fn link(expression: &str, tab: u8) -> String {
    format!("/graph?g0.expr={}&g0.tab={tab}", url_encode(expression))
}

/// Path of the external URL.
fn path_of<'a>(context: &Context<'_, 'a>) -> &'a str {
    let url = context.line;
    let address = url.split_once("://").map_or(url, |(_, address)| address);
    address.find('/').map_or("", |at| &address[at..])
}
