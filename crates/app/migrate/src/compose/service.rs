//! Writes the Compose file that removes the replaced services and adds the new one. The original files stay unchanged.

use super::mounts::{Content, Mount};
use super::notes::Notes;
use super::project::{self, Project, text};
use super::source::Source;
use super::variables::Variables;
use super::{Address, CONFIG_FILE, DATA_DIRECTORY, SERVICE, data, exposure};
use crate::product::Product;
use anyhow::Result;
use config::yaml::ToTree as _;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

/// The path of the configuration file in the image.
const CONFIG_PATH: &str = "/etc/trefoil/trefoil.yaml";
/// Name of the volume for new data.
const VOLUME: &str = "trefoil-data";

/// Keys that the new service copies from the first original service that sets them.
const COPIED: [&str; 2] = ["restart", "user"];
/// Lists for which the new service gets the items of all replaced services.
const JOINED: [&str; 4] = ["dns", "dns_search", "extra_hosts", "group_add"];
/// Keys that are translated elsewhere, or that concern only the old image.
const HANDLED: &str = "command configs container_name depends_on entrypoint env_file environment expose healthcheck hostname image \
                       network_mode networks platform ports pull_policy secrets stdin_open stop_grace_period tmpfs tty volumes \
                       working_dir";

/// The results of the translation that the Compose file depends on.
pub struct Parts<'a> {
    pub project: &'a Project,
    pub sources: &'a [Source],
    pub address: &'a Address,
    pub variables: &'a Variables,
}

