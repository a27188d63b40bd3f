//! Opens the data directory and the bucket, and checks that they can keep data.

use anyhow::{Context as _, Result};
use backup::older_blocks;
use base::metrics::Registry;
use base::platform::{FileSystemKind, file_system_kind};
use base::{Clock, Warning};
use bucket::Bucket;
use cluster::Members;
use cluster::identity::presence::Presence;
use config::{Config, Role};
use model::BoxFuture;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Time that the bucket may take for the check at startup.
const BUCKET_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

static VOLATILE_DIRECTORY: Warning = Warning {
    cause: "data is stored on a tmpfs or in a container's own layer, so it is lost with the container or at a reboot",
    fix: "put common.path_prefix and the storage on a volume, and copy the data there with `trefoil backup` and `trefoil restore`",
};

/// Warns if the write-ahead log of an ingester, or the directory of the bucket, is in a place that will vanish.
pub fn warn_of_volatile_directories(config: &Config, bucket: &Bucket, registry: &Registry) {
    let is_ingester = Role::of_target(&config.target).is_ok_and(|roles| roles.contains(&Role::Ingester));
    let wal = is_ingester.then(|| config.wal_directory());
    for directory in
        wal.as_deref().into_iter().chain(bucket.local_directory()).filter(|path| is_volatile(path))
    {
        let Warning { cause, fix } = VOLATILE_DIRECTORY;
        tracing::warn!(directory = %directory.display(), "{cause}; {fix}");
        registry.warnings().set(&VOLATILE_DIRECTORY, "", true);
    }
}

fn is_volatile(directory: &Path) -> bool {
    file_system_kind(directory).is_ok_and(|kind| kind != FileSystemKind::Durable)
}

/// Creates the data directory, and returns its path.
pub fn create_data_directory(config: &Config) -> Result<PathBuf> {
    let data = PathBuf::from(&config.common.path_prefix);
    base::file::create_directory(&data)
        .with_context(|| format!("cannot create the data directory {}", data.display()))?;
    Ok(data)
}

/// Opens the bucket with the blocks.
pub async fn open_bucket(config: &Config, registry: &Registry, clock: &Clock) -> Result<Bucket> {
    let bucket = Bucket::open(config, registry)?;
    bucket.set_clock(clock.clone());
    bucket.open_local_copy(config)?;
    check_bucket(&bucket, bucket.check_create_only()).await?;
    older_blocks::refuse_moved(&bucket).await?;
    Ok(bucket)
}

/// Rejects the bucket of a running cluster for a server without one, and goes on looking for such a cluster.
pub async fn claim_for_single_server(bucket: &Bucket, members: &Members) -> Result<Arc<Presence>> {
    let presence = Arc::new(Presence::new(bucket.clone(), members.clone()));
    presence.admit_single_server().await?;
    let watched = presence.clone();
    task::spawn_restarting("presence", move || watched.clone().watch_as_single_server());
    Ok(presence)
}

/// Rejects a bucket on which blocks could be lost, as `check` finds out. A bucket that does not answer is no reason not to start: rows
/// stay in the write-ahead log until it does.
pub async fn check_bucket(bucket: &Bucket, check: BoxFuture<'_, base::Result<()>>) -> Result<()> {
    match tokio::time::timeout(BUCKET_CHECK_TIMEOUT, bucket.unless_away(check)).await {
        Ok(Err(error)) if error.kind() == base::ErrorKind::Invalid => Err(error.into()),
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => {
            tracing::warn!(%error, "cannot check the bucket; starting without it");
            Ok(())
        }
        Err(_) => {
            tracing::warn!(timeout = ?BUCKET_CHECK_TIMEOUT, "the bucket does not answer; starting without it");
            Ok(())
        }
    }
}
