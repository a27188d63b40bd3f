//! Reads the events of a Kubernetes cluster.

use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::Entry;
use agent_config::{AgentConfig, KubernetesEventsConfig, LogSourceConfig};
use base::{Error, Result};
use config::discovery::KubernetesDiscoveryConfig;
use config::kubernetes::with_credentials;
use kubernetes::ClusterEvents;
use model::BoxFuture;
use model::time::parse_rfc3339;
use serde_json::Value;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

/// Name of the source in the status, and id of its position.
const NAME: &str = "kubernetes_events";
/// Time between two checks whether this agent is still the elected one.
const ELECTION_INTERVAL: Duration = Duration::from_secs(1);

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown format.
pub fn check(config: &KubernetesEventsConfig) -> Result<()> {
    match config.format.as_str() {
        "logfmt" | "json" => Ok(()),
        other => {
            Err(Error::invalid(format!("kubernetes_events.format must be logfmt or json, not {other:?}")))
        }
    }
}

struct Events {
    config: KubernetesEventsConfig,
    labels: MessageLabels,
}

pub(super) fn source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let Some(config) = job.kubernetes_events.clone() else { return Ok(None) };
    check(&config)?;
    Ok(Some(Box::new(Events { config, labels: MessageLabels::new(&job.relabel_configs)? })))
}

impl Source for Events {
    fn run(&self, job: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { run(&self.config, &self.labels, &job, stop).await })
    }

    fn status_name(&self) -> Option<&str> {
        Some(NAME)
    }
}

/// Reads events while this agent is the elected leader, until `stop` is set. It starts with the events that
/// the API server still has. Another agent may have sent the same lines, which servers drop as duplicates.
async fn run(
    config: &KubernetesEventsConfig,
    labels: &MessageLabels,
    job: &Job,
    mut stop: Stop,
) -> Result<()> {
    let mut cluster = KubernetesDiscoveryConfig {
        api_server: config.api_server.clone(),
        kubeconfig_file: config.kubeconfig_file.clone(),
        ..with_credentials(config.client_options())
    };
    cluster.namespaces.names.clone_from(&config.namespaces);
    while !stop.is_set() {
        let started = tokio::select! {
            started = job.group().while_elected(|| ClusterEvents::start(&cluster)) => started,
            () = stop.wait() => break,
        };
        let events = started?;
        follow(&events, config, labels, job, &mut stop).await;
    }
    Ok(())
}

/// Sends new events until `stop` is set or this agent loses the election. The stored position is the highest
/// resource version that was sent.
async fn follow(
    events: &ClusterEvents,
    config: &KubernetesEventsConfig,
    labels: &MessageLabels,
    job: &Job,
    stop: &mut Stop,
) {
    let mut last = job.positions(NAME).get(NAME).and_then(|version| version.parse().ok()).unwrap_or(0);
    // Resource versions increase across the whole cluster. If all are below the stored one, the cluster was
    // recreated.
    if events.all().iter().all(|event| event.version < last) {
        last = 0;
    }
    // Each namespace has a watch of its own, so an event can come after one with a higher version.
    let mut sent: HashSet<u64> =
        events.all().iter().map(|event| event.version).filter(|version| *version <= last).collect();
    while !stop.is_set() && job.group().is_elected() {
        job.sources.update(&job.name, NAME, |source| source.error = events.error());
        let all = events.all();
        let mut new: Vec<_> = all.iter().filter(|event| !sent.contains(&event.version)).collect();
        new.sort_by_key(|event| event.version);
        if let Some(newest) = new.last() {
            last = last.max(newest.version);
            sent = all.iter().map(|event| event.version).collect();
            let entries = new
                .iter()
                .filter_map(|event| entry(&event.unpack(), config, labels, job.clock.now_ns()))
                .collect();
            job.send(NAME, entries, Some((job.key(NAME, NAME), last.to_string()))).await;
        }
        tokio::select! {
            _ = tokio::time::timeout(ELECTION_INTERVAL, events.changed()) => {}
            () = stop.wait() => {}
        }
    }
}

/// Formats an event as a log line; `None` if a relabelling rule drops it.
fn entry(
    event: &Value,
    config: &KubernetesEventsConfig,
    labels: &MessageLabels,
    now_ns: i64,
) -> Option<Entry> {
    let times = [
        &event["series"]["lastObservedTime"],
        &event["lastTimestamp"],
        &event["eventTime"],
        &event["metadata"]["creationTimestamp"],
    ];
    let time = times.iter().find_map(|time| parse_rfc3339(time.as_str()?).ok());
    let namespace = event["involvedObject"]["namespace"].as_str().or(event["metadata"]["namespace"].as_str());
    let labels = labels.apply_all(&config.labels, [("namespace", namespace.unwrap_or_default())])?;
    let fields = fields(event);
    let line = match config.format.as_str() {
        "json" => {
            let fields = fields.into_iter().map(|(name, value)| (name.to_owned(), value.clone()));
            Value::Object(fields.collect()).to_string()
        }
        _ => logfmt(&fields),
    };
    Some(Entry::new(time.unwrap_or(now_ns), line, &labels))
}