impl Parts<'_> {
    /// Returns the text of the Compose file.
    pub fn write(
        &self,
        image: &str,
        has_variables: bool,
        proxied: &[String],
        notes: &mut Notes,
    ) -> Result<String> {
        if self.project.file["services"].get(SERVICE).is_some() {
            notes.refusals.push(format!("the project has a service {SERVICE} already; rename it"));
        }
        let mut service = self.copied_keys(notes);
        let expand = has_variables.then(|| "-config.expand-env=true".to_owned());
        let command: Vec<_> = std::iter::once(format!("-config.file={CONFIG_PATH}")).chain(expand).collect();
        let check =
            [["CMD", "trefoil", "ready"].map(str::to_owned).to_vec(), self.address.local_options()].concat();
        for (key, value) in [
            ("image", image.into()),
            ("command", command.into()),
            ("environment", self.variables.passed.clone().into()),
            ("env_file", self.variables.env_files.clone().into()),
            ("ports", exposure::ports(self.sources, self.address, self.variables, notes).into()),
            ("depends_on", self.dependencies().into()),
            ("healthcheck", json!({"test": check, "interval": "10s", "timeout": "5s", "start_period": "2m"})),
            ("stop_grace_period", "2m".into()),
        ] {
            service.insert(key.to_owned(), value);
        }
        exposure::add_networks(&mut service, self.sources, proxied, notes);
        self.add_mounts(&mut service, notes);
        service.retain(|_, value| !crate::tree::is_empty(value));
        let mut file =
            "# Apply this file after your own Compose files. It needs Docker Compose 2.24.4 or newer.\n"
                .to_owned();
        file += &json!({"services": {SERVICE: service}}).to_tree()?.to_yaml_without_blocks()?;
        for source in self.sources {
            writeln!(file, "  {}: !reset null", source.name)?;
        }
        file += &self.changes_of_others(notes)?;
        writeln!(file, "volumes:\n  {VOLUME}:")?;
        Ok(file)
    }

    fn is_replaced(&self, name: &str) -> bool {
        self.sources.iter().any(|source| source.name == name)
    }

    /// Returns the keys that the new service copies unchanged, and reports the keys that it drops.
    fn copied_keys(&self, notes: &mut Notes) -> Map<String, Value> {
        let mut service = Map::new();
        for source in self.sources {
            let mut left = Vec::new();
            for (key, value) in source.service.as_object().into_iter().flatten() {
                if JOINED.contains(&key.as_str()) {
                    let pairs = value
                        .as_object()
                        .map(|map| map.iter().map(|(name, ip)| format!("{name}={}", text(ip)).into()));
                    let items = pairs.map_or_else(|| project::items(value).to_vec(), Iterator::collect);
                    items.into_iter().for_each(|item| add_item(&mut service, key, item));
                } else if COPIED.contains(&key.as_str()) {
                    // Only the user of Prometheus and Alertmanager matters, because that user reads secrets and the Docker socket.
                    if key != "user" || matches!(source.product, Product::Prometheus | Product::Alertmanager)
                    {
                        service.entry(key).or_insert(with_ids(&text(value)).into());
                    }
                } else if key == "profiles" && self.sources.iter().all(|other| other.service[key] == *value) {
                    service.insert(key.clone(), value.clone());
                } else if !HANDLED.split(' ').any(|handled| handled == key) && !key.starts_with("x-") {
                    left.push(key.as_str());
                }
            }
            if !left.is_empty() {
                notes.attention.push(format!(
                    "{}: these keys of the service are not carried over: {}",
                    source.name,
                    left.join(", ")
                ));
            }
        }
        service
    }

    /// Returns the dependencies of the replaced services, except services that would in turn depend on the new service.
    fn dependencies(&self) -> Map<String, Value> {
        let all = self.sources.iter().flat_map(|source| conditions(&source.service));
        all.filter(|(name, _)| !self.waits_for_replaced(name)).collect()
    }

    /// Whether the service `name` is a replaced one, or depends on one directly or indirectly through
    /// `depends_on` or `links`.
    fn waits_for_replaced(&self, name: &str) -> bool {
        let mut open = vec![name.to_owned()];
        let mut seen = BTreeSet::new();
        while let Some(name) = open.pop() {
            let service = &self.project.file["services"][&name];
            if self.is_replaced(&name) {
                return true;
            }
            if seen.insert(name) {
                open.extend(conditions(service).into_iter().map(|(name, _)| name));
                open.extend(
                    project::items(&service["links"]).iter().map(|link| link_target(&text(link)).to_owned()),
                );
            }
        }
        false
    }

    /// Adds the mounts of the replaced services at their paths, and the old data below `/old`. All are
    /// read-only.
    ///
    /// Mounts that the settings need are placed first. If a mount overlaps one of another service or one of
    /// Trefoil's own paths, it is rejected if it is needed, and otherwise dropped.
    fn add_mounts(&self, service: &mut Map<String, Value>, notes: &mut Notes) {
        add_item(service, "volumes", format!("./{CONFIG_FILE}:{CONFIG_PATH}:ro").into());
        add_item(service, "volumes", format!("{VOLUME}:{DATA_DIRECTORY}").into());
        let mut all: Vec<_> = self
            .sources
            .iter()
            .flat_map(|source| source.mounts.0.iter().map(move |mount| (source, mount)))
            .collect();
        all.sort_by_key(|(source, mount)| !is_needed(source, mount));
        let mut kept: Vec<(&Source, &Mount)> = Vec::new();
        for (source, mount) in all {
            let target = &mount.target;
            let old_data =
                data::old_directory(source).and_then(|directory| source.mounts.covering(&directory));
            if old_data.is_some_and(|old| old.target == *target) {
                add_item(service, mount.list, mount.entry(&data::old_path(source, target)));
            }
            let is_reserved =
                target.starts_with(DATA_DIRECTORY) || Path::new(CONFIG_PATH).starts_with(target);
            // Nesting a mount inside another service's mount would need a mount point in that read-only directory.
            let overlaps =
                |other: &Mount| other.target.starts_with(target) || target.starts_with(&other.target);
            let is_same = |other: &Mount| other.target == *target && other.content == mount.content;
            let rival = kept
                .iter()
                .find(|(owner, other)| owner.name != source.name && overlaps(other) && !is_same(other));
            let rival = rival.map(|(owner, _)| owner.name.as_str()).or(is_reserved.then_some("Trefoil"));
            match (is_needed(source, mount), rival) {
                (true, Some(rival)) => notes.refusals.push(format!(
                    "{} has files at {}, where {rival} has others; mount them at another path",
                    source.name,
                    target.display()
                )),
                (false, Some(_)) => {}
                (false, None) if is_obsolete(source, mount) => {}
                (_, None) => {
                    add_item(service, mount.list, mount.entry(target));
                    kept.push((source, mount));
                }
            }
        }
    }

    /// Returns the YAML that makes the remaining services depend on and link to the new service instead of a
    /// replaced one.
    fn changes_of_others(&self, notes: &mut Notes) -> Result<String> {
        let mut sections = String::new();
        for (name, service) in self.project.services().filter(|(name, _)| !self.is_replaced(name)) {
            for key in ["network_mode", "volumes_from", "pid", "ipc"] {
                let names_replaced =
                    |item: &Value| self.is_replaced(link_target(text(item).trim_start_matches("service:")));
                if project::items(&service[key]).iter().any(names_replaced) {
                    notes.refusals.push(format!(
                        "{name}: {key} names a replaced service; remove the key, or use --keep"
                    ));
                }
            }
            let mut keys = String::new();
            let (replaced, mut others): (Map<_, _>, Map<_, _>) =
                conditions(service).into_iter().partition(|(name, _)| self.is_replaced(name));
            let is_healthy = |entry: &&Value| entry["condition"] == "service_healthy";
            if let Some(entry) = replaced.values().find(is_healthy).or(replaced.values().next()) {
                others.insert(SERVICE.to_owned(), entry.clone());
                writeln!(keys, "    depends_on: !override {}", Value::from(others))?;
            }
            let links = project::items(&service["links"]).iter().map(text);
            if links.clone().any(|link| self.is_replaced(link_target(&link))) {
                let redirect = |link: String| {
                    if self.is_replaced(link_target(&link)) {
                        link.split_once(':')
                            .map_or(SERVICE.to_owned(), |(_, alias)| format!("{SERVICE}:{alias}"))
                    } else {
                        link
                    }
                };
                writeln!(
                    keys,
                    "    links: !override {}",
                    json!(links.map(redirect).collect::<BTreeSet<_>>())
                )?;
            }
            if !keys.is_empty() {
                write!(sections, "  {name}:\n{keys}")?;
            }
        }
        Ok(sections)
    }
}

