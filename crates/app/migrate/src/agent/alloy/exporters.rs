//! The exporters within Alloy as the sections of the agent that measure the same.

use super::functions::without_nulls;
use super::id;
use super::syntax::Block;
use super::values::Values;
use crate::effect::refused;
use serde_json::{Map, Value, json};

/// Settings of `prometheus.exporter.unix`, also in its blocks, and their keys in `host_metrics`.
const HOST_KEYS: &[(&str, &str)] = &[
    ("set_collectors", "collectors"),
    ("enable_collectors", "enable_collectors"),
    ("disable_collectors", "disable_collectors"),
    ("rootfs_path", "root_path"),
    ("procfs_path", "proc_path"),
    ("sysfs_path", "sys_path"),
    ("textfile.directory", "textfile_directory"),
    ("filesystem.mount_points_exclude", "mount_points_exclude"),
    ("filesystem.fs_types_exclude", "fs_types_exclude"),
    ("disk.device_exclude", "disk_devices_exclude"),
    ("netclass.ignored_devices", "network_devices_exclude"),
    ("netdev.device_exclude", "network_devices_exclude"),
];

/// The key and the settings of the section that does the work of `block`; `None` if the agent has no such exporter.
pub fn section(block: &Block, values: &Values<'_>) -> Option<(&'static str, Value)> {
    let kind = block
        .name
        .strip_prefix("prometheus.exporter.")
        .filter(|kind| ["unix", "cadvisor", "blackbox"].contains(kind))?;
    let (name, mut settings) = (id(block), without_nulls(values.object(block)));
    let section = match kind {
        "unix" => ("host_metrics", host(&mut settings)),
        "cadvisor" => ("container_metrics", containers(&mut settings)),
        _ => ("probes", probes(block, &mut settings, values)),
    };
    settings.keys().for_each(|key| values.note_problem(&format!("{name}.{key}")));
    Some(section)
}

/// Takes the keys of `host_metrics` from `settings`.
fn host(settings: &mut Map<String, Value>) -> Value {
    for (name, value) in std::mem::take(settings) {
        match value {
            Value::Object(inner) => {
                settings.extend(inner.into_iter().map(|(key, value)| (format!("{name}.{key}"), value)))
            }
            value => drop(settings.insert(name, value)),
        }
    }
    let mut host = json!({"enabled": true, "labels": {"job": "integrations/unix"}});
    for (theirs, ours) in HOST_KEYS {
        if let Some(value) = settings.remove(*theirs).filter(|value| !value.is_null()) {
            host[ours] = value;
        }
    }
    host
}

/// Takes the keys of `container_metrics` from `settings`.
fn containers(settings: &mut Map<String, Value>) -> Value {
    let labels = json!({"job": "integrations/cadvisor", "metrics_path": "", "node": ""});
    let mut list = |key: &str| -> Vec<String> {
        let items = settings.remove(key).and_then(|list| list.as_array().cloned()).unwrap_or_default();
        items.iter().filter_map(Value::as_str).map(regex::escape).collect()
    };
    let (chosen_labels, prefixes) =
        (list("allowlisted_container_labels"), list("raw_cgroup_prefix_allowlist"));
    let mut is_set =
        |key: &str, default| settings.remove(key).and_then(|value| value.as_bool()).unwrap_or(default);
    let docker_labels =
        if is_set("store_container_labels", true) { ".*".to_owned() } else { chosen_labels.join("|") };
    let mut others: Vec<String> = prefixes.iter().map(|prefix| format!("{prefix}.*")).collect();
    if !is_set("docker_only", false) && others.is_empty() {
        others.push("/.+".to_owned());
    }
    others.extend((!is_set("disable_root_cgroup_stats", false)).then(|| "/".to_owned()));
    json!({"enabled": true, "labels": labels, "docker_labels": docker_labels, "other_cgroups": others.join("|")})
}

/// Takes the keys of `probes` from `settings`.
fn probes(block: &Block, settings: &mut Map<String, Value>, values: &Values<'_>) -> Value {
    let (name, mut probes) = (id(block), json!({}));
    if let Some(file) = settings.remove("config_file") {
        probes["config_file"] = file;
    }
    if let Some(text) = settings.remove("config") {
        match text.as_str().and_then(|text| config::yaml::parse(text).ok()?.get("modules").cloned()) {
            Some(modules) => probes["modules"] = modules,
            None => values.refuse(
                &format!("{name}.config"),
                refused("this is no YAML with modules; name a file in config_file"),
            ),
        }
    }
    settings.remove("target");
    let mut listed: Vec<Value> = block.inner("target").map(|target| values.object(target).into()).collect();
    for targets in values.targets(block.attribute("targets")) {
        if !targets.found.is_empty() || !targets.exporters.is_empty() || !targets.rules.is_empty() {
            let effect = refused(
                "the agent probes only fixed targets by itself; set probes.serve, and scrape its /probe",
            );
            values.refuse(&format!("{name}.targets"), effect);
        }
        listed.extend(targets.fixed);
    }
    probes["targets"] = listed.iter().filter_map(|target| probe_target(target, values.hostname())).collect();
    probes
}

/// A block `target` or an item of `targets`, whose further keys are labels.
fn probe_target(target: &Value, hostname: &str) -> Option<Value> {
    let mut labels = without_nulls(target.as_object()?.clone());
    let address = labels.remove("address").or_else(|| labels.remove("__address__"))?;
    let module = labels.remove("module").unwrap_or_else(|| "http_2xx".into());
    let name = labels.remove("name").unwrap_or_default();
    if let Some(Value::Object(own)) = labels.remove("labels") {
        labels.extend(own);
    }
    labels
        .entry("job")
        .or_insert_with(|| format!("integrations/blackbox/{}", name.as_str().unwrap_or_default()).into());
    if !hostname.is_empty() {
        labels.entry("instance").or_insert_with(|| hostname.into());
    }
    Some(json!({"address": address, "module": module, "labels": labels}))
}
