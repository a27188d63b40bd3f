//! Explanations of queries with joins: each joined query adds its leaves to those of the query around it.

use super::{Stores, check, check_range, joined_queries, metric_query};
use base::{ByteBudget, Result};
use limits::Limits;
use logql::run::explain::{ExplainedLeaf, ExplainedStage, Explanation};
use model::{BoxFuture, Estimate, ScanCounts, Selection, Signal, Tenant, TimeRange};
use promql::parse::ast::Expr as MetricExpr;
use promql::plan::joined_query;
use query_shared::eval::window::Steps;
use query_shared::join::{JoinScope, JoinedQuery, Language};
use std::sync::Arc;
use traceql::parse::ast::Expr as TraceExpr;

/// A joined query, by the kind of result that the outer query uses.
enum JoinedInput {
    /// The outer query uses its values to filter the rows in a time range.
    Values(JoinedQuery, TimeRange),
    /// The series of the query at the given steps.
    Series(JoinedQuery, Steps),
}

impl Stores {
    /// Adds the leaves of the queries that an explained LogQL query joins.
    ///
    /// # Errors
    /// Errors of these queries, except for errors that only rows can cause.
    pub fn explain_joins<'a>(
        &'a self,
        explanation: &'a mut Explanation,
        tenants: &'a [Tenant],
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            check(Language::LogQl, &explanation.query)?;
            let needs = values(Language::LogQl, &explanation.query, &explanation.leaves)?;
            let leaves = self.joined_leaves(needs, &scope(tenants, limits)).await?;
            explanation.leaves.extend(leaves);
            Ok(())
        })
    }

    /// Explains a query in PromQL or TraceQL that joins others, at `steps`. `None` if `text` is no such query.
    ///
    /// # Errors
    /// Errors of the queries, except for errors that only rows can cause.
    pub fn explain_other<'a>(
        &'a self,
        text: &'a str,
        steps: Steps,
        tenants: &'a [Tenant],
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<Option<Explanation>>> {
        Box::pin(async move {
            for language in [Language::PromQl, Language::TraceQl] {
                if joined_queries(language, text).unwrap_or_default().is_empty() {
                    continue;
                }
                check(language, text)?;
                let scope = scope(tenants, limits);
                let (mut leaves, needs) = self.leaves(language, text, steps, &scope).await?;
                leaves.extend(self.joined_leaves(needs, &scope).await?);
                let mut root = Vec::new();
                if language == Language::PromQl {
                    draw(&promql::parse(text)?, ("", ""), &mut root);
                }
                let cost = ScanCounts::from(&*scope.scan);
                return Ok(Some(Explanation {
                    query: text.to_owned(),
                    language: language.text(),
                    root,
                    leaves,
                    cost,
                }));
            }
            Ok(None)
        })
    }

    /// Returns the leaves of the joined queries, including the queries that these join in turn.
    async fn joined_leaves(
        &self,
        mut waiting: Vec<JoinedInput>,
        scope: &JoinScope<'_>,
    ) -> Result<Vec<ExplainedLeaf>> {
        waiting.reverse();
        let mut all = Vec::new();
        let mut direct_count = waiting.len();
        while let Some(need) = waiting.pop() {
            let (query, outer, steps, purpose) = match need {
                JoinedInput::Series(query, steps) => {
                    (query, TimeRange::new(steps.start_ns, steps.end_ns), steps, "series")
                }
                JoinedInput::Values(query, outer) => {
                    let range = query.range(outer);
                    let purpose = if query.is_by_trace { "trace ids" } else { "values" };
                    // The step does not affect what is read, and a single step is within any limit on the number of steps.
                    let start_ns = range.start_ns;
                    let end_ns = range.end_ns.saturating_sub(1);
                    let step_ns = end_ns.saturating_sub(start_ns).max(1);
                    (query, outer, Steps { start_ns, end_ns, step_ns }, purpose)
                }
            };
            // Only directly joined queries are checked. The ranges of nested joins include margins, which do
            // not count against the limits. `waiting` is a stack whose lowest `direct_count` entries are the
            // remaining direct joins, so the condition holds if one of these was just popped.
            if waiting.len() < direct_count {
                direct_count -= 1;
                check_range(&query, outer, scope.limits).map_err(|error| query.explain(&error))?;
            }
            let explained = self.leaves(query.language, &query.text, steps, scope).await;
            let (mut leaves, needs) = explained.map_err(|error| query.explain(&error))?;
            waiting.extend(needs.into_iter().rev());
            for leaf in &mut leaves {
                leaf.text = format!("joined {}: {}", query.language.text(), leaf.text);
                leaf.reads += &format!("; read first, for its {purpose}");
            }
            all.append(&mut leaves);
        }
        Ok(all)
    }

    /// Leaves of one query, and the queries that it joins.
    async fn leaves(
        &self,
        language: Language,
        text: &str,
        steps: Steps,
        scope: &JoinScope<'_>,
    ) -> Result<(Vec<ExplainedLeaf>, Vec<JoinedInput>)> {
        let leaves = match language {
            Language::PromQl => return self.sample_leaves(text, steps, scope).await,
            Language::TraceQl => self.span_leaves(text, steps, scope).await?,
            Language::LogQl => {
                let query = self.range_query(text, steps, scope, self.clock.now_ns());
                let limits = Limits { max_query_length: Default::default(), ..scope.limits.clone() };
                self.logs_within(scope).explain_range(&query, &limits).await?.leaves
            }
        };
        let needs = values(language, text, &leaves)?;
        Ok((leaves, needs))
    }

    async fn sample_leaves(
        &self,
        text: &str,
        steps: Steps,
        scope: &JoinScope<'_>,
    ) -> Result<(Vec<ExplainedLeaf>, Vec<JoinedInput>)> {
        let plan = promql::plan::plan(&metric_query(text, steps, scope)?)?;
        let mut leaves = Vec::new();
        for scan in plan.scans {
            let mut estimate = Estimate::default();
            for tenant in scope.tenants {
                let all = Selection::new(tenant.clone(), Signal::Sample, scan.range, scope.budget.clone());
                let selection = Selection { matchers: scan.matchers.clone(), ..all };
                estimate.add(&self.stores.metrics.estimate(selection).await?, false);
            }
            let matchers: Vec<String> = scan.matchers.iter().map(ToString::to_string).collect();
            let selector = format!("{{{}}}", matchers.join(", "));
            let work = scope.tenants.len() as u64;
            leaves.push(leaf(selector, scan.range, "samples", (work, estimate)));
        }
        Ok((
            leaves,
            plan.joined.into_iter().map(|scan| JoinedInput::Series(scan.query, scan.steps)).collect(),
        ))
    }

    async fn span_leaves(
        &self,
        text: &str,
        steps: Steps,
        scope: &JoinScope<'_>,
    ) -> Result<Vec<ExplainedLeaf>> {
        let expr = traceql::parse(text)?.expr;
        let pipelines = match &expr {
            TraceExpr::Spans(pipeline) => vec![pipeline],
            TraceExpr::Metrics(expr) => {
                traceql::run::aggregates(expr).into_iter().map(|aggregate| &aggregate.spans).collect()
            }
        };
        let range = TimeRange::new(steps.start_ns, steps.end_ns.saturating_add(1));
        let mut leaves = Vec::new();
        for pipeline in pipelines {
            let work = self.traces().estimate(pipeline, range, scope.tenants, scope.limits).await?;
            let reads = "columns of spans; whole traces only if a condition concerns several spans";
            let stages = traceql::run::explained_joins(pipeline)?.into_iter().map(|(text, is_in_store)| {
                let (done_by, why) = if is_in_store {
                    ("store", "only spans with its trace ids are read")
                } else {
                    ("engine", "the field of each span is looked up among its values")
                };
                ExplainedStage {
                    text,
                    done_by,
                    why: format!("join: its query is evaluated first, and {why}"),
                }
            });
            leaves.push(ExplainedLeaf {
                stages: stages.collect(),
                ..leaf(pipeline.to_string(), range, reads, work)
            });
        }
        Ok(leaves)
    }
}

