//! Limits on the dashboards and agents of a tenant, and what of them other tenants can see.

use crate::harness::{Server, http_client};
use auth::token::{Permission, Token, TokenFile, TokenRequest};
use model::Tenant;
use reqwest::Method;
use serde_json::{Value, json};

const OBJECTS: &str = "/apis/dashboard.grafana.app/v1/namespaces/default/dashboards";
const AGENTS: &str = "/trefoil/api/v1/agents";

/// Status and text of the answer. `token` may be empty.
async fn call(server: &Server, token: &str, method: Method, path: &str, body: &Value) -> (u16, String) {
    let mut request = http_client().request(method, format!("{}{path}", server.url()));
    if !token.is_empty() {
        request = request.bearer_auth(token);
    }
    if !body.is_null() {
        request = request.body(body.to_string());
    }
    let answer = request.send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

async fn get(server: &Server, path: &str) -> Value {
    let (status, text) = call(server, "", Method::GET, path, &Value::Null).await;
    assert_eq!(status, 200, "{path}: {text}");
    serde_json::from_str(&text).unwrap()
}

/// Adds a token to the file `tokens` of `server`, and returns its secret.
fn create_token(server: &Server, tenants: &[&str], permission: Permission) -> String {
    let tenants = tenants.iter().map(|tenant| Tenant::new(tenant).unwrap()).collect();
    let request = TokenRequest { tenants, permissions: [permission].into(), ..TokenRequest::default() };
    let (secret, token) = Token::create(request, 0).unwrap();
    TokenFile::new(server.dir().join("tokens")).add(token).unwrap();
    secret
}

/// Lets `server` require the tokens of [`create_token`], and serve the configurations in its folder `agents`.
fn require_tokens(server: &Server) {
    let folder = server.dir().display();
    server.add_config(&format!(
        "trefoil: {{require_token: true, token_file: {folder}/tokens, agents_directory: {folder}/agents}}\n"
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn every_api_has_the_limit_and_long_lists_are_whole() {
    let mut server = Server::with_limits("max_dashboards_count: 8");
    server.start().await;
    let dashboard = json!({"title": "Overview", "zeros": vec![0; 50_000]});
    let save = json!({"dashboard": dashboard, "overwrite": true});
    for _ in 0..8 {
        assert_eq!(call(&server, "", Method::POST, "/api/dashboards/db", &save).await.0, 200);
    }
    for (method, path, body) in [
        (Method::POST, "/api/dashboards/db", &save),
        (Method::POST, OBJECTS, &json!({"kind": "Dashboard", "spec": dashboard})),
        (Method::PUT, "/trefoil/api/v1/documents/dashboard/more", &dashboard),
    ] {
        let (status, text) = call(&server, "", method, path, body).await;
        assert!(status == 400 && text.contains("raise max_dashboards_count"), "{path}: {status} {text}");
    }
    assert_eq!(call(&server, "", Method::POST, "/api/folders", &json!({"title": "Shop"})).await.0, 200);
    let list = get(&server, OBJECTS).await;
    let specs: Vec<_> = list["items"].as_array().unwrap().iter().map(|item| &item["spec"]).collect();
    assert!(specs == [&dashboard; 8]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_beyond_the_limit_still_gets_its_requests_for_detail() {
    let mut server = Server::with_limits("max_agents_count: 1");
    server.start().await;
    let post = async |path: &str, body: Value| call(&server, "", Method::POST, path, &body).await;
    assert_eq!(post(AGENTS, json!({"name": "a", "intervalMs": 600_000, "detail": {}})).await.0, 204);
    let (status, text) = post(AGENTS, json!({"name": "b"})).await;
    assert!(status == 400 && text.contains("raise max_agents_count"), "{status} {text}");
    assert_eq!(post("/trefoil/api/v1/detail", Value::Null).await.0, 200);
    let (status, text) = post(AGENTS, json!({"name": "b", "detail": {}})).await;
    let answer: wire::agents::ReportAnswer = serde_json::from_str(&text).unwrap();
    assert_eq!((status, answer.detail.len(), text.contains("max_agents_count")), (200, 1, true));
    let list = get(&server, AGENTS).await;
    assert_eq!(list["agents"].as_array().unwrap().len(), 1);
    assert!(list["warnings"][0].as_str().unwrap().contains("max_agents_count"), "{list}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_loads_only_the_agent_configurations_of_its_tenants() {
    let mut server = Server::new("");
    for file in ["web", "shop/web", "till/web"] {
        let path = server.dir().join(format!("agents/{file}.yaml"));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, format!("# {file}")).unwrap();
    }
    let [shop, both, other] = [&["shop"][..], &["shop", "till"], &["other"]]
        .map(|tenants| create_token(&server, tenants, Permission::Push));
    let administrator = create_token(&server, &[], Permission::Admin);
    require_tokens(&server);
    server.start().await;
    for (token, name, status, part) in [
        (&shop, "web", 200, "# shop/web"),
        (&shop, "web?tenant=till", 403, "belongs to the tenant shop"),
        (&shop, "web?tenant=fake", 403, "belongs to the tenant shop"),
        (&shop, "..%2Ftill%2Fweb", 404, "there is no configuration"),
        (&both, "web", 400, "?tenant="),
        (&both, "web?tenant=till", 200, "# till/web"),
        (&other, "web", 404, "move the file to other/web.yaml"),
        (&administrator, "web", 200, "# web"),
        (&String::new(), "web", 401, ""),
    ] {
        let path = format!("{AGENTS}/configurations/{name}");
        let answer = call(&server, token, Method::GET, &path, &Value::Null).await;
        assert!(answer.0 == status && answer.1.contains(part), "{name}: {answer:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_is_not_drawn_with_the_token_of_another_tenant() {
    let mut server = Server::new("");
    let [shop, till] = ["shop", "till"].map(|tenant| create_token(&server, &[tenant], Permission::Write));
    let reader = create_token(&server, &["till"], Permission::Read);
    require_tokens(&server);
    server.add_config(&format!(
        "reports: {{chromium: 'false', token: {reader}, dashboards: [{{dashboard: a, receiver: b, at: '08:00', tenant: shop}}]}}\n"
    ));
    server.start().await;
    let send =
        async |token| call(&server, token, Method::POST, "/trefoil/api/v1/reports/a", &Value::Null).await;
    let (status, text) = send(&shop).await;
    assert!(status == 400 && text.contains("does not belong to the tenant shop"), "{status} {text}");
    assert!(!text.contains("till"), "{text}");
    assert_eq!(send(&till).await.0, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_writes_without_a_version_all_succeed() {
    let mut server = Server::new("");
    server.start().await;
    for number in 0..10 {
        let path = format!("/trefoil/api/v1/documents/view/v{number}");
        let view = json!({"title": "x"});
        let write = || call(&server, "", Method::PUT, &path, &view);
        let (one, other) = tokio::join!(write(), write());
        assert!(one.0 < 300 && other.0 < 300, "{one:?} {other:?}");
    }
}
