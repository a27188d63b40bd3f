//! Finds the traces that other signals point to, so that no link leads to a trace that sampling has removed.

use crate::sampling::survey::KeptTraces;
use base::{ByteBudget, Result};
use futures_util::StreamExt as _;
use model::sample::METRIC_NAME;
use model::span::TraceId;
use model::{
    DETECTED_LEVEL, MatchOp, Matcher, OwnStream, PerSignal, Predicate, Reduction, RowRef, Select, Selection,
    Signal, StreamQuery, Tenant, TimeRange,
};
use query_shared::join::trace_id;
use std::sync::Arc;

/// Levels of the lines whose traces are kept.
const ERROR_LEVELS: &str = "error|fatal|critical";

/// A search for the trace ids in the exemplars, error lines and alerts of a tenant.
pub struct References<'a> {
    pub stores: &'a PerSignal<Arc<dyn Select>>,
    pub tenant: &'a Tenant,
    pub range: TimeRange,
    /// Label of the exemplars of span metrics.
    pub exemplar_label: &'a str,
    pub budget: ByteBudget,
}

impl References<'_> {
    /// Adds the traces to `kept`. Returns false when there are too many.
    pub async fn add_to(&self, kept: &mut KeptTraces) -> Result<bool> {
        let errors = Predicate::Metadata(Matcher::new(DETECTED_LEVEL, MatchOp::Regex, ERROR_LEVELS)?);
        let errors = Selection { predicates: vec![errors], ..self.selection(Signal::Line) };
        let of_line = |row: &RowRef<'_>| self.in_labels(row).chain(trace_id::find(row.body)).collect();
        let alerts = vec![OwnStream::AlertHistory.matcher()?];
        let alerts = Selection { matchers: alerts, ..self.selection(Signal::Line) };
        Ok(self.add_exemplars(kept).await?
            && self.add(errors, kept, &of_line).await?
            && self.add(alerts, kept, &|row| in_json(row.body)).await?)
    }

    /// Reads one metric at a time, because the series of a whole tenant may not fit into the budget.
    async fn add_exemplars(&self, kept: &mut KeptTraces) -> Result<bool> {
        let series = StreamQuery::new(self.tenant.clone(), Signal::Sample, self.range, self.budget.clone());
        for name in self.stores.metrics.label_values(series, METRIC_NAME).await? {
            let selection = Selection {
                matchers: vec![Matcher::new(METRIC_NAME, MatchOp::Equal, &name)?],
                reduction: Some(Arc::new(Reduction::floats())),
                ..self.selection(Signal::Sample)
            };
            if !self.add(selection, kept, &|row| self.in_labels(row).collect()).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn add(
        &self,
        selection: Selection,
        kept: &mut KeptTraces,
        ids_of: &(dyn Fn(&RowRef<'_>) -> Vec<TraceId> + Sync),
    ) -> Result<bool> {
        let signal = selection.signal;
        let mut runs = self.stores[signal].select(selection);
        while let Some(run) = runs.next().await {
            let rows = run?.rows;
            // Exemplars are the only rows of metrics with ids, which are in their metadata.
            let may_have_ids = !signal.has_exemplars() || rows.as_ref().has_metadata();
            if may_have_ids && !rows.rows().flat_map(|row| ids_of(&row)).all(|id| kept.add(&id)) {
                return Ok(false);
            }
            tokio::task::consume_budget().await;
        }
        Ok(true)
    }

    fn selection(&self, signal: Signal) -> Selection {
        Selection::new(self.tenant.clone(), signal, self.range, self.budget.clone())
    }

    fn in_labels(&self, row: &RowRef<'_>) -> impl Iterator<Item = TraceId> {
        let holds_id = |name: &str| trace_id::LABELS.contains(&name) || name == self.exemplar_label;
        let ids = row.metadata.iter().filter(move |(name, _)| holds_id(name));
        ids.filter_map(|(_, text)| trace_id::parse(text.as_bytes()))
    }
}

/// Finds all full-length trace IDs in JSON. The text is split at every byte that is not a hexadecimal digit,
/// and not at word boundaries, because an ID may directly follow the letter of an escaped line break.
fn in_json(text: &[u8]) -> Vec<TraceId> {
    let words = text.split(|byte| !byte.is_ascii_hexdigit());
    words.filter(|word| word.len() == 2 * size_of::<TraceId>()).filter_map(trace_id::parse).collect()
}
