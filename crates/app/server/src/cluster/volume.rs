//! Gives the checks of this node's disk access to the stores' WAL files.

use crate::stores::Stores;
use base::Result;
use cluster::own_disk::{Losses, Volume};
use cluster::reach::Ends;
use futures_util::future::try_join_all;
use model::{BoxFuture, RecordPosition};
use std::path::PathBuf;
use std::sync::Arc;
use store::{LogFiles, disk_id};

/// The folder with the write-ahead logs of all stores and their copies.
pub struct WalVolume {
    directory: PathBuf,
    stores: Stores,
    /// For each signal, the write-ahead log and the log of copies.
    logs: [[LogFiles; 2]; 3],
}

impl WalVolume {
    /// The logs of `stores`, which are in `directory`.
    pub fn new(directory: PathBuf, stores: Stores) -> Self {
        Self { directory, logs: stores.shared().into_values().map(|store| store.log_files()), stores }
    }

    /// Returns the position that `reach` gives for each of the six logs: for each signal, first its own log
    /// and then its log of copies.
    fn ends_by(&self, reach: fn(&LogFiles) -> RecordPosition) -> Ends {
        std::array::from_fn(|number| {
            let RecordPosition { segment, sequence } = reach(&self.logs[number / 2][number % 2]);
            (segment, sequence)
        })
    }
}

impl Volume for WalVolume {
    fn at_start(&self) -> (Ends, bool) {
        (
            self.ends_by(LogFiles::reach_at_open),
            !self.logs.as_flattened().iter().any(LogFiles::was_incomplete),
        )
    }

    fn ends(&self) -> Ends {
        self.ends_by(LogFiles::reach)
    }

    fn find_losses(&self) -> BoxFuture<'_, Losses> {
        let logs = self.logs.clone();
        let directory = self.directory.clone();
        Box::pin(base::task::run_blocking(move || Losses {
            own: logs.iter().any(|[own, _]| own.has_lost_files()),
            copies: logs.iter().any(|[_, copies]| copies.has_lost_files()),
            history: !disk_id::has_history(&directory),
        }))
    }

    fn accept_losses(&self, losses: Losses) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            for [own, copies] in &self.logs {
                if losses.copies {
                    copies.accept_losses().await?;
                }
                if losses.own {
                    own.accept_losses().await?;
                }
            }
            Ok(())
        })
    }

    fn rotate_logs(&self) -> BoxFuture<'_, Result<Vec<RecordPosition>>> {
        Box::pin(try_join_all(self.logs.iter().map(|[own, _]| own.rotate())))
    }

    fn replace_id(&self) -> BoxFuture<'_, Arc<str>> {
        let directory = self.directory.clone();
        Box::pin(base::task::run_blocking(move || disk_id::replace(&directory)))
    }

    fn read_history(&self) -> BoxFuture<'_, Vec<u8>> {
        let directory = self.directory.clone();
        Box::pin(base::task::run_blocking(move || disk_id::read_history(&directory)))
    }

    fn write_history(&self, id: Arc<str>, bytes: Vec<u8>) -> BoxFuture<'_, Result<()>> {
        let directory = self.directory.clone();
        Box::pin(base::task::run_blocking(move || disk_id::write_history(&directory, &id, &bytes)))
    }

    fn failure(&self) -> Option<String> {
        self.stores.shared().into_values().into_iter().find_map(|store| store.failure())
    }
}
