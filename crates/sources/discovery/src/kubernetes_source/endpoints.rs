//! Targets for the addresses behind services. The backing pods also get targets for ports that no service exposes.

use super::Role;
use super::targets::{Cluster, add_container, add_metadata, containers, items};
use crate::meta_labels::{MetaLabels, host_and_port};
use config::discovery::KubernetesMetadataConfig;
use kubernetes::Resource;
use model::Labels;
use network::json_text;
use serde_json::Value;
use std::collections::BTreeMap;

/// Collects the targets of one `Endpoints` or `EndpointSlice`.
struct Addresses<'a> {
    cluster: &'a Cluster,
    attached: &'a KubernetesMetadataConfig,
    /// Labels of all targets.
    common: MetaLabels,
    /// The pods behind the addresses, by `NAMESPACE/NAME`, each with the ports that already have a target.
    pods: BTreeMap<String, (Value, Vec<Value>)>,
    found: Vec<Labels>,
}

/// The targets in an object of the kind `Endpoints`.
pub fn of_endpoints(
    cluster: &Cluster,
    endpoints: &Value,
    attached: &KubernetesMetadataConfig,
) -> Vec<Labels> {
    let service = json_text(&endpoints["metadata"]["name"]);
    let common = common(cluster, endpoints, Role::Endpoints, &service);
    let mut addresses = Addresses { cluster, attached, common, pods: BTreeMap::new(), found: Vec::new() };
    for subset in items(&endpoints["subsets"]) {
        for port in items(&subset["ports"]) {
            for (list, ready) in [("addresses", "true"), ("notReadyAddresses", "false")] {
                for address in items(&subset[list]).filter(|address| !is_foreign(cluster, address)) {
                    let mut labels = addresses.common.clone();
                    labels
                        .set_address(&host_and_port(&json_text(&address["ip"]), &json_text(&port["port"])))
                        .set_json("endpoint_port_name", &port["name"])
                        .set_json("endpoint_port_protocol", &port["protocol"])
                        .set("endpoint_ready", ready)
                        .set_json("endpoint_address_target_kind", &address["targetRef"]["kind"])
                        .set_json("endpoint_address_target_name", &address["targetRef"]["name"])
                        .set_json("endpoint_node_name", &address["nodeName"])
                        .set_json("endpoint_hostname", &address["hostname"]);
                    addresses.add(labels, &address["targetRef"], &address["nodeName"], &port["port"]);
                }
            }
        }
    }
    addresses.finish()
}

/// The targets in an object of the kind `EndpointSlice`.
pub fn of_slice(cluster: &Cluster, slice: &Value, attached: &KubernetesMetadataConfig) -> Vec<Labels> {
    let metadata = &slice["metadata"];
    let service = json_text(&metadata["labels"]["kubernetes.io/service-name"]);
    let spec = cluster.get(Resource::Services, &json_text(&metadata["namespace"]), &service);
    if spec.is_some_and(|service| is_second_family(&service["spec"], slice)) {
        return Vec::new();
    }
    let mut common = common(cluster, slice, Role::EndpointSlice, &service);
    common.set_json("endpointslice_address_type", &slice["addressType"]);
    let mut addresses = Addresses { cluster, attached, common, pods: BTreeMap::new(), found: Vec::new() };
    for endpoint in items(&slice["endpoints"]).filter(|endpoint| !is_foreign(cluster, endpoint)) {
        for port in items(&slice["ports"]) {
            for address in items(&endpoint["addresses"]) {
                let labels = slice_labels(&addresses.common, endpoint, port, &json_text(address));
                addresses.add(labels, &endpoint["targetRef"], &endpoint["nodeName"], &port["port"]);
            }
        }
    }
    addresses.finish()
}

/// Whether an address is on the node of another member of the group. The node of its pod takes precedence over its own
/// `nodeName`.
fn is_foreign(cluster: &Cluster, address: &Value) -> bool {
    let reference = &address["targetRef"];
    let [kind, namespace, name] =
        ["kind", "namespace", "name"].map(|key| reference[key].as_str().unwrap_or_default());
    let pod =
        cluster.packed(Resource::Pods, namespace, name).filter(|pod| kind == "Pod" && !pod.node.is_empty());
    cluster
        .group
        .is_foreign(pod.as_ref().map_or(address["nodeName"].as_str().unwrap_or_default(), |pod| &pod.node))
}

