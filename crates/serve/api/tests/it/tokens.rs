//! Requests to a server that requires tokens.

use crate::small_store::{API, Answer, RANGE, S, START, push, send, small_store};
use api::context::Context;
use api::server::http_service;
use api::shutdown::ShutdownSignal;
use auth::audit::AuditLog;
use auth::token::{Permission, Token, TokenFile, TokenRegistry, TokenRequest};
use axum::Router;
use axum::body::Body;
use axum::http::request::Builder;
use axum::http::{Request, header};
use base::{Clock, Pool};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use config::Config;
use model::Tenant;
use std::sync::Arc;
use tempfile::TempDir;

/// A server with lines of the tenants `a` and `b`, and secrets of tokens.
struct Server {
    app: Router,
    reader_of_a: String,
    writer_of_a: String,
    /// Secrets of tokens with one permission for the tenant `a`.
    of_parts: Vec<(Permission, String)>,
    reader_of_both: String,
    administrator: String,
    /// Has the file of the tokens, which the server reads again when it does not know one.
    _dir: TempDir,
}

impl Server {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut config = Config::for_tests();
        config.trefoil.require_token = true;
        config.trefoil.token_file = dir.path().join("tokens").to_string_lossy().into_owned();
        let file = TokenFile::new(config.token_file());
        let create = |tenants: &[&str], permission: Permission| {
            let tenants = tenants.iter().map(|tenant| Tenant::new(tenant).unwrap()).collect();
            let request =
                TokenRequest { tenants, permissions: [permission].into(), ..TokenRequest::default() };
            let (secret, token) = Token::create(request, 0).unwrap();
            file.add(token).unwrap();
            secret
        };
        let reader_of_a = create(&["a"], Permission::Read);
        let reader_of_both = create(&["a", "b"], Permission::Read);
        let writer_of_a = create(&["a"], Permission::Write);
        let of_parts = Permission::PARTS_OF_WRITE.map(|part| (part, create(&["a"], part))).to_vec();
        let administrator = create(&[], Permission::Admin);
        let store = small_store().await;
        push(&store, "a", &[("app", "of-a")], &[(1, "one", &[])]).await;
        push(&store, "b", &[("app", "of-b")], &[(1, "two", &[])]).await;
        let store = Arc::new(store);
        let mut context = Context::with_store(store.clone(), Pool::new(1).unwrap());
        context = context.with(|parts| parts.core.clock = Clock::manual((START + 60) * S));
        let clock = context.clock().clone();
        context = context.with(|parts| {
            parts.access.audit = Some(Arc::new(AuditLog::new(store, Tenant::new("a").unwrap(), clock, None)));
        });
        config.querier.multi_tenant_queries_enabled = true;
        config.alertmanager.enable_api = Some(true);
        let tokens = TokenRegistry::open(&config, None, Clock::System).unwrap();
        context = context.with(|parts| {
            parts.access.tokens = Arc::new(tokens.with_audit(context.access().audit.clone()));
            parts.core.config = Arc::new(config);
        });
        let app = http_service(&context, &ShutdownSignal::never());
        Self { app, reader_of_a, writer_of_a, of_parts, reader_of_both, administrator, _dir: dir }
    }

    async fn send(&self, secret: &str, request: Builder, body: &str) -> Answer {
        let request = request.header(header::AUTHORIZATION, format!("Bearer {secret}"));
        send(&self.app, request.body(Body::from(body.to_owned())).unwrap()).await
    }

    async fn status(&self, secret: &str, method: &str, path: &str) -> u16 {
        self.send(secret, Request::builder().method(method).uri(path), "").await.status.as_u16()
    }
}

