"""A server of Trefoil as a process, on the loopback interface."""

import os
import signal
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Self

from .ports import HOST, free_port
from .waiting import wait_for

PROGRAM = os.environ.get("TREFOIL_BINARY", "")
# Port 0 keeps a server off the default ports, which all servers would share.
SETTINGS = (
    f"server.http_listen_address={HOST}",
    "server.grpc_listen_port=0",
    "server.otlp_grpc_port=0",
    "server.otlp_http_port=0",
    "server.log_level=warn",
)
# The server inherits neither proxies nor credentials, and does not ask the machine's metadata service for any.
ENVIRONMENT = {"PATH": os.environ["PATH"], "AWS_METADATA_ENDPOINT": f"http://{HOST}:9", "AWS_EC2_METADATA_DISABLED": "true"}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
STOP_TIMEOUT_S = 180


class Server:
    """A server with its data in `folder`, and with settings such as `auth_enabled=true`. The end of a `with` block kills it.

    `prefix` is a command that runs the program, such as `strace`, and `arguments` are the program's first ones, such as `demo`.
    Messages go to `log`, or else to standard error. The nodes of a cluster get ready only together, so they need `waits=False`.
    """

    def __init__(
        self,
        folder: Path,
        *settings: str,
        program: str = PROGRAM,
        prefix: Sequence[str] = (),
        arguments: Sequence[str] = (),
        log: Path | None = None,
        waits: bool = True,
    ) -> None:
        if not program:
            raise RuntimeError("set TREFOIL_BINARY to the path of the program")
        self.port = free_port()
        self.url = f"http://{HOST}:{self.port}"
        self._log = log
        # A prefix may start the program as its child. A process group lets `kill` reach both.
        self._has_group = bool(prefix)
        options = [word for setting in (*SETTINGS, *settings) for word in ("--set", setting)]
        command = [*prefix, program, *arguments, "--data", str(folder), "--port", str(self.port), *options]
        with ExitStack() as files:
            messages = files.enter_context(log.open("ab")) if log else None
            self.process = subprocess.Popen(
                command, env=ENVIRONMENT, stdout=subprocess.DEVNULL, stderr=messages, start_new_session=self._has_group
            )
        if waits:
            self.wait_until_ready()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.kill()

    def wait_until_ready(self) -> None:
        """Kills a server that does not get ready."""

        def is_ready() -> bool:
            if (code := self.process.poll()) is not None:
                raise RuntimeError(f"the server has ended with {code}; see {self._log or 'standard error'}")
            return self.status("/ready") == 200

        try:
            wait_for(f"the start of {self.url}", is_ready, interval_s=0.05)
        except BaseException:
            self.kill()
            raise

    def request(self, path: str, body: bytes | None = None, timeout_s: float = 300) -> tuple[int, bytes]:
        """Returns the status and the body of the answer. A request with a body is a POST of JSON."""
        content_type = {"content-type": "application/json"} if body else {}
        request = urllib.request.Request(self.url + path, body, content_type)
        try:
            with OPENER.open(request, timeout=timeout_s) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def status(self, path: str, body: bytes | None = None, timeout_s: float = 60) -> int:
        """Returns the status of the answer, or 0 if there is none."""
        try:
            return self.request(path, body, timeout_s=timeout_s)[0]
        except OSError:
            return 0

    def call(self, path: str, body: bytes | None = None) -> bytes:
        """Returns the body of the answer, and raises an `OSError` unless the request succeeds."""
        status, answer = self.request(path, body)
        if status >= 300:
            raise OSError(f"{path}: {status} {answer[:500]!r}")
        return answer

    def cpu_s(self) -> float:
        """Returns the CPU time of the process with all its threads, by the clock that Linux keeps for it."""
        # The id that `clock_getcpuclockid` returns, which Python does not offer.
        clock = ~self.process.pid << 3 | 2
        return time.clock_gettime(clock)

    def stop(self) -> None:
        """Lets the server shut down in order."""
        self.process.terminate()
        self.process.wait(STOP_TIMEOUT_S)

    def kill(self) -> None:
        if self._has_group:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
        self.process.kill()
        self.process.wait()
