//! Reports about data that is missing, and about the end of the range.

use super::*;
use crate::own_changes::RecordedChange;
use diagnosis::own_changes::OwnChangeKind;
use diagnosis::report::Section;
use model::{MatchOp, Matcher};

impl World {
    /// A line every two seconds from [`START_NS`], for `seconds`.
    async fn steady_lines(&self, service: &str, seconds: i64) {
        let row = |second: i64| (START_NS + second * SECOND_NS, "done".into(), Labels::default());
        self.append(Signal::Line, &[("service_name", service)], (0..seconds).step_by(2).map(row).collect())
            .await;
    }

    async fn report(&self) -> Report {
        self.reader.diagnose(&self.request).await.unwrap().report
    }
}

#[tokio::test]
async fn a_change_explains_the_silence_of_its_service_at_its_time() {
    let mut world = World::new();
    world.steady_lines("web", 3000).await;
    world.steady_lines("shop", 3600).await;
    for (kind, service, signal, minute, expected) in [
        (OwnChangeKind::IngestRule, "web", Signal::Line, 50, (Section::WorthALook, true)),
        (OwnChangeKind::Limit, "web", Signal::Line, 50, (Section::Now, true)),
        (OwnChangeKind::IngestRule, "shop", Signal::Line, 50, (Section::Now, false)),
        (OwnChangeKind::IngestRule, "web", Signal::Span, 50, (Section::Now, false)),
        (OwnChangeKind::IngestRule, "web", Signal::Line, 40, (Section::Now, false)),
        (OwnChangeKind::IngestRule, "web", Signal::Line, 55, (Section::Now, false)),
    ] {
        world.reader.changes = vec![RecordedChange {
            kind,
            text: "it changed".into(),
            at_ns: START_NS + minute * MINUTE_NS,
            is_partial: false,
            tenant: Tenant::single(),
            signals: vec![signal],
            matchers: vec![Matcher::new("service_name", MatchOp::Equal, service).unwrap()],
            test: None,
        }];
        let finding = world.report().await.findings.remove(0);
        let is_named = finding.summary.ends_with("; at that time, it changed.");
        assert_eq!((finding.section, is_named), expected, "{kind:?} {service} {minute}: {}", finding.summary);
    }
}

fn partial_rule(minute: i64) -> RecordedChange {
    RecordedChange {
        kind: OwnChangeKind::IngestRule,
        text: "it changed".into(),
        at_ns: START_NS + minute * MINUTE_NS,
        is_partial: true,
        tenant: Tenant::single(),
        signals: vec![Signal::Line],
        matchers: vec![Matcher::new("service_name", MatchOp::Equal, "web").unwrap()],
        test: None,
    }
}

#[tokio::test]
async fn a_rule_that_drops_some_lines_does_not_excuse_total_silence() {
    let mut world = World::new();
    world.steady_lines("web", 3000).await;
    world.steady_lines("shop", 3600).await;
    world.reader.changes = vec![partial_rule(50)];
    let finding = world.report().await.findings.remove(0);
    assert_eq!(finding.section, Section::Now);
    assert!(finding.summary.ends_with("; at that time, it changed."), "{}", finding.summary);
}

#[tokio::test]
async fn a_rule_for_logs_explains_fewer_lines_of_a_service_that_only_logs() {
    let mut world = World::new();
    let row = |second: i64| (START_NS + second * SECOND_NS, "done".into(), Labels::default());
    let rows = (0..3000).chain((3000..3600).step_by(10)).map(row).collect();
    world.append(Signal::Line, &[("service_name", "web")], rows).await;
    world.steady_lines("shop", 3600).await;
    for signal in [Signal::Line, Signal::Span] {
        world.reader.changes = vec![RecordedChange { signals: vec![signal], ..partial_rule(50) }];
        let summary = world.report().await.findings.remove(0).summary;
        assert!(summary.starts_with("web logged 0.1"), "{summary}");
        assert_eq!(summary.ends_with("; at that time, it changed."), signal == Signal::Line, "{summary}");
    }
}

#[tokio::test]
async fn a_rule_that_drops_successful_requests_explains_a_share_of_failures_but_not_more_of_them() {
    for (failure_period, is_incident) in [(10, false), (2, true)] {
        let mut world = World::new();
        let row = |second: i64| {
            let is_late = second >= 3000;
            let status = match second % if is_late { failure_period } else { 10 } {
                0 => 500,
                _ if is_late && second % 10 != 1 => return None,
                _ => 200,
            };
            let line = format!(r#"192.0.2.1 - - [01/Jan/2026:00:00:00 +0000] "GET / HTTP/1.1" {status} 12"#);
            Some((START_NS + second * SECOND_NS, line.into_bytes(), Labels::default()))
        };
        world.append(Signal::Line, &[("service_name", "web")], (0..3600).filter_map(row).collect()).await;
        world.reader.changes = vec![partial_rule(50)];
        let findings = world.report().await.findings;
        assert_eq!(findings[0].section == Section::Now, is_incident, "{findings:?}");
    }
}

#[tokio::test]
async fn a_report_says_which_data_it_lacked() {
    let world = World::new();
    let texts = async || Vec::from_iter(world.report().await.unexamined.into_iter().map(|one| one.text));
    world.steady_lines("web", 10).await;
    assert_eq!(texts().await, ["no request data for web", "no host metrics"]);
    for service in ["a", "b", "c", "d"] {
        world.steady_lines(service, 10).await;
    }
    world
        .samples(&[("__name__", "http_requests_total"), ("job", "api")], 0..60, |minute| minute as f64)
        .await;
    let idle = [("__name__", "node_cpu_seconds_total"), ("instance", "h"), ("mode", "idle")];
    world.samples(&idle, 0..60, |minute| minute as f64 * 50.0).await;
    assert_eq!(
        texts().await,
        [
            "no request data for a, b, c and 2 more",
            "no logs for api",
            "no request durations for api",
            "no traces or mesh metrics"
        ]
    );
}
