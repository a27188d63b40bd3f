//! Pins one of several services that share a name. A plain name in a pin means every service with that name,
//! so a specific service is stored as stream selectors instead. Nodes of every release can read those.
//!
//! For example, to pin `api (staging)`, `streams_of` lists the location labels of all streams named `api`.
//! `selectors` divides these streams into those that may belong to staging and the others, and builds
//! selectors for the first group. The plain name stays if all streams are in that group, or if the selectors
//! do not fit into the pin.

use crate::pin::{Pin, SUBJECTS_MAX, Subjects};
use crate::selections::{is_visible, name_matcher, named_streams};
use crate::service::PinService;
use alert_analysis::service::name_in_label;
use alert_analysis::service::namesakes::{
    Namesakes, PlaceFilter, Sightings, place_labels, split_display_name,
};
use base::Result;
use base::unit::MS_NS;
use model::service::Place;
use model::{Labels, Signal, StreamQuery, Tenant, TimeRange};
use std::collections::{BTreeMap, BTreeSet};

/// The location labels of the streams that have one service name, keyed by signal and by the label that holds the name.
type NamedStreams = BTreeMap<(Signal, &'static str), BTreeSet<Labels>>;

impl PinService {
    /// Replaces services of `pin` with stream selectors if other services share their name. This applies to services that have a location,
    /// or a display name such as `api (staging)`. Returns the added selectors.
    pub(crate) async fn select_services(&self, tenant: &Tenant, pin: &mut Pin) -> Result<Subjects> {
        let places = std::mem::take(&mut pin.subjects.places);
        let placed = places.iter().filter(|id| id.place != Place::default()).map(|id| id.name.as_str());
        let displayed = pin
            .subjects
            .services
            .iter()
            .filter_map(|text| Some([text.as_str(), split_display_name(text)?.0]));
        let names: BTreeSet<&str> = placed.chain(displayed.flatten()).collect();
        let streams = self.streams_of(tenant, pin, &names).await?;
        let mut added = Subjects::default();
        for text in pin.subjects.services.clone() {
            // Treat the text as a display name only if no stream has the whole text as its service name.
            let name = split_display_name(&text)
                .filter(|_| !streams.contains_key(&text))
                .map_or(&*text, |(name, _)| name);
            let Some(streams) = streams.get(name) else { continue };
            let wanted = Vec::from_iter(places.iter().filter(|id| id.name == text).map(|id| &id.place));
            pin.subjects.services.remove(&text);
            let selectors = selectors(name, &text, &wanted, streams);
            match selectors.filter(|new| new.count() + pin.subjects.count() <= SUBJECTS_MAX) {
                Some(new) => {
                    pin.subjects.merge(new.clone());
                    added.merge(new);
                }
                // Fall back to the plain name, which pins more data than was requested but loses none.
                None => {
                    pin.subjects.services.insert(name.to_owned());
                }
            }
        }
        Ok(added)
    }

    /// Finds the streams for each name in `names` within `pin`'s time range, as far as the pin's policy
    /// permits.
    async fn streams_of(
        &self,
        tenant: &Tenant,
        pin: &Pin,
        names: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, NamedStreams>> {
        let range = TimeRange::new(
            pin.start_ms.saturating_mul(MS_NS),
            pin.end_ms.saturating_add(1).saturating_mul(MS_NS),
        );
        let mut found: BTreeMap<String, NamedStreams> = BTreeMap::new();
        for (label, signal) in named_streams() {
            let visible = Vec::from_iter(names.iter().copied().filter(|name| is_visible(pin, label, name)));
            let Some(matcher) = name_matcher(label, &visible)? else { continue };
            for matchers in pin.policy.conditions(signal, &[matcher])? {
                let query = StreamQuery::new(tenant.clone(), signal, range, self.query_memory.clone());
                for stats in self.stores[signal].streams(StreamQuery { matchers, ..query }).await? {
                    let labels = &stats.stream.labels;
                    let name = name_in_label(label, labels.get(label).unwrap_or_default());
                    let place = place_labels(labels.as_ref());
                    let place = Labels::from_pairs(
                        place.iter().filter(|(label, value)| is_visible(pin, label, value)),
                    );
                    found
                        .entry(name.to_owned())
                        .or_default()
                        .entry((signal, label))
                        .or_default()
                        .insert(place);
                }
            }
        }
        Ok(found)
    }
}

/// Builds selectors for the `streams` of `name` that may belong to the services in `places`, or to the service `display_name`. Ambiguous
/// streams are included, because deletion by retention cannot be undone. Returns `None` if the pin should keep the plain name.
fn selectors(name: &str, display_name: &str, places: &[&Place], streams: &NamedStreams) -> Option<Subjects> {
    let mut sightings = Sightings::default();
    let known = streams.values().flatten().map(|labels| Place::of(labels.as_ref()));
    known.chain(places.iter().copied().cloned()).for_each(|place| sightings.add_place(place));
    let namesakes = Namesakes::new(name, sightings);
    let mut wanted = Vec::from_iter(places.iter().map(|&place| namesakes.service_at(place).unwrap_or(place)));
    if display_name != name {
        wanted.extend(namesakes.find(display_name));
    }
    let is_wanted =
        |labels: &&Labels| wanted.iter().any(|own| namesakes.may_belong(&Place::of(labels.as_ref()), own));
    // If the labels of an alert match no log line and no span, such as `production` instead of `prod`, keep the plain name.
    // Otherwise the pin would include neither.
    let rows = || streams.iter().filter(|((signal, _), _)| signal.has_events()).flat_map(|(_, all)| all);
    let loses_all_rows =
        display_name == name && rows().next().is_some() && !rows().any(|labels| is_wanted(&labels));
    if wanted.is_empty() || loses_all_rows || streams.values().flatten().all(|labels| is_wanted(&labels)) {
        return None;
    }
    let mut subjects = Subjects::default();
    for (label, signal) in named_streams() {
        let (own, others): (Vec<&Labels>, Vec<&Labels>) =
            streams.get(&(signal, label)).into_iter().flatten().partition(is_wanted);
        let matcher = name_matcher(label, &[name]).ok()??;
        for filter in PlaceFilter::of_all(&own, &others) {
            match signal {
                Signal::Line => subjects.logs.insert(filter.selector(label, matcher.op, &matcher.value)),
                Signal::Sample => subjects.metrics.insert(filter.selector(label, matcher.op, &matcher.value)),
                Signal::Span => subjects.traces.insert(format!("{{ {} }}", filter.span_condition(name))),
            };
        }
    }
    Some(subjects)
}
