"""Passes the alerts of Prometheus on to Alertmanager, without the effects of the shortened timers.

Prometheus repeats a resolved alert for 15 real minutes, and sends nothing for five real seconds after a reload. Its batches can
arrive on both sides of a flush. So the relay passes on only changes, those of one evaluation together, and lets no alert expire.
"""

import json
import time
from datetime import datetime
from queue import SimpleQueue

from .history import END, Stage
from .programs import call
from .receivers import Json

ALERTS_PATH = "/api/v2/alerts"
# Parts of a minute after an evaluation at which its alerts are passed on, and by which they must have arrived.
SENDING, DEADLINE = 0.3, 0.5


class Relay:
    def __init__(self) -> None:
        self.ends: list[Json] = []
        # Names of the histories in which a beginning or an end has missed its deadline.
        self.delayed: set[str] = set()
        self._annotations: dict[tuple[str, datetime], Json] = {}
        self._changes: SimpleQueue[tuple[Json, datetime | None]] = SimpleQueue()

    def take(self, alerts: list[Json]) -> None:
        for alert in alerts:
            start, end = (datetime.fromisoformat(alert[name]) for name in ("startsAt", "endsAt"))
            is_firing = end.timestamp() > time.time()
            changed = start if is_firing else end
            key = (str(alert["labels"]), changed)
            known = self._annotations.get(key)
            if known == alert["annotations"]:
                continue
            self._annotations[key] = alert["annotations"]
            if is_firing:
                alert["endsAt"] = "2200-01-01T00:00:00Z"
            else:
                self.ends.append(alert)
            self._changes.put((alert, None if known else changed))

    def run(self, alertmanager: str, stage: Stage) -> None:
        for minute in range(END - 1):
            time.sleep(max(0, stage.time(minute + SENDING).timestamp() - time.time()))
            changes = [self._changes.get() for _ in range(self._changes.qsize())]
            alerts = sorted((alert for alert, _ in changes), key=lambda alert: alert["labels"]["history"])
            call(alertmanager + ALERTS_PATH, json.dumps(alerts).encode())
            for alert, changed in changes:
                if changed and time.time() > changed.timestamp() + DEADLINE * stage.minute_s:
                    self.delayed.add(alert["labels"]["history"])
