//! Docker containers on this host, found by the folders that the daemon has for them.

use super::folders::NamedFolder;
use super::targets::PATH;
use crate::source::docker::names_daemon;
use crate::stage::label_name;
use agent_config::{DockerLogsConfig, TextMap};
use base::{Error, Result};
use config::alerting::RelabelConfig;
use model::go_regex::GoRegex;
use model::{Labels, LabelsBuilder};
use parking_lot::Mutex;
use serde::Deserialize;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Labels that give relabel rules a container's id and its output stream (`stdout` or `stderr`).
pub(super) const ID: &str = "__meta_docker_container_id";
const STREAM: &str = "__meta_docker_container_log_stream";

/// Labels of a container's network by which rules can keep or drop it.
const NETWORK_MODE: &str = "__meta_docker_container_network_mode";
const NETWORK_NAME: &str = "__meta_docker_network_name";
const NETWORK_ID: &str = "__meta_docker_network_id";
const NETWORK_IP: &str = "__meta_docker_network_ip";
/// Prefixes that cover all of Promtail's network and port labels.
const NETWORK_PREFIXES: [&str; 3] = [NETWORK_MODE, "__meta_docker_network_", "__meta_docker_port_"];

/// Streams of a container.
const STREAMS: [&str; 2] = ["stdout", "stderr"];

/// Containers whose logs are read.
pub struct Containers {
    directory: NamedFolder,
    filters: Vec<Filter>,
    /// Whether containers without a JSON file are read over the Docker API.
    has_daemon: bool,
    /// Network labels that are set.
    network_labels: Vec<&'static str>,
    /// Folders of the containers that were reported for having no log file.
    reported: Mutex<BTreeSet<PathBuf>>,
}

/// Condition on containers, with Docker's meaning.
enum Filter {
    /// Labels as `NAME` or `NAME=VALUE`, all of which the container has.
    Label(Vec<String>),
    /// Matches if any of these regular expressions matches the container's name.
    Name(Vec<GoRegex>),
    /// Matches if any of these regular expressions matches the container's id.
    Id(Vec<GoRegex>),
    /// Matches a container that is in any of these states.
    Status(Vec<String>),
    /// Matches if the container is in a network with one of these names or ids.
    Network(Vec<String>),
}

impl Filter {
    fn parse(name: &str, values: &[String]) -> Result<Self> {
        let expressions = || values.iter().map(|value| GoRegex::new(value)).collect::<Result<_>>();
        match name {
            "label" => Ok(Self::Label(values.to_vec())),
            "name" => Ok(Self::Name(expressions()?)),
            "id" => Ok(Self::Id(expressions()?)),
            "status" => Ok(Self::Status(values.to_vec())),
            "network" => Ok(Self::Network(values.to_vec())),
            other => Err(Error::invalid(format!(
                "docker_sd_configs.filters: there is no filter {other:?}; use label, name, id, status or network, or a rule with \
                 `action: keep` in relabel_configs"
            ))),
        }
    }

    fn matches(&self, container: &ContainerFile) -> bool {
        match self {
            Self::Label(wanted) => {
                let labels = container.config.labels.as_ref();
                let value = |name: &str| labels.and_then(|labels| labels.0.get(name));
                wanted.iter().all(|label| match label.split_once('=') {
                    Some((name, wanted)) => value(name).is_some_and(|value| value == wanted),
                    None => value(label).is_some(),
                })
            }
            Self::Name(expressions) => {
                // Docker itself writes a slash before names.
                let names = [container.name.as_str(), container.name.trim_start_matches('/')];
                expressions
                    .iter()
                    .any(|expression| names.iter().any(|name| expression.is_match(name.as_bytes())))
            }
            Self::Id(expressions) => {
                expressions.iter().any(|expression| expression.is_match(container.id.as_bytes()))
            }
            Self::Status(wanted) => wanted.iter().any(|wanted| wanted == container.state.name()),
            Self::Network(wanted) => {
                let networks = container.network_settings.networks.iter().flatten();
                let mut names = networks.flat_map(|(name, network)| {
                    [Some(name), network.as_ref().and_then(|network| network.network_id.as_ref())]
                });
                names.any(|name| name.is_some_and(|name| wanted.contains(name)))
            }
        }
    }
}

