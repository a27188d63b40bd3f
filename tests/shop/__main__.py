"""Runs the shop with traffic and events, and sends its logs, metrics and traces through an agent to a server of Trefoil."""

import argparse
import fcntl
import json
import shutil
import signal
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

from harness.ports import HOST, free_port
from harness.server import PROGRAM, Server

from . import counts, events, recorder
from .places import FAULTS, HOME, LEDGER, LOGS, OUTPUT, RUN, SOURCES
from .processes import Process
from .programs import VERSIONS, Shop
from .traffic import Traffic

# Time in which the agent reads and sends the last lines.
LAST_LINES_S = 5


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/shop run", description=__doc__)
    add = parser.add_argument
    add("events", nargs="*", metavar="EVENT", help=f"by default all: {', '.join(events.EVENTS)}")
    add(
        "--trefoil",
        type=Path,
        default=PROGRAM or SOURCES.parents[1] / "target/debug/trefoil",
        help="the agent's and server's program",
    )
    add("--server", help=f"the URL of a running server on {HOST}; by default the run starts its own")
    add("--stay", action="store_true", help="keep the run's own server until Ctrl-C")
    add("--record", type=Path, metavar="FOLDER", help="save the recording and the ledger")
    add("--double", action="append", choices=[*VERSIONS, "all"], default=["web"], help="one more service with two replicas")
    add("--compare", action="store_true", help="compare counts with the ledger, and fail if they differ; leaves out the crash")
    add("--rate", type=float, default=3, help="requests a second (%(default)s)")
    add("--calm", type=float, default=20, help="seconds before the first event (%(default)s)")
    add("--length", type=float, default=10, help="seconds of each event (%(default)s)")
    add("--pause", type=float, default=5, help="seconds after each event (%(default)s)")
    options = parser.parse_args()
    if unknown := set(options.events) - set(events.EVENTS):
        parser.error(f"there is no event {', '.join(unknown)}; choose among {', '.join(events.EVENTS)}")
    if options.compare and "crash" in options.events:
        parser.error("--compare cannot have the event crash, because a process that crashes does not send its last counts")
    options.events = options.events or [name for name in events.EVENTS if not (options.compare and name == "crash")]
    if options.server and urlsplit(options.server).hostname != HOST:
        parser.error(f"--server {options.server} must have the form http://{HOST}:PORT")
    if not options.trefoil.is_file():
        parser.error(f"there is no program {options.trefoil}; build it, or name it with --trefoil")
    return options


def write_agent_config(server_url: str, otlp_port: int, exporters: dict[str, int]) -> Path:
    path, text = RUN / "agent.yaml", (SOURCES / "agent.yaml").read_text()
    for name, value in {"SERVER": server_url, "LOGS": LOGS, "OTLP_PORT": otlp_port}.items():
        text = text.replace(f"${{{name}}}", str(value))
    jobs = [{"job_name": job, "static_configs": [{"targets": [f"{HOST}:{port}"]}]} for job, port in exporters.items()]
    scrapes = {"global": {"scrape_interval": f"{recorder.SCRAPE_INTERVAL_S}s"}, "scrape_configs": jobs}
    path.write_text(f"{text}prometheus: {json.dumps(scrapes)}\n")
    return path


def run_shop(options: argparse.Namespace, program: str, server_url: str) -> None:
    with ExitStack() as running:
        otlp_port = free_port()
        watcher = recorder.Recorder(otlp_port)
        running.callback(watcher.stop)
        shop = Shop(watcher.otlp_url, VERSIONS if "all" in options.double else options.double)
        agent = Process("agent", [program, "agent", f"--config.file={write_agent_config(server_url, otlp_port, shop.exporters)}"])
        running.callback(agent.stop)
        agent.wait_for_port(otlp_port)
        running.callback(time.sleep, LAST_LINES_S)
        running.callback(shop.stop)
        shop.start()
        running.enter_context(watcher.scraping(shop.exporters))
        traffic = Traffic(shop.port, options.rate)
        running.callback(traffic.stop)
        print(f"the shop is at http://{HOST}:{shop.port}, and Trefoil at {server_url}", flush=True)
        time.sleep(options.calm)
        for name in options.events:
            print(time.strftime("%T"), name, flush=True)
            events.play(name, events.Scene(shop, traffic, watcher, options.length))
            time.sleep(options.pause)


def main() -> None:
    options = parse_options()
    program = str(options.trefoil.resolve())
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with ExitStack() as running:
        try:
            fcntl.flock(running.enter_context((HOME / "run.lock").open("w")), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"another shop runs in {HOME}; wait for its end, or set TREFOIL_SHOP_HOME")
        shutil.rmtree(RUN, ignore_errors=True)
        for folder in (LOGS / "files", LOGS / "pods", LOGS / "containers", OUTPUT, FAULTS):
            folder.mkdir(parents=True)
        LEDGER.touch()
        url = options.server or running.enter_context(Server(RUN / "server", program=program, log=OUTPUT / "server.log")).url
        run_shop(options, program, url)
        print(f"{RUN} has the logs and the ledger", flush=True)
        if options.record:
            recorder.save(options.record)
        if options.compare and not counts.compare(url) and not options.stay:
            sys.exit("the counts differ from the ledger")
        if options.stay:
            print(f"Trefoil stays at {url} until Ctrl-C", flush=True)
            signal.pause()


main()
