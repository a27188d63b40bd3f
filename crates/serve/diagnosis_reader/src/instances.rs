//! Reads from the labels of a stream of any signal which process sent it.

use model::LabelsRef;
use model::service::first_value;

pub const POD: [&str; 3] = ["k8s_pod_name", "pod", "pod_name"];
pub const INSTANCE: [&str; 6] =
    ["k8s_pod_name", "pod", "pod_name", "service_instance_id", "instance", "host_name"];

/// Characters of the random parts of the names of pods. Kubernetes leaves out vowels.
const RANDOM_CHARACTERS: &str = "bcdfghjklmnpqrstvwxz0123456789";

pub fn instance(labels: LabelsRef<'_>) -> Option<&str> {
    first_value(labels, &INSTANCE)
}

/// All names that a stream has for its process.
pub fn instances(labels: LabelsRef<'_>) -> impl Iterator<Item = &str> {
    INSTANCE[..5].iter().filter_map(move |name| first_value(labels, &[name]))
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
