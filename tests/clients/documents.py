"""Sends COUNT log lines with a client of Elasticsearch or Splunk HEC. Each line occurs twice.

documents.py elasticsearch|opensearch|splunk URL TOKEN SERVICE COUNT
"""

import logging
import sys
import time
from urllib.parse import urlsplit

from splunk_handler import SplunkHandler

BATCH = 100


def send_bulk(kind: str, url: str, token: str, service: str, lines: list[str]) -> None:
    documents = [{"@timestamp": int(time.time()), "message": line} for line in lines]
    # Each of these imports takes seconds.
    if kind == "elasticsearch":
        import elasticsearch.helpers

        client = elasticsearch.Elasticsearch(url, api_key=("fake", token), http_compress=True)
        bulk = elasticsearch.helpers.bulk
    else:
        import opensearchpy

        client = opensearchpy.OpenSearch(url, http_auth=("fake", token))
        bulk = opensearchpy.helpers.bulk
    assert client.ping() and client.info()["version"]["number"]
    assert client.index(index=service, body=documents[0])["result"] == "created"
    retries = {"max_retries": 300, "initial_backoff": 0.2, "max_backoff": 0.2}
    bulk(client, documents[1:], index=service, chunk_size=BATCH, **retries)


def send_events(url: str, token: str, service: str, lines: list[str]) -> None:
    address = urlsplit(url)
    options = {"protocol": "http", "sourcetype": service, "flush_interval": 0, "retry_count": 60}
    handler = SplunkHandler(address.hostname, address.port, token, "main", **options)
    logger = logging.getLogger(service)
    logger.addHandler(handler)
    for line in lines:
        logger.warning(line)


def main() -> None:
    kind, url, token, service, count = sys.argv[1:]
    lines = [f"line {number // 2}" for number in range(int(count))]
    if kind == "splunk":
        send_events(url, token, service, lines)
    else:
        send_bulk(kind, f"{url}/elasticsearch", token, service, lines)


if __name__ == "__main__":
    main()
