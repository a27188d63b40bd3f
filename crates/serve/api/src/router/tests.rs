mod access;
mod access_table;
mod anonymous;
mod callers;
mod comparison;
mod folders;
mod guards;
mod incomplete;
mod isolation;
mod memory;
mod outage;
mod reads;
mod recordings;
mod teams;

use super::effect::Effect;
use super::methods::Row;
use super::*;
use axum::body::Body;
use base::{Clock, Pool};
use http::{Request, header};
use limits::Limits;
use model::Tenant;
use model::memory_store::MemoryStore;
use quota::{Limit, ObjectKind, Quotas};
use std::path::Path;
use std::sync::Arc;
use tower::ServiceExt as _;

/// Ends of the paths that take only POST, and yet only read. Any other such endpoint declares what it stores.
const READ_BY_POST: [&str; 4] = ["/api/v1/read", "/noise/replay", "/mcp", "/tools/{name}"];

/// Ends of the paths at which a tenant acts on its stores. They store no object. All others that operate are for administrators.
const OPERATED_BY_TENANTS: [&str; 2] = ["/flush/tenant", "/admin/tsdb/snapshot"];

/// Starts of the paths that push rows.
const PUSHED_BELOW: [&str; 8] = [
    "/trefoil/api/v1/import/",
    "/elasticsearch",
    "/jsonline",
    "/services/collector",
    "/influx",
    "/api/v1/push/influx",
    "/api/v2/write",
    "/ping",
];

fn context(limits: Limits) -> Context {
    let quotas = Quotas::new(limits.fixed(), u64::MAX, Clock::manual(0), Default::default());
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::inline());
    context.with(|parts| parts.core.quotas = quotas)
}

fn rows(context: &Context) -> Vec<Row> {
    let (endpoints, callers) = tables(context);
    [endpoints.rows(), callers.rows()].concat()
}

fn page(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference").join(name))
        .unwrap()
}

/// Status and text of the answer to `row`, with the names of its placeholders as their values.
async fn ask(router: &Router, row: &Row, tenant: &Tenant, body: Body) -> (u16, String) {
    let request = Request::builder().method(row.method.clone()).uri(row.path.replace(['{', '}'], ""));
    let request =
        request.header("X-Scope-OrgID", tenant.as_str()).header(header::CONTENT_TYPE, "application/json");
    let response = router.clone().oneshot(request.body(body).unwrap()).await.unwrap();
    let status = response.status().as_u16();
    let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
    (status, String::from_utf8_lossy(&body).into_owned())
}

/// Paths in the table of endpoints, as they are written there.
fn paths() -> Vec<&'static str> {
    let table = concat!(
        include_str!("../router.rs"),
        include_str!("administration.rs"),
        include_str!("imports.rs"),
        include_str!("influx.rs"),
        include_str!("log_pushes.rs"),
        include_str!("sign_in.rs")
    );
    let rows =
        table.split(".route(").flat_map(|part| part.split(".route_with_slash(")).skip(1).map(str::trim_start);
    let queries = rows.filter_map(|row| row.strip_prefix('"')?.split('"').next());
    let pushes =
        paths::HTTP.iter().chain([&paths::GRPC, &TEMPO_GATEWAY]).copied().flatten().map(|(path, _)| *path);
    queries.chain(pushes).collect()
}

#[test]
fn every_endpoint_is_in_the_reference() {
    let page = page("http.md");
    let paths = paths();
    assert!(paths.len() > 60, "{paths:?}");
    let missing: Vec<_> = paths.into_iter().filter(|path| !page.contains(&format!("{path}`"))).collect();
    assert!(missing.is_empty(), "docs/reference/http.md lacks {missing:?}");
}

#[test]
fn no_endpoint_changes_something_without_a_declared_limit() {
    let rows = rows(&context(Limits::default()));
    assert!(rows.len() > 350, "{}", rows.len());
    for row in &rows {
        let is_among = |paths: &[&str]| paths.iter().any(|path| row.path.ends_with(path));
        let is_declared = match row.effect {
            Reads => row.has_get_handler || is_among(&READ_BY_POST),
            // Admission has the limits of rows.
            Effect::Pushes => PUSHED_BELOW.iter().any(|start| row.path.starts_with(start)),
            Operates(permission) => permission == Permission::Admin || is_among(&OPERATED_BY_TENANTS),
            Effect::ManagesSessions => sign_in::endpoints().rows().iter().any(|own| own.path == row.path),
            Stores(_) | Removes(_) | Tries(_) => row.method != Method::GET,
        };
        assert!(is_declared, "{row:?} must declare the kind of objects that it stores or removes");
        let is_data = matches!(
            row.effect,
            Reads
                | Effect::Pushes
                | Tries(Permission::Read)
                | Stores(Alert | Agent | TargetReport | Deployment)
                | Stores(ObjectKind::PushGroup)
                | Removes(ObjectKind::PushGroup)
        );
        assert_eq!(
            row.effect.audit_kind().is_none(),
            is_data || row.effect == Effect::ManagesSessions,
            "{row:?}"
        );
    }
    // Rules make their alerts themselves.
    for kind in ObjectKind::ALL.into_iter().filter(|kind| *kind != ObjectKind::RuleAlert) {
        assert!(
            rows.iter().any(|row| row.effect.limits().is_some_and(|(of_row, _)| of_row == kind)),
            "{kind:?}"
        );
    }
}

