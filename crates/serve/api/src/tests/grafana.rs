//! The requests that tools for Grafana send, in their order.

use api_common::context::Context;
use axum::body::Body;
use base::Pool;
use http::{Request, header};
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
use serde_json::{Value, json};
use std::sync::Arc;
use tenant_state::{Documents, StateKind};
use tower::ServiceExt as _;

struct Client(Context);

impl Client {
    fn new() -> Self {
        let mut context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
        context = context.with(|parts| {
            parts.services.dashboards = Some(dashboards::DashboardStore::new(
                Documents::in_memory(StateKind::Dashboards),
                "",
                parts.core.quotas.clone(),
            ));
        });
        Self(context)
    }

    async fn call(&self, method: &str, path: &str, body: Value) -> (u16, Value) {
        let request = Request::builder().method(method).uri(path).header(header::ACCEPT, "application/json");
        let body = if body.is_null() { Body::empty() } else { Body::from(body.to_string()) };
        let response = crate::router::http(&self.0, "").oneshot(request.body(body).unwrap()).await.unwrap();
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        (status, serde_json::from_slice(&body).unwrap_or_default())
    }

    async fn get(&self, path: &str) -> (u16, Value) {
        self.call("GET", path, Value::Null).await
    }
}

/// Whether Grafana accepts `uid`.
fn is_valid_uid(uid: &str) -> bool {
    (1..=40).contains(&uid.len()) && uid.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_')
}

#[tokio::test]
async fn terraform_manages_folders_and_dashboards() {
    let client = Client::new();
    assert!(client.get("/api/health").await.1["version"].as_str().unwrap().starts_with("13."));
    let (status, folder) =
        client.call("POST", "/api/folders", json!({"title": "Shop", "uid": "Team_Shop"})).await;
    assert_eq!((status, &folder["uid"], &folder["parentUid"]), (200, &json!("Team_Shop"), &json!("")));
    let (status, inner) = client
        .call("POST", "/api/folders", json!({"title": "Web", "uid": "web", "parentUid": "Team_Shop"}))
        .await;
    assert_eq!((status, &inner["uid"]), (200, &json!("web")));

    let board =
        json!({"title": "Orders", "tags": ["shop"], "panels": [{"type": "stat"}], "schemaVersion": 39});
    let mut command =
        json!({"dashboard": board, "folderUid": "Team_Shop", "message": "first", "overwrite": false});
    command["dashboard"]["uid"] = json!("orders");
    let (status, saved) = client.call("POST", "/api/dashboards/db", command).await;
    assert_eq!((status, &saved["uid"], &saved["version"]), (200, &json!("orders"), &json!(1)));

    let (status, read) = client.get("/api/dashboards/uid/orders").await;
    assert_eq!((status, &read["meta"]["folderUid"]), (200, &json!("Team_Shop")));
    assert_eq!(read["meta"]["folderTitle"], "Shop");
    // Terraform compares everything but these three with its file.
    let mut content = read["dashboard"].clone();
    let members = content.as_object_mut().unwrap();
    assert_eq!(members.remove("id"), Some(saved["id"].clone()));
    assert_eq!(members.remove("version"), Some(json!(1)));
    assert_eq!(members.remove("uid"), Some(json!("orders")));
    assert_eq!(content, board);

    let mut changed = board.clone();
    changed["id"] = saved["id"].clone();
    changed["uid"] = json!("orders");
    changed["title"] = json!("All orders");
    let (status, again) =
        client.call("POST", "/api/dashboards/db", json!({"dashboard": changed, "overwrite": true})).await;
    assert_eq!((status, &again["version"]), (200, &json!(2)));
    assert_eq!(client.get("/api/dashboards/uid/orders").await.1["meta"]["folderUid"], "");

    changed["version"] = json!(1);
    let (status, error) = client.call("POST", "/api/dashboards/db", json!({"dashboard": changed})).await;
    assert_eq!(status, 412);
    assert!(error["message"].as_str().unwrap().contains("somebody else changed"), "{error}");
    let new = json!({"dashboard": {"title": "Other", "uid": "orders", "panels": []}});
    assert_eq!(client.call("POST", "/api/dashboards/db", new).await.0, 412);

    let (_, versions) = client.get("/api/dashboards/uid/orders/versions").await;
    assert_eq!(versions["versions"][1]["message"], "first");
    let restored = client.call("POST", "/api/dashboards/uid/orders/restore", json!({"version": 1})).await;
    assert_eq!((restored.0, &restored.1["version"]), (200, &json!(3)));
    assert_eq!(client.get("/api/dashboards/uid/orders").await.1["dashboard"]["title"], "Orders");
    // Version 1 was in a folder, which the dashboard has left since.
    assert_eq!(client.get("/api/dashboards/uid/orders").await.1["meta"]["folderUid"], "");

    assert_eq!(client.call("DELETE", "/api/dashboards/uid/orders", Value::Null).await.0, 200);
    assert_eq!(client.get("/api/dashboards/uid/orders").await.0, 404);
    assert_eq!(
        client.call("DELETE", "/api/folders/Team_Shop?forceDeleteRules=true", Value::Null).await.0,
        200
    );
    assert_eq!(
        (client.get("/api/folders/Team_Shop").await.0, client.get("/api/folders/web").await.0),
        (404, 404)
    );
}

