//! Shifts of on-call schedules, and their overrides. Overrides are a document in the bucket.

use super::documents::new_id;
use super::lists::{Document, Edit, Items, List, from_json};
use super::{Alertmanager, ReceiverAccess, Setup, State};
use crate::schedule::calendar::{self, Occurrence};
use crate::schedule::title::{People, split_level};
use crate::schedule::{Override, Shift};
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use label_access::{HiddenFields, Policy};
use model::{BoxFuture, TimeRange};
use quota::{Limit, ObjectKind};
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

pub(super) const OVERRIDES: List<Overrides> =
    List { document: Document::Overrides, in_state: |state| &mut state.overrides };

/// How far into the future shifts are imported from a calendar.
const CALENDAR_NS: i64 = 366 * DAY_NS;

/// Maximum number of overlapping shifts on one level. Each shift of a higher level splits all of them.
const PEERS_MAX: i32 = 50;

/// Prefix of the ids of overrides that were imported from a calendar.
const IMPORTED: &str = "calendar-";

/// Time for which ended overrides are kept.
const OVERRIDE_RETENTION_NS: i64 = 90 * DAY_NS;

/// Size of the names of the schedule and the person in an override.
const NAMES_BYTES_MAX: Limit = Limit::fixed(1024);
const NAMES: &str = "the size of the names of the schedule and the person in bytes";

/// Memory of an override besides its texts, with its record in the collection.
const OVERRIDE_BYTES: u64 = 800;

/// Schedule with its shifts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnCall {
    /// Name of the receiver with the schedule.
    pub name: String,
    /// Names of the receivers that take turns.
    pub people: Vec<String>,
    /// Shifts in the time that was requested, in order.
    pub shifts: Vec<Shift>,
    /// Whether the requested range has so many regular shifts that the later ones are omitted.
    pub is_truncated: bool,
}

/// The overrides of all schedules.
#[derive(Debug, Default)]
pub(super) struct Overrides {
    /// Imported overrides come first, so that manual overrides win: the last override for a time applies. Listings share this
    /// vector.
    pub value: Arc<Vec<Override>>,
    /// No override ends before this time.
    first_end_ns: Option<i64>,
    memory_bytes: u64,
}

fn is_imported(id: &str) -> bool {
    id.starts_with(IMPORTED)
}

fn memory_bytes(entry: &Override) -> u64 {
    OVERRIDE_BYTES + 2 * (entry.schedule.len() + entry.person.len()) as u64
}

impl Overrides {
    /// Returns the manual override that equals `new` except for its id, unless a later override overlaps it.
    fn equal_in_force(&self, new: &Override) -> Option<&Override> {
        let overlaps = |entry: &&Override| {
            entry.schedule == new.schedule && entry.starts_ns < new.ends_ns && new.starts_ns < entry.ends_ns
        };
        let last = self.value.iter().rfind(overlaps).filter(|last| !is_imported(&last.id))?;
        (*last == Override { id: last.id.clone(), ..new.clone() }).then_some(last)
    }
}

impl Items for Overrides {
    type Item = Override;

    fn parse(json: &[u8]) -> Result<Override> {
        from_json(json)
    }

    fn key(item: &Override) -> String {
        item.id.clone()
    }

    fn json(item: &Override) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(item)
    }

    fn heading(key: &str) -> &'static str {
        if is_imported(key) { "" } else { " " }
    }

    fn all(&self) -> Vec<Override> {
        Vec::clone(&self.value)
    }

    fn apply(&mut self, edit: Edit<Override>) {
        let all = Arc::make_mut(&mut self.value);
        if !edit.removed.is_empty() {
            let removed: HashSet<String> = edit.removed.into_iter().collect();
            let removed = all.extract_if(.., |entry| removed.contains(&entry.id));
            self.memory_bytes -= removed.map(|entry| memory_bytes(&entry)).sum::<u64>();
            self.first_end_ns = all.iter().map(|entry| entry.ends_ns).min();
        }
        self.memory_bytes += edit.put.iter().map(memory_bytes).sum::<u64>();
        self.first_end_ns = edit.put.iter().map(|entry| entry.ends_ns).chain(self.first_end_ns).min();
        let (imported, by_hand): (Vec<_>, Vec<_>) =
            edit.put.into_iter().partition(|entry| is_imported(&entry.id));
        let at = all.partition_point(|entry| is_imported(&entry.id));
        all.splice(at..at, imported);
        all.extend(by_hand);
    }

    fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }
}

