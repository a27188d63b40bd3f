receivers:
  filelog/offset:
    include: [/logs/offset]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout: "%Y-%m-%dT%H:%M:%S.%L%z"}
  filelog/local:
    include: [/logs/local]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout: "%d/%b/%Y %I:%M %p", location: Asia/Tokyo}
  filelog/named:
    include: [/logs/named]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout: "%F %T %Z", location: Europe/Berlin, time_zone_locations: {PDT: America/Los_Angeles}}
  filelog/compact:
    include: [/logs/compact]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout: "%Y%m%d%H%M%S"}
  filelog/go:
    include: [/logs/go]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout_type: gotime, layout: "02.01.2006 15:04"}
  filelog/epoch:
    include: [/logs/epoch]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout_type: epoch, layout: s.ms}
  filelog/micro:
    include: [/logs/micro]
    start_at: beginning
    operators:
      - {type: time_parser, parse_from: body, layout_type: epoch, layout: us}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      exporters: [otlphttp]
      receivers:
        - filelog/offset
        - filelog/local
        - filelog/named
        - filelog/compact
        - filelog/go
        - filelog/epoch
        - filelog/micro
