"""Prints the occurrences that recurring-ical-events finds in the .ics files of the arguments, as JSON.

Each calendar is expanded for ten years from the year of its first event, but not before 1970. Events without a length
are no shifts. Files that the library cannot read, or that have no shift, are named on stderr and left out.
"""

import json
import re
import sys
from datetime import date, datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import icalendar
import recurring_ical_events

Shift = tuple[int, int, str]


def unix_ns(time: date, zone: ZoneInfo) -> int:
    if not isinstance(time, datetime):
        time = datetime(time.year, time.month, time.day, tzinfo=zone)
    return int(time.replace(tzinfo=time.tzinfo or zone).timestamp()) * 10**9


def expand(path: Path) -> tuple[str, str, int, int, list[Shift]]:
    calendar = icalendar.Calendar.from_ical(path.read_bytes())
    location = str(calendar.get("X-WR-TIMEZONE", "UTC"))
    zone = ZoneInfo(location)
    year = max(1970, min(event["DTSTART"].dt.year for event in calendar.walk("VEVENT")))
    start, end = datetime(year, 1, 1, tzinfo=zone), datetime(year + 10, 1, 1, tzinfo=zone)
    shifts = []
    for event in recurring_ical_events.of(calendar).between(start, end):
        start_ns, end_ns = unix_ns(event["DTSTART"].dt, zone), unix_ns(event["DTEND"].dt, zone)
        if start_ns < end_ns and event.get("STATUS") != "CANCELLED":
            shifts.append((start_ns, end_ns, re.sub("[^A-Za-z0-9]", "", str(event.get("SUMMARY", "")))))
    if not shifts:
        raise ValueError("no shifts")
    return str(path.resolve()), location, unix_ns(start, zone), unix_ns(end, zone), shifts


if __name__ == "__main__":
    cases = []
    for name in sys.argv[1:]:
        try:
            cases.append(expand(Path(name)))
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            print(f"{name}: {error}", file=sys.stderr)
    json.dump(cases, sys.stdout)
