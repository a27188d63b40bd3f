//! Objects as files of a local directory.

use super::{Backend, Conflicts};
use base::{Error, Result};
use config::Config;
use object_store::local::LocalFileSystem;
use std::path::Path;
use std::sync::Arc;

/// Opens the directory of blocks. There is always one.
pub fn open(config: &Config) -> Result<Option<Backend>> {
    open_at(&config.block_directory()).map(Some)
}

/// Opens the directory `path`, and creates it if there is none.
pub fn open_at(path: &Path) -> Result<Backend> {
    let failed =
        |action: &str| Error::unavailable(format!("cannot {action} the bucket directory {}", path.display()));
    std::fs::create_dir_all(path).map_err(|e| failed("create").with_source(e))?;
    let store = LocalFileSystem::new_with_prefix(path).map_err(|e| failed("open").with_source(e))?;
    Ok(Backend {
        // The write-ahead log is truncated after a put, so the object must survive a power failure.
        store: Arc::new(store.with_fsync(true)),
        address: format!("directory {}", path.display()),
        directory: Some(path.to_owned()),
        conflicts: Conflicts::Exists,
        checksums: None,
    })
}
