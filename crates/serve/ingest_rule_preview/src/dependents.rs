//! Finds the dashboards, rules and SLOs whose queries would return different data under the previewed ingest
//! rules.
//!
//! `find` collects the queries of the rule groups (`queries_of`) and dashboards (`dashboard::queries`). For
//! each query, `worst_finding` extracts its selectors with the labels that it needs from them
//! (`variables::selectors`). `effect::compare` then checks each selector against the *trial*, which holds the
//! results of running the ingest rules on stored data. Queries that cannot be parsed or checked in time are
//! listed as unanalysed.

mod awaited;
mod dashboard;
mod effect;
mod needs;
mod outside;
mod selectors;
mod spans;
mod templates;
mod variables;

pub use spans::resource_matchers;

use crate::Preview;
use crate::example::shortened;
use crate::trial::Trial;
use base::{Error, Lease, Result};
use dashboards::{Entry, TenantDashboards};
use effect::{Effect, Finding};
use futures_util::stream::{self, StreamExt as _};
use model::{BoxFuture, Signal};
use needs::Needs;
use query::join::Language;
use rules::group::Group;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;
use tokio::time::{Instant, timeout_at};

const AFFECTED_MAX: usize = 200;
const UNANALYZED_MAX: usize = 20;
const DASHBOARDS_AT_ONCE: usize = 4;

/// Memory of a parsed dashboard, as a multiple of its text.
const PARSED_FACTOR: u64 = 16;

/// Metric that one rule of each SLO records.
const SLO_TARGET: &str = "slo:target:ratio";

#[derive(Default, Serialize)]
pub struct Dependents {
    checked_queries: usize,
    unanalyzed_queries: usize,
    affected_queries: usize,
    unanalyzed: Vec<Item>,
    affected: Vec<Item>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Slo,
    AlertingRule,
    RecordingRule,
    Dashboard,
}

/// Where a query is defined.
#[derive(Clone, PartialEq, Serialize)]
struct Place {
    kind: Kind,
    name: String,
    /// Name of the dashboard's document, or namespace of the group.
    location: String,
    /// Title of the panel, or name of the group.
    part: String,
}

#[derive(Serialize)]
struct Item {
    #[serde(flatten)]
    place: Place,
    query: String,
    effect: Effect,
    labels: BTreeSet<String>,
    reason: String,
}

#[derive(Clone)]
struct Query {
    place: Place,
    text: String,
    /// `None` if the dashboard does not name the type of the data source.
    language: Option<Language>,
    /// Current values of the dashboard's variables; `None` in a rule, where `$` has no meaning.
    variables: Option<Arc<BTreeMap<String, String>>>,
    /// Labels of the result that are used: all in a rule, and those of the legend in a panel.
    result: Needs,
}

struct Finder<'a> {
    preview: &'a Preview,
    trial: &'a Arc<Trial>,
    deadline: Instant,
    found: Dependents,
}

/// Checks the rule groups of `preview`, and then its dashboards.
pub async fn find(preview: &Preview, trial: &Arc<Trial>, warnings: &mut Vec<String>) -> Result<Dependents> {
    let mut finder =
        Finder { preview, trial, deadline: preview.step_deadline(), found: Dependents::default() };
    for group in &preview.groups {
        if group.source_tenants.is_empty() || group.source_tenants.contains(&preview.tenant) {
            finder.check(queries_of(group)).await;
        }
    }
    if let Some(dashboards) = &preview.dashboards
        && let Err(error) = finder.check_dashboards(dashboards).await
    {
        warnings.push(format!("Not all dashboards were checked: {error}"));
    }
    if preview.signal.has_events() && !trial.has_all_rows() && finder.found.checked_queries > 0 {
        warnings.push(
            "Dashboards and rules were checked against a sample of the data, so queries for rare \
             data may be missing."
                .to_owned(),
        );
    }
    match outside::warnings(preview, trial, &finder.found).await {
        Ok(of_readers) => warnings.extend(of_readers),
        Err(error) => warnings.push(format!("The recorded reads were not checked: {error}")),
    }
    Ok(finder.found)
}

fn queries_of(group: &Group) -> Vec<Query> {
    let targets = group.rules.iter().filter(|rule| rule.definition.record == SLO_TARGET);
    let slos: HashSet<_> = targets.filter_map(|rule| rule.definition.labels.get("slo")).collect();
    let queries = group.rules.iter().flat_map(|rule| {
        let (kind, name) = match rule.definition.labels.get("slo").filter(|name| slos.contains(name)) {
            Some(name) => (Kind::Slo, name.clone()),
            None if rule.definition.is_alert() => (Kind::AlertingRule, rule.definition.alert.clone()),
            None => (Kind::RecordingRule, rule.definition.record.clone()),
        };
        let place = Place { kind, name, location: group.key.namespace.clone(), part: group.key.name.clone() };
        let expression = Query {
            place: place.clone(),
            text: rule.expression.text.clone(),
            language: Some(rule.expression.language()),
            variables: None,
            result: Needs::all(),
        };
        let texts = rule.definition.labels.values().chain(rule.definition.annotations.values());
        let in_templates =
            texts.filter(move |_| rule.definition.is_alert()).flat_map(|text| templates::queries(text));
        std::iter::once(expression).chain(in_templates.map(move |text| Query {
            place: place.clone(),
            text,
            language: None,
            variables: Some(Arc::default()),
            result: Needs::all(),
        }))
    });
    queries.collect()
}

