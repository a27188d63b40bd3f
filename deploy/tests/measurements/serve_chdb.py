"""Serves chdb on 127.0.0.1, so that `cargo x bench --peers` measures ClickHouse like any other server.

Usage: serve_chdb.py FOLDER PORT. The body of a POST is a statement.
"""

import importlib
import signal
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer


def main() -> None:
    # Only the benchmark needs this package, so the type checker must not look for it.
    session = importlib.import_module("chdb.session").Session(sys.argv[1])
    session.query("CREATE DATABASE IF NOT EXISTS bench")
    session.query("USE bench")
    session.query("SET use_query_condition_cache = 0")

    class Handler(BaseHTTPRequestHandler):
        disable_nagle_algorithm = True

        def do_GET(self) -> None:
            self.answer(200, b"")

        def do_POST(self) -> None:
            statement = self.rfile.read(int(self.headers["content-length"])).decode()
            try:
                self.answer(200, session.query(statement, "TSV").bytes())
            except RuntimeError as error:
                self.answer(400, str(error).encode())

        def answer(self, status: int, body: bytes) -> None:
            self.send_response_only(status)
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler) as server:
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        server.serve_forever(poll_interval=0.1)
    session.close()


if __name__ == "__main__":
    main()
