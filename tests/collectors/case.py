"""A configuration file with the input that an agent gets. README.md describes the fields."""

from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

HERE = Path(__file__).resolve().parent
INPUTS = {path.name: path.read_text() for path in (HERE / "inputs").iterdir()}
SIGNALS = ("logs", "metrics", "traces")

# One log line, sample or span, as a flat map of its fields.
Record = dict[str, Any]


@dataclass
class Case:
    name: str
    # "alloy", "collector" or "promtail".
    kind: str
    config: str
    env: dict[str, str] = field(default_factory=dict)
    files: dict[str, str | bytes] = field(default_factory=dict)
    answers: dict[str, Any] = field(default_factory=dict)
    send: list[dict[str, Any]] = field(default_factory=list)
    scrape: list[str] = field(default_factory=list)
    read: list[str] = field(default_factory=list)
    varies: list[dict[str, str]] = field(default_factory=list)
    wait: float = 5

    @property
    def config_path(self) -> str:
        return "/config.alloy" if self.kind == "alloy" else "/config.yaml"


@dataclass
class Outcome:
    records: list[Record]
    log: str
    # The exit code, if the program ended by itself.
    exit_code: int | None = None


def load(folder: Path) -> Case:
    (config,) = folder.glob("config.*")
    kind = "alloy" if config.suffix == ".alloy" else "promtail" if folder.name.startswith("promtail") else "collector"
    return Case(folder.name, kind, config.read_text(), **yaml.safe_load((folder / "case.yaml").read_text()))
