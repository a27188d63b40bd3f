//! Finds the integrations whose metrics a reader may see. It reads only indexes.

use crate::stored_names::variants_matcher;
use crate::{Catalog, Integration, StoredNames, query};
use base::unit::{DAY_NS, HOUR_NS};
use base::{ByteBudget, Result};
use limits::Limits;
use model::{
    Completeness, MatchOp, Matcher, OwnStream, PerSignal, Select, Signal, StreamQuery, Tenant, TimeRange,
};
use promql_syntax::ast::METRIC_NAME;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Time for which a program stays recognised after its last sample. Its dashboard is needed most when it is down.
const LOOKBACK_NS: i64 = 7 * DAY_NS;
/// How far into the future samples still count, to allow for senders whose clocks are ahead.
const AHEAD_NS: i64 = HOUR_NS;

/// Any one of these labels shows that a service sends data.
const SERVICE_LABELS: [(Signal, &str); 4] = [
    (Signal::Sample, "job"),
    (Signal::Sample, "service"),
    (Signal::Line, "service_name"),
    (Signal::Span, "resource.service.name"),
];

/// The data of one tenant, as one reader sees it.
#[derive(Clone)]
pub struct Recogniser {
    /// The stores, under the policy of the reader.
    pub stores: PerSignal<Arc<dyn Select>>,
    pub tenant: Tenant,
    pub limits: Arc<Limits>,
    pub now_ns: i64,
    pub memory: ByteBudget,
    pub completeness: Completeness,
}

impl Recogniser {
    /// The recognised integrations of `catalog`. One read of the metric names decides all selectors that
    /// consist only of a name.
    ///
    /// # Errors
    /// Errors of the store.
    pub async fn recognised<'a>(&self, catalog: &'a Catalog) -> Result<Vec<&'a Integration>> {
        let matcher = catalog.recognising_names().get_or_init(|| {
            variants_matcher(&catalog.iter().flat_map(Integration::recognising_names).collect()).ok()
        });
        // Without the matcher, which may be too large for a regular expression, all names are read.
        let stored = self.names(Vec::from_iter(matcher.clone())).await?;
        let mut recognised = Vec::new();
        let has_services = self.has_services().await?;
        for integration in catalog.iter().collect::<Vec<_>>() {
            if (integration.for_all_services && has_services)
                || self.selector_among(integration, &stored).await?.is_some()
            {
                recognised.push(integration);
            }
        }
        Ok(recognised)
    }

    /// The Grafana JSON of the dashboard of `integration`, if it has one and is recognised.
    ///
    /// # Errors
    /// Errors of the store.
    pub async fn dashboard(&self, integration: &Integration) -> Result<Option<serde_json::Value>> {
        let written = integration.metric_names();
        let stored = self.variants(&written).await?;
        let selector = self.selector_among(integration, &stored).await?;
        Ok(selector
            .and_then(|selector| integration.grafana_json(selector, &StoredNames::new(&written, &stored))))
    }

    /// The stored names of the metrics that `integration` reads.
    ///
    /// # Errors
    /// Errors of the store.
    pub async fn stored_names(&self, integration: &Integration) -> Result<StoredNames> {
        let written = integration.metric_names();
        Ok(StoredNames::new(&written, &self.variants(&written).await?))
    }

    /// Returns the first selector of `integration` that matches a series. `stored` has the stored variants of the selectors' metric names.
    async fn selector_among<'a>(
        &self,
        integration: &'a Integration,
        stored: &[String],
    ) -> Result<Option<&'a str>> {
        let names = StoredNames::new(&integration.recognising_names(), stored);
        for text in &integration.recognised_by {
            let mut matchers = promql_syntax::parse_selector(text)?;
            // The store is queried only for a selector without a metric name, or with further matchers on a
            // metric that exists.
            let has_series = match query::metric_names(text).first().map(|name| names.get(name)) {
                None => !self.names(matchers).await?.is_empty(),
                Some(name) if !stored.iter().any(|known| known == name) => false,
                Some(_) if matchers.len() == 1 => true,
                Some(name) => {
                    matchers.retain(|matcher| matcher.name != METRIC_NAME);
                    matchers.push(Matcher::new(METRIC_NAME, MatchOp::Equal, name)?);
                    !self.names(matchers).await?.is_empty()
                }
            };
            if has_series {
                return Ok(Some(text));
            }
        }
        Ok(None)
    }

    async fn variants(&self, written: &BTreeSet<String>) -> Result<Vec<String>> {
        self.names(Vec::from_iter(variants_matcher(written).ok())).await
    }

    async fn has_services(&self) -> Result<bool> {
        for (signal, label) in SERVICE_LABELS {
            let mut names = self.values(signal, label, Vec::new()).await?;
            // The server writes the history of alerts into the logs of each tenant with rules.
            names.retain(|name| {
                !signal.has_own_streams()
                    || OwnStream::ALL.iter().all(|own| own.labels().get(label) != Some(name.as_str()))
            });
            if !names.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The names of the metrics with a series that matches.
    async fn names(&self, matchers: Vec<Matcher>) -> Result<Vec<String>> {
        self.values(Signal::Sample, METRIC_NAME, matchers).await
    }

    async fn values(
        &self,
        signal: Signal,
        label: &'static str,
        matchers: Vec<Matcher>,
    ) -> Result<Vec<String>> {
        let lookback_ns = match self.limits.max_query_lookback.ns() {
            0 => LOOKBACK_NS,
            limit_ns => limit_ns.min(LOOKBACK_NS),
        };
        let range =
            TimeRange::new(self.now_ns.saturating_sub(lookback_ns), self.now_ns.saturating_add(AHEAD_NS));
        let query = StreamQuery {
            matchers,
            completeness: self.completeness.clone(),
            ..StreamQuery::new(self.tenant.clone(), signal, range, self.memory.clone())
        };
        self.stores[signal].label_values(query, label).await
    }
}

impl Integration {
    fn recognising_names(&self) -> BTreeSet<String> {
        self.recognised_by.iter().flat_map(|selector| query::metric_names(selector)).collect()
    }

    /// The names of all metrics in the selectors, panels and alerts.
    fn metric_names(&self) -> BTreeSet<String> {
        let panels = self.dashboard.iter().flat_map(|dashboard| &dashboard.panels);
        let queries = panels.flat_map(|panel| &panel.queries).map(|query| &query.expr);
        let texts = queries.chain(self.alerts.iter().map(|alert| &alert.expr)).chain(&self.recognised_by);
        texts.flat_map(|text| query::metric_names(text)).collect()
    }
}
