//! Shifts of on-call schedules, and people who stand in. Overrides are a document in the bucket.

use super::Alertmanager;
use super::documents::new_id;
use super::lists::List;
use crate::schedule::calendar::{self, Occurrence};
use crate::schedule::{Override, Shift};
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use model::{BoxFuture, TimeRange};

pub(super) const OVERRIDES: List<Override> = List { name: "covers", in_state: |state| &mut state.overrides };

/// Time from now on for which shifts are taken from a calendar.
const CALENDAR_NS: i64 = 366 * DAY_NS;

/// Beginning of the identities of overrides from a calendar.
const IMPORTED: &str = "calendar-";

/// Time for which ended overrides are kept.
const OVERRIDE_RETENTION_NS: i64 = 90 * DAY_NS;

/// Most overrides of a tenant.
const OVERRIDES_MAX: usize = 10_000;

/// Schedule with its shifts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnCall {
    /// Name of the receiver with the schedule.
    pub name: String,
    /// Names of the receivers that take turns.
    pub people: Vec<String>,
    /// Shifts in the time that was asked for, in order.
    pub shifts: Vec<Shift>,
}

impl Alertmanager {
    /// All schedules with their shifts from `start_ns` to `end_ns`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before the configuration was read.
    pub fn on_call(&self, start_ns: i64, end_ns: i64) -> Result<Vec<OnCall>> {
        self.shared.check_ready()?;
        let (setup, overrides) = (self.setup(), self.shared.state.lock().overrides.value.clone());
        let schedules = setup.config.schedules.iter().map(|(name, schedule)| {
            let own: Vec<Override> =
                overrides.iter().filter(|entry| entry.schedule == *name).cloned().collect();
            let shifts = schedule.shifts(&own, start_ns, end_ns);
            OnCall { name: name.clone(), people: schedule.people.clone(), shifts }
        });
        Ok(schedules.collect())
    }

    /// Lets a person stand in, and returns the identity of the override.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an unknown schedule or person, and for a time that is over; errors of the bucket.
    pub fn add_override(&self, entry: Override) -> BoxFuture<'_, Result<String>> {
        Box::pin(async move {
            let (setup, now_ns) = (self.setup(), self.shared.environment.clock.now_ns());
            if !setup.config.schedules.contains_key(&entry.schedule) {
                return Err(no_schedule(&entry.schedule));
            }
            let is_person = |name: &str| {
                setup.config.receivers.get(name).is_some_and(|receiver| receiver.schedule.is_none())
            };
            if !is_person(&entry.person) {
                let text = format!("{:?} cannot stand in: there is no receiver of this name", entry.person);
                return Err(Error::invalid(text));
            }
            if entry.starts_ns >= entry.ends_ns || entry.ends_ns <= now_ns {
                return Err(Error::invalid("the end must come after the start, and may not be over"));
            }
            let id = new_id();
            let entry = Override { id: id.clone(), ..entry };
            let add = |overrides: &mut Vec<Override>| {
                overrides.push(entry.clone());
                Ok(())
            };
            self.change_overrides(add).await?;
            Ok(id)
        })
    }

    /// Deletes an override, so that the usual person is on call again.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown identity; errors of the bucket.
    pub fn delete_override<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let delete = |overrides: &mut Vec<Override>| {
                let at = overrides.iter().position(|entry| entry.id == id);
                let at =
                    at.ok_or_else(|| Error::new(ErrorKind::Missing, format!("there is no cover {id:?}")))?;
                overrides.remove(at);
                Ok(())
            };
            self.change_overrides(delete).await
        })
    }

    /// Lets people stand in as the events of a calendar say, in place of those of an earlier calendar. Returns the number of
    /// shifts. The title of each event must name one person; overrides that were made by hand go first.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown schedule; [`ErrorKind::Invalid`] with the event that cannot be used; errors of the bucket.
    pub fn import_calendar<'a>(&'a self, name: &'a str, text: &'a str) -> BoxFuture<'a, Result<usize>> {
        Box::pin(async move {
            let (setup, now_ns) = (self.setup(), self.shared.environment.clock.now_ns());
            let schedule = setup.config.schedules.get(name).ok_or_else(|| no_schedule(name))?;
            let range = TimeRange::new(now_ns, now_ns + CALENDAR_NS);
            let people = setup.config.receivers.iter().filter(|(_, receiver)| receiver.schedule.is_none());
            let people: Vec<&str> = people.map(|(name, _)| name.as_str()).collect();
            let entry = |Occurrence { summary, starts_ns, ends_ns }| {
                let person = person_in(&summary, &people, &schedule.people)?.to_owned();
                Ok(Override {
                    id: format!("{IMPORTED}{}", new_id()),
                    schedule: name.to_owned(),
                    person,
                    starts_ns,
                    ends_ns,
                })
            };
            let events = calendar::occurrences(text, &schedule.zone, range, OVERRIDES_MAX)?;
            let imported = events.into_iter().map(entry).collect::<Result<Vec<_>>>()?;
            let replace = |overrides: &mut Vec<Override>| {
                overrides.retain(|entry| entry.schedule != name || !entry.id.starts_with(IMPORTED));
                // Imported overrides go to the front, so that those made by hand win: the last override for a time counts.
                overrides.splice(0..0, imported.iter().cloned());
                Ok(())
            };
            self.change_overrides(replace).await?;
            Ok(imported.len())
        })
    }

    async fn change_overrides(&self, change: impl Fn(&mut Vec<Override>) -> Result<()>) -> Result<()> {
        let oldest_ns = self.shared.environment.clock.now_ns() - OVERRIDE_RETENTION_NS;
        let change = |overrides: &mut Vec<Override>| {
            overrides.retain(|entry| entry.ends_ns > oldest_ns);
            change(overrides)?;
            if overrides.len() > OVERRIDES_MAX {
                let text =
                    format!("all schedules together can have {OVERRIDES_MAX} covers; delete some first");
                return Err(Error::new(ErrorKind::Limit, text));
            }
            Ok(())
        };
        self.shared.change_list(&OVERRIDES, change).await
    }
}

fn no_schedule(name: &str) -> Error {
    Error::new(ErrorKind::Missing, format!("there is no schedule {name:?}"))
}

/// The only one of `usual` people, or else of all `people`, whose name stands in `title` as a whole word.
fn person_in<'a>(title: &str, people: &[&'a str], usual: &[String]) -> Result<&'a str> {
    let words =
        |text: &str| format!(" {} ", text.to_lowercase().replace(|c: char| !c.is_alphanumeric(), " "));
    let in_title = words(title);
    let (mut named, others): (Vec<&str>, Vec<&str>) = people
        .iter()
        .filter(|name| in_title.contains(&words(name)))
        .partition(|name| usual.iter().any(|one| one == *name));
    if named.is_empty() {
        named = others;
    }
    match named[..] {
        [person] => Ok(person),
        _ => Err(Error::invalid(format!(
            "the title of the event {title:?} must name one receiver, such as {}",
            usual.join(" or ")
        ))),
    }
}
