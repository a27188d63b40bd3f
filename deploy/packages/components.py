"""The libraries that the program contains: Rust crates, and the npm packages of the UI."""

from __future__ import annotations

import json
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[2]
# The build of the UI writes this file from the modules in its bundle.
UI_LICENCES = ROOT / "crates/serve/api/src/web/files/licences.txt"
SEPARATOR = f"\n{'-' * 80}\n\n"


@dataclass(frozen=True, order=True)
class Component:
    name: str
    version: str
    # An SPDX expression.
    licence: str
    # The package URL. It is empty for the crates of this project.
    purl: str
    # The licences and notices that the package comes with.
    texts: tuple[str, ...]


def cargo(*arguments: str) -> str:
    return subprocess.run(["cargo", *arguments, "--locked"], cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def crates(target: str) -> list[Component]:
    # The metadata also lists optional crates that no feature of the program selects; the tree does not.
    tree = cargo("tree", "--package=trefoil", "--edges=normal", "--prefix=none", f"--target={target}")
    included = set(re.findall(r"^(\S+) v(\S+)", tree, re.M))
    packages = json.loads(cargo("metadata", "--format-version=1", f"--filter-platform={target}"))["packages"]
    found = []
    for package in packages:
        name, version = package["name"], package["version"]
        if (name, version) in included:
            purl = f"pkg:cargo/{name}@{quote(version)}" if package["source"] else ""
            texts = licence_texts(Path(package["manifest_path"]).parent) if purl else ()
            found.append(Component(name, version, (package["license"] or "").replace("/", " OR "), purl, texts))
    return sorted(found)


def licence_texts(folder: Path) -> tuple[str, ...]:
    """Searches all subfolders, because crates such as zstd-sys bundle C libraries with licences of their own."""
    paths = (path for path in folder.rglob("*") if re.match(r"LICEN[CS]E|COPYING|NOTICE", path.name.upper()) and path.is_file())
    return tuple(path.read_text(errors="replace").strip() for path in sorted(paths))


def ui_packages() -> list[Component]:
    found = []
    for section in UI_LICENCES.read_text().split(SEPARATOR):
        match = re.fullmatch(r"(\S+) (\S+) \((\S+)\)\n\n(.*)", section, re.S)
        if not match:
            raise ValueError(f"{UI_LICENCES} has a section without a package: {section[:80]!r}")
        name, version, licence, text = match.groups()
        found.append(Component(name, version, licence, f"pkg:npm/{quote(name)}@{version}", (text.strip(),)))
    return found
