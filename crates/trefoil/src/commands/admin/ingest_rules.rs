//! `trefoil ingest-rules`: lists, previews, stores and removes the ingest rules of a tenant.

use super::{accepted, call, items, path_with, print_list, text_of};
use crate::args::ConnectionOptions;
use crate::args::admin::{ApplyIngestRulesOptions, IngestRulesCommand};
use crate::commands::client::Client;
use crate::commands::time::parse_duration;
use crate::output::visible;
use crate::terminal::{bytes_text, count_text, grouped, while_waiting};
use anyhow::{Context as _, Result, bail};
use base::Clock;
use model::time::rfc3339;
use reqwest::Method;
use serde_json::{Value, json};
use std::path::Path;

const PATH: &str = "/trefoil/api/v1/ingest_rules";
const PREVIEW_PATH: &str = "/trefoil/api/v1/ingest_preview";
/// Number of changed entries that a preview shows.
const EXAMPLES_MAX: usize = 3;

pub async fn run(command: IngestRulesCommand, connection: &ConnectionOptions) -> Result<()> {
    let client = &Client::new(connection)?;
    match command {
        IngestRulesCommand::List { yaml: false } => list(client).await,
        IngestRulesCommand::List { yaml: true } => {
            let mut connection = connection.clone();
            connection.header.push("Accept: application/yaml".to_owned());
            print!("{}", accepted(Client::new(&connection)?.send(Method::GET, PATH, None).await?, PATH)?);
            Ok(())
        }
        IngestRulesCommand::Apply(options) => apply(client, &options).await,
        IngestRulesCommand::Remove { name } => {
            call(client, Method::DELETE, &path_with(PATH, &[&name], &[])?, None).await?;
            println!("removed the ingest rule {name}");
            Ok(())
        }
    }
}

async fn list(client: &Client) -> Result<()> {
    let list = call(client, Method::GET, PATH, None).await?;
    let mut rows = Vec::new();
    for (key, origin) in [("file_rules", "configuration"), ("rules", "stored")] {
        for rule in items(&list[key]) {
            let [name, signal, action, selector] =
                ["name", "signal", "action", "selector"].map(|key| text_of(&rule[key]).to_owned());
            let state = if rule["disabled"] == true { "disabled" } else { origin };
            rows.push(vec![name, signal, action, state.to_owned(), selector]);
        }
    }
    print_list("ingest rules", &["rule", "signal", "action", "state", "selector"], rows);
    list["error"].as_str().inspect(|error| client.warn(error));
    Ok(())
}

fn read_rules(path: &Path) -> Result<Vec<Value>> {
    match migrate::read_yaml(path, false)? {
        Value::Object(file) if file.len() == 1 && file.get("rules").is_some_and(Value::is_array) => {
            Ok(items(&file["rules"]).to_vec())
        }
        rule if rule["name"].is_string() => Ok(vec![rule]),
        _ => bail!(
            "{} must have one ingest rule with its `name`, or only the key `rules` with a list of them",
            path.display()
        ),
    }
}

async fn apply(client: &Client, options: &ApplyIngestRulesOptions) -> Result<()> {
    let new = read_rules(&options.file)?;
    let approval = options.approval;
    let start =
        rfc3339(Clock::System.now_ns().saturating_sub(parse_duration("--since", &options.since)?.ns()));
    let preview_path = path_with(PREVIEW_PATH, &[], &[("start", &start)])?;
    for (at, rule) in new.iter().enumerate() {
        let name = text_of(&rule["name"]);
        if new[..at].iter().any(|earlier| earlier["name"] == rule["name"]) {
            bail!("{} has two rules called {name:?}; rename one", options.file.display());
        }
        if rule["disabled"] == true {
            continue;
        }
        let preview = while_waiting(name, call(client, Method::POST, &preview_path, Some(rule))).await;
        let preview = approval
            .tolerate(client, preview)
            .with_context(|| format!("cannot preview the rule {name:?}"))?;
        if let Some(preview) = preview {
            preview_lines(name, &preview).iter().for_each(|line| println!("{}", visible(line)));
        }
    }
    // A dry run needs only the permission to read data, unless it has to name the rules that it would remove.
    if approval.dry_run && !options.prune {
        return Ok(());
    }
    let stored = call(client, Method::GET, PATH, None).await?;
    let is_new = |rule: &Value| new.iter().any(|other| other["name"] == rule["name"]);
    for rule in items(&stored["rules"]).iter().filter(|rule| options.prune && !is_new(rule)) {
        println!("{}: is removed", visible(text_of(&rule["name"])));
    }
    if !approval.approves("Store these rules? Data that they drop cannot be recovered.")? {
        return Ok(());
    }
    let rules = merge(if options.prune { &[] } else { items(&stored["rules"]) }, &new);
    // With the version, the server rejects the list if somebody else has changed it meanwhile.
    let path = format!("{PATH}?version={}&allow_collisions={}", stored["version"], options.allow_collisions);
    call(client, Method::PUT, &path, Some(&json!({"rules": rules}))).await?;
    println!("stored {}", count_text(new.len() as u64, "ingest rule"));
    Ok(())
}

/// A `new` rule takes the place of the `stored` one with its name, or else goes to the end.
fn merge(stored: &[Value], new: &[Value]) -> Vec<Value> {
    let mut rules = stored.to_vec();
    for rule in new {
        match rules.iter_mut().find(|stored| stored["name"] == rule["name"]) {
            Some(stored) => stored.clone_from(rule),
            None => rules.push(rule.clone()),
        }
    }
    rules
}

fn preview_lines(name: &str, preview: &Value) -> Vec<String> {
    let number = |value: &Value| value.as_u64().unwrap_or(0);
    let before = &preview["before"];
    let saved = &preview["saved"];
    let mut lines = vec![format!(
        "{name}: would have dropped {} and changed {} of {} entries, and saved {} of {}{}",
        grouped(number(&saved["rows"])),
        grouped(number(&preview["changed_rows"])),
        grouped(number(&before["rows"])),
        bytes_text(number(&saved["bytes"])),
        bytes_text(number(&before["bytes"])),
        if preview["sampled"] == true { " (estimated from a sample)" } else { "" }
    )];
    for example in items(&preview["examples"]).iter().take(EXAMPLES_MAX) {
        let before = &example["before"];
        let after = &example["after"];
        let part = ["text", "labels", "metadata"]
            .into_iter()
            .find(|part| before[part] != after[part])
            .unwrap_or("text");
        let show =
            |entry: &Value| entry[part].as_str().map_or_else(|| entry[part].to_string(), str::to_owned);
        lines.push(format!("  - {:.200}", show(before)));
        lines.extend((!after.is_null()).then(|| format!("  + {:.200}", show(after))));
    }
    if let series @ 1.. = number(&preview["collisions"]["series"]) {
        lines.push(format!("  {} series would get the labels of another one", grouped(series)));
    }
    for (key, verb) in [("affected", "affects"), ("unanalyzed", "may affect")] {
        for item in items(&preview["dependents"][key]) {
            let [kind, name, reason] = ["kind", "name", "reason"].map(|key| text_of(&item[key]));
            lines.push(format!("  {verb} the {} {name:?}: {reason}", kind.replace('_', " ")));
        }
    }
    lines
}
