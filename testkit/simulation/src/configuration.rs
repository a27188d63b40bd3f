//! The configuration files of a node. They are in JSON, which is YAML.

use crate::bucket;
use crate::history::{History, Host, MINUTE, NodeId, Replica, Second, Service, Settings, Stranger};
use crate::network::{BUCKET_PORT, RECEIVERS_PORT, TARGETS_PORT, address_of};
use crate::world::Storage;
use serde_json::{Value, json};

/// The folder that a power cut hits.
pub const DISK: &str = "disk";
pub const SERVER_FILE: &str = "trefoil.yaml";
pub const RUNTIME_FILE: &str = "limits.yaml";
pub const HTTP_PORT: u16 = 3100;
pub const SCRAPE_INTERVAL_S: Second = 15;
/// The default of routes. Only a sleep makes a history this long.
pub const REPEAT_INTERVAL_S: Second = 4 * 60 * MINUTE;

pub const OPERATOR_TOKEN: &str = "trefoil_operator";
const OPERATOR_TOKEN_SHA256: &str = "aeb6245e430b2d1e8943121e397d007d20ec75e62698e0d1985b6f502a4c7788";

/// The tenant of scrapes and of the rule file.
pub const DEFAULT_TENANT: &str = "fake";
/// The tenant of pushes and of objects from the API.
pub const TEAM_TENANT: &str = "team";
/// The tenant that has more streams than its limit allows.
pub const LIMITED_TENANT: &str = "limited";
/// The tenant that gets lines of earlier days.
pub const ARCHIVE_TENANT: &str = "archive";
pub const ARCHIVE_RETENTION_DAYS: u32 = 3;

pub fn tenant_of(service: Service) -> &'static str {
    if service.is_scraped() { DEFAULT_TENANT } else { TEAM_TENANT }
}

/// The files beside [`SERVER_FILE`].
pub fn files(history: &History, node: NodeId) -> Vec<(&'static str, Value)> {
    let settings = &history.settings;
    let token = json!({
        "name": "operator", "tenant": DEFAULT_TENANT, "tenants": [DEFAULT_TENANT, TEAM_TENANT, LIMITED_TENANT, ARCHIVE_TENANT],
        "created": "2030-01-01T00:00:00Z", "sha256": OPERATOR_TOKEN_SHA256,
        "permissions": {"read": true, "write": true, "admin": true},
    });
    let mut files = vec![
        ("routes.yaml", routes(settings)),
        ("tokens.json", json!({"version": 2, "tokens": [token]})),
        (RUNTIME_FILE, runtime_file(settings, node == NodeId::STRANGER)),
    ];
    if history.node(node).has_rule_file {
        let scraped = Service::ALL.into_iter().filter(|service| service.is_scraped());
        files.push((
            "rules/services.yaml",
            json!({"groups": Value::from_iter(scraped.map(|it| rule_group(settings, it)))}),
        ));
    }
    files
}

/// With `keeps_less`, all lines of earlier days have expired.
pub fn runtime_file(settings: &Settings, keeps_less: bool) -> Value {
    let retention = if keeps_less { "12h".to_owned() } else { format!("{ARCHIVE_RETENTION_DAYS}d") };
    json!({"overrides": {
        LIMITED_TENANT: {"max_global_streams_per_user": settings.streams_max},
        TEAM_TENANT: {"accept_ha_samples": true},
        ARCHIVE_TENANT: {"retention_period": retention, "max_pinned_size_bytes": 1 << 30},
    }})
}

/// The [`SERVER_FILE`] of a second installation. It compacts often, so that it would do harm soon.
pub fn stranger(history: &History, kind: Stranger, storage: Storage) -> Value {
    let settings = Settings { compaction_interval_s: 20, ..history.settings.clone() };
    let alone = History { nodes: Vec::new(), settings, ..history.clone() };
    let mut config = server(&alone, NodeId::STRANGER, storage);
    let address = address_of(Host::Node(NodeId::STRANGER));
    if kind != Stranger::SingleServer {
        config["common"]["instance_addr"] = json!(address);
        config["memberlist"]["join_members"] = json!([format!("{address}:7946")]);
    }
    if kind == Stranger::ClusterWithOwnSecret {
        config["trefoil"]["cluster_secret"] = "the secret of a second cluster".into();
    }
    config
}

/// The [`SERVER_FILE`] of a stand-in. It leaves the rules of the tenants alone, because it lacks their recent rows.
pub fn stand_in(history: &History, storage: Storage) -> Value {
    let mut config = stranger(history, Stranger::SingleServer, storage);
    config["ruler"]["enable_api"] = false.into();
    config
}

