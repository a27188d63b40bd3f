use super::name::{TypeSuffix, label_name, metric_name};
use super::translate::{RejectedPoints, TranslationOptions, to_series};
use super::*;
use crate::WireError;
use crate::series::{MetricMetadata, Series, SeriesVisitor};
use model::sample::STALE_BITS;
use proptest::prelude::*;
use serde_json::{Value, json};

/// Collects a translation as text: a line for each sample, exemplar and metadata.
#[derive(Debug, Default)]
struct Lines(Vec<String>);

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn label_text(labels: &[crate::series::Label<'_>]) -> String {
    let mut labels = labels.to_vec();
    labels.sort();
    let pairs: Vec<_> =
        labels.iter().map(|(name, value)| format!("{}={}", text(name), text(value))).collect();
    pairs.join(",")
}

fn value_text(value: f64) -> String {
    if value.to_bits() == STALE_BITS { "stale".to_owned() } else { value.to_string() }
}

impl SeriesVisitor for Lines {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        let name = series.label(b"__name__").map(text).unwrap_or_default();
        let others: Vec<_> = series.labels.iter().copied().filter(|(name, _)| *name != b"__name__").collect();
        let labels = label_text(&others);
        for (ts_ms, value) in &series.floats {
            self.0.push(format!("{name}{{{labels}}} {} @{ts_ms}", value_text(*value)));
        }
        for (ts_ms, h) in &series.histograms {
            self.0.push(format!(
                "{name}{{{labels}}} schema={} zero={}/{} count={} sum={} +{:?}{:?} -{:?}{:?} @{ts_ms}",
                h.schema,
                h.zero_threshold,
                h.zero_count,
                h.count,
                value_text(h.sum),
                h.positive.spans,
                h.positive.counts,
                h.negative.spans,
                h.negative.counts
            ));
        }
        for exemplar in &series.exemplars {
            let exemplar_labels = label_text(&exemplar.labels);
            self.0.push(format!(
                "{name}{{{labels}}} # {{{exemplar_labels}}} {} @{}",
                exemplar.value, exemplar.ts_ms
            ));
        }
        Ok(())
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        let name = text(metadata.name);
        let help = text(metadata.help);
        let unit = text(metadata.unit);
        self.0.push(format!("{name}: {} {unit:?} {help:?}", metadata.kind.name()));
    }
}

fn translated(body: &Value, options: &TranslationOptions) -> (Vec<String>, RejectedPoints) {
    let body = body.to_string();
    let metrics = json::metrics(body.as_bytes()).unwrap();
    let mut lines = Lines::default();
    let rejected = to_series(&metrics, options, &mut lines).unwrap();
    (lines.0, rejected)
}

fn with_suffixes() -> TranslationOptions {
    TranslationOptions { has_suffixes: true, ..TranslationOptions::default() }
}

fn attributes(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect()
}

fn request(resource: &[(&str, &str)], metrics: Value) -> Value {
    json!({"resourceMetrics": [{
        "resource": {"attributes": attributes(resource)},
        "scopeMetrics": [{"scope": {"name": "lib", "version": "1", "attributes": attributes(&[("k.k", "v")])},
            "schemaUrl": "http://s", "metrics": metrics}],
    }]})
}

#[test]
fn metric_names_end_with_unit_and_type() {
    let name = |name: &str, unit: &str, kind| {
        metric_name(name.as_bytes(), unit.as_bytes(), kind, true).unwrap_or_default()
    };
    use TypeSuffix::{Ratio, Total};
    assert_eq!(
        name("http.server.request.duration", "s", TypeSuffix::None),
        "http_server_request_duration_seconds"
    );
    assert_eq!(name("requests", "1", Total), "requests_total");
    assert_eq!(name("total.requests", "{request}", Total), "requests_total");
    assert_eq!(name("cpu.utilization", "1", Ratio), "cpu_utilization_ratio");
    assert_eq!(name("cpu.utilization", "1", TypeSuffix::None), "cpu_utilization");
    assert_eq!(name("memory_bytes", "By", Ratio), "memory_bytes");
    assert_eq!(name("speed", "m/s", Ratio), "speed_meters_per_second");
    assert_eq!(name("rate", "{req}/min", Ratio), "rate_per_min");
    assert_eq!(name("io", "KiBy/s", Total), "io_kibibytes_per_second_total");
    assert_eq!(name("odd", "some thing", Ratio), "odd_some_thing");
    assert_eq!(name("2xx", "", Ratio), "_2xx");
    assert_eq!(name("a__b..c", "", Ratio), "a_b_c");
    assert_eq!(name("ns:rule", "", Ratio), "ns:rule");
    assert_eq!(name("日本", "", Ratio), "");
    let plain = metric_name(b"a__b..c", b"s", Total, false).unwrap();
    assert_eq!(plain, "a__b_c");
}

