"""Fills a server, exports all three signals, and checks that DuckDB and pyarrow count what the server counts.

The server restarts before the exports, so the printed peak memory is that of the export of logs.
"""

import argparse
import json
import re
import subprocess
import tempfile
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import duckdb
import pyarrow.parquet

from harness import Server

SECOND_NS = 10**9
END = int(time.time()) - 60
START = END - 7200
FIRST_NS = (START + 60) * SECOND_NS + 123
LINES = '{app=~".+"}'
BATCH_LINES = 10_000
INVALID_ONE_IN = 1000
POINTS = 50


def call(url: str, body: bytes | None = None, content_type: str = "application/json", **params: object) -> bytes:
    request = urllib.request.Request(f"{url}?{urllib.parse.urlencode(params)}", body, {"Content-Type": content_type})
    with urllib.request.urlopen(request, timeout=600) as response:
        return bytes(response.read())


@contextmanager
def server(program: str, folder: Path, query_memory: str) -> Iterator[tuple[str, int]]:
    settings = [
        "ingester.wal.flush_on_shutdown=true",
        f"limits_config.max_query_memory={query_memory}",
        "limits_config.query_timeout=10m",
        "limits_config.ingestion_rate_mb=10000",
        "limits_config.ingestion_burst_size_mb=10000",
        "limits_config.per_stream_rate_limit=10GB",
    ]
    with Server(folder / "data", *settings, program=program) as running:
        yield running.url, running.process.pid
        running.stop()


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, content: bytes) -> bytes:
    return bytes([number << 3 | 2]) + varint(len(content)) + content


def line(number: int) -> bytes:
    text = b'n=%d status=%d request=%016x msg="the order was sent to the warehouse"'
    text %= (number, 200 if number % 7 else 500, number * 0x9E3779B97F4A7C15 % 2**64)
    return text if number % INVALID_ONE_IN else text + b" \xff\xc3"


def push_lines(url: str, count: int, burst: int) -> None:
    """Pushes protobuf, because JSON cannot carry invalid UTF-8. The first `burst` lines share one stream and timestamp."""
    for first in range(0, count, BATCH_LINES):
        streams: dict[int, list[bytes]] = {}
        for number in range(first, min(first + BATCH_LINES, count)):
            position = 0 if number < burst else number
            seconds, nanos = divmod(FIRST_NS + position * 7000 * SECOND_NS // count, SECOND_NS)
            entry = field(1, b"\x08" + varint(seconds) + b"\x10" + varint(nanos)) + field(2, line(number))
            streams.setdefault(position % 20, []).append(field(2, entry))
        labels = b'{app="app-%d", Zone="A", zone="b"}'
        body = b"".join(field(1, field(1, labels % app) + b"".join(entries)) for app, entries in streams.items())
        snappy_literal = varint(len(body)) + b"\xfc" + (len(body) - 1).to_bytes(4, "little") + body
        call(f"{url}/loki/api/v1/push", snappy_literal, "application/x-protobuf")


def push_samples_and_spans(url: str) -> None:
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]}
    times = [FIRST_NS + number * 100 * SECOND_NS for number in range(POINTS + 1)]
    # The flag makes the last point a staleness marker.
    points = [{"timeUnixNano": at, "asDouble": 2, "flags": int(at == times[-1])} for at in times]
    exemplar = {"timeUnixNano": FIRST_NS, "asDouble": 3, "traceId": "1a" * 16}
    histogram = {"timeUnixNano": FIRST_NS, "count": 7, "sum": 15, "positive": {"bucketCounts": [3, 4]}, "exemplars": [exemplar]}
    metrics = [
        {"name": "shop_queue", "gauge": {"dataPoints": points}},
        {"name": "shop_latency", "exponentialHistogram": {"aggregationTemporality": 2, "dataPoints": [histogram]}},
    ]
    body = {"resourceMetrics": [{"resource": resource, "scopeMetrics": [{"metrics": metrics}]}]}
    call(f"{url}/v1/metrics", json.dumps(body).encode())
    attributes = [{"key": "items", "value": {"intValue": 3}}]
    spans = [
        {
            "traceId": f"{number // 5 + 1:032x}",
            "spanId": f"{number + 1:016x}",
            "parentSpanId": f"{number:016x}" if number % 5 else "",
            "name": f"step {number % 5}",
            "startTimeUnixNano": at,
            "endTimeUnixNano": at + 1000,
            "attributes": attributes,
            "events": [{"timeUnixNano": at, "name": "retry", "attributes": attributes}] * (number % 3),
        }
        for number, at in enumerate(times)
    ]
    call(f"{url}/v1/traces", json.dumps({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]}).encode())


def peak_megabytes(pid: int) -> int:
    found = re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) // 1024 if found else 0


