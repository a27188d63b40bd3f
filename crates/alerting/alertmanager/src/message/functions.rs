//! The functions that notification templates can call. They behave as in Alertmanager.
//!
//! Each entry of `FUNCTIONS` gives the name, the types of the fixed parameters, the type of the variadic
//! parameter if there is one, and the implementation. In notification templates, `context.line` holds the
//! name of the receiver's `Markup`.

use super::Markup;
use super::html::{TRUSTED_HTML, TRUSTED_URL, trusted};
use super::values::{ALERT_TYPE, DATA_TYPE, json_name, list_texts};
use base::{Error, Result};
use base64::prelude::{BASE64_URL_SAFE, Engine as _};
use jiff::tz::TimeZone;
use template::Type::{Any, Int, Text};
use template::humanize::{duration, to_float};
use template::strings::{lower, regex_replace, repeat, title, upper, url_decode};
use template::{BUILTIN_FUNCTIONS, Context, Function, TEXT_BYTES_MAX, Value, function, text, too_long};

const TEXT: &[template::Type] = &[Text];

/// Alertmanager's template functions, plus `plainText` and `shortLink`.
pub const FUNCTIONS: &[Function] = &[
    function("toUpper", TEXT, None, |_, args| Ok(Value::text(upper(text(args, 0))))),
    function("toLower", TEXT, None, |_, args| Ok(Value::text(lower(text(args, 0))))),
    function("title", TEXT, None, |_, args| Ok(Value::text(title(text(args, 0))))),
    function("trimSpace", TEXT, None, |_, args| Ok(Value::text(text(args, 0).trim().to_owned()))),
    function("join", &[Text, Any], None, |_, args| {
        let texts = list_texts(args.get(1));
        let separator = text(args, 0);
        let bytes = texts.iter().map(|text| text.len() + separator.len()).sum::<usize>();
        if bytes > TEXT_BYTES_MAX { Err(too_long()) } else { Ok(Value::text(texts.join(separator))) }
    }),
    function("match", &[Text, Text], None, |context, args| {
        Ok(Value::Bool(context.regexes.get(text(args, 0))?.compiled().is_match(text(args, 1).as_bytes())))
    }),
    function("reReplaceAll", &[Text, Text, Text], None, |context, args| {
        regex_replace(context, text(args, 0), text(args, 2), text(args, 1), true)
    }),
    function("safeHtml", TEXT, None, |context, args| {
        Ok(trusted_in_html(context, TRUSTED_HTML, Value::text(text(args, 0).to_owned())))
    }),
    function("safeUrl", TEXT, None, |context, args| {
        Ok(trusted_in_html(context, TRUSTED_URL, Value::text(text(args, 0).to_owned())))
    }),
    function("html", &[], Some(Any), |context, args| escape_once(context, "html", TRUSTED_HTML, args)),
    function("urlquery", &[], Some(Any), |context, args| escape_once(context, "urlquery", TRUSTED_URL, args)),
    function("plainText", TEXT, None, |context, args| {
        Ok(Value::text(Markup::named(context.line).escape(text(args, 0))))
    }),
    function("shortLink", TEXT, None, |context, args| {
        Ok(Value::text(Markup::named(context.line).short_link(text(args, 0))))
    }),
    function("urlUnescape", TEXT, None, |_, args| Ok(Value::text(url_decode(text(args, 0))?))),
    function("stringSlice", &[], Some(Text), |_, args| {
        Ok(Value::list("[]string", &[], args.iter().cloned()))
    }),
    function("date", &[Text, template::Type::Time], None, |_, args| match args.get(1) {
        Some(Value::Time(time)) => Ok(Value::text(template::format_time(time, text(args, 0)))),
        _ => Ok(Value::text("")),
    }),
    function("tz", &[Text, template::Type::Time], None, |_, args| match args.get(1) {
        Some(Value::Time(time)) => template::time_zone(text(args, 0))
            .map(|zone| Value::Time(time.with_time_zone(zone).into()))
            .ok_or_else(|| Error::invalid(format!("unknown time zone {}", text(args, 0)))),
        _ => Ok(Value::Nil),
    }),
    function("since", &[template::Type::Time], None, |context, args| match args.first() {
        Some(Value::Time(time)) => {
            let started_ns = i64::try_from(time.timestamp().as_nanosecond()).unwrap_or(0);
            Ok(Value::Duration(context.ts_ns.saturating_sub(started_ns)))
        }
        _ => Ok(Value::Duration(0)),
    }),
    function("humanizeDuration", &[Any], None, |_, args| {
        Ok(Value::text(duration(to_float(args.first().unwrap_or(&Value::Nil))?)))
    }),
    function("toJson", &[Any], None, |_, args| {
        let mut bytes_left = TEXT_BYTES_MAX;
        let json = json(args.first().unwrap_or(&Value::Nil), &mut bytes_left);
        json.map(|json| Value::text(json.to_string())).ok_or_else(too_long)
    }),
    function("routeLabels", TEXT, None, |context, args| match &mut context.host {
        Some(host) => host.query(text(args, 0)),
        None => Ok(Value::text("")),
    }),
    // A text that does not match the layout gives Go's zero time.
    function("toDate", &[Text, Text], None, |_, args| {
        Ok(parsed_time(args).unwrap_or_else(template::zero_time_value))
    }),
    function("mustToDate", &[Text, Text], None, |_, args| {
        parsed_time(args)
            .ok_or_else(|| Error::invalid(format!("cannot parse {:?} as {:?}", text(args, 1), text(args, 0))))
    }),
    function("base64encode", TEXT, None, |_, args| Ok(Value::text(BASE64_URL_SAFE.encode(text(args, 0))))),
    function("base64decode", TEXT, None, |_, args| {
        let bytes =
            BASE64_URL_SAFE.decode(text(args, 0)).map_err(|error| Error::invalid(error.to_string()))?;
        Ok(Value::text(String::from_utf8_lossy(&bytes).into_owned()))
    }),
    function("now", &[], None, |context, _| Ok(template::time_value(context.ts_ns))),
    function("list", &[], Some(Any), |_, args| Ok(Value::List(args.iter().cloned().collect()))),
    function("append", &[Any], Some(Any), |_, args| {
        let items = match args.first().map(Value::underlying) {
            Some(Value::List(items)) => items.to_vec(),
            _ => Vec::new(),
        };
        Ok(Value::List(items.into_iter().chain(args.iter().skip(1).cloned()).collect()))
    }),
    function("dict", &[], Some(Any), |_, args| {
        let pairs =
            args.chunks(2).map(|pair| (text(pair, 0).to_owned(), pair.get(1).cloned().unwrap_or(Value::Nil)));
        Ok(Value::map(pairs))
    }),
    function("repeat", &[Int, Text], None, |_, args| {
        repeat(template::int(args, 0).clamp(0, 10_000), text(args, 1)).map(Value::text)
    }),
];