impl Overrides {
    /// The overrides that include `now_ns`, in their order.
    pub(super) fn in_force(&self, now_ns: i64) -> Vec<Override> {
        self.value
            .iter()
            .filter(|entry| (entry.starts_ns..entry.ends_ns).contains(&now_ns))
            .cloned()
            .collect()
    }
}

impl State {
    /// Schedules that `setup` lacks although they have overrides or imported shifts after `now_ns`.
    fn detached_schedules(&self, setup: &Setup, now_ns: i64) -> BTreeSet<&str> {
        let coming = self.overrides.value.iter().filter(|entry| entry.ends_ns > now_ns);
        let names = coming.map(|entry| entry.schedule.as_str());
        names.filter(|name| !setup.config.schedules.contains_key(*name)).collect()
    }

    /// Rejects a change that looks like a rename: it removes a schedule that still has overrides, and adds
    /// another schedule.
    pub(super) fn check_renamed_schedules(&self, new: &Setup, now_ns: i64) -> Result<()> {
        let old = &self.setup().config.schedules;
        let added = new.config.schedules.keys().find(|name| !old.contains_key(*name));
        let removed = self.detached_schedules(new, now_ns).into_iter().find(|name| old.contains_key(*name));
        let Some((added, removed)) = added.zip(removed) else { return Ok(()) };
        Err(Error::invalid(format!(
            "the overrides and imported shifts of the schedule {removed:?} would not move to {added:?}; add the new schedule \
             beside the old one, give it the shifts that it needs, and remove the old one in a second change"
        )))
    }

    pub(super) fn warn_of_detached_schedules(&self, now_ns: i64) {
        for schedule in self.detached_schedules(self.setup(), now_ns) {
            tracing::warn!(
                tenant = %self.tenant, schedule,
                "the schedule no longer exists, so its overrides and imported shifts have no effect; if you renamed it, add them again"
            );
        }
    }
}

/// Iterates over all schedules with their shifts in a time range. Shifts are computed lazily, which blocks.
#[derive(Debug)]
pub struct OnCallList {
    setup: Arc<Setup>,
    overrides: Arc<Vec<Override>>,
    /// Positions in `overrides`, sorted by schedule when the first is needed.
    by_schedule: Vec<usize>,
    names: std::vec::IntoIter<String>,
    access: ReceiverAccess,
    hidden: HiddenFields,
    start_ns: i64,
    end_ns: i64,
    /// Overrides of people who are no longer receivers are listed only if they ended by this time.
    now_ns: i64,
}

impl OnCallList {
    /// Upper bound of the memory that the list holds.
    pub fn memory_bytes(&self) -> u64 {
        self.overrides.len() as u64 * OVERRIDE_BYTES / 2
    }

    /// The schedule `name`.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`].
    pub fn schedule(&mut self, name: &str) -> Result<OnCall> {
        let schedule = self.setup.config.schedules.get(name).filter(|_| self.access.may_see(name));
        let schedule = schedule.ok_or_else(|| no_schedule(name))?;
        let name_at = |at: &usize| self.overrides[*at].schedule.as_str();
        if self.by_schedule.is_empty() {
            self.by_schedule = (0..self.overrides.len()).collect();
            self.by_schedule.sort_by_key(name_at);
        }
        let own = &self.by_schedule[self.by_schedule.partition_point(|at| name_at(at) < name)..];
        let own = own[..own.partition_point(|at| name_at(at) == name)].iter().map(|at| &self.overrides[*at]);
        let own = own.filter(|entry| entry.ends_ns <= self.now_ns || self.setup.is_person(&entry.person));
        let mask = |name: &str| self.hidden.mask_text(name).into_owned();
        let mut shifts = schedule.shifts(own, self.start_ns, self.end_ns);
        if !self.hidden.is_empty() {
            shifts.iter_mut().for_each(|shift| shift.person = mask(&shift.person).into());
        }
        Ok(OnCall {
            name: mask(name),
            people: schedule.people.iter().map(|name| mask(name)).collect(),
            shifts,
            is_truncated: schedule.has_too_many_turns(self.start_ns, self.end_ns),
        })
    }
}

impl Iterator for OnCallList {
    type Item = OnCall;

    fn next(&mut self) -> Option<OnCall> {
        let name = self.names.find(|name| self.access.may_see(name))?;
        self.schedule(&name).ok()
    }
}

