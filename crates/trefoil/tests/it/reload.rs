//! A server follows its configuration file, and then behaves as one that has started with it.

use crate::harness::{
    MINUTE, Random, Server, TestClock, http_client, now_ns, run, trefoil, wait_for, wait_for_text,
    wait_for_value,
};
use base::unit::DAY_NS;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;

/// Hash of `secret` with the lowest cost.
const HASH: &str = "$2b$04$vfuiL1I1BggJMJwxGaiy2.0Ugc8VdV0drDSw.KyAvPGUqE8i8DoBW";

/// Nobody listens there.
const NOWHERE: &str = "127.0.0.1:9";

fn request(server: &Server, method: Method, path: &str) -> RequestBuilder {
    http_client().request(method, format!("{}{path}", server.url())).header("x-scope-orgid", "fake")
}

async fn text(request: RequestBuilder) -> String {
    request.send().await.unwrap().text().await.unwrap()
}

async fn status(request: RequestBuilder) -> u16 {
    request.send().await.unwrap().status().as_u16()
}

async fn json(request: RequestBuilder) -> Value {
    let text = text(request).await;
    serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}"))
}

/// The cookie of a new session of `user`; `None` if the password is rejected.
async fn sign_in(server: &Server, user: &str) -> Option<String> {
    let form = json!({"user": user, "password": "secret"}).to_string();
    let post =
        request(server, Method::POST, "/trefoil/api/v1/session").header("content-type", "application/json");
    let response = post.body(form).send().await.unwrap();
    let cookie = response.headers().get("set-cookie")?.to_str().unwrap();
    Some(cookie.split_once(';').unwrap().0.to_owned())
}

fn push(request: RequestBuilder, time_ns: i64, line: &str) -> RequestBuilder {
    let streams = json!([{"stream": {"app": "shop"}, "values": [[time_ns.to_string(), line]]}]);
    request.header("content-type", "application/json").body(json!({"streams": streams}).to_string())
}

/// Writes the ports and the directory of `server`, with the values of `keys`, which are dotted paths.
fn configure(server: &Server, keys: &[(&str, Value)]) {
    let mut config = json!({
        "server": {
            "http_listen_address": "127.0.0.1", "http_listen_port": server.http_port,
            "grpc_listen_port": 0, "otlp_http_port": 0, "otlp_grpc_port": 0,
        },
        "common": {"path_prefix": server.data()},
    });
    for (key, value) in keys {
        *key.split('.').fold(&mut config, |section, name| &mut section[name]) = value.clone();
    }
    server.write_config(&config.to_string());
}

fn job(name: &str) -> Value {
    json!([{"job_name": name, "static_configs": [{"targets": [NOWHERE]}]}])
}

/// The settings from which each change begins.
fn base_keys() -> Vec<(&'static str, Value)> {
    let user = json!({"password_hash": HASH, "groups": ["staff"]});
    vec![
        ("trefoil.enable_lifecycle", json!(true)),
        ("trefoil.basic_auth_users", json!({"operator": HASH, "carl": HASH})),
        ("trefoil.sign_in.users", json!({"ann": user, "bob": user})),
        ("trefoil.role_bindings", json!([{"role": "viewer", "groups": ["staff"]}])),
        ("limits_config.block_retention", json!("5d")),
        ("scrape_configs", job("first")),
    ]
}

