"""Reads 250 containers through a real API server while they restart and the agent is killed. Each line must be stored once.

usage: TREFOIL_BINARY=PROGRAM TREFOIL_TEST_KUBERNETES=FOLDER .ci/deploy run scenarios/pod_logs.py

The kubelet is a stand-in that keeps the last two runs of a container. RBAC forbids one of the agent's two namespaces at first.
"""

import json
import ssl
import subprocess
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness import PROGRAM, Server
from lib.control_plane import ControlPlane, programs, wait_for

CONTAINERS = ("a", "b", "c", "d", "e")


class Pod:
    """A pod without an address. Its containers write the same numbered lines, and restart together."""

    def __init__(self, plane: ControlPlane, namespace: str, name: str) -> None:
        self.plane, self.name, self.path, self.count = plane, name, f"/api/v1/namespaces/{namespace}/pods", 0
        self.runs: list[list[str]] = []
        spec = {"nodeName": "node", "containers": [{"name": one, "image": "app"} for one in CONTAINERS]}
        plane.request("POST", self.path, {"metadata": {"name": name}, "spec": spec})
        self.restart()

    def write(self, lines: int, padding: int = 0) -> None:
        for _ in range(lines):
            self.runs[-1].append(f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%f}Z {self.count} {'x' * padding}\n")
            self.count += 1

    def restart(self) -> None:
        status = {"containerID": f"containerd://{len(self.runs)}", "restartCount": len(self.runs), "state": {"running": {}}}
        self.runs.append([])
        statuses = [{"name": one, **status} for one in CONTAINERS]
        self.plane.request("PATCH", f"{self.path}/{self.name}/status", {"status": {"containerStatuses": statuses}})


def start_kubelet(plane: ControlPlane, pods: list[Pod]) -> None:
    class Logs(BaseHTTPRequestHandler):
        def log_message(self, *_: object) -> None:
            pass

        def do_GET(self) -> None:
            url = urllib.parse.urlsplit(self.path)
            query = dict(urllib.parse.parse_qsl(url.query))
            runs = next(pod.runs for pod in pods if pod.name == url.path.split("/")[3])
            run, sent = len(runs) - 1 - ("previous" in query), 0
            with suppress(OSError):
                self.send_response(400 if run < 0 else 200)
                self.end_headers()
                while run >= 0:
                    has_ended, lines = run < len(runs) - 1, runs[run][sent:]
                    sent += len(lines)
                    self.wfile.write("".join(line for line in lines if line >= query.get("sinceTime", "")[:19]).encode())
                    if has_ended:
                        return
                    time.sleep(1)

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(plane.certificate, plane.key)
    server = ThreadingHTTPServer(("127.0.0.1", 0), Logs)
    server.socket.listen(1024)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    status = {
        "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": server.server_port}},
    }
    plane.request("POST", "/api/v1/nodes", {"metadata": {"name": "node"}, "status": status})


def allow(plane: ControlPlane, namespace: str) -> None:
    plane.run("kubectl", "create", "role", "logs", f"-n={namespace}", "--verb=get,list,watch", "--resource=pods,pods/log")
    plane.run("kubectl", "create", "rolebinding", "logs", f"-n={namespace}", "--role=logs", "--serviceaccount=shop:default")


def start_agent(plane: ControlPlane, server: Server) -> subprocess.Popen[bytes]:
    logs = {
        "api_server": f"https://{plane.host}:{plane.port}",
        "tls_config": {"ca_file": str(plane.folder / "ca.crt")},
        "bearer_token": plane.run("kubectl", "create", "token", "default", "-n=shop").strip(),
        "namespaces": ["vault", "shop"],
    }
    # The server keeps one of equal lines, so this label is needed to see a line that both processes have read.
    stages = [{"static_labels": {"process": str(len(plane.processes))}}]
    settings = {
        "server": {"disable": True},
        "clients": [{"url": server.url}],
        "disk_buffer": {"directory": str(plane.folder / "outbox")},
        "scrape_configs": [{"job_name": "pods", "kubernetes_logs": logs, "pipeline_stages": stages}],
    }
    (plane.folder / "agent.yaml").write_text(json.dumps(settings))
    plane.processes.append(subprocess.Popen([PROGRAM, "agent", f"--config.file={plane.folder}/agent.yaml"]))
    return plane.processes[-1]


def wait_for_lines(server: Server, pods: list[Pod]) -> None:
    def problem(pod: Pod) -> str:
        query = urllib.parse.urlencode({"query": f'{{pod="{pod.name}"}}', "limit": 5000})
        with urllib.request.urlopen(f"{server.url}/loki/api/v1/query_range?{query}") as answer:
            streams = json.load(answer)["data"]["result"]
        found = sorted((one["stream"]["container"], int(row[1].split()[0])) for one in streams for row in one["values"])
        expected = [(name, number) for name in CONTAINERS for number in range(pod.count)]
        return "" if found == expected else f"{len(found)} instead of {len(expected)}"

    started = time.monotonic()
    for pod in reversed(pods):
        wait_for(f"lines of {pod.name}", partial(problem, pod), 90)
    lines = sum(pod.count for pod in pods) * len(CONTAINERS)
    print(
        f"{lines} lines of {len(pods) * len(CONTAINERS)} containers are stored once after {time.monotonic() - started:.0f} s",
        flush=True,
    )


def run(plane: ControlPlane, server: Server) -> None:
    for namespace in ("shop", "vault"):
        plane.add_namespace(namespace)
    allow(plane, "shop")
    pods = [Pod(plane, "shop" if number < 49 else "vault", f"pod-{number}") for number in range(50)]
    start_kubelet(plane, pods)
    # Two runs of 3 MB in five containers exceed the window of an HTTP/2 connection.
    pods[0].write(300, 10_000)
    pods[0].restart()
    pods[0].write(300, 10_000)
    for pod in pods:
        pod.write(10)
    agent = start_agent(plane, server)
    wait_for_lines(server, pods[:-1])
    allow(plane, "vault")
    wait_for_lines(server, pods)
    for step, restarting in enumerate(pods):
        for pod in pods:
            pod.write(4)
        restarting.restart()
        time.sleep(0.5)
        if step == 20:
            print(
                *(
                    line
                    for line in Path(f"/proc/{agent.pid}/status").read_text().splitlines()
                    if line.startswith(("VmHWM", "RssAnon"))
                )
            )
            agent.kill()
        if step == 30:
            start_agent(plane, server)
    wait_for_lines(server, pods)


def main() -> None:
    tools = programs()
    assert tools and PROGRAM, __doc__
    with tempfile.TemporaryDirectory() as folder, ControlPlane(tools, Path(folder)) as plane:
        server = Server(plane.folder / "server")
        try:
            run(plane, server)
        finally:
            server.kill()


if __name__ == "__main__":
    main()
