//! Reads the values in Secrets and ConfigMaps that the operator's objects refer to. They are read one by one, so that no other
//! secret reaches this process, and only from the namespace of the referring object.
//!
//! This module also provides the token that monitors get instead of the token of this process.

use crate::leases::is_object_name;
use crate::objects::KubernetesApi;
use crate::selection::SelectedObject;
use base::{Error, ErrorKind, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::StreamExt as _;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Maximum number of concurrent requests to the API server.
const READS_AT_ONCE: usize = 8;

/// File with the token of the pod in which this process runs.
pub const OWN_TOKEN_FILE: &str = "/var/run/secrets/kubernetes.io/serviceaccount/token";
/// Lifetime of the token for monitors. Clusters cannot enforce a shorter one.
const TOKEN_LIFETIME: Duration = Duration::from_secs(3600);
/// Age at which the token is replaced. Its remaining lifetime covers API server outages.
pub const TOKEN_AGE_MAX: Duration = Duration::from_secs(900);

/// Fields that are maps with user-defined keys, such as label names. They are not searched for references.
pub const FREE_MAPS: [&str; 6] =
    ["attributes", "labels", "matchLabels", "params", "endpointParams", "nodeMeta"];

/// A Secret or a ConfigMap.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Holder {
    is_secret: bool,
    namespace: String,
    name: String,
}

impl Holder {
    fn path(&self) -> String {
        let plural = if self.is_secret { "secrets" } else { "configmaps" };
        format!("/api/v1/namespaces/{}/{plural}/{}", self.namespace, self.name)
    }

    async fn read(&self, api: &KubernetesApi) -> Result<Value> {
        let with_hint = |error: Error| match error.kind() {
            ErrorKind::Invalid => {
                Error::invalid(format!("{error} (in the chart, add the namespace to secretNamespaces)"))
            }
            _ => error,
        };
        // Any other name could escape the namespace in the request path.
        let object =
            if is_object_name(&self.name) { api.get(&self.path()).await.map_err(with_hint)? } else { None };
        let mut object = object.ok_or_else(|| Error::invalid("it does not exist"))?;
        Ok(object.get_mut("data").map(Value::take).unwrap_or_default())
    }
}

/// If `value` is a reference such as `{"name": "db", "key": "password"}`, returns the object and the key that
/// it names. It refers to a ConfigMap if `field` is `configMap`, and otherwise to a Secret.
fn reference<'v>(field: &str, value: &'v Value, namespace: &str) -> Option<(Holder, &'v str)> {
    let key = value.get("key")?.as_str()?;
    let name = value["name"].as_str().unwrap_or_default();
    let holder =
        Holder { is_secret: field != "configMap", namespace: namespace.to_owned(), name: name.to_owned() };
    // Selector requirements and the key-value pairs in receivers also have a `key`, but are not references.
    (value.get("operator").is_none() && value.get("value").is_none()).then_some((holder, key))
}

fn add_holders(field: &str, value: &Value, namespace: &str, holders: &mut BTreeSet<Holder>) {
    match (reference(field, value, namespace), value) {
        _ if FREE_MAPS.contains(&field) => {}
        (Some((holder, _)), _) => holders.extend(Some(holder).filter(|holder| !holder.name.is_empty())),
        (_, Value::Array(items)) => {
            items.iter().for_each(|item| add_holders(field, item, namespace, holders));
        }
        (_, Value::Object(fields)) => {
            fields.iter().for_each(|(field, value)| add_holders(field, value, namespace, holders));
        }
        _ => {}
    }
}

fn names_own_token(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(names_own_token),
        Value::Object(fields) => fields.values().any(names_own_token),
        other => *other == OWN_TOKEN_FILE,
    }
}

/// A cache of the Secrets and ConfigMaps that the operator's objects refer to.
pub struct References {
    /// The `data` of each object, or the error, with the time at which it was read.
    data: BTreeMap<Holder, (Result<Value>, Instant)>,
    age_max: Duration,
    /// Token for monitors, with the time at which it was made.
    token: Option<(Result<String>, Instant)>,
}

impl References {
    /// Values are read again after `age_max`.
    pub fn new(age_max: Duration) -> Self {
        Self { data: BTreeMap::new(), age_max, token: None }
    }

