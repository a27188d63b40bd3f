//! Metrics from the kubelet's `/stats/summary`.

use crate::json::{at, container_id, items, named, quantity, text};
use crate::metrics::{Catalog, Metric, Resource, Table, counter, gauge, sum};
use config::keys::Keys;
use serde_json::Value;
use std::collections::BTreeMap;

/// Integer metrics, with the JSON pointers of their values.
type Fields = &'static [(&'static str, Metric, &'static str)];

const MEMORY: Fields = &[
    ("memory.available", gauge("By"), "/availableBytes"),
    ("memory.usage", gauge("By"), "/usageBytes"),
    ("memory.rss", gauge("By"), "/rssBytes"),
    ("memory.working_set", gauge("By"), "/workingSetBytes"),
    ("memory.page_faults", gauge("1"), "/pageFaults"),
    ("memory.major_page_faults", gauge("1"), "/majorPageFaults"),
];
const FILESYSTEM: Fields = &[
    ("filesystem.available", gauge("By"), "/availableBytes"),
    ("filesystem.capacity", gauge("By"), "/capacityBytes"),
    ("filesystem.usage", gauge("By"), "/usedBytes"),
];
const NODE: Fields = &[
    ("k8s.node.filesystem.inode.count", sum("{inode}").off(), "/fs/inodes"),
    ("k8s.node.filesystem.inode.free", sum("{inode}").off(), "/fs/inodesFree"),
    ("k8s.node.pid.limit", sum("{thread}").off(), "/rlimit/maxpid"),
    ("k8s.node.pid.usage", sum("{thread}").off(), "/rlimit/curproc"),
];
const VOLUME: Fields = &[
    ("k8s.volume.available", gauge("By"), "/availableBytes"),
    ("k8s.volume.capacity", gauge("By"), "/capacityBytes"),
    ("k8s.volume.inodes", gauge("1"), "/inodes"),
    ("k8s.volume.inodes.free", gauge("1"), "/inodesFree"),
    ("k8s.volume.inodes.used", gauge("1"), "/inodesUsed"),
    ("k8s.pod.volume.usage", sum("By").off(), "/usedBytes"),
];
const TIMES: Table =
    &[("cpu.time", counter("s")), ("cpu.usage", gauge("{cpu}")), ("uptime", counter("s").off())];
const NETWORK: Table = &[
    ("network.io", counter("By").by(&["interface", "direction"])),
    ("network.errors", counter("1").by(&["interface", "direction"])),
];
const UTILIZATION: Table = &[
    ("_limit_utilization", gauge("1").off()),
    ("_request_utilization", gauge("1").off()),
    (".node.utilization", gauge("1").off()),
];
const SYSTEM_CONTAINER: Table = &[
    ("cpu.time", counter("s").off()),
    ("cpu.usage", gauge("{cpu}").off()),
    ("memory.usage", gauge("By").off()),
    ("memory.working_set", gauge("By").off()),
];
const EPHEMERAL_STORAGE: &str = "k8s.container.ephemeral_storage.usage";
const ATTRIBUTES: &[&str] = &[
    "container.id",
    "k8s.container.name",
    "k8s.namespace.name",
    "k8s.node.name",
    "k8s.node.system_container.name",
    "k8s.persistentvolumeclaim.name",
    "k8s.pod.name",
    "k8s.pod.uid",
    "k8s.volume.name",
    "k8s.volume.type",
];
const POD_VOLUME_TYPES: &[&str] =
    &["configMap", "downwardAPI", "emptyDir", "secret", "persistentVolumeClaim", "hostPath"];
const DISK_TYPES: &[&str] = &["local", "awsElasticBlockStore", "gcePersistentDisk", "glusterfs"];

/// The metrics that the settings ask for.
pub struct Selection {
    pub groups: Vec<&'static str>,
    /// Groups for which all network interfaces are measured.
    pub all_interfaces: Vec<&'static str>,
    pub has_container_id: bool,
    pub has_volume_type: bool,
}

/// The facts that only the API server knows.
#[derive(Default)]
pub struct Metadata {
    /// Capacity of the node.
    pub capacity: Value,
    /// Specifications of persistent volumes, by the UID of the pod and the name of its claim.
    pub volumes: BTreeMap<(String, String), Value>,
}

