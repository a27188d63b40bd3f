//! Boards that another part of the process provides for one tenant, such as those in ConfigMaps. Clients cannot change them.

use bytes::Bytes;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Contents by the names of boards.
pub type Boards = Arc<BTreeMap<String, Bytes>>;

/// The current boards, with their tenant. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct ProvidedBoards(Arc<RwLock<(String, Boards)>>);

impl ProvidedBoards {
    /// Replaces all boards.
    pub fn set(&self, tenant: &str, boards: BTreeMap<String, Bytes>) {
        *self.0.write() = (tenant.to_owned(), Arc::new(boards));
    }

    /// The boards of `tenant`.
    pub fn of(&self, tenant: &str) -> Boards {
        let provided = self.0.read();
        if provided.0 == tenant { provided.1.clone() } else { Boards::default() }
    }
}
