"""Fails every test that is skipped for want of something that a package or the build provides."""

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
    "needs the chart in TREFOIL_PREVIOUS_CHART",
}


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.skipped and isinstance(report.longrepr, tuple):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if reason not in ALLOWED_SKIPS:
            report.outcome = "failed"
            report.longrepr = f"{reason}; .ci/servers and .ci/deploy provide what the tests need"
    return report
