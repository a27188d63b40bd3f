"""The state of objects from a real API server, and what rules and dashboards find in it.

TREFOIL_TEST_KUBECONFIG names the file of an administrator of a cluster without controllers, and `kubectl` must be there.
TREFOIL_TEST_KUBE_PROMETHEUS names the folder `manifests` of kube-prometheus, with the rules and dashboards of kubernetes-mixin.
"""

import itertools
import json
import os
import re
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest
import yaml

from harness import PROGRAM, Server, wait_for

HERE = Path(__file__).parent
RECORDS = HERE.parent / "chart" / "monitoring" / "kubernetes-records.yaml"
OBJECTS = HERE / "kubernetes" / "objects.yaml"
KUBECONFIG = os.environ.get("TREFOIL_TEST_KUBECONFIG", "")
MANIFESTS = os.environ.get("TREFOIL_TEST_KUBE_PROMETHEUS", "")
# All that the agent may list but Ingresses, whose refusal must harm no other kind.
ALLOWED = (
    "pods,nodes,namespaces,services,persistentvolumes,persistentvolumeclaims,resourcequotas,deployments,replicasets,statefulsets,"
    "daemonsets,jobs,cronjobs,horizontalpodautoscalers,poddisruptionbudgets,storageclasses,endpointslices"
)
# Alerts of kubernetes-mixin for the troubles of the objects.
FIRING = (
    "KubePodCrashLooping KubePodNotReady KubeDeploymentRolloutStuck KubeDeploymentGenerationMismatch KubeJobFailed "
    "KubeDeploymentReplicasMismatch KubeStatefulSetReplicasMismatch KubeStatefulSetGenerationMismatch KubeHpaMaxedOut "
    "KubeStatefulSetUpdateNotRolledOut KubeDaemonSetRolloutStuck KubeDaemonSetNotScheduled KubeDaemonSetMisScheduled "
    "KubeJobNotCompleted KubePdbNotEnoughHealthyPods KubeQuotaAlmostFull KubePersistentVolumeErrors KubeNodeNotReady "
    "KubeContainerWaiting KubeNodePressure KubeNodeUnreachable"
)
# Has series once each group of rules has seen the objects.
RECORDED = (
    "up and on () namespace_workload_pod:kube_pod_owner:relabel and on () node_namespace_pod:kube_pod_info: "
    "and on () namespace_memory:kube_pod_container_resource_limits:sum"
)
# That of the pod cart-1-a.
CONTAINER_ID = "c" * 64
# The objects lack fields that only clients insist on.
APPLY = ("apply", "--server-side", "--force-conflicts", "--validate=false")
Json = dict[str, Any]

pytestmark = pytest.mark.skipif(not PROGRAM, reason="TREFOIL_BINARY is not set")
with_mixin = pytest.mark.skipif(not MANIFESTS, reason="needs the manifests in TREFOIL_TEST_KUBE_PROMETHEUS")


