//! Scrapes the metrics of other programs, as Prometheus does, and passes them to the outbox.

use super::samples::encode;
use crate::graph::{GraphInput, rows_of_batch};
use crate::outbox::Intake;
use base::{Clock, Error, Result};
use model::sample::Sample;
use model::select::BoxFuture;
use model::{Batch, LabelsRef};
use parking_lot::RwLock;
use scrape::{MetricDescription, Receiver};
use std::collections::HashMap;
use wire::series::{Exemplar, Label, MetricType, Series};

/// Names whose types are remembered.
const TYPES_MAX: usize = 100_000;

/// Takes what is scraped.
#[derive(Debug)]
pub struct ScrapedSamples {
    intake: Intake,
    graph_input: GraphInput,
    clock: Clock,
    /// Types by the names of metrics.
    types: RwLock<HashMap<String, MetricType>>,
}

impl ScrapedSamples {
    /// Passes samples to `intake` by this way.
    pub fn new(intake: Intake, graph_input: GraphInput, clock: Clock) -> Self {
        Self { intake, graph_input, clock, types: RwLock::default() }
    }

    fn type_of(&self, name: &str) -> MetricType {
        self.types.read().get(name).copied().unwrap_or_default()
    }
}

impl Receiver for ScrapedSamples {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let requests = || {
                let mut series: Vec<Series<'_>> = batch
                    .streams()
                    .map(|stream| {
                        let mut series = Series { labels: labels(stream.labels), ..Series::default() };
                        for row in stream.rows() {
                            let ts_ms = row.ts_ns / 1_000_000;
                            match Sample::decode(row.body) {
                                Some(Sample::Float(value)) => series.floats.push((ts_ms, value)),
                                Some(Sample::Histogram(histogram)) => {
                                    series.histograms.push((ts_ms, *histogram))
                                }
                                Some(Sample::Exemplar(value)) => {
                                    series.exemplars.push(Exemplar {
                                        ts_ms,
                                        value,
                                        labels: labels(row.metadata),
                                    });
                                }
                                None => {}
                            }
                        }
                        series
                    })
                    .collect();
                self.graph_input.add_external_labels(&mut series);
                encode(&series)
            };
            let rows =
                || self.graph_input.with_external_labels(rows_of_batch(&batch, |name| self.type_of(name)));
            let delivery = self.graph_input.series(requests, rows, self.clock.now_ns())?;
            match self.intake.submit(delivery).await {
                true => Ok(()),
                false => Err(Error::unavailable("the agent is ending")),
            }
        })
    }

    fn describe(&self, metrics: Vec<MetricDescription>) {
        let mut types = self.types.write();
        if types.len() < TYPES_MAX {
            types.extend(metrics.into_iter().map(|metric| (metric.name, metric.kind)));
        }
    }
}

fn labels(labels: LabelsRef<'_>) -> Vec<Label<'_>> {
    labels.pairs().collect()
}
