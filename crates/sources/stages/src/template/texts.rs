//! Sprig's functions for texts, regular expressions, paths and URLs that Loki's templates lack.

use super::collections::{joined, list_of_texts, texts_of};
use super::salted_hash;
use aws_lc_rs::digest;
use base::{Error, Result};
use template::Type::{Any, Int, Text};
use template::{Context, Function, LOKI_FUNCTIONS, Value, function, go, int, text};

/// The functions. Each entry gives the name, the types of the fixed parameters, the type of any variadic
/// ones, and the implementation.
#[rustfmt::skip]
pub const FUNCTIONS: &[Function] = &[
    function("atoi", &[Text], None, |_, args| Ok(Value::Int(text(args, 0).parse().unwrap_or(0)))),
    function("int64", &[Any], None, |context, args| Ok(Value::Int64(call("int", context, args)?.as_int().unwrap_or(0)))),
    function("add1", &[Any], None, |context, args| call("add", context, &[args[0].clone(), Value::Int(1)])),
    function("toString", &[Any], None, |_, args| Ok(Value::text(args[0].to_text()))),
    function("cat", &[], Some(Any), |_, args| joined(&texts_of(args), " ")),
    function("quote", &[], Some(Any), |_, args| quoted(args, go::quote)),
    function("squote", &[], Some(Any), |_, args| quoted(args, |text| format!("'{text}'"))),
    function("nospace", &[Text], None, |_, args| Ok(Value::text(text(args, 0).split_whitespace().collect::<String>()))),
    function("plural", &[Text, Text, Int], None, |_, args| Ok(args[usize::from(int(args, 2) != 1)].clone())),
    function("abbrev", &[Int, Text], None, |_, args| Ok(match usize::try_from(int(args, 0)) {
        Ok(width @ 4..) if text(args, 1).len() > width => Value::text(format!("{}...", crate::entry::start_of(text(args, 1), width - 3))),
        _ => args[1].clone(),
    })),
    function("fail", &[Text], None, |_, args| Err(Error::invalid(text(args, 0).to_owned()))),
    function("splitList", &[Text, Text], None, |_, args| Ok(list_of_texts(split(text(args, 1), text(args, 0), -1)))),
    function("split", &[Text, Text], None, |_, args| Ok(numbered(&split(text(args, 1), text(args, 0), -1)))),
    function("splitn", &[Text, Int, Text], None, |_, args| Ok(numbered(&split(text(args, 2), text(args, 0), int(args, 1))))),
    function("regexMatch", &[Text, Text], None, |context, args| regex_match(context, args).or(Ok(Value::Bool(false)))),
    function("mustRegexMatch", &[Text, Text], None, regex_match),
    function("regexFind", &[Text, Text], None, regex_find),
    function("mustRegexFind", &[Text, Text], None, regex_find),
    function("regexFindAll", &[Text, Text, Int], None, regex_find_all),
    function("mustRegexFindAll", &[Text, Text, Int], None, regex_find_all),
    function("regexSplit", &[Text, Text, Int], None, regex_split),
    function("mustRegexSplit", &[Text, Text, Int], None, regex_split),
    function("mustRegexReplaceAll", &[Text, Text, Text], None, |context, args| call("regexReplaceAll", context, args)),
    function("mustRegexReplaceAllLiteral", &[Text, Text, Text], None, |context, args| call("regexReplaceAllLiteral", context, args)),
    function("regexQuoteMeta", &[Text], None, |_, args| Ok(Value::text(model::go_regex::quote_meta(text(args, 0))))),
    function("mustFromJson", &[Text], None, |context, args| match call("fromJson", context, args)? {
        Value::Nil if text(args, 0).trim() != "null" => Err(Error::invalid("the text is not JSON")),
        value => Ok(value),
    }),
    function("sha1sum", &[Text], None, |_, args| Ok(Value::text(salted_hash(&digest::SHA1_FOR_LEGACY_USE_ONLY, "", text(args, 0))))),
    function("sha256sum", &[Text], None, |_, args| Ok(Value::text(salted_hash(&digest::SHA256, "", text(args, 0))))),
    function("sha512sum", &[Text], None, |_, args| Ok(Value::text(salted_hash(&digest::SHA512, "", text(args, 0))))),
    function("base", &[Text], None, |_, args| Ok(Value::text(base_name(text(args, 0)).to_owned()))),
    function("clean", &[Text], None, |_, args| Ok(Value::text(clean(text(args, 0))))),
    function("dir", &[Text], None, |_, args| Ok(Value::text(clean(text(args, 0).trim_end_matches(|c| c != '/'))))),
    function("ext", &[Text], None, |_, args| {
        let name = text(args, 0).rsplit('/').next().unwrap_or_default();
        Ok(Value::text(name.rfind('.').map_or("", |dot| &name[dot..]).to_owned()))
    }),
    function("isAbs", &[Text], None, |_, args| Ok(Value::Bool(text(args, 0).starts_with('/')))),
    function("urlParse", &[Text], None, |_, args| Ok(parse_url(text(args, 0)))),
    function("dateInZone", &[Text, Any, Text], None, date_in_zone),
];

/// Calls one of Loki's functions.
fn call<'a>(name: &str, context: &mut Context<'_, 'a>, args: &[Value<'a>]) -> Result<Value<'a>> {
    let found = LOKI_FUNCTIONS.iter().copied().flatten().find(|function| function.name == name);
    (found.ok_or_else(|| Error::invalid(format!("function {name:?} not defined")))?.call)(context, args)
}

fn quoted<'a>(args: &[Value<'_>], quote: fn(&str) -> String) -> Result<Value<'a>> {
    joined(&texts_of(args).iter().map(|text| quote(text)).collect::<Vec<_>>(), " ")
}