/// Whether the settings of `source`, or the import of its data, name a path in `mount`.
fn is_needed(source: &Source, mount: &Mount) -> bool {
    let mut settings = source.settings.clone();
    for key in ["common.path_prefix", "ingester.wal.dir", "server.http_path_prefix"] {
        crate::tree::take(&mut settings, key);
    }
    let of_alertmanager = if source.stores_data() { Vec::new() } else { project::texts(&source.original) };
    let paths = project::texts(&settings).into_iter().chain(of_alertmanager);
    let paths =
        paths.map(|path| crate::product::named_file(path.trim_start_matches("unix://"))).map(PathBuf::from);
    let mut paths = paths.chain(source.config_file.clone().filter(|_| data::imports_by_file(source)));
    paths.any(|path| source.mounts.covering(&path).is_some_and(|covering| covering.target == mount.target))
}

/// Whether `mount` contains only the translated configuration or stored data. Other mounts may contain files that other files refer to.
fn is_obsolete(source: &Source, mount: &Mount) -> bool {
    let data = data::old_directory(source)
        .into_iter()
        .chain([source.working_directory.join(&source.config.common.path_prefix)]);
    let mut paths = data.chain(source.config_file.clone().filter(|file| *file == mount.target));
    mount.list == "volumes" && matches!(mount.content, Content::Named(_))
        || paths.any(|path| path.starts_with(&mount.target))
}

/// Replaces the names in `USER:GROUP` with numeric ids if the old images have these names and the new one
/// lacks them.
fn with_ids(user: &str) -> String {
    let id = |name| match name {
        "root" => "0",
        "nobody" | "nogroup" => "65534",
        other => other,
    };
    user.split(':').map(id).collect::<Vec<_>>().join(":")
}

/// The entries of `depends_on` in their long form.
fn conditions(service: &Value) -> Map<String, Value> {
    let mut entries = project::entries(&service["depends_on"]);
    entries
        .values_mut()
        .filter(|entry| entry.is_null())
        .for_each(|entry| *entry = json!({"condition": "service_started"}));
    entries
}

/// The service in an entry `SERVICE:ALIAS`.
fn link_target(link: &str) -> &str {
    link.split(':').next().unwrap_or_default()
}

/// Adds `item` to the list `key` of `service`, unless the list has it.
fn add_item(service: &mut Map<String, Value>, key: &str, item: Value) {
    if let Value::Array(items) = service.entry(key).or_insert(json!([]))
        && !items.contains(&item)
    {
        items.push(item);
    }
}
