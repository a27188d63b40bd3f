"""Writes `values.schema.json` of the chart from its `values.yaml`, so that Helm rejects misspelt values.

python deploy/tests/schema.py
"""

import json
import re

import yaml

from lib.chart import CHART, Object

FILE = CHART / "values.schema.json"
# Objects of Kubernetes, which has its own rules for them.
FREE = ("resources", "config", "runtimeConfig")
TYPES = {bool: "boolean", int: "integer", str: "string", list: "array"}
PORT: Object = {
    "type": "object",
    "properties": {
        # Kubernetes' rule for the name of a container's port.
        "name": {"type": "string", "maxLength": 15, "pattern": "^([0-9]+-?)*[a-z](-?[a-z0-9])*$"},
        "port": {"type": "integer", "minimum": 1, "maximum": 65535},
        "protocol": {"enum": ["TCP", "UDP"]},
    },
    "required": ["name", "port"],
    "additionalProperties": False,
}
# Rules that the type of a default does not tell, by the path of the value.
RULES: dict[str, Object] = {
    "extraPorts": {"items": PORT},
    "agent.extraPorts": {"items": PORT},
    "serviceAliases.services": {
        "propertyNames": {"maxLength": 63, "pattern": "^[a-z]([-a-z0-9]*[a-z0-9])?$"},
        "additionalProperties": {"type": "array", "items": PORT["properties"]["port"], "minItems": 1, "uniqueItems": True},
    },
    "agent.mountPropagation": {"enum": ["HostToContainer", "None", None]},
    "ingress.paths": {"items": {"type": "string", "pattern": "^/"}},
    "podDisruptionBudget.maxUnavailable": {"type": ["integer", "string", "null"], "minimum": 0, "pattern": "^[0-9]+%?$"},
}
KEY = re.compile(r"( *)([\w-]+):")


def descriptions() -> dict[str, str]:
    """The comment above each key of `values.yaml`, by its path."""
    found: dict[str, str] = {}
    path: list[str] = []
    comment: list[str] = []
    for line in (CHART / "values.yaml").read_text().splitlines():
        if line.lstrip().startswith("#"):
            comment.append(line.lstrip(" #"))
            continue
        if key := KEY.match(line):
            path = [*path[: len(key[1]) // 2], key[2]]
            if comment:
                found[".".join(path)] = " ".join(comment)
        comment = []
    return found


def values_of_roles() -> list[str]:
    """Values that a role has beside its own, from the template that reads them."""
    template = (CHART / "templates" / "_pod.tpl").read_text()
    names = " ".join(re.findall(r'define "trefoil\.own\w+" -}}\n(.*)\n', template))
    return ["podLabels", "podAnnotations", "updateStrategy", *names.split()]


def renamed_values() -> dict[str, str]:
    """The name to use in place of each name that the chart rejects, from the template that rejects them."""
    template = (CHART / "templates" / "_renamed.tpl").read_text()
    (table,) = re.findall(r'define "trefoil\.renamedValues" -}}\n(.*?){{', template, re.DOTALL)
    return dict(yaml.safe_load(table))


def leave_to_template(values: Object, name: str, new_name: str) -> None:
    """Lets the value `name` pass the schema `values`, whose error would come before the one that tells `new_name`."""
    *sections, key = name.split(".")
    if any(section in FREE for section in sections):
        return
    properties = values["properties"]
    for section in sections:
        properties = properties[section]["properties"]
    properties[key] = {"description": f"The chart rejects this name. Use `{new_name}`.", "deprecated": True}


def schema(path: str, value: object, described: dict[str, str]) -> Object:
    """Schema of the value at `path`, whose default is `value`."""
    # All roles have the same values. They are described at the first one.
    text = described.get(path) or described.get(re.sub(r"^roles\.[\w-]+", "roles.gateway", path))
    about = {"description": text} if text else {}
    if isinstance(value, dict):
        # An empty map stands for any keys.
        if not value or path.split(".")[-1] in FREE:
            return about | {"type": "object"} | RULES.get(path, {})
        properties = {key: schema(f"{path}.{key}".lstrip("."), below, described) for key, below in value.items()}
        return about | {"type": "object", "properties": properties, "additionalProperties": False}
    if value == "auto":
        return about | {"enum": ["auto", True, False, None]}
    # Helm removes a value that is set to null. Numbers may stand where texts do, as in a size or a version.
    types = [TYPES[type(value)], "null"]
    return about | {"type": [*types, "number"] if isinstance(value, str) else types} | RULES.get(path, {})


def text() -> str:
    defaults, described = yaml.safe_load((CHART / "values.yaml").read_text()), descriptions()
    # Its default is null, because Helm warns of a map in place of a text, and of the reverse.
    defaults["bucket"]["copiedFrom"] = ""
    values = schema("", defaults, described)
    for name, new_name in renamed_values().items():
        leave_to_template(values, name, new_name)
    properties = values["properties"]
    for role in properties["roles"]["properties"].values():
        role["properties"] |= {name: properties[name] for name in values_of_roles()}
    bucket = properties["bucket"]["properties"]
    previous = {name: value for name, value in bucket.items() if name != "copiedFrom"}
    bucket["copiedFrom"] |= {"properties": previous, "required": ["type", "name"], "additionalProperties": False}
    bucket["copiedFrom"]["type"].append("object")
    # Helm passes it to every chart.
    properties["global"] = {"description": "Values for all charts of an installation.", "type": "object"}
    return json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", **values}, indent=1) + "\n"


if __name__ == "__main__":
    FILE.write_text(text())