/// A change of each key that a reload applies, with the other keys that it needs. The files are in `folder`.
fn changes(folder: &Path) -> Vec<Vec<(&'static str, Value)>> {
    let file = |name: &str, content: Value| {
        std::fs::write(folder.join(name), content.to_string()).unwrap();
        json!(folder.join(name))
    };
    let enabled = ("compactor.retention_enabled", json!(true));
    let rules = json!({"groups": [{"name": "added", "rules": [{"record": "one", "expr": "vector(1)"}]}]});
    let routes = json!({"route": {"receiver": "team"}, "receivers": [{"name": "team"}]});
    let overrides = json!({"overrides": {"fake": {"max_line_size": "1KB"}}});
    vec![
        vec![("retention", json!({"logs": "9d or 1GB", "traces": "5d"}))],
        // A new installation applies the period of the base keys unless the file says otherwise.
        vec![("compactor.retention_enabled", json!(false))],
        vec![("compactor.logs_retention_size", json!("1GB")), enabled.clone()],
        vec![("compactor.blocks_retention_size", json!("2GB")), enabled.clone()],
        vec![("compactor.traces_retention_size", json!("3GB")), enabled.clone()],
        vec![("compactor.retention_free_space", json!("1MB")), enabled],
        vec![("limits_config", json!({"max_line_size": "1KB", "max_entries_limit_per_query": 77}))],
        vec![("runtime_config.file", file("overrides.yaml", overrides))],
        vec![("trefoil.backup", json!({"destination": "backups"}))],
        vec![("trefoil.sign_in.users", json!({"ann": {"password_hash": HASH}}))],
        vec![("trefoil.basic_auth_users", json!({"operator": HASH}))],
        vec![("trefoil.role_bindings", json!([{"role": "admin", "groups": ["staff"]}]))],
        // A second tenant changes the default limits.
        vec![(
            "trefoil.role_bindings",
            json!([{"role": "viewer", "groups": ["staff"], "tenants": ["other"]}]),
        )],
        vec![("global", json!({"scrape_interval": "33s", "external_labels": {"site": "north"}}))],
        vec![("scrape_configs", job("second"))],
        vec![("scrape_config_files", json!([file("jobs.yaml", json!({"scrape_configs": job("third")}))]))],
        vec![("remote_write", json!([{"name": "copy", "url": format!("http://{NOWHERE}/write")}]))],
        vec![("rule_files", json!([file("rules.yaml", rules)]))],
        vec![("ruler.external_labels", json!({"site": "south"}))],
        vec![("alertmanager.webhook_url", json!(format!("http://{NOWHERE}/hook")))],
        vec![("alertmanager.fallback_config_file", file("routes.yaml", routes))],
    ]
}

/// The answers of `server` that depend on the reloaded settings. `sessions` have begun before any change.
async fn behaviour(server: &Server, sessions: &[String]) -> Value {
    let call = |method, path: &str| request(server, method, path).basic_auth("operator", Some("secret"));
    let get = |path| call(Method::GET, path);
    let column = |rows: &Value, key: &str| -> Value {
        rows.as_array().unwrap().iter().map(|row| row[key].clone()).collect()
    };
    let mut people = Vec::new();
    for cookie in sessions {
        for path in ["/loki/api/v1/labels", "/trefoil/api/v1/session"] {
            people.push(json!(status(request(server, Method::GET, path).header("cookie", cookie)).await));
        }
        let post = request(server, Method::POST, "/loki/api/v1/push").header("cookie", cookie);
        people.push(json!(status(push(post, now_ns(), "a line")).await));
    }
    let retention = json(get("/trefoil/api/v1/retention")).await;
    let targets = json(get("/api/v1/targets")).await;
    let routing = json(get("/trefoil/api/v1/alertmanager")).await;
    let targets = &targets["data"]["activeTargets"];
    let is_copy = |row: &str| row.starts_with("prometheus_remote_storage") && row.contains("\"copy\"");
    json!({
        "people": people,
        "carl": status(request(server, Method::GET, "/services").basic_auth("carl", Some("secret"))).await,
        "long line": status(push(call(Method::POST, "/loki/api/v1/push"), now_ns(), &"x".repeat(2000))).await,
        "limits": text(get("/config/tenant/v1/limits")).await,
        "retention": [column(&retention["signals"], "retention"), retention["free_space_bytes"]],
        "retention of metrics": json(get("/api/v1/status/runtimeinfo")).await["data"]["storageRetention"],
        "targets": [column(targets, "scrapePool"), column(targets, "scrapeInterval")],
        "rules": column(&json(get("/prometheus/api/v1/rules")).await["data"]["groups"], "name"),
        "receivers": [routing["text"], routing["serverSource"], routing["externalLabels"]],
        "copies": text(get("/metrics")).await.lines().any(is_copy),
        "backups": text(get("/metrics")).await.contains("\ntrefoil_backup_complete_timestamp_seconds"),
        "shown": text(get("/config?mode=diff")).await.replace(&format!("port: {}", server.http_port), "").replace(server.dir().to_str().unwrap(), ""),
    })
}

