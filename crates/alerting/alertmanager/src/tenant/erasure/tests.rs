use crate::tenant::tests::{START, config, environment, pass_interval, settle, start};
use crate::tenant::{AlertFilter, PostedAlert};
use crate::testing::{next, server};
use bucket::Bucket;
use model::memory_store::MemoryStore;
use model::{Deletion, Labels, LabelsRef, Matcher, RowColumns, Signal, Tenant, TimeRange};
use serde_json::Value;
use std::sync::Arc;
use tenant_state::{DeletedValues, Erasure, ErasureStage};

/// A request for all that contains `ada@`.
struct Address(Tenant);

impl Deletion for Address {
    fn tenant(&self) -> &Tenant {
        &self.0
    }

    fn range(&self) -> TimeRange {
        TimeRange::new(0, i64::MAX)
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, _: LabelsRef<'_>, _: &RowColumns) -> Option<RowColumns> {
        None
    }
}

impl DeletedValues for Address {
    fn filters_apply_to(&self, _: LabelsRef<'_>) -> bool {
        true
    }

    fn covers_labels(&self, labels: LabelsRef<'_>) -> bool {
        labels.iter().any(|(_, value)| self.covers_text(value))
    }

    fn covers_text(&self, text: &str) -> bool {
        text.contains("ada@")
    }
}

fn erasure() -> Erasure {
    let rows = Arc::new(Address(Tenant::single()));
    Erasure {
        stage: ErasureStage::Hidden,
        signal: Signal::Line,
        created_ns: START,
        rows: rows.clone(),
        values: rows,
    }
}

fn alert() -> PostedAlert {
    PostedAlert {
        labels: Labels::from_pairs([("alertname", "A"), ("user", "ada@example.org")]),
        annotations: Labels::from_pairs([
            ("evidence", "no card on file"),
            ("summary", "ada@example.org fails"),
        ]),
        ..PostedAlert::default()
    }
}

#[tokio::test]
async fn a_retry_after_a_request_has_no_deleted_value_and_the_same_deduplication_key() {
    let (url, mut requests) = server(&[(503, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let config = format!(
        "route: {{receiver: r, group_by: [user], group_wait: 0s, group_interval: 60s}}\n\
         receivers: [{{name: r, pagerduty_configs: [{{routing_key: k, url: '{url}'}}]}}]\n"
    );
    let alertmanager = start(&environment, &config);
    alertmanager.put(vec![alert()]).unwrap();
    let (_, first) = next(&mut requests).await;
    alertmanager.shared.erasures.learn(&erasure(), START);
    let (_, second) = next(&mut requests).await;
    assert!(first.contains("ada@") && first.contains("no card"), "{first}");
    assert!(
        second.contains("[deleted] fails") && !second.contains("example.org") && !second.contains("no card"),
        "{second}"
    );
    let key =
        |body: &str| serde_json::from_str::<Value>(body).unwrap()["dedup_key"].as_str().unwrap().to_owned();
    assert_eq!(key(&first), key(&second));

    let user =
        || alertmanager.alerts(&AlertFilter::default())[0].alert.labels.get("user").unwrap().to_owned();
    assert_eq!(user(), "[deleted]");
    alertmanager.put(vec![alert()]).unwrap();
    assert_eq!(user(), "ada@example.org", "its sender has confirmed it");
}

#[tokio::test]
async fn the_log_has_no_quote_even_if_the_service_echoes_it() {
    let (url, mut requests) = server(&[(200, r#"{"got":"no card on file"}"#)]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url));
    alertmanager.put(vec![alert()]).unwrap();
    next(&mut requests).await;
    settle(&alertmanager).await;
    let mut entries = Vec::new();
    let range = TimeRange::new(0, i64::MAX);
    let keep = |entry: &crate::notification_log::Notification| entries.push(entry.clone());
    crate::notification_log::visit(&*environment.select, &Tenant::single(), range, keep).await.unwrap();
    assert_eq!(entries[0].answer, "status 200: [not stored]");
    assert!(!format!("{entries:?}").contains("no card"), "{entries:?}");
}

#[tokio::test]
async fn a_forgotten_tenant_sends_nothing_further_and_starts_clean() {
    let (url, mut requests) = server(&[(503, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url));
    alertmanager.put(vec![alert()]).unwrap();
    next(&mut requests).await;
    alertmanager.forget_tenant();
    pass_interval(&alertmanager);
    settle(&alertmanager).await;
    assert!(alertmanager.alerts(&AlertFilter::default()).is_empty());
    assert!(requests.try_recv().is_err(), "the failed notification is not retried");
}
