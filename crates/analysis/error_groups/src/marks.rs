//! The marks that users have given to errors and findings, in the documents `marks/<tenant>/errors` and
//! `marks/<tenant>/findings`.
//!
//! One error has several ids: for all locations, for single locations, for merged groups, and from the
//! fingerprints of earlier releases (*former* ids). The newest mark on any of them decides its state
//! (`of_error`). Reopening an error therefore usually stores a *neutral* mark, which overrides the older
//! ones.
//!
//! `MarkStore` caches each document by version. Every change reads the document, edits it and replaces it
//! only if the version is unchanged.

use crate::id::{self, Aliases};
use base::unit::MS_NS;
use base::{Clock, Error, Result};
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use quota::{Charge, ObjectKind, Quotas};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use tenant_state::{Documents, Erasure, Holder, Turn, Versions};

const ID_BYTES_MAX: usize = 256;
const COMMENT_BYTES_MAX: usize = 1000;
/// Approximate memory of a mark, without its texts.
const MARK_BYTES: usize = 128;
/// Maximum number of documents of a tenant. A client can choose its selectors by a header, and each set of selectors has two
/// documents.
pub(crate) const DOCUMENTS_MAX: usize = 1000;

/// Key of the special entry among the error marks that holds the time of the upgrade.
pub(crate) const UPGRADE_KEY: &str = "regrouped";

/// The kind of things that are marked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Subject {
    Error,
    Finding,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MarkState {
    Resolved,
    Ignored,
    /// Marks a finding as expected. On an error it means "reopened", and overrides older marks on the error's other ids. All releases treat
    /// it as unresolved, whereas a new state would make the document unreadable for some of them.
    Expected,
}

/// A state that a user has set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Mark {
    pub state: MarkState,
    /// When it was set, in Unix milliseconds.
    pub time_ms: i64,
    #[serde(default)]
    pub comment: String,
}

impl Mark {
    /// Returns a mark that no release interprets as resolved or ignored.
    pub(crate) fn neutral(time_ms: i64) -> Self {
        Self { state: MarkState::Expected, time_ms, comment: String::new() }
    }
}

/// Marks by the id of their error or finding. The error marks also hold the merges and the time of the
/// upgrade.
pub type Marks = BTreeMap<String, Mark>;

/// Returns the newest mark of the error with `aliases`, or `None` if that mark reopened the error.
pub(crate) fn of_error<'a>(marks: &'a Marks, aliases: &Aliases) -> Option<&'a Mark> {
    let own = aliases.current().filter_map(|id| marks.get(id));
    let newest = newest_former(marks, aliases).into_iter().chain(own).max_by_key(|mark| mark.time_ms);
    newest.filter(|mark| mark.state != MarkState::Expected)
}

/// Returns the newest mark on a former id. An earlier release may have declined to inherit a mark by storing a neutral mark with the same
/// time.
fn newest_former<'a>(marks: &'a Marks, aliases: &Aliases) -> Option<&'a Mark> {
    let former = aliases.former.iter().flat_map(Aliases::current).filter_map(|id| marks.get(id));
    former.max_by_key(|mark| (mark.time_ms, mark.state == MarkState::Expected))
}

/// Returns the newest mark on a former id of the error, if it is newer than every mark on a current id.
pub(crate) fn inherited<'a>(marks: &'a Marks, aliases: &Aliases) -> Option<&'a Mark> {
    let newest = newest_former(marks, aliases)?;
    aliases.current().filter_map(|id| marks.get(id)).all(|own| own.time_ms < newest.time_ms).then_some(newest)
}

/// Whether the error `number` has a mark in any place.
pub(crate) fn is_marked(marks: &Marks, number: u64) -> bool {
    !marks.is_empty() && marks.range(id::related_ids(number)).next().is_some()
}

/// The times at which the error `number` was resolved in any place.
pub(crate) fn resolutions_ms(marks: &Marks, number: u64) -> impl Iterator<Item = i64> {
    let related = marks.range(id::related_ids(number)).map(|(_, mark)| mark);
    related.filter(|mark| mark.state == MarkState::Resolved).map(|mark| mark.time_ms)
}

