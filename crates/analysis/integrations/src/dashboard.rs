//! The dashboard of an integration as Grafana JSON.

use crate::file::{Current, Panel, PanelKind, Query, Reduction, Variable, Worst};
use crate::{Integration, StoredNames};
use serde_json::{Value, json};

/// The prefix of each dashboard's name and uid.
pub const DASHBOARD_PREFIX: &str = "integration-";
pub const DASHBOARD_TAG: &str = "integration";

pub(crate) const COLUMNS: u8 = 24;
const DEFAULT_WIDTH: u8 = 8;
const CURRENT_VALUES_PER_ROW: usize = 6;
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
        let variables = &dashboard.variables;
        let selector = names.apply(selector);
        let variables =
            variables.iter().enumerate().map(|(at, one)| variable(one, &selector, &variables[..at]));
        let all = [current_values(&dashboard.panels), dashboard.panels.clone()].concat();
        let panels = all.iter().zip(positions(&all)).zip(1..).map(|((one, position), id)| {
            let mut json = panel(one, id, &position, names);
            self.add_health(one, &mut json);
            if one.kind == PanelKind::Table {
                json["transformations"] =
                    json!([{"id": "merge"}, {"id": "organize", "options": {"excludeByName": {"Time": true}}}]);
                json["fieldConfig"]["overrides"] = self.columns(one, &dashboard.variables);
            }
            json
        });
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

    /// Returns the colours on both sides of an alert's default threshold. The UI uses `trefoilAlert` to find the threshold that the user
    /// chose.
    fn thresholds(&self, name: Option<&String>, worst: Option<Worst>) -> Option<Value> {
        let value = self.alerts.iter().find(|alert| Some(&alert.name) == name)?.default_threshold()?;
        let [below, above] = if worst == Some(Worst::Min) { ["red", "green"] } else { ["green", "red"] };
        let steps = json!([{"color": below, "value": null}, {"color": above, "value": value}]);
        Some(json!({"mode": "absolute", "steps": steps, "trefoilAlert": name}))
    }

    /// Colours a panel by health: as "Up" or "Down", or by the threshold of its alert.
    fn add_health(&self, panel: &Panel, json: &mut Value) {
        let defaults = &mut json["fieldConfig"]["defaults"];
        if panel.kind == PanelKind::Stat && panel.current.as_ref().is_some_and(|one| one.of == Reduction::Up)
        {
            let states =
                json!({"0": {"text": "Down", "color": "red"}, "1": {"text": "Up", "color": "green"}});
            defaults["mappings"] = json!([{"type": "value", "options": states}]);
            json["options"]["colorMode"] = "value".into();
        } else if let Some(thresholds) = self.thresholds(panel.alert.as_ref(), panel.worst) {
            defaults["thresholds"] = thresholds;
            if panel.kind == PanelKind::Timeseries {
                defaults["custom"]["thresholdsStyle"] = json!({"mode": "dashed"});
            } else {
                defaults["color"] = json!({"mode": "thresholds"});
                json["options"]["colorMode"] = "value".into();
            }
        }
    }

    /// The overrides of a table. A label that is a variable links to the dashboard for that value.
    fn columns(&self, table: &Panel, variables: &[Variable]) -> Value {
        let column = |name: &str, properties: Vec<(&str, Value)>| {
            let properties: Value =
                properties.iter().map(|(id, value)| json!({"id": id, "value": value})).collect();
            json!({"matcher": {"id": "byName", "options": name}, "properties": properties})
        };
        let labels = variables.iter().map(|Variable { label, title }| {
            let url = format!(
                "/d/{DASHBOARD_PREFIX}{}?var-{label}=${{__value.raw}}&${{__url_time_range}}",
                self.name
            );
            column(
                label,
                vec![
                    ("links", json!([{"title": "Show only this one", "url": url}])),
                    ("displayName", json!(title)),
                    ("noValue", json!("–")),
                ],
            )
        });
        let values = table.queries.iter().zip('A'..='Z').map(|(query, letter)| {
            let mut properties = vec![("displayName", json!(query.legend)), ("noValue", json!("–"))];
            properties.extend(query.unit.as_ref().map(|unit| ("unit", json!(unit))));
            if let Some(thresholds) = self.thresholds(query.alert.as_ref(), table.worst) {
                properties.extend([
                    ("thresholds", thresholds),
                    ("color", json!({"mode": "thresholds"})),
                    ("custom.cellOptions", json!({"type": "gauge"})),
                ]);
            }
            let name = if table.queries.len() > 1 { format!("Value #{letter}") } else { "Value".to_owned() };
            column(&name, properties)
        });
        labels.chain(values).collect()
    }
}

