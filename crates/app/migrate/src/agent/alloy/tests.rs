mod mutations;

use super::AlloyEnvironment;
use super::{Path, Translation, syntax};
use crate::agent::{expand_texts, parse};
use crate::effect::KeyEffect;
use anyhow::Result;
use serde_json::{Value, json};
use std::collections::BTreeMap;

fn translate(text: &str, hostname: &str) -> Result<Translation> {
    super::translate(
        &syntax::parse(text)?,
        Path::new(""),
        AlloyEnvironment { hostname, modules: Path::new("") },
    )
}

/// Whether the agent starts with the settings.
fn check(settings: Value) {
    let file = parse(&settings).unwrap();
    agent::runtime::check(&file.config, agent::stage::reject_filters).unwrap();
}

const NODE: &str = r#"
logging { level = "info" }

local.file_match "shop" {
    path_targets = [{"__path__" = "/srv/shop/*.log", "app" = "shop"}]
}
loki.source.file "shop" {
    targets    = local.file_match.shop.targets
    forward_to = [loki.process.shop.receiver]
}
loki.process "shop" {
    stage.json { expressions = {level = "", at = "time"} }
    stage.labels { values = {level = ""} }
    stage.match {
        selector = "{level=\"debug\"}"
        stage.drop { longer_than = "1KB" }
    }
    stage.metrics {
        metric.counter {
            name      = "lines_total"
            match_all = true
            action    = "inc"
        }
    }
    forward_to = [loki.relabel.shop.receiver]
}
loki.relabel "shop" {
    forward_to = [loki.write.shop.receiver]
    rule {
        source_labels = ["app"]
        target_label  = "service"
    }
}
loki.write "shop" {
    endpoint {
        url       = "http://" + sys.env("LOKI") + "/loki/api/v1/push"
        tenant_id = "shop"
        basic_auth {
            username = "u"
            password = local.file.password.content
        }
    }
    external_labels = {zone = "a"}
}
local.file "password" { filename = "/etc/password" }
discovery.kubernetes "pods" {
    role = "pod"
    selectors {
        role  = "pod"
        label = "app=web"
    }
}
discovery.relabel "pods" {
    targets = discovery.kubernetes.pods.targets
    rule {
        source_labels = ["__meta_kubernetes_pod_label_app"]
        target_label  = "app"
    }
}
loki.source.kubernetes "pods" {
    targets    = discovery.relabel.pods.output
    forward_to = [loki.write.shop.receiver]
}
prometheus.exporter.unix "node" { }
prometheus.scrape "node" {
    targets    = array.concat(prometheus.exporter.unix.node.targets, [{"__address__" = "localhost:8080", job = "web"}])
    forward_to = [prometheus.remote_write.mimir.receiver]
}
prometheus.remote_write "mimir" {
    endpoint { url = "http://mimir:9009/api/v1/push" }
}
otelcol.receiver.otlp "default" {
    http { }
    grpc { endpoint = "127.0.0.1:4317" }
    output { traces = [otelcol.processor.tail_sampling.default.input] }
}
otelcol.processor.tail_sampling "default" {
    decision_wait = "5s"
    policy {
        name = "slow"
        type = "latency"
        latency { threshold_ms = 500 }
    }
    policy {
        name = "some"
        type = "probabilistic"
        probabilistic { sampling_percentage = 10 }
    }
    output { traces = [otelcol.exporter.otlp.tempo.input] }
}
otelcol.exporter.otlp "tempo" {
    client {
        endpoint = "tempo:4317"
        auth     = otelcol.auth.basic.tempo.handler
        tls { insecure = true }
    }
}
otelcol.auth.basic "tempo" {
    username = "7"
    password = "secret"
}
pyroscope.write "profiles" { }
"#;

