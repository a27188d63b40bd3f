//! Values of a chart that installs others: those of each stand below its name.

use super::{Chart, has_pods};
use crate::tree;
use serde_json::Value;

/// Names under which charts are installed, and the chart if the values leave it open.
const NAMES: [(&str, Chart); 6] = [
    ("loki", Chart::Loki),
    ("loki-distributed", Chart::LokiDistributed),
    ("mimir", Chart::Mimir),
    ("mimir-distributed", Chart::Mimir),
    ("tempo", Chart::Tempo),
    ("tempo-distributed", Chart::Tempo),
];

/// Values for one of the installed charts.
pub struct Part {
    /// Key below which they stand.
    pub name: &'static str,
    pub chart: Chart,
    /// The values, with those that all charts have in `global`.
    pub values: Value,
}

/// The charts that `file` installs; none if it has values for such a chart itself.
pub fn parts(file: &Value) -> Vec<Part> {
    let part = |(name, usual): (&'static str, Chart)| {
        let mut values = file.get(name).filter(|values| values.is_object())?.clone();
        let product = name.trim_end_matches("-distributed");
        // The charts themselves have a key with the name of their product, but these keys are not below it.
        let has = |key: &&str| values.get(key).is_some();
        let is_part =
            name != product || has_pods(&values) || [product, "enabled", "deploymentMode"].iter().any(has);
        if !is_part || tree::take(&mut values, "enabled").is_some_and(|enabled| tree::is_off(&enabled)) {
            return None;
        }
        if let Some(mut global) = file.get("global").cloned() {
            // In Helm the outer chart wins.
            let mut own = tree::take(&mut values, "global").unwrap_or_else(tree::empty);
            tree::merge(&mut own, global.take());
            values["global"] = own;
        }
        let found = Chart::of(&values).filter(|found| name == "loki" && found.product() == usual.product());
        Some(Part { name, chart: found.unwrap_or(usual), values })
    };
    NAMES.into_iter().filter_map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_told_from_the_section_of_a_product() {
        let names = |text: &str| {
            let parts = parts(&config::yaml::parse(text).unwrap());
            parts
                .iter()
                .map(|part| format!("{}: {} {}", part.name, part.chart, part.values))
                .collect::<Vec<_>>()
        };
        assert_eq!(names("loki: {auth_enabled: false, ingester: {chunk_idle_period: 1h}}"), [""; 0]);
        assert_eq!(
            names("{loki: {loki: {}}, global: {a: 1}}"),
            [r#"loki: loki {"global":{"a":1},"loki":{}}"#]
        );
        assert_eq!(
            names("{loki: {enabled: false}, mimir: {ingester: {replicas: 2}}, tempo-distributed: {}}"),
            [
                r#"mimir: mimir-distributed {"ingester":{"replicas":2}}"#,
                "tempo-distributed: tempo-distributed {}"
            ]
        );
    }
}
