//! Two tokens: one in the token file of the server, and one in its bucket.

use super::TENANT;
use crate::harness::{Client, Server, run, without_user_variables};
use reqwest::Method;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

/// Names of the tokens, and of the files with their secrets.
pub const IN_FILE: &str = "operator";
pub const IN_BUCKET: &str = "reader";

/// Says whether the next start of `server` requires tokens.
pub fn set_required(server: &Server, is_required: bool) {
    server.change_config(|config| config["trefoil"] = json!({"require_token": is_required}));
}

/// Creates both tokens, and writes their secrets into the folder `secrets`. The server is stopped before and afterwards.
pub async fn create(server: &mut Server, secrets: &Path) {
    let mut command = without_user_variables(&server.program);
    command.args(["token", "create", "--admin", "--read", "--tenant", TENANT, "--name", IN_FILE]);
    command.arg("--config.file").arg(server.config());
    let operator = Client::new(server.url(), run(&mut command).out.trim().to_owned());

    set_required(server, true);
    server.start().await;
    let request = json!({"name": IN_BUCKET, "tenants": [TENANT], "permissions": ["read"]});
    let (status, text) = operator.send(Method::POST, "/trefoil/api/v1/tokens", request.to_string()).await;
    assert_eq!(status, 200, "{text}");
    let reader: Value = serde_json::from_str(&text).unwrap();
    server.terminate().await;
    set_required(server, false);

    fs::create_dir_all(secrets).unwrap();
    fs::write(secrets.join(IN_FILE), &operator.token).unwrap();
    fs::write(secrets.join(IN_BUCKET), reader["token"].as_str().unwrap()).unwrap();
}

/// Checks that `server` accepts the token `name`, whose secret is in the folder `secrets`, and that it does not accept just any.
pub async fn check(server: &Server, secrets: &Path, name: &str) {
    let secret = fs::read_to_string(secrets.join(name)).unwrap();
    assert_eq!(status_of_query(server, secret).await, 200, "the token {name}");
    assert_eq!(status_of_query(server, "unknown".to_owned()).await, 401);
}

async fn status_of_query(server: &Server, secret: String) -> u16 {
    let client = Client::new(server.url(), secret);
    let (status, _) = client.send(Method::GET, "/loki/api/v1/labels", String::new()).await;
    status
}