#[test]
fn sources_stages_and_servers_are_translated() {
    let Translation { settings, effects, .. } = translate(NODE, "node").unwrap();
    let clients = json!([
        {
            "url": "http://${LOKI}/loki/api/v1/push", "tenant_id": "shop", "external_labels": {"zone": "a"},
            "basic_auth": {"username": "u", "password_file": "/etc/password"}, "signals": ["logs"],
        },
        {
            "url": "http://mimir:9009", "metrics_url": "http://mimir:9009/api/v1/push",
            "signals": ["metrics"],
        },
        {
            "otlp_url": "http://tempo:4317", "otlp_protocol": "grpc", "signals": ["traces"],
            "former_names": ["http://tempo:4318"], "forward_tenant": false,
            "basic_auth": {"username": "7", "password": "secret"},
        },
    ]);
    let mut found = settings["clients"].clone();
    for client in found.as_array_mut().unwrap() {
        assert!(client.as_object_mut().unwrap().remove("components").is_some());
    }
    assert_eq!(found, clients);
    let shop = &settings["scrape_configs"][0];
    let labels = json!([{"labels": {"__path__": "/srv/shop/*.log", "app": "shop"}}]);
    assert_eq!((&shop["job_name"], &shop["static_configs"]), (&json!("loki.source.file.shop"), &labels));
    let stages = json!([
        {"json": {"expressions": {"level": "", "at": "time"}}},
        {"labels": {"level": ""}},
        {"match": {"selector": "{level=\"debug\"}", "stages": [{"drop": {"longer_than": "1KB"}}]}},
        {"metrics": {"lines_total": {"type": "Counter", "config": {"match_all": true, "action": "inc"}, "prefix": "loki_process_custom_"}}},
        {"relabel": [{"source_labels": ["app"], "target_label": "service"}]},
    ]);
    assert_eq!(shop["pipeline_stages"], stages);
    let pods = &settings["scrape_configs"][1];
    assert_eq!(pods["kubernetes_sd_configs"][0]["selectors"][0]["label"], "app=web");
    assert_eq!(pods["relabel_configs"][0]["target_label"], "app");
    let web = &settings["prometheus"]["scrape_configs"][0]["static_configs"];
    assert_eq!(*web, json!([{"targets": ["localhost:8080"], "labels": {"job": "web"}}]));

    let sampling =
        settings["processors"].as_array().unwrap().iter().find(|step| step["type"] == "tail_sampling");
    assert_eq!(sampling.unwrap()["settings"]["decision_wait"], "5s");
    assert_eq!(
        (&settings["otlp"]["http_port"], &settings["host_metrics"]["enabled"]),
        (&json!(4318), &json!(true))
    );

    let ignored: Vec<&str> = effects
        .iter()
        .filter(|(_, effect)| matches!(effect, KeyEffect::Ignored(_)))
        .map(|(name, _)| name.as_str())
        .collect();
    assert_eq!(ignored, ["pyroscope.write.profiles"], "{effects:?}");
    let mut settings = Value::Object(settings);
    expand_texts(&mut settings, &BTreeMap::new());
    let file = parse(&settings).unwrap();
    agent::runtime::check(&file.config, agent::stage::reject_filters).unwrap();
}

#[test]
fn a_byte_order_mark_is_skipped() {
    assert_eq!(syntax::parse(&format!("\u{feff}{NODE}")).unwrap(), syntax::parse(NODE).unwrap());
}

#[test]
fn a_file_cannot_name_itself() {
    let parts = r#"local.file "x" { filename = local.file.x.content + local.file.x.content }
        loki.source.journal "j" { path = local.file.x.content }"#;
    assert!(refused(parts).contains(&"local.file.x.content".to_owned()));
}

#[test]
fn strange_files_are_refused_or_translated_in_part() {
    // Each list names the next one several times.
    let mut text = String::from("loki.source.file \"x\" { targets = discovery.relabel.a0.output }\n");
    for n in 0..30 {
        let next = format!("discovery.relabel.a{}.output", n + 1);
        text += &format!("discovery.relabel \"a{n}\" {{ targets = array.concat({next}, {next}) }}\n");
    }
    let effects = translate(&text, "node").unwrap().effects;
    assert!(effects.iter().any(|(name, _)| name.contains("too many parts")), "{effects:?}");
    for name in ["metric.", "metric.\u{e9}t\u{e9}", "metric.counter"] {
        let text = format!(
            "loki.source.file \"x\" {{ forward_to = [loki.process.x.receiver] }}
            loki.process \"x\" {{ stage.metrics {{ {name} {{ name = \"n\" }} }} }}"
        );
        translate(&text, "node").unwrap();
    }
}

