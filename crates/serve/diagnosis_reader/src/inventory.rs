//! The contents of the grid according to the indexes: its streams, the names of its metrics, and which of them a filter admits.

use crate::Request;
use crate::context::Context;
use crate::identity::{self, ENVIRONMENT, NAMESPACE};
use crate::version_labels::{EVENT, EVENT_LABEL, add_versions};
use crate::versions::{PAUSE_NS, VersionChange, VersionHistory};
use base::Result;
use hashbrown::{HashMap, HashSet};
use model::{LabelsRef, MatchOp, Matcher, OwnStream, PerSignal, Signal, StreamStats};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most environments, and most namespaces, in an answer.
const CHOICES_MAX: usize = 1_000;
/// Metrics whose labels describe a process.
const INFO_METRICS: &str = "target_info|.+_build_info";

pub struct Inventory {
    pub scope: Arc<Scope>,
    /// The streams of spans in the scope; `None` if their list exceeds a limit.
    pub spans: Option<Arc<Vec<StreamStats>>>,
    /// The streams of lines in the scope.
    pub lines: Arc<Vec<StreamStats>>,
    /// Stored names of metrics by their [`stem`].
    pub metrics: BTreeMap<String, String>,
    pub version_changes: Vec<VersionChange>,
    pub environments: Vec<String>,
    pub namespaces: Vec<String>,
}

/// The filter of a request, and the services of pods.
#[derive(Default)]
pub struct Scope {
    conditions: Vec<Condition>,
    services_by_pod: HashMap<String, String>,
}

/// A required environment or namespace. Streams without such a label, as most metrics are, belong where their instance or else their
/// service was seen.
struct Condition {
    labels: &'static [&'static str],
    value: String,
    services: HashSet<String>,
    /// Services that were seen with another value.
    other_services: HashSet<String>,
    /// Whether each instance was seen with the value.
    instances: HashMap<String, bool>,
}

impl Condition {
    /// `None` if the stream has none of the labels.
    fn test(&self, labels: LabelsRef<'_>) -> Option<bool> {
        let values = self.labels.iter().filter_map(|name| identity::first(labels, &[name]));
        values.map(|value| value == self.value).reduce(|a, b| a || b)
    }

    fn learn(&mut self, labels: LabelsRef<'_>) {
        let Some(is_met) = self.test(labels) else { return };
        let services = if is_met { &mut self.services } else { &mut self.other_services };
        services.extend(identity::service(labels).map(str::to_owned));
        identity::instances(labels).for_each(|name| *self.instances.entry_ref(name).or_default() |= is_met);
    }

    fn admits(&self, labels: LabelsRef<'_>, service: &str) -> bool {
        let of_instance = || identity::instances(labels).find_map(|name| self.instances.get(name).copied());
        self.test(labels).or_else(of_instance).unwrap_or_else(|| self.services.contains(service))
    }
}

impl Scope {
    fn new(request: &Request) -> Self {
        let required = [(&ENVIRONMENT[..], &request.environment), (&NAMESPACE[..], &request.namespace)];
        let conditions =
            required.into_iter().filter(|(_, value)| !value.is_empty()).map(|(labels, value)| Condition {
                labels,
                value: value.clone(),
                services: HashSet::new(),
                other_services: HashSet::new(),
                instances: HashMap::new(),
            });
        Self { conditions: conditions.collect(), ..Self::default() }
    }

    pub fn is_filtered(&self) -> bool {
        !self.conditions.is_empty()
    }

    /// Whether the filter admits a stream of `service`.
    pub fn admits(&self, labels: LabelsRef<'_>, service: &str) -> bool {
        self.conditions.iter().all(|condition| condition.admits(labels, service))
    }

    /// The service of a stream, if the filter admits it.
    pub fn service_of<'a>(&self, labels: LabelsRef<'a>) -> Option<&'a str> {
        identity::service(labels).filter(|service| self.admits(labels, service))
    }

    /// Whether a series of `service` with these labels also counts what happens outside the filter.
    pub fn is_mixed(&self, labels: LabelsRef<'_>, service: &str) -> bool {
        let is_mixed = |one: &Condition| one.test(labels).is_none() && one.other_services.contains(service);
        identity::instance(labels).is_none() && self.conditions.iter().any(is_mixed)
    }

    /// The service whose spans or lines come from `pod`.
    pub fn known_service_of_pod(&self, pod: &str) -> Option<&str> {
        self.services_by_pod.get(pod).map(String::as_str)
    }

    /// That service, or else the workload of `pod`.
    pub fn service_of_pod<'a>(&'a self, pod: &'a str) -> &'a str {
        self.known_service_of_pod(pod).unwrap_or_else(|| identity::workload(pod))
    }

    /// Matchers that let the store skip most of what is not one of `streams`.
    pub fn matchers<'a>(
        &self,
        streams: impl Iterator<Item = &'a StreamStats> + Clone,
    ) -> Result<Vec<Matcher>> {
        let all = streams.map(|stats| stats.stream.labels.as_ref());
        let mut names: BTreeSet<&str> =
            all.clone().filter_map(|labels| Some(identity::service_pair(labels)?.0)).collect();
        for name in self.conditions.iter().flat_map(|condition| condition.labels) {
            names.extend(all.clone().filter_map(|labels| Some(identity::pair(labels, name)?.0)));
        }
        let matcher = |name: &str| {
            let values: BTreeSet<&str> =
                all.clone().map(|labels| labels.get(name).unwrap_or_default()).collect();
            let values: Vec<String> = values.into_iter().map(regex::escape).collect();
            Matcher::new(name, MatchOp::Regex, &values.join("|"))
        };
        names.into_iter().map(matcher).collect()
    }
}

