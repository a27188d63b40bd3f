"""Turns a public configuration file into a case: stand-ins replace its servers and credentials, and its sources get input."""

import itertools
import json
import re
from collections.abc import Iterator
from typing import Any

import yaml

from case import HERE, INPUTS, Case
from platforms import LINES, OBJECTS
from stand_ins import GRPC, GRPC_TLS, HTTP

TARGET = f"127.0.0.1:{HTTP}"
SECRET = r"(?i:[\w-]*(?:password|token|secret|api[-_]?key|authorization|credentials|username))"
POD_LOG = f"/var/log/pods/default_shop-0_{OBJECTS['kubernetes']['pods'][0]['metadata']['uid']}/app/0.log"
CRI_LINES = "".join(line.replace(" ", " stdout F ", 1) for line in LINES)
DOCKER_LINES = "".join(json.dumps({"log": line[31:], "stream": "stdout", "time": line[:30]}) + "\n" for line in LINES)
ALLOY_TOKEN = r'"(?:\\.|[^"\\\n])*"|`[^`]*`|//[^\n]*|/\*[\s\S]*?\*/|[{}]'


def environment(config: str) -> dict[str, str]:
    values = {
        "PORT": "4318",
        "ADDRESS|TARGET": TARGET,
        "URL|ENDPOINT": f"http://{TARGET}",
        "_IP|HOST$": "127.0.0.1",
        "FILE": "/secret",
        "NODE|HOSTNAME": "node-1",
        "": "stand-in",
    }
    names = re.findall(r'(?:env\("|\$\{(?:env:)?)([A-Z]\w+)["}]', config)
    names += re.findall(r"node_from_env_var: *(\w+)", config)
    hosts = dict.fromkeys(re.findall(r'env\("(\w+)"\)\s*\+\s*":', config), "127.0.0.1")
    return {name: next(value for pattern, value in values.items() if re.search(pattern, name)) for name in names} | hosts


def destination(address: str, number: int, is_grpc: bool, is_insecure: bool) -> str:
    if is_grpc:
        scheme = "http://" if address.startswith("http://") else ""
        return f"{scheme}127.0.0.1:{(GRPC if is_insecure else GRPC_TLS) + number}"
    path = re.search(r'://[^/"]*(/[\w/.-]*)', address)
    return f"http://127.0.0.1:{HTTP + number}{path[1] if path else '' if '://' in address else '/push'}"


def port_of(address: str, default: int) -> int:
    port = re.search(r":(\d+)", address)
    return int(port[1]) if port else default


def add_log_file(case: Case, pattern: str) -> None:
    """Creates a file that matches the pattern. Lines follow after the start, because many sources begin at the end."""
    path = re.sub(r"\*+|\?", "a", re.sub(r"\{([^,}]*)[^}]*\}", r"\1", pattern))
    path = POD_LOG if path.startswith("/var/log/pods") else path
    is_cri = path.startswith(("/var/log/pods", "/var/log/containers"))
    if path not in case.files:
        case.files[path] = ""
        case.send.append(
            {"append": path, "body": CRI_LINES if is_cri else DOCKER_LINES if "docker/" in path else INPUTS["app.log"]}
        )


def alloy_blocks(config: str) -> Iterator[str]:
    """Splits a file into its top-level blocks, without comments."""
    config = re.sub(ALLOY_TOKEN, lambda token: "" if token[0][0] == "/" else token[0], config)
    start = depth = 0
    for token in re.finditer(ALLOY_TOKEN, config):
        depth += {"{": 1, "}": -1}.get(token[0], 0)
        if depth == 0 and token[0] == "}":
            yield config[start : token.end()].strip()
            start = token.end()
    yield config[start:]


