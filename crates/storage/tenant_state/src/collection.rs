//! A document that consists of many records, such as the silences of a tenant. The cost of a write depends only on the changed records.
//!
//! A small collection is an ordinary document. A large one is stored as a journal in the same version sequence: a snapshot of all records,
//! followed by one version per change. A new snapshot is written when the number of changes reaches an eighth of the number of records.
//! [`Documents::read`] returns the same content for both forms, so backups need not distinguish them.
//!
//! The owner keeps the parsed records, and the collection behind a lock. In each attempt of [`Documents::change`], it does this:
//!
//! ```text
//! if the turn is repeated: update = collection.read(); apply it to the parsed records; collection.advance(update)
//! changes = what the request does to the parsed records
//! if turn.write(collection, changes): apply the changes to the parsed records
//! ```

mod journal;
mod records;

pub use journal::JournalEntry;
pub use records::{Frame, Record};

use crate::documents::{self, Document, Documents, Format, Places, REQUESTS_AT_ONCE, Sources, Turn};
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use records::Records;

/// A collection of at least this size is stored as a journal.
const JOURNAL_BYTES_MIN: usize = 16 << 10;

/// Bounds for the number of changes after which a new snapshot is written. A starting node reads all changes, and they must fit on one page
/// of a listing.
const CHANGES_MIN: u64 = 32;
const CHANGES_MAX: u64 = 512;

/// Maximum number of attempts to read the newest version while another writer replaces it.
const READ_ATTEMPTS: usize = 5;

/// A handle to a collection, with the version of it that this process knows.
#[derive(Debug)]
pub struct Collection {
    documents: Documents,
    name: String,
    frame: Frame,
    version: u64,
    /// The known records. `None` after an ordinary document was read, because an ordinary document does not store record keys.
    records: Option<Records>,
    /// The position in the journal. `None` unless `version` is part of a journal.
    journal: Option<JournalPosition>,
}

#[derive(Clone, Copy, Debug)]
struct JournalPosition {
    snapshot_version: u64,
    /// Total size of the changed records since the snapshot.
    changed_bytes: usize,
}

/// The difference between the version that a [`Collection`] knows and the newest one.
#[derive(Debug)]
pub struct Update {
    /// The part that the owner applies to its parsed records.
    pub content: UpdateContent,
    version: u64,
    records: Option<Records>,
    journal: Option<JournalPosition>,
}

/// The content that other processes have written since the known version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpdateContent {
    /// The content of the whole document.
    Whole(Bytes),
    /// Changed records, the oldest first. Empty if nothing has changed.
    Changes(Vec<Record>),
}

// Any document may be stored as a journal, so every document is read as a collection.
impl Documents {
    /// Reads the newest version; `None` if the document was never written.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`], [`ErrorKind::Corrupt`].
    pub fn read<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<Document>>> {
        Box::pin(async move {
            let update = Collection::new(self.clone(), name, Frame::JSON_LIST).read().await?;
            Ok(match update.content {
                UpdateContent::Whole(content) => Some(Document { version: update.version, content }),
                UpdateContent::Changes(_) => None,
            })
        })
    }

    /// Makes the document `name` equal in the bucket and in the local copy.
    pub(crate) fn synchronize<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let collection = Collection::new(self.clone(), name, Frame::JSON_LIST);
            let (update, mut sources) = self.bucket().unless_away(Box::pin(collection.read_both())).await?;
            collection.exchange(&update, &mut sources).await
        })
    }
}

impl Turn<'_> {
    /// Writes `changes` as the next version of `collection`, which must be this document. `all` gives the records before the change,
    /// and is called only if [`Collection::needs_all_records`]. Returns `false` if another writer was first.
    ///
    /// Under heavy contention a change can be stored although the result is `false`. So generate random ids
    /// once, before the first attempt, and treat a change that is already present as a success.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for a document that would grow too large, [`base::ErrorKind::Unavailable`], and the errors of `all`.
    pub fn write<'b>(
        self,
        collection: &'b mut Collection,
        changes: &'b [Record],
        all: &'b (dyn Fn() -> Result<Vec<Record>> + Sync),
    ) -> BoxFuture<'b, Result<bool>> {
        debug_assert_eq!(collection.name, self.name);
        collection.write(changes, all)
    }
}

