"""For each program, its bugs, its statuses, and the model-labelled levels of the calls that the recorder has not ordered."""

from .orders import DOTNET, GO, JAVA, NODE, PHP, POSTGRESQL, PYTHON, RUBY
from .truth import Key

# The program writes the messages without a level.
BARE: dict[str, str | None] = {"info": None, "warn": None, "error": None}
# The program logs every message as an info.
AS_INFO: dict[str, str | None] = {"warn": "info"}
NODE_CRASH = "Node.js v"

KEYS = {
    "nginx": Key(
        statuses={"/log": 204, "/fail": 502, "not a request": 400},
        labels={"[notice]": "info", "[error]": "error", "[alert]": "critical"},
    ),
    "apache": Key(
        statuses={"/fail": 503, "/invoice": 503, "not a request": 400}, labels={":notice]": "info", ":error]": "error"}
    ),
    "postgresql": Key(POSTGRESQL, labels={"] ERROR:": "error", "] FATAL:": "fatal", "] LOG:": "info"}),
    "mariadb": Key(labels={"[Note]": "info", "[Warning]": "warn", "[ERROR]": "error"}),
    # Redis has the one mark `#` for warnings and errors.
    "redis": Key(labels={"# Error condition": None, "BUG REPORT": None, " * ": "info", " # ": "warn"}),
    "haproxy": Key(
        statuses={"/fail": 503, "/invoice": 503, "/favicon.ico": 200, "<BADREQ>": 400},
        labels={"[NOTICE]": "info", "[WARNING]": "warn", "[ALERT]": "critical"},
    ),
    "caddy": Key(
        statuses={"/fail": 502, "/invoice": 502, "/favicon.ico": 200},
        labels={'{"level":"info"': "info", '{"level":"warn"': "warn", '{"level":"error"': "error"},
    ),
    "gunicorn": Key(
        PYTHON,
        AS_INFO,
        labels={"[INFO]": "info", "[WARNING]": "warn", "[ERROR]": "error", "[CRITICAL]": "critical", "] ERROR in app": "error"},
        exceptions=("SystemExit",),
    ),
    "uvicorn": Key(
        PYTHON, AS_INFO, labels={"INFO:  ": "info", "WARNING:  ": "warn", "ERROR:  ": "error"}, exceptions=("KeyError",)
    ),
    "django": Key(PYTHON, BARE, {"not a request": 400}, {"WARNING: This": "warn"}, ("KeyError",)),
    "celery": Key(
        PYTHON, AS_INFO, labels={": INFO/": "info", ": ERROR/": "error"}, exceptions=("billiard.exceptions.WorkerLostError",)
    ),
    "spring-boot": Key(
        JAVA,
        AS_INFO,
        labels={"  INFO ": "info", "  WARN ": "warn", " ERROR ": "error"},
        exceptions=("org.springframework.beans.factory.BeanCreationException", "java.lang.IllegalArgumentException"),
        crash="Application run failed",
    ),
    "tomcat": Key(
        JAVA,
        AS_INFO,
        labels={" INFO [": "info", " WARNING [": "warn", " SEVERE [": "error", "WARNING: A restricted": "warn"},
        exceptions=("java.lang.IllegalArgumentException",),
    ),
    "express": Key(NODE, BARE, crash=NODE_CRASH),
    "puma": Key(RUBY, AS_INFO, exceptions=("KeyError", "Puma::HttpParserError")),
    "php": Key(PHP, BARE, labels={"PHP Warning:": "warn", "PHP Fatal error:": "fatal"}),
    "python-logging": Key(PYTHON),
    "loguru": Key(PYTHON),
    "structlog": Key(PYTHON),
    "winston": Key(NODE, crash=NODE_CRASH),
    "pino": Key(NODE, crash=NODE_CRASH),
    "node-console": Key(NODE, BARE, crash=NODE_CRASH),
    "java-util-logging": Key(JAVA),
    "logback": Key(JAVA),
    "log4j": Key(JAVA),
    "go-log": Key(GO, BARE),
    "slog": Key(GO),
    "zap": Key(GO),
    "logrus": Key(GO),
    "ruby-logger": Key(RUBY, labels={"] ERROR -- :": "error"}),
    "echo": Key(GO, AS_INFO),
    "gin": Key(GO, BARE, labels={"[GIN-debug] [WARNING]": "warn"}),
    "zerolog": Key(GO),
    "klog": Key(GO),
    "rails": Key(
        RUBY,
        AS_INFO,
        labels={"]  INFO -- :": "info", "] FATAL -- :": "fatal"},
        exceptions=("ActionController::RoutingError", "KeyError", "Puma::HttpParserError"),
    ),
    # Sidekiq warns of a failed job, and quotes its arguments.
    "sidekiq": Key(RUBY, {"warn": "info", "error": "warn"}, labels={" INFO: ": "info", " WARN: ": "warn"}),
    "monolog": Key(PHP, labels={"PHP Fatal error:": "fatal"}, crash="PHP Fatal error:"),
    "dotnet": Key(
        DOTNET,
        AS_INFO,
        labels={"info: ": "info", "fail: ": "error"},
        exceptions=("System.ArgumentException",),
        crash="Unhandled exception.",
    ),
    "mongodb": Key(labels={'"s":"I"': "info", '"s":"W"': "warn", '"s":"E"': "error", '"s":"F"': "fatal"}),
    "flask": Key(PYTHON, AS_INFO, {"not a request": 400}, {"] ERROR in app": "error", "WARNING: This": "warn"}),
    "python-json-logger": Key(PYTHON),
    "morgan": Key(NODE, BARE, crash=NODE_CRASH),
    "bunyan": Key(NODE, crash=NODE_CRASH),
    "log4js": Key(NODE, crash=NODE_CRASH),
    "consola": Key(NODE, crash=NODE_CRASH),
    "fastify": Key(NODE, AS_INFO, labels={'{"level":30,': "info", '{"level":50,': "error"}, crash=NODE_CRASH),
    "koa": Key(NODE, BARE, crash=NODE_CRASH),
    "hclog": Key(GO),
    "go-kit": Key(GO),
    "slf4j-simple": Key(JAVA),
    "chi": Key(GO, BARE),
    "absl": Key(PYTHON),
    "aiohttp": Key(PYTHON, AS_INFO, {"UNKNOWN /": 400}, {"INFO:aiohttp": "info", "ERROR:aiohttp": "error"}, ("KeyError",)),
    "tornado": Key(PYTHON, AS_INFO, labels={"[I ": "info", "[W ": "warn", "[E ": "error"}, exceptions=("KeyboardInterrupt",)),
    "lighttpd": Key(statuses={"/fail": 503, "/invoice": 503, '"  "': 400}, labels={"[note]": "info"}),
    "mosquitto": Key(labels={": Error: ": "error"}),
    "etcd": Key(
        labels={" I | ": "info", " N | ": "info", " W | ": "warn", " C | ": "critical", " INFO: ": "info", "[WARNING]": "warn"}
    ),
}
