"""Starts and stops the programs of a run."""

import os
import socket
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from signal import Signals

from harness.ports import HOST
from harness.server import ENVIRONMENT
from harness.waiting import wait_for

from .places import OUTPUT, RUN
from .runtimes import LINE_BYTES_MAX, Log, lines

STOP_TIMEOUT_S = 60


class Process:
    """A program whose output goes to `log`, or else below OUTPUT.

    `on_write` is called for each write that ends a line in a container's log, with all bytes since the last call.
    """

    def __init__(
        self,
        name: str,
        command: Sequence[str | Path],
        log: Log | None = None,
        environment: Mapping[str, str] | None = None,
        user: int | None = None,
        on_write: Callable[[bytes], None] | None = None,
    ) -> None:
        self.name = name
        self._copiers: list[Future[None]] = []
        if log and log.stamp:
            outputs = [self._pipe_to(log, stream, on_write) for stream in ("stdout", "stderr")]
        else:
            path = log.path if log else OUTPUT / f"{name}.log"
            outputs = [os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644) for _ in range(2)]
        self._process = subprocess.Popen(
            command,
            cwd=RUN,
            env=ENVIRONMENT | {"HOME": str(RUN), "TZ": "UTC", "LANG": "C.UTF-8"} | dict(environment or {}),
            stdin=subprocess.DEVNULL,
            stdout=outputs[0],
            stderr=outputs[1],
            user=user,
            start_new_session=True,
        )
        for output in outputs:
            os.close(output)

    def _pipe_to(self, log: Log, stream: str, on_write: Callable[[bytes], None] | None) -> int:
        if on_write:
            # Unlike a pipe, such a socket keeps the boundaries between writes.
            ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
            parts, output = _lines_of_writes(ours, on_write), theirs.detach()
        else:
            reading_end, output = os.pipe()
            parts = lines(open(reading_end, "rb"))
        self._copiers.append(ThreadPoolExecutor(1).submit(log.copy, stream, parts))
        return output

    def wait_until(self, is_ready: Callable[[], object]) -> None:
        def check() -> object:
            if (code := self._process.poll()) is not None:
                raise RuntimeError(f"{self.name} has ended with {code}; its output is below {RUN}")
            return is_ready()

        wait_for(f"the start of {self.name}", check)

    def wait_for_port(self, port: int) -> None:
        def listens() -> bool:
            with socket.create_connection((HOST, port)):
                return True

        self.wait_until(listens)

    def signal(self, number: Signals) -> None:
        self._process.send_signal(number)

    def stop(self, number: Signals = Signals.SIGTERM) -> None:
        """Returns when the program has ended, and all its output is in its log."""
        self.signal(number)
        try:
            self._process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            print(f"{self.name} is killed, so it may not have sent all its data", flush=True)
            with suppress(ProcessLookupError):
                os.killpg(self._process.pid, Signals.SIGKILL)
            self._process.wait()
        for copier in self._copiers:
            copier.result()


def _lines_of_writes(connection: socket.socket, on_write: Callable[[bytes], None]) -> Iterator[bytes]:
    with connection:
        written = b""
        while more := connection.recv(LINE_BYTES_MAX):
            written += more
            if written.endswith(b"\n"):
                on_write(written)
                yield from written.splitlines(keepends=True)
                written = b""
