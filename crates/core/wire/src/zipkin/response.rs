//! Responses of Zipkin's query API, version 2, in JSON. Times and durations are in microseconds.

use super::{CLIENT, CONSUMER, PRODUCER, SERVER, SHARED};
use crate::jaeger::response::{Dependency, put_plain_value};
use crate::json_text::{put_array, put_integer, put_key, put_string};
use base::hex;
use model::attribute::Value;
use model::span::{Attributes, Event, Origin, Span};
use model::trace::ScopeSpans;

/// Names of the span attributes that hold an endpoint's service, address and port. The local service has no
/// such attribute, because it comes from the resource.
const LOCAL: [&str; 3] = ["", "net.host.ip", "net.host.port"];
const REMOTE: [&str; 3] = ["peer.service", "net.peer.ip", "net.peer.port"];

/// Encodes a list of names of services or spans.
pub fn names(names: &[String]) -> Vec<u8> {
    let mut out = Vec::new();
    put_array(&mut out, names, |out, name| put_string(out, name.as_bytes()));
    out
}

/// Encodes calls between services.
pub fn dependencies(dependencies: &[Dependency]) -> Vec<u8> {
    let mut out = Vec::new();
    put_array(&mut out, dependencies, |out, dependency| {
        out.push(b'{');
        put_text(out, "parent", &dependency.parent);
        put_text(out, "child", &dependency.child);
        put_number(out, "callCount", dependency.call_count);
        out.push(b'}');
    });
    out
}

/// Encodes several traces.
pub fn traces(traces: &[Vec<ScopeSpans>]) -> Vec<u8> {
    let mut out = Vec::new();
    put_array(&mut out, traces, |out, scopes| put_trace(out, scopes));
    out
}

/// Encodes a trace.
pub fn trace(scopes: &[ScopeSpans]) -> Vec<u8> {
    let mut out = Vec::new();
    put_trace(&mut out, scopes);
    out
}

fn put_trace(out: &mut Vec<u8>, scopes: &[ScopeSpans]) {
    let spans = scopes.iter().flat_map(|scope| scope.spans.iter().map(|span| (&scope.origin, span)));
    put_array(out, spans.collect::<Vec<_>>(), |out, (origin, span)| put_span(out, origin, span));
}

fn put_span(out: &mut Vec<u8>, origin: &Origin, span: &Span) {
    out.push(b'{');
    put_text(out, "traceId", &hex::encode(&span.trace_id));
    put_text(out, "id", &hex::encode(&span.span_id));
    if span.parent_id != [0; 8] {
        put_text(out, "parentId", &hex::encode(&span.parent_id));
    }
    put_text(out, "name", &span.name);
    let kind = match span.kind {
        SERVER => "SERVER",
        CLIENT => "CLIENT",
        PRODUCER => "PRODUCER",
        CONSUMER => "CONSUMER",
        _ => "",
    };
    put_text(out, "kind", kind);
    if span.attributes.iter().any(|(name, _)| name == SHARED) {
        put_key(out, "shared");
        out.extend_from_slice(b"true");
    }
    put_number(out, "timestamp", span.start_ns / 1000);
    // Zipkin does not allow a duration of 0, so the minimum is one microsecond.
    put_number(out, "duration", (span.duration_ns / 1000).max(1));
    let service = text_of(&origin.resource.attributes, "service.name").unwrap_or_default();
    put_endpoint(out, "localEndpoint", &service, &span.attributes, LOCAL);
    let service = text_of(&span.attributes, REMOTE[0]).unwrap_or_default();
    put_endpoint(out, "remoteEndpoint", &service, &span.attributes, REMOTE);
    if !span.details.events.is_empty() {
        put_key(out, "annotations");
        put_array(out, &span.details.events, put_annotation);
    }
    put_key(out, "tags");
    out.push(b'{');
    for (name, value) in tags(origin, span) {
        put_text(out, &name, &value);
    }
    out.extend_from_slice(b"}}");
}

