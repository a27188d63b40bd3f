"""Records real programs, writes their truth, or scores the agent on them. Each program gets Linux namespaces of its own."""

import argparse
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import recorder, recording, score, truth
from .keys import KEYS
from .scenes import PROGRAMS

UNSHARE = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]


def record(name: str, installed: Path) -> list[str]:
    recorder.isolate(installed)
    program = PROGRAMS[name]
    run = recorder.Recorder(program.zone)
    try:
        program.scene(run)
    except (AssertionError, OSError, subprocess.SubprocessError) as error:
        return [repr(error), run.output()]
    recording.save(name, run.writes(program.corrections))
    return []


def run_isolated(arguments: argparse.Namespace, name: str) -> bool:
    command = [
        *UNSHARE,
        sys.executable,
        "-m",
        "programs",
        arguments.command,
        name,
        f"--installed={arguments.installed}",
        "--isolated",
    ]
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    print(f"{name}: {'FAILED' if result.returncode else 'ok'}\n{result.stdout}", end="", flush=True)
    return result.returncode == 0


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=["record", "label", "score"])
    parser.add_argument("names", nargs="*", default=list(PROGRAMS))
    parser.add_argument("--installed", type=Path, default="/opt", help="the folder that `install` has filled")
    parser.add_argument("--jobs", type=int, default=5, help="the number of programs that run at the same time")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.command == "label":
        for name in arguments.names:
            truth.save(name, truth.truths(recording.load(name), KEYS[name]))
        return True
    if not arguments.isolated:
        with ThreadPoolExecutor(arguments.jobs) as pool:
            results = list(pool.map(lambda name: run_isolated(arguments, name), arguments.names))
        print(f"{sum(results)} of {len(results)}")
        return all(results)
    [name] = arguments.names
    if arguments.command == "record":
        failures = record(name, arguments.installed)
    else:
        score.isolate()
        failures = score.score(recording.load(name))
    print("".join(f"  {failure}\n" for failure in failures), end="")
    return not failures


sys.exit(0 if main() else 1)
