receivers:
  filelog/values:
    include: [/logs/values]
    start_at: beginning
    operators:
      - {type: json_parser, parse_to: body}
      - {type: add, field: attributes.e0, value: 'EXPR(1 + 2 * 3 - 7 % 4)'}
      - {type: add, field: attributes.e1, value: 'EXPR([7 / 2, -2 ** 2, body.n + 1, 0x10, 1_000])'}
      - {type: add, field: attributes.e2, value: 'EXPR(body.none ?? "default")'}
      - {type: add, field: attributes.e3, value: 'EXPR(body.none?.deep.deeper)'}
      - {type: add, field: attributes.e4, value: 'EXPR(body.none.deep)'}
      - {type: add, field: attributes.e5, value: 'EXPR(body.none contains "a")'}
      - {type: add, field: attributes.e6, value: 'EXPR(body.none > 1)'}
      - {type: add, field: attributes.e7, value: 'EXPR(body.s + 1)'}
      - {type: add, field: attributes.e8, value: 'EXPR(body.n == 3 && body.s != nil ? "yes" : "no")'}
      - {type: add, field: attributes.e9, value: 'EXPR([2 in body.list, "x" not in body, body.s not matches "^H", body.n in 1..3])'}
      - {type: add, field: attributes.e10, value: 'EXPR([body.s[1:3], body.list[-1], body.list[:2], len(body.s)])'}
      - {type: add, field: attributes.e11, value: 'EXPR(body.s | lower() | split("l") | join("-"))'}
      - {type: add, field: attributes.e12, value: 'EXPR([trim(" a "), trimPrefix(body.s, "He"), replace(body.s, "l", "L", 1), indexOf(body.s, "l"), repeat("a", 2)])'}
      - {type: add, field: attributes.e13, value: 'EXPR([string(body.n), string(body.big), string(body.list), int("12"), float("1.5"), type(body.n)])'}
      - {type: add, field: attributes.e14, value: 'EXPR([any(body.list, # > 2), all(body.list, {# > 2}), count(body.list, # > 1), filter(body.list, # != 2), map(body.list, # * 2)])'}
      - {type: add, field: attributes.e15, value: 'EXPR(let x = max(1, 4); {a: x, "b": sum(body.list)})'}
      - {type: add, field: attributes.e16, value: 'EXPR([toJSON(body.list), fromJSON("[1]"), toBase64("a"), fromBase64("YQ==")])'}
      - {type: add, field: attributes.e17, value: 'EXPR([env("NOT_SET"), get(body.list, 9), first(body.list), round(2.5), abs(-1)])'}
      - {type: add, field: attributes.e18, value: 'EXPR((date("2024-03-01") + duration("1h")).Format("15:04"))'}
      - {type: add, field: attributes.e19, value: 'EXPR(now() > date("2024-03-01"))'}
  filelog/conditions:
    include: [/logs/conditions]
    start_at: beginning
    operators:
      - {type: json_parser}
      - {type: filter, expr: attributes.drop}
      - {type: filter, expr: attributes.n > 1}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      exporters: [otlphttp]
      receivers:
        - filelog/values
        - filelog/conditions
