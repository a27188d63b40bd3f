"""Runs a program under strace, and derives its log calls from its write calls."""

import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from harness.ports import HOST
from harness.waiting import wait_for

from .recording import Write, log_calls

HOME = Path("/srv/app")
STREAMS = {stream: Path(f"/srv/{stream}") for stream in ("stdout", "stderr")}
ENVIRONMENT = {
    "PATH": "/usr/local/bin:/usr/bin:/usr/sbin",
    "HOME": str(HOME),
    "LANG": "C.UTF-8",
    "DATABASE_URL": "postgres://db/shop",
    "NODE_PATH": "/opt/node/node_modules",
    "PYTHONPATH": f"/opt/python:{HOME}",
    "PYTHONUNBUFFERED": "1",
}
CALL = re.compile(r"([\d.]+) writev?\(\d+<((?:\\x\w\w)+)>, (.*)\) += \d+")


def isolate(installed: Path) -> None:
    """Hides this host's name and paths. The process must have namespaces of its own."""
    socket.sethostname("shop-1")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "--bind", installed, "/opt"], check=True)
    for folder in ("/srv", "/run", "/tmp", "/var/lib/nginx"):
        subprocess.run(["mount", "-t", "tmpfs", "none", folder], check=True)
    for files in (Path(__file__).parent / "apps").iterdir():
        shutil.copytree(files, HOME, dirs_exist_ok=True)
    Path("/srv/hosts").write_text(f"{HOST} localhost shop-1\n")
    subprocess.run(["mount", "--bind", "/srv/hosts", "/etc/hosts"], check=True)
    for path in STREAMS.values():
        path.touch()
    subprocess.run(["chown", "-R", "nobody", "/srv"], check=True)


def unhex(text: str) -> bytes:
    return bytes.fromhex(text.replace("\\x", ""))


def without_kernel(text: str) -> str:
    """Replaces the name of this host's kernel, which no namespace hides."""
    text = text.replace(Path("/proc/version").read_text().strip(), "Linux version 6.1.0")
    return text.replace(os.uname().release, "6.1.0")


class Recorder:
    """The runs of one program, which all append to the same two streams."""

    def __init__(self, zone: str) -> None:
        self.environment = {**ENVIRONMENT, "TZ": zone}
        self.starts_ns: list[int] = []
        # The number of log calls, where the recorder orders each of them.
        self.ordered_calls: int | None = None
        # For a stream, the time from which it has the report of a crash, and the number of that run.
        self.reports: dict[str, tuple[int, int]] = {}

    def start(self, command: str) -> None:
        self.command = command
        self.starts_ns.append(time.time_ns())
        trace = (
            f"strace -u nobody -ff --seccomp-bpf -qq -ttt -y -xx -s 1000000 -e write,writev -o /srv/trace{len(self.starts_ns)}"
        )
        with STREAMS["stdout"].open("ab") as stdout, STREAMS["stderr"].open("ab") as stderr:
            words = shlex.split(f"{trace} {command}")
            self.process = subprocess.Popen(
                words, cwd=HOME, env=self.environment, stdin=subprocess.PIPE, stdout=stdout, stderr=stderr
            )

    def beside(self, command: str) -> subprocess.Popen[bytes]:
        """Starts a client or another program that is not recorded."""
        void = subprocess.DEVNULL
        words = shlex.split(command)
        return subprocess.Popen(
            words, cwd=HOME, env=self.environment, user="nobody", stdin=subprocess.PIPE, stdout=void, stderr=void
        )

    def output(self) -> str:
        return "".join(path.read_text() for path in STREAMS.values())

    def wait(self, subject: str, condition: Callable[[], bool], interval_s: float = 0.1) -> None:
        wait_for(subject, lambda: condition() or self.process.poll() is not None, interval_s=interval_s)
        assert condition(), f"the program has ended before {subject}"

    def wait_for_text(self, text: str, count: int = 1) -> None:
        self.wait(f"{text!r} in the output", lambda: self.output().count(text) >= count)

    def wait_for_more(self, before: str) -> None:
        self.wait("more output", lambda: self.output() != before, 0.002)

    def wait_for_port(self, port: int) -> None:
        """Opens no connection, which some programs would log."""
        listener = re.compile(rf":{port:04X} 0+:0000 0A")
        tables = [Path("/proc/net/tcp"), Path("/proc/net/tcp6")]
        self.wait(f"port {port}", lambda: any(listener.search(table.read_text()) for table in tables))

    def wait_for_rest(self, rest_s: float = 2) -> None:
        before = None
        while before != (before := self.output()):
            time.sleep(rest_s)

    def expect_report(self, stream: str) -> None:
        """Notes that all further output on `stream` is the report of a crash, until this run ends, or the next if none runs."""
        self.wait_for_rest()
        self.reports[stream] = (time.time_ns(), len(self.starts_ns) - (self.process.poll() is None))

    def kill(self, number: signal.Signals, depth: int = 1) -> None:
        """Signals the program, or with a depth of 2 its youngest child."""
        pid = self.process.pid
        for _ in range(depth):
            pid = int(Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[-1])
        os.kill(pid, number)

    def wait_for_end(self) -> None:
        self.process.wait(240)

    def stop(self, number: signal.Signals = signal.SIGTERM) -> None:
        self.wait_for_rest()
        self.kill(number)
        self.wait_for_end()

    def writes(self, corrections: tuple[str, ...]) -> list[Write]:
        writes = sorted(traced_writes(), key=lambda write: write.time_ns)
        for stream, path in STREAMS.items():
            of_stream = [write for write in writes if write.stream == stream]
            if sorted("".join(write.text for write in of_stream)) != sorted(without_kernel(path.read_bytes().decode())):
                raise RuntimeError(f"strace has not seen all output on {stream}")
            report_ns = range(0)
            if stream in self.reports:
                from_ns, run = self.reports[stream]
                report_ns = range(from_ns, [*self.starts_ns, time.time_ns()][run + 1])
            mark_continuations(of_stream, report_ns, corrections)
        if self.ordered_calls not in (None, calls := len(log_calls(writes))):
            raise RuntimeError(f"{self.ordered_calls} log calls were ordered, but the writes make {calls}")
        return writes


def traced_writes() -> list[Write]:
    names = {bytes(path): stream for stream, path in STREAMS.items()}
    writes = []
    for trace in Path("/srv").glob("trace*"):
        for call in CALL.finditer(trace.read_text()):
            text = unhex("".join(re.findall(r'"([^"]*)"', call[3])))
            if text and (stream := names.get(unhex(call[2]))):
                writes.append(Write(int(call[1].replace(".", "")) * 1000, stream, None, without_kernel(text.decode())))
    return writes


def mark_continuations(writes: list[Write], report_ns: range, corrections: tuple[str, ...]) -> None:
    """Applies the README's rule to the writes of one stream."""
    has_text = False
    for before, write in zip(writes, writes[1:], strict=False):
        has_text = has_text or bool(before.text.strip())
        if not before.text.endswith("\n"):
            write.continues = "line"
        elif not has_text or not write.text.strip():
            write.continues = "blank"
        elif before.time_ns in report_ns and write.time_ns in report_ns:
            write.continues = "crash"
        elif any(re.match(pattern, write.text) for pattern in corrections):
            write.continues = "model-labelled"
