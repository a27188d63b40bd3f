//! Makes a server's directory the previous bucket of a move, once its settings name an object store.

use super::target::{self, SOURCE};
use crate::{Bucket, backend};
use base::Result;
use base::metrics::Registry;
use config::Config;
use config::storage::StorageConfig;
use futures_util::future::BoxFuture;
use std::path::PathBuf;

/// Folder of the document by which a server says that it has left the directory.
const LEFT: &str = "moved";

/// The directory in which a server with `config`, but without its object store, has stored data. Does blocking disk I/O.
pub fn earlier_directory(config: &Config) -> Option<PathBuf> {
    let root = config.block_directory();
    let prefix = config.common.storage.object_store.storage_prefix.trim_matches('/');
    let has_data = |path: &PathBuf| path.join("catalogue").is_dir() || path.join("cluster").is_dir();
    [root.clone(), root.join(prefix)].into_iter().find(has_data)
}

/// The [`earlier_directory`], unless a server has left it for an object store. Does blocking disk I/O.
pub fn current_directory(config: &Config) -> Option<PathBuf> {
    earlier_directory(config).filter(|path| !path.join(LEFT).is_dir())
}

/// The directory whose move has begun and not ended.
pub fn moving_directory(config: &Config) -> Option<PathBuf> {
    current_directory(config).filter(|path| path.join(SOURCE).is_file())
}

/// Begins the move from the directory of a starting server, if it has one and its object store can take the move. Call it before
/// [`Bucket::open`].
///
/// # Errors
/// Errors of both buckets. No move begins then.
pub fn prepare_move(config: &Config) -> BoxFuture<'_, Result<()>> {
    Box::pin(async move {
        let names_previous = config.trefoil.previous_storage.as_storage() != StorageConfig::default();
        // Each node of a cluster may have a directory of its own, and only one of them could move.
        if names_previous || config.is_cluster_node() || moving_directory(config).is_some() {
            return Ok(());
        }
        let Some(path) = current_directory(config) else {
            return Ok(());
        };
        let Some(store) = backend::open_store(config)? else { return Ok(()) };
        let mut config = config.clone();
        config.trefoil.cache_size.0 = 0;
        let new = Bucket::open_backend(store, &config, &Registry::default())?;
        if target::has_installation(&new).await? {
            return Ok(());
        }
        config.common.storage = StorageConfig::default();
        let mut directory = backend::open_directory(&path)?;
        directory.single_writer = config.trefoil.single_writer.then(Default::default);
        let previous = Bucket::open_backend(directory, &config, &Registry::default())?;
        previous.create(SOURCE, format!("{:032x}", rand::random::<u128>()).into()).await.map(drop)
    })
}