fn put_endpoint(out: &mut Vec<u8>, key: &str, service: &str, attributes: &Attributes, names: [&str; 3]) {
    let ip = text_of(attributes, names[1]);
    let port = text_of(attributes, names[2]);
    if service.is_empty() && ip.is_none() && port.is_none() {
        return;
    }
    put_key(out, key);
    out.push(b'{');
    put_text(out, "serviceName", service);
    let ip = ip.unwrap_or_default();
    put_text(out, if ip.contains(':') { "ipv6" } else { "ipv4" }, &ip);
    if let Some(port) = port.and_then(|port| port.parse::<u16>().ok()) {
        put_number(out, "port", port);
    }
    out.push(b'}');
}

fn put_annotation(out: &mut Vec<u8>, event: &Event) {
    out.push(b'{');
    put_number(out, "timestamp", event.ts_ns / 1000);
    put_key(out, "value");
    put_string(out, event.name.as_bytes());
    out.push(b'}');
}

/// Attributes of a span and its resource, with tags for the fields that Zipkin's spans do not have. Each name occurs once.
fn tags(origin: &Origin, span: &Span) -> Vec<(String, String)> {
    let is_endpoint = |name: &str| LOCAL.contains(&name) || REMOTE.contains(&name);
    let of_resource = origin.resource.attributes.iter().filter(|(name, _)| name != "service.name");
    let of_span = span.attributes.iter().filter(|(name, _)| !is_endpoint(name) && name != SHARED);
    let mut tags: Vec<_> =
        of_span.chain(of_resource).map(|(name, value)| (name.clone(), plain_text(value))).collect();
    let mut add = |name: &str, text: &str| {
        if !text.is_empty() {
            tags.push((name.to_owned(), text.to_owned()));
        }
    };
    add("otel.scope.name", &origin.scope.name);
    add("otel.scope.version", &origin.scope.version);
    add("w3c.tracestate", &span.details.trace_state);
    match span.status {
        super::STATUS_ERROR if span.status_message.is_empty() => add("error", "true"),
        super::STATUS_ERROR => add("error", &span.status_message),
        _ => {}
    }
    let mut names = std::collections::BTreeSet::new();
    tags.retain(|(name, _)| names.insert(name.clone()));
    tags
}

fn text_of(attributes: &Attributes, name: &str) -> Option<String> {
    attributes.iter().find(|(other, _)| other == name).map(|(_, value)| plain_text(value))
}

/// A value as text. Lists and maps become JSON.
fn plain_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Empty => String::new(),
        value => {
            let mut text = Vec::new();
            put_plain_value(&mut text, value);
            String::from_utf8_lossy(&text).trim_matches('"').to_owned()
        }
    }
}

/// Appends a member with a text, unless that is empty.
fn put_text(out: &mut Vec<u8>, key: &str, text: &str) {
    if !text.is_empty() {
        put_key(out, key);
        put_string(out, text.as_bytes());
    }
}

fn put_number(out: &mut Vec<u8>, key: &str, number: impl itoa::Integer) {
    put_key(out, key);
    put_integer(out, number);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::zipkin::json_v2;

    #[test]
    fn spans_are_read_again_as_they_were_written() {
        let spans = br#"[{"traceId":"5982fe77008310cc80f1da5e10147517","id":"352bff9a74ca9ad2","parentId":"0000000000000007",
            "name":"get","kind":"CLIENT","timestamp":1741640390000000,"duration":5000,
            "localEndpoint":{"serviceName":"shop","ipv4":"10.0.0.1","port":80},
            "remoteEndpoint":{"serviceName":"db","ipv6":"::1"},
            "annotations":[{"timestamp":1741640390000100,"value":"retry"}],
            "tags":{"http.path":"/x","error":"no room","host.name":"a","otel.scope.name":"lib"}}]"#;
        let decoded = json_v2(spans).unwrap();
        let encoded = trace(&decoded.scopes);
        let text = String::from_utf8_lossy(&encoded).into_owned();
        assert_eq!(json_v2(&encoded).unwrap(), decoded, "{text}");
        for part in
            [r#""serviceName":"shop","ipv4":"10.0.0.1","port":80"#, r#""ipv6":"::1""#, r#""value":"retry""#]
        {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert_eq!(text.matches("no room").count(), 1, "{text}");
        assert_eq!(traces(&[decoded.scopes]), [b"[", &encoded[..], b"]"].concat());
    }
}
