//! The receiver `receiver_creator`. It decides which receivers run for the endpoints of a cluster; the agent
//! runs them.
//!
//! `Creator::watch` watches pods, nodes and services. For each endpoint of an object, `discover` chooses the
//! receiver that its annotations describe, or else every template whose rule matches. `resolve` then expands
//! the backtick expressions in the settings with the endpoint's variables.

mod annotations;
mod backticks;
mod observer;

use crate::json::text;
use crate::settings::choices;
use annotations::Discovery;
use base::Result;
use config::keys::Keys;
use futures_util::future::select_all;
use kubernetes::{CHANGE_PAUSE, ObjectWatcher};
use observer::Observer;
use otel_operators::Attributes;
use otel_operators::expr::Expr;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The receivers that can be created: the name, another spelling, the signal, and whether `endpoint` defaults to the discovered one.
const KINDS: &[(&str, &str, &str, bool)] = &[
    ("filelog", "file_log", "logs", false),
    ("kubeletstats", "kubelet_stats", "metrics", true),
    ("prometheus", "prometheus", "metrics", false),
    ("prometheus_simple", "prometheus_simple", "metrics", true),
];

type Pairs = &'static [(&'static str, &'static str)];
const OF_CONTAINER: Pairs = &[
    ("k8s.pod.name", "`pod.name`"),
    ("k8s.pod.uid", "`pod.uid`"),
    ("k8s.namespace.name", "`pod.namespace`"),
    ("k8s.container.name", "`container_name`"),
    ("container.id", "`container_id`"),
    ("container.image.name", "`container_image`"),
];
/// Default attributes of resources for each type of endpoint.
const ATTRIBUTES: &[(&str, Pairs)] = &[
    ("pod", &[("k8s.pod.name", "`name`"), ("k8s.pod.uid", "`uid`"), ("k8s.namespace.name", "`namespace`")]),
    ("port", OF_CONTAINER),
    ("pod.container", OF_CONTAINER),
    ("k8s.service", &[("k8s.namespace.name", "`namespace`")]),
    ("k8s.node", &[("k8s.node.name", "`name`"), ("k8s.node.uid", "`uid`")]),
];

/// Attributes whose values are texts.
pub type TextAttributes = BTreeMap<String, String>;

/// A receiver for one endpoint.
#[derive(Clone, Debug, PartialEq)]
pub struct Instance {
    /// Type of the receiver.
    pub kind: &'static str,
    /// Its settings, with the Collector's keys.
    pub settings: Value,
    /// Attributes for the resources that do not have them yet.
    pub resource: TextAttributes,
}

/// The receivers for one pod, node or service.
#[derive(Debug, Default, PartialEq)]
pub struct DiscoveredObject {
    /// UID of the object.
    pub uid: String,
    /// The receivers, keyed by names that are unique within the object and stay the same after a restart.
    pub instances: BTreeMap<String, Instance>,
    /// The errors of the receivers that could not be created.
    pub errors: Vec<String>,
}

/// An entry of `receivers`.
struct Template {
    name: String,
    rule: Expr,
    /// The instance, with the backtick expressions in its strings not yet expanded.
    instance: Instance,
}

/// Checked settings.
pub struct Creator {
    observers: Vec<Observer>,
    templates: Vec<Template>,
    discovery: Option<Discovery>,
    attributes: BTreeMap<&'static str, TextAttributes>,
}

impl Creator {
    /// Takes the settings, and notes their errors in `keys`. `check` gets an example of each template.
    pub fn new(keys: &Keys, check: &dyn Fn(&Instance) -> Result<()>) -> Self {
        let observers: Vec<_> = keys.items("watch_observers").iter().map(Observer::read).collect();
        if observers.is_empty() {
            keys.refuse("watch_observers", "name a k8s_observer");
        }
        let signals = if keys.has("signals") {
            choices(keys, "signals", &["logs", "metrics", "traces"])
        } else {
            vec!["logs", "metrics"]
        };
        let attributes = ATTRIBUTES.iter().map(|(kind, defaults)| {
            let defaults = defaults.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            // The attributes for a type replace its defaults, as in the Collector.
            let own = keys.section("resource_attributes");
            (*kind, if own.has(kind) { read_attributes(&own, kind) } else { defaults.collect() })
        });
        let templates = keys.section("receivers").entries().into_iter();
        Self {
            observers,
            templates: templates
                .filter_map(|(name, keys)| Template::read(name, &keys, &signals, check))
                .collect(),
            discovery: Discovery::read(&keys.section("discovery"), &signals),
            attributes: attributes.collect(),
        }
    }

    /// Begins to watch the cluster.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] without credentials.
    pub fn watch(self: &Arc<Self>) -> Result<EndpointWatch> {
        let mut watchers = Vec::new();
        for observer in &self.observers {
            let api = observer.access.connect()?;
            for (query, endpoints) in &observer.queries {
                let creator = self.clone();
                let endpoints = *endpoints;
                watchers.push(ObjectWatcher::start(&api, query, move |object| {
                    Some(creator.discover(&object, endpoints(&object)))
                }));
            }
        }
        Ok(EndpointWatch(watchers))
    }

