"""Measures joins, and asks the ten questions of docs/guide/query/example-queries.md.

    python measure_joins.py PROGRAM              # 1 GB of lines and a million spans; trace ids are metadata
    python measure_joins.py PROGRAM --ids text   # the same, with trace ids in the text of lines
    python measure_joins.py PROGRAM --demo       # only the questions, over `trefoil demo`

Needs Linux. docs/internals/design/queries.md#joins explains the output.
"""

import argparse
import json
import random
import re
import statistics
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import Server

SECOND_NS = 10**9
MS_NS = 10**6
HOUR_S = 3600
RUNS = 15
QUESTIONS = Path(__file__).parents[3] / "docs/guide/query/example-queries.md"
SHOP = '{namespace="shop"}'
EXHAUSTED = '{service_name="payment"} |= "exhausted"'
SETTINGS = (
    "query_range.cache_results=false",
    "limits_config.ingestion_rate_mb=10000",
    "limits_config.ingestion_burst_size_mb=10000",
    "limits_config.per_stream_rate_limit=10GB",
    "limits_config.per_stream_rate_limit_burst=10GB",
    "limits_config.metrics_generator_processors=[]",
)

Answer = dict[str, Any]


@dataclass(frozen=True)
class Query:
    language: str
    text: str


def count(lines: str) -> Query:
    return Query("logql", f"sum(count_over_time({lines} [1h]))")


def spans(text: str) -> Query:
    return Query("traceql", f"{text} | count_over_time()")


def comparisons(ids: str) -> list[tuple[str, Query, Query, Query]]:
    """Each join with two queries that read the same rows and the same fields, and join nothing."""
    reads_id = '| trace_id=~".*00"' if ids == "metadata" else '|~ "trace_id=[0-9a-f]{30}00"'
    all_lines, exhausted = count(f"{SHOP} {reads_id}"), count(f"{EXHAUSTED} {reads_id}")
    orders, requests = '{service_name="checkout"} | json', "sum(increase(http_requests_total[1h]))"
    slow, failed = spans("{ trace:duration > 2s }"), spans("{ status = error }")
    return [
        ("lines of slow traces", count(f"{SHOP} | trace.duration > 2s"), slow, all_lines),
        ("lines of failed traces", count(f"{SHOP} | trace.status = error"), failed, all_lines),
        ("lines of all traces", count(f"{SHOP} | trace in traceql({{}})"), spans("{}"), all_lines),
        ("lines by lines", count(f"{SHOP} | trace in logql({EXHAUSTED})"), exhausted, all_lines),
        ("spans by lines", spans(f"{{ trace:id in logql({EXHAUSTED}) }}"), exhausted, spans("{}")),
        (
            "lines by a field",
            count(f"{orders} | order in logql({EXHAUSTED} | logfmt)"),
            count(f'{EXHAUSTED} | logfmt | order=~".*0"'),
            count(f'{orders} | order=~".*0"'),
        ),
        (
            "metrics with lines",
            Query("promql", f"logql({all_lines.text}) / {requests}"),
            all_lines,
            Query("promql", requests),
        ),
    ]


