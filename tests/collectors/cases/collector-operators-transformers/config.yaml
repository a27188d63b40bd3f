receivers:
  filelog/fields:
    include: [/logs/fields]
    start_at: beginning
    operators:
      - {type: json_parser, parse_to: body}
      - {type: copy, from: body.user.name, to: 'resource["user.name"]'}
      - {type: move, from: body.id, to: attributes.request.id}
      - {type: flatten, field: body.user}
      - {type: add, field: attributes.request, value: {n: 1, tags: [a]}}
      - {type: remove, field: body.password, on_error: send_quiet}
      - {type: unquote, field: body.quoted}
      - {type: retain, fields: [body.name, attributes.request.id], if: body.short == true}
  filelog/mask:
    include: [/logs/mask]
    start_at: beginning
    operators:
      - {type: unquote, field: body}
      - {type: regex_replace, field: body, regex_name: ansi_control_sequences}
      - {type: regex_replace, field: body, regex: '(card)=\d+', replace_with: "$${1}=***"}
      - {type: sanitize_utf8}
      - {type: remove, field: attributes}
  filelog/router:
    include: [/logs/router]
    start_at: beginning
    operators:
      - type: router
        routes:
          - {expr: body startsWith "a", output: add1, attributes: {route: "to-EXPR(upper(body))"}}
          - {expr: body contains "b", output: add}
      - {type: add, field: attributes.first, value: true, output: [add1, end]}
      - {type: add, field: attributes.second, value: 1.5}
      - {type: noop, id: end}
      - {type: filter, expr: body == "ax" or attributes.missing matches "x"}
  filelog/first:
    include: [/logs/first]
    start_at: beginning
    operators:
      - {type: recombine, combine_field: body, is_first_entry: 'body matches "^\\d"', max_batch_size: 3, force_flush_period: 500ms}
  filelog/last:
    include: [/logs/last]
    start_at: beginning
    operators:
      - {type: key_value_parser}
      - {type: recombine, combine_field: attributes.m, combine_with: +, is_last_entry: '"end" in attributes', source_identifier: attributes.s, overwrite_with: newest}
  filelog/container:
    include_file_path: true
    include: [/var/log/pods/shop_cart-1_0a-1b/web/2.log]
    start_at: beginning
    operators:
      - {type: container}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      exporters: [otlphttp]
      receivers:
        - filelog/fields
        - filelog/mask
        - filelog/router
        - filelog/first
        - filelog/last
        - filelog/container
