"""Compares the agents on public files, and counts how many of them Trefoil accepts."""

import hashlib
import json
import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path

import yaml

import agent
import compare
import programs
import rewrite
import sandbox
from case import Case, Outcome
from compare import Verdict

# Exporters for Loki, Prometheus, Mimir, Tempo and OTLP, and those that send to no server.
IN_SCOPE = re.compile(r"otlp(_?http|_grpc)?|loadbalancing|loki|prometheus(_?remote_?write)?|debug|logging|file|nop")
# These errors may come from the build of the real program or from a stand-in, so they do not show that a file is invalid.
INCONCLUSIVE = re.compile(r"cannot find the definition of component|unknown type|Failed to evaluate service|no such file")
LEAST_ACCEPTED = 0.85


@dataclass
class Result:
    verdict: Verdict
    is_in_scope: bool


def is_in_scope(kind: str, config: str) -> bool:
    if kind == "alloy":
        found = (re.match(r"otelcol\.exporter\.(\w+)|(pyroscope)\.write", block) for block in rewrite.alloy_blocks(config))
        return all(IN_SCOPE.fullmatch(name[1] or name[2]) for name in found if name)
    return all(IN_SCOPE.fullmatch(name) for name, _ in rewrite.used(yaml.safe_load(config), "exporters"))


def real_outcome(case: Case, cache: Path) -> Outcome:
    path = cache / f"{case.name}-{hashlib.sha256(repr(case).encode()).hexdigest()[:12]}.json"
    if not path.exists():
        cache.mkdir(exist_ok=True)
        path.write_text(json.dumps(asdict(programs.run(case.kind, case, None, case.wait))))
    return Outcome(**json.loads(path.read_text()))


def reason(outcome: Outcome) -> str:
    start = re.search(r"(?m)^(Error|trefoil):", outcome.log)
    return " ".join(outcome.log[start.start() if start else -500 :].split())[:500]


def examine(case: Case, original: str, cache: Path, patience: float) -> Verdict:
    real = real_outcome(case, cache)
    # Acceptance is judged on the original as well, because rewriting removes some reasons for a refusal.
    ours = sandbox.call(programs.path("trefoil"), partial(agent.check, replace(case, config=original)))
    if ours.exit_code == 0:
        ours = programs.run("trefoil", case, real.records, patience if real.records else 3)
    if ours.exit_code is not None:
        if ours.exit_code < 0 or "panicked" in ours.log:
            return Verdict("crashed", reason(ours))
        if real.exit_code is not None and not INCONCLUSIVE.search(real.log):
            return Verdict("refused by both", f"{reason(ours)}\n    real: {reason(real)}")
        return Verdict("refused", reason(ours))
    if real.exit_code is not None:
        return Verdict("only Trefoil starts", reason(real))
    return compare.judge(case, real.records, ours.records)


def result_of(path: Path, patience: float) -> Result:
    kind, config = path.parent.name, path.read_text()
    try:
        case = rewrite.to_case(path.stem, kind, config)
        result = Result(examine(case, config, path.parent.parent / "cache", patience), is_in_scope(kind, config))
    except yaml.YAMLError:
        result = Result(Verdict("not YAML"), False)
    scope = "" if result.is_in_scope else " (other stores)"
    print(f"{kind}/{path.stem}{scope}: {result.verdict.name}: {result.verdict.details}", flush=True)
    return result


def summarize(kind: str, results: list[Result]) -> bool:
    verdicts = Counter(result.verdict.name for result in results)
    in_scope = Counter(result.verdict.name for result in results if result.is_in_scope)
    valid = in_scope.total() - in_scope["refused by both"]
    accepted = valid - in_scope["refused"] - in_scope["crashed"]
    print(f"== {kind}: {len(results)} files: {', '.join(f'{count} {name}' for name, count in verdicts.most_common())}")
    print(
        f"== {kind}: {in_scope.total()} files send only to the replaced stores or by OTLP, and {accepted} of them are accepted."
    )
    print(f"== {kind}: without those that both programs refuse, that is {accepted} of {valid} ({accepted / max(valid, 1):.1%}).")
    return accepted >= LEAST_ACCEPTED * valid and not verdicts["different"] and not verdicts["crashed"]


def run(folder: Path, names: tuple[str, ...], jobs: int, patience: float) -> bool:
    passed = []
    for kind in ("collector", "alloy"):
        if paths := [path for path in sorted((folder / kind).iterdir()) if kind in names or path.name.startswith(names)]:
            with ThreadPoolExecutor(jobs) as pool:
                passed.append(summarize(kind, list(pool.map(partial(result_of, patience=patience), paths))))
    return bool(passed) and all(passed)
