"""Divides the tests among the workers. Fails a test that is skipped for want of what a package or the build provides."""

from collections.abc import Generator

import pytest

# The only reasons for a skip. These tests are run by hand, or by root.
ALLOWED_SKIPS = {
    "needs root",
    "needs the permission to make cgroups of version 1",
    "needs the programs of Kubernetes in TREFOIL_TEST_KUBERNETES",
    "needs a Kubernetes API server in TREFOIL_TEST_KUBECONFIG",
    "needs the manifests in TREFOIL_TEST_KUBE_PROMETHEUS",
    "needs the chart in TREFOIL_TEST_OPERATOR_CRDS",
    "needs the files of a release in TREFOIL_PREVIOUS_FILES",
}
# The tests of these files share nothing, and mostly wait.
SPREAD_FILES = {"test_alerts.py"}


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Gives each file to one worker, because its tests share fixtures, caches, an API server or the folder of a release."""
    for item in items:
        if item.path.name not in SPREAD_FILES:
            item.add_marker(pytest.mark.xdist_group(item.path.stem))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.skipped and isinstance(report.longrepr, tuple):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if reason not in ALLOWED_SKIPS:
            report.outcome = "failed"
            report.longrepr = f"{reason}; .ci/servers and .ci/deploy provide what the tests need"
    return report