#[test]
fn credentials_of_clouds_are_translated() {
    let text = r#"
discovery.azure "machines" {
    subscription_id = "s"
    oauth {
        client_id     = "c"
        client_secret = "x"
        tenant_id     = "t"
    }
}
prometheus.scrape "machines" {
    targets    = discovery.azure.machines.targets
    forward_to = [prometheus.remote_write.amazon.receiver]
}
prometheus.remote_write "amazon" {
    endpoint {
        url = "https://aps-workspaces.eu-west-1.amazonaws.com/workspaces/w/api/v1/remote_write"
        sigv4 { region = "eu-west-1" }
    }
}
"#;
    let Translation { settings, .. } = translate(text, "node").unwrap();
    let machines = &settings["prometheus"]["scrape_configs"][0]["azure_sd_configs"];
    let expected = json!([{
        "subscription_id": "s", "client_id": "c", "client_secret": "x", "tenant_id": "t", "authentication_method": "OAuth",
    }]);
    assert_eq!(*machines, expected);
    assert_eq!(settings["clients"][0]["sigv4"], json!({"region": "eu-west-1"}));
    let file = parse(&Value::Object(settings)).unwrap();
    agent::runtime::check(&file.config, agent::stage::reject_filters).unwrap();
}

/// Names of rejected parts in a file with a source, a server `a`, and `parts`.
fn refused(parts: &str) -> Vec<String> {
    let text = format!(
        "loki.source.file \"f\" {{ targets = [{{\"__path__\" = \"/a\"}}]\n forward_to = [FIRST] }}
         loki.write \"a\" {{ endpoint {{ url = \"http://a\" }} }}\n{parts}"
    );
    let first = if parts.contains("first") { "loki.process.first.receiver" } else { "loki.write.a.receiver" };
    let effects = translate(&text.replace("FIRST", first), "node").unwrap().effects;
    let refused = effects.into_iter().filter(|(_, effect)| matches!(effect, KeyEffect::Refused(_)));
    refused.map(|(name, _)| name).collect()
}

#[test]
fn parts_that_remove_or_choose_data_are_refused() {
    let to_a = "forward_to = [loki.write.a.receiver]";
    let other = "loki.source.journal \"j\" { forward_to = [loki.write.b.receiver] }\n loki.write \"b\" { endpoint { url = \"http://b\" } }";
    let filtered = format!(
        "loki.process \"first\" {{ forward_to = [loki.secretfilter.s.receiver] }}\n loki.secretfilter \"s\" {{ {to_a} }}"
    );
    for (parts, expected) in [
        (String::new(), vec![]),
        (format!("loki.process \"first\" {{ {to_a}\n stage.luhn {{ }} }}"), vec![]),
        (
            format!("loki.process \"first\" {{ {to_a}\n stage.drop {{ expresion = \"a\" }} }}"),
            vec!["loki.process.first.stage.drop.expresion"],
        ),
        (
            format!("loki.process \"first\" {{ {to_a}\n stage.newer {{ a = 1 }} }}"),
            vec!["loki.process.first.stage.newer"],
        ),
        (
            format!("loki.process \"first\" {{ {to_a}\n stage.newer {{ }} }}"),
            vec!["loki.process.first.stage.newer"],
        ),
        ("loki.write \"a\" { }".to_owned(), vec!["loki.write.a"]),
        (filtered, vec![]),
        ("declare \"m\" { }".to_owned(), vec![]),
        ("remotecfg { url = \"http://a\" }".to_owned(), vec!["remotecfg"]),
        (other.to_owned(), vec![]),
        (
            "loki.source.gelf \"k\" { forward_to = [loki.write.a.receiver] }".to_owned(),
            vec!["loki.source.gelf.k"],
        ),
        ("loki.write \"unused\" { endpoint { url = module.x } }".to_owned(), vec![]),
        ("prometheus.remote_write \"m\" { endpoint { url = module.x } }".to_owned(), vec![]),
    ] {
        assert_eq!(refused(&parts), expected, "{parts}");
    }
}

