"""Random histories. All times are minutes since the start of a history; README.md explains its two parts."""

from dataclasses import dataclass
from datetime import UTC, datetime
from random import Random
from zoneinfo import ZoneInfo

from .receivers import Json, receiver

SPARSE_FROM = 120
END = 360
# More than the longest group interval, a downtime, and the wait for late data after it.
SLOT_MINUTES = 12
# The first reload ends the short repeat intervals. The second one adds routes and replaces the inhibitions.
ROUTE_RELOADS = (SPARSE_FROM, 204)
# Prometheus sends nothing for up to five real seconds after a reload, so the new threshold applies only from the next slot.
RULE_RELOAD, THRESHOLD_CHANGE = 267.25, 276
# Time intervals begin and end at full hours.
FREE_SLOTS = [at for at in range(SPARSE_FROM, END, SLOT_MINUTES) if at % 60 and at not in (*ROUTE_RELOADS, THRESHOLD_CHANGE)]
# At a multiple of the group interval, milliseconds would decide which flush repeats a message.
REPEAT_MINUTES, SHORT_REPEAT_MINUTES = 241, 23
INSTANCES = ("host-1", "host-2", "host-10")
MATCHERS = (
    'severity="critical"',
    'severity!="critical"',
    'severity=~"warning|info"',
    'job="api"',
    'job!~"a.*"',
    'instance=~"host-1"',
    'instance!="host-2"',
    'alertname="Down"',
    'alertname=~"Slow|Full"',
    'team=""',
)
GROUPINGS: tuple[list[str], ...] = ([], ["alertname"], ["alertname", "job"], ["instance"], ["severity", "team"], ["..."])


@dataclass(frozen=True)
class Rule:
    group: int
    name: str
    job: str
    labels: Json
    for_minutes: int = 0
    keep_minutes: int = 0


# Two groups have a rule with the same name and labels.
RULES = (
    Rule(0, "Down", "api", {"severity": "critical"}),
    Rule(1, "Down", "db", {"severity": "critical"}, for_minutes=2),
    Rule(0, "Slow", "api", {"severity": "warning", "team": "{{ $labels.job }}-team"}, for_minutes=5),
    Rule(1, "Full", "db", {"severity": "info"}, keep_minutes=2),
)
WATCHDOG = Rule(0, "Watchdog", "meta", {})


@dataclass(frozen=True)
class Stage:
    """The time and the place at which histories are played."""

    start_s: float
    minute_s: float
    url: str

    def time(self, minute: float) -> datetime:
        return datetime.fromtimestamp(self.start_s + minute * self.minute_s, UTC)

    def duration(self, minutes: float) -> str:
        return f"{round(minutes * self.minute_s * 1000)}ms"


def rule_file(stage: Stage, group_names: list[str], is_reloaded: bool) -> Json:
    """Returns the rules, which all histories share. The reload raises the threshold of the first rule."""
    groups: list[Json] = [{"name": name, "interval": stage.duration(1), "rules": []} for name in group_names]
    for rule in (*RULES, WATCHDOG):
        is_changed = is_reloaded and rule == RULES[0]
        threshold = f"(time() >= bool {stage.time(THRESHOLD_CHANGE).timestamp()})" if is_changed else "0"
        groups[rule.group]["rules"].append(
            {
                "alert": rule.name,
                "expr": f'{rule.name.lower()}{{job="{rule.job}"}} > {threshold}',
                "for": stage.duration(rule.for_minutes),
                "keep_firing_for": stage.duration(rule.keep_minutes),
                "labels": rule.labels,
                "annotations": {"summary": "{{ $labels.instance }} is at {{ $value | humanizePercentage }} & rising"},
            }
        )
    return {"groups": groups}


def restarts(seed: int) -> list[Json]:
    """Returns downtimes before, during and after the events of some slots."""
    random = Random(seed)
    downtimes = [(-1.75, 0.5), (-0.75, 2), (0.25, 0.5), (1.25, 0.25), (2.75, 1), (5.25, 0.5)]
    slots = random.sample(FREE_SLOTS[1::2], len(downtimes))
    return [
        {"stop_s": round((slot + offset) * 60), "start_s": round((slot + offset + minutes) * 60)}
        for slot, (offset, minutes) in zip(slots, downtimes, strict=True)
    ]


