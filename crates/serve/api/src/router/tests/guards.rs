//! The guards of a port follow the rows, whatever a path ends with. `access.rs` covers a server with sign-in and without a prefix.

use super::*;
use crate::shutdown::ShutdownSignal;

const SITE: &str = "https://shop.example";

/// The main port of a server below `/base` to which pages of [`SITE`] may send data.
fn service(require_token: bool) -> Router {
    let mut config = config::Config::for_tests();
    config.server.http_path_prefix = "/base".to_owned();
    (config.trefoil.require_token, config.trefoil.allowed_origins) = (require_token, vec![SITE.to_owned()]);
    let context = context(Limits::default()).with(|parts| parts.core.config = Arc::new(config));
    crate::server::http_service(&context, &ShutdownSignal::never())
}

async fn send(service: &Router, call: &str, headers: &[(&str, &str)]) -> Response {
    let (method, path) = call.split_once(' ').unwrap();
    let request = Request::builder().method(method).uri(format!("/base{path}"));
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    service.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap()
}

#[tokio::test]
async fn without_sign_in_only_probes_need_no_token() {
    let (service, mut public) = (service(true), Vec::new());
    let calls =
        rows(&context(Limits::default())).into_iter().map(|row| format!("{} {}", row.method, row.path));
    let others = ["HEAD /ready", "POST /ready", "GET /unknown/ready", "GET /trefoil/api/v1/errors/ready"];
    for call in calls.chain(others.map(str::to_owned)) {
        if send(&service, &call.replace(['{', '}'], ""), &[]).await.status() != 401 {
            public.push(call);
        }
    }
    let expected = [
        "GET (|/-|/tempo)/ready",
        "HEAD /ready",
        "GET /(-/healthy|cluster/status|services/collector/health|services/collector/health/1.0)",
        "OPTIONS /services/collector(|/event|/event/1.0)",
        "(GET|POST|DELETE) /trefoil/api/v1/session",
    ];
    let mut expected: Vec<String> = expected.into_iter().flat_map(access::expand).collect();
    expected.sort();
    public.sort();
    assert_eq!(public, expected);
}

#[tokio::test]
async fn other_sites_only_send_telemetry() {
    let service = service(false);
    let headers =
        [("origin", SITE), ("sec-fetch-site", "cross-site"), ("access-control-request-method", "POST")];
    for (path, is_open) in [
        ("/v1/logs", true),
        ("/otlp/v1/traces", true),
        ("/api/v2/spans", true),
        ("/elasticsearch/shop/v1/logs", false),
        ("/elasticsearch/shop/api/traces", false),
        ("/metrics/job/backup/v1/metrics", false),
        ("/jsonline", false),
        ("/unknown/v1/logs", false),
    ] {
        let preflight = send(&service, &format!("OPTIONS {path}"), &headers).await;
        assert_eq!(preflight.headers().contains_key(header::ACCESS_CONTROL_ALLOW_ORIGIN), is_open, "{path}");
        assert_eq!(
            send(&service, &format!("POST {path}"), &headers).await.status() != 403,
            is_open,
            "{path}"
        );
    }
    assert_eq!(send(&service, "GET /flush", &headers).await.status(), 403);
    assert_ne!(send(&service, "GET /ui/flush", &headers).await.status(), 403);
}
