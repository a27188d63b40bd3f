//! The objects that people have stored beside the rows, and the responses that must show them.

use super::TENANT;
use super::rows::{self, START_S};
use crate::harness::Server;
use crate::marker::caller::{Call, Caller};
use reqwest::Method;
use serde_json::{Value, json};

/// A day so far ahead that the silence and the on-call override do not end.
const FAR_START: &str = "2200-01-01T00:00:00Z";
const FAR_END: &str = "2200-01-02T00:00:00Z";

/// The lines of the stream `{app="billing"}`.
const ERROR_LINE: &str = r#"level=error msg="the card was declined""#;
const DELETED_LINE: &str = "invoice for deleted-customer";
const KEPT_LINE: &str = "invoice for kept-customer";

/// Paths, each with texts that its response must have.
const READS: &[(&str, &[&str])] = &[
    ("/api/folders/team", &["Team folder"]),
    ("/api/dashboards/uid/shop", &["Second title", "Team folder"]),
    ("/trefoil/api/v1/versions/dashboard/shop/1", &["First title"]),
    ("/trefoil/api/v1/documents/view/orders", &["Slow orders"]),
    ("/prometheus/config/v1/rules/shop/queues", &["LongQueue", "queue_length > 1000"]),
    ("/loki/api/v1/rules/shop/lines", &["ManyLines"]),
    ("/prometheus/config/v1/rules/objectives/objectives", &["fast-checkout"]),
    ("/trefoil/api/v1/alertmanager", &["shop-team"]),
    ("/api/v2/silences", &["billing is moving", FAR_END]),
    ("/trefoil/api/v1/ingest_rules", &["no-probes", "no-passwords"]),
    ("/trefoil/api/v1/pins", &["checkout outage"]),
    ("/trefoil/api/v1/pushgateway/groups", &["nightly-export", "exported_rows"]),
    ("/trefoil/api/v1/findings/expected", &["slow-start", "caches are cold"]),
    ("/trefoil/api/v1/deletes", &["deleted-customer"]),
    // The pushes of the rows have stored this help text.
    ("/api/v1/metadata", &["Orders that wait"]),
];

/// Stores all objects. The server must have some of the rows, for the pin.
pub async fn store(server: &Server) {
    server.push(&billing_lines()).await;
    let caller = Caller::administrator(server, TENANT);
    caller.send_all(dashboards()).await;
    caller.send_all(rule_groups()).await;
    caller.send_all(alertmanager_objects()).await;
    caller.send_all(ingest_rules()).await;
    caller.send_all([pin(), delete_request()]).await;
    let push_group = Call::new(Method::PUT, "/metrics/job/nightly-export");
    caller.send_all([push_group.with_body("text/plain", "exported_rows 7\n")]).await;

    let error = billing_error(server).await;
    let error_state = format!("/trefoil/api/v1/errors/{}/state", error["id"].as_str().unwrap());
    let marks = [
        Call::put(&error_state, &json!({"state": "ignored"})),
        Call::put("/trefoil/api/v1/findings/expected/slow-start", &json!({"comment": "caches are cold"})),
    ];
    caller.send_all(marks).await;
}

