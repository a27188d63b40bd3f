use super::*;
use serde_json::json;

fn find(config: serde_json::Value) -> Vec<(String, String)> {
    let config: LogSourceConfig = serde_json::from_value(config).unwrap();
    let found = Targets::new(&config).unwrap().find().into_iter();
    found
        .map(|(path, labels)| {
            (path.file_name().unwrap().to_string_lossy().into_owned(), labels.of("").unwrap().to_string())
        })
        .collect()
}

#[test]
fn patterns_and_folders_name_files() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().to_string_lossy().into_owned();
    for (name, text) in [
        ("a.log", "x"),
        ("b.log", "x"),
        ("c.txt", "x"),
        ("a.log.1", "x"),
        ("d.log", "\x7fELF\x02\x01\x01\0"),
        ("btmp", ""),
    ] {
        std::fs::write(dir.path().join(name), text).unwrap();
    }
    let names = |path: &str, exclude: &str| {
        let labels =
            json!({"__path__": format!("{folder}{path}"), "__path_exclude__": format!("{folder}{exclude}")});
        find(json!({"static_configs": [{"labels": labels}]}))
            .into_iter()
            .map(|(name, _)| name)
            .collect::<Vec<_>>()
    };
    assert_eq!(names("/*.log", "/b*"), ["a.log"]);
    assert_eq!(names("/{a,c}.*", "/none"), ["a.log", "a.log.1", "c.txt"]);
    assert_eq!(names("", "/c*"), ["a.log", "b.log"]);
    assert_eq!(names("/[^a]*.log", "/none"), ["b.log"]);
    assert_eq!(names("/**.txt", "/none"), ["c.txt"]);
    assert_eq!(names("/**/*.txt", "/none"), ["c.txt"]);
}

#[test]
fn patterns_may_end_with_two_stars_and_nest_braces() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["top.log", "a/x.log", "a/deep/z.log", "b/y.txt"] {
        let path = dir.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, "x").unwrap();
    }
    let names = |path: &str, exclude: &str| {
        let below = |pattern: &str| format!("{}/{pattern}", dir.path().display());
        let labels = json!({"__path__": below(path), "__path_exclude__": below(exclude)});
        let found = find(json!({"static_configs": [{"labels": labels}]}));
        found.into_iter().map(|(name, _)| name).collect::<Vec<_>>()
    };
    assert_eq!(names("**", "none"), ["z.log", "x.log", "y.txt", "top.log"]);
    assert_eq!(names("*/**", "none"), ["z.log", "x.log", "y.txt"]);
    assert_eq!(names("**", "a/**"), ["y.txt", "top.log"]);
    assert_eq!(names("{a/{x,y}.log,b/*.txt}", "none"), ["x.log", "y.txt"]);
}

