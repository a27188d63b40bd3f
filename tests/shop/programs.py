"""The programs of the shop, with their settings."""

import grp
import os
import shutil
import subprocess
from collections.abc import Collection
from contextlib import ExitStack
from dataclasses import dataclass, field
from signal import Signals

from harness.ports import HOST, free_port
from harness.server import OPENER

from . import ledger, runtimes
from .places import HOME, LEDGER, OUTPUT, RUN, SOURCES
from .processes import Process
from .runtimes import Log

VERSIONS = {"payments": "4.2.0", "catalog": "1.7.0", "orders": "2.0.0", "worker": "1.0.0", "web": "3.1.0"}
# PostgreSQL and the workers of nginx do not run as root, so root runs them as the user `nobody`.
NOBODY = 65534 if os.geteuid() == 0 else None
POSTGRES_FOLDER = RUN / "postgres"

NGINX_CONFIG = """
daemon off;
{user}
pid nginx.pid;
error_log {error_log} warn;
error_log syslog:server={host}:{ledger_port},nohostname warn;
events {{}}
http {{
  access_log {access_log};
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; scgi_temp_path temp; uwsgi_temp_path temp;
  upstream web {{ {replicas} }}
  server {{
    listen {host}:{port};
    location / {{ proxy_pass http://web; }}
    location = /favicon.ico {{ root html; }}
    location = /stub_status {{ stub_status; access_log off; }}
  }}
}}
"""


@dataclass(frozen=True)
class Replica:
    service: str
    name: str
    port: int = field(default_factory=free_port)


