//! Builds the agent's settings from another collector's configuration.
//!
//! The translators add jobs and clients to a `Translation`, and record the effect of each component. The disk
//! buffer identifies queued data by client name, so clients also get the `former_names` that earlier releases
//! gave them.

use super::differences::Part;
use super::remote::RemoteModule;
use crate::effect::{Effects, KeyEffect};
use crate::tree;
use model::{PerSignal, Signal};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// A translated file.
#[derive(Default)]
pub struct Translation {
    /// Keys of the agent.
    pub settings: Map<String, Value>,
    /// Effect of each component.
    pub effects: Effects,
    /// Modules that come from other hosts.
    pub modules: Vec<RemoteModule>,
    /// All steps as `processors` entries without routes, including steps whose data reaches no server.
    pub steps: Vec<Value>,
    /// Servers whose URLs came from variables, and so may have secrets.
    pub servers_with_variables: BTreeSet<String>,
    /// The components that are in use, as they were written before translation.
    pub written: Vec<Part>,
}

/// Client keys that may differ between exporters that share one client.
const OWN_KEYS: &[&str] = &["url", "metrics_url", "traces_url", "otlp_url", "signals", VERSION_KEY];

/// The key with the remote write version. It affects only metrics, and creating a new client for it would change the names in the disk
/// buffer.
const VERSION_KEY: &str = "protobuf_message";

/// Key of an endpoint that has no URL. The client is known by its name, and the options say where it sends.
pub const NAMED_CLIENT: &str = "name";

/// Keys of a client with the URLs for the protocols that carry only one signal.
const URL_KEYS: PerSignal<&str> = PerSignal { logs: "url", metrics: "metrics_url", traces: "traces_url" };

/// Keys of a client with the complete URLs for OTLP.
const EXACT_URL_KEYS: PerSignal<&str> =
    PerSignal { logs: "otlp_logs_url", metrics: "otlp_metrics_url", traces: "traces_url" };

/// A server that gets data.
#[derive(Clone, Debug, Default)]
pub struct Endpoint {
    /// The client setting that holds `url`.
    pub key: &'static str,
    /// Address of the server.
    pub url: String,
    /// The signals that the server accepts at this URL.
    pub signals: Vec<Signal>,
    /// Further keys of the client.
    pub options: Map<String, Value>,
    /// A remark that is appended to the key in the reported effect.
    pub note: &'static str,
}

/// Translates OAuth 2 settings. Other collectors write each endpoint parameter as a list, so `audience: [a]` becomes `audience: a`.
pub fn oauth2(mut settings: Value) -> Value {
    let parameters = settings.get_mut("endpoint_params").and_then(Value::as_object_mut);
    for value in parameters.into_iter().flat_map(Map::values_mut) {
        if let Some([only]) = value.as_array().map(Vec::as_slice) {
            *value = only.clone();
        }
    }
    settings
}

impl Endpoint {
    /// A server that takes one signal, in Prometheus' or Loki's protocol.
    pub fn of_signal(signal: Signal, url: &str, options: Map<String, Value>) -> Self {
        Self { key: URL_KEYS[signal], url: url.to_owned(), signals: vec![signal], options, note: "" }
    }

    /// A server of OTLP over HTTP.
    pub fn of_otlp(endpoint: &str, signals: &[Signal], options: Map<String, Value>) -> Self {
        let url = endpoint.trim_end_matches('/').to_owned();
        Self { key: "otlp_url", url, signals: signals.to_vec(), options, note: "" }
    }

    /// A server that takes one signal in OTLP at exactly this URL.
    pub fn of_exact_otlp(url: &str, signal: Signal, mut options: Map<String, Value>) -> Self {
        let base = url.strip_suffix(&format!("/v1/{}", signal.name()));
        if base.is_none_or(|base| base.contains('?') || base.ends_with('/')) {
            options.insert(EXACT_URL_KEYS[signal].to_owned(), url.into());
        }
        Self::of_otlp(base.unwrap_or(url), &[signal], options)
    }

    /// Creates an OTLP/gRPC endpoint. A scheme in `endpoint` takes precedence over `is_plain`.
    pub fn of_grpc(endpoint: &str, is_plain: bool, mut options: Map<String, Value>) -> Self {
        let scheme = match endpoint.split_once("://") {
            Some(("http" | "https", _)) => "",
            _ if is_plain => "http://",
            _ => "https://",
        };
        let host =
            ["dns:///", "dns://", "passthrough:///"].iter().find_map(|start| endpoint.strip_prefix(start));
        options.insert("otlp_protocol".to_owned(), "grpc".into());
        let server = Self::of_otlp(&format!("{scheme}{}", host.unwrap_or(endpoint)), &Signal::ALL, options);
        Self { note: ", by gRPC", ..server }
    }

