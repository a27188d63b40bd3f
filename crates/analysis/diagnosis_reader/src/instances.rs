//! Identifies the process that sent a stream, from the stream's labels. It works for any signal.

use model::LabelsRef;
use model::service::{self, first_value};

pub const POD: [&str; 3] = ["k8s_pod_name", "pod", "pod_name"];
pub const INSTANCE: [&str; 6] =
    ["k8s_pod_name", "pod", "pod_name", "service_instance_id", "instance", "host_name"];
pub const NODE: [&str; 6] =
    ["k8s_node_name", "node", "kubernetes_node", "node_name", "nodename", "kubernetes_node_name"];
const HOST: [&str; 3] = ["host_name", "host", "hostname"];
pub const ZONE: [&str; 5] = [
    "cloud_availability_zone",
    "availability_zone",
    "zone",
    "topology_kubernetes_io_zone",
    "label_topology_kubernetes_io_zone",
];

/// The characters that Kubernetes uses for the random parts in pod names. It leaves out vowels.
const RANDOM_CHARACTERS: &str = "bcdfghjklmnpqrstvwxz0123456789";

pub fn instance(labels: LabelsRef<'_>) -> Option<&str> {
    first_value(labels, &INSTANCE)
}

/// Returns the name and value of the label that identifies a process. Without an instance label, the host or
/// node label is used, which assumes that a service has one process on each host.
pub fn process_pair(labels: LabelsRef<'_>) -> Option<(&str, &str)> {
    INSTANCE.iter().chain(&HOST).chain(&NODE).find_map(|name| service::pair(labels, name))
}

pub fn process(labels: LabelsRef<'_>) -> Option<&str> {
    process_pair(labels).map(|(_, name)| name)
}

/// The host on which the process runs. The host name and the address of a pod identify the pod, and not its host.
pub fn node(labels: LabelsRef<'_>) -> Option<&str> {
    first_value(labels, &NODE).or_else(|| match first_value(labels, &POD) {
        Some(pod) => first_value(labels, &HOST).filter(|host| *host != pod),
        None => first_value(labels, &HOST)
            .or_else(|| Some(first_value(labels, &["instance"])?.rsplit_once(':')?.0)),
    })
}

/// All names that a stream has for its process, except `host_name`.
pub fn instances(labels: LabelsRef<'_>) -> impl Iterator<Item = &str> {
    INSTANCE[..5].iter().filter_map(move |name| first_value(labels, &[name]))
}

/// Name of the Deployment, StatefulSet, DaemonSet or CronJob of a pod. For example, `api-7d9f8b6c5d-x2k4p`
/// gives `api`, and `db-0` gives `db`.
pub fn workload(pod: &str) -> &str {
    let is_random = |part: &str| part.chars().all(|character| RANDOM_CHARACTERS.contains(character));
    let Some((owner, last)) = pod.rsplit_once('-') else { return pod };
    if last.len() == 5 && is_random(last) {
        let replica_set =
            owner.rsplit_once('-').filter(|(_, hash)| (6..=10).contains(&hash.len()) && is_random(hash));
        return replica_set.map_or(owner, |(name, _)| name);
    }
    if last.bytes().all(|byte| byte.is_ascii_digit()) { owner } else { pod }
}
