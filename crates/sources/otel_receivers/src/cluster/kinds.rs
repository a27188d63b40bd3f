//! The metrics of each kind of Kubernetes object.
//!
//! Most metrics are rows in `KINDS`, which name a field by its JSON pointer and say how to read it
//! (`Reading`). `Kind::measure` applies these rows to an object, and adds the metrics of containers and
//! nodes, which need code of their own.

use crate::json::{at, container_id, items, named, quantity, text};
use crate::metrics::{Catalog, Metric, Resource, Table, gauge, sum};
use Reading::{Amounts, Code, Count, Length, Optional, Quantity, States};
use config::keys::Keys;
use serde_json::Value;

/// How a field becomes the points of a metric.
enum Reading {
    /// A number that the API leaves out when it is 0.
    Count,
    /// A number that gives no point when it is absent.
    Optional,
    Length,
    Quantity,
    /// A map of quantities, with one point for each.
    Amounts,
    /// `Code(words, first, other)` maps a word to `first` plus its index in `words`, and any other value to
    /// `other`.
    Code(&'static [&'static str], i64, i64),
    /// Emits a point for each listed state. The point of the current state has the value 1.
    States(&'static [&'static str]),
}

/// The name and definition of each metric, with the JSON pointer of its field and the way to read it.
type Fields = &'static [(&'static str, Metric, &'static str, Reading)];

pub struct Kind {
    pub api_version: &'static str,
    pub plural: &'static str,
    pub is_namespaced: bool,
    /// The word in the attributes `k8s.*.name` and `k8s.*.uid`.
    name: &'static str,
    fields: Fields,
}

const fn kind(api_version: &'static str, plural: &'static str, name: &'static str, fields: Fields) -> Kind {
    Kind { api_version, plural, is_namespaced: true, name, fields }
}

const fn cluster_kind(plural: &'static str, name: &'static str, fields: Fields) -> Kind {
    Kind { is_namespaced: false, ..kind("v1", plural, name, fields) }
}

const PODS: Metric = gauge("{pod}");
const NODES: Metric = gauge("{node}");
const QUOTA: Metric = gauge("{resource}").by(&["resource"]);
const POD_PHASE: Reading = Code(&["Pending", "Running", "Succeeded", "Failed"], 1, 5);
const POD_REASON: Reading =
    Code(&["Evicted", "NodeAffinity", "NodeLost", "Shutdown", "UnexpectedAdmissionError"], 1, 6);
const VOLUME_PHASE: &str = "k8s.persistentvolume.status.phase";
const CLAIM_PHASE: &str = "k8s.persistentvolumeclaim.status.phase";

