//! Keeps the values of a tenant's series on the local disk between two collections, so that a crash of the process loses none.
//!
//! After each push, the new values of the changed groups are appended to a file. The next start stores the last values as samples.
//! They are totals with their time, so it does no harm if a collection has stored them or later ones already.
//!
//! The files are not synced, because the kernel keeps them unless the machine fails. Each collection begins a new *generation*, with
//! a file of its own, and a file is removed when the store has confirmed its collection.

mod files;

pub use files::{Files, Recovery, recover};

use crate::journal_format::Frame;
use crate::series::SeriesTable;
use model::Tenant;
use std::path::Path;
use std::sync::Arc;

/// The journal starts a fresh generation once its file exceeds both this size and [`GROWTH_MAX`] times the size of the labels in it.
const RESTART_BYTES_MIN: usize = 4 << 20;
const GROWTH_MAX: usize = 4;

/// The number of a file among those of one journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Generation(u64);

impl Generation {
    /// The files that earlier processes have left.
    const RECOVERED: Self = Self(0);
}

/// The pending changes to write to the files of a journal.
#[derive(Debug)]
pub struct Update {
    /// Frames to append, the older generation first.
    frames: Vec<(Generation, Vec<u8>)>,
    /// The generations that are still needed. The files of all others can be removed.
    needed: Vec<Generation>,
}

/// The journal of one tenant. It is changed in memory under the lock of the tenant's metrics. The changes are
/// written to its [`Files`] afterwards, without that lock.
#[derive(Debug)]
pub struct Journal {
    pub files: Arc<tokio::sync::Mutex<Files>>,
    current: Generation,
    /// The generation whose values are in the batch that the store has not confirmed.
    sealed: Option<Generation>,
    /// Frames that are not written yet: at most one entry each for the current and the sealed generation.
    unwritten: Vec<(Generation, Vec<u8>)>,
    /// Whether a generation has become obsolete since the last update.
    has_needless_file: bool,
    usage: Usage,
    /// Whether the tenant is removed, so that nothing more may be written.
    is_closed: bool,
}

/// The content of the current generation.
#[derive(Debug, Default)]
struct Usage {
    groups: u64,
    bytes: usize,
    label_bytes: usize,
    has_waiting_spans: bool,
}

impl Journal {
    /// A journal in `directory`, where no other file begins with `name`.
    pub fn new(directory: &Path, name: &str, tenant: &Tenant) -> Self {
        Self {
            files: Arc::new(Files::new(directory.join(name), tenant).into()),
            current: Generation(1),
            sealed: None,
            unwritten: Vec::new(),
            has_needless_file: false,
            usage: Usage::default(),
            is_closed: false,
        }
    }

    /// Keeps the files of earlier processes until [`Journal::confirm`].
    pub fn adopt(&mut self, paths: Vec<std::path::PathBuf>) {
        if let Ok(mut files) = self.files.try_lock() {
            files.adopt(paths);
            self.sealed = Some(Generation::RECOVERED);
        }
    }

    /// Journals the values that have changed in `table`, with timestamp `ts_ns`. A new counter is recorded as 0 at `collected_ns`.
    pub fn note(&mut self, table: &mut SeriesTable, collected_ns: i64, ts_ns: i64, has_waiting_spans: bool) {
        let is_same = !table.has_unnoted() && has_waiting_spans == self.usage.has_waiting_spans;
        if is_same || self.is_closed {
            return;
        }
        if self.usage.bytes > RESTART_BYTES_MIN.max(GROWTH_MAX * self.usage.label_bytes) {
            self.restart(table);
        }
        let mut frame = Frame::new(ts_ns, has_waiting_spans);
        self.usage.label_bytes += table.note_changes(&mut frame, &mut self.usage.groups, collected_ns);
        let bytes = frame.finish();
        (self.usage.bytes, self.usage.has_waiting_spans) =
            (self.usage.bytes + bytes.len(), has_waiting_spans);
        match self.unwritten.last_mut().filter(|(generation, _)| *generation == self.current) {
            Some((_, unwritten)) => unwritten.extend(bytes),
            None => self.unwritten.push((self.current, bytes)),
        }
    }

    /// Ends the generation, because a collection has taken all its values.
    pub fn seal(&mut self) {
        self.confirm();
        let ended = self.begin_generation();
        self.sealed = (!self.is_closed).then_some(ended);
    }

    /// Discards the sealed generation, because the store now has its values.
    pub fn confirm(&mut self) {
        if let Some(sealed) = self.sealed.take() {
            self.discard(sealed);
        }
    }

    /// Replaces the current generation by one with only the present values of `table`.
    pub fn restart(&mut self, table: &mut SeriesTable) {
        let replaced = self.begin_generation();
        self.discard(replaced);
        table.forget_notes();
    }

    /// Discards all generations and stops journaling.
    pub fn close(&mut self) {
        self.confirm();
        let last = self.begin_generation();
        self.discard(last);
        self.is_closed = true;
    }

    /// Starts a new generation and returns the previous one.
    fn begin_generation(&mut self) -> Generation {
        self.usage = Usage::default();
        let next = Generation(self.current.0 + 1);
        std::mem::replace(&mut self.current, next)
    }

    fn discard(&mut self, needless: Generation) {
        self.unwritten.retain(|(generation, _)| *generation != needless);
        self.has_needless_file = true;
    }

    /// Takes the pending changes. The caller must hold the lock on the files, so that updates are applied in order.
    pub fn take_update(&mut self) -> Option<Update> {
        let is_needed = std::mem::take(&mut self.has_needless_file) || !self.unwritten.is_empty();
        let needed = Vec::from_iter(self.sealed.into_iter().chain([self.current]));
        is_needed.then(|| Update { frames: std::mem::take(&mut self.unwritten), needed })
    }

    /// Whether the journal has no files and nothing to write.
    pub fn is_empty(&self) -> bool {
        self.unwritten.is_empty() && self.files.try_lock().is_ok_and(|files| files.is_empty())
    }
}
