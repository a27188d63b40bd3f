"""What the Python programs share: the recorder's commands, and two bugs."""

import json
import sys
from collections.abc import Iterator

ORDER = {"order_id": 1700000123, "created_at": "2024-03-01T09:30:00Z", "total": 59.9, "error": ""}


def commands() -> Iterator[tuple[str, str]]:
    for line in sys.stdin:
        kind, text = line.rstrip("\n").split("\t")
        yield kind, text.replace("\\n", "\n")


def charge() -> None:
    try:
        json.loads("<html>Bad Gateway</html>")
    except ValueError as error:
        raise RuntimeError("the payment provider sent no JSON") from error


def invoice() -> None:
    print(ORDER["recipient"])


BUGS = {"payment": charge, "invoice": invoice}
