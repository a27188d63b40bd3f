//! Keeps local copies of Kubernetes objects up to date, with one task for each list URL.
//!
//! The task (`watch`) first calls `list`, which replaces the copies and returns a resource version. `follow`
//! then watches for changes from that version on, and is called again whenever the server ends the watch. The
//! objects are listed again if the version has expired, or after `FAILURES_MAX` failures.

use crate::api::{Api, is_forbidden, jittered};
use crate::packed::PackedObject;
use crate::stream::{Change, Changes, Page, PageStart, parse_object};
use base::{Error, Result};
use network::json_text;
use parking_lot::Mutex;
use serde_json::Value;
use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Pause after a watch that ended at once, as behind some proxies.
const SHORT_PAUSE: Duration = Duration::from_secs(1);

/// Pause after a watch has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Number of consecutive failures after which the objects are listed again, in case the server no longer knows their resource version.
const FAILURES_MAX: u32 = 5;

/// Maximum delay between retries of a list that keeps failing, such as one for a kind that does not exist or is forbidden.
const LIST_PAUSE_MAX: Duration = Duration::from_secs(30);

/// Debounce delay for those who wait for changes, because changes arrive in bursts.
pub const CHANGE_PAUSE: Duration = Duration::from_secs(1);

/// How long [`Objects::recently_deleted`] remembers an object, and the maximum number of objects that it remembers.
const DELETED_AGE_MAX: Duration = Duration::from_secs(120);
const DELETED_OBJECTS_MAX: usize = 1000;

/// The kept part of an object. Its type is erased, so that lists and watches are compiled once for all types.
type KeptPart = Arc<dyn Any + Send + Sync>;

/// Copies of objects, or of parts of them. Outside of this crate, they are always [`PackedObject`]s.
pub struct Objects {
    /// By `NAMESPACE/NAME`.
    kept: Mutex<BTreeMap<String, KeptPart>>,
    /// Recently deleted objects, oldest first. `None` until [`Objects::recently_deleted`] is first called.
    deleted: Mutex<Option<VecDeque<(Instant, KeptPart)>>>,
    keep: Box<dyn Fn(Value) -> Option<KeptPart> + Send + Sync>,
    is_same: fn(&KeptPart, &KeptPart) -> bool,
    /// Result of the last list, by its URL.
    lists: Mutex<BTreeMap<String, ListState>>,
    changes: watch::Sender<()>,
}

impl Default for Objects {
    fn default() -> Self {
        Self::keeping(|object| Some(PackedObject::new(&object)))
    }
}

/// Result of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ListState {
    Listed,
    /// The cluster does not know the kind.
    Missing,
    Failed {
        message: String,
        is_forbidden: bool,
    },
}

/// Result of a watch that has ended.
enum WatchEnd {
    /// Continue from this version.
    Version(String),
    /// The version is too old: list the objects again.
    Expired,
}

