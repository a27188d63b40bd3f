//! Opens the data directory and the bucket, and checks that they can keep data.

use anyhow::{Context as _, Result, bail};
use backup::older_blocks;
use base::metrics::Registry;
use base::platform::{FileSystemKind, file_system_kind};
use base::{Backoff, Clock, Warning, Warnings};
use bucket::{Bucket, Move, Verdict};
use config::{Config, Role};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Time that the bucket may take for the check at startup.
const BUCKET_CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// Initial time between two attempts to check a bucket. It doubles with each attempt.
const CHECK_PAUSE: Duration = Duration::from_secs(1);
const CHECK_PAUSE_MAX: Duration = Duration::from_secs(8);

static UNCHECKED_BUCKET: Warning = Warning {
    cause: "the bucket has not passed its check yet, so nothing is written to it, and new data stays in the write-ahead log",
    fix: "run `trefoil check FILE --bucket` with the server's configuration to see which request fails",
};

static VOLATILE_DIRECTORY: Warning = Warning {
    cause: "data is stored on a tmpfs or in a container's own layer, so it is lost with the container or at a reboot",
    fix: "put common.path_prefix and the storage on a volume, and copy the data there with `trefoil backup` and `trefoil restore`",
};

/// Warns if an ingester's write-ahead log, or the bucket's directory, is on storage that does not persist,
/// such as a tmpfs.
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

/// Creates the data directory, makes it private, and returns its path.
pub fn create_data_directory(config: &Config) -> Result<PathBuf> {
    let data = PathBuf::from(&config.common.path_prefix);
    base::file::create_directory(&data)
        .with_context(|| format!("cannot create the data directory {}", data.display()))?;
    // The others can lie elsewhere, or in a data directory that has to stay open, such as the working directory.
    for directory in
        [data.clone(), config.wal_directory(), config.block_directory(), config.cache_directory()]
    {
        base::file::make_directory_private(&directory);
    }
    Ok(data)
}

/// Opens the bucket with the blocks, and takes part in its move if there is one.
pub async fn open_bucket(
    config: &Config,
    registry: &Registry,
    clock: &Clock,
) -> Result<(Bucket, Option<Arc<Move>>)> {
    wait_for_check(bucket::prepare_move(config)).await?;
    let bucket = Bucket::open(config, registry)?;
    bucket.set_clock(clock.clone());
    let bucket_move = bucket.join_move(registry.warnings(), store::catalogued_names);
    if let Some(bucket_move) = bucket_move.clone() {
        wait_for_check(bucket_move.check()).await?;
        base::task::spawn("bucket_move", async move {
            bucket_move.run().await;
            bucket_move.keep_arrival().await;
        });
    }
    refuse_empty_successor(config, &bucket).await?;
    bucket.open_local_copy(config)?;
    // It is safe to be the writer, because the presence record keeps a second server out.
    bucket.become_writer();
    wait_for_check(bucket.unless_away(bucket.check())).await?;
    // The credentials of other roles may allow no writes on purpose.
    let stores_blocks = |role: &Role| matches!(role, Role::Ingester | Role::Compactor);
    if Role::of_target(&config.target)?.iter().any(stores_blocks) {
        let checked = bucket.clone();
        let warnings = registry.warnings().clone();
        base::task::spawn_restarting("bucket_checks", move || {
            keep_checked(checked.clone(), warnings.clone())
        });
    }
    older_blocks::refuse_moved(&bucket).await?;
    Ok((bucket, bucket_move))
}

/// Rejects an empty bucket before it gets a local copy, so that a move can take over that of the earlier bucket.
async fn refuse_empty_successor(config: &Config, bucket: &Bucket) -> Result<()> {
    let Some(refusal) = refusal_if_empty(config, bucket) else { return Ok(()) };
    // If the bucket does not answer, the server's claim makes this check when it does.
    if bucket.unless_away(bucket.folders()).await.is_ok_and(|folders| folders.is_empty()) {
        bail!(refusal);
    }
    Ok(())
}

/// Returns the reason to reject `bucket` if it is empty: it replaces one in which this server has stored
/// blocks, and these could not be moved to it afterwards. A cluster node is exempt, because the check of the
/// installation's id rejects it. So is local storage, whose blocks are moved automatically.
pub fn refusal_if_empty(config: &Config, bucket: &Bucket) -> Option<String> {
    let is_exempt = config.is_cluster_node()
        || bucket.previous().is_some()
        || bucket.local_directory().is_some()
        || config.block_directory().is_dir();
    let copy = bucket.earlier_local_copy(config).filter(|_| !is_exempt)?;
    Some(format!(
        "{} is empty, but this server has stored its data in another bucket or prefix; name that one in trefoil.previous_storage \
         to move the data, or delete {} to begin without it",
        bucket.address(),
        copy.display()
    ))
}

/// Waits briefly for the check of the bucket. The server starts even if the bucket does not respond; rows
/// then stay in the write-ahead log until the check has passed.
async fn wait_for_check(check: impl Future<Output = base::Result<()>>) -> Result<()> {
    match tokio::time::timeout(BUCKET_CHECK_TIMEOUT, check).await {
        Ok(Err(error)) if error.kind() == base::ErrorKind::Invalid => return Err(error.into()),
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::warn!(%error, "cannot check the bucket yet; starting without it"),
        Err(_) => {
            tracing::warn!(timeout = ?BUCKET_CHECK_TIMEOUT, "the bucket does not answer; starting without it")
        }
    }
    Ok(())
}

/// Repeats the check of the bucket whenever its result is pending, so that the result is known before the
/// first flush.
async fn keep_checked(bucket: Bucket, warnings: Warnings) {
    let mut verdict = bucket.verdict();
    while verdict.wait_for(|verdict| *verdict == Verdict::Pending).await.is_ok() {
        let mut backoff = Backoff::new(CHECK_PAUSE, CHECK_PAUSE_MAX);
        let mut has_warned = false;
        while let Err(error) = bucket.check().await
            && error.kind() != base::ErrorKind::Invalid
        {
            // An outage has its own warning.
            let holds = bucket.outage().is_none();
            if holds && !std::mem::replace(&mut has_warned, true) {
                tracing::warn!(%error, "{}", UNCHECKED_BUCKET.cause);
            }
            warnings.set(&UNCHECKED_BUCKET, "", holds);
            tokio::time::sleep(backoff.pause()).await;
        }
        warnings.set(&UNCHECKED_BUCKET, "", false);
    }
}

/// Waits for `work`, unless the bucket is refused first. Rows that were acknowledged before a refusal stay in the write-ahead log.
pub async fn unless_refused<T>(bucket: &Bucket, work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::select! {
        biased;
        error = bucket.refusal() => Err(error.into()),
        result = work => result,
    }
}
