"""Incidents, each with its true cause, and routine events, which harm no visitor."""

import json
import time
from collections.abc import Callable
from dataclasses import dataclass
from signal import Signals

from . import ledger
from .places import FAULTS
from .programs import Shop
from .recorder import Recorder
from .traffic import Traffic


@dataclass(frozen=True)
class Scene:
    shop: Shop
    traffic: Traffic
    recorder: Recorder
    length_s: float

    def wait(self) -> None:
        time.sleep(self.length_s)


@dataclass(frozen=True)
class Event:
    # The service in which it happens. For an incident, that is the cause.
    service: str
    is_incident: bool
    # Returns when the event is over.
    play: Callable[[Scene], None]


def crash(scene: Scene) -> None:
    """One replica ends with an uncaught exception, and is started again. nginx passes its requests to the other one."""
    replica = scene.shop.replicas_of("web")[-1]
    scene.shop.processes.pop(replica.name).stop(Signals.SIGUSR2)
    ledger.note("crash", replica.service, replica.name)
    time.sleep(scene.length_s / 2)
    scene.shop.start_replica(replica)
    scene.shop.wait_for(replica)


def bad_release(scene: Scene) -> None:
    """A release fails for orders with a coupon, and is replaced."""

    def deploy(version: str) -> None:
        for replica in scene.shop.replicas_of("orders"):
            scene.shop.processes.pop(replica.name).stop()
            scene.shop.start_replica(replica, version)
            scene.shop.wait_for(replica)

    deploy("2.1.0")
    scene.wait()
    deploy("2.1.1")


def locked_table(scene: Scene) -> None:
    scene.shop.sql(f"BEGIN; ALTER TABLE products ADD COLUMN grams int; SELECT pg_sleep({scene.length_s}); ROLLBACK")


def slow_statement(scene: Scene) -> None:
    scene.shop.sql("ALTER TABLE orders ENABLE TRIGGER audit")
    scene.wait()
    scene.shop.sql("ALTER TABLE orders DISABLE TRIGGER audit")


def database_down(scene: Scene) -> None:
    scene.shop.processes.pop("postgres").stop(Signals.SIGINT)
    scene.wait()
    scene.shop.start_postgres()


def redis_full(scene: Scene) -> None:
    scene.shop.redis("CONFIG", "SET", "maxmemory", "1")
    scene.wait()
    scene.shop.redis("CONFIG", "SET", "maxmemory", "0")


def fault(name: str) -> Callable[[Scene], None]:
    def play(scene: Scene) -> None:
        (FAULTS / name).touch()
        scene.wait()
        (FAULTS / name).unlink()

    return play


def log_rotation(scene: Scene) -> None:
    """As logrotate does it: nginx goes on writing to the renamed file until it gets the signal."""
    path = scene.shop.access_log.path
    scene.recorder.rename(path, path.with_suffix(".log.1"))
    time.sleep(1)
    scene.shop.processes["nginx"].signal(Signals.SIGUSR1)


def newsletter(scene: Scene) -> None:
    scene.shop.redis("LPUSH", "mails", json.dumps({"recipients": 100}))


def busy_hour(scene: Scene) -> None:
    scene.traffic.rate *= 2
    scene.wait()
    scene.traffic.rate /= 2


EVENTS = {
    "newsletter": Event("worker", False, newsletter),
    "card-network": Event("payments", True, fault("card-network")),
    "crash": Event("web", True, crash),
    "locked-table": Event("postgres", True, locked_table),
    "log-rotation": Event("nginx", False, log_rotation),
    "bad-release": Event("orders", True, bad_release),
    "slow-statement": Event("postgres", True, slow_statement),
    "catalog-panic": Event("catalog", True, fault("catalog-panic")),
    "busy-hour": Event("nginx", False, busy_hour),
    "redis-full": Event("redis", True, redis_full),
    "database-down": Event("postgres", True, database_down),
}


def play(name: str, scene: Scene) -> None:
    event, began_ms = EVENTS[name], ledger.now_ms()
    event.play(scene)
    ledger.note("incident" if event.is_incident else "routine", event.service, name, timeMs=began_ms, endMs=ledger.now_ms())
