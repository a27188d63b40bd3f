"""The real Prometheus and Alertmanager as processes, on the loopback interface."""

import json
import struct
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.ports import HOST, free_port
from harness.server import ENVIRONMENT, OPENER
from harness.waiting import wait_for

from .history import END, Stage
from .receivers import Json

# Among so many names of rule groups, some are evaluated within a hundredth of the interval after its start.
CANDIDATES_COUNT = 500
# Prometheus looks back five real minutes, so a series needs few samples between its changes.
SAMPLE_MINUTES = 30


def call(url: str, body: bytes | None = None) -> bytes:
    with OPENER.open(urllib.request.Request(url, body, {"content-type": "application/json"}), timeout=60) as answer:
        return bytes(answer.read())


@contextmanager
def running(program: str, folder: Path, *flags: str) -> Iterator[str]:
    """Runs a program in `folder`, and yields its URL."""
    address = f"{HOST}:{free_port()}"
    command = [program, f"--web.listen-address={address}", "--log.level=warn", *flags]
    # Frequent garbage collections would delay the timers.
    with subprocess.Popen(command, cwd=folder, env={**ENVIRONMENT, "GOGC": "800"}) as process:
        try:
            wait_for(program, lambda: call(f"http://{address}/-/ready"), timeout_s=20)
            yield f"http://{address}"
        finally:
            process.kill()


def reload(url: str, file: Path, content: Json) -> None:
    file.write_text(json.dumps(content))
    call(f"{url}/-/reload", b"")


def aligned_group_names(prometheus: str, file: Path, minute_s: int) -> list[str]:
    """Returns two names of groups that are evaluated at full minutes. Prometheus derives the phase from the name."""
    rule = {"record": "phase", "expr": f"vector(time() % {minute_s})"}
    names = [f"g{number}" for number in range(CANDIDATES_COUNT)]
    groups = [{"name": name, "interval": f"{minute_s}s", "rules": [{**rule, "labels": {"name": name}}]} for name in names]
    reload(prometheus, file, {"groups": groups})

    def query(text: str) -> list[Json]:
        return list(json.loads(call(f"{prometheus}/api/v1/query?query={text}"))["data"]["result"])

    wait_for("the phases of all groups", lambda: len(query("phase")) == len(names))
    return [series["metric"]["name"] for series in query("bottomk(2,phase)")]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def field(number: int, content: bytes) -> bytes:
    return varint(number << 3 | 2) + varint(len(content)) + content


def write_series(prometheus: str, stage: Stage, all_series: list[Json]) -> None:
    """Writes all samples in advance, so that no delay on a busy host can change what a rule reads."""
    request = b""
    for series in all_series:
        labels = sorted({"__name__": series["name"], **series["labels"]}.items())
        content = b"".join(field(1, field(1, name.encode()) + field(2, value.encode())) for name, value in labels)
        changes, value = dict(series["changes"]), 0
        for minute in sorted({*changes, *range(0, END, SAMPLE_MINUTES)}):
            value = changes.get(minute, value)
            time_ms = round(stage.time(minute - 0.25).timestamp() * 1000)
            content += field(2, b"\x09" + struct.pack("<d", value) + b"\x10" + varint(time_ms))
        request += field(1, content)
    snappy_literal = varint(len(request)) + b"\xfc" + struct.pack("<I", len(request) - 1) + request
    call(f"{prometheus}/api/v1/write", snappy_literal)
