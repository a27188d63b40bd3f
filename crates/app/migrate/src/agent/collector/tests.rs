use super::*;
use crate::agent::Collector;

fn refused(yaml: &str) -> Vec<String> {
    let effects = translate(&config::yaml::parse(yaml).unwrap()).effects;
    let refused = effects.into_iter().filter(|(_, effect)| matches!(effect, KeyEffect::Refused(_)));
    refused.map(|(key, _)| key).collect()
}

/// The clients without their names in the disk buffer. None of them may pass on the tenant of a sender.
fn servers(settings: &serde_json::Map<String, Value>) -> Value {
    let mut clients = settings["clients"].clone();
    for client in clients.as_array_mut().unwrap().iter_mut().filter_map(Value::as_object_mut) {
        assert_eq!(client.remove("forward_tenant"), Some(false.into()));
        client.remove("former_names");
        client.remove("components");
    }
    clients
}

/// A file with `components` and the pipelines `traces` and `traces/copy`, which have the receiver `otlp`.
fn of_traces(components: &str, first: &str, second: &str) -> String {
    format!(
        "{{receivers: {{otlp: {{protocols: {{grpc: }}}}}}, exporters: {{otlphttp/a: {{endpoint: 'http://a'}}, otlphttp/b: {{endpoint: \
         'http://b'}}}}, {components}, service: {{pipelines: {{traces: {{receivers: [otlp], {first}}}, traces/copy: {{receivers: \
         [otlp], {second}}}}}}}}}"
    )
}

#[test]
fn pipelines_have_their_own_exporters() {
    let both = ["exporters: [otlphttp/a]", "exporters: [otlphttp/b]"];
    let parsed = |yaml: &str| translate(&config::yaml::parse(yaml).unwrap()).settings;
    let settings = parsed(&of_traces("processors: {}", both[0], both[1]));
    assert_eq!(settings["otlp"].get("send_to"), None, "the receiver sends to both");
    let logs = "
receivers: {filelog/a: {include: [/a]}, filelog/b: {include: [/b]}}
exporters: {loki/a: {endpoint: 'http://a/x'}, loki/b: {endpoint: 'http://b/x'}, debug: }
service: {pipelines: {logs/a: {receivers: [filelog/a], exporters: [loki/a, debug]}, logs/b: {receivers: [filelog/b], exporters: [EXPORTERS]}}}
";
    let settings = parsed(&logs.replace("EXPORTERS", "loki/b"));
    let jobs = &settings["scrape_configs"];
    assert_eq!(
        (&jobs[0]["send_to"], &jobs[1]["send_to"]),
        (&json!(["exporters.loki/a"]), &json!(["exporters.loki/b"]))
    );
    assert_eq!(settings["processors"][1]["send_to"], json!({"logs": ["http://b/x"]}));
    let settings = parsed(&logs.replace("EXPORTERS", "loki/a"));
    assert_eq!(settings["scrape_configs"][1]["send_to"], json!(["exporters.loki/a"]));
    let sampler = "processors: {probabilistic_sampler: {sampling_percentage: 1}}";
    let sampled = "processors: [probabilistic_sampler], exporters: [otlphttp/b]";
    let settings = parsed(&of_traces(sampler, both[0], sampled));
    assert_eq!(settings["otlp"]["send_to"]["traces"], json!(["http://a", "probabilistic_sampler"]));
    assert_eq!(settings["processors"][0]["send_to"], json!({"traces": ["http://b"]}));
    let first = "processors: [probabilistic_sampler], exporters: [otlphttp/a]";
    let settings = parsed(&of_traces(sampler, first, sampled));
    assert_eq!(settings["processors"][1]["name"], "probabilistic_sampler in traces/copy");
    let tail = "processors: {tail_sampling: {policies: [{type: always_sample}]}}";
    let sampled = "processors: [tail_sampling], exporters: [otlphttp/b]";
    assert_eq!(
        parsed(&of_traces(tail, both[0], sampled))["otlp"]["send_to"]["traces"],
        json!(["http://a", "tail_sampling"])
    );
}

