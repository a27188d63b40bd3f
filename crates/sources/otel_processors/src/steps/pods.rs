//! The `k8sattributes` processor, which adds metadata about the sending pod to each resource.
//!
//! The pod is looked up in a shared `PodTable` by IP address, UID, or namespace and name
//! (`PodAttributes::find`). The table holds discovery labels, from which `value_of` derives attributes such
//! as `k8s.deployment.name`; these are called *facts* here. Attributes that the resource already has are
//! never overwritten.

mod filter;

use super::Processor;
use super::settings::Settings;
use crate::data::{Attributes, Record, Telemetry, attribute, set_attribute};
use base::unit::Period;
use base::{Error, Result};
use config::keys::{Harmless, Keys};
use filter::PodFilter;
use model::Labels;
use model::go_regex::GoRegex;
use parking_lot::RwLock;
use serde_json::Value;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::otlp::value::AnyValue;

/// Prefix of the labels that discovery gives to pods.
const META: &str = "__meta_kubernetes_";
const POD_IP: &str = "k8s.pod.ip";
/// Time for which a deleted pod is remembered.
const GONE_GRACE: Duration = Duration::from_secs(120);

/// Facts that are added unless the settings name others.
const DEFAULT_FACTS: &[&str] = &[
    "k8s.namespace.name",
    "k8s.pod.name",
    "k8s.pod.uid",
    "k8s.pod.start_time",
    "k8s.deployment.name",
    "k8s.node.name",
    "container.image.name",
    "container.image.tag",
];

/// Regular expression for the keys of annotations that define resource attributes.
const ANNOTATED: &str = "resource.opentelemetry.io/(.*)";

const HARMLESS: Harmless = &[
    ("extract.deployment_name_from_replicaset", "a ReplicaSet is always named after its Deployment"),
    ("auth_type", "the agent uses its service account, and logs an error if it has none"),
    ("watch_sync_period", "the agent watches for all changes of pods"),
    (
        "pod_delete_grace_period",
        "it only tunes a cache, in which the agent keeps deleted pods for two minutes",
    ),
];

/// The Kubernetes metadata that a processor's settings require.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PodNeeds {
    /// Labels or annotations of namespaces.
    pub namespaces: bool,
    /// Labels and annotations of nodes.
    pub nodes: bool,
    /// Names of labels and annotations as they are written, for `key_regex`.
    pub original_names: bool,
    /// The only node whose pods are needed.
    pub only_node: Option<String>,
    /// Longest time for which sources wait for the first list of pods.
    pub wait: Duration,
}

impl PodNeeds {
    /// Facts that these settings of `k8sattributes` ask for.
    pub fn of(settings: &Value) -> Self {
        let lists = ["labels", "annotations"].map(|key| settings.pointer(&format!("/extract/{key}")));
        let items: Vec<&Value> = lists.into_iter().flatten().filter_map(Value::as_array).flatten().collect();
        let names = |kind: &str| items.iter().any(|item| item["from"] == kind);
        let original_names =
            items.iter().any(|item| item["key_regex"].as_str().is_some_and(|text| !text.is_empty()));
        let facts = settings.pointer("/extract/metadata").and_then(Value::as_array);
        let has = |fact: &str| facts.is_some_and(|facts| facts.iter().any(|name| name == fact));
        let filter = |key: &str| settings["filter"][key].as_str().unwrap_or_default();
        Self {
            wait: metadata_wait(&Settings::open(Keys::new("", settings))),
            only_node: filter::node(filter("node"), filter("node_from_env_var")),
            namespaces: names("namespace") || has("k8s.cluster.uid"),
            nodes: names("node") || has("k8s.node.uid"),
            original_names,
        }
    }

    /// Combines two sets of needs into one that satisfies both.
    pub fn and(self, other: Self) -> Self {
        Self {
            wait: self.wait.max(other.wait),
            only_node: self.only_node.filter(|node| Some(node) == other.only_node.as_ref()),
            namespaces: self.namespaces || other.namespaces,
            nodes: self.nodes || other.nodes,
            original_names: self.original_names || other.original_names,
        }
    }
}

fn metadata_wait(settings: &Settings) -> Duration {
    let timeout: Period = settings.optional("wait_for_metadata_timeout").unwrap_or(Period::seconds(10));
    if settings.take::<bool>("wait_for_metadata") {
        Duration::from_nanos(timeout.ns().max(0) as u64)
    } else {
        Duration::ZERO
    }
}

/// Pods of the cluster, as discovery finds them. Clones share one table.
#[derive(Clone, Debug, Default)]
pub struct PodTable(Arc<RwLock<Pods>>);