#[test]
fn each_source_has_its_own_ways() {
    let text = r#"
loki.source.file "shop" {
    targets    = [{"__path__" = "/shop"}]
    forward_to = [loki.write.a.receiver, loki.process.few.receiver]
}
loki.source.journal "node" { forward_to = [loki.write.b.receiver] }
loki.process "few" {
    stage.drop { expression = "debug" }
    forward_to = [loki.write.b.receiver]
}
loki.write "a" { endpoint { url = "http://a" } }
loki.write "b" { endpoint { url = "http://u:secret@b" } }
otelcol.receiver.otlp "in" {
    grpc { }
    output { traces = [otelcol.processor.probabilistic_sampler.s.input, otelcol.exporter.otlphttp.t.input] }
}
otelcol.processor.probabilistic_sampler "s" {
    sampling_percentage = 1
    output { traces = [otelcol.exporter.otlphttp.u.input] }
}
otelcol.exporter.otlphttp "t" { client { endpoint = "http://t" } }
otelcol.exporter.otlphttp "u" { client { endpoint = "http://u" } }
"#;
    let Translation { settings, .. } = translate(text, "node").unwrap();
    let jobs = &settings["scrape_configs"];
    // A URL may have a password, and is no name then.
    assert_eq!(jobs[0]["send_to"], json!(["http://a", "loki.process.few"]));
    assert_eq!(jobs[1]["send_to"], json!(["loki.write.b"]));
    let processors = json!([
        {"name": "loki.process.few", "type": "stages", "settings": [{"drop": {"expression": "debug"}}], "send_to": {"logs": ["loki.write.b"]}},
        {
            "name": "otelcol.processor.probabilistic_sampler.s", "type": "probabilistic_sampler",
            "settings": {"sampling_percentage": 1}, "send_to": {"traces": ["http://u"]},
        },
    ]);
    assert_eq!(settings["processors"], processors);
    let traces = json!(["otelcol.processor.probabilistic_sampler.s", "http://t"]);
    assert_eq!(settings["otlp"]["send_to"], json!({"logs": [], "metrics": [], "traces": traces}));
    check(settings.into());
}

#[test]
fn whole_traces_are_chosen_for_some_servers() {
    let text = |outputs: &str| {
        format!(
            "otelcol.receiver.otlp \"in\" {{ grpc {{ }}\n output {{ traces = [{outputs}] }} }}
             otelcol.processor.tail_sampling \"s\" {{
                policy {{ type = \"always_sample\" }}
                output {{ traces = [otelcol.exporter.otlphttp.a.input] }}
             }}
             otelcol.exporter.otlphttp \"a\" {{ client {{ endpoint = \"http://a\" }} }}"
        )
    };
    let outputs = "otelcol.processor.tail_sampling.s.input, otelcol.exporter.otlphttp.a.input";
    let settings = translate(&text(outputs), "node").unwrap().settings;
    assert_eq!(settings["processors"][0]["settings"], json!({"policies": [{"type": "always_sample"}]}));
    assert_eq!(
        settings["otlp"]["send_to"]["traces"],
        json!(["otelcol.processor.tail_sampling.s", "http://a"])
    );
    check(settings.into());
}

