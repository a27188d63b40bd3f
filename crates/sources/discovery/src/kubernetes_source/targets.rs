//! Targets and their labels from the objects of a cluster.

use super::{Role, endpoints};
use crate::meta_labels::{MetaLabels, host_and_port};
use config::discovery::{KubernetesDiscoveryConfig, KubernetesMetadataConfig, LabelRequirement};
use kubernetes::{GroupView, Objects, PackedObject, Resource};
use model::{Labels, LabelsBuilder};
use network::json_text;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Kinds of addresses of a node, the best first.
const NODE_ADDRESSES: [&str; 6] =
    ["InternalIP", "InternalDNS", "ExternalIP", "ExternalDNS", "LegacyHostIP", "Hostname"];

/// Prefix of the pod annotations that become resource attributes of the pod's OTLP data.
const ATTRIBUTE: &str = "resource.opentelemetry.io/";

/// Kinds of objects that the targets of `role` need.
pub fn resources(role: Role, attached: &KubernetesMetadataConfig) -> Vec<Resource> {
    let mut resources = match role {
        Role::Node => return vec![Resource::Nodes],
        Role::Service => vec![Resource::Services],
        Role::Ingress => vec![Resource::Ingresses],
        Role::Pod => vec![Resource::Pods],
        Role::Endpoints => vec![Resource::Endpoints, Resource::Services, Resource::Pods],
        Role::EndpointSlice => vec![Resource::EndpointSlices, Resource::Services, Resource::Pods],
    };
    let further = [
        (attached.node, Resource::Nodes),
        (attached.namespace, Resource::Namespaces),
        (attached.deployment, Resource::ReplicaSets),
        (attached.cronjob, Resource::Jobs),
    ];
    resources.extend(further.iter().filter(|(is_wanted, _)| *is_wanted).map(|(_, resource)| *resource));
    resources
}

/// Copies of all watched objects.
#[derive(Clone, Default)]
pub struct Cluster {
    kinds: BTreeMap<Resource, Arc<Objects>>,
    /// The group of agents. Pods and addresses on the nodes of other members have no targets.
    pub group: GroupView,
    /// Whether pods without an address have targets. They cannot be scraped, but they can have logs.
    pub is_for_logs: bool,
}

/// The items of a JSON list; none for other values.
pub fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns the containers of a pod, each with whether it is an init container.
pub fn containers(pod: &Value) -> impl Iterator<Item = (&Value, bool)> {
    let others = items(&pod["spec"]["containers"]).map(|container| (container, false));
    others.chain(items(&pod["spec"]["initContainers"]).map(|container| (container, true)))
}

/// Adds the name, labels and annotations of an object.
pub fn add_metadata(labels: &mut MetaLabels, metadata: &Value, role: &str, has_name: bool) {
    if has_name {
        labels.set_json(&format!("{role}_name"), &metadata["name"]);
    }
    for (key, name) in [("labels", "label"), ("annotations", "annotation")] {
        for (entry, value) in metadata[key].as_object().into_iter().flatten() {
            labels.set_json(&format!("{role}_{name}_{entry}"), value);
            labels.set(&format!("{role}_{name}present_{entry}"), "true");
        }
    }
    // Attribute names contain dots, which label names cannot.
    let annotations = metadata["annotations"].as_object().into_iter().flatten();
    let attribute =
        |(name, value): (&String, &Value)| Some((name.strip_prefix(ATTRIBUTE)?.to_owned(), value.clone()));
    let attributes: serde_json::Map<String, Value> = annotations.filter_map(attribute).collect();
    if !attributes.is_empty() {
        labels.set(&format!("{role}_resource_attributes"), &Value::Object(attributes).to_string());
    }
}

/// The owner that controls an object.
fn controller(object: &Value) -> Option<&Value> {
    items(&object["metadata"]["ownerReferences"]).find(|owner| owner["controller"] == true)
}

/// Finds the targets of one object.
type TargetFinder = fn(&Cluster, &Value, &KubernetesMetadataConfig) -> Vec<Labels>;

impl Cluster {
    /// Adds the copies of one kind of objects.
    pub fn add(&mut self, resource: Resource, objects: Arc<Objects>) {
        self.kinds.insert(resource, objects);
    }

    /// A watched object.
    pub fn get(&self, resource: Resource, namespace: &str, name: &str) -> Option<Value> {
        Some(self.packed(resource, namespace, name)?.unpack())
    }

    /// A watched object in packed form, which gives access to the fields that selectors need without parsing it.
    pub fn packed(&self, resource: Resource, namespace: &str, name: &str) -> Option<Arc<PackedObject>> {
        self.kinds.get(&resource)?.get(namespace, name)
    }

