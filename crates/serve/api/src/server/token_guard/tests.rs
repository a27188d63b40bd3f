use super::*;
use auth::token::{Permission, Rejection, SharedTokens, TokenRegistry, TokenRequest};
use axum::Router;
use axum::body::Body;
use axum::middleware::from_fn_with_state;
use axum::routing::post;
use base::Clock;
use bucket::{Bucket, Connection};
use bytes::Bytes;
use model::BoxFuture;
use std::time::Duration;
use tenant_state::documents::{Peers, answer_peer, set_peers};
use tenant_state::{Documents, StateKind};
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

struct Peer(Bucket);

impl Peers for Peer {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Vec<Bytes>> {
        Box::pin(async move { Vec::from_iter(answer_peer(&self.0, &request).await) })
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_without_the_bucket_learns_of_new_and_revoked_tokens_from_its_peer() {
    let directory = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let mut config = Config::for_tests();
    config.common.path_prefix = directory.path().to_string_lossy().into_owned();
    config.trefoil.require_token = true;
    let buckets = [bucket.reconnect(), bucket.reconnect()];
    let [fit, unfit] = buckets.each_ref().map(|bucket| {
        bucket.set_local_copy(Bucket::memory());
        bucket.set_clock(Clock::manual(0));
        let shared = SharedTokens::new(Documents::open(bucket, StateKind::Tokens), None);
        TokenRegistry::open(&config, Some(shared), Clock::manual(0)).unwrap()
    });
    set_peers(&buckets[1], Box::new(Peer(buckets[0].clone())));
    assert_eq!(unfit.authenticate(&HeaderMap::new()).await, Err(Rejection::Missing));
    buckets[1].set_connection(Connection::Refuses);

    let request = TokenRequest {
        name: "new".to_owned(),
        permissions: [Permission::Admin].into(),
        ..TokenRequest::default()
    };
    let (secret, token) = fit.create(request).await.unwrap();
    let headers =
        HeaderMap::from_iter([(header::AUTHORIZATION, format!("Bearer {secret}").parse().unwrap())]);
    unfit.authenticate(&headers).await.unwrap();
    let revocation = async {
        tokio::time::sleep(Duration::from_secs(30)).await;
        fit.revoke("new").await.unwrap();
        tokio::time::timeout(Duration::from_secs(8), unfit.wait_until_invalid(&token)).await
    };
    tokio::select! {
        () = unfit.reload_on_change() => {}
        rejection = revocation => assert_eq!(rejection, Ok(Rejection::Unknown)),
    }
    assert!(unfit.authenticate(&headers).await.is_err());
}
