"""What each program is made to do: ordinary work, errors and a crash."""

import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from signal import SIGINT, SIGSEGV

from harness.ports import HOST

from .orders import BUG_PATHS, JSON, PAGE, SQL, script
from .recorder import HOME, Recorder

PORT = 8080


def events(message_with_breaks: str) -> Iterator[tuple[str, str]]:
    """Yields the kind and the text of each event when it is due."""
    for event in script(message_with_breaks):
        time.sleep(event.pause_s)
        yield event.kind, event.text


def tell(process: subprocess.Popen[bytes], kind: str, text: str) -> None:
    assert process.stdin
    process.stdin.write(f"{kind}\t{text}".replace("\n", "\\n").encode() + b"\n")
    process.stdin.flush()


def send(data: str, port: int = PORT, timeout_s: float = 60) -> None:
    with suppress(OSError), socket.create_connection((HOST, port), timeout_s) as connection:
        connection.sendall(data.encode())
        while connection.recv(65536):
            pass


def request(path: str, body: str = "") -> None:
    head = f"Host: {HOST}:{PORT}\r\nUser-Agent: shop-app/2.4\r\nConnection: close\r\nContent-Type: text/plain"
    send(f"{'POST' if body else 'GET'} {path} HTTP/1.1\r\n{head}\r\nContent-Length: {len(body)}\r\n\r\n{body}")


def browse(run: Recorder, message: str) -> None:
    run.wait_for_port(PORT)
    run.wait_for_rest()
    for number, (kind, text) in enumerate(events(message)):
        if kind in BUG_PATHS:
            request(BUG_PATHS[kind])
        else:
            request("/log", text)
        if number % 3 == 0:
            request(f"/orders/{1700000120 + number}" + ("?since=2024-03-01T00:00:00Z" if number % 2 else ""))
    request("/search?q=error")
    request("/search?q=a+fatal+error&level=error")
    request("/favicon.ico")
    send("not a request\r\n\r\n", timeout_s=2)


Scene = Callable[[Recorder], None]


def logger(command: str, message: str) -> Scene:
    """A program that logs each command on its standard input, and dies of an uncaught error."""

    def scene(run: Recorder) -> None:
        run.start(command)
        run.ordered_calls = 1
        for kind, text in events(message):
            # Without the wait, an asynchronous logger such as pino puts several calls into one write.
            before = run.output()
            tell(run.process, kind, text)
            run.wait_for_more(before)
            run.ordered_calls += 1
        run.expect_report("stderr")
        tell(run.process, "crash", "now")
        run.wait_for_end()

    return scene


def web(command: str, message: str, crash: Scene) -> Scene:
    """A server of HTTP. An application also logs the body of each request to `/log`."""

    def scene(run: Recorder) -> None:
        run.start(command)
        browse(run, message)
        crash(run)

    return scene


def worker_segfault(run: Recorder) -> None:
    run.kill(SIGSEGV, depth=2)
    time.sleep(3)
    request("/orders/1")
    if run.process.poll() is None:
        run.stop()


def segfault(stream: str) -> Scene:
    def crash(run: Recorder) -> None:
        run.expect_report(stream)
        run.kill(SIGSEGV)
        run.wait_for_end()

    return crash


def uncaught_error(run: Recorder) -> None:
    run.expect_report("stderr")
    request("/crash")
    run.wait_for_end()


def uncaught_interrupt(run: Recorder) -> None:
    run.expect_report("stderr")
    run.stop(SIGINT)


def failed_request(run: Recorder) -> None:
    """The worker of the request dies, and the server logs that."""
    request("/crash")
    request("/orders/1")
    run.stop()


def shutdown(run: Recorder) -> None:
    run.stop(SIGINT)


def failed_restart(run: Recorder) -> None:
    run.stop(SIGINT)
    del run.environment["DATABASE_URL"]
    run.expect_report("stderr")
    run.start(run.command)
    run.wait_for_end()


