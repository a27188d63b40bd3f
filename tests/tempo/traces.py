"""Random traces that use every column of Tempo's blocks, and random TraceQL queries for them."""

from random import Random
from typing import Any

Json = dict[str, Any]

START_SECONDS = 1_700_000_000
WORDS = ["cart", "pay", "größe", "a b", ""]
RESOURCE_KEYS = ["cluster", "namespace", "pod", "container", "region", "zone"] + [
    f"k8s.{kind}.name" for kind in ("cluster", "namespace", "pod", "container")
]
SPAN_KEYS = ["http.method", "http.url", "db.system", "db.statement", "plain"]
NUMBER_KEYS = ["http.status_code", "retries", "items"]


def dedicated_columns(version: int) -> list[Json]:
    """Mixes scopes and types, because each pair of them numbers its columns separately."""
    columns: list[Json] = [
        {"scope": "span", "name": "db.system", "type": "string"},
        {"scope": "resource", "name": "region", "type": "string"},
        {"scope": "span", "name": "any.1", "type": "string"},
        {"scope": "resource", "name": "any.2", "type": "string"},
    ]
    if version == 5:
        columns[1:1] = [
            {"scope": "span", "name": "retries", "type": "int"},
            {"scope": "span", "name": "db.statement", "type": "string", "options": ["blob"]},
            {"scope": "span", "name": "any.2", "type": "int", "options": ["array"]},
            {"scope": "resource", "name": "shard", "type": "int"},
            {"scope": "event", "name": "reason", "type": "string"},
            {"scope": "event", "name": "attempt", "type": "int"},
        ]
    return columns


def text(key: str, value: str) -> Json:
    return {"key": key, "value": {"stringValue": value}}


def number(key: str, value: int) -> Json:
    return {"key": key, "value": {"intValue": str(value)}}


def any_value(random: Random, kind: int) -> Json:
    if kind < 5:
        scalars: list[Json] = [
            {"stringValue": random.choice([*WORDS, '<"\n\\>', "long " * 40])},
            {"intValue": str(random.choice([0, -1, 7, 2**63 - 1, -(2**63)]))},
            {"doubleValue": random.choice([0.0, -1.5, 1e300, random.random()])},
            {"boolValue": random.random() < 0.5},
            {"bytesValue": "AP/+gA=="},
        ]
        return scalars[kind]
    if kind < 9:
        values = [any_value(random, kind - 5) for _ in range(random.randrange(4))]
        return {"arrayValue": {"values": values}}
    if kind == 9:
        return {"arrayValue": {"values": [any_value(random, random.randrange(11)) for _ in "ab"]}}
    return {"kvlistValue": {"values": attributes(random, [])["attributes"]}}


def attributes(random: Random, known: list[Json]) -> Json:
    others = [{"key": f"any.{at}", "value": any_value(random, random.randrange(11))} for at in range(4) if random.random() < 0.4]
    return {"attributes": known + others, "droppedAttributesCount": random.choice([0, 0, 3])}


def some_texts(random: Random, keys: list[str]) -> list[Json]:
    return [text(key, random.choice(WORDS)) for key in keys if random.random() < 0.5]


def origin(random: Random) -> tuple[Json, Json]:
    """Returns a resource and a scope."""
    known = [text("service.name", random.choice(WORDS[:4])), number("shard", random.randrange(3))]
    scope = {"name": random.choice(WORDS), "version": random.choice(["", "1.2"])}
    resource = attributes(random, known + some_texts(random, RESOURCE_KEYS))
    return resource, scope | attributes(random, [])


