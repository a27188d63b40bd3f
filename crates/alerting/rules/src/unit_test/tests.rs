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
