use api_common::context::Context;
use axum::body::Body;
use base::Pool;
use bucket::Bucket;
use http::{Request, header};
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
use std::sync::Arc;
use tenant_state::{Documents, StateKind};
use tower::ServiceExt as _;

async fn call(
    context: &Context,
    method: &str,
    path: &str,
    version: &str,
    body: &str,
) -> (u16, String, String) {
    let mut request = Request::builder().method(method).uri(format!("/trefoil/api/v1/documents/{path}"));
    if !version.is_empty() {
        request = request.header(header::IF_MATCH, version);
    }
    let request = request.body(Body::from(body.to_owned())).unwrap();
    let response = crate::router::http(context, "").oneshot(request).await.unwrap();
    let etag = response.headers().get(header::ETAG).map_or("", |etag| etag.to_str().unwrap()).to_owned();
    let status = response.status().as_u16();
    let body = response.into_body().collect().await.unwrap().to_bytes().to_vec();
    (status, etag, String::from_utf8(body).unwrap())
}

/// A server that keeps dashboards in `bucket`, and provisions those in `directory`.
fn with_dashboards(bucket: &Bucket, directory: &str) -> Context {
    let store = dashboards::DashboardStore::new(
        Documents::open(bucket, StateKind::Dashboards),
        directory,
        quota::Quotas::default(),
    );
    Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap())
        .with(|parts| parts.services.dashboards = Some(store))
}