    /// The targets of `role`.
    pub fn targets(&self, role: Role, config: &KubernetesDiscoveryConfig) -> Vec<Labels> {
        let (resource, find): (_, TargetFinder) = match role {
            Role::Node => (Resource::Nodes, Self::node),
            Role::Service => (Resource::Services, Self::service),
            Role::Pod => (Resource::Pods, Self::pod),
            Role::Ingress => (Resource::Ingresses, Self::ingress),
            Role::Endpoints => (Resource::Endpoints, endpoints::of_endpoints),
            Role::EndpointSlice => (Resource::EndpointSlices, endpoints::of_slice),
        };
        let objects = self.kinds.get(&resource).map(|objects| objects.all()).unwrap_or_default();
        let chosen = objects.iter().filter(|object| self.is_chosen(role, object, &config.match_expressions));
        let own = chosen.filter(|object| !self.group.is_foreign(&object.node));
        own.flat_map(|object| find(self, &object.unpack(), &config.attach_metadata)).collect()
    }

    /// The targets of pods that were deleted a moment ago.
    pub fn deleted_pods(&self, attached: &KubernetesMetadataConfig) -> Vec<Labels> {
        let pods = self.kinds.get(&Resource::Pods).map(|pods| pods.recently_deleted()).unwrap_or_default();
        pods.iter().flat_map(|pod| self.pod(&pod.unpack(), attached)).collect()
    }

    /// Whether the labels of `object` meet all `requirements`. For `Endpoints` and an `EndpointSlice`, the
    /// labels of their service are tested instead.
    fn is_chosen(&self, role: Role, object: &PackedObject, requirements: &[LabelRequirement]) -> bool {
        let service = match role {
            _ if requirements.is_empty() => return true,
            Role::Endpoints => Some(&*object.name),
            Role::EndpointSlice => Some(object.labels.get("kubernetes.io/service-name").unwrap_or_default()),
            _ => None,
        };
        // `None` means that the object itself is tested, and `Some(None)` that its service is unknown, which
        // counts as having no labels.
        let service = service.map(|name| self.packed(Resource::Services, &object.namespace, name));
        let selected = service.as_ref().map_or(Some(object), Option::as_deref);
        requirements.iter().all(|requirement| {
            let value = selected.and_then(|selected| selected.labels.get(&requirement.key));
            let is_listed = requirement.values.iter().any(|listed| Some(listed.as_str()) == value);
            match requirement.operator.as_str() {
                "In" => is_listed,
                "NotIn" => !is_listed,
                "Exists" => value.is_some(),
                _ => value.is_none(),
            }
        })
    }

    /// The target of a pod, with facts that Prometheus has no labels for. Facts about the node and the
    /// cluster are available only if nodes and namespaces are watched.
    pub fn with_pod_facts(&self, target: &Labels) -> Labels {
        let meta = |name: &str| target.get(&format!("__meta_kubernetes_{name}")).unwrap_or_default();
        let pod = self.get(Resource::Pods, meta("namespace"), meta("pod_name")).unwrap_or_default();
        let uid = |resource, name| self.get(resource, "", name).unwrap_or_default()["metadata"]["uid"].take();
        let mut labels = LabelsBuilder::from(target.as_ref());
        for (name, value) in [
            ("pod_start_time", &pod["status"]["startTime"]),
            ("pod_hostname", &pod["spec"]["hostname"]),
            ("pod_controller_uid", controller(&pod).map_or(&Value::Null, |owner| &owner["uid"])),
            ("node_uid", &uid(Resource::Nodes, meta("pod_node_name"))),
            // A cluster has no object of its own, so this namespace stands for it.
            ("cluster_uid", &uid(Resource::Namespaces, "kube-system")),
        ] {
            if let Some(value) = value.as_str() {
                labels.set(&format!("__meta_kubernetes_{name}"), value);
            }
        }
        labels.build()
    }

    /// Returns a pod's target with the labels and annotations of the pod, its namespace and its node added as JSON. This preserves the
    /// original names, whose dots and slashes are lost in label names.
    pub fn with_original_names(&self, target: &Labels) -> Labels {
        let meta = |name: &str| target.get(&format!("__meta_kubernetes_{name}")).unwrap_or_default();
        let names = |resource: Resource, namespace: &str, name: &str| {
            let object = self.get(resource, namespace, name).unwrap_or_default();
            json!({"labels": object["metadata"]["labels"], "annotations": object["metadata"]["annotations"]})
        };
        let names = json!({
            "pod": names(Resource::Pods, meta("namespace"), meta("pod_name")),
            "namespace": names(Resource::Namespaces, "", meta("namespace")),
            "node": names(Resource::Nodes, "", meta("pod_node_name")),
        });
        LabelsBuilder::from(target.as_ref())
            .set("__meta_kubernetes_original_names", &names.to_string())
            .build()
    }

