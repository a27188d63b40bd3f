//! Finds the group of a log line or an exception event, within the resource limits of its service.
//!
//! Parsing is expensive. Once a service has had `EXACT_PARSES` parses, `classify` reuses the group of an
//! earlier report with the same `shape`. Otherwise it parses the report, and `group_of` finds or creates the
//! group from the fingerprint.

use super::{
    Collector, EXACT_PARSES, Evidence, GROUPS, OCCURRENCES, Origin, PARSES, Report, SERVICES_MAX, Usage,
    has_words, remember,
};
use crate::group::{FORMERS_MAX, GroupStats};
use crate::{id, marks};
use base::unit::MS_NS;
use exceptions::{Exception, group_number, push_shape};
use model::service::ServiceId;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The groups of a report, as group numbers specific to the location of its service.
#[derive(Clone, Copy)]
pub(super) struct Class {
    pub number: u64,
    /// The group numbers that earlier releases gave the report, if they recognised it.
    pub formers: [Option<u64>; 3],
}

impl Collector {
    /// Returns the group of `report`, creating it if needed. Returns `None` if the report is not an error or its service has used up its
    /// share.
    pub(super) fn classify(&mut self, report: &Report<'_>) -> Option<Class> {
        let Origin { service, key, .. } = report.origin;
        if !self.usage.contains_key(key) {
            if self.usage.len() >= SERVICES_MAX {
                self.is_cut_short = true;
                self.note(format!(
                    "Only the errors of {SERVICES_MAX} services were read. Choose a service or a namespace."
                ));
                return None;
            }
            self.usage.insert(*key, Usage::default());
        }
        let usage = self.usage.get_mut(key)?;
        if !OCCURRENCES.allows(usage.occurrences, self.total.occurrences) {
            return self.leave_out(service);
        }
        usage.occurrences += 1;
        self.total.occurrences += 1;
        let shape = shape(report);
        if let Some(class) = self.shapes.get(&shape).filter(|_| usage.parses >= EXACT_PARSES) {
            return *class;
        }
        if !PARSES.allows(usage.parses, self.total.parses) {
            return self.leave_out(service);
        }
        usage.parses += 1;
        self.total.parses += 1;
        let Some(exception) = (report.parse)() else {
            self.shapes.insert(shape, None);
            return None;
        };
        let class = self.group_of(report, &exception)?;
        self.shapes.insert(shape, Some(class));
        Some(class)
    }