pub fn catalog(keys: &Keys) -> Catalog {
    let mut catalog = Catalog::new("kubeletstatsreceiver", "");
    let table = |fields: [Fields; 2]| fields.concat().iter().map(|row| (row.0, row.1)).collect::<Vec<_>>();
    for (prefix, network) in [("k8s.node.", NETWORK), ("k8s.pod.", NETWORK), ("container.", &[])] {
        catalog.declare(keys, prefix, &[TIMES, network, &table([MEMORY, FILESYSTEM])].concat());
    }
    for prefix in ["k8s.pod.cpu", "k8s.pod.memory", "k8s.container.cpu", "k8s.container.memory"] {
        catalog.declare(keys, prefix, UTILIZATION);
    }
    catalog.declare(keys, "", &table([NODE, VOLUME]));
    catalog.declare(keys, "", &[(EPHEMERAL_STORAGE, sum("By").by(&["fs.type"]).off())]);
    catalog.declare(keys, "k8s.node.system_container.", SYSTEM_CONTAINER);
    catalog.declare_attributes(keys, ATTRIBUTES, true);
    catalog
}

/// The resources of a summary. `pods` is the answer to `/pods`, or null if no setting needs it.
pub fn measure(
    summary: &Value,
    pods: &Value,
    selection: &Selection,
    metadata: &Metadata,
    now_ns: i64,
) -> Vec<Resource> {
    let mut resources = Vec::new();
    let wants = |group| selection.groups.contains(&group);
    if wants("node") {
        let stats = &summary["node"];
        let mut node = usage("k8s.node.", stats, "fs", now_ns);
        add_fields(&mut node, "", NODE, stats);
        add_network(&mut node, "node", stats, selection);
        resources.push(node);
        for stats in items(&stats["systemContainers"]) {
            let mut container = usage("k8s.node.system_container.", stats, "rootfs", now_ns);
            container.set("k8s.node.system_container.name", text(&stats["name"]));
            resources.push(container);
        }
        resources.iter_mut().for_each(|resource| resource.set("k8s.node.name", text(&stats["nodeName"])));
    }
    for stats in items(&summary["pods"]) {
        let first = resources.len();
        let reference = &stats["podRef"];
        let object = items(&pods["items"])
            .iter()
            .find(|pod| pod["metadata"]["uid"] == reference["uid"])
            .unwrap_or(&Value::Null);
        if wants("pod") {
            let mut pod = usage("k8s.pod.", stats, "ephemeral-storage", now_ns);
            add_network(&mut pod, "pod", stats, selection);
            add_utilization(&mut pod, "pod", stats, items(&object["spec"]["containers"]), metadata);
            resources.push(pod);
        }
        if wants("container") {
            resources.extend(
                items(&stats["containers"])
                    .iter()
                    .filter_map(|stats| container(stats, object, selection, metadata, now_ns)),
            );
        }
        if wants("volume") {
            resources.extend(
                items(&stats["volume"]).iter().filter_map(|stats| volume(stats, object, selection, metadata)),
            );
        }
        for resource in &mut resources[first..] {
            for (key, field) in
                [("k8s.pod.uid", "uid"), ("k8s.pod.name", "name"), ("k8s.namespace.name", "namespace")]
            {
                resource.set(key, text(&reference[field]));
            }
        }
    }
    resources
}

/// The metrics that nodes, pods and containers have in common.
fn usage(prefix: &str, stats: &Value, filesystem: &str, now_ns: i64) -> Resource {
    let mut resource = Resource::default();
    let start_ns = model::time::parse_rfc3339(text(&stats["startTime"])).ok();
    resource.start_ns = start_ns;
    resource.int(
        format!("{prefix}uptime"),
        &[],
        start_ns.map(|start_ns| now_ns.saturating_sub(start_ns) / 1_000_000_000),
    );
    resource.double(format!("{prefix}cpu.time"), &[], cpu(stats, "usageCoreNanoSeconds"));
    resource.double(format!("{prefix}cpu.usage"), &[], cpu(stats, "usageNanoCores"));
    add_fields(&mut resource, prefix, MEMORY, &stats["memory"]);
    add_fields(&mut resource, prefix, FILESYSTEM, &stats[filesystem]);
    resource
}

