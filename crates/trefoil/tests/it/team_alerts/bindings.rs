//! People with several role bindings, and the limits of bindings that have only folders or only hidden fields.

use super::*;

const BINDINGS: &str = r#"
reports: {chromium: /no/chromium, token_file: /no/tokens, dashboards: [{dashboard: sales, receiver: pager, at: '00:00'}]}
trefoil:
  sign_in: {proxy: {trusted_networks: 127.0.0.1/32, groups_header: X-Groups}}
  hidden_fields: {customers: {fields: [customer]}}
  role_bindings:
  - {role: admin, groups: [admin]}
  - {role: viewer, groups: [viewer]}
  - {role: editor, groups: [shop], selectors: ['{namespace="shop"}'], folders: [teams]}
  - {role: editor, groups: [bank], selectors: ['{namespace="bank"}'], folders: [bank]}
  - {role: editor, groups: [sandbox], folders: [sandbox]}
  - {role: editor, groups: [support], hide: [customers]}
  - {role: editor, groups: [editor], selectors: ['{namespace="shop"}']}
  - {role: viewer, groups: [masked], hide: [customers]}
"#;

fn member(server: &Server, groups: &str) -> Caller {
    Caller::new(
        &server.url(),
        vec![("x-webauth-user", groups.replace(',', "-")), ("x-groups", groups.to_owned())],
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_binding_holds_only_in_its_folders() {
    let (url, _bodies) = webhook().await;
    let server = server(&url, BINDINGS).await;
    let [admin, shop, both, sandbox] =
        ["admin", "shop", "shop,bank", "shop,sandbox"].map(|groups| member(&server, groups));
    both.save(202, group_of("shop")).await;
    assert_eq!(
        shop.get(STATES).await["data"]["groups"][0]["owner"]["selectors"],
        json!([r#"{namespace="shop"}"#])
    );
    admin.save(202, group_of("platform")).await;
    sandbox.save(409, group_of("platform")).await;
    sandbox.expect(404, Method::DELETE, &format!("{GROUPS}/teams/platform"), Value::Null).await;

    // An operator must find every group with an owner before a rollback.
    sandbox.expect(202, Method::POST, &format!("{GROUPS}/sandbox"), group_of("trial")).await;
    let owner = admin.get(STATES).await["data"]["groups"][0]["owner"].take();
    assert_eq!(owner, json!({"name": "shop-sandbox", "selectors": [], "hidden": []}));

    for (folder, is_own) in [("bank", false), ("sandbox", true)] {
        admin.expect(200, Method::POST, "/api/folders", json!({"uid": folder, "title": folder})).await;
        let dashboard = json!({"title": "Sales", "folder": folder});
        admin.expect(204, Method::PUT, "/trefoil/api/v1/documents/dashboard/sales", dashboard).await;
        let (_, answer) = sandbox.send(Method::POST, "/trefoil/api/v1/reports/sales", Value::Null).await;
        assert_eq!(answer.to_string().contains("has no entry"), !is_own, "{answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn people_who_read_more_than_they_edit_see_their_marks() {
    let (url, _bodies) = webhook().await;
    let server = server(&url, BINDINGS).await;
    let path = "/trefoil/api/v1/findings/expected";
    member(&server, "shop,viewer").expect(204, Method::PUT, &format!("{path}/slow"), Value::Null).await;
    for (groups, count) in [("shop,viewer", 1), ("shop", 1), ("viewer", 0), ("bank,viewer", 0)] {
        let marks = member(&server, groups).get(path).await;
        assert_eq!(marks["expected"].as_array().unwrap().len(), count, "{groups}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_values_cannot_be_read_from_notifications() {
    let (url, _bodies) = webhook().await;
    let server = server(&url, BINDINGS).await;
    let [admin, viewer, support] = ["admin", "viewer", "support"].map(|groups| member(&server, groups));
    admin.push("shop", 1).await;
    let rules =
        json!([{"alert": "Errors", "expr": LINES, "annotations": {"summary": "for {{ $labels.customer }}"}}]);
    admin.save(202, group("platform", rules)).await;
    for job in ["alerts", "notifications"] {
        let path = format!(r#"/loki/api/v1/query_range?query={{job="trefoil/{job}"}}"#);
        viewer.sees(&path, "for customer-7").await;
        assert_eq!(support.get(&path).await["data"]["result"], json!([]));
    }

    let overrides = "/trefoil/api/v1/on-call/shop/overrides";
    let mut body = on_call_override();
    support.expect(200, Method::POST, overrides, body.clone()).await;
    body["person"] = "support".into();
    support.expect(403, Method::POST, overrides, body).await;
    support.expect(403, Method::PUT, "/trefoil/api/v1/on-call/shop/calendar", Value::Null).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_fields_of_another_binding_do_not_withhold_own_rules_and_silences() {
    let (url, _bodies) = webhook().await;
    let server = server(&url, BINDINGS).await;
    let [both, masked] = ["shop,masked", "masked"].map(|groups| member(&server, groups));
    member(&server, "shop").save(202, group_of("shop")).await;
    let own = both.silence("alertname", "Errors").await;
    let foreign = member(&server, "admin").silence("alertname", "Other").await;
    for (caller, count, status) in [(&both, 1, 200), (&masked, 0, 404)] {
        assert_eq!(caller.get(STATES).await["data"]["groups"].as_array().unwrap().len(), count);
        assert_eq!(caller.get(SILENCES).await.as_array().unwrap().len(), count);
        caller.expect(status, Method::GET, &format!("{GROUPS}/teams/shop"), Value::Null).await;
        caller.expect(status, Method::GET, &own, Value::Null).await;
        caller.expect(404, Method::GET, &foreign, Value::Null).await;
    }

    // The rules that such a person writes cannot read the hidden values, and still belong to the team.
    let refusal = both.save(409, group_of("shop")).await;
    assert!(refusal.to_string().contains("which hides customers"), "{refusal}");
    both.expect(202, Method::DELETE, &format!("{GROUPS}/teams/shop"), Value::Null).await;
    for caller in [&both, &both, &member(&server, "shop")] {
        caller.save(202, group_of("shop")).await;
        assert_eq!(caller.get(STATES).await["data"]["groups"][0]["owner"]["hidden"], json!(["customers"]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_enabled_alert_of_an_integration_hides_what_its_author_cannot_read() {
    let (url, _bodies) = webhook().await;
    let server = server(&url, BINDINGS).await;
    let caller = member(&server, "editor,masked");
    let body = json!({"alerts": [{"name": "RedisDown"}]});
    caller.expect(204, Method::PUT, "/trefoil/api/v1/integrations/redis/alerts", body).await;
    assert_eq!(caller.get(STATES).await["data"]["groups"][0]["owner"]["hidden"], json!(["customers"]));
}
