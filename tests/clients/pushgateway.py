"""Compares Trefoil with a Pushgateway that Prometheus scrapes: the status of each request, and all series after it.

    pushgateway.py compare URL SEED COUNT   sends random requests to both; the server at URL must be empty
    pushgateway.py record FILE              replaces the statuses and series in FILE by those of the Pushgateway

`prometheus` and `prometheus-pushgateway` must be on the PATH. `crates/trefoil/tests/it/pushgateway.rs` replays the
recorded file.
"""

import base64
import collections
import contextlib
import gzip
import json
import random
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import HOST, free_port

Step = dict[str, Any]

KEYS = ["job/a", "job/b", "job/a/x/1", "job/a/x@base64/Mg==", "job@base64/YS9i/instance/h%20%C3%A4+", "job/a/y/1/x/2"]
BAD_KEYS = ["job/a/x", "job/a/__x/1", "job/a/x@base64/!", "job@base64/=", "job/a/1x/1"]
LABELS = ["", 'x="1"', 'x="2"', 'job="other",z="3"', r'instance="i",z="a\"\\\n"']
BAD_LINES = ["t 1 1000", "a-b 1", "m", "m one", 'r{__x="1"} 1', 'd{x="1",x="2"} 1', "l 1\n# TYPE l gauge"]


def family(rng: random.Random, name: str) -> list[str]:
    kinds = {"c": "counter", "g": "gauge", "h": "histogram", "s": "summary", "u": ""}
    kind = kinds[name] if rng.random() < 0.95 else "gauge"
    lines = [f"# HELP {name} text {rng.randrange(2)}", f"# TYPE {name} {kind}" if kind else ""]
    for labels in rng.sample(LABELS, rng.choice([0, 1, 1, 1, 2])):
        parts = {
            "histogram": [("_bucket", 'le="1"'), ("_bucket", 'le="+Inf"'), ("_sum", ""), ("_count", "")],
            "summary": [("", 'quantile="0.50"'), ("_sum", ""), ("_count", "")],
        }.get(kind, [("", "")])
        value = str(rng.randrange(100)) if len(parts) > 1 else rng.choice(["1", "-2.5", "1e3", "NaN", "+Inf"])
        for suffix, bound in parts:
            if rng.random() < 0.9:
                lines.append(f"{name}{suffix}{{{','.join(filter(None, [labels, bound]))}}} {value}")
    return lines


def random_step(rng: random.Random) -> Step:
    method = rng.choice(["PUT", "PUT", "POST", "POST", "DELETE"])
    lines = [line for name in rng.sample("cghsu", rng.randrange(3)) for line in family(rng, name)]
    if rng.random() < 0.15:
        lines.append(rng.choice([*BAD_LINES, "push_time_seconds 0"]))
    indent = rng.choice(["", "", "  "])
    body = "".join(f"{indent}{line}\n" for line in lines if method != "DELETE").encode()
    headers = {"Content-Encoding": "gzip"} if rng.random() < 0.1 else {}
    return {
        "method": method,
        "path": "/metrics/" + rng.choice(KEYS if rng.random() < 0.95 else BAD_KEYS),
        "headers": headers,
        "body": base64.b64encode(gzip.compress(body, mtime=0) if headers else body).decode(),
    }


def send(url: str, step: Step) -> int:
    body = base64.b64decode(step["body"])
    request = urllib.request.Request(url + step["path"], body, step["headers"], method=step["method"])
    try:
        with urllib.request.urlopen(request) as answer:
            return int(answer.status)
    except urllib.error.HTTPError as error:
        return error.code


def query(url: str, text: str) -> list[dict[str, Any]]:
    with urllib.request.urlopen(f"{url}/api/v1/query?{urllib.parse.urlencode({'query': text})}") as answer:
        return list(json.load(answer)["data"]["result"])


def series(url: str) -> set[str]:
    """Of a time it keeps only whether it is set. Bounds are written as Prometheus 3 writes them."""
    found = set()
    for item in query(url, '{job=~".+",job!="gateway"}'):
        labels, value = item["metric"], item["value"][1] if "value" in item else item["histogram"][1]["count"]
        for name in {"le", "quantile"} & set(labels):
            labels[name] += ".0" if labels[name].isdigit() else ""
        if labels["__name__"].startswith("push_") and value != "0":
            value = "set"
        found.add(",".join(f"{name}={labels[name]}" for name in sorted(labels)) + f" {value}")
    return found


def wait_for_scrape(prometheus: str) -> None:
    began = time.time()
    while time.time() < began + 120:
        with contextlib.suppress(OSError):
            if query(prometheus, f"timestamp(up) > {began + 0.005} and up == 1"):
                return
        time.sleep(0.04)
    sys.exit("Prometheus cannot scrape the Pushgateway")


def real_answers(steps: list[Step]) -> Iterator[tuple[Step, int, set[str]]]:
    gateway, prometheus = f"{HOST}:{free_port()}", f"{HOST}:{free_port()}"
    job = {"job_name": "gateway", "honor_labels": True, "static_configs": [{"targets": [gateway]}]}
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        Path(folder, "config").write_text(json.dumps({"global": {"scrape_interval": "200ms"}, "scrape_configs": [job]}))
        for command in [
            ["prometheus-pushgateway", f"--web.listen-address={gateway}", "--persistence.file="],
            ["prometheus", f"--web.listen-address={prometheus}", "--config.file=config", "--storage.tsdb.path=data"],
        ]:
            stack.callback(stack.enter_context(subprocess.Popen(command, cwd=folder, stderr=subprocess.DEVNULL)).kill)
        wait_for_scrape(f"http://{prometheus}")
        for step in steps:
            status = send(f"http://{gateway}", step)
            wait_for_scrape(f"http://{prometheus}")
            yield step, status, series(f"http://{prometheus}")


def compare(url: str, seed: int, count: int) -> None:
    rng, statuses = random.Random(seed), collections.Counter[int]()
    for step, status, expected in real_answers([random_step(rng) for _ in range(count)]):
        own_status, own = send(url, step), series(url)
        if (own_status, own) != (status, expected):
            sys.exit(f"{step}: status {own_status} for {status}, lacks {expected - own}, has also {own - expected}")
        statuses[status] += 1
    print(f"no difference; requests by status: {dict(statuses)}")


def record(file: Path) -> None:
    lines, before = [], set[str]()
    for step, status, after in real_answers([json.loads(line) for line in file.read_text().splitlines()]):
        lines.append(json.dumps(step | {"status": status, "changed": sorted(before ^ after)}) + "\n")
        before = after
    file.write_text("".join(lines))


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["compare", address, seed_text, count_text]:
            compare(address, int(seed_text), int(count_text))
        case ["record", name]:
            record(Path(name))
        case _:
            sys.exit(__doc__)