/// Reopens the error `id`.
///
/// Any other resolved or ignored mark may belong to a former or merged id of the same group, so `id` gets a
/// newer, neutral mark that overrides it. In a team's marks it always gets one, because a member of several
/// teams reads the marks of all of them together. Otherwise nothing is left to override, and the neutral
/// marks of all errors are removed.
fn reopen(marks: &mut Marks, id: &str, time_ms: i64, is_of_team: bool) {
    marks.remove(id);
    if is_of_team || marks.values().any(|mark| mark.state != MarkState::Expected) {
        marks.insert(id.to_owned(), Mark::neutral(time_ms));
    } else {
        marks.retain(|id, _| id::parse_id(id).is_err());
    }
}

/// Removes the oldest entry of a reopened error, so that reopening makes room in a full document.
fn remove_oldest_reopened(marks: &mut Marks, before: &Marks) {
    let is_reopened = |(id, mark): &(&String, &Mark)| {
        mark.state == MarkState::Expected && id::parse_id(id).is_ok() && marks.get(*id) == Some(*mark)
    };
    if let Some((id, _)) = before.iter().filter(is_reopened).min_by_key(|(_, mark)| mark.time_ms) {
        marks.remove(id);
    }
}

pub(crate) type MarksEdit<'a> = dyn Fn(&mut Marks) -> Result<()> + Sync + 'a;

struct CacheEntry {
    version: u64,
    marks: Marks,
    charge: Charge,
}

/// The marks of all tenants. Clones share everything.
#[derive(Clone)]
pub struct MarkStore {
    documents: Documents,
    quotas: Quotas,
    pub(crate) clock: Clock,
    /// The start time of this process. It is used as the upgrade time until one is stored.
    started_ms: i64,
    /// The version of each document that was last read or written, by document name.
    cache: Arc<Mutex<HashMap<String, CacheEntry>>>,
    /// The document versions from the follower's latest listing; `None` before the first listing.
    followed: Arc<Mutex<Option<Versions>>>,
    /// The suffix of the document names: `-<team id>` for a team, and otherwise empty.
    suffix: String,
}

impl MarkStore {
    /// A store in `documents`.
    pub fn new(documents: Documents, quotas: Quotas, clock: Clock) -> Self {
        Self {
            documents,
            quotas,
            started_ms: clock.now_ns() / MS_NS,
            clock,
            cache: Arc::default(),
            followed: Arc::default(),
            suffix: String::new(),
        }
    }

    /// Returns the store for readers whose selectors have the id `team`, or with `None` for readers of all streams. Each team has
    /// its own marks, because the id of an error does not show which team it belongs to.
    #[must_use]
    pub fn of_team(&self, team: Option<String>) -> Self {
        Self { suffix: team.map(|id| format!("-{id}")).unwrap_or_default(), ..self.clone() }
    }

    /// The marks of `tenant`. The document is read only when it has changed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
    pub fn list<'a>(&'a self, tenant: &'a Tenant, subject: Subject) -> BoxFuture<'a, Result<Marks>> {
        Box::pin(async move {
            let name = document_name(tenant, subject) + &self.suffix;
            let listed =
                self.documents.watched_versions(tenant.as_str()).await?.get(&name).copied().unwrap_or(0);
            self.at_version(tenant, &name, listed).await
        })
    }

    /// Returns the marks of `tenant` for callers that poll them. It needs no request to the bucket, and shows the changes of
    /// other nodes after some seconds.
    ///
    /// # Errors
    /// Errors of [`MarkStore::list`].
    pub fn list_followed<'a>(&'a self, tenant: &'a Tenant, subject: Subject) -> BoxFuture<'a, Result<Marks>> {
        Box::pin(async move {
            self.documents.refresh_if_old(|| self.refresh()).await;
            let name = document_name(tenant, subject) + &self.suffix;
            let listed =
                self.followed.lock().as_ref().map(|versions| versions.get(&name).copied().unwrap_or(0));
            match listed {
                Some(listed) => self.at_version(tenant, &name, listed).await,
                None => self.list(tenant, subject).await,
            }
        })
    }

