"""Installs the chart in a cluster with a real control plane, and changes it while clients write and ask. Needs root.

    TREFOIL_TEST_KUBERNETES=FOLDER python deploy/tests/run_cluster.py target/release/trefoil [--restricted] [CHANGE...]

After each change, every acknowledged push, every line of a pod and every span must be there exactly once.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from chart import Object
from control_plane import VARIABLE, ControlPlane, programs, wait_for
from kubelet import NODES, PYTHON, Kubelets, Worker
from load import Incomplete, Load, get
from pods import BUCKET, HOST, KEYS, is_isolated, isolate, object_store, run

NAMESPACE = "observability"
TENANT = "kubernetes"
RULE = {"groups": [{"name": "shop", "interval": "10s", "rules": [{"record": "shop:answer", "expr": "vector(42)"}]}]}
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"


def control_plane_monitors() -> list[Object]:
    """Monitors for the API server and a kubelet that name the token of their scraper, as those of kube-prometheus-stack do."""

    def monitor(name: str, namespace: str, labels: Object, endpoint: Object) -> Object:
        endpoint |= {"scheme": "https", "bearerTokenFile": f"{ACCOUNT}/token"}
        endpoint |= {"relabelings": [{"targetLabel": "job", "replacement": f"monitored-{name}"}]}
        spec = {"selector": {"matchLabels": labels}, "namespaceSelector": {"matchNames": [namespace]}, "endpoints": [endpoint]}
        metadata = {"name": name, "namespace": "shop"}
        return {"apiVersion": "monitoring.coreos.com/v1", "kind": "ServiceMonitor", "metadata": metadata, "spec": spec}

    tls = {"caFile": f"{ACCOUNT}/ca.crt", "serverName": "kubernetes"}
    ports, labels = [{"name": "https", "port": 10250}], {"k8s-app": "kubelet"}
    kubelet = {"apiVersion": "v1", "metadata": {"name": "kubelet", "namespace": "kube-system", "labels": labels}}
    addresses = [{"ip": address, "targetRef": {"kind": "Node", "name": node}} for node, address in NODES.items()]
    return [
        kubelet | {"kind": "Service", "spec": {"clusterIP": "None", "ports": ports}},
        kubelet | {"kind": "Endpoints", "subsets": [{"addresses": addresses, "ports": ports}]},
        monitor("kubelet", "kube-system", labels, {"port": "https", "path": "/metrics/probes", "tlsConfig": tls}),
        monitor("apiserver", "default", {"component": "apiserver"}, {"port": "https", "path": "/metrics/slis", "tlsConfig": tls}),
    ]


def shop(name: str, replicas: int, *arguments: str) -> Object:
    url = f"http://trefoil-agent.{NAMESPACE}.svc:4318"
    container = {"name": "app", "image": PYTHON, "args": [str(Path(__file__).with_name("shop.py")), url, *arguments]}
    metadata = {"labels": {"app": name, "example.com/team": "pay"}, "annotations": {"example.com/owner": "ada"}}
    template = {"metadata": metadata, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "namespace": "shop"}, "spec": spec}


class Release:
    """The chart in a cluster, beside a shop."""

    def __init__(self, cluster: Kubelets, is_restricted: bool) -> None:
        self.cluster, self.api, self.is_restricted, self.started_ns = cluster, cluster.api, is_restricted, time.time_ns()
        from_pods = {"labels": {"team": "example.com/team"}, "annotations": {"owner": "example.com/owner"}}
        agent = {"cluster": "test", "fromPods": from_pods}
        self.values: Object = {"replicas": 3, "bucket": BUCKET, "multiTenant": True, "agent": agent}

    def install(self) -> None:
        self.api.add_namespace(NAMESPACE, "restricted" if self.is_restricted else "privileged")
        self.api.add_namespace("shop")
        self.api.run("kubectl", "taint", "node", "node-c", "example.com/any=thing:NoSchedule")
        self.upgrade({"tolerations": [{"key": "example.com/any", "operator": "Exists"}]})
        self.api.apply(shop("shop", 2), shop("crash", 1, "100"))
        operator = {"apiVersion": "monitoring.coreos.com/v1", "metadata": {"name": "shop", "namespace": "shop"}}
        agents = {"selector": {"matchLabels": {"app.kubernetes.io/name": "trefoil-agent"}}, "namespaceSelector": {"any": True}}
        monitor = {"kind": "PodMonitor", "spec": agents | {"podMetricsEndpoints": [{"port": "http"}]}}
        targets = {"staticConfig": {"static": [f"http://trefoil.{NAMESPACE}.svc:3100/ready"]}}
        probe = {"kind": "Probe", "spec": {"prober": {"url": "absent.shop.svc:9115"}, "module": "http_2xx", "targets": targets}}
        self.api.apply(operator | monitor, operator | probe, operator | {"kind": "PrometheusRule", "spec": RULE})
        metadata = {"name": "boards", "namespace": "shop", "labels": {"grafana_dashboard": "1"}}
        board = {"metadata": metadata, "data": {"shop.json": json.dumps({"uid": "shop", "title": "Shop"})}}
        self.api.apply(board | {"apiVersion": "v1", "kind": "ConfigMap"}, *control_plane_monitors())
        wait_for("the shop runs", lambda: sum(len(worker.lines) > 10 for worker in self.shop_workers()) < 3)
        event = {"metadata": {"name": "test"}, "involvedObject": {"kind": "Pod", "namespace": "shop"}, "reason": "Tested"}
        self.api.request("POST", "/api/v1/namespaces/shop/events", event)

    def upgrade(self, values: Object) -> None:
        self.values |= values
        output = self.api.helm(NAMESPACE, self.values)
        assert "PodSecurity" not in output, output
        self.settle()

    def settle(self) -> None:
        def problem() -> str:
            assert not self.cluster.failures, "\n".join(self.cluster.failures)
            apps = f"/apis/apps/v1/namespaces/{NAMESPACE}"
            for path, count, keys in (
                ("statefulsets/trefoil", self.values["replicas"], ("replicas", "updatedReplicas", "readyReplicas")),
                ("daemonsets/trefoil-agent", len(NODES), ("updatedNumberScheduled", "numberReady")),
            ):
                found = self.api.request("GET", f"{apps}/{path}")
                status = found["status"]
                if status.get("observedGeneration") != found["metadata"]["generation"] or any(
                    status.get(key) != count for key in keys
                ):
                    return f"{path}: {status}"
            return "" if len(self.cluster.endpoints("trefoil")) == self.values["replicas"] else "the service lacks pods"

        wait_for("the release is ready", problem, 600)

    def ask(self, path: str, **parameters: object) -> Object:
        try:
            return get(self.cluster.endpoints("trefoil")[0], path, TENANT, **parameters)
        except Incomplete as error:
            raise OSError(error) from None

    def lines(self, query: str) -> Counter[str]:
        result = self.ask("/loki/api/v1/query_range", query=query, start=self.started_ns, limit=5000)["data"]["result"]
        return Counter(value[1] for stream in result for value in stream["values"])

    def spans(self, query: str) -> Counter[str]:
        times = {"start": self.started_ns // 10**9, "end": int(time.time()) + 60}
        return Counter(
            trace["rootTraceName"] for trace in self.ask("/tempo/api/search", q=query, limit=5000, **times).get("traces", [])
        )

    def shop_workers(self) -> list[Worker]:
        return [worker for worker in list(self.cluster.workers.values()) if worker.namespace == "shop"]

    def check_shop(self) -> int:
        """Every line that the shop has written and every acknowledged span is there once, with the labels of its pod."""
        written = {worker.name: list(worker.lines) for worker in self.shop_workers()}

        def problem() -> str:
            for pod, lines in written.items():
                spans = [line.split()[1] for line in lines if line.startswith("span ")]
                of_pod = f'resource.k8s.pod.name="{pod}" && resource.team="pay" && resource.k8s.cluster.name="test"'
                for what, expected, found in (
                    ("lines", lines, self.lines(f'{{namespace="shop", pod="{pod}", team="pay", owner="ada", cluster="test"}}')),
                    ("spans", spans, self.spans(f"{{{of_pod}}}")),
                ):
                    if wrong := {row: found[row] for row in expected if found[row] != 1}:
                        return f"{len(wrong)} of {len(expected)} {what} of {pod} are not there once: {list(wrong.items())[:5]}"
            return ""

        wait_for("the data of the shop", problem, 90)
        return sum(map(len, written.values()))

    def check_parts(self) -> None:
        """Each part of the agent has sent its data, each from as many agents as it should."""
        counts = {
            'up{job="kubelet", metrics_path="/metrics", cluster="test"} == 1': len(NODES),
            'up{job="apiserver", cluster="test"} == 1': 1,
            'up{job="trefoil-agent"} == 1': len(NODES),
            'up{job="shop/shop", cluster="test"} == 1': len(NODES),
            f'up{{job="{NAMESPACE}/trefoil"}} == 1': 3,
            'kube_node_info{cluster="test"}': len(NODES),
            'container_cpu_usage_seconds_total{pod=~"shop-.*", container="app", team="pay", owner="ada", cluster="test"}': 2,
            'carts{k8s_pod_name=~"shop-.*", team="pay"}': 2,
            'node_load1{job="node-exporter", cluster="test"}': 0 if self.is_restricted else len(NODES),
            'up{job="monitored-kubelet", cluster="test"} == 1': len(NODES),
            'up{job="monitored-apiserver"} == 1': 1,
            'probe_success{cluster="test"} == 1': 1,
            "shop:answer": 1,
        }

        def problem() -> Object:
            found = {query: len(self.ask("/prometheus/api/v1/query", query=query)["data"]["result"]) for query in counts}
            wrong: Object = {query: count for query, count in found.items() if count != counts[query]}
            events = self.lines('{job="kubernetes-events", namespace="shop"} |= "reason=Tested"').total()
            groups = self.ask("/prometheus/api/v1/rules")["data"]["groups"]
            return wrong | ({"events": events} if events != 1 else {}) | ({"rules": groups} if len(groups) < 2 else {})

        wait_for("the parts of the agent", problem, 150)
        assert self.ask("/api/dashboards/uid/shop")["dashboard"]["title"] == "Shop"
        assert {user for user, path in self.cluster.readers if path == "/metrics/probes"} == {"trefoil-agent-monitors"}
        assert {pod.get("/probe")[0] for pod in self.cluster.endpoints("trefoil-agent")} == {404}


def roll(release: Release) -> None:
    """Replaces all servers and all agents."""
    changed = {"podAnnotations": {"changed": str(time.time())}}
    release.upgrade(changed | {"agent": release.values["agent"] | changed})


def scale(release: Release) -> None:
    release.upgrade({"replicas": 4})
    release.upgrade({"replicas": 3})


def drain(release: Release) -> None:
    """Drains two nodes at once, so that the PodDisruptionBudget has to hold back a server."""
    options = ["--ignore-daemonsets", "--delete-emptydir-data", "--timeout=600s"]
    release.api.run("kubectl", "cordon", "node-b", "node-c")
    release.api.run("kubectl", "drain", "node-c", "node-b", *options)
    release.api.run("kubectl", "uncordon", "node-b", "node-c")
    release.settle()


def fill_disk(release: Release) -> None:
    """Agents start while the disks that hold their disk buffers are full. They resume when there is room."""
    if release.is_restricted:
        return
    fillers = [release.cluster.machine(node) / "var/lib/filler" for node in NODES]
    for filler in fillers:
        with suppress(OSError), filler.open("wb", buffering=0) as file:
            while file.write(bytes(1 << 16)):
                pass
    time.sleep(10)
    release.upgrade({"agent": release.values["agent"] | {"podAnnotations": {"disk": "full"}}})
    time.sleep(10)
    for filler in fillers:
        filler.unlink()


CHANGES: dict[str, Callable[[Release], None]] = {"roll": roll, "scale": scale, "drain": drain, "fill-disk": fill_disk}


def play(cluster: Kubelets, options: argparse.Namespace) -> None:
    for node in NODES:
        disk = cluster.machine(node) / "var/lib"
        disk.mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", "size=128m", "tmpfs", str(disk))
    release = Release(cluster, options.restricted)
    release.install()
    release.check_parts()
    print(f"install: all parts send; {release.check_shop()} lines of pods", flush=True)
    load = Load(cluster, seed=1)
    try:
        for name in options.changes or CHANGES:
            started = time.monotonic()
            CHANGES[name](release)
            load.check()
            lines, refusals = release.check_shop(), sum((signal.refusals for signal in load.signals), Counter[str]())
            print(
                f"{name}: {time.monotonic() - started:.0f} s; so far {lines} lines of pods, {load.count()} pushes, "
                f"{load.queries} queries; pushes sent again: {dict(refusals)}; failed queries: {dict(load.failures)}",
                flush=True,
            )
    finally:
        load.stop()
    assert not load.silent, load.silent
    assert not load.failures, load.failures
    assert not cluster.failures, "\n".join(cluster.failures)
    assert not cluster.api.forbidden(), cluster.api.forbidden()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("--restricted", action="store_true", help="the namespace enforces this Pod Security Standard")
    parser.add_argument("--keep", type=Path, help="new folder for logs and volumes, which stays")
    parser.add_argument("changes", nargs="*", help=", ".join(CHANGES))
    options, tools = parser.parse_intermixed_args(), programs()
    if tools is None:
        sys.exit(f"{VARIABLE} is not set")
    if not is_isolated():
        return isolate(*sys.argv[1:])
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temporary:
        folder = options.keep or Path(temporary)
        cluster = Kubelets(folder, options.program.resolve(), [], KEYS)
        with cluster, object_store(folder), ControlPlane(tools, folder / "control-plane", HOST) as api:
            api.start_controllers()
            cluster.join(api, NAMESPACE)
            play(cluster, options)


if __name__ == "__main__":
    main()
