use super::*;
use serde_json::json;

fn translated(file: &str) -> Alerting {
    let variables = |name: &str| (name == "KEY").then(|| "secret".to_owned());
    translate(&[config::yaml::parse(file).unwrap()], &|_| Ok(()), &variables).unwrap()
}

/// The expression for a rule with the condition `C`, or the reason why there is none. `A` and `B` are range queries of ten minutes.
fn expression(nodes: &[&str]) -> String {
    let query = |name: &str, expr: &str| {
        format!(
            "{{refId: {name}, datasourceUid: p, relativeTimeRange: {{from: 600, to: 0}}, model: {{expr: '{expr}', intervalMs: 1000}}}}"
        )
    };
    let mut data = vec![
        query("A", "rate(a[$__rate_interval])"),
        query("B", "b"),
        query("L", r#"sum(rate({app="a"} |= "x" [$__auto]))"#),
    ];
    for node in nodes {
        let (name, model) = node.split_once(": ").unwrap();
        data.push(format!("{{refId: {name}, datasourceUid: __expr__, model: {model}}}"));
    }
    let rule = format!("{{title: T, condition: C, noDataState: OK, data: [{}]}}", data.join(", "));
    let alerting = translated(&format!("apiVersion: 1\ngroups: [{{name: g, rules: [{rule}]}}]"));
    let Some(group) = alerting.groups.first() else { return alerting.report.left_out.concat() };
    let expr = text(&group["rules"][0], "expr");
    assert!(promql_syntax::parse(expr).is_ok() || logql_syntax::parse(expr).is_ok(), "{expr}");
    expr.to_owned()
}

#[test]
fn expressions_become_one_query() {
    let above = "C: {type: threshold, expression: R, conditions: [{evaluator: {type: gt, params: [0.5]}}]}";
    let outside = "C: {type: threshold, expression: B, conditions: [{evaluator: {type: outside_range, params: [1, 2e+00]}}]}";
    let classic = "C: {type: classic_conditions, conditions: [\
        {query: {params: [B]}, reducer: {type: max}, evaluator: {type: lt, params: [3]}}, \
        {query: {params: [B]}, reducer: {type: last}, evaluator: {type: no_value}, operator: {type: or}}]}";
    for (nodes, expected) in [
        (
            &["R: {type: reduce, expression: A, reducer: last}", above][..],
            "(last_over_time((rate(a[4m]))[10m1s:1s])) > 0.5",
        ),
        (
            &["R: {type: reduce, expression: A, reducer: mean}", above],
            "(avg_over_time((rate(a[4m]))[10m1s:1s])) > 0.5",
        ),
        (
            &["R: {type: reduce, expression: L, reducer: last}", above],
            r#"(last_over_time((sum(rate({app="a"} |= "x" [1s])))[10m1s:1s])) > 0.5"#,
        ),
        (&[outside], "(b < 1) or (b > 2)"),
        (
            &["C: {type: math, expression: '$B * 2 ** 2 + 1e-3 > 5 && abs(${B}) < 9'}"],
            "(((b * (2 ^ 2)) + 0.001) > 5) and ((abs(b)) < 9)",
        ),
        (&["R: {type: math, expression: '$B > 1'}", above], "(b > bool 1) > 0.5"),
        (&["C: {type: math, expression: '$B - 1'}"], "(b - 1) != 0"),
        (
            &[classic],
            "(max((max_over_time((b > -Inf < +Inf)[10m1s:1s])) < 3)) or (vector(1) unless count((last_over_time((b > -Inf < +Inf)[10m1s:1s]))))",
        ),
    ] {
        assert_eq!(expression(nodes), expected);
    }
    for (nodes, expected) in [
        (
            &["R: {type: reduce, expression: L, reducer: diff}", above][..],
            "the reducer \"diff\" has no counterpart",
        ),
        (&["R: {type: sql, expression: 'select 1'}", above], "the type \"sql\" has no counterpart"),
        (&["C: {type: math, expression: '$C > 1'}"], "refer to each other"),
        (&["C: {type: math, expression: '$B >'}"], "cannot be read"),
        (&["C: {type: math, expression: '$X > 1'}"], "it has no query \"X\""),
    ] {
        let reason = expression(nodes);
        assert!(reason.starts_with("rule \"T\": ") && reason.contains(expected), "{reason}");
    }
}

#[test]
fn rules_keep_their_texts_contact_points_and_alerts_without_data() {
    let alerting = translated(
        r#"
apiVersion: 1
groups:
- name: disks
  folder: Ops
  interval: 30s
  rules:
  - title: Disk full
    condition: A
    for: 5m
    labels: {level: 1}
    annotations: {summary: '{{ $values.A.Labels.host }} has {{ $values.A.Value }}', __panelId__: '3'}
    notification_settings: {receiver: pager, group_wait: 1m}
    data: [{refId: A, datasourceUid: p, model: {expr: full, instant: true}}]
  - {title: Orders, condition: A, data: [{refId: A, model: {rawSql: select 1, datasource: {type: mysql}}}]}
contactPoints:
- name: team
  receivers:
  - {type: email, settings: {addresses: 'a@example.org;b@example.org', singleEmail: true, subject: '{{ template "own" . }}'}}
  - {type: googlechat, settings: {url: 'http://127.0.0.1:9'}}
  - {type: slack, settings: {url: $UNSET}}
- {name: pager, receivers: [{type: pagerduty, disableResolveMessage: true, settings: {integrationKey: $KEY}}]}
policies:
- receiver: team
  routes: [{receiver: gone, object_matchers: [[level, '=~', '1|"2']], mute_time_intervals: [nights]}]
muteTimes: [{name: nights, time_intervals: [{weekdays: [sunday]}]}]
"#,
    );
    let labels = json!({"level": "1", "series_level": "{{ index $labels \"level\" }}", "grafana_folder": "Ops", "grafana_route": "1"});
    let rules = &alerting.groups[0]["rules"];
    let summary = json!({"summary": "{{ $labels.host }} has {{ $value }}"});
    assert_eq!(
        rules[0],
        json!({"alert": "Disk full", "expr": "full != 0", "for": "5m", "labels": labels, "annotations": summary})
    );
    assert_eq!(
        [&rules[1]["alert"], &rules[1]["labels"]["rulename"], &rules[1]["expr"]],
        ["DatasourceNoData", "Disk full", "(vector(1) unless count(full))"]
    );
    let config = alerting.alertmanager.unwrap();
    let routes = json!([
        {"receiver": "pager", "group_wait": "1m", "matchers": ["grafana_route=\"1\""]},
        {"receiver": "gone", "matchers": ["level=~\"1|\\\"2\""], "mute_time_intervals": ["nights"]},
    ]);
    assert_eq!(config["route"]["routes"], routes);
    let receivers = json!([
        {"name": "team", "email_configs": [{"send_resolved": true, "to": "a@example.org, b@example.org"}]},
        {"name": "pager", "pagerduty_configs": [{"send_resolved": false, "routing_key": "secret"}]},
        {"name": "gone"},
    ]);
    assert_eq!(config["receivers"], receivers);
    let left_out = [
        "\"mysql\", which is neither",
        "googlechat: it is not translated",
        "needs the variable UNSET",
        "contact point \"gone\"",
    ];
    assert_eq!(alerting.report.left_out.len(), left_out.len(), "{:?}", alerting.report);
    for (sentence, expected) in alerting.report.left_out.iter().zip(left_out) {
        assert!(sentence.contains(expected), "{sentence}");
    }
    assert!(
        alerting
            .report
            .changed
            .iter()
            .any(|sentence| sentence.contains("works without its") && sentence.contains("subject"))
    );
}

#[test]
fn other_files_and_several_organizations_are_refused() {
    let error = |file: Value| translate(&[file], &|_| Ok(()), &|_| None).unwrap_err().to_string();
    assert!(error(json!({"groups": []})).contains("has apiVersion"));
    assert!(
        error(json!({"apiVersion": 1, "groups": [{"orgId": 1}, {"orgId": 2}]}))
            .contains("organizations {1, 2}")
    );
}

#[test]
fn the_import_fails_if_a_rule_might_not_fire() {
    for (a, b, label, expected) in [
        ("a", "b", "x", "it is written, but may never fire"),
        ("sum by (x) (a)", "sum by (y) (b)", "x", "grouped by different labels"),
        ("rate({job=`a`}[5m])", "sum(b)", "x", "set model.datasource.type"),
        ("a", "sum(b)", "$TEAM", "needs the variable TEAM"),
        ("a", "sum(b)", "{{ range .Values }}x{{ end }}", "uses all values"),
    ] {
        let query = |name, expr| json!({"refId": name, "datasourceUid": "x1", "model": {"expr": expr, "instant": true}});
        let math = json!({"refId": "C", "datasourceUid": "__expr__", "model": {"type": "math", "expression": "$A > $B"}});
        let rule = json!({"title": "T", "condition": "C", "labels": {"l": label}, "data": [query("A", a), query("B", b), math]});
        let report = translated(&json!({"apiVersion": 1, "groups": [{"rules": [rule]}]}).to_string()).report;
        assert!(report.left_out.concat().contains(expected), "{expected}: {report:?}");
    }
}

#[test]
fn a_rule_that_would_be_quiet_while_grafana_fires_is_written_and_fails_the_import() {
    for (states, recovery, expected) in [
        ("execErrState: Alerting", "null", Some("execErrState")),
        ("noDataState: KeepLast", "null", Some("KeepLast")),
        ("execErrState: OK", "{type: lt, params: [3]}", Some("recovery threshold")),
        ("execErrState: Error", "null", None),
    ] {
        let file = "{apiVersion: 1, groups: [{name: g, rules: [{title: T, condition: C, STATES, data: [\
            {refId: A, datasourceUid: p, model: {expr: a, instant: true}}, \
            {refId: C, datasourceUid: __expr__, model: {type: threshold, expression: A, conditions: [\
            {evaluator: {type: gt, params: [5]}, unloadEvaluator: RECOVERY}]}}]}]}]}";
        let alerting = translated(&file.replace("STATES", states).replace("RECOVERY", recovery));
        let report = &alerting.report;
        assert_eq!(alerting.groups[0]["rules"][0]["expr"], "a > 5");
        assert_eq!(report.left_out.len(), usize::from(expected.is_some()), "{report:?}");
        assert!(expected.is_none_or(|word| report.left_out[0].contains(word)), "{report:?}");
        assert!(report.changed.concat().contains("DatasourceError"), "{report:?}");
    }
}

#[test]
fn the_ends_of_a_classic_range_may_have_either_order() {
    let classic = "C: {type: classic_conditions, conditions: [\
        {query: {params: [B]}, reducer: {type: max}, evaluator: {type: within_range, params: [ENDS]}}]}";
    let [rising, falling] =
        ["1, 9", "9, 1"].map(|ends| expression(&[classic.replace("ENDS", ends).as_str()]));
    assert!(rising.contains("> 1 and"), "{rising}");
    assert_eq!(rising, falling);
}

/// Translates a rule whose condition is an instant query of Prometheus with the keys of `model`.
fn instant_rule(model: &str, labels: &str) -> Alerting {
    let file = "{apiVersion: 1, groups: [{name: g, rules: [{title: T, condition: A, labels: {LABELS}, data: [\
        {refId: A, datasourceUid: prom, model: {instant: true, MODEL}}]}]}]}";
    translated(&file.replace("MODEL", model).replace("LABELS", labels))
}

#[test]
fn a_rate_interval_suits_samples_that_are_a_minute_apart() {
    for (model, expected, has_note) in [
        ("expr: 'rate(a[$__rate_interval])'", "(rate(a[4m])) != 0", true),
        ("expr: 'rate(a[${__rate_interval}])'", "(rate(a[4m])) != 0", true),
        ("expr: 'rate(a[$__rate_interval])', interval: 30s", "(rate(a[2m])) != 0", false),
        ("expr: 'rate(a[1m])'", "(rate(a[1m])) != 0", false),
    ] {
        let alerting = instant_rule(model, "");
        assert_eq!(alerting.groups[0]["rules"][0]["expr"], expected);
        assert_eq!(alerting.report.changed.concat().contains("scrape interval"), has_note, "{model}");
    }
}

#[test]
fn series_that_differ_only_in_their_metric_name_stay_apart() {
    for (query, has_label) in [
        (r#"{__name__=~"a|b"}"#, true),
        (r#"{host="a"} > 1"#, true),
        (r#"topk(3, last_over_time({__name__=~"a|b"}[5m]))"#, true),
        (r#"sum by (__name__) ({__name__=~"a|b"})"#, true),
        (r#"sum({__name__=~"a|b"})"#, false),
        (r#"absent({host="a"})"#, false),
        (r#"{__name__="a"}"#, false),
        (r#"a and {host="a"}"#, false),
    ] {
        let alerting = instant_rule(&format!("expr: '{query}'"), "");
        let expr = text(&alerting.groups[0]["rules"][0], "expr");
        assert!(promql_syntax::parse(expr).is_ok(), "{expr}");
        assert_eq!(expr.contains("metric_name"), has_label, "{expr}");
        assert_eq!(alerting.report.changed.concat().contains("metric_name"), has_label, "{query}");
    }
}

#[test]
fn a_label_of_a_rule_does_not_merge_its_series() {
    for (query, labels, is_copied) in [
        ("a", "mount: any", true),
        ("sum by (host, mount) (a)", "mount: any", true),
        ("sum by (host, mount) (a)", "mount: '{{ $labels.host }}'", true),
        ("sum by (host, mount) (a)", "mount: '{{ $labels.mount }}'", false),
        ("sum by (host) (a)", "mount: any", false),
    ] {
        let alerting = instant_rule(&format!("expr: '{query}'"), labels);
        let copy = text(&alerting.groups[0]["rules"][0], "labels.series_mount");
        assert_eq!(copy == r#"{{ index $labels "mount" }}"#, is_copied, "{query} with {labels}");
        assert_eq!(alerting.report.left_out, [""; 0]);
    }
}

#[test]
fn alerts_without_data_name_their_data_source_and_queries() {
    let alerting = translated(
        r#"
apiVersion: 1
groups:
- name: g
  rules:
  - title: T
    condition: D
    data:
    - {refId: A, datasourceUid: one, model: {expr: sum(a), instant: true}}
    - {refId: B, datasourceUid: two, model: {expr: sum(b), instant: true}}
    - {refId: C, datasourceUid: one, model: {expr: sum(c), instant: true}}
    - {refId: D, datasourceUid: __expr__, model: {type: math, expression: '$A + $B > $C'}}
"#,
    );
    let found: Vec<_> = list(&alerting.groups[0], "rules")[1..]
        .iter()
        .map(|rule| ["labels.datasource_uid", "labels.ref_id", "expr"].map(|path| text(rule, path)))
        .collect();
    let expected = [
        ["one", "A,C", "(vector(1) unless count(sum(a))) or (vector(1) unless count(sum(c)))"],
        ["two", "B", "(vector(1) unless count(sum(b)))"],
    ];
    assert_eq!(found, expected);
}

#[test]
fn the_import_fails_if_a_policy_matches_an_internal_label() {
    for (policy, fails) in [
        (json!({"object_matchers": [["__alert_rule_uid__", "=", "r2"]]}), true),
        (json!({"routes": [{"matchers": ["a=b, __alert_rule_uid__ !~ r2"]}]}), true),
        (json!({"match_re": {"__alert_rule_uid__": "r2"}}), true),
        (json!({"object_matchers": [["team", "=", "__alert_rule_uid__"]]}), false),
    ] {
        let root = json!({"receiver": "a", "routes": [policy]});
        let file = json!({"apiVersion": 1, "contactPoints": [{"name": "a"}], "policies": [root]});
        let report = translated(&file.to_string()).report;
        assert_eq!(report.left_out.concat().contains("label __alert_rule_uid__"), fails, "{report:?}");
    }
}

#[test]
fn a_policy_may_match_a_label_from_legacy_alerting() {
    let file = "{apiVersion: 1, contactPoints: [{name: a}], \
        policies: [{receiver: a, routes: [{object_matchers: [[__legacy_c_a__, '=', 'true']]}]}], \
        groups: [{name: g, rules: [{title: T, condition: A, labels: {__legacy_c_a__: 'true'}, data: [\
        {refId: A, datasourceUid: prom, model: {instant: true, expr: up}}]}]}]}";
    let Alerting { groups, report, .. } = translated(file);
    assert_eq!(groups[0]["rules"][0]["labels"]["__legacy_c_a__"], "true");
    assert!(!report.left_out.concat().contains("internal label"), "{report:?}");
}
