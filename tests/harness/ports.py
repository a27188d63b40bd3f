"""Ports for programs that tests start.

The suites run at the same time, so each language has its own range: Rust 10000 to 21999, Python 22000 to 24999, TypeScript 25000
to 27999, Java 28000 to 28999, and shell 29000 to 29999. All lie below the ports that the kernel gives to outgoing connections, so
a port stays free while its server is down. A process reserves a block of the range by listening on the block's first port.
"""

import socket
import threading
from collections.abc import Iterator

HOST = "127.0.0.1"
PORTS = range(22_000, 25_000)
BLOCK_PORTS = 20


def _listen(port: int) -> socket.socket | None:
    try:
        return socket.create_server((HOST, port))
    except OSError:
        return None


def _reserved_ports() -> Iterator[int]:
    for first in PORTS[::BLOCK_PORTS]:
        if reservation := _listen(first):
            # The descriptor stays open until the process ends.
            reservation.detach()
            yield from range(first + 1, first + BLOCK_PORTS)


_ports = _reserved_ports()
_lock = threading.Lock()


def free_port() -> int:
    """Returns a port on which nothing listens, and which no other test gets before this process ends."""
    with _lock:
        for port in _ports:
            if probe := _listen(port):
                probe.close()
                return port
    raise RuntimeError(f"no port from {PORTS[0]} to {PORTS[-1]} can be reserved on {HOST}")
