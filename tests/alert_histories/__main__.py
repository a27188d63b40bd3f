"""Records what the real Prometheus and Alertmanager send in random histories. README.md has the commands."""

import argparse
import gc
import gzip
import json
import math
import re
import sys
import tempfile
import threading
import time
from datetime import UTC, datetime
from pathlib import Path

from harness.ports import HOST

from .history import END, ROUTE_RELOADS, RULE_RELOAD, SPARSE_FROM, History, Stage, restarts, root_route, rule_file
from .programs import aligned_group_names, call, reload, running, write_series
from .receivers import Json
from .stand_in import ANSWER, StandIn

# A recording is written as if it had been played on this stage. The replay replaces the URL.
REPLAY = Stage(datetime(2026, 6, 1, 8, tzinfo=UTC).timestamp(), 60, "http://stand-in.invalid")
EXTERNAL_URL = "http://alerts.invalid"
PREPARATION_S = 10
TIME = re.compile(r"2\d{3}-\d\d-\d\dT[\d:.]+Z")


def configuration(stage: Stage, histories: list[Json], version: int) -> Json:
    def joined(key: str) -> list[Json]:
        return [item for history in histories for item in history["configs"][version][key]]

    return {
        "route": {**root_route(stage), "routes": joined("routes")},
        "receivers": [{"name": "null"}, *joined("receivers")],
        "inhibit_rules": joined("inhibit_rules"),
        "time_intervals": joined("time_intervals"),
    }


def play(options: argparse.Namespace, seeds: range, stand_in: StandIn, folder: Path) -> Stage:
    routes, rules, address = folder / "routes.yml", folder / "rules.yml", f"{HOST}:{stand_in.server_port}"
    routes.write_text("{route: {receiver: none}, receivers: [{name: none}]}")
    alerting = {"alertmanagers": [{"static_configs": [{"targets": [address]}]}]}
    (folder / "prometheus.yml").write_text(json.dumps({"rule_files": [str(rules)], "alerting": alerting}))
    prometheus_flags = (
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=series",
        "--web.enable-lifecycle",
        "--web.enable-remote-write-receiver",
        f"--rules.alert.resend-delay={options.minute_s}s",
    )
    alertmanager_flags = (
        f"--config.file={routes}",
        "--cluster.listen-address=",
        f"--web.external-url={EXTERNAL_URL}",
        # A reload notifies again of the resolved alerts that are still in memory.
        f"--alerts.gc-interval={options.minute_s * 2}s",
    )
    with (
        running(options.prometheus, folder, *prometheus_flags) as prometheus,
        running(options.alertmanager, folder, *alertmanager_flags) as alertmanager,
    ):
        names = aligned_group_names(prometheus, rules, options.minute_s)
        # Time intervals can begin only at real full minutes.
        stage = Stage(math.ceil((time.time() + PREPARATION_S) / 60) * 60, options.minute_s, f"http://{address}")
        histories = [History(seed, stage).as_json() for seed in seeds]
        reload(prometheus, rules, rule_file(stage, names, is_reloaded=False))
        reload(alertmanager, routes, configuration(stage, histories, 0))
        for history in histories:
            write_series(prometheus, stage, history["series"])
            for silence in history["silences"]:
                call(f"{alertmanager}/api/v2/silences", json.dumps(silence).encode())

        def sleep_until(minute: float) -> None:
            time.sleep(stage.time(minute).timestamp() - time.time())

        sleep_until(0)
        threading.Thread(target=stand_in.relay.run, args=(alertmanager, stage), daemon=True).start()
        for version, minute in enumerate(ROUTE_RELOADS, 1):
            sleep_until(minute)
            reload(alertmanager, routes, configuration(stage, histories, version))
        sleep_until(RULE_RELOAD)
        reload(prometheus, rules, rule_file(stage, names, is_reloaded=True))
        sleep_until(END - 1)
    return stage


def recorded_histories(seeds: range, stand_in: StandIn, stage: Stage) -> list[Json]:
    def minute_of(time_s: float) -> float:
        return (time_s - stage.start_s) / stage.minute_s

    def replay_time(found: re.Match[str]) -> str:
        return f"{REPLAY.time(round(minute_of(datetime.fromisoformat(found[0]).timestamp()))):%FT%TZ}"

    def for_replay(value: Json) -> str:
        return re.sub(r'("generatorURL": )"[^"]*"', r'\1""', TIME.sub(replay_time, json.dumps(value)))

    histories: dict[str, Json] = {f"h{seed}": {**History(seed, REPLAY).as_json(), "messages": [], "ends": []} for seed in seeds}
    for time_s, request in stand_in.messages:
        text = for_replay(request)
        name = re.findall(r"GROUP(h\d+)", text)[0]
        histories[name]["messages"].append({"at_s": round(minute_of(time_s) * 60), "request": json.loads(text)})
    for alert in stand_in.relay.ends:
        end = {"labels": alert["labels"], "endsAt": alert["endsAt"]}
        histories[alert["labels"]["history"]]["ends"].append(json.loads(for_replay(end)))
    return [history for name, history in histories.items() if name not in stand_in.relay.delayed and is_punctual(history)]


def is_punctual(history: Json) -> bool:
    """Groups of the dense part are due at half minutes. A message in the next minute may have seen the next evaluation."""
    return all(message["at_s"] % 60 >= 30 for message in history["messages"] if message["at_s"] < SPARSE_FROM * 60)


def plan(seed: int) -> Json:
    """Returns what all histories of a recording share."""
    rule_files = [rule_file(REPLAY, ["first", "second"], is_reloaded) for is_reloaded in (False, True)]
    return {
        "start_unix_s": round(REPLAY.start_s),
        "sparse_from_s": SPARSE_FROM * 60,
        "end_s": (END - 1) * 60,
        "stand_in_url": REPLAY.url,
        "external_url": EXTERNAL_URL,
        "answer": ANSWER,
        "root_route": root_route(REPLAY),
        "route_loads_s": [minute * 60 for minute in (0, *ROUTE_RELOADS)],
        "rule_loads": list(zip((0, round(RULE_RELOAD * 60)), rule_files, strict=True)),
        "restarts": restarts(seed),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("output", type=Path)
    parser.add_argument("--prometheus", default="prometheus")
    parser.add_argument("--alertmanager", default="alertmanager")
    parser.add_argument("--first", type=int, default=0, help="seed of the first history")
    parser.add_argument("--count", type=int, default=200)
    parser.add_argument("--minute-s", type=int, choices=(1, 2, 3, 5), default=2, help="real seconds for a minute of a history")
    options = parser.parse_args()
    seeds, stand_in = range(options.first, options.first + options.count), StandIn()
    # A collection among all recorded messages would delay the relay.
    gc.disable()
    threading.Thread(target=stand_in.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as folder:
        stage = play(options, seeds, stand_in, Path(folder))
    histories = recorded_histories(seeds, stand_in, stage)
    lines = "".join(json.dumps(line) + "\n" for line in (plan(options.first), *histories))
    options.output.write_bytes(gzip.compress(lines.encode(), mtime=0))
    if len(histories) < len(seeds):
        sys.exit(f"the host was too busy, so only {len(histories)} histories were recorded; raise --minute-s")


main()
