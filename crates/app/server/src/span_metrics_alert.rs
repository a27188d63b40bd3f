//! The built-in alert about span metrics at their limit. It needs neither a rule nor a scrape of the server.

use crate::alert_distributor::AlertDistributor;
use crate::external_url::external_url;
use alert_state::BuiltIn;
use api::context::Core;
use base::Clock;
use base::unit::MINUTE_NS;
use spanmetrics::SpanMetrics;
use std::sync::Arc;
use std::time::Duration;

const SUMMARY: &str = "Span metrics have reached their limit on series";

/// Time between two messages about a tenant.
const INTERVAL: Duration = Duration::from_secs(30);

/// Time for which a message keeps the alert firing. No node resolves the alert, because another one may still be at its limit.
const VALID_NS: i64 = 4 * MINUTE_NS;

/// Keeps the alert firing for each tenant that is at its limit in this process.
pub fn start(core: &Core, metrics: Arc<SpanMetrics>, sink: AlertDistributor) {
    let sink = Arc::new(sink);
    let clock = core.clock.clone();
    let url = external_url(&core.config);
    base::task::spawn_restarting("span_metrics_alert", move || {
        watch(metrics.clone(), sink.clone(), clock.clone(), url.clone())
    });
}

async fn watch(metrics: Arc<SpanMetrics>, sink: Arc<AlertDistributor>, clock: Clock, url: String) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        for (tenant, limit) in metrics.reached_limits() {
            let alert = BuiltIn::SPAN_METRICS_LIMIT.alert(&[], SUMMARY, &limit.description());
            sink.raise(&tenant, alert, &url, limit.since_ns..clock.now_ns().saturating_add(VALID_NS));
        }
    }
}
