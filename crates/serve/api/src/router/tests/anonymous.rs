//! Sends every call of the router to servers that limit anonymous callers.

use super::callers::Server;
use super::*;
use std::collections::BTreeSet;

async fn server(permissions: &str) -> Server {
    Server::start(|config| {
        config.trefoil = config::Config::for_tests().trefoil;
        config.trefoil.anonymous_permissions = permissions.split(',').map(str::to_owned).collect();
    })
    .await
}

/// All calls that may change something, with a number for each placeholder.
fn changing_calls() -> Vec<String> {
    let changes =
        |row: &Row| !matches!(row.effect, Reads | Tries(Permission::Read) | Effect::ManagesSessions);
    let rows = rows(&context(Limits::default())).into_iter().filter(changes);
    let pushes = paths::HTTP.iter().copied().chain([TEMPO_GATEWAY]).flatten();
    let calls = rows.map(|row| format!("{} {}", row.method, row.path));
    let fill = |call: String| {
        Vec::from_iter(call.split('/').map(|part| if part.starts_with('{') { "1" } else { part })).join("/")
    };
    calls.chain(pushes.map(|(path, _)| format!("POST {path}"))).map(fill).collect()
}

/// The paths at which `permissions` admit a change, without the prefixes of other products.
async fn open_paths(permissions: &str) -> BTreeSet<String> {
    let server = server(permissions).await;
    let mut open = BTreeSet::new();
    for call in changing_calls() {
        if server.send("anonymous", &call, &[], "").await.0 != 403 {
            let path = call.split_once(' ').unwrap().1;
            open.insert(path.trim_start_matches("/prometheus").trim_start_matches("/mimir").to_owned());
        }
    }
    open
}

#[tokio::test]
async fn each_feature_of_prometheus_opens_only_its_own_endpoints() {
    assert!(open_paths("all").await.len() > 80);
    for (permissions, expected) in [
        ("read", ""),
        ("remote-write-receiver", "/api/v1/push /api/v1/write /trefoil/api/v1/import/metrics"),
        ("otlp-receiver", "/api/v1/otlp/v1/metrics /otlp/v1/metrics /v1/metrics"),
        (
            "admin-api",
            "/api/v1/admin/tsdb/clean_tombstones /api/v1/admin/tsdb/delete_series /api/v1/admin/tsdb/snapshot",
        ),
    ] {
        assert_eq!(Vec::from_iter(open_paths(permissions).await).join(" "), expected, "{permissions}");
    }
}

#[tokio::test]
async fn each_refusal_names_a_way_that_allows_the_call() {
    let closed = server("read").await;
    let mut opened = std::collections::BTreeMap::new();
    for call in changing_calls() {
        let text = closed.send("anonymous", &call, &[], "").await.1;
        let ways = ["anonymous_permissions=", "--web.enable-"];
        let way = ways.iter().find_map(|start| text.split_once(start)?.1.split(' ').next());
        let way = way.unwrap_or_else(|| panic!("{call}: {text}")).trim_end_matches(',').to_owned();
        if way.starts_with("lifecycle") {
            continue;
        }
        if !opened.contains_key(&way) {
            opened.insert(way.clone(), server(&way).await);
        }
        let text = opened[&way].send("anonymous", &call, &[], "").await.1;
        assert!(!text.contains("may not make this change"), "{call} with {way}: {text}");
    }
    closed.expect(200, "anonymous", "POST /api/v1/query?query=1", "").await;
}