class History:
    """The series, silences and configurations of one value of the label `history`."""

    def __init__(self, seed: int, stage: Stage) -> None:
        self.name = f"h{seed}"
        self._random, self._stage = Random(seed), stage
        self._own = f'history="{self.name}"'
        self._routes_count = 0
        self._series: dict[tuple[str, str, str], list[tuple[int, int]]] = {}
        self._silences: list[Json] = []
        self._receivers = [receiver(self._random, f"{self.name}-{number}", stage.url) for number in range(3)]
        self._change(WATCHDOG, INSTANCES[0], 1 + seed % 20, 1)
        self._add_dense_events()
        self._add_sparse_events()
        self._configs = self._make_configs()

    def as_json(self) -> Json:
        series = [
            {"name": name.lower(), "labels": {"history": self.name, "job": job, "instance": instance}, "changes": changes}
            for (name, job, instance), changes in self._series.items()
        ]
        return {"name": self.name, "series": series, "silences": self._silences, "configs": self._configs}

    def _change(self, rule: Rule, instance: str, minute: int, value: int) -> None:
        self._series.setdefault((rule.name, rule.job, instance), []).append((minute, value))

    def _add_dense_events(self) -> None:
        """Adds outages that flap and overlap. All are over and notified before the sparse part."""
        random, last = self._random, SPARSE_FROM - SLOT_MINUTES
        for rule, instance in random.sample([(rule, instance) for rule in RULES for instance in INSTANCES], 5):
            start = random.randint(1, 70)
            while start < last:
                end = min(start + random.choice((1, 3, 4, 8, 15, 40)), last)
                self._change(rule, instance, start, random.randint(1, 2))
                self._change(rule, instance, end, 0)
                start = end + random.choice((1, 2, 4, 6, 30, 90))
        for _ in range(random.randint(0, 2)):
            start = random.randint(1, last - 1)
            self._add_silence(start, min(start + random.randint(2, 25), last))

    def _add_sparse_events(self) -> None:
        """Adds one event for each slot: a silence begins or ends, or some alerts of one rule do."""
        random, slots = self._random, list(FREE_SLOTS)
        if random.random() < 0.6:
            at = random.randrange(1, len(slots) - 3)
            self._add_silence(slots.pop(at), slots.pop(at + random.randint(0, 2)))
        failing: dict[int, list[str]] = {number: [] for number in random.sample(range(len(RULES)), 3)}
        for slot in slots:
            number, instances = random.choice(list(failing.items()))
            rule, healthy = RULES[number], [instance for instance in INSTANCES if instance not in instances]
            begins = not instances or (bool(healthy) and random.random() < 0.3)
            candidates = healthy if begins else instances
            for instance in random.sample(candidates, random.randint(1, min(2, len(candidates)))):
                if begins:
                    instances.append(instance)
                    self._change(rule, instance, slot - rule.for_minutes, random.randint(1, 2))
                else:
                    instances.remove(instance)
                    self._change(rule, instance, slot - rule.keep_minutes, 0)

    def _add_silence(self, start: int, end: int) -> None:
        name, value = self._random.choice([("job", "api"), ("job", "api|db"), ("instance", "host-2"), ("alertname", "D.*")])
        matchers = [
            {"name": "history", "value": self.name, "isRegex": False},
            {"name": "alertname", "value": WATCHDOG.name, "isRegex": False, "isEqual": False},
            {"name": name, "value": value, "isRegex": True},
        ]
        times = {"startsAt": self._stage.time(start).isoformat(), "endsAt": self._stage.time(end).isoformat()}
        self._silences.append({"matchers": matchers, **times, "createdBy": "test", "comment": "maintenance"})

    def _make_configs(self) -> list[Json]:
        """Returns this history's part of the configuration at the start and after each reload."""
        random, duration = self._random, self._stage.duration
        watchdog = {
            "matchers": [f'alertname="{WATCHDOG.name}"'],
            "labels": self._route_labels(),
            "repeat_interval": duration(REPEAT_MINUTES),
        }
        top = {
            "matchers": [self._own],
            "labels": self._route_labels(),
            "receiver": self._receivers[0]["name"],
            "group_by": random.choice(GROUPINGS),
        }
        added, *routes = self._routes(random.randint(2, 4), depth=1)
        common = {"receivers": self._receivers, "time_intervals": [self._interval("muted", 2), self._interval("active", 4)]}

        def config(routes: list[Json], inhibitions: list[Json], repeat_minutes: int) -> Json:
            route = {**top, "repeat_interval": duration(repeat_minutes), "routes": [watchdog, *routes]}
            return {**common, "routes": [route], "inhibit_rules": inhibitions}

        # The added route is a sibling of the top one, so it takes no alert out of its group.
        added |= {"receiver": top["receiver"], "continue": True}
        added["matchers"] += [self._own, f'alertname!="{WATCHDOG.name}"']
        inhibitions, last = self._inhibitions(), config(routes, self._inhibitions(), REPEAT_MINUTES)
        last["routes"].insert(0, added)
        first_repeat_minutes = random.choice((REPEAT_MINUTES, SHORT_REPEAT_MINUTES))
        return [config(routes, inhibitions, first_repeat_minutes), config(routes, inhibitions, REPEAT_MINUTES), last]

    def _route_labels(self) -> Json:
        self._routes_count += 1
        return {"id": f"{self.name}.r{self._routes_count}"}

    def _routes(self, count: int, depth: int) -> list[Json]:
        random, routes = self._random, []
        for matcher in random.sample(MATCHERS, count):
            options = [
                (0.7, "receiver", random.choice(self._receivers)["name"]),
                (0.5, "continue", True),
                (0.5, "group_by", random.choice(GROUPINGS)),
                (0.2, "group_wait", self._stage.duration(1.5)),
                (0.3, "group_interval", self._stage.duration(random.choice((2, 7)))),
                (0.15, "mute_time_intervals", [f"{self.name}-muted"]),
                (0.1, "active_time_intervals", [f"{self.name}-active"]),
            ]
            route: Json = {"matchers": [matcher], "labels": self._route_labels()}
            if "=~" in matcher and depth > 1:
                name, pattern = matcher.split("=~")
                route |= {"matchers": [], "match_re": {name: pattern.strip('"')}}
            route |= {key: value for share, key, value in options if random.random() < share}
            if depth < 3 and random.random() < 0.4:
                route["routes"] = self._routes(random.randint(1, 2), depth + 1)
            routes.append(route)
        return routes

    def _inhibitions(self) -> list[Json]:
        random, common = self._random, [self._own, f'alertname!="{WATCHDOG.name}"']
        return [
            {
                "source_matchers": [*common, random.choice(MATCHERS)],
                "target_matchers": [*common, random.choice(MATCHERS)],
                "equal": random.choice([[], ["instance"], ["job"], ["instance", "team"]]),
            }
            for _ in range(random.randint(0, 2))
        ]

    def _interval(self, name: str, hours_count: int) -> Json:
        zone, parts = self._random.choice(("UTC", "Asia/Kolkata", "America/New_York")), []
        for hour in self._random.sample(range(END // 60), hours_count):
            start, end = (self._stage.time(at * 60).astimezone(ZoneInfo(zone)) for at in (hour, hour + 1))
            times = {"start_time": f"{start:%H:%M}", "end_time": f"{end:%H:%M}".replace("00:00", "24:00")}
            days = {"weekdays": [f"{start:%A}".lower()], "days_of_month": [f"{start.day}"], "months": [f"{start.month}"]}
            parts.append({"times": [times], **days, "location": zone})
        return {"name": f"{self.name}-{name}", "time_intervals": parts}


def root_route(stage: Stage) -> Json:
    timers = {"group_wait": 0.5, "group_interval": 5, "repeat_interval": REPEAT_MINUTES}
    return {"receiver": "null", **{name: stage.duration(minutes) for name, minutes in timers.items()}}