    /// Labels of an object in a namespace.
    pub fn common(&self, object: &Value, role: Role) -> MetaLabels {
        let mut labels = MetaLabels::new("__meta_kubernetes_");
        let metadata = &object["metadata"];
        labels.set_json("namespace", &metadata["namespace"]);
        add_metadata(&mut labels, metadata, role.name(), true);
        if let Some(namespace) = self.get(Resource::Namespaces, "", &json_text(&metadata["namespace"])) {
            add_metadata(&mut labels, &namespace["metadata"], "namespace", false);
        }
        labels
    }

    fn node(&self, node: &Value, _: &KubernetesMetadataConfig) -> Vec<Labels> {
        let mut labels = MetaLabels::new("__meta_kubernetes_");
        let metadata = &node["metadata"];
        let status = &node["status"];
        add_metadata(&mut labels, metadata, "node", true);
        labels.set_json("node_provider_id", &node["spec"]["providerID"]);
        for condition in items(&status["conditions"]) {
            let kind = json_text(&condition["type"]);
            let state = json_text(&condition["status"]);
            labels.set(&format!("node_condition_{}", kind.to_lowercase()), &state.to_lowercase());
        }
        let address_of = |kind: &str| {
            let address = items(&status["addresses"]).find(|address| address["type"] == kind)?;
            Some(json_text(&address["address"]))
        };
        let Some(address) = NODE_ADDRESSES.iter().find_map(|kind| address_of(kind)) else {
            return Vec::new();
        };
        for address in items(&status["addresses"]) {
            let kind = json_text(&address["type"]);
            labels.set(&format!("node_address_{kind}"), &address_of(&kind).unwrap_or_default());
        }
        let port = json_text(&status["daemonEndpoints"]["kubeletEndpoint"]["Port"]);
        labels
            .set_address(&host_and_port(&address, &port))
            .set_plain("instance", &json_text(&metadata["name"]));
        vec![labels.build()]
    }

    fn service(&self, service: &Value, _: &KubernetesMetadataConfig) -> Vec<Labels> {
        let metadata = &service["metadata"];
        let spec = &service["spec"];
        let mut common = self.common(service, Role::Service);
        let kind = json_text(&spec["type"]);
        common.set("service_type", &kind);
        match kind.as_str() {
            "ExternalName" => common.set_json("service_external_name", &spec["externalName"]),
            _ => common.set_json("service_cluster_ip", &spec["clusterIP"]),
        };
        if kind == "LoadBalancer" {
            let addresses =
                items(&service["status"]["loadBalancer"]["ingress"]).map(|entry| json_text(&entry["ip"]));
            let addresses: Vec<_> = addresses.filter(|address| !address.is_empty()).collect();
            if addresses.is_empty() {
                common.set_json("service_loadbalancer_ip", &spec["loadBalancerIP"])
            } else {
                common.set("service_loadbalancer_ip", &addresses.join(","))
            };
        }
        let host = format!("{}.{}.svc", json_text(&metadata["name"]), json_text(&metadata["namespace"]));
        let targets = items(&spec["ports"]).map(|port| {
            let number = json_text(&port["port"]);
            let mut labels = common.clone();
            labels
                .set_address(&format!("{host}:{number}"))
                .set("service_port_number", &number)
                .set_json("service_port_name", &port["name"])
                .set_json("service_port_protocol", &port["protocol"]);
            labels.build()
        });
        targets.collect()
    }

    fn ingress(&self, ingress: &Value, _: &KubernetesMetadataConfig) -> Vec<Labels> {
        let spec = &ingress["spec"];
        let mut common = self.common(ingress, Role::Ingress);
        common.set_json("ingress_class_name", &spec["ingressClassName"]);
        let secured: Vec<_> =
            items(&spec["tls"]).flat_map(|tls| items(&tls["hosts"])).map(json_text).collect();
        let mut found = Vec::new();
        for rule in items(&spec["rules"]) {
            let host = json_text(&rule["host"]);
            let is_secured = secured.iter().any(|pattern| matches_host(pattern, &host));
            let paths = items(&rule["http"]["paths"]).map(|path| json_text(&path["path"]));
            let mut paths: Vec<_> =
                paths.map(|path| if path.is_empty() { "/".to_owned() } else { path }).collect();
            if rule["http"].is_null() {
                paths.push("/".to_owned());
            }
            for path in paths {
                let mut labels = common.clone();
                labels
                    .set_address(&host)
                    .set("ingress_scheme", if is_secured { "https" } else { "http" })
                    .set("ingress_host", &host)
                    .set("ingress_path", &path);
                found.push(labels.build());
            }
        }
        found
    }

