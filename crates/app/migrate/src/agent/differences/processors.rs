//! Differences of the Collector's processors and connectors, which Alloy has too.

use super::{ALLOY, ALLOY_AND_COLLECTOR, COLLECTOR, Difference, Part};
use serde_json::Value;
use std::collections::BTreeSet;

pub const ROWS: &[Difference] = &[
    Difference::new(
        "Parallel pipelines",
        COLLECTOR,
        "service",
        "If two pipelines lead from one receiver to one exporter with no processor but `batch` and `memory_limiter`, the data is sent \
         once instead of twice.",
    )
    .when(|service, _| has_parallel_pipelines(service)),
    Difference::new(
        "State of tenants",
        ALLOY_AND_COLLECTOR,
        "processor.deltatocumulative processor.tail_sampling",
        "`deltatocumulative` and `tail_sampling` keep the streams and traces of different tenants apart. Rate limits of policies count \
         all tenants together.",
    )
    .minor(),
    Difference::new(
        "Accumulated histograms",
        ALLOY_AND_COLLECTOR,
        "processor.deltatocumulative",
        "`deltatocumulative` sends the exemplars of the latest point instead of the first, and leaves out empty buckets at the ends of \
         an exponential histogram.",
    )
    .minor(),
    Difference::new(
        "Time of sampling decisions",
        ALLOY_AND_COLLECTOR,
        "processor.tail_sampling",
        "`tail_sampling` always waits for `decision_wait`, also with `decision_wait_after_root_received`. It decides on waiting traces \
         when the agent stops, also with `drop_pending_traces_on_shutdown`.",
    )
    .when(|sampler, _| {
        sampler.has("decision_wait_after_root_received") || sampler.has("drop_pending_traces_on_shutdown")
    }),
    Difference::new(
        "Inverted policies",
        ALLOY_AND_COLLECTOR,
        "processor.tail_sampling",
        "`invert_match` only negates its own policy, and does not override the others as in older releases. Use a `drop` policy for that.",
    )
    .when(|sampler, _| sampler.mentions(r#""invert_match":true"#) && sampler.items("policies").len() > 1),
    Difference::new(
        "Recorded probabilities",
        ALLOY_AND_COLLECTOR,
        "processor.tail_sampling",
        "`tail_sampling` [records the probability](../../guide/send/sampling.md) of a `probabilistic` policy in the trace state, unless \
         `record_probability` is `false`. The original does so only behind a feature gate.",
    )
    .when(|sampler, _| sampler.mentions(r#""type":"probabilistic""#) && sampler.at("record_probability") != false),
    Difference::new(
        "Items that were sampled before",
        ALLOY_AND_COLLECTOR,
        "processor.probabilistic_sampler",
        "`probabilistic_sampler` also samples items whose earlier threshold is invalid, or conflicts with the mode `hash_seed`, and \
         records the combined probability. The original drops them by default. A log record with the priority 0 is dropped.",
    )
    .minor(),
    Difference::new(
        "Access to pods",
        ALLOY_AND_COLLECTOR,
        "processor.k8sattributes",
        "`k8sattributes` always uses the service account, and remembers deleted pods for two minutes, whatever `auth_type` and \
         `pod_delete_grace_period` say.",
    )
    .when(|pods, _| !matches!(pods.text("auth_type"), "" | "serviceAccount") || pods.has("pod_delete_grace_period")),
    Difference::new(
        "Pod metadata right after the start",
        ALLOY_AND_COLLECTOR,
        "processor.k8sattributes",
        "If the first list of pods does not arrive within `wait_for_metadata_timeout`, the agent logs an error and continues without \
         metadata, where the original fails to start.",
    )
    .when(|pods, _| pods.has("wait_for_metadata")),
    Difference::new(
        "Detected host names",
        ALLOY_AND_COLLECTOR,
        "processor.resourcedetection",
        "The detector `system` runs once, and takes the fully qualified host name from `/etc/hosts` without asking DNS.",
    )
    .when(|detection, _| detection.items("detectors").iter().any(|name| name == "system"))
    .minor(),
    Difference::new(
        "Instance of span metrics",
        ALLOY_AND_COLLECTOR,
        "processor.spanmetrics",
        "The attribute `collector.instance.id` identifies the running agent, so its value differs from the original's.",
    )
    .when(|connector, _| !connector.items("exclude_dimensions").iter().any(|name| name == "collector.instance.id"))
    .minor(),
    Difference::new(
        "Host information",
        ALLOY,
        "processor.host_info",
        "`otelcol.connector.host_info` sends its metric once a minute, whatever `metrics_flush_interval` says. The metric has no scope \
         name and no start time.",
    )
    .minor(),
    Difference::new(
        "Logs of spans",
        ALLOY,
        "processor.spanlogs",
        "`otelcol.connector.spanlogs` writes lists and maps as JSON. It rejects a request whose logs would exceed 64 MiB.",
    )
    .minor(),
];

/// Whether two pipelines of one signal connect the same receiver to the same exporter, with no processors but
/// `batch` and `memory_limiter`.
fn has_parallel_pipelines(service: &Part) -> bool {
    fn names(list: &Value) -> impl Iterator<Item = &str> {
        list.as_array().into_iter().flatten().filter_map(Value::as_str)
    }
    let mut links = BTreeSet::new();
    for (name, pipeline) in service.at("pipelines").as_object().into_iter().flatten() {
        let is_link = |name: &str| matches!(name.split('/').next(), Some("batch" | "memory_limiter"));
        for receiver in names(&pipeline["receivers"]).filter(|_| names(&pipeline["processors"]).all(is_link))
        {
            let signal = name.split('/').next();
            if names(&pipeline["exporters"]).any(|exporter| !links.insert((signal, receiver, exporter))) {
                return true;
            }
        }
    }
    false
}
