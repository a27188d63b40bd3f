"""Fills a bucket with a real Loki, imports it, and compares the answers of Loki and Trefoil to random queries.

README.md says how to run it.
"""

import argparse
import io
import json
import subprocess
import tarfile
import tempfile
from collections import Counter
from pathlib import Path
from random import Random

from fill import DAY, DELETE, NS, START, TENANTS, WORDS, fill
from servers import Json, Scenario, call, loki, loki_config, object_store

from harness import ENVIRONMENT, PROGRAM, Server

ENCODINGS = ("gzip", "none", "lz4-64k", "lz4-256k", "lz4-1M", "lz4", "flate", "zstd", "snappy")
SCHEMAS = ("v11", "v12", "v13", "v14")
SCENARIOS = {
    "loki2-tsdb": Scenario(2, "filesystem", SCHEMAS[:3], ENCODINGS),
    "loki2-boltdb": Scenario(2, "filesystem", SCHEMAS[:2], ("gzip", "snappy"), index="boltdb-shipper", replicas=3),
    "loki2-s3": Scenario(2, "s3", SCHEMAS[:3], ("snappy", "gzip"), replicas=3),
    "loki3-tsdb": Scenario(3, "filesystem", SCHEMAS, ENCODINGS, delete_store="sqlite"),
    "loki3-s3": Scenario(3, "s3", SCHEMAS, ("zstd", "snappy"), delete_store="sqlite", replicas=3, delimiter="_"),
    "loki3-azure": Scenario(3, "azure", SCHEMAS, ("lz4", "gzip")),
}
SHARD_LABELS = ("__stream_shard__", "__time_shard__")
Row = tuple[str, str, tuple[tuple[str, str], ...]]


def ask(port: int, tenant: str, query: Json) -> list[Row]:
    """Returns the time, the value and the labels of each line or sample."""
    rows = []
    for series in json.loads(call(port, "/loki/api/v1/query_range", tenant, **query))["data"]["result"]:
        is_log = "stream" in series
        labels = tuple(sorted(pair for pair in series["stream" if is_log else "metric"].items() if pair[0] not in SHARD_LABELS))
        rows += [(str(time), value if is_log else f"{float(value):.10g}", labels) for time, value in series["values"]]
    return sorted(rows)


def all_lines(scenario: Scenario) -> Json:
    return {"query": '{app=~".+"}', "start": START * NS, "end": (START + len(scenario.schemas) * DAY) * NS, "limit": 1_000_000}


def random_query(scenario: Scenario, random: Random) -> Json:
    """Metric queries always group by named labels, because Loki's series are split by their shard labels."""
    choose = random.choice
    app, parser = choose([('app="shop"', "json"), ('app=~"mail|busy"', "logfmt"), ('app="mail"', "logfmt")])
    matcher = choose(["", "", f', encoding="{choose(scenario.encodings)}"', f', schema!="{choose(scenario.schemas)}"'])
    word = choose(WORDS)
    logs = f"{{{app}{matcher}}} " + choose(
        ["", f'|= "{word}"', f'!= "{word}"', f'|~ "{word}|40."', '| user="u2"', '| user!="u1"']
    )
    parsed = f"{logs} | {parser} " + choose(["", "| status >= 404", '| level="error" or took < 300'])
    group, window = (
        choose(["app", "encoding", "schema, app", "user", "service_name, detected_level"]),
        choose(["30m", "1h", "5h"]),
    )
    query = choose(
        [
            logs,
            parsed,
            parsed + ' | line_format "{{.msg}} {{.note}}"',
            f"sum by ({group}) ({choose(['count_over_time', 'rate', 'bytes_over_time'])}({logs} [{window}]))",
            f"sum by (status) (count_over_time({parsed} [{window}]))",
            f"sum by ({group}) (sum_over_time({parsed} | unwrap took [{window}]))",
            f"{choose(['min', 'max', 'avg'])}_over_time({parsed} | unwrap took [{window}]) by ({group})",
        ]
    )
    # While a delete request applies, Loki 2.9 hides structured metadata from metric queries.
    if scenario.major == 2 and "user" in query and not query.startswith("{"):
        return random_query(scenario, random)
    start, end = sorted(random.sample(range(START + 6 * 3600, START + len(scenario.schemas) * DAY + 1, 3600), 2))
    order = {"limit": choose([7, 100, 100_000]), "direction": choose(["forward", "backward"])}
    return {"query": query, "start": start * NS, "end": end * NS, "step": 3600} | order


