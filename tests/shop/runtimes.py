"""The places to which a program's standard output and error go: a plain file, or the log of a container runtime."""

import hashlib
import json
import time
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from io import BufferedReader
from pathlib import Path

from .places import LOGS

# Docker and containerd split longer lines.
LINE_BYTES_MAX = 16 << 10


@dataclass(frozen=True)
class Log:
    path: Path
    # The LogQL query that finds its entries, with the labels of agent.yaml.
    query: str
    # Turns the name of a stream and a line, or a part of one, into a line of the file. Without it, the program writes the file.
    stamp: Callable[[str, bytes], bytes] | None = None

    def copy(self, stream: str, parts: Iterator[bytes]) -> None:
        assert self.stamp
        with self.path.open("ab", buffering=0) as file:
            for part in parts:
                file.write(self.stamp(stream, part))


def lines(pipe: BufferedReader) -> Iterator[bytes]:
    with pipe:
        while part := pipe.readline(LINE_BYTES_MAX):
            yield part


def plain_file(service: str, name: str) -> Log:
    return Log(_create(LOGS / "files" / service / f"{name}.log"), f'{{filename=~".*/{service}/{name}.log.*"}}')


def pod(container: str, name: str) -> Log:
    """As with the kubelet, each start of the container gets the next number."""
    folder = LOGS / "pods" / f"shop_{name}_{uuid.uuid5(uuid.NAMESPACE_DNS, name)}" / container
    return Log(_create(folder / f"{len(list(folder.glob('*.log')))}.log"), f'{{pod="{name}"}}', _stamp_as_containerd)


def docker_container(service: str, name: str) -> Log:
    container_id = hashlib.sha256(name.encode()).hexdigest()
    path = _create(LOGS / "containers" / container_id / f"{container_id}-json.log")
    labels = {"com.docker.compose.project": "shop", "com.docker.compose.service": service}
    facts = {"ID": container_id, "Name": f"/{name}", "State": {"Running": True}, "Config": {"Labels": labels}}
    path.with_name("config.v2.json").write_text(json.dumps(facts))
    return Log(path, f'{{container="{name}"}}', _stamp_as_docker)


def _create(path: Path) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    return path


def _now() -> str:
    seconds, nanoseconds = divmod(time.time_ns(), 10**9)
    return f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(seconds))}.{nanoseconds:09}Z"


def _stamp_as_containerd(stream: str, part: bytes) -> bytes:
    is_partial = len(part) == LINE_BYTES_MAX and not part.endswith(b"\n")
    return f"{_now()} {stream} {'P' if is_partial else 'F'} ".encode() + part.removesuffix(b"\n") + b"\n"


def _stamp_as_docker(stream: str, part: bytes) -> bytes:
    line = json.dumps(
        {"log": part.decode(errors="replace"), "stream": stream, "time": _now()}, ensure_ascii=False, separators=(",", ":")
    )
    return line.replace("<", r"\u003c").replace(">", r"\u003e").replace("&", r"\u0026").encode() + b"\n"
