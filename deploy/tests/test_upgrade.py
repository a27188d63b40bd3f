"""A running release upgrades with its values as they are, and finds its data. A renamed value is rejected with its new name."""

import re
import shutil
from pathlib import Path

import helm_python as helm
import pytest
import yaml

from lib.chart import CHART, Object, render, workloads
from test_agent import agent_pod, with_agent
from test_chart import S3, config_of, container
from test_defaults import file


def nested(path: str, value: object) -> Object:
    """Values that have only `value`, at the dotted `path`."""
    key, _, below = path.partition(".")
    return {key: nested(below, value) if below else value}


@pytest.mark.parametrize(
    ("values", "name", "role"),
    [({}, "logs-trefoil", "trefoil"), ({"mode": "distributed", "bucket": S3}, "logs-trefoil-ingester", "ingester")],
)
def test_fields_that_kubernetes_cannot_change_stay(values: Object, name: str, role: str) -> None:
    specs = {found["metadata"]["name"]: found["spec"] for found in workloads(render(values, name="logs"))}
    spec = specs[name]
    labels = {"app.kubernetes.io/name": "trefoil", "app.kubernetes.io/instance": "logs", "app.kubernetes.io/component": role}
    assert spec["selector"] == {"matchLabels": labels}
    assert spec["serviceName"] == "logs-trefoil-members"
    assert spec["podManagementPolicy"] == "Parallel"
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "20Gi"}}}
    assert spec["volumeClaimTemplates"] == [
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": claim}
    ]


def test_reused_values_without_defaults(tmp_path: Path) -> None:
    """`helm upgrade --reuse-values` renders the templates with the release's values.yaml, in which these values may be null."""
    reused = yaml.safe_load((CHART / "values.yaml").read_text())
    reused["agent"]["diskBuffer"] = {"sizeMiB": None, "hostPath": None}
    reused["agent"]["hostMetrics"]["enabled"] = None
    reused["agent"]["operator"]["crds"] = None
    chart = tmp_path / "chart"
    shutil.copytree(CHART, chart)
    (chart / "values.yaml").write_text(yaml.safe_dump(reused))
    values = {"agent": {"enabled": True}}
    assert render(values, chart=chart) == render(values)
    # Many keep a copy of the whole file with their changes.
    assert with_agent(reused) == render(values)


@pytest.mark.parametrize(
    ("values", "folder"), [({}, "/var/lib/trefoil-agent"), (nested("agent.diskBuffer.hostPath", "/mnt/agent"), "/mnt/agent")]
)
def test_the_disk_buffer_stays_in_its_folder_of_the_node(values: Object, folder: str) -> None:
    volumes = agent_pod(with_agent(values))["spec"]["volumes"]
    (data,) = [volume for volume in volumes if volume["name"] == "data"]
    assert data["hostPath"]["path"] == f"{folder}/observability-trefoil-agent"


@pytest.mark.parametrize("section", [None, {}, {"when_full": "wait"}], ids=repr)
def test_the_disk_buffer_stays_on_its_volume(section: Object | None) -> None:
    agent = {"diskBuffer": {"sizeMiB": 2_000_000}, "config": {"disk_buffer": section}}
    expected = {"directory": "/data", "max_size": "2000000MiB"} | (section or {})
    assert file({"agent": agent}, "agent.yaml")["disk_buffer"] == expected


def test_dashboards_stay_in_their_folder() -> None:
    """Mounts and containers of the user may name the volume and the folder."""
    values = {"dashboards": ["shop"]}
    assert config_of(values)["trefoil"]["dashboards_directory"] == "/boards"
    assert {"name": "boards", "mountPath": "/boards", "readOnly": True} in container(values)["volumeMounts"]


@pytest.mark.parametrize(
    ("path", "value", "new_name"),
    [
        ("boards", ["shop"], "dashboards"),
        ("agent.outbox", {"hostPath": "/mnt/agent"}, "agent.diskBuffer"),
        ("agent.machine", {"enabled": False}, "agent.hostMetrics"),
        ("agent.operator.definitions", False, "agent.operator.crds"),
        ("agent.config.outbox", {"max_size": "5GB"}, "agent.config.disk_buffer"),
        ("config.trefoil.boards_directory", "/own", "config.trefoil.dashboards_directory"),
        ("config.reports.boards", [{"dashboard": "shop"}], "config.reports.dashboards"),
        ("config.reports.dashboards", [{"board": "shop"}], "config.reports.dashboards[].dashboard"),
    ],
)
def test_a_renamed_value_is_rejected_with_its_new_name(path: str, value: object, new_name: str) -> None:
    with pytest.raises(helm.HelmError, match=f"{re.escape(path)}.* is now called {re.escape(new_name)}:"):
        render(nested(path, value))


def test_a_release_without_a_server_rejects_renamed_values() -> None:
    agent = {"client": {"url": "http://logs:3100"}, "outbox": {"hostPath": "/mnt/agent"}}
    with pytest.raises(helm.HelmError, match="is now called agent.diskBuffer"):
        render({"server": {"enabled": False}, "agent": agent})
