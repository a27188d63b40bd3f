//! Reads from the labels of a stream of any signal who sent it.

use model::LabelsRef;
use model::span::RESOURCE;

/// Labels that name a service, the surest first. `job` comes last, because one job may report for many services.
const SERVICE: [&str; 5] = ["service_name", "service", "app", "app_kubernetes_io_name", "job"];
pub const POD: [&str; 3] = ["k8s_pod_name", "pod", "pod_name"];
pub const INSTANCE: [&str; 6] =
    ["k8s_pod_name", "pod", "pod_name", "service_instance_id", "instance", "host_name"];
pub const ENVIRONMENT: [&str; 4] =
    ["deployment_environment_name", "deployment_environment", "environment", "env"];
pub const NAMESPACE: [&str; 3] = ["k8s_namespace_name", "service_namespace", "namespace"];

/// Characters of the random parts of the names of pods. Kubernetes leaves out vowels.
const RANDOM_CHARACTERS: &str = "bcdfghjklmnpqrstvwxz0123456789";

/// Whether `label` is `name` in the spelling of any signal: `resource.k8s.pod.name` and `k8s.pod.name` are `k8s_pod_name`.
pub fn is_named(label: &[u8], name: &str) -> bool {
    let label = label.strip_prefix(RESOURCE.as_bytes()).unwrap_or(label);
    label.len() == name.len()
        && label.iter().zip(name.bytes()).all(|(a, b)| *a == b || (*a, b) == (b'.', b'_'))
}

/// Stored name and value of the label `name`, unless it is empty.
pub fn pair<'a>(labels: LabelsRef<'a>, name: &str) -> Option<(&'a str, &'a str)> {
    let (label, value) = labels.pairs().find(|(label, value)| is_named(label, name) && !value.is_empty())?;
    std::str::from_utf8(label).ok().zip(std::str::from_utf8(value).ok())
}

/// Value of the first of `names` that `labels` have.
pub fn first<'a>(labels: LabelsRef<'a>, names: &[&str]) -> Option<&'a str> {
    names.iter().find_map(|name| pair(labels, name)).map(|(_, value)| value)
}

/// Stored name and value of the label that names the service.
pub fn service_pair(labels: LabelsRef<'_>) -> Option<(&str, &str)> {
    SERVICE.iter().find_map(|name| pair(labels, name))
}

pub fn service(labels: LabelsRef<'_>) -> Option<&str> {
    // The job of OpenTelemetry's metrics begins with the namespace.
    let (label, value) = service_pair(labels)?;
    if label == "job" { value.rsplit('/').next() } else { Some(value) }
}

pub fn instance(labels: LabelsRef<'_>) -> Option<&str> {
    first(labels, &INSTANCE)
}

/// All names that a stream has for its process.
pub fn instances(labels: LabelsRef<'_>) -> impl Iterator<Item = &str> {
    INSTANCE[..5].iter().filter_map(move |name| first(labels, &[name]))
}

/// Labels on which the service of a stream and its place in a filter depend.
pub fn label_names() -> impl Iterator<Item = &'static str> {
    SERVICE.into_iter().chain(ENVIRONMENT).chain(NAMESPACE)
}

/// Name of the Deployment, StatefulSet, DaemonSet or CronJob of a pod.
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
