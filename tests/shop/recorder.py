"""Keeps the bytes that the programs write and send, with their times. README.md has the format."""

import getpass
import json
import re
import socket
import subprocess
import threading
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness.ports import HOST, free_port
from harness.server import OPENER

from .ledger import now_ms
from .places import LEDGER, LOGS, RUN, SOURCES

POLL_INTERVAL_S = 0.02
SCRAPE_INTERVAL_S = 15
RECORDING_BYTES_MAX = 5_000_000


class Recorder:
    """Watches the files below LOGS, and passes the requests to `otlp_url` on to the agent's port."""

    def __init__(self, agent_port: int) -> None:
        self._steps = (RUN / "steps").open("wb")
        self._read_bytes: dict[Path, int] = {}
        self._lock = threading.RLock()
        self._is_over = threading.Event()
        self._watcher = ThreadPoolExecutor(1).submit(self._watch)
        self._relay = _Relay(self, f"http://{HOST}:{agent_port}")
        self.otlp_url = f"http://{HOST}:{self._relay.server_port}"
        threading.Thread(target=self._relay.serve_forever, daemon=True).start()

    def add(self, kind: str, body: bytes, **fields: str) -> None:
        with self._lock:
            header = {"kind": kind, "timeMs": now_ms(), "size": len(body)} | fields
            self._steps.write(json.dumps(header).encode() + b"\n" + body)

    def rename(self, path: Path, new_path: Path) -> None:
        with self._lock:
            self._read_files()
            self._read_bytes[path.rename(new_path)] = self._read_bytes.pop(path)
            self.add("rename", b"", path=str(path.relative_to(LOGS)), newPath=str(new_path.relative_to(LOGS)))

    @contextmanager
    def scraping(self, exporters: Mapping[str, int]) -> Iterator[None]:
        """Scrapes the exporters beside the agent."""
        is_over = threading.Event()

        def run() -> None:
            while not is_over.wait(SCRAPE_INTERVAL_S):
                for job, port in exporters.items():
                    with OPENER.open(f"http://{HOST}:{port}/metrics", timeout=60) as answer:
                        self.add("scrape", answer.read(), job=job, instance=f"{HOST}:{port}")

        with ThreadPoolExecutor(1) as threads:
            scraper = threads.submit(run)
            try:
                yield
            finally:
                is_over.set()
            scraper.result()

    def stop(self) -> None:
        self._is_over.set()
        self._watcher.result()
        self._relay.shutdown()
        self._read_files()
        self._steps.close()

    def _watch(self) -> None:
        while not self._is_over.wait(POLL_INTERVAL_S):
            self._read_files()

    def _read_files(self) -> None:
        with self._lock:
            for path in sorted(LOGS.rglob("*.*")):
                offset = self._read_bytes.get(path)
                if offset is None or path.stat().st_size > offset:
                    with path.open("rb") as file:
                        file.seek(offset or 0)
                        self.add("append", file.read(), path=str(path.relative_to(LOGS)))
                        self._read_bytes[path] = file.tell()


class _Relay(ThreadingHTTPServer):
    def __init__(self, recorder: Recorder, agent_url: str) -> None:
        super().__init__((HOST, free_port()), _Push)
        self.recorder, self.agent_url = recorder, agent_url


class _Push(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: _Relay

    def do_POST(self) -> None:
        body, content_type = self._read_body(), self.headers["content-type"]
        self.server.recorder.add("push", body, path=self.path, contentType=content_type)
        request = urllib.request.Request(self.server.agent_url + self.path, body, {"content-type": content_type})
        try:
            answer = OPENER.open(request, timeout=60)
        except urllib.error.HTTPError as rejection:
            print(f"the agent has answered {self.path} with {rejection.code}", flush=True)
            answer = rejection
        with answer:
            reply = answer.read()
        self.send_response(answer.status)
        self.send_header("content-type", content_type)
        self.send_header("content-length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    def _read_body(self) -> bytes:
        if "content-length" in self.headers:
            return self.rfile.read(int(self.headers["content-length"]))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:size]
        self.rfile.readline()
        return body

    def log_message(self, format: str, *arguments: object) -> None:
        pass


def save(folder: Path) -> None:
    """Compresses the steps and the ledger of the last run into `folder`, unless they name this host or are too large."""
    facts = sorted(LEDGER.read_bytes().splitlines(keepends=True), key=lambda line: int(json.loads(line)["timeMs"]))
    contents = {"steps.zst": (RUN / "steps").read_bytes(), "ledger.jsonl.zst": b"".join(facts)}
    for name, content in contents.items():
        for word in _words_of_this_host():
            if found := _find(word.encode(), content):
                place = content[max(0, found.start() - 80) : found.end() + 80]
                raise SystemExit(f"nothing is saved, because {name} would have {word!r} of this host: {place!r}")
    packed = {name: subprocess.check_output(["zstd", "-19", "--stdout"], input=content) for name, content in contents.items()}
    if (size := sum(map(len, packed.values()))) > RECORDING_BYTES_MAX:
        raise SystemExit(f"the recording has {size} bytes, but the limit is {RECORDING_BYTES_MAX}; lower --rate or --length")
    folder.mkdir(parents=True, exist_ok=True)
    for name, content in packed.items():
        (folder / name).write_bytes(content)
    print(f"{folder} has the recording, in {size} bytes")


def _find(word: bytes, content: bytes) -> re.Match[bytes] | None:
    """A short name also occurs in other words and in random ids, so it counts only as a whole value of text or of protobuf."""
    if len(word) >= 8:
        return re.search(re.escape(word), content)
    length = re.escape(bytes([len(word)]))
    return re.search(rb'(?:["=@/ ]%b(?![\w.-])|\n%b%b)' % (re.escape(word), length, re.escape(word)), content)


def _words_of_this_host() -> set[str]:
    machine_id = Path("/etc/machine-id")
    words = {socket.gethostname(), getpass.getuser(), str(Path.home()), str(SOURCES.parents[1])}
    words |= set(machine_id.read_text().split() if machine_id.exists() else ())
    # Every host has these.
    return words - {"localhost", "root", "/"}
