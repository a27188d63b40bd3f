//! Rules and marks of people with several role bindings.

use super::callers::Server;
use base::unit::SECOND_NS;
use serde_json::{Value, json};

const GROUPS: &str = "POST /prometheus/config/v1/rules/shop%2Fweb";
const GROUP: &str = r#"{"name": "alerts", "rules": [{"alert": "Up", "expr": "vector(1)"}]}"#;

/// A server with one error in each of the namespaces `shop` and `bank`. The service has the name of its namespace.
async fn server() -> Server {
    let server = Server::start(|_| ()).await;
    let time = (server.clock.now_ns() - SECOND_NS).to_string();
    let streams = ["shop", "bank"].map(|team| {
        json!({"stream": {"namespace": team, "service_name": team, "level": "error"}, "values": [[time, "it failed"]]})
    });
    server.expect(204, "admin", "POST /loki/api/v1/push", &json!({"streams": streams}).to_string()).await;
    server
}

async fn get(server: &Server, caller: &str, path: &str) -> Value {
    serde_json::from_str(&server.expect(200, caller, &format!("GET /trefoil/api/v1/{path}"), "").await)
        .unwrap()
}

async fn error_of(server: &Server, caller: &str, service: &str) -> Value {
    get(server, caller, &format!("errors?service={service}")).await["errors"][0].take()
}

async fn set_state(server: &Server, caller: &str, service: &str, state: &str) {
    let id = error_of(server, caller, service).await["id"].take();
    let call = format!("PUT /trefoil/api/v1/errors/{}/state", id.as_str().unwrap());
    server.clock.advance(SECOND_NS);
    server.expect(204, caller, &call, &json!({"state": state}).to_string()).await;
}

#[tokio::test]
async fn a_member_of_two_teams_shares_the_states_of_errors_with_each() {
    let server = server().await;
    for (caller, state) in
        [("shop,bank", "ignored"), ("bank", "unresolved"), ("bank", "resolved"), ("shop,bank", "unresolved")]
    {
        set_state(&server, caller, "bank", state).await;
        for reader in ["shop,bank", "bank"] {
            assert_eq!(error_of(&server, reader, "bank").await["state"], state, "{caller} for {reader}");
        }
        assert_eq!(error_of(&server, "viewer", "bank").await["state"], "unresolved");
    }
}

#[tokio::test]
async fn an_expected_finding_of_a_member_of_two_teams_is_not_shown_to_one_team() {
    let server = server().await;
    server.expect(204, "shop,bank", "PUT /trefoil/api/v1/findings/expected/errors-bank", "").await;
    assert_eq!(get(&server, "shop,bank", "findings/expected").await["expected"][0]["id"], "errors-bank");
    assert_eq!(get(&server, "shop", "findings/expected").await["expected"], json!([]));
}

#[tokio::test]
async fn an_editor_of_the_whole_tenant_does_not_take_the_marks_of_their_team_for_the_tenants() {
    let server = server().await;
    set_state(&server, "shop", "shop", "ignored").await;
    assert_eq!(error_of(&server, "editor,shop", "shop").await["state"], "unresolved");
}

#[tokio::test]
async fn a_person_with_hidden_fields_sees_their_own_marks() {
    let server = server().await;
    set_state(&server, "shop,support", "shop", "ignored").await;
    for (reader, state) in [("shop,support", "ignored"), ("shop", "ignored"), ("support", "unresolved")] {
        assert_eq!(error_of(&server, reader, "shop").await["state"], state, "{reader}");
    }
}

#[tokio::test]
async fn the_session_has_the_policy_with_which_each_folder_saves_rules() {
    let server = server().await;
    for (caller, folders) in [
        ("shop,bank", &["bank", "shop"][..]),
        ("shop,support", &["shop"]),
        ("shop-editor,bank", &["", "bank"]),
    ] {
        let session = get(&server, caller, "session").await;
        let mut rows = session["tenants"].as_array().unwrap().iter();
        let listed = rows.find_map(|row| row["rule_folders"].as_array()).unwrap();
        assert_eq!(
            Value::from_iter(listed.iter().map(|row| row["folder"].clone())),
            json!(folders),
            "{caller}"
        );
        for row in listed {
            let namespace = format!("{}/{caller}", row["folder"].as_str().unwrap());
            let namespace = namespace.trim_start_matches('/');
            let call = format!("POST /prometheus/config/v1/rules/{}", namespace.replace('/', "%2F"));
            server.expect(202, caller, &call, GROUP).await;
            let rules = get(&server, "admin", "rules").await;
            let mut groups = rules["data"]["groups"].as_array().unwrap().iter();
            let owner = &groups.find(|group| group["file"] == namespace).unwrap()["owner"];
            assert_eq!((&owner["selectors"], &owner["hidden"]), (&row["selectors"], &row["hidden"]));
        }
    }
}

#[tokio::test]
async fn a_preview_reads_only_what_both_the_caller_and_the_rule_may_read() {
    let server = server().await;
    let call = "GET /loki/api/v1/label/namespace/values";
    for (caller, namespace, status, values) in [
        ("shop,bank", "shop%2Fweb", 200, json!(["shop"])),
        ("shop,bank", "bank", 200, json!(["bank"])),
        ("shop,viewer", "shop", 200, json!(["shop"])),
        ("editor", "web", 200, json!(["bank", "shop"])),
        ("shop", "bank", 403, Value::Null),
    ] {
        let (found, text) = server.send(caller, call, &[("X-Trefoil-Rule-Namespace", namespace)], "").await;
        let data = serde_json::from_str::<Value>(&text).unwrap_or_default()["data"].clone();
        assert_eq!((found, data), (status, values), "{caller} in {namespace}: {text}");
    }
}

#[tokio::test]
async fn saving_a_group_that_keeps_a_narrower_policy_gives_a_warning() {
    let server = server().await;
    for (caller, has_warning) in [("shop", false), ("shop,bank", false), ("shop,bank-in-shop", true)] {
        let text = server.expect(202, caller, GROUPS, GROUP).await;
        assert_eq!(text.contains("keeps its access policy"), has_warning, "{caller}: {text}");
    }
}

#[tokio::test]
async fn a_person_who_sees_the_errors_of_other_teams_is_warned_that_a_mark_does_not_reach_them() {
    let server = server().await;
    let call = "PUT /trefoil/api/v1/errors/0000000000000001/state";
    for (caller, is_warned) in
        [("shop,viewer", true), ("shop", false), ("shop,bank", false), ("editor", false)]
    {
        let response = server.response(caller, call, &[], r#"{"state": "ignored"}"#).await;
        assert_eq!(
            (response.status().as_u16(), response.headers().contains_key("warning")),
            (204, is_warned),
            "{caller}"
        );
    }
}
