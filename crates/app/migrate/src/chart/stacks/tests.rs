use super::*;

fn read(path: &str) -> Value {
    let path = format!("{}/../../../deploy/{path}", env!("CARGO_MANIFEST_DIR"));
    config::yaml::parse(&std::fs::read_to_string(path).unwrap()).unwrap()
}

fn translate(file: &Value) -> TranslatedValues {
    crate::chart::translate(Chart::of(file).unwrap(), file)
}

#[test]
fn every_value_exists_in_the_chart() {
    let schema = read("chart/values.yaml");
    for (path, effect) in PROMETHEUS_STACK.iter().chain(K8S_MONITORING) {
        if let KeyEffect::UsedAs(target) = effect {
            assert!(target.starts_with("global.") || tree::has_key(&schema, target), "{path} as {target}");
        }
    }
}

#[test]
fn prometheus_becomes_agents_and_a_server() {
    let values = translate(&read("tests/values/kube-prometheus-stack.yaml")).values;
    for (path, expected) in [
        ("agent.cluster", json!("eu")),
        ("agent.machine.enabled", json!(false)),
        ("agent.config.prometheus.global.external_labels", json!({"env": "prod"})),
        (
            "agent.config.prometheus_operator.service_monitors.selector",
            json!("release=kps,tier notin (a,b),!off"),
        ),
        ("config.trefoil.kubernetes.rules.namespace_selector", json!("rules=true")),
        ("config.limits_config.compactor_blocks_retention_period", json!("30d")),
        ("persistence.size", json!("100Gi")),
        ("alertmanager.route.receiver", json!("team")),
        ("rules.fake", json!(["additional-rules"])),
    ] {
        assert_eq!(at(&values, path), Some(&expected), "{path}");
    }
    assert_eq!(values["agent"]["scrapeConfigs"][0]["job_name"], "routers");
}

#[test]
fn features_that_nobody_has_asked_for_stay_off() {
    let translated = translate(&read("tests/values/k8s-monitoring.yaml"));
    let agent = &translated.values["agent"];
    let parts =
        ["logs", "events", "otlp", "operator", "apiServer", "kubelet", "containers", "state", "machine"];
    let on: Vec<_> = parts.into_iter().filter(|part| agent[part]["enabled"] != false).collect();
    assert_eq!(on, ["logs", "otlp", "kubelet", "state", "machine"]);
    assert_eq!(
        (&agent["hostAccess"], &agent["logs"]["excludeNamespaces"]),
        (&json!(false), &json!(["vault"]))
    );
    assert!(translated.effects.iter().any(|(path, _)| path == "podLogsViaKubernetesApi.excludeNamespaces"));
}

#[test]
fn values_that_protect_or_send_data_are_refused() {
    for text in [
        "prometheus: {prometheusSpec: {remoteWrite: [{url: a}]}}",
        "prometheus: {prometheusSpec: {ruleSelector: {matchLabels: {release: '{{ .Release.Name }}'}}}}",
        "alertmanager: {alertmanagerSpec: {configSecret: own}}",
        "{cluster: {name: a}, destinations: [], podLogs: {enabled: true, extraLogProcessingStages: 'stage.drop {}'}}",
    ] {
        let effects = translate(&config::yaml::parse(text).unwrap()).effects;
        assert!(crate::effect::check(&effects).is_err(), "{text}: {effects:?}");
    }
}