#[test]
fn attribute_names_become_label_names() {
    let name = |name: &str| label_name(name.as_bytes(), false).map(|name| text(&name));
    assert_eq!(name("http.method").as_deref(), Some("http_method"));
    assert_eq!(name("a..b").as_deref(), Some("a__b"));
    assert_eq!(name("1st").as_deref(), Some("key_1st"));
    assert_eq!(name("_x").as_deref(), Some("key_x"));
    assert_eq!(name(".x").as_deref(), Some("key_x"));
    assert_eq!(name("__x").as_deref(), Some("__x"));
    assert_eq!(name("café").as_deref(), Some("caf_"));
    assert_eq!((name(""), name("__")), (None, None));
}

#[test]
fn numbers_become_gauges_and_counters() {
    let resource = [
        ("service.name", "shop"),
        ("service.namespace", "eu"),
        ("service.instance.id", "i-1"),
        ("host.name", "h"),
        ("k8s.pod", "p"),
    ];
    let point = json!({"timeUnixNano": "2000999999", "asInt": "7", "attributes": attributes(&[("a.b", "1"), ("a_b", "2")]),
        "exemplars": [{"timeUnixNano": "1999000000", "asDouble": 0.5, "traceId": "0123456789abcdef0123456789abcdef",
            "spanId": "00000000000000ff", "filteredAttributes": attributes(&[("x.y", "z")])}]});
    let metrics = json!([
        {"name": "queue.length", "unit": "1", "description": "How long", "gauge": {"dataPoints": [
            {"timeUnixNano": 1_000_000_000, "asDouble": 1.5}, {"timeUnixNano": 2_000_000_000, "flags": 1}]}},
        {"name": "requests", "sum": {"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": [point]}},
        {"name": "open", "sum": {"aggregationTemporality": "AGGREGATION_TEMPORALITY_CUMULATIVE", "dataPoints": [{"asInt": -3}]}},
    ]);
    let options = TranslationOptions { promoted_attributes: vec!["host.name".to_owned()], ..with_suffixes() };
    let (lines, rejected) = translated(&request(&resource, metrics), &options);
    assert_eq!(rejected, RejectedPoints::default());
    let common = "host_name=h,instance=i-1,job=eu/shop";
    let expected = [
        "queue_length_ratio: gauge \"1\" \"How long\"".to_owned(),
        format!("queue_length_ratio{{{common}}} 1.5 @1000"),
        format!("queue_length_ratio{{{common}}} stale @2000"),
        "requests_total: counter \"\" \"\"".to_owned(),
        format!("requests_total{{a_b=1;2,{common}}} 7 @2000"),
        format!(
            "requests_total{{a_b=1;2,{common}}} # \
             {{span_id=00000000000000ff,trace_id=0123456789abcdef0123456789abcdef,x_y=z}} 0.5 @1999"
        ),
        "open: gauge \"\" \"\"".to_owned(),
        format!("open{{{common}}} -3 @0"),
        "target_info: info \"\" \"Target metadata\"".to_owned(),
        "target_info{host_name=h,instance=i-1,job=eu/shop,k8s_pod=p} 1 @0".to_owned(),
        "target_info{host_name=h,instance=i-1,job=eu/shop,k8s_pod=p} 1 @2000".to_owned(),
    ];
    assert_eq!(lines, expected);
}

