use super::*;
use crate::tests::{labels, preview, push, push_lines, push_series, report};
use dashboards::{Author, DashboardStore};
use model::RowRef;
use model::memory_store::MemoryStore;
use model::span::Span;
use rules::group::{GroupDefaults, GroupKey, Origin};
use serde_json::{Value, json};
use tenant_state::{Documents, StateKind};

async fn store() -> Arc<MemoryStore> {
    let store = Arc::new(MemoryStore::new());
    for series in [
        "hits job=api pod=a",
        "hits job=api pod=b",
        "hits job=db pod=c",
        "time_bucket job=api le=1",
        "calls job=web code=200 team=pay",
        "limit job=web code=200 team=pay",
        "target_info job=web version=1",
    ] {
        push_series(&store, &format!("__name__={series}"), 0..2).await;
    }
    for app in ["shop", "bank"] {
        push_lines(
            &store,
            &format!("app={app} pod=a level=info"),
            &["path=/health", "path=/pay user=anna@shop.test"],
        )
        .await;
        for (name, kind) in [("ping", 2), ("pay", 2), ("query", 3)] {
            let mut body = Vec::new();
            let attributes = labels("user=anna");
            Span { trace_id: [1; 16], span_id: [kind; 8], name: name.into(), kind, ..Span::default() }
                .encode_body(&mut body);
            let row = RowRef { ts_ns: 1, body: &body, metadata: attributes.as_ref() };
            push(&store, Signal::Span, &format!("resource.service.name={app}"), [row].into_iter()).await;
        }
    }
    store
}

/// Returns the `keys` of all listed queries, one query on a line.
async fn listed(rule: &str, dashboard: Value, rule_file: &str, keys: &[&str]) -> String {
    let mut preview = preview(&store().await, rule);
    let dashboards =
        DashboardStore::new(Documents::in_memory(StateKind::Dashboards), "", quota::Quotas::default());
    let dashboards = dashboards.of(&preview.tenant, 0, preview.memory.clone());
    dashboards
        .write(dashboards::Kind::Dashboard, "shop", None, &dashboard.to_string().into(), Author::default())
        .await
        .unwrap();
    preview.dashboards = Some(dashboards);
    for group in rules::file::parse_file(rule_file).unwrap().groups {
        let key = GroupKey {
            tenant: preview.tenant.clone(),
            origin: Origin::File,
            namespace: "file".into(),
            name: group.name.clone(),
        };
        preview
            .groups
            .push(Arc::new(Group::new(key, group, GroupDefaults::every(base::unit::MINUTE_NS)).unwrap()));
    }
    let found = report(preview).await["dependents"].take();
    let items = ["affected", "unanalyzed"].iter().flat_map(|list| found[list].as_array().unwrap());
    Vec::from_iter(
        items.map(|item| Vec::from_iter(keys.iter().map(|key| item[key].as_str().unwrap())).join(" ")),
    )
    .join("\n")
}

#[tokio::test(start_paused = true)]
async fn each_query_gets_its_effect() {
    let mut rule = "";
    let mut wrong = Vec::new();
    for line in include_str!("cases.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let Some((effect, query)) = line.strip_prefix("  ").and_then(|case| case.split_once(' ')) else {
            rule = line;
            continue;
        };
        let variables = json!({"list": [{"name": "metric", "current": {"value": ["hits"]}}]});
        let (query, text) = query.split_once(" ## ").unwrap_or((query, ""));
        let (targets, rules) = match query.strip_prefix("alert ") {
            Some(expr) => {
                (json!([]), json!([{"alert": "A", "expr": expr, "annotations": {"summary": text}}]))
            }
            None => (json!([{"expr": query, "legendFormat": text}]), json!([])),
        };
        let dashboard = json!({"title": "Shop", "templating": variables, "panels": [{"targets": targets}]});
        let file = json!({"groups": [{"name": "g", "rules": rules}]}).to_string();
        let found = listed(rule, dashboard, &file, &["effect"]).await;
        if found != effect.trim_matches('-') {
            wrong.push(format!("{line}: {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn queries_are_found_in_every_place() {
    let query = json!({"kind": "DataQuery", "group": "prometheus", "spec": {"expr": "hits"}});
    let dashboard = json!({
        "title": "Shop",
        "annotations": {"list": [{"name": "annotation", "expr": "hits"}]},
        "elements": {"one": {"kind": "Panel", "spec": {"title": "element", "data": {"queries": [{"query": query}]}}}},
        "panels": [
            {"title": "row", "panels": [{"title": "folded", "targets": [{"expr": "hits"}]}]},
            {"title": "logs", "datasource": {"type": "loki"}, "targets": [{"expr": "{job=\"api\"}"}]},
            {"title": "spans", "datasource": {"type": "tempo"}, "targets": [{"query": "{ kind = client }"}]},
        ],
        "templating": {"list": [{"name": "variable", "query": {"query": "label_values(hits, pod)"}}]},
    });
    let file = "groups: [{name: g, rules: [{alert: Idle, expr: hits == 0}, {record: all, expr: sum(hits)}], slos: [{service: shop, target: 99}]}]";
    for (keys, expected) in [
        (
            "signal: metrics, selector: hits, action: drop",
            "alerting_rule Idle g\nrecording_rule all g\ndashboard Shop annotation\ndashboard Shop element\ndashboard Shop folded\ndashboard Shop variable",
        ),
        (r#"signal: traces, selector: '{ name = "ping" }', action: drop"#, "slo shop g"),
        // The preview has seen no failed request, so the SLO is listed as unanalyzed.
        ("signal: traces, selector: '{ kind = client }', action: drop", "dashboard Shop spans\nslo shop g"),
        ("signal: traces, selector: '{ kind = server }', action: sample, rate: 0.001", ""),
    ] {
        assert_eq!(listed(keys, dashboard.clone(), file, &["kind", "name", "part"]).await, expected);
    }
}
