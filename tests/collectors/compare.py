"""Compares the records of two agents."""

import json
import re
from collections import Counter
from dataclasses import dataclass
from functools import reduce

import yaml

from case import HERE, Case, Record

Rule = dict[str, str]
DIFFERENCES: list[Rule] = yaml.load((HERE / "differences.yaml").read_text(), yaml.CSafeLoader)
SCRAPE_DURATION = {"records": '"scrape_duration_seconds"', "fields": "value|asDouble"}


@dataclass
class Verdict:
    name: str
    details: str = ""

    @property
    def passes(self) -> bool:
        return self.name in ("equal", "listed difference")


def undocumented() -> set[str]:
    page = (HERE / "../../docs/reference/collectors/differences.md").read_text()
    return {rule["name"] for rule in DIFFERENCES if f"- **{rule['name']}** " not in page}


def line(record: Record) -> str:
    return json.dumps(record, sort_keys=True, ensure_ascii=False)


def apply(record: Record, rule: Rule) -> Record:
    selected = set(filter(re.compile(rule["fields"]).fullmatch, record))
    if "text" in rule:
        texts = {key: str(record[key]) for key in selected if isinstance(record[key], str | int)}
        return record | {key: re.sub(rule["text"], "", text) for key, text in texts.items()}
    return {key: value for key, value in record.items() if key not in selected}


def without(rules: list[Rule], records: list[Record]) -> Counter[str]:
    """Counts the records, less what the rules select. Metrics count once, because agents repeat them at intervals."""
    counts: Counter[str] = Counter()
    for record in records:
        text = line(record)
        matching = [rule for rule in rules if re.search(rule.get("records", ""), text)]
        if any("fields" not in rule for rule in matching):
            continue
        if matching:
            text = line(reduce(apply, matching, record))
        counts[text] = 1 if record["signal"] == "metrics" else counts[text] + 1
    return counts


def normalize(case: Case, records: list[Record]) -> list[Record]:
    return [json.loads(text) for text in sorted(without([SCRAPE_DURATION, *case.varies], records).elements())]


def judge(case: Case, real: list[Record], ours: list[Record]) -> Verdict:
    def agree(rules: list[Rule]) -> bool:
        return without(rules, real) == without(rules, ours)

    if any(record["signal"] == "undecodable" for record in real + ours):
        return Verdict("different", "A request could not be decoded.")
    if agree([]):
        return Verdict("equal" if real else "nothing arrived", f"{len(real)} records")
    rules = [rule for rule in DIFFERENCES if re.search(rule.get("config", ""), case.config)]
    if not agree(rules):
        return Verdict("different", explain(without(rules, real), without(rules, ours)))
    for rule in list(rules):
        if agree([other for other in rules if other is not rule]):
            rules.remove(rule)
    names = "; ".join(sorted({rule["name"] for rule in rules}))
    return Verdict("listed difference" if without(rules, real) else "nothing to compare", names)


def explain(real: Counter[str], ours: Counter[str]) -> str:
    """Pairs each missing record with the most similar unexpected one, and shows one example for each set of differing fields."""
    missing, extra = (
        [{key: json.dumps(value) for key, value in json.loads(text).items()} for text in side.elements()]
        for side in (real - ours, ours - real)
    )
    summary = f"{len(missing)} of {real.total()} records are missing, and {len(extra)} are unexpected"
    examples: dict[str, str] = {}

    def show(record: Record) -> str:
        return " ".join(f"{key}={value}" for key, value in record.items())[:400]

    for record in missing[:200]:
        candidates = [other for other in extra if all(other.get(key) == record.get(key) for key in ("signal", "name"))]
        if not candidates:
            examples.setdefault(f"missing {record.get('name')}", f"only real: {show(record)}")
            continue
        nearest = min(candidates, key=lambda other: len(other.items() ^ record.items()))
        extra.remove(nearest)
        keys = sorted({key for key, _ in nearest.items() ^ record.items()})
        changes = (f"{key}: real {record.get(key, 'none')[:250]}, Trefoil {nearest.get(key, 'none')[:250]}" for key in keys)
        examples.setdefault(str(keys), f"{record.get('name', record['signal'])}: {'; '.join(changes)}")
    unexpected = {record.get("name"): f"only Trefoil: {show(record)}" for record in extra}
    return "\n    ".join([summary, *list(examples.values())[:8], *list(unexpected.values())[:4]])
