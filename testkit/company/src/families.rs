//! Reads the table of metrics in `families.txt`, which also explains its format.

use crate::expand;

/// Mean of the durations in histograms, which are distributed exponentially.
const MEAN_S: f64 = 0.08;

/// The things of which each has one series of a family.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Scope {
    Cluster,
    Host,
    Namespace,
    Service,
    ReplicaSet,
    Pod,
    Container,
    Route,
    FailingRoute,
    Connection,
    /// A service as the first one of a trace.
    Entry,
}

/// The way in which a value changes.
#[derive(Clone, Copy, Debug)]
pub enum Shape {
    /// Grows by about this much each second.
    Counter(f64),
    /// Varies around this value.
    Gauge(f64),
    Constant(f64),
}

/// One series for each thing of a scope.
#[derive(Clone, Debug)]
pub struct Family {
    pub scope: Scope,
    /// Sorted by name. Values may have variables, such as `$pod`.
    pub labels: Vec<(String, String)>,
    pub shape: Shape,
    /// Families with the same number vary together, as the series of a histogram must.
    pub noise: u64,
    pub is_essential: bool,
}

impl Scope {
    const NAMES: [(&str, Self); 11] = [
        ("cluster", Self::Cluster),
        ("host", Self::Host),
        ("namespace", Self::Namespace),
        ("service", Self::Service),
        ("replicaset", Self::ReplicaSet),
        ("pod", Self::Pod),
        ("container", Self::Container),
        ("route", Self::Route),
        ("failing-route", Self::FailingRoute),
        ("connection", Self::Connection),
        ("entry", Self::Entry),
    ];

    pub fn all() -> impl Iterator<Item = Self> {
        Self::NAMES.into_iter().map(|(_, scope)| scope)
    }

    /// Whether a server derives these series from spans.
    pub fn is_span_metric(self) -> bool {
        matches!(self, Self::Route | Self::FailingRoute | Self::Connection | Self::Entry)
    }
}

/// All families of the table.
pub fn all() -> Vec<Family> {
    let mut families = Vec::new();
    let mut section = "";
    for line in include_str!("families.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        if line.starts_with('[') {
            section = line.trim_matches(['[', ']']);
            continue;
        }
        for row in expand(line) {
            let parsed = parse(section, &row, families.len() as u64);
            families.extend(parsed.unwrap_or_else(|| panic!("families.txt has a wrong row: {row}")));
        }
    }
    families
}

/// The family of a row without choices, or those of a histogram.
fn parse(section: &str, row: &str, noise: u64) -> Option<Vec<Family>> {
    let mut shared = section.split_whitespace();
    let mut words = row.trim_start_matches('*').split_whitespace();
    let scope_name = shared.next()?;
    let (_, scope) = Scope::NAMES.into_iter().find(|(name, _)| *name == scope_name)?;
    let name = words.next()?;
    let kind = words.next()?;
    let value = words.next()?.parse::<f64>().ok()?;
    let bounds = if kind == "histogram" { words.next()? } else { "" };
    let labels: Vec<_> = shared.chain(words).map(|label| label.split_once('=')).collect::<Option<_>>()?;
    let family = |suffix: &str, bound: Option<&str>, shape| {
        let name = format!("{name}{suffix}");
        let all = labels
            .iter()
            .copied()
            .chain([("__name__", name.as_str())])
            .chain(bound.map(|bound| ("le", bound)));
        let mut labels: Vec<_> = all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        labels.sort();
        Family { scope, labels, shape, noise, is_essential: row.starts_with('*') }
    };
    let shape = match kind {
        "counter" => Shape::Counter(value),
        "gauge" => Shape::Gauge(value),
        "constant" => Shape::Constant(value),
        "histogram" => {
            let mut families = vec![
                family("_count", None, Shape::Counter(value)),
                family("_sum", None, Shape::Counter(value * MEAN_S)),
            ];
            for bound in bounds.split(',').chain(["+Inf"]) {
                let share = 1.0 - (-bound.parse::<f64>().ok()? / MEAN_S).exp();
                families.push(family("_bucket", Some(bound), Shape::Counter(value * share)));
            }
            return Some(families);
        }
        _ => return None,
    };
    Some(vec![family("", None, shape)])
}