/// Parses `text` as a query of a dashboard with variables, and as the template of an alert. For fuzzing.
pub fn parse_untrusted_query(text: &str) {
    let (name, location, part) = Default::default();
    let place = Place { kind: Kind::Dashboard, name, location, part };
    let query = Query {
        place,
        text: text.to_owned(),
        language: None,
        variables: Some(Arc::default()),
        result: Needs::all(),
    };
    templates::queries(text);
    for selector in variables::selectors(&query, Signal::Sample).unwrap_or_default() {
        let _ = spans::behind_span_metric(&selector);
    }
}

fn out_of_time() -> Error {
    Error::unavailable("the time of the preview has run out")
}

fn read_dashboard<'a>(
    preview: &'a Preview,
    dashboards: &'a TenantDashboards,
    entry: Arc<Entry>,
) -> BoxFuture<'a, Result<(Vec<Query>, Lease)>> {
    Box::pin(async move {
        let document = dashboards.read_listed(dashboards::Kind::Dashboard, &entry).await?;
        let content = document.map_or("{}".into(), |document| document.content);
        let lease = preview.memory.lease(content.len() as u64 * PARSED_FACTOR)?;
        Ok((preview.pool.run(move || dashboard::queries(&entry, &content)).await??, lease))
    })
}

impl Finder<'_> {
    /// Checks all dashboards that can be read, and returns the first error.
    async fn check_dashboards(&mut self, dashboards: &TenantDashboards) -> Result<()> {
        let preview = self.preview;
        let deadline = self.deadline;
        let mut result = Ok(());
        let entries = timeout_at(deadline, dashboards.list(dashboards::Kind::Dashboard))
            .await
            .map_err(|_| out_of_time())??;
        let read = |entry: Arc<Entry>| read_dashboard(preview, dashboards, entry);
        let mut reads = stream::iter(entries).map(read).buffered(DASHBOARDS_AT_ONCE);
        while let Some(read) = timeout_at(deadline, reads.next()).await.map_err(|_| out_of_time())? {
            match read {
                Ok((queries, _lease)) => self.check(queries).await,
                Err(error) => result = result.and(Err(error)),
            }
        }
        result
    }

    async fn check(&mut self, queries: Vec<Query>) {
        for query in queries {
            let result = if Instant::now() < self.deadline {
                timeout_at(self.deadline, self.worst_finding(query.clone())).await.ok()
            } else {
                None
            };
            self.found.add(query, result.unwrap_or_else(|| Err(out_of_time())));
        }
    }

    /// Returns the most severe effect of the ingest rules on any selector of `query`, or `None` if it is not
    /// affected.
    async fn worst_finding(&self, query: Query) -> Result<Option<Finding>> {
        let trial = self.trial.clone();
        // Span metrics weight the sampled spans to make up for the dropped ones, so sampling rules alone do
        // not affect them.
        let follows_span_metrics = self.preview.rules.iter().any(|rule| rule.action != "sample");
        let compare = move || -> Result<Vec<_>> {
            let mut findings = Vec::new();
            let mut lacks_rows = false;
            for mut selector in variables::selectors(&query, trial.signal)? {
                if trial.signal.forms_traces() && follows_span_metrics {
                    selector = spans::behind_span_metric(&selector)?.unwrap_or(selector);
                }
                if selector.signal == trial.signal {
                    match effect::compare(&selector, &trial)? {
                        Some(finding) => findings.push((finding, selector.matchers)),
                        None => lacks_rows = lacks_rows || effect::lacks_rows(&selector, &trial)?,
                    }
                }
            }
            if findings.is_empty() && lacks_rows {
                return Err(Error::invalid(
                    "the preview has seen no line or span that it matches, and cannot tell what the rule would do to one",
                ));
            }
            Ok(findings)
        };
        let mut findings = self.preview.pool.run(compare).await??;
        for (finding, matchers) in &mut findings {
            if finding.ends {
                // The selector matches nothing in the trial any more. But it may also match streams that the
                // rules do not select, so the query loses all its data only if all its streams are in the
                // trial.
                let is_in_trial =
                    |stats: &model::StreamStats| self.trial.streams.contains_key(&stats.stream.labels);
                if self
                    .preview
                    .streams(matchers)
                    .await
                    .is_ok_and(|(streams, _)| streams.iter().all(is_in_trial))
                {
                    finding.effect = Effect::NoData;
                    break;
                }
            }
        }
        Ok(findings.into_iter().map(|(finding, _)| finding).min_by_key(|finding| finding.effect))
    }
}

impl Dependents {
    fn add(&mut self, Query { place, text, .. }: Query, result: Result<Option<Finding>>) {
        let query = shortened(&text);
        self.checked_queries += usize::from(result.is_ok());
        match result {
            Ok(None) => {}
            Ok(Some(finding)) => {
                let reason = finding.reason();
                let Finding { effect, labels, .. } = finding;
                // An SLO consists of several rules, but is listed only once.
                match self.affected.iter().position(|item| place.kind == Kind::Slo && item.place == place) {
                    Some(at) if self.affected[at].effect <= effect => return,
                    Some(at) => drop(self.affected.remove(at)),
                    None => self.affected_queries += 1,
                }
                let at = self
                    .affected
                    .partition_point(|item| (item.effect, item.place.kind) <= (effect, place.kind));
                self.affected.insert(at, Item { place, query, effect, labels, reason });
                self.affected.truncate(AFFECTED_MAX);
            }
            Err(_) if place.kind == Kind::Slo && self.unanalyzed.iter().any(|item| item.place == place) => {}
            Err(error) => {
                self.unanalyzed_queries += 1;
                let reason = shortened(&format!("The query was not checked: {error}"));
                self.unanalyzed.push(Item {
                    place,
                    query,
                    effect: Effect::Unknown,
                    labels: BTreeSet::new(),
                    reason,
                });
                self.unanalyzed.truncate(UNANALYZED_MAX);
            }
        }
    }
}

#[cfg(test)]
mod tests;
