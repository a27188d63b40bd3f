"""Replays a recording at its pace beside an agent without configuration, and compares the stored entries with the log calls."""

import json
import os
import subprocess
import time
import urllib.parse
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

from harness.server import ENVIRONMENT, PROGRAM, Server
from harness.waiting import wait_for

from .recording import Entry, Write, log_calls

SECOND_NS = 10**9
CONTAINER = "c0ffee00" * 8
FILE = Path("/var/log/app.log")
DOCKER_FILE = Path(f"/var/lib/docker/containers/{CONTAINER}/{CONTAINER}-json.log")
# The agent and the server start this long before the recording's first write.
LEAD_S = 20
# An agent may hold the last entry back for some seconds.
REST_S = 15


def isolate() -> None:
    """Makes a host with one empty log file and one container. The process must have namespaces of its own."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for folder in ("/srv", "/run", "/var/log", "/var/lib"):
        subprocess.run(["mount", "-t", "tmpfs", "none", folder], check=True)
    DOCKER_FILE.parent.mkdir(parents=True)
    container = {"ID": CONTAINER, "Name": "/app", "State": {"Running": True}, "Config": {"Image": "app", "Labels": {}}}
    (DOCKER_FILE.parent / "config.v2.json").write_text(json.dumps({**container, "LogPath": str(DOCKER_FILE)}))
    FILE.touch()
    DOCKER_FILE.touch()


def docker_records(writes: list[Write]) -> Iterator[str]:
    """Yields for each write the records of the lines that it completes."""
    rests = {"stdout": "", "stderr": ""}
    for write in writes:
        *lines, rests[write.stream] = (rests[write.stream] + write.text).split("\n")
        second = datetime.fromtimestamp(write.time_ns // SECOND_NS, UTC).strftime("%Y-%m-%dT%H:%M:%S")
        stamp = f"{second}.{write.time_ns % SECOND_NS:09}Z"
        records = ({"log": f"{line}\n", "stream": write.stream, "time": stamp} for line in lines)
        yield "".join(json.dumps(record, separators=(",", ":")) + "\n" for record in records)


def replay(writes: list[Write], shift_ns: int) -> None:
    for write, records in zip(writes, docker_records(writes), strict=True):
        if (wait_ns := write.time_ns - shift_ns - time.time_ns()) > 0:
            time.sleep(wait_ns / SECOND_NS)
        for path, text in ((FILE, write.text), (DOCKER_FILE, records)):
            with path.open("ab") as file:
                file.write(text.encode())
            os.utime(path, ns=(write.time_ns, write.time_ns))


def stored(server: Server, job: str, now_ns: int) -> list[Entry]:
    days_ns = 14 * 86400 * SECOND_NS
    query = {"query": f'{{job="{job}"}}', "start": now_ns - days_ns, "end": now_ns + days_ns, "limit": 5000}
    answer = json.loads(server.call(f"/loki/api/v1/query_range?{urllib.parse.urlencode(query)}"))
    entries = [Entry(int(value[0]), value[1]) for stream in answer["data"]["result"] for value in stream["values"]]
    return sorted(entries, key=lambda entry: entry.time_ns)


def visible(text: str) -> list[str]:
    return [line.rstrip() for line in text.split("\n") if line.strip()]


def differences(calls: list[Entry], entries: list[Entry]) -> list[str]:
    found, others = [], list(entries)
    for call in calls:
        entry = next((entry for entry in others if visible(entry.text) == visible(call.text)), None)
        if not entry:
            found.append(f"call without an entry: {call.text!r}")
            continue
        others.remove(entry)
        if abs(off_ns := entry.time_ns - call.time_ns) > 60 * SECOND_NS:
            found.append(f"time off by {off_ns // SECOND_NS} s: {call.text!r}")
    return found + [f"entry without a call: {entry.text!r}" for entry in others]


def score(writes: list[Write]) -> list[str]:
    shift_s = (writes[0].time_ns - time.time_ns()) // SECOND_NS - LEAD_S
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    shifted = ["env", f"LD_PRELOAD={library}", f"FAKETIME={shift_s:+}", "FAKETIME_DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1"]
    for path in (FILE, DOCKER_FILE):
        os.utime(path, (time.time() + shift_s,) * 2)
    with (
        Server(Path("/srv/server"), prefix=shifted, log=Path("/srv/server.log")) as server,
        Path("/srv/agent.log").open("wb") as log,
    ):
        agent = subprocess.Popen([*shifted, PROGRAM, "agent", "--server", server.url], cwd="/srv", env=ENVIRONMENT, stderr=log)
        open_files = Path(f"/proc/{agent.pid}/fd")
        wait_for("the agent opens both files", lambda: {FILE, DOCKER_FILE} <= {fd.resolve() for fd in open_files.iterdir()}, 60)
        if time.time_ns() + shift_s * SECOND_NS > writes[0].time_ns:
            raise RuntimeError(f"the server and the agent took more than {LEAD_S} s to start; try a quieter machine")
        replay(writes, shift_s * SECOND_NS)
        time.sleep(REST_S)
        agent.terminate()
        agent.wait()
        forms = {"file": stored(server, "varlogs", writes[0].time_ns), "docker": stored(server, "docker", writes[0].time_ns)}
    calls = log_calls(writes)
    return [
        f"{form}: {line}"
        for form, entries in forms.items()
        if (found := differences(calls, entries))
        for line in (f"{len(entries)} entries for {len(calls)} calls", *found)
    ]
