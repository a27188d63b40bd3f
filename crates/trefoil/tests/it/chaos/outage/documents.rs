//! Rules, routes, silences and dashboards of the tenants with alerts, and the check that nodes still have them.

use super::report::Outcome;
use crate::chaos::client::ClusterClient;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// Tenants with alerts. Their rules and Alertmanagers have different owners.
pub const TENANTS: [&str; 4] = ["shop", "billing", "search", QUIET_TENANT];
/// Tenant without an alert that is always true, so that its Alertmanager is idle at times.
pub const QUIET_TENANT: &str = "quiet";
/// `group_wait` and `group_interval` of the route.
pub const GROUP_WAIT: Duration = Duration::from_secs(1);

/// Size of a rule file whose changes are stored in a journal.
const LARGE_FILE_BYTES: usize = 20_000;
/// Longest wait until all nodes return all documents.
const PATIENCE: Duration = Duration::from_secs(45);
const PAUSE: Duration = Duration::from_millis(500);

/// Paths at which documents are read, each with a text that its answer must have.
const READS: [(&str, &str); 4] = [
    ("/prometheus/config/v1/rules", "chaos_pulse"),
    ("/trefoil/api/v1/alertmanager", "chaos-receiver"),
    ("/alertmanager/api/v2/silences", "chaos-silence"),
    ("/api/dashboards/uid/chaos", "chaos-dashboard"),
];

/// Stores the documents of `tenant`. The rules come last, so that their first alerts meet the route and the silence.
pub async fn store(server: &ClusterClient, tenant: &str, webhook_url: &str, interval: Duration) {
    let wait = format!("{}s", GROUP_WAIT.as_secs());
    let routes = json!({
        "route": {"receiver": "chaos-receiver", "group_by": ["alertname", "pulse"], "group_wait": wait, "group_interval": wait},
        "receivers": [{"name": "chaos-receiver", "webhook_configs": [{"url": webhook_url}]}],
    });
    // A series that is written only when it changes must outlast the short lookback.
    let mut rules = vec![
        ("Pulse", "last_over_time(chaos_pulse[5m]) == 1"),
        ("SilencedLater", "last_over_time(chaos_silenced[5m]) == 1"),
        ("Absent", "absent(chaos_up)"),
    ];
    if tenant != QUIET_TENANT {
        rules.extend([("Always", "chaos_up == 1"), ("Silenced", "chaos_up == 1")]);
    }
    let rule =
        |(name, expr): (&str, &str)| json!({"alert": name, "expr": expr, "labels": {"tenant": tenant}});
    let rules: Value = rules.into_iter().map(rule).collect();
    let group = json!({"name": "chaos", "interval": format!("{}s", interval.as_secs()), "rules": rules});
    let server = server.of_tenant(tenant.to_owned());
    for (path, document) in [
        ("/api/v1/alerts", json!({"alertmanager_config": routes.to_string()})),
        ("/alertmanager/api/v2/silences", silence(&[("alertname", "Silenced")], "chaos-silence")),
        (
            "/api/dashboards/db",
            json!({"dashboard": {"uid": "chaos", "title": "chaos-dashboard", "panels": []}}),
        ),
        ("/prometheus/config/v1/rules/chaos", group),
    ] {
        server.post_json(path, &document).await.unwrap();
    }
}

/// A silence of the alerts with `labels`. It holds by every clock that a node may have.
pub fn silence(labels: &[(&str, &str)], comment: &str) -> Value {
    let matcher = |(name, value): &(&str, &str)| json!({"name": name, "value": value, "isRegex": false, "isEqual": true});
    json!({
        "matchers": labels.iter().map(matcher).collect::<Value>(),
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": "test", "comment": comment,
    })
}

/// Makes the rule file of each tenant large, and then changes it a little. Such a change is stored in a journal.
pub async fn change_large_rule_files(server: &ClusterClient, version: usize) -> Outcome {
    for server in TENANTS.map(|tenant| server.of_tenant(tenant.to_owned())) {
        for (name, runbook) in [("large", "x".repeat(LARGE_FILE_BYTES)), ("small", version.to_string())] {
            let rule =
                json!({"alert": "Never", "expr": "vector(0) > 1", "annotations": {"runbook": runbook}});
            let group = json!({"name": name, "interval": "1h", "rules": [rule]});
            server.post_json("/prometheus/config/v1/rules/chaos", &group).await?;
        }
    }
    Ok(())
}

/// Prefixes of the objects that hold the documents.
pub fn prefixes() -> Vec<String> {
    let of_tenant = |tenant| {
        [("rules", "prometheus"), ("alerts", "config"), ("alerts", "silences"), ("web", "board")]
            .map(|(folder, name)| format!("{folder}/{tenant}/{name}/"))
    };
    TENANTS.into_iter().flat_map(of_tenant).collect()
}

/// Waits until each of `nodes` returns each document.
pub async fn check(nodes: &[&ClusterClient]) -> Outcome {
    let began = Instant::now();
    loop {
        let mut missing = Vec::new();
        for (path, text) in READS {
            let mut failures = Vec::new();
            for server in
                nodes.iter().flat_map(|node| TENANTS.map(|tenant| node.of_tenant(tenant.to_owned())))
            {
                match server.try_get_text(path, &[]).await {
                    Ok(answer) if answer.contains(text) => (),
                    Ok(answer) | Err(answer) => {
                        failures.push(format!("{}{path}: {:.200}", server.url(), answer.trim()));
                    }
                }
            }
            missing
                .extend(failures.first().map(|first| format!("{} answers such as {first}", failures.len())));
        }
        if missing.is_empty() {
            return Ok(());
        }
        if began.elapsed() > PATIENCE {
            return Err(format!("documents are missing for {PATIENCE:?} in {}", missing.join("; ")));
        }
        tokio::time::sleep(PAUSE).await;
    }
}
