//! Opens the data directory and the bucket, and checks that they can keep data.

use crate::older_blocks;
use anyhow::{Context as _, Result};
use base::Clock;
use base::metrics::Registry;
use bucket::Bucket;
use cluster::Members;
use cluster::identity::presence::Presence;
use config::Config;
use model::BoxFuture;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Time that the bucket may take for the check at startup.
const BUCKET_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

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