def export(program: str, url: str, query: str, file: Path) -> int:
    """Runs `trefoil export`, and returns its peak memory."""
    file.unlink(missing_ok=True)
    options = ["--format", "parquet", "--from", str(START), "--to", str(END), "--addr", url, "--output", str(file)]
    process, peak = subprocess.Popen([program, "export", query, *options]), 0
    while process.poll() is None:
        peak = max(peak, peak_megabytes(process.pid))
        time.sleep(0.02)
    assert process.returncode == 0, query
    return peak


def sql(file: Path, query: str) -> list[Any]:
    return list(duckdb.sql(f"FROM '{file}' SELECT {query}").fetchall())


def expect(found: object, expected: object) -> None:
    assert found == expected, f"{found!r:.300} instead of {expected!r:.300}"


def check_count(file: Path, column: str, expected: int) -> None:
    by_arrow = 0
    for batch in pyarrow.parquet.ParquetFile(file).iter_batches():
        batch.validate(full=True)
        by_arrow += batch.num_rows - batch[column].null_count
    assert expected > 0
    expect((sql(file, f"count({column})")[0][0], by_arrow), (expected, expected))


def count_over_time(url: str, query: str) -> int:
    answer = json.loads(call(f"{url}/api/v1/query", query=f"sum(count_over_time({query}[{END - START}s]))", time=END))
    return int(answer["data"]["result"][0]["value"][1])


def check_lines(url: str, file: Path, count: int) -> None:
    check_count(file, "line", count_over_time(f"{url}/loki", LINES))
    totals = sql(file, r"count(*), count(DISTINCT regexp_extract(line, '\d+')::BIGINT), min(epoch_ns(timestamp))")
    expect(totals, [(count, count, FIRST_NS)])
    expect(sql(file, "DISTINCT labels['Zone'], labels['zone']"), [("A", "b")])
    invalid = {(line(number).decode(errors="replace"), line(number)) for number in range(0, count, INVALID_ONE_IN)}
    expect(set(sql(file, "line, line_bytes WHERE line_bytes IS NOT NULL")), invalid)
    query = LINES + " | logfmt status | status >= 500"
    file.write_bytes(call(f"{url}/trefoil/api/v1/export", query=query, start=START, end=END))
    check_count(file, "line", count_over_time(f"{url}/loki", query))
    expect(sql(file, "DISTINCT parsed['status']"), [("500",)])


def check_samples_and_spans(program: str, url: str, file: Path) -> None:
    export(program, url, '{__name__=~"shop_.+"}', file)
    check_count(file, "value", count_over_time(url, "shop_queue"))
    check_count(file, "histogram", count_over_time(url, "shop_latency"))
    expect(dict(sql(file, "kind, count(*) GROUP BY kind")), {"float": POINTS, "stale": 1, "histogram": 1, "exemplar": 1})
    expect(sql(file, "unnest(histogram.buckets, recursive := true)"), [(1, 2, 3), (2, 4, 4)])
    expect(sql(file, "sum(value), max(exemplar.labels['trace_id'])"), [(2 * POINTS, "1a" * 16)])
    for query in ['{ resource.service.name = "shop" }', "{ .items = 3 }", '{ name = "step 1" } >> {}']:
        export(program, url, query, file)
        answer = json.loads(call(f"{url}/api/metrics/query", q=f"{query} | count_over_time()", start=START, end=END))
        check_count(file, "span_id", int(answer["series"][0]["value"]))
        columns = "max(service_name), max(attributes['items']), max(events[2].attributes['items'])"
        expect(sql(file, columns), [("shop", "3", "3")])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="path of trefoil")
    parser.add_argument("--lines", type=int, default=3000)
    parser.add_argument("--burst", type=int, default=1000, help="lines that share one stream and timestamp")
    parser.add_argument("--query-memory", default="1GB", help="max_query_memory during the export of all lines")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder, file = Path(name), Path(name) / "export.parquet"
        with server(args.program, folder, "1GB") as (url, _):
            push_lines(url, args.lines, args.burst)
            push_samples_and_spans(url)
        with server(args.program, folder, args.query_memory) as (url, pid):
            idle, started = peak_megabytes(pid), time.monotonic()
            command = export(args.program, url, LINES, file)
            print(f"{args.lines:,} lines in {time.monotonic() - started:.1f} s, a file of {file.stat().st_size:,} bytes")
            print(f"peak memory: server {peak_megabytes(pid)} MB ({idle} MB before the export), command {command} MB")
        with server(args.program, folder, "4GB") as (url, _):
            check_lines(url, file, args.lines)
            check_samples_and_spans(args.program, url, file)
    print("DuckDB and pyarrow count what Trefoil counts")


if __name__ == "__main__":
    main()
