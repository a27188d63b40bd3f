//! The sessions in the bucket, and this node's view of them.

use crate::records::{Edits, Entries, FRAME};
use base::{Clock, Error, ErrorKind, Result};
use model::BoxFuture;
use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::collection::UpdateContent;
use tenant_state::{Collection, Documents, Turn};
use tokio::time::{Instant, sleep_until, timeout};

/// Name of the document.
const NAME: &str = "sessions";

/// Minimum interval between reads. Anyone can trigger a read by sending an unknown cookie.
const READ_INTERVAL: Duration = Duration::from_millis(300);

/// Timeouts for a read from the bucket, and for one attempt at a change.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// Computes edits from the newest entries. It is called again if another node made a concurrent change, and may then find that its own
/// edits are already stored.
pub type Decide<'a> = &'a (dyn Fn(&Entries, &mut Edits) -> Result<()> + Sync);

/// The document with all sessions.
pub struct SessionStore {
    documents: Documents,
    /// Held during a whole read or change.
    collection: tokio::sync::Mutex<Collection>,
    entries: RwLock<Entries>,
    /// Held during [`SessionStore::read_again`], so that callers at the same time share a read.
    turn: tokio::sync::Mutex<()>,
    last_read: Mutex<Option<LastRead>>,
    clock: Clock,
}

#[derive(Clone)]
struct LastRead {
    began: Instant,
    error: Option<Arc<Error>>,
}

impl LastRead {
    fn result(&self) -> Result<()> {
        self.error.as_ref().map_or(Ok(()), |error| {
            Err(Error::new(error.kind(), format!("cannot read the sessions: {error}")))
        })
    }
}

impl SessionStore {
    pub fn new(documents: Documents, clock: Clock) -> Self {
        let collection = Collection::new(documents.clone(), NAME, FRAME).into();
        let (entries, turn, last_read) = Default::default();
        Self { documents, collection, entries, turn, last_read, clock }
    }

    /// The entries as they were last read.
    pub fn entries(&self) -> RwLockReadGuard<'_, Entries> {
        self.entries.read()
    }

    /// Follows the changes of other nodes. Never returns.
    pub async fn follow(&self) {
        self.documents.follow(&|| self.read_again()).await;
    }

    /// Reads the entries if the view is old. During an outage of the bucket, the known ones stay in force.
    ///
    /// # Errors
    /// Fails if the document is corrupt, because any session might have been ended in it.
    pub async fn refresh(&self) -> Result<()> {
        self.documents.refresh_if_old(|| self.read_again()).await;
        match self.last_read.lock().as_ref().map(LastRead::result) {
            Some(Err(error)) if error.kind() == ErrorKind::Corrupt => Err(error),
            _ => Ok(()),
        }
    }

    /// Reads all changes that were stored before this call.
    pub fn read_again(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let called = Instant::now();
            let _turn = self.turn.lock().await;
            let last_read = self.last_read.lock().clone();
            match last_read {
                Some(last) if last.began > called => return last.result(),
                Some(last) => sleep_until(last.began + READ_INTERVAL).await,
                None => {}
            }
            let began = Instant::now();
            let read =
                in_time(READ_TIMEOUT, async { self.read(&mut *self.collection.lock().await).await }).await;
            let error = read.and_then(|()| self.documents.check_current()).err().map(Arc::new);
            self.last_read.lock().insert(LastRead { began, error }).result()
        })
    }

    async fn read(&self, collection: &mut Collection) -> Result<()> {
        let update = collection.read().await?;
        match update.content.clone() {
            UpdateContent::Whole(content) => {
                let entries = base::task::run_blocking(move || Entries::decode(&content)).await?;
                *self.entries.write() = entries;
            }
            UpdateContent::Changes(records) => self.entries.write().apply(Edits::from_records(&records)?),
        }
        collection.advance(update);
        Ok(())
    }

    /// Stores the edits of `decide`, if it makes any.
    pub fn change<'a>(&'a self, decide: Decide<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(
            self.documents.change(NAME, move |turn| in_time(ATTEMPT_TIMEOUT, self.try_change(turn, decide))),
        )
    }

    /// Makes one attempt of `change`. Returns `None` if the edits were not written, so that the change is
    /// tried again.
    async fn try_change(&self, turn: Turn<'_>, decide: Decide<'_>) -> Result<Option<()>> {
        let mut collection = self.collection.lock().await;
        self.read(&mut collection).await?;
        self.documents.check_current()?;
        let mut edits = Edits::default();
        decide(&self.entries(), &mut edits)?;
        if edits.is_empty() {
            return Ok(Some(()));
        }
        self.entries().collect_garbage(&mut edits, self.clock.confirmed_ns());
        let all = || Ok(self.entries().to_records());
        let is_written = turn.write(&mut collection, &edits.to_records(), &all).await?;
        Ok(is_written.then(|| self.entries.write().apply(edits)))
    }
}

async fn in_time<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    let text = || format!("the bucket with the sessions does not answer within {} s", limit.as_secs());
    timeout(limit, work).await.map_err(|_| Error::unavailable(text()))?
}