def span(random: Random, trace_id: str, parent_id: str, start_ns: int) -> Json:
    numbers = [number(key, random.randrange(5)) for key in NUMBER_KEYS if random.random() < 0.5]
    # Tempo 2.10 fills an event's unset dedicated columns from earlier events, so all are set.
    events = [
        {"timeUnixNano": str(start_ns + random.randrange(-100, 900)), "name": random.choice(WORDS)}
        | attributes(random, [text("reason", random.choice(WORDS)), number("attempt", at)])
        for at in range(random.choice([0, 0, 1, 3]))
    ]
    links = [
        {"traceId": random.randbytes(16).hex(), "spanId": random.randbytes(8).hex()}
        | {"traceState": random.choice(["", "b=2"])}
        | attributes(random, some_texts(random, ["plain"]))
        for _ in range(random.choice([0, 0, 1, 2]))
    ]
    return {
        "traceId": trace_id,
        "spanId": random.randbytes(8).hex(),
        "parentSpanId": parent_id,
        "traceState": random.choice(["", "a=1"]),
        "name": random.choice(WORDS[:4]),
        "kind": random.randrange(6),
        "startTimeUnixNano": str(start_ns),
        "endTimeUnixNano": str(start_ns + random.randrange(10**9)),
        "status": random.choice([{}, {"code": 1}, {"code": 2, "message": "failed"}]),
        "events": events,
        "links": links,
        "droppedEventsCount": random.choice([0, 1]),
        "droppedLinksCount": random.choice([0, 2**32 - 1]),
    } | attributes(random, numbers + some_texts(random, SPAN_KEYS))


def generate(random: Random, count: int) -> dict[str, list[Json]]:
    """Returns the `resourceSpans` of each trace by its id."""
    origins = [origin(random) for _ in range(20)]
    traces: dict[str, list[Json]] = {}
    for _ in range(count):
        trace_id = random.randbytes(random.choice([8, 16, 16])).hex().zfill(32)
        start_ns = (START_SECONDS + random.randrange(600)) * 10**9
        ids: list[str] = []
        for resource, _scope in random.sample(origins, random.randint(1, 3)):
            scopes = []
            for _resource, scope in random.sample(origins, random.randint(1, 2)):
                spans = []
                for _ in range(random.randint(1, 3)):
                    parent_id = random.choice(ids or [""])
                    spans.append(span(random, trace_id, parent_id, start_ns + len(ids) * 1000))
                    ids.append(spans[-1]["spanId"])
                scopes.append({"scope": scope, "spans": spans})
            traces.setdefault(trace_id, []).append({"resource": resource, "scopeSpans": scopes})
    return traces


def condition(random: Random, version: int) -> str:
    texts = ["name", "resource.service.name", "rootName", "rootServiceName"]
    texts += [f"resource.{key}" for key in RESOURCE_KEYS] + [f"span.{key}" for key in SPAN_KEYS]
    if version > 3:
        texts += ["instrumentation:name"]
    numbers = ["resource.shard"] + [f"span.{key}" for key in NUMBER_KEYS]
    return random.choice(
        [
            f'{random.choice(texts)} = "{random.choice(WORDS[:4])}"',
            f'{random.choice(texts)} =~ "{random.choice(WORDS[:4])[0]}.*"',
            f"{random.choice(numbers)} {random.choice(['=', '<', '>='])} {random.randint(1, 2)}",
            f"duration > {random.randrange(1000)}ms",
            random.choice(["status = error", "kind = server", 'statusMessage = "failed"']),
        ]
    )


def query(random: Random, version: int) -> str:
    # These fields stand alone. Beside other conditions, Tempo may test only one of a span's
    # events or links, whereas Trefoil tests all.
    if version > 3 and random.random() < 0.15:
        field = random.choice(["event:name", "event.reason", "link.plain"])
        return f'{{ {field} = "{random.choice(WORDS[:4])}" }}'
    first, second = condition(random, version), condition(random, version)
    return random.choice(
        [
            f"{{ {first} }}",
            f"{{ {first} {random.choice(['&&', '||'])} {second} }}",
            f"{{ {first} }} {random.choice(['&&', '>', '>>'])} {{ {second} }}",
            f"{{ {first} }} | count() > 2",
        ]
    )
