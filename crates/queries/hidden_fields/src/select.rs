//! A store that answers as if the masked data had been written to it.

mod lines;
mod matchers;
mod plan;
mod runs;
mod span_runs;
mod tested_fields;

use crate::PseudonymKey;
use crate::masker::{LabelScope, Masker};
use crate::rule::Rules;
use crate::text;
use base::{Error, Pool, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use matchers::StreamMatchers;
use model::{BoxFuture, RunStats, RunStream, Select, Selection, StreamQuery, StreamStats};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum number of streams or label values that are masked inline, without the compute pool.
const SHORT_JOB_ITEMS: usize = 32;

/// Granularity of the average row size in statistics, in bytes. The exact size of a short run would reveal the length of a hidden value.
const ROW_BYTES_STEP: u64 = 32;

/// A store that masks hidden values. It keeps the default [`Select::estimate`], because the inner store's estimate would reveal which pages
/// contain a searched word.
#[derive(Clone)]
pub struct MaskedStore {
    pub store: Arc<dyn Select>,
    pub rules: Arc<Rules>,
    pub pool: Pool,
    pub key: PseudonymKey,
}

impl MaskedStore {
    fn masker(&self, query: &StreamQuery) -> Masker {
        Masker::new(self.rules.clone(), &self.key, &query.tenant, query.signal)
    }

    /// Masks the message of an error, which may name a stream.
    fn masked_error(&self, error: Error) -> Error {
        let kind = error.kind();
        text::mask_str(&self.rules, &error.to_string()).map_or(error, |message| Error::new(kind, message))
    }

    /// Whether the store can list the labels for `query` itself, because masking does not change which streams match. For spans it cannot:
    /// a masked number becomes a string, which changes the name of its label.
    fn can_list_labels(&self, query: &StreamQuery) -> bool {
        let masker = self.masker(query);
        !query.signal.has_attribute_labels()
            && query.matchers.iter().all(|matcher| matchers::is_exact(&masker, LabelScope::Stream, matcher))
    }

    async fn masked_streams(&self, query: StreamQuery) -> Result<Vec<StreamStats>> {
        let masker = self.masker(&query);
        let budget = query.budget.clone();
        let matchers = StreamMatchers::new(self, &query).await?;
        let mut streams =
            self.store.streams(StreamQuery { matchers: matchers.stored.clone(), ..query }).await?;
        let lease = budget.lease(streams.iter().map(StreamStats::held_bytes).sum())?;
        let is_short = streams.len() <= SHORT_JOB_ITEMS;
        let mask = move || {
            streams.retain_mut(|stats| {
                stats.stream = masker.stream(stats.stream.clone());
                stats.runs.iter_mut().for_each(round_size);
                matchers.accepts(&stats.stream)
            });
            // The store sorted by the unmasked labels, and that order would reveal something about hidden values.
            streams.sort_by(|one, other| one.stream.labels.cmp(&other.stream.labels));
            drop(lease);
            streams
        };
        self.pool.run_unless_short(is_short, mask).await
    }

    /// Distinct texts that `pick` takes from the names and values of the masked stream labels, sorted.
    async fn label_texts(
        &self,
        query: StreamQuery,
        pick: impl for<'l> Fn(&'l str, &'l str) -> Option<&'l str> + Send + 'static,
    ) -> Result<Vec<String>> {
        let streams = self.streams(query).await?;
        let is_short = streams.len() <= SHORT_JOB_ITEMS;
        let collect = move || {
            let labels = streams.iter().flat_map(|stats| stats.stream.labels.iter());
            let texts: BTreeSet<&str> = labels.filter_map(|(name, value)| pick(name, value)).collect();
            texts.into_iter().map(str::to_owned).collect()
        };
        self.pool.run_unless_short(is_short, collect).await
    }
}

/// Rounds the average row size of `run` to a multiple of `ROW_BYTES_STEP`, and to at least one step.
fn round_size(run: &mut RunStats) {
    let steps = (run.bytes / run.rows.max(1) + ROW_BYTES_STEP / 2) / ROW_BYTES_STEP;
    run.bytes = run.rows * steps.max(1) * ROW_BYTES_STEP;
}

impl Select for MaskedStore {
    fn select(&self, selection: Selection) -> RunStream {
        let view = self.clone();
        let for_errors = self.clone();
        let open = async move {
            let query = selection.stream_query();
            let matchers = StreamMatchers::new(&view, &query).await?;
            let plan = plan::ReadPlan::new(view.masker(&query), matchers, selection);
            Ok::<_, Error>(runs::masked(view.store.select(plan.stored.clone()), plan, view.pool))
        };
        futures_util::stream::once(open)
            .try_flatten()
            .map_err(move |error| for_errors.masked_error(error))
            .boxed()
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(async move { self.masked_streams(query).await.map_err(|error| self.masked_error(error)) })
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        if self.can_list_labels(&query) {
            self.store.label_names(query)
        } else {
            Box::pin(self.label_texts(query, |name, _| Some(name)))
        }
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        let name = name.to_owned();
        if !self.can_list_labels(&query) {
            return Box::pin(self.label_texts(query, move |label, value| (label == name).then_some(value)));
        }
        Box::pin(async move {
            let masker = self.masker(&query);
            let mut values = self.store.label_values(query, &name).await?;
            let is_short = values.len() <= SHORT_JOB_ITEMS;
            let mask = move || {
                for value in &mut values {
                    *value = masker.visible_value(LabelScope::Stream, &name, value).into_owned();
                }
                values.sort();
                values
            };
            self.pool.run_unless_short(is_short, mask).await
        })
    }
}
