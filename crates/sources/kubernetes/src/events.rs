//! Events of a cluster, which say what has happened to its objects.

use crate::api::{Api, Resource};
use crate::packed::PackedObject;
use crate::watch::{CHANGE_PAUSE, Objects};
use base::Result;
use config::discovery::KubernetesDiscoveryConfig;
use model::BoxFuture;
use std::sync::Arc;
use tokio::sync::{Mutex, watch};

/// The events that the API server retains, which cover about an hour. They are watched until this is dropped.
pub struct ClusterEvents {
    objects: Arc<Objects>,
    changes: Mutex<watch::Receiver<()>>,
    _tasks: base::task::Group,
}

impl ClusterEvents {
    /// Lists the events of the cluster in `config`, and begins to watch them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] without a cluster, and failures of its API server.
    pub fn start(config: &KubernetesDiscoveryConfig) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            let api = Arc::new(Api::new(config)?);
            let objects = Arc::new(Objects::default());
            let changes = Mutex::new(objects.subscribe());
            let tasks = objects.list_and_watch(&api, api.urls(Resource::Events, &config.selectors)).await?;
            Ok(Self { objects, changes, _tasks: tasks })
        })
    }

    /// All events that are there.
    pub fn all(&self) -> Vec<Arc<PackedObject>> {
        self.objects.all()
    }

    /// Reason for which the events of a namespace are missing.
    pub fn error(&self) -> Option<String> {
        self.objects.error()
    }

    /// Waits until the events change.
    pub async fn changed(&self) {
        let _ = self.changes.lock().await.changed().await;
        tokio::time::sleep(CHANGE_PAUSE).await;
    }
}
