"""The host and the cluster on which the tests of this folder run."""

import os
import secrets
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import guest_cluster
from lib.control_plane import ControlPlane
from lib.host import Host
from lib.namespace import Namespace


@pytest.fixture(scope="session")
def host() -> Iterator[Host]:
    """Its working directory has the release files where the guides expect them."""
    kind = os.environ.get("TREFOIL_TEST_HOST")
    assert kind in ("guest", "local"), "run these tests with `.ci/deploy guest` or `.ci/deploy docker`"
    host = Host(kind == "guest")
    files = "/files/current" if host.is_guest else os.environ["TREFOIL_RELEASE_FILES"]
    host.run("chmod 755 .", "mkdir target", f"ln -s {shlex.quote(files)} target/release-files")
    yield host
    host.run(f"rm -r {host.folder}")


@pytest.fixture(scope="session")
def guest(host: Host) -> Host:
    assert host.is_guest, "these tests change the system, so they run only in the guest"
    return host


@pytest.fixture
def previous() -> str:
    """The guest's folder with the files of the release from which upgrades start."""
    if not os.environ.get("TREFOIL_PREVIOUS_FILES"):
        pytest.skip("needs the files of a release in TREFOIL_PREVIOUS_FILES")
    return "/files/previous"


@pytest.fixture(scope="session")
def api(guest: Host, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with guest_cluster.start(guest, tmp_path_factory.mktemp("cluster")) as api:
        yield api


@pytest.fixture
def namespace(guest: Host, api: ControlPlane, tmp_path: Path) -> Iterator[Namespace]:
    namespace = Namespace(api, f"test{secrets.token_hex(3)}", tmp_path)
    guest_cluster.add_volumes(guest, api, namespace.name, 4)
    guest_cluster.set_clock(guest)
    yield namespace
    namespace.remove()
    assert guest.run("grep oom_kill /proc/vmstat") == "oom_kill 0"