def alloy_input(case: Case, kind: str, block: str) -> None:
    for pattern in re.findall(r'__path__"?\s*=\s*"([^"]+)"', block):
        add_log_file(case, pattern)
    if kind == "discovery.kubernetes":
        case.files[POD_LOG] = CRI_LINES
    elif kind == "local.file":
        case.files |= dict.fromkeys(re.findall(r'filename\s*=\s*"([^"]+)"', block), "{}")
    elif kind == "otelcol.receiver.otlp":
        for protocol, body in re.findall(r"\b(grpc|http)\s*\{([^{}]*)", block)[-1:]:
            case.send.append({"grpc": port_of(body, 4317)} if protocol == "grpc" else {"otlp": port_of(body, 4318)})
    elif kind == "loki.source.syslog":
        for listener in re.split(r"listener\s*\{", block)[1:]:
            head = "Nov  3 10:00:00 web-1 shop[42]:" if '"rfc3164"' in listener else "1 2024-11-03T10:00:00Z web-1 shop 42 - -"
            case.send.append({"udp" if '"udp"' in listener else "tcp": port_of(listener, 514), "body": f"<165>{head} ready\n"})
    elif kind == "loki.source.api":
        streams = [{"stream": {"job": "shop"}, "values": [["1730628000000000000", "ready"]]}]
        for port in re.findall(r'listen_port\s*=\s*"?(\d+)', block)[:1]:
            case.send.append({"post": f"http://127.0.0.1:{port}/loki/api/v1/push", "body": {"streams": streams}})


def alloy_block(case: Case, block: str, numbers: Iterator[int]) -> str:
    kind = re.split(r"[^\w.]", block)[0]

    def replace(key: str, value: str) -> str:
        return re.sub(rf'(?<![\w-])("?(?:{key})"?\s*=\s*)(?:"[^"\n]*"(?!\s*\+)|\[[^\]]*\])', rf"\g<1>{value}", block)

    def server(found: re.Match[str]) -> str:
        is_insecure = bool(re.search(r"insecure\s*=\s*true", block))
        return f'{found[1]}"{destination(found[2], next(numbers), kind == "otelcol.exporter.otlp", is_insecure)}"'

    if re.search(r"write|otelcol\.(exporter|auth)|remote|import|scrape|discovery\.http|^$", kind):
        block = re.sub(r'(\b(?:\w+_)?(?:url|endpoint)\s*=\s*)"?([^\n}]+)', server, block)
        block = re.sub(r"\b(sigv4|azuread)\s*\{(?:[^{}]|\{[^{}]*\})*\}", "", replace(SECRET + "|value", '"stand-in"'))
    block = re.sub(
        r'(__address__"?\s*=\s*)"[^"]*"(?!\s*\+)', lambda found: f'{found[1]}"127.0.0.1:{HTTP + next(numbers)}"', block
    )
    block = replace("detectors", '["env", "system"]')
    block = replace("decision_wait|metrics_flush_interval", '"2s"')
    if kind.endswith(".docker"):
        block = replace("host", '"unix:///var/run/docker.sock"')
    if kind.startswith("prometheus.exporter"):
        block = replace("address", f'"{TARGET}"')
    if kind == "prometheus.scrape":
        block = re.sub(
            r'\bscrape_(interval|timeout)\s*=\s*"\w+"', "", block if "bearer_token_file" in block else replace("scheme", '"http"')
        )
        block = block[:-1] + '\nscrape_interval = "4s"\nscrape_timeout = "4s"\n}'
    if kind in ("prometheus.scrape", "prometheus.remote_write", "discovery.docker", "discovery.kubernetes"):
        case.wait = 26
    alloy_input(case, kind, block)
    return block


