# For each difference and each of its originals, a file that meets it and a twin that does not. The agent must start with both.
#
# A pair is [FRAME, TEXT, DIFFERING, EQUAL]. DIFFERING or EQUAL replaces `%` in TEXT, which replaces `@` in the frame. The name of a
# frame begins with its original, and `^` in a frame is the first word of the text. In Alloy's files,
# a semicolon and a space stand for a line break.
frames:
  Promtail job: "{clients: [{url: 'http://a'}], scrape_configs: [{job_name: a, @}]}"
  Promtail stage: "{clients: [{url: 'http://a'}], scrape_configs: [{job_name: a, static_configs: [{labels: {__path__: /a}}], pipeline_stages: [@]}]}"
  Promtail client: &client "{clients: [{url: 'http://a', @}], scrape_configs: [{job_name: a, static_configs: [{labels: {__path__: /a}}]}]}"
  Promtail client expanded: *client
  Alloy source: |
    loki.write "a" { endpoint { url = "http://a" } }
    discovery.kubernetes "a" { role = "pod" }
    discovery.docker "a" { host = "unix:///a.sock" }
    @; forward_to = [loki.write.a.receiver] }
  Alloy stage: |
    loki.write "a" { endpoint { url = "http://a" } }
    loki.source.file "a" { targets = [{__path__ = "/a"}]; forward_to = [loki.process.a.receiver] }
    loki.process "a" { forward_to = [loki.write.a.receiver]; @ }
  Alloy logs: |
    loki.write "a" { endpoint { url = "http://a" } }
    loki.source.file "a" { targets = [{__path__ = "/a"}]; forward_to = [@] }
    loki.secretfilter "own" { forward_to = [loki.write.a.receiver] }
    loki.write "limited" { endpoint { url = "http://b"; max_backoff_retries = 1 } }
  Alloy scrape: |
    prometheus.remote_write "a" { endpoint { url = "http://a" } }
    prometheus.exporter.self "a" { }
    prometheus.exporter.unix "a" { }
    prometheus.exporter.cadvisor "a" { }
    prometheus.exporter.statsd "a" { }
    prometheus.exporter.blackbox "a" { config = "{modules: {http_2xx: {prober: http}}}"; targets = [{name = "a", address = "a"}] }
    prometheus.scrape "a" { forward_to = [prometheus.remote_write.a.receiver]; @ }
  Alloy receiver: |
    otelcol.exporter.otlphttp "a" { client { endpoint = "http://a" } }
    otelcol.receiver.@; output { logs = [otelcol.exporter.otlphttp.a.input]; traces = [otelcol.exporter.otlphttp.a.input] } }
  Alloy filelog: |
    otelcol.exporter.otlphttp "a" { client { endpoint = "http://a" } }
    otelcol.storage.file "a" { }
    otelcol.receiver.filelog "a" { include = ["/a"]; @; output { logs = [otelcol.exporter.otlphttp.a.input] } }
  Alloy processor: |
    otelcol.receiver.otlp "a" { grpc { }; output { metrics = [otelcol.processor.^.a.input]; traces = [otelcol.processor.^.a.input] } }
    otelcol.exporter.otlphttp "a" { client { endpoint = "http://a" } }
    otelcol.processor.@; output { metrics = [otelcol.exporter.otlphttp.a.input]; traces = [otelcol.exporter.otlphttp.a.input] } }
  Alloy connector: |
    otelcol.receiver.otlp "a" { grpc { }; output { traces = [otelcol.connector.^.a.input] } }
    otelcol.exporter.otlphttp "a" { client { endpoint = "http://a" } }
    otelcol.connector.@ = [otelcol.exporter.otlphttp.a.input] } }
  Alloy exporter: |
    otelcol.receiver.filelog "a" { include = ["/a"]; output { logs = [otelcol.exporter.^.a.input] } }
    otelcol.exporter.@ }
  Alloy file: "@"
  Collector receiver of logs: "{receivers: {@}, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {logs: {receivers: [^], exporters: [otlphttp]}}}}"
  Collector receiver of metrics: "{receivers: {@}, extensions: {k8s_leader_elector: {lease_name: a, lease_namespace: a}}, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {metrics: {receivers: [^], exporters: [otlphttp]}}}}"
  Collector receiver of traces: "{receivers: {@}, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {traces: {receivers: [^], exporters: [otlphttp]}}}}"
  Collector filelog: "{receivers: {filelog: {include: [/a], @}}, extensions: {file_storage: }, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {logs: {receivers: [filelog], exporters: [otlphttp]}}}}"
  Collector processor: "{receivers: {otlp: {protocols: {grpc: }}}, processors: {@}, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {traces: {receivers: [otlp], processors: [^], exporters: [otlphttp]}}}}"
  Collector processor of metrics: "{receivers: {otlp: {protocols: {grpc: }}}, processors: {@}, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {metrics: {receivers: [otlp], processors: [^], exporters: [otlphttp]}}}}"
  Collector exporter: "{receivers: {filelog: {include: [/a], attributes: {loki.format: raw}}}, exporters: {@}, service: {pipelines: {logs: {receivers: [filelog], exporters: [^]}}}}"
  Collector exporter of metrics: "{receivers: {otlp: {protocols: {grpc: }}}, exporters: {@}, service: {pipelines: {metrics: {receivers: [otlp], exporters: [^]}}}}"
  Collector pipelines: "{receivers: {otlp: {protocols: {grpc: }}}, processors: {batch: , groupbyattrs: }, connectors: {spanmetrics: , spanmetrics/b: {exclude_dimensions: [collector.instance.id]}}, exporters: {otlphttp: {endpoint: 'http://a'}}, service: {pipelines: {@}}}"
