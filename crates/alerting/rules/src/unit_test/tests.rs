use super::*;

const RULES: &str = "
groups:
  - name: example
    rules:
      - record: job:up:sum
        expr: sum by (job) (up)
      - alert: InstanceDown
        expr: up == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} of {{ $externalLabels.dc }} is down'
      - alert: ManyErrors
        expr: sum by (app) (count_over_time({app=\"shop\"} |= \"error\" [5m])) > 3
";

/// Runs `tests` with [`RULES`] and returns the failures.
async fn run_tests(tests: &str) -> Vec<String> {
    run_file(&format!("rule_files: [rules.yml]\nevaluation_interval: 1m\ntests:\n{tests}"), |_| true).await
}

/// Runs the tests in `file` whose names pass `is_chosen`.
async fn run_file(file: &str, is_chosen: fn(&str) -> bool) -> Vec<String> {
    run_with_rules(RULES, file, is_chosen).await
}

/// The same with `rules` in the file `rules.yml`.
pub async fn run_with_rules(rules: &str, file: &str, is_chosen: fn(&str) -> bool) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("rules.yml"), rules).unwrap();
    let path = dir.path().join("tests.yml");
    std::fs::write(&path, file).unwrap();
    run(&path, &is_chosen, &Pool::new(1).unwrap(), None).await.unwrap()
}

const SERIES: &str = "
  - interval: 1m
    external_labels: {dc: eu}
    input_series:
      - {series: 'up{job=\"p\", instance=\"a\"}', values: '1 1 0x15'}
      - {series: 'up{job=\"p\", instance=\"b\"}', values: '1+0x20'}
";

#[tokio::test]
async fn the_example_of_prometheus_passes() {
    let tests = format!(
        "{SERIES}    alert_rule_test:
      - {{eval_time: 5m, alertname: InstanceDown}}
      - eval_time: 10m
        alertname: InstanceDown
        exp_alerts:
          - exp_labels: {{severity: page, instance: a, job: p}}
            exp_annotations: {{summary: a of eu is down}}
    promql_expr_test:
      - expr: job:up:sum
        eval_time: 4m
        exp_samples: [{{labels: 'job:up:sum{{job=\"p\"}}', value: 1}}]
      - expr: count(ALERTS) by (alertstate)
        eval_time: 4m
        exp_samples: [{{labels: '{{alertstate=\"pending\"}}', value: 1}}]
      - {{expr: up > 5, eval_time: 4m}}
"
    );
    assert_eq!(run_tests(&tests).await, [""; 0]);
}

#[tokio::test]
async fn differences_are_shown() {
    let tests = format!(
        "{SERIES}    alert_rule_test: [{{eval_time: 10m, alertname: InstanceDown}}]
    promql_expr_test: [{{expr: sum(up), eval_time: 1m, exp_samples: [{{labels: '{{}}', value: 3}}]}}]
"
    );
    let failures = run_tests(&tests).await;
    assert_eq!(failures.len(), 2, "{failures:?}");
    assert!(
        failures[0].starts_with("    alertname: InstanceDown, time: 10m,\n        exp:[],\n        got:[")
    );
    assert!(failures[0].contains("summary=\"a of eu is down\""), "{}", failures[0]);
    assert_eq!(failures[1], "    expr: \"sum(up)\", time: 1m,\n        exp: {} 3\n        got: {} 2");
}

#[tokio::test]
async fn rules_on_log_lines_are_tested_with_streams() {
    let tests = "
  - input_streams: [{stream: '{app=\"shop\"}', line: level=error, values: '_ 2 2 0x20'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: ManyErrors}
      - {eval_time: 3m, alertname: ManyErrors, exp_alerts: [{exp_labels: {app: shop}}]}
      - {eval_time: 9m, alertname: ManyErrors}
";
    assert_eq!(run_tests(tests).await, [""; 0]);
}

#[tokio::test]
async fn a_rule_with_stats_covers_the_interval_of_its_group() {
    let rules = r#"
groups:
  - name: tables
    interval: 2m
    rules:
      - record: failures
        expr: '{app="shop"} | parse | status >= 500 | stats count() by (route)'
      - alert: Failing
        expr: '{app="shop"} | parse | status >= 500 | stats count() by (route) | count > 3'
"#;
    let file = r#"
rule_files: [rules.yml]
evaluation_interval: 2m
tests:
  - interval: 1m
    input_streams:
      - {stream: '{app="shop"}', line: route=/a status=500, values: '_ 2x9'}
      - {stream: '{app="shop"}', line: route=/b status=503, values: '_ 1x9'}
      - {stream: '{app="shop"}', line: route=/c status=200, values: '_ 5x9'}
    alert_rule_test:
      - {eval_time: 4m, alertname: Failing, exp_alerts: [{exp_labels: {route: /a}}]}
    promql_expr_test:
      - expr: failures
        eval_time: 4m
        exp_samples: [{labels: 'failures{route="/a"}', value: 4}, {labels: 'failures{route="/b"}', value: 2}]
"#;
    assert_eq!(run_with_rules(rules, file, |_| true).await, [""; 0]);
}

#[tokio::test]
async fn the_rows_of_a_table_are_samples() {
    let lines = r#"
  - interval: 1m
    input_streams:
      - {stream: '{app="shop"}', line: path=a took=1 size=2KB, values: '1x5'}
      - {stream: '{app="shop"}', line: path=a took=3000ms, values: '1x5'}
      - {stream: '{app="shop"}', line: path=a took=slow, values: '1x5'}
      - {stream: '{app="shop"}', line: path=b, values: '1x5'}
    promql_expr_test:
"#;
    for (stages, labels, value) in [
        ("stats count()", "", 4),
        ("json | stats count()", "", 4),
        ("stats count(took)", "", 3),
        ("stats unique(path)", "", 2),
        ("stats sum(took) by (path)", "path=\"a\"", 4),
        ("stats sum(size)", "", 2000),
        ("stats avg(took)", "", 2),
        ("stats min(took)", "", 1),
        ("stats stddev(took)", "", 1),
        ("stats median(took)", "", 2),
        ("stats max(took) as slow | slow > 2s", "", 3),
        ("stats count() by (path) | count > 0 | count < 2", "path=\"b\"", 1),
        ("stats count() by (path) | count > 9 or count == 3", "path=\"a\"", 3),
        ("stats count() by (path) | limit 1", "path=\"a\"", 3),
        ("stats count() by (path) | sort by (count) | limit 1", "path=\"b\"", 1),
        ("stats count(took) by (path) | count_took == 0", "path=\"b\"", 0),
        ("path=\"c\" | stats count() | count < 1", "", 0),
    ] {
        let expr = format!("{{app=\"shop\"}} | logfmt | {stages}");
        let sample = format!("{{labels: '{{{labels}}}', value: {value}}}");
        let tests = format!("{lines}      - {{expr: '{expr}', eval_time: 3m, exp_samples: [{sample}]}}\n");
        assert_eq!(run_tests(&tests).await, [""; 0], "{stages}");
    }
}

#[tokio::test]
async fn a_case_can_begin_at_any_time() {
    for start in ["1609459200", "\"2021-01-01T00:00:00Z\""] {
        let tests = format!(
            "
  - start_timestamp: {start}
    input_series: [{{series: up, values: '10+10x15'}}]
    promql_expr_test:
      - {{expr: time(), eval_time: 10m, exp_samples: [{{value: 1609459800}}]}}
      - {{expr: 'up @ 1609459320', eval_time: 5m, exp_samples: [{{labels: up, value: 30}}]}}
      - {{expr: job:up:sum, eval_time: 1m, exp_samples: [{{labels: job:up:sum, value: 20}}]}}
"
        );
        assert_eq!(run_tests(&tests).await, [""; 0]);
    }
}

#[tokio::test]
async fn numbers_are_compared_exactly_unless_the_file_allows_a_difference() {
    let file = |is_fuzzy: bool| {
        format!(
            "fuzzy_compare: {is_fuzzy}
tests:
- name: next
  input_series: [{{series: a, values: 3.0000000000000004}}]
  promql_expr_test: [{{expr: a, exp_samples: [{{labels: a, value: 3}}]}}]
- name: apart
  input_series: [{{series: a, values: 3.0000000000000013}}]
  promql_expr_test: [{{expr: a, exp_samples: [{{labels: a, value: 3}}]}}]
"
        )
    };
    assert_eq!(run_file(&file(false), |_| true).await.len(), 2);
    assert_eq!(run_file(&file(true), |_| true).await.len(), 1);
    assert_eq!(run_file(&file(true), |name| name == "next").await, [""; 0]);
}

#[tokio::test]
async fn tests_may_last_until_the_last_nanosecond() {
    let file = "evaluation_interval: 100d
rule_files: [rules.yml]
tests:
- input_series: [{series: 'up{job=\"p\"}', values: '0x1067'}]
  promql_expr_test: [{expr: timestamp(up), eval_time: 106700d, exp_samples: [{labels: '{job=\"p\"}', value: 9218880000}]}]
";
    assert_eq!(run_file(file, |_| true).await, [""; 0]);
}

#[tokio::test]
async fn a_series_without_values_has_no_samples() {
    let tests = "
  - input_series: [{series: a}, {series: b, values: null}, {series: c, values: }, {series: d, values: 0x3}]
    promql_expr_test: [{expr: a or b or c or d, exp_samples: [{labels: d, value: 0}]}]
";
    assert_eq!(run_tests(tests).await, [""; 0]);
}
