"""The ledger of a run. The applications append to it themselves; this module serves the programs that cannot."""

import json
import re
import socket
import threading
import time
from datetime import UTC, datetime
from pathlib import Path

from harness.ports import HOST, free_port

from .places import LEDGER

POSTGRES_LEVELS = {"WARNING": "warn", "ERROR": "error", "FATAL": "error", "PANIC": "error"}
# By the severities of syslog.
SYSLOG_LEVELS = ("error", "error", "error", "error", "warn", "info", "info", "debug")


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def note(kind: str, service: str, source: str, **fields: object) -> None:
    fact = {"kind": kind, "timeMs": now_ms(), "service": service, "source": source} | fields
    with LEDGER.open("ab", buffering=0) as file:
        file.write(json.dumps(fact).encode() + b"\n")


def note_redis_call(written: bytes) -> None:
    """A call has a time and the mark of its level, or only Unix seconds if a signal handler makes it."""
    call = re.match(r"\S+ (?:\d+ \w+ \d+ \S+ (.)|\(\d+\)) (.*)", written.decode())
    assert call, written
    note("log", "redis", "redis", level={"#": "warn", "*": "info"}.get(call[1]), text=call[2])


def note_postgres_calls(json_log: Path) -> None:
    """PostgreSQL writes each log call a second time, as one object with its details and its statement."""
    for call in map(json.loads, json_log.read_text().splitlines()):
        time_s = datetime.fromisoformat(call["timestamp"].removesuffix(" UTC")).replace(tzinfo=UTC).timestamp()
        level, text = POSTGRES_LEVELS.get(call["error_severity"], "info"), call["message"].splitlines()[0]
        note("log", "postgres", "postgres", timeMs=round(time_s * 1000), level=level, text=text)


def listen_to_nginx() -> int:
    """Returns a port to which nginx sends each call of its error log a second time, as one datagram of syslog."""
    listener, port = socket.socket(type=socket.SOCK_DGRAM), free_port()
    listener.bind((HOST, port))

    def listen() -> None:
        while call := re.match(r"<(\d+)>.*?\] (.*)", listener.recv(65536).decode()):
            note("log", "nginx", "nginx-error", level=SYSLOG_LEVELS[int(call[1]) % 8], text=call[2])

    threading.Thread(target=listen, daemon=True).start()
    return port
