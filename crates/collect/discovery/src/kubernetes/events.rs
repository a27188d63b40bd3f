//! Events of a cluster, which say what has happened to its objects.

use super::api::{Api, Resource};
use super::packed::PackedObject;
use super::watch::Objects;
use super::{CHANGE_PAUSE, KubernetesDiscoveryConfig};
use base::Result;
use std::sync::Arc;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinSet;

/// The events that the API server keeps, which is about an hour. They are watched until this is dropped.
pub struct ClusterEvents {
    objects: Arc<Objects>,
    changes: Mutex<watch::Receiver<()>>,
    _tasks: JoinSet<()>,
}

impl ClusterEvents {
    /// Lists the events of the cluster in `config`, and begins to watch them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] without a cluster, and failures of its API server.
    pub async fn start(config: &KubernetesDiscoveryConfig) -> Result<Self> {
        let (api, objects) = (Arc::new(Api::new(config)?), Arc::new(Objects::default()));
        let (changes, mut tasks) = (Mutex::new(objects.subscribe()), JoinSet::new());
        for namespace in api.namespaces(Resource::Events) {
            let path = api.path(Resource::Events, namespace.as_deref(), &config.selectors);
            let version = objects.list(&api, &path).await?;
            tasks.spawn(objects.clone().watch(api.clone(), path, Some(version)));
        }
        Ok(Self { objects, changes, _tasks: tasks })
    }

    /// All events that are there.
    pub fn all(&self) -> Vec<Arc<PackedObject>> {
        self.objects.all()
    }

    /// Waits for news.
    pub async fn changed(&self) {
        let _ = self.changes.lock().await.changed().await;
        tokio::time::sleep(CHANGE_PAUSE).await;
    }
}
