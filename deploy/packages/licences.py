#!/usr/bin/env python3
"""Prints the licences of the libraries in the program. Most of them must accompany each binary copy.

usage: deploy/packages/licences.py RUST_TARGET >THIRD-PARTY-LICENSES
"""

from __future__ import annotations

import sys
from collections import defaultdict

import components


def main() -> None:
    (target,) = sys.argv[1:]
    names_by_text: dict[str, list[str]] = defaultdict(list)
    for component in components.crates(target) + components.ui_packages():
        if component.purl:
            for text in dict.fromkeys(component.texts or ["The package names this licence, but does not include its text."]):
                names_by_text[text].append(f"{component.name} {component.version} ({component.licence})")
    print("Trefoil contains the following libraries. Libraries with the same licence text are listed together.")
    for text, names in names_by_text.items():
        print(components.SEPARATOR + "\n".join(names) + f"\n\n{text}")


if __name__ == "__main__":
    main()
