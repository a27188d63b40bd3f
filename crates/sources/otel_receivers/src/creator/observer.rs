//! The extension `k8s_observer`: the endpoints of pods, nodes and services, with the variables that rules see.

use crate::json::{container_id, items, named, text};
use crate::settings::{ApiAccess, host_port};
use config::keys::Keys;
use kubernetes::ObjectQuery;
use serde_json::{Value, json};

/// Returns the name and the variables of each endpoint of an object.
type Endpoints = fn(&Value) -> Vec<(String, Value)>;

/// Types of the addresses of a node in the order of preference, with their variables.
const ADDRESSES: [(&str, &str); 5] = [
    ("InternalIP", "internal_ip"),
    ("InternalDNS", "internal_dns"),
    ("Hostname", "hostname"),
    ("ExternalIP", "external_ip"),
    ("ExternalDNS", "external_dns"),
];

pub struct Observer {
    pub access: ApiAccess,
    pub queries: Vec<(ObjectQuery, Endpoints)>,
}

impl Observer {
    pub fn read(keys: &Keys) -> Self {
        let node = keys.text("node").filter(|node| !node.is_empty());
        let namespaces = keys.texts("namespaces");
        let kinds: [(_, _, Endpoints); 3] = [
            ("pods", Some("spec.nodeName"), of_pod),
            ("nodes", Some("metadata.name"), of_node),
            ("services", None, of_service),
        ];
        let mut queries = Vec::new();
        for (plural, node_field, endpoints) in kinds {
            if keys.flag(&format!("observe_{plural}")).unwrap_or(plural == "pods") {
                let field_selector = node_field
                    .zip(node.as_ref())
                    .map(|(field, node)| format!("{field}={node}"))
                    .unwrap_or_default();
                let namespaces = if plural == "nodes" { Vec::new() } else { namespaces.clone() };
                queries.push((
                    ObjectQuery { field_selector, namespaces, ..ObjectQuery::new("v1", plural) },
                    endpoints,
                ));
            }
        }
        keys.only(
            "observe_ingresses",
            &false.into(),
            "the agent observes only pods, nodes and services; remove the key",
        );
        if queries.is_empty() {
            keys.refuse("observe_pods", "enable observe_pods, observe_nodes or observe_services");
        }
        Self { access: ApiAccess::read(keys), queries }
    }
}

fn metadata(object: &Value) -> Value {
    let metadata = &object["metadata"];
    let [labels, annotations] =
        ["labels", "annotations"].map(|key| metadata[key].as_object().cloned().unwrap_or_default());
    let [uid, name, namespace] = ["uid", "name", "namespace"].map(|key| text(&metadata[key]));
    json!({"uid": uid, "name": name, "namespace": namespace, "labels": labels, "annotations": annotations})
}

/// Adds the variables that all endpoints have. `suffix` tells the endpoints of one object apart.
fn endpoint(object: &Value, suffix: &str, kind: &str, host: &str, mut variables: Value) -> (String, Value) {
    let [uid, name, namespace] = ["uid", "name", "namespace"].map(|key| text(&object["metadata"][key]));
    variables["endpoint"] =
        variables.get("port").map_or_else(|| host.to_owned(), |port| host_port(host, port)).into();
    variables["id"] = format!("k8s_observer/{uid}{suffix}").into();
    variables["type"] = kind.into();
    variables["host"] = host.into();
    (format!("{namespace}/{name}{suffix}").trim_start_matches('/').to_owned(), variables)
}

pub fn of_pod(pod: &Value) -> Vec<(String, Value)> {
    if pod["status"]["phase"] != "Running" {
        return Vec::new();
    }
    let host = text(&pod["status"]["podIP"]);
    let mut endpoints = vec![endpoint(pod, "", "pod", host, metadata(pod))];
    for spec in items(&pod["spec"]["containers"]) {
        let name = text(&spec["name"]);
        let status = named(&pod["status"]["containerStatuses"], &spec["name"]);
        if status["state"]["running"].is_null() {
            continue;
        }
        let container = json!({"pod": metadata(pod), "container_name": name, "container_id": container_id(status), "container_image": spec["image"]});
        for port in items(&spec["ports"]) {
            let mut variables = container.clone();
            let name = text(&port["name"]);
            let number = &port["containerPort"];
            variables["name"] = name.into();
            variables["port"] = number.clone();
            variables["transport"] = port["protocol"].clone();
            endpoints.push(endpoint(pod, &format!("/{name}({number})"), "port", host, variables));
        }
        endpoints.push(endpoint(pod, &format!("/{name}"), "pod.container", host, container));
    }
    endpoints
}

fn of_node(node: &Value) -> Vec<(String, Value)> {
    let mut variables = metadata(node);
    let mut host = None;
    for (kind, name) in ADDRESSES {
        let address = items(&node["status"]["addresses"])
            .iter()
            .rfind(|address| address["type"] == kind)
            .map(|address| text(&address["address"]));
        variables[name] = address.unwrap_or_default().into();
        host = host.or(address);
    }
    variables["kubelet_endpoint_port"] = node["status"]["daemonEndpoints"]["kubeletEndpoint"]["Port"].clone();
    vec![endpoint(node, "", "k8s.node", host.unwrap_or_default(), variables)]
}

fn of_service(service: &Value) -> Vec<(String, Value)> {
    let mut variables = metadata(service);
    variables["cluster_ip"] = text(&service["spec"]["clusterIP"]).into();
    variables["service_type"] = text(&service["spec"]["type"]).into();
    let host = format!("{}.{}.svc.cluster.local", text(&variables["name"]), text(&variables["namespace"]));
    vec![endpoint(service, "", "k8s.service", &host, variables)]
}