def collector_value(key: str, value: object, numbers: Iterator[int]) -> object:
    if isinstance(value, dict):
        intervals = {"scrape_interval": "4s", "scrape_timeout": "4s"} if "job_name" in value else {}
        return {name: collector_value(str(name), item, numbers) for name, item in value.items()} | intervals
    if key == "detectors":
        return ["env", "system"]
    if isinstance(value, list):
        return [collector_value(key, item, numbers) for item in value]
    if key == "targets":
        return f"127.0.0.1:{HTTP + next(numbers)}"
    if key in ("decision_wait", "metrics_flush_interval", "collection_interval"):
        return "2s"
    if key in ("endpoint", "endpoints", "dsn", "datasource") or key.endswith(("_endpoint", "_url")):
        return re.sub(r"^(\w+://)?(\$\{[^}]*\}|[^:/]*)", r"\g<1>127.0.0.1", str(value))
    return "stand-in" if re.fullmatch(SECRET, key) else value


def used(config: dict[str, Any], section: str) -> Iterator[tuple[str, dict[str, Any]]]:
    pipelines = config.get("service", {}).get("pipelines", {}).values()
    for name, settings in (config.get(section) or {}).items():
        if any(name in (pipeline.get(section) or []) for pipeline in pipelines):
            yield name.split("/")[0], settings or {}


def collector(case: Case, numbers: Iterator[int]) -> str:
    # The Collector has renamed its exporter for the console, and changed the keys for its own telemetry.
    text = re.sub(r"\blog_?[lL]evel: *\w+", "verbosity: basic", re.sub(r"\blogging\b", "debug/old", case.config))
    config: Any = collector_value("", yaml.safe_load(text), numbers)
    service = config.get("service", {})
    service.pop("telemetry", None)
    service["extensions"] = [name for name in service.get("extensions") or [] if name != "pprof"]
    (config.get("extensions") or {}).pop("pprof", None)
    if {kind for kind, _ in used(config, "exporters")} == {"debug"}:
        # Text on the console is not compared, so a stand-in gets a copy.
        config["exporters"]["otlphttp/copy"] = {"endpoint": f"http://{TARGET}"}
        for pipeline in service["pipelines"].values():
            pipeline["exporters"].append("otlphttp/copy")
    for kind, settings in used(config, "exporters"):
        if authority := (settings.get("tls") or {}).get("ca_file"):
            case.files[authority] = (HERE.parent / "fixtures/certificates/authority.pem").read_text()
        if kind == "prometheus":
            settings["endpoint"] = f"127.0.0.1:{9000 + next(numbers)}"
            case.scrape.append(f"http://{settings['endpoint']}/metrics")
        elif kind == "file":
            case.files[settings["path"]] = ""
            case.read.append(settings["path"])
        else:
            is_insecure = (settings.get("tls") or {}).get("insecure", False)
            for key in [key for key in settings if key.endswith("endpoint")]:
                settings[key] = destination(settings[key], next(numbers), kind in ("otlp", "otlp_grpc"), is_insecure)
    for kind, settings in used(config, "receivers"):
        if kind == "otlp":
            for protocol, listener in list((settings.get("protocols") or {}).items())[:1]:
                address = (listener or {}).get("endpoint", "")
                case.send.append({"grpc": port_of(address, 4317)} if protocol == "grpc" else {"otlp": port_of(address, 4318)})
        elif kind in ("filelog", "file_log"):
            for pattern in settings["include"]:
                add_log_file(case, pattern)
    return yaml.dump(config, sort_keys=False, width=10000)


def to_case(name: str, kind: str, config: str) -> Case:
    case = Case(name, kind, config, env=environment(config), files={"/secret": "stand-in:stand-in"}, send=[{"sleep": 3}], wait=12)
    # Measurements of the machine and of the agent differ from run to run.
    case.varies = [
        {
            "records": r'"name": "(node_|system[._]|process[._]|go_|container_|probe_.*seconds)|"integrations/(self|alloy)"',
            "fields": "value|asInt|asDouble",
        }
    ]
    numbers = itertools.count(1)
    if kind == "alloy":
        case.config = "\n".join(alloy_block(case, block, numbers) for block in alloy_blocks(config))
    else:
        case.config = collector(case, numbers)
    return case
