use crate::{FileKind, KeyEffect, agent, server};
use agent_config::AgentConfig;
use anyhow::Result;
use config::Config;
use std::path::Path;

/// Calls `load` with a file that has `text`, and with `set` as `--set` flags.
fn with_file<T>(text: &str, set: &[&str], load: impl Fn(&Path, &[String]) -> Result<T>) -> Result<T, String> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    std::fs::write(&file, text).unwrap();
    let set: Vec<String> = set.iter().map(|pair| (*pair).to_owned()).collect();
    load(&file, &set).map_err(|error| format!("{error:#}"))
}

fn server_config(text: &str, set: &[&str]) -> Result<Config, String> {
    with_file(text, set, |file, set| {
        let loaded = server::load(server::Sources { file: Some(file), set, ..Default::default() })?;
        assert_eq!(loaded.warnings, [""; 0]);
        Ok(loaded.config)
    })
}

fn agent_config(text: &str, set: &[&str]) -> Result<AgentConfig, String> {
    with_file(text, set, |file, set| {
        Ok(agent::load(agent::Sources { file: Some(file), set, ..Default::default() })?.config)
    })
}

fn assert_names(error: &str, alias: &str, standard: &str) {
    assert!(error.contains(&format!("{alias}: this is an alias of `{standard}`")), "{error}");
}

#[test]
fn both_names_give_the_same_server() {
    let standard = "{trefoil: {dashboards_directory: a}, reports: {dashboards: [{dashboard: b}]}}";
    let expected = server_config(standard, &[]).unwrap();
    assert_eq!(expected.trefoil.dashboards_directory, "a");
    assert_eq!(expected.reports.dashboards[0].dashboard, "b");
    let flags = ["trefoil.boards_directory=a", r#"reports.boards=[{"board": "b"}]"#];
    for (text, set) in [
        ("{trefoil: {boards_directory: a}, reports: {boards: [{board: b}]}}", &[][..]),
        ("{trefoil: {boards_directory: a}, reports: {dashboards: [{board: b}]}}", &[][..]),
        ("{trefoil: {boards_directory: a}, reports: {dashboards: [{dashboard: b, board: ''}]}}", &[][..]),
        ("{trefoil: {boards_directory: a}, reports: {dashboards: [{dashboard: '', board: b}]}}", &[][..]),
        ("", &flags[..]),
        (standard, &flags[..]),
    ] {
        assert_eq!(server_config(text, set).unwrap(), expected, "{text} {set:?}");
    }
}

#[test]
fn different_values_stop_the_server() {
    let error = |text, set: &[&str]| server_config(text, set).unwrap_err();
    for text in [
        error("trefoil: {boards_directory: a, dashboards_directory: b}", &[]),
        error("trefoil: {dashboards_directory: a}", &["trefoil.boards_directory=b"]),
    ] {
        assert_names(&text, "trefoil.boards_directory", "trefoil.dashboards_directory");
    }
    let text = error("reports: {boards: [{board: a}], dashboards: [{dashboard: b}]}", &[]);
    assert_names(&text, "reports.boards", "reports.dashboards");
    let text = error("reports: {dashboards: [{dashboard: a}, {board: a, dashboard: b}]}", &[]);
    assert_names(&text, "reports.dashboards.board", "reports.dashboards.dashboard");
}

#[test]
fn both_names_give_the_same_agent() {
    let standard = "disk_buffer: {directory: a, max_size: 5MB}";
    let expected = agent_config(standard, &[]).unwrap();
    assert_eq!((expected.disk_buffer.directory.as_str(), expected.disk_buffer.max_size.0), ("a", 5 << 20));
    for (text, set) in [
        ("outbox: {directory: a, max_size: 5MB}", &[][..]),
        ("{outbox: {directory: a}, disk_buffer: {max_size: 5MB}}", &[][..]),
        ("outbox: {directory: a, max_size: 9MB}", &["outbox.max_size=5MB"][..]),
        ("outbox: {directory: a}", &["disk_buffer.max_size=5MB"][..]),
        (standard, &["outbox.max_size=5MB"][..]),
    ] {
        assert_eq!(agent_config(text, set).unwrap(), expected, "{text} {set:?}");
        let kind = FileKind::of(&config::yaml::parse(text).unwrap());
        assert_eq!(kind, FileKind::Collector(agent::Collector::Agent));
    }
    let effects = agent::effects(&serde_json::json!({"outbox": {"directory": "a"}}));
    assert_eq!(effects[0], ("outbox".to_owned(), KeyEffect::UsedAs("disk_buffer".into())));
}

#[test]
fn different_values_and_unknown_keys_stop_the_agent() {
    let error = |text, set: &[&str]| agent_config(text, set).unwrap_err();
    for text in [
        error("{outbox: {max_size: 1MB}, disk_buffer: {max_size: 2MB}}", &[]),
        error("outbox: {max_size: 1MB}", &["disk_buffer.max_size=2MB"]),
    ] {
        assert_names(&text, "outbox.max_size", "disk_buffer.max_size");
    }
    assert_names(&error("{outbox: a, disk_buffer: {directory: a}}", &[]), "outbox", "disk_buffer");
    assert!(error("outbox: {max_sise: 1MB}", &[]).contains("max_sise: unknown key"));
}