#[tokio::test]
async fn boards_and_folders_are_found() {
    let client = Client::new();
    client.call("POST", "/api/folders", json!({"title": "Shop", "uid": "shop"})).await;
    for (title, tags, folder) in [("Orders", vec!["a", "b"], "shop"), ("Stock", vec!["a"], "")] {
        let board = json!({"title": title, "tags": tags, "panels": []});
        client.call("POST", "/api/dashboards/db", json!({"dashboard": board, "folderUid": folder})).await;
    }
    // A dashboard of the UI has a name, and no uid.
    let page = json!({"title": "By hand", "panels": []});
    client.call("PUT", "/trefoil/api/v1/documents/dashboard/by-hand", page).await;
    let titles = async |query: &str| {
        let (_, found) = client.get(&format!("/api/search?{query}")).await;
        let titles = found.as_array().unwrap().iter().map(|one| one["title"].as_str().unwrap().to_owned());
        titles.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(titles("").await, "Shop By hand Orders Stock");
    assert_eq!(titles("type=dash-db&tag=a&tag=b").await, "Orders");
    assert_eq!(titles("folderUIDs=shop").await, "Orders");
    assert_eq!(titles("query=sto").await, "Stock");
    assert_eq!(titles("type=dash-db&limit=1&page=2").await, "Orders");
    assert_eq!(client.get("/api/search?limit=x").await.0, 400);
    assert_eq!(client.get("/api/dashboards/uid/by-hand").await.1["dashboard"]["uid"], "by-hand");
    assert_eq!(
        client.get("/api/dashboards/tags").await.1,
        json!([{"term": "a", "count": 2}, {"term": "b", "count": 1}])
    );
}

#[tokio::test]
async fn what_cannot_be_is_refused() {
    let client = Client::new();
    let save = async |body: Value| client.call("POST", "/api/dashboards/db", body).await.0;
    assert_eq!(save(json!({"dashboard": {"panels": []}})).await, 400);
    assert_eq!(save(json!({"dashboard": {"title": "x", "uid": "a/b"}})).await, 400);
    assert_eq!(save(json!({"dashboard": {"title": "x"}, "folderUid": "none"})).await, 400);
    assert_eq!(save(json!([])).await, 400);
    let folder = async |body: Value| client.call("POST", "/api/folders", body).await.0;
    assert_eq!(folder(json!({"title": " "})).await, 400);
    assert_eq!(folder(json!({"title": "a", "parentUid": "none"})).await, 400);
    assert_eq!(folder(json!({"title": "a", "uid": "a"})).await, 200);
    assert_eq!(folder(json!({"title": "a", "uid": "a"})).await, 409);
    assert_eq!(folder(json!({"title": "b", "uid": "b", "parentUid": "a"})).await, 200);
    assert_eq!(client.call("POST", "/api/folders/a/move", json!({"parentUid": "b"})).await.0, 400);
}

/// Stores the folders `{prefix}1` to `{prefix}{levels}`, each inside the one before. The API for documents accepts any depth.
async fn store_nested_folders(client: &Client, prefix: &str, levels: usize) {
    let mut parent = String::new();
    for level in 1..=levels {
        let uid = format!("{prefix}{level}");
        let path = format!("/trefoil/api/v1/documents/folder/{uid}");
        let folder = json!({"title": uid, "uid": uid, "folder": parent});
        assert_eq!(client.call("PUT", &path, folder).await.0, 204);
        parent = uid;
    }
}

#[tokio::test]
async fn a_move_keeps_all_subfolders_within_eight_levels() {
    let client = Client::new();
    store_nested_folders(&client, "a", 6).await;
    store_nested_folders(&client, "b", 3).await;
    let move_into =
        async |parent: &str| client.call("POST", "/api/folders/b1/move", json!({"parentUid": parent})).await;
    let (status, error) = move_into("a6").await;
    assert!(status == 400 && error.to_string().contains("9 levels deep"), "{status} {error}");
    assert_eq!(client.get("/api/folders/b1").await.1["parentUid"], "");
    assert_eq!(move_into("a5").await.0, 200);
    assert_eq!(client.call("POST", "/api/folders", json!({"title": "c", "parentUid": "b3"})).await.0, 400);
}

#[tokio::test]
async fn a_tree_of_any_depth_can_be_renamed_and_is_deleted_completely() {
    let client = Client::new();
    store_nested_folders(&client, "a", 12).await;
    store_nested_folders(&client, "b", 1).await;
    let dashboard = json!({"dashboard": {"title": "Deep", "uid": "deep"}, "folderUid": "a12"});
    assert_eq!(client.call("POST", "/api/dashboards/db", dashboard).await.0, 200);
    assert_eq!(client.call("PUT", "/api/folders/a1", json!({"title": "Renamed"})).await.0, 200);
    assert_eq!(client.call("DELETE", "/api/folders/a1", Value::Null).await.0, 200);
    for level in 1..=12 {
        assert_eq!(client.get(&format!("/api/folders/a{level}")).await.0, 404, "level {level}");
    }
    assert_eq!(client.get("/api/dashboards/uid/deep").await.0, 404);
    assert_eq!(client.get("/api/folders/b1").await.0, 200);
}

#[tokio::test]
async fn folders_that_contain_each_other_can_be_deleted() {
    let client = Client::new();
    store_nested_folders(&client, "a", 2).await;
    let cyclic = json!({"title": "a1", "uid": "a1", "folder": "a2"});
    assert_eq!(client.call("PUT", "/trefoil/api/v1/documents/folder/a1", cyclic).await.0, 204);
    assert_eq!(client.call("DELETE", "/api/folders/a1", Value::Null).await.0, 200);
    assert_eq!(client.get("/api/folders/a2").await.0, 404);
}

const DASHBOARDS: &str = "/apis/dashboard.grafana.app/v2/namespaces/default/dashboards";

fn dashboard(name: &str, title: &str) -> Value {
    json!({
        "apiVersion": "dashboard.grafana.app/v2",
        "kind": "Dashboard",
        "metadata": {
            "name": name,
            "annotations": {"grafana.app/folder": "shop", "grafana.app/managedBy": "kubectl"},
        },
        "spec": {"title": title, "elements": {}, "layout": {"kind": "GridLayout", "spec": {"items": []}}},
    })
}

#[tokio::test]
async fn grafanactl_pushes_and_pulls_objects() {
    let client = Client::new();
    assert_eq!(client.get("/bootdata").await.1["settings"]["namespace"], "default");
    assert_eq!(client.get("/api").await.0, 404);
    let (_, groups) = client.get("/apis").await;
    assert_eq!(groups["groups"][0]["preferredVersion"]["groupVersion"], "dashboard.grafana.app/v1");
    for version in groups["groups"][0]["versions"].as_array().unwrap() {
        let path = format!("/apis/{}", version["groupVersion"].as_str().unwrap());
        let (status, list) = client.get(&path).await;
        assert_eq!((status, &list["resources"][0]["name"]), (200, &json!("dashboards")), "{path}");
    }

    let folder = json!({
        "apiVersion": "folder.grafana.app/v1",
        "kind": "Folder",
        "metadata": {"name": "shop"},
        "spec": {"title": "Shop"},
    });
    let folders = "/apis/folder.grafana.app/v1/namespaces/default/folders";
    assert_eq!(client.call("POST", folders, folder.clone()).await.0, 201);
    assert_eq!(client.get(&format!("{folders}/shop")).await.1["spec"]["title"], "Shop");

    // A trial says what would happen.
    assert_eq!(
        client.call("POST", &format!("{DASHBOARDS}?dryRun=All"), dashboard("Orders", "O")).await.0,
        201
    );
    let (status, missing) = client.get(&format!("{DASHBOARDS}/Orders")).await;
    assert_eq!((status, &missing["kind"], &missing["reason"]), (404, &json!("Status"), &json!("NotFound")));

    let (status, created) = client.call("POST", DASHBOARDS, dashboard("Orders", "O")).await;
    assert_eq!((status, &created["metadata"]["resourceVersion"]), (201, &json!("1")));
    let orders = format!("{DASHBOARDS}/Orders");
    let options = json!({"kind": "DeleteOptions", "dryRun": ["All"]});
    assert_eq!((client.call("DELETE", &orders, options).await.0, client.get(&orders).await.0), (200, 200));
    assert_eq!(created["metadata"]["annotations"]["grafana.app/managedBy"], "kubectl");
    let (status, error) = client.call("POST", DASHBOARDS, dashboard("Orders", "O")).await;
    assert_eq!((status, &error["reason"]), (409, &json!("AlreadyExists")));

    let mut changed = created.clone();
    changed["spec"]["title"] = json!("All orders");
    let path = format!("{DASHBOARDS}/Orders");
    assert_eq!(client.call("PUT", &path, changed.clone()).await.1["metadata"]["resourceVersion"], "2");
    let (status, error) = client.call("PUT", &path, changed).await;
    assert_eq!((status, &error["reason"]), (409, &json!("Conflict")));

    // A list in another schema names that of the object.
    let (_, list) = client.get(&DASHBOARDS.replace("v2", "v1")).await;
    assert_eq!((&list["kind"], list["items"].as_array().unwrap().len()), (&json!("DashboardList"), 1));
    assert_eq!(list["items"][0]["status"]["conversion"]["storedVersion"], "v2");
    let (_, read) = client.get(&path).await;
    assert_eq!((&read["status"], &read["spec"]["title"]), (&Value::Null, &json!("All orders")));
    // The older API knows the same dashboard.
    assert_eq!(client.get("/api/dashboards/uid/Orders").await.1["meta"]["folderTitle"], "Shop");

    assert_eq!(client.call("DELETE", &path, Value::Null).await.1["status"], "Success");
    assert_eq!(client.get(&path).await.0, 404);
    assert_eq!(client.get("/apis/playlist.grafana.app/v1").await.0, 404);
}

#[tokio::test]
async fn classic_boards_are_objects_too() {
    let client = Client::new();
    let board = json!({"title": "Orders", "uid": "orders", "panels": [], "folder": "shop"});
    client.call("PUT", "/trefoil/api/v1/documents/dashboard/orders", board).await;
    let path = "/apis/dashboard.grafana.app/v1/namespaces/default/dashboards/orders";
    let (_, object) = client.get(path).await;
    assert_eq!(object["spec"], json!({"title": "Orders", "panels": []}));
    assert_eq!(object["metadata"]["annotations"], json!({"grafana.app/folder": "shop"}));
    let error = client.call("PUT", path, json!({"kind": "Folder"})).await;
    assert_eq!((error.0, &error.1["reason"]), (400, &json!("BadRequest")));
}

#[tokio::test]
async fn concurrent_requests_get_distinct_uids() {
    let client = Client::new();
    for title in ["Overview", "Сеть", "2026", &"long".repeat(30)] {
        let dashboard = json!({"dashboard": {"title": title}, "overwrite": true});
        for (path, body) in [("/api/folders", json!({"title": title})), ("/api/dashboards/db", dashboard)] {
            let calls = (0..5).map(|_| client.call("POST", path, body.clone()));
            let mut uids = std::collections::HashSet::new();
            for (status, answer) in futures_util::future::join_all(calls).await {
                assert_eq!(status, 200, "{answer}");
                let uid = answer["uid"].as_str().unwrap();
                assert!(is_valid_uid(uid) && uid.parse::<u64>().is_err(), "{uid}");
                assert!(uids.insert(uid.to_owned()), "{uid}");
            }
        }
    }
}

#[tokio::test]
async fn numeric_ids_name_folders() {
    let client = Client::new();
    let id =
        client.call("POST", "/api/folders", json!({"title": "Shop", "uid": "shop"})).await.1["id"].clone();
    assert_eq!(client.get(&format!("/api/folders/id/{id}")).await.1["uid"], "shop");
    for (title, folder, status) in
        [("inside", id.clone(), 200), ("top", json!(0), 200), ("lost", json!(7), 400)]
    {
        let body = json!({"dashboard": {"title": title}, "folderId": folder});
        assert_eq!(client.call("POST", "/api/dashboards/db", body).await.0, status);
    }
    let (_, found) = client.get(&format!("/api/search?folderIds={id}")).await;
    assert_eq!((found.as_array().unwrap().len(), &found[0]["title"]), (1, &json!("inside")));
}

#[tokio::test]
async fn lists_honour_selectors() {
    let client = Client::new();
    for (name, labels) in
        [("a", json!({"team": "x"})), ("b", json!({"team": "y", "tier": "1"})), ("c", json!({}))]
    {
        let mut object = dashboard(name, name);
        object["metadata"]["labels"] = labels;
        client.call("POST", DASHBOARDS, object).await;
    }
    let mut changed = dashboard("c", "c2");
    changed["metadata"]["annotations"]["grafana.app/message"] = json!("renamed");
    client.call("PUT", &format!("{DASHBOARDS}/c"), changed).await;
    let history = "labelSelector=grafana.app/get-history=true&fieldSelector=metadata.name=c";
    for (query, expected) in [
        ("labelSelector=team=x", "a"),
        ("labelSelector=team!=x", "b c2"),
        ("labelSelector=team+in+(x,+y),!tier", "a"),
        ("labelSelector=team+notin+(x),team", "b"),
        ("fieldSelector=metadata.name==b", "b"),
        ("fieldSelector=metadata.name!=b,metadata.namespace=default", "a c2"),
        (history, "c2 c"),
    ] {
        let (_, list) = client.get(&format!("{DASHBOARDS}?{query}")).await;
        let titles =
            list["items"].as_array().unwrap().iter().map(|one| one["spec"]["title"].as_str().unwrap());
        assert_eq!(titles.collect::<Vec<_>>().join(" "), expected, "{query}");
    }
    let newest = client.get(&format!("{DASHBOARDS}?{history}")).await.1["items"][0]["metadata"].clone();
    assert_eq!(
        (&newest["generation"], &newest["annotations"]["grafana.app/message"]),
        (&json!(2), &json!("renamed"))
    );
    for query in [
        "fieldSelector=spec.x=1",
        "labelSelector=team+in+(x",
        "labelSelector=!team=x",
        "labelSelector=grafana.app/get-history=true",
        "labelSelector=grafana.app/get-trash=true",
    ] {
        assert_eq!(client.get(&format!("{DASHBOARDS}?{query}")).await.0, 400, "{query}");
    }
    let search = "/apis/dashboard.grafana.app/v0alpha1/namespaces/default/search";
    let (_, found) = client.get(&format!("{search}?type=dashboard&folder=shop&sort=-title&limit=1")).await;
    assert_eq!((&found["totalHits"], &found["hits"][0]["name"]), (&json!(3), &json!("c")));
}

#[tokio::test]
async fn a_dashboard_without_a_uid_is_changed_by_its_id() {
    let client = Client::new();
    let (_, first) = client.call("POST", "/api/dashboards/db", json!({"dashboard": {"title": "a"}})).await;
    let change = json!({"dashboard": {"title": "b", "id": first["id"]}, "overwrite": true});
    let (_, second) = client.call("POST", "/api/dashboards/db", change).await;
    assert_eq!((&second["uid"], &second["version"]), (&first["uid"], &json!(2)));
}

#[tokio::test]
async fn saves_keep_labels_and_their_versions_are_read_in_pages() {
    let client = Client::new();
    assert!(client.get("/api/frontend/settings").await.1["buildInfo"]["version"].is_string());
    let mut object = dashboard("a", "first");
    object["metadata"]["labels"] = json!({"team": "x"});
    client.call("POST", DASHBOARDS, object).await;
    for title in ["second", "third"] {
        let body = json!({"dashboard": {"uid": "a", "title": title}, "overwrite": true});
        assert_eq!(client.call("POST", "/api/dashboards/db", body).await.0, 200);
    }
    let listed = client.get(&format!("{DASHBOARDS}?labelSelector=team=x")).await.1;
    assert_eq!(listed["items"][0]["spec"], json!({"title": "third"}));
    assert!(client.get("/api/dashboards/uid/a").await.1["dashboard"]["metadata"].is_null());

    let versions = "/api/dashboards/uid/a/versions";
    for (query, version, token) in
        [("limit=1&start=0", 3, "1"), ("limit=1&continueToken=1", 2, "2"), ("start=2", 1, "")]
    {
        let page = client.get(&format!("{versions}?{query}")).await.1;
        let found = json!([page["versions"][0]["version"], page["versions"][1], page["continueToken"]]);
        assert_eq!(found, json!([version, null, token]));
    }
    assert_eq!(client.get(&format!("{versions}/1")).await.1["data"]["title"], "first");
    assert_eq!(client.get(&format!("{versions}/4")).await.0, 404);
    assert_eq!(client.get(&format!("{versions}?limit=x")).await.0, 400);
}

#[tokio::test]
async fn the_retry_of_an_abandoned_call_creates_nothing_more() {
    use futures_util::FutureExt as _;
    let client = Client::new();
    let create = || client.call("POST", "/api/dashboards/db", json!({"dashboard": {"title": "Slow"}}));
    let count = async || client.get("/api/search").await.1.as_array().unwrap().len();
    assert!(create().now_or_never().is_none());
    let created = async {
        while count().await == 0 {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), created).await.unwrap();
    for expected in [1, 2] {
        assert_eq!((create().await.0, count().await), (200, expected));
    }
}