/// A stat for each panel that has a current value. They share the first row.
fn current_values(panels: &[Panel]) -> Vec<Panel> {
    let count = panels.iter().filter(|panel| panel.current.is_some()).count();
    let width = Some(COLUMNS / count.clamp(1, CURRENT_VALUES_PER_ROW) as u8);
    let stat = |panel: &Panel| {
        let Current { title, of } = panel.current.clone()?;
        let first = panel.queries.first()?;
        let function = match of {
            Reduction::Min | Reduction::Up => "min",
            Reduction::Max => "max",
            Reduction::Sum => "sum",
        };
        // The line break ends a PromQL comment at the end of the expression, which would otherwise swallow
        // the parenthesis.
        let expr = format!("{function}({}\n)", first.expr.trim_end());
        let queries = vec![Query { expr, legend: String::new(), unit: None, alert: None }];
        let description =
            format!("The {function} of the series in the panel “{}”, at the end of the range.", panel.title);
        Some(Panel { title, description, kind: PanelKind::Stat, width, queries, ..panel.clone() })
    };
    panels.iter().filter_map(stat).collect()
}

fn data_source() -> Value {
    json!({"type": "prometheus"})
}

/// The JSON of a dashboard variable. It offers the values of its label among the series of `selector` that
/// match the `earlier` variables.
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
        // Grafana's codes for "refresh when the time range changes" and "sort alphabetically".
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
    let height = |panel: &Panel| match panel.kind {
        PanelKind::Stat if panel.current.is_some() => 3,
        PanelKind::Stat => 4,
        _ => 8,
    };
    let mut positions = Vec::new();
    let mut rest = panels;
    let mut y = 0;
    while !rest.is_empty() {
        let fits = |count: &usize| rest[..*count].iter().map(width).sum::<u32>() <= COLUMNS.into();
        let row;
        (row, rest) = rest.split_at((1..=rest.len()).take_while(fits).last().unwrap_or(1));
        let h = row.iter().map(height).max().unwrap_or(0);
        let mut x = 0;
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
            // The last value of a range query would also show series that have ended, and series that were in a `topk` only once.
            "instant": !is_chart,
            "range": is_chart,
            "format": if panel.kind == PanelKind::Table { "table" } else { "time_series" },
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
        // The UI applies this reduction, so that links and new rules get the plain query.
        "trefoilValue": if is_chart { json!(panel.worst) } else { json!("current") },
    })
}

fn kind_and_options(panel: &Panel) -> (&'static str, Value) {
    let newest = json!({"calcs": ["lastNotNull"]});
    let has_names = panel.queries.iter().any(|query| !query.legend.is_empty());
    match panel.kind {
        PanelKind::Timeseries => {
            let legend = json!({"showLegend": has_names, "displayMode": "list", "placement": "bottom", "calcs": ["lastNotNull"]});
            ("timeseries", json!({"legend": legend, "tooltip": {"mode": "multi", "sort": "desc"}}))
        }
        PanelKind::Stat => {
            let text = if has_names { "value_and_name" } else { "value" };
            (
                "stat",
                json!({"reduceOptions": newest, "colorMode": "none", "graphMode": "none", "textMode": text, "text": {"valueSize": 30}}),
            )
        }
        PanelKind::Table => {
            let first = panel.queries.first().map(|query| &query.legend);
            ("table", json!({"sortBy": [{"displayName": first, "desc": true}]}))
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
            let (mode, opacity) = if panel.stacked { ("normal", 50) } else { ("none", 4) };
            defaults["custom"] =
                json!({"axisSoftMin": 0, "lineWidth": 2, "fillOpacity": opacity, "stacking": {"mode": mode}});
            // This is a soft limit, because a share can exceed 1, for example a container's usage relative to its request.
            if unit == "percentunit" {
                defaults["custom"]["axisSoftMax"] = 1.into();
            }
        }
        PanelKind::Stat | PanelKind::Bargauge | PanelKind::Table => {
            // Grafana's default colours would call every value above 80 an error.
            defaults["color"] = json!({"mode": "fixed", "fixedColor": "blue"});
            defaults["min"] = 0.into();
            if unit == "percentunit" {
                defaults["max"] = 1.into();
            }
            if unit == "percentunit" && panel.kind == PanelKind::Stat {
                defaults["decimals"] = 1.into();
            }
        }
    }
    defaults
}