/// Starts a server with the base keys, and returns it with a session of each local user.
async fn start_with_sessions() -> (Server, Vec<String>) {
    let mut server = Server::unconfigured();
    configure(&server, &base_keys());
    server.start().await;
    let sessions = vec![sign_in(&server, "ann").await.unwrap(), sign_in(&server, "bob").await.unwrap()];
    (server, sessions)
}

#[tokio::test]
async fn a_reloaded_server_behaves_as_a_restarted_one_for_each_setting() {
    let folder = tempfile::tempdir().unwrap();
    let mut changes = changes(folder.path());
    let mut random = Random(1);
    let covered = BTreeSet::from_iter(changes.iter().map(|keys| keys[0].0));
    assert_eq!(covered, BTreeSet::from_iter(server::RELOADED_KEYS.iter().copied()));
    let (reloaded, own_sessions) = start_with_sessions().await;
    let (mut restarted, sessions) = start_with_sessions().await;
    let unchanged = wait_for("the first job", async || {
        Some(behaviour(&restarted, &sessions).await).filter(|found| found["targets"][0] == json!(["first"]))
    })
    .await;
    // Each step also takes back the change before it.
    random.shuffle(&mut changes);
    for change in changes {
        let name = change[0].0;
        let keys = [base_keys(), change].concat();
        restarted.kill();
        configure(&restarted, &keys);
        restarted.start().await;
        configure(&reloaded, &keys);
        let reload = request(&reloaded, Method::POST, "/-/reload").basic_auth("operator", Some("secret"));
        assert_eq!(text(reload).await, "", "{name}");
        wait_for(&format!("the same behaviour after a change of {name}"), async || {
            let found = behaviour(&reloaded, &own_sessions).await;
            let wanted = behaviour(&restarted, &sessions).await;
            let differences = |other: &Value| -> Vec<String> {
                let parts = found.as_object().unwrap().iter().filter(|(part, value)| other[*part] != **value);
                parts.map(|(part, value)| format!("{part}: {value} instead of {}", other[part])).collect()
            };
            match differences(&wanted) {
                all if !all.is_empty() => Err(all.join("\n")),
                _ if differences(&unchanged).iter().all(|part| part.starts_with("shown")) => {
                    Err("no effect".to_owned())
                }
                _ => Ok(()),
            }
        })
        .await;
    }
}

