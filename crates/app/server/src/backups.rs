//! The scheduled backups in this process.

use crate::cluster::ClusterNode;
use crate::installation::Installation;
use anyhow::Result;
use api::context::Context;
use backup::HostFiles;
use backup::schedule::{Node, Schedule, ScheduledBackups};
use bucket::Bucket;
use config::Config;
use model::{BoxFuture, Signal};
use std::sync::Arc;
use std::time::Duration;
use store::Division;
use tokio::sync::watch;

const RETRY_PAUSE: Duration = Duration::from_secs(10);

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
}

/// Starts the task that makes scheduled backups. The task follows configuration reloads.
///
/// # Errors
/// Invalid settings.
pub fn start(
    context: &Context,
    current: watch::Receiver<Arc<Config>>,
    bucket: &Bucket,
    cluster_node: &ClusterNode,
    installation: Installation,
) -> Result<()> {
    let config = current.borrow().clone();
    let bucket = bucket.clone();
    Schedule::with_destination(&config, &bucket)?;
    let division = cluster_node.division();
    let owner = cluster_node.disk_id();
    let node = Arc::new(BackupNode { context: context.clone(), config, division, installation });
    base::task::spawn_restarting("backups", move || {
        follow(node.clone(), current.clone(), bucket.clone(), owner.clone())
    });
    Ok(())
}

async fn follow(
    node: Arc<BackupNode>,
    mut current: watch::Receiver<Arc<Config>>,
    bucket: Bucket,
    owner: Arc<str>,
) {
    loop {
        let config = current.borrow().clone();
        let change = Box::pin(async {
            if current.wait_for(|new| new.trefoil.backup != config.trefoil.backup).await.is_err() {
                std::future::pending::<()>().await;
            }
        });
        match Schedule::with_destination(&config, &bucket) {
            Ok(Some((schedule, destination))) => {
                let backups = ScheduledBackups {
                    schedule,
                    config: config.clone(),
                    destination: destination.with_owner(owner.to_string()),
                    node: node.clone(),
                    clock: bucket.clock().clone(),
                    registry: node.context.registry().clone(),
                };
                backups.run(change).await;
            }
            Ok(None) => change.await,
            // These settings were valid at startup or reload, so a file that they name has changed since.
            Err(error) => {
                tracing::error!("cannot begin the scheduled backups: {error:#}");
                let _ = tokio::time::timeout(RETRY_PAUSE, change).await;
            }
        }
    }
}
