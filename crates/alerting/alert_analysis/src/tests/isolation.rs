//! Two teams run a service `api`, and any one label tells their data apart.

use super::*;
use model::attribute::Value;
use model::span::{Origin, Span};
use proptest::prelude::*;

/// Writes an hour of quiet lines, and then a release, errors and a span. The texts have `word`, and the trace id has its bytes.
async fn fail(fixture: &Fixture, (label, value): (&str, &str), is_metadata: bool, word: &str, errors: i64) {
    let team = Some((label, value));
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    let stream =
        Labels::from_pairs(team.filter(|_| !is_metadata).into_iter().chain([("service_name", "api")]));
    let error = format!("PayError: the {word} order was rejected\n    at {word}.send (/app/{word}.js:1:40)");
    for (level, text, count, span_ns) in
        [("info", "all is well", 360, 3600 * S), ("error", &error, errors, 240 * S)]
    {
        let metadata = Labels::from_pairs(
            team.filter(|_| is_metadata).into_iter().chain([(model::DETECTED_LEVEL, level)]),
        );
        let row = |at| RowRef {
            ts_ns: START * S - at * span_ns / count,
            body: text.as_bytes(),
            metadata: metadata.as_ref(),
        };
        batch.add_rows(stream.as_ref(), (0..count).rev().map(row));
    }
    let release = Labels::from_pairs([
        ("service_name", "api"),
        ("event", "deployment"),
        ("service_version", word),
        (label, value),
    ]);
    batch.add_rows(
        release.as_ref(),
        [RowRef { ts_ns: START * S + errors, body: b"released", metadata: LabelsRef::EMPTY }],
    );
    fixture.store.append(batch.build()).await.unwrap();

    let mut span = Span::default();
    let mut origin = Origin::default();
    let mut body = Vec::new();
    let attribute = value.parse().map_or(Value::String(value.into()), Value::Int);
    origin.resource.attributes =
        vec![("service.name".into(), Value::String("api".into())), (label.replacen('_', ".", 1), attribute)];
    span.trace_id[..word.len()].copy_from_slice(word.as_bytes());
    (span.span_id, span.start_ns) = ([1; 8], START * S + errors);
    span.encode_body(&mut body);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    batch.add_rows(
        origin.labels().as_ref(),
        [RowRef { ts_ns: span.start_ns, body: &body, metadata: span.metadata().as_ref() }],
    );
    fixture.store.append(batch.build()).await.unwrap();
}

/// The annotations of alerts that have the label from their result, from their selector, or from their rule.
async fn annotations(fixture: &Fixture, label: &str, value: &str) -> Vec<String> {
    let series = Labels::from_pairs([("__name__", "failures"), ("service", "api"), (label, value)]);
    fixture.add_sample(series, START * S, 1.0).await;
    let lines = r#"{service_name="api"} |= "rejected""#;
    let rules = serde_json::json!([
        {"alert": "Result", "expr": "failures"},
        {"alert": "Selector", "expr": format!("sum by (service) (failures{{{label}={value:?}}})")},
        {"alert": "Lines", "expr": format!("count_over_time({lines} | {label}={value:?} [5m])")},
        {"alert": "Rule", "expr": format!("sum by (service_name) (rate({lines} [5m]))"), "labels": {label: value}},
    ]);
    let status = fixture.evaluate(&serde_json::json!({"name": "g", "rules": rules}).to_string()).await;
    assert!(status.rules.iter().all(|rule| rule.error.is_none()), "{status:?}");
    fixture.inbox.0.lock().drain(..).map(|message| format!("{:?}", message.texts.annotations)).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn evidence_has_only_the_data_of_the_alerts_team(
        label in "team|pod|x[a-z]{1,5}(_[a-z]{1,4}){0,2}",
        (own, other) in prop::sample::select(vec![("red", "blue"), ("a.c", "abc"), ("1", "12")]),
        is_metadata: bool,
        has_own_data: bool,
    ) {
        let texts = tokio::runtime::Runtime::new().unwrap().block_on(async {
            let fixture = Fixture::new();
            fail(&fixture, (&label, other), is_metadata, "secret", 150).await;
            if has_own_data {
                fail(&fixture, (&label, own), is_metadata, "amber", 5).await;
            }
            annotations(&fixture, &label, own).await
        });
        prop_assert_eq!(texts.len(), 3 + usize::from(has_own_data));
        for text in texts {
            prop_assert!(!text.contains("secret") && !text.contains(&base::hex::encode(b"secret")), "{}", text);
            for part in ["the amber order", "version amber", &base::hex::encode(b"amber")] {
                prop_assert_eq!(text.contains(part), has_own_data, "{} in {}", part, text);
            }
            prop_assert!(text.contains("is left out"), "{}", text);
        }
    }
}

