//! The commands for flushes, delete requests, ingest rules, pins and imports, as operators use them.

use crate::harness::{Server, http_client, now_ns, run, run_on, trefoil};
use base::unit::DAY_NS;
use serde_json::{Value, json};

const TENANT: &str = "fake";
const NO_NUMBER: &str = r#"{"status": "ok"}"#;

/// Standard error of a command that must fail.
fn failure(server: &Server, args: &[&str]) -> String {
    let done = trefoil(args).args(["--addr", &server.url()]).output().unwrap();
    assert!(!done.status.success(), "{args:?}");
    String::from_utf8(done.stderr).unwrap()
}

/// The word after `words` in `text`.
fn after<'a>(text: &'a str, words: &str) -> &'a str {
    text.split_once(words).unwrap_or_else(|| panic!("{text}")).1.split_whitespace().next().unwrap()
}

async fn start_with_lines(mut server: Server, lines: &[&str]) -> Server {
    server.start().await;
    for line in lines {
        server.push_as(TENANT, line).await;
    }
    server
}

async fn post(server: &Server, path: &str, body: &Value) {
    let request =
        http_client().post(format!("{}{path}", server.url())).header("content-type", "application/json");
    let response = request.body(body.to_string()).send().await.unwrap();
    assert!(response.status().is_success(), "{}", response.text().await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_is_erased_from_all_signals_and_the_rest_is_listed() {
    let others = ["user_id=77 paid", "the cart of 7 is full"];
    let of_person = ["user_id=7 paid", r#"{"userId": "7"}"#, r#"{"user": {"name": "ada", "id": 7}}"#];
    let server = start_with_lines(Server::with_defaults(), &[&others[..], &of_person].concat()).await;
    let time = now_ns().to_string();
    let attributes = |id: u32| json!([{"key": "user.id", "value": {"intValue": id}}]);
    let points = [7, 77].map(|id| json!({"timeUnixNano": time, "asDouble": 1, "attributes": attributes(id)}));
    let metrics = json!([{"name": "carts", "gauge": {"dataPoints": points}}]);
    post(
        &server,
        "/otlp/v1/metrics",
        &json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}),
    )
    .await;
    let spans = [7, 77].map(|id| {
        json!({
            "traceId": format!("{id:032}"), "spanId": format!("{id:016}"), "name": "pay", "attributes": attributes(id),
            "startTimeUnixNano": time, "endTimeUnixNano": time,
        })
    });
    post(&server, "/otlp/v1/traces", &json!({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})).await;
    for (uid, title) in [("one", "Orders of 7"), ("other", "Orders of 77")] {
        post(&server, "/api/dashboards/db", &json!({"dashboard": {"uid": uid, "title": title}})).await;
    }

    assert!(failure(&server, &["delete", "person", "user.id", "7"]).contains("add --yes"));
    run_on(&server, &["delete", "person", "user.id", "7", "--dry-run"]);
    assert_eq!(server.lines_of(TENANT).await.len(), 5);
    let text = run_on(&server, &["delete", "person", "user.id", "7", "--yes"]);
    assert_eq!(server.lines_of(TENANT).await, others);
    let series = run_on(&server, &["instant", "carts"]);
    assert!(series.contains("\"77\"") && !series.contains("\"7\""), "{series}");
    let traces = run_on(&server, &["traces", "-o", "raw"]);
    assert!(traces.lines().count() == 1 && traces.trim().ends_with("77"), "{traces}");
    assert!(text.contains("in their text: 1;") && text.contains(r#"the dashboard "Orders of 7""#), "{text}");
    assert!(!text.contains("Orders of 77") && !text.contains("cannot be searched"), "{text}");

    let id = after(&text, "made the delete request");
    assert!(run_on(&server, &["delete", "list"]).contains(id));
    run_on(&server, &["delete", "cancel", id]);
    assert_eq!(server.lines_of(TENANT).await.len(), 5);
    assert!(failure(&server, &["delete", "wait", id]).contains("no delete request"));
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_that_a_query_cannot_parse_are_deleted_only_on_request() {
    let server = Server::with_defaults();
    server.add_config("compactor: {delete_request_cancel_period: 0s}\n");
    let server = start_with_lines(server, &[r#"{"status": 500}"#, NO_NUMBER]).await;
    let query = r#"{app="shop"} | json | status >= 500"#;
    assert!(failure(&server, &["delete", "data", "--logs", query, "--yes"]).contains("--include-errors"));
    let text = run_on(&server, &["delete", "data", "--logs", &format!(r#"{query} | __error__="""#), "--yes"]);
    assert_eq!(server.lines_of(TENANT).await, [NO_NUMBER]);
    let done = run_on(&server, &["delete", "wait", after(&text, "made the delete request")]);
    assert!(done.contains("deleted entries: 1"), "{done}");
    run_on(&server, &["delete", "data", "--logs", query, "--to", "-1h", "--include-errors", "--yes"]);
    assert_eq!(server.lines_of(TENANT).await, [NO_NUMBER]);
    run_on(&server, &["delete", "data", "--logs", query, "--include-errors", "--yes"]);
    assert_eq!(server.lines_of(TENANT).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_client_stores_a_rule_that_merges_series_by_accident() {
    let server = start_with_lines(Server::with_defaults(), &[]).await;
    let time = (now_ns() - 60_000_000_000).to_string();
    let point = |pod: &str| json!({"timeUnixNano": time, "asDouble": 1.0, "attributes": [{"key": "pod", "value": {"stringValue": pod}}]});
    let metric = json!({"name": "hits", "gauge": {"dataPoints": [point("a"), point("b")]}});
    post(
        &server,
        "/otlp/v1/metrics",
        &json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]}),
    )
    .await;
    let relabeling = json!([{"action": "labeldrop", "regex": "pod"}]);
    let rule = json!({"name": "no-pod", "signal": "metrics", "selector": "hits", "action": "relabel", "relabel_configs": relabeling});
    let request = http_client().post(format!("{}/trefoil/api/v1/ingest_rules", server.url()));
    assert_eq!(request.body(rule.to_string()).send().await.unwrap().status(), 400);
    let file = server.dir().join("rule.yaml");
    std::fs::write(&file, rule.to_string()).unwrap();
    let apply = ["ingest-rules", "apply", file.to_str().unwrap(), "--yes"];
    assert!(failure(&server, &apply).contains("--allow-collisions"));
    run_on(&server, &[&apply[..], &["--allow-collisions"]].concat());
    // A rule that is stored already needs no second consent.
    run_on(&server, &apply);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_csv_has_all_rows_and_other_formats_name_their_limit() {
    let lines = Vec::from_iter((0..40).map(|number| format!("number={number}")));
    let lines = Vec::from_iter(lines.iter().map(String::as_str));
    let server = start_with_lines(Server::with_defaults(), &lines).await;
    for query in [r#"{app="shop"}"#, r#"{app="shop"} | logfmt | stats count() by (number)"#] {
        for (format, line_count, is_cut) in [("csv", 41, false), ("jsonl", 30, true)] {
            let done =
                trefoil(&["query", query, "-q", "-o", format, "--addr", &server.url()]).output().unwrap();
            let note = String::from_utf8(done.stderr).unwrap();
            assert_eq!(
                String::from_utf8(done.stdout).unwrap().lines().count(),
                line_count,
                "{query}: {note}"
            );
            assert_eq!(note.contains("stopped at --limit 30"), is_cut, "{query}: {note}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ingest_rules_are_previewed_stored_exported_and_removed() {
    let server = start_with_lines(Server::with_defaults(), &["health", "noise", "paid"]).await;
    let file = server.dir().join("rules.yaml");
    let apply = |text: &str, flags: &[&str]| {
        std::fs::write(&file, text).unwrap();
        run_on(&server, &[&["ingest-rules", "apply", file.to_str().unwrap()], flags].concat())
    };
    let rule = |word: &str| {
        format!(r#"{{name: no-{word}, signal: logs, selector: '{{app="shop"}} |= "{word}"', action: drop}}"#)
    };
    let preview = apply(&rule("health"), &["--dry-run"]);
    assert!(preview.contains("dropped 1 and changed 0 of") && preview.contains("- health"), "{preview}");
    assert_eq!(run_on(&server, &["ingest-rules", "list"]), "");
    apply(&rule("health"), &["--yes"]);
    let exported = run_on(&server, &["ingest-rules", "list", "--yaml"]);
    apply(&rule("noise"), &["--yes"]);
    for line in ["health 2", "noise 2"] {
        server.push_as(TENANT, line).await;
    }
    assert!(apply(&exported, &["--prune", "--yes"]).contains("no-noise: is removed"));
    for line in ["health 3", "noise 3"] {
        server.push_as(TENANT, line).await;
    }
    assert_eq!(server.lines_of(TENANT).await[3..], ["noise 3"]);
    assert!(failure(&server, &["ingest-rules", "remove", "no-noise"]).contains("no-noise"));
    run_on(&server, &["ingest-rules", "remove", "no-health"]);
    assert_eq!(run_on(&server, &["ingest-rules", "list"]), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn pins_are_measured_added_and_removed() {
    let server = start_with_lines(Server::with_limits("max_pinned_size_bytes: 1GB"), &["paid"]).await;
    run_on(&server, &["flush"]);
    assert!(server.data().join("bucket/fake/logs").is_dir());
    let add = ["pins", "add", "--service", "shop", "--note", "Checkout outage"];
    assert!(!run_on(&server, &[&add[..], &["--dry-run"]].concat()).contains("keep 0 B"));
    assert!(!run_on(&server, &["pins", "list"]).contains("Checkout outage"));
    let text = run_on(&server, &add);
    assert!(run_on(&server, &["pins", "list"]).contains("Checkout outage"));
    run_on(&server, &["pins", "remove", after(&text, "the pin")]);
    assert!(!run_on(&server, &["pins", "list"]).contains("Checkout outage"));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_token_of_an_administrator_opens_the_limits_for_old_data() {
    for (requires_tokens, limit, expected) in
        [(true, "single-tenant", 204), (false, "single-tenant", 204), (false, "never", 400)]
    {
        let mut server = Server::with_limits(&format!("backfill: {limit}, reject_old_samples: true"));
        server.add_config(&format!("auth_enabled: true\ntrefoil: {{require_token: {requires_tokens}}}\n"));
        let create = |permission: &str| {
            let mut create =
                trefoil(&["token", "create", "--tenant", "shop,bank", "--push", permission, "--config.file"]);
            run(create.arg(server.config())).out.trim().to_owned()
        };
        let administrator = create("--admin");
        let sender = create("--read");
        server.start().await;
        for (token, expected) in [(&administrator, expected), (&sender, 400)] {
            let values = json!([[(now_ns() - 100 * DAY_NS).to_string(), "old"]]);
            let body = json!({"streams": [{"stream": {"app": "shop"}, "values": values}]}).to_string();
            let push = http_client()
                .post(format!("{}/loki/api/v1/push", server.url()))
                .header("x-trefoil-backfill", "true");
            let import = http_client().get(format!("{}/trefoil/api/v1/import/logs", server.url()));
            let mut statuses = Vec::new();
            for request in [push.header("content-type", "application/json").body(body), import] {
                statuses.push(
                    request
                        .header("x-scope-orgid", "shop")
                        .bearer_auth(token)
                        .send()
                        .await
                        .unwrap()
                        .status()
                        .as_u16(),
                );
            }
            assert_eq!(
                statuses,
                [expected, if expected == 204 { 200 } else { 409 }],
                "{requires_tokens} {limit}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sessions_of_a_person_are_listed_and_ended() {
    let hash = "$2b$04$vfuiL1I1BggJMJwxGaiy2.0Ugc8VdV0drDSw.KyAvPGUqE8i8DoBW";
    let mut server = Server::with_defaults();
    let settings = json!({
        "sign_in": {"users": {"ann": {"password_hash": hash}, "bob": {"password_hash": hash}}},
        "role_bindings": [{"role": "viewer", "groups": ["*"]}],
    });
    server.add_config(&format!("trefoil: {settings}\n"));
    let token = run(trefoil(&["token", "create", "--admin", "--config.file"]).arg(server.config())).out;
    server.start().await;
    for user in ["ann", "bob"] {
        post(&server, "/trefoil/api/v1/session", &json!({"user": user, "password": "secret"})).await;
    }
    let sessions = |args: &[&str]| run_on(&server, &[&["sessions", "--token", token.trim()], args].concat());
    assert!(sessions(&["list"]).contains("local:bob"));
    sessions(&["end", "local:bob"]);
    let list = sessions(&["list"]);
    assert!(list.contains("local:ann") && !list.contains("local:bob"), "{list}");
}
