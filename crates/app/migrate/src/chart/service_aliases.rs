//! Names and ports of the Services that clients of the original release use.

use super::configuration::TRACE_RECEIVERS;
use super::remainder::is_disabled;
use super::{Chart, TranslatedValues};
use crate::tree::{self, joined};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The section of a Service in the values, its name, and its default ports. `*` stands for the full name of the release, and
/// `+` for the name of the chart.
type Service = (&'static str, &'static str, &'static [u16]);

const GATEWAY: Service = ("gateway", "*-gateway", &[80]);
const OTLP_GRPC_PORT: u16 = 4317;

/// Values that change the HTTP port of all servers, and with it that of their Services.
const LISTEN_PORTS: [&str; 4] = [
    "loki.server.http_listen_port",
    "mimir.structuredConfig.server.http_listen_port",
    "tempo.server.http_listen_port",
    "server.httpListenPort",
];

/// Lists the Services of the original `file` in `serviceAliases`. The aliases stay disabled, because both releases run side by side at
/// first: Helm would reject the names, and Argo CD would take the Services away from the original.
pub fn add(file: &Value, translated: &mut TranslatedValues) {
    let (name, prefix, release) = names(translated.chart, file);
    let mut aliases = Map::new();
    for service @ (section, pattern, _) in services(file, translated) {
        if !is_disabled(&file[*section]) {
            aliases.insert(
                pattern.replace('*', &prefix).replace('+', name),
                json!(ports(service, file, &translated.values)),
            );
        }
    }
    if translated.chart == Chart::Mimir && tree::is_true(&translated.values, "multiTenant") {
        leave_out_gateways(&prefix, &mut aliases, translated);
    }
    if aliases.is_empty() {
        return;
    }
    tree::set(&mut translated.values, "serviceAliases", json!({"enabled": false, "services": aliases}));
    let assumption =
        release.map(|name| format!(" The names in serviceAliases.services assume that it is called {name}."));
    translated.notes.push(format!(
        "Clients keep their addresses if you set serviceAliases.enabled after you have uninstalled the original release.{}",
        assumption.unwrap_or_default()
    ));
}

/// Removes the aliases for Mimir's gateway. The gateway adds a tenant to requests without one, which a
/// Service cannot do, so these requests would get a 401. Remote write drops its samples after a 401, but
/// keeps retrying if the address does not resolve.
fn leave_out_gateways(prefix: &str, aliases: &mut Map<String, Value>, translated: &mut TranslatedValues) {
    let names = ["gateway", "nginx"].map(|section| format!("{prefix}-{section}"));
    let entries: Vec<_> =
        names.iter().filter_map(|name| Some(format!("`{name}: {}`", aliases.get(name)?))).collect();
    aliases.retain(|name, _| !names.contains(name));
    if !entries.is_empty() {
        translated.notes.push(format!(
            "The gateway's address is not taken over, because clients without X-Scope-OrgID would get 401 and drop their samples. When \
             all send the header, or multiTenant is false, add {} to serviceAliases.services.",
            entries.join(" or ")
        ));
    }
}

/// Returns the chart name, the full release name, and the release name itself if it had to be assumed. A values file does not contain the
/// release name.
fn names(chart: Chart, file: &Value) -> (&str, String, Option<&'static str>) {
    let (values, release, name) = match chart {
        Chart::LokiStack => (&file["loki"], "loki", "loki"),
        Chart::Loki | Chart::LokiDistributed => (file, "loki", chart.name()),
        Chart::Mimir => (file, "mimir", "mimir"),
        Chart::Tempo | Chart::TempoDistributed => (file, "tempo", "tempo"),
        Chart::PrometheusStack | Chart::K8sMonitoring => (file, chart.name(), chart.name()),
    };
    // A placeholder of a deployment tool would make Trefoil's chart reject the values.
    let is_name = |text: &&str| {
        text.starts_with(|c: char| c.is_ascii_lowercase())
            && text.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
    };
    let name = tree::text(values, "nameOverride").filter(is_name).unwrap_or(name);
    let (mut full_name, assumed) = match tree::text(values, "fullnameOverride").filter(is_name) {
        Some(full_name) => (full_name.to_owned(), None),
        None if release.contains(name) => (release.to_owned(), Some(release)),
        None => (format!("{release}-{name}"), Some(release)),
    };
    full_name.truncate(if chart == Chart::PrometheusStack { 26 } else { 63 });
    (name, full_name.trim_end_matches('-').to_owned(), assumed)
}

fn services(file: &Value, translated: &TranslatedValues) -> &'static [Service] {
    // Older versions of Tempo's charts have the port 3100.
    const TEMPO_DISTRIBUTOR: Service = ("distributor", "*-distributor", &[OTLP_GRPC_PORT, 4318]);
    const TEMPO_FRONTEND: Service = ("queryFrontend", "*-query-frontend", &[3100, 3200, 9095]);
    match translated.chart {
        Chart::Loki if super::pods::is_single_binary(file) => &[GATEWAY, ("singleBinary", "*", &[3100])],
        Chart::Loki if translated.values.get("mode").is_none() => &[
            GATEWAY,
            ("write", "+-write", &[3100]),
            ("read", "+-read", &[3100]),
            ("backend", "+-backend", &[3100]),
        ],
        Chart::Loki | Chart::LokiDistributed => &[
            GATEWAY,
            ("distributor", "*-distributor", &[3100]),
            ("queryFrontend", "*-query-frontend", &[3100]),
        ],
        Chart::LokiStack => &[("loki", "*", &[3100])],
        Chart::Mimir => &[
            ("gateway", "*-gateway", &[80, 8080]),
            ("nginx", "*-nginx", &[80]),
            ("distributor", "*-distributor", &[8080]),
            ("query_frontend", "*-query-frontend", &[8080]),
            ("ruler", "*-ruler", &[8080]),
            ("alertmanager", "*-alertmanager", &[8080]),
        ],
        Chart::Tempo => &[("", "*", &[3100, 3200, OTLP_GRPC_PORT, 4318])],
        Chart::TempoDistributed => &[GATEWAY, TEMPO_DISTRIBUTOR, TEMPO_FRONTEND],
        Chart::PrometheusStack => {
            &[("prometheus", "*-prometheus", &[9090]), ("alertmanager", "*-alertmanager", &[9093])]
        }
        Chart::K8sMonitoring => &[],
    }
}

fn ports((section, _, defaults): &Service, file: &Value, values: &Value) -> BTreeSet<u16> {
    let port = |path: &str| u16::try_from(tree::at(file, path)?.as_u64()?).ok();
    let mut ports: BTreeSet<_> = defaults.iter().copied().collect();
    // In tempo-distributed, this value of the query frontend is the port of Jaeger's UI.
    if *section != "queryFrontend" {
        ports.extend(port(&joined(section, "service.port")));
    }
    if !["gateway", "nginx"].contains(section) {
        ports.extend(LISTEN_PORTS.into_iter().filter_map(port));
    }
    if *section == "gateway" && tree::is_true(file, "traces.otlp.grpc.enabled") {
        ports.insert(OTLP_GRPC_PORT);
    }
    if defaults.contains(&OTLP_GRPC_PORT) {
        ports.extend(TRACE_RECEIVERS.iter().filter_map(|(_, key, _)| {
            let endpoint = tree::text(values, &format!("config.distributor.receivers.{key}.endpoint"))?;
            endpoint.rsplit(':').next()?.parse::<u16>().ok()
        }));
    }
    ports.remove(&0);
    ports
}