/// Containers of each pod, by address, uid, and namespace with name.
#[derive(Debug, Default)]
struct Pods {
    by_key: HashMap<String, Arc<Vec<Labels>>>,
    /// The time at which the pod for each of these keys disappeared.
    gone: HashMap<String, Instant>,
    is_listed: bool,
}

impl PodTable {
    /// Replaces all pods. Each of `targets` is a container with its discovery labels. Deleted pods are remembered for a few more minutes,
    /// because their last data arrives later. They are not remembered by address, because another pod may reuse it.
    pub fn replace(&self, targets: Vec<Labels>) {
        let mut pods: HashMap<String, Vec<Labels>> = HashMap::new();
        for target in targets {
            if let Some(uid) = fact(&target, "pod_uid").map(str::to_owned) {
                pods.entry(uid).or_default().push(target);
            }
        }
        let mut by_key = HashMap::new();
        for (uid, containers) in pods {
            let of = |name: &str| fact(&containers[0], name).unwrap_or_default().to_owned();
            let name = format!("{}/{}", of("namespace"), of("pod_name"));
            // Host-network pods share their node's address, and finished pods still report their former address.
            let has_ended = matches!(&*of("pod_phase"), "Succeeded" | "Failed");
            let address = Some(of("pod_ip")).filter(|address| !has_ended && *address != of("pod_host_ip"));
            let containers = Arc::new(containers);
            for key in [uid, address.unwrap_or_default(), name].into_iter().filter(|key| !key.is_empty()) {
                by_key.insert(key, containers.clone());
            }
        }
        let mut table = self.0.write();
        let mut gone = HashMap::new();
        for (key, containers) in std::mem::take(&mut table.by_key) {
            let since = table.gone.get(&key).copied().unwrap_or_else(Instant::now);
            if !by_key.contains_key(&key) && key.parse::<IpAddr>().is_err() && since.elapsed() < GONE_GRACE {
                gone.insert(key.clone(), since);
                by_key.insert(key, containers);
            }
        }
        *table = Pods { by_key, gone, is_listed: true };
    }

    /// Whether the first list of pods has arrived.
    pub fn is_listed(&self) -> bool {
        self.0.read().is_listed
    }

    /// Whether a pod is known by `address`. Host-network pods and finished pods are not.
    pub fn has_address(&self, address: IpAddr) -> bool {
        self.find(&address.to_string()).is_some()
    }

    /// Returns the discovery labels of the first container of the pod `name`.
    pub fn named(&self, namespace: &str, name: &str) -> Option<Labels> {
        self.find(&format!("{namespace}/{name}"))?.first().cloned()
    }

    fn find(&self, key: &str) -> Option<Arc<Vec<Labels>>> {
        self.0.read().by_key.get(key).cloned()
    }
}

fn fact<'l>(labels: &'l Labels, name: &str) -> Option<&'l str> {
    labels.get(&format!("{META}{name}")).filter(|value| !value.is_empty())
}

/// The processor `k8sattributes`.
#[derive(Debug)]
pub struct PodAttributes {
    pods: PodTable,
    filter: PodFilter,
    /// The rules for finding the pod, tried in order. All sources of a rule must identify the same pod.
    associations: Vec<Vec<Source>>,
    facts: Vec<String>,
    /// Pairs of the discovery label that holds a Kubernetes label or annotation, and the attribute that it
    /// becomes.
    extracted: Vec<(String, String)>,
    patterns: Vec<NamePattern>,
    /// Whether the pod's `resource.opentelemetry.io/*` annotations become attributes.
    has_annotated: bool,
    passes_through: bool,
}

/// Labels or annotations whose names match an expression.
#[derive(Debug)]
struct NamePattern {
    /// JSON pointer to these labels or annotations within the original names, such as `/pod/labels`.
    place: String,
    regex: GoRegex,
    /// Template for the attribute's name, which can refer to capture groups of `regex`.
    tag: String,
}

impl NamePattern {
    fn new(from: &str, key: &str, pattern: &str, tag: String) -> Result<Self> {
        let regex =
            GoRegex::anchored(pattern).map_err(|error| Error::invalid(format!("extract.{key}: {error}")))?;
        let tag = if tag.is_empty() { format!("k8s.{from}.{key}.${{0}}") } else { tag };
        Ok(Self { place: format!("/{from}/{key}"), regex, tag })
    }

