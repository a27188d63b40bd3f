use super::*;

const FILE: &str = "\
groups:
  - name: example
    interval: 30s
    limit: 10
    rules:
      - record: job:requests:rate5m
        expr: sum by (job) (rate(requests_total[5m]))
        labels: {severity: 1}
      - alert: HighLatency
        expr: job:latency > 0.5
        for: 10m
        keep_firing_for: 5m
        labels:
          severity: page
        annotations:
          summary: High latency on {{ $labels.job }}
  - name: logs
    rules:
      - alert: Errors
        expr: sum(count_over_time({app=\"shop\"} |= \"error\" [5m])) > 3
";

#[test]
fn files_of_prometheus_and_loki_are_read() {
    let file = parse_file(FILE).unwrap();
    let [example, logs] = file.groups.as_slice() else { panic!("{file:?}") };
    assert_eq!((example.interval, example.limit), (Some(Period::seconds(30)), 10));
    assert_eq!(example.rules[0].labels["severity"], "1");
    assert_eq!(example.rules[1].hold, Period::seconds(600));
    assert_eq!(logs.rules[0].name(), "Errors");
    assert_eq!(parse_file("").unwrap(), RuleFile::default());
    assert_eq!(parse_file("groups:\n").unwrap(), RuleFile::default());
    let named = parse_file("namespace: shop\ngroups: [{name: a, rules: []}]\n").unwrap();
    assert_eq!((named.namespace.as_deref(), named.groups.len()), (Some("shop"), 1));
}

#[test]
fn groups_are_written_as_they_are_read() {
    let namespaces = Namespaces::from([("ns: 1".to_owned(), parse_file(FILE).unwrap().groups)]);
    let text = to_yaml(&namespaces).unwrap();
    assert_eq!(parse_namespaces(&text).unwrap(), namespaces, "{text}");
    let group = &namespaces["ns: 1"][0];
    assert_eq!(parse_group(&to_yaml(group).unwrap()).unwrap(), *group);
    let multiline =
        "{name: a, rules: [{alert: B, expr: \"up\\n  == 0 \\n\", annotations: {t: \" a:\\n\\n - b\\n\"}}]}";
    let group = parse_group(multiline).unwrap();
    assert_eq!(parse_group(&to_yaml(&group).unwrap()).unwrap(), group);
}

#[test]
fn errors_have_positions_and_the_texts_of_prometheus() {
    for (text, expected) in [
        ("groups: [{rules: []}]", "1:10: Groupname must not be empty"),
        ("groups:\n- name: a\n- name: a\n", "3:3: groupname: \"a\" is repeated in the same file"),
        (
            "groups:\n- name: a\n  rules:\n  - record: r\n    expr: sum(\n",
            "5:11: group \"a\", rule 1, \"r\": could not parse expression: ",
        ),
        ("groups: [{name: a, rules: [{expr: up}]}]", "one of 'record' or 'alert' must be set"),
        (
            "groups: [{name: a, rules: [{record: r, alert: b, expr: up}]}]",
            "only one of 'record' and 'alert' must be set",
        ),
        ("groups: [{name: a, rules: [{record: r}]}]", "field 'expr' must be set in rule"),
        (
            "groups: [{name: a, rules: [{record: r, expr: up, for: 5m}]}]",
            "invalid field 'for' in recording rule",
        ),
        (
            "groups: [{name: a, rules: [{record: r, expr: up, annotations: {a: b}}]}]",
            "invalid field 'annotations' in recording rule",
        ),
        ("groups: [{name: a, rules: [{record: 'r{a=\"b\"}', expr: up}]}]", "invalid recording rule name: r{"),
        (
            "groups: [{name: a, rules: [{alert: b, expr: up, labels: {__name__: c}}]}]",
            "invalid label name: __name__",
        ),
        (
            "groups: [{name: a, rules: [{alert: b, expr: up, annotations: {c: '{{ $x }}'}}]}]",
            "annotation \"c\": template: __alert_b:1: undefined variable \"$x\"",
        ),
        ("groups: [{name: a, rulez: []}]", "rulez"),
        ("groups: [{name: a, interval: soon}]", "soon"),
        ("groups: [", "1:"),
    ] {
        let errors = parse_file(text).map(|file| panic!("{text}: {file:?}")).unwrap_err();
        assert!(errors[0].to_string().contains(expected), "{text}: {}", errors[0]);
    }
    let error = parse_group("name: a\nrulez: []\n").unwrap_err().to_string();
    assert!(error.starts_with("unable to decoded rule group: "), "{error}");
}
