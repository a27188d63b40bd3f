"""Renders the chart with Helm's own engine."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import helm_python as helm
import yaml

CHART = Path(__file__).parent.parent / "chart"
# The loader in C is ten times as fast, but not every build of PyYAML has it.
LOADER = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader

Object = dict[str, Any]


def render(values: Object, name: str = "trefoil", namespace: str = "observability", chart: Path = CHART) -> list[Object]:
    """Objects of a release with `values`."""
    with helm.Chart.load(str(chart)) as loaded:
        files = loaded.render(values, name=name, namespace=namespace)
    objects: list[Object] = []
    for path, text in sorted(files.items()):
        if path.endswith(".yaml"):
            objects += [document for document in yaml.load_all(text, LOADER) if document]
    return objects


def of_kind(objects: list[Object], *kinds: str) -> list[Object]:
    return [found for found in objects if found["kind"] in kinds]


def workloads(objects: list[Object]) -> list[Object]:
    return of_kind(objects, "StatefulSet", "Deployment")