def kubectl(*arguments: str, given: object = None) -> str:
    command = ["kubectl", "--kubeconfig", KUBECONFIG, *arguments]
    done = subprocess.run(command, input=json.dumps(given), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


@contextmanager
def existing(*objects: Json) -> Iterator[None]:
    """Objects with their status. Without controllers, nobody ends finalizers and namespaces."""

    def listed(condition: Callable[[Json], bool]) -> Json:
        return {"apiVersion": "v1", "kind": "List", "items": list(filter(condition, objects))}

    kubectl(*APPLY, "-f-", given=listed(lambda _: True))
    try:
        if (with_status := listed(lambda one: "status" in one))["items"]:
            kubectl(*APPLY, "--subresource=status", "-f-", given=with_status)
        yield
    finally:
        if (held := listed(lambda one: one["kind"].startswith("Persistent")))["items"]:
            kubectl("patch", "--type=merge", '--patch={"metadata":{"finalizers":null}}', "-f-", given=held)
        ending = listed(lambda one: one["kind"] != "Namespace")
        kubectl("delete", "--force", "--grace-period=0", "--wait=false", "--ignore-not-found", "-f-", given=ending)


@dataclass
class Metrics:
    """The server that the agent sends to."""

    url: str

    def ask(self, path: str, query: str) -> Any:  # noqa: ANN401
        with urllib.request.urlopen(f"{self.url}/api/v1/{path}", urllib.parse.urlencode({"query": query}).encode()) as answer:
            return json.load(answer)["data"]

    def series(self, query: str) -> list[dict[str, str]]:
        return [one["metric"] for one in self.ask("query", query)["result"]]

    def values(self, query: str) -> set[tuple[str, str]]:
        """Series without their names, with their values."""
        found = self.ask("query", f'label_replace({query}, "__name__", "", "", "")')["result"]
        return {(json.dumps(one["metric"], sort_keys=True), one["value"][1]) for one in found}


def write_cgroups(root: Path, uid: str, step: int) -> None:
    """The kernel's files for a pod whose one container is always throttled. Counters rise with `step`."""
    pod = f"kubepods/pod{uid}"
    cgroup = {
        "cpu.stat": f"usage_usec {step}00000\nnr_periods {step}\nnr_throttled {step}\nthrottled_usec {step}\n",
        "cpu.max": "100000 100000\n",
        "memory.current": "1048576\n",
        "memory.stat": "anon 4096\nfile 4096\n",
        "io.stat": f"8:0 rbytes={step} wbytes={step} rios={step} wios={step}\n",
    }
    files = {f"sys/fs/cgroup/{path}/{name}": text for path in (pod, f"{pod}/{CONTAINER_ID}") for name, text in cgroup.items()}
    files |= {
        "sys/fs/cgroup/cgroup.controllers": "cpu io memory\n",
        "proc/diskstats": "8 0 sda\n",
        "proc/7/cgroup": f"0::/{pod}/{CONTAINER_ID}\n",
        "proc/7/net/dev": "eth0:" + f" {step}" * 16 + "\n",
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / "next").write_text(text)
        (root / "next").rename(root / name)


def keep_writing_cgroups(root: Path, uid: str) -> None:
    for step in itertools.count(1):
        write_cgroups(root, uid, step)
        time.sleep(0.5)


def agent_settings(folder: Path, url: str) -> Path:
    """The file of an agent that has the permissions of its own account."""
    account = kubectl("create", "serviceaccount", "agent", "-n=state", "--dry-run=client", "-o=json")
    role = kubectl("create", "clusterrole", "state", "--verb=list,watch", f"--resource={ALLOWED}", "--dry-run=client", "-o=json")
    binding = ("create", "clusterrolebinding", "state", "--clusterrole=state", "--serviceaccount=state:agent")
    for text in (account, role, kubectl(*binding, "--dry-run=client", "-o=json")):
        kubectl("apply", "-f-", given=json.loads(text))
    access = json.loads(kubectl("config", "view", "--minify", "--flatten", "-o=json"))
    access["users"][0]["user"] = {"token": kubectl("create", "token", "agent", "-n=state").strip()}
    (folder / "kubeconfig").write_text(json.dumps(access))
    state = {"enabled": True, "interval": "1s", "namespaces": ["state"]}
    containers = {"enabled": True, "interval": "1s", "root_path": str(folder / "root")}
    settings = {
        "server": {"disable": True},
        "clients": [{"url": url}],
        "disk_buffer": {"directory": str(folder / "outbox")},
        "kubernetes_group": {"kubeconfig_file": str(folder / "kubeconfig")},
        "prometheus": {"global": {"external_labels": {"cluster": "test"}}},
        "container_metrics": containers | {"kubeconfig_file": str(folder / "kubeconfig")},
        "kubernetes_state": state | {"metric_labels_allowlist": {"persistentvolumeclaims": ["excluded-from-alerts"]}},
    }
    (folder / "agent.yaml").write_text(yaml.safe_dump(settings))
    return folder / "agent.yaml"


@pytest.fixture(scope="module")
def metrics(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Metrics]:
    if not KUBECONFIG:
        pytest.skip("needs a Kubernetes API server in TREFOIL_TEST_KUBECONFIG")
    folder = tmp_path_factory.mktemp("state")
    with existing(*yaml.safe_load(OBJECTS.read_text())["items"]):
        uid = kubectl("get", "pod", "cart-1-a", "-n=state", "-o=jsonpath={.metadata.uid}")
        threading.Thread(target=keep_writing_cgroups, args=(folder / "root", uid), daemon=True).start()
        server = Server(folder / "server", f'rule_files=["{RECORDS}"]', "ruler.evaluation_interval=2s")
        try:
            command = [PROGRAM, "agent", "--config.file", str(agent_settings(folder, server.url))]
            with subprocess.Popen(command, env=os.environ | {"NODE_NAME": "state-1"}) as agent:
                try:
                    found = Metrics(server.url)
                    wait_for("the recorded series", lambda: found.series(RECORDED))
                    yield found
                finally:
                    agent.terminate()
        finally:
            server.kill()


def test_rules() -> None:
    files = [HERE / "kubernetes" / name for name in ("alerts.yaml", "collection.yaml", "records.yaml")]
    subprocess.run([PROGRAM, "rules", "test", *files], check=True)


def test_a_forbidden_kind_is_missing_alone(metrics: Metrics) -> None:
    assert metrics.series('up{job="kube-state-metrics"} == 0')
    assert metrics.series('kube_service_info{service="cart"}')
    assert not metrics.series("kube_ingress_info")


def test_series_end_with_their_object(metrics: Metrics) -> None:
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "brief", "namespace": "state"},
        "spec": {"clusterIP": "None"},
    }
    with existing(service):
        wait_for("the new service", lambda: metrics.series('kube_service_info{service="brief"}'))
    wait_for("the end of the service", lambda: not metrics.series('{service="brief"}'))