/// Matchers that leave out Trefoil's own streams of lines, and reports of deployments.
pub fn application_lines() -> Result<Vec<Matcher>> {
    Ok(vec![OwnStream::matcher_of_others()?, Matcher::new(EVENT_LABEL, MatchOp::NotEqual, EVENT)?])
}

/// The name of a metric without the suffixes that only some exporters add, and with `_` for `.`.
pub fn stem(name: &str) -> String {
    let name = name.strip_suffix("_total").unwrap_or(name);
    let plain = ["_bytes", "_seconds", "_ratio"].iter().find_map(|unit| name.strip_suffix(unit));
    plain.unwrap_or(name).replace('.', "_")
}

impl Inventory {
    pub async fn read(context: &Context<'_>, request: &Request) -> Result<Self> {
        let infos = vec![Matcher::new("__name__", MatchOp::Regex, INFO_METRICS)?];
        let (traces, logs, metrics) = futures_util::future::join3(
            context.streams(Signal::Span, Vec::new()),
            context.streams(Signal::Line, application_lines()?),
            context.streams(Signal::Sample, infos),
        )
        .await;
        let streams = PerSignal {
            traces: context.optional("Spans", traces)?,
            logs: context.optional("Logs", logs)?,
            metrics: context.optional("Versions in metrics", metrics)?,
        };
        let names = context.optional("Metrics", context.label_values("__name__").await)?.unwrap_or_default();
        let mut choices = [BTreeSet::new(), BTreeSet::new()];
        for (values, labels) in choices.iter_mut().zip([&ENVIRONMENT[..], &NAMESPACE[..]]) {
            for label in labels.iter().filter(|_| !names.is_empty()) {
                let own = context.optional("Labels of metrics", context.label_values(label).await)?;
                values.extend(own.unwrap_or_default());
            }
        }
        let (scope, start_ns) = (Scope::new(request), context.range.start_ns);
        let mut inventory =
            context.reader.pool.run(move || Self::new(scope, streams, names, choices, start_ns)).await?;
        for (values, what) in
            [(&mut inventory.environments, "environments"), (&mut inventory.namespaces, "namespaces")]
        {
            if values.len() > CHOICES_MAX {
                context.note(format!("Only the first {CHOICES_MAX} of {} {what} are listed.", values.len()));
                values.truncate(CHOICES_MAX);
            }
        }
        Ok(inventory)
    }

    fn new(
        mut scope: Scope,
        mut streams: PerSignal<Option<Vec<StreamStats>>>,
        names: BTreeSet<String>,
        mut choices: [BTreeSet<String>; 2],
        start_ns: i64,
    ) -> Self {
        // Spans come last, so that their name for the service of a pod wins.
        for stats in [&streams.metrics, &streams.logs, &streams.traces].into_iter().flatten().flatten() {
            let labels = stats.stream.labels.as_ref();
            scope.conditions.iter_mut().for_each(|condition| condition.learn(labels));
            for (values, names) in choices.iter_mut().zip([&ENVIRONMENT[..], &NAMESPACE[..]]) {
                values.extend(
                    names.iter().filter_map(|name| identity::first(labels, &[name])).map(str::to_owned),
                );
            }
            if let Some((pod, service)) =
                identity::first(labels, &identity::POD).zip(identity::service(labels))
            {
                scope.services_by_pod.insert(pod.to_owned(), service.to_owned());
            }
        }
        let mut history = VersionHistory::default();
        for signal in Signal::ALL {
            let Some(own) = &mut streams[signal] else { continue };
            own.retain(|stats| scope.service_of(stats.stream.labels.as_ref()).is_some());
            add_versions(signal, own, &mut history);
        }
        let [environments, namespaces] = choices.map(Vec::from_iter);
        Self {
            scope: Arc::new(scope),
            spans: streams.traces.map(Arc::new),
            lines: Arc::new(streams.logs.unwrap_or_default()),
            metrics: names.into_iter().map(|name| (stem(&name), name)).collect(),
            // Versions that run side by side all seem to begin with the grid.
            version_changes: history.changes(start_ns + PAUSE_NS),
            environments,
            namespaces,
        }
    }
}
