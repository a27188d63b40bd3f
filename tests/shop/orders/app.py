"""Takes orders: Flask under gunicorn. It logs as `logging.basicConfig` does, without times, beside gunicorn's two formats."""

import json
import logging
import os
import random
from contextlib import closing
from typing import Any

import flask
import psycopg2
import redis
import requests
from opentelemetry import propagate, trace

from .ledger import note

QUEUE = "mails"
# Release 2.1.0 has lost a coupon.
DISCOUNTS = {} if os.environ["VERSION"] == "2.1.0" else {"WELCOME": 10}

logging.basicConfig(level=logging.INFO)
log = logging.getLogger("orders")
app = flask.Flask(__name__)
queue = redis.Redis.from_url(os.environ["REDIS_URL"])
tracer = trace.get_tracer("orders")


def trace_id() -> str:
    return f"{trace.get_current_span().get_span_context().trace_id:032x}"


def query(statement: str, *values: object) -> list[Any]:
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as connection, connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        return list(cursor.fetchall())


def list_orders(customer: int) -> object:
    orders = query("SELECT id, product FROM orders WHERE customer = %s", customer)
    log.info("customer %d has %d orders since 2024-03-01 00:00:00", customer, len(orders))
    return orders


def create_order() -> object:
    wish = flask.request.get_json()
    discount = DISCOUNTS[wish["coupon"]] if "coupon" in wish else 0
    statement = "INSERT INTO orders (customer, product, discount)\nVALUES (%s, %s, %s)\nRETURNING id"
    [(order,)] = query(statement, wish["customer"], wish["product"], discount)
    answer = requests.post(random.choice(os.environ["PAYMENTS_URLS"].split(",")) + "/charges", str(order), timeout=30)
    if answer.status_code == 402:
        log.warning("order %d was declined trace_id=%s", order, trace_id())
        return {"order": order}, 402
    answer.raise_for_status()
    enqueue_receipt(order)
    log.info("order %d is paid trace_id=%s", order, trace_id())
    return {"order": order}, 201


def enqueue_receipt(order: int) -> None:
    attributes = {"messaging.system": "redis", "messaging.destination.name": QUEUE, "messaging.operation.type": "send"}
    with tracer.start_as_current_span(f"send {QUEUE}", kind=trace.SpanKind.PRODUCER, attributes=attributes):
        job = {"order": order}
        propagate.inject(job)
        queue.lpush(QUEUE, json.dumps(job))


def note_request(_app: object, response: flask.Response) -> None:
    note("request", route=f"{flask.request.method} {flask.request.url_rule}", status=response.status_code, traceId=trace_id())


def note_exception(_app: object, exception: Exception) -> None:
    note("exception", type=type(exception).__name__, message=str(exception), traceId=trace_id())


app.add_url_rule("/customers/<int:customer>/orders", view_func=list_orders)
app.add_url_rule("/orders", view_func=create_order, methods=["POST"])
flask.request_finished.connect(note_request, app)
flask.got_request_exception.connect(note_exception, app)
