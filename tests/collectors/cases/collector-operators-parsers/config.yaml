receivers:
  filelog/json:
    include: [/logs/json]
    start_at: beginning
    operators:
      - type: json_parser
        body: attributes.msg
        severity: {parse_from: attributes.level, mapping: {error: [5xx, oops], warn2: {min: 400, max: 404}, critical: bad}}
        scope_name: {parse_from: attributes.logger}
        trace: {trace_id: {parse_from: attributes.t}, span_id: {parse_from: attributes.s}, trace_flags: {parse_from: attributes.f}}
  filelog/integers:
    include: [/logs/integers]
    start_at: beginning
    operators:
      - {type: json_parser, parse_ints: true, parse_to: body, on_error: drop}
      - {type: severity_parser, parse_from: body.n, overwrite_text: true}
      - {type: trace_parser}
      - {type: scope_name_parser, parse_from: body.name}
  filelog/regex:
    include: [/logs/regex]
    start_at: beginning
    operators:
      - {type: regex_parser, regex: '^(?P<user>\w+)(?: (?P<rest>\d+))?$', parse_to: resource, cache: {size: 5}}
  filelog/csv:
    include: [/logs/csv]
    start_at: beginning
    operators:
      - {type: csv_parser, header: "a,b,c"}
  filelog/lazy:
    include: [/logs/lazy]
    start_at: beginning
    operators:
      - {type: add, field: attributes.names, value: a|b}
      - {type: csv_parser, header_attribute: names, delimiter: ;, header_delimiter: "|", lazy_quotes: true}
  filelog/pairs:
    include: [/logs/pairs]
    start_at: beginning
    operators:
      - {type: key_value_parser}
  filelog/array:
    include: [/logs/array]
    start_at: beginning
    operators:
      - {type: json_array_parser, parse_to: body}
      - {type: assign_keys, field: body, keys: [a, b, c]}
  filelog/uri:
    include: [/logs/uri]
    start_at: beginning
    operators:
      - {type: uri_parser}
  filelog/rfc5424:
    include: [/logs/rfc5424]
    start_at: beginning
    operators:
      - {type: syslog_parser, protocol: rfc5424, allow_skip_pri_header: true}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      exporters: [otlphttp]
      receivers:
        - filelog/json
        - filelog/integers
        - filelog/regex
        - filelog/csv
        - filelog/lazy
        - filelog/pairs
        - filelog/array
        - filelog/uri
        - filelog/rfc5424
