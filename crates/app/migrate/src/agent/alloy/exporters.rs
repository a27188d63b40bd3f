//! Translates Alloy's built-in exporters into the agent sections that collect the same metrics.

use super::functions::without_nulls;
use super::syntax::Block;
use super::values::Values;
use super::{NO_SETTING, placeholder, targets};
use config::keys::Keys;
use serde_json::{Map, Value, json};

/// Attributes of `prometheus.exporter.unix`, and their keys in `host_metrics`.
const HOST_KEYS: &[&str] = &[
    "set_collectors=collectors",
    "enable_collectors",
    "disable_collectors",
    "rootfs_path=root_path",
    "procfs_path=proc_path",
    "sysfs_path=sys_path",
];

/// Names of the metrics of the collector `netdev`.
const NETDEV: &str = "node_network_(receive|transmit)_.*_total";
/// Names of the metrics of the collector `netclass`.
const NETCLASS: &str = "node_network_([^rt].*|transmit_queue_length)";

/// Attributes that filter devices. Each entry has the block, the attribute, the metric names and the device label.
const DEVICE_FILTERS: &[[&str; 4]] = &[
    ["arp", "device_exclude", "node_arp_entries", "device"],
    ["arp", "device_include", "node_arp_entries", "device"],
    ["disk", "device_include", "node_disk_.*", "device"],
    ["hwmon", "chip_exclude", "node_hwmon_.*", "chip"],
    ["hwmon", "chip_include", "node_hwmon_.*", "chip"],
    ["netclass", "ignored_devices", NETCLASS, "device"],
    ["netdev", "device_exclude", NETDEV, "device"],
    ["netdev", "device_include", NETDEV, "device"],
    ["powersupply", "ignored_supplies", "node_power_supply_.*", "power_supply"],
];

/// Switches that enable additional host metrics, each with its block.
const HOST_EXTRAS: &[(&str, &str)] = &[
    ("bcache", "priority_stats"),
    ("cpu", "info"),
    ("netclass", "ignore_invalid_speed_device"),
    ("netdev", "address_info"),
];

/// The groups of cAdvisor's metrics that the agent has, with the names of their metrics after `container_`.
const CONTAINER_GROUPS: &[(&str, &str)] = &[
    ("cpu", "cpu_.*"),
    ("diskIO", "fs_(reads|writes)_.*"),
    ("memory", "memory_.*"),
    ("network", "network_.*"),
    ("oom_event", "oom_events_total"),
    ("pressure", "pressure_.*"),
    ("process", "threads.*|processes"),
];

/// The section of the agent that does the work of an exporter.
pub struct Exporter {
    /// Key of the section.
    pub key: &'static str,
    /// The settings of the section.
    pub section: Value,
    /// Relabel rules that drop the series which the exporter would leave out.
    pub filters: Vec<Value>,
}

/// Translates an exporter; `None` if the agent has no such exporter.
pub fn section(block: &Block, values: &Values<'_>) -> Option<Exporter> {
    let keys = values.keys(block);
    let (key, section, filters) = match block.name.strip_prefix("prometheus.exporter.")? {
        "unix" => ("host_metrics", host(&keys), host_filters(&keys)),
        "cadvisor" => ("container_metrics", containers(&keys), container_filters(&keys)),
        "blackbox" => ("probes", probes(block, values), Vec::new()),
        "statsd" => ("statsd", statsd(&keys), Vec::new()),
        _ => return None,
    };
    Some(Exporter { key, section, filters })
}

fn host(keys: &Keys) -> Value {
    let mut host = keys.renamed(HOST_KEYS);
    host.extend(keys.section("textfile").renamed(&["directory=textfile_directory"]));
    host.extend(keys.section("filesystem").renamed(&["mount_points_exclude", "fs_types_exclude"]));
    host.extend(keys.section("disk").renamed(&["device_exclude=disk_devices_exclude"]));
    if keys.section("disk").take("device_include").is_some_and(|devices| devices != "") {
        host.entry("disk_devices_exclude").or_insert_with(|| "".into());
    }
    if has_one_network_filter(keys) {
        host.extend(keys.section("netdev").renamed(&["device_exclude=network_devices_exclude"]));
    }
    HOST_EXTRAS.iter().for_each(|(block, key)| keys.section(block).only(key, &false.into(), NO_SETTING));
    host.insert("enabled".to_owned(), true.into());
    host.insert("labels".to_owned(), json!({"job": "integrations/unix"}));
    host.into()
}

/// Whether both network collectors exclude the same devices, which the agent then need not read at all.
fn has_one_network_filter(keys: &Keys) -> bool {
    keys.peek()["netdev"]["device_exclude"] == keys.peek()["netclass"]["ignored_devices"]
}

/// Translates the device filters into relabel rules. For each filter, the first rule marks the series whose
/// device matches, the second drops the marked series (for an exclude filter) or the unmarked ones (for an
/// include filter), and the third removes the mark.
fn host_filters(keys: &Keys) -> Vec<Value> {
    const MARK: &str = "__tmp_excluded";
    let mut rules = Vec::new();
    for [block, key, metrics, label] in DEVICE_FILTERS.iter().copied() {
        let Some(devices) = keys.section(block).text(key).filter(|devices| !devices.is_empty()) else {
            continue;
        };
        let includes = key.ends_with("include");
        if !includes && block.starts_with("net") && has_one_network_filter(keys) {
            continue;
        }
        // The regex may contain anchors, so it must be matched against the device name alone.
        let devices = placeholder::join([".*(?:", devices.as_str(), ").*"]);
        let dropped = format!("(?:{metrics});{}", if includes { "" } else { "1" });
        rules.extend([
            json!({"source_labels": [label], "regex": devices, "target_label": MARK, "replacement": "1"}),
            json!({"source_labels": ["__name__", MARK], "regex": dropped, "action": "drop"}),
            json!({"regex": MARK, "action": "labeldrop"}),
        ]);
    }
    if keys.section("cpu").flag("guest") == Some(false) {
        rules.push(drop_metrics("node_cpu_guest_seconds_total"));
    }
    rules
}