pub fn server(history: &History, id: NodeId, storage: Storage) -> Value {
    let settings = &history.settings;
    let node = history.node(id);
    let mut config = json!({
        "auth_enabled": true,
        "server": {"http_listen_address": address_of(Host::Node(id)), "http_listen_port": HTTP_PORT},
        "common": {"path_prefix": format!("{DISK}/data")},
        "ingester": {"max_chunk_age": period(settings.chunk_age_s)},
        "compactor": {
            "compaction_interval": period(settings.compaction_interval_s),
            "retention_delete_delay": period(2 * settings.compaction_interval_s),
            "retention_enabled": true,
            "delete_request_cancel_period": "1m",
            "dense_encoding_after": period(3 * settings.compaction_interval_s),
        },
        "ruler": {"evaluation_interval": period(settings.evaluation_interval_s), "resend_delay": period(settings.evaluation_interval_s)},
        "rule_files": ["rules/*.yaml"],
        "alertmanager": {"fallback_config_file": "routes.yaml"},
        "runtime_config": {"file": RUNTIME_FILE},
        "trefoil": {
            "require_token": true, "token_file": "tokens.json", "flush_bytes": settings.flush_bytes, "cache_size": settings.cache_bytes,
        },
    });
    if settings.has_object_store {
        config["common"]["storage"] =
            s3(if storage == Storage::Old { bucket::NAME } else { bucket::NEW_NAME });
    }
    if storage == Storage::Both {
        config["trefoil"]["previous_storage"] = s3(bucket::NAME);
    }
    if history.is_cluster() {
        let roles: Vec<String> = node.roles.iter().map(|role| format!("{role:?}").to_lowercase()).collect();
        config["target"] = if roles.is_empty() { "gateway".into() } else { roles.join(",").into() };
        config["common"]["instance_addr"] = json!(address_of(Host::Node(id)));
        let members = history.node_ids().map(|member| format!("{}:7946", address_of(Host::Node(member))));
        config["memberlist"]["join_members"] = members.collect();
    }
    if settings.has_cluster_secret {
        config["trefoil"]["cluster_secret"] = "the secret of a simulated cluster".into();
    }
    if node.scrapes {
        config["scrape_configs"] = scrape_jobs();
    }
    config
}

fn scrape_jobs() -> Value {
    let targets = [format!("targets.localhost:{TARGETS_PORT}")];
    let interval = period(SCRAPE_INTERVAL_S);
    let exporter = |replica: Replica| {
        let name = replica.to_string();
        json!({"targets": targets, "labels": {"__metrics_path__": format!("/{name}"), "instance": name, "service": "Exporter", "replica": name}})
    };
    json!([
        {"job_name": "services", "scrape_interval": interval, "static_configs": [{"targets": targets}]},
        {
            "job_name": "exporters", "scrape_interval": interval, "honor_labels": true,
            "static_configs": Value::from_iter(Replica::exporters().map(exporter)),
        },
    ])
}

fn s3(bucket: &str) -> Value {
    json!({"s3": {
        "endpoint": format!("http://127.0.0.1:{BUCKET_PORT}"), "bucketnames": bucket, "region": "us-east-1",
        "s3forcepathstyle": true, "access_key_id": "key", "secret_access_key": "secret",
    }})
}

/// One rule fires for each broken replica. The other never may, because the service always reports.
pub fn rule_group(settings: &Settings, service: Service) -> Value {
    let name = if settings.shares_alert_name { "Broken".to_owned() } else { format!("{service:?}Broken") };
    let mut series = match service {
        // Whether a scrape of the last one succeeds depends on the requests before it.
        Service::Exporter => {
            format!("1 - up{{service=\"Exporter\", replica!=\"Exporter-{}\"}}", Replica::SILENCED)
        }
        _ => format!("broken{{service=\"{service:?}\"}}"),
    };
    let mut rules = Vec::new();
    if settings.reads_recorded {
        let record = format!("{service:?}:broken");
        rules.push(json!({"record": record, "expr": format!("max by (service, replica) ({series})")}));
        series = record;
    }
    let condition = match service {
        // A sum may be too low for lack of data, so this alert begins only while its rule is not frozen.
        Service::Database => format!("sum by (service, replica) (1 - {series}) < 1"),
        _ => format!("{series} > 0"),
    };
    rules.extend([
        json!({"alert": name, "expr": condition, "for": period(settings.for_s)}),
        // The rule may be evaluated once before the first scrape.
        json!({"alert": absence_alert(service), "expr": format!("absent({series})"), "for": "45s"}),
    ]);
    json!({"name": format!("{service:?}"), "rules": rules})
}

pub fn absence_alert(service: Service) -> String {
    format!("{service:?}Absent")
}

/// The name of a receiver is its index.
fn routes(settings: &Settings) -> Value {
    let receiver = |index: usize| json!({"name": index.to_string(), "webhook_configs": [{"url": format!("http://127.0.0.1:{RECEIVERS_PORT}/")}]});
    let route = |(index, interval_s): (usize, &Second)| json!({"receiver": index.to_string(), "group_interval": period(*interval_s), "continue": true});
    json!({
        "route": {
            "receiver": "0",
            "group_by": ["alertname", if settings.groups_by_replica { "replica" } else { "service" }],
            "group_wait": period(settings.group_wait_s),
            "routes": Value::from_iter(settings.group_intervals_s.iter().enumerate().map(route)),
        },
        "receivers": Value::from_iter((0..settings.group_intervals_s.len()).map(receiver)),
    })
}

fn period(seconds: Second) -> String {
    format!("{seconds}s")
}
