//! The series of the [computed metrics](rules::computed): the requests of all services, and the findings of the diagnosis.

use crate::Analyzer;
use base::Result;
use diagnosis::report::Section;
use diagnosis_reader::service_requests::{Messages, ServiceRequests};
use model::service::ServiceId;
use model::{BoxFuture, Labels, TimeRange};
use rules::computed::{Computation, FAILED_REQUESTS, FINDINGS, MEAN_DURATION, REQUESTS, WINDOW_NS};
use rules::engines::{ComputedMetrics, Engines, Scope};
use rules::expand::METRIC_NAME;

/// Minimum number of requests for which a mean duration is reported. A single slow download says nothing
/// about a service.
const TIMED_REQUESTS_MIN: f64 = 5.0;

impl ComputedMetrics for Analyzer {
    fn samples<'a>(
        &'a self,
        computation: Computation,
        engines: &'a Engines,
        scope: &'a Scope,
        time_ns: i64,
    ) -> BoxFuture<'a, Result<Vec<(Labels, f64)>>> {
        Box::pin(async move {
            let messages = match computation {
                Computation::Outcomes => Messages::Counted,
                // A background job may well take minutes.
                Computation::Durations => Messages::Ignored,
                Computation::Findings => return self.finding_samples(engines, scope, time_ns).await,
            };
            let reader = self.reader(engines, scope);
            let mut samples = Vec::new();
            for ServiceRequests { service, source, count, failed, seconds } in
                reader.service_requests(TimeRange::new(time_ns - WINDOW_NS, time_ns), messages).await?
            {
                let labels = |name| labels_of(engines, &service, &[(METRIC_NAME, name), ("source", &source)]);
                if computation == Computation::Outcomes {
                    samples.extend([(labels(REQUESTS), count), (labels(FAILED_REQUESTS), failed)]);
                } else if count >= TIMED_REQUESTS_MIN && seconds.is_finite() {
                    samples.push((labels(MEAN_DURATION), seconds / count));
                }
            }
            Ok(samples)
        })
    }
}

impl Analyzer {
    async fn finding_samples(
        &self,
        engines: &Engines,
        scope: &Scope,
        time_ns: i64,
    ) -> Result<Vec<(Labels, f64)>> {
        let range = TimeRange::new(time_ns - crate::service::WINDOW_NS, time_ns);
        let diagnosis = self.diagnose(engines, scope, range).await?;
        let current = diagnosis.report.findings.iter().filter(|finding| finding.section == Section::Now);
        let samples = current.map(|finding| {
            let kind = serde_json::to_value(finding.kind).unwrap_or_default();
            let summary = without_markup(&format!("{} {}", finding.summary, finding.cause.text));
            let own = [
                (METRIC_NAME, FINDINGS),
                ("kind", kind.as_str().unwrap_or_default()),
                ("finding", &finding.id),
                ("summary", &summary),
            ];
            (labels_of(engines, &diagnosis.services.identity(&finding.service), &own), 1.0)
        });
        Ok(samples.collect())
    }
}

fn labels_of(engines: &Engines, service: &ServiceId, own: &[(&str, &str)]) -> Labels {
    // The owner's policy adds the labels that it fixes, and would reject another value of them.
    let place = service.place.parts().map(|(part, value)| (part.name(), value));
    let place = place.filter(|(name, _)| engines.policy().fixed_labels().all(|(fixed, _)| fixed != *name));
    let all = own.iter().copied().chain([("service", service.name.as_str())]).chain(place);
    Labels::from_pairs(all.filter(|(_, value)| !value.is_empty()))
}

/// Replaces the characters that form links and mentions in notifications with harmless ones.
///
/// A finding may quote a log line. The Alertmanager cannot escape that quote, because the summary is not a
/// label of the alert.
fn without_markup(text: &str) -> String {
    let plain = |c| match c {
        '<' => '‹',
        '>' => '›',
        '[' => '(',
        ']' => ')',
        '@' => '＠',
        c => c,
    };
    text.trim().chars().map(plain).collect()
}
