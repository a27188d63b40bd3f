"""Measures CPU time and peak memory of the agents on the files in pipelines/, under the same steady load."""

import json
import os
import random
import re
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import grpc
import yaml

import agent
import otlp
import programs
import sandbox
from case import HERE, INPUTS, Case
from platforms import OBJECTS
from stand_ins import StandIns

# 20,000 lines or spans per second, for eight seconds.
TICKS, TICK_SECONDS, PER_TICK = 320, 0.025, 500
PODS, SPANS_PER_TRACE = 20, 10
# Each line and span carries its number in this form, so that losses and duplicates show without decoding.
NUMBER = re.compile(rb"order-(\d{7})")
MOST_RATIO = 0.5


@dataclass
class Usage:
    cpu_seconds: float
    peak_megabytes: float
    # Resident memory at the end, without the pages of the program file.
    anonymous_megabytes: float


class Logs:
    def __init__(self, case: Case) -> None:
        (pod,) = OBJECTS["kubernetes"]["pods"]
        names = [{"name": f"shop-{number}", "uid": f"0a1b2c3d-0000-4000-8000-{number:012}"} for number in range(PODS)]
        OBJECTS["kubernetes"]["pods"] = [pod | {"metadata": pod["metadata"] | name} for name in names]
        self.paths = [f"/var/log/pods/default_{name['name']}_{name['uid']}/app/0.log" for name in names]
        case.files |= dict.fromkeys(self.paths, "")
        self.expected = list(range(TICKS * PER_TICK))

    def send(self, tick: int) -> None:
        lines = []
        for number in range(tick * PER_TICK, (tick + 1) * PER_TICK):
            fields = {
                "level": "info" if number % 10 else "error",
                "msg": "request completed",
                "path": f"/api/carts/{number % 997}",
            }
            line = json.dumps(
                fields | {"duration_ms": number % 311, "trace_id": random.randbytes(16).hex(), "id": f"order-{number:07}"}
            )
            lines.append(f"2024-11-03T10:00:00.{number:09}Z stdout F {line}\n")
        sandbox.write(self.paths[tick % PODS], "".join(lines))

    def arrived(self, body: bytes) -> list[bytes]:
        # The quote selects the line itself, and not the attribute that is parsed from it.
        return re.findall(b'"' + NUMBER.pattern + b'"}', body)


class Traces:
    def __init__(self) -> None:
        request = yaml.safe_load(INPUTS["traces.yaml"])
        scope = request["resourceSpans"][0]["scopeSpans"][0]
        failed, _, healthy = scope["spans"]
        # One trace in ten has an error, and must arrive whole.
        scope["spans"] = [healthy if number % (10 * SPANS_PER_TRACE) else failed for number in range(PER_TICK)]
        self.expected = [number for number in range(TICKS * PER_TICK) if number // SPANS_PER_TRACE % 10 == 0]
        self.request = otlp.REQUESTS["traces"].FromString(otlp.encode(request))
        self.spans = self.request.resource_spans[0].scope_spans[0].spans
        for span in self.spans:
            span.attributes.add(key="order.id")
        self.channel = grpc.insecure_channel("127.0.0.1:4317")
        self.export: Any = self.channel.unary_unary(f"/{otlp.SERVICES['traces']}/Export")

    def send(self, tick: int) -> None:
        trace_ids = [random.randbytes(16) for _ in range(PER_TICK // SPANS_PER_TRACE)]
        for index, span in enumerate(self.spans):
            span.trace_id, span.span_id = trace_ids[index // SPANS_PER_TRACE], random.randbytes(8)
            span.attributes[-1].value.string_value = f"order-{tick * PER_TICK + index:07}"
        self.export(self.request.SerializeToString(), timeout=30, wait_for_ready=True)

    def arrived(self, body: bytes) -> list[bytes]:
        return NUMBER.findall(body)


def usage(pid: int) -> Usage:
    user, system = Path(f"/proc/{pid}/stat").read_text().split()[13:15]
    memory = dict(re.findall(r"(\w+):\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text()))
    return Usage((int(user) + int(system)) / os.sysconf("SC_CLK_TCK"), int(memory["VmHWM"]) / 1024, int(memory["RssAnon"]) / 1024)


def measure(program: str, case: Case) -> Usage:
    random.seed(1)
    load = Logs(case) if case.name == "logs" else Traces()
    stand_ins = StandIns(case)
    process = agent.start(program, case)
    time.sleep(1)
    if process.poll() is not None:
        raise RuntimeError(f"{program} ended:\n{agent.LOG.read_text()}")
    startup, started = usage(process.pid), time.monotonic()
    for tick in range(TICKS):
        time.sleep(max(0, started + tick * TICK_SECONDS - time.monotonic()))
        load.send(tick)
    arrived: list[int] = []
    while len(arrived) < len(load.expected) and time.monotonic() < started + 90:
        time.sleep(0.2)
        while stand_ins.requests:
            arrived += map(int, load.arrived(stand_ins.requests.pop(0).uncompressed()))
    result = usage(process.pid)
    if sorted(arrived) != load.expected:
        raise RuntimeError(
            f"{program} sent {len(arrived)} records, not the expected {len(load.expected)}:\n{agent.LOG.read_text()[-2000:]}"
        )
    result.cpu_seconds -= startup.cpu_seconds
    return result


def compare(path: Path, rounds: int) -> bool:
    case = Case(path.stem, "alloy" if path.suffix == ".alloy" else "collector", path.read_text())

    def run_one(program: str) -> Usage:
        return sandbox.call(programs.path(program), partial(measure, program, case))

    # Both agents run at the same time, so that other load on the machine affects them alike.
    with ThreadPoolExecutor(2) as pool:
        pairs = [tuple(pool.map(run_one, ("trefoil", case.kind))) for _ in range(rounds)]
    ratios: dict[str, float] = {}
    for name in vars(pairs[0][0]):
        ours, real = ([vars(run)[name] for run in side] for side in zip(*pairs, strict=True))
        ratios[name] = statistics.median(first / second for first, second in zip(ours, real, strict=True))
        medians = f"Trefoil {statistics.median(ours):7.2f}  {case.kind:9} {statistics.median(real):7.2f}"
        print(f"{path.name:13} {name:20} {medians}  ratio {ratios[name]:.2f}", flush=True)
    return max(ratios["cpu_seconds"], ratios["peak_megabytes"]) <= MOST_RATIO


def run(names: tuple[str, ...], rounds: int) -> bool:
    passed = [compare(path, rounds) for path in sorted((HERE / "pipelines").iterdir()) if path.name.startswith(names)]
    return bool(passed) and all(passed)
