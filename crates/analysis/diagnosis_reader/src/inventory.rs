//! Lists the streams and metric names in the grid from the indexes, and applies the request's filter.
//!
//! `Inventory::read` lists the streams of spans, logs and a few descriptive metrics. From their labels,
//! `Inventory::new` builds the `Scope`, which tells the other readers whether a stream passes the environment
//! and namespace filter, and which service it belongs to.
//!
//! A service's *plain name* is the one in its labels. Services in different locations can share a plain name
//! (they are *namesakes*), and their *display names* tell them apart.

mod unknown_counters;

use crate::Request;
use crate::context::Context;
use crate::expression::Expression;
use crate::instances;
use crate::namesakes::{Services, Sightings, edge_end, place_label_names};
use crate::version_labels::{EVENT, EVENT_LABEL, add_versions};
use crate::versions::{PAUSE_NS, VersionChange, VersionHistory};
use base::Result;
use diagnosis::observations::{Name, Selectors};
use hashbrown::{HashMap, HashSet};
use integrations::meanings::{Meanings, Requests, Selector};
pub use integrations::stem;
use model::service::{self, Place, PlacePart};
use model::{LabelsRef, MatchOp, Matcher, OwnStream, PerSignal, Signal, StreamStats};
use peer::{Database, DatabaseNames};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of environments, and of namespaces, in an answer.
const CHOICES_MAX: usize = 1_000;
/// Metrics whose labels describe a process.
const INFO_METRICS: &str = "target_info|.+_build_info";
/// The metric whose labels locate the services that send only metrics.
const UP: &str = "up";

/// The location parts that the environment filter and the namespace filter compare, in that order.
const FILTERED_PARTS: [&[PlacePart]; 2] =
    [&[PlacePart::Environment], &[PlacePart::Namespace, PlacePart::ServiceNamespace]];

/// Matches the metrics of hosts, runtimes and monitoring. Integrations define the relevant ones, so the
/// others are not examined as custom metrics.
pub static INFRASTRUCTURE: Expression = Expression::new(
    "^(?:kube|otel|prom(?:etheus|http|tail)|(?:node|container|k8s|machine|system|go|jvm|v8js|process|traces|trefoil|loki|cortex|tempo|scrape)_)",
);

pub fn note_unexamined<'a>(context: &Context<'_>, metrics: impl Iterator<Item = &'a str>) {
    let names = diagnosis::names(metrics);
    context.note(format!("Some custom metrics were not examined: {names}. An integration can include them."));
}

