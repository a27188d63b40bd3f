//! Translates the sections `extensions` and `service.extensions`. Extensions that a receiver or exporter refers to are translated with that
//! component.

use super::super::network::missing;
use super::super::ports::{self, Dialect};
use super::super::translation::{Translation, push};
use super::{kind_of, pipelines};
use crate::effect::{KeyEffect, ignored, not_needed, used_as};
use config::keys::{Harmless, Keys};
use serde_json::{Value, json};

/// Extensions whose type has one of these suffixes do nothing unless a component names them.
const PASSIVE: &[&str] = &["auth", "client", "oidc", "_setter", "_observer", "_elector", "_encoding"];

const BUFFER: &str = "positions and queues are stored in the agent's disk buffer";
const FILE_STORAGE: Harmless = &[
    ("compaction", BUFFER),
    ("create_directory", BUFFER),
    ("directory", "the agent only takes over the positions of files from there"),
    ("directory_permissions", BUFFER),
    ("fsync", BUFFER),
    ("max_size", BUFFER),
    ("recreate", BUFFER),
    ("timeout", BUFFER),
];
const HEALTHY: &str = "the agent stays healthy while data wait in its disk buffer";
const HEALTH_CHECK: Harmless = &[("check_collector_pipeline", HEALTHY), ("response_body.unhealthy", HEALTHY)];

/// Translates the extensions that no component has taken.
pub fn add(file: &Keys, translation: &mut Translation) {
    let service = file.section("service");
    let extensions = file.section("extensions");
    let listed = pipelines::names(&service, "extensions");
    for name in &listed {
        match kind_of(name) {
            _ if !extensions.has(name) => service.refuse("extensions", &undefined(name)),
            "health_check" => {
                push(&mut translation.settings, "health_checks", health_check(&extensions.section(name)));
                translation.note(format!("extensions.{name}"), used_as("health_checks"));
            }
            "file_storage" => extensions.section(name).allow(FILE_STORAGE),
            _ => {}
        }
    }
    for name in extensions.take_rest().keys() {
        let effect = if listed.contains(name) {
            effect_of(kind_of(name))
        } else {
            not_needed("service.extensions does not list it")
        };
        translation.note(extensions.child(name).path(), effect);
    }
}

/// The reason for rejecting a reference to the extension `name`.
pub fn undefined(name: &str) -> String {
    format!("`extensions` does not define {name:?}; correct the name, or define it")
}

fn effect_of(kind: &str) -> KeyEffect {
    match kind {
        "pprof" | "zpages" => not_needed("it debugs the Collector itself; see `trefoil agent status`"),
        "memory_ballast" | "cgroupruntime" | "cgroup_runtime" => {
            not_needed("it only tunes the runtime of Go")
        }
        "opamp" => ignored("the agent does not report its state to an OpAMP server"),
        _ if kind.ends_with("_storage") => not_needed(BUFFER),
        _ if PASSIVE.iter().any(|ending| kind.ends_with(ending)) => not_needed("no component uses it"),
        _ => missing("extension"),
    }
}

fn health_check(keys: &Keys) -> Value {
    keys.allow(ports::HTTP);
    keys.allow(HEALTH_CHECK);
    let (host, port) = ports::endpoint(keys, Dialect::Collector, 13133);
    let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host };
    let mut check = keys.renamed(&["path"]);
    check.insert("endpoint".to_owned(), json!(format!("{host}:{port}")));
    check.extend(keys.section("response_body").renamed(&["healthy=response_body"]));
    check.extend(ports::tls(keys).map(|tls| ("tls".to_owned(), tls)));
    check.into()
}
