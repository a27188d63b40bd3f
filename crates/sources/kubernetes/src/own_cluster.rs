//! Objects of the cluster in which this process runs.

use crate::api::MESSAGE_BYTES_MAX;
use crate::objects::KubernetesApi;
use base::{Error, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config::discovery::KubernetesDiscoveryConfig;
use model::BoxFuture;
use reqwest::{Method, StatusCode};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Request timeout. It is generous because callers fail instead of retrying.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The cluster in which this process runs as a pod. Requests have the identity of this pod.
pub struct OwnCluster {
    api: KubernetesApi,
    /// Namespace of this pod.
    pub namespace: String,
}

impl OwnCluster {
    /// Reads address and credentials of this pod.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] outside of a cluster.
    pub fn new() -> Result<Self> {
        let api = KubernetesApi::new(&KubernetesDiscoveryConfig::default())?;
        Ok(Self { api, namespace: KubernetesApi::own_namespace()? })
    }

    /// The values of keys such as `secret/NAMESPACE/NAME/KEY` and `configmap/…`. A key that an object does not have is empty.
    ///
    /// # Errors
    /// The errors of [`OwnCluster::send`], and [`base::ErrorKind::Invalid`] for a missing object and a secret that is no text.
    pub fn values<'a>(
        &'a self,
        keys: &'a BTreeSet<String>,
    ) -> BoxFuture<'a, Result<BTreeMap<String, String>>> {
        Box::pin(async move {
            let mut objects = BTreeMap::new();
            let mut found = BTreeMap::new();
            for key in keys {
                let mut parts = key.splitn(4, '/');
                let mut part = || parts.next().unwrap_or_default();
                let kind = part();
                let namespace = part();
                let name = part();
                let field = part();
                let path = format!("/api/v1/namespaces/{namespace}/{kind}s/{name}");
                if !objects.contains_key(&path) {
                    let missing =
                        || Error::invalid(format!("there is no {kind} {name} in the namespace {namespace}"));
                    let object = self.send(Method::GET, &path, None).await?.ok_or_else(missing)?;
                    objects.insert(path.clone(), object);
                }
                let value = objects[&path]["data"][field].as_str().unwrap_or_default();
                let value = if kind == "secret" { decode_secret(key, value)? } else { value.to_owned() };
                found.insert(key.clone(), value);
            }
            Ok(found)
        })
    }

    /// Sends a request about the object at `path`, and returns the object of the answer; `None` if there is none. The body of `PATCH`
    /// is merged into the object.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] without an answer, and with the server's reason for a rejected request.
    pub fn send<'a>(
        &'a self,
        method: Method,
        path: &'a str,
        body: Option<&'a Value>,
    ) -> BoxFuture<'a, Result<Option<Value>>> {
        Box::pin(async move {
            let url = format!("{}{path}", self.api.url());
            let request = self.api.request(method.clone(), path, body)?.timeout(TIMEOUT);
            let answer = self.api.client().send(request).await;
            let answer =
                answer.map_err(|error| Error::unavailable(format!("no answer from {url}: {error}")))?;
            let status = answer.status();
            let body = network::read_body(answer, MESSAGE_BYTES_MAX).await?;
            let object = serde_json::from_slice::<Value>(&body);
            match status {
                StatusCode::NOT_FOUND => Ok(None),
                status if status.is_success() => {
                    object.map(Some).map_err(|error| Error::unavailable(error.to_string()))
                }
                status => {
                    let reason = object.ok().and_then(|status| status["message"].as_str().map(str::to_owned));
                    let reason = reason.unwrap_or_else(|| String::from_utf8_lossy(&body).into_owned());
                    Err(Error::unavailable(format!("{method} {url}: {reason} (status {})", status.as_u16())))
                }
            }
        })
    }
}

fn decode_secret(key: &str, value: &str) -> Result<String> {
    let bytes =
        STANDARD.decode(value).map_err(|error| Error::invalid(format!("{key} is not base64: {error}")))?;
    String::from_utf8(bytes).map_err(|error| Error::invalid(format!("{key} is no text: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::serve;
    use serde_json::json;

    #[tokio::test]
    async fn values_of_secrets_and_configmaps_are_read() {
        let (api_server, _requests) = serve(vec![
            ("/api/v1/namespaces/logs/secrets/s", json!({"data": {"password": "c2VjcmV0"}}).to_string()),
            ("/api/v1/namespaces/logs/configmaps/m", json!({"data": {"url": "http://a"}}).to_string()),
        ])
        .await;
        let api =
            KubernetesApi::new(&KubernetesDiscoveryConfig { api_server, ..Default::default() }).unwrap();
        let cluster = OwnCluster { api, namespace: "logs".to_owned() };
        let keys = ["secret/logs/s/password", "secret/logs/s/other", "configmap/logs/m/url"];
        let found = cluster.values(&keys.iter().map(|key| (*key).to_owned()).collect()).await.unwrap();
        assert_eq!(found.into_values().collect::<Vec<_>>(), ["http://a", "", "secret"]);
        let missing = cluster.values(&BTreeSet::from(["secret/logs/none/a".to_owned()])).await;
        assert!(missing.unwrap_err().to_string().contains("there is no secret none in the namespace logs"));
    }
}
