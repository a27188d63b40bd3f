use super::*;
use crate::without_deleted_values;
use bucket::{Connection, OtherServers};
use deletion::deletes::DeleteRequests;
use quota::ObjectKind;
use tenant_state::{Erasure, ErasureStage, Holder as _};

/// The erasure of a request for the log lines of `query` from `start_ms` to `end_ms`.
async fn erasure(query: &str, start_ms: i64, end_ms: i64) -> Erasure {
    let requests = DeleteRequests::new(
        Documents::in_memory(StateKind::DeleteRequests),
        Clock::manual((NOW_MS + 1000) * MS_NS),
    );
    requests.refresh().await.unwrap();
    let range = model::TimeRange::new(start_ms * MS_NS, end_ms * MS_NS);
    requests.add(&Tenant::single(), &[(Signal::Line, query)], range).await.unwrap();
    Erasure { stage: ErasureStage::Due, ..requests.erasures(&Tenant::single()).await.unwrap().remove(0) }
}

#[tokio::test]
async fn many_pins_are_a_journal_that_reads_as_one_list_until_the_tenant_is_removed() {
    let setup = Setup::new(1000);
    let tenant = Tenant::single();
    let other = PinStore::new(Documents::open(&setup.bucket.reconnect(), StateKind::Pins));
    let mut expected = Vec::new();
    for step in 0..100 {
        expected.push(setup.add(Pin { note: format!("{step}"), ..shop() }).await.unwrap());
        if step % 9 == 8 {
            let removed = expected.remove(step / 2);
            setup.service.remove(&tenant, &removed.id, &Policy::unrestricted()).await.unwrap();
        }
        assert!(other.read(&tenant).await.unwrap().iter().map(|pin| &**pin).eq(&expected), "step {step}");
    }
    assert!(setup.bucket.list("pins").await.unwrap().len() > 3, "the document is a journal");
    let whole = Documents::open(&setup.bucket, StateKind::Pins).read(tenant.as_str()).await.unwrap().unwrap();
    assert_eq!(serde_json::from_slice::<Vec<Pin>>(&whole.content).unwrap(), expected);
    let charged_bytes = || setup.service.quotas.charged_bytes(&tenant, ObjectKind::Pin);
    assert_eq!(charged_bytes(), expected.iter().map(crate::store::memory_bytes).sum::<u64>());
    tenant_state::Documents::open(&setup.bucket, tenant_state::StateKind::Pins)
        .empty_all_kinds(&tenant)
        .await
        .unwrap();
    setup.service.forget_tenant(&tenant).await;
    assert_eq!((charged_bytes(), setup.list().await.len()), (0, 0));
    setup.add(shop()).await.unwrap();
}

#[tokio::test]
async fn unchanged_pins_are_maintained_without_the_bucket() {
    let setup = Setup::new(1000);
    setup.bucket.set_other_servers(|| OtherServers::None);
    setup.push("a", 100).await;
    setup.add(shop()).await.unwrap();
    setup.service.store.versions().await.unwrap();
    setup.bucket.set_connection(Connection::Refuses);
    setup.service.maintain(true, &mut Vec::new()).await;
    let metrics = setup.service.registry.render();
    assert!(
        metrics.lines().any(|line| line.contains(r#"source="user""#) && line.ends_with(" 100")),
        "{metrics}"
    );
}

#[tokio::test]
async fn a_deletion_takes_its_values_from_the_pins_of_alerts() {
    let subjects = json!({
        "services": ["anna", "shop"],
        "logs": [r#"{app="shop"} |~ "anna@x\\.org""#, r#"{app="shop", user="anna"}"#, r#"{user!="anna", a="b"}"#],
        "metrics": ["up", "logins{user='anna'}"],
        "traceIds": [TRACE],
    });
    let without = |field: &str, rest: Value| {
        let mut subjects = subjects.clone();
        subjects[field] = rest;
        subjects
    };
    let logs = &subjects["logs"];
    let mut without_user = without("logs", json!([logs[0], logs[2]]));
    without_user["metrics"] = json!(["up"]);
    let of_trace = format!(r#"{{app="shop"}} |= "{TRACE}""#);
    let month_ago_ms = NOW_MS - 30 * DAY_NS / MS_NS;
    for (query, end_ms, expected) in [
        (
            r#"{app="shop"} |= "anna@x.org""#,
            NOW_MS,
            without("logs", json!([r#"{app="shop"}"#, logs[1], logs[2]])),
        ),
        (r#"{user="anna"}"#, NOW_MS, without_user),
        (r#"{job="anna"}"#, NOW_MS, without("services", json!(["shop"]))),
        (of_trace.as_str(), NOW_MS, without("traceIds", json!([]))),
        (r#"{job="anna"}"#, month_ago_ms, subjects.clone()),
    ] {
        let setup = Setup::new(1000);
        let erasure = erasure(query, month_ago_ms - 1000, end_ms).await;
        let of_alert = setup.add(Pin { alert: "Locked".to_owned(), ..pin(subjects.clone()) }).await.unwrap();
        let listed = without_deleted_values(vec![Arc::new(of_alert.clone())], std::slice::from_ref(&erasure));
        setup.service.erase(&Erasure { stage: ErasureStage::Hidden, ..erasure.clone() }).await.unwrap();
        assert_eq!(setup.list().await, std::slice::from_ref(&of_alert), "the request can still be cancelled");
        setup.service.erase(&erasure).await.unwrap();
        let truncated = expected != subjects;
        let expected = Pin { subjects: pin(expected).subjects, truncated, ..of_alert };
        assert_eq!((&setup.list().await[0], &*listed[0]), (&expected, &expected), "{query}");
        for object in setup.bucket.list("pins").await.unwrap() {
            let (_, content) =
                tenant_state::documents::decode(setup.bucket.get(&object.name).await.unwrap()).unwrap();
            assert_eq!(content, serde_json::to_vec(&[&expected]).unwrap(), "{query}");
        }
        let of_person = setup.add(pin(subjects.clone())).await.unwrap();
        setup.service.erase(&erasure).await.unwrap();
        assert_eq!(setup.list().await[0], of_person);
    }
}
