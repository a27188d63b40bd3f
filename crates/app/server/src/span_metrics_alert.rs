//! The built-in alert about span metrics at their limit. It needs neither a rule nor a scrape of the server.

use crate::alertmanager::AlertDistributor;
use crate::external_url::external_url;
use api::context::Core;
use base::Clock;
use base::unit::MINUTE_NS;
use model::Labels;
use policy::{Policy, Provenance};
use rules::alert::AlertMessage;
use rules::evaluator::AlertSink as _;
use rules::expand::AlertTexts;
use spanmetrics::{ReachedLimit, SpanMetrics};
use std::sync::Arc;
use std::time::Duration;

const NAME: &str = "TrefoilSpanMetricsLimitReached";

/// Time between two messages about a tenant.
const INTERVAL: Duration = Duration::from_secs(30);

/// Time for which a message keeps the alert firing. No node resolves the alert, because another one may still be at its limit.
const VALID_NS: i64 = 4 * MINUTE_NS;

/// Keeps the alert firing for each tenant that is at its limit in this process.
pub fn start(core: &Core, metrics: Arc<SpanMetrics>, sink: AlertDistributor) {
    let (sink, clock, url) = (Arc::new(sink), core.clock.clone(), external_url(&core.config));
    task::spawn_restarting("span_metrics_alert", move || {
        watch(metrics.clone(), sink.clone(), clock.clone(), url.clone())
    });
}

async fn watch(metrics: Arc<SpanMetrics>, sink: Arc<AlertDistributor>, clock: Clock, url: String) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        for (tenant, limit) in metrics.reached_limits() {
            sink.send(&tenant, vec![message(&limit, &url, clock.now_ns())]);
        }
    }
}

fn message(limit: &ReachedLimit, url: &str, now_ns: i64) -> AlertMessage {
    let annotations = [
        ("description".to_owned(), limit.description()),
        ("summary".to_owned(), "Span metrics have reached their limit on series".to_owned()),
    ];
    AlertMessage {
        texts: AlertTexts {
            labels: Labels::from_pairs([("alertname", NAME), ("severity", "warning")]),
            annotations: annotations.into(),
        },
        starts_ns: limit.since_ns,
        ends_ns: now_ns.saturating_add(VALID_NS),
        generator_url: url.to_owned(),
        value: None,
        provenance: Some(Provenance::opaque(Policy::unrestricted()).into()),
        failure: None,
        causes: Vec::new(),
        reading: None,
    }
}