#[test]
fn removal_and_choices_are_kept_or_refused() {
    for (settings, key) in [
        ("redaction: {allow_all_keys: true}", ""),
        ("transform: {log_statements: ['delete_key(attributes, \"a\")']}", ""),
        ("filter: {traces: {span: ['true']}}", ""),
        ("attributes: {actions: [{key: a, action: insert, value: b}, {key: password, action: delete}]}", ""),
        ("resource: {attributes: [{key: a, action: hash}]}", ""),
        ("tail_sampling: {policies: [{name: a, type: span_count, span_count: {min_spans: 2}}]}", ""),
        ("logdedup: {}", "processors.logdedup"),
        ("batch: {}", ""),
    ] {
        let name = settings.split(':').next().unwrap();
        let way = format!("processors: [{name}], exporters: [otlphttp/a]");
        let file = of_traces(&format!("processors: {{{settings}}}"), &way, &way);
        let expected: Vec<&str> = Some(key).filter(|key| !key.is_empty()).into_iter().collect();
        assert_eq!(refused(&file), expected, "{settings}");
        let translated = translate(&config::yaml::parse(&file).unwrap()).settings;
        let processors = translated.get("processors").and_then(Value::as_array).map_or(0, Vec::len);
        // One for each pipeline.
        assert_eq!(processors, if key.is_empty() && name != "batch" { 2 } else { 0 }, "{settings}");
        let file = crate::agent::parse(&translated.into()).unwrap();
        agent::runtime::check(&file.config, agent::stage::reject_filters).unwrap();
    }
    let logs = "{receivers: {RECEIVER}, exporters: {loki: {endpoint: 'http://a/x'}}, service: {pipelines: {logs: {receivers: [NAME], \
                exporters: [loki]}}}}";
    for (settings, is_refused) in [
        ("filelog: {include: [/a]}", false),
        ("filelog: {include: [/a], exclude_older_than: 24h}", false),
        ("filelog: {include: [/a], operators: [{type: remove, field: attributes.a}]}", false),
        (
            "filelog: {include: [/a], operators: [{type: remove, field: attributes.a, if: 'body == 1'}]}",
            false,
        ),
        ("filelog: {include: [/a], operators: [{type: retain, fields: [body]}]}", false),
        ("journald: {units: [ssh], matches: [{_UID: '0', _PID: '1'}, {_UID: '2'}], priority: err}", false),
        ("journald: {grep: secret}", false),
        ("journald: {grap: secret}", true),
        ("filelog: {include: [/a], operators: [{type: remove, feld: body}]}", true),
        ("otlp: {protocols: {http: {tls: {cert_file: a}}}}", false),
        ("otlp: {protocols: {http: {tls: {client_ca: a}}}}", true),
        ("otlp: {protocols: {grpc: {auth: {authenticator: x}}}}", true),
    ] {
        let name = settings.split(':').next().unwrap();
        let file = logs.replace("RECEIVER", settings).replace("NAME", name);
        let translated = translate(&config::yaml::parse(&file).unwrap()).settings;
        let is_invalid = || {
            name != "otlp"
                && agent::runtime::check(
                    &crate::agent::parse(&translated.into()).unwrap().config,
                    agent::stage::reject_filters,
                )
                .is_err()
        };
        assert_eq!(!refused(&file).is_empty() || is_invalid(), is_refused, "{settings}");
    }
}