/// Parses the second argument as a time, with the first argument as its Go layout.
fn parsed_time<'a>(args: &[Value<'a>]) -> Option<Value<'a>> {
    let time = template::parse_time(text(args, 0), text(args, 1), &TimeZone::UTC)?;
    Some(Value::Time(time.into()))
}

/// Marks `text` with the trusted type `type_name` if the template produces HTML. In other templates, `text`
/// is returned unchanged.
fn trusted_in_html<'a>(context: &Context<'_, 'a>, type_name: &'static str, text: Value<'a>) -> Value<'a> {
    if Markup::named(context.line).is_html() { trusted(type_name, text) } else { text }
}

/// Calls the built-in function `name`, and marks its result so that it is not escaped a second time.
fn escape_once<'a>(
    context: &mut Context<'_, 'a>,
    name: &str,
    type_name: &'static str,
    args: &[Value<'a>],
) -> Result<Value<'a>> {
    let builtin = BUILTIN_FUNCTIONS.iter().find(|function| function.name == name);
    let builtin = builtin.ok_or_else(|| Error::bug("a built-in function of templates is missing"))?;
    let text = (builtin.call)(context, args)?;
    Ok(trusted_in_html(context, type_name, text))
}

/// The value as JSON; `None` when it takes more than `bytes_left`.
fn json(value: &Value<'_>, bytes_left: &mut usize) -> Option<serde_json::Value> {
    let bytes = match value.underlying() {
        Value::Text(text) => text.len(),
        _ => 1,
    };
    *bytes_left = bytes_left.checked_sub(bytes + 1)?;
    Some(match value.underlying() {
        Value::Nil => serde_json::Value::Null,
        Value::Bool(value) => (*value).into(),
        Value::Float(value) => (*value).into(),
        Value::List(items) => {
            serde_json::Value::Array(items.iter().map(|item| json(item, bytes_left)).collect::<Option<_>>()?)
        }
        Value::Map(pairs) => {
            let pairs = pairs.iter().map(|(key, value)| Some((key.clone(), json(value, bytes_left)?)));
            serde_json::Value::Object(pairs.collect::<Option<_>>()?)
        }
        Value::Time(time) => template::format_time(time, "2006-01-02T15:04:05.999999999Z07:00").into(),
        Value::Object(object) => match json(&object.content, bytes_left)? {
            serde_json::Value::Object(fields) if [DATA_TYPE, ALERT_TYPE].contains(&object.type_name) => {
                fields.into_iter().filter_map(|(name, value)| Some((json_name(&name)?, value))).collect()
            }
            content => content,
        },
        other => match other.as_int() {
            Some(value) => value.into(),
            None => other.to_text().into(),
        },
    })
}
