//! Configuration with its templates, as files and ready for notifications.

use crate::config::Config;
use crate::message::Templates;
use crate::receiver::Integration;
use crate::schedule::Override;
use base::{Error, Result};
use config::yaml;
use model::path_pattern::{file_name, matching_files};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// Configuration that notifies nobody. Its alerts are listed.
const NO_RECEIVER: &str = "route: {receiver: none}\nreceivers: [{name: none}]\n";

/// Keys below which names are free, so that they may end like the name of a file.
const FREE_NAMES: [&str; 6] = ["details", "headers", "attributes", "labels", "payload", "fields"];

/// Configuration file with its templates. The YAML form is that of Mimir's API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConfigFiles {
    /// Texts of templates by the names of their files.
    pub template_files: BTreeMap<String, String>,
    /// Configuration as YAML.
    pub alertmanager_config: String,
}

impl ConfigFiles {
    /// Parses the form of Mimir's API.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`].
    pub fn parse(text: &str) -> Result<Self> {
        yaml::from_str(text).map_err(|error| {
            Error::invalid(format!(
                "a configuration has the keys alertmanager_config and template_files: {error}"
            ))
        })
    }

    /// Writes the form of Mimir's API.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`]: all texts can be written.
    pub fn to_yaml(&self) -> Result<String> {
        yaml::Tree::of(self)?.to_yaml()
    }

    /// Configuration that notifies nobody.
    pub fn without_receiver() -> Self {
        Self { alertmanager_config: NO_RECEIVER.to_owned(), ..Self::default() }
    }

    /// Configuration that sends all alerts to one webhook.
    pub fn for_webhook(url: &str) -> Self {
        let url = Value::from(url);
        let alertmanager_config = format!(
            "route: {{receiver: webhook, group_by: [alertname], group_wait: 10s}}\n\
             receivers: [{{name: webhook, webhook_configs: [{{url: {url}}}]}}]\n"
        );
        Self { alertmanager_config, ..Self::default() }
    }

    /// Reads a file of Alertmanager and the templates that it names. Waits for the disk.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a file that cannot be read.
    pub fn read(path: &Path) -> Result<Self> {
        let read = |path: &Path| {
            fs::read_to_string(path)
                .map_err(|error| Error::invalid(format!("cannot read {}", path.display())).with_source(error))
        };
        let mut files = Self { alertmanager_config: read(path)?, ..Self::default() };
        let directory = path.parent().unwrap_or(Path::new(""));
        for pattern in Config::parse(&files.alertmanager_config)?.templates {
            for path in matching_files(&directory.join(pattern).to_string_lossy())? {
                files.template_files.insert(file_name(&path), read(&path)?);
            }
        }
        Ok(files)
    }

    /// Checks that the configuration uses no files and no identity of this machine, for configurations from outside.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the key that needs them.
    pub fn check_needs_no_files(&self) -> Result<()> {
        let file = yaml::parse_inferring_types(&self.alertmanager_config)
            .map_err(|error| Error::invalid(format!("invalid Alertmanager configuration: {error}")))?;
        if let Some(key) = file_key(&file) {
            return Err(Error::invalid(format!(
                "{key} is not allowed in a configuration that is set over the API; write the value itself"
            )));
        }
        let templates = file.get("templates").and_then(Value::as_array).into_iter().flatten();
        // Like in a directory, a pattern may match nothing.
        let is_missing = |name: &&str| !name.contains('*') && !self.template_files.contains_key(*name);
        match templates.filter_map(Value::as_str).find(is_missing) {
            Some(name) => {
                Err(Error::invalid(format!("template_files has no {name:?}, which templates names")))
            }
            None => self.check_has_keys(),
        }
    }

    /// Without keys, a request to Amazon has the identity of this machine.
    fn check_has_keys(&self) -> Result<()> {
        let config = Config::parse(&self.alertmanager_config)?;
        let mut identities = config.receivers.values().flat_map(|receiver| &receiver.sns_configs);
        match identities.all(|sns| !sns.sigv4.access_key.is_empty() && sns.sigv4.profile.is_empty()) {
            true => Ok(()),
            false => Err(Error::invalid(
                "sigv4 of sns_configs needs access_key and secret_key, and no profile, in a configuration that is set over the API",
            )),
        }
    }

    /// Prepares a configuration from outside, which may not use files of this machine.
    ///
    /// # Errors
    /// Errors of [`ConfigFiles::check_needs_no_files`] and [`ConfigFiles::setup`].
    pub fn setup_without_files(&self) -> Result<Setup> {
        self.check_needs_no_files()?;
        self.setup()
    }

    /// Prepares the configuration for notifications.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid configuration, for invalid templates, and for options of HTTP that cannot be
    /// used.
    pub fn setup(&self) -> Result<Setup> {
        let config = Config::parse(&self.alertmanager_config)?;
        for section in &config.unused_sections {
            tracing::warn!(section, "a section of the Alertmanager's configuration has no effect");
        }
        let templates = Templates::parse(&self.template_files)?;
        let mut receivers = BTreeMap::new();
        for (name, receiver) in &config.receivers {
            receivers.insert(name.clone(), receiver.integrations(&config.global)?);
        }
        Ok(Setup { files: self.clone(), config, templates, receivers })
    }
}

/// The first key that names a file.
fn file_key(value: &Value) -> Option<&str> {
    match value {
        Value::Array(items) => items.iter().find_map(file_key),
        Value::Object(pairs) => pairs.iter().find_map(|(key, value)| match value {
            Value::String(path) => (key.ends_with("_file") && !path.is_empty()).then_some(key.as_str()),
            Value::Array(paths) if key == "files" && !paths.is_empty() => Some("files"),
            _ if FREE_NAMES.contains(&key.as_str()) => None,
            value => file_key(value),
        }),
        _ => None,
    }
}

/// Configuration with its templates and receivers, ready for notifications.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Files from which it was made, with their secrets.
    pub(super) files: ConfigFiles,
    /// Configuration.
    pub config: Config,
    pub(super) templates: Templates,
    /// Integrations by the name of their receiver.
    pub(super) receivers: BTreeMap<String, Vec<Integration>>,
}

impl Setup {
    /// Receivers by name, with their integrations.
    pub fn receivers(&self) -> impl Iterator<Item = (&str, &[Integration])> {
        self.receivers.iter().map(|(name, integrations)| (name.as_str(), integrations.as_slice()))
    }

    /// Names of the receivers that get notifications for `receiver` at `now_ns`: itself, and whoever is on call for it.
    pub(super) fn receivers_of(&self, receiver: &str, overrides: &[Override], now_ns: i64) -> Vec<String> {
        let schedule = self.config.schedules.get(receiver);
        let overrides: Vec<Override> =
            overrides.iter().filter(|entry| entry.schedule == receiver).cloned().collect();
        let person = schedule.and_then(|schedule| schedule.person_at(&overrides, now_ns));
        [receiver.to_owned()].into_iter().chain(person).collect()
    }

    /// Whether any receiver notifies somebody.
    pub fn has_integrations(&self) -> bool {
        self.receivers.values().any(|integrations| !integrations.is_empty())
    }
}
