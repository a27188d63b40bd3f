//! Splits the values of an umbrella chart, which has the values of each subchart under that subchart's name.

use super::Chart;
use super::recognition::has_pods;
use crate::tree;
use serde_json::Value;

/// The names under which subcharts are installed, each with a chart of that product. A name with a hyphen is the chart's own name.
const NAMES: [(&str, Chart); 7] = [
    ("loki", Chart::LokiDistributed),
    ("loki-stack", Chart::LokiStack),
    ("loki-distributed", Chart::LokiDistributed),
    ("mimir", Chart::Mimir),
    ("mimir-distributed", Chart::Mimir),
    ("tempo", Chart::TempoDistributed),
    ("tempo-distributed", Chart::TempoDistributed),
];

/// Values for one of the installed charts.
pub struct Part {
    /// The key under which the subchart's values are nested.
    pub name: &'static str,
    /// The chart; `None` if neither the key nor the values identify it.
    pub chart: Option<Chart>,
    /// The subchart's values, including the shared values in `global`.
    pub values: Value,
}

/// Returns the subcharts that `file` installs. The list is empty if `file` has values for such a chart directly.
pub fn parts(file: &Value) -> Vec<Part> {
    let part = |(name, usual): (&'static str, Chart)| {
        let mut values = file.get(name).filter(|values| values.is_object())?.clone();
        let is_chart_name = name.contains('-');
        // A key such as `loki` can be a subchart, or just a section in the values of Loki's own chart. It is
        // a subchart if it holds keys that belong at the top level of a chart: pods, `deploymentMode`, or the
        // same key again. `enabled` alone is not enough, because the `loki` section of loki-stack has it too.
        let has = |key: &str| values.get(key).is_some();
        let is_own_section =
            Chart::of(file).is_some_and(|chart| chart != Chart::Mimir && chart.product() == usual.product());
        let is_part = is_chart_name
            || has_pods(&values)
            || has(name)
            || has("deploymentMode")
            || has("enabled") && !is_own_section;
        if !is_part || tree::take(&mut values, "enabled").is_some_and(|enabled| tree::is_off(&enabled)) {
            return None;
        }
        if let Some(mut global) = file.get("global").cloned() {
            // In Helm the outer chart wins.
            let mut own = tree::take(&mut values, "global").unwrap_or_else(tree::empty);
            tree::merge(&mut own, global.take());
            values["global"] = own;
        }
        let is_certain = is_chart_name || usual == Chart::Mimir;
        let found = Chart::of(&values).filter(|found| !is_certain && found.product() == usual.product());
        let chart = found.or((is_certain || has_pods(&values)).then_some(usual));
        Some(Part { name, chart, values })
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
                .map(|part| format!("{}: {} {}", part.name, part.chart.map_or("?", Chart::name), part.values))
                .collect::<Vec<_>>()
        };
        assert_eq!(names("loki: {auth_enabled: false, ingester: {chunk_idle_period: 1h}}"), [""; 0]);
        assert_eq!(names("{loki: {enabled: true, persistence: {}}, promtail: {enabled: true}}"), [""; 0]);
        assert_eq!(
            names("tempo: {tempo: {retention: 1h}}"),
            [r#"tempo: tempo {"tempo":{"retention":"1h"}}"#]
        );
        assert_eq!(names("{loki: {loki: {}}, global: {a: 1}}"), [r#"loki: ? {"global":{"a":1},"loki":{}}"#]);
        assert_eq!(
            names("{loki: {enabled: false}, mimir: {ingester: {replicas: 2}}, tempo-distributed: {}}"),
            [
                r#"mimir: mimir-distributed {"ingester":{"replicas":2}}"#,
                "tempo-distributed: tempo-distributed {}"
            ]
        );
    }
}