    fn pod(&self, pod: &Value, attached: &KubernetesMetadataConfig) -> Vec<Labels> {
        let address = json_text(&pod["status"]["podIP"]);
        if address.is_empty() && !self.is_for_logs {
            return Vec::new();
        }
        let mut common = self.common(pod, Role::Pod);
        self.add_pod(&mut common, pod, attached);
        if attached.node {
            self.add_node(&mut common, &json_text(&pod["spec"]["nodeName"]));
        }
        let mut found = Vec::new();
        for (container, is_init) in containers(pod) {
            let statuses = if is_init { "initContainerStatuses" } else { "containerStatuses" };
            let status = items(&pod["status"][statuses]).find(|status| status["name"] == container["name"]);
            let mut labels = common.clone();
            labels.set(
                "pod_container_id",
                &status.map(|status| json_text(&status["containerID"])).unwrap_or_default(),
            );
            let mut has_ports = false;
            for port in items(&container["ports"]) {
                has_ports = true;
                let mut labels = labels.clone();
                labels.set_address(&host_and_port(&address, &json_text(&port["containerPort"])));
                add_container(&mut labels, container, Some(port), is_init);
                found.push(labels.build());
            }
            if !has_ports {
                add_container(&mut labels, container, None, is_init);
                found.push(labels.set_address(&address).build());
            }
        }
        found
    }

    /// Adds the labels of a pod besides its namespace and metadata.
    pub fn add_pod(&self, labels: &mut MetaLabels, pod: &Value, attached: &KubernetesMetadataConfig) {
        let metadata = &pod["metadata"];
        let status = &pod["status"];
        let ready = items(&status["conditions"]).find(|condition| condition["type"] == "Ready");
        let ready =
            ready.map_or("unknown".to_owned(), |condition| json_text(&condition["status"]).to_lowercase());
        labels
            .set_json("pod_ip", &status["podIP"])
            .set("pod_ready", &ready)
            .set_json("pod_phase", &status["phase"])
            .set_json("pod_node_name", &pod["spec"]["nodeName"])
            .set_json("pod_host_ip", &status["hostIP"])
            .set_json("pod_uid", &metadata["uid"]);
        let Some(owner) = controller(pod) else { return };
        labels
            .set_json("pod_controller_kind", &owner["kind"])
            .set_json("pod_controller_name", &owner["name"]);
        let owner_of = |resource| {
            let object =
                self.get(resource, &json_text(&metadata["namespace"]), &json_text(&owner["name"]))?;
            controller(&object).cloned()
        };
        match owner["kind"].as_str() {
            Some("ReplicaSet") => {
                let deployment =
                    owner_of(Resource::ReplicaSets).filter(|owner| owner["kind"] == "Deployment");
                labels.set_json("pod_deployment_name", &deployment.unwrap_or_default()["name"]);
            }
            Some("Job") => {
                if attached.job {
                    labels.set_json("pod_job_name", &owner["name"]);
                }
                let cronjob = owner_of(Resource::Jobs).filter(|owner| owner["kind"] == "CronJob");
                labels.set_json("pod_cronjob_name", &cronjob.unwrap_or_default()["name"]);
            }
            _ => {}
        }
    }

    /// Adds the labels of the node `name`.
    pub fn add_node(&self, labels: &mut MetaLabels, name: &str) {
        if let Some(node) = self.get(Resource::Nodes, "", name) {
            add_metadata(labels, &node["metadata"], "node", true);
        }
    }
}

/// Adds the labels for a pod's container and, if given, for one of its ports.
pub fn add_container(labels: &mut MetaLabels, container: &Value, port: Option<&Value>, is_init: bool) {
    labels
        .set_json("pod_container_name", &container["name"])
        .set_json("pod_container_image", &container["image"])
        .set("pod_container_init", if is_init { "true" } else { "false" });
    if let Some(port) = port {
        labels
            .set_json("pod_container_port_name", &port["name"])
            .set_json("pod_container_port_number", &port["containerPort"])
            .set_json("pod_container_port_protocol", &port["protocol"]);
    }
}

/// Whether a host name matches a pattern such as `*.example.org`.
fn matches_host(pattern: &str, host: &str) -> bool {
    let without_first = |name: &str| name.split_once('.').map(|(_, rest)| rest.to_owned());
    pattern == host || (pattern.starts_with("*.") && without_first(pattern) == without_first(host))
}
