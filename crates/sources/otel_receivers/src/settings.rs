//! Settings that several receivers have.

use base::unit::Period;
use base::{Error, Result};
use config::discovery::KubernetesDiscoveryConfig;
use config::keys::{Harmless, Keys};
use kubernetes::KubernetesApi;
use model::go_regex::GoRegex;
use std::time::Duration;
use tokio::time::{Instant, Interval, MissedTickBehavior};

const RATE: &str = "the agent does not throttle its requests, of which each list or watch has one at a time";
const HARMLESS_FOR_API: Harmless = &[("kube_api_qps", RATE), ("kube_api_burst", RATE)];

pub fn duration(keys: &Keys, key: &str) -> Option<Duration> {
    keys.read(key).map(Period::duration)
}

/// Takes one of the words in `choices`. The first one is the default.
pub fn choice(keys: &Keys, key: &str, choices: &[&'static str]) -> &'static str {
    let word = keys.text(key).filter(|word| !word.is_empty());
    word.and_then(|word| known(keys, key, &word, choices)).unwrap_or(choices[0])
}

/// Takes a list of the words in `choices`.
pub fn choices(keys: &Keys, key: &str, choices: &[&'static str]) -> Vec<&'static str> {
    keys.texts(key).iter().filter_map(|word| known(keys, key, word, choices)).collect()
}

fn known(keys: &Keys, key: &str, word: &str, choices: &[&'static str]) -> Option<&'static str> {
    let found = choices.iter().find(|choice| **choice == word);
    if found.is_none() {
        keys.refuse(key, &format!("{word:?} is not supported; use one of {}", choices.join(", ")));
    }
    found.copied()
}

/// Rejects a receiver of metrics in a pipeline of logs, where the Collector would emit entity events.
pub fn refuse_entity_events(keys: &Keys) {
    if keys.texts("signals").iter().any(|signal| signal != "metrics") {
        keys.refuse(
            "signals",
            "the agent emits no entity events; use this receiver only in pipelines of metrics",
        );
    }
    keys.allow(&[("metadata_collection_interval", "it only applies to entity events")]);
}

/// When a receiver collects.
pub struct Schedule {
    pub delay: Duration,
    pub interval: Duration,
}

impl Schedule {
    pub fn read(keys: &Keys, default_seconds: u64) -> Self {
        let interval = duration(keys, "collection_interval").unwrap_or(Duration::from_secs(default_seconds));
        if interval.is_zero() {
            keys.refuse("collection_interval", "it must be longer than 0s");
        }
        Self { delay: duration(keys, "initial_delay").unwrap_or(Duration::from_secs(1)), interval }
    }

    pub fn ticks(&self) -> Interval {
        let mut ticks = tokio::time::interval_at(Instant::now() + self.delay, self.interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        ticks
    }
}

/// Takes the time limit of a scrape. There always is one, so that a scrape that hangs is reported.
pub fn scrape_timeout(keys: &Keys) -> Duration {
    duration(keys, "timeout").filter(|timeout| !timeout.is_zero()).unwrap_or(Duration::from_secs(60))
}

/// An exact text or a regular expression.
pub enum Pattern {
    Strict(String),
    Regex(Box<GoRegex>),
}

impl Pattern {
    fn regex(keys: &Keys, key: &str, text: &str) -> Option<Self> {
        let regex = GoRegex::new(text).map_err(|error| keys.refuse(key, &error.to_string()));
        regex.ok().map(|regex| Self::Regex(Box::new(regex)))
    }

    /// Reads a list such as `[{strict: a}, {regexp: b.*}]`.
    pub fn list(keys: &Keys, key: &str) -> Vec<Self> {
        let read = |item: &Keys| match (item.text("strict"), item.text("regexp")) {
            (Some(text), None) => Some(Self::Strict(text)),
            (None, Some(text)) => Self::regex(item, "regexp", &text),
            _ => {
                item.refuse("", "set either strict or regexp");
                None
            }
        };
        keys.items(key).iter().filter_map(read).collect()
    }

    /// Reads a section such as `{match_type: strict, devices: [a]}`.
    fn section(keys: &Keys, list: &str) -> Vec<Self> {
        let texts = keys.texts(list);
        let is_strict = choice(keys, "match_type", &["strict", "regexp"]) == "strict";
        if !texts.is_empty() && !keys.has("match_type") {
            keys.refuse("match_type", "set it to strict or regexp");
        }
        const CACHE: &str = "a cache does not change which names match";
        keys.allow(&[("regexp.cacheenabled", CACHE), ("regexp.cachemaxnumentries", CACHE)]);
        let read =
            |text: String| if is_strict { Some(Self::Strict(text)) } else { Self::regex(keys, list, &text) };
        texts.into_iter().filter_map(read).collect()
    }
}

/// Selects names.
pub struct Filter {
    /// An empty list includes all names.
    pub include: Vec<Pattern>,
    pub exclude: Vec<Pattern>,
}

impl Filter {
    /// Reads the sections `include` and `exclude`, whose names end with `suffix`.
    pub fn read(keys: &Keys, suffix: &str, list: &str) -> Self {
        let read = |name: &str| Pattern::section(&keys.section(&format!("{name}{suffix}")), list);
        Self { include: read("include"), exclude: read("exclude") }
    }

    pub fn accepts(&self, name: impl AsRef<[u8]>) -> bool {
        let matches = |pattern: &Pattern| match pattern {
            Pattern::Strict(text) => text.as_bytes() == name.as_ref(),
            Pattern::Regex(regex) => regex.is_match(name.as_ref()),
        };
        (self.include.is_empty() || self.include.iter().any(matches)) && !self.exclude.iter().any(matches)
    }
}

/// How the API server is reached.
#[derive(Clone, Copy, PartialEq)]
pub enum ApiAccess {
    ServiceAccount,
    KubeConfig,
    Anonymous,
}

impl ApiAccess {
    pub fn read(keys: &Keys) -> Self {
        Self::read_options(keys);
        match choice(keys, "auth_type", &["serviceAccount", "kubeConfig", "none"]) {
            "kubeConfig" => Self::KubeConfig,
            "none" => Self::Anonymous,
            _ => Self::ServiceAccount,
        }
    }

    /// Takes the keys beside `auth_type`.
    pub fn read_options(keys: &Keys) {
        keys.only(
            "context",
            &"".into(),
            "the agent uses the current-context; set KUBECONFIG to a file that selects this one",
        );
        keys.allow(HARMLESS_FOR_API);
    }

    /// Reads the credentials. Sends no request.
    pub fn connect(self) -> Result<KubernetesApi> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let mut config = KubernetesDiscoveryConfig::default();
        match (self, variable("KUBERNETES_SERVICE_HOST").zip(variable("KUBERNETES_SERVICE_PORT"))) {
            (Self::KubeConfig, _) => {
                let default = || format!("{}/.kube/config", variable("HOME").unwrap_or_default());
                config.kubeconfig_file = variable("KUBECONFIG").unwrap_or_else(default);
            }
            (_, None) => {
                return Err(Error::invalid(
                    "the agent does not run in a Kubernetes cluster; set auth_type to kubeConfig",
                ));
            }
            (Self::Anonymous, Some((host, port))) => {
                config.api_server = format!("https://{}", host_port(&host, &port));
                // The Collector defines `none` in this way. No credentials are sent.
                config.tls_config.insecure_skip_verify = true;
            }
            (Self::ServiceAccount, Some(_)) => {}
        }
        KubernetesApi::new(&config)
    }
}

pub fn host_port(host: &str, port: &dyn std::fmt::Display) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