fn label_names(parts: &'static [PlacePart]) -> impl Iterator<Item = &'static str> {
    parts.iter().flat_map(|part| part.labels()).copied()
}

pub struct Inventory {
    pub scope: Arc<Scope>,
    /// The streams of spans in the scope; `None` if their list exceeds a limit.
    pub spans: Option<Arc<Vec<StreamStats>>>,
    /// The log streams in the scope.
    pub lines: Arc<Vec<StreamStats>>,
    /// Stored names of metrics by their [`stem`].
    pub metrics: BTreeMap<String, String>,
    /// The metric definitions of all integrations, merged.
    pub meanings: Arc<Meanings>,
    /// The metric names as the integrations write them, which may differ from the stored names.
    pub named_metrics: BTreeSet<String>,
    /// Counters and histograms that no integration defines, but that look like request metrics.
    pub unknown_counters: Vec<Requests>,
    /// Time of the first scrape in the grid, if there is one.
    pub first_scrape_ns: Option<i64>,
    pub version_changes: Vec<VersionChange>,
    pub environments: Vec<String>,
    pub namespaces: Vec<String>,
}

/// The filter of a request, and the mapping from streams and pods to services. A diagnosis identifies
/// services by their display names.
#[derive(Default)]
pub struct Scope {
    conditions: Vec<Condition>,
    /// The plain name (not the display name) of each pod's service.
    services_by_pod: HashMap<String, String>,
    /// All services, including those that the filter excludes, so that display names do not depend on the filter.
    pub services: Arc<Services>,
    /// The services with spans, whose logs need not be parsed for requests.
    pub traced: HashSet<String>,
    /// The plain names of the services with logs.
    logging: BTreeSet<String>,
    pub selectors: BTreeMap<Name, Selectors>,
    /// For each name that several services share: the locations that the filter admits, with their instances.
    admitted_namesakes: HashMap<String, BTreeMap<Place, HashSet<String>>>,
}

/// A required environment or namespace. A stream that lacks the label, as most metrics do, inherits the value
/// from other streams of its instance, or else of its service.
struct Condition {
    parts: &'static [PlacePart],
    value: String,
    /// Services that were seen with the required value.
    services: HashSet<String>,
    /// Services that were seen with another value.
    other_services: HashSet<String>,
    /// Whether each instance was seen with the value.
    instances: HashMap<String, bool>,
}

impl Condition {
    /// Returns whether the stream has the required value; `None` if it has none of the labels.
    fn test(&self, labels: LabelsRef<'_>) -> Option<bool> {
        let values = label_names(self.parts).filter_map(|name| service::first_value(labels, &[name]));
        values.map(|value| value == self.value).reduce(|a, b| a || b)
    }

    /// Records whether the service and the instances of a stream have the required value, so that `admits`
    /// can judge their streams that lack the label.
    fn learn(&mut self, labels: LabelsRef<'_>) {
        let Some(is_met) = self.test(labels) else { return };
        let services = if is_met { &mut self.services } else { &mut self.other_services };
        services.extend(service::name(labels).map(str::to_owned));
        instances::instances(labels).for_each(|name| *self.instances.entry_ref(name).or_default() |= is_met);
    }

    fn admits(&self, labels: LabelsRef<'_>, service: &str) -> bool {
        let of_instance = || instances::instances(labels).find_map(|name| self.instances.get(name).copied());
        self.test(labels).or_else(of_instance).unwrap_or_else(|| self.services.contains(service))
    }
}

impl Scope {
    fn new(request: &Request) -> Self {
        let required = FILTERED_PARTS.into_iter().zip([&request.environment, &request.namespace]);
        let conditions = required.filter(|(_, value)| !value.is_empty()).map(|(parts, value)| Condition {
            parts,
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

    /// Whether the filter admits a stream whose service has the plain name `service`.
    pub fn admits(&self, labels: LabelsRef<'_>, service: &str) -> bool {
        self.conditions.iter().all(|condition| condition.admits(labels, service))
    }

    /// Returns the display name of the service that sends a log or span stream; `None` if the filter excludes the stream.
    pub fn service_of<'a>(&'a self, labels: LabelsRef<'a>) -> Option<&'a str> {
        let name = service::name(labels).filter(|name| self.admits(labels, name))?;
        Some(
            self.services
                .namesakes(name)
                .map_or(name, |namesakes| namesakes.display_name(&Place::of(labels))),
        )
    }

    /// Returns the display name of the service of a metric series; `None` if the filter excludes the series.
    pub fn service_of_series<'a>(&'a self, labels: LabelsRef<'a>) -> Option<&'a str> {
        let name = service::name(labels).filter(|name| self.admits(labels, name))?;
        Some(self.display_name_of_series(labels, name))
    }

    /// The display name of the service `name`, which a series is about.
    pub fn display_name_of_series<'a>(&'a self, labels: LabelsRef<'_>, name: &'a str) -> &'a str {
        self.display_name_at(name, || Place::of(labels), instances::instance(labels))
    }

    /// Returns the display name for one side (`client` or `server`) of a service graph edge.
    pub fn display_name_of_end<'a>(&'a self, labels: LabelsRef<'a>, side: &str) -> &'a str {
        self.display_name_at(labels.get(side).unwrap_or_default(), || edge_end(labels, side).place, None)
    }

    /// Assigns names to `databases`. `callers` has the display names of the services that call them.
    pub fn name_databases(&self, databases: BTreeSet<Database>, callers: &BTreeSet<&str>) -> DatabaseNames {
        let plain_names = Vec::from_iter(callers.iter().map(|caller| self.services.identity(caller).name));
        let callers = plain_names.iter().map(String::as_str).collect();
        DatabaseNames::new(databases, &self.logging.iter().map(String::as_str).collect(), &callers)
    }

    /// Returns the display name of the service `name` that `caller` calls. If no service of that name is in
    /// the caller's location, only the caller's cluster and environment are compared, because a database may
    /// run in another namespace than its clients.
    pub fn display_name_near<'a>(&'a self, name: &'a str, caller: &str) -> &'a str {
        let Some(namesakes) = self.services.namesakes(name) else { return name };
        let own = self.services.identity(caller).place;
        let wider =
            own.parts().filter(|(part, _)| matches!(part, PlacePart::Cluster | PlacePart::Environment));
        let wider = wider.fold(Place::default(), |place, (part, value)| place.with(part, value));
        self.display_name_at(name, || namesakes.service_at(&own).unwrap_or(&wider).clone(), None)
    }

    /// Returns the display name of the service `name` in `place`. Few metrics have location labels, so
    /// `instance` is tried next. Failing that, if the filter admits only one service of this name, that
    /// service is chosen.
    fn display_name_at<'a>(
        &'a self,
        name: &'a str,
        place: impl FnOnce() -> Place,
        instance: Option<&str>,
    ) -> &'a str {
        let Some(namesakes) = self.services.namesakes(name) else { return name };
        let place = place();
        // Returns the location of the one admitted namesake that does not contradict `place` and whose
        // instances pass `is_chosen`; `None` if there are none or several.
        let only = |is_chosen: &dyn Fn(&HashSet<String>) -> bool| {
            let admitted = self.admitted_namesakes.get(name)?.iter();
            let mut chosen =
                admitted.filter(|(own, instances)| !own.contradicts(&place) && is_chosen(instances));
            chosen.next().filter(|_| chosen.next().is_none()).map(|(own, _)| own)
        };
        let service = namesakes
            .service_at(&place)
            .or_else(|| only(&|instances| instance.is_some_and(|instance| instances.contains(instance))))
            .or_else(|| only(&|_| self.is_filtered()));
        namesakes.display_name(service.unwrap_or(&place))
    }

    /// Whether a series of the service with the plain name `name` may also count requests from outside the
    /// filter, or from other services of that name. That is the case if it names no instance, and its labels
    /// do not say which location it covers.
    pub fn is_mixed(&self, labels: LabelsRef<'_>, name: &str) -> bool {
        let is_mixed = |one: &Condition| one.test(labels).is_none() && one.other_services.contains(name);
        let fits_several =
            || self.services.namesakes(name).is_some_and(|all| all.service_at(&Place::of(labels)).is_none());
        instances::instance(labels).is_none() && (self.conditions.iter().any(is_mixed) || fits_several())
    }

    fn find_services(&mut self, streams: &PerSignal<Option<Vec<StreamStats>>>) {
        let mut sightings: BTreeMap<String, Sightings> = BTreeMap::new();
        for signal in Signal::ALL {
            for labels in streams[signal].iter().flatten().map(|stats| stats.stream.labels.as_ref()) {
                let Some(name) = service::name(labels) else { continue };
                match signal {
                    Signal::Line if !self.logging.contains(name) => _ = self.logging.insert(name.to_owned()),
                    Signal::Line | Signal::Sample | Signal::Span => {}
                }
                sightings.entry(name.to_owned()).or_default().add(signal, labels);
            }
        }
        self.services = Arc::new(Services::new(sightings));
        let selectors = self.services.shared().keys();
        self.selectors =
            selectors.map(|name| (name.as_str().into(), self.services.selectors(name))).collect();
    }

    /// Records the location and instances of an admitted stream, if several services share its name.
    fn learn_namesake(&mut self, labels: LabelsRef<'_>) {
        let Some(name) = service::name(labels) else { return };
        let Some(place) = self.services.namesakes(name).and_then(|all| all.service_at(&Place::of(labels)))
        else {
            return;
        };
        let known = self.admitted_namesakes.entry_ref(name).or_default().entry(place.clone()).or_default();
        known.extend(instances::instances(labels).map(str::to_owned));
    }

    /// The service whose spans or lines come from `pod`.
    pub fn known_service_of_pod(&self, pod: &str) -> Option<&str> {
        self.services_by_pod.get(pod).map(String::as_str)
    }

    /// The service whose spans or lines come from `pod`, or else the workload of `pod`.
    pub fn service_of_pod<'a>(&'a self, pod: &'a str) -> &'a str {
        self.known_service_of_pod(pod).unwrap_or_else(|| instances::workload(pod))
    }

    /// Returns matchers that select all of `streams` and few others, so that the store can skip the rest.
    ///
    /// There is one matcher for each label that names the service or that the filter compares, and for each
    /// location label if a service name is shared. It lists every value that the label has in `streams`,
    /// including the empty value if a stream lacks the label.
    pub fn matchers<'a>(
        &self,
        streams: impl Iterator<Item = &'a StreamStats> + Clone,
    ) -> Result<Vec<Matcher>> {
        let all = streams.map(|stats| stats.stream.labels.as_ref());
        let mut names: BTreeSet<&str> =
            all.clone().filter_map(|labels| Some(service::name_pair(labels)?.0)).collect();
        let is_shared =
            |labels| service::name(labels).is_some_and(|name| self.services.namesakes(name).is_some());
        let of_namesakes = all.clone().any(is_shared).then(place_label_names).into_iter().flatten();
        for name in
            self.conditions.iter().flat_map(|condition| label_names(condition.parts)).chain(of_namesakes)
        {
            names.extend(all.clone().filter_map(|labels| Some(service::pair(labels, name)?.0)));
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

/// Matchers that leave out Trefoil's own log streams and the deployment reports.
pub fn application_lines() -> Result<Vec<Matcher>> {
    Ok(vec![OwnStream::matcher_of_others()?, Matcher::new(EVENT_LABEL, MatchOp::NotEqual, EVENT)?])
}

impl Inventory {
    pub async fn read(context: &Context<'_>, request: &Request) -> Result<Self> {
        let inventory = Box::pin(Self::read_without_guesses(context, request)).await?;
        Ok(Self {
            unknown_counters: Box::pin(unknown_counters::find(context, &inventory)).await?,
            ..inventory
        })
    }

    /// Reads all but [`Self::unknown_counters`].
    pub async fn read_without_guesses(context: &Context<'_>, request: &Request) -> Result<Self> {
        let infos = vec![Matcher::new("__name__", MatchOp::Regex, &format!("{INFO_METRICS}|{UP}"))?];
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
        let values_of = |label| context.label_values(label, Vec::new());
        let names = context.optional("Metrics", values_of("__name__").await)?.unwrap_or_default();
        let mut choices = [BTreeSet::new(), BTreeSet::new()];
        for (values, parts) in choices.iter_mut().zip(FILTERED_PARTS) {
            for label in label_names(parts).filter(|_| !names.is_empty()) {
                let own = context.optional("Labels of metrics", values_of(label).await)?;
                values.extend(own.unwrap_or_default());
            }
        }
        let scope = Scope::new(request);
        let start_ns = context.range.start_ns;
        let mut inventory =
            context.reader.pool.run(move || Self::new(scope, streams, names, choices, start_ns)).await?;
        // The first use parses all integrations, which must not block the task and its deadlines.
        let catalog = context.reader.integrations.clone();
        let merge = move || Meanings::merged(catalog.iter().map(|one| &one.meanings));
        inventory.meanings = Arc::new(context.reader.pool.run(merge).await?);
        inventory.named_metrics = inventory.meanings.metric_names();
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

    /// `selector` with the name under which its metric is stored; `None` if there is no such metric.
    pub fn stored(&self, selector: &Selector) -> Option<Selector> {
        let name = self.metrics.get(&stem(&selector.name))?;
        // A gauge and a counter may share a stem but have different meanings, so neither may replace the
        // other.
        let plain = name.replace('.', "_");
        (plain == selector.name || *name == selector.name || !self.named_metrics.contains(&plain))
            .then(|| Selector { name: name.clone(), conditions: selector.conditions.clone() })
    }

    /// Builds the scope from the labels of all `streams`, and then drops the streams that the filter
    /// excludes. `names` are the metric names, and `choices` are the environments and the namespaces found so
    /// far.
    fn new(
        mut scope: Scope,
        mut streams: PerSignal<Option<Vec<StreamStats>>>,
        names: BTreeSet<String>,
        mut choices: [BTreeSet<String>; 2],
        start_ns: i64,
    ) -> Self {
        scope.find_services(&streams);
        let is_info = |stats: &StreamStats| stats.stream.labels.get("__name__") != Some(UP);
        let scrapes = streams.metrics.iter().flatten().filter(|stats| !is_info(stats));
        let first_scrape_ns = scrapes.flat_map(|stats| &stats.runs).map(|run| run.min_ns).min();
        streams.metrics.iter_mut().for_each(|metrics| metrics.retain(is_info));
        // Spans come last, so that their name for the service of a pod wins.
        for stats in [&streams.metrics, &streams.logs, &streams.traces].into_iter().flatten().flatten() {
            let labels = stats.stream.labels.as_ref();
            scope.conditions.iter_mut().for_each(|condition| condition.learn(labels));
            for (values, parts) in choices.iter_mut().zip(FILTERED_PARTS) {
                values.extend(
                    label_names(parts)
                        .filter_map(|name| service::first_value(labels, &[name]))
                        .map(str::to_owned),
                );
            }
            if let Some((pod, service)) =
                service::first_value(labels, &instances::POD).zip(service::name(labels))
            {
                scope.services_by_pod.insert(pod.to_owned(), service.to_owned());
            }
        }
        let mut history = VersionHistory::default();
        for signal in Signal::ALL {
            let Some(own) = &mut streams[signal] else { continue };
            own.retain(|stats| scope.service_of(stats.stream.labels.as_ref()).is_some());
            own.iter().for_each(|stats| scope.learn_namesake(stats.stream.labels.as_ref()));
            add_versions(signal, own, &mut history);
        }
        let spans = streams.traces.iter().flatten().map(|stats| stats.stream.labels.as_ref());
        scope.traced = spans.filter_map(|labels| Some(scope.service_of(labels)?.to_owned())).collect();
        // Versions that run side by side all seem to begin at the start of the grid, so changes near that start are ignored.
        let version_changes = history.changes(&scope.services, start_ns + PAUSE_NS);
        let [environments, namespaces] = choices.map(Vec::from_iter);
        Self {
            scope: Arc::new(scope),
            spans: streams.traces.map(Arc::new),
            lines: Arc::new(streams.logs.unwrap_or_default()),
            metrics: names.into_iter().map(|name| (stem(&name), name)).collect(),
            meanings: Arc::default(),
            named_metrics: BTreeSet::new(),
            unknown_counters: Vec::new(),
            first_scrape_ns,
            version_changes,
            environments,
            namespaces,
        }
    }
}