#[test]
fn processors_have_the_keys_of_the_collector() {
    let text = r#"
otelcol.receiver.otlp "in" {
    http { }
    output { traces = [otelcol.processor.attributes.a.input] }
}
otelcol.processor.attributes "a" {
    include {
        match_type = "strict"
        services   = ["shop"]
        attribute {
            key   = "env"
            value = "dev"
        }
    }
    action {
        key    = "password"
        action = "delete"
    }
    output { traces = [otelcol.processor.k8sattributes.k.input] }
}
otelcol.processor.k8sattributes "k" {
    extract {
        label {
            key      = "app"
            tag_name = "service.name"
            from     = "pod"
        }
    }
    pod_association {
        source { from = "connection" }
    }
    output { traces = [otelcol.processor.transform.t.input] }
}
otelcol.processor.transform "t" {
    trace_statements {
        context    = "span"
        statements = [`set(name, "` + constants.os + `")`]
    }
    output { traces = [otelcol.processor.filter.f.input] }
}
otelcol.processor.filter "f" {
    traces { span = [`attributes["a"] == 1`] }
    output { traces = [otelcol.exporter.otlphttp.t.input] }
}
otelcol.exporter.otlphttp "t" { client { endpoint = "http://t" } }
"#;
    let Translation { settings, .. } = translate(text, "node").unwrap();
    let of = |at: usize| &settings["processors"][at]["settings"];
    assert_eq!(
        *of(0),
        json!({
            "include": {"match_type": "strict", "services": ["shop"], "attributes": [{"key": "env", "value": "dev"}]},
            "actions": [{"key": "password", "action": "delete"}],
        })
    );
    assert_eq!(
        *of(1),
        json!({
            "extract": {"labels": [{"key": "app", "tag_name": "service.name", "from": "pod"}]},
            "pod_association": [{"sources": [{"from": "connection"}]}],
        })
    );
    let statements = [format!("set(name, \"{}\")", std::env::consts::OS)];
    assert_eq!(*of(2), json!({"trace_statements": [{"context": "span", "statements": statements}]}));
    assert_eq!(*of(3), json!({"traces": {"span": ["attributes[\"a\"] == 1"]}, "error_mode": "ignore"}));
    check(settings.into());
}

#[test]
fn metrics_pass_rules_before_their_server() {
    let text = r#"
prometheus.scrape "web" {
    targets    = array.concat(discovery.relabel.a.output, [{"__address__" = "b:1"}])
    job_name   = "web"
    clustering { enabled = true }
    forward_to = [prometheus.relabel.few.receiver]
}
discovery.relabel "a" {
    targets = [{"__address__" = "a:1"}]
    rule {
        target_label = "place"
        replacement  = "a"
    }
}
prometheus.relabel "few" {
    rule {
        source_labels = ["__name__"]
        regex         = "up|go_.*"
        action        = "keep"
    }
    forward_to = [prometheus.remote_write.m.receiver]
}
prometheus.remote_write "m" {
    endpoint { url = "http://m/api/v1/write" }
    external_labels = {cluster = sys.env("CLUSTER")}
}
"#;
    let Translation { settings, effects, .. } = translate(text, "node").unwrap();
    let jobs = &settings["prometheus"]["scrape_configs"];
    let place = json!({"target_label": "place", "replacement": "a"});
    assert_eq!((&jobs[0]["job_name"], &jobs[0]["relabel_configs"]), (&json!("web"), &json!([place])));
    // Targets with other rules are another job, whose samples have the same label.
    let job =
        json!({"source_labels": ["job"], "regex": "web 2", "target_label": "job", "replacement": "web"});
    assert_eq!((&jobs[1]["job_name"], &jobs[1]["relabel_configs"]), (&json!("web 2"), &json!([job])));
    let to = json!(["prometheus.relabel.few"]);
    assert_eq!(settings["prometheus"]["send_to"], json!({"web": to, "web 2": to}));
    let labels = &settings["processors"][1];
    let rule = json!({"source_labels": ["cluster"], "regex": "", "target_label": "cluster", "replacement": "${CLUSTER}"});
    assert_eq!((&labels["type"], &labels["settings"]), (&json!("relabel"), &json!([rule])));
    assert!(effects.iter().all(|(name, _)| name != "prometheus.scrape.web.clustering"));
    assert_eq!(settings["prometheus"]["divided_jobs"], json!(["web", "web 2"]));
    assert_eq!(settings["kubernetes_group"]["optional"], true);
    check(settings.into());
}

