"""The agent measures a container that is made of this host's cgroups. Needs root, and cgroups of version 1."""

import os
import secrets
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from harness import PROGRAM, Server, wait_for
from test_kubernetes_state import Metrics

CONTROLLERS = ("cpu", "cpuacct", "memory")
# Waits until it is in its cgroup, takes 32 MiB and 0.2 seconds of a processor, and waits again.
WORK = "import time; input(); kept = b'x' * (32 << 20)\nwhile time.process_time() < 0.2: pass\nprint(flush=True); input()"


@pytest.fixture
def cgroup(tmp_path: Path) -> Iterator[str]:
    """A cgroup below those of this process, whose limits then hold for it. `tmp_path` is a /sys with these as roots."""
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    own = {name: Path(f"/sys/fs/cgroup/{name}{path}") for _, names, path in lines for name in names.split(",")}
    assert PROGRAM, "TREFOIL_BINARY is not set"
    if not all(name in own and os.access(own[name] / "tasks", os.W_OK) for name in CONTROLLERS):
        pytest.skip("needs the permission to make cgroups of version 1")
    (tmp_path / "fs/cgroup").mkdir(parents=True)
    for controller in CONTROLLERS:
        (tmp_path / "fs/cgroup" / controller).symlink_to(own[controller])
    name = secrets.token_hex(32)
    folders = {own[controller].resolve() / name for controller in CONTROLLERS}
    for folder in folders:
        folder.mkdir()
    yield name
    for folder in folders:
        folder.rmdir()


def compare(metrics: Metrics, roots: Path, cgroup: str) -> None:
    def measured(name: str) -> float:
        found = metrics.ask("query", f'container_{name}{{name="{cgroup}"}}')["result"]
        return float(found[0]["value"][1]) if found else 0

    def kernel(file: str, key: str = "") -> float:
        words = (roots / file.split(".")[0] / cgroup / file).read_text().split()
        return float(words[words.index(key) + 1] if key else words[0])

    wait_for("the CPU time", lambda: measured("cpu_usage_seconds_total") == kernel("cpuacct.usage") / 1e9)
    assert measured("cpu_usage_seconds_total") > 0.05
    assert measured("cpu_cfs_throttled_periods_total") == kernel("cpu.stat", "nr_throttled") > 0
    # The kernel adds up the counts of memory with a delay.
    wait_for("the memory", lambda: measured("memory_rss") == kernel("memory.stat", "total_rss") >= 30 << 20)
    assert measured("memory_working_set_bytes") == pytest.approx(kernel("memory.usage_in_bytes"), rel=0.1)
    assert (measured("spec_cpu_quota"), measured("spec_memory_limit_bytes")) == (5000, 128 << 20)


def test_series_are_what_the_kernel_says(cgroup: str, tmp_path: Path) -> None:
    roots = tmp_path / "fs/cgroup"
    (roots / "cpu" / cgroup / "cpu.cfs_quota_us").write_text("5000")
    (roots / "memory" / cgroup / "memory.limit_in_bytes").write_text(str(128 << 20))
    server = Server(tmp_path / "server")
    settings = {
        "server": {"disable": True},
        "clients": [{"url": server.url}],
        "disk_buffer": {"directory": str(tmp_path / "outbox")},
        "container_metrics": {"enabled": True, "interval": "1s", "sys_path": str(tmp_path), "cgroup_root": f"/{cgroup}"},
    }
    (tmp_path / "agent.yaml").write_text(yaml.safe_dump(settings))
    with (
        subprocess.Popen([PROGRAM, "agent", "--config.file", tmp_path / "agent.yaml"], env={}) as agent,
        subprocess.Popen([sys.executable, "-c", WORK], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as container,
    ):
        try:
            for controller in CONTROLLERS:
                (roots / controller / cgroup / "cgroup.procs").write_text(str(container.pid))
            assert container.stdin and container.stdout
            container.stdin.write(b"\n")
            container.stdout.readline()
            compare(Metrics(server.url), roots, cgroup)
        finally:
            container.kill()
            agent.kill()
            server.kill()
