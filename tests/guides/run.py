"""Runs the commands of the README and of the guides word for word, and validates their YAML examples."""

import argparse
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import examples
import plan
import sandbox
from trial import Trial

# Pages spend most of their time waiting for a server.
PARALLEL_PAGES = 4


def run_isolated(page: Path, trefoil: Path) -> bool:
    started = time.monotonic()
    command = sandbox.isolated([sys.executable, __file__, "--isolated", "--trefoil", str(trefoil), str(page)])
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    seconds = time.monotonic() - started
    print(f"{page.name} ({seconds:.0f}s)\n{result.stdout}", end="", flush=True)
    if times_file := os.environ.get("TREFOIL_CI_TIMES"):
        # A line as .ci/measure writes it, without CPU times.
        with open(times_file, "a") as times:
            times.write(f"{seconds:.1f}\t\t\t{page.name}\n")
    return result.returncode == 0


def waits_long(page: Path) -> bool:
    """Whether the page waits for the history of the demo or for late data."""
    page_plan = plan.Plan.of(page)
    return bool(page_plan.retry) or "trefoil demo" in " ".join([*page_plan.setup, *examples.commands(page.read_text())])


def main() -> str | None:
    all_pages = [sandbox.ROOT / "README.md", *sorted((sandbox.ROOT / "docs/guide").rglob("*.md"))]
    target = Path(os.environ.get("CARGO_TARGET_DIR", sandbox.ROOT / "target"))
    program = Path(os.environ.get("TREFOIL_BINARY", target / "debug/trefoil"))
    parser = argparse.ArgumentParser(prog=".ci/guides", description=__doc__)
    parser.add_argument("--trefoil", type=Path, default=program, help="the program to run")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("pages", nargs="*", metavar="PAGE", type=Path, default=all_pages)
    options = parser.parse_args()
    trefoil: Path = options.trefoil.resolve()
    pages: list[Path] = [page.resolve() for page in options.pages]

    if options.isolated:
        trial = Trial(pages[0], trefoil)
        trial.run()
        return f"{trial.failures} failed" if trial.failures else None

    if orphans := {path.stem for path in plan.FOLDER.rglob("*.toml")} - {page.stem for page in all_pages}:
        return f"guides: these plans have no page: {', '.join(sorted(orphans))}"
    sandbox.require_namespaces()
    # No slow page shall be left to run alone at the end.
    pages.sort(key=waits_long, reverse=True)
    with ThreadPoolExecutor(PARALLEL_PAGES) as pool:
        results = list(pool.map(lambda page: run_isolated(page, trefoil), pages))
    failed = [page.name for page, has_passed in zip(pages, results, strict=True) if not has_passed]
    return f"guides: these pages do not work as written: {', '.join(failed)}" if failed else None


if __name__ == "__main__":
    sys.exit(main())
