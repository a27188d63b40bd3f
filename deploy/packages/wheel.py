#!/usr/bin/env python3
"""Makes a Python wheel that carries the program, so that `pipx install FILE` works without Rust.

usage: deploy/packages/wheel.py PROGRAM THIRD_PARTY_LICENSES VERSION FOLDER
"""

import base64
import hashlib
import os
import pathlib
import platform
import re
import sys
import time
import zipfile

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


def platform_tag(program: bytes) -> str:
    """Tag of all systems with at least the C library that the program was linked with."""
    versions = {tuple(map(int, version)) for version in re.findall(rb"GLIBC_(\d+)\.(\d+)", program)}
    major, minor = max(versions, default=(2, 17))
    return f"manylinux_{major}_{minor}_{platform.machine()}"


def main() -> None:
    path, licences, version, folder = sys.argv[1:]
    program = pathlib.Path(path).read_bytes()
    tag = f"py3-none-{platform_tag(program)}"
    info = f"trefoil-{version}.dist-info"
    metadata = (
        f"Metadata-Version: 2.1\nName: trefoil\nVersion: {version}\nLicense: Apache-2.0\nRequires-Python: >=3.8\n"
        "Summary: Database for logs, metrics and traces, compatible with Loki, Prometheus and Tempo\n"
        "Description-Content-Type: text/markdown\n\n" + (ROOT / "README.md").read_text()
    )
    files = {
        f"trefoil-{version}.data/scripts/trefoil": (program, 0o755),
        f"{info}/METADATA": (metadata.encode(), 0o644),
        f"{info}/WHEEL": (f"Wheel-Version: 1.0\nGenerator: trefoil\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(), 0o644),
        f"{info}/licenses/LICENSE": ((ROOT / "LICENSE").read_bytes(), 0o644),
        f"{info}/CHANGELOG.md": ((ROOT / "CHANGELOG.md").read_bytes(), 0o644),
        f"{info}/licenses/THIRD-PARTY-LICENSES": (pathlib.Path(licences).read_bytes(), 0o644),
    }
    record = ""
    for name, (data, _) in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        record += f"{name},sha256={digest},{len(data)}\n"
    files[f"{info}/RECORD"] = (f"{record}{info}/RECORD,,\n".encode(), 0o644)
    # Archives cannot store times before 1980.
    changed = time.gmtime(max(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())), 315_532_800))[:6]
    wheel = pathlib.Path(folder) / f"trefoil-{version}-{tag}.whl"
    with zipfile.ZipFile(wheel, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, (data, mode) in files.items():
            member = zipfile.ZipInfo(name, changed)
            member.external_attr = (0o100000 | mode) << 16
            member.compress_type = zipfile.ZIP_DEFLATED
            archive.writestr(member, data, compresslevel=int(os.environ.get("RELEASE_COMPRESSION", 6)))
    print(wheel)


if __name__ == "__main__":
    main()
