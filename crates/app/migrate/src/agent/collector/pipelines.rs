//! The section `service.pipelines`.

use super::kind_of;
use config::keys::Keys;
use model::Signal;

/// Components that handle only one signal: the pipeline's list, the signal and the component types. A
/// connector such as `spanmetrics` occurs twice, because it is an exporter of spans and a receiver of
/// metrics.
const ONE_SIGNAL: &[(&str, Signal, &[&str])] = &[
    ("receivers", Signal::Line, &["filelog", "file_log", "journald", "syslog", "k8sobjects", "k8s_objects"]),
    ("receivers", Signal::Sample, &["prometheus", "kubeletstats", "kubelet_stats"]),
    ("receivers", Signal::Sample, OF_SPANS),
    ("receivers", Signal::Span, &["jaeger", "zipkin"]),
    ("exporters", Signal::Line, &["loki"]),
    ("exporters", Signal::Sample, &["prometheus", "prometheusremotewrite", "prometheus_remote_write"]),
    ("exporters", Signal::Span, OF_SPANS),
];
const OF_SPANS: &[&str] = &["spanmetrics", "span_metrics", "servicegraph", "service_graph"];

/// A pipeline, with only those components that the file defines.
pub struct Pipeline {
    pub name: String,
    pub signal: Signal,
    pub receivers: Vec<String>,
    pub processors: Vec<String>,
    pub exporters: Vec<String>,
}

/// Takes all pipelines of `file`.
pub fn read(file: &Keys) -> Vec<Pipeline> {
    let pipeline = |(name, keys): (String, Keys)| {
        let Some(signal) = Signal::ALL.into_iter().find(|signal| signal.name() == kind_of(&name)) else {
            keys.refuse("", "the agent has pipelines of logs, metrics and traces; correct the name, or remove the pipeline");
            return None;
        };
        let [receivers, processors, exporters] =
            ["receivers", "processors", "exporters"].map(|section| components(file, &keys, section, signal));
        Some(Pipeline { name, signal, receivers, processors, exporters })
    };
    file.section("service").section("pipelines").entries().into_iter().filter_map(pipeline).collect()
}

/// Takes a list of names, which the Collector also accepts as one text with commas.
pub fn names(keys: &Keys, key: &str) -> Vec<String> {
    if !keys.peek()[key].is_string() {
        return keys.texts(key);
    }
    keys.text(key).unwrap_or_default().split_terminator(',').map(|name| name.trim().to_owned()).collect()
}

/// Takes the list `section` of a pipeline, and returns the valid names. Names that are undefined, ambiguous
/// or meant for another signal are rejected, and so are repeated processors.
fn components(file: &Keys, pipeline: &Keys, section: &str, signal: Signal) -> Vec<String> {
    let named = names(pipeline, section);
    let is_end = section != "processors";
    if is_end && named.is_empty() {
        pipeline.refuse(section, "a pipeline needs at least one receiver and one exporter");
    }
    let mut found = Vec::new();
    for name in named {
        let only =
            ONE_SIGNAL.iter().find(|(own, _, kinds)| *own == section && kinds.contains(&kind_of(&name)));
        let is_connector = is_end && file.child("connectors").has(&name);
        let reason = match (file.child(section).has(&name), is_connector, only) {
            (false, false, _) => {
                format!("`{section}` does not define {name:?}; correct the name, or define it")
            }
            (true, true, _) => {
                format!("both `{section}` and `connectors` define {name:?}; rename one of them")
            }
            (.., Some((_, only, _))) if *only != signal => {
                format!("{name:?} handles only {} here; remove it from this pipeline", only.name())
            }
            _ if !is_end && found.contains(&name) => format!("{name:?} is listed twice; remove one"),
            _ => {
                found.push(name);
                continue;
            }
        };
        pipeline.refuse(section, &reason);
    }
    found
}
