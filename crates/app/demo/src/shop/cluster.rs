//! The Kubernetes cluster of the shop, as kube-state-metrics and cAdvisor report it.

use super::story::{Moment, Pod};
use super::{Random, SERVICES, Sample};

const NODES: [&str; 2] = ["node-1", "node-2"];
const MIB: f64 = 1_048_576.0;
const MEMORY_LIMIT_BYTES: f64 = 512.0 * MIB;

/// The metric whose value is the time of the demo's first start. A later start reads it and continues the same story.
pub const ORIGIN_METRIC: &str = "kube_namespace_created";

/// All series at `moment` of a demo that was first started at `origin`.
pub fn samples(origin: i64, moment: Moment) -> Vec<Sample> {
    let mut samples = vec![state(ORIGIN_METRIC, &[("namespace", "shop")], origin as f64)];
    for node in NODES {
        let mut add = |name, more: &[(&'static str, &str)], value| {
            samples.push(state(name, &[&[("node", node)], more].concat(), value));
        };
        add("kube_node_info", &[], 1.0);
        add("kube_node_spec_unschedulable", &[], 0.0);
        add("kube_node_status_condition", &[("condition", "Ready"), ("status", "true")], 1.0);
        add("kube_node_status_allocatable", &[("resource", "cpu"), ("unit", "core")], 2.0);
        add("kube_node_status_allocatable", &[("resource", "memory"), ("unit", "byte")], 4096.0 * MIB);
    }
    for (at, service) in SERVICES.into_iter().enumerate() {
        let pod = moment.pod(service);
        let node = node_of(service);
        add_state(&mut samples, &pod, node, moment);
        let mut random = Random(moment.second as u64 ^ ((at as u64) << 40));
        let usual_bytes = (140 + 25 * at as i64 + random.in_range(0..6)) as f64 * MIB;
        let leaked_share = if service == "stock" { moment.leaked_share() } else { 0.0 };
        let bytes = usual_bytes + leaked_share * (MEMORY_LIMIT_BYTES - usual_bytes);
        // The noise is less than the growth between two samples, so the counter never falls.
        let age_s = (moment.second - origin + super::PAST_S + random.in_range(0..3)) as f64;
        let labels = [("namespace", "shop"), ("pod", &pod.name), ("container", service), ("node", node)];
        let usage = |name, value| sample(name, "kubelet", &labels, value);
        samples.push(usage("container_memory_working_set_bytes", bytes));
        samples.push(usage("container_cpu_usage_seconds_total", age_s * (0.12 - 0.02 * at as f64)));
    }
    samples
}

/// The node on which the pods of `service` run.
pub fn node_of(service: &str) -> &'static str {
    NODES[SERVICES.iter().position(|name| *name == service).unwrap_or(0) % NODES.len()]
}

fn add_state(samples: &mut Vec<Sample>, pod: &Pod, node: &str, moment: Moment) {
    let service = pod.service;
    let ready = f64::from(u8::from(!moment.is_down(pod.service)));
    let mut add = |name, more: &[(&'static str, &str)], value| {
        samples.push(state(name, &[&[("namespace", "shop")], more].concat(), value));
    };
    add("kube_deployment_spec_replicas", &[("deployment", service)], 1.0);
    add("kube_deployment_status_replicas_available", &[("deployment", service)], ready);
    let owner = [("replicaset", &*pod.replica_set), ("owner_kind", "Deployment"), ("owner_name", service)];
    add("kube_replicaset_owner", &owner, 1.0);

    let name = ("pod", pod.name.as_str());
    let container = ("container", service);
    add("kube_pod_info", &[name, ("node", node)], 1.0);
    add("kube_pod_owner", &[name, ("owner_kind", "ReplicaSet"), ("owner_name", &pod.replica_set)], 1.0);
    add("kube_pod_status_phase", &[name, ("phase", "Running")], 1.0);
    add("kube_pod_status_ready", &[name, ("condition", "true")], ready);
    for (resource, requested, limit) in [("cpu", 0.2, 1.0), ("memory", 256.0 * MIB, MEMORY_LIMIT_BYTES)] {
        add("kube_pod_container_resource_requests", &[name, container, ("resource", resource)], requested);
        add("kube_pod_container_resource_limits", &[name, container, ("resource", resource)], limit);
    }
    let killed = moment.last_oom_kill().filter(|_| service == "stock");
    let restarts = killed.map_or(0, |_| moment.oom_kills());
    add("kube_pod_container_status_restarts_total", &[name, container], restarts as f64);
    if let Some(second) = killed {
        let reason = [name, container, ("reason", "OOMKilled")];
        add("kube_pod_container_status_last_terminated_reason", &reason, 1.0);
        add("kube_pod_container_status_last_terminated_exitcode", &[name, container], 137.0);
        add("kube_pod_container_status_last_terminated_timestamp", &[name, container], second as f64);
    }
}

fn state(name: &'static str, labels: &[(&'static str, &str)], value: f64) -> Sample {
    sample(name, "kube-state-metrics", labels, value)
}

fn sample(name: &'static str, job: &str, labels: &[(&'static str, &str)], value: f64) -> Sample {
    let labels = labels.iter().copied().chain([("job", job)]);
    (name, labels.map(|(name, value)| (name, value.to_owned())).collect(), value)
}
