use super::*;
use model::memory_store::MemoryStore;

/// The history of 30 days: one alert flaps each hour, one fires for an hour each day, and one has been firing all the time.
async fn write_history(store: &MemoryStore, tenant: &Tenant) {
    let mut changes = vec![(0, "firing", "Old", "a")];
    for day in 0..30 {
        for hour in 0..24 {
            let minute = (day * 24 + hour) * 60;
            changes.extend([(minute, "firing", "Flaps", "a"), (minute + 2, "resolved", "Flaps", "a")]);
        }
        let minute = day * 24 * 60;
        changes.extend([(minute, "firing", "Daily", "b"), (minute + 60, "resolved", "Daily", "b")]);
    }
    for (minute, state, name, host) in changes {
        let text = format!(r#"{{"state":"{state}","labels":{{"alertname":"{name}","host":"{host}"}}}}"#);
        OwnStream::AlertHistory.write(store, tenant, &[(minute * MINUTE_NS, text)], 0).await.unwrap();
    }
}

#[tokio::test]
async fn alerts_of_thirty_days_are_counted_by_rule() {
    let store = MemoryStore::new();
    let tenant = Tenant::single();
    write_history(&store, &tenant).await;
    let rule = |name: &str, alerts: u64, short: u64, firing_minutes: i64, last_minute: i64| RuleNoise {
        name: name.to_owned(),
        alerts,
        short,
        firing_ns: firing_minutes * MINUTE_NS,
        open_ns: 0,
        last_ns: last_minute * MINUTE_NS,
    };
    let range = TimeRange::new(0, 30 * 24 * 60 * MINUTE_NS);
    let expected = [
        rule("Flaps", 720, 720, 1440, (30 * 24 - 1) * 60),
        rule("Daily", 30, 0, 1800, 29 * 24 * 60),
        RuleNoise { open_ns: range.end_ns, ..rule("Old", 1, 0, 0, 0) },
    ];
    assert_eq!(
        noise(&store, &tenant, range, &ByteBudget::unbounded("test"), &Policy::unrestricted()).await.unwrap(),
        expected
    );
    let later = TimeRange::new(MINUTE_NS, 10 * MINUTE_NS);
    assert!(
        noise(&store, &tenant, later, &ByteBudget::unbounded("test"), &Policy::unrestricted())
            .await
            .unwrap()
            .is_empty(),
        "an end alone is no alert"
    );
}