STATEMENTS = [
    "CREATE TABLE orders (id bigint PRIMARY KEY, created_at timestamp)",
    "INSERT INTO orders VALUES (1700000123, '2024-03-01 09:30:00')",
    "INSERT INTO orders VALUES (1700000123, '2024-03-01 09:30:00')",
    "SELECT id,\n       totl\nFROM orders\nWHERE created_at > '2024-03-01 00:00:00'",
    "DO 'BEGIN RAISE LOG ''Import finished without error''; END'",
    "DO 'BEGIN RAISE WARNING ''The [DEBUG] endpoint is open''; END'",
    "INSERT INTO orders VALUES (1700000123, '2024-03-02 10:00:00')",
    "SELECT totl FROM orders",
    "SELECT 1 / 0",
    "CHECKPOINT",
]


def postgresql(run: Recorder) -> None:
    folder = "/usr/lib/postgresql/15/bin"
    run.beside(f"{folder}/initdb --no-sync --username shop data").wait()
    run.start(f"{folder}/postgres -D data -k . -h {HOST}")
    run.wait_for_text("ready to accept")
    for statement in STATEMENTS:
        run.beside(f'{folder}/psql -h {HOST} -U shop postgres -c "{statement}"').wait()
        time.sleep(0.7)
    run.beside(f"{folder}/psql -h {HOST} -U intern postgres -c ''").wait()
    run.beside(f"{folder}/psql -h {HOST} -U shop postgres -c 'SELECT pg_sleep(60)'")
    time.sleep(4)
    run.kill(SIGSEGV, depth=2)
    run.wait_for_text("ready to accept", 2)
    run.stop(SIGINT)


def mariadb(run: Recorder) -> None:
    options = f"--no-defaults --datadir={HOME}/data --innodb-log-file-size=8M"
    run.beside(f"mariadb-install-db {options} --auth-root-authentication-method=normal").wait()
    command = f"mariadbd {options} --socket={HOME}/socket --bind-address={HOST}"
    run.start(command)
    run.wait_for_text("ready for connections")
    client = f"mariadb --no-defaults -h {HOST}"
    for statement in STATEMENTS:
        run.beside(f'{client} -u root test -e "{statement}"').wait()
    for options in ("-u intern -psecret", "-u root missing", "-u root -pwrong"):
        run.beside(f"{client} {options} -e 'SELECT 1'").wait()
        time.sleep(0.7)
    send("GET / HTTP/1.1\r\n\r\n", 3306, 2)
    segfault("stderr")(run)
    run.start(command)
    run.wait_for_text("ready for connections", 2)
    run.stop()


def redis(run: Recorder) -> None:
    run.start(f"redis-server --bind {HOST}")
    run.wait_for_port(6379)
    for command in ("SET order 1700000123", "BGSAVE", "BGREWRITEAOF", f"REPLICAOF {HOST} 9", "PING", "REPLICAOF NO ONE", "SAVE"):
        send(f"{command}\r\nQUIT\r\n", 6379)
        time.sleep(1)
    segfault("stdout")(run)
    run.start(run.command)
    run.wait_for_port(6379)
    run.stop()


def celery(run: Recorder) -> None:
    run.beside(f"redis-server --bind {HOST}")
    time.sleep(2)
    run.start("python3 -m celery -A with_celery worker --loglevel=INFO")
    run.wait_for_text("ready.")
    sender = run.beside("python3 with_celery.py")
    for kind, text in events(JSON):
        tell(sender, kind, text)
        run.wait_for_text("Starting")
    tell(sender, "crash", "now")
    run.wait_for_text("WorkerLostError")
    run.stop()


def sidekiq(run: Recorder) -> None:
    run.beside(f"redis-server --bind {HOST}")
    run.start("sidekiq --environment production --require ./with_sidekiq.rb")
    run.wait_for_text("Running in")
    sender = run.beside("ruby with_sidekiq.rb")
    for number, (kind, text) in enumerate(events(SQL)):
        tell(sender, kind, text)
        run.wait_for_text("elapsed=", number + 1)
    run.stop()


def mongodb(run: Recorder) -> None:
    command = f"/opt/conda/bin/mongod --bind_ip {HOST} --dbpath"
    run.start(f"{command} missing")
    run.wait_for_end()
    run.start(f"{command} /tmp")
    run.wait_for_text("Waiting for connections")
    for junk in ("GET /search?q=error HTTP/1.1\r\n\r\n", "this is not a request\r\n"):
        send(junk, 27017, 2)
    run.stop()


