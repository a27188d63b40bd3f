"""The chart's CRDs beside those of the Prometheus operator, with a real API server and Helm.

TREFOIL_TEST_OPERATOR_CRDS names the folder of the chart prometheus-operator-crds.
"""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib.chart import Object
from lib.control_plane import VARIABLE, ControlPlane, programs

NAMESPACE = "observability"
MONITORS = f"/apis/monitoring.coreos.com/v1/namespaces/{NAMESPACE}/podmonitors"
CRD = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/podmonitors.monitoring.coreos.com"
# Kinds that Trefoil does not read. Their CRDs only take time.
OPTIONS = [f"--set=crds.{kind}.enabled=false" for kind in ("alertmanagers", "prometheusagents", "prometheuses", "thanosrulers")]


def monitor(name: str) -> Object:
    metadata = {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": "monitoring.coreos.com/v1", "kind": "PodMonitor", "metadata": metadata, "spec": {"selector": {}}}


VALUES: Object = {"monitoring": {"rules": True, "podMonitor": True}, "extraObjects": [monitor("extra")]}


@pytest.fixture
def operator() -> str:
    return os.environ.get("TREFOIL_TEST_OPERATOR_CRDS") or pytest.skip("needs the chart in TREFOIL_TEST_OPERATOR_CRDS")


@pytest.fixture
def api(tmp_path: Path) -> Iterator[ControlPlane]:
    with ControlPlane(programs() or pytest.skip(f"needs the programs of Kubernetes in {VARIABLE}"), tmp_path) as running:
        running.add_namespace(NAMESPACE)
        yield running


def helm(api: ControlPlane, *arguments: str) -> str:
    return api.run("helm", f"--namespace={NAMESPACE}", *arguments)


def monitors(api: ControlPlane) -> set[str]:
    return {found["metadata"]["name"] for found in api.request("GET", MONITORS)["items"]}


def has_schema(api: ControlPlane) -> bool:
    return "podMetricsEndpoints" in str(api.request("GET", CRD)["spec"])


@pytest.mark.parametrize("order", ["before", "after by Helm", "after by kubectl"])
def test_the_operators_crds_outlast_the_release(operator: str, api: ControlPlane, order: str) -> None:
    if order == "before":
        helm(api, "install", "crds", operator, *OPTIONS)
    api.helm(NAMESPACE, VALUES)
    api.apply(monitor("own"))
    assert has_schema(api) == (order == "before")
    if order == "after by Helm":
        helm(api, "install", "crds", operator, "--take-ownership", *OPTIONS)
    elif order == "after by kubectl":
        api.run("kubectl", "apply", "--server-side", "--filename=-", text=helm(api, "template", operator, *OPTIONS))
    assert has_schema(api) and monitors(api) == {"own", "trefoil", "extra"}
    api.helm(NAMESPACE, VALUES)
    helm(api, "rollback", "trefoil", "1")
    assert has_schema(api) and monitors(api) == {"own", "trefoil", "extra"}
    api.helm(NAMESPACE, VALUES)
    helm(api, "uninstall", "trefoil")
    assert has_schema(api) and monitors(api) == {"own"}