#[tokio::test]
async fn the_job_of_a_scraper_narrows_only_logs_that_have_it_too() {
    let fixture = Fixture::new();
    fail(&fixture, ("job", "files"), false, "birch", 150).await;
    let texts = annotations(&fixture, "job", "scraped").await;
    assert!(texts[0].contains("the birch order") && !texts[0].contains("left out"), "{texts:?}");
    fail(&fixture, ("job", "scraped"), false, "amber", 5).await;
    let texts = annotations(&fixture, "job", "scraped").await;
    assert!(
        texts.iter().all(|text| text.contains("the amber order") && !text.contains("birch")),
        "{texts:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn every_new_error_fires_but_only_that_of_the_alerts_team_is_quoted() {
    for (is_metadata, team) in [(false, "red"), (true, "{{ print `red` }}")] {
        let fixture = Fixture::inline();
        fail(&fixture, ("team", "blue"), is_metadata, "secret", 150).await;
        fail(&fixture, ("team", "red"), is_metadata, "amber", 5).await;
        let rule =
            serde_json::json!({"alert": "New", "expr": "trefoil_new_errors", "labels": {"team": team}});
        fixture.evaluate(&serde_json::json!({"name": "g", "rules": [rule]}).to_string()).await;
        let messages = std::mem::take(&mut *fixture.inbox.0.lock());
        assert!(!format!("{messages:?}").contains("secret"), "{messages:?}");
        let annotations = messages.iter().flat_map(|message| message.texts.annotations.iter());
        let mut titles =
            Vec::from_iter(annotations.filter(|(name, _)| name == "error_title").map(|(_, text)| text));
        titles.sort();
        assert_eq!(
            titles,
            ["(data with another value of team is left out)", "PayError: the amber order was rejected"]
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_finding_from_metrics_is_quoted_only_to_the_team_of_its_series() {
    let fixture = Fixture::inline();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    let row = RowRef { ts_ns: START * S, body: b"all is well", metadata: LabelsRef::EMPTY };
    batch.add_rows(Labels::from_pairs([("service_name", "api")]).as_ref(), [row]);
    fixture.store.append(batch.build()).await.unwrap();
    for minute in 0..=90 {
        let failing = i64::max(minute - 84, 0);
        for (code, count) in [("200", 600 * minute - 300 * failing), ("500", 300 * failing)] {
            let labels =
                [("__name__", "http_requests_total"), ("service", "api"), ("team", "blue"), ("code", code)];
            fixture
                .add_sample(Labels::from_pairs(labels), (START - 60 * (90 - minute)) * S, count as f64)
                .await;
        }
    }
    for (team, is_quoted) in [("blue", true), ("red", false)] {
        let labels = serde_json::json!({"service": "api", "team": team, "code": "503"});
        let rule = serde_json::json!({"alert": "A", "expr": "vector(1)", "labels": labels});
        fixture.evaluate(&serde_json::json!({"name": "g", "rules": [rule]}).to_string()).await;
        let text = format!("{:?}", fixture.inbox.0.lock().pop().unwrap().texts.annotations);
        assert_eq!(
            (text.contains("requests"), text.contains("team is left out")),
            (is_quoted, !is_quoted),
            "{text}"
        );
    }
}