    /// The effect of the exporter for this server.
    pub fn effect(&self) -> KeyEffect {
        KeyEffect::UsedAs(format!("clients.{}{}", self.key, self.note).into())
    }

    /// Returns the remote write URL of a server that serves OTLP under `/otlp`. It is used only for samples that an earlier version left in
    /// the disk buffer.
    fn remote_write(&self) -> Option<String> {
        let server = self.url.strip_suffix("/otlp").filter(|_| self.key == "otlp_url")?;
        (!server.ends_with("/api/v1")).then(|| format!("{server}/api/v1/push"))
    }

    /// Whether the server accepts metrics only as OTLP.
    pub fn needs_otlp(&self) -> bool {
        ["otlp_url", NAMED_CLIENT].contains(&self.key) && self.signals.contains(&Signal::Sample)
    }
}

impl Translation {
    /// Records the effect of a component.
    pub fn note(&mut self, component: impl Into<String>, effect: KeyEffect) {
        self.effects.push((component.into(), effect));
    }

    /// Replaces the recorded effect of a component. A rejected component stays rejected.
    pub fn change(&mut self, component: &str, effect: KeyEffect) {
        match self.effects.iter_mut().find(|(name, _)| name == component) {
            Some((_, KeyEffect::Refused(_))) => {}
            Some((_, known)) => *known = effect,
            None => self.note(component, effect),
        }
    }

    /// Adds an entry of `scrape_configs`.
    pub fn add_job(&mut self, name: &str, mut job: Value) {
        job["job_name"] = name.into();
        push(&mut self.settings, "scrape_configs", job);
    }

    /// Adds a job to `prometheus.scrape_configs`, and returns its name. If the name is taken, the job gets a numbered name, and a
    /// relabel rule restores the original label `job`.
    pub fn add_metrics_job(&mut self, mut job: Value) -> String {
        let prometheus = self.settings.entry("prometheus").or_insert_with(|| json!({}));
        let wanted = job.get("job_name").and_then(Value::as_str).unwrap_or_default().to_owned();
        let jobs = prometheus.get("scrape_configs").and_then(Value::as_array);
        let is_taken =
            |name: &String| jobs.is_some_and(|jobs| jobs.iter().any(|job| job["job_name"] == **name));
        let others = (2..).map(|number| format!("{wanted} {number}"));
        let name =
            std::iter::once(wanted.clone()).chain(others).find(|name| !is_taken(name)).unwrap_or_default();
        if name != wanted {
            job["job_name"] = name.clone().into();
            let rule = json!({
                "source_labels": ["job"], "regex": regex::escape(&name), "target_label": "job", "replacement": wanted.replace('$', "$$"),
            });
            let rules = job.get("relabel_configs").and_then(Value::as_array).cloned().unwrap_or_default();
            job["relabel_configs"] = std::iter::once(rule).chain(rules).collect();
        }
        if let Some(prometheus) = prometheus.as_object_mut() {
            if job.as_object_mut().and_then(|job| job.remove(super::network::DIVIDED)).is_some() {
                push(prometheus, "divided_jobs", name.clone().into());
            }
            push(prometheus, "scrape_configs", job);
        }
        name
    }

    /// Sets one kind of monitor, such as `service_monitors`, in `prometheus_operator`, and merges the
    /// `common` settings in. Kinds that are never added stay disabled.
    pub fn add_monitors(&mut self, key: &str, section: Value, common: &Map<String, Value>) {
        let off = json!({"enabled": false});
        let empty = json!({"enabled": true, "service_monitors": off, "pod_monitors": off, "probes": off, "scrape_configs": off});
        let operator = self.settings.entry("prometheus_operator").or_insert(empty);
        operator[key] = section;
        tree::merge(operator, common.clone().into());
    }

