//! Roles for folders, in all three APIs for dashboards.

use super::callers::Server;
use serde_json::json;

const DOCUMENTS: &str = "/trefoil/api/v1/documents";
const OBJECTS: &str = "/apis/dashboard.grafana.app/v1beta1/namespaces/default";
const SAVE: &str = "POST /api/dashboards/db";

fn saved(uid: &str, title: &str, folder: &str) -> String {
    json!({"dashboard": {"uid": uid, "title": title, "tags": [title]}, "folderUid": folder, "overwrite": true}).to_string()
}

/// A server whose texts outside the folder `Shop` have the word `hush`. Each folder has a dashboard.
async fn server() -> Server {
    let server = Server::start(|_| ()).await;
    for (uid, title, parent) in [("shop", "Shop", ""), ("web", "Web", "shop"), ("pay", "Shophush", "")] {
        let folder = json!({"uid": uid, "title": title, "parentUid": parent}).to_string();
        server.expect(200, "editor", "POST /api/folders", &folder).await;
        server.expect(200, "editor", SAVE, &saved(&format!("in-{uid}"), title, uid)).await;
    }
    server.expect(200, "editor", SAVE, &saved("top", "hush", "")).await;
    server
}

#[tokio::test]
async fn other_folders_cannot_be_read() {
    let server = server().await;
    for (status, path) in [
        (200, "/api/search"),
        (200, "/api/folders"),
        (200, "/api/dashboards/tags"),
        (200, &format!("{DOCUMENTS}/dashboard")),
        (200, &format!("{DOCUMENTS}/folder")),
        (200, &format!("{OBJECTS}/search")),
        (200, &format!("{OBJECTS}/dashboards")),
        (404, &format!("{OBJECTS}/dashboards/in-pay")),
        (404, &format!("{DOCUMENTS}/dashboard/top")),
        (404, "/api/dashboards/uid/in-pay"),
        (404, "/api/folders/pay"),
        (404, &format!("/api/folders/id/{}", dashboards::number_of("pay"))),
        (404, "/trefoil/api/v1/versions/dashboard/in-pay/1"),
    ] {
        let call = format!("GET {path}");
        assert!(server.expect(200, "reads-all", &call, "").await.contains("hush"), "{path}");
        let text = server.expect(status, "shop-folder", &call, "").await;
        assert!(!text.contains("hush") && text.contains("Shop") == (status == 200), "{path}: {text}");
    }
    let text = server.expect(400, "shop-folder", "GET /trefoil/api/v1/incident?dashboard=in-pay", "").await;
    assert!(text.contains("in-pay"), "{text}");
}

#[tokio::test]
async fn other_folders_cannot_be_changed() {
    let server = server().await;
    let before = server.expect(200, "viewer", "GET /api/search", "").await;
    let object =
        json!({"kind": "Dashboard", "metadata": {"name": "new"}, "spec": {"title": "a"}}).to_string();
    for (call, body) in [
        (SAVE, &*saved("new", "a", "")),
        (SAVE, &saved("new", "a", "pay")),
        (SAVE, &saved("in-pay", "a", "shop")),
        (SAVE, &saved("in-shop", "a", "pay")),
        ("DELETE /api/dashboards/uid/in-pay", ""),
        ("POST /api/dashboards/uid/in-pay/restore", r#"{"version": 1}"#),
        ("POST /api/folders", r#"{"title": "Other"}"#),
        ("PUT /api/folders/pay", r#"{"title": "Shop"}"#),
        ("PUT /api/folders/shop", r#"{"title": "Other"}"#),
        ("POST /api/folders/pay/move", r#"{"parentUid": "shop"}"#),
        ("POST /api/folders/web/move", r#"{"parentUid": "pay"}"#),
        ("DELETE /api/folders/pay", ""),
        (&format!("POST {OBJECTS}/dashboards"), &object),
        (&format!("DELETE {DOCUMENTS}/dashboard/top"), ""),
        (&format!("PUT {DOCUMENTS}/dashboard/alias"), r#"{"title": "a", "uid": "in-pay", "folder": "shop"}"#),
        (&format!("PUT {DOCUMENTS}/folder/alias"), r#"{"title": "a", "uid": "pay", "folder": "shop"}"#),
    ] {
        server.expect(403, "reads-all", call, body).await;
        let (status, text) = server.send("shop-folder", call, &[], body).await;
        assert!([400, 403, 404].contains(&status) && !text.contains("hush"), "{call}: {status} {text}");
    }
    assert_eq!(server.expect(200, "viewer", "GET /api/search", "").await, before);
    server.expect(204, "editor", &format!("DELETE {DOCUMENTS}/folder/pay"), "").await;
    let adoption = r#"{"title": "a", "uid": "pay", "parentUid": "shop"}"#;
    server.expect(403, "shop-folder", "POST /api/folders", adoption).await;
}

#[tokio::test]
async fn a_role_holds_below_its_folder_but_not_above() {
    let server = server().await;
    server
        .expect(
            200,
            "web-folder",
            "POST /api/folders",
            r#"{"title": "Cart", "uid": "cart", "parentUid": "web"}"#,
        )
        .await;
    server.expect(200, "web-folder", SAVE, &saved("in-web", "a", "cart")).await;
    server.expect(200, "web-folder", "GET /api/folders/shop", "").await;
    server.expect(404, "web-folder", "GET /api/dashboards/uid/in-shop", "").await;
    server.expect(403, "web-folder", "DELETE /api/folders/shop", "").await;
    server.expect(200, "shop-folder", "GET /api/dashboards/uid/in-web", "").await;
    server.expect(200, "shop-folder", "DELETE /api/folders/shop", "").await;
    server.expect(404, "viewer", "GET /api/dashboards/uid/in-web", "").await;
    server.expect(200, "shop-folder", "POST /api/folders", r#"{"title": "Shop"}"#).await;
}

#[tokio::test]
async fn versions_name_the_person_and_stay_with_their_folder() {
    let server = server().await;
    server.expect(200, "editor", SAVE, &saved("top", "moved", "shop")).await;
    server.expect(404, "shop-folder", "GET /trefoil/api/v1/versions/dashboard/top/1", "").await;
    server.expect(200, "editor", "DELETE /api/folders/pay", "").await;
    server
        .expect(
            200,
            "shop-folder",
            "POST /api/folders",
            r#"{"title": "a", "uid": "pay", "parentUid": "shop"}"#,
        )
        .await;
    server.expect(200, "shop-folder", SAVE, &saved("in-pay", "again", "pay")).await;
    let text = server.expect(200, "shop-folder", "GET /trefoil/api/v1/versions/dashboard/in-pay", "").await;
    let author = r#""by":"shop-folder","issuer":"proxy","subject":"shop-folder""#;
    assert!(text.contains(author) && !text.contains("editor"), "{text}");
}