fn cpu(stats: &Value, field: &str) -> Option<f64> {
    Some(stats["cpu"][field].as_f64()? / 1e9)
}

fn container(
    stats: &Value,
    pod: &Value,
    selection: &Selection,
    metadata: &Metadata,
    now_ns: i64,
) -> Option<Resource> {
    let mut container = usage("container.", stats, "rootfs", now_ns);
    let name = &stats["name"];
    container.set("k8s.container.name", text(name));
    if selection.has_container_id {
        let ids = ["containerStatuses", "initContainerStatuses"]
            .map(|list| container_id(named(&pod["status"][list], name)));
        container.set("container.id", ids.iter().find(|id| !id.is_empty())?);
    }
    for kind in ["rootfs", "logs"] {
        container.int(EPHEMERAL_STORAGE, &[kind], stats[kind]["usedBytes"].as_i64());
    }
    add_utilization(
        &mut container,
        "container",
        stats,
        std::slice::from_ref(named(&pod["spec"]["containers"], name)),
        metadata,
    );
    Some(container)
}

fn volume(stats: &Value, pod: &Value, selection: &Selection, metadata: &Metadata) -> Option<Resource> {
    let mut volume = Resource::default();
    volume.set("k8s.volume.name", text(&stats["name"]));
    add_fields(&mut volume, "", VOLUME, stats);
    if selection.has_volume_type {
        let spec = Some(named(&pod["spec"]["volumes"], &stats["name"])).filter(|spec| !spec.is_null())?;
        let mut disk = spec;
        if let Some(claim) = spec["persistentVolumeClaim"]["claimName"].as_str() {
            volume.set("k8s.persistentvolumeclaim.name", claim);
            disk = metadata
                .volumes
                .get(&(text(&pod["metadata"]["uid"]).to_owned(), claim.to_owned()))
                .unwrap_or(spec);
        }
        let kind = DISK_TYPES.iter().find(|kind| disk.get(kind).is_some());
        if let Some(kind) = kind.or_else(|| POD_VOLUME_TYPES.iter().find(|kind| spec.get(kind).is_some())) {
            volume.set("k8s.volume.type", kind);
        }
    }
    Some(volume)
}

fn add_fields(resource: &mut Resource, prefix: &str, fields: Fields, stats: &Value) {
    for (name, _, pointer) in fields {
        resource.int(format!("{prefix}{name}"), &[], at(stats, pointer).as_i64());
    }
}

fn add_network(resource: &mut Resource, group: &str, stats: &Value, selection: &Selection) {
    let network = &stats["network"];
    let interfaces = if selection.all_interfaces.contains(&group) {
        items(&network["interfaces"])
    } else {
        std::slice::from_ref(network)
    };
    for interface in interfaces {
        for (direction, bytes, errors) in
            [("receive", "rxBytes", "rxErrors"), ("transmit", "txBytes", "txErrors")]
        {
            let attributes = [text(&interface["name"]), direction];
            resource.int(format!("k8s.{group}.network.io"), &attributes, interface[bytes].as_i64());
            resource.int(format!("k8s.{group}.network.errors"), &attributes, interface[errors].as_i64());
        }
    }
}

/// Adds the CPU and memory usage as a fraction of the limit, of the request and of the node's capacity.
fn add_utilization(
    resource: &mut Resource,
    group: &str,
    stats: &Value,
    containers: &[Value],
    metadata: &Metadata,
) {
    for (kind, used) in
        [("cpu", cpu(stats, "usageNanoCores")), ("memory", stats["memory"]["usageBytes"].as_f64())]
    {
        // A pod has a limit or request only if each of its containers has one.
        let total = |list: &str| -> Option<f64> {
            containers
                .iter()
                .map(|spec| quantity(&spec["resources"][list][kind]).filter(|amount| *amount > 0.0))
                .sum()
        };
        for ((suffix, _), total) in
            UTILIZATION.iter().zip([total("limits"), total("requests"), quantity(&metadata.capacity[kind])])
        {
            if let Some((used, total)) = used.zip(total.filter(|total| *total > 0.0)) {
                resource.double(format!("k8s.{group}.{kind}{suffix}"), &[], used / total);
            }
        }
    }
}
