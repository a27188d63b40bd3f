//! `trefoil retention`: shows what retention would delete, or stores another one.

use super::admin::{flush_installation, set_retention};
use super::storage;
use crate::args::admin::RetentionCommand;
use crate::args::{ConnectionOptions, RetentionOptions};
use crate::terminal::{bytes_text, grouped, print_table, time_text};
use anyhow::{Result, bail, ensure};
use backup::State;
use base::Clock;
use bucket::Bucket;
use migrate::LoadedConfig;
use model::Signal;
use server::RuntimeLimits;
use tenant_state::{Documents, StateKind};

/// Runs `trefoil retention`.
pub async fn run(options: RetentionOptions) -> Result<()> {
    match &options.command {
        Some(RetentionCommand::Set(change)) => set_retention(change).await,
        None if options.dry_run => preview(&options).await,
        None => bail!(
            "the server applies retention by itself; --dry-run shows which data it will delete, and `trefoil retention set` changes it"
        ),
    }
}

async fn preview(options: &RetentionOptions) -> Result<()> {
    let loaded = options.run.source().load()?;
    let bucket = storage::open_existing(&loaded.config).await?;
    let config = server::with_stored_retention(&loaded, &bucket).await?;
    // Old rows that were just imported are in no block yet.
    let flushed = flush_installation(&bucket, &ConnectionOptions::default(), &config).await;
    let runtime_limits = RuntimeLimits::open(&config)?;
    let limits = runtime_limits.by_tenant();
    let parse_selector = query::parse_row_selector;
    let now_ns = Clock::System.now_ns();
    let pins = pins::PinStore::new(Documents::open(&bucket, StateKind::Pins));
    let mut rows = Vec::new();
    let mut has_estimates = false;
    for signal in Signal::ALL {
        for expired in
            store::expired_rows(&bucket, signal, (&config, &limits), parse_selector, Some(&pins), now_ns)
                .await?
        {
            has_estimates |= expired.is_estimate;
            rows.push(vec![
                expired.tenant.to_string(),
                signal.name().to_owned(),
                grouped(expired.rows),
                bytes_text(expired.bytes),
                time_text(expired.min_ns),
                time_text(expired.max_ns),
            ]);
        }
    }
    if rows.is_empty() {
        println!("no data in {} is older than its retention period or beyond a size limit", bucket.address());
    } else {
        print_table(&["tenant", "signal", "entries", "text", "oldest", "newest"], rows);
    }
    if server::waits_for_confirmation(&runtime_limits, &bucket).await? {
        eprintln!(
            "this server has a new disk, so deletions beyond the retention that its bucket has stored wait for \
             `trefoil cluster confirm-loss --retention`"
        );
    }
    if let Err(error) = flushed {
        eprintln!(
            "data that has arrived in the last hours may be missing, because the server was not flushed: {error:#}"
        );
    }
    if has_estimates {
        eprintln!(
            "the numbers are estimates: what a size limit removes depends on the sizes of rewritten blocks, which are known \
             only afterwards"
        );
    }
    if config.compactor.retention_free_space.0 > 0 {
        eprintln!(
            "compactor.retention_free_space deletes further data whenever the disk has less free space"
        );
    }
    if !config.compactor.retention_enabled {
        eprintln!(
            "nothing is deleted: compactor.retention_enabled is false, and no key `retention` or stored retention applies"
        );
    }
    Ok(())
}

/// Fails if the blocks that a restore of `state` adds to `storage` would exceed `retention.total`.
pub async fn check_room(loaded: &LoadedConfig, state: &State, storage: &Bucket) -> Result<()> {
    // A restore must also repair a storage whose record or catalogue cannot be read.
    let Ok(config) = server::with_stored_retention(loaded, storage).await else { return Ok(()) };
    let Some(limit) = config.retention.total.filter(|limit| limit.0 > 0) else { return Ok(()) };
    let stored_bytes = store::stored_bytes(storage).await.unwrap_or(0);
    // The restore makes the same plan, and reports its errors.
    let Ok(planned) = state.restore_blocks(storage, true, &mut |_, _, _| {}).await else { return Ok(()) };
    check_fit("the restore adds", planned.stats.bytes, limit.0.saturating_sub(stored_bytes))
}

/// Fails if `added_bytes` exceed the room below `retention.total`. `subject` begins the message.
pub fn check_fit(subject: &str, added_bytes: u64, room_bytes: u64) -> Result<()> {
    ensure!(
        added_bytes <= room_bytes,
        "{subject} {}, but only {} are left below retention.total, so the oldest data would be deleted; raise that limit \
         first, in the server's file or with `trefoil retention set '{{total: SIZE}}'`",
        bytes_text(added_bytes),
        bytes_text(room_bytes)
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn data_beyond_the_room_is_refused_with_the_fix() {
        assert!(super::check_fit("the restore adds", 1000, 1000).is_ok());
        let error = super::check_fit("the restore adds", 1001, 1000).unwrap_err().to_string();
        assert!(error.contains("trefoil retention set '{total: SIZE}'"), "{error}");
    }
}