    /// Returns the group of an exception, or `None` if a new group would exceed the service's share.
    fn group_of(&mut self, report: &Report<'_>, exception: &Exception) -> Option<Class> {
        let Origin { service, place_hash, key, .. } = report.origin;
        let error = group_number(&service.name, exception.fingerprint());
        let oldest = (report.evidence != Evidence::Crash).then(|| exception.former_fingerprint());
        let [of_hosts, of_databases] = exception.previous_fingerprints();
        let formers = [oldest, of_hosts, of_databases].map(|one| Some(group_number(&service.name, one?)));
        let own_number = id::in_place(error, *place_hash);
        // These numbers are expensive, so they are computed only for a new group, or to find a merged one.
        let is_new_group = !self.is_looking_back && !self.groups.contains_key(&own_number);
        let mut all_formers = Vec::from_iter(formers.into_iter().flatten());
        if is_new_group || !self.merged_keys.is_empty() {
            let [.., line] = report.texts;
            let textual = exception.textual_fingerprints(line);
            all_formers.extend(textual.into_iter().map(|one| group_number(&service.name, one)));
        }
        let number = self.merged_key(report.origin, error, &all_formers).unwrap_or(own_number);
        // A former number is needed if it was requested in detail or has a mark. The group then keeps it even
        // beyond `FORMERS_MAX`.
        let is_asked = |own: u64| self.detailed.iter().any(|detailed| id::related(*detailed).contains(&own));
        let is_detailed = is_asked(number) || all_formers.iter().copied().any(is_asked);
        let need = |former: u64| (former, is_asked(former) || marks::is_marked(&self.marks, former));
        let needs = Vec::from_iter(all_formers.into_iter().map(need));
        if !self.is_looking_back && !self.groups.contains_key(&number) {
            let usage = self.usage.get_mut(key)?;
            // Groups that match the search get a second share, which the other groups cannot use up.
            let shares = if !self.words.is_empty() && has_words(&report.texts, &self.words) { 2 } else { 1 };
            if !is_detailed && !GROUPS.allows(usage.groups / shares, self.total.groups / shares) {
                return self.leave_out(service);
            }
            usage.groups += 1;
            self.total.groups += 1;
            let mut group = GroupStats::new(error, service, report.signal, exception, self.steps.clone());
            group.query = (report.query)(exception);
            self.groups.insert(number, group);
            // A merged group takes the resolutions of all its parts.
            for related in [error].into_iter().chain(self.merges.related_to(error)) {
                self.expect_returns(number, related);
            }
        }
        if let Some(group) = self.groups.get_mut(&number)
            && is_detailed
            && !self.is_looking_back
            && group.examples.is_none()
        {
            group.examples = Some(Box::default());
            self.detailed_count += 1;
        }
        for (former, is_needed) in needs {
            let Some(group) = self.groups.get_mut(&number) else { break };
            let has_room = !self.is_looking_back && group.formers.len() < FORMERS_MAX;
            if (has_room || is_needed) && group.formers.insert(former) {
                self.expect_returns(number, former);
            }
        }
        Some(Class { number, formers: formers.map(|former| Some(id::in_place(former?, *place_hash))) })
    }

    /// Returns the key of the joined group into which a user has merged `error` or one of its former numbers,
    /// if any.
    fn merged_key(&self, origin: &Origin<'_>, error: u64, formers: &[u64]) -> Option<u64> {
        let service =
            self.services.as_ref().filter(|_| !self.merged_keys.is_empty())?.find(&origin.service)?;
        let mut numbers = formers.iter().copied().chain([error]);
        let (_, target) = numbers.find_map(|number| self.merges.find(&service.aliases(number)))?;
        self.merged_keys.get(&(target, origin.key)).copied()
    }

    /// Prepares the group `number` to record the first occurrence after each time at which `error` was
    /// resolved within the range. A resolution before the range needs no entry, because the group's first
    /// occurrence is then the regression.
    fn expect_returns(&mut self, number: u64, error: u64) {
        let start_ms = self.range().start_ns.div_euclid(MS_NS);
        let Some(group) = self.groups.get_mut(&number) else { return };
        for time_ms in marks::resolutions_ms(&self.marks, error).filter(|time_ms| *time_ms >= start_ms) {
            group.returns_ns.entry(time_ms).or_default();
        }
    }

    /// Records that the groups of `service` are incomplete. Always returns `None`, which the caller passes
    /// on.
    fn leave_out(&mut self, service: &ServiceId) -> Option<Class> {
        let services =
            if self.is_looking_back { &mut self.incomplete_before } else { &mut self.gaps.incomplete };
        remember(services, service);
        None
    }
}

/// Hashes a report's service and texts, leaving out the words with digits, such as times, ids and line
/// numbers. Repetitions of one error thus get the same hash.
fn shape(report: &Report<'_>) -> u64 {
    let [kind, fingerprint, others @ ..] = report.texts;
    let mut kept = Vec::with_capacity(others.iter().map(|text| text.len() + 1).sum());
    others.iter().for_each(|text| push_shape(&mut kept, text.as_bytes()));
    let parts = [kind.as_bytes(), fingerprint.as_bytes(), &[report.evidence as u8], &kept];
    parts.iter().fold(report.origin.key, |seed, part| xxh3_64_with_seed(part, seed))
}