#[test]
fn pods_and_containers_have_labels() {
    let dir = tempfile::tempdir().unwrap();
    let pod = dir.path().join("shop_web-7d9c5b8f6d-x2v9k_1234-uid/nginx");
    std::fs::create_dir_all(&pod).unwrap();
    std::fs::write(pod.join("0.log"), "x").unwrap();
    let directory = json!([{"directory": dir.path()}]);
    let found = find(json!({"kubernetes_sd_configs": directory}));
    assert!(
        found[0].1.contains(r#"container="nginx""#) && found[0].1.contains(r#"namespace="shop""#),
        "{found:?}"
    );
    let rules = json!([
        {"source_labels": ["__meta_kubernetes_pod_controller_name"], "target_label": "app"},
        {"source_labels": ["__meta_kubernetes_pod_uid", "__meta_kubernetes_pod_container_name"], "separator": "/",
         "target_label": "__path__", "replacement": format!("{}/*$1/*.log", dir.path().display())},
        {"action": "labeldrop", "regex": "filename"},
    ]);
    let found = find(json!({"kubernetes_sd_configs": directory, "relabel_configs": rules}));
    assert!(found[0].1.starts_with(r#"{app="web-7d9c5b8f6d", filename="#), "{found:?}");

    let container = dir.path().join("containers/abc");
    std::fs::create_dir_all(&container).unwrap();
    std::fs::write(container.join("abc-json.log"), "{}").unwrap();
    let facts = json!({"ID": "abc", "Name": "/web", "Config": {"Labels": {"com.example/a": "b"}}});
    std::fs::write(container.join("config.v2.json"), facts.to_string()).unwrap();
    let directory = json!([{"directory": dir.path().join("containers")}]);
    let found = find(json!({"docker_sd_configs": directory}));
    assert!(found[0].1.starts_with(r#"{container="web", filename="#), "{found:?}");
}

#[test]
fn filters_choose_containers_as_docker_does() {
    let dir = tempfile::tempdir().unwrap();
    for (name, label, state) in [
        ("web", "promtail", json!({"Running": true})),
        ("db", "none", json!({"Running": true, "Paused": true})),
        ("mail", "", json!({"StartedAt": "2026-01-01T00:00:00Z"})),
    ] {
        let folder = dir.path().join(name);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(format!("{name}-json.log")), "{}").unwrap();
        let labels = if label.is_empty() { json!({}) } else { json!({"logging": label}) };
        let networks = json!({"Networks": {"front": {"NetworkID": format!("id-of-{name}")}, "back": null}});
        let facts = json!({
            "ID": name, "Name": format!("/{name}"), "State": state, "Config": {"Labels": labels}, "NetworkSettings": networks
        });
        std::fs::write(folder.join("config.v2.json"), facts.to_string()).unwrap();
    }
    let names = |filters: serde_json::Value| {
        let found = find(json!({"docker_sd_configs": [{"directory": dir.path(), "filters": filters}]}));
        found.into_iter().map(|(file, _)| file.replace("-json.log", "")).collect::<Vec<_>>().join(" ")
    };
    for (name, values, expected) in [
        ("label", json!(["logging=promtail"]), "web"),
        ("label", json!(["logging"]), "db web"),
        ("label", json!(["logging", "logging=none"]), "db"),
        ("name", json!(["web", "^/db$"]), "db web"),
        ("name", json!(["^ma"]), "mail"),
        ("id", json!(["^we"]), "web"),
        ("status", json!(["running", "exited"]), "mail web"),
        ("status", json!(["paused"]), "db"),
        ("network", json!(["id-of-db"]), "db"),
        ("network", json!(["back"]), "db mail web"),
        ("network", json!(["other"]), ""),
    ] {
        assert_eq!(names(json!([{"name": name, "values": values}])), expected, "{name} {values}");
    }
    assert_eq!(names(json!([])), "db mail web");
    let both = json!([{"name": "label", "values": ["logging"]}, {"name": "status", "values": ["running"]}]);
    assert_eq!(names(both), "web");
    let config = json!({"docker_sd_configs": [{"filters": [{"name": "volume", "values": ["a"]}]}]});
    let config: LogSourceConfig = serde_json::from_value(config).unwrap();
    assert!(Targets::new(&config).err().unwrap().to_string().contains("\"volume\""));
}

#[test]
fn streams_of_containers_can_have_labels_of_their_own() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("web");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("web-json.log"), "{}").unwrap();
    std::fs::write(folder.join("config.v2.json"), r#"{"ID": "web", "Name": "/web"}"#).unwrap();
    let labels = |rules: serde_json::Value, line: &str| {
        let config = json!({"docker_sd_configs": [{"directory": dir.path()}], "relabel_configs": rules});
        let config: LogSourceConfig = serde_json::from_value(config).unwrap();
        let found = Targets::new(&config).unwrap().find().into_values().next().unwrap();
        found.of(line).map(|labels| labels.get("stream_of").unwrap_or("").to_owned())
    };
    let stream = "__meta_docker_container_log_stream";
    let named = json!([{"source_labels": [stream], "target_label": "stream_of"}]);
    let kept = json!([{"source_labels": [stream], "action": "keep", "regex": "stderr"}]);
    let out = r#"{"log":"a\n","stream":"stdout"}"#;
    let err = r#"{"log":"a\n","stream":"stderr"}"#;
    assert_eq!(labels(named.clone(), err).as_deref(), Some("stderr"));
    assert_eq!(labels(named.clone(), out).as_deref(), Some("stdout"));
    assert_eq!(labels(named, "no JSON").as_deref(), Some("stdout"));
    assert_eq!(labels(kept.clone(), err).as_deref(), Some(""));
    assert_eq!(labels(kept, out), None);
    assert_eq!(labels(json!([]), err).as_deref(), Some(""));
}

#[test]
fn lists_that_cannot_be_read_keep_their_files() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name);
    std::fs::write(path("a.log"), "x").unwrap();
    let config = json!({"file_sd_configs": [{"files": [path("*.yml")]}]});
    let targets = Targets::new(&serde_json::from_value(config).unwrap()).unwrap();
    let list = json!([{"targets": ["localhost"], "labels": {"__path__": path("a.log")}}]).to_string();
    for (text, files) in
        [(list.as_bytes(), 1), (b"[{", 1), (b"\xff", 1), (b"", 0), (list.as_bytes(), 1), (b"[]", 0)]
    {
        std::fs::write(path("list.yml"), text).unwrap();
        assert_eq!(targets.find().len(), files, "{}", String::from_utf8_lossy(text));
    }
    std::fs::write(path("list.yml"), list).unwrap();
    assert_eq!(targets.find().len(), 1);
    std::fs::remove_file(path("list.yml")).unwrap();
    assert_eq!(targets.find().len(), 0);
}

#[test]
fn wrong_patterns_are_refused() {
    for (path, exclude, expected) in [
        ("/none/*.log", "/none/[a.log", "__path_exclude__"),
        ("/none/[a.log", "", "__path__"),
        ("/none/*.log", "/none/{b,c}*", ""),
    ] {
        let labels = json!({"__path__": path, "__path_exclude__": exclude});
        let config = serde_json::from_value(json!({"static_configs": [{"labels": labels}]})).unwrap();
        let error = Targets::new(&config).err().map(|error| error.to_string()).unwrap_or_default();
        assert_eq!(error.split(':').next(), Some(expected), "{error}");
    }
}

#[test]
fn a_folder_has_live_logs_whose_names_end_in_numbers() {
    let dir = tempfile::tempdir().unwrap();
    let live = ["192.168.1.1", "a.log", "log.192.168.1.5", "ssl_log.2026-12-31"];
    for name in live.iter().chain(&["192.168.1.1.1", "a.log.2026-12-30", "gone.log.1", "gone.log.old"]) {
        std::fs::write(dir.path().join(name), "x").unwrap();
    }
    let found = find(json!({"static_configs": [{"labels": {"__path__": dir.path()}}]}));
    assert_eq!(found.into_iter().map(|(name, _)| name).collect::<Vec<_>>(), live);
}

#[test]
fn the_braces_of_a_pattern_are_limited() {
    for pattern in ["{a,".repeat(20_000) + &"}".repeat(20_000), "{a,b}".repeat(40)] {
        assert!(patterns(PATH, &pattern).unwrap_err().to_string().contains("divide it"));
    }
}
