//! The receiver `k8s_cluster`. It watches objects, and keeps only their measurements.

mod kinds;

use crate::election::Election;
use crate::metrics::{Catalog, Resource};
use crate::settings::{ApiAccess, Schedule, choice, refuse_entity_events};
use crate::{Output, Receiver};
use base::Result;
use config::keys::Keys;
use kinds::{KINDS, Kind, NodeMetrics};
use kubernetes::{KubernetesApi, ObjectQuery, ObjectWatcher};
use model::BoxFuture;
use serde_json::json;
use std::sync::Arc;

/// Measures the state of the objects of a cluster.
pub struct ClusterReceiver {
    access: ApiAccess,
    election: Option<Election>,
    schedule: Schedule,
    namespaces: Vec<String>,
    catalog: Arc<Catalog>,
    node_metrics: Arc<NodeMetrics>,
}

impl ClusterReceiver {
    /// Takes the settings, and notes their errors in `keys`.
    pub fn new(keys: &Keys) -> Self {
        refuse_entity_events(keys);
        choice(keys, "distribution", &["kubernetes"]);
        keys.only("metadata_exporters", &json!([]), "the agent has no exporter for metadata; remove the key");
        let mut namespaces = keys.texts("namespaces");
        let single = keys.text("namespace");
        if namespaces.is_empty() {
            namespaces.extend(single.filter(|name| !name.is_empty()));
        }
        let mut catalog = kinds::catalog(keys);
        let node_metrics = Arc::new(NodeMetrics::read(keys, &mut catalog));
        Self {
            access: ApiAccess::read(keys),
            election: Election::read(keys),
            schedule: Schedule::read(keys, 10),
            namespaces,
            catalog: Arc::new(catalog),
            node_metrics,
        }
    }

    fn watch(&self, api: &KubernetesApi, kind: &'static Kind) -> Option<ObjectWatcher<Vec<Resource>>> {
        if !kind.is_wanted(&self.catalog) || !(kind.is_namespaced || self.namespaces.is_empty()) {
            return None;
        }
        let query = ObjectQuery {
            namespaces: self.namespaces.clone(),
            ..ObjectQuery::new(kind.api_version, kind.plural)
        };
        let catalog = self.catalog.clone();
        let node_metrics = self.node_metrics.clone();
        Some(ObjectWatcher::start(api, &query, move |object| {
            let mut resources = kind.measure(&object, &node_metrics);
            catalog.select(&mut resources);
            Some(resources)
        }))
    }
}

impl Receiver for ClusterReceiver {
    fn collect<'a>(&'a self, output: &'a dyn Output) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let api = self.access.connect()?;
            let start_ns = output.now_ns();
            let mut watchers: Vec<_> = KINDS.iter().filter_map(|kind| self.watch(&api, kind)).collect();
            for watcher in &mut watchers {
                watcher.ready().await;
            }
            let mut ticks = self.schedule.ticks();
            loop {
                ticks.tick().await;
                let objects: Vec<_> = watchers.iter().flat_map(ObjectWatcher::all).collect();
                let resources = objects.iter().flat_map(|resources| resources.iter()).collect();
                self.catalog.emit(resources, start_ns, output).await?;
                let errors: Vec<_> = watchers.iter().filter_map(ObjectWatcher::error).collect();
                if !errors.is_empty() {
                    output.report(&errors.join("; "));
                }
            }
        })
    }

    fn election(&self) -> Option<&Election> {
        self.election.as_ref()
    }
}
