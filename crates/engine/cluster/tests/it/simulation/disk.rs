//! The disk of a node, what can happen to it, and how the checks of its node see it.

use super::store::{Position, Store};
use base::Result;
use cluster::own_disk::{Losses, Volume};
use cluster::reach::Ends;
use model::{Batch, BoxFuture, LogName, Recent as _, RecordPosition};
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

/// Logs of a node, which survive its process.
#[derive(Clone)]
pub struct Disk {
    pub id: Arc<str>,
    pub log: LogName,
    pub segment: u64,
    pub records: BTreeMap<Position, Batch>,
    pub copies: BTreeMap<(LogName, Position), Batch>,
    /// Keys of all copies in the order in which they were written, each with the end of their log before it.
    copy_order: Vec<((LogName, Position), Position)>,
    /// Number of the catalogue entries in the local copy.
    pub applied: usize,
    /// Ends of the own log and of the log of copies.
    ends: [Position; 2],
    losses: Losses,
    history: Vec<u8>,
}

impl Disk {
    /// An empty disk. `number` is another one for each.
    pub fn new(number: u64) -> Self {
        let (id, log) = (format!("disk-{number}").into(), LogName(u128::from(number) << 64));
        let (records, copies, copy_order, ends, losses, history) = Default::default();
        Self { id, log, segment: 0, records, copies, copy_order, applied: 0, ends, losses, history }
    }

    pub fn add_record(&mut self, position: Position, batch: Batch) {
        self.records.insert(position, batch);
        self.ends[0] = self.ends[0].max((position.0, position.1 + 1));
    }

    pub fn add_copy(&mut self, key: (LogName, Position), batch: Batch) {
        self.copies.insert(key, batch);
        self.copy_order.push((key, self.ends[1]));
        let (segment, sequence) = self.ends[1].max((self.segment, 0));
        self.ends[1] = (segment, sequence + 1);
    }

    /// Loses the last `count` records of its own log, as a disk that lied does in a power failure.
    pub fn tear(&mut self, count: usize) {
        for _ in 0..count {
            self.ends[0] = self.records.pop_last().map_or(self.ends[0], |(position, _)| position);
        }
    }

    /// Loses the last `count` copies.
    pub fn tear_copies(&mut self, count: usize) {
        for (key, end) in self.copy_order.split_off(self.copy_order.len().saturating_sub(count)) {
            self.copies.remove(&key);
            self.ends[1] = self.ends[1].min(end);
        }
    }

    pub fn remove_copies(&mut self) {
        self.copies.clear();
        self.copy_order.clear();
        self.losses.copies = true;
    }

    pub fn remove_log(&mut self) {
        self.records.clear();
        self.losses.own = true;
    }
}

/// The disk of `store`, as its process sees it.
pub struct StoreVolume {
    pub store: Arc<Store>,
    /// Number of the start.
    pub start: u64,
}

impl StoreVolume {
    fn disk(&self) -> std::sync::MutexGuard<'_, Disk> {
        self.store.disk.lock().unwrap()
    }
}

impl Volume for StoreVolume {
    fn at_start(&self) -> (Ends, bool) {
        (self.ends(), self.disk().losses == Losses::default())
    }

    fn ends(&self) -> Ends {
        let ends = self.disk().ends;
        std::array::from_fn(|number| ends[number % 2])
    }

    fn find_losses(&self) -> BoxFuture<'_, Losses> {
        Box::pin(ready(self.disk().losses))
    }

    fn accept_losses(&self, accepted: Losses) -> BoxFuture<'_, Result<()>> {
        let losses = &mut self.disk().losses;
        losses.own &= !accepted.own;
        losses.copies &= !accepted.copies;
        Box::pin(ready(Ok(())))
    }

    fn rotate_logs(&self) -> BoxFuture<'_, Result<Vec<RecordPosition>>> {
        Box::pin(ready(Ok(vec![self.store.log_state().last; 3])))
    }

    fn replace_id(&self) -> BoxFuture<'_, Arc<str>> {
        let mut disk = self.disk();
        disk.id = format!("{}.{}", disk.id, self.start).into();
        Box::pin(ready(disk.id.clone()))
    }

    fn read_history(&self) -> BoxFuture<'_, Vec<u8>> {
        Box::pin(ready(self.disk().history.clone()))
    }

    fn write_history(&self, _: Arc<str>, bytes: Vec<u8>) -> BoxFuture<'_, Result<()>> {
        self.disk().history = bytes;
        Box::pin(ready(Ok(())))
    }

    fn failure(&self) -> Option<String> {
        None
    }
}