#[rustfmt::skip]
pub const KINDS: &[Kind] = &[
    cluster_kind("nodes", "node", &[]),
    cluster_kind("namespaces", "namespace", &[
        ("k8s.namespace.phase", gauge(""), "/status/phase", Code(&["Terminating", "Active"], 0, -1)),
    ]),
    kind("v1", "pods", "pod", &[
        ("k8s.pod.phase", gauge(""), "/status/phase", POD_PHASE),
        ("k8s.pod.status_reason", gauge("").off(), "/status/reason", POD_REASON),
    ]),
    kind("v1", "replicationcontrollers", "replicationcontroller", &[
        ("k8s.replication_controller.desired", PODS, "/spec/replicas", Optional),
        ("k8s.replication_controller.available", PODS, "/status/availableReplicas", Count),
    ]),
    kind("v1", "resourcequotas", "resourcequota", &[
        ("k8s.resource_quota.hard_limit", QUOTA, "/status/hard", Amounts),
        ("k8s.resource_quota.used", QUOTA, "/status/used", Amounts),
    ]),
    kind("apps/v1", "deployments", "deployment", &[
        ("k8s.deployment.desired", PODS, "/spec/replicas", Optional),
        ("k8s.deployment.available", PODS, "/status/availableReplicas", Count),
    ]),
    kind("apps/v1", "replicasets", "replicaset", &[
        ("k8s.replicaset.desired", PODS, "/spec/replicas", Optional),
        ("k8s.replicaset.available", PODS, "/status/availableReplicas", Count),
    ]),
    kind("apps/v1", "daemonsets", "daemonset", &[
        ("k8s.daemonset.current_scheduled_nodes", NODES, "/status/currentNumberScheduled", Count),
        ("k8s.daemonset.desired_scheduled_nodes", NODES, "/status/desiredNumberScheduled", Count),
        ("k8s.daemonset.misscheduled_nodes", NODES, "/status/numberMisscheduled", Count),
        ("k8s.daemonset.ready_nodes", NODES, "/status/numberReady", Count),
    ]),
    kind("apps/v1", "statefulsets", "statefulset", &[
        ("k8s.statefulset.desired_pods", PODS, "/spec/replicas", Optional),
        ("k8s.statefulset.ready_pods", PODS, "/status/readyReplicas", Count),
        ("k8s.statefulset.current_pods", PODS, "/status/currentReplicas", Count),
        ("k8s.statefulset.updated_pods", PODS, "/status/updatedReplicas", Count),
        ("k8s.statefulset.pod.available", sum("{pod}").off(), "/status/availableReplicas", Count),
    ]),
    kind("batch/v1", "jobs", "job", &[
        ("k8s.job.active_pods", PODS, "/status/active", Count),
        ("k8s.job.failed_pods", PODS, "/status/failed", Count),
        ("k8s.job.successful_pods", PODS, "/status/succeeded", Count),
        ("k8s.job.desired_successful_pods", PODS, "/spec/completions", Optional),
        ("k8s.job.max_parallel_pods", PODS, "/spec/parallelism", Optional),
    ]),
    kind("batch/v1", "cronjobs", "cronjob", &[
        ("k8s.cronjob.active_jobs", gauge("{job}"), "/status/active", Length),
    ]),
    kind("autoscaling/v2", "horizontalpodautoscalers", "hpa", &[
        ("k8s.hpa.max_replicas", PODS, "/spec/maxReplicas", Count),
        ("k8s.hpa.min_replicas", PODS, "/spec/minReplicas", Count),
        ("k8s.hpa.current_replicas", PODS, "/status/currentReplicas", Count),
        ("k8s.hpa.desired_replicas", PODS, "/status/desiredReplicas", Count),
    ]),
    cluster_kind("persistentvolumes", "persistentvolume", &[
        (VOLUME_PHASE, sum("{persistentvolume}").by(&[VOLUME_PHASE]).off(), "/status/phase",
            States(&["Pending", "Available", "Bound", "Released", "Failed"])),
        ("k8s.persistentvolume.storage.capacity", sum("By").off(), "/spec/capacity/storage", Quantity),
    ]),
    kind("v1", "persistentvolumeclaims", "persistentvolumeclaim", &[
        (CLAIM_PHASE, sum("{persistentvolumeclaim}").by(&[CLAIM_PHASE]).off(), "/status/phase",
            States(&["Pending", "Bound", "Lost"])),
        ("k8s.persistentvolumeclaim.storage.capacity", sum("By").off(), "/status/capacity/storage", Quantity),
        ("k8s.persistentvolumeclaim.storage.request", sum("By").off(), "/spec/resources/requests/storage", Quantity),
    ]),
];

/// Further attributes of resources: the kind, the name, the JSON pointer, and whether it is enabled by default.
const ATTRIBUTES: &[(&str, &str, &str, bool)] = &[
    ("pod", "k8s.node.name", "/spec/nodeName", true),
    ("pod", "k8s.pod.qos_class", "/status/qosClass", false),
    ("node", "k8s.kubelet.version", "/status/nodeInfo/kubeletVersion", false),
    ("hpa", "k8s.hpa.scaletargetref.apiversion", "/spec/scaleTargetRef/apiVersion", false),
    ("hpa", "k8s.hpa.scaletargetref.kind", "/spec/scaleTargetRef/kind", false),
    ("hpa", "k8s.hpa.scaletargetref.name", "/spec/scaleTargetRef/name", false),
    ("persistentvolume", "k8s.persistentvolume.reclaim_policy", "/spec/persistentVolumeReclaimPolicy", false),
    ("persistentvolume", "k8s.storageclass.name", "/spec/storageClassName", true),
    ("persistentvolumeclaim", "k8s.storageclass.name", "/spec/storageClassName", true),
];
const STATE: &str = "k8s.container.status.state";
const REASON: &str = "k8s.container.status.reason";
const LAST_REASON: &str = "k8s.container.status.last_terminated_reason";
const COMPUTED: Table = &[
    ("k8s.node.condition", gauge("{condition}").by(&["condition"]).off()),
    ("k8s.container.ready", gauge("")),
    ("k8s.container.restarts", gauge("{restart}")),
    (STATE, sum("{container}").by(&[STATE]).off()),
    (REASON, sum("{container}").by(&[REASON]).off()),
];
/// The resources that a container can request, with the prefix and the unit of the metrics.
const REQUESTS: [(&str, &str, &str); 4] = [
    ("cpu", "k8s.container.cpu_", "{cpu}"),
    ("memory", "k8s.container.memory_", "By"),
    ("storage", "k8s.container.storage_", "By"),
    ("ephemeral-storage", "k8s.container.ephemeralstorage_", "By"),
];
const REASONS: &[&str] = &[
    "ContainerCreating",
    "CrashLoopBackOff",
    "CreateContainerConfigError",
    "ErrImagePull",
    "ImagePullBackOff",
    "OOMKilled",
    "Completed",
    "Error",
    "ContainerCannotRun",
];

