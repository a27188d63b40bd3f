"""Compares Trefoil's agent with Promtail, Alloy and the OpenTelemetry Collector. README.md describes the commands."""

import argparse
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import bench
import compare
import corpus
import generate
import programs
from case import HERE, load


def record(folder: Path) -> bool:
    case = load(folder)
    outcome = programs.run(case.kind, case, None, case.wait)
    if outcome.exit_code is not None or not outcome.records:
        print(f"{case.name}: the real program ended or sent nothing\n{outcome.log[-2000:]}", flush=True)
        return False
    (folder / "expected.jsonl").write_text("".join(compare.line(record) + "\n" for record in outcome.records))
    print(f"{case.name}: recorded {len(outcome.records)} records", flush=True)
    return True


def replay(folder: Path, patience: float) -> bool:
    case = load(folder)
    expected = [json.loads(line) for line in (folder / "expected.jsonl").read_bytes().splitlines()]
    outcome = programs.run("trefoil", case, expected, max(patience, case.wait))
    verdict = compare.judge(case, expected, outcome.records)
    if outcome.exit_code is not None:
        verdict = compare.Verdict("ended", f"exit code {outcome.exit_code}")
    log = "" if outcome.records and outcome.exit_code is None else f"\n{outcome.log[-1500:]}"
    print(f"{case.name}: {verdict.name}: {verdict.details}{log}", flush=True)
    return verdict.passes


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=["record", "replay", "generate", "corpus", "bench"])
    parser.add_argument("names", nargs="*", help="beginnings of the names of cases or files (default: all)")
    parser.add_argument("--jobs", type=int, default=4, help="agents that run at the same time")
    parser.add_argument("--patience", type=float, default=40, help="seconds to wait for missing records")
    parser.add_argument("--rounds", type=int, default=3, help="measurements of each pipeline")
    options = parser.parse_intermixed_args()
    names = tuple(options.names or [""])
    if options.command == "bench":
        return bench.run(names, options.rounds)
    if options.command == "generate":
        return sum(map(generate.run, names)) == len(names)
    if options.command == "corpus":
        folder = os.environ.get("COLLECTORS_CORPUS") or parser.error("set COLLECTORS_CORPUS to the folder of public files")
        return corpus.run(Path(folder), names, options.jobs, options.patience)
    if missing := compare.undocumented():
        parser.error(f"add these headings to the page of differences: {'; '.join(missing)}")
    folders = [folder for folder in sorted((HERE / "cases").iterdir()) if folder.name.startswith(names)]
    if not folders:
        parser.error(f"no case begins with {' or '.join(names)}")
    # The slowest cases start first, so that none of them runs alone at the end.
    folders.sort(key=lambda folder: -load(folder).wait)
    with ThreadPoolExecutor(options.jobs) as pool:
        results = list(
            pool.map(record if options.command == "record" else lambda folder: replay(folder, options.patience), folders)
        )
    print(f"{sum(results)} of {len(results)} cases passed.")
    return all(results)


if __name__ == "__main__":
    sys.exit(not main())