#[test]
fn histograms_and_summaries_become_several_series() {
    let metrics = json!([
        {"name": "duration", "unit": "s", "histogram": {"aggregationTemporality": 2, "dataPoints": [{
            "timeUnixNano": "1000000000", "count": "6", "sum": 4.5, "bucketCounts": ["1", "2", "3"],
            "explicitBounds": [0.1, 1], "attributes": attributes(&[("le", "mine")]),
            "exemplars": [{"asDouble": 0.5, "timeUnixNano": "1000000", "spanId": "0000000000000001"}, {"asDouble": 9}]}]}},
        {"name": "sizes", "unit": "By", "summary": {"dataPoints": [{"count": "2", "sum": 3,
            "quantileValues": [{"quantile": 0.5, "value": 1}, {"quantile": 1, "value": 2}]}]}},
    ]);
    let (lines, _) = translated(&request(&[], metrics), &with_suffixes());
    assert_eq!(
        lines,
        [
            "duration_seconds: histogram \"s\" \"\"",
            "duration_seconds_sum{le=mine} 4.5 @1000",
            "duration_seconds_count{le=mine} 6 @1000",
            "duration_seconds_bucket{le=0.1} 1 @1000",
            "duration_seconds_bucket{le=1} 3 @1000",
            "duration_seconds_bucket{le=1} # {span_id=0000000000000001} 0.5 @1",
            "duration_seconds_bucket{le=+Inf} 6 @1000",
            "duration_seconds_bucket{le=+Inf} # {} 9 @0",
            "sizes_bytes: summary \"By\" \"\"",
            "sizes_bytes_sum{} 3 @0",
            "sizes_bytes_count{} 2 @0",
            "sizes_bytes{quantile=0.5} 1 @0",
            "sizes_bytes{quantile=1} 2 @0",
        ]
    );
}

#[test]
fn exponential_histograms_become_native_ones() {
    let point = |scale: i32| {
        json!({"timeUnixNano": "1000000000", "count": "10", "sum": 2.5, "scale": scale, "zeroCount": "1",
            "positive": {"offset": -1, "bucketCounts": ["1", "2", "0", "3"]},
            "negative": {"offset": 3, "bucketCounts": ["3"]}})
    };
    let metrics = json!([{"name": "e", "exponentialHistogram": {"aggregationTemporality": 2,
        "dataPoints": [point(8), point(9), point(-5), {"scale": 0, "flags": 1, "timeUnixNano": "2000000000"}]}}]);
    let (lines, rejected) = translated(&request(&[], metrics), &with_suffixes());
    assert_eq!(
        lines,
        [
            "e: histogram \"\" \"\"",
            "e{} schema=8 zero=0.0000000000000000000000000000000000000000000000000000000000000000000000000000000000000000\
             0000000000000000000000000000000000000001/1 count=10 sum=2.5 +[(0, 2), (1, 1)][1.0, 2.0, 3.0] -[(4, 1)][3.0] @1000",
            "e{} schema=8 zero=0.0000000000000000000000000000000000000000000000000000000000000000000000000000000000000000\
             0000000000000000000000000000000000000001/1 count=10 sum=2.5 +[(0, 3)][1.0, 2.0, 3.0] -[(2, 1)][3.0] @1000",
            "e{} schema=0 zero=0.0000000000000000000000000000000000000000000000000000000000000000000000000000000000000000\
             0000000000000000000000000000000000000001/0 count=0 sum=stale +[][] -[][] @2000",
        ]
    );
    let reason = "metric \"e\": scale -5 is coarser than -4; send finer buckets".to_owned();
    assert_eq!(rejected, RejectedPoints { count: 1, reasons: vec![reason] });
}

#[test]
fn points_that_cannot_be_translated_are_rejected_with_reasons() {
    let metrics = json!([
        {"name": "delta", "sum": {"aggregationTemporality": 1, "dataPoints": [{}, {}]}},
        {"name": "unset", "histogram": {"dataPoints": [{}]}},
        {"name": "…", "gauge": {"dataPoints": [{}]}},
        {"name": "half", "gauge": {"dataPoints": [{"attributes": attributes(&[("", "x")])}, {"asInt": 1}]}},
    ]);
    let (lines, rejected) = translated(&request(&[], metrics), &with_suffixes());
    assert_eq!(lines, ["half: gauge \"\" \"\"", "half{} 1 @0"]);
    assert_eq!(rejected.count, 5);
    let starts = [
        "metric \"delta\": its aggregation",
        "metric \"unset\": its",
        "metric \"…\": the name",
        "metric \"half\": attribute \"\"",
    ];
    for (reason, start) in rejected.reasons.iter().zip(starts) {
        assert!(reason.starts_with(start), "{reason}");
    }
    assert_eq!(rejected.reasons.len(), starts.len());
}

#[test]
fn scopes_become_labels_if_the_option_is_set() {
    let metrics = json!([{"name": "m.m", "unit": "s", "gauge": {"dataPoints": [{"asInt": 1}]}}]);
    let options = TranslationOptions { has_scope_labels: true, ..TranslationOptions::default() };
    let (lines, _) = translated(&request(&[], metrics), &options);
    let labels = "otel_scope_k_k=v,otel_scope_name=lib,otel_scope_schema_url=http://s,otel_scope_version=1";
    assert_eq!(lines[1..], [format!("m_m{{{labels}}} 1 @0")]);
}

