use super::*;
use axum::Router;
use axum::body::Body;
use axum::middleware::from_fn_with_state;
use axum::routing::post;
use tower::ServiceExt as _;

fn context() -> Context {
    Context::with_store(std::sync::Arc::new(model::memory_store::MemoryStore::new()), base::Pool::inline())
}

#[tokio::test]
async fn refusals_have_the_format_of_the_protocol() {
    let app = Router::new()
        .route("/Service/Export", post(|| async {}))
        .layer(from_fn_with_state(context(), require_token));
    let ask = async |content_type: &str| {
        let request = Request::post("/Service/Export").header(header::CONTENT_TYPE, content_type);
        app.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap()
    };
    let grpc = ask("application/grpc+proto").await;
    assert_eq!((grpc.status().as_u16(), &grpc.headers()["grpc-status"]), (200, &HeaderValue::from(16)));
    let http = ask("text/plain").await;
    assert_eq!((http.status().as_u16(), &http.headers()[header::WWW_AUTHENTICATE]), (401, &CHALLENGE));
}
