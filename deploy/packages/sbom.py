#!/usr/bin/env python3
"""Prints a software bill of materials (CycloneDX 1.6) of the program.

usage: deploy/packages/sbom.py [RUST_TARGET] >trefoil.cdx.json
"""

from __future__ import annotations

import json
import sys

import components


def describe(component: components.Component) -> dict[str, object]:
    kind = "application" if component.name == "trefoil" else "library"
    found: dict[str, object] = {"type": kind, "name": component.name, "version": component.version}
    if component.purl:
        found["purl"] = component.purl
    if component.licence:
        found["licenses"] = [{"expression": component.licence}]
    return found


def main() -> None:
    included = components.crates(sys.argv[1] if len(sys.argv) > 1 else "host-tuple") + components.ui_packages()
    (program,) = (component for component in included if component.name == "trefoil")
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {"component": describe(program)},
        "components": [describe(component) for component in included if component != program],
    }
    print(json.dumps(document, indent=1))


if __name__ == "__main__":
    main()