def manifest(name: str) -> Json:
    found: Json = yaml.safe_load((Path(MANIFESTS) / name).read_text())
    return found


def mixin_rules() -> list[Json]:
    groups = manifest("kubernetesControlPlane-prometheusRule.yaml")["spec"]["groups"]
    return [rule for group in groups for rule in group["rules"]]


def parts(tree: object) -> Iterator[Json]:
    """All maps in a document."""
    if isinstance(tree, dict):
        yield tree
    for branch in tree.values() if isinstance(tree, dict) else tree if isinstance(tree, list) else []:
        yield from parts(branch)


def board_queries() -> set[str]:
    """Queries of panels and variables, in which each variable stands for any value."""
    files = {name: text for one in manifest("grafana-dashboardDefinitions.yaml")["items"] for name, text in one["data"].items()}
    boards = [json.loads(text) for name, text in files.items() if "windows" not in name]
    texts = {part.get(key) for part in parts(boards) for key in ("expr", "query") if isinstance(part.get(key), str)}
    queries = (re.sub(r"^label_values\((.*),\s*(\w+)\)$", r"group by (\2) (\1)", str(text)) for text in texts)
    queries = (re.sub(r'=~?"\$[^"]*"', '=~".+"', re.sub(r"\[\$\w+\]", "[5m]", query)) for query in queries)
    return {query for query in queries if re.search(r"kube_|container_|\w:\w", query)}


def lacks(metrics: Metrics, query: str) -> Iterator[str]:
    """Selectors of the state that find nothing, and labels by which a query groups or joins series that do not have them."""
    tree = metrics.ask("parse_query", query)
    found: dict[int, set[str]] = {}
    for part in parts(tree):
        if re.search("^kube_|:kube_", part.get("name", "")) and "matchers" in part:
            selector = ",".join(f"{one['name']}{one['type']}{json.dumps(one['value'])}" for one in part["matchers"])
            found[id(part)] = {label for one in metrics.series(part["name"]) for label in one}
            if not metrics.series(f"{{{selector}}}"):
                yield selector
    for part in parts(tree):
        below = list(parts(part))
        if all(id(one) in found for one in below if "matchers" in one):
            made = {one["val"] for one in below if one.get("type") == "stringLiteral"}
            matching = part.get("matching") or {}
            named = {*(part.get("grouping") or []), *(matching.get("labels") or []), *(matching.get("include") or [])}
            for label in named.difference(made, *(found.get(id(one), set()) for one in below)):
                yield f"{label} of {sorted({one['name'] for one in below if 'matchers' in one})}"


