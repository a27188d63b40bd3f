"""Compares the counts of requests, errors and log calls that a server has with those in the ledger."""

import json
import time
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlencode

from harness.server import OPENER

from .places import LEDGER

# The counter of requests that the SDK of each service has, and its label for the status.
COUNTERS = {
    "web": ("http_server_request_duration_seconds_count", "http_response_status_code"),
    "catalog": ("http_server_request_duration_seconds_count", "http_response_status_code"),
    "orders": ("http_server_duration_milliseconds_count", "http_status_code"),
    "payments": ("http_server_request_duration_seconds_count", "http_response_status_code"),
}
# The server stores span metrics every 15 seconds.
PATIENCE_S = 40


@dataclass(frozen=True)
class Count:
    name: str
    noted: int
    query: str
    path: str = "/api/v1/query"

    def stored(self, server_url: str) -> float:
        with OPENER.open(f"{server_url}{self.path}?{urlencode({'query': self.query})}", timeout=60) as answer:
            return sum(float(series["value"][1]) for series in json.load(answer)["data"]["result"])


def _counts() -> Iterator[Count]:
    facts = [json.loads(line) for line in LEDGER.read_bytes().splitlines()]
    window = f"{round(time.time() - facts[0]['timeMs'] / 1000) + 2 * PATIENCE_S}s"

    def increase(series: str) -> str:
        return f"sum(increase({series}[{window}] anchored))"

    for service, (counter, label) in COUNTERS.items():
        statuses = [fact["status"] for fact in facts if fact["kind"] == "request" and fact["service"] == service]
        errors = sum(status >= 500 for status in statuses)
        # Go's instrumentation does not count a request that ends in a panic, whose status is 0.
        yield Count(f"{service}: requests, SDK", len(statuses) - statuses.count(0), increase(f'{counter}{{job="{service}"}}'))
        yield Count(f"{service}: errors, SDK", errors, increase(f'{counter}{{job="{service}", {label}=~"5.."}}'))
        spans = f'traces_spanmetrics_calls_total{{service="{service}", span_kind="SPAN_KIND_SERVER"'
        yield Count(f"{service}: requests, span metrics", len(statuses), increase(spans + "}"))
        yield Count(f"{service}: errors, span metrics", errors, increase(spans + ', status_code="STATUS_CODE_ERROR"}'))
    for source in (fact for fact in facts if fact["kind"] == "source"):
        calls = sum(fact["kind"] == "log" and fact["source"] == source["source"] for fact in facts)
        query = f"sum(count_over_time({source['query']} [{window}]))"
        yield Count(f"{source['source']}: log calls", calls, query, "/loki/api/v1/query")


def compare(server_url: str) -> bool:
    """Prints a table of the counts, and returns whether all are equal."""
    counts, deadline = list(_counts()), time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline and any(count.stored(server_url) != count.noted for count in counts):
        time.sleep(2)
    stored = {count: count.stored(server_url) for count in counts}
    print(f"{'':36}{'ledger':>8}{'Trefoil':>8}")
    for count, found in stored.items():
        print(
            f"{count.name:36}{count.noted:8}{found:8g}{'' if found == count.noted else '  differs: ' + count.query}", flush=True
        )
    return all(found == count.noted for count, found in stored.items())