impl Alertmanager {
    /// The schedules that can get alerts of `policy`, with their shifts from `start_ns` to `end_ns`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the configuration was read.
    pub fn on_call(&self, start_ns: i64, end_ns: i64, policy: &Policy) -> Result<OnCallList> {
        self.shared.check_ready()?;
        let setup = self.setup();
        let overrides = self.shared.state.lock().overrides.value.clone();
        let names = setup.config.schedules.keys().cloned().collect::<Vec<_>>().into_iter();
        Ok(OnCallList {
            access: ReceiverAccess::new(&setup, policy),
            hidden: policy.hidden().clone(),
            setup,
            overrides,
            by_schedule: Vec::new(),
            names,
            start_ns,
            end_ns,
            now_ns: self.shared.environment.clock.now_ns(),
        })
    }

    /// Adds an override, and returns its id. If an equal override is already in force, for example because
    /// the client retries after a timeout, the id of that override is returned.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an unknown schedule or person, and for a time that is over; errors of the bucket.
    pub fn add_override(&self, entry: Override) -> BoxFuture<'_, Result<String>> {
        Box::pin(async move {
            let setup = self.setup();
            let now_ns = self.shared.environment.clock.now_ns();
            if !setup.config.schedules.contains_key(&entry.schedule) {
                return Err(no_schedule(&entry.schedule));
            }
            if !setup.is_person(&entry.person) {
                let text =
                    format!("{:?} cannot take an override: there is no receiver of this name", entry.person);
                return Err(Error::invalid(text));
            }
            if entry.starts_ns >= entry.ends_ns || entry.ends_ns <= now_ns {
                return Err(Error::invalid("the end must be after the start, and must not be in the past"));
            }
            let new = Override { id: new_id(), ..entry };
            self.add_overrides(std::slice::from_ref(&new), None).await?;
            let stored =
                self.shared.state.lock().overrides.equal_in_force(&new).map(|equal| equal.id.clone());
            Ok(stored.unwrap_or(new.id))
        })
    }

    /// Whether the override `id` belongs to `schedule`.
    pub fn has_override(&self, schedule: &str, id: &str) -> bool {
        self.shared
            .state
            .lock()
            .overrides
            .value
            .iter()
            .any(|entry| entry.id == id && entry.schedule == schedule)
    }

    /// Deletes an override, so that the usual person is on call again.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown identity; errors of the bucket.
    pub fn delete_override<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let delete = |state: &State, is_retry: bool| match state
                .overrides
                .value
                .iter()
                .any(|entry| entry.id == id)
            {
                true => Ok(Edit { removed: vec![id.to_owned()], ..Edit::default() }),
                false if is_retry => Ok(Edit::default()),
                false => Err(Error::new(ErrorKind::Missing, format!("there is no cover {id:?}"))),
            };
            self.shared.change_list(&OVERRIDES, &delete).await
        })
    }

    /// Imports the events of a calendar as overrides, replacing those of an earlier import. Returns the number of
    /// shifts. The title of each event must name one person; overrides that were made by hand take precedence.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown schedule; [`ErrorKind::Invalid`] with the event that cannot be used; errors of the bucket.
    pub fn import_calendar<'a>(&'a self, name: &'a str, file: &'a [u8]) -> BoxFuture<'a, Result<usize>> {
        Box::pin(async move {
            let setup = self.setup();
            let now_ns = self.shared.environment.clock.now_ns();
            let limits = self.shared.environment.quotas.limits(&self.shared.tenant);
            let count_max = ObjectKind::OnCallOverride
                .limits(&limits)
                .count
                .map_or(usize::MAX, |limit| limit.value as usize);
            let schedule = name.to_owned();
            let file = file.to_vec();
            let imported =
                base::task::run_blocking(move || overrides_in(&file, &setup, &schedule, now_ns, count_max))
                    .await?;
            self.add_overrides(&imported, Some(name)).await?;
            Ok(imported.len())
        })
    }

    /// Adds the `new` overrides. If `replaced` names a schedule, its imported overrides are removed.
    /// Overrides past their retention are removed too.
    async fn add_overrides(&self, new: &[Override], replaced: Option<&str>) -> Result<()> {
        let quotas = &self.shared.environment.quotas;
        let tenant = &self.shared.tenant;
        let kind = ObjectKind::OnCallOverride;
        let names_bytes =
            new.iter().map(|entry| entry.schedule.len() + entry.person.len()).max().unwrap_or(0);
        quotas.check(tenant, kind, NAMES_BYTES_MAX, names_bytes as u64, NAMES)?;
        let oldest_ns = self.shared.environment.clock.confirmed_ns() - OVERRIDE_RETENTION_NS;
        let add = |state: &State, is_retry: bool| {
            let Overrides { value: all, first_end_ns, .. } = &state.overrides;
            if is_retry && new.first().is_some_and(|first| all.iter().any(|entry| entry.id == first.id)) {
                return Ok(Edit::default());
            }
            if replaced.is_none() && new.iter().all(|new| state.overrides.equal_in_force(new).is_some()) {
                return Ok(Edit::default());
            }
            let is_removed = |entry: &&Override| {
                entry.ends_ns <= oldest_ns || (replaced == Some(&entry.schedule) && is_imported(&entry.id))
            };
            let removes = replaced.is_some() || first_end_ns.is_some_and(|end_ns| end_ns <= oldest_ns);
            let removed: Vec<_> = if removes { all.iter().filter(is_removed).collect() } else { Vec::new() };
            if new.len() > removed.len() {
                quotas.check_count(tenant, kind, all.len() + new.len() - removed.len())?;
            }
            let freed_bytes = removed.iter().copied().map(memory_bytes).sum();
            Ok(Edit {
                put: new.to_vec(),
                removed: removed.iter().map(|entry| entry.id.clone()).collect(),
                growth_bytes: new.iter().map(memory_bytes).sum::<u64>().saturating_sub(freed_bytes),
            })
        };
        self.shared.change_list(&OVERRIDES, &add).await
    }
}