    /// Names and values of the attributes for a pod.
    fn attributes(&self, originals: &Value) -> Vec<(String, String)> {
        let pairs = originals.pointer(&self.place).and_then(Value::as_object).into_iter().flatten();
        let attribute = |(name, value): (&String, &Value)| {
            let mut tag = Vec::new();
            self.regex.expand(
                self.tag.as_bytes(),
                &self.regex.compiled().captures(name.as_bytes())?,
                &mut tag,
            );
            Some((String::from_utf8(tag).ok()?, value.as_str()?.to_owned()))
        };
        pairs.filter_map(attribute).collect()
    }
}

#[derive(Clone, Debug)]
enum Source {
    Connection,
    Attribute(String),
}

impl PodAttributes {
    pub fn new(settings: &Settings, pods: PodTable) -> Result<Self> {
        let extract = settings.section("extract");
        let facts: Option<Vec<String>> = extract.optional("metadata");
        let facts = facts.unwrap_or_else(|| DEFAULT_FACTS.iter().map(|name| (*name).to_owned()).collect());
        if let Some(unknown) = facts.iter().find(|name| !is_known(name)) {
            return Err(Error::invalid(format!("extract.metadata: the agent does not know {unknown:?}")));
        }
        let mut patterns = Vec::new();
        let mut extracted = Vec::new();
        let mut has_annotated = extract.take("otel_annotations");
        for (key, kind) in [("labels", "label"), ("annotations", "annotation")] {
            for item in extract.sections(key) {
                let name: String = item.take("key");
                let tag: String = item.take("tag_name");
                let from: String = item.take("from");
                let pattern: String = item.take("key_regex");
                let from = if from.is_empty() { "pod" } else { from.as_str() };
                if !["pod", "namespace", "node"].contains(&from) {
                    return Err(Error::invalid(format!(
                        "extract.{key}: `from` is pod, namespace or node, not {from:?}"
                    )));
                }
                if (kind, from) == ("annotation", "pod")
                    && pattern == ANNOTATED
                    && tag.trim_matches('$') == "1"
                {
                    has_annotated = true;
                    continue;
                }
                if name.is_empty() == pattern.is_empty() {
                    return Err(Error::invalid(format!(
                        "extract.{key}: each needs either `key` or `key_regex`"
                    )));
                }
                if name.is_empty() {
                    patterns.push(NamePattern::new(from, key, &pattern, tag)?);
                    continue;
                }
                let tag = if tag.is_empty() { format!("k8s.{from}.{key}.{name}") } else { tag };
                extracted.push((format!("{META}{from}_{kind}_{}", label_name(&name)), tag));
            }
        }
        let associations = associations(settings)?;
        settings.allow(HARMLESS);
        // The wait itself is configured through `PodNeeds`. This call only validates the keys.
        metadata_wait(settings);
        let filter = PodFilter::new(settings);
        let passes_through = settings.take("passthrough");
        Ok(Self { pods, filter, associations, facts, extracted, patterns, has_annotated, passes_through })
    }

    fn find(&self, resource: &mut Record<'_>, peer: Option<IpAddr>) -> Option<Arc<Vec<Labels>>> {
        let mut key = |source: &Source| match source {
            Source::Connection => peer.map(|peer| peer.to_string()),
            Source::Attribute(name) => text(resource.attributes(), name),
        };
        self.associations.iter().find_map(|sources| {
            let pods: Option<Vec<_>> =
                sources.iter().map(|source| self.find_by(source, key(source)?, &mut key)).collect();
            let pods = pods?;
            let first =
                pods.first().filter(|pod| pod.first().is_some_and(|labels| self.filter.accepts(labels)))?;
            pods.iter().all(|pod| Arc::ptr_eq(pod, first)).then(|| first.clone())
        })
    }

    /// Returns the pod that `source` identifies with `value`. A pod name and a namespace each need the other,
    /// which `key` looks up.
    fn find_by(
        &self,
        source: &Source,
        value: String,
        key: &mut dyn FnMut(&Source) -> Option<String>,
    ) -> Option<Arc<Vec<Labels>>> {
        let is = |wanted: &str| matches!(source, Source::Attribute(name) if name == wanted);
        if is("k8s.pod.name") {
            let namespace = key(&Source::Attribute("k8s.namespace.name".to_owned()))?;
            return self.pods.find(&format!("{namespace}/{value}"));
        }
        if is("k8s.namespace.name") {
            let name = key(&Source::Attribute("k8s.pod.name".to_owned()))?;
            return self.pods.find(&format!("{value}/{name}"));
        }
        self.pods.find(&value)
    }
}

