"""Notes each log call before it is formatted. Gunicorn loads this module as its configuration, so its own calls count too."""

import json
import logging
import os
import time

_LEVELS = {"WARNING": "warn", "CRITICAL": "error"}
_file = os.open(os.environ["SHOP_LEDGER"], os.O_WRONLY | os.O_APPEND)
_make_record = logging.getLogRecordFactory()


def note(kind: str, **fields: object) -> None:
    origin = {"service": os.environ["OTEL_SERVICE_NAME"], "source": os.environ["SHOP_SOURCE"]}
    os.write(_file, json.dumps({"kind": kind, "timeMs": time.time_ns() // 1_000_000} | origin | fields).encode() + b"\n")


def _make_noted_record(*arguments: object, **options: object) -> logging.LogRecord:
    record = _make_record(*arguments, **options)
    note("log", level=_LEVELS.get(record.levelname, record.levelname.lower()), text=record.getMessage())
    return record


logging.setLogRecordFactory(_make_noted_record)
