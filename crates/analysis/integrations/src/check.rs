//! Checks a file for problems that its types do not rule out. Each problem names its location and its fix.

use crate::Integration;
use crate::dashboard::COLUMNS;
use crate::file::{Alert, Dashboard, Panel, PanelKind};
use crate::query::{self, THRESHOLD, TIME_VARIABLES};
use promql_syntax::ast::{Expr, Modifiers, ValueType};
use std::collections::BTreeSet;
use std::fmt::Display;

/// The value of `integrations.enable_alerts` that stands for all names.
pub const ALL: &str = "all";

/// Longest name. With its prefix, the uid of the dashboard has the 40 characters that Grafana allows.
const NAME_CHARS_MAX: usize = 28;
const SELECTORS_MAX: usize = 10;
const VARIABLES_MAX: usize = 10;
const PANELS_MAX: usize = 60;
/// Maximum number of queries of a panel: one for each letter from A to Z.
const QUERIES_MAX: usize = 26;
const ALERTS_MAX: usize = 50;

pub fn problems(integration: &Integration) -> Vec<String> {
    let mut problems = Problems::default();
    let Integration { name, title, recognised_by, dashboard, alerts, .. } = integration;
    let is_in_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if name.is_empty() || name.len() > NAME_CHARS_MAX || !name.chars().all(is_in_name) || name == ALL {
        let rule =
            format!("1 to {NAME_CHARS_MAX} lower-case letters, digits and hyphens, other than {ALL:?}");
        problems.add("the name", format!("{name:?} must be {rule}; rename the file"));
    }
    problems.require_text("title", title);
    // A dashboard needs a selector, and so do alerts unless they apply to all services.
    let needs_selector = dashboard.is_some() || !(alerts.is_empty() || integration.for_all_services);
    problems.count("recognised_by", recognised_by.len(), usize::from(needs_selector), SELECTORS_MAX);
    for (at, selector) in recognised_by.iter().enumerate() {
        problems.selector(&format!("recognised_by[{at}]"), selector);
    }
    if let Some(dashboard) = dashboard {
        problems.dashboard(dashboard, alerts);
    }
    problems.count("alerts", alerts.len(), 0, ALERTS_MAX);
    let mut names = BTreeSet::new();
    for (at, alert) in alerts.iter().enumerate() {
        let place = format!("alerts[{at}] ({})", alert.name);
        if !names.insert(&alert.name) {
            problems.add(&place, "an earlier alert has the same name; rename one");
        }
        problems.alert(&place, alert);
    }
    problems.0
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

#[derive(Default)]
struct Problems(Vec<String>);

impl Problems {
    fn add(&mut self, place: &str, problem: impl Display) {
        self.0.push(format!("{place}: {problem}"));
    }

    fn require_text(&mut self, place: &str, text: &str) {
        if text.trim().is_empty() {
            self.add(place, "it is empty; write a text");
        }
    }

    fn require_identifier(&mut self, place: &str, name: &str) {
        if !is_identifier(name) {
            self.add(
                place,
                format!("{name:?} must begin with a letter, and have only letters, digits and underscores"),
            );
        }
    }

    fn count(&mut self, place: &str, count: usize, min: usize, max: usize) {
        if count < min {
            self.add(place, "the list is empty; add an entry");
        } else if count > max {
            self.add(place, format!("the list has {count} entries, but the limit is {max}; remove some"));
        }
    }

    fn selector(&mut self, place: &str, text: &str) {
        match promql_syntax::parse(text) {
            Ok(Expr::Selector(selector)) if selector.modifiers == Modifiers::default() => {}
            Ok(_) => self.add(place, format!("{text:?} is no series selector; write one such as redis_up")),
            Err(error) => self.add(place, error),
        }
    }

    /// Checks a query that may refer to `variables`.
    fn query(&mut self, place: &str, text: &str, variables: &[&str], fix: &str) {
        match query::references(text).find(|(_, name)| !variables.contains(name)) {
            Some((_, name)) => self.add(place, format!("the variable ${name} does not exist here; {fix}")),
            None => match query::parse(text).map(|expr| expr.value_type()) {
                Ok(ValueType::Vector | ValueType::Scalar) => {}
                Ok(other) => {
                    self.add(
                        place,
                        format!("it gives a {}; make it an instant vector", other.documented_name()),
                    );
                }
                Err(error) => self.add(place, error),
            },
        }
    }

    fn dashboard(&mut self, Dashboard { variables, panels }: &Dashboard, alerts: &[Alert]) {
        self.count("dashboard.variables", variables.len(), 0, VARIABLES_MAX);
        let mut names = Vec::from(TIME_VARIABLES.map(|(name, _)| name));
        for (at, variable) in variables.iter().enumerate() {
            let place = format!("dashboard.variables[{at}]");
            self.require_identifier(&place, &variable.label);
            if names.contains(&variable.label.as_str()) || variable.label == THRESHOLD {
                self.add(&place, format!("the name {:?} is taken; remove this variable", variable.label));
            }
            names.push(&variable.label);
        }
        self.count("dashboard.panels", panels.len(), 1, PANELS_MAX);
        for (at, panel) in panels.iter().enumerate() {
            let place = format!("dashboard.panels[{at}] ({})", panel.title);
            self.panel(&place, panel, &names);
            for name in panel.queries.iter().flat_map(|query| &query.alert).chain(&panel.alert) {
                if !alerts.iter().any(|alert| alert.name == *name && alert.threshold.is_some()) {
                    self.add(
                        &place,
                        format!("no alert {name:?} has a threshold; name one of this file that has"),
                    );
                }
            }
        }
    }

    fn panel(&mut self, place: &str, panel: &Panel, variables: &[&str]) {
        self.require_text(&format!("{place}: title"), &panel.title);
        self.require_text(&format!("{place}: when_empty"), &panel.when_empty);
        if let Some(width) = panel.width.filter(|width| !(1..=COLUMNS).contains(width)) {
            self.add(place, format!("the width is {width}; choose one from 1 to {COLUMNS}"));
        }
        let has_columns = panel.queries.iter().any(|query| query.unit.is_some() || query.alert.is_some());
        if has_columns && panel.kind != PanelKind::Table {
            self.add(place, "only the queries of a table have a unit or an alert; move it to the panel");
        }
        self.count(&format!("{place}: queries"), panel.queries.len(), 1, QUERIES_MAX);
        let fix = format!("add it to dashboard.variables, or use one of ${}", variables.join(", $"));
        for (at, query) in panel.queries.iter().enumerate() {
            self.query(&format!("{place}: queries[{at}]"), &query.expr, variables, &fix);
        }
    }

    fn alert(&mut self, place: &str, alert: &Alert) {
        self.require_identifier(place, &alert.name);
        for (key, text) in
            [("title", &alert.title), ("severity", &alert.severity), ("summary", &alert.summary)]
        {
            self.require_text(&format!("{place}: {key}"), text);
        }
        let fix = "an alert has only $threshold, so write a value such as 5m";
        self.query(&format!("{place}: expr"), &alert.expr, &[THRESHOLD], fix);
        let refers = |text: &String| query::references(text).any(|(_, name)| name == THRESHOLD);
        match &alert.threshold {
            None if [&alert.expr, &alert.summary, &alert.description].into_iter().any(refers) => {
                self.add(place, "it uses $threshold, but has none; add threshold with a title and a default");
            }
            Some(_) if !refers(&alert.expr) => {
                self.add(
                    place,
                    "it has a threshold that expr does not use; write $threshold there, or remove it",
                );
            }
            Some(threshold) if !threshold.default.is_finite() => {
                self.add(
                    place,
                    format!("the default threshold is {}; write a finite number", threshold.default),
                );
            }
            _ => {}
        }
        if alert.pending_period.ns() < 0 {
            self.add(
                place,
                format!("for is {}; write a duration that is not negative", alert.pending_period),
            );
        }
        for (at, selector) in alert.covered_by.iter().enumerate() {
            self.selector(&format!("{place}: covered_by[{at}]"), selector);
        }
    }
}
