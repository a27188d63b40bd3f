//! Stored ingest rules and their preview, in a cluster and under access by label.

mod accuracy;

use crate::deletes::holds;
use crate::harness::{Client, Server, free_ports, http_client, wait_for};
use reqwest::Method;
use serde_json::{Value, json};

const RULES: &str = "/trefoil/api/v1/ingest_rules";
const PREVIEW: &str = "/trefoil/api/v1/ingest_preview";

const MASK: &str = "name: mail\nsignal: logs\nselector: '{}'\naction: mask\nvalues: [email]\n";
const DROP: &str =
    r#"{"name": "paid", "signal": "logs", "selector": "{app=~\".+\"} |= \"paid\"", "action": "drop"}"#;

/// Sends a request that must get `status`. An answer that is not JSON becomes a string.
async fn expect(status: u16, client: &Client, method: Method, path: &str, body: &str) -> Value {
    let (found, text) = client.send(method, path, body.to_owned()).await;
    assert_eq!(found, status, "{path}: {text}");
    serde_json::from_str(&text).unwrap_or(text.into())
}

async fn post(node: &Server, path: &str, body: &'static str) -> Option<Value> {
    let request = http_client().post(format!("{}{path}", node.url())).header("x-scope-orgid", "t");
    let answer = request.body(body).send().await.ok()?.error_for_status().ok()?;
    serde_json::from_str(&answer.text().await.ok()?).ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_and_previews_hold_in_a_cluster_with_a_killed_node() {
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut a, mut b, mut c] =
        [0, 1, 2].map(|at| Server::node(["a", "b", "c"][at], "all", bucket.path(), ports[at], &join));
    let active = [("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")];
    tokio::join!(a.start(), b.start(), c.start());
    tokio::join!(a.wait_for_ring(&active), b.wait_for_ring(&active), c.wait_for_ring(&active));
    for node in [&a, &b, &c].repeat(10) {
        node.push_as("t", "paid").await;
    }
    c.kill();

    // Copies of rows on other nodes count once, also in a sample.
    for (query, sampled, tolerance) in [("", false, 0), ("?max_bytes=400", true, 3)] {
        let report = wait_for("a preview", async || post(&b, &format!("{PREVIEW}{query}"), DROP).await).await;
        assert!(
            report["sampled"] == sampled
                && report["saved"]["rows"].as_u64().unwrap().abs_diff(30) <= tolerance,
            "{report}"
        );
    }
    wait_for("the stored rule", async || post(&a, RULES, MASK).await).await;
    a.push_as("t", "from secret@a.test").await;
    wait_for("the rule on another node", async || {
        b.push_as("t", "from early@b.test").await;
        b.lines_of("t").await.pop().filter(|line| !line.contains("early"))
    })
    .await;
    c.start().await;
    c.push_as("t", "back with secret@c.test").await;
    c.wait_for_ring(&active).await;
    let lines = a.lines_of("t").await.join("\n");
    assert!(lines.contains("back with") && !lines.contains("secret@"), "{lines}");
    assert!([&a, &b, &c].iter().all(|node| !holds(&node.dir().join("data"), "secret@")));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_admins_change_rules_and_each_change_is_audited() {
    let mut server =
        Server::with_tokens("audit_tenant: t", &format!("limits_config: {{ingest_rules: [{DROP}]}}"));
    server.start().await;
    let admin = server.member_of("t").await;
    let other = server.member_of("other").await;
    let editor = server
        .token(json!({"name": "editor", "tenants": ["t"], "permissions": ["read", "push", "rules"]}))
        .await;
    expect(403, &editor, Method::POST, RULES, MASK).await;
    expect(400, &admin, Method::POST, RULES, DROP).await;
    assert!(
        expect(400, &admin, Method::POST, RULES, &MASK.replace("values", "valeus"))
            .await
            .to_string()
            .contains("valeus")
    );
    expect(400, &admin, Method::PUT, RULES, MASK).await;
    let list = expect(200, &admin, Method::PUT, &format!("{RULES}/mail?version=0"), MASK).await;
    assert_eq!(
        [&list["rules"][0]["name"], &list["file_rules"][0]["name"], &list["updated_by"]],
        ["mail", "paid", "t"]
    );
    expect(409, &admin, Method::POST, RULES, list["yaml"]["rules"][0].as_str().unwrap()).await;
    assert_eq!(expect(200, &other, Method::GET, RULES, "").await["rules"], json!([]));

    let export =
        editor.request(Method::GET, RULES).header("accept", "application/yaml").send().await.unwrap();
    for status in [200, 412] {
        let request = admin
            .request(Method::DELETE, &format!("{RULES}/mail"))
            .header("if-match", &export.headers()["etag"]);
        assert_eq!(request.send().await.unwrap().status(), status);
    }
    assert_eq!(
        expect(200, &admin, Method::PUT, RULES, &export.text().await.unwrap()).await["rules"],
        list["rules"]
    );
    let entries = admin.lines(r#"{job="trefoil/audit"} |= `"kind":"ingest_rules"` |= "mail""#).await;
    assert_eq!(entries.len(), 3, "{entries:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_are_read_as_windows_saves_them_and_previews_limit_their_size() {
    let mut server = Server::with_tokens("", "");
    server.start().await;
    let admin = server.member_of("t").await;
    let text = format!("\u{feff}{MASK}description: Größe\n").replace('\n', "\r\n");
    let wide = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
    for body in [wide(u16::to_le_bytes), wide(u16::to_be_bytes), text.clone().into_bytes()] {
        let answer = admin.request(Method::PUT, &format!("{RULES}/mail")).body(body).send().await.unwrap();
        assert!(answer.text().await.unwrap().contains(r#""description":"Größe""#));
    }
    let long = format!("{MASK}description: {}", "x".repeat(256 << 10));
    assert!(admin.send(Method::POST, PREVIEW, long).await.1.contains("a tenant can store"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_rule_does_not_hold_up_the_pushes_of_other_tenants() {
    let mut server = Server::with_tokens("threads: 1", "");
    server.start().await;
    let slow = server.member_of("slow").await;
    let other = server.member_of("other").await;
    let stage = json!({"template": {"source": "a", "template": "{{ range until 100000 }}{{ end }}"}});
    let rule = json!({"name": "slow", "signal": "logs", "selector": "{}", "action": "parse", "stages": vec![stage; 1000]});
    expect(200, &slow, Method::POST, RULES, &rule.to_string()).await;
    expect(200, &other, Method::POST, RULES, MASK).await;
    // This compiles the rule, so that the push below starts at once.
    slow.push(json!({"app": "a"}), &[]).await;
    let lines = vec!["text".to_owned(); 1000];
    let other_pushes = async {
        for _ in 0..10 {
            assert_eq!(other.push(json!({"app": "a"}), &lines).await.0, 204);
        }
    };
    tokio::select! {
        answer = slow.push(json!({"app": "a"}), &lines) => panic!("the rule is not slow: {answer:?}"),
        done = tokio::time::timeout(std::time::Duration::from_secs(60), other_pushes) => done.unwrap(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_shows_a_restricted_reader_nothing_of_other_teams() {
    let mut server = Server::with_tokens(
        "audit_tenant: audit, audit_queries: true, hidden_fields: {mail: {values: [email]}}",
        "",
    );
    server.start().await;
    let admin = server.member_of("t").await;
    let token = json!({"name": "shop", "tenants": ["t"], "permissions": ["read", "rules"], "selectors": ["{app=\"shop\"}"], "hide": ["mail"]});
    let shop = server.token(token).await;
    for (app, owner) in [("shop", &shop), ("bank", &admin)] {
        let labels = json!({"app": app, "owner": "anna@mail.test"});
        assert_eq!(admin.push(labels, &vec!["paid by anna@mail.test".to_owned(); 60]).await.0, 204);
        let group =
            json!({"name": app, "rules": [{"alert": app, "expr": "sum(rate({app=~\".+\"}[5m])) > 1000"}]});
        expect(202, owner, Method::POST, &format!("/loki/api/v1/rules/{app}"), &group.to_string()).await;
    }
    for path in [PREVIEW.to_owned(), format!("{PREVIEW}?max_bytes=1500")] {
        for (reader, teams) in [(&admin, 2), (&shop, 1)] {
            let report = expect(200, reader, Method::POST, &path, DROP).await;
            assert_eq!(
                [&report["saved"]["rows"], &report["dependents"]["affected_queries"]],
                [60 * teams, teams],
                "{report}"
            );
            let shows = ["bank", "anna@", "that you may see"].map(|text| report.to_string().contains(text));
            assert_eq!(shows, [teams == 2, teams == 2, teams == 1], "{report}");
        }
    }
    assert_eq!(
        expect(200, &shop, Method::POST, PREVIEW, &DROP.replace("paid", "anna")).await["saved"]["rows"],
        0
    );
    expect(403, &shop, Method::GET, RULES, "").await;
    expect(403, &shop, Method::POST, RULES, DROP).await;
    let audit = server.member_of("audit").await;
    assert_eq!(audit.lines(r#"{job="trefoil/audit"} |= "ingest_preview""#).await.len(), 5);
}
