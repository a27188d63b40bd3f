//! Reading of the catalogue log.

use super::entry::{Change, ObjectKind, decode};
use super::{Catalogue, LogStatus, State, key_prefix, object_name, parse_name, run_snapshot_job};
use base::{Error, ErrorKind, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::BoxFuture;
use std::sync::Arc;

/// Number of entries that are fetched in parallel.
pub(super) const FETCHES_IN_FLIGHT: usize = 16;
/// Usual size of a line in a snapshot.
const LINE_BYTES: usize = 300;
/// Number of attempts if objects are deleted while the log is read.
const READS_MAX: usize = 5;

/// Result of reading the whole log.
pub(super) struct LoadedLog {
    /// Has the number of the last entry, even if that cannot be read.
    pub state: State,
    snapshots: Vec<u64>,
    entries: usize,
    /// Whether an entry, or the snapshot before the first entry, cannot be read.
    pub is_damaged: bool,
}

impl Catalogue {
    /// Reads new entries one by one, or the whole log if the state is outdated.
    pub(super) fn catch_up<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if self.is_stale(log) {
                return self.reload(log).await;
            }
            loop {
                let now_ns = self.clock.now_ns();
                let sequence = self.state().sequence + 1;
                match self.read_entry(sequence).await {
                    Ok(change) => self.apply_entry(log, sequence, &change),
                    Err(e) if e.kind() == ErrorKind::Missing => {
                        log.read_ns = Some(now_ns);
                        return Ok(());
                    }
                    Err(e) if e.kind() == ErrorKind::Corrupt => {
                        tracing::error!(sequence, error = %e, "an entry of the catalogue is damaged; reading the whole log");
                        return self.reload(log).await;
                    }
                    Err(e) => return Err(e),
                }
            }
        })
    }

    /// Reads entries of other writers up to `sequence`, which exists, or up to the newest for `u64::MAX`.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn read_up_to(&self, sequence: u64) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if sequence == u64::MAX {
                return self.refresh().await;
            }
            if self.state().sequence >= sequence {
                return Ok(());
            }
            let mut log = self.log.lock().await;
            while self.state().sequence < sequence {
                let (next, read_ns) = (self.state().sequence + 1, log.read_ns);
                match self.read_entry(next).await {
                    Ok(change) if !self.is_stale(&log) => {
                        self.apply_entry(&mut log, next, &change);
                        // There may be newer entries, so the state is not known to be the newest.
                        log.read_ns = read_ns;
                    }
                    Err(e) if !matches!(e.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => return Err(e),
                    // A snapshot has replaced the entry, or it is damaged.
                    _ => {
                        self.reload(&mut log).await?;
                        self.rebuild_if_damaged(&mut log).await?;
                        break;
                    }
                }
            }
            match self.state().sequence >= sequence {
                true => Ok(()),
                false => Err(Error::unavailable(format!(
                    "catalogue entry {sequence} of another node cannot be read yet"
                ))),
            }
        })
    }

    pub(super) async fn read_entry(&self, sequence: u64) -> Result<Change> {
        let bytes = self.bucket.get(&object_name(self.signal, sequence, ObjectKind::Entry)).await?;
        let (header, change) = decode(&bytes)?;
        if header.sequence != sequence || header.kind != ObjectKind::Entry {
            return Err(Error::corrupt(format!(
                "the object of catalogue entry {sequence} contains entry {}",
                header.sequence
            )));
        }
        Ok(change)
    }

    async fn read_snapshot(&self, sequence: u64) -> Result<State> {
        let bytes = self.bucket.get(&object_name(self.signal, sequence, ObjectKind::Snapshot)).await?;
        run_snapshot_job(bytes.len() / LINE_BYTES, move || {
            let (header, change) = decode(&bytes)?;
            if header.sequence != sequence || header.kind != ObjectKind::Snapshot {
                return Err(Error::corrupt(format!(
                    "the object of catalogue snapshot {sequence} contains snapshot {}",
                    header.sequence
                )));
            }
            let mut state = State::default();
            state.apply(sequence, &change);
            Ok(state)
        })
        .await
    }

    fn reload<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let now_ns = self.clock.now_ns();
            let loaded = self.load_log().await?;
            log.read_ns = Some(now_ns);
            self.use_loaded(log, loaded);
            Ok(())
        })
    }

    /// Makes `loaded` the current state.
    pub(super) fn use_loaded(&self, log: &mut LogStatus, loaded: LoadedLog) {
        log.entries = loaded.entries;
        log.lines = loaded.entries;
        for sequence in loaded.snapshots {
            if !log.snapshots.iter().any(|(other, _)| *other == sequence) {
                log.snapshots.push((sequence, self.clock.now_ns()));
            }
        }
        log.snapshots.sort_unstable();
        log.is_damaged = loaded.is_damaged;
        self.state.store(Arc::new(loaded.state));
    }

    /// Reads the newest snapshot and the entries behind it.
    pub(super) fn load_log(&self) -> BoxFuture<'_, Result<LoadedLog>> {
        Box::pin(async move {
            for _ in 0..READS_MAX {
                match self.load_listed().await {
                    // A listed object was deleted because a newer snapshot has replaced it.
                    Err(e) if e.kind() == ErrorKind::Missing => {}
                    loaded => return loaded,
                }
            }
            Err(Error::unavailable("the catalogue changes faster than it can be read"))
        })
    }

    async fn load_listed(&self) -> Result<LoadedLog> {
        let listed = self.bucket.list(&key_prefix(self.signal)).await?;
        let named = listed.iter().filter_map(|object| parse_name(self.signal, &object.name));
        let (mut entries, mut snapshots) = (Vec::new(), Vec::new());
        for (sequence, kind) in named {
            match kind {
                ObjectKind::Entry => entries.push(sequence),
                ObjectKind::Snapshot => snapshots.push(sequence),
            }
        }
        snapshots.sort_unstable();
        let (mut state, mut is_damaged) = (State::default(), false);
        for sequence in snapshots.iter().rev() {
            match self.read_snapshot(*sequence).await {
                Ok(read) => {
                    state = read;
                    break;
                }
                // An older snapshot and the entries behind it give the same state, if they still exist.
                Err(e) if e.kind() == ErrorKind::Corrupt => {
                    tracing::error!(sequence, error = %e, "a snapshot of the catalogue is damaged");
                }
                Err(e) => return Err(e),
            }
        }
        entries.retain(|sequence| *sequence > state.sequence);
        entries.sort_unstable();
        let newest_snapshot = snapshots.last().copied().unwrap_or(0);
        let last = entries.last().copied().unwrap_or(0).max(newest_snapshot).max(state.sequence);
        let count = entries.len();
        let fetched = futures_util::stream::iter(entries).map(|sequence| async move {
            match self.read_entry(sequence).await {
                Err(e) if e.kind() == ErrorKind::Corrupt => {
                    tracing::error!(sequence, error = %e, "an entry of the catalogue is damaged");
                    Ok((sequence, None))
                }
                read => read.map(|change| (sequence, Some(change))),
            }
        });
        let mut fetched = fetched.buffered(FETCHES_IN_FLIGHT);
        while let Some((sequence, change)) = fetched.try_next().await? {
            let follows = sequence == state.sequence + 1;
            match change {
                Some(change) => {
                    is_damaged = !change.reset && (is_damaged || !follows);
                    state.apply(sequence, &change);
                }
                None => {
                    is_damaged = true;
                    state.sequence = sequence;
                }
            }
        }
        is_damaged |= state.sequence < last;
        state.sequence = last;
        Ok(LoadedLog { state, snapshots, entries: count, is_damaged })
    }
}