/// The ways to find a pod that the settings name, or the usual ones.
fn associations(settings: &Settings) -> Result<Vec<Vec<Source>>> {
    let mut associations = Vec::new();
    for association in settings.sections("pod_association") {
        let sources = association.sections("sources").into_iter().map(|source| {
            let from: String = source.take("from");
            let name: String = source.take("name");
            match from.as_str() {
                "connection" => Ok(Source::Connection),
                "resource_attribute" => Ok(Source::Attribute(name)),
                other => Err(Error::invalid(format!(
                    "pod_association: the agent does not have the source {other:?}"
                ))),
            }
        });
        associations.push(sources.collect::<Result<Vec<_>>>()?);
    }
    if associations.is_empty() {
        let attribute = |name: &str| vec![Source::Attribute(name.to_owned())];
        associations = vec![attribute(POD_IP), attribute("k8s.pod.uid"), vec![Source::Connection]];
    }
    Ok(associations)
}

fn text(attributes: &Attributes<'_>, name: &str) -> Option<String> {
    let value = attribute(attributes, name.as_bytes())?;
    Some(String::from_utf8_lossy(&value.text()).into_owned()).filter(|text| !text.is_empty())
}

/// A name as discovery writes it in labels.
pub fn label_name(name: &str) -> String {
    name.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }).collect()
}

fn is_known(name: &str) -> bool {
    DEFAULT_FACTS.contains(&name)
        || matches!(
            name,
            "k8s.replicaset.name"
                | "k8s.statefulset.name"
                | "k8s.daemonset.name"
                | "k8s.job.name"
                | "k8s.cronjob.name"
                | "k8s.container.name"
                | "k8s.pod.ip"
                | "k8s.pod.hostname"
                | "k8s.replicaset.uid"
                | "k8s.statefulset.uid"
                | "k8s.daemonset.uid"
                | "k8s.job.uid"
                | "k8s.node.uid"
                | "k8s.cluster.uid"
                | "container.id"
                | "service.name"
                | "service.namespace"
                | "service.version"
                | "service.instance.id"
        )
}

/// Returns the value of the attribute `name` for the pod to which `container` belongs. `has_one` says that
/// `container` is certainly the sender, which the container's name, id and image require.
fn value_of(name: &str, container: &Labels, has_one: bool) -> Option<String> {
    let get = |name: &str| fact(container, name).map(str::to_owned);
    let kind = fact(container, "pod_controller_kind").unwrap_or_default();
    let controller = |wanted: &str| if kind == wanted { get("pod_controller_name") } else { None };
    let controller_uid = |wanted: &str| if kind == wanted { get("pod_controller_uid") } else { None };
    // The names of generated objects end with a hash or a timestamp.
    let without_end = |name: String| Some(name.rsplit_once('-')?.0.to_owned());
    let image = || get("pod_container_image").filter(|_| has_one);
    let annotation = |name: &str| get(&format!("pod_annotation_resource_opentelemetry_io_{name}"));
    match name {
        "k8s.namespace.name" => get("namespace"),
        "k8s.pod.name" => get("pod_name"),
        "k8s.pod.uid" => get("pod_uid"),
        "k8s.pod.ip" => get("pod_ip"),
        "k8s.pod.start_time" => get("pod_start_time"),
        "k8s.pod.hostname" => get("pod_hostname").or_else(|| get("pod_name")),
        "k8s.node.name" => get("pod_node_name"),
        "k8s.node.uid" => get("node_uid"),
        "k8s.cluster.uid" => get("cluster_uid"),
        "k8s.replicaset.uid" => controller_uid("ReplicaSet"),
        "k8s.statefulset.uid" => controller_uid("StatefulSet"),
        "k8s.daemonset.uid" => controller_uid("DaemonSet"),
        "k8s.job.uid" => controller_uid("Job"),
        "k8s.replicaset.name" => controller("ReplicaSet"),
        "k8s.deployment.name" => controller("ReplicaSet").and_then(without_end),
        "k8s.statefulset.name" => controller("StatefulSet"),
        "k8s.daemonset.name" => controller("DaemonSet"),
        "k8s.job.name" => controller("Job"),
        "k8s.cronjob.name" => controller("Job").and_then(|name| {
            let (start, end) = name.rsplit_once('-')?;
            (end.len() >= 8 && end.bytes().all(|byte| byte.is_ascii_digit())).then(|| start.to_owned())
        }),
        "k8s.container.name" => get("pod_container_name").filter(|_| has_one),
        "container.id" => get("pod_container_id")
            .filter(|_| has_one)
            .map(|id| id.rsplit("//").next().unwrap_or(&id).to_owned()),
        "container.image.name" => image().map(|image| split_image(&image).0),
        "container.image.tag" => image().and_then(|image| split_image(&image).1),
        "service.namespace" => annotation("service_namespace").or_else(|| get("namespace")),
        "service.version" => annotation("service_version")
            .or_else(|| get("pod_label_app_kubernetes_io_version"))
            .or_else(|| split_image(&image()?).1),
        "service.instance.id" => annotation("service_instance_id").or_else(|| {
            Some(format!("{}.{}.{}", get("namespace")?, get("pod_name")?, get("pod_container_name")?))
        }),
        "service.name" => annotation("service_name").or_else(|| {
            let names = [
                "k8s.deployment.name",
                "k8s.statefulset.name",
                "k8s.daemonset.name",
                "k8s.cronjob.name",
                "k8s.job.name",
                "k8s.pod.name",
            ];
            names.iter().find_map(|name| value_of(name, container, has_one))
        }),
        _ => None,
    }
}

