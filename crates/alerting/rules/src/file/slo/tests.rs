mod scraped;

use crate::file::{parse_file, parse_group, to_yaml};
use crate::unit_test::tests::run_with_rules;

/// Runs a unit test of rules for `SLO`.
async fn failures(slo: &str, test: &str) -> Vec<String> {
    let file = format!("rule_files: [rules.yml]\nevaluation_interval: 1m\ntests:\n- interval: 1m\n{test}");
    run_with_rules(&format!("slos: [{slo}]"), &file, |_| true).await
}

#[tokio::test]
async fn an_outage_rings_at_once_and_ends_soon_after_it() {
    // 1,000 requests a minute. A fifth of them fail from minute 120 to 140.
    let test = r#"
  input_series:
  - {series: 'traces_spanmetrics_calls_total{service="payment", span_kind="SPAN_KIND_SERVER"}', values: '0+1000x120 120800+800x19 137000+1000x60'}
  - series: 'traces_spanmetrics_calls_total{service="payment", span_kind="SPAN_KIND_SERVER", status_code="STATUS_CODE_ERROR"}'
    values: '0+0x120 200+200x19 4000+0x60'
  - {series: 'traces_spanmetrics_calls_total{service="cart", span_kind="SPAN_KIND_SERVER", status_code="STATUS_CODE_ERROR"}', values: '0+900x200'}
  alert_rule_test:
  - {eval_time: 119m, alertname: ErrorBudgetBurnsFast}
  - eval_time: 130m
    alertname: ErrorBudgetBurnsFast
    exp_alerts:
    - exp_labels: {slo: payment, service: payment, severity: critical, team: bank}
      exp_annotations: {summary: payment is using its error budget at 33.4 times the rate that its target of 99.9 % allows}
  - {eval_time: 175m, alertname: ErrorBudgetBurnsFast}
  promql_expr_test:
  - {eval_time: 100m, expr: 'slo:budget_left:ratio + 0', exp_samples: [{labels: '{slo="payment", service="payment"}', value: 1}]}
  - {eval_time: 200m, expr: 'round(slo:budget_left:ratio)', exp_samples: [{labels: '{slo="payment", service="payment"}', value: -19}]}
"#;
    assert_eq!(failures("{service: payment, target: 99.9, labels: {team: bank}}", test).await, [""; 0]);
}

#[tokio::test]
async fn a_small_steady_loss_only_warns() {
    let test = r#"
  input_series:
  - {series: 'http_total{code="200"}', values: '0+980x70'}
  - {series: 'http_total{code="500"}', values: '0+20x70'}
  alert_rule_test:
  - {eval_time: 70m, alertname: ErrorBudgetBurnsFast}
  - eval_time: 70m
    alertname: ErrorBudgetBurnsSlowly
    exp_alerts:
    - exp_labels: {slo: shop, service: shop, severity: warning}
      exp_annotations: {summary: shop is using its error budget at 2.0 times the rate that its target of 99 % allows}
"#;
    let slo = r#"{service: shop, target: 99, requests: http_total, errors: 'http_total{code="500"}'}"#;
    assert_eq!(failures(slo, test).await, [""; 0]);
}

#[tokio::test]
async fn slow_requests_count_and_quiet_times_do_not() {
    // No request for ten minutes; then 5 of 1,000 take longer than half a second.
    let series = |name: &str, labels: &str, growth: u32| {
        format!(
            "  - {{series: 'traces_spanmetrics_latency_{name}{{service=\"shop\", span_kind=\"SPAN_KIND_SERVER\"{labels}}}', values: '0+0x10 {growth}+{growth}x30'}}\n"
        )
    };
    let test = format!(
        "  input_series:\n{}{}{}  promql_expr_test:\n  \
         - {{eval_time: 40m, expr: 'round(100 * slo:budget_left:ratio)', exp_samples: [{{labels: '{{slo=\"shop-latency\", service=\"shop\"}}', value: 50}}]}}\n",
        series("count", "", 1000),
        series("bucket", ", le=\"0.5\"", 995),
        series("bucket", ", le=\"+Inf\"", 1000),
    );
    assert_eq!(failures("{service: shop, target: 99, latency: 500ms}", &test).await, [""; 0]);
}

#[test]
fn a_group_of_the_api_keeps_the_rules_of_its_slos() {
    let group = parse_group("{name: shop, slos: [{service: payment, target: 99.95, window: 4w}]}").unwrap();
    assert_eq!(group.rules.len(), 9);
    assert!(group.rules[6].expr.contains("/ 0.0005 > 13.44"), "{}", group.rules[6].expr);
    assert_eq!(parse_group(&to_yaml(&group).unwrap()).unwrap(), group);
}