    /// The receivers for a pod.
    pub fn discover_pod(&self, pod: &Value) -> DiscoveredObject {
        self.discover(pod, observer::of_pod(pod))
    }

    fn discover(&self, object: &Value, endpoints: Vec<(String, Value)>) -> DiscoveredObject {
        let mut found = DiscoveredObject {
            uid: text(&object["metadata"]["uid"]).to_owned(),
            ..DiscoveredObject::default()
        };
        for (id, endpoint) in endpoints {
            let otel_operators::Value::Map(variables) = otel_operators::from_json(&endpoint) else {
                continue;
            };
            let annotated = self.discovery.as_ref().and_then(|discovery| discovery.instance(&endpoint));
            let matching = self.templates.iter().filter_map(|Template { name, rule, instance }| {
                Some((
                    name.as_str(),
                    rule.is_true(&variables).map(|matches| matches.then(|| instance.clone())).transpose()?,
                ))
            });
            // Annotations take precedence, as in the Collector.
            let chosen =
                annotated.map_or_else(|| matching.collect(), |instance| vec![("annotations", instance)]);
            for (name, instance) in chosen {
                let name = format!("{id}/{name}");
                match instance
                    .and_then(|instance| self.resolve(instance, text(&endpoint["type"]), &variables))
                {
                    Ok(instance) => drop(found.instances.insert(name, instance)),
                    Err(error) => found.errors.push(format!("{name}: {error}")),
                }
            }
        }
        found
    }

    /// Expands the backtick expressions in `instance`, and adds the resource attributes of the endpoint type.
    /// The instance's own attributes override those, and an empty template removes an attribute.
    fn resolve(
        &self,
        mut instance: Instance,
        endpoint_type: &str,
        variables: &Attributes,
    ) -> Result<Instance> {
        let evaluate = |expr: &Expr| expr.evaluate(variables).map(|value| otel_operators::to_json(&value));
        backticks::expand(&mut instance.settings, &evaluate)?;
        let own = std::mem::take(&mut instance.resource);
        for (key, template) in self.attributes.get(endpoint_type).into_iter().flatten().chain(&own) {
            let value = backticks::as_text(&backticks::expand_text(template, &evaluate)?);
            if template.is_empty() {
                instance.resource.remove(key);
            } else if !value.is_empty() {
                instance.resource.insert(key.clone(), value);
            }
        }
        Ok(instance)
    }
}

fn read_attributes(keys: &Keys, key: &str) -> TextAttributes {
    let attributes: TextAttributes = keys.read(key).unwrap_or_default();
    if let Err(error) = backticks::expand(&mut json!(attributes), &|_| Ok(Value::Null)) {
        keys.refuse(key, &error.to_string());
    }
    attributes
}

impl Template {
    fn read(
        name: String,
        keys: &Keys,
        signals: &[&str],
        check: &dyn Fn(&Instance) -> Result<()>,
    ) -> Option<Self> {
        let written = name.split('/').next().unwrap_or_default();
        let Some(&(kind, _, signal, has_endpoint)) =
            KINDS.iter().find(|row| [row.0, row.1].contains(&written))
        else {
            let names = KINDS.iter().map(|row| row.0).collect::<Vec<_>>().join(", ");
            keys.refuse(
                "",
                &format!("the agent can only create {names}; run a Collector for {written} beside it"),
            );
            return None;
        };
        let mut settings = keys.section("config").take_rest();
        if has_endpoint {
            settings.entry("endpoint").or_insert_with(|| "`endpoint`".into());
        }
        let instance = Instance {
            kind,
            settings: settings.into(),
            resource: read_attributes(keys, "resource_attributes"),
        };
        let mut example = instance.clone();
        if let Err(error) =
            backticks::fill_with_examples(&mut example.settings).and_then(|()| check(&example))
        {
            keys.refuse("config", &error.to_string());
        }
        let rule = Expr::parse(&keys.text("rule").unwrap_or_default())
            .map_err(|error| keys.refuse("rule", &error.to_string()))
            .ok()?;
        signals.contains(&signal).then_some(Self { name, rule, instance })
    }
}

/// Watches endpoints until it is dropped.
pub struct EndpointWatch(Vec<ObjectWatcher<DiscoveredObject>>);

impl EndpointWatch {
    /// Returns shortly after the next change. The delay allows the last lines of a terminated container to be read.
    pub async fn changed(&mut self) {
        select_all(self.0.iter_mut().map(|watcher| Box::pin(watcher.changed()))).await;
        tokio::time::sleep(CHANGE_PAUSE).await;
    }

    /// All objects, also those without receivers.
    pub fn objects(&self) -> Vec<Arc<DiscoveredObject>> {
        self.0.iter().flat_map(ObjectWatcher::all).collect()
    }

    /// Whether all lists have succeeded, so that an absent object is really gone.
    pub fn is_complete(&self) -> bool {
        self.0.iter().all(ObjectWatcher::is_listed)
    }

    /// Why a list has failed.
    pub fn error(&self) -> Option<String> {
        self.0.iter().find_map(ObjectWatcher::error)
    }
}

#[cfg(test)]
mod tests;