/// Name and tag of an image.
fn split_image(image: &str) -> (String, Option<String>) {
    let image = image.split('@').next().unwrap_or(image);
    match image.rsplit_once(':') {
        Some((name, tag)) if !tag.contains('/') => (name.to_owned(), Some(tag.to_owned())),
        _ => (image.to_owned(), None),
    }
}

impl Processor for PodAttributes {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        let peer = data.peer;
        for group in &mut data.resources {
            let resource = &mut group.resource;
            let set = |resource: &mut Record<'a>, name: &'a str, value: String| {
                if attribute(resource.attributes(), name.as_bytes()).is_none() {
                    let value = AnyValue::String(value.into_bytes().into());
                    set_attribute(resource.attributes_mut(), Cow::Borrowed(name.as_bytes()), value);
                }
            };
            if let Some(peer) = peer {
                set(resource, POD_IP, peer.to_string());
            }
            if self.passes_through {
                continue;
            }
            let Some(containers) = self.find(resource, peer) else { continue };
            // The resource may name its container. Otherwise, facts about containers are certain only if there is one.
            let named = text(resource.attributes(), "k8s.container.name");
            let named = named.and_then(|name| {
                containers.iter().find(|one| fact(one, "pod_container_name") == Some(&name))
            });
            let names = containers.iter().filter_map(|one| fact(one, "pod_container_name"));
            let has_one = named.is_some() || names.collect::<BTreeSet<_>>().len() <= 1;
            let Some(container) = named.or(containers.first()) else { continue };
            let annotated = fact(container, "pod_resource_attributes").filter(|_| self.has_annotated);
            let annotated: BTreeMap<String, String> =
                annotated.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
            let originals = fact(container, "original_names").filter(|_| !self.patterns.is_empty());
            let originals: Value =
                originals.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
            let matched = self.patterns.iter().flat_map(|pattern| pattern.attributes(&originals));
            for (name, value) in annotated.into_iter().chain(matched) {
                if attribute(resource.attributes(), name.as_bytes()).is_none() {
                    let value = AnyValue::String(value.into_bytes().into());
                    set_attribute(resource.attributes_mut(), name.into_bytes().into(), value);
                }
            }
            for name in &self.facts {
                if let Some(value) = value_of(name, container, has_one) {
                    set(resource, name, value);
                }
            }
            for (label, name) in &self.extracted {
                if let Some(value) = container.get(label) {
                    set(resource, name, value.to_owned());
                }
            }
        }
        Ok(data)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::LabelsBuilder;

    #[test]
    fn an_address_names_only_the_pod_that_has_it_for_itself() {
        let pod = |name: &str, address: &str, phase: &str| {
            let mut labels = LabelsBuilder::default();
            let facts = [("uid", name), ("ip", address), ("host_ip", "10.0.0.1"), ("phase", phase)];
            for (fact, value) in facts {
                labels.set(&format!("{META}pod_{fact}"), value);
            }
            labels.build()
        };
        let table = PodTable::default();
        let found = |key: &str| Some(fact(&table.find(key)?[0], "pod_uid")?.to_owned());
        table.replace(vec![pod("web", "10.1.0.5", "Running"), pod("job", "10.1.0.6", "Succeeded")]);
        assert_eq!((found("10.1.0.5").as_deref(), found("10.1.0.6")), (Some("web"), None));
        table.replace(vec![pod("proxy", "10.0.0.1", "Running")]);
        assert_eq!(
            (found("10.0.0.1"), found("10.1.0.5"), found("web").as_deref()),
            (None, None, Some("web"))
        );
    }
}
