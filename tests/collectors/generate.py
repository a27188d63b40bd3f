"""Generates files of Promtail whose jobs have random stages and lines."""

import json
import re
from functools import partial
from random import Random
from typing import Any

import agent
import compare
import programs
import sandbox
from case import Case

Stage = dict[str, Any]
NAMES = ["level", "msg", "user", "team"]
TEXTS = ["info", "error", "Grüße", "a b", "", "42", "x=1", 'say "hi"', "<b>&"]
VALUES: list[Any] = [*TEXTS, None, True, 7, 1.5, ["a", 1], {"user": "ann"}]
TIME = "2024-11-03T10:00:01.5Z"
TEMPLATES = [
    "{{ ToUpper .Value }}",
    "{{ .level }}-{{ .user }}",
    "{{ if .msg }}yes{{ end }}",
    "fixed",
    '{{ .user | default "none" }}',
]
EXPRESSIONS = [r"(?P<level>info|error)", r"user=(?P<user>\S*)", r"^(?P<msg>\w+)( (?P<user>\w+))?", r"(?P<msg>\d+)"]
SELECTORS = ['{team="a"}', '{level="error"}', '{level!~"i.*", team=~".+"}', '{team="a"} |= "info"', '{team="a"} !~ "[0-9]{2}"']


def line(random: Random) -> str:
    names = random.sample(NAMES, random.randint(1, 4))
    pairs = [f"{name}={json.dumps(random.choice(TEXTS), ensure_ascii=False)}" for name in names]
    return random.choice(
        [
            json.dumps({name: random.choice(VALUES) for name in names} | {"time": TIME}, ensure_ascii=False),
            re.sub(r'="(\w*)"', r"=\1", " ".join([*pairs, f"time={TIME}"])),
            random.choice(["", "  ", "\x1b[31m"]) + " ".join(random.sample(TEXTS, 3)),
        ]
    )


def parser(random: Random) -> Stage:
    fields = dict.fromkeys([*random.sample(NAMES, 2), "time"], "")
    parsers: list[Stage] = [
        {"json": {"expressions": fields | random.choice([{}, {"user": "msg.user"}, {"user": "msg[0]"}])}},
        {"logfmt": {"mapping": fields}},
        {"regex": {"expression": random.choice(EXPRESSIONS)}},
    ]
    return random.choice(parsers)


def stage(random: Random) -> Stage:
    name, other = random.sample(NAMES, 2)
    source = random.choice([{}, {"source": name}])
    if random.random() < 0.1:
        return {"match": {"selector": random.choice(SELECTORS), "stages": [stage(random), stage(random)]}}
    stages: list[Stage] = [
        {kind: keys | source for kind, keys in parser(random).items()},
        {
            "replace": {"expression": random.choice([*EXPRESSIONS, "o", "(o*)"]), "replace": random.choice(["", *TEMPLATES])}
            | source
        },
        {"template": {"source": name, "template": random.choice(TEMPLATES)}},
        {"drop": {"expression": random.choice(["err", "^$", r"\d"])} | source},
        {"drop": random.choice([{"source": name}, {"source": name, "value": "info"}, {"longer_than": "60B"}])},
        {"match": {"selector": random.choice(SELECTORS[1:]), "action": "drop"}},
        {random.choice(["labels", "structured_metadata"]): {name: random.choice([None, other])}},
        {"static_labels": {name: "set"}},
        {"labeldrop": [name]},
        {"labelallow": ["job", name]},
        {"output": {"source": name}},
        {"tenant": {"value": "shop"}},
        {"timestamp": {"source": "time", "format": "RFC3339Nano", "action_on_failure": "skip"}},
        {"decolorize": {}},
    ]
    return random.choice(stages)


def case_of(jobs: dict[str, list[Stage]], files: dict[str, str | bytes]) -> Case:
    config = "clients: [{url: 'http://127.0.0.1:20001/loki/api/v1/push'}]\npositions: {filename: /tmp/positions.yaml}\n"
    config += "server: {http_listen_port: 9080}\ntracing: {enabled: false}\nscrape_configs:\n"
    for name, stages in jobs.items():
        targets = [{"labels": {"job": name, "team": "a", "__path__": f"/{name}"}}]
        config += f"  - {json.dumps({'job_name': name, 'static_configs': targets, 'pipeline_stages': stages})}\n"
    return Case("promtail-generated", "promtail", config, files={f"/{name}": files[name] for name in jobs}, wait=10)


def generate(seed: str, job_count: int) -> Case:
    """Leaves out the jobs for which `trefoil check` reports a difference."""
    random = Random(seed)
    # The last stage shows the extracted values.
    shown = {"labels": {f"found_{name}": name for name in NAMES}}
    jobs = {f"j{at}": [parser(random), *(stage(random) for _ in range(random.randint(1, 4))), shown] for at in range(job_count)}
    files: dict[str, str | bytes] = {name: "".join(line(random) + "\n" for _ in range(6)) for name in jobs}
    report = sandbox.call(programs.path("trefoil"), partial(agent.check, case_of(jobs, files))).log
    differences = report.partition("Differences from Promtail")[2]
    return case_of({name: stages for name, stages in jobs.items() if f'job "{name}"' not in differences}, files)


def run(seed: str) -> bool:
    case = generate(seed, 100)
    real = programs.run("promtail", case, None, case.wait)
    ours = programs.run("trefoil", case, real.records, case.wait)
    for name in (path[1:] for path in case.files):
        expected, found = ([record for record in side.records if record["label.job"] == name] for side in (real, ours))
        if (verdict := compare.judge(case, expected, found)).name == "different":
            print(*re.findall(f'.*"{name}".*', case.config), verdict.details, sep="\n")
    verdict = compare.judge(case, real.records, ours.records)
    print(f"seed {seed}: {verdict.name}: {len(case.files)} jobs, {len(real.records)} records", flush=True)
    return verdict.passes
