"""Finds the programs through the environment, and runs a case with one of them."""

import os
import sys
from functools import partial
from pathlib import Path

import agent
import sandbox
from case import Case, Outcome, Record


def path(program: str) -> Path:
    variable = f"{program.upper()}_BINARY"
    found = Path(os.environ.get(variable, ""))
    if not found.is_file():
        sys.exit(f"There is no program at '{found}'; set {variable} to its path.")
    return found


def run(program: str, case: Case, expected: list[Record] | None, patience: float) -> Outcome:
    return sandbox.call(path(program), partial(agent.run, program, case, expected, patience))
