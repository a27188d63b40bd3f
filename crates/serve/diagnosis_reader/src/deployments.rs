//! Versions of services, as spans, lines and metrics have them in their labels, whose times the indexes know.

use crate::context::{Context, Sink};
use crate::inventory::{Inventory, Scope};
use crate::versions::{PAUSE_NS, VersionHistory};
use base::Result;
use diagnosis::observations::Deployment;
use model::{MatchOp, Matcher, Projection, Run, Selection, Signal, StreamStats};
use std::sync::Arc;

/// Most reported deployments that are read.
const REPORTED_MAX: usize = 2_000;

/// Label that tells lines about deployments from others, and its value.
pub const EVENT_LABEL: &str = "event";
pub const EVENT: &str = "deployment";

/// Label of lines with the version.
pub const VERSION_LABEL: &str = "service_version";

/// Labels of a signal that name a service and its version.
#[derive(Debug)]
pub struct Source {
    pub signal: Signal,
    pub service: &'static str,
    version: &'static str,
    /// Names of the metrics that have these labels, as a regular expression.
    pub metrics: Option<&'static str>,
}

pub const SOURCES: [Source; 4] = [
    Source {
        signal: Signal::Span,
        service: "resource.service.name",
        version: "resource.service.version",
        metrics: None,
    },
    Source { signal: Signal::Line, service: "service_name", version: VERSION_LABEL, metrics: None },
    Source { signal: Signal::Sample, service: "job", version: VERSION_LABEL, metrics: Some("target_info") },
    Source { signal: Signal::Sample, service: "job", version: "version", metrics: Some(".+_build_info") },
];

impl Source {
    /// Conditions on the streams that name a version.
    ///
    /// # Errors
    /// None: the expressions are valid.
    pub fn matchers(&self) -> Result<Vec<Matcher>> {
        let mut matchers = vec![Matcher::new(self.version, MatchOp::Regex, ".+")?];
        if let Some(metrics) = self.metrics {
            matchers.push(Matcher::new("__name__", MatchOp::Regex, metrics)?);
        }
        Ok(matchers)
    }

    /// Adds the times of a stream to `history`.
    pub fn add(&self, stats: &StreamStats, history: &mut VersionHistory) {
        let labels = &stats.stream.labels;
        // Reported deployments are lines with a version, too, but do not say how long it runs.
        if labels.get(EVENT_LABEL) == Some(EVENT) {
            return;
        }
        // The job of OpenTelemetry's metrics begins with the namespace.
        let service = labels.get(self.service).unwrap_or_default().rsplit('/').next().unwrap_or_default();
        let version = labels.get(self.version).unwrap_or_default();
        if !service.is_empty() {
            stats.runs.iter().for_each(|run| history.add(service, version, run.min_ns, run.max_ns));
        }
    }
}

/// Deployments that were reported as lines.
struct Reported {
    scope: Arc<Scope>,
    deployments: Vec<Deployment>,
}

impl Sink for Reported {
    fn add(&mut self, _tenant: usize, run: &Run) -> Result<()> {
        let labels = &run.stream.labels;
        let Some(service) = self.scope.service_of(labels.as_ref()) else { return Ok(()) };
        if self.deployments.len() + run.rows.len() > REPORTED_MAX {
            return Err(crate::context::too_many(REPORTED_MAX, "deployments"));
        }
        self.deployments.extend(run.rows.ts_ns().iter().map(|at_ns| Deployment {
            service: service.into(),
            version: labels.get(VERSION_LABEL).unwrap_or_default().into(),
            at_ns: *at_ns,
            ..Deployment::default()
        }));
        Ok(())
    }
}

/// The observed and the reported deployments in the grid, oldest first.
pub(crate) async fn read(context: &Context<'_>, inventory: &Inventory) -> Result<Vec<Deployment>> {
    let selection = Selection {
        matchers: vec![Matcher::new(EVENT_LABEL, MatchOp::Equal, EVENT)?],
        projection: Projection { body: false, metadata: false },
        ..context.selection(Signal::Line, context.range)?
    };
    let reported =
        context.scan(selection, Reported { scope: inventory.scope.clone(), deployments: Vec::new() });
    let reported = context.optional("Reported deployments", reported.await)?;
    let mut deployments = reported.map(|reported| reported.deployments).unwrap_or_default();
    for change in &inventory.version_changes {
        let is_reported = |known: &&mut Deployment| {
            (&*known.service, &*known.version) == (&*change.service, &*change.version)
                && known.at_ns.abs_diff(change.at_ns) < PAUSE_NS.unsigned_abs()
        };
        match deployments.iter_mut().find(is_reported) {
            Some(known) => known.previous = change.previous.as_str().into(),
            None => deployments.push(Deployment {
                service: change.service.as_str().into(),
                version: change.version.as_str().into(),
                previous: change.previous.as_str().into(),
                at_ns: change.at_ns,
            }),
        }
    }
    deployments.sort_by(|a, b| (a.at_ns, &a.service).cmp(&(b.at_ns, &b.service)));
    Ok(deployments)
}

/// Adds the times of `streams`, which are of `signal`, to `history`.
pub(crate) fn add_versions(signal: Signal, streams: &[StreamStats], history: &mut VersionHistory) {
    for source in SOURCES.iter().filter(|source| source.signal == signal) {
        let has_version = |stats: &&StreamStats| stats.stream.labels.get(source.version).is_some();
        streams.iter().filter(has_version).for_each(|stats| source.add(stats, history));
    }
}
