//! Starts the Alertmanagers of tenants that move to this node. An Alertmanager without alerts does not run, so it cannot notice that.

use super::AlertmanagerOwners;
use alertmanager::AlertmanagerService;
use api::alerts::work_name;
use cluster::Members;
use cluster::member::Role;
use model::Tenant;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Lists the tenants that this node knows.
type KnownTenants = Arc<dyn Fn() -> BTreeSet<Tenant> + Send + Sync>;

impl AlertmanagerOwners {
    /// Tells `service` from now on which of the `known` tenants move to this node.
    pub fn follow_takeovers(&self, service: Arc<AlertmanagerService>, known: KnownTenants) {
        if self.network.is_some() {
            let members = self.members.clone();
            task::spawn_restarting("alertmanager_takeover", move || {
                follow(members.clone(), service.clone(), known.clone())
            });
        }
    }
}

async fn follow(members: Members, service: Arc<AlertmanagerService>, known: KnownTenants) {
    let (mut views, mut rulers, mut owned) = (members.watch(), BTreeSet::new(), BTreeSet::new());
    loop {
        // A node that wakes from a pause has dropped its alerts, and takes over all its tenants again.
        let active =
            if members.may_be_replaced(Role::Ruler) { Vec::new() } else { members.with_role(Role::Ruler) };
        let current: BTreeSet<_> = active.iter().map(|ruler| ruler.name.clone()).collect();
        if current != rulers {
            let mut tenants = known();
            tenants.retain(|tenant| !current.is_empty() && members.owns(Role::Ruler, &work_name(tenant)));
            service.take_over(tenants.difference(&owned).cloned());
            (rulers, owned) = (current, tenants);
        }
        // The sender lives as long as `members`.
        let _ = views.changed().await;
    }
}