/// Returns the non-empty fields of an event, under the names that Alloy uses.
fn fields(event: &Value) -> Vec<(&'static str, &Value)> {
    const FIELDS: [(&str, &str); 14] = [
        ("name", "/involvedObject/name"),
        ("kind", "/involvedObject/kind"),
        ("action", "/action"),
        ("objectAPIversion", "/involvedObject/apiVersion"),
        ("objectRV", "/involvedObject/resourceVersion"),
        ("eventRV", "/metadata/resourceVersion"),
        ("reportinginstance", "/reportingInstance"),
        ("reportingcontroller", "/reportingComponent"),
        ("sourcecomponent", "/source/component"),
        ("sourcehost", "/source/host"),
        ("reason", "/reason"),
        ("type", "/type"),
        ("count", "/count"),
        ("msg", "/message"),
    ];
    let field = |(name, path): &(&'static str, &str)| {
        // Reporters that use events.k8s.io, such as the scheduler, count repetitions in `series`.
        let repeated = event["series"].get(*name);
        let value = repeated
            .or(event.pointer(path))
            .filter(|value| !value.is_null() && **value != "" && **value != 0)?;
        Some((*name, value))
    };
    FIELDS.iter().filter_map(field).collect()
}

fn logfmt(fields: &[(&str, &Value)]) -> String {
    let pair = |(name, value): &(&str, &Value)| match value.as_str() {
        Some(text) if text.contains(|letter: char| letter <= ' ' || matches!(letter, '"' | '=')) => {
            format!("{name}={value}")
        }
        Some(text) => format!("{name}={text}"),
        None => format!("{name}={value}"),
    };
    fields.iter().map(pair).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outbox::{Content, Delivery, Importance};
    use crate::source::job::JobContext;
    use crate::stage::Pipeline;
    use axum::Json;
    use serde_json::json;

    fn event(version: u64, message: &str) -> Value {
        json!({
            "metadata": {"name": format!("e{version}"), "namespace": "web", "resourceVersion": version.to_string()},
            "involvedObject": {"kind": "Pod", "name": "shop-1", "namespace": "web"},
            "source": {"component": "kubelet", "host": "n1"},
            "reason": "Pulled", "type": "Normal", "count": 2, "message": message, "lastTimestamp": "2024-05-01T10:00:00Z",
        })
    }

    #[test]
    fn events_have_the_fields_of_alloy() {
        let config = KubernetesEventsConfig::default();
        let labels = MessageLabels::new(&[]).unwrap();
        let mut entry = entry(&event(7, "Image \"a\" present"), &config, &labels, 0).unwrap();
        assert_eq!((entry.labels.get("namespace"), entry.ts_ns), (Some("web"), 1_714_557_600_000_000_000));
        let expected = "name=shop-1 kind=Pod eventRV=7 sourcecomponent=kubelet sourcehost=n1 reason=Pulled type=Normal count=2 \
                        msg=\"Image \\\"a\\\" present\"";
        assert_eq!(std::mem::take(&mut entry.line), expected);
    }

    #[test]
    fn a_repeated_event_has_its_latest_time_and_count() {
        let mut event = event(7, "a");
        event["series"] = json!({"count": 25, "lastObservedTime": "2024-05-01T12:00:00.000001Z"});
        let entry =
            entry(&event, &KubernetesEventsConfig::default(), &MessageLabels::new(&[]).unwrap(), 0).unwrap();
        assert_eq!(entry.ts_ns, 1_714_564_800_000_001_000);
        assert!(entry.line.ends_with("count=25 msg=a"), "{}", entry.line);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn each_event_is_sent_once() {
        let items = json!({"metadata": {"resourceVersion": "9"}, "items": [event(8, "b"), event(7, "a")]});
        let app = axum::Router::new()
            .route("/api/v1/events", axum::routing::get(move || async move { Json(items) }));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let api_server = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async { axum::serve(listener, app).await });
        let dir = tempfile::tempdir().unwrap();
        let context = JobContext::for_test(&dir.path().join("outbox"));
        let job = Arc::new(Job::new("test", Pipeline::default(), Importance::Normal, &context));
        let config = KubernetesEventsConfig { api_server, ..KubernetesEventsConfig::default() };
        for _ in 0..2 {
            let (stopping, stop) = Stop::new();
            let source = Events { config: config.clone(), labels: MessageLabels::new(&[]).unwrap() };
            let own = job.clone();
            let run = tokio::spawn(async move { source.run(own, stop).await.unwrap() });
            while !job.positions(NAME).contains_key(NAME) {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            stopping.send_replace(true);
            run.await.unwrap();
        }
        assert_eq!(job.positions(NAME)[NAME], "8");
        context.intake.store(Delivery::default()).await;
        let mut reader = context.outbox.reader("test");
        let mut lines = Vec::new();
        while let Some(record) = reader.next_record().unwrap() {
            for part in &record.parts {
                let Content::Lines(batch) = &part.content else { continue };
                let rows = batch
                    .streams()
                    .flat_map(|stream| stream.rows().map(|row| row.body.to_vec()).collect::<Vec<_>>());
                lines.extend(rows.map(|body| String::from_utf8(body).unwrap()));
            }
        }
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[0].ends_with("msg=a") && lines[1].ends_with("msg=b"), "{lines:?}");
    }
}
