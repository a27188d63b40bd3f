use super::*;
use crate::service::graph::tests::graph;
use crate::service::identity::sightings;
use crate::service::tests::{NOW_NS, engines};
use model::Signal;
use model::service::{Place, PlacePart};

fn finding(service: &str, affected: &[&str]) -> Finding {
    Finding {
        id: String::new(),
        service: service.to_owned(),
        kind: Kind::Errors,
        state: State::Ongoing,
        section: Section::Now,
        headline: String::new(),
        part_of: None,
        summary: format!("{service} fails."),
        cause: Default::default(),
        confidence: Confidence::Strong,
        score: 1.0,
        start_ms: 0,
        end_ms: None,
        occurrences: 1,
        is_expected: false,
        affected: affected.iter().map(|name| (*name).to_owned()).collect(),
        candidates: Vec::new(),
        evidence: Vec::new(),
        chart: diagnosis::report::Chart::default(),
    }
}

fn ongoing(findings: Vec<Finding>) -> OngoingFindings {
    OngoingFindings::new(findings, Arc::default())
}

/// Causes of `a` in a chain from `a` to `c`, if `failed` of its 20 failures are failed calls.
fn causes(findings: &[Finding], failed: f64) -> Vec<String> {
    let chain = graph(&[("user", "a", 50.0, 20.0), ("a", "b", 50.0, failed), ("b", "c", 50.0, failed)]);
    ongoing(findings.to_vec()).causes_of(&Service::named("a"), &chain)
}

#[test]
fn the_diagnosis_names_the_cause_and_the_failed_calls_must_confirm_it() {
    assert_eq!(causes(&[finding("c", &["a", "b"])], 20.0), ["b", "c"]);
    assert_eq!(causes(&[finding("database", &["a", "b", "c"])], 20.0), ["b", "c"]);
    assert_eq!(causes(&[finding("b", &["a"])], 20.0), ["b"], "c has always failed");
    assert!(causes(&[finding("c", &["a", "b"])], 9.0).is_empty(), "most failures have another cause");
    for kind in OWN_FAILURES {
        assert!(causes(&[finding("c", &["a", "b"]), Finding { kind, ..finding("a", &[]) }], 20.0).is_empty());
    }
}

#[test]
fn failed_calls_decide_while_the_diagnosis_does_not_know_the_failure() {
    for findings in [
        vec![],
        vec![Finding { state: State::Ended, ..finding("a", &[]) }],
        vec![Finding { kind: Kind::Latency, ..finding("database", &["a"]) }],
    ] {
        assert_eq!(causes(&findings, 20.0), ["b", "c"], "{findings:?}");
        assert!(causes(&findings, 9.0).is_empty(), "{findings:?}");
    }
}

#[test]
fn an_expected_finding_is_called_so_and_remains_a_cause() {
    let expected = Finding { is_expected: true, section: Section::WorthALook, ..finding("a", &[]) };
    assert!(causes(std::slice::from_ref(&expected), 20.0).is_empty());
    let sentence = ongoing(vec![expected]).sentence(&Service::named("a"));
    assert_eq!(sentence.as_deref(), Some("a fails. This is marked as expected."));
}

#[test]
fn the_sentence_of_an_affected_service_names_the_cause() {
    let weak = Finding { confidence: Confidence::Weak, ..finding("d", &["c"]) };
    let findings = ongoing(vec![finding("b", &["a"]), weak]);
    let sentences =
        ["a", "b", "c", "e"].map(|service| findings.sentence(&Service::named(service)).unwrap_or_default());
    assert_eq!(
        sentences,
        ["a is affected by b: b fails.", "b fails.", "c may be affected by d: d fails.", ""]
    );
    assert_eq!(["a", "b"].map(|service| findings.has_failed_share(&Service::named(service))), [false, true]);
}

#[tokio::test]
async fn a_service_gets_no_sentence_about_its_namesake() {
    let streams = ["shop", "billing"].map(|namespace| [("service_name", "api"), ("namespace", namespace)]);
    let (engines, scope) = engines(&streams.each_ref().map(|labels| (Signal::Line, &labels[..]))).await;
    let seen = sightings(&engines, &scope, &["api".to_owned()].into(), NOW_NS).await.unwrap();
    let all = vec![finding("database", &["api (billing)", "api (shop)"]), finding("api (billing)", &[])];
    let findings = OngoingFindings::new(all, Arc::new(Services::new(seen)));
    for (namespace, expected) in [("billing", Some("api (billing) fails.")), ("shop", None), ("", None)] {
        let place = Place::default().with(PlacePart::Namespace, namespace);
        let service = Service::at(&engines, &scope, "api", &place, NOW_NS).await.unwrap();
        assert_eq!(findings.sentence(&service).as_deref(), expected, "{namespace}");
    }
}

#[test]
fn the_causes_in_the_evidence_are_named_also_for_a_service_without_spans() {
    let findings = ongoing(vec![finding("c", &["a", "b", "proxy"])]);
    let chain = graph(&[("user", "a", 50.0, 20.0), ("a", "b", 50.0, 20.0)]);
    let names =
        |service| findings.named_causes(&Service::named(service), &chain).into_iter().map(|id| id.name);
    assert_eq!(["proxy", "a", "c"].map(|service| Vec::from_iter(names(service)).join(" ")), ["c", "b c", ""]);
}