#[test]
fn errors_name_the_slo_and_the_key() {
    for (slos, expected) in [
        ("{service: a, target: 0.999}", "SLO \"a\": target is 0.999, but must be a percentage"),
        ("{target: 99}", "it needs service"),
        ("{service: a, target: 99, window: 1d}", "at least 7d"),
        ("{service: a, target: 99, errors: b}", "requests and errors go together"),
        ("{service: a, target: 99, requests: 'sum(a', errors: b}", "could not parse expression"),
        ("{service: a, target: 99}, {service: a, target: 99.9}", "another one has this name"),
    ] {
        let errors = parse_file(&format!("slos: [{slos}]")).unwrap_err();
        assert!(errors[0].message.contains(expected) && errors[0].line == 1, "{errors:?}");
    }
}

#[tokio::test]
async fn the_names_of_an_slo_are_text() {
    let test = r#"
  input_series:
  - {series: 'http_total{code="500"}', values: '0+20x10'}
  alert_rule_test:
  - eval_time: 10m
    alertname: ErrorBudgetBurnsFast
    exp_alerts:
    - exp_labels: {slo: '{{{ $value }}"\', service: 'a{{b', severity: critical}
      exp_annotations: {summary: '{{{ $value }}"\ is using its error budget at 100.0 times the rate that its target of 99 % allows'}
"#;
    let slo =
        r#"{service: 'a{{b', name: '{{{ $value }}"\', target: 99, requests: http_total, errors: http_total}"#;
    assert_eq!(failures(slo, test).await, [""; 0]);
}

#[test]
fn a_draft_knows_the_size_of_its_group() {
    let text = "{name: g, labels: {a: b}, rules: [{alert: A, expr: up}], slos: [{service: 'a{{b', target: 99, latency: 1s}]}";
    let draft = crate::file::GroupDraft::decode(text).unwrap();
    let counts = draft.counts();
    let size = draft.size("ns");
    assert_eq!(size, crate::file::GroupSize::of("ns", &draft.check().unwrap()));
    assert_eq!([(counts.rules, counts.slos), (size.rules, size.slos)], [(10, 1); 2]);
}

#[tokio::test]
async fn an_slo_whose_service_falls_silent_says_so() {
    let test = r#"
  input_series:
  - {series: 'traces_slo_requests_total{service="shop"}', values: '0+10x15'}
  alert_rule_test:
  - {eval_time: 20m, alertname: SloHasNoData}
  - eval_time: 30m
    alertname: SloHasNoData
    exp_alerts:
    - exp_labels: {slo: shop, service: shop, severity: warning, team: a}
      exp_annotations: {summary: 'The SLO shop measures nothing: no server or consumer spans of the service shop are counted'}
"#;
    assert_eq!(
        failures("{service: shop, target: 99, labels: {severity: page, team: a}}", test).await,
        [""; 0]
    );
}

#[tokio::test]
async fn errors_in_the_first_sample_of_a_series_count_unless_its_target_is_new() {
    let test = r#"
  input_series:
  - {series: 'http_total{instance="a", code="200"}', values: '0+600x20'}
  - {series: 'http_total{instance="a", code="500"}', values: '_x10 9000+0x10'}
  - {series: 'http_total{instance="new", code="500"}', values: '_x10 70000+0x10'}
  promql_expr_test:
  - {eval_time: 20m, expr: 'round(60 * sum(sum_over_time(slo:errors:rate5m[1h])))', exp_samples: [{labels: '{}', value: 9000}]}
  - {eval_time: 12m, expr: 'round(sum(slo:requests:rate5m))', exp_samples: [{labels: '{}', value: 40}]}
"#;
    let slo = r#"{service: shop, target: 99, requests: http_total, errors: 'http_total{code="500"}'}"#;
    assert_eq!(failures(slo, test).await, [""; 0]);
}

#[tokio::test]
async fn old_errors_do_not_count_after_a_new_label_or_a_gap() {
    let relabelled = |end: &str| {
        [
            (r#"code="200""#, format!("90000+60x9 {end}")),
            (r#"code="500""#, format!("5000+0x9 {end}")),
            (r#"code="200", team="x""#, "_x10 90600+60x10".to_owned()),
            (r#"code="500", team="x""#, "_x10 5000+0x10".to_owned()),
        ]
        .to_vec()
    };
    let gap = vec![
        (r#"code="200", pod="a""#, "90000+60x20".to_owned()),
        (r#"code="500", pod="b""#, "5000+0x6 stale _x5 5000+0x7".to_owned()),
    ];
    let slo = r#"{service: shop, target: 99, requests: http_total, errors: 'http_total{code="500"}'}"#;
    for series in [relabelled("stale"), relabelled(""), gap] {
        let input = series.iter().map(|(labels, values)| {
            format!("  - {{series: 'http_total{{instance=\"a\", {labels}}}', values: '{values}'}}\n")
        });
        let test = format!(
            "  input_series:\n{}  promql_expr_test:\n  \
             - {{eval_time: 16m, expr: 'sum(slo:budget_left:ratio)', exp_samples: [{{labels: '{{}}', value: 1}}]}}\n",
            input.collect::<String>()
        );
        assert_eq!(failures(slo, &test).await, [""; 0], "{series:?}");
    }
}

/// Runs a unit test that expects `errors` recorded errors until minute 20 for the `series` of one target.
async fn failures_of_error_count(series: &[(&str, &str)], errors: u32) -> Vec<String> {
    let input = series.iter().map(|(labels, values)| {
        format!("  - {{series: 'http_total{{instance=\"a\", {labels}}}', values: '{values}'}}\n")
    });
    let test = format!(
        "  input_series:\n{}  promql_expr_test:\n  - {{eval_time: 20m, \
         expr: 'round(60 * sum(sum_over_time(slo:errors:rate5m[1h])))', exp_samples: [{{labels: '{{}}', value: {errors}}}]}}\n",
        input.collect::<String>()
    );
    let slo = r#"{service: shop, target: 99, requests: http_total, errors: 'http_total{code="500"}'}"#;
    failures(slo, &test).await
}

#[tokio::test]
async fn old_errors_do_not_count_if_only_their_series_is_relabelled_or_no_longer_dropped() {
    let good = (r#"code="200""#, "9000000+600x20");
    let old = r#"code="500", error="timeout""#;
    let new = r#"code="500""#;
    for series in [
        vec![good, (old, "7+0x9 stale"), (new, "_x10 7+0x10")],
        vec![good, (old, "2500+0x9"), (new, "_x10 2500+0x10")],
        vec![good, (new, "_x10 2500+0x10")],
        vec![good, (r#"code="200", path="/old""#, "_x10 900000+1x10"), (new, "_x10 90+0x10")],
    ] {
        assert_eq!(failures_of_error_count(&series, 0).await, [""; 0], "{series:?}");
    }
}

#[tokio::test]
async fn the_first_errors_of_an_old_target_count_if_it_is_busy_or_idle_or_has_lost_a_series() {
    let good = r#"code="200""#;
    let other = r#"code="500", error="timeout""#;
    let new = r#"code="500""#;
    for (series, errors) in [
        (vec![(good, "9000000+600x20"), (new, "_x10 500+0x10")], 500),
        (vec![(good, "9000000+0x20"), (new, "_x10 60+0x10")], 60),
        (vec![(good, "9000000+600x20"), (other, "7+0x9 stale"), (new, "_x10 3+0x10")], 3),
    ] {
        assert_eq!(failures_of_error_count(&series, errors).await, [""; 0], "{series:?}");
    }
}

#[tokio::test]
async fn a_total_outage_fires_the_fast_alert_of_a_low_target() {
    let test = r#"
  input_series:
  - {series: 'http_total{code="500"}', values: '0+20x5'}
  promql_expr_test:
  - {eval_time: 5m, expr: 'count(ALERTS{severity="critical"})', exp_samples: [{labels: '{}', value: 1}]}
"#;
    let slo = "{service: shop, target: 50, window: 90d, requests: http_total, errors: http_total}";
    assert_eq!(failures(slo, test).await, [""; 0]);
}

#[test]
fn the_alerts_of_the_guide_are_short() {
    let guide = include_str!("../../../../../../docs/guide/alert/slos.md");
    let example = guide.split("```").find_map(|block| block.strip_prefix("yaml")).unwrap();
    let group = parse_file(example).unwrap().groups.remove(0);
    for mut alert in group.rules.iter().filter(|rule| rule.is_alert()).cloned() {
        let evaluated = crate::file::separate_by_owner(&mut alert, &group.policy());
        assert!(evaluated.len() < 600, "{} characters: {evaluated}", evaluated.len());
    }
}