pub fn catalog(keys: &Keys) -> Catalog {
    let mut catalog = Catalog::new("k8sclusterreceiver", "https://opentelemetry.io/schemas/1.18.0");
    for Kind { name, fields, .. } in KINDS {
        fields.iter().for_each(|field| catalog.declare(keys, "", &[(field.0, field.1)]));
        catalog.declare_attributes(keys, &[&format!("k8s.{name}.name"), &format!("k8s.{name}.uid")], true);
    }
    for (_, prefix, unit) in REQUESTS {
        catalog.declare(keys, prefix, &[("request", gauge(unit)), ("limit", gauge(unit))]);
    }
    catalog.declare(keys, "", COMPUTED);
    for (_, name, _, is_default) in ATTRIBUTES {
        catalog.declare_attributes(keys, &[name], *is_default);
    }
    catalog.declare_attributes(
        keys,
        &["container.id", "container.image.name", "container.image.tag", "k8s.container.name"],
        true,
    );
    catalog.declare_attributes(
        keys,
        &[LAST_REASON, "container.runtime", "container.runtime.version", "os.type", "os.description"],
        false,
    );
    catalog
}

impl Kind {
    /// Whether an enabled metric needs the objects of this kind.
    pub fn is_wanted(&self, catalog: &Catalog) -> bool {
        self.fields.iter().any(|field| catalog.wants(field.0))
            || (self.name == "pod" && catalog.wants("k8s.container."))
            || (self.name == "node" && catalog.wants("k8s.node."))
    }

    pub fn measure(&self, object: &Value, node_metrics: &NodeMetrics) -> Vec<Resource> {
        let mut own = self.identify(object);
        let mut resources = Vec::new();
        for (metric, _, pointer, reading) in self.fields {
            reading.add(&mut own, metric, at(object, pointer));
        }
        if self.name == "pod" {
            for spec in items(&object["spec"]["containers"]) {
                let status = named(&object["status"]["containerStatuses"], &spec["name"]);
                resources.push(container(self.identify(object), spec, status));
            }
        } else if self.name == "node" {
            for condition in items(&object["status"]["conditions"]) {
                own.int("k8s.node.condition", &[text(&condition["type"])], condition_code(condition));
            }
            resources.push(node_metrics.measure(self.identify(object), &object["status"]));
        }
        resources.push(own);
        resources
    }

    fn identify(&self, object: &Value) -> Resource {
        let mut resource = Resource::default();
        for field in ["uid", "name"] {
            resource.set(&format!("k8s.{}.{field}", self.name), text(&object["metadata"][field]));
        }
        if self.is_namespaced {
            resource.set("k8s.namespace.name", text(&object["metadata"]["namespace"]));
        }
        for (_, name, pointer, _) in ATTRIBUTES.iter().filter(|row| row.0 == self.name) {
            resource.set(name, text(at(object, pointer)));
        }
        resource
    }
}

impl Reading {
    fn add(&self, resource: &mut Resource, metric: &'static str, value: &Value) {
        match *self {
            Count => resource.int(metric, &[], value.as_i64().unwrap_or(0)),
            Optional => resource.int(metric, &[], value.as_i64()),
            Length => resource.int(metric, &[], items(value).len() as i64),
            Quantity => add_quantity(resource, metric.to_owned(), "", value),
            Code(words, first, other) => {
                resource.int(
                    metric,
                    &[],
                    words.iter().position(|word| value == word).map_or(other, |at| first + at as i64),
                );
            }
            States(words) => {
                words.iter().for_each(|word| resource.int(metric, &[word], i64::from(value == word)));
            }
            Amounts => {
                for (name, amount) in value.as_object().into_iter().flatten() {
                    // Quotas such as `limits.cpu` are reported in millicores.
                    let scaled = |amount: f64| {
                        if name.ends_with(".cpu") { (amount * 1e3).round() } else { amount.ceil() }
                    };
                    resource.int(metric, &[name], quantity(amount).map(|amount| scaled(amount) as i64));
                }
            }
        }
    }
}