impl Objects {
    /// Creates an empty collection. `keep` returns the part of each object to store.
    pub(crate) fn keeping<T: PartialEq + Send + Sync + 'static>(
        keep: impl Fn(Value) -> Option<T> + Send + Sync + 'static,
    ) -> Self {
        Self {
            kept: Mutex::default(),
            deleted: Mutex::default(),
            keep: Box::new(move |object| Some(Arc::new(keep(object)?))),
            is_same: |old, new| old.downcast_ref::<T>() == new.downcast_ref::<T>(),
            lists: Mutex::default(),
            changes: watch::Sender::new(()),
        }
    }

    /// Announces changes from now on.
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// The object `name` in `namespace`, which is empty for objects without one.
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<PackedObject>> {
        self.get_as(namespace, name)
    }

    /// All objects.
    pub fn all(&self) -> Vec<Arc<PackedObject>> {
        self.all_as()
    }

    /// Objects that were deleted a moment ago. They are remembered from the first call on.
    pub fn recently_deleted(&self) -> Vec<Arc<PackedObject>> {
        let mut deleted = self.deleted.lock();
        let deleted = deleted.get_or_insert_default();
        deleted.retain(|(time, _)| time.elapsed() < DELETED_AGE_MAX);
        deleted.iter().filter_map(|(_, kept)| kept.clone().downcast().ok()).collect()
    }

    /// Reason for which the list of a namespace has failed.
    pub fn error(&self) -> Option<String> {
        self.list_states().into_iter().find_map(|state| match state {
            ListState::Failed { message, .. } => Some(message),
            ListState::Listed | ListState::Missing => None,
        })
    }

    /// Like [`Objects::get`], for the type that [`Objects::keeping`] was given.
    pub(crate) fn get_as<T: Send + Sync + 'static>(&self, namespace: &str, name: &str) -> Option<Arc<T>> {
        self.kept.lock().get(&format!("{namespace}/{name}"))?.clone().downcast().ok()
    }

    /// Like [`Objects::all`], for the type that [`Objects::keeping`] was given.
    pub(crate) fn all_as<T: Send + Sync + 'static>(&self) -> Vec<Arc<T>> {
        self.kept.lock().values().filter_map(|kept| kept.clone().downcast().ok()).collect()
    }

    /// Result of the last list at each URL that was asked.
    pub(crate) fn list_states(&self) -> Vec<ListState> {
        self.lists.lock().values().cloned().collect()
    }

    /// Whether the last list that covers `namespace` has got an answer.
    pub(crate) fn has_listed(&self, namespace: &str) -> bool {
        self.lists.lock().iter().any(|(url, state)| {
            !matches!(state, ListState::Failed { .. })
                && namespace_of(url).is_none_or(|name| name == namespace)
        })
    }

    /// Lists the objects at `url` as of the version `seen` or later, and returns the version from which a watch can go on.
    async fn list(&self, api: &Api, url: &str, seen: &str) -> Result<String> {
        let (found, state, result) = match self.read_pages(api, url, seen).await {
            Ok(Some((found, version))) => (Some(found), ListState::Listed, Ok(version)),
            Ok(None) => {
                let error = Error::unavailable("server returned HTTP status 404 Not Found");
                (Some(BTreeMap::new()), ListState::Missing, Err(error))
            }
            Err(error) => {
                let message = format!("cannot list {}: {error}", api.path_of(url));
                (None, ListState::Failed { message, is_forbidden: is_forbidden(&error) }, Err(error))
            }
        };
        let has_objects = found.is_some();
        if let Some(found) = found {
            let mut kept = self.kept.lock();
            // Other namespaces have a list of their own.
            let namespace = namespace_of(url);
            kept.retain(|key, _| namespace.is_some_and(|name| !key.starts_with(&format!("{name}/"))));
            kept.extend(found);
        }
        let old = self.lists.lock().insert(url.to_owned(), state.clone());
        if old != Some(state) || (has_objects && result.is_ok()) {
            self.changes.send_replace(());
        }
        result
    }

    /// The objects at `url` with their version; `None` for a kind that does not exist.
    async fn read_pages(
        &self,
        api: &Api,
        url: &str,
        seen: &str,
    ) -> Result<Option<(BTreeMap<String, KeptPart>, String)>> {
        let mut found = BTreeMap::new();
        let mut token = String::new();
        loop {
            let start = if token.is_empty() { PageStart::Cache(seen) } else { PageStart::Token(&token) };
            let mut add = |json: &[u8]| -> Result<()> {
                let (key, kept) = self.entry(parse_object(json)?);
                found.extend(kept.map(|kept| (key, kept)));
                Ok(())
            };
            let Some(page) = Page::read(api, url, start, &mut add).await? else { return Ok(None) };
            token = json_text(&page.metadata["continue"]);
            if token.is_empty() {
                return Ok(Some((found, json_text(&page.metadata["resourceVersion"]))));
            }
        }
    }

    /// Lists the objects at `urls`, and watches them for as long as the returned tasks are kept. Fails only
    /// if all lists fail. A forbidden namespace is retried indefinitely, and does not affect the others.
    pub(crate) async fn list_and_watch(
        self: &Arc<Self>,
        api: &Arc<Api>,
        urls: Vec<String>,
    ) -> Result<base::task::Group> {
        let mut usable = urls.len();
        let mut tasks = base::task::Group::new();
        for url in urls {
            let version = self.list(api, &url, "").await;
            if let Err(error) = &version {
                let path = api.path_of(&url);
                usable -= 1;
                if usable == 0 {
                    // The caller may retry with a new client, which knows nothing of the pause.
                    api.obey_retry_after().await;
                    return Err(Error::unavailable(format!("cannot list {path}: {error}")));
                }
                tracing::warn!(path, %error, "cannot list objects of Kubernetes; trying again");
            }
            self.spawn_watch(&mut tasks, api, url, version.ok());
        }
        Ok(tasks)
    }

    /// Adds a watch from `version` on to `tasks`. Without a version, and after a panic, it begins with a list.
    pub(crate) fn spawn_watch(
        self: &Arc<Self>,
        tasks: &mut base::task::Group,
        api: &Arc<Api>,
        url: String,
        mut version: Option<String>,
    ) {
        let objects = self.clone();
        let api = api.clone();
        tasks.spawn_restarting("kubernetes_watch", move || {
            objects.clone().watch(api.clone(), url.clone(), version.take())
        });
    }

    /// Applies changes from `version` on, and announces them. Without a version, the objects are listed before. Never returns.
    async fn watch(self: Arc<Self>, api: Arc<Api>, url: String, version: Option<String>) {
        let mut failures = 0;
        let mut is_listed = version.is_some();
        // The newest known version. Lists ask for at least this version, because the cache of another API
        // server may lag, and a list from there must not undo changes.
        let mut seen = version.unwrap_or_default();
        loop {
            let begin = Instant::now();
            let result = if is_listed {
                self.follow(&api, &url, &mut seen).await
            } else {
                self.list(&api, &url, &seen).await.map(WatchEnd::Version)
            };
            match result {
                Ok(WatchEnd::Version(next)) => {
                    // A successful list does not reset the failure count, because the watch may keep failing.
                    failures = if is_listed { 0 } else { failures };
                    if is_listed && begin.elapsed() < SHORT_PAUSE {
                        tokio::time::sleep(SHORT_PAUSE).await;
                    }
                    (seen, is_listed) = (next, true);
                }
                Ok(WatchEnd::Expired) => {
                    is_listed = false;
                    if failures > 0 {
                        tokio::time::sleep(jittered(RETRY_PAUSE)).await;
                    }
                    failures += 1;
                }
                Err(error) => {
                    tracing::debug!(url, %error, "a request to Kubernetes has failed and is repeated");
                    failures += 1;
                    if is_listed && failures == FAILURES_MAX {
                        let path = api.path_of(&url);
                        tracing::warn!(path, %error, "cannot watch objects of Kubernetes; changes arrive late");
                    }
                    let is_refused = !is_listed && failures > FAILURES_MAX;
                    tokio::time::sleep(jittered(if is_refused { LIST_PAUSE_MAX } else { RETRY_PAUSE })).await;
                    if failures % FAILURES_MAX == 0 {
                        is_listed = false;
                    }
                }
            }
        }
    }

    /// Applies the changes of one watch, and advances `version` with them.
    async fn follow(&self, api: &Api, url: &str, version: &mut String) -> Result<WatchEnd> {
        let mut changes = Changes::at_url(api, url, version).await?;
        loop {
            match changes.next_change().await? {
                Change::Object(kind, object) => {
                    *version = json_text(&object["metadata"]["resourceVersion"]);
                    self.apply(&kind, object);
                }
                Change::End => return Ok(WatchEnd::Version(version.clone())),
                Change::Expired => return Ok(WatchEnd::Expired),
            }
        }
    }

    /// Applies a change, and announces it if what is kept is different now.
    fn apply(&self, kind: &str, object: Value) {
        let (key, new) = match kind {
            "ADDED" | "MODIFIED" => self.entry(object),
            "DELETED" => (key_of(&object), None),
            _ => return,
        };
        let old = match new.clone() {
            Some(new) => self.kept.lock().insert(key, new),
            None => self.kept.lock().remove(&key),
        };
        if let (Some(old), None, Some(deleted)) = (&old, &new, self.deleted.lock().as_mut()) {
            if deleted.len() == DELETED_OBJECTS_MAX {
                deleted.pop_front();
            }
            deleted.push_back((Instant::now(), old.clone()));
        }
        let is_same = match (&old, &new) {
            (Some(old), Some(new)) => (self.is_same)(old, new),
            (old, new) => old.is_none() && new.is_none(),
        };
        if !is_same {
            self.changes.send_replace(());
        }
    }

    fn entry(&self, mut object: Value) -> (String, Option<KeptPart>) {
        if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
            // `managedFields` is often larger than the rest of the object.
            metadata.remove("managedFields");
        }
        (key_of(&object), (self.keep)(object))
    }
}

/// Namespace in the path of a list.
fn namespace_of(url: &str) -> Option<&str> {
    url.split_once("/namespaces/")?.1.split_once('/').map(|(name, _)| name)
}

fn key_of(object: &Value) -> String {
    format!("{}/{}", json_text(&object["metadata"]["namespace"]), json_text(&object["metadata"]["name"]))
}

#[cfg(test)]
mod tests;
