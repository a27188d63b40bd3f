//! The marks that users have given to errors and findings, in the documents `marks/<tenant>/errors` and `marks/<tenant>/findings`.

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
/// Most documents of a tenant. A client can choose its selectors by a header, and each set of selectors has two documents.
pub(crate) const DOCUMENTS_MAX: usize = 1000;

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
    /// For findings. On an error it means "reopened", and overrides the older marks of its other ids. Nodes of all releases
    /// take it for unresolved, while a further state would make the document unreadable for some.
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

/// Marks by the id of their error or finding.
pub type Marks = BTreeMap<String, Mark>;

/// The mark that applies to the error with `aliases`: the newest, unless that has reopened it.
pub(crate) fn of_error<'a>(marks: &'a Marks, aliases: &Aliases) -> Option<&'a Mark> {
    let newest = aliases.iter().filter_map(|id| marks.get(id)).max_by_key(|mark| mark.time_ms);
    newest.filter(|mark| mark.state != MarkState::Expected)
}

/// The times at which the error `number` was resolved in any place.
pub(crate) fn resolutions_ms(marks: &Marks, number: u64) -> impl Iterator<Item = i64> {
    let related = marks.range(id::related_ids(number)).map(|(_, mark)| mark);
    related.filter(|mark| mark.state == MarkState::Resolved).map(|mark| mark.time_ms)
}

/// Reopens the error `number`. While it has marks under other ids, which may apply to the same group, it needs a newer one.
fn reopen(marks: &mut Marks, number: u64, time_ms: i64) {
    let (id, related) = (id::format_id(number), id::related_ids(number));
    marks.remove(&id);
    if marks.range(related.clone()).any(|(_, mark)| mark.state != MarkState::Expected) {
        marks.insert(id, Mark { state: MarkState::Expected, time_ms, comment: String::new() });
    } else {
        marks.retain(|id, _| !related.contains(id));
    }
}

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
    clock: Clock,
    /// The version of each document that was read or written last.
    cache: Arc<Mutex<HashMap<String, CacheEntry>>>,
    /// The versions that the follower has listed last; `None` before it has.
    followed: Arc<Mutex<Option<Versions>>>,
    /// End of the names of the documents.
    suffix: String,
}

impl MarkStore {
    /// A store in `documents`.
    pub fn new(documents: Documents, quotas: Quotas, clock: Clock) -> Self {
        Self {
            documents,
            quotas,
            clock,
            cache: Arc::default(),
            followed: Arc::default(),
            suffix: String::new(),
        }
    }

    /// The marks of the readers whose selectors have the id `team`; with `None`, of those who read all streams. Teams have marks of
    /// their own, because an id does not tell whose error it is.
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

    /// The same for those who ask on a schedule. It needs no request, and has the changes of other nodes after some seconds.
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

    /// Removes the mark of `id`, if it has one. An error is then unresolved, whichever other ids of it have marks.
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

    async fn change(&self, tenant: &Tenant, subject: Subject, id: &str, mark: Option<&Mark>) -> Result<()> {
        let error = (subject == Subject::Error).then(|| id::parse_id(id)).transpose()?;
        if id.is_empty() || id.len() > ID_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the id has {} bytes; the id of a finding has 1 to {ID_BYTES_MAX}",
                id.len()
            )));
        }
        let name = document_name(tenant, subject) + &self.suffix;
        let edit = |marks: &mut Marks| match (mark, error) {
            (Some(mark), _) => drop(marks.insert(id.to_owned(), mark.clone())),
            (None, Some(number)) => reopen(marks, number, self.clock.now_ns() / MS_NS),
            (None, None) => drop(marks.remove(id)),
        };
        self.documents.change(&name, |turn| self.try_change(turn, tenant, &name, &edit)).await
    }

    async fn try_change(
        &self,
        turn: Turn<'_>,
        tenant: &Tenant,
        name: &str,
        edit: &(dyn Fn(&mut Marks) + Sync),
    ) -> Result<Option<()>> {
        let (version, mut marks) = self.read(tenant, name).await?;
        let (count, bytes) = (marks.len(), held_bytes(&marks));
        let before = marks.clone();
        edit(&mut marks);
        if marks == before {
            return Ok(Some(()));
        }
        if version == 0 && !self.suffix.is_empty() {
            self.check_document_count(tenant).await?;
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
