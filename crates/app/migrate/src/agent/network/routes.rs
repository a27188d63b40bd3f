//! Reduces the graph of components to the routes that the agent needs.
//!
//! `Routes::new` bypasses the components that only pass data on (`without_links`), removes the steps that
//! lead to no server (`remove_ends`), and adjusts the conversions of metrics (`convert_samples`). It then
//! follows each source to find which signals reach which component.

use super::{Kind, Part};
use indexmap::IndexMap;
use model::{PerSignal, Signal};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Names of components for each signal.
type Next = PerSignal<Vec<String>>;

/// Routes that lead to servers.
pub struct Routes {
    /// Servers and steps that get the data of a source or step.
    pub next: BTreeMap<String, Next>,
    /// Steps to which sources send directly.
    pub entered: BTreeSet<String>,
    reached: BTreeSet<(String, Signal)>,
}

impl Routes {
    /// Computes the routes through `parts`, and adds any conversion steps that servers need.
    pub fn new(parts: &mut IndexMap<String, Part>) -> Self {
        let mut next: BTreeMap<String, Next> =
            parts.iter().map(|(name, part)| (name.clone(), without_links(parts, part))).collect();
        remove_ends(parts, &mut next);
        convert_samples(parts, &mut next);
        let mut routes = Self { next, entered: BTreeSet::new(), reached: BTreeSet::new() };
        for (name, part) in parts.iter().filter(|(_, part)| part.kind.is_source()) {
            let next = match part.kind {
                Kind::Lines(_) => PerSignal { logs: routes.fused(parts, name).1, ..PerSignal::default() },
                _ => routes.next[name].clone(),
            };
            routes.entered.extend(next.values().into_iter().flatten().cloned());
            for signal in part.kind.signals() {
                routes.follow(parts, name, *signal);
            }
        }
        routes
    }

    /// Whether data of a signal get to the component `name`.
    pub fn is_reached(&self, name: &str, signal: Signal) -> bool {
        self.reached.contains(&(name.to_owned(), signal))
    }

    /// Adds to `reached` every component that gets `signal` from `source`. A connector such as `spanmetrics`
    /// changes the signal on the way.
    fn follow(&mut self, parts: &IndexMap<String, Part>, source: &str, signal: Signal) {
        let mut open = vec![(source.to_owned(), signal)];
        while let Some((name, signal)) = open.pop() {
            let signal = match parts[&name].kind {
                Kind::Step("host_info" | "spanmetrics" | "servicegraph", _) => Signal::Sample,
                Kind::Step("spanlogs", _) => Signal::Line,
                _ => signal,
            };
            let found = self.next[&name][signal].iter().map(|next| (next.clone(), signal));
            open.extend(found.filter(|found| self.reached.insert(found.clone())));
        }
    }

    /// Returns the stages that all lines of `source` pass before their route branches, and the components that follow these
    /// stages.
    pub fn fused(&self, parts: &IndexMap<String, Part>, source: &str) -> (Vec<Value>, Vec<String>) {
        let mut stages = Vec::new();
        let mut next = &self.next[source].logs;
        let mut seen = BTreeSet::new();
        while let [only] = next.as_slice()
            && let Kind::Step("stages", Value::Array(own)) = &parts[only].kind
            && seen.insert(only)
        {
            stages.extend(own.iter().cloned());
            next = &self.next[only].logs;
        }
        (stages, next.clone())
    }
}

/// Returns the components to which `part` sends its data, following links to their targets. Unknown names are left out.
fn without_links(parts: &IndexMap<String, Part>, part: &Part) -> Next {
    PerSignal::new(|signal| {
        let mut found = Vec::new();
        let mut seen = BTreeSet::new();
        let mut open: Vec<&String> = part.next[signal].iter().rev().collect();
        while let Some(name) = open.pop() {
            match parts.get(name) {
                Some(_) if !seen.insert(name) => {}
                Some(Part { kind: Kind::Link, next }) => open.extend(next[signal].iter().rev()),
                Some(Part { kind: Kind::End, .. }) | None => {}
                Some(_) => found.push(name.clone()),
            }
        }
        found
    })
}

/// Removes steps that do not lead to any server.
fn remove_ends(parts: &IndexMap<String, Part>, next: &mut BTreeMap<String, Next>) {
    loop {
        let is_end = |(name, next): &(&String, &Next)| {
            matches!(parts[*name].kind, Kind::Step(..)) && next.values().iter().all(|names| names.is_empty())
        };
        let ends: BTreeSet<String> = next.iter().filter(is_end).map(|(name, _)| name.clone()).collect();
        let mut is_changed = false;
        for names in next.values_mut().flat_map(|next| next.values_mut()) {
            let before = names.len();
            names.retain(|name| !ends.contains(name));
            is_changed |= names.len() < before;
        }
        if !is_changed {
            return;
        }
    }
}

/// Adjusts the routes of components that emit Prometheus series: skips steps that would convert them to series again, and adds a
/// conversion for servers that accept only OTLP.
fn convert_samples(parts: &mut IndexMap<String, Part>, next: &mut BTreeMap<String, Next>) {
    let has_series = |kind: &Kind| {
        matches!(
            kind,
            Kind::Samples(_)
                | Kind::Monitors { .. }
                | Kind::Exporter(..)
                | Kind::Step("relabel" | "prometheus", _)
        )
    };
    let names: Vec<String> =
        parts.iter().filter(|(_, part)| has_series(&part.kind)).map(|(name, _)| name.clone()).collect();
    for name in names {
        let mut converted: Vec<String> = Vec::new();
        for to in next[&name].metrics.clone() {
            match &parts[&to].kind {
                Kind::Step("prometheus", _) => converted.extend(next[&to].metrics.clone()),
                Kind::Server(endpoints) if endpoints.iter().any(|endpoint| endpoint.needs_otlp()) => {
                    let step = format!("metrics for {to}");
                    let only = PerSignal { metrics: vec![to], ..PerSignal::default() };
                    next.insert(step.clone(), only.clone());
                    parts.insert(step.clone(), Part { kind: Kind::Step("otlp", Value::Null), next: only });
                    converted.push(step);
                }
                _ => converted.push(to),
            }
        }
        if let Some(next) = next.get_mut(&name) {
            next.metrics = converted;
        }
    }
}
