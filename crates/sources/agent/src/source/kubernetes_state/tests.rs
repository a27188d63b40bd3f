use super::*;
use exporter::Endpoints;
use model::sample::is_stale;
use serde_json::{Value, json};

const OBJECTS: &str = include_str!("../../../../../../deploy/tests/kubernetes/objects.yaml");

fn config(value: Value) -> KubernetesStateConfig {
    serde_json::from_value(value).unwrap()
}

fn objects() -> Vec<Value> {
    config::yaml::from_str::<Value>(OBJECTS).unwrap()["items"].as_array().unwrap().clone()
}

fn series_of(object: &Value, config: &KubernetesStateConfig) -> Arc<ObjectSeries> {
    let prefix = format!("kube_{}", object["kind"].as_str().unwrap().to_lowercase());
    let kind = kinds()
        .find(|kind| {
            kind.prefix == prefix.replace("kube_endpoints", "kube_endpoint") || kind.prefix == prefix
        })
        .unwrap();
    assert_eq!(object["apiVersion"], kind.api_version);
    Arc::new(SeriesMaker::new(kind, config).series(object))
}

/// Lines such as `name a=b 1`, without the namespace.
fn lines(before: &[Arc<ObjectSeries>], now: &[Arc<ObjectSeries>]) -> Vec<String> {
    let labels = [("namespace".to_owned(), "of the agent".to_owned())];
    let line = |series: wire::series::Series<'_>| {
        assert!(series.labels.windows(2).all(|pair| pair[0].0 < pair[1].0), "{series:?}");
        let words = series
            .labels
            .iter()
            .map(|(name, text)| (str::from_utf8(name).unwrap(), str::from_utf8(text).unwrap()));
        let words =
            words.filter(|(name, _)| *name != "namespace").map(|(name, text)| format!("{name}={text}"));
        let value = series.floats[0].1;
        let value = if is_stale(value) { "ended".to_owned() } else { value.to_string() };
        words.chain([value]).collect::<Vec<_>>().join(" ").replace("__name__=kube_", "")
    };
    Round { labels: &labels, ts_ms: 0 }.changes(before, now).map(line).collect()
}

#[test]
fn objects_have_the_series_of_kube_state_metrics() {
    let config = config(json!({"metric_labels_allowlist": {"pods": ["*"], "*": ["excluded-from-alerts"]}}));
    let all: Vec<_> = objects().iter().map(|object| series_of(object, &config)).collect();
    let lines = lines(&[], &all);
    for wanted in include_str!("series.txt").lines() {
        assert_eq!(lines.iter().filter(|line| *line == wanted).count(), 1, "{wanted} in {lines:#?}");
    }
    let count = |beginning: &str| lines.iter().filter(|line| line.starts_with(beginning)).count();
    assert_eq!(count("pod_container_status_waiting_reason "), 2);
    assert_eq!(count("pod_status_unschedulable "), 1);
    assert_eq!(count("pod_spec_volumes_persistentvolumeclaims_info "), 1);
    assert_eq!(count("job_complete ") + count("pod_annotations ") + count("pod_deletion_timestamp "), 0);
}

#[test]
fn rare_objects_have_the_series_of_kube_state_metrics() {
    let list = include_str!("../../../../../../deploy/tests/kubernetes/rare_objects.yaml");
    let list = config::yaml::from_str::<Value>(list).unwrap();
    let config = config(json!({}));
    let all: Vec<_> =
        list["items"].as_array().unwrap().iter().map(|object| series_of(object, &config)).collect();
    let lines = lines(&[], &all);
    for wanted in include_str!("rare_series.txt").lines() {
        assert!(lines.iter().any(|line| line == wanted), "{wanted} in {lines:#?}");
    }
}

#[test]
fn series_end_with_their_state_and_their_object() {
    let config = config(json!({}));
    let mut pod = objects().into_iter().find(|object| object["metadata"]["name"] == "cart-1-a").unwrap();
    let before = [series_of(&pod, &config)];
    let ended = |now: &[_]| {
        lines(&before, now).into_iter().filter(|line| line.ends_with("ended")).collect::<Vec<_>>()
    };
    assert!(ended(&before).is_empty());
    assert_eq!(ended(&[]).len(), lines(&[], &before).len());

    pod["status"]["containerStatuses"][0]["state"] = json!({"running": {}});
    assert_eq!(
        ended(&[series_of(&pod, &config)]),
        ["pod_container_status_waiting_reason container=app pod=cart-1-a reason=CrashLoopBackOff ended"]
    );
    pod["metadata"]["uid"] = json!("another pod of the same name");
    assert_eq!(ended(&[series_of(&pod, &config)]), ended(&[]));
}

#[test]
fn objects_of_any_shape_do_no_harm() {
    let config = config(json!({"metric_annotations_allowlist": {"*": ["*"]}}));
    for part in [json!(null), json!(7), json!("x"), json!([[], null, 1])] {
        let fields =
            ["conditions", "containerStatuses", "containers", "metrics", "rules", "hard", "annotations"];
        let inner: Value = fields.iter().map(|name| (*name, part.clone())).collect();
        for object in [part.clone(), json!({"metadata": inner, "spec": inner, "status": inner})] {
            for kind in kinds() {
                lines(&[], &[Arc::new(SeriesMaker::new(kind, &config).series(&object))]);
            }
        }
    }
}

#[test]
fn quantities() {
    let valid = [("700m", 0.7), ("1.5Gi", 1_610_612_736.0), ("12e3", 12_000.0), ("2E", 2e18), ("5k", 5000.0)];
    for (text, value) in valid {
        assert_eq!(quantity::parse(text), Some(value), "{text}");
    }
    for text in ["", "Mi", "25%", "inf", "NaN", "1e999", "1 Gi"] {
        assert_eq!(quantity::parse(text), None, "{text}");
    }
}

#[test]
fn only_ready_pods_of_the_exporter_are_scraped_and_only_without_a_token() {
    let slice = |port: &str, is_ready: bool| {
        let pods = json!([{"addresses": ["fd00::1"], "conditions": {"ready": is_ready}}]);
        let ports = json!([{"name": "telemetry", "port": 8081}, {"name": port, "port": 8080}]);
        Endpoints::new(&json!({"endpoints": pods, "ports": ports})).map(|found| found.addresses)
    };
    assert_eq!(slice("http", true), Some(vec!["[fd00::1]:8080".to_owned()]));
    assert_eq!(slice("https-main", true), Some(Vec::new()));
    assert_eq!(slice("http", false), None);
    let job = exporter::job(&config(json!({"interval": "5m"})), &["192.0.2.1:8080".to_owned()]);
    Scraper::check(&config::scrape::GlobalConfig::default(), &[job]).unwrap();
}

#[test]
fn wrong_settings_are_named() {
    let error = |value| check(&config(value)).unwrap_err().to_string();
    assert!(error(json!({"source": "both"})).contains("auto or api, not \"both\""));
    assert!(error(json!({"interval": "10ms"})).contains("at least 1s"));
    assert!(error(json!({"resources": ["roles"]})).contains("no resource \"roles\"; there are pods"));
    assert!(error(json!({"metric_labels_allowlist": {"pod": ["app"]}})).contains("no resource \"pod\""));
}