class Client:
    """Asks a server about the hour before the present minute."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.end_s = int(time.time()) // 60 * 60

    def call(self, path: str, body: str | None = None) -> bytes:
        return self.server.call(path, None if body is None else body.encode())

    def cpu_ms(self) -> float:
        return self.server.cpu_s() * 1000

    def ask(self, query: Query) -> Answer:
        """Answer for the last hour."""
        parameters: dict[str, Any] = {"start": self.end_s - HOUR_S, "end": self.end_s}
        if query.language == "traceql":
            path, parameters["q"] = "/tempo/api/metrics/query", query.text
        elif query.text.startswith("{"):
            path, parameters["query"] = "/loki/api/v1/query_range", query.text
        else:
            path = "/loki/api/v1/query" if query.language == "logql" else "/prometheus/api/v1/query"
            parameters = {"query": query.text, "time": self.end_s}
        return dict(json.loads(self.call(f"{path}?{urllib.parse.urlencode(parameters)}")))

    def measure(self, query: Query) -> tuple[float, float, Answer]:
        """Median CPU time and least wall time in milliseconds, with warm caches, and the answer."""
        answer, cpu, wall = self.ask(query), [], []
        for _ in range(RUNS):
            cpu_ms, started = self.cpu_ms(), time.monotonic()
            self.ask(query)
            cpu.append(self.cpu_ms() - cpu_ms)
            wall.append((time.monotonic() - started) * 1000)
        return statistics.median(cpu), min(wall), answer


class Shop:
    """The shop of the demo with more customers, and with debug lines."""

    def __init__(self, ids: str) -> None:
        self.random = random.Random(7)
        self.has_ids_in_text = ids == "text"
        self.lines: dict[str, list[str]] = defaultdict(list)
        self.spans: dict[str, list[str]] = defaultdict(list)
        self.requests: Counter[tuple[str, int]] = Counter()
        self.totals: Counter[str] = Counter()
        self.trace = ""

    def line(self, service: str, ts_ns: int, text: str) -> None:
        metadata = f',{{"trace_id":"{self.trace}"}}'
        if self.has_ids_in_text:
            metadata = ""
            is_json = text[0] == "{"
            text = f'{text[:-1]},"trace_id":"{self.trace}"}}' if is_json else f"{text} trace_id={self.trace}"
        self.totals["lines"] += 1
        self.totals["bytes"] += len(text)
        escaped = text.replace('"', '\\"')
        self.lines[service].append(f'["{ts_ns}","{escaped}"{metadata}]')

    def span(self, service: str, name: str, parent: str, times: tuple[int, int], status: int) -> str:
        span, (start_ns, ms) = f"{self.random.getrandbits(64) | 1:016x}", times
        self.totals["spans"] += 1
        self.requests[service, status] += "bank" not in name
        self.spans[service].append(
            f'{{"traceId":"{self.trace}","spanId":"{span}","parentSpanId":"{parent}","name":"{name}",'
            f'"startTimeUnixNano":"{start_ns}","endTimeUnixNano":"{start_ns + ms * MS_NS}",'
            f'"status":{{"code":{0 if status == 200 else 2}}}}}'
        )
        return span

    def request(self, ts_ns: int, is_faulty: bool) -> None:
        self.trace, number = f"{self.random.getrandbits(128):032x}", self.random.randrange
        if number(3) == 0:
            route, (status, ms) = "POST /checkout", self.check_out(ts_ns, is_faulty)
        else:
            route, status, ms = "GET /items", 200, number(5, 32)
            page = self.span("frontend", route, "", (ts_ns, ms), 200)
            self.span("stock", "list items", page, (ts_ns + MS_NS, ms - 2), 200)
            self.line("stock", ts_ns, f"INFO  [http-7] org.shop.Stock - listed {number(5, 40)} items")
        access = f'10.0.3.{number(2, 250)} - - [-] "{route} HTTP/1.1" {status} {number(300, 9000)}'
        self.line("nginx", ts_ns + ms * MS_NS, f'{access} "-" "-"')
        self.line("frontend", ts_ns + ms * MS_NS, f'{{"res":{{"statusCode":{status}}},"responseTime":{ms}}}')
        for at in range(15):
            bits = self.random.getrandbits(40)
            self.line(
                "stock",
                ts_ns + at + 1,
                f"DEBUG [http-{bits & 15}] org.shop.stock.ItemCache - looked up item {bits >> 20} in "
                f"region eu-central-1 for warehouse {bits >> 4 & 63}: entry is fresh, age {bits >> 10 & 1023} ms, "
                "policy least-recently-used, origin catalogue.shop.internal",
            )

    def check_out(self, ts_ns: int, is_faulty: bool) -> tuple[int, int]:
        number = self.random.randrange
        fails, ms = is_faulty and number(10) < 7, number(900, 2400) if is_faulty else number(40, 160)
        order, (outer, inner) = 10**6 + self.totals["spans"], (502, 503) if fails else (200, 200)
        page = self.span("frontend", "POST /checkout", "", (ts_ns, ms + 20), outer)
        checkout = self.span("checkout", "place order", page, (ts_ns + MS_NS, ms + 18), outer)
        self.span("stock", "reserve items", checkout, (ts_ns + 2 * MS_NS, 9), 200)
        payment = self.span("payment", "charge card", checkout, (ts_ns + 11 * MS_NS, ms + 3), inner)
        self.span("payment", "POST bank.example/charge", payment, (ts_ns + 12 * MS_NS, ms), inner)
        self.line("stock", ts_ns, f"INFO  [http-7] org.shop.Stock - reserved items of order {order}")
        if is_faulty:
            self.line("payment", ts_ns, f'level=warn msg="waiting for a connection" order={order}')
        result = 'error msg="connection pool exhausted"' if fails else 'info msg="card charged"'
        self.line("payment", ts_ns + ms * MS_NS, f"level={result} took={ms}ms order={order}")
        level, message = ("error", "order failed") if fails else ("info", "order placed")
        self.line("checkout", ts_ns + ms * MS_NS, f'{{"level":"{level}","msg":"{message}","order":{order}}}')
        return outer, ms + 20

    def send(self, client: Client, second: int, is_faulty: bool) -> None:
        streams = (
            f'{{"stream":{{"namespace":"shop","service_name":"{service}"}},"values":[{",".join(lines)}]}}'
            for service, lines in self.lines.items()
        )
        client.call("/loki/api/v1/push", f'{{"streams":[{",".join(streams)}]}}')
        resources = (
            f'{{"resource":{{"attributes":{json.dumps(attributes({"service.name": service}))}}},'
            f'"scopeSpans":[{{"spans":[{",".join(rows)}]}}]}}'
            for service, rows in self.spans.items()
        )
        client.call("/otlp/v1/traces", f'{{"resourceSpans":[{",".join(resources)}]}}')
        self.lines.clear()
        self.spans.clear()
        samples = [
            ("http_requests_total", {"service": service, "status": str(status)}, value)
            for (service, status), value in self.requests.items()
        ]
        samples.append(("payment_pool_connections", {"state": "used"}, 10 if is_faulty else 3))
        metrics = []
        for name, labels, value in samples:
            point = {"timeUnixNano": str(second * SECOND_NS), "asDouble": value}
            points = [{**point, "attributes": attributes(labels)}]
            metrics.append({"name": name, "gauge": {"dataPoints": points}})
        body = {"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}
        client.call("/otlp/v1/metrics", json.dumps(body))


def attributes(pairs: dict[str, str]) -> list[dict[str, Any]]:
    return [{"key": key, "value": {"stringValue": value}} for key, value in pairs.items()]


def fill(client: Client, ids: str, per_second: int) -> None:
    shop = Shop(ids)
    for offset in range(HOUR_S):
        second, is_faulty = client.end_s - HOUR_S + offset, 400 <= offset % 720 < 580
        for at in range(per_second):
            shop.request(second * SECOND_NS + at * SECOND_NS // per_second + 1, is_faulty)
        if offset % 5 == 4:
            shop.send(client, second, is_faulty)
    for path in ["/flush", "/compact"]:
        client.call(path, "")
    print(f"{shop.totals['lines']} lines, {shop.totals['bytes'] / 1e9:.2f} GB, {shop.totals['spans']} spans")


def summary(answer: Answer) -> str:
    """The answer on one line."""
    if "data" not in answer:
        series = answer.get("series", [])
        cells = [([label["value"]["stringValue"] for label in s["labels"]], s["value"]) for s in series]
    elif answer["data"]["resultType"] == "streams":
        lines = [line for stream in answer["data"]["result"] for line in stream["values"]]
        return f"{len(lines)} lines, such as {lines[0][1]}" if lines else "no lines"
    else:
        cells = [(list(one["metric"].values()), one["value"][1]) for one in answer["data"]["result"]]
    return "; ".join(f"{' '.join(labels)} {float(value):.7g}".strip() for labels, value in cells)


def ask_questions(client: Client) -> None:
    blocks = re.findall(r"```(logql|promql|traceql)\n(.*?)\n```", QUESTIONS.read_text(), re.DOTALL)
    for number, (language, text) in enumerate(blocks, 1):
        cpu_ms, wall_ms, answer = client.measure(Query(language, text))
        print(f"question {number}: {cpu_ms:.0f} ms CPU, {wall_ms:.0f} ms wall: {summary(answer)}")


def compare(client: Client, ids: str) -> None:
    """Prints the cost of each join, and its ratio to that of two separate queries."""
    for name, join, first, second in comparisons(ids):
        cpu_ms, _, answer = client.measure(join)
        first_ms, second_ms = client.measure(first)[0], client.measure(second)[0]
        ratio = cpu_ms / (first_ms + second_ms)
        memory = ""
        if join.language == "logql":
            parameters = urllib.parse.urlencode({"query": join.text, "time": client.end_s, "run": "true"})
            actual = json.loads(client.call(f"/loki/api/v1/explain?{parameters}"))["data"]["actual"]
            memory = f", {actual['peakMemoryBytes'] / 1e6:.0f} MB"
        separate = f"{first_ms:.0f} + {second_ms:.0f} ms"
        print(f"{name}: {cpu_ms:.0f} ms CPU{memory}; apart {separate}; {ratio:.2f}; {summary(answer)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--ids", choices=["metadata", "text"], default="metadata")
    parser.add_argument("--requests-per-second", type=int, default=93)
    parser.add_argument("--demo", action="store_true")
    options = parser.parse_args()
    arguments = ["demo"] if options.demo else []
    with (
        tempfile.TemporaryDirectory() as directory,
        Server(Path(directory), *SETTINGS, program=options.program, arguments=arguments) as server,
    ):
        client = Client(server)
        if options.demo:
            # The demo sends the rows of the last hour first.
            time.sleep(20)
            ask_questions(client)
            return
        fill(client, options.ids, options.requests_per_second)
        if options.ids == "metadata":
            ask_questions(client)
        compare(client, options.ids)


if __name__ == "__main__":
    main()