    /// Adds `kubernetes_group` if any targets are divided among agents. The group's name is a hash of the divided jobs, because
    /// all members of a group must have the same ones.
    pub fn add_group(&mut self) {
        let jobs = self.settings.get("prometheus").and_then(|prometheus| prometheus.get("divided_jobs"));
        let kinds = self.settings.get("prometheus_operator").and_then(Value::as_object).into_iter().flatten();
        let kinds = kinds.filter(|(_, kind)| kind["divided"] == true);
        let kinds = kinds.map(|(key, kind)| json!([key, kind["namespaces"], kind["selector"]]));
        let divided: Vec<Value> = jobs.cloned().into_iter().chain(kinds).collect();
        if !divided.is_empty() {
            let hash = model::stream::fingerprint(Value::from(divided).to_string().as_bytes());
            let group = json!({"enabled": true, "optional": true, "name": format!("trefoil-agent-{:08x}", hash >> 32)});
            self.settings.insert("kubernetes_group".to_owned(), group);
        }
    }

    /// Adds a section under `key`. If `key` is already set, appends the section to the list `more` instead.
    pub fn add_section(&mut self, key: &str, more: &str, section: Value) {
        if self.settings.contains_key(key) {
            push(&mut self.settings, more, section);
        } else {
            self.settings.insert(key.to_owned(), section);
        }
    }

    /// Adds or reuses a client that sends `signal` to a server, and returns its index. Each server gets only the signals of its exporter,
    /// with its own credentials. Exporters with the same server and options share a client.
    pub fn send(&mut self, signal: Signal, endpoint: &Endpoint) -> usize {
        let Endpoint { key, url, options, .. } = endpoint;
        // A client can be reused if it has the same options and origin, has no other URL under `key`, and
        // does not send `signal` yet.
        let is_same_server = |client: &Map<String, Value>| {
            if *key == NAMED_CLIENT {
                return client.get(*key).is_some_and(|name| name == url);
            }
            // With `otlp_url`, lines do not go to `url`.
            let has_same_protocol = client.contains_key("otlp_url") == (*key == "otlp_url");
            let others = client.iter().filter(|(key, _)| !OWN_KEYS.contains(&key.as_str()));
            let known = OWN_KEYS.iter().find_map(|key| client.get(*key)?.as_str());
            let signals = client.get("signals").and_then(Value::as_array);
            has_same_protocol
                && others.eq(options.iter().filter(|(key, _)| *key != VERSION_KEY))
                && known.map(origin) == Some(origin(url))
                && client.get(*key).is_none_or(|known| known == url)
                && signals.is_some_and(|signals| !signals.contains(&signal.name().into()))
        };
        let mut clients = match self.settings.remove("clients") {
            Some(Value::Array(clients)) => clients,
            _ => Vec::new(),
        };
        let same = clients.iter().position(|client| client.as_object().is_some_and(is_same_server));
        let at = same.unwrap_or_else(|| {
            clients.push(Value::Object(options.clone()));
            clients.len() - 1
        });
        if let Some(client) = clients[at].as_object_mut() {
            client.insert((*key).to_owned(), url.clone().into());
            push(client, "signals", signal.name().into());
            client.extend(options.get(VERSION_KEY).map(|name| (VERSION_KEY.to_owned(), name.clone())));
            let metrics_url = endpoint.remote_write().filter(|_| signal.has_series());
            client.extend(metrics_url.map(|url| ("metrics_url".to_owned(), url.into())));
        }
        self.settings.insert("clients".to_owned(), clients.into());
        at
    }

    fn clients(&self) -> impl Iterator<Item = &Value> {
        self.settings.get("clients").and_then(Value::as_array).into_iter().flatten()
    }

    /// Returns the indexes of all clients that send `signal`.
    pub fn clients_for(&self, signal: Signal) -> BTreeSet<usize> {
        let gets = |client: &Value| {
            let signals = client.get("signals").and_then(Value::as_array);
            signals.is_some_and(|signals| signals.contains(&signal.name().into()))
        };
        self.clients().enumerate().filter(|(_, client)| gets(client)).map(|(at, _)| at).collect()
    }

