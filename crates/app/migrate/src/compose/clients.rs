//! Finds the addresses of replaced services in the other services and in their mounted files.
//!
//! The new service has the old names as network aliases, but only one HTTP port. Clients of the other ports must change.

use super::command::image_name;
use super::mounts::{Content, Mounts, files_below};
use super::notes::Notes;
use super::project::{self, Project, text};
use super::source::Source;
use super::variables::Variables;
use super::{Address, COMPOSE_FILE, CONFIG_FILE, LOCALHOST, merge};
use crate::product::Product;
use regex::Regex;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Largest file that is searched.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Maximum number of places that one note lists.
const PLACES_MAX: usize = 8;

/// Substrings that identify the images of proxies, which forward requests from outside.
const PROXIES: [&str; 8] = ["caddy", "cloudflared", "envoy", "haproxy", "httpd", "nginx", "proxy", "traefik"];

/// A text that may contain addresses, and where it came from.
struct Text {
    service: String,
    /// A key of the service, or a file.
    place: String,
    content: String,
    is_file: bool,
    is_of_proxy: bool,
}

/// Notes the addresses that must change. Returns the services whose names must not become aliases, because a proxy forwards to them.
pub fn report(
    project: &Project,
    sources: &[Source],
    address: &Address,
    variables: &Variables,
    notes: &mut Notes,
) -> Vec<String> {
    let texts = texts(project, sources, variables);
    let mut proxied = Vec::new();
    for source in sources {
        let found = find(&texts, source, address.host == LOCALHOST, variables);
        let proxies: BTreeSet<_> = found
            .iter()
            .filter(|(text, _)| text.is_of_proxy)
            .map(|(text, _)| text.service.as_str())
            .collect();
        let prefix = merge::path_prefix(
            &serde_json::json!({"server": {"http_path_prefix": source.config.server.http_path_prefix}}),
        );
        let name = &source.name;
        let old = format!("{}:{}{prefix}", source.name, source.port);
        // The old address stays valid if the port and the path prefix are unchanged, because the old name
        // becomes an alias.
        let mut is_same = source.port == address.port && prefix == address.prefix;
        if !proxies.is_empty() && sources.len() > 1 {
            notes.attention.push(format!(
                "{} forwards to {old}, which stops working, because Trefoil's port has the data of all replaced services; check who \
                 may pass the proxy before you point it to {address}",
                proxies.into_iter().collect::<Vec<_>>().join(", ")
            ));
            if source.port == address.port {
                proxied.push(name.clone());
                is_same = false;
            }
        }
        if source.product == Product::Tempo {
            // Without the prefix, Tempo's search API has the same path as Grafana's dashboard search, and finds nothing.
            notes
                .attention
                .push(format!("the URL of Grafana's Tempo data source must end with {address}/tempo"));
        }
        if is_same {
            notes.summary.push(format!("The address {old} of {} stays valid.", source.product));
            continue;
        }
        notes.summary.push(format!("The address {old} of {} becomes {address}.", source.product));
        let mut places: Vec<_> = found.into_iter().map(|(_, place)| place).collect();
        places.dedup();
        if !places.is_empty() {
            let more = places.len().saturating_sub(PLACES_MAX);
            places.truncate(PLACES_MAX);
            places.extend((more > 0).then(|| format!("{more} more places")));
            let of_data_source = match source.product {
                Product::Tempo => "; a data source of Grafana also needs the path /tempo",
                Product::Alertmanager => "; a data source of Grafana also needs the path /alertmanager",
                _ => "",
            };
            notes
                .attention
                .push(format!("change {old} to {address} in {}{of_data_source}", places.join(", ")));
        }
    }
    proxied
}

