use super::*;
use crate::selection::SelectedObject;
use serde_json::{Value, json};
use std::time::Duration;

#[test]
fn wrong_fields_are_named_with_their_path() {
    for (kind, spec, expected) in [
        (
            "PodMonitor",
            json!({"selector": {"app": "cart"}}),
            "spec.selector.app: unknown field (the fields here are matchExpressions, matchLabels)",
        ),
        (
            "PodMonitor",
            json!({"selector": {}, "endpoints": []}),
            "spec.endpoints: unknown field (did you mean podMetricsEndpoints?)",
        ),
        (
            "PodMonitor",
            json!({"selector": {}, "podMetricsEndpoints": [{"port": 80}]}),
            "spec.podMetricsEndpoints[0].port: expected the name",
        ),
        ("ServiceMonitor", json!({"endpoints": []}), "spec.selector: this field is required"),
        (
            "ServiceMonitor",
            json!({"selector": {}, "endpoints": {"port": "a"}}),
            "spec.endpoints: expected a list",
        ),
        (
            "ScrapeConfig",
            json!({"jobName": "a", "tlsConfig": {"ca": {"secrets": {}}}}),
            "spec.tlsConfig.ca.secrets: unknown",
        ),
        ("PrometheusRule", json!({"groups": [{"name": "a", "rule": []}]}), "spec.groups[0].rule: unknown"),
        ("PrometheusRule", Value::Null, "spec: expected an object"),
        (
            "AlertmanagerConfig",
            json!({"route": {"routes": [{"group_by": []}]}}),
            "spec.route.routes[0].group_by: unknown field (did you mean groupBy?)",
        ),
    ] {
        let error = check_fields(kind, &spec).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{error}");
    }
    let endpoint = json!({"targetPort": 80, "interval": null, "params": {"any": ["a"]}});
    check_fields("ServiceMonitor", &json!({"selector": {}, "endpoints": [endpoint]})).unwrap();
}

#[test]
fn the_strategy_decides_which_alerts_an_object_gets() {
    let content = json!({
        "route": {"receiver": "a", "continue": false, "muteTimeIntervals": ["night"], "groupBy": []},
        "inhibitRules": [{"sourceMatch": [{"name": "a", "value": "b\"", "regex": true}]}],
    });
    let object = SelectedObject { namespace: "shop".to_owned(), name: "web".to_owned(), content };
    let convert =
        |strategy| alertmanager_config(&object, &References::new(Duration::ZERO), &strategy).unwrap();
    let own = r#"namespace="shop""#;
    let source = r#""a"=~"b\"""#;
    let mut expected = json!({
        "route": {"receiver": "shop/web/a", "continue": true, "mute_time_intervals": ["shop/web/night"]},
        "inhibit_rules": [{"source_matchers": [source]}],
    });
    assert_eq!(convert(MatcherStrategy::None), expected);
    assert_eq!(convert(MatcherStrategy::OnNamespaceExcept("shop".to_owned())), expected);
    expected["route"]["matchers"] = json!([own]);
    expected["inhibit_rules"] = json!([{"source_matchers": [source, own], "target_matchers": [own]}]);
    assert_eq!(convert(MatcherStrategy::OnNamespace), expected);
    assert_eq!(convert(MatcherStrategy::OnNamespaceExcept("other".to_owned())), expected);
}
