//! Sends every call of the router as every kind of caller, and compares with `access.txt`. A call without a line there fails.

use super::callers::Server;
use super::*;
use std::collections::{BTreeMap, BTreeSet};

/// All texts that a pattern with `(a|b)` stands for.
pub fn expand(pattern: &str) -> Vec<String> {
    let Some((before, rest)) = pattern.split_once('(') else { return vec![pattern.to_owned()] };
    let (choices, after) = rest.split_once(')').unwrap();
    choices.split('|').flat_map(|choice| expand(&format!("{before}{choice}{after}"))).collect()
}

fn push_paths() -> Vec<&'static str> {
    paths::HTTP.iter().copied().chain([TEMPO_GATEWAY]).flatten().map(|(path, _)| *path).collect()
}

/// The admitted callers by call.
fn expectations() -> BTreeMap<String, Vec<&'static str>> {
    let mut by_call = BTreeMap::new();
    let mut callers = Vec::new();
    for line in include_str!("access.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if line.starts_with('[') {
            callers = line.trim_matches(['[', ']']).split_whitespace().collect();
            continue;
        }
        for call in expand(&line.replace("PUSH", &format!("({})", push_paths().join("|")))) {
            assert!(by_call.insert(call.clone(), callers.clone()).is_none(), "access.txt has {call} twice");
        }
    }
    by_call
}

#[test]
fn every_call_has_an_expectation() {
    let rows =
        rows(&context(Limits::default())).into_iter().map(|row| format!("{} {}", row.method, row.path));
    let calls: BTreeSet<_> = rows.chain(push_paths().iter().map(|path| format!("POST {path}"))).collect();
    let expected: BTreeSet<_> = expectations().into_keys().collect();
    let differences: Vec<_> = calls.symmetric_difference(&expected).collect();
    assert!(differences.is_empty(), "only the router or only access.txt has {differences:#?}");
}

#[tokio::test]
async fn every_call_admits_exactly_the_expected_callers() {
    let server = Server::start(|_| ()).await;
    let expectations = expectations();
    let mut wrong = Vec::new();
    let callers: BTreeSet<_> = expectations.values().flatten().copied().collect();
    for (call, admitted) in &expectations {
        // A number is valid for every placeholder.
        let parts: Vec<_> =
            call.split('/').map(|part| if part.starts_with('{') { "1" } else { part }).collect();
        for caller in &callers {
            let (status, text) = server.send(caller, &parts.join("/"), &[], "").await;
            let is_right = match (admitted.contains(caller), *caller) {
                (true, _) => ![401, 403, 429].contains(&status),
                (false, "anonymous") => status == 401,
                (false, _) => status == 403,
            };
            if !is_right {
                wrong.push(format!("{call} as {caller}: {status} {:.150}", text.trim()));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test]
async fn only_admins_see_the_secrets_of_receivers() {
    let server = Server::start(|_| ()).await;
    let config = "alertmanager_config: '{route: {receiver: a}, receivers: [{name: a, webhook_configs: [{url: \"http://127.0.0.1:9/hush\"}]}]}'";
    server.expect(201, "admin", "POST /api/v1/alerts", config).await;
    for caller in ["admin", "editor", "shop-editor", "gateway"] {
        let text = server.send(caller, "GET /api/v1/alerts", &[("Accept", "application/yaml")], "").await.1;
        assert_eq!(text.contains("hush"), caller == "admin", "{caller}: {text}");
    }
}