#[test]
fn the_components_of_pipelines_are_translated() {
    let file: Value = config::yaml::parse(
        "
receivers:
  otlp: {protocols: {grpc: , http: {endpoint: '0.0.0.0:4318'}}}
  filelog/app: {include: [/a/*.log], exclude: [/a/x.log, /a/y.log], multiline: {line_start_pattern: '^a'}}
  hostmetrics: {collection_interval: 30s}
  unused: {}
processors: {batch: , transform: {}}
exporters:
  otlphttp: {endpoint: 'http://logs:3100/otlp'}
  prometheusremotewrite: {endpoint: 'http://mimir/api/v1/push'}
service:
  pipelines:
    logs: {receivers: [otlp, filelog/app], processors: [batch, transform], exporters: [otlphttp]}
    metrics: {receivers: [hostmetrics], exporters: [prometheusremotewrite]}
",
    )
    .unwrap();
    assert_eq!(Collector::of(&file), Some(Collector::OpenTelemetry));
    let Translation { settings, effects, .. } = translate(&file);
    // Metrics that clients send there are in no pipeline.
    let to = json!({"logs": ["transform"], "metrics": [], "traces": []});
    let mut port =
        json!({"listen_address": "::", "http_port": 4318, "include_metadata": false, "send_to": to});
    assert_eq!(settings["otlp"], port);
    port = json!({"name": "otlp 2", "listen_address": "localhost", "grpc_port": 4317, "include_metadata": false, "send_to": to});
    assert_eq!(settings["receivers"][0], port);
    let clients = json!([
        {"otlp_url": "http://logs:3100/otlp", "signals": ["logs"]},
        {"url": "http://mimir", "metrics_url": "http://mimir/api/v1/push", "signals": ["metrics"]},
    ]);
    assert_eq!(servers(&settings), clients);
    let job = &settings["scrape_configs"][0];
    assert_eq!(job["job_name"], "filelog/app");
    assert_eq!(job["receiver"], json!({"type": "filelog", "settings": file["receivers"]["filelog/app"]}));
    assert_eq!(settings["sources"][0]["settings"]["collection_interval"], "30s");
    let effect = |name: &str| &effects.iter().find(|(key, _)| key == name).unwrap().1;
    assert!(matches!(effect("processors.batch"), KeyEffect::NotNeeded(_)));
    assert!(matches!(effect("processors.transform"), KeyEffect::UsedAs(_)));
    assert!(matches!(effect("receivers.unused"), KeyEffect::NotNeeded(_)));
    assert_eq!(effects.len(), 8, "{effects:?}");
}

#[test]
fn each_port_has_its_own_address_and_origins() {
    let file: Value = config::yaml::parse(
        "
receivers:
  jaeger: {protocols: {grpc: , thrift_compact: {endpoint: '0.0.0.0:6000'}, thrift_binary: }}
  otlp: {protocols: {grpc: }}
  zipkin: {cors: {allowed_origins: ['http://shop.example']}}
  zipkin/2: {endpoint: 'localhost:9412'}
exporters: {otlphttp: {endpoint: 'http://traces:4318'}}
service: {pipelines: {traces: {receivers: [jaeger, otlp, zipkin, zipkin/2], exporters: [otlphttp]}}}
",
    )
    .unwrap();
    let Translation { settings, effects, .. } = translate(&file);
    let ports = json!({
        "listen_address": "localhost", "jaeger_grpc_port": 14250, "jaeger_binary_port": 6832, "grpc_port": 4317, "zipkin_port": 9412,
        "include_metadata": false,
    });
    assert_eq!(settings["otlp"], ports);
    let others = json!([
        {"name": "jaeger", "listen_address": "::", "jaeger_udp_port": 6000, "include_metadata": false},
        {
            "name": "zipkin", "listen_address": "localhost", "zipkin_port": 9411, "include_metadata": false,
            "allowed_origins": ["http://shop.example"],
        },
    ]);
    assert_eq!(settings["receivers"], others);
    assert!(effects.iter().all(|(_, effect)| matches!(effect, KeyEffect::UsedAs(_))), "{effects:?}");
}

#[test]
fn servers_of_otlp_get_all_signals() {
    let file: Value = config::yaml::parse(
        "
receivers: {otlp: {protocols: {grpc: }}}
exporters: {otlp_grpc: {endpoint: 'gateway:4317'}, otlp_http: {endpoint: 'https://logs.example/otlp'}}
service:
  pipelines:
    logs: {receivers: [otlp], exporters: [otlp_grpc, otlp_http]}
    traces: {receivers: [otlp], exporters: [otlp_grpc]}
",
    )
    .unwrap();
    let clients = json!([
        {"otlp_url": "https://gateway:4317", "otlp_protocol": "grpc", "signals": ["logs", "traces"]},
        {"otlp_url": "https://logs.example/otlp", "signals": ["logs"]},
    ]);
    assert_eq!(servers(&translate(&file).settings), clients);
}

#[test]
fn servers_without_encryption_are_reached_without_it() {
    for (insecure, url) in [
        ("true", "http://gateway:4317"),
        ("yes", "http://gateway:4317"),
        ("True", "http://gateway:4317"),
        ("false", "https://gateway:4317"),
    ] {
        let text = format!(
            "{{receivers: {{otlp: {{protocols: {{grpc: }}}}}}, exporters: {{otlp: {{endpoint: 'gateway:4317', tls: {{insecure: \
             {insecure}}}}}}}, service: {{pipelines: {{logs: {{receivers: [otlp], exporters: [otlp]}}}}}}}}"
        );
        let settings = translate(&config::yaml::parse(&text).unwrap()).settings;
        assert_eq!(settings["clients"][0]["otlp_url"], url, "{insecure}");
    }
}

#[test]
fn each_server_gets_its_own_credentials() {
    let file: Value = config::yaml::parse(
        "
receivers: {otlp: {protocols: {grpc: }}, filelog: {include: [/a], operators: [{type: container}, {type: uri_parser}]}}
processors:
  tail_sampling:
    policies:
      - {name: a, type: probabilistic, probabilistic: {sampling_percentage: 25}}
      - {name: b, type: probabilistic, probabilistic: {sampling_percentage: 10}}
      - {name: c, type: status_code, status_code: {status_codes: [ERROR]}}
      - {name: d, type: string_attribute, string_attribute: {key: a, values: [b]}}
exporters:
  otlphttp/traces: {endpoint: 'https://traces/otlp', auth: {authenticator: basicauth/traces}}
  loki: {endpoint: 'https://logs/loki/api/v1/push', auth: {authenticator: bearertokenauth}, tls: {ca_file: /ca}}
  otlphttp/signed: {endpoint: 'https://aws', auth: {authenticator: sigv4auth}}
extensions:
  basicauth/traces: {client_auth: {username: '7', password: '${env:TOKEN}'}}
  bearertokenauth: {token: pa$$word}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [tail_sampling], exporters: [otlphttp/traces, otlphttp/signed]}
    logs: {receivers: [filelog], exporters: [loki]}
",
    )
    .unwrap();
    let Translation { settings, effects, .. } =
        translate(&providers::Providers::new(&|_| Some("t".to_owned())).resolve(&file).unwrap());
    let clients = json!([
        {
            "url": "https://logs/loki/api/v1/push", "signals": ["logs"], "tls_config": {"ca_file": "/ca"},
            "authorization": {"credentials": "pa$word"},
        },
        {"otlp_url": "https://aws", "signals": ["traces"]},
        {
            "otlp_url": "https://traces/otlp", "signals": ["traces"],
            "basic_auth": {"username": "7", "password": "t"},
        },
    ]);
    assert_eq!(servers(&settings), clients);
    assert_eq!(settings["processors"][0]["settings"], file["processors"]["tail_sampling"]);
    let effect = |name: &str| &effects.iter().find(|(key, _)| key == name).unwrap().1;
    assert!(matches!(effect("exporters.otlphttp/signed.auth.authenticator"), KeyEffect::Refused(_)));
    assert!(matches!(effect("receivers.filelog"), KeyEffect::UsedAs(_)));
}

#[test]
fn requests_with_other_credentials() {
    let file = config::yaml::parse(
        "
receivers: {otlp: {protocols: {grpc: }}}
exporters:
  loki: {endpoint: 'https://logs/loki/api/v1/push', auth: {authenticator: oauth2client}}
  prometheusremotewrite: {endpoint: 'https://aps/api/v1/remote_write', auth: {authenticator: sigv4auth}}
extensions:
  oauth2client: {client_id: c, client_secret: s, token_url: 'https://tokens', scopes: [a], timeout: 2s}
  sigv4auth: {region: eu-west-1, service: aps, assume_role: {arn: r}}
service:
  pipelines:
    logs: {receivers: [otlp], exporters: [loki]}
    metrics: {receivers: [otlp], exporters: [prometheusremotewrite]}
",
    )
    .unwrap();
    let Translation { settings, .. } = translate(&file);
    let oauth2 =
        json!({"client_id": "c", "client_secret": "s", "token_url": "https://tokens", "scopes": ["a"]});
    assert_eq!(settings["clients"][0]["oauth2"], oauth2);
    assert_eq!(settings["clients"][1]["sigv4"], json!({"region": "eu-west-1", "role_arn": "r"}));
}

#[test]
fn metrics_have_the_form_of_their_server() {
    let file: Value = config::yaml::parse(
        "
receivers:
  otlp: {protocols: {grpc: }}
  prometheus: {config: {scrape_configs: [{job_name: web, static_configs: [{targets: ['a:1']}]}]}}
connectors: {forward: }
exporters:
  otlphttp: {endpoint: 'http://traces:4318'}
  prometheusremotewrite: {endpoint: 'http://mimir/api/v1/push', external_labels: {zone: a}, namespace: shop}
service:
  pipelines:
    metrics/in: {receivers: [otlp], exporters: [forward]}
    metrics: {receivers: [forward, prometheus], exporters: [prometheusremotewrite, otlphttp]}
",
    )
    .unwrap();
    let Translation { settings, .. } = translate(&file);
    let names: Vec<_> = settings["processors"]
        .as_array()
        .unwrap()
        .iter()
        .map(|step| (step["name"].clone(), step["type"].clone()))
        .collect();
    let exporter = json!("exporters.prometheusremotewrite");
    assert_eq!(
        names,
        [
            (json!("series for exporters.prometheusremotewrite"), json!("prometheus")),
            (exporter.clone(), json!("otlp")),
            (json!("metrics for exporters.otlphttp"), json!("otlp")),
        ]
    );
    // As in the Collector, samples pass through OTLP on the way to both exporters.
    let web = json!([exporter, "metrics for exporters.otlphttp"]);
    assert_eq!(settings["prometheus"]["send_to"]["web"], web);
    let received = json!(["exporters.prometheusremotewrite", "http://traces:4318"]);
    assert_eq!(settings["otlp"]["send_to"]["metrics"], received);
    let file = crate::agent::parse(&settings.into()).unwrap();
    agent::runtime::check(&file.config, agent::stage::reject_filters).unwrap();
}

#[test]
fn connectors_need_both_ends() {
    let file =
        of_traces("connectors: {spanmetrics: {}}", "exporters: [spanmetrics]", "exporters: [otlphttp/a]");
    assert_eq!(refused(&file), ["connectors.spanmetrics"]);
    let file = file.replace(
        "pipelines: {",
        "pipelines: {metrics: {receivers: [spanmetrics], exporters: [otlphttp/b]}, ",
    );
    let settings = translate(&config::yaml::parse(&file).unwrap()).settings;
    assert_eq!(settings["processors"][0]["send_to"], json!({"metrics": ["http://b"]}));
}

#[test]
fn receivers_with_other_ways_have_other_names() {
    let file = "{receivers: {jaeger: {protocols: {grpc: }}, otlp: {protocols: {http: }}}, exporters: {otlphttp: {endpoint: 'http://a'}}, \
        processors: {resource: {attributes: [{key: a, action: delete}]}}, service: {pipelines: {traces: {receivers: [jaeger, otlp], \
        exporters: [otlphttp]}, logs: {receivers: [otlp], processors: [resource], exporters: [otlphttp]}}}}";
    let settings = Value::from(translate(&config::yaml::parse(file).unwrap()).settings);
    let config = crate::agent::parse(&settings).unwrap().config;
    assert_eq!(config.receivers.len(), 1);
    agent::runtime::check(&config, agent::stage::reject_filters).unwrap();
}

#[test]
fn the_port_of_the_collectors_own_metrics_is_named() {
    for (metrics, is_named) in
        [("{address: '0.0.0.0:8888'}", true), ("{readers: [{}]}", true), ("{level: basic}", false)]
    {
        let file = config::yaml::parse(&format!("service: {{telemetry: {{metrics: {metrics}}}}}")).unwrap();
        let effects = translate(&file).effects;
        let is_ignored = |(key, effect): &(String, KeyEffect)| {
            key == "service.telemetry.metrics" && matches!(effect, KeyEffect::Ignored(_))
        };
        assert_eq!(effects.iter().any(is_ignored), is_named, "{metrics}");
    }
}
