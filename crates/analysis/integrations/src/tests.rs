use crate::coverage::{Recordings, WatchedMetrics};
use crate::file::Alert;
use crate::stored_names::variants_matcher;
use crate::{Catalog, Integration, StoredNames, query};
use config::integrations::IntegrationsConfig;
use serde_json::json;

const FILE: &str = r#"
title: Queue
description: A queue.
recognised_by: ['queue_up{role="main"}']
dashboard:
  variables: [{label: job, title: Job}, {label: instance, title: Instance}]
  panels:
    - {title: Up, type: stat, width: 20, queries: [{expr: queue_up}], when_empty: Nothing.}
    - {title: Size, type: stat, queries: [{expr: 'queue_size{job=~"$job"}'}], when_empty: Nothing.}
    - {title: Jobs, queries: [{expr: 'rate(queue_jobs_total[$__rate_interval])'}], when_empty: No jobs.}
alerts:
  - name: Full
    title: Full
    expr: 1 - queue_free_bytes{role="main"} / (queue_size > 0) > $threshold
    threshold: {title: Above, default: 0.9}
    severity: warning
    summary: It is full.
"#;

fn names(written: &[&str], stored: &[&str]) -> StoredNames {
    let stored: Vec<_> = stored.iter().map(|name| (*name).to_owned()).collect();
    StoredNames::new(&written.iter().map(|name| (*name).to_owned()).collect(), &stored)
}

#[test]
fn problems_name_their_place_and_their_fix() {
    for (old, new, expected) in [
        ("['queue_up{role=\"main\"}']", "[]", "recognised_by: the list is empty"),
        (
            "'queue_up{role=\"main\"}'",
            "sum(queue_up)",
            "recognised_by[0]: \"sum(queue_up)\" is no series selector",
        ),
        (
            "severity: warning",
            "severity: warning\n    covered_by: ['queue_up > 0']",
            "covered_by[0]: \"queue_up > 0\" is no series selector",
        ),
        ("label: instance", "label: job", "dashboard.variables[1]: the name \"job\" is taken"),
        ("width: 20", "width: 25", "dashboard.panels[0] (Up): the width is 25; choose one from 1 to 24"),
        ("$job", "${pod}", "panels[1] (Size): queries[0]: the variable $pod does not exist here; add it"),
        ("[$__rate_interval])", "[$__rate_interval]) +* 1", "queries[0]: 1:43: parse error"),
        ("expr: queue_up}", "expr: 'queue_up[5m]'}", "it gives a range vector"),
        ("width: 20", "alert: Empty", "(Up): no alert \"Empty\" has a threshold"),
        ("expr: queue_up}", "expr: queue_up, unit: s}", "only the queries of a table have a unit"),
        ("No jobs.", "''", "when_empty: it is empty"),
        ("> $threshold", "> 1", "alerts[0] (Full): it has a threshold that expr does not use"),
        ("    threshold: {title: Above, default: 0.9}\n", "", "it uses $threshold, but has none"),
        ("(queue_size > 0)", "rate(queue_size[$__rate_interval])", "an alert has only $threshold"),
        ("name: Full", "name: Is full", "must begin with a letter"),
        ("severity:", "level:", "level"),
    ] {
        assert!(FILE.contains(old), "{old}");
        let error = Integration::parse("queue", &FILE.replacen(old, new, 1)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    assert!(Integration::parse("My queue", FILE).unwrap_err().to_string().contains("rename the file"));
}

#[test]
fn a_file_of_the_operator_replaces_the_built_in_one() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("redis.yaml"), FILE).unwrap();
    std::fs::write(directory.path().join("notes.txt"), "no integration").unwrap();
    let mut config =
        IntegrationsConfig { directory: directory.path().display().to_string(), enable_alerts: Vec::new() };
    let catalog = Catalog::open(&config).unwrap();
    assert_eq!(catalog.iter().count(), Catalog::default().iter().count());
    assert_eq!(catalog.iter().find(|one| one.name == "redis").unwrap().title, "Queue");
    assert_eq!(catalog.get("redis").unwrap().title, "Queue");
    config.enable_alerts = vec!["rediss".to_owned()];
    assert!(Catalog::open(&config).unwrap_err().to_string().contains("\"rediss\", which is no integration"));
}

#[test]
fn a_name_that_is_not_stored_takes_its_stored_variant() {
    for (written, stored, is_variant) in [
        ("jobs_total", "jobs", true),
        ("jobs", "jobs_total", true),
        ("cpu_time_seconds_total", "cpu.time", true),
        ("gc_duration_seconds_bucket", "gc_duration_bucket", true),
        ("gc_duration_seconds_bucket", "gc_duration_seconds_count", false),
        ("io_bytes_total", "io_seconds_total", false),
    ] {
        assert_eq!(names(&[written], &[stored]).get(written) == stored, is_variant, "{written} {stored}");
        assert!(variants_matcher(&[written.to_owned()].into()).unwrap().matches(stored));
    }
    assert_eq!(names(&["jobs_total"], &["jobs", "jobs_total"]).get("jobs_total"), "jobs_total");
    assert_eq!(
        names(&["heap_bytes", "heap_bytes_total"], &["heap_bytes"]).get("heap_bytes_total"),
        "heap_bytes_total"
    );
}