#[tokio::test]
async fn every_endpoint_that_stores_refuses_a_large_body_and_a_high_rate() {
    // Each allows a burst of two requests.
    let rate = 2.5 / 60.0;
    let limits = Limits {
        object_change_rate: rate,
        object_report_rate: rate,
        object_preview_rate: rate,
        ..Limits::default()
    };
    let mut config = config::Config::for_tests();
    config.auth_enabled = true;
    let context = context(limits.clone()).with(|parts| parts.core.config = Arc::new(config));
    let router = http(&context, "");
    for (index, row) in rows(&context).iter().enumerate() {
        let Some((kind, _)) = row.effect.limits() else { continue };
        let tenant = Tenant::new(&format!("tenant-{index}")).unwrap();
        let of_kind = kind.limits(&limits);
        let Limit { setting, value } = of_kind.request_bytes;
        let body = bytes::Bytes::from(vec![b' '; value as usize + 1]);
        let (status, text) = ask(&router, row, &tenant, body.clone().into()).await;
        assert_eq!(status, 413, "{row:?}: {text}");
        assert!(
            text.contains(&format!("{} bytes, but the limit for {} is {value}", value + 1, kind.plural())),
            "{text}"
        );
        assert!(setting == Limit::FIXED || text.contains(setting), "{text}");
        let of_unknown_length = Body::from_stream(futures_util::stream::iter([Ok::<_, axum::Error>(body)]));
        assert_eq!(ask(&router, row, &tenant, of_unknown_length).await.0, 413, "{row:?}");
        let (status, text) = ask(&router, row, &tenant, Body::empty()).await;
        assert!(status == 429 && text.contains(of_kind.rate.0), "{row:?}: {status} {text}");
    }
}

#[test]
fn the_reference_has_the_limits_of_every_kind() {
    let page = page("limits.md");
    let limits = Limits::default();
    let grouped = |number: u64| match number {
        ..1000 => number.to_string(),
        _ => format!("{},{:03}", number / 1000, number % 1000),
    };
    let size = |bytes: u64| match bytes % (1 << 20) {
        0 => format!("{} MiB", bytes >> 20),
        _ => format!("{} KiB", bytes >> 10),
    };
    let cell = |text: String, limit: Limit| match limit.setting {
        Limit::FIXED => text,
        setting => format!("{text} (`{setting}`)"),
    };
    for kind in ObjectKind::ALL {
        let of_kind = kind.limits(&limits);
        let count = of_kind.count.map_or("–".to_owned(), |limit| cell(grouped(limit.value), limit));
        let bytes = cell(size(of_kind.request_bytes.value), of_kind.request_bytes);
        let row = format!("| {} | {count} | {bytes} |", kind.plural());
        assert!(page.contains(&row), "docs/reference/limits.md lacks the row {row}");
    }
}

#[tokio::test(start_paused = true)]
async fn clients_that_stall_hold_up_no_other_request() {
    let context = context(Limits::default());
    let router = http(&context, "");
    let tenant = Tenant::single();
    let row = rows(&context).into_iter().find(|row| row.effect == Stores(Alert)).unwrap();
    let stalled = [10, 1 << 20].map(|bytes| [bytes; 20]).concat().into_iter().map(|bytes| {
        let start = futures_util::stream::iter([Ok::<_, axum::Error>(vec![b' '; bytes])]);
        let body = futures_util::StreamExt::chain(start, futures_util::stream::pending());
        ask(&router, &row, &tenant, Body::from_stream(body))
    });
    let started = tokio::time::Instant::now();
    tokio::select! {
        biased;
        _ = futures_util::future::join_all(stalled) => panic!("a request without an end is answered"),
        // This server has no Alertmanager, which only the handler knows.
        (status, _) = async { tokio::task::yield_now().await; ask(&router, &row, &tenant, "[]".into()).await } => assert_eq!(status, 404),
    }
    assert!(started.elapsed().is_zero());
}
