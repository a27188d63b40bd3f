//! The state of the objects of a cluster.

use crate::{SendTo, TextMap};
use base::setting::settings;
use base::unit::Period;
use std::collections::BTreeMap;

settings! {
    /// State of the objects of a Kubernetes cluster. The API server is that of `kubernetes_group`, and only the elected agent works.
    pub struct KubernetesStateConfig {
        /// Send it.
        enabled: bool = false,
        /// `auto`: scrape kube-state-metrics while one answers in the cluster, else make the series. `api`: always make them.
        source: String = "auto".to_owned(),
        /// Time between two samples.
        interval: Period = Period::seconds(30),
        /// Namespaces whose objects are read, and in which kube-state-metrics is looked for. Empty: all.
        namespaces: Vec<String> = Vec::new(),
        /// Kinds of objects, such as `pods` and `deployments`. Empty or `*`: all but `configmaps`, `secrets` and `endpoints`.
        resources: Vec<String> = Vec::new(),
        /// Labels of all series. `job` is `kube-state-metrics` unless it is set here.
        labels: TextMap = TextMap::default(),
        /// Labels of objects that `kube_…_labels` has, by kind: `{pods: [app]}`. `*` stands for all kinds, or for all labels.
        metric_labels_allowlist: BTreeMap<String, Vec<String>> = BTreeMap::new(),
        /// The same for annotations and `kube_…_annotations`.
        metric_annotations_allowlist: BTreeMap<String, Vec<String>> = BTreeMap::new(),
        /// Names of the clients and processors that get the metrics. By default all clients do.
        send_to: Option<SendTo> = None,
    }
}