/// Facts about a container that Docker keeps beside its log.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ContainerFile {
    #[serde(rename = "ID")]
    id: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    log_path: String,
    #[serde(default)]
    config: ContainerLabels,
    #[serde(default)]
    state: ContainerState,
    #[serde(default)]
    network_settings: ContainerNetworks,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ContainerLabels {
    #[serde(default)]
    labels: Option<TextMap>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ContainerState {
    running: bool,
    paused: bool,
    restarting: bool,
    removal_in_progress: bool,
    dead: bool,
    started_at: String,
}

impl ContainerState {
    /// Docker's name for the state.
    fn name(&self) -> &'static str {
        match self {
            Self { running: true, paused: true, .. } => "paused",
            Self { running: true, restarting: true, .. } => "restarting",
            Self { running: true, .. } => "running",
            Self { removal_in_progress: true, .. } => "removing",
            Self { dead: true, .. } => "dead",
            // Go's zero time.
            Self { started_at, .. } if started_at.starts_with("0001-01-01") => "created",
            _ => "exited",
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ContainerNetworks {
    networks: Option<BTreeMap<String, Option<ContainerNetwork>>>,
}

#[derive(Deserialize)]
struct ContainerNetwork {
    #[serde(rename = "NetworkID")]
    network_id: Option<String>,
    #[serde(rename = "IPAddress")]
    ip_address: Option<String>,
}

impl ContainerFile {
    /// Returns the value of the network label `name`. As in Promtail, the first network by name counts.
    fn network_label(&self, name: &str, folder: &Path) -> Option<String> {
        if name == NETWORK_MODE {
            return host_setting(folder, "/NetworkMode");
        }
        let mut networks = self.network_settings.networks.iter().flatten();
        let (network_name, network) = networks.find_map(|(name, network)| Some((name, network.as_ref()?)))?;
        match name {
            NETWORK_NAME => Some(network_name.clone()),
            NETWORK_ID => network.network_id.clone(),
            _ => network.ip_address.clone(),
        }
    }
}

/// The text at the JSON `pointer` in the host settings of the container in `folder`.
fn host_setting(folder: &Path, pointer: &str) -> Option<String> {
    let text = fs::read(folder.join("hostconfig.json")).ok()?;
    let host: serde_json::Value = serde_json::from_slice(&text).ok()?;
    host.pointer(pointer)?.as_str().map(str::to_owned)
}

/// Returns the network labels by which `rules` keep or drop containers, and warns about the other network and
/// port labels that they read. These other labels stay unset, because a rule that copies them would change
/// the labels of existing streams.
fn selecting_labels(rules: &[RelabelConfig]) -> Vec<&'static str> {
    let selects_by = |name: &str| {
        rules.iter().any(|rule| {
            ["keep", "drop"].iter().any(|action| rule.action.eq_ignore_ascii_case(action))
                && rule.source_labels.iter().any(|label| label == name)
        })
    };
    let set: Vec<&'static str> = [NETWORK_MODE, NETWORK_NAME, NETWORK_ID, NETWORK_IP]
        .into_iter()
        .filter(|name| selects_by(name))
        .collect();
    for label in rules.iter().flat_map(|rule| &rule.source_labels) {
        if NETWORK_PREFIXES.iter().any(|prefix| label.starts_with(*prefix))
            && set.iter().all(|name| *name != label.as_str())
        {
            tracing::warn!(
                %label,
                "docker_sd_configs does not set a label that a relabeling rule reads; use docker_source, which has all labels"
            );
        }
    }
    set
}

impl Containers {
    /// The containers that `config` names, with the labels that `rules` need.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown filter.
    pub fn new(config: &DockerLogsConfig, rules: &[RelabelConfig]) -> Result<Self> {
        let filters = config.filters.iter().map(|filter| Filter::parse(&filter.name, &filter.values));
        Ok(Self {
            directory: NamedFolder::new(&config.directory),
            filters: filters.collect::<Result<_>>()?,
            has_daemon: names_daemon(config),
            network_labels: selecting_labels(rules),
            reported: Mutex::default(),
        })
    }

    /// Labels of all containers, with the paths of their logs.
    pub fn find(&self) -> Vec<LabelsBuilder> {
        self.reported.lock().retain(|folder| folder.exists());
        let with_path = |(folder, container): (PathBuf, ContainerFile)| {
            let file = folder.join(format!("{}-json.log", container.id));
            // `log_path` is the path as the daemon sees it, which may not exist if the agent runs in a
            // container.
            let path = if file.exists() { file } else { PathBuf::from(&container.log_path) };
            if container.state.running
                && !path.is_file()
                && !self.is_in_daemon(&folder)
                && self.reported.lock().insert(folder.clone())
            {
                tracing::warn!(
                    container = %container.name,
                    "the logs of a container are not collected, because it has no JSON log file; unless its log driver is none, set \
                     docker_sd_configs.host, such as unix:///var/run/docker.sock"
                );
            }
            let mut labels = self.labels(&folder, container);
            labels.set(PATH, &path.to_string_lossy());
            labels
        };
        self.selected().map(with_path).collect()
    }

    /// Labels of the running containers whose logs only the daemon can read.
    pub fn find_in_daemon(&self) -> Vec<LabelsBuilder> {
        let own = self
            .selected()
            .filter(|(folder, container)| container.state.running && self.is_in_daemon(folder));
        own.map(|(folder, container)| self.labels(&folder, container)).collect()
    }

    /// Whether the container in `folder` is read over the Docker API: a daemon is configured, and the
    /// container's log driver is neither `json-file` nor `none`.
    fn is_in_daemon(&self, folder: &Path) -> bool {
        let is_other = |driver: String| !["", "json-file", "none"].contains(&driver.as_str());
        self.has_daemon && host_setting(folder, "/LogConfig/Type").is_some_and(is_other)
    }

    /// The containers that pass the filters, with their folders.
    fn selected(&self) -> impl Iterator<Item = (PathBuf, ContainerFile)> {
        self.directory.entries().into_iter().filter_map(|folder| {
            let text = fs::read(folder.path().join("config.v2.json")).ok()?;
            let container: ContainerFile = serde_json::from_slice(&text).ok()?;
            self.filters.iter().all(|filter| filter.matches(&container)).then(|| (folder.path(), container))
        })
    }

    fn labels(&self, folder: &Path, container: ContainerFile) -> LabelsBuilder {
        let mut labels = LabelsBuilder::default();
        for name in &self.network_labels {
            if let Some(value) = container.network_label(name, folder) {
                labels.set(name, &value);
            }
        }
        labels.set(ID, &container.id);
        labels.set("__meta_docker_container_name", &container.name);
        for (name, value) in container.config.labels.unwrap_or_default().iter() {
            labels.set(&format!("__meta_docker_container_label_{}", label_name(name)), value);
        }
        labels
    }
}

/// Returns the label sets that relabel rules see for a file: one for each stream of a container, or `labels` alone for any other
/// file.
pub fn streams_of(labels: LabelsBuilder) -> Vec<(Option<&'static str>, LabelsBuilder)> {
    if labels.get(ID).is_none() {
        return vec![(None, labels)];
    }
    let of_stream = |stream| {
        let mut labels = labels.clone();
        labels.set(STREAM, stream);
        (Some(stream), labels)
    };
    STREAMS.map(of_stream).into()
}

/// Labels of the lines of a file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FileLabels {
    /// Either one entry for each stream (`stdout`, `stderr`) that the rules keep, or entries with `None`, one
    /// for each target, that apply to all lines.
    by_stream: Vec<(Option<&'static str>, Labels)>,
    /// Whether the pod's labels have yet to arrive from the API server. Until then the file is held open but
    /// not read, so that its lines survive the pod's deletion.
    pub(super) are_pending: bool,
    /// The name of the container that writes the file, as the status shows it.
    pub(super) display_name: Option<String>,
    /// The `__path_exclude__` patterns of each target of the file. They also apply to its sibling files.
    pub(super) exclusions: Vec<Arc<[glob::Pattern]>>,
}

impl FileLabels {
    /// Adds the labels for lines from `stream`. If `stream` is `None`, the labels apply to all lines.
    pub fn add(&mut self, stream: Option<&'static str>, labels: Labels) {
        if stream.is_none() {
            self.by_stream.clear();
        }
        self.by_stream.push((stream, labels));
        // Most rules do not look at the stream.
        if let [(Some(_), first), (Some(_), second)] = self.by_stream.as_slice()
            && first == second
        {
            self.by_stream = vec![(None, first.clone())];
        }
    }

    /// Adds another target's labels. Each target gets all lines.
    pub fn add_target(&mut self, labels: Labels) {
        let target = (None, labels);
        if !self.by_stream.contains(&target) {
            self.by_stream.push(target);
        }
    }

    /// Returns the labels of all targets after the first. Each of them gets a copy of every line.
    pub fn copies(&self) -> impl Iterator<Item = &Labels> {
        self.by_stream.iter().skip(1).filter(|(stream, _)| stream.is_none()).map(|(_, labels)| labels)
    }

    /// Returns the labels of `line`, or `None` if a rule drops its stream. If the labels differ by stream, the line is parsed as
    /// Docker's JSON to find its stream.
    pub fn of(&self, line: &str) -> Option<&Labels> {
        #[derive(Deserialize)]
        struct Line<'a> {
            #[serde(borrow)]
            stream: Cow<'a, str>,
        }
        if let [(None, labels)] | [(None, labels), (None, _), ..] = self.by_stream.as_slice() {
            return Some(labels);
        }
        let stream =
            serde_json::from_str::<Line<'_>>(line).map_or(Cow::Borrowed(STREAMS[0]), |line| line.stream);
        self.by_stream.iter().find(|(of, _)| *of == Some(&*stream)).map(|(_, labels)| labels)
    }
}