/// Checks that `server` has all objects.
pub async fn check(server: &Server) {
    let caller = Caller::administrator(server, TENANT);
    for (path, texts) in READS {
        let response = caller.text(&Call::get(path)).await;
        for text in *texts {
            assert!(response.contains(text), "{path} lacks {text:?}: {response}");
        }
    }

    let far_shifts = Call::get("/trefoil/api/v1/on-call").with("start", FAR_START).with("end", FAR_END);
    let on_call = caller.json(&far_shifts).await;
    assert_eq!(on_call["schedules"][0]["shifts"][0]["person"], "cleo", "{on_call}");

    assert_eq!(billing_error(server).await["state"], "ignored");

    let response = rows::get(server, "/loki/api/v1/query_range", &[("query", r#"{app="billing"}"#)]).await;
    let lines = response["data"]["result"].to_string();
    assert!(lines.contains(KEPT_LINE), "{lines}");
    assert!(!lines.contains(DELETED_LINE), "the delete request does not hide its line: {lines}");
}

fn billing_lines() -> Value {
    let mut values = Vec::new();
    for (time_s, line) in (START_S..).zip([ERROR_LINE, DELETED_LINE, KEPT_LINE]) {
        values.push(json!([format!("{time_s}000000000"), line]));
    }
    json!({"streams": [{"stream": {"app": "billing"}, "values": values}]})
}

/// The group of errors of [`ERROR_LINE`], which is the only one.
async fn billing_error(server: &Server) -> Value {
    rows::get(server, "/trefoil/api/v1/errors", &[]).await["errors"][0].take()
}

/// The dashboard is saved twice, so that it has a history.
fn dashboards() -> [Call; 4] {
    let dashboard = |title: &str| {
        let dashboard = json!({"uid": "shop", "title": title, "panels": []});
        Call::post(
            "/api/dashboards/db",
            &json!({"dashboard": dashboard, "folderUid": "team", "overwrite": true}),
        )
    };
    [
        Call::post("/api/folders", &json!({"uid": "team", "title": "Team folder"})),
        dashboard("First title"),
        dashboard("Second title"),
        Call::put("/trefoil/api/v1/documents/view/orders", &json!({"title": "Slow orders"})),
    ]
}

fn rule_groups() -> [Call; 3] {
    let of_metrics = json!({"alert": "LongQueue", "expr": "queue_length > 1000"});
    let of_logs = json!({"alert": "ManyLines", "expr": r#"sum(rate({app="shop"}[1m])) > 1000"#});
    let slo = json!({"name": "fast-checkout", "service": "shop", "target": 99, "latency": "300ms"});
    let queues = json!({"name": "queues", "interval": "1h", "rules": [of_metrics]});
    let lines = json!({"name": "lines", "interval": "1h", "rules": [of_logs]});
    let objectives = json!({"name": "objectives", "interval": "1h", "slos": [slo]});
    [
        Call::post("/prometheus/config/v1/rules/shop", &queues),
        Call::post("/loki/api/v1/rules/shop", &lines),
        Call::post("/prometheus/config/v1/rules/objectives", &objectives),
    ]
}

/// No receiver has an address, so a server that opens the directory sends nothing.
fn alertmanager_objects() -> [Call; 3] {
    let schedule = json!({"people": ["ann", "ben"], "starts": "2026-01-05 09:00", "shift": "1w"});
    let config = json!({
        "route": {"receiver": "shop-team"},
        "receivers": [
            {"name": "shop-team"}, {"name": "ann"}, {"name": "ben"}, {"name": "cleo"},
            {"name": "rota", "schedule": schedule},
        ],
    });
    let silence = json!({
        "matchers": [{"name": "app", "value": "billing", "isRegex": false}],
        "startsAt": "2026-03-01T00:00:00Z", "endsAt": FAR_END, "createdBy": "ann", "comment": "billing is moving",
    });
    let on_call_override = json!({"person": "cleo", "start": FAR_START, "end": FAR_END});
    [
        Call::post("/api/v1/alerts", &json!({"alertmanager_config": config.to_string()})),
        Call::post("/api/v2/silences", &silence),
        Call::post("/trefoil/api/v1/on-call/rota/overrides", &on_call_override),
    ]
}

fn ingest_rules() -> [Call; 2] {
    let rules = [
        json!({"name": "no-probes", "signal": "logs", "selector": r#"{app="probe"}"#, "action": "drop"}),
        json!({
            "name": "no-passwords", "signal": "logs", "selector": r#"{app="login"}"#,
            "action": "mask", "fields": ["password"],
        }),
    ];
    rules.map(|rule| Call::post("/trefoil/api/v1/ingest_rules", &rule))
}

fn pin() -> Call {
    let start_ms = START_S * 1000;
    let end_ms = (START_S + rows::COUNT) * 1000;
    let pin = json!({"startMs": start_ms, "endMs": end_ms, "services": ["shop"], "note": "checkout outage"});
    Call::post("/trefoil/api/v1/pins", &pin)
}

fn delete_request() -> Call {
    let mut call = Call::new(Method::POST, "/trefoil/api/v1/deletes");
    for (parameter, value) in rows::range() {
        call = call.with(parameter, &value);
    }
    call.with("logs", r#"{app="billing"} |= "deleted-customer""#)
}
