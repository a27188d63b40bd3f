"""A recording is a file of JSON lines, with the fields of `Write` for each write call of a program."""

import json
from dataclasses import astuple, dataclass
from pathlib import Path

RECORDINGS = Path(__file__).parent / "recordings"


@dataclass
class Write:
    time_ns: int
    stream: str
    # Why this write belongs to the log call of the stream's previous write; `None` if it begins a call.
    continues: str | None
    text: str


@dataclass
class Entry:
    """A log call, or an entry that the agent has made."""

    time_ns: int
    text: str
    is_crash: bool = False


def save(name: str, writes: list[Write]) -> None:
    (RECORDINGS / f"{name}.jsonl").write_text(
        "".join(json.dumps(astuple(write), separators=(",", ":")) + "\n" for write in writes)
    )


def load(name: str) -> list[Write]:
    return [Write(*json.loads(line)) for line in (RECORDINGS / f"{name}.jsonl").read_text().splitlines()]


def log_calls(writes: list[Write]) -> list[Entry]:
    calls: list[Entry] = []
    last: dict[str, Entry] = {}
    for write in writes:
        if write.continues:
            last[write.stream].text += write.text
            last[write.stream].is_crash |= write.continues == "crash"
        else:
            last[write.stream] = Entry(write.time_ns, write.text)
            calls.append(last[write.stream])
    return calls