#[test]
fn components_for_the_operator_follow_only_their_kinds() {
    let text = r#"
prometheus.operator.servicemonitors "all" {
    forward_to = [prometheus.relabel.few.receiver]
    namespaces = ["shop"]
    kubernetes_role = "endpointslice"
    client { api_server = "http://127.0.0.1:1" }
    selector {
        match_labels = {team = "a"}
        match_expression {
            key      = "tier"
            operator = "NotIn"
            values   = ["test", "old"]
        }
    }
    clustering { enabled = true }
    scrape { default_scrape_interval = "15s" }
    rule {
        action = "labeldrop"
        regex  = "container"
    }
}
prometheus.operator.probes "all" {
    forward_to = [prometheus.remote_write.out.receiver]
    client { api_server = "http://127.0.0.1:1" }
}
prometheus.relabel "few" {
    forward_to = [prometheus.remote_write.out.receiver]
    rule {
        action = "labeldrop"
        regex  = "id"
    }
}
prometheus.remote_write "out" {
    endpoint { url = "http://127.0.0.1:1/api/v1/write" }
}
"#;
    let settings = Value::from(translate(text, "").unwrap().settings);
    let operator = parse(&settings).unwrap().config.prometheus_operator;
    let services = &operator.service_monitors;
    let probes = &operator.probes;
    assert_eq!((services.selector.as_str(), services.namespaces.len()), ("team=a,tier notin (test,old)", 1));
    assert_eq!((services.relabel_configs.len(), services.scrape_interval.unwrap().ns()), (1, 15_000_000_000));
    assert_eq!(services.send_to.as_ref().unwrap().metrics, ["prometheus.relabel.few"]);
    assert!(services.divided && probes.enabled && !probes.divided && !operator.pod_monitors.enabled);
    assert_eq!(
        (&*operator.api_server, &*operator.service_discovery_role),
        ("http://127.0.0.1:1", "endpointslice")
    );
    assert_eq!(settings["kubernetes_group"]["enabled"], true);
    assert!(!agent::source::plan::is_empty(&parse(&settings).unwrap().config));
    check(settings);
    let twice = text.replace("probes \"all\"", "servicemonitors \"other\"");
    let effects = translate(&twice, "").unwrap().effects;
    assert!(
        effects
            .iter()
            .any(|(name, effect)| name.ends_with(".other") && matches!(effect, KeyEffect::Refused(_)))
    );
}

#[test]
fn secrets_of_kubernetes_are_read_at_the_start() {
    let text = r#"
loki.source.file "f" {
    targets    = [{"__path__" = "/a"}]
    forward_to = [loki.write.a.receiver]
}
loki.write "a" {
    endpoint {
        url       = "http://a"
        tenant_id = convert.nonsensitive(remote.kubernetes.secret.s.data["tenant"])
    }
}
remote.kubernetes.secret "s" {
    namespace = "logs"
    name      = "server"
}
"#;
    let mut settings = Value::Object(translate(text, "node").unwrap().settings);
    let needed = crate::agent::kubernetes_values(&settings);
    assert_eq!(needed.into_iter().collect::<Vec<_>>(), ["secret/logs/server/tenant"]);
    let known = BTreeMap::from([("secret/logs/server/tenant".to_owned(), "7".to_owned())]);
    expand_texts(&mut settings, &known);
    assert_eq!(settings["clients"][0]["tenant_id"], "7");
}