@with_mixin
def test_kubernetes_mixin_finds_what_it_asks_for(metrics: Metrics) -> None:
    queries = {query for query in board_queries() | {rule["expr"] for rule in mixin_rules()} if "kube_" in query}
    assert len(queries) > 100
    missing = sorted({lack for query in queries for lack in lacks(metrics, query)})
    assert not missing, "\n".join(missing)
    assert len(list(lacks(metrics, "sum by (colour) (kube_pod_info) + kube_pod_colour"))) == 2


@with_mixin
def test_alerts_of_kubernetes_mixin_see_the_troubles(metrics: Metrics) -> None:
    firing = {rule["alert"] for rule in mixin_rules() if "alert" in rule and metrics.series(rule["expr"])}
    assert set(FIRING.split()) - firing == set()


@with_mixin
def test_kubernetes_mixin_fills_with_the_series_of_containers(metrics: Metrics) -> None:
    queries = board_queries() | {rule["expr"] for rule in mixin_rules()}
    queries = {query for query in queries if re.search(r"(?<!_)container_(cpu|memory|network|fs)_", query)}
    assert len(queries) > 100
    wait_for("a rate of the network", lambda: metrics.series("rate(container_network_receive_bytes_total[1m])"))
    time.sleep(5)
    empty = sorted(query for query in queries if not metrics.series(query))
    assert not empty, "\n".join(empty)


@with_mixin
def test_recorded_series_are_those_of_kubernetes_mixin(metrics: Metrics) -> None:
    ours = {rule["record"] for group in yaml.safe_load(RECORDS.read_text())["groups"] for rule in group["rules"]}
    wanted = {name for query in board_queries() for name in re.findall(r"\w*:[\w:]+", re.sub(r'"[^"]*"', "", query))}
    assert wanted - ours == set()
    for name in (name for name in wanted if ":kube_" in name):
        theirs: set[tuple[str, str]] = set()
        for rule in (rule for rule in mixin_rules() if rule.get("record") == name):
            query = rule["expr"]
            for label, value in rule.get("labels", {}).items():
                query = f'label_replace({query}, "{label}", "{value}", "", "")'
            theirs |= metrics.values(query)
        assert theirs and metrics.values(name) == theirs, name


class Exporter(BaseHTTPRequestHandler):
    """Answers as kube-state-metrics does, with one pod."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("content-type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(b'kube_pod_info{namespace="state",pod="of-the-exporter"} 1\n')


def test_kube_state_metrics_is_scraped_while_it_answers(metrics: Metrics) -> None:
    # The API server rejects endpoints on the loopback device.
    own = subprocess.run(["hostname", "-I"], capture_output=True, text=True, check=True).stdout.split()
    if not (addresses := [address for address in own if "." in address]):
        pytest.fail("this host has no address")

    def pods() -> set[str]:
        return {one["pod"] for one in metrics.series("kube_pod_info")}

    made = pods()
    exporter = HTTPServer((addresses[0], 0), Exporter)
    threading.Thread(target=exporter.serve_forever, daemon=True).start()
    endpoints = {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": "exporter", "namespace": "state", "labels": {"app.kubernetes.io/name": "kube-state-metrics"}},
        "addressType": "IPv4",
        "endpoints": [{"addresses": addresses[:1]}],
        "ports": [{"name": "http", "port": exporter.server_port}],
    }
    with existing(endpoints):
        wait_for("only the series of the exporter", lambda: pods() == {"of-the-exporter"})
        assert metrics.series('kube_pod_info{job="kube-state-metrics", cluster="test", namespace="state"}')
        exporter.shutdown()
        exporter.server_close()
        wait_for("the series of the agent", lambda: pods() == made)