    /// Follows the changes of other nodes. Never returns.
    pub fn follow(self) -> BoxFuture<'static, ()> {
        Box::pin(async move { self.documents.follow(&|| self.refresh()).await })
    }

    /// Notes the newest versions, and releases the memory of the marks that they replace.
    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let versions = self.documents.watched_versions("").await?;
            self.cache
                .lock()
                .retain(|name, cached| versions.get(name).is_none_or(|listed| *listed <= cached.version));
            *self.followed.lock() = Some(versions);
            Ok(())
        })
    }

    /// The marks in the document `name`, which a listing shows with the version `listed`.
    async fn at_version(&self, tenant: &Tenant, name: &str, listed: u64) -> Result<Marks> {
        // A restore can lower the version, so only an equal one is current.
        match self.cache.lock().get(name) {
            Some(cached) if cached.version == listed => return Ok(cached.marks.clone()),
            None if listed == 0 => return Ok(Marks::new()),
            _ => {}
        }
        Ok(self.read(tenant, name).await?.1)
    }

    /// Sets the state of `id` as of now.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a wrong id, [`base::ErrorKind::Limit`], and the errors of [`MarkStore::list`].
    pub fn set<'a>(
        &'a self,
        tenant: &'a Tenant,
        subject: Subject,
        id: &'a str,
        state: MarkState,
        comment: &'a str,
    ) -> BoxFuture<'a, Result<Mark>> {
        Box::pin(async move {
            if comment.len() > COMMENT_BYTES_MAX {
                let text = format!(
                    "the comment has {} bytes, but the limit is {COMMENT_BYTES_MAX}; shorten it",
                    comment.len()
                );
                return Err(Error::invalid(text));
            }
            let mark = Mark { state, time_ms: self.clock.now_ns() / MS_NS, comment: comment.to_owned() };
            self.change(tenant, subject, id, Some(&mark)).await?;
            Ok(mark)
        })
    }

    /// Removes the mark of `id`, if it has one. An error is then unresolved, even if its other ids have
    /// marks.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a wrong id, and the errors of [`MarkStore::list`].
    pub fn remove<'a>(
        &'a self,
        tenant: &'a Tenant,
        subject: Subject,
        id: &'a str,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.change(tenant, subject, id, None))
    }

    /// Adds the upgrade time to the error `marks`. Returns `false` if they already have one.
    pub fn add_upgrade_time(&self, marks: &mut Marks) -> bool {
        let is_missing = !marks.contains_key(UPGRADE_KEY);
        marks.entry(UPGRADE_KEY.to_owned()).or_insert(Mark::neutral(self.started_ms));
        is_missing
    }

    /// Stores the time of the upgrade, and the states that a reader has `settled` for groups with former marks. Newer marks are
    /// not overwritten.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`], and the errors of [`MarkStore::list`].
    pub fn settle<'a>(&'a self, tenant: &'a Tenant, settled: &'a Marks) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let edit = |marks: &mut Marks| {
                self.add_upgrade_time(marks);
                for (id, mark) in settled {
                    if marks.get(id).is_none_or(|own| own.time_ms < mark.time_ms) {
                        marks.insert(id.clone(), mark.clone());
                    }
                }
                Ok(())
            };
            self.edit(tenant, Subject::Error, &edit).await
        })
    }

    async fn change(&self, tenant: &Tenant, subject: Subject, id: &str, mark: Option<&Mark>) -> Result<()> {
        if subject == Subject::Error {
            id::parse_id(id)?;
        }
        if id.is_empty() || id.len() > ID_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the id has {} bytes; the id of a finding has 1 to {ID_BYTES_MAX}",
                id.len()
            )));
        }
        let edit = |marks: &mut Marks| {
            match (mark, subject) {
                (Some(mark), _) => drop(marks.insert(id.to_owned(), mark.clone())),
                (None, Subject::Error) => {
                    reopen(marks, id, self.clock.now_ns() / MS_NS, !self.suffix.is_empty())
                }
                (None, Subject::Finding) => drop(marks.remove(id)),
            }
            Ok(())
        };
        self.edit(tenant, subject, &edit).await
    }

    pub(crate) async fn edit(&self, tenant: &Tenant, subject: Subject, edit: &MarksEdit<'_>) -> Result<()> {
        let name = document_name(tenant, subject) + &self.suffix;
        self.documents.change(&name, |turn| self.try_change(turn, tenant, subject, &name, edit)).await
    }

    /// Makes one attempt to apply `edit` within the quotas. Returns `None` if the document was not replaced,
    /// and the attempt must be repeated.
    async fn try_change(
        &self,
        turn: Turn<'_>,
        tenant: &Tenant,
        subject: Subject,
        name: &str,
        edit: &MarksEdit<'_>,
    ) -> Result<Option<()>> {
        let (version, mut marks) = self.read(tenant, name).await?;
        let count = marks.len();
        let bytes = held_bytes(&marks);
        let before = marks.clone();
        edit(&mut marks)?;
        if marks == before {
            return Ok(Some(()));
        }
        if version == 0 && !self.suffix.is_empty() {
            self.check_document_count(tenant).await?;
        }
        let is_full = || self.quotas.check_count(tenant, ObjectKind::Mark, count + 1).is_err();
        if subject == Subject::Error && marks.len() > count && is_full() {
            remove_oldest_reopened(&mut marks, &before);
        }
        if marks.len() > count {
            self.quotas.check_count(tenant, ObjectKind::Mark, marks.len())?;
        }
        let mut growth = self.quotas.charge(tenant, ObjectKind::Mark);
        growth.resize(held_bytes(&marks).saturating_sub(bytes))?;
        let content = serde_json::to_vec(&marks).map_err(|error| Error::bug(error.to_string()))?;
        let is_written = turn.replace(version, &content).await?;
        drop(growth);
        Ok(is_written.then(|| self.keep(tenant, name, version + 1, marks)))
    }

    async fn check_document_count(&self, tenant: &Tenant) -> Result<()> {
        let count = self.documents.watched_versions(tenant.as_str()).await?.len();
        if count < DOCUMENTS_MAX {
            return Ok(());
        }
        Err(Error::limit(format!(
            "the tenant has {count} lists of marks for different selectors, and the limit is {DOCUMENTS_MAX}; \
             use the selectors of a team that has marks"
        )))
    }

    async fn read(&self, tenant: &Tenant, name: &str) -> Result<(u64, Marks)> {
        let Some(document) = self.documents.read(name).await? else {
            self.cache.lock().remove(name);
            return Ok((0, Marks::new()));
        };
        let marks: Marks = serde_json::from_slice(&document.content)
            .map_err(|error| Error::corrupt(format!("the document marks/{name} cannot be read: {error}")))?;
        self.keep(tenant, name, document.version, marks.clone());
        Ok((document.version, marks))
    }

    fn keep(&self, tenant: &Tenant, name: &str, version: u64, marks: Marks) {
        let mut cache = self.cache.lock();
        let empty = || CacheEntry {
            version: 0,
            marks: Marks::new(),
            charge: self.quotas.charge(tenant, ObjectKind::Mark),
        };
        let cached = cache.entry(name.to_owned()).or_insert_with(empty);
        cached.charge.set(held_bytes(&marks));
        (cached.version, cached.marks) = (version, marks);
    }
}

impl Holder for MarkStore {
    fn erase<'a>(&'a self, _: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.cache.lock().retain(|name, _| name.split('/').next() != Some(tenant.as_str()));
        Box::pin(std::future::ready(()))
    }
}

fn document_name(tenant: &Tenant, subject: Subject) -> String {
    format!("{}/{}", tenant.as_str(), if subject == Subject::Error { "errors" } else { "findings" })
}

fn held_bytes(marks: &Marks) -> u64 {
    marks.iter().map(|(id, mark)| (MARK_BYTES + id.len() + mark.comment.len()) as u64).sum()
}
