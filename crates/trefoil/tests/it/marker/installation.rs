//! A server with its bucket and its webhook, and all bytes that it has stored or sent.

use super::caller::{Call, Caller};
use super::protocols::RENAMED_FIELDS;
use super::routes::{export_of, own_streams};
use super::search::Contents;
use crate::harness::Server;
use axum::extract::{Path as UrlPath, State};
use axum::http::StatusCode;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tenant_state::StateKind;

/// The folders of a server's directory that it stores data in. With a bucket outside of `data`, it keeps a local copy of documents.
const STORAGE: [&str; 2] = ["data", "bucket"];

const AUDIT_TENANT: &str = "audit";

type Inbox = Arc<Mutex<Vec<Value>>>;

pub struct Installation {
    pub server: Server,
    pub webhook_url: String,
    notifications: Inbox,
}

impl Installation {
    pub async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let webhook_url = format!("http://{}", listener.local_addr().unwrap());
        let notifications = Inbox::default();
        let webhook = axum::Router::new().route("/{outcome}", axum::routing::post(receive));
        tokio::spawn(axum::serve(listener, webhook.with_state(notifications.clone())).into_future());
        let mut server = configured_server();
        server.start().await;
        Self { server, webhook_url, notifications }
    }

    pub fn administrator(&self, tenant: &str) -> Caller {
        Caller::administrator(&self.server, tenant)
    }

    pub async fn flush(&self) {
        self.administrator("any").text(&Call::get("/flush")).await;
    }

    pub async fn restart(&mut self) {
        self.server.terminate().await;
        self.server.start().await;
    }

    pub fn forget_notifications(&self) {
        self.notifications.lock().clear();
    }

    /// The notifications of the alerts whose name begins with `prefix`, whether or not the receiver has accepted them.
    pub fn notifications(&self, prefix: &str) -> Contents {
        let mut contents = Contents::default();
        for body in self.notifications.lock().iter() {
            if body["groupLabels"]["alertname"].as_str().unwrap().starts_with(prefix) {
                contents.add(
                    &format!("notification {}", body["status"].as_str().unwrap()),
                    body.to_string().into(),
                );
            }
        }
        contents
    }

    pub async fn audit_log(&self) -> Contents {
        own_streams(&self.administrator(AUDIT_TENANT)).await
    }

    /// The bytes of all files.
    pub fn files(&self) -> Contents {
        let mut contents = Contents::default();
        for (path, bytes) in stored_files(self.server.dir()) {
            contents.add(&format!("file {}", path.display()), bytes);
        }
        contents
    }

    /// All rows of `tenant` in blocks and write-ahead logs, whatever their encoding. A second server reads them from a copy of the
    /// storage without documents, so no delete request hides any.
    pub async fn stored_rows(&self, tenant: &str) -> Contents {
        let mut copy = configured_server();
        let folders: Vec<_> = StateKind::ALL.iter().filter_map(|kind| kind.folder()).collect();
        let is_document = |path: &Path| {
            path.starts_with("data/bucket-copy")
                || folders.iter().any(|name| path.starts_with(format!("bucket/{name}")))
        };
        for (path, bytes) in
            stored_files(self.server.dir()).into_iter().filter(|(path, _)| !is_document(path))
        {
            let target = copy.dir().join(path);
            std::fs::create_dir_all(target.parent().unwrap()).unwrap();
            std::fs::write(target, bytes).unwrap();
        }
        copy.start().await;
        let reader = Caller::administrator(&copy, tenant);
        let mut contents = own_streams(&reader).await;
        for (signal, query) in
            [("logs", r#"{service_name=~".+"}"#), ("metrics", r#"{__name__=~".+"}"#), ("traces", "{}")]
        {
            contents.add(&format!("rows {signal}"), export_of(&reader, signal, query).await);
        }
        let exemplars = Call::get("/api/v1/query_exemplars").with("query", r#"{__name__=~".+"}"#);
        contents.add("rows exemplars", reader.text(&exemplars).await.into());
        contents
    }
}

async fn receive(State(inbox): State<Inbox>, UrlPath(outcome): UrlPath<String>, body: String) -> StatusCode {
    inbox.lock().push(serde_json::from_str(&body).unwrap());
    if outcome == "works" { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

fn configured_server() -> Server {
    let server = Server::unconfigured();
    let mut config = json!({
        "server": {
            "http_listen_address": "127.0.0.1", "http_listen_port": server.http_port,
            "grpc_listen_port": 0, "otlp_http_port": 0, "otlp_grpc_port": 0,
        },
        "common": {"path_prefix": server.data(), "storage": {"filesystem": {"chunks_directory": server.dir().join("bucket")}}},
        "alertmanager": {"enable_api": true},
        // The planted request must not empty the write-ahead log before the first search.
        "compactor": {"delete_request_cancel_period": "9m", "retention_delete_delay": "1m", "compaction_interval": "2m"},
        "limits_config": {
            "accept_ha_samples": true,
            "max_pinned_size_bytes": "1GB",
            "metrics_generator_processor_span_metrics_dimensions": ["user.id"],
            "metrics_generator_processor_span_metrics_histogram_buckets": [1],
        },
        "trefoil": {"audit_tenant": AUDIT_TENANT, "usage_save_interval": "1m", "hidden_fields": {"personal": personal_data()}},
    });
    Caller::admit(&mut config);
    server.write_config(&config.to_string());
    server
}

/// The keys of a mask or a rule of hidden fields that cover both markers of a customer, and name neither.
pub fn personal_data() -> Value {
    let fields: Vec<_> = RENAMED_FIELDS.into_iter().chain(["user"]).collect();
    json!({"fields": fields, "values": ["email"]})
}

/// Paths below `root` with their content.
fn stored_files(root: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut unvisited = Vec::from(STORAGE.map(|folder| root.join(folder)));
    let mut files = Vec::new();
    while let Some(path) = unvisited.pop() {
        unvisited.extend(path.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path()));
        // A folder has no content, and a file may be gone since it was listed.
        if let Ok(bytes) = std::fs::read(&path) {
            files.push((path.strip_prefix(root).unwrap().to_owned(), bytes));
        }
    }
    files
}
