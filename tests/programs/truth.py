"""The truth of a program is a file of JSON lines, with a `Truth` for each log call of its recording."""

import json
import re
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .orders import JSON, PAGE, SQL, STATUSES, Bug, script
from .recording import Write, log_calls

TRUTHS = Path(__file__).parent / "truths"
LEVELS_OF_KINDS = {"info": "info", "fields": "info", "warn": "warn", "payment": "error", "invoice": "error"}
# For each ordered message, its beginning up to the first character that a logger may escape, and its level.
MESSAGES = {
    re.split(r"[\n{<]", event.text)[0].strip(): LEVELS_OF_KINDS[event.kind]
    for message in (JSON, PAGE, SQL)
    for event in script(message)
}


@dataclass
class Truth:
    level: str | None = None
    # How the level is known: `message`, `request` or `model-labelled`.
    source: str | None = None
    status: int | None = None
    bug: str | None = None
    exception: str | None = None
    cause: str | None = None
    crash: bool = False


@dataclass
class Key:
    """All that must be known about a program to tell the truth of its calls."""

    bugs: tuple[Bug, ...] = ()
    # Replaces the ordered level of each message. `None` is for a program that writes no level.
    message_levels: dict[str, str | None] = field(default_factory=dict)
    # The statuses that differ from `STATUSES`.
    statuses: dict[str, int] = field(default_factory=dict)
    # Model-labelled: the level of a call with this text, unless it is an ordered message. The first match counts.
    labels: dict[str, str | None] = field(default_factory=dict)
    # Model-labelled: the type of an exception that no ordered bug has raised.
    exceptions: tuple[str, ...] = ()
    # Model-labelled: a text that only the report of the crash has, for a report that is a single write.
    crash: str | None = None


def status_of(text: str, key: Key) -> int | None:
    """The status of the ordered request, if the first line of the call has its path and that status."""
    line = text.partition("\n")[0]
    words = re.findall(r"[\d.]+", re.sub(r"\x1b\[[\d;]*m|\d\d:\d\d:\d\d[.,]\d+", " ", line))
    statuses = STATUSES | key.statuses
    return next((status for path, status in statuses.items() if path in line and str(status) in words), None)


def truth_of(text: str, key: Key, is_crash: bool) -> Truth:
    truth = Truth(crash=is_crash, status=status_of(text, key))
    if bug := next((bug for bug in key.bugs if bug.message in text), None):
        truth.bug = bug.name
        truth.exception = bug.exception if bug.exception and bug.exception in text else None
        truth.cause = bug.cause if bug.cause and bug.cause in text else None
    else:
        truth.exception = next((name for name in key.exceptions if name in text), None)

    message_level = next((level for message, level in MESSAGES.items() if message in text), None)
    label = next((label for label in key.labels if label in text), None)
    if message_level and not is_crash:
        truth.level, truth.source = key.message_levels.get(message_level, message_level), "message"
    elif label is not None:
        truth.level, truth.source = key.labels[label], "model-labelled"
    elif truth.status:
        truth.level, truth.source = {5: "error", 4: "warn"}.get(truth.status // 100, "info"), "request"
    if not truth.level:
        truth.source = None
    return truth


def truths(writes: list[Write], key: Key) -> list[Truth]:
    return [truth_of(call.text, key, call.is_crash or bool(key.crash and key.crash in call.text)) for call in log_calls(writes)]


def save(name: str, truths: list[Truth]) -> None:
    rows = ({name: value for name, value in asdict(truth).items() if value} for truth in truths)
    (TRUTHS / f"{name}.jsonl").write_text("".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows))
