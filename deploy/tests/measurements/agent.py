"""Measures a collector of logs and traces: CPU time and memory while it follows many files and receives spans.

    .ci/deploy run measurements/agent.py target/release/trefoil agent -config.file={config}

The words behind the options are the command. `{config}` becomes a configuration of `trefoil agent`, or the file that
--config names. In that file, {logs} stands for the folder with the logs, {url} for the server, {otlp} for the port for spans
and {data} for an empty folder. The server only counts what it gets. The measurement ends when nothing more arrives.
"""

import argparse
import http.client
import http.server
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import ClassVar, TextIO

from harness import free_port

CONFIG = """
server: {disable: true}
disk_buffer: {directory: "{data}"}
clients: [{url: "{url}/loki/api/v1/push", report_interval: 0s}]
scrape_configs:
  - job_name: load
    static_configs: [{labels: {job: load, __path__: "{logs}/*.log"}}]
otlp: {http_port: {otlp}}
"""
LINE = "2026-12-20T10:11:12.345Z INFO shop request={:012d} method=GET path=/api/orders/1234 status=200 duration=12ms user=4711\n"
SPANS = 400
PROGRAMS = 10
FINISH_SECONDS = 30


class Sink(http.server.BaseHTTPRequestHandler):
    """Takes everything, and counts the bytes by path."""

    protocol_version = "HTTP/1.1"
    received: ClassVar[dict[str, tuple[int, int]]] = {}

    def do_POST(self) -> None:
        length = int(self.headers.get("content-length") or 0)
        if self.headers.get("transfer-encoding") == "chunked":
            while size := int(self.rfile.readline(), 16):
                length += len(self.rfile.read(size))
                self.rfile.readline()
            self.rfile.readline()
        else:
            self.rfile.read(length)
        count, size = self.received.get(self.path, (0, 0))
        self.received[self.path] = (count + 1, size + length)
        is_push = self.path.endswith("/push")
        self.send_response(204 if is_push else 200)
        self.send_header("content-type", "application/x-protobuf")
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


def field(number: int, value: bytes) -> bytes:
    """A field of protobuf whose value is bytes."""
    length, size = b"", len(value)
    while size > 127:
        length += bytes([size & 127 | 128])
        size >>= 7
    return bytes([number << 3 | 2]) + length + bytes([size]) + value


def attribute(key: bytes, value: bytes) -> bytes:
    """A field `attributes` of a span with a text."""
    return field(9, field(1, key) + field(2, field(1, value)))


def export_request() -> tuple[bytearray, list[int]]:
    """An export request, and the places of its trace ids."""
    marks = [b"trace-%010d" % number for number in range(SPANS)]
    start, end = (10**18).to_bytes(8, "little"), (10**18 + 10**7).to_bytes(8, "little")
    times = bytes([7 << 3 | 1]) + start + bytes([8 << 3 | 1]) + end
    attributes = {
        b"http.request.method": b"GET",
        b"http.route": b"/api/orders/{id}",
        b"url.path": b"/api/orders/4711",
        b"server.address": b"shop-7c9f8d5b6-x2x9p",
        b"user_agent.original": b"Mozilla/5.0 (X11; Linux x86_64)",
    }
    texts = b"".join(attribute(key, value) for key, value in attributes.items())
    name = field(5, b"GET /api/orders")
    spans = [field(2, field(1, mark) + field(2, mark[8:]) + name + times + texts) for mark in marks]
    resource = field(1, field(1, field(1, b"service.name") + field(2, field(1, b"shop"))))
    body = field(1, resource + field(2, b"".join(spans)))
    return bytearray(body), [body.index(mark) for mark in marks]


def send_spans(port: int, rate: float, until: float, totals: list[int]) -> None:
    """One of several programs that send spans."""
    body, places = export_request()
    connection, started, sent = http.client.HTTPConnection("127.0.0.1", port, timeout=30), time.time(), 0
    while time.time() < until:
        ids = os.urandom(16 * SPANS)
        for at, place in enumerate(places):
            body[place : place + 16] = ids[at * 16 : at * 16 + 16]
        connection.request("POST", "/v1/traces", bytes(body), {"content-type": "application/x-protobuf"})
        answer = connection.getresponse()
        answer.read()
        assert answer.status == 200, answer.status
        sent += SPANS
        time.sleep(max(0, started + sent / rate - time.time()))
    totals.append(sent)


def write_lines(files: Sequence[TextIO], rate: int, until: float) -> int:
    started, written = time.time(), 0
    each = max(1, rate // len(files) // 2)
    while time.time() < until:
        for file in files:
            file.write("".join(LINE.format(written + n) for n in range(each)))
            file.flush()
            written += each
            if written % (each * 50) == 0:
                time.sleep(max(0, started + written / rate - time.time()))
    return written


def usage(pid: int) -> tuple[float, float, float]:
    """CPU seconds, and resident memory now and at most in MB."""
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    memory, peak = (int(status[key].split()[0]) / 1024 for key in ("VmRSS", "VmHWM"))
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), memory, peak


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--files", type=int, default=1000)
    parser.add_argument("--lines", type=int, default=16_000, help="lines in a second")
    parser.add_argument("--spans", type=int, default=40_000, help="spans in a second; 0: none")
    parser.add_argument("--seconds", type=int, default=30)
    parser.add_argument("--config", type=Path)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Sink)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    otlp = free_port()
    with tempfile.TemporaryDirectory() as folder:
        logs, data, config = Path(folder, "logs"), Path(folder, "data"), Path(folder, "config.yaml")
        logs.mkdir()
        data.mkdir()
        text = options.config.read_text() if options.config else CONFIG
        url = f"http://127.0.0.1:{server.server_address[1]}"
        for name, value in {"logs": logs, "data": data, "url": url, "otlp": otlp}.items():
            text = text.replace("{" + name + "}", str(value))
        config.write_text(text)
        files = [open(logs / f"{number}.log", "a") for number in range(options.files)]
        command = [word.replace("{config}", str(config)) for word in options.command]
        with open(Path(folder, "output"), "w+") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output)
            try:
                time.sleep(3)
                if process.poll() is not None:
                    output.seek(0)
                    sys.exit(f"the collector has ended:\n{output.read()}")
                measure(options, process.pid, files, otlp)
            finally:
                process.send_signal(signal.SIGTERM)
                process.wait(FINISH_SECONDS)


def measure(options: argparse.Namespace, pid: int, files: Sequence[TextIO], otlp: int) -> None:
    before, until = usage(pid)[0], time.time() + options.seconds
    spans: list[int] = []
    rate = options.spans / PROGRAMS
    programs = range(PROGRAMS if rate else 0)
    senders = [threading.Thread(target=send_spans, args=(otlp, rate, until, spans)) for _ in programs]
    for sender in senders:
        sender.start()
    lines = write_lines(files, options.lines, until) if options.lines else 0
    for sender in senders:
        sender.join()
    # What waits belongs to the work, too.
    seen: dict[str, tuple[int, int]] = {}
    while seen != Sink.received:
        seen = dict(Sink.received)
        time.sleep(2)
    cpu, memory, peak = usage(pid)
    print(
        f"{lines / options.seconds:,.0f} lines/s, {sum(spans) / options.seconds:,.0f} spans/s in {options.files} files: "
        f"{(cpu - before) / options.seconds:.2f} CPU seconds a second, {memory:.0f} MB, at most {peak:.0f} MB"
    )
    for path, (count, size) in Sink.received.items():
        print(f"  {path}: {count} requests, {size / 1e6:.1f} MB")


if __name__ == "__main__":
    main()