/// The shifts of the calendar `file` as overrides of the schedule `name`.
fn overrides_in(
    file: &[u8],
    setup: &Setup,
    name: &str,
    now_ns: i64,
    count_max: usize,
) -> Result<Vec<Override>> {
    let schedule = setup.config.schedules.get(name).ok_or_else(|| no_schedule(name))?;
    let people =
        People::new(setup.config.receivers.keys().map(String::as_str).filter(|name| setup.is_person(name)));
    let events =
        calendar::occurrences(file, &schedule.zone, TimeRange::new(now_ns, now_ns + CALENDAR_NS), count_max)?;
    let mut overrides = Vec::with_capacity(events.len());
    for occurrences in events.chunk_by(|one, next| Arc::ptr_eq(&one.summary, &next.summary)) {
        let (level, title) = split_level(&occurrences[0].summary);
        let person = person_in(title.trim(), &people, &schedule.people)?;
        // The size is checked first, because each occurrence gets a copy of the names.
        let bytes = (name.len() + person.len()) as u64;
        if !NAMES_BYTES_MAX.allows(bytes) {
            return Err(Error::limit(format!(
                "{NAMES} would be {bytes}, but the limit is {}",
                NAMES_BYTES_MAX.value
            )));
        }
        overrides.extend(occurrences.iter().map(|&Occurrence { starts_ns, ends_ns, .. }| Override {
            id: format!("{IMPORTED}{}", new_id()),
            schedule: name.to_owned(),
            person: person.to_owned(),
            starts_ns,
            ends_ns,
            level: Some(level),
        }));
    }
    overrides.sort_by_key(|entry| entry.level);
    check_peers(&overrides)?;
    Ok(overrides)
}

fn no_schedule(name: &str) -> Error {
    Error::new(ErrorKind::Missing, format!("there is no schedule {name:?}"))
}

/// Checks that at most `PEERS_MAX` shifts of one level overlap, by counting starts and ends in time order. An
/// end sorts before a start at the same time, so adjacent shifts do not overlap.
fn check_peers(overrides: &[Override]) -> Result<()> {
    let changes = overrides
        .iter()
        .flat_map(|entry| [(entry.level, entry.starts_ns, 1), (entry.level, entry.ends_ns, -1)]);
    let mut changes = changes.collect::<Vec<_>>();
    let mut peers = 0;
    changes.sort_unstable();
    for (_, time_ns, change) in changes {
        peers += change;
        if peers > PEERS_MAX {
            let time = model::time::rfc3339(time_ns);
            return Err(Error::invalid(format!(
                "more than {PEERS_MAX} shifts overlap at {time}; check the ends of the events"
            )));
        }
    }
    Ok(())
}

/// Returns the one person among `people` whom `title` names. The `usual` people serve as examples in the
/// error.
fn person_in<'a>(title: &str, people: &People<'a>, usual: &[String]) -> Result<&'a str> {
    let hint = match &people.named_in(title)[..] {
        [person] => return Ok(*person),
        [] => format!("such as {}", usual.join(" or ")),
        several => format!("but names {}", several.join(" and ")),
    };
    Err(Error::invalid(format!("the title of the event {title:?} must name one receiver, {hint}")))
}

#[cfg(test)]
mod tests;
