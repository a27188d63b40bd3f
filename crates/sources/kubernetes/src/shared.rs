//! Watches that all jobs of a process share. Each monitor of the Prometheus operator is a job, and most look at the same pods.

use crate::api::Resource;
use crate::objects::KubernetesApi;
use crate::packed::PackedObject;
use crate::watch::Objects;
use base::Result;
use config::client::ClientOptions;
use config::discovery::KubernetesDiscoveryConfig;
use model::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;
use std::sync::{Arc, Weak};
use tokio::sync::OnceCell;

/// Identifies a watch by its client options, kubeconfig file and list URLs.
type WatchKey = (ClientOptions, String, Vec<String>);

/// Returns the fields of an object that are kept.
type Trim = fn(Resource, &Value) -> Value;

static WATCHES: Mutex<Vec<(WatchKey, Weak<SharedWatch>)>> = Mutex::new(Vec::new());

/// Objects of one kind. They are watched until the last job drops this.
pub struct SharedWatch {
    pub objects: Arc<Objects>,
    tasks: OnceCell<base::task::Group>,
}

impl SharedWatch {
    /// Returns the shared watch of `resource`, after its first list. A namespace that cannot be listed, for
    /// example for lack of a permission, is retried indefinitely and does not affect the others. All callers
    /// must pass the same `trim`, because they share its results.
    pub fn of<'a>(
        api: &'a KubernetesApi,
        config: &'a KubernetesDiscoveryConfig,
        resource: Resource,
        trim: Trim,
    ) -> BoxFuture<'a, Result<Arc<Self>>> {
        Box::pin(async move {
            let api = &api.0;
            let urls = api.urls(resource, &config.selectors);
            let watch = Self::find(
                (config.client_options(), config.kubeconfig_file.clone(), urls.clone()),
                resource,
                trim,
            );
            watch.tasks.get_or_try_init(|| watch.objects.list_and_watch(api, urls)).await?;
            Ok(watch)
        })
    }

    fn find(key: WatchKey, resource: Resource, trim: Trim) -> Arc<Self> {
        let mut watches = WATCHES.lock();
        watches.retain(|(_, watch)| watch.strong_count() > 0);
        let known = watches.iter().filter(|(other, _)| *other == key).find_map(|(_, watch)| watch.upgrade());
        known.unwrap_or_else(|| {
            let keep = move |object| Some(PackedObject::new(&trim(resource, &object)));
            let objects = Arc::new(Objects::keeping(keep));
            let watch = Arc::new(Self { objects, tasks: OnceCell::new() });
            watches.push((key, Arc::downgrade(&watch)));
            watch
        })
    }
}
