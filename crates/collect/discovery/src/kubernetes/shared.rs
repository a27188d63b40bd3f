//! Watches that all jobs of a process share. Each monitor of the Prometheus operator is a job, and most look at the same pods.

use super::api::{Api, Resource};
use super::packed::PackedObject;
use super::watch::Objects;
use base::Result;
use config::client::ClientOptions;
use config::discovery::KubernetesDiscoveryConfig;
use parking_lot::Mutex;
use serde_json::Value;
use std::sync::{Arc, Weak};
use tokio::sync::OnceCell;
use tokio::task::JoinSet;

/// Credentials, and the URLs of the lists.
type WatchKey = (ClientOptions, String, Vec<String>);

static WATCHES: Mutex<Vec<(WatchKey, Weak<SharedWatch>)>> = Mutex::new(Vec::new());

/// Objects of one kind. They are watched until the last job drops this.
pub struct SharedWatch {
    pub objects: Arc<Objects>,
    tasks: OnceCell<JoinSet<()>>,
}

impl SharedWatch {
    /// The watch of `resource`, after its first list. Namespaces that cannot be listed, for example for lack of a permission, are tried
    /// again and again, while the others have their objects.
    pub async fn of(
        api: &Arc<Api>,
        config: &KubernetesDiscoveryConfig,
        resource: Resource,
    ) -> Result<Arc<Self>> {
        let namespaces = api.namespaces(resource).into_iter();
        let urls: Vec<_> =
            namespaces.map(|name| api.path(resource, name.as_deref(), &config.selectors)).collect();
        let watch =
            Self::find((config.client_options(), config.kubeconfig_file.clone(), urls.clone()), resource);
        watch.tasks.get_or_try_init(|| watch.start(api, urls)).await?;
        Ok(watch)
    }

    fn find(key: WatchKey, resource: Resource) -> Arc<Self> {
        let mut watches = WATCHES.lock();
        watches.retain(|(_, watch)| watch.strong_count() > 0);
        let known = watches.iter().filter(|(other, _)| *other == key).find_map(|(_, watch)| watch.upgrade());
        known.unwrap_or_else(|| {
            let keep = move |object| Some(PackedObject::new(&trimmed(resource, &object)));
            let objects = Arc::new(Objects::keeping(keep));
            let watch = Arc::new(Self { objects, tasks: OnceCell::new() });
            watches.push((key, Arc::downgrade(&watch)));
            watch
        })
    }

    async fn start(&self, api: &Arc<Api>, urls: Vec<String>) -> Result<JoinSet<()>> {
        let (mut usable, mut tasks) = (urls.len(), JoinSet::new());
        for url in urls {
            let version = match self.objects.list(api, &url).await {
                Ok(version) => Some(version),
                Err(error) => {
                    usable -= 1;
                    if usable == 0 {
                        return Err(error);
                    }
                    tracing::warn!(path = api.path_of(&url), %error, "cannot list objects of Kubernetes; trying again");
                    None
                }
            };
            tasks.spawn(self.objects.clone().watch(api.clone(), url, version));
        }
        Ok(tasks)
    }
}

/// Fields that are kept, each with those below it; without any, the field is kept as a whole.
struct Fields(&'static [(&'static str, Fields)]);

const WHOLE: Fields = Fields(&[]);
const METADATA: (&str, Fields) = (
    "metadata",
    Fields(&[
        ("name", WHOLE),
        ("namespace", WHOLE),
        ("uid", WHOLE),
        ("labels", WHOLE),
        ("annotations", WHOLE),
        (
            "ownerReferences",
            Fields(&[("kind", WHOLE), ("name", WHOLE), ("uid", WHOLE), ("controller", WHOLE)]),
        ),
    ]),
);
const CONDITIONS: (&str, Fields) = ("conditions", Fields(&[("type", WHOLE), ("status", WHOLE)]));
const CONTAINER: Fields = Fields(&[("name", WHOLE), ("image", WHOLE), ("ports", WHOLE)]);
const CONTAINER_STATUS: Fields = Fields(&[("name", WHOLE), ("containerID", WHOLE)]);
const POD: Fields = Fields(&[
    METADATA,
    (
        "spec",
        Fields(&[
            ("nodeName", WHOLE),
            ("hostname", WHOLE),
            ("containers", CONTAINER),
            ("initContainers", CONTAINER),
        ]),
    ),
    (
        "status",
        Fields(&[
            ("podIP", WHOLE),
            ("hostIP", WHOLE),
            ("phase", WHOLE),
            ("startTime", WHOLE),
            CONDITIONS,
            ("containerStatuses", CONTAINER_STATUS),
            ("initContainerStatuses", CONTAINER_STATUS),
        ]),
    ),
]);
const NODE: Fields = Fields(&[
    METADATA,
    ("spec", Fields(&[("providerID", WHOLE)])),
    ("status", Fields(&[CONDITIONS, ("addresses", WHOLE), ("daemonEndpoints", WHOLE)])),
]);

/// The parts of an object that labels of targets are made from. Changes of the rest, such as heartbeats, wake nobody.
fn trimmed(resource: Resource, object: &Value) -> Value {
    let fields = match resource {
        Resource::Pods => &POD,
        Resource::Nodes => &NODE,
        Resource::Namespaces | Resource::ReplicaSets | Resource::Jobs => &Fields(&[METADATA]),
        _ => &WHOLE,
    };
    let mut kept = only(fields, object);
    if let Some(status) = kept.get_mut("status").filter(|_| resource == Resource::Pods)
        && let Some(Value::Array(conditions)) = status.get_mut("conditions")
    {
        conditions.retain(|condition| condition["type"] == "Ready");
    }
    kept
}

fn only(fields: &Fields, value: &Value) -> Value {
    match value {
        _ if fields.0.is_empty() => value.clone(),
        Value::Array(items) => items.iter().map(|item| only(fields, item)).collect(),
        _ => {
            fields.0.iter().filter_map(|(name, below)| Some((*name, only(below, value.get(name)?)))).collect()
        }
    }
}