fn drop_metrics(names: &str) -> Value {
    json!({"source_labels": ["__name__"], "regex": names, "action": "drop"})
}

fn containers(keys: &Keys) -> Value {
    let labels = json!({"job": "integrations/cadvisor", "metrics_path": "", "node": ""});
    let list =
        |key: &str| -> Vec<String> { keys.texts(key).iter().map(|text| regex::escape(text)).collect() };
    let docker_labels = match keys.flag("store_container_labels") {
        Some(false) => list("allowlisted_container_labels").join("|"),
        _ => ".*".to_owned(),
    };
    let mut others: Vec<String> =
        list("raw_cgroup_prefix_allowlist").iter().map(|prefix| format!("{prefix}.*")).collect();
    if keys.flag("docker_only") != Some(true) && others.is_empty() {
        others.push("/.+".to_owned());
    }
    others.extend((keys.flag("disable_root_cgroup_stats") != Some(true)).then(|| "/".to_owned()));
    keys.only("env_metadata_allowlist", &json!([]), NO_SETTING);
    json!({"enabled": true, "labels": labels, "docker_labels": docker_labels, "other_cgroups": others.join("|")})
}

/// Returns rules that drop the groups of metrics that are missing from `enabled_metrics`. If that list is
/// empty, they drop the groups in `disabled_metrics`.
fn container_filters(keys: &Keys) -> Vec<Value> {
    let enabled = keys.texts("enabled_metrics");
    let includes = !enabled.is_empty();
    let named = if includes { enabled } else { keys.texts("disabled_metrics") };
    let dropped =
        CONTAINER_GROUPS.iter().filter(|(group, _)| named.iter().any(|name| name == group) != includes);
    dropped.map(|(_, names)| drop_metrics(&format!("container_(?:{names})"))).collect()
}

fn statsd(keys: &Keys) -> Value {
    // Alloy's series expire only by the `ttl` of their mappings.
    let mut section = json!({"listen_udp": ":9125", "listen_tcp": ":9125", "ttl": "0s", "labels": {"job": "integrations/statsd"}});
    let same = [
        "listen_udp",
        "listen_tcp",
        "listen_unixgram",
        "unix_socket_mode",
        "mapping_config_path",
        "read_buffer",
    ];
    for (key, value) in keys.renamed(&same) {
        section[key] = value;
    }
    for style in ["dogstatsd", "influxdb", "librato", "signalfx"] {
        keys.only(&format!("parse_{style}_tags"), &true.into(), NO_SETTING);
    }
    keys.only("relay_addr", &"".into(), NO_SETTING);
    section
}

fn probes(block: &Block, values: &Values<'_>) -> Value {
    let keys = values.keys(block);
    let mut probes = Value::from(keys.renamed(&["config_file"]));
    if let Some(text) = keys.text("config") {
        match config::yaml::parse(&text).ok().and_then(|file| file.get("modules").cloned()) {
            Some(modules) => probes["modules"] = modules,
            None => keys.refuse("config", "this is no YAML with modules; name a file in config_file"),
        }
    }
    let target = |target: &Keys| target.renamed(&["(label)=name", "name", "address", "module", "labels"]);
    let mut listed: Vec<_> = keys.items("target").iter().map(target).collect();
    let mut files: Vec<Value> = Vec::new();
    for targets in targets::of(block, values) {
        files.extend(targets.found.iter().map(|(_, settings)| settings.clone()));
        if targets.found.iter().any(|(list, _)| list != "file_sd_configs")
            || !targets.exporters.is_empty()
            || !targets.rules.is_empty()
        {
            let reason = "the agent probes only a fixed list or discovery.file by itself; set probes.serve, and scrape its /probe";
            keys.refuse("targets", reason);
        }
        listed.extend(targets.fixed.iter().map(|target| target.as_object().cloned().unwrap_or_default()));
    }
    if !files.is_empty() {
        // These rules give targets from files the same labels that static targets get below.
        let rule = |label: &str, value: &str| json!({"source_labels": ["__meta_filepath", "name"], "regex": ".+?;(.*)", "target_label": label, "replacement": value});
        let rules = vec![
            rule("job", "integrations/blackbox/$1"),
            rule("instance", values.hostname()),
            rule("name", ""),
        ];
        probes["relabel_configs"] = rules.into();
        probes["target_files"] = files.into();
    }
    match listed.into_iter().map(|target| probe_target(target, values.hostname())).collect() {
        Some(targets) => probes["targets"] = targets,
        None => keys.refuse("targets", "each target needs an address"),
    }
    probes
}

/// Translates a `target` block or an item of `targets`. Its remaining keys become labels.
fn probe_target(target: Map<String, Value>, hostname: &str) -> Option<Value> {
    let mut labels = without_nulls(target);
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