/// Returns the texts that mention the HTTP address of `source`, each with its place for a note: `file:line`,
/// or the key of a service. `localhost` counts only in the source's own texts, or if `is_on_host` is set.
fn find<'t>(
    texts: &'t [Text],
    source: &Source,
    is_on_host: bool,
    variables: &Variables,
) -> Vec<(&'t Text, String)> {
    let hosts: Vec<_> =
        source.hosts().iter().map(|host| regex::escape(&variables.interpolate(host))).collect();

    let address = |hosts: &str| Regex::new(&format!(r"(^|[^\w.-])({hosts}):{}\b", source.port));
    let (Ok(by_name), Ok(by_loopback)) = (address(&hosts.join("|")), address(r"localhost|127\.0\.0\.1"))
    else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for text in texts {
        let lines = (1..).zip(text.content.lines()).filter(|(_, line)| !line.trim_start().starts_with('#'));
        let shares_loopback = is_on_host || text.service == source.name;
        for (number, _) in
            lines.filter(|(_, line)| by_name.is_match(line) || shares_loopback && by_loopback.is_match(line))
        {
            found.push((
                text,
                if text.is_file { format!("{}:{number}", text.place) } else { text.place.clone() },
            ));
        }
    }
    found
}

/// The settings and mounted files of all services, except the configuration files that are translated.
fn texts(project: &Project, sources: &[Source], variables: &Variables) -> Vec<Text> {
    let translated = sources.iter().filter(|source| source.stores_data());
    let mut skipped: BTreeSet<_> =
        translated.filter_map(|source| source.mounts.host_path(source.config_file.as_ref()?)).collect();
    skipped.extend(
        project
            .paths
            .iter()
            .cloned()
            .chain([CONFIG_FILE, COMPOSE_FILE].map(|name| project.directory.join(name))),
    );
    let mut texts = Vec::new();
    let mut files = BTreeMap::new();
    for (name, service) in project.services() {
        let is_replaced = sources.iter().any(|source| source.name == *name);
        let image = variables.interpolate(&text(&service["image"]));
        let is_of_proxy = PROXIES
            .iter()
            .any(|proxy| image_name(&image).contains(proxy) || image.is_empty() && name.contains(proxy));
        let mut add = |place: String, content: &str| {
            let content = variables.interpolate(content);
            texts.push(Text { service: name.clone(), place, content, is_file: false, is_of_proxy });
        };
        let mounts = Mounts::of_service(service, project, variables);
        if !is_replaced {
            for (key, value) in service.as_object().into_iter().flatten() {
                add(format!("`{key}` of {name}"), &project::texts(value).join("\n"));
            }
            for mount in &mounts.0 {
                if let Content::Inline(content) = &mount.content {
                    add(format!("the config {} of {name}", mount.target.display()), content);
                }
            }
        }
        for path in
            own_files(service, &mounts, project, variables).into_iter().filter(|path| !skipped.contains(path))
        {
            // A file that several services use is searched once, and counts as a proxy's if any of them is a
            // proxy.
            let user = files.entry(path).or_insert((name, is_of_proxy));
            if is_of_proxy {
                *user = (name, true);
            }
        }
    }
    texts.extend(files.into_iter().filter_map(|(path, (service, is_of_proxy))| {
        let place = path.strip_prefix(&project.directory).unwrap_or(&path).display().to_string();
        Some(Text {
            service: service.clone(),
            place,
            content: read_small(&path)?,
            is_file: true,
            is_of_proxy,
        })
    }));
    texts
}

/// Returns the files that `service` gets from the project: its `env_file` entries, its build context and its
/// mounts. Directories mounted by an absolute path, such as `/var/log`, are taken to hold no configuration.
fn own_files(service: &Value, mounts: &Mounts, project: &Project, variables: &Variables) -> Vec<PathBuf> {
    let in_project = |written: &Value| {
        super::mounts::normalized(&project.directory.join(variables.interpolate(&text(written))))
    };
    let env_files = project::items(&service["env_file"])
        .iter()
        .map(|entry| in_project(entry.get("path").unwrap_or(entry)));
    let build = service.get("build").map(|build| in_project(build.get("context").unwrap_or(build)));
    let mounted = mounts.0.iter().filter_map(|mount| match &mount.content {
        Content::Host(path) if path.is_file() || !text(&mount.written).starts_with('/') => Some(path.clone()),
        _ => None,
    });
    env_files.chain(build).chain(mounted).flat_map(|path| files_below(&path)).collect()
}

fn read_small(path: &Path) -> Option<String> {
    let is_small = path.metadata().is_ok_and(|file| file.len() <= FILE_BYTES_MAX);
    let is_prose = path.extension().is_some_and(|extension| extension == "md");
    (is_small && !is_prose).then(|| base::text_file::read(path).ok())?
}
