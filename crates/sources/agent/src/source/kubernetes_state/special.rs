//! Metrics that no row of a table can describe. Each function gets an item and its object.

use super::metric::{Point, entries, field, items, number, text};
use super::object::map_point;
use serde_json::Value;

/// Reasons of pods that have a series of their own; any other is `Other`.
const POD_REASONS: [&str; 8] = [
    "Evicted",
    "NodeAffinity",
    "NodeLost",
    "PreemptionByScheduler",
    "SchedulingGated",
    "Shutdown",
    "TerminationByKubelet",
    "UnexpectedAdmissionError",
];
const DISRUPTION_REASONS: [&str; 5] = [
    "PreemptionByScheduler",
    "DeletionByTaintManager",
    "EvictionByEvictionAPI",
    "DeletionByPodGC",
    "TerminationByKubelet",
];
const JOB_REASONS: [&str; 3] = ["BackoffLimitExceeded", "DeadlineExceeded", "Evicted"];

/// Returns a series for each owner. An object without an owner gets one too, by which rules find bare pods.
pub fn owners(_: &Value, object: &Value) -> Vec<Point> {
    let owners = items(object, "metadata.ownerReferences");
    if owners.is_empty() {
        return vec![Point::new(&[], 1.0)];
    }
    let point = |owner: &Value| {
        let is_controller = if owner["controller"] == true { "true" } else { "false" };
        let kind = text(&owner["kind"]);
        let name = text(&owner["name"]);
        Point::new(
            &[("owner_kind", &kind), ("owner_name", &name), ("owner_is_controller", is_controller)],
            1.0,
        )
    };
    owners.into_iter().map(point).collect()
}

pub fn ip_family(address: &Value, _: &Value) -> Vec<Point> {
    let family = if text(&address["ip"]).contains(':') { "6" } else { "4" };
    vec![Point::new(&[("ip_family", family)], 1.0)]
}

/// Finds the item at `path` in `pod` that has the same name as `status`.
fn specification<'v>(status: &Value, pod: &'v Value, path: &str) -> Option<&'v Value> {
    items(pod, path).into_iter().find(|container| container["name"] == status["name"])
}

pub fn container_spec(status: &Value, pod: &Value) -> Vec<Point> {
    let found = specification(status, pod, "spec.containers");
    found.map(|spec| Point::new(&[("image_spec", &text(&spec["image"]))], 1.0)).into_iter().collect()
}

pub fn init_container_spec(status: &Value, pod: &Value) -> Vec<Point> {
    let Some(spec) = specification(status, pod, "spec.initContainers") else { return Vec::new() };
    let image = text(&spec["image"]);
    let policy = text(&spec["restartPolicy"]);
    vec![Point::new(&[("image_spec", &image), ("restart_policy", &policy)], 1.0)]
}

fn claim(volume: &Value, pod: &Value, is_so: bool) -> Vec<Point> {
    let (name, is_ephemeral) = match volume["persistentVolumeClaim"]["claimName"].as_str() {
        Some(name) => (name.to_owned(), "false"),
        None if volume["ephemeral"].is_null() => return Vec::new(),
        None => (format!("{}-{}", text(&pod["metadata"]["name"]), text(&volume["name"])), "true"),
    };
    vec![Point::flag(&[("persistentvolumeclaim", &name), ("ephemeral", is_ephemeral)], is_so)]
}

pub fn claim_info(volume: &Value, pod: &Value) -> Vec<Point> {
    claim(volume, pod, true)
}

pub fn claim_readonly(volume: &Value, pod: &Value) -> Vec<Point> {
    claim(volume, pod, volume["persistentVolumeClaim"]["readOnly"] == true)
}

pub fn pod_reasons(_: &Value, pod: &Value) -> Vec<Point> {
    let paths =
        ["status.reason", "status.conditions.reason", "status.containerStatuses.state.terminated.reason"];
    let given: Vec<&Value> = paths.iter().flat_map(|path| items(pod, path)).collect();
    let known = POD_REASONS.into_iter().filter(|reason| given.iter().any(|given| *given == reason));
    let other = pod["status"]["reason"].as_str().filter(|reason| !POD_REASONS.contains(reason));
    known.chain(other.map(|_| "Other")).map(|reason| Point::new(&[("reason", reason)], 1.0)).collect()
}

/// Returns the rolling update limit `name` as a number of pods. A percentage refers to the replicas, and is
/// rounded with `round`.
fn rolling_update(deployment: &Value, name: &str, round: fn(f64) -> f64) -> Vec<Point> {
    let given = &deployment["spec"]["strategy"]["rollingUpdate"][name];
    let share = || {
        let percent: f64 = given.as_str()?.strip_suffix('%')?.parse().ok()?;
        Some(round(percent * deployment["spec"]["replicas"].as_f64()? / 100.0))
    };
    given.as_f64().or_else(share).map(|pods| Point::new(&[], pods)).into_iter().collect()
}

pub fn max_unavailable(_: &Value, deployment: &Value) -> Vec<Point> {
    rolling_update(deployment, "maxUnavailable", f64::floor)
}

pub fn max_surge(_: &Value, deployment: &Value) -> Vec<Point> {
    rolling_update(deployment, "maxSurge", f64::ceil)
}

/// Returns a 0/1 series for each known failure reason, plus the number of failed pods if no known reason
/// applies.
pub fn job_failures(_: &Value, job: &Value) -> Vec<Point> {
    let failed = job["status"]["failed"].as_f64().unwrap_or(0.0);
    let mut points = Vec::new();
    if failed > 0.0 {
        for condition in items(job, "status.conditions[type=Failed]") {
            points.extend(
                JOB_REASONS.map(|reason| Point::flag(&[("reason", reason)], condition["reason"] == reason)),
            );
        }
    }
    if points.iter().all(|point| point.value == 0.0) {
        points.push(Point::new(&[], failed));
    }
    points
}

