"""Stands in for the kubelets, the name server and the service proxy of a cluster whose control plane is real.

Pods that the scheduler has placed run as processes, as in `pods`. Each node has a folder as its root, with the logs of its pods
in the format of CRI and prepared files of cgroups, and an address at which it answers for logs and metrics.
"""

from __future__ import annotations

import base64
import functools
import shutil
import signal
import ssl
import subprocess
import sys
import threading
import time
import traceback
import urllib.parse
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from chart import Object
from control_plane import ControlPlane
from pods import HOST, NETWORK, Node, Pod, address, run

NODES = {f"node-{letter}": f"{NETWORK}.250.{number}" for number, letter in enumerate("abc", 1)}
# Image whose arguments are those of Python on this host. All others are Trefoil's.
PYTHON = "python"
# Time for which the logs of a deleted pod stay.
LOGS_STAY_S = 5


def timestamp() -> str:
    seconds, nanoseconds = divmod(time.time_ns(), 10**9)
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%S}.{nanoseconds:09}Z"


class Worker:
    """Runs one pod with one container from its start to its deletion."""

    def __init__(self, cluster: Kubelets, manifest: Object) -> None:
        self.cluster, self.api, self.manifest, self.spec = cluster, cluster.api, manifest, manifest["spec"]
        self.name, self.namespace, self.uid = (manifest["metadata"][key] for key in ("name", "namespace", "uid"))
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.container, self.number = self.spec["containers"][0], next(cluster.numbers)
        self.host, self.machine = f"{self.name}.{self.number}", cluster.machine(self.spec["nodeName"])
        self.logs = self.machine / "var/log/pods" / f"{self.namespace}_{self.name}_{self.uid}" / self.container["name"]
        self.root, self.restarts, self.is_deleted = cluster.folder / "roots" / self.host, -1, threading.Event()
        # Runs whose logs are complete, and all that the container has written.
        self.ended_runs, self.lines = 0, list[str]()
        self.pod: Pod | None = None

    def live(self) -> None:
        with self.cluster.unmounting:
            self.cluster.connect(self.host, self.number)
            self.mount()
        while not self.is_deleted.is_set():
            pod = self.start()
            self.report(pod, is_ready=False)
            self.supervise(pod)
        self.cluster.remove(pod)
        self.api.request("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
        time.sleep(LOGS_STAY_S)
        shutil.rmtree(self.logs.parent)

    def supervise(self, pod: Pod) -> None:
        """Probes a run until it ends. That of a deleted pod gets `preStop`, then SIGTERM."""
        is_ready = False
        while pod.process.poll() is None:
            if self.is_deleted.wait(2):
                self.cluster.run_hook(pod)
                pod.process.send_signal(signal.SIGTERM)
                code = pod.process.wait(self.spec["terminationGracePeriodSeconds"])
                assert code == 0, f"{self.name} ended with {code}:\n{pod.end_of_log()}"
            elif not is_ready and (is_ready := self.is_ready(pod)):
                self.report(pod, is_ready=True)
        while self.ended_runs <= self.restarts:
            time.sleep(0.05)
        assert self.is_deleted.is_set() or self.container["image"] == PYTHON, f"{self.name} has failed:\n{pod.end_of_log()}"

    def is_ready(self, pod: Pod) -> bool:
        return "readinessProbe" not in self.container or pod.is_ready()

    def start(self) -> Pod:
        self.logs.mkdir(parents=True, exist_ok=True)
        file = self.logs / f"{self.restarts + 1}.log"
        file.touch(0o640)
        self.restarts += 1
        if self.container["image"] == PYTHON:
            command = ["ip", "netns", "exec", self.host, sys.executable]
        else:
            command = [*self.cluster.enter(self.host, self.name, self.spec), "/usr/bin/trefoil"]
        process = subprocess.Popen(
            command + self.container["args"], env=self.environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        log = self.cluster.folder / f"{self.name}.log"
        self.pod = Pod(self.name, self.number, self.spec, self.manifest["metadata"]["labels"], "", process, log)
        self.cluster.pods[self.name] = self.pod
        self.cluster.spawn(functools.partial(self.copy_output, self.pod, file))
        cgroup = self.machine / "sys/fs/cgroup/kubepods" / f"pod{self.uid}" / self.container_id()
        cgroup.mkdir(parents=True)
        (cgroup / "cpu.stat").write_text("usage_usec 2000000\nuser_usec 1000000\nsystem_usec 1000000\n")
        (cgroup / "memory.current").write_text("1048576\n")
        return self.pod

    def container_id(self) -> str:
        return f"{self.number:032x}{self.restarts:032x}"

    def copy_output(self, pod: Pod, file: Path) -> None:
        assert pod.process.stdout
        with file.open("ab", buffering=0) as formatted, pod.log.open("ab", buffering=0) as plain:
            for line in pod.process.stdout:
                formatted.write(f"{timestamp()} stdout F ".encode() + line)
                plain.write(line)
                self.lines.append(line.decode(errors="replace").rstrip("\n"))
        self.ended_runs += 1

    def report(self, pod: Pod, is_ready: bool) -> None:
        now = timestamp()[:19] + "Z"
        container = {
            "name": self.container["name"],
            "image": self.container["image"],
            "imageID": "",
            "containerID": f"containerd://{self.container_id()}",
            "ready": is_ready,
            "restartCount": self.restarts,
            "state": {"running": {"startedAt": now}},
            "lastState": {"terminated": {"exitCode": 1, "reason": "Error"}} if self.restarts else {},
        }
        status = {
            "phase": "Running",
            "podIP": pod.address,
            "hostIP": NODES[self.spec["nodeName"]],
            "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}],
            "containerStatuses": [container],
        }
        self.api.request("PATCH", f"{self.path}/status", {"status": status})

    def environment(self) -> dict[str, str]:
        found = self.cluster.environment | {"PATH": "/usr/bin:/usr/sbin:/bin:/sbin"}
        found |= {"KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": str(self.api.port)}
        for variable in self.container.get("env", []):
            source = variable.get("valueFrom", {})
            if "secretKeyRef" in source:
                value = self.keys("secrets", source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]]
            elif "fieldRef" in source:
                fields = {"spec.nodeName": self.spec["nodeName"], "status.podIP": address(self.number)}
                value = fields.get(source["fieldRef"]["fieldPath"], "")
            else:
                value = variable["value"]
            found[variable["name"]] = value
        return found

    def keys(self, kind: str, name: str) -> dict[str, str]:
        data = self.api.request("GET", f"/api/v1/namespaces/{self.namespace}/{kind}/{name}").get("data", {})
        return {key: base64.b64decode(text).decode() if kind == "secrets" else text for key, text in data.items()}

    def mount(self) -> None:
        self.root.mkdir(parents=True)
        run("mount", "--bind", str(self.cluster.folder / "image"), str(self.root))
        volumes = {volume["name"]: volume for volume in self.spec.get("volumes", [])}
        for mount in self.container.get("volumeMounts", []):
            place = Path(f"{self.root}{mount['mountPath']}")
            place.mkdir(parents=True, exist_ok=True)
            run(
                "mount",
                "--bind",
                "-o",
                "ro" if mount.get("readOnly") else "rw",
                str(self.volume(volumes[mount["name"]])),
                str(place),
            )
        run("mount", "-o", "remount,bind,ro", str(self.root))

    def volume(self, volume: Object) -> Path:
        """Folder of a volume, with its files."""
        if "hostPath" in volume:
            path = volume["hostPath"]["path"]
            folder = Path(path) if path == "/proc" else self.machine / path.lstrip("/")
            folder.mkdir(parents=True, exist_ok=True)
            return folder
        claim = volume.get("persistentVolumeClaim", {}).get("claimName")
        folder = self.cluster.folder / (f"claims/{claim}" if claim else f"volumes/{self.host}/{volume['name']}")
        folder.mkdir(parents=True, exist_ok=True)
        folder.chmod(0o777)
        for source in volume.get("projected", {}).get("sources", [volume]):
            files = {}
            if "configMap" in source:
                files = self.keys("configmaps", source["configMap"]["name"])
            elif "secret" in source:
                files = self.keys("secrets", source["secret"].get("name") or source["secret"]["secretName"])
            elif "downwardAPI" in source:
                files = {"namespace": self.namespace}
            elif "serviceAccountToken" in source:
                path = f"/api/v1/namespaces/{self.namespace}/serviceaccounts/{self.spec['serviceAccountName']}/token"
                bound = {"boundObjectRef": {"kind": "Pod", "apiVersion": "v1", "name": self.name}}
                files = {"token": self.api.request("POST", path, {"spec": bound})["status"]["token"]}
            for name, text in files.items():
                (folder / name).write_text(text)
        return folder


class Kubelets(Node):
    """All nodes of the cluster. Services of `namespace` have the endpoints that the real controller names."""

    api: ControlPlane
    namespace: str

    def join(self, api: ControlPlane, namespace: str) -> None:
        self.api, self.namespace = api, namespace
        self.workers: dict[str, Worker] = {}
        self.slices: list[Object] = []
        self.services: dict[str, Object] = {}
        self.failures: list[str] = []
        # Users that have asked a kubelet for metrics, each with the path.
        self.readers: set[tuple[str, str]] = set()
        run("mount", "--bind", str(self.folder / "image/etc/resolv.conf"), "/etc/resolv.conf")
        for name, host in NODES.items():
            self.add_node(name, host)
        for number in range(8):
            volume = {"capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}
            api.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"disk-{number}"}, "spec": volume})
        self.spawn(self.follow)

    def machine(self, name: str) -> Path:
        return self.folder / "machines" / name

    def add_node(self, name: str, address: str) -> None:
        run("ip", "address", "add", f"{address}/16", "dev", "pods")
        (self.machine(name) / "sys/fs/cgroup").mkdir(parents=True)
        (self.machine(name) / "sys/fs/cgroup/cgroup.controllers").write_text("cpu memory\n")
        room = {"cpu": "16", "memory": "64Gi", "pods": "110"}
        status = {
            "capacity": room,
            "allocatable": room,
            "addresses": [{"type": "InternalIP", "address": address}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": 10250}},
            "conditions": [{"type": "Ready", "status": "True"}],
        }
        labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}
        self.api.request("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})
        server, tls = KubeletServer((address, 10250), KubeletHandler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.api.certificate, self.api.key)
        server.cluster, server.socket = self, tls.wrap_socket(server.socket, server_side=True)
        self.spawn(server.serve_forever)

    def spawn(self, work: Callable[[], None]) -> None:
        def guarded() -> None:
            try:
                work()
            except Exception:
                self.failures.append(traceback.format_exc())

        threading.Thread(target=guarded, daemon=True).start()

    def follow(self) -> None:
        while True:
            services = self.api.request("GET", f"/api/v1/namespaces/{self.namespace}/services")["items"]
            self.services = {service["metadata"]["name"]: service["spec"] for service in services}
            self.slices = self.api.request("GET", "/apis/discovery.k8s.io/v1/endpointslices")["items"]
            for manifest in self.api.request("GET", "/api/v1/pods?fieldSelector=spec.nodeName!=")["items"]:
                uid = manifest["metadata"]["uid"]
                if uid not in self.workers:
                    self.workers[uid] = Worker(self, manifest)
                    self.spawn(self.workers[uid].live)
                elif "deletionTimestamp" in manifest["metadata"] and self.workers[uid].pod:
                    self.workers[uid].is_deleted.set()
            time.sleep(1)

    def ready(self, service: str) -> list[Object]:
        slices = [found for found in self.slices if found["metadata"]["labels"]["kubernetes.io/service-name"] == service]
        return [endpoint for found in slices for endpoint in found["endpoints"] or [] if endpoint["conditions"]["ready"]]

    def endpoints(self, service: str) -> list[Pod]:
        addresses = {endpoint["addresses"][0] for endpoint in self.ready(service)}
        return [pod for pod in list(self.pods.values()) if pod.address in addresses]

    def addresses(self, name: str, client: str) -> list[str] | None:
        """A service has no address of its own here: its name stands for its endpoints, or for those on the node of `client`."""
        service, _, rest = name.removesuffix(".cluster.local").partition(".")
        if rest != f"{self.namespace}.svc":
            return None
        endpoints = self.ready(service)
        if self.services.get(service, {}).get("internalTrafficPolicy") == "Local":
            nodes = {pod.spec["nodeName"] for pod in list(self.pods.values()) if pod.address == client}
            endpoints = [endpoint for endpoint in endpoints if endpoint["nodeName"] in nodes]
        return [endpoint["addresses"][0] for endpoint in endpoints]

    def __exit__(self, *error: object) -> None:
        """The pods end with the namespaces of this process."""


class KubeletServer(ThreadingHTTPServer):
    cluster: Kubelets

    def server_bind(self) -> None:
        # The usual one asks for the name of the address.
        self.socket.bind(self.server_address)


class KubeletHandler(BaseHTTPRequestHandler):
    server: KubeletServer

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        with suppress(OSError):
            if url.path.startswith("/containerLogs/"):
                self.send_log(url.path.split("/")[3], dict(urllib.parse.parse_qsl(url.query)))
            elif not self.may_read_metrics():
                self.begin(403)
            else:
                text = self.metrics(url.path).encode()
                self.begin(200, len(text))
                self.wfile.write(text)

    def metrics(self, path: str) -> str:
        workers = [worker for worker in list(self.server.cluster.workers.values()) if not worker.is_deleted.is_set()]
        own = [worker for worker in workers if NODES[worker.spec["nodeName"]] == self.server.server_address[0]]
        if path != "/metrics/cadvisor":
            return f"kubelet_running_pods {len(own)}\n"
        labels = [f'namespace="{pod.namespace}",pod="{pod.name}",container="{pod.container["name"]}"' for pod in own]
        return "".join(f"container_cpu_usage_seconds_total{{{text}}} 2\n" for text in labels)

    def begin(self, status: int, length: int | None = None) -> None:
        self.send_response(status)
        self.send_header("content-type", "text/plain; version=0.0.4")
        if length is not None:
            self.send_header("content-length", str(length))
        self.end_headers()

    def may_read_metrics(self) -> bool:
        """Asks the API server, as a kubelet does."""
        api, token = self.server.cluster.api, self.headers.get("authorization", "").removeprefix("Bearer ")
        user = api.request("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})["status"]["user"]
        self.server.cluster.readers.add((user.get("username", "").rsplit(":", 1)[-1], self.path))
        wish = {
            "user": user.get("username"),
            "resourceAttributes": {"verb": "get", "resource": "nodes", "subresource": "metrics"},
        }
        return bool(
            api.request("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": wish})["status"]["allowed"]
        )

    def send_log(self, name: str, query: dict[str, str]) -> None:
        worker = [worker for worker in list(self.server.cluster.workers.values()) if worker.name == name][-1]
        number = worker.restarts - ("previous" in query)
        if number < 0:
            return self.begin(400)
        with (worker.logs / f"{number}.log").open("rb") as file:
            self.begin(200)
            since, has_ended = query.get("sinceTime", "")[:19].encode(), False
            while not has_ended:
                has_ended = worker.ended_runs > number or "follow" not in query
                lines = [line.split(b" ", 3) for line in file.readlines()]
                self.wfile.write(b"".join(line[0] + b" " + line[3] for line in lines if line[0] >= since))
                time.sleep(0.2)

    def log_message(self, format: str, *arguments: object) -> None:
        pass
