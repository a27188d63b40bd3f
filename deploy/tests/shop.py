"""A program in a pod. It writes numbered lines and sends a span for every fifth, which says nothing about its pod.

With a second argument it fails after so many lines.
"""

import json
import secrets
import signal
import sys
import time
import urllib.request


def send(url: str, name: str) -> None:
    """Sends a span and a sample until they are acknowledged, as the libraries of OpenTelemetry do."""
    now = str(time.time_ns())
    span = {"traceId": secrets.token_hex(16), "spanId": secrets.token_hex(8), "name": name}
    spans = {"scopeSpans": [{"spans": [span | {"startTimeUnixNano": now, "endTimeUnixNano": now}]}]}
    metrics = {
        "scopeMetrics": [{"metrics": [{"name": "carts", "gauge": {"dataPoints": [{"timeUnixNano": now, "asDouble": 1}]}}]}]
    }
    for path, body in (("traces", {"resourceSpans": [spans]}), ("metrics", {"resourceMetrics": [metrics]})):
        request = urllib.request.Request(f"{url}/v1/{path}", json.dumps(body).encode(), {"content-type": "application/json"})
        while True:
            try:
                urllib.request.urlopen(request, timeout=10).close()
                break
            except OSError:
                time.sleep(1)


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    run, last = secrets.token_hex(4), int(sys.argv[2]) if len(sys.argv) > 2 else 10**9
    for number in range(1, last + 1):
        print(f"order {run}-{number}", flush=True)
        if number % 5 == 0:
            send(sys.argv[1], f"{run}-{number}")
            print(f"span {run}-{number}", flush=True)
        time.sleep(0.3)
    sys.exit(1)


if __name__ == "__main__":
    main()
