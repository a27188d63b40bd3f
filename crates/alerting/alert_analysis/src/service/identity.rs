//! Finds the service that an alert is about, and the queries that select only its data.
//!
//! Several services can share a name (`Namesakes`). They differ in their `Place`, such as the namespace,
//! cluster or environment. `Mention::new` reads the candidate names and the place from an alert.
//! `Service::find` then tries each label that can name a service, and the namespace last. It looks the value
//! up as a service name, and then as that label of log streams. The first match with recent data in the
//! alert's place wins.

use base::Result;
use base::unit::HOUR_NS;
use diagnosis_reader::namesakes::{Namesakes, PlaceFilter, Services, Sightings, any_of};
use model::service::{Place, PlacePart, ServiceId, is_named};
use model::{Labels, MatchOp, Matcher, PerSignal, Signal, TimeRange};
use rules::engines::{Engines, Scope};
use rules::expression::Expression;
use rules::failure::name_labels;
use rules::sources::{Source, sources};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A service counts as known if its newest row is at most this old.
const KNOWN_NS: i64 = HOUR_NS;

/// Labels that name the service of lines and of spans.
const LINES_LABEL: &str = "service_name";
const SPANS_LABEL: &str = "resource.service.name";
const NAMED_STREAMS: [(Signal, &str); 2] = [(Signal::Line, LINES_LABEL), (Signal::Span, SPANS_LABEL)];

/// Label that stands for the service of an alert that names none.
const NAMESPACE: &str = "namespace";

/// The service name in the `value` of `label`. The `job` of OpenTelemetry metrics begins with the namespace,
/// so `shop/cart` gives `cart`.
pub fn name_in_label<'a>(label: &str, value: &'a str) -> &'a str {
    if label == "job" { value.rsplit('/').next().unwrap_or(value) } else { value }
}

/// The service of an alert, as far as the alert names it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mention {
    /// Its labels that may name the service.
    names: Labels,
    pub place: Place,
}

impl Mention {
    /// Reads the service from the `labels` of an alert. A part of the place that the labels lack is taken from `expression`, if
    /// all its selectors require the same value.
    pub fn new(labels: &Labels, expression: Option<&Expression>) -> Self {
        let is_name = |name: &str| name == NAMESPACE || name_labels().any(|label| label == name);
        // Alerts on spans have `resource.k8s.namespace.name` as `resource_k8s_namespace_name`.
        let plain =
            labels.iter().map(|(name, value)| (name.strip_prefix("resource_").unwrap_or(name), value));
        let own = Place::of(Labels::from_pairs(plain).as_ref());
        let place =
            own.parts().fold(expression.map(place_of_sources).unwrap_or_default(), |place, (part, value)| {
                place.with(part, value)
            });
        Self { names: Labels::from_pairs(labels.iter().filter(|(name, _)| is_name(name))), place }
    }
}

/// The parts of a place that `matchers` demand.
pub(crate) fn place_of_matchers(matchers: &[Matcher]) -> Place {
    let equal = matchers.iter().filter(|matcher| matcher.op == MatchOp::Equal);
    Place::of(
        Labels::from_pairs(equal.map(|matcher| (matcher.name.as_str(), matcher.value.as_str()))).as_ref(),
    )
}

/// The parts of a place that all selectors of `expression` demand.
fn place_of_sources(expression: &Expression) -> Place {
    let place = |source: Source| place_of_matchers(&source.matchers);
    let common = |a: Place, b: Place| {
        let equal = a.parts().filter(|(part, value)| b.get(*part) == Some(*value));
        equal.fold(Place::default(), |place, (part, value)| place.with(part, value))
    };
    sources(expression).into_iter().map(place).reduce(common).unwrap_or_default()
}

/// A service with the queries for its rows, or all services that some labels fit.
#[derive(Clone, Debug)]
pub struct Service {
    pub id: ServiceId,
    /// Its name, with its place if other services have the name too.
    pub display_name: String,
    /// LogQL selector of its lines.
    pub lines: String,
    /// TraceQL condition on its spans.
    pub spans: String,
    /// Whether it is one service. Otherwise the labels fit several services, or contradict all that have the name.
    pub is_single: bool,
    pub(super) namesakes: Arc<Namesakes>,
    filters: PerSignal<PlaceFilter>,
}

impl Service {
    /// The only service with this name.
    #[cfg(test)]
    pub(super) fn named(name: &str) -> Self {
        let mut seen = Sightings::default();
        seen.add_place(Place::default());
        Self::among(Namesakes::new(name, seen), name, &Place::default(), (LINES_LABEL, name))
    }

    /// The service `name` in `place`, as the rows up to `now_ns` identify it.
    ///
    /// # Errors
    /// Errors of the stores.
    pub async fn at(
        engines: &Engines,
        scope: &Scope,
        name: &str,
        place: &Place,
        now_ns: i64,
    ) -> Result<Self> {
        let mut seen = sightings(engines, scope, &[name.to_owned()].into(), now_ns)
            .await?
            .remove(name)
            .unwrap_or_default();
        seen.add_place(place.clone());
        Ok(Self::among(Namesakes::new(name, seen), name, place, (LINES_LABEL, name)))
    }

