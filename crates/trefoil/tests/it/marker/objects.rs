//! Requests that store an object. Each takes a name or a text that can be found again.

use super::caller::Call;
use crate::harness::now_ns;
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use model::time::rfc3339;
use reqwest::Method;
use serde_json::{Value, json};

/// The receiver `shop` takes all alerts at `url`, and `broken` fails to.
pub fn alertmanager_config(url: &str, text: &str) -> Call {
    let webhook = |path: &str| json!([{"url": format!("{url}/{path}"), "send_resolved": true}]);
    let config = json!({
        "route": {
            "receiver": "shop", "group_by": ["alertname", "user"],
            "group_wait": "15s", "group_interval": "30s", "repeat_interval": "4m",
            "routes": [
                {"receiver": "broken", "matchers": ["alertname=~Quotes|LogLabel"], "continue": true},
                {"receiver": "shop"},
            ],
        },
        "receivers": [
            {"name": "shop", "webhook_configs": webhook("works")},
            {"name": "broken", "webhook_configs": webhook("fails")},
            {"name": "rota", "schedule": {"people": ["shop", text], "starts": "2026-01-05 09:00", "shift": "1w"}},
            {"name": text},
        ],
    });
    Call::post("/api/v1/alerts", &json!({"alertmanager_config": config.to_string()}))
}

pub fn rule_group(name: &str, rules: &Value) -> Call {
    Call::post("/prometheus/config/v1/rules/shop", &json!({"name": name, "interval": "15s", "rules": rules}))
}

/// A group of Loki's API, which keeps its groups apart from those of [`rule_group`].
pub fn log_rule_group(name: &str, rules: &Value) -> Call {
    Call::post("/loki/api/v1/rules/shop", &json!({"name": name, "interval": "15s", "rules": rules}))
}

pub fn ingest_rule(name: &str) -> Call {
    let rule = json!({"name": name, "signal": "logs", "selector": r#"{app="none"}"#, "action": "drop"});
    Call::post("/trefoil/api/v1/ingest_rules", &rule)
}

pub fn silence(comment: &str) -> Call {
    let [start, end] = [now_ns(), now_ns() + DAY_NS].map(rfc3339);
    let matchers = json!([{"name": "app", "value": "none", "isRegex": false}]);
    let silence = json!({"matchers": matchers, "startsAt": start, "endsAt": end, "createdBy": "test", "comment": comment});
    Call::post("/api/v2/silences", &silence)
}

/// An override of one hour that begins `hours` from now.
pub fn on_call_override(person: &str, hours: usize) -> Call {
    let [start, end] = [hours, hours + 1].map(|hours| rfc3339(now_ns() + hours as i64 * HOUR_NS));
    Call::post(
        "/trefoil/api/v1/on-call/rota/overrides",
        &json!({"person": person, "start": start, "end": end}),
    )
}

pub fn posted_alert(labels: &Value) -> Call {
    Call::post("/api/v2/alerts", &json!([{"labels": labels, "endsAt": rfc3339(now_ns() + DAY_NS)}]))
}

pub fn acknowledgement(fingerprint: &Value) -> Call {
    Call::post("/trefoil/api/v1/acknowledgements", &json!({"alerts": [fingerprint], "by": "test"}))
}

pub fn dashboard(uid: &str, title: &str) -> Call {
    let dashboard = json!({"uid": uid, "title": title, "tags": [title], "panels": []});
    Call::post("/api/dashboards/db", &json!({"dashboard": dashboard, "overwrite": true}))
}

pub fn folder(uid: &str, title: &str) -> Call {
    Call::post("/api/folders", &json!({"uid": uid, "title": title}))
}

pub fn saved_view(name: &str, title: &str) -> Call {
    Call::put(&format!("/trefoil/api/v1/documents/view/{name}"), &json!({"title": title}))
}

pub fn expected_finding(id: &str, comment: &str) -> Call {
    Call::put(&format!("/trefoil/api/v1/findings/expected/{id}"), &json!({"comment": comment}))
}

pub fn pin(note: &str) -> Call {
    let [start_ms, end_ms] = [now_ns() - HOUR_NS, now_ns()].map(|ns| ns / MS_NS);
    let pin = json!({"startMs": start_ms, "endMs": end_ms, "services": ["shop"], "note": note});
    Call::post("/trefoil/api/v1/pins", &pin)
}

/// `key` is the end of the path, such as `backup/user/7`.
pub fn push_group(key: &str, labels: &str) -> Call {
    let sample = format!("exports{{{labels}}} 1\n");
    Call::new(Method::PUT, &format!("/metrics/job/{key}")).with_body("text/plain", sample)
}

/// The report of an agent that keeps detail.
pub fn agent_report(error: &str) -> Call {
    let report = json!({"name": "host", "intervalMs": 3_600_000, "errors": [error], "detail": {}});
    Call::post("/trefoil/api/v1/agents", &report)
}

pub fn detail_request(user: &str) -> Call {
    Call::new(Method::POST, "/trefoil/api/v1/detail").with("query", &format!(r#"{{user="{user}"}}"#))
}

/// A delete request that matches no row.
pub fn delete_request(text: &str) -> Call {
    Call::new(Method::POST, "/trefoil/api/v1/deletes").with("logs", &format!(r#"{{app="none"}} |= "{text}""#))
}

pub fn personal_token(name: &str) -> Call {
    Call::post("/trefoil/api/v1/personal-tokens", &json!({"name": name}))
}
