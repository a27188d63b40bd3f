//! Rewrites settings that point to a replaced service: remote write, Alertmanagers and scrape targets. Both ends are now the same process.

use super::notes::Notes;
use super::project::{self, text};
use super::source::Source;
use super::variables::Variables;
use super::{Address, exposure, names};
use crate::product::{Product, SPAN_METRICS};
use crate::tree;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const LOOPBACK: [&str; 4] = ["localhost", "127.0.0.1", "0.0.0.0", "[::1]"];

/// The addresses of the replaced services.
struct OldAddresses<'a> {
    /// Product, host names and HTTP port of each service.
    services: Vec<(Product, Vec<String>, u16)>,
    /// Whether each service has a loopback interface of its own.
    is_isolated: bool,
    variables: &'a Variables,
}

/// Splits a URL or an address into the text before its host, the host, the port, and the rest.
fn split_address(address: &str) -> Option<(&str, &str, u16, &str)> {
    let start = address.find("://").map_or(0, |at| at + 3);
    let end = address[start..].find('/').map_or(address.len(), |at| start + at);
    let start = address[..end].rfind('@').map_or(start, |at| at + 1);
    let (host, port) = address[start..end].rsplit_once(':')?;
    Some((&address[..start], host, port.parse().ok()?, &address[end..]))
}

impl OldAddresses<'_> {
    /// The product of the replaced service that `address` leads to from the container of `from`.
    fn find(&self, address: &str, from: Product) -> Option<Product> {
        let address = self.variables.resolve(address);
        let (_, host, port, _) = split_address(address.trim())?;
        let leads_to = |(product, hosts, own_port): &&(Product, Vec<String>, u16)| {
            let is_local = LOOPBACK.contains(&host) && (!self.is_isolated || *product == from);
            *own_port == port
                && (is_local || hosts.iter().any(|name| self.variables.interpolate(name) == host))
        };
        self.services.iter().find(leads_to).map(|(product, ..)| *product)
    }

    /// Whether `address` leads to a port in `from`'s own container on which nothing listens.
    fn is_dead(&self, address: &str, from: Product) -> bool {
        let is_local = split_address(address).is_some_and(|(_, host, ..)| LOOPBACK.contains(&host));
        self.is_isolated && is_local && self.find(address, from).is_none()
    }
}

/// Removes or redirects the settings in `sources` that point to a replaced service.
pub fn redirect(sources: &mut [Source], address: &Address, variables: &Variables, notes: &mut Notes) {
    let services = sources.iter().map(|source| (source.product, source.hosts(), source.port)).collect();
    let is_isolated =
        sources.iter().all(|source| !source.service.is_null()) && exposure::has_own_network(sources);
    let replaced = OldAddresses { services, is_isolated, variables };
    // `has_own_span_metrics` is set if Tempo did not write its span metrics to a replaced service.
    // `unconnected` has the indexes of the sources that sent no alerts to a replaced one.
    let mut has_own_span_metrics = false;
    let mut unconnected = Vec::new();
    for (at, source) in sources.iter_mut().enumerate() {
        let had_local_server = remove_remote_writes(source, &replaced, notes);
        has_own_span_metrics |= source.product == Product::Tempo && !had_local_server;
        if !remove_alertmanagers(source, &replaced, notes) {
            unconnected.push(at);
        }
        redirect_scrapes(source, &replaced, address, notes);
    }
    if has_own_span_metrics {
        sources.iter_mut().for_each(keep_span_metrics_apart);
    }
    note_shared_destinations(sources, &unconnected, notes);
}

/// Removes the remote write targets that are replaced services. Returns whether there were any.
fn remove_remote_writes(source: &mut Source, replaced: &OldAddresses<'_>, notes: &mut Notes) -> bool {
    let name = &source.name;
    let product = source.product;
    let is_local = |server: &Value| replaced.find(&text(&server["url"]), product).is_some();
    let mut removed = Vec::new();
    if let Some(Value::Array(servers)) = source.settings.get_mut("remote_write") {
        removed.extend(servers.extract_if(.., |server| is_local(server)));
        if servers.is_empty() {
            tree::take(&mut source.settings, "remote_write");
        }
    }
    if let Some(Value::Object(clients)) = source.settings.pointer_mut("/ruler/remote_write/clients") {
        removed.extend(clients.values().filter(|client| is_local(client)).cloned());
        clients.retain(|_, client| !is_local(client));
        if clients.is_empty() {
            tree::take(&mut source.settings, "ruler.remote_write");
        }
    }
    if removed.is_empty() {
        return false;
    }
    notes.harmless.push(format!(
        "{name}: the remote write to a replaced service is dropped, because its samples are stored here"
    ));
    // For Tempo, the first relabel rule of each target only selects the span metrics.
    let own_rules = usize::from(product == Product::Tempo);
    let has_rules =
        removed.iter().any(|server| project::items(&server["write_relabel_configs"]).len() > own_rules);
    if has_rules || !source.config.global.external_labels.is_empty() {
        notes.attention.push(format!(
            "{name}: its samples are stored directly, without its external_labels and write_relabel_configs; change queries that \
             select by these labels, or use limits_config.metric_relabel_configs"
        ));
    }
    true
}

/// Keeps the span metrics out of the remote write targets that did not get them before. Tempo's own targets
/// only get a name.
fn keep_span_metrics_apart(source: &mut Source) {
    let servers = source.settings.get_mut("remote_write").and_then(Value::as_array_mut).into_iter().flatten();
    for (number, server) in (1..).zip(servers.filter_map(Value::as_object_mut)) {
        if source.product == Product::Tempo {
            // Two servers with one URL need different names.
            server.entry("name").or_insert(format!("span-metrics-{number}").into());
        } else if let Value::Array(rules) = server.entry("write_relabel_configs").or_insert(json!([])) {
            rules.insert(0, json!({"action": "drop", "source_labels": ["__name__"], "regex": SPAN_METRICS}));
        }
    }
}

