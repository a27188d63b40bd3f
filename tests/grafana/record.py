"""A proxy that records the requests of Grafana and the responses of a real server. README.md explains its use."""

import argparse
import base64
import json
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import grpc

# The headers that change a response. Others, such as credentials and the tenant, are forwarded but not recorded.
RECORDED_HEADERS = {"accept", "content-encoding", "content-type", "x-loki-response-encoding-flags", "x-query-tags"}
HOP_HEADERS = {"accept-encoding", "connection", "content-length", "host"}
PUSH_PATHS = {"/loki/api/v1/push", "/api/v1/write", "/v1/traces"}
STREAMING_SERVICE = "tempopb.StreamingQuerier"


class Recording:
    def __init__(self, path: Path, server: str) -> None:
        self.file = path.open("w")
        self.lock = threading.Lock()
        self.add({"server": server, "nowNs": time.time_ns()})

    def add(self, line: dict[str, Any]) -> None:
        with self.lock:
            print(json.dumps(line, ensure_ascii=False, separators=(",", ":")), file=self.file, flush=True)


def payload(name: str, content_type: str, body: bytes) -> dict[str, Any]:
    """The field `name` of an exchange, in the most readable form that keeps `body`."""
    if not body:
        return {}
    if "protobuf" in content_type or "grpc" in content_type:
        return {f"{name}Base64": base64.b64encode(body).decode()}
    try:
        return {name: json.loads(body)}
    except ValueError:
        return {f"{name}Text": body.decode()}


def framed(message: bytes) -> bytes:
    return b"\0" + len(message).to_bytes(4, "big") + message


def http_proxy(options: argparse.Namespace, recording: Recording) -> ThreadingHTTPServer:
    class Handler(BaseHTTPRequestHandler):
        def forward(self) -> None:
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            headers = {name.lower(): value for name, value in self.headers.items() if name.lower() not in HOP_HEADERS}
            is_push = self.path in PUSH_PATHS
            url = (options.push_url or options.url) if is_push else options.url
            request = urllib.request.Request(url + self.path, body or None, headers, method=self.command)
            try:
                response = urllib.request.urlopen(request)
            except urllib.error.HTTPError as error:
                response = error
            answer, content_type = response.read(), response.headers.get("content-type", "")
            exchange = {"method": self.command, "path": self.path if is_push else options.base + self.path}
            kept = {name: value for name, value in headers.items() if name in RECORDED_HEADERS}
            sent = payload("body", headers.get("content-type", ""), body)
            received = {} if is_push else payload("response", content_type, answer)
            recording.add({**exchange, "headers": kept, **sent, "status": response.status, **received})
            self.send_response(response.status)
            self.send_header("content-type", content_type)
            self.send_header("content-length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_POST = do_DELETE = forward

    return ThreadingHTTPServer(("127.0.0.1", options.port), Handler)


def grpc_proxy(options: argparse.Namespace, recording: Recording) -> grpc.Server:
    channel = grpc.insecure_channel(urlsplit(options.url).netloc)

    def handler(method: str) -> grpc.RpcMethodHandler:
        path = f"/{STREAMING_SERVICE}/{method}"

        def forward(message: bytes, context: grpc.ServicerContext) -> Iterator[bytes]:
            answers = list(channel.unary_stream(path)(message, metadata=context.invocation_metadata()))
            content_type = "application/grpc"
            sent = payload("body", content_type, framed(message))
            received = payload("response", content_type, b"".join(map(framed, answers)))
            exchange = {"method": "POST", "path": path, "headers": {"content-type": content_type}}
            recording.add({**exchange, **sent, "status": 200, **received})
            yield from answers

        return grpc.unary_stream_rpc_method_handler(forward)

    methods = {method: handler(method) for method in ("Search", "MetricsQueryRange", "MetricsQueryInstant")}
    server = grpc.server(ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler(STREAMING_SERVICE, methods)])
    server.add_insecure_port(f"127.0.0.1:{options.port + 1}")
    return server


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path, help="the recording to write")
    parser.add_argument("--server", required=True, help="name and version of the real server")
    parser.add_argument("--url", required=True, help="address of the real server")
    parser.add_argument("--push-url", help="its address for pushes, if that is another one")
    parser.add_argument("--base", required=True, help="base path of this data source in Trefoil, such as /tempo")
    parser.add_argument("--port", type=int, default=9400, help="port of the proxy for HTTP; gRPC has the next one")
    options = parser.parse_args()
    recording = Recording(options.file, options.server)
    streams = grpc_proxy(options, recording)
    streams.start()
    http_proxy(options, recording).serve_forever()


if __name__ == "__main__":
    main()
