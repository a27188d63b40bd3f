//! Alloy's command line `run [FLAGS] PATH`, so that a container keeps its command when its image is replaced.

use super::name_and_value;
use serde_json::json;

const LISTEN_ADDRESS: &str = "server.http.listen-addr";
const STORAGE_PATH: &str = "storage.path";

/// Flags that only concern Alloy itself, each with whether it has a value.
const WITHOUT_EFFECT: &[(&str, bool)] = &[
    ("stability.level", true),
    ("server.http.memory-addr", true),
    ("server.http.ui-path-prefix", true),
    ("disable-reporting", false),
    ("server.http.enable-pprof", false),
    ("server.http.disable-support-bundle", false),
    ("feature.community-components.enabled", false),
];

/// Flags of the agent whose value may be the next argument, which is then not the path of the configuration.
const OWN_WITH_VALUE: &[&str] =
    &["set", "server", "label", "org-id", "token", "data", "allow-program", "encoding"];

/// Converts Alloy's arguments, with or without a leading `agent`, into those of `trefoil agent`. Returns `None` for any other arguments.
pub fn translate(args: &[String]) -> Option<Vec<String>> {
    let is_of_alloy = |arg: &String| {
        crate::agent::alloy::is_file(arg.as_ref()) || arg.starts_with(&format!("--{LISTEN_ADDRESS}"))
    };
    let rest = match args {
        [agent, run, rest @ ..] if agent == "agent" && run == "run" && !rest.is_empty() => rest,
        [run, rest @ ..] if run == "run" && rest.iter().any(is_of_alloy) => rest,
        _ => return None,
    };
    let mut translated = vec!["agent".to_owned()];
    let mut address = "127.0.0.1:12345";
    let mut rest = rest.iter().map(String::as_str);
    while let Some(arg) = rest.next() {
        if !arg.starts_with('-') {
            translated.push(format!("--config.file={arg}"));
            continue;
        }
        let (name, value) = name_and_value(arg.trim_start_matches('-'));
        let mut value = || value.or_else(|| rest.next()).unwrap_or_default();
        match (name, WITHOUT_EFFECT.iter().find(|(known, _)| *known == name)) {
            (LISTEN_ADDRESS, _) => address = value(),
            (STORAGE_PATH, _) => {
                let path = value().trim_end_matches('/');
                translated.push(format!("--data={path}/trefoil-agent"));
                translated.push(format!("--set=positions.take_over={}", json!([path])));
            }
            (_, Some((_, true))) => _ = value(),
            (_, Some((_, false))) => {}
            (_, None) if OWN_WITH_VALUE.contains(&name) => translated.push(format!("--{name}={}", value())),
            // The agent rejects the flag by name, unless it is one of its own.
            (_, None) => translated.push(arg.to_owned()),
        }
    }
    let (host, port) = address.rsplit_once(':').unwrap_or((address, "12345"));
    // In Go, `0.0.0.0` includes IPv6.
    let host = if host == "0.0.0.0" { "" } else { host.trim_matches(['[', ']']) };
    translated.push(format!("--set=server.http_listen_address={host}"));
    translated.push(format!("--set=server.http_listen_port={port}"));
    Some(translated)
}
