"""A server that stands in for all receivers, and takes the alerts of Prometheus."""

import json
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness.ports import HOST, free_port

from .receivers import Json
from .relay import ALERTS_PATH, Relay

# Every integration takes this for a success.
ANSWER = '{"ok":true,"success":true,"result":{"message_id":1,"chat":{"id":1}}}'


class StandIn(ThreadingHTTPServer):
    request_queue_size = 4096

    def __init__(self) -> None:
        super().__init__((HOST, free_port()), Handler)
        self.relay = Relay()
        self.messages: list[tuple[float, Json]] = []


class Handler(BaseHTTPRequestHandler):
    server: StandIn
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # Some integrations close the connection without reading the answer.
        with suppress(ConnectionError):
            super().handle()

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if self.path == ALERTS_PATH:
            self.server.relay.take(body)
        else:
            request = {"path": self.path, "authorization": self.headers["authorization"], "body": body}
            self.server.messages.append((time.time(), request))
        self.send_response_only(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(ANSWER)))
        self.end_headers()
        self.wfile.write(ANSWER.encode())
