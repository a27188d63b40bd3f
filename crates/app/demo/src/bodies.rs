//! Encodes the shop's data as push request bodies.

use super::shop::{Activity, Output, Pod, ShopLine, ShopSpan, SpanKind, node_of};
use model::{Labels, LabelsRef, RowRef};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The lines in Loki's protobuf.
pub fn lines_body(activity: &Activity) -> Vec<u8> {
    let mut by_source: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for line in &activity.lines {
        let source = (line.moment.pod(line.service), line.output);
        by_source.entry(source).or_default().push((line, metadata(line)));
    }
    let labels: Vec<_> = by_source.keys().map(|(pod, output)| labels(pod, *output)).collect();
    let streams = labels.iter().zip(by_source.values()).map(|(labels, lines)| {
        let rows = lines.iter().map(|(line, metadata)| RowRef {
            ts_ns: line.ts_ns,
            body: line.text.as_bytes(),
            metadata: metadata.as_ref(),
        });
        (labels.as_ref(), rows.collect())
    });
    wire::loki::encode::push_body(&streams.collect::<Vec<(LabelsRef<'_>, Vec<RowRef<'_>>)>>())
}

/// The labels that `output`'s collector adds. Containers get the labels that the Helm chart gives them.
fn labels(pod: &Pod, output: Output) -> Labels {
    let service = pod.service;
    let job = format!("shop/{service}");
    let host = format!("{service}-1");
    let in_cluster = [("namespace", "shop"), ("pod", pod.name.as_str())];
    let pairs = match output {
        Output::Exporter => {
            [in_cluster, [("deployment_environment_name", "production"), ("service_version", &pod.version)]]
                .concat()
        }
        Output::Stdout | Output::Stderr => {
            let stream = if output == Output::Stdout { "stdout" } else { "stderr" };
            let container = [("container", service), ("node", node_of(service))];
            [in_cluster, container, [("job", &job), ("stream", stream)]].concat()
        }
        Output::File(path) => vec![("filename", path), ("host", &host), ("job", service)],
    };
    Labels::from_pairs(pairs.into_iter().chain([("service_name", service)]))
}

fn metadata(line: &ShopLine) -> Labels {
    let pairs: Vec<_> = line.metadata.iter().map(|(name, value)| (name.replace('.', "_"), value)).collect();
    Labels::from_pairs(pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

/// The spans in OTLP's JSON.
pub fn traces_body(activity: &Activity) -> Vec<u8> {
    let mut by_pod: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for span in &activity.spans {
        by_pod.entry(span.moment.pod(span.service)).or_default().push(span_json(span));
    }
    let resources = by_pod.iter().map(|(pod, spans)| {
        let attributes = json!(pod.attributes().map(attribute));
        let spans = spans.join(",");
        let scope = format!(r#"{{"scope":{{"name":"shop"}},"spans":[{spans}]}}"#);
        format!(r#"{{"resource":{{"attributes":{attributes}}},"scopeSpans":[{scope}]}}"#)
    });
    format!(r#"{{"resourceSpans":[{}]}}"#, resources.collect::<Vec<_>>().join(",")).into_bytes()
}

fn attribute((name, value): (&str, &str)) -> Value {
    json!({"key": name, "value": {"stringValue": value}})
}

/// Formats the text directly, which is several times as fast as a tree of values. Only exceptions have characters to escape.
fn span_json(span: &ShopSpan) -> String {
    let ShopSpan { trace_id, span_id, parent_id, name, start_ns, .. } = span;
    let kind = span.kind as u8;
    let end_ns = start_ns + span.duration_ns;
    let route = name.split_once(" /").filter(|_| span.kind == SpanKind::Server);
    let route =
        route.map(|(method, _)| [("http.request.method", method), ("http.route", &name[method.len() + 1..])]);
    let texts = span.attributes.iter().copied().chain(route.into_iter().flatten());
    let texts = texts.chain(span.user.as_deref().map(|user| ("user.id", user)));
    let texts = texts.map(|(key, text)| format!(r#"{{"key":"{key}","value":{{"stringValue":"{text}"}}}}"#));
    let code = span.status_code.iter();
    let code =
        code.map(|code| format!(r#"{{"key":"http.response.status_code","value":{{"intValue":"{code}"}}}}"#));
    let attributes = texts.chain(code).collect::<Vec<_>>().join(",");
    let status = span.error.map_or(String::new(), |message| format!(r#""code":2,"message":"{message}""#));
    let event = span.exception.map_or(String::new(), |exception| {
        let attributes = exception.attributes().map(attribute);
        json!({"name": "exception", "timeUnixNano": end_ns.to_string(), "attributes": attributes}).to_string()
    });
    format!(
        r#"{{"traceId":"{trace_id}","spanId":"{span_id}","parentSpanId":"{parent_id}","name":"{name}","kind":{kind},
        "startTimeUnixNano":"{start_ns}","endTimeUnixNano":"{end_ns}","attributes":[{attributes}],"events":[{event}],
        "status":{{{status}}}}}"#
    )
}