/// Converts a count to a limit. As in Go, a negative count means no limit.
fn limit(count: i64) -> usize {
    usize::try_from(count).unwrap_or(usize::MAX)
}

/// Splits `text` into at most `count` parts. An empty separator splits it into characters.
fn split<'t>(text: &'t str, separator: &str, count: i64) -> Vec<&'t str> {
    if separator.is_empty() {
        // Rust yields an empty part before the first character, so ask for one part more and remove the empty
        // ones.
        return text
            .splitn(limit(count).saturating_add(1), "")
            .filter(|part| !part.is_empty())
            .take(limit(count))
            .collect();
    }
    text.splitn(limit(count), separator).collect()
}

/// Builds the dictionary that `split` and `splitn` return, with the keys `_0`, `_1` and so on.
fn numbered<'a>(parts: &[&str]) -> Value<'a> {
    Value::map(parts.iter().enumerate().map(|(at, part)| (format!("_{at}"), Value::text((*part).to_owned()))))
}

fn regex_match<'a>(context: &mut Context<'_, 'a>, args: &[Value<'a>]) -> Result<Value<'a>> {
    Ok(Value::Bool(context.regexes.get(text(args, 0))?.is_match(text(args, 1).as_bytes())))
}

fn regex_find<'a>(context: &mut Context<'_, 'a>, args: &[Value<'a>]) -> Result<Value<'a>> {
    let found = context.regexes.get(text(args, 0))?.compiled().find(text(args, 1).as_bytes());
    Ok(Value::text(String::from_utf8_lossy(found.map_or(&[], |found| found.as_bytes())).into_owned()))
}

fn regex_find_all<'a>(context: &mut Context<'_, 'a>, args: &[Value<'a>]) -> Result<Value<'a>> {
    let found = context.regexes.get(text(args, 0))?.find_all(text(args, 1).as_bytes());
    Ok(list_of_texts(found.take(limit(int(args, 2))).map(|found| String::from_utf8_lossy(found.as_bytes()))))
}

/// Splits like Go's `Regexp.Split`, where an empty match at the start or the end of the text makes no empty part.
fn regex_split<'a>(context: &mut Context<'_, 'a>, args: &[Value<'a>]) -> Result<Value<'a>> {
    let whole = text(args, 1).as_bytes();
    let parts_max = limit(int(args, 2));
    let separators = context.regexes.get(text(args, 0))?.find_all(whole);
    let separators = separators.filter(|found| found.end() > 0 && found.start() < whole.len());
    let mut parts = Vec::new();
    let mut start = 0;
    for separator in separators.take(parts_max.saturating_sub(1)) {
        parts.push(&whole[start..separator.start()]);
        start = separator.end();
    }
    parts.push(&whole[start..]);
    Ok(list_of_texts(parts.into_iter().take(parts_max).map(String::from_utf8_lossy)))
}

fn date_in_zone<'a>(context: &mut Context<'_, 'a>, args: &[Value<'a>]) -> Result<Value<'a>> {
    let time = match (&args[1], args[1].as_int()) {
        (Value::Time(time), _) => Ok(time.timestamp()),
        (_, Some(seconds)) => jiff::Timestamp::from_second(seconds),
        _ => jiff::Timestamp::from_nanosecond(context.clock.now_ns().into()),
    };
    let zone = match text(args, 2) {
        "Local" => jiff::tz::TimeZone::system(),
        name => jiff::tz::TimeZone::get(name).unwrap_or(jiff::tz::TimeZone::UTC),
    };
    let time = time.map_err(|error| Error::invalid(error.to_string()))?.to_zoned_datetime(zone);
    Ok(Value::text(template::format_time(&time, text(args, 0))))
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').find(|name| !name.is_empty()).unwrap_or(if path.is_empty() { "." } else { "/" })
}

/// Removes `.`, `..` and repeated slashes without looking at the disk.
fn clean(path: &str) -> String {
    let root = if path.starts_with('/') { "/" } else { "" };
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." if !root.is_empty() || names.last().is_some_and(|last| *last != "..") => _ = names.pop(),
            name => names.push(name),
        }
    }
    if names.is_empty() && root.is_empty() { ".".to_owned() } else { format!("{root}{}", names.join("/")) }
}

/// Splits a URL without normalising it. It may be relative, as in an access log.
fn parse_url<'a>(url: &str) -> Value<'a> {
    let (rest, fragment) = url.split_once('#').unwrap_or((url, ""));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (scheme, rest) =
        rest.split_once(':').filter(|(scheme, _)| !scheme.contains('/')).unwrap_or(("", rest));
    let (opaque, rest) = if scheme.is_empty() || rest.starts_with('/') { ("", rest) } else { (rest, "") };
    let (authority, path) = rest
        .strip_prefix("//")
        .map_or(("", rest), |rest| rest.split_at(rest.find('/').unwrap_or(rest.len())));
    let (userinfo, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    // Remove the port. A colon inside the brackets of an IPv6 address, as in `[::1]`, does not begin one.
    let hostname =
        host.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')).map_or(host, |(name, _)| name);
    let decoded = |text| percent_encoding::percent_decode_str(text).decode_utf8_lossy();
    let parts = [
        ("scheme", &*scheme.to_lowercase()),
        ("host", host),
        ("hostname", hostname.trim_matches(['[', ']'])),
        ("path", &decoded(path)),
        ("query", query),
        ("opaque", opaque),
        ("fragment", &decoded(fragment)),
        ("userinfo", userinfo),
    ];
    Value::map(parts.map(|(name, part)| (name.to_owned(), Value::text(part.to_owned()))))
}
