//! Dashboards that another part of the process provides for one tenant, such as those in ConfigMaps. Clients cannot change them.

use bytes::Bytes;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Contents by the names of dashboards.
pub type Contents = Arc<BTreeMap<String, Bytes>>;

/// The current dashboards, with their tenant. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct ProvisionedDashboards(Arc<RwLock<(String, Contents)>>);

impl ProvisionedDashboards {
    /// Replaces all dashboards.
    pub fn set(&self, tenant: &str, dashboards: BTreeMap<String, Bytes>) {
        *self.0.write() = (tenant.to_owned(), Arc::new(dashboards));
    }

    /// The dashboards of `tenant`.
    pub fn of(&self, tenant: &str) -> Contents {
        let provided = self.0.read();
        if provided.0 == tenant { provided.1.clone() } else { Contents::default() }
    }
}
