//! The limits on ingestion: everything that the company has at one time is pushed as ordinary data.

use super::answer::Answer;
use super::facts::Facts;
use super::{SEED, advance_to};
use crate::harness::{MINUTE, Server, TestClock, http_client};
use company::{Company, HOUR_S, Scale, Sender};
use std::time::Duration;

/// Each query of the span metrics that the server derives, with the list or total that it must return. No limit may cut these.
const SPAN_METRIC_QUERIES: [(&str, &str); 3] = [
    (r#"count({__name__=~"traces_(spanmetrics|service_graph)_.+"})"#, "span-metric-count"),
    (r#"sum by (service) (traces_spanmetrics_calls_total{status_code="STATUS_CODE_ERROR"}) > 0"#, "services"),
    ("sum by (client, server) (traces_service_graph_request_total) > 0", "connections"),
];

/// `company` with the metrics that its history lacks.
pub fn with_all_metrics(company: &Company) -> Company {
    Company::new(Scale { has_only_essential_metrics: false, ..company.scale.clone() }, SEED, company.end_s)
}

/// Returns the pushes that were rejected, and what the span metrics lack.
pub async fn push_and_check(server: &Server, company: &Company, clock: &TestClock) -> Vec<String> {
    // Queries no longer find the span metrics of the history then.
    let time_s = company.end_s + HOUR_S;
    advance_to(clock, time_s).await;
    let sender = Sender::new(&server.url(), false).unwrap();
    let mut problems = Vec::new();
    let company = &with_all_metrics(company);
    for push in company.present(time_s) {
        problems.extend(sender.send(push).await.err().map(|error| error.to_string()));
    }
    clock.advance_in_steps(MINUTE, Duration::from_secs(20)).await;
    let facts = Facts::new(company);
    for (query, list) in SPAN_METRIC_QUERIES {
        let request = http_client().get(format!("{}/api/v1/query", server.url())).query(&[("query", query)]);
        let gap = Answer::of(request).await.and_then(|answer| facts.compare(list, HOUR_S, &answer));
        problems.extend(gap.err().map(|gap| format!("{query}: {gap}")));
    }
    problems
}