    /// Returns the name of the client at index `at`: its explicit name, or else its URL. If the URL may
    /// contain a password, the client gets the fallback name `other` instead.
    pub fn client_name(&mut self, at: usize, other: &str) -> String {
        let clients = self.settings.get_mut("clients").and_then(|clients| clients.get_mut(at));
        let Some(client) = clients.and_then(Value::as_object_mut) else { return other.to_owned() };
        let known = ["name", "otlp_url", "url"].iter().find_map(|key| client.get(*key)?.as_str());
        let is_public = |url: &str| !url.contains(['@', '$']) && !self.servers_with_variables.contains(other);
        let name = match known {
            Some(name) if client.contains_key("name") || is_public(name) => name.to_owned(),
            _ => {
                client.insert("name".to_owned(), other.into());
                other.to_owned()
            }
        };
        // In older disk buffers, each exporter with a variable has its own client, and the client of a `loki` exporter is named after its
        // step.
        if let Some(exporter) = other.strip_suffix(" (server)")
            && (name == other || self.servers_with_variables.contains(other))
        {
            let former = if exporter.starts_with("exporters.loki") { exporter } else { other };
            if former != name {
                push(client, "former_names", former.into());
            }
        }
        name
    }

    /// Completes the clients. Each needs a unique name and a URL, even if it sends no logs.
    ///
    /// A client whose URL is already taken is named after its URL and its number. `former_names` records the
    /// name that it has in older disk buffers, if that may differ.
    pub fn name_clients(&mut self) {
        let clients = self.settings.get_mut("clients").and_then(Value::as_array_mut);
        let mut urls = BTreeSet::new();
        let mut former_urls = BTreeSet::new();
        let clients = clients.into_iter().flatten().filter_map(Value::as_object_mut);
        // Older disk buffers know clients by these numbers, so a new file or port must not shift them.
        let clients = clients.filter(|client| {
            !client.contains_key("file_exporter") && !client.contains_key("prometheus_exporter")
        });
        let clients: Vec<_> = clients.collect();
        let places = former_places(&clients, self.servers_with_variables.is_empty());
        let mut shared_names = std::collections::BTreeMap::new();
        for (client, &at) in clients.into_iter().zip(&places) {
            let other = client.get("metrics_url").or(client.get("traces_url")).and_then(Value::as_str);
            let has_url = client.contains_key("url") || client.contains_key("otlp_url");
            if let (false, Some(origin)) = (has_url, other.map(origin)) {
                let origin = origin.to_owned();
                client.insert("url".to_owned(), origin.into());
            }
            let url = client.get("url").or(client.get("otlp_url")).and_then(Value::as_str);
            let url = url.unwrap_or_default().to_owned();
            let is_grpc = client.get("otlp_protocol").is_some_and(|protocol| protocol == "grpc");
            let former = if is_grpc { former_grpc_url(&url) } else { url.clone() };
            let is_first = urls.insert(url.clone()) & former_urls.insert(former.clone());
            let name = if is_first { former.clone() } else { format!("{former} {}", at + 1) };
            // Several clients were one in older disk buffers. They share its former name, and their first
            // signal tells them apart.
            if places.iter().filter(|place| **place == at).count() > 1 {
                push(client, "former_names", shared_names.entry(at).or_insert(name).clone().into());
                let name = format!("{url} {} {}", at + 1, client["signals"][0].as_str().unwrap_or_default());
                client.insert("name".to_owned(), name.into());
            } else if former != url {
                push(client, "former_names", name.into());
            }
            if !is_first && !client.contains_key("name") {
                client.insert("name".to_owned(), format!("{url} {}", at + 1).into());
            }
        }
    }
}

/// Returns the index that each client has in older disk buffers. There, OTLP exporters of different signals
/// share a client if they differ only in their transport.
///
/// The releases that wrote these buffers compared URLs with their variables unexpanded, so clients are grouped
/// only if `has_literal_urls` is true.
fn former_places(clients: &[&mut Map<String, Value>], has_literal_urls: bool) -> Vec<usize> {
    const ACCESS: [&str; 7] =
        ["headers", "tls_config", "proxy_url", "basic_auth", "authorization", "oauth2", "sigv4"];
    let mut groups: Vec<(_, Vec<&Value>)> = Vec::new();
    let mut places = Vec::new();
    for client in clients {
        let url = client
            .get("otlp_url")
            .and_then(Value::as_str)
            .filter(|url| has_literal_urls && !url.contains(['@', '$']));
        let is_grpc = client.get("otlp_protocol").is_some_and(|protocol| protocol == "grpc");
        let url = url.map(|url| if is_grpc { former_grpc_url(url) } else { url.to_owned() });
        let server = url.map(|url| (url, ACCESS.map(|key| client.get(key))));
        let signals = client.get("signals").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        let same = groups.iter().position(|(other, taken)| {
            server.is_some() && server == *other && !signals.iter().any(|signal| taken.contains(&signal))
        });
        places.push(same.unwrap_or(groups.len()));
        match same {
            Some(at) => groups[at].1.extend(signals),
            None => groups.push((server, signals.iter().collect())),
        }
    }
    places
}