#[test]
fn target_info_is_repeated_over_long_times() {
    let at = |seconds: u64| json!({"timeUnixNano": (seconds * 1_000_000_000).to_string()});
    let times = |times: &[u64]| {
        let points: Vec<_> = times.iter().map(|seconds| at(*seconds)).collect();
        let metrics = json!([{"name": "g", "gauge": {"dataPoints": points}}]);
        let options = TranslationOptions { has_identifying_attributes: true, ..with_suffixes() };
        let (lines, _) = translated(&request(&[("service.name", "s"), ("x", "y")], metrics), &options);
        lines.into_iter().filter(|row| row.starts_with("target_info{")).collect::<Vec<_>>()
    };
    let row = |seconds: u64| format!("target_info{{job=s,service_name=s,x=y}} 1 @{}", seconds * 1000);
    assert_eq!(times(&[400, 0]), [row(0), row(150), row(300), row(400)]);
    assert_eq!(times(&[0, 10_000_000_000]), [row(10_000_000_000)]);
    let none = request(&[("service.name", "s")], json!([{"name": "g", "gauge": {"dataPoints": [{}]}}]));
    assert_eq!(translated(&none, &with_suffixes()).0.len(), 2, "the resource has no further attributes");
}

/// A request in protobuf with a data point of every type, encoded without the code under test.
fn protobuf() -> Vec<u8> {
    fn eights(number: u8, bits: &[u64]) -> Vec<u8> {
        let bytes: Vec<u8> = bits.iter().flat_map(|bits| bits.to_le_bytes()).collect();
        message(number, &bytes)
    }
    fn eight(number: u8, bits: u64) -> Vec<u8> {
        [&[number << 3 | 1][..], &bits.to_le_bytes()].concat()
    }
    fn small(number: u8, value: u8) -> Vec<u8> {
        vec![number << 3, value]
    }
    fn message(number: u8, bytes: &[u8]) -> Vec<u8> {
        let mut out = vec![number << 3 | 2];
        model::varint::put_bytes(&mut out, bytes);
        out
    }
    let attribute = [message(1, b"k"), message(2, &message(1, b"v"))].concat();
    let exemplar =
        [eight(2, 5_000_000), eight(6, 3), message(4, &[1; 8]), message(5, &[2; 16]), message(7, &attribute)];
    let number = |value: Vec<u8>| {
        [message(7, &attribute), eight(3, 1_000_000), value, message(5, &exemplar.concat()), small(8, 0)]
            .concat()
    };
    let gauge = message(1, &number(eight(4, 1.5f64.to_bits())));
    let sum = [message(1, &number(eight(6, -2i64 as u64))), small(2, 2), small(3, 1)].concat();
    let histogram = [
        eight(3, 1_000_000),
        eight(4, 3),
        eight(5, 2f64.to_bits()),
        eights(6, &[1, 2]),
        eights(7, &[1f64.to_bits()]),
        message(9, &attribute),
        message(8, &exemplar.concat()),
    ];
    let histogram = [message(1, &histogram.concat()), small(2, 2)].concat();
    let side = |offset: u8| [small(1, offset), message(2, &[1, 2])].concat();
    let exponential = [
        message(1, &attribute),
        eight(3, 1_000_000),
        eight(4, 7),
        eight(5, 2f64.to_bits()),
        small(6, 4),
        eight(7, 1),
        message(8, &side(1)),
        message(9, &side(2)),
        eight(14, 0.5f64.to_bits()),
    ];
    let exponential = [message(1, &exponential.concat()), small(2, 2)].concat();
    let quantile = [eight(1, 0.5f64.to_bits()), eight(2, 9f64.to_bits())].concat();
    let summary = [
        message(7, &attribute),
        eight(3, 1_000_000),
        eight(4, 2),
        eight(5, 1f64.to_bits()),
        message(6, &quantile),
    ];
    let summary = message(1, &summary.concat());
    let metric = |number: u8, data: &[u8]| {
        message(2, &[message(1, b"m"), message(2, b"help"), message(3, b"s"), message(number, data)].concat())
    };
    let scope = [
        message(1, &[message(1, b"lib"), message(2, b"1"), message(3, &attribute)].concat()),
        metric(5, &gauge),
        metric(7, &sum),
        metric(9, &histogram),
        metric(10, &exponential),
        metric(11, &summary),
        message(3, b"url"),
    ];
    message(1, &[message(1, &message(1, &attribute)), message(2, &scope.concat())].concat())
}