def compare(scenario: Scenario, loki_port: int, folder: Path, random: Random, count: int) -> bool:
    settings = ["auth_enabled=true", "limits_config.backfill=always", "limits_config.max_entries_limit_per_query=1000000"]
    with Server(folder / "data", *settings, log=folder / "trefoil.log") as server:
        command = [PROGRAM, "import", "--loki", str(folder / "loki.yaml"), "--detection", "off"]
        command += ["--addr", server.url, "--state-dir", str(folder / "state")]
        command += [] if scenario.index == "tsdb" else ["--list-chunks"]
        subprocess.run(command, check=True, env=ENVIRONMENT | {"HOME": str(folder)})
        queries = [(tenant, all_lines(scenario)) for tenant in TENANTS]
        queries += [(random.choices(TENANTS, [4, 1])[0], random_query(scenario, random)) for _ in range(count)]
        differences = answered = 0
        for tenant, query in queries:
            expected, actual = Counter(ask(loki_port, tenant, query)), Counter(ask(server.port, tenant, query))
            answered += bool(expected)
            if expected != actual:
                differences += 1
                print(f"{tenant}: {query}")
                for name, rows in [("Loki", expected - actual), ("Trefoil", actual - expected)]:
                    print(f"  {rows.total()} only in {name}: {list(rows)[:2]}")
    print(f"{len(queries)} queries, {answered} with results, {differences} with different answers")
    return differences == 0 and answered > len(queries) / 2


def write_golden(scenario: Scenario, port: int, bucket: Path, target: Path) -> None:
    """Packs the bucket with Loki's answers. An archive keeps base64 names safe from file systems that ignore case."""
    files = {f"bucket/{path.relative_to(bucket)}": path.read_bytes() for path in bucket.rglob("*") if path.is_file()}
    for tenant in TENANTS:
        rows = [(time, line, dict(labels)) for time, line, labels in ask(port, tenant, all_lines(scenario))]
        files[f"lines/{tenant}"] = json.dumps(rows).encode()
        files[f"deletes/{tenant}"] = call(port, DELETE, tenant)
    with tarfile.open(target, "w:gz") as archive:
        for name, content in sorted(files.items()):
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", choices=SCENARIOS)
    parser.add_argument("folder", type=Path, help="holds the bucket and the logs; a filled bucket is used again")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--lines", type=int, default=1000, help="lines in each stream")
    parser.add_argument("--queries", type=int, default=300, help="0 skips the import")
    parser.add_argument("--golden", type=Path, help="the archive to write, for a scenario on the file system")
    options = parser.parse_args()
    scenario, folder = SCENARIOS[options.scenario], options.folder.resolve() / options.scenario
    is_filled = (folder / "filled").exists()
    folder.mkdir(parents=True, exist_ok=is_filled)
    with object_store(scenario, folder) as storage:
        if not is_filled:
            fill(scenario, storage, folder, Random(options.seed), options.lines)
            (folder / "filled").touch()
        # Loki starts without local files, so that it answers from the bucket alone.
        run = Path(tempfile.mkdtemp(prefix="run-", dir=folder))
        with loki(scenario, loki_config(scenario, storage, run)) as port:
            if options.golden:
                write_golden(scenario, port, folder / "bucket", options.golden)
            if options.queries and not compare(scenario, port, run, Random(options.seed), options.queries):
                raise SystemExit(1)


if __name__ == "__main__":
    main()
