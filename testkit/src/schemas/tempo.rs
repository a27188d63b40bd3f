//! Messages of Tempo's API and of OTLP, by the names and types of their public definitions. Fields that only the newest Tempo has are
//! left out, because older versions of Grafana reject them.

use super::Kind::{self, *};
use super::messages;

/// Names with values of any type.
const ATTRIBUTES: Kind = List(&Message(key_value));
const STATUS: Kind = Enum(&["COMPLETE", "PARTIAL"]);
const SPAN_KIND: Kind = Enum(&[
    "SPAN_KIND_UNSPECIFIED",
    "SPAN_KIND_INTERNAL",
    "SPAN_KIND_SERVER",
    "SPAN_KIND_CLIENT",
    "SPAN_KIND_PRODUCER",
    "SPAN_KIND_CONSUMER",
]);

messages! {
    any_value {
        1 stringValue: Text,
        2 boolValue: Bool,
        3 intValue: Int64,
        4 doubleValue: Double,
        5 arrayValue: Message(array),
        6 kvlistValue: Message(key_value_list),
        7 bytesValue: Bytes,
    }
    array {
        1 values: List(&Message(any_value)),
    }
    key_value_list {
        1 values: ATTRIBUTES,
    }
    key_value {
        1 key: Text,
        2 value: Message(any_value),
    }
    resource {
        1 attributes: ATTRIBUTES,
        2 droppedAttributesCount: Uint32,
    }
    scope {
        1 name: Text,
        2 version: Text,
        3 attributes: ATTRIBUTES,
        4 droppedAttributesCount: Uint32,
    }
    event {
        1 timeUnixNano: Fixed64,
        2 name: Text,
        3 attributes: ATTRIBUTES,
        4 droppedAttributesCount: Uint32,
    }
    link {
        1 traceId: Bytes,
        2 spanId: Bytes,
        3 traceState: Text,
        4 attributes: ATTRIBUTES,
        5 droppedAttributesCount: Uint32,
        6 flags: Fixed32,
    }
    span_status {
        2 message: Text,
        3 code: Enum(&["STATUS_CODE_UNSET", "STATUS_CODE_OK", "STATUS_CODE_ERROR"]),
    }
    span {
        1 traceId: Bytes,
        2 spanId: Bytes,
        3 traceState: Text,
        4 parentSpanId: Bytes,
        5 name: Text,
        6 kind: SPAN_KIND,
        7 startTimeUnixNano: Fixed64,
        8 endTimeUnixNano: Fixed64,
        9 attributes: ATTRIBUTES,
        10 droppedAttributesCount: Uint32,
        11 events: List(&Message(event)),
        12 droppedEventsCount: Uint32,
        13 links: List(&Message(link)),
        14 droppedLinksCount: Uint32,
        15 status: Message(span_status),
        16 flags: Fixed32,
    }
    scope_spans {
        1 scope: Message(scope),
        2 spans: List(&Message(span)),
        3 schemaUrl: Text,
    }
    resource_spans {
        1 resource: Message(resource),
        2 scopeSpans: List(&Message(scope_spans)),
        3 schemaUrl: Text,
    }
    /// `/api/traces/{id}`, whose JSON has the field's name in Tempo 1.
    trace {
        1 batches: List(&Message(resource_spans)),
    }
    trace_v2 {
        1 resourceSpans: List(&Message(resource_spans)),
    }
    trace_metrics {
        1 inspectedBytes: Uint64,
    }
    /// `/api/v2/traces/{id}`
    trace_by_id {
        1 trace: Message(trace_v2),
        2 metrics: Message(trace_metrics),
        3 status: STATUS,
        4 message: Text,
    }
    search_metrics {
        1 inspectedTraces: Uint32,
        2 inspectedBytes: Uint64,
        3 totalBlocks: Uint32,
        4 completedJobs: Uint32,
        5 totalJobs: Uint32,
        6 totalBlockBytes: Uint64,
        7 inspectedSpans: Uint64,
    }
    span_match {
        1 spanID: Text,
        2 name: Text,
        3 startTimeUnixNano: Uint64,
        4 durationNanos: Uint64,
        5 attributes: ATTRIBUTES,
    }
    spanset {
        1 spans: List(&Message(span_match)),
        2 matched: Uint32,
        3 attributes: ATTRIBUTES,
    }
    service_stats {
        1 spanCount: Uint32,
        2 errorCount: Uint32,
    }
    trace_match {
        1 traceID: Text,
        2 rootServiceName: Text,
        3 rootTraceName: Text,
        4 startTimeUnixNano: Uint64,
        5 durationMs: Uint32,
        6 spanSet: Message(spanset),
        7 spanSets: List(&Message(spanset)),
        8 serviceStats: Map(&Message(service_stats)),
    }
    /// `/api/search`
    search {
        1 traces: List(&Message(trace_match)),
        2 metrics: Message(search_metrics),
    }
    tag_metrics {
        1 inspectedBytes: Uint64,
        2 totalJobs: Uint32,
        3 completedJobs: Uint32,
        4 totalBlocks: Uint32,
        5 totalBlockBytes: Uint64,
    }
    /// `/api/search/tags`
    tags {
        1 tagNames: List(&Text),
        2 metrics: Message(tag_metrics),
    }
    tag_scope {
        1 name: Text,
        2 tags: List(&Text),
    }
    /// `/api/v2/search/tags`
    tags_v2 {
        1 scopes: List(&Message(tag_scope)),
        2 metrics: Message(tag_metrics),
    }
    /// `/api/search/tag/{name}/values`
    tag_values {
        1 tagValues: List(&Text),
        2 metrics: Message(tag_metrics),
    }
    tag_value {
        1 type: Text,
        2 value: Text,
    }
    /// `/api/v2/search/tag/{name}/values`
    tag_values_v2 {
        1 tagValues: List(&Message(tag_value)),
        2 metrics: Message(tag_metrics),
    }
    sample {
        1 value: Double,
        2 timestampMs: Int64,
    }
    exemplar {
        1 labels: ATTRIBUTES,
        2 value: Double,
        3 timestampMs: Int64,
    }
    series {
        1 labels: ATTRIBUTES,
        2 samples: List(&Message(sample)),
        4 exemplars: List(&Message(exemplar)),
    }
    /// `/api/metrics/query_range`
    range {
        1 series: List(&Message(series)),
        2 metrics: Message(search_metrics),
        3 status: STATUS,
        4 message: Text,
    }
    instant_series {
        1 labels: ATTRIBUTES,
        2 value: Double,
    }
    /// `/api/metrics/query`
    instant {
        1 series: List(&Message(instant_series)),
        2 metrics: Message(search_metrics),
        3 status: STATUS,
        4 message: Text,
    }
}
