//! The ways in which the agent's log sources differ from those of Promtail and Alloy.
//!
//! Each row has a title, the original programs, the kinds of component that it concerns, and the text for the
//! user. `when` narrows it to the components whose settings are affected.

use super::{ALLOY, Difference, PROMTAIL, PROMTAIL_AND_ALLOY, Part};
use serde_json::Value;
use std::collections::BTreeSet;

pub const ROWS: &[Difference] = &[
    Difference::new(
        "Several targets for one file",
        PROMTAIL,
        "job",
        "Of several targets of a job that match one file, only the last gets the lines. Set `keep_all_targets: true` to send them for \
         each target, as Promtail does.",
    )
    .when(|job, _| {
        let mut seen = BTreeSet::new();
        !job.has("keep_all_targets") && paths(job).any(|path| !seen.insert(path))
    }),
    Difference::new(
        "Relative paths",
        PROMTAIL,
        "job",
        "A relative `__path__` stays relative in the label `filename`, where Promtail makes it absolute. Write an absolute path to \
         keep Promtail's streams.",
    )
    .when(|job, _| paths(job).any(|path| !path.starts_with(['/', '$']))),
    Difference::new(
        "Tenants in the labels of a source",
        PROMTAIL_AND_ALLOY,
        "job",
        "`__tenant_id__` chooses no tenant in the labels or rules of a source. Set another label, and name it in a `tenant` stage.",
    )
    .when(|job, _| {
        let mut keys = job.keys.as_object().into_iter().flatten();
        keys.any(|(key, value)| key != "pipeline_stages" && value.to_string().contains("\"__tenant_id__\""))
    }),
    Difference::new(
        "Ends of lines",
        PROMTAIL_AND_ALLOY,
        "stage.docker loki.source.kubernetes loki.source.kubernetes_events",
        "Lines of containers lack the final line break that the original keeps, and Kubernetes events lack Alloy's final space.",
    ),
    Difference::new(
        "Discovery of pods",
        PROMTAIL,
        "job",
        "`kubernetes_sd_configs` finds the pods of this node by their log files, and asks the API server only for their labels.",
    )
    .when(|job, _| job.has("kubernetes_sd_configs"))
    .minor(),
    Difference::new(
        "Pods of other nodes",
        ALLOY,
        "loki.source.kubernetes",
        "The agent reads the log files of its own node instead of the API server. Run it on every node, with `/var/log/pods` mounted.",
    ),
    Difference::new(
        "Repeated events",
        ALLOY,
        "loki.source.kubernetes_events",
        "A Kubernetes event with a `series` has the time and count of its latest occurrence. Alloy keeps the first time.",
    )
    .minor(),
    Difference::new(
        "Discovery of containers",
        PROMTAIL,
        "job",
        "`docker_sd_configs` finds the containers of this host in `/var/lib/docker/containers`, not at the daemon. In a container, \
         mount that folder, or use [`docker_source`](docker.md).",
    )
    .when(|job, _| job.items("docker_sd_configs").iter().any(|docker| docker["host"] != "")),
    Difference::new(
        "Stopped containers",
        PROMTAIL,
        "job",
        "`docker_sd_configs` also reads stopped containers. The filter `{name: status, values: [running]}` leaves them out.",
    )
    .when(|job, _| {
        let is_status = |filter: &Value| filter["name"] == "status";
        let mut filters = job.items("docker_sd_configs").iter().filter_map(|docker| docker["filters"].as_array());
        filters.any(|filters| !filters.iter().any(is_status))
    }),
    Difference::new(
        "Added labels of containers",
        PROMTAIL,
        "job",
        "`docker_sd_configs` adds the labels `filename` and `stream`, so each new container starts new streams. The stage \
         `labeldrop: [filename, stream]` removes them.",
    )
    .when(|job, _| job.has("docker_sd_configs") && ["filename", "stream"].iter().any(|label| !removes(job, label))),
    Difference::new(
        "Networks of containers",
        PROMTAIL,
        "job",
        "`docker_sd_configs` sets the network mode, and the name, id and address of a container's first network, only if a `keep` or \
         `drop` rule reads them. It sets no other labels of networks and ports.",
    )
    .when(|job, _| {
        let labels = ["__meta_docker_network_", "__meta_docker_port_", "__meta_docker_container_network_mode"];
        job.has("docker_sd_configs") && labels.iter().any(|label| job.mentions(label))
    }),
    Difference::new(
        "Images of Docker containers",
        ALLOY,
        "job scrape",
        "`discovery.docker` sets `__meta_docker_container_image`, which Alloy lacks, so a rule that reads it takes effect.",
    )
    .when(|job, _| job.mentions("__meta_docker_container_image")),
    Difference::new(
        "Dropped streams of containers",
        ALLOY,
        "job",
        "A stream that the `relabel_rules` of `loki.source.docker` drop is not sent. Alloy passes its lines on without labels.",
    )
    .when(|job, _| {
        let drops = |rule: &Value| {
            let action = rule["action"].as_str().unwrap_or_default();
            action.starts_with("drop") || action.starts_with("keep")
        };
        job.has("docker_source") && job.items("relabel_configs").iter().any(drops)
    }),
    Difference::new(
        "Long lines and new labels of containers",
        ALLOY,
        "loki.source.docker",
        "Lines above 256 KiB are split, where Alloy skips lines above 1 MiB. A container whose labels change keeps its position, \
         where Alloy reads it from the beginning.",
    )
    .minor(),
    Difference::new(
        "Interval of the search for files",
        ALLOY,
        "local.file_match loki.source.file",
        "`sync_period` has no effect. Use `--set target_config.sync_period=1s` to change the agent's own interval.",
    )
    .when(|files, _| files.has("sync_period") || files.has("file_match.sync_period"))
    .minor(),
    Difference::new(
        "The job of the journal",
        ALLOY,
        "loki.source.journal",
        "A `job` in `labels` stays. Alloy 1.19 replaces it with the name of the component.",
    )
    .when(|journal, _| journal.has("labels.job")),
    Difference::new(
        "Nanoseconds of syslog messages",
        PROMTAIL_AND_ALLOY,
        "job",
        "The agent [adds less than a millisecond](../../guide/collect/syslog.md#timestamps) to the timestamps of syslog messages, so \
         that equal messages stay separate lines. The original sends the exact timestamp, so the server stores only one of them.",
    )
    .when(|job, _| job.has("syslog.use_incoming_timestamp")),
    Difference::new(
        "The agent's own log",
        ALLOY,
        "logging tracing",
        "`write_to` sends nothing. The agent writes its own log to standard error, and has no traces of its own.",
    )
    .when(|block, _| block.has("write_to")),
];

fn paths(job: &Part) -> impl Iterator<Item = &str> {
    job.items("static_configs").iter().filter_map(|group| group["labels"]["__path__"].as_str())
}

/// Whether a stage removes `label` from all lines of `job`: a `labeldrop` that lists it, or a `labelallow`
/// that does not.
fn removes(job: &Part, label: &str) -> bool {
    let lists = |names: &Value| names.as_array().map(|names| names.iter().any(|name| name == label));
    let removes = |stage: &Value| {
        lists(&stage["labeldrop"]) == Some(true) || lists(&stage["labelallow"]) == Some(false)
    };
    job.items("pipeline_stages").iter().any(removes)
}
