"""The messages and requests that the recorder orders, and the bugs that they meet."""

from dataclasses import dataclass

# Each program logs one of these messages with line breaks.
JSON = 'Loaded the settings {\n  "currency": "EUR",\n  "valid_from": "2024-03-01T00:00:00Z"\n}'
SQL = "Slow query:\n    SELECT id, total\n    FROM orders\n    WHERE created_at > '2024-03-01 00:00:00'"
PAGE = "The provider answered: <html>\n<head><title>502 Bad Gateway</title></head>\n<body>Try again later</body>\n</html>"


@dataclass
class Event:
    pause_s: float
    # A level, `fields` for an info with fields, or the name of a bug.
    kind: str
    text: str


def script(message_with_breaks: str) -> list[Event]:
    """The events of a program, at an uneven pace, with bursts."""
    return [
        Event(0, "info", "Starting the order service"),
        Event(1, "info", "Order 1041 placed by customer 77"),
        Event(0, "info", "Exporting orders since 2024-03-01 00:00:00"),
        Event(0, "info", "Order 1042 placed by customer 12"),
        Event(0.3, "warn", "Stock of A-1 is low: 3 left"),
        Event(2, "payment", "Payment of order 1042 failed"),
        Event(0, "info", "Retrying in 5s"),
        Event(0.5, "fields", "Order shipped"),
        Event(0.1, "info", "1700000456 is the tracking number of order 1041"),
        Event(0, "invoice", "Invoice 1041 was not sent, set level=debug for more info"),
        Event(3, "info", message_with_breaks),
        Event(0, "info", "Export finished in 00:03:12"),
        Event(0, "info", "Import finished without error"),
        Event(0.2, "warn", "The certificate expires on Mar 15 12:00:00 2031 GMT"),
        Event(1, "info", "request 4bf92f3577b34da6a3ce929d0e0e4736 took 1250 ms"),
        Event(0, "payment", "Payment of order 1043 failed"),
        Event(0, "invoice", "Invoice 1044 was not sent, set level=debug for more info"),
        Event(0.2, "info", "Saved the rule with level=error severity=critical"),
        Event(0, "info", "ERROR pages are served from the cache"),
        Event(0, "info", 'Forwarded the event {"level":"fatal","status":503}'),
        Event(0, "warn", "The [DEBUG] endpoint is open"),
        Event(1.5, "info", "Next delivery window: 08:30:00 to 11:00:00"),
        Event(0, "info", "Order 1045 placed by customer 9"),
    ]


# The request that meets each bug in a server.
BUG_PATHS = {"payment": "/fail?debug=1", "invoice": "/invoice?level=info"}
# The status with which an application answers each path.
STATUSES = {"/orders/": 200, "/search": 200, "/log": 200, "/favicon.ico": 404, "/fail": 500, "/invoice": 500, "/crash": 500}


@dataclass
class Bug:
    name: str
    # A part of its message that no other log call has.
    message: str
    # The type of the exception that reaches the logger, and that of its cause.
    exception: str | None = None
    cause: str | None = None


def bugs(payment: str | None, cause: str | None, invoice: str | None, invoice_message: str) -> tuple[Bug, ...]:
    return Bug("payment", "the payment provider sent no", payment, cause), Bug("invoice", invoice_message, invoice)


PYTHON = bugs("RuntimeError", "json.decoder.JSONDecodeError", "KeyError", "'recipient'")
NODE = bugs("Error", "SyntaxError", "TypeError", "Cannot read properties of undefined")
JAVA = bugs("java.lang.IllegalStateException", "java.lang.NumberFormatException", "java.lang.NullPointerException", "strip()")
GO = bugs(None, None, None, "no recipient")
RUBY = bugs("RuntimeError", "JSON::ParserError", "NoMethodError", "undefined method `recipient'")
PHP = bugs("RuntimeException", "JsonException", "Error", "recipient() on null")
DOTNET = bugs("System.InvalidOperationException", "System.FormatException", "System.NullReferenceException", "Object reference")
POSTGRESQL = (Bug("duplicate", "duplicate key value"), Bug("column", 'column "totl" does not exist'))
