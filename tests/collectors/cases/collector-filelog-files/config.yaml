receivers:
  filelog/attributes:
    include: [/logs/a/**]
    exclude: [/logs/a/*.old]
    start_at: beginning
    include_file_path: true
    include_file_name_resolved: true
    include_file_path_resolved: true
    attributes: {team: shop}
    resource: {service.name: nginx, zone: 'zone-EXPR(env("ZONE"))'}
  filelog/end: {include: [/logs/end], include_file_name: false}
  filelog/header:
    include: [/logs/header]
    start_at: beginning
    header: {pattern: '^#', metadata_operators: [{type: regex_parser, regex: '^#Fields: (?P<fields>.*)'}]}
    operators: [{type: csv_parser, header_attribute: fields}]
  filelog/newest:
    include: [/logs/n/*]
    start_at: beginning
    ordering_criteria: {regex: '(?P<n>\d+)$', top_n: 2, sort_by: [{sort_type: numeric, regex_key: n}]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      receivers: [filelog/attributes, filelog/end, filelog/header, filelog/newest]
      exporters: [otlphttp]