/// Returns the target or the current value of an autoscaler's metric, depending on whether the item comes
/// from its spec or its status.
pub fn scaling_metric(metric: &Value, _: &Value) -> Vec<Point> {
    let Some((_, source)) = entries(metric).find(|(_, source)| source.is_object()) else { return Vec::new() };
    let name = text(source.get("name").unwrap_or(&source["metric"]["name"]));
    let values = source.get("target").unwrap_or(&source["current"]);
    let container = text(&source["container"]);
    let types = [("value", "value"), ("average", "averageValue"), ("utilization", "averageUtilization")];
    let points = types.iter().filter_map(|(kind, key)| {
        let labels = [("metric_name", &*name), ("metric_target_type", *kind), ("container", &*container)];
        Some(Point::new(&labels, number(&values[key])?))
    });
    points.collect()
}

pub fn roles(_: &Value, node: &Value) -> Vec<Point> {
    let names = entries(&node["metadata"]["labels"]).map(|(name, _)| name);
    let roles = names.filter_map(|name| name.strip_prefix("node-role.kubernetes.io/"));
    roles.map(|role| Point::new(&[("role", role)], 1.0)).collect()
}

pub fn quota(_: &Value, quota: &Value) -> Vec<Point> {
    let of_type = |kind: &'static str| {
        entries(&quota["status"][kind]).filter_map(move |(name, amount)| {
            Some(Point::new(&[("resource", name), ("type", kind)], number(amount)?))
        })
    };
    of_type("hard").chain(of_type("used")).collect()
}

pub fn ingress_class(_: &Value, ingress: &Value) -> Vec<Point> {
    let annotated = ingress["metadata"]["annotations"]["kubernetes.io/ingress.class"].as_str();
    let class = annotated.or(ingress["spec"]["ingressClassName"].as_str()).unwrap_or("_default");
    vec![Point::new(&[("ingressclass", class)], 1.0)]
}

pub fn ingress_paths(rule: &Value, _: &Value) -> Vec<Point> {
    let labels = [
        ("path", "path"),
        ("path_type", "pathType"),
        ("service_name", "backend.service.name"),
        ("service_port", "backend.service.port.number"),
        // A port has a number or a name, and empty labels are left out.
        ("service_port", "backend.service.port.name"),
        ("resource_api_group", "backend.resource.apiGroup"),
        ("resource_kind", "backend.resource.kind"),
        ("resource_name", "backend.resource.name"),
    ];
    let point = |path: &Value| Point {
        labels: labels.iter().map(|(name, at)| ((*name).into(), text(field(path, at)).into())).collect(),
        value: 1.0,
    };
    items(rule, "http.paths").into_iter().map(point).collect()
}

/// Like [`owners`], for the kinds whose series do not say which owner is the controller.
pub fn owner_names(item: &Value, object: &Value) -> Vec<Point> {
    let mut points = owners(item, object);
    points.iter_mut().for_each(|point| point.labels.retain(|(name, _)| name != "owner_is_controller"));
    points
}

pub fn is_true(condition: &Value, _: &Value) -> Vec<Point> {
    vec![Point::flag(&[], condition["status"] == "True")]
}

pub fn disruption_reason(condition: &Value, _: &Value) -> Vec<Point> {
    let reason = condition["reason"].as_str().filter(|reason| DISRUPTION_REASONS.contains(reason));
    vec![Point::new(&[("reason", reason.unwrap_or("Other"))], 1.0)]
}

/// Returns the name of a pod's resource claim. For a claim that was created from a template, the name is in
/// the pod's status.
pub fn resource_claim(claim: &Value, pod: &Value) -> Vec<Point> {
    let named = specification(claim, pod, "status.resourceClaimStatuses").unwrap_or(claim);
    vec![Point::new(&[("resourceclaim_name", &text(&named["resourceClaimName"]))], 1.0)]
}

/// Returns the storage class of a volume claim. As in Kubernetes, the deprecated annotation takes precedence
/// over the field.
pub fn claim_class(spec: &Value, claim: &Value) -> Vec<Point> {
    let annotated = claim["metadata"]["annotations"].get("volume.beta.kubernetes.io/storage-class");
    vec![Point::new(&[("storageclass", &text(annotated.unwrap_or(&spec["storageClassName"])))], 1.0)]
}

pub fn fibre_channel(spec: &Value, _: &Value) -> Vec<Point> {
    let joined = |path| items(spec, path).into_iter().map(text).collect::<Vec<_>>().join(",");
    vec![Point::new(&[("fc_wwids", &joined("fc.wwids")), ("fc_target_wwns", &joined("fc.targetWWNs"))], 1.0)]
}

pub fn limit_range(limit: &Value, _: &Value) -> Vec<Point> {
    let of_constraint = |constraint: &'static str| {
        entries(&limit[constraint]).filter_map(move |(name, amount)| {
            Some(Point::new(&[("resource", name), ("constraint", constraint)], number(amount)?))
        })
    };
    ["min", "max", "default", "defaultRequest", "maxLimitRequestRatio"]
        .into_iter()
        .flat_map(of_constraint)
        .collect()
}

/// Bytes of a certificate, which the API has in base64.
pub fn certificate_length(_: &Value, request: &Value) -> Vec<Point> {
    let bytes = text(&request["status"]["certificate"]).trim_end_matches('=').len() * 3 / 4;
    vec![Point::new(&[], bytes as f64)]
}

pub fn attachment_metadata(_: &Value, attachment: &Value) -> Vec<Point> {
    vec![map_point("metadata", entries(&attachment["status"]["attachmentMetadata"]))]
}
