receivers:
  filelog/plain: {include: [/logs/plain], start_at: beginning, include_file_record_number: true, include_file_record_offset: true}
  filelog/spaces: {include: [/logs/plain], start_at: beginning, preserve_leading_whitespaces: true, preserve_trailing_whitespaces: true}
  filelog/start: {include: [/logs/start], start_at: beginning, multiline: {line_start_pattern: '^BEGIN '}}
  filelog/omit: {include: [/logs/start], start_at: beginning, multiline: {line_start_pattern: '^BEGIN ', omit_pattern: true}, attributes: {omit: "yes"}}
  filelog/end: {include: [/logs/end], start_at: beginning, multiline: {line_end_pattern: '</e>'}}
  filelog/split: {include: [/logs/long], start_at: beginning, max_log_size: 8}
  filelog/truncate: {include: [/logs/long], start_at: beginning, max_log_size: 8, max_log_size_behavior: truncate, attributes: {cut: "yes"}}
  filelog/wide: {include: [/logs/wide], start_at: beginning, encoding: utf-16le, multiline: {line_start_pattern: '^A'}}
  filelog/latin: {include: [/logs/latin], start_at: beginning, encoding: windows-1252}
  filelog/gzip: {include: [/logs/a.gz], start_at: beginning, compression: gzip}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      receivers: [filelog/plain, filelog/spaces, filelog/start, filelog/omit, filelog/end, filelog/split, filelog/truncate, filelog/wide, filelog/latin, filelog/gzip]
      exporters: [otlphttp]