    /// Requests a token for `account`, which is `NAMESPACE/NAME`, if `monitors` need a new one. If the API
    /// server fails temporarily, the old token is kept.
    pub async fn refresh_token(
        &mut self,
        api: &KubernetesApi,
        account: &str,
        monitors: &[Arc<SelectedObject<Value>>],
    ) {
        let Some((namespace, name)) = account.split_once('/') else { return };
        let is_fresh = matches!(&self.token, Some((Ok(_), time)) if time.elapsed() < TOKEN_AGE_MAX);
        if is_fresh || !monitors.iter().any(|monitor| names_own_token(&monitor.content)) {
            return;
        }
        let token = api.token(namespace, name, TOKEN_LIFETIME).await;
        let is_passing = token.as_ref().is_err_and(|error| error.kind() != ErrorKind::Invalid);
        if !is_passing || self.token.is_none() {
            let failed = |error| {
                Error::invalid(format!("cannot get a token of the service account {account}: {error}"))
            };
            self.token = Some((token.map_err(failed), Instant::now()));
        }
    }

    /// The token for monitors; `None` without an account for them.
    pub fn token(&self) -> Option<Result<String>> {
        Some(self.token.as_ref()?.0.as_ref().cloned().map_err(|error| Error::invalid(error.to_string())))
    }

    /// Reads the objects that `monitors` refer to, unless they are cached and fresh. If the API server fails
    /// temporarily, the cached values are kept.
    pub fn refresh<'a>(
        &'a mut self,
        api: &'a KubernetesApi,
        monitors: &'a [Arc<SelectedObject<Value>>],
    ) -> model::BoxFuture<'a, ()> {
        Box::pin(self.read_all(api, monitors))
    }

    async fn read_all(&mut self, api: &KubernetesApi, monitors: &[Arc<SelectedObject<Value>>]) {
        let mut holders = BTreeSet::new();
        for monitor in monitors {
            add_holders("", &monitor.content, &monitor.namespace, &mut holders);
        }
        self.data.retain(|holder, _| holders.contains(holder));
        let is_fresh =
            |(data, time): &(Result<Value>, Instant)| data.is_ok() && time.elapsed() < self.age_max;
        holders.retain(|holder| !self.data.get(holder).is_some_and(is_fresh));
        let reads =
            futures_util::stream::iter(holders).map(|holder| async move { (holder.read(api).await, holder) });
        let mut reads = reads.buffer_unordered(READS_AT_ONCE);
        while let Some((data, holder)) = reads.next().await {
            let is_passing = data.as_ref().is_err_and(|error| error.kind() != ErrorKind::Invalid);
            if !is_passing || !self.data.contains_key(&holder) {
                self.data.insert(holder, (data, Instant::now()));
            }
        }
    }

    /// Resolves `value`, the value of `field`, to the text that it refers to. Returns `None` if it is not a
    /// reference. A reference without a name resolves to null.
    pub fn resolve(&self, field: &str, value: &Value, namespace: &str) -> Option<Result<Value>> {
        let named = |field: &str, value: &Value| {
            self.text(field, value, namespace).unwrap_or_else(|| Ok(value.clone()))
        };
        match value {
            // These fields wrap the reference in an object with the key `secret` or `configMap`.
            Value::Object(_) if ["ca", "cert", "clientId"].contains(&field) && value.get("key").is_none() => {
                let holder = ["secret", "configMap"].into_iter().find(|holder| value[holder].is_object());
                Some(holder.map_or(Ok(Value::Null), |holder| named(holder, &value[holder])))
            }
            Value::Object(headers) if field == "proxyConnectHeader" => {
                let texts = |values: &Value| match values {
                    Value::Array(values) => {
                        values.iter().map(|value| named("", value)).collect::<Result<Value>>()
                    }
                    other => named("", other),
                };
                Some(headers.iter().map(|(name, values)| Ok((name.clone(), texts(values)?))).collect())
            }
            _ => self.text(field, value, namespace),
        }
    }

    fn text(&self, field: &str, value: &Value, namespace: &str) -> Option<Result<Value>> {
        let (holder, key) = reference(field, value, namespace)?;
        if holder.name.is_empty() {
            return Some(Ok(Value::Null));
        }
        let kind = if holder.is_secret { "Secret" } else { "ConfigMap" };
        let invalid =
            |why: &str| Error::invalid(format!("cannot read {key:?} of the {kind} {:?}: {why}", holder.name));
        let text = match self.data.get(&holder) {
            Some((Ok(data), _)) => data[key].as_str().ok_or_else(|| invalid("it has no such key")),
            Some((Err(error), _)) => Err(invalid(&error.to_string())),
            None => Err(invalid("it was not requested")),
        };
        Some(text.and_then(|text| {
            if holder.is_secret {
                let text = STANDARD.decode(text).ok().and_then(|bytes| String::from_utf8(bytes).ok());
                text.map(Value::from).ok_or_else(|| invalid("it is no text"))
            } else {
                Ok(text.into())
            }
        }))
    }
}