#[tokio::test]
async fn the_file_is_followed_an_invalid_one_changes_nothing_and_the_status_names_a_restart() {
    let clock = TestClock::start();
    let (server, sessions) = start_with_sessions().await;
    let cluster_status = async || text(request(&server, Method::GET, "/cluster/status")).await;
    let bob = async || {
        status(request(&server, Method::GET, "/loki/api/v1/labels").header("cookie", &sessions[1])).await
    };
    let without_bob = |key, value| {
        let users = ("trefoil.sign_in.users", json!({"ann": {"password_hash": HASH}}));
        configure(
            &server,
            &[base_keys(), vec![users, ("limits_config.max_line_size", json!("1KB")), (key, value)]].concat(),
        );
    };
    let before = wait_for("the first job", async || {
        Some(behaviour(&server, &sessions).await).filter(|found| found["targets"][0] == json!(["first"]))
    })
    .await;
    for (key, value) in [
        ("retention", json!("6m")),
        ("trefoil.backup.destination", json!(server.data().join("bucket"))),
        ("runtime_config.file", json!(server.dir().join("missing.yaml"))),
        ("alertmanager.fallback_config_file", json!(server.dir().join("missing.yaml"))),
        ("trefoil.role_bindings", json!([{"role": "reader", "groups": ["staff"]}])),
        ("trefoil.sign_in.session_lifetime", json!("1h")),
        ("", Value::Null),
    ] {
        if key.is_empty() {
            server.write_config("")
        } else {
            without_bob(key, value)
        }
        wait_for_text("the last reload of the configuration has failed", &cluster_status).await;
        assert_eq!(behaviour(&server, &sessions).await, before, "{key}");
        assert_eq!(
            cluster_status().await.contains("the change of trefoil.sign_in is"),
            key.contains("sign_in"),
            "{key}"
        );
        configure(&server, &base_keys());
        wait_for("the end of the warnings", async || !cluster_status().await.contains("in force")).await;
    }

    without_bob("querier.max_concurrent", json!(3));
    wait_for_value("the end of the session", 401, bob).await;
    assert_eq!(sign_in(&server, "bob").await, None);
    let notice = "the change of querier.max_concurrent is not in force; restart the node";
    let has_notice = async |list: &str| {
        json(request(&server, Method::GET, "/cluster/status")).await[list].to_string().contains(notice)
    };
    assert!(has_notice("notes").await && !has_notice("warnings").await);
    clock.advance_in_steps(61 * MINUTE, 10 * MINUTE).await;
    wait_for("the warning", async || has_notice("warnings").await).await;
    configure(&server, &base_keys());
    wait_for("the end of the warning", async || !has_notice("notes").await).await;
}

#[tokio::test]
async fn one_edit_removes_a_user_from_all_nodes_of_a_cluster() {
    let bucket = tempfile::tempdir().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("trefoil.yaml");
    let write = |users: Value| {
        let trefoil = json!({
            "cluster_secret": "a secret for this test",
            "sign_in": {"users": users},
            "role_bindings": [{"role": "viewer", "groups": ["*"]}],
        });
        let server = json!({"http_listen_address": "127.0.0.1", "grpc_listen_port": 0, "otlp_http_port": 0, "otlp_grpc_port": 0});
        let config = json!({
            "server": server,
            "common": {"storage": {"filesystem": {"chunks_directory": bucket.path()}}},
            "memberlist": {"bind_port": 0, "join_members": ["bucket"]},
            "trefoil": trefoil,
        });
        std::fs::write(&file, config.to_string()).unwrap();
    };
    let user = json!({"password_hash": HASH});
    write(json!({"ann": user, "bob": user}));
    let mut nodes = [Server::unconfigured(), Server::unconfigured()];
    for (name, node) in ["a", "b"].into_iter().zip(&mut nodes) {
        std::os::unix::fs::symlink(&file, node.config()).unwrap();
        node.flags =
            vec![format!("--port={}", node.http_port), format!("--set=common.ring.instance_id={name}")];
        node.start().await;
    }
    let ann = sign_in(&nodes[0], "ann").await.unwrap();
    let bob = sign_in(&nodes[0], "bob").await.unwrap();
    let labels = async |node: &Server, cookie: &str| {
        status(request(node, Method::GET, "/loki/api/v1/labels").header("cookie", cookie)).await
    };
    assert_eq!(labels(&nodes[1], &bob).await, 200);
    write(json!({"ann": user}));
    for node in &nodes {
        wait_for_value("the end of the session", 401, async || labels(node, &bob).await).await;
        assert_eq!(sign_in(node, "bob").await, None);
        assert_eq!(labels(node, &ann).await, 200);
    }
    let cluster_status = async || text(request(&nodes[0], Method::GET, "/cluster/status")).await;
    assert!(!cluster_status().await.contains("role bindings"));
    // The second node gets a copy of its own, which misses the next edit.
    let copy = nodes[1].dir().join("copy.yaml");
    std::fs::copy(&file, &copy).unwrap();
    std::fs::rename(copy, nodes[1].config()).unwrap();
    write(json!({"carl": user}));
    wait_for_text("the users or role bindings on a and on b differ", &cluster_status).await;
}

