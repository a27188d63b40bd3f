"""Compares the agent's `kube_*` series with those of kube-state-metrics, on the same objects in a real API server.

usage: TREFOIL_BINARY=PROGRAM TREFOIL_TEST_KUBERNETES=FOLDER .ci/deploy run scenarios/compare_state.py KUBE_STATE_METRICS
"""

import base64
import json
import random
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import yaml

from harness import PROGRAM, Server, free_port
from lib.chart import Object
from lib.control_plane import ControlPlane, programs, wait_for
from test_kubernetes_state import APPLY, OBJECTS, Metrics

# The differences that docs/guide/query/kubernetes-state.md lists.
LISTED = re.compile(
    r"^kube_deployment_status_condition .*reason=(unknown|FailedCreate)|^kube_ingress_path .*service_port=(0|web) "
    r"|^kube_node_info .*node=rare-1|_status_target_metric .* 0.00[12]| -62135596800.0$"
    r"|^kube_cronjob_next_schedule_time cronjob=zoned "
    r"|^kube_(lease|limitrange|replicationcontroller|volumeattachment|(mutating|validating)[a-z]+)_(labels|annotations) "
)


def cron_job(number: int) -> Object:
    """A CronJob with a random schedule."""
    chance = random.Random(number)

    def field(low: int, high: int) -> str:
        first, last = sorted(chance.sample(range(low, high + 1), 2))
        return chance.choice(["*", "*", "*/3", f"{first}", f"{first}-{last}", f"{first},{last}", f"{low}-{high}/2"])

    fields = [field(*limits) for limits in ((0, 59), (0, 23), (1, 28), (1, 12), (0, 6))]
    # A day of the month together with a weekday is a listed difference, which the CronJob `zoned` shows.
    fields[chance.choice((2, 4))] = "*"
    spec = {
        "schedule": " ".join(fields),
        "timeZone": chance.choice(["UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata"]),
        "jobTemplate": {"spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}]}}}},
    }
    status = {"lastScheduleTime": f"2026-{chance.randint(1, 12):02}-28T12:00:00Z"}
    metadata = {"name": f"random-{number}", "namespace": "rare"}
    return {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": metadata, "spec": spec, "status": status}


def create_objects(plane: ControlPlane) -> list[Object]:
    objects = [
        one for file in (OBJECTS, OBJECTS.with_name("rare_objects.yaml")) for one in yaml.safe_load(file.read_text())["items"]
    ]
    objects += [cron_job(number) for number in range(60)]
    request = subprocess.check_output(["openssl", "req", "-new", "-subj", "/CN=a", "-key", plane.key])
    spec = {"request": base64.b64encode(request).decode(), "signerName": "example.org/a", "usages": ["client auth"]}
    status = {
        "certificate": base64.b64encode(plane.certificate.read_bytes()).decode(),
        "conditions": [{"type": "Failed", "status": "True"}],
    }
    kind = {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest"}
    objects.append({**kind, "metadata": {"name": "a"}, "spec": spec, "status": status})
    for namespace in ("state", "rare"):
        plane.add_namespace(namespace)
    for flags, items in (([], objects), (["--subresource=status"], [one for one in objects if "status" in one])):
        plane.run("kubectl", *APPLY, *flags, "-f-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    # Server-side apply rejects the two addresses of a dual-stack node.
    addresses = [{"type": "InternalIP", "address": address} for address in ("192.0.2.2", "2001:db8::2")]
    plane.request("PATCH", "/api/v1/nodes/rare-1/status", {"status": {"addresses": addresses}})
    # Without a kubelet, the pod stays with its deletion time.
    plane.request("DELETE", "/api/v1/namespaces/rare/pods/full")
    return objects


def line(name: str, labels: dict[str, str], value: str) -> str:
    pairs = [f"{key}={text}" for key, text in sorted(labels.items()) if text and key not in ("__name__", "job", "instance")]
    return " ".join([name, *pairs, str(float(value))])


def scrape(port: int) -> set[str]:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as answer:
        rows = re.findall(r"^(kube_\w+)\{(.*)\} (\S+)$", answer.read().decode(), re.MULTILINE)
    pair = re.compile(r'(\w+)=("(?:[^"\\]|\\.)*")')
    return {line(name, {key: json.loads(text) for key, text in pair.findall(labels)}, value) for name, labels, value in rows}


def collect(plane: ControlPlane, server: Server, exporter: str) -> tuple[set[str], set[str]]:
    """The series of kube-state-metrics, and those of the agent."""
    kinds = {one["kind"].lower() for one in create_objects(plane)}
    resources = sorted(re.sub("ys$", "ies", re.sub("sss$", "sses", f"{kind}s")).replace("tss", "ts") for kind in kinds)
    lists = {f"metric_{what}_allowlist": {"*": ["*"]} for what in ("labels", "annotations")}
    settings = {
        "server": {"disable": True},
        "clients": [{"url": server.url}],
        "disk_buffer": {"directory": str(plane.folder / "outbox")},
        "kubernetes_group": {"kubeconfig_file": str(plane.kubeconfig)},
        "kubernetes_state": {"enabled": True, "source": "api", "interval": "5s", "resources": resources, **lists},
    }
    (plane.folder / "agent.yaml").write_text(json.dumps(settings))
    port, metrics = free_port(), Metrics(server.url)
    flags = f"""--kubeconfig={plane.kubeconfig} --host=127.0.0.1 --port={port}
        --telemetry-host=127.0.0.1 --telemetry-port={free_port()}
        --resources={",".join(resources)} --metric-labels-allowlist=*=[*] --metric-annotations-allowlist=*=[*]"""
    for command in ([exporter, *flags.split()], [PROGRAM, "agent", f"--config.file={plane.folder}/agent.yaml"]):
        plane.processes.append(subprocess.Popen(command))
    wait_for("both have series", lambda: not (metrics.series("up == 1") and scrape(port)))
    time.sleep(10)
    found = metrics.ask("query", '{__name__=~"kube_.+"}')["result"]
    return scrape(port), {line(one["metric"]["__name__"], one["metric"], one["value"][1]) for one in found}


def main() -> None:
    tools = programs()
    assert tools and PROGRAM and len(sys.argv) == 2, __doc__
    with tempfile.TemporaryDirectory() as folder, ControlPlane(tools, Path(folder)) as plane:
        server = Server(plane.folder / "server")
        try:
            theirs, ours = collect(plane, server, sys.argv[1])
        finally:
            server.kill()
    # The API server renews its own Lease between the two readings.
    different = sorted(one for one in theirs ^ ours if not one.startswith("kube_lease_renew_time lease=apiserver"))
    for one in different:
        print("only kube-state-metrics:" if one in theirs else "only the agent:", one)
    print(f"{len(theirs & ours)} of {len(theirs)} series are equal, with {len({one.split()[0] for one in theirs})} metric names")
    assert all(LISTED.search(one) for one in different), "some differences are not listed"


if __name__ == "__main__":
    main()
