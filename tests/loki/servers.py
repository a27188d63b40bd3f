"""Runs Loki and object stores on the loopback interface."""

import base64
import hmac
import json
import os
import socket
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from email.utils import formatdate
from pathlib import Path
from typing import Any

from harness import ENVIRONMENT, HOST, OPENER, free_port, wait_for

USER, SECRET = "trial", base64.b64encode(b"only for the loopback").decode()
Json = dict[str, Any]


@dataclass(frozen=True)
class Scenario:
    major: int
    store: str
    schemas: tuple[str, ...]
    """One schema for each day from 1 January 2024."""
    encodings: tuple[str, ...]
    index: str = "tsdb"
    delete_store: str = "boltdb"
    replicas: int = 1
    delimiter: str = ""


def call(port: int, path: str, tenant: str = "", body: Json | None = None, method: str = "GET", **query: object) -> bytes:
    url = f"http://{HOST}:{port}{path}?{urllib.parse.urlencode(query)}"
    headers = {"X-Scope-OrgID": tenant, "Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None, headers, method=method)
    try:
        with OPENER.open(request, timeout=120) as response:
            return bytes(response.read())
    except urllib.error.HTTPError as error:
        raise OSError(f"{url}: {error.code} {error.read()[:500]!r}") from None


@contextmanager
def running(command: list[str], log: Path, is_ready: Callable[[], object], **environment: str) -> Iterator[None]:
    with log.open("ab") as output:
        environment |= ENVIRONMENT | {"HOME": str(log.parent)}
        process = subprocess.Popen(command, stdout=output, stderr=output, env=environment, cwd=log.parent)
    try:
        wait_for(f"the start in {log}", lambda: process.poll() is not None or is_ready())
        if process.poll() is not None:
            raise RuntimeError(f"{command[0]} has ended: {log.read_text()[-1000:]}")
        yield
    finally:
        process.terminate()
        try:
            process.wait(180)
        finally:
            process.kill()


def create_container(port: int) -> bool:
    headers = {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2021-08-06"}
    lines = ["PUT", *[""] * 11, *map(":".join, headers.items()), f"/{USER}/{USER}/loki", "restype:container"]
    signature = hmac.digest(base64.b64decode(SECRET), "\n".join(lines).encode(), "sha256")
    headers["Authorization"] = f"SharedKey {USER}:{base64.b64encode(signature).decode()}"
    url = f"http://{HOST}:{port}/{USER}/loki?restype=container"
    OPENER.open(urllib.request.Request(url, headers=headers, method="PUT"), timeout=30).close()
    return True


@contextmanager
def object_store(scenario: Scenario, folder: Path) -> Iterator[Json]:
    """Yields the store's section of Loki's `storage_config`."""
    port, bucket, log = free_port(), folder / "bucket", folder / "store.log"
    if scenario.store == "filesystem":
        yield {"filesystem": {"directory": str(bucket)}}
    elif scenario.store == "s3":
        (bucket / "loki").mkdir(parents=True, exist_ok=True)
        command = [os.environ["TREFOIL_TEST_MINIO"], "server", "--address", f"{HOST}:{port}", str(bucket)]
        settings = {"MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}
        with running(command, log, lambda: call(port, "/minio/health/cluster") == b"", **settings):
            place = {"endpoint": f"http://{HOST}:{port}", "bucketnames": "loki", "region": "us-east-1"}
            access = {"access_key_id": USER, "secret_access_key": SECRET, "insecure": True, "s3forcepathstyle": True}
            yield {"aws": place | access | ({"chunk_delimiter": scenario.delimiter} if scenario.delimiter else {})}
    else:
        is_filled = bucket.exists()
        bucket.mkdir(exist_ok=True)
        command = [os.environ["TREFOIL_TEST_AZURITE"], "--blobHost", HOST, "--blobPort", str(port), "--location", str(bucket)]
        command += ["--skipApiVersionCheck", "--disableTelemetry", "--silent"]

        def is_ready() -> bool:
            socket.create_connection((HOST, port)).close()
            return is_filled or create_container(port)

        with running(command, log, is_ready, AZURITE_ACCOUNTS=f"{USER}:{SECRET}"):
            text = (
                f"DefaultEndpointsProtocol=http;AccountName={USER};AccountKey={SECRET};BlobEndpoint=http://{HOST}:{port}/{USER};"
            )
            yield {"azure": {"container_name": "loki", "account_name": USER, "connection_string": text}}


def loki_config(scenario: Scenario, storage: Json, folder: Path) -> Json:
    """Returns the settings of a single Loki that neither compacts its index nor processes delete requests."""
    port = free_port()
    period = {"store": scenario.index, "object_store": scenario.store, "index": {"prefix": "index_", "period": "24h"}}
    periods = [period | {"from": f"2024-01-0{day + 1}", "schema": schema} for day, schema in enumerate(scenario.schemas)]
    config: Json = {
        "analytics": {"reporting_enabled": False},
        "server": {
            "http_listen_address": HOST,
            "http_listen_port": port,
            "grpc_listen_address": HOST,
            "grpc_listen_port": free_port(),
        },
        "common": {
            "path_prefix": str(folder),
            "instance_addr": HOST,
            "replication_factor": 1,
            "ring": {"instance_id": folder.name, "instance_addr": HOST, "kvstore": {"store": "inmemory"}},
        },
        "memberlist": {"bind_addr": [HOST], "advertise_addr": HOST, "bind_port": free_port()},
        "schema_config": {"configs": periods},
        "storage_config": storage,
        "ingester": {
            "lifecycler": {"min_ready_duration": "0s", "final_sleep": "0s"},
            "wal": {"enabled": False},
            "max_chunk_age": "240h",
            "chunk_block_size": 1024,
        },
        "compactor": {
            "retention_enabled": True,
            "delete_request_store": scenario.store,
            "compaction_interval": "24h",
            "retention_delete_delay": "24h",
            "delete_max_interval": "24h",
        },
        "query_scheduler": {"use_scheduler_ring": False},
        "query_range": {"parallelise_shardable_queries": False, "cache_results": False},
        "limits_config": {
            "reject_old_samples": False,
            "allow_structured_metadata": scenario.schemas[-1] >= "v13",
            "max_entries_limit_per_query": 1_000_000,
            "split_queries_by_interval": "0s",
            "shard_streams": {"enabled": False},
        },
    }
    if scenario.major == 2:
        config["compactor"]["shared_store"] = scenario.store
    else:
        config["compactor"]["delete_request_store_db_type"] = scenario.delete_store
        # Of Loki's two clients for S3, only the older one has `chunk_delimiter`.
        config["storage_config"] = {
            "s3": storage | {"use_thanos_objstore": False},
            "azure": {"use_thanos_objstore": True, "object_store": storage},
            "filesystem": {"use_thanos_objstore": True, "object_store": {"filesystem": {"dir": str(folder.parent / "bucket")}}},
        }[scenario.store]
    return config


@contextmanager
def loki(scenario: Scenario, config: Json) -> Iterator[int]:
    folder, port = Path(config["common"]["path_prefix"]), config["server"]["http_listen_port"]
    folder.mkdir(exist_ok=True)
    (folder / "loki.yaml").write_text(json.dumps(config, indent=1))
    command = [os.environ[f"TREFOIL_TEST_LOKI_{scenario.major}"], "-config.file=loki.yaml"]
    with running(command, folder / "loki.log", lambda: call(port, "/ready")):
        yield port
