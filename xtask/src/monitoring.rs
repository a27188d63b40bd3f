//! `cargo x monitoring`: writes the Grafana dashboard of the Helm chart from the metrics that the crates declare.

use crate::source::{self, Source};
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

/// Panels in a row of the dashboard, which is 24 units wide.
const PANELS_PER_ROW: usize = 3;
const PANEL_WIDTH: usize = 24 / PANELS_PER_ROW;
const PANEL_HEIGHT: usize = 7;

/// Metric as it is declared in the source.
#[derive(Debug, PartialEq, Eq)]
pub struct DeclaredMetric {
    pub name: String,
    help: String,
    kind: Kind,
    /// Label names, without those of buckets.
    labels: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Counter,
    Gauge,
    Histogram,
}

/// Writes the dashboard.
pub fn run() -> Result<(), String> {
    let path = dashboard_path();
    fs::write(&path, dashboard(&declared_metrics(&source::all())))
        .map_err(|error| format!("{}: {error}", path.display()))?;
    println!("wrote {}", path.display());
    Ok(())
}

/// Reports an outdated dashboard, and alerts on metrics that do not exist.
pub fn check(sources: &[Source]) -> Vec<String> {
    let metrics = declared_metrics(sources);
    let mut findings = Vec::new();
    if fs::read_to_string(dashboard_path()).ok().as_deref() != Some(&dashboard(&metrics)) {
        findings.push("the dashboard of the chart is outdated: run `cargo x monitoring`".to_owned());
    }
    let rules = source::root().join("deploy/chart/monitoring/rules.yaml");
    let rules = fs::read_to_string(rules).unwrap_or_default();
    for name in metric_names(&rules) {
        let base = ["_bucket", "_count", "_sum"].iter().find_map(|suffix| name.strip_suffix(suffix));
        let is_declared = |name: &str| metrics.iter().any(|metric| metric.name == name);
        if !is_declared(name) && !base.is_some_and(is_declared) {
            findings.push(format!("deploy/chart/monitoring/rules.yaml: no metric is called {name}"));
        }
    }
    findings
}

fn dashboard_path() -> PathBuf {
    source::root().join("deploy/chart/monitoring/trefoil.json")
}

/// Words of `text` that have the prefix of one of our metrics, except the label `trefoil_node`.
fn metric_names(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| {
        ["trefoil_", "loki_", "tempo_", "cortex_"].iter().any(|prefix| word.starts_with(prefix))
            && *word != "trefoil_node"
    })
}

/// Metrics of all statics of the type `Metric`, sorted by name.
fn declared_metrics(sources: &[Source]) -> Vec<DeclaredMetric> {
    let product = sources.iter().filter(|source| !source.is_test());
    let declarations = product.flat_map(|source| source.text.split(": Metric =").skip(1));
    let mut metrics: Vec<DeclaredMetric> = declarations.filter_map(parse).collect();
    metrics.sort_by(|a, b| a.name.cmp(&b.name));
    metrics.dedup_by(|a, b| a.name == b.name);
    metrics
}

/// Parses what follows `: Metric =`: a constructor with name, help and labels.
fn parse(text: &str) -> Option<DeclaredMetric> {
    let (declaration, _) = text.split_once(";\n")?;
    let (kind, arguments) = declaration.trim_start().strip_prefix("Metric::")?.split_once('(')?;
    let kind = match kind {
        "counter" => Kind::Counter,
        "gauge" => Kind::Gauge,
        "histogram" => Kind::Histogram,
        _ => return None,
    };
    let mut strings = arguments.split('"').skip(1).step_by(2).map(ToOwned::to_owned);
    Some(DeclaredMetric { name: strings.next()?, help: strings.next()?, kind, labels: strings.collect() })
}

fn dashboard(metrics: &[DeclaredMetric]) -> String {
    let mut panels = String::new();
    for (at, metric) in metrics.iter().enumerate() {
        let x = at % PANELS_PER_ROW * PANEL_WIDTH;
        let y = at / PANELS_PER_ROW * PANEL_HEIGHT;
        let separator = if at == 0 { "" } else { ",\n" };
        let _ = write!(
            panels,
            r#"{separator}    {{"id": {id}, "type": "timeseries", "title": {title}, "description": {help},
     "datasource": {{"type": "prometheus", "uid": "${{datasource}}"}},
     "gridPos": {{"x": {x}, "y": {y}, "w": {PANEL_WIDTH}, "h": {PANEL_HEIGHT}}},
     "fieldConfig": {{"defaults": {{"unit": "{unit}"}}, "overrides": []}},
     "targets": [{{"refId": "A", "expr": {query}, "legendFormat": {legend}}}]}}"#,
            id = at + 1,
            title = json(&title(&metric.name)),
            help = json(&metric.help),
            unit = unit(metric),
            query = json(&query(metric)),
            legend = json(&legend(metric)),
        );
    }
    format!(
        r#"{{
  "uid": "trefoil",
  "title": "Trefoil",
  "schemaVersion": 39,
  "time": {{"from": "now-6h", "to": "now"}},
  "refresh": "1m",
  "templating": {{"list": [{{"name": "datasource", "type": "datasource", "query": "prometheus"}}]}},
  "panels": [
{panels}
  ]
}}
"#
    )
}

/// `trefoil_wal_records_total` → `wal records`.
fn title(name: &str) -> String {
    let name = name.strip_prefix("trefoil_").unwrap_or(name);
    name.strip_suffix("_total").unwrap_or(name).replace('_', " ")
}

fn unit(metric: &DeclaredMetric) -> &'static str {
    let name = metric.name.strip_suffix("_total").unwrap_or(&metric.name);
    match (name.ends_with("_bytes"), name.ends_with("_seconds"), metric.kind) {
        (true, _, Kind::Counter) => "Bps",
        (true, ..) => "bytes",
        (_, true, _) => "s",
        (.., Kind::Counter) => "ops",
        _ => "short",
    }
}

/// Rate of a counter, sum of a gauge, 99th percentile of a histogram.
fn query(metric: &DeclaredMetric) -> String {
    let name = &metric.name;
    let labels = metric.labels.join(", ");
    match metric.kind {
        Kind::Counter => format!("sum by ({labels}) (rate({name}[$__rate_interval]))"),
        Kind::Gauge => format!("sum by ({labels}) ({name})"),
        Kind::Histogram => {
            let labels = if labels.is_empty() { labels } else { format!(", {labels}") };
            format!("histogram_quantile(0.99, sum by (le{labels}) (rate({name}_bucket[$__rate_interval])))")
        }
    }
}

fn legend(metric: &DeclaredMetric) -> String {
    let labels: Vec<String> = metric.labels.iter().map(|label| format!("{{{{{label}}}}}")).collect();
    labels.join(" ")
}

/// `text` as a JSON string. Declarations have no control characters.
fn json(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

#[cfg(test)]
mod tests;
