//! The `uri_parser` operator, which splits a URI into `scheme`, `user`, `host`, `port`, `path` and `query`.
//!
//! Empty parts are left out. The query becomes a map from each name to the list of its values: `?a=1&a=2`
//! gives `{"a": ["1", "2"]}`.

use crate::value::{Attributes, Value, map_of, pair, text};
use base::{Error, Result};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use std::collections::BTreeMap;

const ESCAPED_IN_PATH: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'<')
    .add(b'>')
    .add(b'\\')
    .add(b'^')
    .add(b'`')
    .add(b'{')
    .add(b'|')
    .add(b'}');

/// Parses an absolute URI, an absolute path, or a query that begins with a question mark.
pub fn parse(uri: &str) -> Result<Value> {
    parts(uri).map(Value::Map).ok_or_else(|| Error::invalid("the field is not a URI"))
}

fn parts(uri: &str) -> Option<Attributes> {
    if uri.is_empty() || uri.contains(|c: char| c.is_ascii_control()) {
        return None;
    }
    let (mut path, query) = uri.split_once('?').unwrap_or((uri, ""));
    let mut map = Vec::new();
    if !path.is_empty() && !path.starts_with('/') && path != "*" {
        let (scheme, rest) = path.split_once(':')?;
        let is_scheme = scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c));
        map.push(pair("scheme", text(is_scheme.then(|| scheme.to_lowercase())?)));
        path = if rest.starts_with('/') { rest } else { "" };
        if let Some(rest) = path.strip_prefix("//") {
            let authority;
            (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
            let (host, port) = host.rsplit_once(':').filter(|_| !host.ends_with(']')).unwrap_or((host, ""));
            if host.contains(' ') || !port.bytes().all(|byte| byte.is_ascii_digit()) {
                return None;
            }
            map.push(pair("user", text(unescape(user.split(':').next()?)?)));
            map.extend([pair("host", text(host.trim_matches(['[', ']']))), pair("port", text(port))]);
        }
    }
    // Only validate the escapes. The path stays percent-encoded.
    unescape(path)?;
    map.push(pair("path", text(utf8_percent_encode(path, ESCAPED_IN_PATH).to_string())));
    map.retain(|pair| !pair.value.text().is_empty());
    let mut parameters: BTreeMap<Vec<u8>, Vec<Value>> = BTreeMap::new();
    for parameter in query.replace('+', " ").split('&').filter(|part| !part.is_empty() && !part.contains(';'))
    {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        if let Some((name, value)) = unescape(name).zip(unescape(value)) {
            parameters.entry(name).or_default().push(text(value));
        }
    }
    if !parameters.is_empty() {
        let parameters = parameters.into_iter().map(|(name, values)| (name.into(), Value::Array(values)));
        map.push(pair("query", Value::Map(map_of(parameters))));
    }
    Some(map)
}

/// Decodes percent escapes. Returns `None` if a `%` is not followed by two hexadecimal digits.
fn unescape(text: &str) -> Option<Vec<u8>> {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    text.split('%').skip(1).all(is_escape).then(|| percent_decode_str(text).collect())
}
