"""Waiting for a condition, with enough patience for a machine that has other work."""

import time
from collections.abc import Callable


def wait_for(subject: str, condition: Callable[[], object], timeout_s: float = 300, interval_s: float = 0.3) -> None:
    """Waits until `condition` is true. An `OSError`, as from a server that does not listen yet, counts as false."""
    deadline, failure = time.monotonic() + timeout_s, None
    while True:
        try:
            if condition():
                return
        except OSError as error:
            failure = error
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {timeout_s} s: {subject}") from failure
        time.sleep(interval_s)
