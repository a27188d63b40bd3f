//! The scheduled backups in this process.

use crate::cluster::ClusterNode;
use crate::installation::Installation;
use anyhow::Result;
use api::context::Context;
use backup::schedule::{Node, Schedule, ScheduledBackups};
use backup::{Destination, HostFiles};
use bucket::Bucket;
use cluster::installation::DiskNote;
use config::Config;
use model::{BoxFuture, Signal};
use std::sync::Arc;
use store::Division;

struct BackupNode {
    context: Context,
    config: Arc<Config>,
    division: Division,
    installation: Installation,
}

impl Node for BackupNode {
    fn leads(&self) -> bool {
        self.division.leads(Signal::Line)
    }

    fn is_ready(&self) -> bool {
        self.context.cluster().ready().is_ok()
            && Signal::ALL.into_iter().all(|signal| self.context.stores()[signal].operate.ready().is_ok())
    }

    fn flush(&self) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(self.context.flush(None))
    }

    fn host_files(&self) -> Result<HostFiles> {
        self.installation.host_files(&self.config)
    }

    fn has_belonged_to(&self, id: &str) -> bool {
        DiskNote::read(self.config.common.path_prefix.as_ref()).is_some_and(|note| note.has(id))
    }
}

/// Starts the backups, if `config` has a destination for them.
///
/// # Errors
/// Invalid settings.
pub fn start(
    context: &Context,
    config: &Arc<Config>,
    bucket: &Bucket,
    node: &ClusterNode,
    installation: Installation,
) -> Result<()> {
    let Some(schedule) = Schedule::new(config)? else { return Ok(()) };
    let destination = Destination::open(&config.trefoil.backup.destination, config)?;
    let division = node.division();
    let backups = Arc::new(ScheduledBackups {
        schedule,
        config: config.clone(),
        destination: destination.with_owner(node.disk_id().to_string()),
        node: Arc::new(BackupNode {
            context: context.clone(),
            config: config.clone(),
            division,
            installation,
        }),
        clock: bucket.clock().clone(),
        registry: context.registry().clone(),
    });
    backups.check_destination(bucket)?;
    task::spawn_restarting("backups", move || backups.clone().run());
    Ok(())
}
