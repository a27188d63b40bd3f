"""The Python clients of InfluxDB and StatsD. The tests in crates/trefoil/tests/it count what arrives.

metric_senders.py influx PORT TOKEN
metric_senders.py statsd PORT SOCKET
"""

import sys
import time


def influx(port: int, token: str) -> None:
    import influxdb
    import influxdb_client
    from influxdb_client.client.write_api import SYNCHRONOUS

    start_ms = int(time.time() - 60) * 1000

    def points(name: str) -> list[dict[str, object]]:
        return [{"measurement": name, "fields": {"n": n, "message": 'a "b" \\ é'}, "time": start_ms + n} for n in range(100)]

    old = influxdb.InfluxDBClient("127.0.0.1", port, "shop", token, "d", path="influx", gzip=True)
    assert old.ping()
    old.create_database("d")
    assert old.get_list_database() == [{"name": "d"}]
    old.write_points(points("v1"), time_precision="ms")

    url = f"http://127.0.0.1:{port}/influx"
    with influxdb_client.InfluxDBClient(url, token, org="o", enable_gzip=True) as new:
        assert new.ping()
        new.write_api(SYNCHRONOUS).write("d", record=points("v2"), write_precision="ms")


def statsd(port: int, socket_path: str) -> None:
    from datadog.dogstatsd.base import DogStatsd
    from statsd import StatsClient, TCPStatsClient

    for client in (StatsClient("127.0.0.1", port), TCPStatsClient("127.0.0.1", port)):
        with client.pipeline() as pipeline:
            pipeline.incr("shop.orders", 2)
            pipeline.timing("shop.wait", 250)
            pipeline.gauge("shop.balance", -5)

    dog = DogStatsd(socket_path=socket_path, constant_tags=["service:till"], container_id="abc")
    dog.increment("shop.orders", 3)
    dog.distribution("shop.wait", 0.5)
    dog.event("dé|ploy", "a\nb", alert_type="error")
    dog.service_check("shop.db", dog.CRITICAL, message="m: down")
    dog.flush()


if __name__ == "__main__":
    {"influx": influx, "statsd": statsd}[sys.argv[1]](int(sys.argv[2]), sys.argv[3])
