//! The list of members in etcd or Consul, by which nodes find each other. It has only their addresses. The
//! nodes tell each other directly which of them are alive and what each one does.
//!
//! The value of the key `<prefix>trefoil/<name>` is `{"version":1,"address":"10.0.0.7:9095","written_ns":…}`.

mod consul;
mod etcd;

use super::AddressList;
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{Clock, Error, Result};
use config::client::{ClientOptions, TlsClientConfig};
use config::cluster::KvStoreConfig;
use consul::Consul;
use etcd::Etcd;
use model::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Interval at which a node renews its entry.
const RENEWAL_NS: i64 = MINUTE_NS;
/// Age from which an entry is ignored: the node has missed several renewals.
const EXPIRY_NS: i64 = 5 * MINUTE_NS;
/// Age from which any node deletes an entry.
const DELETION_NS: i64 = HOUR_NS;
/// Time limit for a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// At most this many characters from an error response are quoted.
const ANSWER_CHARS_MAX: usize = 300;
const ADVICE: &str = "check the address and the credentials in common.ring.kvstore, which must allow to read and write below its prefix";

/// A store of texts by key.
trait KeyValueStore: Send + Sync {
    fn put<'a>(&'a self, key: &'a str, value: String) -> BoxFuture<'a, Result<()>>;

    /// All keys that begin with `prefix`, with their values.
    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<(String, String)>>>;

    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<()>>;
}

/// This node's entry in the list, and the addresses of the others.
pub struct KeyValueList {
    store: Box<dyn KeyValueStore>,
    prefix: String,
    own_name: Arc<str>,
    clock: Clock,
    /// Time and result of the last reading.
    read: Mutex<Option<(i64, Vec<String>)>>,
}

#[derive(Serialize, Deserialize)]
struct MemberValue {
    version: u32,
    address: String,
    written_ns: i64,
}

impl KeyValueList {
    /// The list that `config` names, with an entry for the node called `own_name`. `None` if it names none.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for unusable settings.
    pub fn open(config: &KvStoreConfig, own_name: &Arc<str>, clock: Clock) -> Result<Option<Self>> {
        let etcd = &config.etcd;
        let tls_config = TlsClientConfig {
            ca_file: etcd.tls_ca_path.clone().into(),
            cert_file: etcd.tls_cert_path.clone().into(),
            key_file: etcd.tls_key_path.clone().into(),
            server_name: etcd.tls_server_name.clone(),
            insecure_skip_verify: etcd.tls_insecure_skip_verify,
            ..TlsClientConfig::default()
        };
        let is_etcd = config.store == "etcd";
        // A proxy carries gRPC only in a tunnel, which is opened for TLS.
        let has_tls = etcd.tls_enabled || etcd.endpoints.iter().all(|url| url.starts_with("https://"));
        let proxy_from_environment = !is_etcd || has_tls;
        let options = ClientOptions { tls_config, proxy_from_environment, ..ClientOptions::default() };
        let http = network::client_builder(&options)?.timeout(REQUEST_TIMEOUT);
        let http = if is_etcd { http.http2_prior_knowledge() } else { http }.build();
        let http = http.map_err(|e| Error::bug("cannot make an HTTP client").with_source(e))?;
        let store: Box<dyn KeyValueStore> = match config.store.as_str() {
            "etcd" => Box::new(Etcd::new(&config.etcd, http)?),
            "consul" => Box::new(Consul::new(&config.consul, http)),
            _ => return Ok(None),
        };
        let prefix = format!("{}trefoil/", config.prefix);
        let own_name = own_name.clone();
        Ok(Some(Self { store, prefix, own_name, clock, read: Mutex::default() }))
    }

    async fn read(&self, own_address: &str) -> Result<Vec<String>> {
        let now_ns = self.clock.now_ns();
        if let Some((read_ns, addresses)) = &*self.read.lock()
            && now_ns.saturating_sub(*read_ns) < RENEWAL_NS
        {
            return Ok(addresses.clone());
        }
        let own_key = format!("{}{}", self.prefix, self.own_name);
        let own = MemberValue { version: 1, address: own_address.to_owned(), written_ns: now_ns };
        let own =
            serde_json::to_string(&own).map_err(|e| Error::bug("cannot write an address").with_source(e))?;
        // Written before the others are read: of two nodes that start together, at least one finds the other.
        self.store.put(&own_key, own).await?;
        let mut addresses = Vec::new();
        let listed = self.store.list(&self.prefix).await?;
        // Consul stores keys without the leading slash that the prefix may have.
        let is_own = |key: &str| key.trim_start_matches('/') == own_key.trim_start_matches('/');
        // The own key must be listed. Consul omits keys that the token may not read, and a wrong server's 404
        // looks like Consul's empty list.
        if !listed.iter().any(|(key, _)| is_own(key)) {
            return Err(Error::unavailable(format!(
                "the key-value store does not list the key {own_key} that this node has written; {ADVICE}"
            )));
        }
        for (key, value) in listed {
            let Ok(member) = serde_json::from_str::<MemberValue>(&value) else { continue };
            let age_ns = now_ns.saturating_sub(member.written_ns);
            if age_ns > DELETION_NS {
                self.store.delete(&key).await?;
            } else if age_ns <= EXPIRY_NS && !is_own(&key) {
                addresses.push(member.address);
            }
        }
        *self.read.lock() = Some((now_ns, addresses.clone()));
        Ok(addresses)
    }
}

impl AddressList for KeyValueList {
    fn update<'a>(&'a self, own_address: &'a str) -> BoxFuture<'a, Result<Vec<String>>> {
        Box::pin(self.read(own_address))
    }
}

/// The error for a request to `server` that failed.
fn unavailable(server: &str, error: reqwest::Error) -> Error {
    Error::unavailable(format!("{server} does not answer; check common.ring.kvstore")).with_source(error)
}

/// Fails if the answer of `server` is an error, with its text.
async fn check(server: &str, response: reqwest::Response) -> Result<reqwest::Response> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let text = response.text().await.unwrap_or_default();
    let text: String = text.trim().chars().take(ANSWER_CHARS_MAX).collect();
    Err(Error::unavailable(format!("{server} answers {status}: {text}; {ADVICE}")))
}

#[cfg(test)]
mod tests;
