//! Errors from before the start of the process that earlier releases grouped differently.

use super::*;
use error_groups::MarkStore;
use tenant_state::{Documents, StateKind};

const GROUP: &str = "{name: g, rules: [{alert: New, expr: trefoil_new_errors}]}";

/// The number of alerts in a process that has started at the Unix time `started_s`.
async fn alerts(fixture: &mut Fixture, started_s: i64) -> usize {
    let documents = Documents::in_memory(StateKind::Marks);
    let marks = MarkStore::new(documents, quota::Quotas::default(), Clock::manual(started_s * S));
    fixture.analysis = Some(Arc::new(Analyzer { marks: Some(marks), ..Analyzer::default() }));
    let status = fixture.evaluate(GROUP).await;
    assert_eq!(status.rules[0].health(), "ok");
    status.rules[0].alerts.len()
}

#[tokio::test]
async fn a_regrouped_error_fires_whenever_the_group_of_its_rule_has_run() {
    let mut fixture = Fixture::new();
    let error = Labels::from_pairs([(model::DETECTED_LEVEL, "error")]);
    let lines = [
        (3000, "level=error msg=old"),
        (61, "level=error msg=full error.fingerprint=disk"),
        (60, "level=error msg=broken error.fingerprint=disk"),
    ];
    let rows = lines.map(|(age_s, line)| RowRef {
        ts_ns: (START - age_s) * S,
        body: line.as_bytes(),
        metadata: error.as_ref(),
    });
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    batch.add_rows(Labels::from_pairs([("service_name", "shop")]).as_ref(), rows);
    fixture.store.append(batch.build()).await.unwrap();

    assert_eq!(alerts(&mut fixture, START).await, 1, "the rule has never run");
    assert_eq!(alerts(&mut fixture, START).await, 1, "it has run only after the upgrade");
    assert_eq!(
        alerts(&mut fixture, START + 11).await,
        1,
        "the group has run before the start, perhaps without this rule"
    );
}
