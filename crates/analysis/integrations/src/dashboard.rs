//! The dashboard of an integration as Grafana JSON.

use crate::file::{Panel, PanelKind, Variable};
use crate::{Integration, StoredNames};
use serde_json::{Value, json};

/// Begins the name and the uid of each dashboard.
pub const DASHBOARD_PREFIX: &str = "integration-";
pub const DASHBOARD_TAG: &str = "integration";

pub(crate) const COLUMNS: u8 = 24;
const DEFAULT_WIDTH: u8 = 8;
/// The version of Grafana's schema that has all fields which are written here.
const SCHEMA_VERSION: u32 = 39;

impl Integration {
    /// The name and uid of the dashboard; `None` without one.
    pub fn dashboard_name(&self) -> Option<String> {
        self.dashboard.as_ref().map(|_| format!("{DASHBOARD_PREFIX}{}", self.name))
    }

    /// The dashboard, whose variables offer the values of the series of `selector`.
    pub(crate) fn grafana_json(&self, selector: &str, names: &StoredNames) -> Option<Value> {
        let dashboard = self.dashboard.as_ref()?;
        let (variables, selector) = (&dashboard.variables, names.apply(selector));
        let variables =
            variables.iter().enumerate().map(|(at, one)| variable(one, &selector, &variables[..at]));
        let panels = dashboard.panels.iter().zip(positions(&dashboard.panels)).zip(1..);
        let panels = panels.map(|((one, position), id)| panel(one, id, &position, names));
        Some(json!({
            "uid": self.dashboard_name(),
            "title": self.title,
            "description": self.description,
            "tags": [DASHBOARD_TAG],
            "schemaVersion": SCHEMA_VERSION,
            "time": {"from": "now-1h", "to": "now"},
            "refresh": "30s",
            "templating": {"list": variables.collect::<Value>()},
            "panels": panels.collect::<Value>(),
        }))
    }
}

fn data_source() -> Value {
    json!({"type": "prometheus"})
}

fn variable(variable: &Variable, selector: &str, earlier: &[Variable]) -> Value {
    let conditions: Vec<_> =
        earlier.iter().map(|Variable { label, .. }| format!("{label}=~\"${label}\"")).collect();
    let conditions = conditions.join(", ");
    let selector = match selector.split_once('{') {
        _ if earlier.is_empty() => selector.to_owned(),
        Some((name, matchers)) => format!("{name}{{{conditions}, {matchers}"),
        None => format!("{selector}{{{conditions}}}"),
    };
    json!({
        "name": variable.label,
        "label": variable.title,
        "type": "query",
        "datasource": data_source(),
        "query": format!("label_values({selector}, {})", variable.label),
        // Grafana's numbers for "when the time range changes" and "alphabetically".
        "refresh": 2,
        "sort": 1,
        "multi": true,
        "includeAll": true,
        // A list of all values would be long, and would leave out the series without the label.
        "allValue": ".*",
        "current": {"text": "All", "value": "$__all"},
    })
}

/// Fills rows from left to right. The panels of a row share the height of its highest one.
fn positions(panels: &[Panel]) -> Vec<Value> {
    let width = |panel: &Panel| u32::from(panel.width.unwrap_or(DEFAULT_WIDTH));
    let height = |panel: &Panel| if panel.kind == PanelKind::Stat { 4 } else { 8 };
    let (mut positions, mut rest, mut y) = (Vec::new(), panels, 0);
    while !rest.is_empty() {
        let fits = |count: &usize| rest[..*count].iter().map(width).sum::<u32>() <= COLUMNS.into();
        let row;
        (row, rest) = rest.split_at((1..=rest.len()).take_while(fits).last().unwrap_or(1));
        let (h, mut x) = (row.iter().map(height).max().unwrap_or(0), 0);
        for panel in row {
            positions.push(json!({"x": x, "y": y, "w": width(panel), "h": h}));
            x += width(panel);
        }
        y += h;
    }
    positions
}

fn panel(panel: &Panel, id: u32, position: &Value, names: &StoredNames) -> Value {
    let is_chart = panel.kind == PanelKind::Timeseries;
    let targets = panel.queries.iter().zip('A'..='Z').map(|(query, letter)| {
        json!({
            "refId": letter,
            "datasource": data_source(),
            "expr": names.apply(&query.expr),
            "legendFormat": query.legend,
            // The last value of a range would also show series that have ended, and those that only once were in a `topk`.
            "instant": !is_chart,
            "range": is_chart,
        })
    });
    let (kind, options) = kind_and_options(panel);
    json!({
        "id": id,
        "type": kind,
        "title": panel.title,
        "description": panel.description,
        "gridPos": position,
        "datasource": data_source(),
        "targets": targets.collect::<Value>(),
        "fieldConfig": {"defaults": field_defaults(panel), "overrides": []},
        "options": options,
    })
}

fn kind_and_options(panel: &Panel) -> (&'static str, Value) {
    let newest = json!({"calcs": ["lastNotNull"]});
    let has_names = panel.queries.iter().any(|query| !query.legend.is_empty());
    match panel.kind {
        PanelKind::Timeseries => {
            let legend = json!({"showLegend": has_names, "displayMode": "list", "placement": "bottom"});
            ("timeseries", json!({"legend": legend, "tooltip": {"mode": "multi", "sort": "desc"}}))
        }
        PanelKind::Stat => {
            let text = if has_names { "value_and_name" } else { "value" };
            (
                "stat",
                json!({"reduceOptions": newest, "colorMode": "none", "graphMode": "none", "textMode": text}),
            )
        }
        PanelKind::Bargauge => (
            "bargauge",
            json!({"reduceOptions": newest, "orientation": "horizontal", "displayMode": "basic"}),
        ),
    }
}

fn field_defaults(panel: &Panel) -> Value {
    let unit = if panel.unit.is_empty() { "short" } else { &panel.unit };
    let mut defaults = json!({"unit": unit, "noValue": panel.when_empty});
    match panel.kind {
        PanelKind::Timeseries => {
            let (mode, opacity) = if panel.stacked { ("normal", 50) } else { ("none", 0) };
            defaults["custom"] =
                json!({"axisSoftMin": 0, "fillOpacity": opacity, "stacking": {"mode": mode}});
            // A soft limit, because a share can exceed 1, as that of a container's request does.
            if unit == "percentunit" {
                defaults["custom"]["axisSoftMax"] = 1.into();
            }
        }
        PanelKind::Stat | PanelKind::Bargauge => {
            // Grafana's default colours would call every value above 80 an error.
            defaults["color"] = json!({"mode": "fixed", "fixedColor": "blue"});
            defaults["min"] = 0.into();
            if unit == "percentunit" {
                defaults["max"] = 1.into();
            }
        }
    }
    defaults
}
