//! Follows whether this process may delete by its own retention: from the decision of its start to a confirmation.

use crate::noted_disk::NotedDisk;
use base::Result;
use cluster::Members;
use cluster::identity::SingleServerClaim;
use cluster::installation::{Description, IdSource, InstallationRecord, Standing, Start};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Time between two looks while the standing is undecided. They cost no request.
const PAUSE: Duration = Duration::from_secs(1);

/// Returns the way in which this process has started, once the bucket has confirmed the id.
pub type StartSource = Arc<dyn Fn() -> Option<Start> + Send + Sync>;

/// Publishes the standing, and notes on the disk that it owns the installation.
pub struct StandingUpkeep {
    pub id: IdSource,
    pub start: StartSource,
    pub record: Arc<InstallationRecord>,
    pub members: Members,
    pub claim: Option<Arc<SingleServerClaim>>,
    pub disk: Arc<NotedDisk>,
    pub standing: watch::Sender<Standing>,
}

impl StandingUpkeep {
    /// Publishes what is known now, and starts a task that follows it until this process is an owner.
    pub fn spawn(self) {
        let mut revisions = self.record.watch();
        let mut standing = self.update();
        base::task::spawn("standing", async move {
            while standing != Standing::Owner {
                if standing == Standing::Undecided {
                    tokio::time::sleep(PAUSE).await;
                } else if revisions.changed().await.is_err() {
                    return;
                }
                standing = self.update();
            }
        });
    }

    fn update(&self) -> Standing {
        let Some(id) = (self.id)() else { return Standing::Undecided };
        let Some(start) = (self.start)() else { return Standing::Undecided };
        let revision = self.record.current();
        let standing = start.standing_in(&id, &revision.description, &self.members.own().disk_id());
        if standing == Standing::Owner {
            self.disk.change(|note| note.own(&id));
        }
        // A clone of an owner's disk has its note too, and must not replace the stored retention before it is found out.
        if self.claim.as_ref().is_some_and(|claim| !claim.is_undisputed()) {
            return Standing::Undecided;
        }
        if *self.standing.borrow() != standing {
            self.standing.send_replace(standing);
        }
        standing
    }
}

/// Makes the disks of all running `members` owners. Each of them finds its disk in `record`.
pub async fn confirm(record: &InstallationRecord, members: &Members) -> Result<()> {
    let view = members.view();
    let running = view.members().iter().filter(|status| status.is_healthy);
    let disks: Vec<Arc<str>> = running.map(|status| status.member.disk_id()).collect();
    let edit = |description: &mut Description| description.confirmed_disks.clone_from(&disks);
    record.change(&edit).await?;
    tracing::warn!(nodes = disks.len(), "confirmed that the running servers delete by their own retention");
    Ok(())
}