fn add_quantity(resource: &mut Resource, metric: String, kind: &str, value: &Value) {
    match kind {
        "cpu" => resource.double(metric, &[], quantity(value)),
        _ => resource.int(metric, &[], quantity(value).map(|amount| amount.ceil() as i64)),
    }
}

fn container(mut resource: Resource, spec: &Value, status: &Value) -> Resource {
    resource.attributes.retain(|pair| *pair.key != *b"k8s.pod.qos_class");
    resource.set("k8s.container.name", text(&spec["name"]));
    resource.set("container.id", container_id(status));
    for (kind, prefix, _) in REQUESTS {
        add_quantity(&mut resource, format!("{prefix}request"), kind, &spec["resources"]["requests"][kind]);
        add_quantity(&mut resource, format!("{prefix}limit"), kind, &spec["resources"]["limits"][kind]);
    }
    if status.is_null() {
        return resource;
    }
    if let Some(image) = text(&status["image"]).split('@').next().filter(|image| !image.is_empty()) {
        let (name, tag) =
            image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((image, "latest"));
        resource.set("container.image.name", name);
        resource.set("container.image.tag", tag);
    }
    if let Some(reason) = status["lastState"]["terminated"]["reason"].as_str() {
        resource.set(LAST_REASON, reason);
    }
    Count.add(&mut resource, "k8s.container.restarts", &status["restartCount"]);
    resource.int("k8s.container.ready", &[], i64::from(status["ready"] == true));
    if let Some((state, details)) = status["state"].as_object().and_then(|states| states.iter().next()) {
        States(&["running", "waiting", "terminated"]).add(&mut resource, STATE, &state.as_str().into());
        States(REASONS).add(&mut resource, REASON, &details["reason"]);
    }
    resource
}

fn condition_code(condition: &Value) -> i64 {
    match text(&condition["status"]) {
        "True" => 1,
        "False" => 0,
        _ => -1,
    }
}

/// The metrics of nodes whose names come from the settings.
pub struct NodeMetrics {
    conditions: Vec<String>,
    allocatable: Vec<String>,
}

impl NodeMetrics {
    pub fn read(keys: &Keys, catalog: &mut Catalog) -> Self {
        let conditions = keys.read("node_conditions_to_report").unwrap_or_else(|| vec!["Ready".to_owned()]);
        let allocatable = keys.texts("allocatable_types_to_report");
        for name in &conditions {
            catalog.enable_gauge(node_metric("condition", name), String::new());
        }
        for name in &allocatable {
            let unit = if name == "pods" {
                Some("{pod}")
            } else {
                REQUESTS.iter().find(|row| row.0 == name).map(|row| row.2)
            };
            catalog.enable_gauge(
                node_metric("allocatable", name),
                unit.map_or_else(|| format!("{{{name}}}"), str::to_owned),
            );
        }
        Self { conditions, allocatable }
    }

    fn measure(&self, mut node: Resource, status: &Value) -> Resource {
        for name in &self.conditions {
            let condition = items(&status["conditions"]).iter().find(|condition| condition["type"] == *name);
            node.int(node_metric("condition", name), &[], condition.map_or(-1, condition_code));
        }
        for name in &self.allocatable {
            add_quantity(&mut node, node_metric("allocatable", name), name, &status["allocatable"][name]);
        }
        // The Collector gives these gauges no start time.
        node.start_ns = Some(0);
        let info = &status["nodeInfo"];
        node.set("os.type", text(&info["operatingSystem"]));
        node.set("os.description", text(&info["osImage"]));
        if let Some((runtime, version)) = text(&info["containerRuntimeVersion"]).split_once("://") {
            node.set("container.runtime", runtime);
            node.set("container.runtime.version", version);
        }
        node
    }
}

/// The name of a metric with `name` in snake case, such as `k8s.node.condition_pid_pressure` for `PIDPressure`.
fn node_metric(family: &str, name: &str) -> String {
    let mut metric = format!("k8s.node.{family}_");
    let mut previous = '_';
    let mut letters = name.chars().peekable();
    while let Some(letter) = letters.next() {
        let begins_word = letter.is_uppercase()
            && (previous.is_lowercase() || letters.peek().is_some_and(|next| next.is_lowercase()));
        if previous.is_alphanumeric()
            && letter.is_alphanumeric()
            && (begins_word || previous.is_numeric() != letter.is_numeric())
        {
            metric.push('_');
        }
        metric.push(if matches!(letter, '-' | '.' | ' ') { '_' } else { letter.to_ascii_lowercase() });
        previous = letter;
    }
    metric
}
