"""The tasks of a worker. As a script, this module sends a task for each command."""

import ctypes

from celery import Celery
from celery.utils.log import get_task_logger
from work import BUGS, ORDER, commands

app = Celery("shop", broker="redis://127.0.0.1:6379")
logger = get_task_logger("shop")


@app.task(name="shop.handle")
def handle(kind: str, text: str) -> object:
    if kind in BUGS:
        BUGS[kind]()
    elif kind == "crash":
        ctypes.string_at(0)
    logger.info(text)
    return ORDER if kind == "fields" else None


if __name__ == "__main__":
    for command in commands():
        handle.delay(*command)
