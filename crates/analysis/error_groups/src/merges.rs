//! Groups that users have merged. A merge is an entry `merged/<id>/<id>` among the marks of errors, which all releases keep.

use crate::id::{self, Aliases};
use crate::marks::{Mark, MarkStore, Marks, Subject};
use base::unit::MS_NS;
use base::{Error, Result};
use model::{BoxFuture, Tenant};
use std::collections::BTreeMap;

const PREFIX: &str = "merged/";
/// Maximum number of groups that are merged into one.
pub const MERGED_MAX: usize = 100;

/// Records which error group ids have been merged into one group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Merges {
    /// Maps each id in a merged set to the set's target. The target maps to itself.
    targets: BTreeMap<u64, u64>,
}

impl Merges {
    /// Reads the merges from `marks`. Their entries may form chains and cycles, because a restore combines entries from two
    /// points in time.
    pub fn of(marks: &Marks) -> Self {
        // This is a union-find: each entry joins the set of `member` to the set of `target`.
        let mut parents: BTreeMap<u64, u64> = BTreeMap::new();
        let root = |parents: &BTreeMap<u64, u64>, mut number: u64| {
            while let Some(parent) = parents.get(&number).filter(|parent| **parent != number) {
                number = *parent;
            }
            number
        };
        let keys = marks.range(PREFIX.to_owned()..).map(|(key, _)| key);
        for (member, target) in
            keys.take_while(|key| key.starts_with(PREFIX)).filter_map(|key| parse_key(key))
        {
            let member = root(&parents, member);
            let target = root(&parents, target);
            parents.extend([(member, target), (target, target)]);
        }
        Self { targets: parents.keys().map(|number| (*number, root(&parents, *number))).collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.targets.is_empty()
    }

    /// The first of `aliases` that is merged, and its target.
    pub fn find(&self, aliases: &Aliases) -> Option<(u64, u64)> {
        if self.is_empty() {
            return None;
        }
        let mut numbers = aliases.iter().filter_map(|id| id::parse_id(id).ok());
        numbers.find_map(|number| Some((number, *self.targets.get(&number)?)))
    }

    /// The ids that may be merged with the error `number` in some place.
    pub fn related_to(&self, number: u64) -> Vec<u64> {
        self.targets.range(id::related(number)).flat_map(|(own, _)| self.set_of(*own)).collect()
    }

    /// The set that has `number`, its target first. Empty if `number` is not merged.
    pub fn set_of(&self, number: u64) -> Vec<u64> {
        let Some(target) = self.targets.get(&number) else { return Vec::new() };
        let members = self.targets.iter().filter(|(member, own)| *own == target && *member != target);
        [*target].into_iter().chain(members.map(|(member, _)| *member)).collect()
    }
}

impl MarkStore {
    /// Merges the groups of errors `ids` into the group `target`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for wrong ids and too many, [`base::ErrorKind::Limit`], and the errors of [`MarkStore::list`].
    pub fn merge<'a>(
        &'a self,
        tenant: &'a Tenant,
        target: &'a str,
        ids: &'a [String],
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if ids.len() > MERGED_MAX {
                return Err(too_many(ids.len()));
            }
            let target = id::parse_id(target)?;
            let now_ms = self.clock.now_ns() / MS_NS;
            let members = ids.iter().map(|id| id::parse_id(id)).collect::<Result<Vec<_>>>()?;
            self.edit(tenant, Subject::Error, &|marks| merge(marks, target, &members, now_ms)).await
        })
    }

    /// Separates all groups that are merged with the group `id`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Missing`] if there are none, and the errors of [`MarkStore::remove`].
    pub fn unmerge<'a>(&'a self, tenant: &'a Tenant, id: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let number = id::parse_id(id)?;
            self.edit(tenant, Subject::Error, &|marks| unmerge(marks, number)).await
        })
    }
}

fn parse_key(key: &str) -> Option<(u64, u64)> {
    let (member, target) = key.strip_prefix(PREFIX)?.split_once('/')?;
    Some((id::parse_id(member).ok()?, id::parse_id(target).ok()?))
}

/// Merges the groups `members`, and those that are merged with them, into `target`.
pub(crate) fn merge(marks: &mut Marks, target: u64, members: &[u64], time_ms: i64) -> Result<()> {
    for &member in members.iter().filter(|member| **member != target) {
        let key = format!("{PREFIX}{}/{}", id::format_id(member), id::format_id(target));
        marks.entry(key).or_insert(Mark::neutral(time_ms));
    }
    match Merges::of(marks).set_of(target).len() {
        0 => Err(Error::invalid("ids names no other group; list the groups to merge into this one")),
        1..=MERGED_MAX => Ok(()),
        count => Err(too_many(count)),
    }
}

fn too_many(count: usize) -> Error {
    Error::invalid(format!(
        "{count} groups would be merged into one, but the limit is {MERGED_MAX}; give these errors the field {} instead",
        exceptions::FINGERPRINT_FIELD
    ))
}

/// Separates all groups that are merged with `number`.
fn unmerge(marks: &mut Marks, number: u64) -> Result<()> {
    let set = Merges::of(marks).set_of(number);
    if set.is_empty() {
        let text =
            format!("the error {} is not merged; use an id from its field mergedIds", id::format_id(number));
        return Err(Error::new(base::ErrorKind::Missing, text));
    }
    marks.retain(|key, _| parse_key(key).is_none_or(|(member, _)| !set.contains(&member)));
    Ok(())
}

#[cfg(test)]
mod tests;