/// Returns the URL by which the disk buffers of earlier versions identify a gRPC server.
fn former_grpc_url(url: &str) -> String {
    // A colon in the scheme or inside a variable does not introduce a port.
    let host = url.rsplit_once(':').filter(|(_, port)| !port.contains('}') && !port.starts_with("//"));
    format!("{}:4318", host.map_or(url, |(host, _)| host))
}

/// Returns the scheme, host and port of a URL. A slash inside a `${…}` variable does not begin the path.
fn origin(url: &str) -> &str {
    let host = url.find("://").map_or(0, |end| end + 3);
    let is_in_variable = |at: usize| url[..at].rfind("${") > url[..at].rfind('}');
    let mut slashes = url.match_indices('/').map(|(at, _)| at);
    slashes.find(|at| *at >= host && !is_in_variable(*at)).map_or(url, |end| &url[..end])
}

/// Adds `item` to the list `key`, which is made if there is none.
pub fn push(settings: &mut Map<String, Value>, key: &str, item: Value) {
    match settings.get_mut(key) {
        Some(Value::Array(list)) => list.push(item),
        _ => {
            settings.insert(key.to_owned(), json!([item]));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_of_grpc_keep_their_variables() {
        for (endpoint, url) in [
            ("tempo:4317", "https://tempo:4318"),
            ("http://${HOST}:4317", "http://${HOST}:4318"),
            ("${kubernetes:secret/n/s/host}", "https://${kubernetes:secret/n/s/host}:4318"),
        ] {
            let server = Endpoint::of_grpc(endpoint, false, Map::new());
            assert!(server.url.ends_with(endpoint));
            assert_eq!(former_grpc_url(&server.url), url);
        }
    }

    #[test]
    fn clients_of_grpc_know_their_names_in_older_outboxes() {
        let mut translation = Translation::default();
        push(&mut translation.settings, "clients", json!({"name": "file", "file_exporter": {}}));
        for endpoint in ["a:1", "a:2"] {
            translation.send(Signal::Span, &Endpoint::of_grpc(endpoint, true, Map::new()));
        }
        translation.name_clients();
        assert_eq!(translation.settings["clients"][1]["former_names"], json!(["http://a:4318"]));
        assert_eq!(translation.settings["clients"][2]["former_names"], json!(["http://a:4318 2"]));
    }

    #[test]
    fn clients_that_were_one_share_their_former_name() {
        let mut translation = Translation::default();
        for (signal, endpoint) in [(Signal::Sample, "a:1"), (Signal::Span, "a:2"), (Signal::Span, "a:3")] {
            translation.send(signal, &Endpoint::of_grpc(endpoint, true, Map::new()));
        }
        translation.name_clients();
        let former: Vec<_> = translation.clients().map(|client| &client["former_names"][0]).collect();
        assert_eq!(former, ["http://a:4318", "http://a:4318", "http://a:4318 2"]);
    }

    #[test]
    fn a_shared_client_knows_the_former_names_of_its_exporters() {
        let loki = "exporters.loki (server)";
        let series = "exporters.prometheusremotewrite (server)";
        let mut translation = Translation::default();
        translation.servers_with_variables.extend([loki.to_owned(), series.to_owned()]);
        push(&mut translation.settings, "clients", json!({"url": "http://a"}));
        assert_eq!(translation.client_name(0, loki), loki, "the step has the name of the exporter");
        assert_eq!(translation.client_name(0, series), loki);
        assert_eq!(translation.settings["clients"][0]["former_names"], json!(["exporters.loki", series]));
    }

    #[test]
    fn origins_keep_their_variables() {
        for (start, path) in [
            ("http://a:1", "/push"),
            ("${kubernetes:secret/n/s/host}", "/api/v1/write"),
            ("${URL:-http://a/b}", ""),
            ("https://${HOST}", "/${PATH}/push"),
        ] {
            assert_eq!(origin(&format!("{start}{path}")), start);
        }
    }

    #[test]
    fn parameters_of_oauth2_have_one_value() {
        let settings = json!({"client_id": "a", "endpoint_params": {"audience": ["b"], "c": "d"}});
        assert_eq!(
            oauth2(settings),
            json!({"client_id": "a", "endpoint_params": {"audience": "b", "c": "d"}})
        );
    }
}