/// The report on the retention of logs, with `proposed` in place of the settings unless it is empty.
async fn retention_of_logs(server: &Server, proposed: &str) -> Value {
    let get = request(server, Method::GET, "/trefoil/api/v1/retention").query(&[("retention", proposed)]);
    json(get).await["signals"][0].take()
}

async fn stored_lines(server: &Server) -> u64 {
    let start = (now_ns() - 60 * DAY_NS).to_string();
    let data =
        server.get("/loki/api/v1/query_range", &[("query", "{app=\"shop\"}"), ("start", &start)]).await;
    data["result"]
        .as_array()
        .unwrap()
        .iter()
        .map(|stream| stream["values"].as_array().unwrap().len() as u64)
        .sum()
}

#[tokio::test]
async fn a_new_retention_waits_for_a_round_and_then_deletes_what_its_preview_has_shown() {
    let clock = TestClock::start();
    let mut server = Server::unconfigured();
    let set = |server: &Server, retention: &str| {
        let limits = json!({"max_query_length": "0s"});
        let others = [("trefoil.audit_tenant", json!("")), ("limits_config", limits)];
        configure(server, &[&others[..], &[("retention", json!(retention))]].concat());
    };
    set(&server, "");
    server.start().await;
    for age_days in [50, 40, 25, 20, 15, 2] {
        let post = request(&server, Method::POST, "/loki/api/v1/push").header("x-trefoil-backfill", "true");
        assert_eq!(text(push(post, now_ns() - age_days * DAY_NS, "an order")).await, "");
        server.flush().await;
    }
    let size =
        format!("{}B", retention_of_logs(&server, "").await["stored_bytes"].as_u64().unwrap() * 5 / 12);
    let in_force = async |retention: &str| {
        set(&server, retention);
        let read = async || retention_of_logs(&server, "").await["retention"].clone();
        wait_for_value("the new retention", json!(retention), read).await;
    };

    // Each change begins a new period, so a mistake that is corrected within ten minutes deletes nothing.
    for retention in ["3d", "4d", "forever"] {
        in_force(retention).await;
        clock.advance_in_steps(8 * MINUTE, MINUTE).await;
        assert_eq!(stored_lines(&server).await, 6, "{retention}");
    }
    for (retention, remaining) in [("30d", 4), (size.as_str(), 2)] {
        let before = stored_lines(&server).await;
        let proposed = retention_of_logs(&server, retention).await;
        assert_eq!(proposed["expired"][0]["entries"], before - remaining, "{proposed}");
        in_force(proposed["retention"].as_str().unwrap()).await;
        assert_eq!(retention_of_logs(&server, "").await, proposed);
        clock.advance_in_steps(11 * MINUTE, MINUTE).await;
        wait_for_value("the deletion", remaining, async || stored_lines(&server).await).await;
        assert_eq!(retention_of_logs(&server, "").await["expired"], json!([]));
    }
    let invalid = request(&server, Method::GET, "/trefoil/api/v1/retention?retention=6m");
    assert_eq!(status(invalid).await, 400);
}

/// The report on retention, once the server has read its record and applies a limit on all signals.
async fn report_with_total(server: &Server) -> Value {
    wait_for("the total limit", async || {
        let report = json(request(server, Method::GET, "/trefoil/api/v1/retention")).await;
        Some(report).filter(|report| report["total_bytes"].as_u64() > Some(0))
    })
    .await
}