def mosquitto(run: Recorder) -> None:
    run.start("mosquitto")
    run.wait_for_text("running")
    for client in ("shop-1041", "error-reporter", "level=fatal", "WARNING"):
        run.beside(f"mosquitto_pub -h {HOST} -i {client} -t orders -m placed").wait()
        time.sleep(0.7)
    send("GET /search?q=error HTTP/1.1\r\n\r\n", 1883, 2)
    run.stop()
    run.start("mosquitto -c missing.conf")
    run.wait_for_end()
    run.beside("mosquitto")
    time.sleep(2)
    run.start("mosquitto")
    run.wait_for_end()


def etcd(run: Recorder) -> None:
    run.start("etcd --name error-pages")
    run.wait_for_text("ready to serve")
    for path in ("/health", "/search?q=error"):
        send(f"GET {path} HTTP/1.0\r\n\r\n", 2379, 2)
    run.stop()
    run.start(f"{run.command} --listen-client-urls {HOST}")
    run.wait_for_end()
    run.start("etcd --name error-pages --data-dir /missing")
    run.wait_for_end()


def tomcat(run: Recorder) -> None:
    classes = "webapps/ROOT/WEB-INF/classes/com/example/shop"
    prepare = f"""cp -r /opt/tomcat/conf . && mkdir -p logs temp {classes} &&
        cp /opt/java/classes/com/example/shop/Wo* /opt/java/classes/com/example/shop/WithTomcat* {classes} &&
        sed -i 's/Connector port=.8080./& address=\\"{HOST}\\"/' conf/server.xml"""
    run.beside(f'sh -c "{prepare}"').wait()
    run.start(f"env CATALINA_BASE={HOME} /opt/tomcat/bin/catalina.sh run")
    run.wait_for_text("Server startup")
    browse(run, JSON)
    segfault("stdout")(run)


def java(main: str, *libraries: str) -> str:
    path = ":".join(str(Path("/opt/java", name)) for name in ("classes", *libraries))
    return f"java -XX:TieredStopAtLevel=1 -Dlog4j2.level=INFO -cp {path} com.example.shop.{main}"


@dataclass
class Program:
    scene: Scene
    zone: str = "UTC"
    # Model-labelled: a write that begins with one of these patterns belongs to the log call before it.
    corrections: tuple[str, ...] = ()


GUNICORN = f"python3 -m gunicorn --bind {HOST}:{PORT} --timeout 15 --access-logfile - with_flask:app"
DJANGO = f"python3 -m django runserver --settings with_django {PORT}"
FLASK = f"python3 -m flask --app with_flask run --port {PORT}"
RAILS = f"puma --environment production --bind tcp://{HOST}:{PORT} rails.ru"
SPRING = f"{java('WithSpring', 'spring/*')} --server.address={HOST}"
LOGBACK = java("WithLogback", "spring/logback-classic.jar", "spring/logback-core.jar", "spring/slf4j-api.jar")
SLF4J_SIMPLE = java("WithLogback", "/usr/share/java/slf4j-simple.jar", "/usr/share/java/slf4j-api.jar")