class Shop:
    """All programs. The services in `doubled` have two replicas, and all send OTLP to `otlp_url`."""

    def __init__(self, otlp_url: str, doubled: Collection[str]) -> None:
        self.port, self._postgres_port, self._redis_port = free_port(), free_port(), free_port()
        names = {service: [f"{service}-1", f"{service}-2"] if service in doubled else [service] for service in VERSIONS}
        self.replicas = [Replica(service, name) for service in VERSIONS for name in names[service]]
        self.processes: dict[str, Process] = {}
        # The port of each exporter, by its job.
        self.exporters = {job: free_port() for job in ("postgres", "redis", "nginx") if _has_exporter(job)}
        self.access_log = runtimes.plain_file("nginx", "access")
        self._otlp_url = otlp_url
        self._sources: set[str] = set()

    def start(self) -> None:
        self._create_database()
        self._start_redis()
        for replica in self.replicas:
            self.start_replica(replica)
        for replica in self.replicas:
            self.wait_for(replica)
        self._start_nginx()
        self._start_exporters()

    def stop(self) -> None:
        """Stops callers before the programs that they call."""
        servers = [name for name in ("redis", "postgres") if name in self.processes]
        callers = [replica.name for replica in self.replicas if replica.name in self.processes]
        others = [name for name in self.processes if name not in servers + callers]
        # If one stop fails, the other programs must still end.
        with ExitStack() as stops:
            for name in servers + callers + others:
                stops.callback(self.processes.pop(name).stop, Signals.SIGINT if name == "postgres" else Signals.SIGTERM)
        if (json_log := POSTGRES_FOLDER / "log/postgresql.json").exists():
            ledger.note_postgres_calls(json_log)

    def replicas_of(self, service: str) -> list[Replica]:
        return [replica for replica in self.replicas if replica.service == service]

    def start_replica(self, replica: Replica, version: str | None = None) -> None:
        service, name, version = replica.service, replica.name, version or VERSIONS[replica.service]
        environment = self._environment(replica, version)
        log: Log | None
        # Node and Java detect the host and the user. They get the names that they would find in a container.
        in_container = f",host.name={name},host.id={name},process.owner=shop"
        match service:
            case "web" | "worker":
                command = ["node", "--require", "@opentelemetry/auto-instrumentations-node/register", f"{HOME}/node/{service}.js"]
                # These are the SDK's defaults. The automatic instrumentation would also query the clouds' metadata services.
                environment |= {"OTEL_NODE_RESOURCE_DETECTORS": "host,process,env", "NODE_PATH": f"{HOME}/node/node_modules"}
                environment["OTEL_RESOURCE_ATTRIBUTES"] += in_container
                log = runtimes.pod(service, name) if service == "web" else None
            case "catalog":
                command, log = [f"{HOME}/catalog/catalog"], runtimes.pod(service, name)
            case "orders":
                command = [f"{HOME}/python/bin/opentelemetry-instrument", "--", f"{HOME}/python/bin/gunicorn", "orders.app:app"]
                command += ["--config=python:orders.ledger", f"--bind={HOST}:{replica.port}", "--threads=4", "--access-logfile=-"]
                environment["PYTHONPATH"] = str(HOME)
                log = runtimes.plain_file(service, name)
            case _:
                jars = HOME / "payments/jars"
                command = [
                    "java",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+UseSerialGC",
                    f"-javaagent:{jars}/opentelemetry-javaagent.jar",
                ]
                command += ["-cp", f"{HOME}/payments/classes:{jars}/postgresql.jar", "Payments"]
                environment["DATABASE_URL"] = f"jdbc:postgresql://{HOST}:{self._postgres_port}/shop?user={service}"
                environment["OTEL_RESOURCE_ATTRIBUTES"] += in_container
                environment["OTEL_RESOURCE_DISABLED_KEYS"] = "container.id"
                log = runtimes.docker_container(service, name)
        environment["OTEL_LOGS_EXPORTER"] = "none" if log else "otlp"
        self._note_source(service, name, log.query if log else f'{{service_name="{service}"}} | host_name="{name}"')
        ledger.note("start", service, name, version=version)
        self.processes[name] = Process(name, command, log, environment)

    def wait_for(self, replica: Replica) -> None:
        process = self.processes[replica.name]
        if replica.service == "worker":
            process.wait_until(lambda: "cmd=brpop" in self.redis("CLIENT", "LIST"))
        elif replica.service == "orders":
            # Gunicorn listens long before it answers.
            process.wait_until(lambda: OPENER.open(f"http://{HOST}:{replica.port}/customers/0/orders", timeout=120).read())
        else:
            process.wait_for_port(replica.port)

    def _environment(self, replica: Replica, version: str) -> dict[str, str]:
        urls = {
            f"{service.upper()}_URLS": ",".join(f"http://{HOST}:{called.port}" for called in self.replicas_of(service))
            for service in ("catalog", "orders", "payments")
        }
        return urls | {
            "PORT": str(replica.port),
            "HOSTNAME": replica.name,
            "VERSION": version,
            "DATABASE_URL": self._database_url(replica.service),
            "REDIS_URL": f"redis://{HOST}:{self._redis_port}",
            "SHOP_LEDGER": str(LEDGER),
            "SHOP_SOURCE": replica.name,
            "OTEL_SERVICE_NAME": replica.service,
            "OTEL_RESOURCE_ATTRIBUTES": f"service.version={version}",
            "OTEL_EXPORTER_OTLP_ENDPOINT": self._otlp_url,
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            # With the default of a minute, an incident would fit between two points.
            "OTEL_METRIC_EXPORT_INTERVAL": "15000",
        }

    def _note_source(self, service: str, source: str, query: str) -> None:
        if source not in self._sources:
            self._sources.add(source)
            ledger.note("source", service, source, query=query)

    def _database_url(self, user: str) -> str:
        return f"postgresql://{user}@{HOST}:{self._postgres_port}/shop?sslmode=disable"

    def _create_database(self) -> None:
        log = runtimes.plain_file("postgres", "postgresql")
        self._note_source("postgres", "postgres", log.query)
        # PostgreSQL writes both of its logs to one folder, and the agent must see only the plain one.
        (POSTGRES_FOLDER / "log").mkdir(parents=True)
        (POSTGRES_FOLDER / "log/postgresql.log").symlink_to(log.path)
        if NOBODY:
            for path in (POSTGRES_FOLDER, POSTGRES_FOLDER / "log", log.path):
                shutil.chown(path, NOBODY)
        initdb = ["initdb", "--no-sync", "--auth=trust", "--username=postgres", "--no-locale", "--encoding=UTF8", "data"]
        subprocess.run(initdb, cwd=POSTGRES_FOLDER, user=NOBODY, check=True, stdout=subprocess.DEVNULL)
        self.start_postgres()
        self.sql("CREATE DATABASE shop", database="postgres")
        self.sql((SOURCES / "schema.sql").read_text())

    def start_postgres(self) -> None:
        settings = {
            "listen_addresses": HOST,
            "port": self._postgres_port,
            "unix_socket_directories": "",
            "fsync": "off",
            "logging_collector": "on",
            "log_destination": "stderr,jsonlog",
            "log_directory": "../log",
            "log_filename": "postgresql.log",
            "log_file_mode": "0644",
            "log_timezone": "UTC",
            "log_min_duration_statement": "1s",
            "log_lock_waits": "on",
        }
        command = ["postgres", "-D", f"{POSTGRES_FOLDER}/data", *(f"--{name}={value}" for name, value in settings.items())]
        process = self.processes["postgres"] = Process("postgres", command, user=NOBODY)
        is_ready = ["pg_isready", "--quiet", f"--host={HOST}", f"--port={self._postgres_port}", "--username=postgres"]
        process.wait_until(lambda: subprocess.run(is_ready).returncode == 0)

    def sql(self, statements: str, database: str = "shop") -> None:
        url = f"postgresql://postgres@{HOST}:{self._postgres_port}/{database}"
        subprocess.run(["psql", "--no-psqlrc", url, "--command", statements], check=True, stdout=subprocess.DEVNULL)

    def _start_redis(self) -> None:
        log = runtimes.docker_container("redis", "redis")
        self._note_source("redis", "redis", log.query)
        command = ["redis-server", "--bind", HOST, "--port", str(self._redis_port)]
        self.processes["redis"] = Process("redis", command, log, on_write=ledger.note_redis_call)
        self.processes["redis"].wait_for_port(self._redis_port)

    def redis(self, *words: str) -> str:
        return subprocess.check_output(["redis-cli", "-e", "-h", HOST, "-p", str(self._redis_port), *words], text=True)

    def _start_nginx(self) -> None:
        error_log = runtimes.plain_file("nginx", "error")
        self._note_source("nginx", "nginx-access", self.access_log.query)
        self._note_source("nginx", "nginx-error", error_log.query)
        config = NGINX_CONFIG.format(
            user=f"user nobody {grp.getgrgid(NOBODY).gr_name};" if NOBODY else "",
            host=HOST,
            port=self.port,
            access_log=self.access_log.path,
            error_log=error_log.path,
            ledger_port=ledger.listen_to_nginx(),
            replicas=" ".join(f"server {HOST}:{replica.port};" for replica in self.replicas_of("web")),
        )
        (RUN / "nginx.conf").write_text(config)
        command = ["nginx", "-p", str(RUN), "-c", "nginx.conf", "-e", f"{OUTPUT}/nginx.log"]
        self.processes["nginx"] = Process("nginx", command)
        self.processes["nginx"].wait_for_port(self.port)

    def _start_exporters(self) -> None:
        arguments = {
            "postgres": [],
            "redis": [f"--redis.addr={HOST}:{self._redis_port}"],
            "nginx": [f"--nginx.scrape-uri=http://{HOST}:{self.port}/stub_status"],
        }
        for job, port in self.exporters.items():
            program = f"prometheus-{job}-exporter"
            command = [program, f"--web.listen-address={HOST}:{port}", *arguments[job]]
            self.processes[program] = Process(program, command, environment={"DATA_SOURCE_NAME": self._database_url("exporter")})
            self.processes[program].wait_for_port(port)


def _has_exporter(job: str) -> bool:
    program = f"prometheus-{job}-exporter"
    if not (path := shutil.which(program)):
        print(f"the shop runs without the metrics of {job}, because Debian's package {program} is not installed", flush=True)
    return path is not None
