"""Has a real Loki write a bucket from generated lines."""

import json
import time
from contextlib import ExitStack
from pathlib import Path
from random import Random

from servers import Json, Scenario, call, loki, loki_config

from harness import HOST, wait_for

START, DAY, NS = 1_704_067_200, 86_400, 10**9
TENANTS = ("team-a", "29")
WORDS = ("paid", "refund", "secret", "timeout", "café", "日本")
DELETE = "/loki/api/v1/delete"


def line(random: Random, app: str) -> str:
    fields = {
        "level": random.choice(["info", "warn", "error"]),
        "status": random.choice([200, 404, 500]),
        "took": random.randrange(900),
        "msg": random.choice(WORDS),
    }
    if app == "shop":
        return json.dumps(fields, ensure_ascii=False)
    return " ".join(f"{name}={value}" for name, value in fields.items())


def stream(random: Random, labels: dict[str, str], seconds: range, count: int, has_metadata: bool) -> Json:
    """Generates lines that are out of order, so that blocks overlap."""
    values = []
    for _ in range(count):
        value: list[object] = [str(random.choice(seconds) * NS + random.randrange(NS)), line(random, labels["app"])]
        if has_metadata and random.random() < 0.7:
            value.append({"user": f"u{random.randrange(4)}", "note": random.choice(WORDS)})
        values.append(value)
    return {"stream": labels, "values": values}


def push(port: int, tenant: str, streams: list[Json]) -> None:
    call(port, "/loki/api/v1/push", tenant, {"streams": streams}, "POST")


def push_lines(port: int, scenario: Scenario, encoding: str, random: Random, count: int) -> None:
    """Pushes a stream for each schema, because Loki chooses the chunk version per stream, and one that spans all days."""
    whole = range(START, START + len(scenario.schemas) * DAY)
    for day, schema in enumerate(scenario.schemas):
        labels = {"app": random.choice(["shop", "mail"]), "encoding": encoding, "schema": schema}
        push(port, TENANTS[0], [stream(random, labels, whole[day * DAY : (day + 1) * DAY], count, schema >= "v13")])
    labels = {"app": "mail", "encoding": encoding, "path": 'C:\\"é"'}
    push(port, TENANTS[1], [stream(random, labels, whole, count, False)])


def push_until_sharded(port: int, random: Random) -> None:
    """Loki shards a stream only after it has measured its rate."""

    def is_sharded() -> bool:
        push(port, TENANTS[0], [stream(random, {"app": "busy"}, range(START, START + DAY), 10, False)])
        metrics = call(port, "/metrics").decode().splitlines()
        return any(text.startswith("loki_stream_sharding_count") and not text.endswith(" 0") for text in metrics)

    wait_for("stream sharding", is_sharded)


def write(scenario: Scenario, storage: Json, folder: Path, encoding: str, random: Random, count: int) -> None:
    configs = [loki_config(scenario, storage, folder / f"{encoding}-{node}") for node in range(scenario.replicas)]
    is_last = encoding == scenario.encodings[-1]
    with ExitStack() as stack:
        for node, config in enumerate(configs):
            config["target"] = "distributor,ingester"
            # Replicas cut their chunks at different lines.
            config["ingester"] |= {"chunk_encoding": encoding, "chunk_target_size": 2000 + 900 * node}
            if is_last:
                by_time = {"time_sharding_enabled": True} if scenario.major > 2 else {}
                config["limits_config"]["shard_streams"] = {"enabled": True, "desired_rate": "300B"} | by_time
            if scenario.replicas > 1:
                config["common"]["replication_factor"] = scenario.replicas
                config["common"]["ring"]["kvstore"]["store"] = "memberlist"
                config["memberlist"]["advertise_port"] = config["memberlist"]["bind_port"]
                config["memberlist"]["join_members"] = [f"{HOST}:{configs[0]['memberlist']['bind_port']}"]
            port = stack.enter_context(loki(scenario, config))
        wait_for("the ring", lambda: call(port, "/ring").count(b"ACTIVE") >= scenario.replicas)
        push_lines(port, scenario, encoding, random, count)
        if is_last:
            push_until_sharded(port, random)


def delete(port: int, tenant: str, query: str, first_day: float, last_day: float) -> None:
    start, end = START + int(first_day * DAY), START + int(last_day * DAY)
    call(port, DELETE, tenant, method="POST", query=query, start=start, end=end)


def compact(scenario: Scenario, storage: Json, folder: Path) -> None:
    """Compacts the index and processes delete requests. The chunks that they replace stay in the bucket."""
    config: Json = loki_config(scenario, storage, folder / "compactor") | {"target": "compactor"}
    config["compactor"] |= {"compaction_interval": "5s", "delete_request_cancel_period": "1s"}
    with loki(scenario, config) as port:
        selector = f'{{encoding="{scenario.encodings[0]}"}}'
        # Loki 3 can garble the metadata of a chunk that it rewrites. Its log queries then return each replica of a line, but
        # its metric queries count one, so no import can match both. Replicas are rewritten only on days without metadata.
        days = 2 if scenario.major > 2 and scenario.replicas > 1 else len(scenario.schemas)
        delete(port, TENANTS[0], selector + ' |= "refund"', 0, days)
        delete(port, TENANTS[1], selector, 0.2, 0.9)
        # The compactor leaves a request alone for a minute.
        time.sleep(60)
        wait_for(
            "deletion",
            lambda: {item["status"] for name in TENANTS for item in json.loads(call(port, DELETE, name))} == {"processed"},
        )


def request_deletes(scenario: Scenario, storage: Json, folder: Path) -> None:
    """Leaves pending requests, and cancels one."""
    days = len(scenario.schemas)
    with loki(scenario, loki_config(scenario, storage, folder / "deletes") | {"target": "compactor"}) as port:
        delete(port, TENANTS[0], '{app=~".+"} |= "secret" != "warn"', 0.1, days - 0.1)
        delete(port, TENANTS[0], '{app="shop"} |~ "time.ut" | json | status >= 500', 0, days)
        delete(port, TENANTS[0], '{app="mail"} |= "paid" | user="u1"', 0, days)
        delete(port, TENANTS[1], '{app="mail"}', 1.2, 1.4)
        delete(port, TENANTS[1], '{app="mail"} |= "level"', 0, days)
        (mistake,) = (item for item in json.loads(call(port, DELETE, TENANTS[1])) if "level" in item["query"])
        call(port, DELETE, TENANTS[1], method="DELETE", request_id=mistake["request_id"])


def fill(scenario: Scenario, storage: Json, folder: Path, random: Random, count: int) -> None:
    for encoding in scenario.encodings[:-1]:
        write(scenario, storage, folder, encoding, random, count)
    compact(scenario, storage, folder)
    write(scenario, storage, folder, scenario.encodings[-1], random, count)
    request_deletes(scenario, storage, folder)