/// Whether `slice` belongs to the second IP family of a dual-stack service. It then lists the same pods as
/// the slice of the first family.
fn is_second_family(service: &Value, slice: &Value) -> bool {
    let first = &service["ipFamilies"][0];
    let has_both =
        ["PreferDualStack", "RequireDualStack"].iter().any(|policy| service["ipFamilyPolicy"] == *policy);
    has_both && !first.is_null() && *first != slice["addressType"]
}

fn slice_labels(common: &MetaLabels, endpoint: &Value, port: &Value, address: &str) -> MetaLabels {
    let number = json_text(&port["port"]);
    let conditions = &endpoint["conditions"];
    let mut labels = common.clone();
    labels
        .set_address(&if number.is_empty() { address.to_owned() } else { host_and_port(address, &number) })
        .set_json("endpointslice_port_name", &port["name"])
        .set_json("endpointslice_port_protocol", &port["protocol"])
        .set("endpointslice_port", &number)
        .set_json("endpointslice_port_app_protocol", &port["appProtocol"])
        .set_json("endpointslice_endpoint_conditions_ready", &conditions["ready"])
        .set_json("endpointslice_endpoint_conditions_serving", &conditions["serving"])
        .set_json("endpointslice_endpoint_conditions_terminating", &conditions["terminating"])
        .set_json("endpointslice_endpoint_hostname", &endpoint["hostname"])
        .set_json("endpointslice_endpoint_node_name", &endpoint["nodeName"])
        .set_json("endpointslice_endpoint_zone", &endpoint["zone"])
        .set_json("endpointslice_address_target_kind", &endpoint["targetRef"]["kind"])
        .set_json("endpointslice_address_target_name", &endpoint["targetRef"]["name"]);
    labels
}

/// Labels of the object and of its service.
fn common(cluster: &Cluster, object: &Value, role: Role, service: &str) -> MetaLabels {
    let mut labels = cluster.common(object, role);
    let namespace = json_text(&object["metadata"]["namespace"]);
    if let Some(service) = cluster.get(Resource::Services, &namespace, service) {
        add_metadata(&mut labels, &service["metadata"], "service", true);
    }
    labels
}

impl Addresses<'_> {
    /// Adds an address with its labels. `reference` names the pod or node behind it.
    fn add(&mut self, mut labels: MetaLabels, reference: &Value, node: &Value, port: &Value) {
        if self.attached.node {
            let node = if reference["kind"] == "Node" { &reference["name"] } else { node };
            self.cluster.add_node(&mut labels, &json_text(node));
        }
        let namespace = json_text(&reference["namespace"]);
        let name = json_text(&reference["name"]);
        let pod = match reference["kind"].as_str() {
            Some("Pod") => self.cluster.get(Resource::Pods, &namespace, &name),
            _ => None,
        };
        if let Some(pod) = pod {
            self.add_pod(&mut labels, &pod);
            for (container, is_init) in containers(&pod) {
                if let Some(port) = items(&container["ports"]).find(|own| own["containerPort"] == *port) {
                    add_container(&mut labels, container, Some(port), is_init);
                    break;
                }
            }
            let key = format!("{namespace}/{name}");
            self.pods.entry(key).or_insert_with(|| (pod, Vec::new())).1.push(port.clone());
        }
        self.found.push(labels.build());
    }

    fn add_pod(&self, labels: &mut MetaLabels, pod: &Value) {
        add_metadata(labels, &pod["metadata"], Role::Pod.name(), true);
        self.cluster.add_pod(labels, pod, self.attached);
    }

    /// Adds the ports of pods that no service has, and returns all targets.
    fn finish(mut self) -> Vec<Labels> {
        for (pod, ports) in std::mem::take(&mut self.pods).into_values() {
            let address = json_text(&pod["status"]["podIP"]);
            if address.is_empty() {
                continue;
            }
            for (container, is_init) in containers(&pod) {
                for port in items(&container["ports"]).filter(|port| !ports.contains(&port["containerPort"]))
                {
                    let mut labels = self.common.clone();
                    labels.set_address(&host_and_port(&address, &json_text(&port["containerPort"])));
                    self.add_pod(&mut labels, &pod);
                    add_container(&mut labels, container, Some(port), is_init);
                    self.found.push(labels.build());
                }
            }
        }
        self.found
    }
}
