//! Counts the requests of all services over a short time, for alerts. Unlike a diagnosis, it makes no
//! guesses: it reads only metrics that an integration defines, never counts 4xx as a failure, and ignores
//! durations without a unit.

use crate::context::Context;
use crate::inventory::Inventory;
use crate::{Reader, Request, grid, logs, requests, spans};
use base::unit::MINUTE_NS;
use base::{Error, Result};
use diagnosis::observations::{Grid, Name, Requests, SpanKind};
use integrations::meanings::Source;
use model::service::ServiceId;
use model::{BoxFuture, MatchOp, Matcher, TimeRange};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

/// Length of the window whose streams identify the services. It is long so that an alert's labels do not
/// change when a failing service stops sending a signal.
const KNOWN_NS: i64 = 30 * MINUTE_NS;

/// Whether the messages that consumers handle count as requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Messages {
    Counted,
    Ignored,
}

/// The requests of a service, as one source counts them.
#[derive(Debug)]
pub struct ServiceRequests {
    pub service: ServiceId,
    /// `spans`, `logs`, or the selector of a metric.
    pub source: String,
    pub count: f64,
    pub failed: f64,
    /// Sum of the durations; NaN if they are unknown.
    pub seconds: f64,
}

impl Reader {
    /// Counts the requests in `range`. All metrics are read, because a proxy sees failures that the service
    /// behind it does not. Logs are read only for services whose spans and metrics show neither failures nor
    /// durations.
    ///
    /// # Errors
    /// Errors of the stores, and [`base::ErrorKind::Limit`] if any of the data exceeds a limit.
    pub fn service_requests(
        &self,
        range: TimeRange,
        messages: Messages,
    ) -> BoxFuture<'_, Result<Vec<ServiceRequests>>> {
        Box::pin(async move {
            let known = self.single_step(range.end_ns, KNOWN_NS);
            let context = self.single_step(range.end_ns, range.length_ns());
            let request =
                Request { range, environment: String::new(), namespace: String::new(), expected: Vec::new() };
            let inventory = Box::pin(Inventory::read_without_guesses(&known, &request)).await?;
            let mut sources = Box::pin(read_metrics_and_spans(&context, &inventory, messages)).await?;
            let is_telling =
                |one: &&Requests| grid::total(&one.failed) > 0.0 || grid::total(&one.seconds) > 0.0;
            let all = sources.iter().flat_map(|(_, requests)| requests);
            let told: BTreeSet<Name> = all.filter(is_telling).map(|one| one.service.clone()).collect();
            sources.push((
                "logs".to_owned(),
                Box::pin(logs::outcomes::read(&context, &inventory, &told)).await?,
            ));
            if let Some(partial) =
                [&known, &context].into_iter().find(|one| one.is_incomplete.load(Ordering::Relaxed))
            {
                return Err(Error::limit(format!(
                    "cannot count all requests: {}",
                    partial.notes().join(" ")
                )));
            }
            Ok(add_up(sources, &inventory))
        })
    }

    fn single_step(&self, end_ns: i64, step_ns: i64) -> Context<'_> {
        let grid = Grid { start_ns: end_ns - step_ns, step_ns, steps: 1 };
        let mut context = Context::new(self, grid, self.oldest_ns(), self.clock.now_ns());
        context.is_overview = true;
        context
    }
}

async fn read_metrics_and_spans(
    context: &Context<'_>,
    inventory: &Inventory,
    messages: Messages,
) -> Result<Vec<(String, Vec<Requests>)>> {
    let mut sources = Vec::new();
    let mut has_span_metrics = false;
    let no_consumers = [Matcher::new("span_kind", MatchOp::NotEqual, "SPAN_KIND_CONSUMER")?];
    for meaning in &inventory.meanings.requests {
        let source = meaning.count.to_string();
        let mut meaning = meaning.clone();
        if (meaning.source, messages) == (Source::Spans, Messages::Ignored) {
            meaning.count = meaning.count.and(&no_consumers);
        }
        let requests = requests::of_meaning(context, inventory, &meaning).await?;
        has_span_metrics |= meaning.source == Source::Spans && !requests.is_empty();
        sources.push((source, requests));
    }
    if !has_span_metrics {
        let is_request =
            |kind| kind == SpanKind::Server || (kind == SpanKind::Consumer && messages == Messages::Counted);
        sources.push(("spans".to_owned(), spans::read_requests(context, inventory, &is_request).await?));
    }
    Ok(sources)
}

/// Sums the operations of each service, separately for each source. Services without requests are left out.
fn add_up(sources: Vec<(String, Vec<Requests>)>, inventory: &Inventory) -> Vec<ServiceRequests> {
    let mut all = Vec::new();
    for (source, requests) in sources {
        let mut sums = BTreeMap::<Name, [f64; 3]>::new();
        for one in requests {
            let sum = sums.entry(one.service).or_insert([0.0, 0.0, f64::NAN]);
            grid::add(
                sum,
                &[&one.count, &one.failed, &one.seconds].map(|own| own.first().copied().unwrap_or(f64::NAN)),
            );
        }
        all.extend(sums.into_iter().filter(|(_, [count, ..])| *count > 0.0).map(
            |(name, [count, failed, seconds])| {
                let service = inventory.scope.services.identity(&name);
                ServiceRequests { service, source: source.clone(), count, failed, seconds }
            },
        ));
    }
    all
}
