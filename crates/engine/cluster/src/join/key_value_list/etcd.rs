//! etcd by its JSON gateway, which every server has beside gRPC.

use super::{KeyValueStore, check, unavailable};
use base::{Error, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use config::cluster::EtcdConfig;
use model::BoxFuture;
use serde::Deserialize;
use serde_json::{Value, json};

/// A cluster of etcd.
pub struct Etcd {
    /// URLs of the servers. The first one that answers is used.
    servers: Vec<String>,
    username: String,
    password: String,
    http: reqwest::Client,
}

#[derive(Deserialize)]
struct RangeAnswer {
    #[serde(default)]
    kvs: Vec<KeyValue>,
}

#[derive(Deserialize)]
struct KeyValue {
    key: String,
    /// Missing for an empty value.
    #[serde(default)]
    value: String,
}

#[derive(Deserialize)]
struct TokenAnswer {
    token: String,
}

impl Etcd {
    /// The servers that `config` names.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] without any.
    pub fn new(config: &EtcdConfig, http: reqwest::Client) -> Result<Self> {
        if config.endpoints.is_empty() {
            return Err(Error::invalid(
                "common.ring.kvstore.store is etcd, but common.ring.kvstore.etcd.endpoints is empty; set it to HOST:PORT",
            ));
        }
        let scheme = if config.tls_enabled { "https" } else { "http" };
        let url = |server: &String| {
            if server.contains("://") {
                server.trim_end_matches('/').to_owned()
            } else {
                format!("{scheme}://{server}")
            }
        };
        let servers = config.endpoints.iter().map(url).collect();
        let (username, password) = (config.username.clone(), config.password.reveal().to_owned());
        Ok(Self { servers, username, password, http })
    }

    async fn call(&self, method: &str, body: &Value) -> Result<Value> {
        let mut failures = Vec::new();
        for server in &self.servers {
            match self.call_server(server, method, body).await {
                Ok(answer) => return Ok(answer),
                Err(error) => failures.push(error.to_string()),
            }
        }
        // A server that is down must not hide the rejection of another one.
        Err(Error::unavailable(failures.join("; ")))
    }

    async fn call_server(&self, server: &str, method: &str, body: &Value) -> Result<Value> {
        let mut request = self.http.post(format!("{server}/v3/{method}")).body(body.to_string());
        if !self.username.is_empty() {
            request = request.header("authorization", self.token(server).await?);
        }
        let response = request.send().await.map_err(|e| unavailable(server, e))?;
        parse(server, check(server, response).await?).await
    }

    /// A token for the next request. Tokens expire, and requests are rare, so none is kept.
    async fn token(&self, server: &str) -> Result<String> {
        let body = json!({"name": self.username, "password": self.password}).to_string();
        let response = self.http.post(format!("{server}/v3/auth/authenticate")).body(body).send().await;
        let response = check(server, response.map_err(|e| unavailable(server, e))?).await?;
        Ok(parse::<TokenAnswer>(server, response).await?.token)
    }
}

async fn parse<T: serde::de::DeserializeOwned>(server: &str, response: reqwest::Response) -> Result<T> {
    let text = response.text().await.map_err(|e| unavailable(server, e))?;
    serde_json::from_str(&text)
        .map_err(|e| Error::unavailable(format!("{server} does not answer as etcd")).with_source(e))
}

fn encode(bytes: &[u8]) -> String {
    BASE64_STANDARD.encode(bytes)
}

fn decode(text: &str) -> Option<String> {
    String::from_utf8(BASE64_STANDARD.decode(text).ok()?).ok()
}

/// The first key behind all keys that begin with `prefix`.
fn end_of(prefix: &str) -> Vec<u8> {
    let mut end = prefix.as_bytes().to_vec();
    // No byte of UTF-8 is the largest one.
    end.last_mut().into_iter().for_each(|last| *last += 1);
    end
}

impl KeyValueStore for Etcd {
    fn put<'a>(&'a self, key: &'a str, value: String) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let body = json!({"key": encode(key.as_bytes()), "value": encode(value.as_bytes())});
            self.call("kv/put", &body).await.map(drop)
        })
    }

    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<(String, String)>>> {
        Box::pin(async move {
            let body = json!({"key": encode(prefix.as_bytes()), "range_end": encode(&end_of(prefix))});
            let answer: RangeAnswer = serde_json::from_value(self.call("kv/range", &body).await?)
                .map_err(|e| Error::unavailable("cannot read the answer of etcd").with_source(e))?;
            Ok(answer
                .kvs
                .iter()
                .filter_map(|pair| Some((decode(&pair.key)?, decode(&pair.value)?)))
                .collect())
        })
    }

    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.call("kv/deleterange", &json!({"key": encode(key.as_bytes())})).await.map(drop)
        })
    }
}
