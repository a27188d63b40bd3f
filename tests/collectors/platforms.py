"""Answers of the APIs of Docker and Kubernetes, with the objects of inputs/platforms.yaml."""

import re
import struct
from dataclasses import dataclass

import yaml

from case import INPUTS

OBJECTS = yaml.load(INPUTS["platforms.yaml"], yaml.CSafeLoader)
LINES = [f"2024-11-03T10:00:{second:02}.123456789Z {line}\n" for second, line in enumerate(INPUTS["app.log"].splitlines())]
KINDS = {"endpoints": "Endpoints", "endpointslices": "EndpointSlice", "replicasets": "ReplicaSet", "ingresses": "Ingress"}


@dataclass
class Stream:
    """An answer that stays open after its first bytes."""

    start: bytes = b""


def docker(path: str) -> object:
    if path.startswith("/containers/") and path.endswith("/logs"):
        lines = [line.encode() for line in LINES]
        return Stream(b"".join(struct.pack(">BxxxI", 1 + (b"ERROR" in line), len(line)) + line for line in lines))
    if path == "/events":
        return Stream()
    return OBJECTS["docker"].get(re.sub(r"^/containers/\w+/", "/containers/ID/", path))


def kubernetes(path: str, query: str) -> object:
    route = re.fullmatch(r"/(?:api/(v1)|apis/([^/]+/v\w+))(?:/namespaces/([^/]+))?/(\w+)(?:/([^/]+))?(/log)?", path)
    if not route:
        return None
    core, group, namespace, resource, name, log = route.groups()
    if log:
        return Stream("".join(LINES).encode())
    if re.search("watch=(true|1)", query):
        return Stream()
    head = {"apiVersion": core or group, "kind": KINDS.get(resource, resource[:-1].title())}
    items = [
        head | item for item in OBJECTS["kubernetes"].get(resource, []) if namespace in (None, item["metadata"].get("namespace"))
    ]
    if name:
        return next((item for item in items if item["metadata"]["name"] == name), None)
    return head | {"kind": head["kind"] + "List", "metadata": {"resourceVersion": "1"}, "items": items}