/// Returns the joined queries that supply comparison values to the query `text`, whose leaves are `leaves`.
fn values(language: Language, text: &str, leaves: &[ExplainedLeaf]) -> Result<Vec<JoinedInput>> {
    let Some(range) = covered_range(leaves) else { return Ok(Vec::new()) };
    Ok(joined_queries(language, text)?.into_iter().map(|query| JoinedInput::Values(query, range)).collect())
}

/// Appends `expr` as a tree with one node per line. `prefix` is written before the line of `expr` itself, and
/// `inner_prefix` before the lines of its descendants.
fn draw(expr: &MetricExpr, (prefix, inner_prefix): (&str, &str), lines: &mut Vec<String>) {
    let (text, inner): (String, Vec<&MetricExpr>) = match expr {
        MetricExpr::Paren(paren) => return draw(&paren.expr, (prefix, inner_prefix), lines),
        MetricExpr::Call(call) if joined_query(call).is_none() => {
            (call.function.signature().name.to_owned(), call.args.iter().collect())
        }
        MetricExpr::Aggregation(aggregation) => {
            let grouping =
                aggregation.grouping.as_ref().map_or_else(String::new, logql::parse::grouping_text);
            let inner = aggregation.parameter.iter().chain([&aggregation.inner]);
            (format!("{}{grouping}", aggregation.op.text()), inner.collect())
        }
        MetricExpr::Binary(binary) => (binary.op.text().to_owned(), vec![&binary.left, &binary.right]),
        MetricExpr::Subquery(subquery) => ("subquery".to_owned(), vec![&subquery.expr]),
        _ => (expr.to_string(), Vec::new()),
    };
    lines.push(format!("{prefix}{text}"));
    for (at, expr) in inner.iter().enumerate() {
        let (branch, trunk) = if at + 1 == inner.len() { ("└─ ", "   ") } else { ("├─ ", "│  ") };
        draw(expr, (&format!("{inner_prefix}{branch}"), &format!("{inner_prefix}{trunk}")), lines);
    }
}

fn scope<'a>(tenants: &'a [Tenant], limits: &'a Limits) -> JoinScope<'a> {
    let budget = ByteBudget::new("query", limits.max_query_memory.0);
    JoinScope { tenants, limits, budget, scan: Arc::default() }
}

/// Time range from the start of the first leaf to the end of the last one.
fn covered_range(leaves: &[ExplainedLeaf]) -> Option<TimeRange> {
    let start_ns = leaves.iter().map(|leaf| leaf.start_ns).min()?;
    Some(TimeRange::new(start_ns, leaves.iter().map(|leaf| leaf.end_ns).max()?))
}

fn leaf(
    selector: String,
    range: TimeRange,
    reads: &str,
    (selections, estimate): (u64, Estimate),
) -> ExplainedLeaf {
    let TimeRange { start_ns, end_ns } = range;
    let text = selector.clone();
    let reads = reads.to_owned();
    ExplainedLeaf { text, selector, start_ns, end_ns, stages: Vec::new(), reads, selections, estimate }
}
