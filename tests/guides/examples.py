"""Extracts the commands and the YAML examples from a page of the manual."""

import re
import textwrap
from collections.abc import Iterator


def blocks(markdown: str, language: str) -> list[str]:
    """Returns the fenced code blocks of one language, without the indentation of a surrounding list."""
    return [textwrap.dedent(block) for block in re.findall(rf"^ *```{language}\n(.*?)^ *```", markdown, re.M | re.S)]


def commands(markdown: str) -> Iterator[str]:
    """Yields the commands of all shell blocks. A command continues over lines with a backslash, a quote or a here-document."""
    for block in blocks(markdown, "sh"):
        lines = iter(block.replace("\\\n", " ").splitlines())
        command = ""
        for line in lines:
            command += re.sub(r"\s{2,}#.*|^#.*", "", line) + "\n"
            if command.count("'") % 2 == 1:
                continue
            if marker := re.search(r"(?<!<)<<\s*'?(\w+)", command):
                for text in lines:
                    command += text + "\n"
                    if text == marker[1]:
                        break
            if command.strip():
                # The debug program behaves like an optimised one.
                yield command.strip().replace("cargo x demo", "trefoil demo")
            command = ""
        if command:
            raise ValueError(f"a quote is not closed in: {command}")


def count_steps(markdown: str, heading: str) -> int:
    """Counts the commands and the YAML examples, each of which is an edit, from `heading` to the next heading."""
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", markdown, re.M | re.S)
    return len([*commands(section[1]), *blocks(section[1], "yaml")]) if section else 0


def named_files(markdown: str) -> dict[str, str]:
    """Returns the YAML examples whose first line is a comment with a file name."""
    matches = (re.match(r"# (\S+\.ya?ml)\n(.*)", block, re.S) for block in blocks(markdown, "yaml"))
    return {match[1]: match[2] for match in matches if match}
