//! Shifts of on-call schedules, and people who stand in. Covers are a document in the bucket.

use super::Alertmanager;
use super::documents::new_id;
use super::lists::List;
use crate::schedule::calendar::{self, Occurrence};
use crate::schedule::{Cover, Shift};
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use model::TimeRange;

pub(super) const COVERS: List<Cover> = List { name: "covers", in_state: |state| &mut state.covers };

/// Time from now on for which shifts are taken from a calendar.
const CALENDAR_NS: i64 = 366 * DAY_NS;

/// Beginning of the identities of covers from a calendar.
const IMPORTED: &str = "calendar-";

/// Time for which ended covers are kept.
const COVER_RETENTION_NS: i64 = 90 * DAY_NS;

/// Most covers of a tenant.
const COVERS_MAX: usize = 10_000;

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
        let (setup, covers) = (self.setup(), self.shared.state.lock().covers.value.clone());
        let schedules = setup.config.schedules.iter().map(|(name, schedule)| {
            let own: Vec<Cover> = covers.iter().filter(|cover| cover.schedule == *name).cloned().collect();
            let shifts = schedule.shifts(&own, start_ns, end_ns);
            OnCall { name: name.clone(), people: schedule.people.clone(), shifts }
        });
        Ok(schedules.collect())
    }

    /// Lets a person stand in, and returns the identity of the cover.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an unknown schedule or person, and for a time that is over; errors of the bucket.
    pub async fn add_cover(&self, cover: Cover) -> Result<String> {
        let (setup, now_ns) = (self.setup(), self.shared.environment.clock.now_ns());
        if !setup.config.schedules.contains_key(&cover.schedule) {
            return Err(no_schedule(&cover.schedule));
        }
        let is_person =
            |name: &str| setup.config.receivers.get(name).is_some_and(|receiver| receiver.schedule.is_none());
        if !is_person(&cover.person) {
            let text = format!("{:?} cannot stand in: there is no receiver of this name", cover.person);
            return Err(Error::invalid(text));
        }
        if cover.starts_ns >= cover.ends_ns || cover.ends_ns <= now_ns {
            return Err(Error::invalid("the end must come after the start, and may not be over"));
        }
        let id = new_id();
        let cover = Cover { id: id.clone(), ..cover };
        let add = |covers: &mut Vec<Cover>| {
            covers.push(cover.clone());
            Ok(())
        };
        self.change_covers(add).await?;
        Ok(id)
    }

    /// Deletes a cover, so that the usual person is on call again.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown identity; errors of the bucket.
    pub async fn delete_cover(&self, id: &str) -> Result<()> {
        let delete = |covers: &mut Vec<Cover>| {
            let at = covers.iter().position(|cover| cover.id == id);
            let at = at.ok_or_else(|| Error::new(ErrorKind::Missing, format!("there is no cover {id:?}")))?;
            covers.remove(at);
            Ok(())
        };
        self.change_covers(delete).await
    }

    /// Lets people stand in as the events of a calendar say, in place of those of an earlier calendar. Returns the number of
    /// shifts. The title of each event must name one person; covers that were made by hand go first.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown schedule; [`ErrorKind::Invalid`] with the event that cannot be used; errors of the bucket.
    pub async fn import_calendar(&self, name: &str, text: &str) -> Result<usize> {
        let (setup, now_ns) = (self.setup(), self.shared.environment.clock.now_ns());
        let schedule = setup.config.schedules.get(name).ok_or_else(|| no_schedule(name))?;
        let range = TimeRange::new(now_ns, now_ns + CALENDAR_NS);
        let people = setup.config.receivers.iter().filter(|(_, receiver)| receiver.schedule.is_none());
        let people: Vec<&str> = people.map(|(name, _)| name.as_str()).collect();
        let cover = |Occurrence { summary, starts_ns, ends_ns }| {
            let person = person_in(&summary, &people, &schedule.people)?.to_owned();
            Ok(Cover {
                id: format!("{IMPORTED}{}", new_id()),
                schedule: name.to_owned(),
                person,
                starts_ns,
                ends_ns,
            })
        };
        let events = calendar::occurrences(text, &schedule.zone, range, COVERS_MAX)?;
        let imported = events.into_iter().map(cover).collect::<Result<Vec<_>>>()?;
        let replace = |covers: &mut Vec<Cover>| {
            covers.retain(|cover| cover.schedule != name || !cover.id.starts_with(IMPORTED));
            // Imported covers go to the front, so that those made by hand win: the last cover for a time counts.
            covers.splice(0..0, imported.iter().cloned());
            Ok(())
        };
        self.change_covers(replace).await?;
        Ok(imported.len())
    }

    async fn change_covers(&self, change: impl Fn(&mut Vec<Cover>) -> Result<()>) -> Result<()> {
        let oldest_ns = self.shared.environment.clock.now_ns() - COVER_RETENTION_NS;
        let change = |covers: &mut Vec<Cover>| {
            covers.retain(|cover| cover.ends_ns > oldest_ns);
            change(covers)?;
            if covers.len() > COVERS_MAX {
                let text = format!("all schedules together can have {COVERS_MAX} covers; delete some first");
                return Err(Error::new(ErrorKind::Limit, text));
            }
            Ok(())
        };
        self.shared.change_list(&COVERS, change).await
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
