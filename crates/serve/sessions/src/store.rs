//! The sessions in the bucket, and this node's view of them. Only requests cause reads, so an idle server sends none.

use crate::records::{Edits, Entries, FRAME};
use crate::secrets::random_bytes;
use base::unit::SECOND_NS;
use base::{Clock, Error, ErrorKind, Result};
use model::BoxFuture;
use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::collection::UpdateContent;
use tenant_state::{Collection, Documents};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Name of the document.
const NAME: &str = "sessions";

/// Age from which on the view is read again before its use. A sign-out at another node takes this long.
const AGE_NS_MAX: i64 = 8 * SECOND_NS;

/// Shortest time between two reads. Anybody can cause one, with an unknown cookie.
const READ_INTERVAL: Duration = Duration::from_millis(300);

/// Time that the bucket has for a read, and for a change with all its attempts.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Derives edits from the newest entries. It runs again after a change of another node, and may then find its own edits stored.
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
    /// Time by the wall clock, which also runs while a virtual machine is suspended.
    ended_ns: i64,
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

    /// Reads the entries if the view is old. During an outage of the bucket, the known ones stay in force.
    ///
    /// # Errors
    /// The document cannot be understood, so it may have ended any session.
    pub async fn refresh(&self) -> Result<()> {
        let is_recent = |last: &LastRead| (0..AGE_NS_MAX).contains(&(self.clock.now_ns() - last.ended_ns));
        self.read_unless(&is_recent)
            .await
            .or_else(|error| if error.kind() == ErrorKind::Corrupt { Err(error) } else { Ok(()) })
    }

    /// Reads all changes that were stored before this call.
    pub async fn read_again(&self) -> Result<()> {
        let called = Instant::now();
        self.read_unless(&|last| last.began > called).await
    }

    fn read_unless<'a>(
        &'a self,
        suffices: &'a (dyn Fn(&LastRead) -> bool + Sync),
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let last_read = || self.last_read.lock().clone();
            if let Some(last) = last_read().filter(suffices) {
                return last.result();
            }
            let _turn = self.turn.lock().await;
            match last_read() {
                Some(last) if suffices(&last) => return last.result(),
                Some(last) => sleep_until(last.began + READ_INTERVAL).await,
                None => {}
            }
            let began = Instant::now();
            let read =
                timeout(READ_TIMEOUT, async { self.read(&mut *self.collection.lock().await).await }).await;
            let read = read
                .unwrap_or_else(|_| Err(timed_out(READ_TIMEOUT)))
                .and_then(|()| self.documents.check_current());
            if let Err(error) = &read
                && last_read().is_none_or(|last| last.error.is_none())
            {
                tracing::warn!(%error, "cannot read the sessions; sign-ins, sign-outs and removals wait for the bucket");
            }
            let last = LastRead { began, ended_ns: self.clock.now_ns(), error: read.err().map(Arc::new) };
            self.last_read.lock().insert(last).result()
        })
    }

    async fn read(&self, collection: &mut Collection) -> Result<()> {
        let update = collection.read().await?;
        match update.content.clone() {
            UpdateContent::Whole(content) => {
                let entries = task::run_blocking(move || Entries::decode(&content)).await?;
                *self.entries.write() = entries;
            }
            UpdateContent::Changes(records) => self.entries.write().apply(Edits::from_records(&records)?),
        }
        collection.advance(update);
        Ok(())
    }

    /// Stores the edits of `decide`, if it makes any.
    pub fn change<'a>(&'a self, decide: Decide<'a>) -> BoxFuture<'a, Result<()>> {
        let change = async move {
            let mut collection = self.collection.lock().await;
            loop {
                self.read(&mut collection).await?;
                self.documents.check_current()?;
                let mut edits = Edits::default();
                decide(&self.entries(), &mut edits)?;
                if edits.is_empty() {
                    return Ok(());
                }
                self.entries().collect_garbage(&mut edits, self.clock.confirmed_ns());
                if collection.write(&edits.to_records(), &|| Ok(self.entries().to_records())).await? {
                    self.entries.write().apply(edits);
                    return Ok(());
                }
                // A random pause keeps two nodes from colliding again.
                sleep(Duration::from_millis(u64::from(random_bytes::<1>()?[0] / 4))).await;
            }
        };
        Box::pin(async move {
            timeout(CHANGE_TIMEOUT, change).await.unwrap_or_else(|_| Err(timed_out(CHANGE_TIMEOUT)))
        })
    }
}

fn timed_out(limit: Duration) -> Error {
    Error::unavailable(format!("the bucket with the sessions does not answer within {} s", limit.as_secs()))
}