#[test]
fn protobuf_and_json_decode_to_the_same() {
    let attribute = json!([{"key": "k", "value": {"stringValue": "v"}}]);
    let exemplar = json!([{"timeUnixNano": 5_000_000, "asInt": 3, "spanId": "01".repeat(8), "traceId": "02".repeat(16),
        "filteredAttributes": attribute}]);
    let number = |name: &str, value: Value| json!([{"attributes": attribute, "time_unix_nano": "1000000", name: value, "exemplars": exemplar}]);
    let metric =
        |kind: &str, data: Value| json!({"name": "m", "description": "help", "unit": "s", kind: data});
    let body = json!({"resource_metrics": [{"resource": {"attributes": attribute}, "scope_metrics": [{
        "scope": {"name": "lib", "version": "1", "attributes": attribute}, "schemaUrl": "url", "metrics": [
            metric("gauge", json!({"dataPoints": number("asDouble", json!(1.5))})),
            metric("sum", json!({"data_points": number("asInt", json!("-2")), "aggregationTemporality": 2, "isMonotonic": true})),
            metric("histogram", json!({"aggregationTemporality": 2, "dataPoints": [{"timeUnixNano": 1_000_000, "count": 3,
                "sum": 2, "bucketCounts": [1, "2"], "explicitBounds": [1], "attributes": attribute, "exemplars": exemplar}]})),
            metric("exponentialHistogram", json!({"aggregationTemporality": 2, "dataPoints": [{"attributes": attribute,
                "timeUnixNano": 1_000_000, "count": 7, "sum": 2, "scale": 2, "zeroCount": 1, "zeroThreshold": 0.5,
                "positive": {"offset": -1, "bucketCounts": [1, 2]}, "negative": {"offset": 1, "bucketCounts": [1, 2]}}]})),
            metric("summary", json!({"dataPoints": [{"attributes": attribute, "timeUnixNano": 1_000_000, "count": 2, "sum": 1,
                "quantileValues": [{"quantile": 0.5, "value": 9}]}]})),
        ]}]}]})
    .to_string();
    let protobuf = protobuf();
    assert_eq!(proto::metrics(&protobuf).unwrap(), json::metrics(body.as_bytes()).unwrap());
    assert_eq!(proto::metrics(b"\x0a\x09x").unwrap_err().to_string(), "unexpected EOF");
}

#[test]
fn null_is_an_absent_member_and_no_point_fails_its_request() {
    let request = |points: &str| {
        let metric = format!(r#"{{"name": "g", "unit": null, "gauge": {{"dataPoints": [{points}]}}}}"#);
        format!(
            r#"{{"resourceMetrics": [{{"resource": null, "scopeMetrics": [{{"metrics": [{metric}]}}]}}]}}"#
        )
    };
    let valid = r#"{"asDouble": null, "flags": null, "attributes": [{"key": "k", "value": {"doubleValue": null}}]},
        {"asInt": 5, "asDouble": null}, {"asDouble": null, "asInt": 6}, {"asInt": null, "asDouble": 7}"#;
    let values = |metrics: MetricsData<'_>| {
        let MetricData::Gauge(points) = &metrics.resources[0].scopes[0].metrics[0].data else {
            panic!("no gauge")
        };
        Vec::from_iter(points.iter().map(|point| point.value.to_string()))
    };
    let rewritten = json_to_proto::metrics(request(valid).as_bytes()).unwrap();
    assert_eq!(values(proto::metrics(&rewritten).unwrap()), ["NaN", "5", "6", "7"]);
    let mixed = request(&format!(r#"{{"asInt": "many"}}, {valid}, {{"timeUnixNano": 1.5}}"#));
    let mut points = json_to_proto::PointCounts::default();
    assert_eq!(json_to_proto::counted_metrics(mixed.as_bytes(), &mut points).unwrap(), rewritten);
    assert_eq!((points.valid, points.invalid.count), (4, 2));
    // A gauge with an empty point, and one that ends within its value.
    let damaged = proto::metrics(b"\x0a\x0b\x12\x09\x12\x07\x2a\x05\x0a\x00\x0a\x01\x21").unwrap();
    assert_eq!(damaged.resources[0].scopes[0].metrics[0].invalid_points.count, 1);
    assert_eq!(values(damaged).len(), 1);
    let metrics = json::metrics(mixed.as_bytes()).unwrap();
    let rejected = to_series(&metrics, &with_suffixes(), &mut Lines::default()).unwrap();
    assert!(rejected.count == 2 && rejected.reasons[0].contains("many"), "{rejected:?}");
    assert_eq!(values(metrics), ["NaN", "5", "6", "7"]);
    let logs = br#"{"resourceLogs": [{"scopeLogs": [{"logRecords": [{"severityNumber": null, "traceId": null}]}]}]}"#;
    assert_eq!(crate::otlp::json::logs(logs).unwrap().record_count(), 1);
}

proptest! {
    #[test]
    fn any_bytes_are_decoded_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..100), at in any::<u16>()) {
        let mut body = protobuf();
        let at = usize::from(at) % body.len();
        body.splice(at..at + 1, bytes.iter().take(4).copied());
        for body in [&bytes, &body] {
            for metrics in [proto::metrics(body), json::metrics(body)].into_iter().flatten() {
                let options = TranslationOptions { promoted_attributes: vec!["k".to_owned()], has_scope_labels: true, ..with_suffixes() };
                to_series(&metrics, &options, &mut Lines::default()).unwrap();
            }
        }
    }
}

