//! Finds counters and histograms that no integration defines, but that look like request metrics.

use super::{Inventory, note_unexamined, stem};
use crate::context::Context;
use base::Result;
use integrations::meanings::{Histogram, Requests, Selector};
use model::{MatchOp, Matcher};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of these counters and histograms that are read.
const COUNTERS_MAX: usize = 10;

/// Words in the names of metrics about requests.
const REQUEST_WORDS: [&str; 6] = ["request", "requests", "response", "responses", "http", "rpc"];
/// Words that rule a metric out, because it measures outgoing calls, a subset of the requests, or sizes.
const OTHER_WORDS: [&str; 23] = [
    "client", "outbound", "outgoing", "upstream", "egress", "external", "remote", "db", "sql", "cache",
    "error", "errors", "failed", "failures", "retry", "retries", "dropped", "rejected", "bytes", "size",
    "wait", "queue", "admin",
];
/// Metric prefixes of proxies whose requests an integration already reads from another metric.
const PROXIES: [&str; 8] =
    ["istio_", "envoy_", "nginx_ingress_", "traefik_", "haproxy_", "caddy_", "coredns_", "route_"];

fn has_word(name: &str, words: &[&str]) -> bool {
    name.split(['_', '.']).any(|word| words.contains(&word))
}

/// Returns the duration histogram of which `name` is the `_count` series, if any.
fn own_histogram(name: &str) -> Option<Histogram> {
    Histogram::of_name(name.strip_suffix("_count")?)
}

/// Finds the duration histogram that belongs to the counter `name`, as `shop_request_duration_seconds` does
/// to `shop_requests_total`.
fn sibling_histogram(inventory: &Inventory, name: &str) -> Option<Histogram> {
    let plural = name.strip_suffix("_total")?;
    let starts = [plural.strip_suffix('s').unwrap_or(plural), plural];
    let stems = starts
        .into_iter()
        .flat_map(|start| ["_duration", "_latency", ""].map(|word| start.to_owned() + word));
    let mut names =
        stems.flat_map(|stem| ["seconds", "milliseconds", "ms"].map(|unit| format!("{stem}_{unit}")));
    Histogram::of_name(&names.find(|name| inventory.metrics.contains_key(&stem(&format!("{name}_sum"))))?)
}

/// Returns guessed meanings for the unknown request metrics, the most likely first.
pub async fn find(context: &Context<'_>, inventory: &Inventory) -> Result<Vec<Requests>> {
    let named: BTreeSet<String> = inventory.named_metrics.iter().map(|name| stem(name)).collect();
    let is_candidate = |name: &&String| {
        (name.ends_with("_total") || own_histogram(name).is_some())
            && !named.contains(&stem(name))
            && !has_word(name, &OTHER_WORDS)
            && !super::INFRASTRUCTURE.is_match(name)
&& !PROXIES.iter().any(|start| name.starts_with(start))
            // Recording rules repeat other metrics.
            && !name.contains(':')
    };
    let mut candidates: Vec<&String> = inventory.metrics.values().filter(is_candidate).collect();
    if candidates.is_empty() {
        return Ok(Vec::new());
    }
    let with_status = with_status(context, inventory).await;
    let with_status = context.optional("Custom request counters", with_status)?.unwrap_or_default();
    candidates.retain(|name| {
        with_status.contains(*name) || own_histogram(name).is_some() && has_word(name, &REQUEST_WORDS)
    });
    let meaning = |name: &String| {
        Requests::usual(
            Selector::of_name(name),
            own_histogram(name).or_else(|| sibling_histogram(inventory, name)),
        )
    };
    let mut meanings: Vec<Requests> = candidates.into_iter().map(meaning).collect();
    // `false` sorts first, so the preference is a request word in the name, then a status label, then a
    // duration.
    meanings.sort_by_key(|Requests { count, duration, .. }| {
        (!has_word(&count.name, &REQUEST_WORDS), !with_status.contains(&count.name), duration.is_none())
    });
    if meanings.len() > COUNTERS_MAX {
        note_unexamined(context, meanings[COUNTERS_MAX..].iter().map(|one| &*one.count.name));
        meanings.truncate(COUNTERS_MAX);
    }
    Ok(meanings)
}

/// Returns the counters that have a series with a success status. A counter of failures alone would show a
/// constant error rate of 100%.
async fn with_status(context: &Context<'_>, inventory: &Inventory) -> Result<BTreeSet<String>> {
    let mut found = BTreeSet::new();
    let mut values: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for matcher in inventory.meanings.statuses.iter().flat_map(|status| &status.succeeded) {
        values.entry(&matcher.name).or_default().push(&matcher.value);
    }
    let of_names = Matcher::new("__name__", MatchOp::Regex, ".+_(total|count)")?;
    for (label, values) in values {
        let status = Matcher::new(label, MatchOp::Regex, &format!("(?:{})", values.join(")|(?:")))?;
        found.extend(context.label_values("__name__", vec![of_names.clone(), status]).await?);
    }
    Ok(found)
}
