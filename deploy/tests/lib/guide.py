"""Reads sections of the manual, so that tests run its commands as they are written."""

import re
from pathlib import Path

from lib import examples

DOCS = Path(__file__).parents[3] / "docs"


def section(page: str, heading: str) -> str:
    """The text from `heading` to the next heading of the second level or below."""
    found = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", (DOCS / f"{page}.md").read_text(), re.M | re.S)
    assert found, f"{page} has no section {heading}"
    return found[1]


def commands(page: str, heading: str) -> list[str]:
    found = list(examples.commands(section(page, heading)))
    assert found, f"{page} has no commands under {heading}"
    return found


def configuration(page: str, heading: str) -> str:
    """The first YAML example of a section."""
    return examples.blocks(section(page, heading), "yaml")[0]