#[test]
fn names_can_keep_their_dots() {
    let point =
        json!({"asInt": "5", "timeUnixNano": "1000000", "attributes": attributes(&[("http.method", "GET")])});
    let sum = json!({"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": [point]});
    let body = request(&[], json!([{"name": "http.time_total", "unit": "s", "sum": sum}]));
    for (has_suffixes, name) in [(false, "http.time_total"), (true, "http.time_seconds_total")] {
        let (lines, _) =
            translated(&body, &TranslationOptions { has_suffixes, keeps_utf8: true, ..Default::default() });
        assert!(lines.iter().any(|line| line.contains(name) && line.contains("http.method")), "{lines:?}");
    }
}

#[test]
fn the_old_name_of_scopes_is_read_in_all_signals() {
    let decoded = |scope: &str| {
        let body = |signal: &str, list: &str| {
            let item = json!({"name": "a", "severityText": "b", "traceId": "1".repeat(32), "spanId": "2".repeat(16), "startTimeUnixNano": "1"});
            let scopes = json!([{"scope": {"name": "library"}, list: [item]}]);
            json!({format!("resource{signal}"): [{format!("scope{signal}"): scopes}]})
                .to_string()
                .replace("scope", scope)
                .into_bytes()
        };
        let metrics = body("Metrics", "metrics");
        let logs = body("Logs", "logRecords");
        let spans = body("Spans", "spans");
        [
            format!("{:?}", super::json::metrics(&metrics).unwrap()),
            format!("{:?}", crate::otlp::json::logs(&logs).unwrap()),
            format!("{:?}", crate::otlp::traces::json::traces(&spans).unwrap()),
            text(&json_to_proto::metrics(&metrics).unwrap()),
            text(&json_to_proto::logs(&logs).unwrap()),
        ]
    };
    assert_eq!(decoded("instrumentationLibrary"), decoded("scope"));
    assert!(decoded("unknown").iter().zip(decoded("scope")).all(|(empty, whole)| *empty != whole));
}

#[test]
fn a_derived_instance_never_changes_and_gives_way_to_any_other() {
    let options = TranslationOptions { keeps_series_apart: true, ..TranslationOptions::default() };
    let series = |resource: &[(&str, &str)], own: &[(&str, &str)]| {
        let point = json!({"attributes": attributes(own), "asInt": 1});
        let body = request(resource, json!([{"name": "m", "gauge": {"dataPoints": [point]}}]));
        translated(&body, &options).0.swap_remove(1)
    };
    let name = ("service.name", "web");
    let sdk = ("telemetry.sdk.language", "nodejs");
    let host = ("host.name", "web-1");
    let pid = ("process.pid", "42");
    assert_eq!(
        series(&[name, pid, host, sdk], &[]),
        "m{host_name=web-1,instance=3e5b502e1f5cb1f6,job=web} 1 @0"
    );
    assert_eq!(series(&[name, sdk], &[]), "m{job=web} 1 @0");
    assert_eq!(series(&[name, pid], &[("instance", "db")]), "m{instance=db,job=web} 1 @0");
    assert_eq!(
        series(&[name, host, ("service.instance.id", "7")], &[("instance", "db"), ("job", "web")]),
        "m{exported_instance=db,host_name=web-1,instance=7,job=web} 1 @0"
    );
}