#[tokio::test]
async fn documents_are_written_changed_listed_and_deleted() {
    let mut context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    assert_eq!(call(&context, "GET", "dashboard", "", "").await.0, 501);
    context = context.with(|parts| {
        parts.services.dashboards = Some(dashboards::DashboardStore::new(
            Documents::in_memory(StateKind::Dashboards),
            "",
            parts.core.quotas.clone(),
        ));
    });
    let call = async |method, path, version, body| call(&context, method, path, version, body).await;
    assert_eq!(call("GET", "dashboard/shop", "", "").await.0, 404);
    assert_eq!(call("PUT", "dashboard/shop", "", r#"{"title":"Shop","x":1}"#).await.1, "\"1\"");
    assert_eq!(call("PUT", "dashboard/a-b", "", r#"{"title":"A"}"#).await.0, 204);
    assert_eq!(
        call("GET", "dashboard/shop", "", "").await,
        (200, "\"1\"".into(), r#"{"title":"Shop","x":1}"#.into())
    );
    assert_eq!(call("PUT", "dashboard/shop", "\"1\"", r#"{"title":"New"}"#).await.1, "\"2\"");
    assert_eq!(call("PUT", "dashboard/shop", "\"1\"", r#"{"title":"Late"}"#).await.0, 412);
    let list = call("GET", "dashboard", "", "").await.2;
    assert_eq!(list, r#"{"documents":[{"name":"a-b","title":"A"},{"name":"shop","title":"New"}]}"#);
    assert_eq!(call("GET", "view", "", "").await.2, r#"{"documents":[]}"#);
    assert_eq!(call("DELETE", "dashboard/shop", "", "").await.0, 204);
    assert_eq!(call("GET", "dashboard/shop", "", "").await.0, 404);
    assert_eq!(call("PUT", "dashboard/shop", "", r#"{"title":"Again"}"#).await.1, "\"4\"");
    for (path, body, status) in [
        ("dashboard/Shop", "{}", 400),
        ("dashboard/x", "[]", 400),
        ("dashboard/x", "{", 400),
        ("song/x", "{}", 404),
        ("board/x", "{}", 404),
    ] {
        assert_eq!(call("PUT", path, "", body).await.0, status, "{path} {body}");
    }
}

#[tokio::test]
async fn dashboards_of_the_operator_are_files() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("node.json"), r#"{"title":"Node"}"#).unwrap();
    std::fs::write(directory.path().join("notes.txt"), "no board").unwrap();
    let bucket = Bucket::memory();
    let context = with_dashboards(&bucket, directory.path().to_str().unwrap());
    let list = call(&context, "GET", "dashboard", "", "").await.2;
    assert_eq!(list, r#"{"documents":[{"name":"file-node","title":"Node","readOnly":true}]}"#);
    assert_eq!(call(&context, "GET", "dashboard/file-node", "", "").await.2, r#"{"title":"Node"}"#);
    assert_eq!(call(&context, "GET", "dashboard/file-..%2Fnode", "", "").await.0, 404);
    let (status, _, text) = call(&context, "PUT", "dashboard/file-node", "", r#"{"title":"Mine"}"#).await;
    assert_eq!(status, 409);
    assert!(text.contains("save a copy under another name"), "{text}");
    assert_eq!(call(&context, "DELETE", "dashboard/file-node", "", "").await.0, 409);
}

#[tokio::test]
async fn a_file_hides_the_stored_dashboard_of_its_name() {
    let directory = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let context = with_dashboards(&bucket, "");
    assert_eq!(call(&context, "PUT", "dashboard/file-node", "", r#"{"title":"Mine"}"#).await.0, 204);
    std::fs::write(directory.path().join("node.json"), r#"{"title":"Node"}"#).unwrap();
    let context = with_dashboards(&bucket, directory.path().to_str().unwrap());
    let list = call(&context, "GET", "dashboard", "", "").await.2;
    assert_eq!(list, r#"{"documents":[{"name":"file-node","title":"Node","readOnly":true}]}"#);
}

#[tokio::test]
async fn versions_of_dashboards_are_kept() {
    let bucket = Bucket::memory();
    let context = with_dashboards(&bucket, "");
    let context = context.with(|parts| parts.core.clock = base::Clock::manual(5_000_000_000));
    let get = async |path: &str| {
        let request = Request::get(format!("/trefoil/api/v1/versions/dashboard/{path}"));
        let response = crate::router::http(&context, "").oneshot(request.body(Body::empty()).unwrap());
        let response = response.await.unwrap();
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.unwrap().to_bytes().to_vec();
        (status, String::from_utf8(body).unwrap())
    };
    assert_eq!(get("shop").await, (200, r#"{"versions":[]}"#.into()));
    for title in ["One", "Two"] {
        call(&context, "PUT", "dashboard/shop", "", &format!(r#"{{"title":"{title}"}}"#)).await;
    }
    call(&context, "DELETE", "dashboard/shop", "", "").await;
    let list = r#"{"versions":[{"version":3,"savedMs":5000,"isDeleted":true},{"version":2,"savedMs":5000},{"version":1,"savedMs":5000}]}"#;
    assert_eq!(get("shop").await, (200, list.into()));
    assert_eq!(get("shop/1").await, (200, r#"{"title":"One"}"#.into()));
    assert_eq!((get("shop/3").await.0, get("shop/9").await.0, get("Shop").await.0), (404, 404, 400));
    // Dashboards that were written before there was a history keep their last version.
    let old = |_| Ok(tenant_state::Edit::Replace(br#"{"title":"Old"}"#.to_vec(), ()));
    Documents::open(&bucket, StateKind::Dashboards).update("fake/board/old", old).await.unwrap();
    call(&context, "PUT", "dashboard/old", "\"1\"", r#"{"title":"New"}"#).await;
    assert_eq!(get("old/1").await, (200, r#"{"title":"Old"}"#.into()));
    for number in 0..60 {
        call(&context, "PUT", "dashboard/busy", "", &format!(r#"{{"title":"{number}"}}"#)).await;
    }
    assert_eq!((get("busy/10").await.0, get("busy/11").await.0), (404, 200));
}

#[tokio::test]
async fn lists_show_what_boards_say_of_themselves() {
    let bucket = Bucket::memory();
    let context = with_dashboards(&bucket, "");
    let object = r#"{"apiVersion":"dashboard.grafana.app/v2","metadata":{"name":"Ab","annotations":{"grafana.app/folder":"f"}},"spec":{"title":"New","tags":["x"]}}"#;
    call(&context, "PUT", "dashboard/a", "", object).await;
    call(&context, "PUT", "dashboard/b", "", r#"{"title":"Odd","uid":7,"tags":null,"folder":"f"}"#).await;
    let list = call(&context, "GET", "dashboard", "", "").await.2;
    let expected = r#"{"documents":[{"name":"a","title":"New","uid":"Ab","tags":["x"],"folder":"f"},{"name":"b","title":"Odd","folder":"f"}]}"#;
    assert_eq!(list, expected);
}