PROGRAMS = {
    "nginx": Program(web(f"nginx -e stderr -p {HOME} -c nginx.conf", JSON, worker_segfault)),
    "apache": Program(web(f"apache2 -DFOREGROUND -f {HOME}/httpd.conf", JSON, worker_segfault), "America/New_York"),
    "postgresql": Program(postgresql),
    "mariadb": Program(mariadb, "Europe/Berlin"),
    "redis": Program(redis),
    "haproxy": Program(web("haproxy -W -db -f haproxy.cfg", JSON, worker_segfault)),
    "caddy": Program(web("caddy run", JSON, segfault("stderr"))),
    "gunicorn": Program(web(GUNICORN, JSON, failed_request)),
    "uvicorn": Program(web(f"python3 -m uvicorn --port {PORT} with_fastapi:app", SQL, failed_restart)),
    "django": Program(web(DJANGO, SQL, failed_restart), "America/Chicago"),
    "celery": Program(celery),
    "spring-boot": Program(web(SPRING, PAGE, failed_restart), "Europe/Berlin", (" :: Spring Boot ::",)),
    "tomcat": Program(tomcat),
    "express": Program(web("node with_express.js combined", SQL, uncaught_error)),
    "puma": Program(web(f"puma --bind tcp://{HOST}:{PORT}", JSON, failed_restart)),
    "php": Program(web(f"php -d log_errors=1 -S {HOST}:{PORT} index.php", PAGE, failed_request)),
    "python-logging": Program(logger("python3 with_logging.py", PAGE)),
    "loguru": Program(logger("python3 with_loguru.py", JSON), "Asia/Kolkata"),
    "structlog": Program(logger("python3 with_structlog.py", SQL)),
    "winston": Program(logger("node with_winston.js", PAGE)),
    "pino": Program(logger("node with_pino.js", JSON)),
    "node-console": Program(logger("node with_console.js", JSON)),
    "java-util-logging": Program(logger(java("WithJul"), SQL), "America/Los_Angeles"),
    "logback": Program(logger(LOGBACK, PAGE), "Asia/Tokyo"),
    "log4j": Program(logger(java("WithLog4j", "log4j-core.jar", "spring/log4j-api.jar"), JSON)),
    "go-log": Program(web("/opt/shop log", SQL, uncaught_error), "Australia/Sydney"),
    "slog": Program(logger("/opt/shop slog", PAGE)),
    "zap": Program(logger("/opt/shop zap", JSON)),
    "logrus": Program(logger("/opt/shop logrus", SQL)),
    "ruby-logger": Program(logger("ruby with_logger.rb", PAGE), "America/Sao_Paulo"),
    "echo": Program(web("/opt/shop echo", JSON, failed_request)),
    "gin": Program(web("/opt/shop gin", PAGE, failed_request), "Asia/Shanghai"),
    "zerolog": Program(logger("/opt/shop zerolog", SQL)),
    "klog": Program(logger("/opt/shop klog", JSON)),
    "rails": Program(web(RAILS, SQL, failed_restart)),
    "sidekiq": Program(sidekiq),
    "monolog": Program(logger("php with_monolog.php", PAGE)),
    "dotnet": Program(web("/opt/conda/lib/dotnet/dotnet /opt/dotnet/Shop.dll", JSON, failed_restart)),
    "mongodb": Program(mongodb, "Europe/Berlin"),
    "flask": Program(web(FLASK, PAGE, shutdown), "Europe/Paris"),
    "python-json-logger": Program(logger("python3 with_json_logger.py", SQL)),
    "morgan": Program(web("node with_express.js dev", JSON, uncaught_error)),
    "bunyan": Program(logger("node with_logger.js bunyan", SQL)),
    "log4js": Program(logger("node with_logger.js log4js", JSON), "Europe/Berlin"),
    "consola": Program(logger("node with_logger.js consola", PAGE)),
    "fastify": Program(web("node with_fastify.js", PAGE, uncaught_error)),
    "koa": Program(web("node with_koa.js", SQL, uncaught_error)),
    "hclog": Program(logger("/opt/shop hclog", SQL), "America/Denver"),
    "go-kit": Program(logger("/opt/shop kit", PAGE)),
    "slf4j-simple": Program(logger(SLF4J_SIMPLE, JSON), corrections=(r"java\.lang\.", "Caused by: ", "\t")),
    "chi": Program(web("/opt/shop chi", JSON, failed_request)),
    "absl": Program(logger("python3 with_absl.py", JSON)),
    "aiohttp": Program(web("python3 with_aiohttp.py", PAGE, failed_restart)),
    "tornado": Program(web("python3 with_tornado.py", SQL, uncaught_interrupt), "Asia/Seoul"),
    "lighttpd": Program(web("lighttpd -D -f lighttpd.conf", JSON, shutdown), "Europe/London"),
    "mosquitto": Program(mosquitto),
    "etcd": Program(etcd),
}