    /// The service that `mention` names, if rows up to `now_ns` have its name.
    ///
    /// # Errors
    /// Errors of the stores.
    pub(crate) async fn find(
        engines: &Engines,
        scope: &Scope,
        mention: &Mention,
        now_ns: i64,
    ) -> Result<Option<Self>> {
        // The fallback: a service that has the name, but has data only in other places.
        let mut elsewhere = None;
        for label in name_labels().chain([NAMESPACE]) {
            // Metrics may have the namespace of their exporter, whose logs are about something else.
            if label == NAMESPACE && elsewhere.is_some() {
                break;
            }
            let Some(value) = mention.names.get(label) else { continue };
            let name = name_in_label(label, value);
            let service = Self::at(engines, scope, name, &mention.place, now_ns).await?;
            if service.has_rows() {
                return Ok(Some(service));
            }
            let mut seen = service.namesakes.sightings().clone();
            let matchers = [Matcher::new(label, MatchOp::Equal, value)?];
            for stats in engines.streams(scope, Signal::Line, known_range(now_ns), &matchers).await? {
                // A Kubernetes namespace stands for all services in it, whatever their OpenTelemetry service namespace is.
                let is_kept = |name: &[u8], _: &[u8]| {
                    label != NAMESPACE
                        || !PlacePart::ServiceNamespace.labels().iter().any(|own| is_named(name, own))
                };
                seen.add(Signal::Line, stats.stream.labels.as_ref().filtered(is_kept).as_ref());
            }
            let service = Self::among(Namesakes::new(name, seen), name, &mention.place, (label, value));
            if service.has_rows() {
                return Ok(Some(service));
            }
            if label != NAMESPACE && service.namesakes.sightings().stream_places().next().is_some() {
                elsewhere.get_or_insert(Self { is_single: false, ..service });
            }
        }
        Ok(elsewhere)
    }

    /// Returns the service among `namesakes` that is in `place`. Its log lines have `label` with `value`.
    fn among(namesakes: Namesakes, name: &str, place: &Place, (label, value): (&str, &str)) -> Self {
        let single = namesakes.service_at(place);
        let filters = PerSignal::new(|signal| match single {
            Some(own) => namesakes.filter(signal, own),
            None => namesakes.filter_of_fitting(signal, place),
        });
        Self {
            id: ServiceId { name: name.to_owned(), place: single.unwrap_or(place).clone() },
            display_name: namesakes.display_name(place).to_owned(),
            lines: filters.logs.selector(label, MatchOp::Equal, value),
            spans: filters.traces.span_condition(name),
            is_single: single.is_some(),
            filters,
            namesakes: Arc::new(namesakes),
        }
    }

    pub(super) fn has_rows(&self) -> bool {
        self.namesakes
            .sightings()
            .stream_places()
            .any(|place| self.namesakes.may_belong(&place, &self.id.place))
    }

    /// The matchers for its streams of logs and spans.
    pub(crate) fn streams(&self) -> Result<PerSignal<Vec<Matcher>>> {
        let mut traces = self.filters.traces.matchers()?;
        traces.push(Matcher::new(SPANS_LABEL, MatchOp::Equal, &self.id.name)?);
        Ok(PerSignal { logs: query::promql::parse_selector(&self.lines)?, metrics: Vec::new(), traces })
    }

    /// The engines that read only its own streams among those with its name.
    pub(crate) fn engines(&self, engines: &Engines) -> Result<Engines> {
        let logs = self.filters.logs.matchers()?;
        let traces = self.filters.traces.matchers()?;
        Ok(crate::narrowed::narrowed(engines, &PerSignal { logs, metrics: Vec::new(), traces }, &[]))
    }

    /// Returns its display name among `others`, which were found in other rows; `None` if it cannot be distinguished there from
    /// other services of the same name.
    pub(super) fn name_among<'a>(&'a self, others: &'a Services) -> Option<&'a str> {
        if !self.is_single {
            return None;
        }
        let Some(others) = others.named(&self.id.name) else {
            return (!self.namesakes.is_shared()).then_some(self.id.name.as_str());
        };
        let mut own =
            others.services().filter(|place| self.namesakes.service_at(place) == Some(&self.id.place));
        own.next().filter(|_| own.next().is_none()).map(|place| others.display_name(place))
    }
}

fn known_range(now_ns: i64) -> TimeRange {
    TimeRange::new(now_ns - KNOWN_NS, now_ns.saturating_add(1))
}

/// For each of the service `names`, the places in which it has logs or spans in the hour up to `now_ns`.
pub(super) async fn sightings(
    engines: &Engines,
    scope: &Scope,
    names: &BTreeSet<String>,
    now_ns: i64,
) -> Result<BTreeMap<String, Sightings>> {
    let mut sightings: BTreeMap<String, Sightings> = BTreeMap::new();
    if names.is_empty() {
        return Ok(sightings);
    }
    for (signal, label) in NAMED_STREAMS {
        for stats in engines.streams(scope, signal, known_range(now_ns), &[any_of(label, names)?]).await? {
            let labels = stats.stream.labels.as_ref();
            sightings
                .entry(labels.get(label).unwrap_or_default().to_owned())
                .or_default()
                .add(signal, labels);
        }
    }
    Ok(sightings)
}