impl Collection {
    /// The collection in the document `name`, before it is read.
    pub fn new(documents: Documents, name: &str, frame: Frame) -> Self {
        Self { documents, name: name.to_owned(), frame, version: 0, records: None, journal: None }
    }

    /// The known version; 0 for none.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Reads the changes of other processes. They count as known only after [`Collection::advance`], so that
    /// an owner that cannot parse them does not overwrite them. During an outage of the bucket, they are read
    /// from the local copy.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`], [`ErrorKind::Corrupt`].
    pub fn read(&self) -> BoxFuture<'_, Result<Update>> {
        Box::pin(async move {
            let Some(copy) = self.documents.copy() else {
                return Ok(self.read_from(Places::Bucket).await?.0);
            };
            match self.documents.bucket().unless_away(Box::pin(self.read_both())).await {
                Ok((update, mut sources)) => {
                    // A failure is ignored here: the background task retries and reports the cause.
                    let _ = self.exchange(&update, &mut sources).await;
                    if self.version == 0 {
                        self.documents.check_readable(&self.name, &sources.stored)?;
                    }
                    Ok(if update.version > self.version { update } else { self.no_update() })
                }
                Err(error) if self.documents.is_outage(&error) => {
                    self.documents.catch_up_with_peers(&copy).await;
                    match self.read_from(Places::LocalCopy).await {
                        Ok((update, sources)) if sources.newest() > 0 || copy.is_complete().await => {
                            Ok(update)
                        }
                        _ => Err(documents::not_copied(&error)),
                    }
                }
                Err(error) => Err(error),
            }
        })
    }

    /// Reads from the bucket and the local copy. A copy that is damaged, or does not fit the objects in the bucket, is discarded.
    async fn read_both(&self) -> Result<(Update, Sources<'_>)> {
        match self.read_from(Places::Both).await {
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                let read = self.read_from(Places::Bucket).await?;
                if let Some(copy) = self.documents.copy() {
                    tracing::warn!(%error, "the local copy of a document is unusable, and is discarded");
                    copy.discard(&self.name).await;
                }
                Ok(read)
            }
            read => read,
        }
    }

    /// Writes the objects of `update` to the local copy and to the bucket, wherever they are missing.
    async fn exchange(&self, update: &Update, sources: &mut Sources<'_>) -> Result<()> {
        let Some(copy) = self.documents.copy() else { return Ok(()) };
        let first = update.journal.map_or(update.version, |journal| journal.snapshot_version);
        let objects = sources.objects.lock().clone();
        let mut put_back = Ok(());
        if objects.keys().any(|version| !sources.stored.sizes.contains_key(version)) {
            let repair = self.documents.put_back(&self.name, sources);
            put_back = self.documents.while_writable(&self.name, Box::pin(repair)).await;
        }
        if let Err(error) = &put_back {
            tracing::warn!(%error, document = self.name, "the bucket has lost a document, and it cannot be put back yet");
        }
        copy.keep(&self.name, first, &objects).await.and(put_back)
    }

    /// Reads the newest version from `places`. With [`Places::Both`], the update may begin before the known
    /// version.
    async fn read_from(&self, places: Places) -> Result<(Update, Sources<'_>)> {
        let mut failed_version = None;
        for _ in 0..READ_ATTEMPTS {
            let sources = Sources::list(&self.documents, &self.name, places).await?;
            // If either place may lack an object that this collection has read before, all objects are read again.
            let is_intact = sources.kept.newest() >= self.version && sources.stored.includes(&sources.kept);
            let read = if places == Places::Both && !is_intact {
                Self::new(self.documents.clone(), &self.name, Frame::JSON_LIST).read_newest(&sources).await
            } else {
                self.read_newest(&sources).await
            };
            match read {
                // An object is only deleted after a newer version was written. The newest version has not changed since the
                // last attempt, so the object is lost.
                Err(error)
                    if error.kind() == ErrorKind::Missing && failed_version == Some(sources.newest()) =>
                {
                    return Err(self
                        .documents
                        .corrupt(&self.name, &format!("a version is missing: {error}")));
                }
                Err(error) if error.kind() == ErrorKind::Missing => failed_version = Some(sources.newest()),
                result => return Ok((result?, sources)),
            }
        }
        let address = self.documents.bucket().address();
        Err(Error::unavailable(format!("{address}: document {} keeps changing", self.name)))
    }

    fn no_update(&self) -> Update {
        let content = UpdateContent::Changes(Vec::new());
        Update { content, version: self.version, records: None, journal: self.journal }
    }

    async fn read_newest(&self, sources: &Sources<'_>) -> Result<Update> {
        let version = sources.newest();
        if version <= self.version {
            return Ok(self.no_update());
        }
        let newest = match sources.get(version).await? {
            (Format::Whole, content) => {
                return Ok(Update {
                    content: UpdateContent::Whole(content),
                    version,
                    records: None,
                    journal: None,
                });
            }
            (Format::Journal, entry) => self.decode(entry)?,
        };
        let snapshot_version = newest.snapshot_version.unwrap_or(version);
        if snapshot_version > version || version - snapshot_version > CHANGES_MAX {
            return Err(self.documents.corrupt(&self.name, "a change names an impossible snapshot"));
        }
        // If the known version is in the same journal, only the later changes are read. Otherwise reading
        // starts at the snapshot.
        let known = self.journal.filter(|known| known.snapshot_version == snapshot_version);
        let first = if known.is_some() { self.version + 1 } else { snapshot_version };
        let entries = stream::iter(first..version).map(|version| self.entry(sources, version));
        let mut entries: Vec<JournalEntry> = entries.buffered(REQUESTS_AT_ONCE).try_collect().await?;
        entries.push(newest);
        let snapshot = known.is_none().then(|| entries.remove(0));
        if entries.iter().any(|entry| entry.snapshot_version != Some(snapshot_version)) {
            return Err(self.documents.corrupt(&self.name, "a change belongs to another snapshot"));
        }
        let changes: Vec<Record> = entries.into_iter().flat_map(|entry| entry.records).collect();
        let changed_bytes = known.map_or(0, |known| known.changed_bytes) + bytes_of(&changes);
        let journal = Some(JournalPosition { snapshot_version, changed_bytes });
        let Some(snapshot) = snapshot else {
            return Ok(Update { content: UpdateContent::Changes(changes), version, records: None, journal });
        };
        let frame =
            snapshot.frame.ok_or_else(|| self.documents.corrupt(&self.name, "the snapshot is a change"))?;
        let mut records = Records::default();
        records.apply(&snapshot.records);
        records.apply(&changes);
        Ok(Update {
            content: UpdateContent::Whole(records.render(&frame).into()),
            version,
            records: Some(records),
            journal,
        })
    }

    async fn entry(&self, sources: &Sources<'_>, version: u64) -> Result<JournalEntry> {
        match sources.get(version).await? {
            (Format::Journal, entry) => self.decode(entry),
            (Format::Whole, _) => {
                Err(self.documents.corrupt(&self.name, "a journal has a whole version in it"))
            }
        }
    }

    fn decode(&self, entry: Bytes) -> Result<JournalEntry> {
        JournalEntry::decode(entry).map_err(|problem| self.documents.corrupt(&self.name, problem))
    }

    /// Notes that the owner has applied `update`, which must be the result of the last [`Collection::read`] since the last write.
    pub fn advance(&mut self, update: Update) {
        match (update.content, &mut self.records) {
            (UpdateContent::Changes(changes), Some(records)) => records.apply(&changes),
            (UpdateContent::Changes(_), None) => {}
            (UpdateContent::Whole(_), records) => *records = update.records,
        }
        (self.version, self.journal) = (update.version, update.journal);
    }

    /// Whether the next write will call its `all` callback. An owner with many records can then prepare them on another thread.
    pub fn needs_all_records(&self) -> bool {
        self.records.is_none()
    }

    /// See [`Turn::write`].
    pub(crate) fn write<'a>(
        &'a mut self,
        changes: &'a [Record],
        all: &'a (dyn Fn() -> Result<Vec<Record>> + Sync),
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let records = match self.records.take() {
                Some(records) => records,
                None => Records::of(&all()?),
            };
            let records = self.records.insert(records);
            let bytes_before = records.bytes();
            let bytes = records.bytes_after(changes);
            if bytes > bytes_before {
                documents::check_size(&self.name, bytes)?;
            }
            let stored = self.documents.prepare_write(&self.name).await?;
            if stored.as_ref().is_some_and(|stored| self.documents.is_replaced(stored, self.version)) {
                return Ok(false);
            }
            let is_journal = bytes >= JOURNAL_BYTES_MIN;
            let changes_max = (records.count() as u64 / 8).clamp(CHANGES_MIN, CHANGES_MAX);
            // A change is appended only while the journal has few changes and they are smaller than the whole
            // collection. Otherwise a new snapshot is written.
            let has_room = |journal: &JournalPosition| {
                self.version - journal.snapshot_version < changes_max && journal.changed_bytes < bytes
            };
            // If a version of the journal is missing, a new snapshot is written, which replaces the lost
            // objects.
            let is_intact = |journal: &JournalPosition| {
                let mut versions = journal.snapshot_version..=self.version;
                stored
                    .as_ref()
                    .is_none_or(|stored| versions.all(|version| stored.sizes.contains_key(&version)))
            };
            match self.journal.filter(|journal| is_journal && has_room(journal) && is_intact(journal)) {
                Some(journal) => self.append(journal, changes).await,
                None => self.replace(is_journal, changes).await,
            }
        })
    }

    async fn append(&mut self, journal: JournalPosition, changes: &[Record]) -> Result<bool> {
        let entry =
            documents::encode(Format::Journal, &journal::encode_change(journal.snapshot_version, changes));
        // A writer that is far behind can create a version again that was already deleted. The journal's snapshot is deleted
        // before its changes, so a missing snapshot reveals this case.
        if !self.documents.create(&self.name, self.version + 1, entry.clone()).await?
            || !self.documents.has_version(&self.name, journal.snapshot_version).await?
        {
            return Ok(false);
        }
        self.documents.keep_written(&self.name, journal.snapshot_version, self.version + 1, entry).await;
        self.records.get_or_insert_default().apply(changes);
        self.version += 1;
        self.journal =
            Some(JournalPosition { changed_bytes: journal.changed_bytes + bytes_of(changes), ..journal });
        Ok(true)
    }

    async fn replace(&mut self, is_journal: bool, changes: &[Record]) -> Result<bool> {
        let mut records = self.records.clone().unwrap_or_default();
        records.apply(changes);
        let object = if is_journal {
            documents::encode(Format::Journal, &journal::encode_snapshot(&self.frame, records.iter()))
        } else {
            documents::encode(Format::Whole, &records.render(&self.frame))
        };
        if !self.documents.replace_with(&self.name, self.version, object).await? {
            return Ok(false);
        }
        self.version += 1;
        self.records = Some(records);
        self.journal =
            is_journal.then_some(JournalPosition { snapshot_version: self.version, changed_bytes: 0 });
        Ok(true)
    }
}

fn bytes_of(records: &[Record]) -> usize {
    records.iter().map(Record::bytes).sum()
}

#[cfg(test)]
mod tests;