#[test]
fn exporters_become_sections_of_the_agent() {
    let text = r#"
prometheus.exporter.unix "node" {
    rootfs_path = "/host"
    disable_collectors = ["ipvs"]
    filesystem { fs_types_exclude = "^tmpfs$" }
}
prometheus.exporter.cadvisor "docker" {
    docker_only = true
    storage_duration = "5m"
}
prometheus.exporter.blackbox "web" {
    config = "{modules: {http_2xx: {prober: http, timeout: 5s}}}"
    target {
        name = "shop"
        address = "https://shop.example"
        labels = {"env" = "dev"}
    }
}
prometheus.exporter.blackbox "ports" {
    config = "{modules: {port: {prober: tcp}}}"
    targets = [{name = "db", address = "db:5432", module = "port", team = "a"}]
}
prometheus.scrape "all" {
    targets = array.concat(prometheus.exporter.unix.node.targets, prometheus.exporter.cadvisor.docker.targets,
        prometheus.exporter.blackbox.web.targets, prometheus.exporter.blackbox.ports.targets)
    scrape_interval = "30s"
    forward_to = [prometheus.remote_write.main.receiver]
}
prometheus.remote_write "main" {
    endpoint { url = "http://server:3100/api/v1/write" }
}
"#;
    let translation = translate(text, "n1").unwrap();
    let settings = Value::Object(translation.settings);
    let host = &settings["host_metrics"];
    let containers = &settings["container_metrics"];
    assert_eq!((&host["root_path"], &host["fs_types_exclude"]), (&json!("/host"), &json!("^tmpfs$")));
    assert_eq!((&containers["other_cgroups"], &containers["interval"]), (&json!("/"), &json!("30s")));
    let labels = json!({"env": "dev", "job": "integrations/blackbox/shop", "instance": "n1"});
    let target = json!({"address": "https://shop.example", "module": "http_2xx", "labels": labels});
    assert_eq!(settings["probes"]["targets"], json!([target]));
    assert_eq!(settings["probes_jobs"][0]["targets"][0]["labels"]["team"], "a");
    assert!(format!("{:?}", translation.effects).contains("cadvisor.docker.storage_duration"));
    check(settings);
}

#[test]
fn valid_keys_without_an_effect_do_not_stop_the_start() {
    let text = r#"
prometheus.exporter.unix "a" { }
prometheus.scrape "a" {
    targets           = prometheus.exporter.unix.a.targets
    sample_limit      = 0
    extra_metrics     = false
    bearer_token_file = "/token"
    clustering { }
    forward_to = [prometheus.remote_write.a.receiver]
}
loki.source.syslog "a" {
    listener {
        address = "127.0.0.1:1514"
        tls_config { min_version = "TLS12" }
    }
    forward_to = [loki.write.a.receiver]
}
prometheus.remote_write "a" { endpoint { url = "http://127.0.0.1:9/api/v1/push" } }
loki.write "a" { endpoint { url = "http://127.0.0.1:9/loki/api/v1/push" } }
"#;
    crate::effect::check(&translate(text, "").unwrap().effects).unwrap();
    let limited = translate(&text.replace("= 0", "= 5"), "").unwrap();
    assert!(crate::effect::check(&limited.effects).is_err());
}

#[test]
fn the_statsd_exporter_keeps_its_defaults_and_sends_no_events() {
    let text = r#"
prometheus.exporter.statsd "a" { listen_tcp = "" }
prometheus.scrape "a" {
    targets      = prometheus.exporter.statsd.a.targets
    honor_labels = true
    forward_to   = [prometheus.remote_write.a.receiver]
}
prometheus.remote_write "a" { endpoint { url = "http://127.0.0.1:9/api/v1/push" } }
"#;
    let settings = Value::Object(translate(text, "n1").unwrap().settings);
    let statsd = agent_config::AgentConfig::from_value(settings.clone()).unwrap().statsd;
    assert_eq!((statsd.listen_udp.as_str(), statsd.listen_tcp.as_str()), (":9125", ""));
    assert!(statsd.honor_labels && statsd.ttl.is_zero());
    assert!(statsd.send_to.is_some_and(|to| to.logs.is_empty() && to.metrics.len() == 1));
    check(settings);
}

#[test]
fn a_missing_local_file_is_named_once() {
    let text = r#"local.file "places" { filename = "/nowhere/places.json" }
        loki.source.journal "j" { path = json_path(local.file.places.content, ".logs")[0] }"#;
    let reasons = crate::effect::warnings(&translate(text, "host").unwrap().effects).join("\n");
    assert_eq!(reasons.matches("cannot read /nowhere/places.json").count(), 1, "{reasons}");
    assert!(!reasons.contains("cannot evaluate"), "{reasons}");
}