#[test]
fn only_the_names_in_selectors_are_replaced() {
    let names = names(&["a_b_total", "c"], &["a.b", "c_total"]);
    let text = r#"sum by (c) (rate(a_b_total {c="c", d=~"$d"}[$__rate_interval])) / c + a_b_total offset ${__range}"#;
    let expected = r#"sum by (c) (rate({"a.b", c="c", d=~"$d"}[$__rate_interval])) / c_total + {"a.b"} offset ${__range}"#;
    assert_eq!(names.apply(text), expected);
    query::parse(expected).unwrap();
}

#[test]
fn panels_fill_rows_and_variables_narrow_each_other() {
    let integration = Integration::parse("queue", FILE).unwrap();
    let json = integration.grafana_json(&integration.recognised_by[0], &StoredNames::default()).unwrap();
    let positions =
        [0, 1, 2].map(|at| ["x", "y", "w", "h"].map(|key| json["panels"][at]["gridPos"][key].clone()));
    assert_eq!(json!(positions), json!([[0, 0, 20, 4], [0, 4, 8, 8], [8, 4, 8, 8]]));
    let query = r#"label_values(queue_up{job=~"$job", role="main"}, instance)"#;
    assert_eq!(json["templating"]["list"][1]["query"], query);
    assert_eq!(json["panels"][2]["fieldConfig"]["defaults"]["noValue"], "No jobs.");
}

#[test]
fn the_threshold_is_found_again_unless_the_expression_is_edited() {
    let alert = &Integration::parse("queue", FILE).unwrap().alerts[0];
    for stored in ["queue_free_bytes", "queue_free", "queue.free"] {
        for threshold in [0.0, 1.0, 0.85, -2.5, 1e21] {
            let expression = alert.expression(Some(threshold), &names(&["queue_free_bytes"], &[stored]));
            assert_eq!(alert.threshold_in(&expression), Some(threshold), "{expression}");
            assert!(!alert.has_expression(&expression.replace("main", "other")));
        }
    }
}

#[test]
fn a_rule_is_similar_to_an_alert_about_the_same_metric() {
    let disk = "(size - free) / (size - free + avail) > $threshold unless readonly == 1";
    let down = "db_up == 0 or (up == 0 and db_up offset 1h)";
    let silent = "last_over_time(free[1h]) unless free";
    let recorded = promql_syntax::parse("max(waiting) * on (pod) group_left () owner").unwrap();
    let cycle = promql_syntax::parse("cycle + cycle").unwrap();
    let recordings = Recordings::from([("pod:waiting", vec![&recorded]), ("cycle", vec![&cycle])]);
    for (offered, own, is_similar) in [
        (disk, r#"avail{job="node"} / size * 100 < 5 and readonly == 0"#, true),
        (disk, "predict_linear(free_bytes[6h], 86400) < 0", true),
        (disk, "files_free / files < 0.05 and readonly == 0", false),
        (disk, r#"avail{instance="db-1"} / size{instance="db-1"} < 0.1"#, true),
        (disk, "backup / size > 0.5", false),
        (disk, "absent(free)", true),
        (disk, "cycle > 1", false),
        (down, "db_up != 1", true),
        (down, "up == 0", false),
        (silent, "free < 10", true),
        (silent, "absent_over_time(free[5m])", true),
        ("resets(cpu_total[30m]) > 3", "rate(cpu_total[5m]) > 0.9", true),
        (r#"waiting{reason="Crash"} > 0"#, r#"pod:waiting{reason="Crash"}"#, true),
        (r#"waiting{reason="Crash"} > 0"#, r#"pod:waiting{reason!="Crash"}"#, true),
        ("owner == 0", "pod:waiting", false),
        ("restarts > 3", "restarts_elsewhere > 1", true),
    ] {
        let covered_by = ["restarts_elsewhere", "avail"];
        let alert = json!({"name": "A", "title": "", "expr": offered, "severity": "", "summary": "", "covered_by": covered_by});
        let alert: Alert = serde_json::from_value(alert).unwrap();
        let watched = WatchedMetrics::by_expression(&promql_syntax::parse(own).unwrap(), &recordings);
        assert_eq!(WatchedMetrics::by_alert(&alert).overlaps(&watched), is_similar, "{offered} and {own}");
    }
}

#[test]
fn built_in_dashboards_begin_with_current_values_and_their_charts_hide_no_peak() {
    for integration in Catalog::default().iter() {
        let Some(json) = integration.grafana_json("up", &StoredNames::default()) else { continue };
        let panels = json["panels"].as_array().unwrap();
        assert!(panels[0]["type"] == "stat" || panels[0]["type"] == "table", "{}", integration.name);
        for panel in panels.iter().filter(|panel| panel["type"] == "timeseries") {
            // The peaks of the parts of a whole add up to more than the whole.
            let is_stacked = panel["fieldConfig"]["defaults"]["custom"]["stacking"]["mode"] == "normal";
            assert!(
                is_stacked || panel["trefoilValue"].is_string(),
                "{}: {}",
                integration.name,
                panel["title"]
            );
        }
    }
}
