//! Finds the places that still have a person's value after a delete request.

use super::delete::entries_text;
use super::person::Person;
use super::{accepted, call, items, path_with, text_of};
use crate::args::ConnectionOptions;
use crate::commands::client::Client;
use crate::commands::shell;
use crate::output::visible;
use crate::terminal::ProgressBar;
use anyhow::Result;
use reqwest::Method;
use serde_json::Value;
use tenant_state::alert_texts::word_starts;

/// Object types that a delete request does not change, each with the path that lists them.
const LISTS: [(&str, &str); 11] = [
    ("Prometheus rule groups", "/prometheus/config/v1/rules"),
    ("Loki rule groups", "/loki/api/v1/rules"),
    ("ingest rules", "/trefoil/api/v1/ingest_rules"),
    ("silences", "/api/v2/silences"),
    ("on-call schedules and overrides", "/trefoil/api/v1/on-call"),
    ("the Alertmanager configuration", "/api/v2/status"),
    ("folders", "/api/folders"),
    ("saved views", "/trefoil/api/v1/documents/view"),
    ("expected findings", "/trefoil/api/v1/findings/expected"),
    ("pins", "/trefoil/api/v1/pins"),
    ("help texts of metrics", "/api/v1/metadata"),
];

/// Places that no request can search.
const UNSEARCHED: [&str; 7] = [
    "backups, until you prune those from before the removal; exports and incident files",
    "notifications that were sent, and samples that went to another server by remote write",
    "this request, in the audit log and for 30 days in `trefoil delete list`",
    "other values of the person, such as an email address; run this command for each of them",
    "metrics and spans with the value under another name, and the labels of exemplars",
    "log streams without the label service_name, if you have turned off discover_service_name or imported without detection",
    "earlier versions of dashboards, comments on errors, and the reports of agents",
];

/// Prints the places that still contain the value of `person`. `lines` is the dry run response for [`Person::mentions`]. The delete request
/// has already been made, so a failed search is only reported.
pub async fn print(client: &Client, connection: &ConnectionOptions, person: &Person, lines: Result<Value>) {
    let mut found = Vec::new();
    match lines {
        Ok(lines) if lines["selections"][0]["rows"] == 0 && lines["selections"][0]["truncated"] != true => {}
        Ok(lines) => found.push(format!(
            "log lines with the value elsewhere in their text: {}; read them with {} --since 30d",
            entries_text(&lines["selections"][0]),
            shell::query(connection, &person.mentions(), None)
        )),
        Err(error) => found.push(format!("perhaps log lines, which cannot be searched: {error:#}")),
    }
    let mut places = Vec::from_iter(LISTS.map(|(name, path)| (name.to_owned(), path.to_owned())));
    match dashboards(client).await {
        Ok(dashboards) => places.extend(dashboards),
        Err(error) => found.push(format!("perhaps dashboards, which cannot be searched: {error:#}")),
    }
    let mut bar = ProgressBar::new("searching", places.len() as u64, false);
    for (done, (name, path)) in places.into_iter().enumerate() {
        bar.set(done as u64, "");
        match has_value(client, &path, &person.value).await {
            Ok(has_value) => found.extend(has_value.then_some(name)),
            Err(error) => found.push(format!("perhaps {name}, which cannot be searched: {error:#}")),
        }
    }
    drop(bar);
    if found.is_empty() {
        println!(
            "\nNo log line, rule, silence, dashboard, saved view or pin has the value {:?} any more.",
            person.value
        );
    } else {
        println!(
            "\nThe value {:?} remains in these places, where it may also have another meaning:",
            person.value
        );
        found.iter().for_each(|place| println!("- {}", visible(place)));
    }
    println!("\nCheck these places yourself:");
    UNSEARCHED.iter().for_each(|place| println!("- {place}"));
}

/// The name and the path of each dashboard.
async fn dashboards(client: &Client) -> Result<Vec<(String, String)>> {
    const PAGE: usize = 1000;
    let mut places = Vec::new();
    for page in 1..=100 {
        let hits =
            call(client, Method::GET, &format!("/api/search?type=dash-db&limit={PAGE}&page={page}"), None)
                .await?;
        for hit in items(&hits) {
            let name = format!("the dashboard {:?}", text_of(&hit["title"]));
            places.push((name, path_with("/api/dashboards/uid", &[text_of(&hit["uid"])], &[])?));
        }
        if items(&hits).len() < PAGE {
            break;
        }
    }
    Ok(places)
}

async fn has_value(client: &Client, path: &str, value: &str) -> Result<bool> {
    let response = client.send(Method::GET, path, None).await?;
    // The rule list endpoints return 404 when they are empty.
    if response.0 == 404 && path.ends_with("/rules") {
        return Ok(false);
    }
    let text = accepted(response, path)?;
    Ok(has_word(&serde_json::from_str(&text).unwrap_or(Value::String(text)), value))
}

/// Whether any string in `json`, other than a timestamp, contains `word`. Numbers are not searched, because
/// they are positions, sizes and versions.
fn has_word(json: &Value, word: &str) -> bool {
    match json {
        Value::String(text) => {
            model::time::parse_rfc3339(text).is_err() && word_starts(text, word).next().is_some()
        }
        Value::Array(items) => items.iter().any(|item| has_word(item, word)),
        Value::Object(members) => members.values().any(|member| has_word(member, word)),
        _ => false,
    }
}
