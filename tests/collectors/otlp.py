"""Encodes OTLP requests, and decodes them to records."""

import base64
import json
import re
import time
from collections.abc import Iterator
from typing import Any

from google.protobuf import json_format
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from case import Record

REQUESTS: dict[str, Any] = {
    "logs": ExportLogsServiceRequest,
    "metrics": ExportMetricsServiceRequest,
    "traces": ExportTraceServiceRequest,
}
SERVICES = {
    "logs": "opentelemetry.proto.collector.logs.v1.LogsService",
    "metrics": "opentelemetry.proto.collector.metrics.v1.MetricsService",
    "traces": "opentelemetry.proto.collector.trace.v1.TraceService",
}
LISTS = {
    "logs": ("resourceLogs", "scopeLogs", "logRecords"),
    "metrics": ("resourceMetrics", "scopeMetrics", "metrics"),
    "traces": ("resourceSpans", "scopeSpans", "spans"),
}
IDS = ("traceId", "spanId", "parentSpanId")


def timestamp(nanoseconds: int) -> int | str:
    return "now" if abs(nanoseconds - time.time_ns()) < 600e9 else nanoseconds


def signal_of(request: dict[str, Any]) -> str:
    return next(signal for signal, lists in LISTS.items() if lists[0] in request)


def encode(request: dict[str, Any]) -> bytes:
    """Takes the JSON form of OTLP, in which attributes may be plain maps, and times may be `now` or `now+SECONDS`."""
    expanded: Any = expand("", request, time.time_ns())
    message = json_format.ParseDict(expanded, REQUESTS[signal_of(request)]())
    return bytes(message.SerializeToString())


def expand(key: str, value: object, now: int) -> object:
    if isinstance(value, dict) and key == "attributes":
        kinds = {str: "stringValue", int: "intValue", float: "doubleValue", bool: "boolValue"}
        return [
            {"key": name, "value": item if isinstance(item, dict) else {kinds[type(item)]: item}} for name, item in value.items()
        ]
    if isinstance(value, dict):
        return {name: expand(name, item, now) for name, item in value.items()}
    if isinstance(value, list):
        return [expand("", item, now) for item in value]
    if key in IDS:
        return base64.b64encode(bytes.fromhex(str(value))).decode()
    if key.endswith("UnixNano") and (offset := re.fullmatch(r"now([+-]\d+)?", str(value))):
        return now + int(offset[1] or 0) * 10**9
    return value


def plain(value: dict[str, Any]) -> object:
    if "kvlistValue" in value:
        return {pair["key"]: plain(pair.get("value", {})) for pair in value["kvlistValue"].get("values", [])}
    if "arrayValue" in value:
        return [plain(item) for item in value["arrayValue"].get("values", [])]
    if "intValue" in value:
        return int(value["intValue"])
    return value if "bytesValue" in value else next(iter(value.values()), None)


def flatten(prefix: str, message: dict[str, Any]) -> Record:
    record: Record = {}
    for key, value in message.items():
        if key in ("attributes", "filteredAttributes", "metadata"):
            for pair in value:
                name = f"{prefix}{key}.{pair.get('key', '')}"
                record[f"{name} (repeated)" if name in record else name] = plain(pair.get("value", {}))
        elif key == "body":
            record |= {key: plain(value)} if value else {}
        elif key in IDS:
            record[prefix + key] = base64.b64decode(value).hex()
        elif key.endswith("UnixNano"):
            record[prefix + key] = timestamp(int(value))
        elif isinstance(value, dict):
            record |= flatten(f"{prefix}{key}.", value)
        elif isinstance(value, list) and isinstance(value[0], dict):
            record |= flatten(f"{prefix}{key}.", {str(index): item for index, item in enumerate(value)})
        else:
            record[prefix + key] = value
    # Alloy lists these names in random order.
    if isinstance(hint := record.get("attributes.loki.attribute.labels"), str):
        record["attributes.loki.attribute.labels"] = ",".join(sorted(hint.split(",")))
    return record


def points(metric: dict[str, Any]) -> Iterator[Record]:
    for kind in ("gauge", "sum", "histogram", "exponentialHistogram", "summary"):
        for point in metric.get(kind, {}).pop("dataPoints", []):
            yield {"type": kind} | flatten("", metric) | flatten("", point)


def decode(signal: str, body: bytes) -> Iterator[Record]:
    resources, scopes, items = LISTS[signal]
    for resource in json_format.MessageToDict(REQUESTS[signal].FromString(body)).get(resources, []):
        for scope in resource.pop(scopes, []):
            if "schemaUrl" in scope:
                scope["scope.schemaUrl"] = scope.pop("schemaUrl")
            for item in scope.pop(items, []):
                for record in points(item) if signal == "metrics" else [flatten("", item)]:
                    yield {"signal": signal} | flatten("", resource) | flatten("", scope) | record


def decode_json(text: str | bytes) -> Iterator[Record]:
    request = json.loads(text)
    return decode(signal_of(request), encode(request))