pairs:
  Several targets for one file:
    - [Promtail job, "static_configs: [{labels: {__path__: /a, b: c}}, {labels: {__path__: %}}]", /a, /b]
  Relative paths:
    - [Promtail job, "static_configs: [{labels: {__path__: %}}]", a, /a]
  Tenants in the labels of a source:
    - [Promtail job, "static_configs: [{labels: {__path__: /a, %: a}}]", __tenant_id__, tenant]
    - [Alloy source, 'loki.source.file "a" { targets = [{__path__ = "/a", % = "a"}]', __tenant_id__, tenant]
  Ends of lines:
    - [Promtail stage, "{%: {}}", docker, decolorize]
    - [Alloy stage, "stage.% { }", docker, decolorize]
    - &pods [Alloy source, 'loki.source.% "a" { targets = discovery.kubernetes.a.targets', kubernetes, file]
    - &events [Alloy source, 'loki.source.% "a" { ', kubernetes_events, journal]
  Discovery of pods:
    - [Promtail job, "%: [{}]", kubernetes_sd_configs, docker_sd_configs]
  Pods of other nodes: [*pods]
  Repeated events: [*events]
  Discovery of containers:
    - [Promtail job, "docker_sd_configs: [{%}]", "host: 'unix:///a.sock'", "directory: /a"]
  Stopped containers:
    - [Promtail job, "docker_sd_configs: [{filters: [{name: %, values: [running]}]}]", label, status]
  Added labels of containers:
    - [Promtail job, "docker_sd_configs: [{}], pipeline_stages: [%]", "", "{labeldrop: [filename, stream]}"]
    - [Promtail job, "docker_sd_configs: [{}], pipeline_stages: [{labelallow: [%]}]", stream, job]
  Networks of containers:
    - [Promtail job, "docker_sd_configs: [{}], relabel_configs: [{source_labels: [__meta_docker_%_name], target_label: a}]", network, container]
  Images of Docker containers:
    - - Alloy source
      - &rules 'discovery.relabel "a" { rule { % } }; loki.source.docker "a" { host = "unix:///a.sock"; targets = discovery.docker.a.targets; relabel_rules = discovery.relabel.a.rules'
      - 'source_labels = ["__meta_docker_container_image"]; target_label = "a"'
      - &name 'source_labels = ["__meta_docker_container_name"]; target_label = "a"'
  Dropped streams of containers:
    - [Alloy source, *rules, 'source_labels = ["a"]; action = "drop"', *name]
  Long lines and new labels of containers:
    - [Alloy source, "loki.source.%", 'docker "a" { host = "unix:///a.sock"; targets = discovery.docker.a.targets', 'journal "a" { ']
  Interval of the search for files:
    - [Alloy source, 'local.file_match "a" { path_targets = [{__path__ = "/a"}]; % }; loki.source.file "a" { targets = local.file_match.a.targets', 'sync_period = "1s"', ""]
  The job of the journal:
    - [Alloy source, 'loki.source.journal "a" { labels = {% = "a"}', job, team]
  Nanoseconds of syslog messages:
    - [Promtail job, "syslog: {listen_address: '127.0.0.1:1514', use_incoming_timestamp: %}", "true", "false"]
    - [Alloy source, 'loki.source.syslog "a" { listener { address = "127.0.0.1:1514"; use_incoming_timestamp = % }', "true", "false"]
  The agent's own log:
    - [Alloy source, 'logging { % }; loki.source.journal "a" { ', "write_to = [loki.write.a.receiver]", 'level = "info"']

  Replacements without a group:
    - [Promtail stage, "{match: {selector: '{a=\"b\"}', stages: [{replace: {expression: '%'}}]}}", "(?:a)", (a)]
    - [Alloy stage, 'stage.replace { expression = "%" }', a, (a)]
  Missing sources of drop:
    - [Promtail stage, "{drop: {source: a, expression: '%'}}", b*, b+]
    - [Promtail stage, "{drop: {source: a%}}", "", ", value: b"]
    - [Promtail stage, "{drop: {source: [%], value: b}}", "a, b", a]
    - [Alloy stage, 'stage.drop { source = "%"; value = "b" }', "a,b", a]
  Missing fields of JSON:
    - [Promtail stage, "{template: {source: a, template: b}}, {json: {expressions: {%: c}}}", a, b]
    - [Alloy stage, 'stage.regex { expression = "(?P<a>.)" }; stage.json { expressions = {% = "c"} }', a, b]
  Extracted values inside match:
    - [Promtail stage, "{static_labels: {x: z}}, {match: {selector: '{a=\"b\"}', stages: [{output: {source: %}}]}}", x, z]
    - [Alloy stage, 'stage.static_labels { values = {x = "z"} }; stage.match { selector = "{a=\"b\"}"; stage.output { source = "%" } }', x, z]
  A value and a label of one name:
    - [Promtail stage, "{static_labels: {x: z}}, {structured_metadata: {%: }}", x, z]
    - [Alloy stage, 'stage.static_labels { values = {x = "z"} }; stage.structured_metadata { values = {% = ""} }', x, z]
  Kept labels after tenant:
    - [Promtail stage, "{%: {source: a}}, {labelallow: [a]}", tenant, output]
    - [Alloy stage, 'stage.tenant { value = "a" }; stage.label_keep { values = ["%"] }', a, __tenant_id__]
  Lines that the container runtime has split:
    - [Promtail stage, "{%: {}}", cri, docker]
    - [Alloy stage, "stage.% { }", cri, docker]
  Order of packed fields:
    - [Promtail stage, "{%: {}}", pack, docker]
    - [Alloy stage, "stage.% { }", pack, docker]
  Equal timestamps:
    - [Promtail stage, "%", "{timestamp: {source: a, format: Unix}}", ""]
    - [Alloy stage, "%", 'stage.timestamp { source = "a"; format = "Unix" }', ""]
  Functions of templates:
    - [Promtail stage, "{template: {source: a, template: '%'}}", "{{ keys (dict) }}", "keys {{ .keys }}"]
    - [Alloy stage, 'stage.template { source = "a"; template = "{{ % .Value }}" }', urlParse, ToLower]
  Rules for secrets:
    - [Alloy logs, "%.receiver", loki.secretfilter.own, loki.write.a]
  Metrics of stages:
    - [Alloy stage, "%", 'stage.metrics { metric.counter { name = "a"; action = "inc"; prefix = "a_" } }', ""]
  Empty prefixes of metrics:
    - [Promtail stage, "{metrics: {a: {type: Counter, prefix: '%', config: {action: inc}}}}", "", a_]

  Labels of log receivers:
    - [Collector exporter, "otlphttp: {endpoint: 'http://a%'}", /otlp, ""]
    - [Alloy exporter, 'otlphttp "a" { client { endpoint = "http://a%" }', /otlp, ""]
  Positions without storage:
    - [Collector filelog, "%", "", "storage: file_storage"]
    - [Alloy filelog, "%", "", "storage = otelcol.storage.file.a.handler"]
  Unusual files:
    - [Collector receiver of logs, "%", "filelog: {include: [/a]}", "journald: {}"]
    - [Alloy receiver, "%", 'filelog "a" { include = ["/a"]', &otlp 'otlp "a" { grpc { }']
  Files that are no longer selected:
    - [Collector filelog, "%", "exclude_older_than: 1h", ""]
    - [Alloy filelog, "%", 'exclude_older_than = "1h"', ""]
  Compressed files:
    - [Collector filelog, "%", "compression: gzip", ""]
    - [Alloy filelog, "%", 'compression = "gzip"', ""]
  Numbers of records:
    - [Collector filelog, "include_file_record_number: true, start_at: %", end, beginning]
    - [Alloy filelog, "include_file_record_number = %", "true", "false"]
  Size of records:
    - [Collector filelog, "max_log_size: %", 17MiB, 16MiB]
    - [Alloy filelog, 'max_log_size = "%"', 17MiB, 16MiB]
  White space at the end of log records:
    - [Collector filelog, "encoding: %", utf-16le, utf-8]
    - [Alloy receiver, 'syslog "a" { tcp { listen_address = "127.0.0.1:1514" }; enable_octet_counting = %', "true", "false"]
  Names of syslog peers:
    - [Collector receiver of logs, "syslog: {protocol: rfc5424, udp: {listen_address: '127.0.0.1:1514', add_attributes: %}}", "true", "false"]
    - [Alloy receiver, 'syslog "a" { tcp { listen_address = "127.0.0.1:1514"; add_attributes = % }', "true", "false"]
  Syslog connections:
    - [Collector receiver of logs, "syslog: {protocol: rfc5424, %: {listen_address: '127.0.0.1:1514'}}", tcp, udp]
    - [Alloy receiver, 'syslog "a" { % { listen_address = "127.0.0.1:1514" }', tcp, udp]

  Times in expressions:
    - [Collector filelog, "operators: [{type: add, field: attributes.a, value: 'EXPR(%)'}]", now().Unix(), body]
    - [Alloy filelog, 'operators = [{type = "add", field = "attributes.a", value = "EXPR(%)"}]', now().Unix(), body]
  Syslog headers:
    - [Collector filelog, "operators: [%]", "{type: syslog_parser, protocol: rfc5424}", ""]
    - [Alloy receiver, "%", 'syslog "a" { udp { listen_address = "127.0.0.1:1514" }', *otlp]
  Formats of container runtimes:
    - [Collector filelog, "operators: [{type: container, format: %}]", crio, docker]
    - [Alloy filelog, 'operators = [{type = "container", format = "%"}]', containerd, docker]
  JSON arrays:
    - [Collector filelog, "operators: [{type: %}]", json_array_parser, json_parser]
    - [Alloy filelog, 'operators = [{type = "%"}]', json_array_parser, json_parser]
  Missing CSV headers:
    - [Collector filelog, "operators: [{type: csv_parser, %: 'a,b'}]", header_attribute, header]
    - [Alloy filelog, 'operators = [{type = "csv_parser", % = "a,b"}]', header_attribute, header]
  Invalid UTF-8:
    - [Collector filelog, "operators: [%]", "{type: regex_parser, regex: '(?P<a>.)'}", ""]
    - [Alloy filelog, "operators = [%]", '{type = "regex_parser", regex = "(?P<a>.)"}', ""]

  The agent's own metrics:
    - [Alloy scrape, &exporter "targets = prometheus.exporter.%.a.targets", self, unix]
  The Collector's own metrics:
    - [Collector receiver of metrics, "prometheus: {config: {scrape_configs: [{job_name: a, static_configs: [{targets: ['127.0.0.1:%']}]}]}}", "8888", "8889"]
  Built-in exporters: [[Alloy scrape, *exporter, unix, self]]
  Series of hosts: [[Alloy scrape, *exporter, unix, cadvisor]]
  Series of containers: [[Alloy scrape, *exporter, cadvisor, unix]]
  Instance of probes: [[Alloy scrape, *exporter, blackbox, unix]]
  Unusual targets of probes: [[Alloy scrape, *exporter, blackbox, unix]]
  StatsD: [[Alloy scrape, *exporter, statsd, unix]]
  Native histograms:
    - [Alloy scrape, 'targets = [{__address__ = "a:1"}]; scrape_native_histograms = %', "true", "false"]
    - - Alloy file
      - >-
        prometheus.remote_write "a" { endpoint { url = "http://a"; send_native_histograms = % } };
        prometheus.scrape "a" { targets = [{__address__ = "a:1"}]; scrape_native_histograms = true; forward_to = [prometheus.remote_write.a.receiver] }
      - "false"
      - "true"
  Descriptions and versions of receivers:
    - &host [Collector receiver of metrics, "%", "hostmetrics: {scrapers: {cpu: }}", "otlp: {protocols: {grpc: }}"]
  Failures of receivers: [*host]
  Root path of host metrics:
    - [Collector receiver of metrics, "hostmetrics: {scrapers: {cpu: }, %}", "root_path: /a", ""]
  Empty file systems:
    - [Collector receiver of metrics, "hostmetrics: {scrapers: {filesystem: {%}}}", "metrics: {system.filesystem.utilization: {enabled: true}}", ""]
  Statistics of kubelets:
    - [Collector receiver of metrics, "%", "kubeletstats: {auth_type: none, endpoint: 'http://a'}", "k8s_cluster: {}"]
  Leader election:
    - [Collector receiver of metrics, "k8s_cluster: {%}", "k8s_leader_elector: k8s_leader_elector", ""]

  Parallel pipelines:
    - [Collector pipelines, "traces: {receivers: [otlp], exporters: [otlphttp]}, traces/b: {receivers: [otlp], processors: [%], exporters: [otlphttp]}", batch, groupbyattrs]
  State of tenants: &cumulative
    - [Collector processor of metrics, "%: {}", deltatocumulative, groupbyattrs]
    - [Alloy processor, '% "a" { ', deltatocumulative, groupbyattrs]
  Accumulated histograms: *cumulative
  Time of sampling decisions:
    - [Collector processor, "tail_sampling: {policies: [{name: a, type: always_sample}], %: 1s}", decision_wait_after_root_received, decision_wait]
    - [Alloy processor, 'tail_sampling "a" { policy { name = "a"; type = "always_sample" }; drop_pending_traces_on_shutdown = %', "true", "false"]
  Inverted policies:
    - [Collector processor, "tail_sampling: {policies: [{name: a, type: always_sample}, {name: b, type: string_attribute, string_attribute: {key: a, values: [b], invert_match: %}}]}", "true", "false"]
    - [Alloy processor, 'tail_sampling "a" { policy { name = "a"; type = "always_sample" }; policy { name = "b"; type = "string_attribute"; string_attribute { key = "a"; values = ["b"]; invert_match = % } }', "true", "false"]
  Recorded probabilities:
    - [Collector processor, "tail_sampling: {policies: [{name: a, type: probabilistic, probabilistic: {sampling_percentage: 1}}], %}", "", "record_probability: false"]
    - [Alloy processor, 'tail_sampling "a" { policy { name = "a"; % }', 'type = "probabilistic"; probabilistic { sampling_percentage = 1 }', 'type = "always_sample"']
  Items that were sampled before:
    - [Collector processor, "%", "probabilistic_sampler: {sampling_percentage: 1}", "batch: {}"]
    - [Alloy processor, "%", 'probabilistic_sampler "a" { sampling_percentage = 1', 'batch "a" { ']
  Access to pods:
    - [Collector processor, "k8sattributes: {auth_type: %}", kubeConfig, serviceAccount]
    - [Alloy processor, 'k8sattributes "a" { %', 'pod_delete_grace_period = "1h"', ""]
  Pod metadata right after the start:
    - [Collector processor, "k8sattributes: {wait_for_metadata: %}", "true", "false"]
    - [Alloy processor, 'k8sattributes "a" { wait_for_metadata = %', "true", "false"]
  Detected host names:
    - [Collector processor, "resourcedetection: {detectors: [%]}", system, env]
    - [Alloy processor, 'resourcedetection "a" { detectors = ["%"]', system, env]
  Instance of span metrics:
    - [Collector pipelines, "traces: {receivers: [otlp], exporters: [%]}, metrics: {receivers: [%], exporters: [otlphttp]}", spanmetrics, spanmetrics/b]
    - [Alloy connector, 'spanmetrics "a" { histogram { explicit { } }; include_collector_instance_id = %; output { metrics', "true", "false"]
  Host information:
    - [Alloy connector, '% "a" { output { metrics', host_info, servicegraph]
  Logs of spans:
    - [Alloy connector, "%", 'spanlogs "a" { spans = true; output { logs', 'servicegraph "a" { output { metrics']

  Addresses in Zipkin spans:
    - [Collector receiver of traces, "%", "zipkin: {}", "otlp: {protocols: {grpc: }}"]
    - [Alloy receiver, "%", 'zipkin "a" { ', *otlp]
  Retries and queues:
    - [Promtail client, "backoff_config: {%}", "max_retries: 1", "min_period: 1s"]
    - [Alloy logs, "loki.write.%.receiver", limited, a]
    - [Collector exporter, "otlphttp: {endpoint: 'http://a', %}", "retry_on_failure: {max_elapsed_time: 1m}", ""]
  Unencrypted gRPC:
    - [Collector exporter, "otlp: {endpoint: 'http://a:1', tls: {insecure: %}}", "false", "true"]
    - [Alloy exporter, 'otlp "a" { client { endpoint = "%://a:1" }', http, https]
  Load balancing of gRPC:
    - [Collector exporter, "%: {endpoint: 'https://a:1'}", otlp, otlphttp]
    - [Alloy exporter, '% "a" { client { endpoint = "https://a:1" }', otlp, otlphttp]
  Proxies:
    - [Collector exporter, "otlphttp: {endpoint: 'http://a', %}", "", "proxy_url: 'http://b'"]
    - [Alloy exporter, 'otlphttp "a" { client { endpoint = "http://a"; % }', "", 'proxy_url = "http://b"']
  Trusted CAs and ciphers:
    - [Collector exporter, "otlphttp: {endpoint: 'https://a', tls: {ca_file: ../../../tests/fixtures/certificates/authority.pem, include_system_ca_certs_pool: %}}", "false", "true"]
    - [Alloy exporter, 'otlp "a" { client { endpoint = "a:1"; tls { % } }', 'curve_preferences = ["P256"]', ""]
  Compression:
    - [Collector exporter, "otlphttp: {endpoint: 'http://a', compression: %}", zlib, zstd]
    - [Alloy exporter, 'otlphttp "a" { client { endpoint = "http://a"; compression = "%" }', zlib, zstd]
  Hints for Loki:
    - [Collector exporter, "%: {endpoint: 'http://a'}", loki, otlphttp]
    - - Alloy file
      - >-
        otelcol.receiver.filelog "a" { include = ["/a"]; attributes = {"%" = "a"}; output { logs = [otelcol.exporter.loki.a.input] } };
        otelcol.exporter.loki "a" { forward_to = [loki.write.a.receiver] }; loki.write "a" { endpoint { url = "http://a" } }
      - loki.tenant
      - team
  Formats for Prometheus:
    - [Collector exporter of metrics, "%", "prometheus: {endpoint: '127.0.0.1:8889'}", "otlphttp: {endpoint: 'http://a'}"]
  Suffixes of metrics:
    - [Collector exporter of metrics, "prometheus: {endpoint: '127.0.0.1:8889', add_metric_suffixes: %}", "false", "true"]
  Labels of scopes:
    - - Alloy file
      - >-
        otelcol.receiver.otlp "a" { grpc { }; output { metrics = [otelcol.exporter.prometheus.a.input] } };
        otelcol.exporter.prometheus "a" { %; forward_to = [prometheus.remote_write.a.receiver] };
        prometheus.remote_write "a" { endpoint { url = "http://a" } }
      - include_scope_labels = true
      - ""

  References inside variables:
    - [Collector filelog, "attributes: {a: '${env:TREFOIL_UNSET_EXAMPLE:-%}'}", a$$b, a$b]
  Variables without braces:
    - [Promtail client expanded, "tenant_id: '%'", $TREFOIL_UNSET_EXAMPLE, "${TREFOIL_UNSET_EXAMPLE} $$A $unset_example"]
  Doubled backslashes:
    - [Promtail client expanded, "bearer_token: '%'", 'a\\b', 'a\b']