/// Removes the addresses of a replaced Alertmanager, and returns whether there were any. Alerts reach the built-in Alertmanager without an
/// address.
fn remove_alertmanagers(source: &mut Source, replaced: &OldAddresses<'_>, notes: &mut Notes) -> bool {
    let product = source.product;
    let mut was_connected = false;
    let mut stays = |address: &str| {
        let is_replaced = replaced.find(address, product).is_some();
        was_connected |= is_replaced;
        !is_replaced && !replaced.is_dead(address, product)
    };
    if let Some(urls) = tree::take(&mut source.settings, "ruler.alertmanager_url") {
        let urls = text(&urls).split(',').filter(|url| stays(url)).collect::<Vec<_>>().join(",");
        if !urls.is_empty() {
            tree::set(&mut source.settings, "ruler.alertmanager_url", urls.into());
        }
    }
    if let Some(Value::Array(groups)) = source.settings.pointer_mut("/alerting/alertmanagers") {
        groups.retain_mut(|group| {
            let Some(Value::Array(lists)) = group.get_mut("static_configs") else { return true };
            lists.retain_mut(|list| {
                let Some(Value::Array(targets)) = list.get_mut("targets") else { return false };
                targets.retain(|target| stays(&text(target)));
                !targets.is_empty()
            });
            !lists.is_empty()
                || group.as_object().is_some_and(|keys| keys.keys().any(|key| key.ends_with("_sd_configs")))
        });
        if groups.is_empty() {
            tree::take(&mut source.settings, "alerting.alertmanagers");
        }
    }
    if was_connected {
        notes.harmless.push(format!(
            "{}: its alerts go to the built-in Alertmanager, which needs no address",
            source.name
        ));
    }
    was_connected
}

/// Points the static targets that were replaced services to the new one, so that `up` of these jobs stays 1.
fn redirect_scrapes(source: &mut Source, replaced: &OldAddresses<'_>, address: &Address, notes: &mut Notes) {
    let product = source.product;
    let mut changed = Vec::new();
    for job in source.settings.get_mut("scrape_configs").and_then(Value::as_array_mut).into_iter().flatten() {
        let mut is_changed = false;
        let mut has_others = false;
        let lists = job.get_mut("static_configs").and_then(Value::as_array_mut).into_iter().flatten();
        for targets in lists.filter_map(|list| list.get_mut("targets")) {
            project::change_texts(targets, &mut |target| {
                let parts = split_address(target).filter(|_| replaced.find(target, product).is_some());
                is_changed |= parts.is_some();
                has_others |= parts.is_none();
                parts.map_or_else(
                    || target.to_owned(),
                    |(start, _, _, rest)| format!("{start}{}:{}{rest}", address.host, address.port),
                )
            });
            if let Value::Array(targets) = targets {
                let mut seen = BTreeSet::new();
                targets.retain(|target| seen.insert(text(target)));
            }
        }
        if is_changed {
            changed.push(text(&job["job_name"]));
            if !has_others && text(&job["metrics_path"]).ends_with("/metrics") {
                job["metrics_path"] = format!("{}/metrics", address.prefix).into();
            }
        }
    }
    if !changed.is_empty() {
        notes.attention.push(format!(
            "{}: these jobs now scrape Trefoil, which lacks many internal metrics of the old programs: {}; keep at most one such job, and \
             check the rules and dashboards that read these metrics",
            source.name,
            changed.join(", ")
        ));
    }
}

/// Reports the destinations of one service that now also receive the alerts or samples of the other services.
/// `unconnected` has the indexes of the sources that sent no alerts to a replaced Alertmanager.
fn note_shared_destinations(sources: &[Source], unconnected: &[usize], notes: &mut Notes) {
    let has_any = |source: &Source, keys: &[&str]| {
        keys.iter().any(|key| tree::at(&source.settings, key).is_some_and(|value| !tree::is_empty(value)))
    };
    let rulers: Vec<_> =
        sources.iter().filter(|source| !super::rule_files::files(source).is_empty()).collect();
    let silent = unconnected
        .iter()
        .map(|at| &sources[*at])
        .filter(|source| rulers.iter().any(|ruler| ruler.name == source.name));
    let silent = names(silent);
    if !silent.is_empty()
        && sources.iter().any(|source| has_any(source, &["alertmanager.fallback_config_file"]))
    {
        notes.attention.push(format!(
            "the alerts of {silent} did not reach the replaced Alertmanager, and are now notified"
        ));
    }
    for source in sources {
        let others = names(rulers.iter().copied().filter(|ruler| ruler.name != source.name));
        let keys = ["ruler.alertmanager_url", "alerting", "ruler.external_labels", "global.external_labels"];
        let keys = keys.into_iter().filter(|key| has_any(source, &[key])).collect::<Vec<_>>().join(" and ");
        if !others.is_empty() && !keys.is_empty() {
            notes
                .attention
                .push(format!("{}: {keys} now also applies to the alerts of {others}", source.name));
        }
        let has_mimir = sources.iter().any(|other| other.product == Product::Mimir);
        if has_mimir && source.product == Product::Prometheus && has_any(source, &["remote_write"]) {
            notes.attention.push(format!(
                "{}: remote_write now also sends the samples that Mimir received",
                source.name
            ));
        }
    }
}