#[tokio::test]
async fn nothing_but_probes_and_the_ui_is_answered_without_a_token() {
    let server = Server::start().await;
    for path in ["/", "/ready", "/-/ready", "/-/healthy", "/tempo/ready"] {
        assert_eq!(crate::small_store::get(&server.app, path).await.status, 200, "{path}");
    }
    for path in [
        "/metrics",
        "/config",
        "/no/such/path",
        "/loki/api/v1/labels",
        "/loki/api/v1/format_query?query=1",
        "/loki/api/v1/tail?query=%7B%7D",
        "/prometheus/api/v1/labels",
        "/tempo/api/echo",
    ] {
        let answer = crate::small_store::get(&server.app, path).await;
        assert_eq!(answer.status, 401, "{path}");
        assert!(answer.body.contains("requires a token"), "{}", answer.body);
    }
    let json = Request::get("/loki/api/v1/labels").header(header::ACCEPT, "application/json");
    let json = send(&server.app, json.body(Body::empty()).unwrap()).await;
    assert!(json.body.starts_with(r#"{"error":"this server requires a token"#), "{}", json.body);
    let otlp = Request::post("/v1/traces").header(header::CONTENT_TYPE, "application/json");
    let otlp = send(&server.app, otlp.body(Body::from("{}")).unwrap()).await;
    assert_eq!((otlp.status.as_u16(), otlp.content_type.as_str()), (401, "application/json"));
}

#[tokio::test]
async fn the_token_names_the_tenant() {
    let server = Server::start().await;
    let path = format!("{API}/label/app/values?{RANGE}");
    let of_a = r#"{"status":"success","data":["of-a"]}"#;
    assert_eq!(server.send(&server.reader_of_a, Request::get(&path), "").await.body, of_a);
    let same = Request::get(&path).header("X-Scope-OrgID", "a");
    assert_eq!(server.send(&server.reader_of_a, same, "").await.body, of_a);
    for other in ["b", "a|b"] {
        let answer =
            server.send(&server.reader_of_a, Request::get(&path).header("X-Scope-OrgID", other), "").await;
        assert_eq!(answer.status, 403);
        assert!(answer.body.contains("belongs to the tenant a, but X-Scope-OrgID names"), "{}", answer.body);
    }
}

#[tokio::test]
async fn tokens_permit_only_their_kind_of_request() {
    let server = Server::start().await;
    let reader = &server.reader_of_a;
    let writer = &server.writer_of_a;
    let administrator = &server.administrator;
    let labels = format!("{API}/labels?{RANGE}");
    for (method, path, of_reader, of_writer, of_administrator) in [
        ("GET", labels.as_str(), 200, 403, 403),
        ("POST", &labels, 200, 403, 403),
        ("POST", "/prometheus/api/v1/query?query=1", 200, 403, 403),
        // An empty body is no push, which is found after the token was accepted.
        ("POST", "/loki/api/v1/push", 403, 400, 403),
        ("POST", "/api/v1/push", 403, 400, 403),
        ("POST", "/flush/tenant", 403, 204, 403),
        ("GET", "/metrics", 403, 403, 200),
        ("GET", "/config", 403, 403, 200),
        ("GET", "/prometheus/api/v1/status/config", 403, 403, 200),
        ("GET", "/services", 403, 403, 200),
        ("POST", "/flush", 403, 403, 204),
        ("POST", "/compact", 403, 403, 204),
        ("POST", "/log_level?log_level=info", 403, 403, 400),
        ("GET", "/", 200, 200, 200),
    ] {
        let statuses = [
            server.status(reader, method, path).await,
            server.status(writer, method, path).await,
            server.status(administrator, method, path).await,
        ];
        assert_eq!(statuses, [of_reader, of_writer, of_administrator], "{method} {path}");
    }
}

#[tokio::test]
async fn parts_of_writing_are_permitted_alone() {
    let server = Server::start().await;
    for (method, path, needed) in [
        ("POST", "/loki/api/v1/push", Permission::Push),
        ("POST", "/api/v1/push", Permission::Push),
        ("POST", "/v1/traces", Permission::Push),
        ("POST", "/alertmanager/api/v2/alerts", Permission::Push),
        ("POST", "/trefoil/api/v1/agents", Permission::Push),
        ("POST", "/trefoil/api/v1/targets", Permission::Push),
        ("POST", "/loki/api/v1/delete", Permission::Deletes),
        ("DELETE", "/loki/api/v1/delete", Permission::Deletes),
        ("POST", "/trefoil/api/v1/deletes", Permission::Deletes),
        ("POST", "/compactor/delete_tenant", Permission::Deletes),
        ("POST", "/prometheus/api/v1/admin/tsdb/delete_series", Permission::Deletes),
        ("POST", "/loki/api/v1/rules/n", Permission::Rules),
        ("DELETE", "/prometheus/config/v1/rules/n/g", Permission::Rules),
        ("POST", "/api/v1/alerts", Permission::Rules),
        ("PUT", "/trefoil/api/v1/alertmanager", Permission::Rules),
        ("POST", "/alertmanager/api/v2/silences", Permission::Silences),
        ("DELETE", "/api/v2/silence/x", Permission::Silences),
        ("POST", "/trefoil/api/v1/on-call/x/overrides", Permission::Silences),
        ("PUT", "/trefoil/api/v1/documents/dashboard/x", Permission::Dashboards),
    ] {
        for (permission, secret) in &server.of_parts {
            let status = server.status(secret, method, path).await;
            assert_eq!(status == 403, *permission != needed, "{method} {path} with {permission:?}: {status}");
        }
        assert_ne!(server.status(&server.writer_of_a, method, path).await, 403, "{method} {path}");
        assert_eq!(server.status(&server.reader_of_a, method, path).await, 403, "{method} {path}");
    }
}

#[tokio::test]
async fn whoever_may_read_may_ask_for_detail() {
    let server = Server::start().await;
    for method in ["GET", "POST"] {
        assert_ne!(server.status(&server.reader_of_a, method, "/trefoil/api/v1/detail").await, 403);
        for (permission, secret) in &server.of_parts {
            assert_eq!(server.status(secret, method, "/trefoil/api/v1/detail").await, 403, "{permission:?}");
        }
    }
}

#[tokio::test]
async fn a_token_can_have_several_tenants() {
    let server = Server::start().await;
    let path = format!("{API}/label/app/values?{RANGE}");
    let apps = async |request: Builder| server.send(&server.reader_of_both, request, "").await;
    for (tenants, expected) in [("a", r#"["of-a"]"#), ("b", r#"["of-b"]"#), ("a|b", r#"["of-a","of-b"]"#)] {
        let answer = apps(Request::get(&path).header("X-Scope-OrgID", tenants)).await;
        assert!(answer.body.contains(expected), "{tenants}: {}", answer.body);
    }
    assert_eq!(apps(Request::get(&path).header("X-Scope-OrgID", "a|c")).await.status, 403);
    let unclear = apps(Request::get(&path)).await;
    assert_eq!(unclear.status, 400);
    assert!(unclear.body.contains("the tenants a, b; name one"), "{}", unclear.body);
    let user = BASE64_STANDARD.encode(format!("b:{}", server.reader_of_both));
    let request = Request::get(&path).header(header::AUTHORIZATION, format!("Basic {user}"));
    let answer = send(&server.app, request.body(Body::empty()).unwrap()).await;
    assert!(answer.body.contains("of-b") && !answer.body.contains("of-a"), "{}", answer.body);
}

#[tokio::test]
async fn changes_and_wrong_tokens_stand_in_the_audit_log() {
    let server = Server::start().await;
    assert_eq!(server.status(&server.administrator, "POST", "/compact?secret=hidden").await, 204);
    assert_eq!(server.status(&server.reader_of_a, "POST", "/compact").await, 403);
    assert_eq!(server.status("trefoil_hidden", "GET", "/metrics").await, 401);
    assert_eq!(crate::small_store::get(&server.app, "/metrics").await.status, 401);
    let query = "%7Bjob%3D%22trefoil%2Faudit%22%7D";
    let path = format!("{API}/query_range?query={query}&start={START}&end={}", START + 61);
    let answer = server.send(&server.reader_of_a, Request::get(&path), "").await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    let answer: serde_json::Value = serde_json::from_str(&answer.body).unwrap();
    let lines = answer["data"]["result"][0]["values"].as_array().unwrap();
    let lines: Vec<&str> = lines.iter().map(|line| line[1].as_str().unwrap()).collect();
    assert_eq!(lines.len(), 2, "neither the forbidden request nor the one without a token: {lines:?}");
    assert!(lines.iter().any(|line| line.contains(r#""kind":"server""#) && line.contains("POST /compact")));
    assert!(lines.iter().any(|line| line.contains(r#""kind":"refused""#) && line.contains("not known")));
    assert!(!lines.iter().any(|line| line.contains("hidden")), "{lines:?}");
}
