"""Compares the CPU time of two agents: for a backlog of container logs, and for the idle minutes after it.

    .ci/deploy run measurements/agent_versions.py OLD_PROGRAM NEW_PROGRAM

Both run at the same time on the same files, so that other load on the host affects both. They have the settings of an agent
without a configuration on a Docker host, except that they read no logs of this host. The server only counts what it gets.
"""

import argparse
import hashlib
import http.server
import json
import random
import statistics
import subprocess
import tempfile
import threading
import time
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

from harness import ENVIRONMENT, HOST, OPENER, free_port
from measurements.agent import Sink, usage

PATHS = ["/api/orders", "/api/cart/items", "/api/products/search", "/healthz"]
LEVELS = ["INFO"] * 16 + ["DEBUG", "DEBUG", "WARN", "ERROR"]
FIGURES = ["backlog, CPU s", "peak MB", "idle, CPU s", "idle MB"]
BACKLOG_TIMEOUT_S = 1800
# The positions are saved, and the last requests are answered.
SETTLING_S = 5


def docker_line(chance: random.Random, seconds: float) -> str:
    """An entry of its own, of about 212 bytes with Docker's envelope."""
    moment = datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")
    level = chance.choice(LEVELS)
    text = (
        f"{moment[:-3]}Z {level} request={chance.getrandbits(64):016x} method=GET path={chance.choice(PATHS)} "
        f'status=200 duration={chance.randrange(900)}ms user={chance.randrange(10**5)} msg="done"\n'
    )
    stream = "stderr" if level == "ERROR" else "stdout"
    line = {"log": text, "stream": stream, "time": f"{moment}{chance.randrange(1000):03d}Z"}
    return json.dumps(line, separators=(",", ":")) + "\n"


def write_containers(docker: Path, count: int, lines_each: int) -> int:
    """Writes the folders of containers as Docker does. Returns the bytes of their logs."""
    chance, start, size = random.Random(1), time.time() - 1200, 0
    for number in range(count):
        name = hashlib.sha256(str(number).encode()).hexdigest()
        folder = docker / "containers" / name
        folder.mkdir(parents=True)
        log = folder / f"{name}-json.log"
        size += log.write_text("".join(docker_line(chance, start + 600 * at / lines_each) for at in range(lines_each)))
        config = {"ID": name, "Name": f"/shop-{number}", "LogPath": str(log), "State": {"Running": True}}
        (folder / "config.v2.json").write_text(json.dumps(config))
    return size


class Agent:
    """An agent that runs until `stack` is closed."""

    def __init__(self, stack: ExitStack, program: str, docker: Path, url: str) -> None:
        folder, self.port = Path(stack.enter_context(tempfile.TemporaryDirectory())), free_port()
        job = {
            "job_name": "docker",
            "docker_sd_configs": [{"directory": str(docker / "containers")}],
            "find_times": True,
            "pipeline_stages": [{"static_labels": {"host": "measured", "job": "docker"}}],
        }
        config = {
            "server": {"http_listen_address": HOST, "http_listen_port": self.port, "log_level": "warn"},
            "disk_buffer": {"directory": str(folder / "data")},
            "clients": [{"url": url}],
            "scrape_configs": [job],
            "host_metrics": {"enabled": True},
            "container_metrics": {"enabled": True, "docker_directory": str(docker)},
        }
        (folder / "agent.yaml").write_text(json.dumps(config))
        command = [program, "agent", f"--config.file={folder / 'agent.yaml'}"]
        self.process = stack.enter_context(subprocess.Popen(command, env=ENVIRONMENT))
        stack.callback(self.process.terminate)

    def sent_lines(self) -> int:
        assert self.process.poll() is None, "an agent has ended"
        try:
            with OPENER.open(f"http://{HOST}:{self.port}/agent/status", timeout=30) as answer:
                return sum(int(client["sent_lines"]) for client in json.load(answer)["clients"])
        except OSError:
            return 0


def measure(programs: list[str], docker: Path, url: str, lines: int, idle_s: int) -> list[list[float]]:
    """The figures of each program in one round."""
    with ExitStack() as stack:
        agents = [Agent(stack, program, docker, url) for program in programs]
        deadline = time.time() + BACKLOG_TIMEOUT_S
        loaded: dict[Agent, tuple[float, float, float]] = {}
        while len(loaded) < len(agents):
            assert time.time() < deadline, f"of {lines} lines, the agents have sent {[a.sent_lines() for a in agents]}"
            time.sleep(2)
            loaded |= {a: usage(a.process.pid) for a in agents if a not in loaded and a.sent_lines() >= lines}
        time.sleep(SETTLING_S)
        before = {agent: usage(agent.process.pid)[0] for agent in agents}
        time.sleep(idle_s)
        figures = []
        for agent in agents:
            cpu, memory, _ = usage(agent.process.pid)
            assert agent.sent_lines() == lines, f"{agent.sent_lines()} lines were sent instead of {lines}"
            figures.append([loaded[agent][0], loaded[agent][2], cpu - before[agent], memory])
        return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs=2, metavar="PROGRAM")
    parser.add_argument("--files", type=int, default=200)
    parser.add_argument("--lines", type=int, default=500_000)
    parser.add_argument("--idle-seconds", type=int, default=120)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    server = http.server.ThreadingHTTPServer((HOST, 0), Sink)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url, lines_each = f"http://{HOST}:{server.server_address[1]}", options.lines // options.files
    with tempfile.TemporaryDirectory() as folder:
        size, lines = write_containers(Path(folder), options.files, lines_each), lines_each * options.files
        print(f"{lines:,} lines in {options.files} files, {size / 1e6:.0f} MB; medians of {options.rounds} rounds", flush=True)
        rounds = [measure(options.programs, Path(folder), url, lines, options.idle_seconds) for _ in range(options.rounds)]
    print(f"{'':16}{'first':>8}{'second':>8}{'ratio':>8}")
    for at, name in enumerate(FIGURES):
        first, second = (statistics.median(figures[side][at] for figures in rounds) for side in (0, 1))
        ratio = statistics.median(new[at] / old[at] if old[at] else float("nan") for old, new in rounds)
        print(f"{name:16}{first:8.2f}{second:8.2f}{ratio:8.2f}")


if __name__ == "__main__":
    main()