#[tokio::test]
async fn a_stored_retention_outlasts_a_restart_and_yields_to_the_file() {
    let clock = TestClock::start();
    let mut server = Server::unconfigured();
    let keys = [("trefoil.audit_tenant", json!("")), ("limits_config", json!({"max_query_length": "0s"}))];
    configure(&server, &keys);
    server.start().await;
    let first = report_with_total(&server).await;
    assert_eq!(first["is_total_default"], true, "{first}");
    for age_days in [40, 2] {
        let post = request(&server, Method::POST, "/loki/api/v1/push").header("x-trefoil-backfill", "true");
        assert_eq!(text(push(post, now_ns() - age_days * DAY_NS, "an order")).await, "");
        server.flush().await;
    }
    let store = |server: &Server| request(server, Method::PUT, "/trefoil/api/v1/retention?retention=30d");
    assert_eq!(status(store(&server)).await, 204);

    server.terminate().await;
    server.start().await;
    let stored = report_with_total(&server).await;
    assert!(stored["total_bytes"] == first["total_bytes"] && stored["is_total_default"] == false, "{stored}");
    clock.advance_in_steps(12 * MINUTE, MINUTE).await;
    wait_for_value("the deletion", 1, async || stored_lines(&server).await).await;

    configure(&server, &[&keys[..], &[("retention", json!("90d"))]].concat());
    let read = async || retention_of_logs(&server, "").await["retention"].clone();
    wait_for_value("the retention of the file", json!("90d"), read).await;
    assert_eq!(status(store(&server)).await, 409);
}

#[tokio::test]
async fn the_default_limit_does_not_return_after_a_file_has_named_a_retention() {
    let mut server = Server::unconfigured();
    configure(&server, &[]);
    server.start().await;
    report_with_total(&server).await;
    server.terminate().await;
    configure(&server, &[("retention", json!("90d"))]);
    server.start().await;
    let revisions = server.data().join("bucket/cluster/installation");
    wait_for("a record without the limit", async || {
        let paths = std::fs::read_dir(&revisions).unwrap().flatten().map(|entry| entry.path());
        let newest =
            paths.filter(|path| path.file_name().is_some_and(|name| name.len() == 20)).max().unwrap();
        std::fs::read_to_string(newest).is_ok_and(|text| !text.contains(r#""total":"#))
    })
    .await;
    server.terminate().await;
    configure(&server, &[]);
    server.start().await;
    let report = json(request(&server, Method::GET, "/trefoil/api/v1/retention")).await;
    assert!(report["total_bytes"] == 0 && report["is_set_by_file"] == false, "{report}");
}

#[tokio::test]
async fn a_preview_of_retention_has_the_old_rows_that_were_just_imported() {
    let mut server = Server::unconfigured();
    configure(&server, &[("trefoil.audit_tenant", json!(""))]);
    server.start().await;
    let import = async || {
        let post = request(&server, Method::POST, "/loki/api/v1/push").header("x-trefoil-backfill", "true");
        assert_eq!(text(push(post, now_ns() - 40 * DAY_NS, "an order")).await, "");
    };
    import().await;
    assert_eq!(retention_of_logs(&server, "30d").await["expired"][0]["entries"], 1);
    import().await;
    let file = format!("-config.file={}", server.config().display());
    let table = run(&mut trefoil(&["retention", "--dry-run", &file, "--set=retention=30d"])).out;
    let row = Vec::from_iter(table.lines().nth(1).unwrap_or_default().split_whitespace().take(3));
    assert_eq!(row, ["fake", "logs", "2"], "{table}");
}

#[tokio::test]
async fn the_last_user_is_removed_without_a_restart() {
    let mut server = Server::unconfigured();
    let keys = [
        ("trefoil.require_token", json!(true)),
        ("trefoil.sign_in.users", json!({"ann": {"password_hash": HASH}})),
        ("trefoil.role_bindings", json!([{"role": "viewer", "groups": ["*"]}])),
    ];
    configure(&server, &keys);
    server.start().await;
    let cookie = sign_in(&server, "ann").await.unwrap();
    let labels = || request(&server, Method::GET, "/loki/api/v1/labels");
    assert_eq!(status(labels().header("cookie", &cookie)).await, 200);
    configure(&server, &keys[..1]);
    wait_for_value("the end of the session", 401, async || status(labels().header("cookie", &cookie)).await)
        .await;
    assert_eq!(status(labels()).await, 401);
}
