//! `trefoil delete`: makes, lists and cancels delete requests, and removes tenants.

use super::person::Person;
use super::{call, items, parse, path_with, print_list, remains, text_of};
use crate::args::ConnectionOptions;
use crate::args::admin::{ApprovalOptions, DeleteCommand, DeleteDataOptions, SelectionOptions};
use crate::commands::client::Client;
use crate::commands::shell::quoted;
use crate::commands::time::parse_time;
use crate::output::visible;
use crate::terminal::{ProgressBar, count_text, grouped, while_waiting};
use anyhow::{Result, bail};
use model::time::rfc3339;
use reqwest::Method;
use serde_json::Value;
use std::time::Duration;

const PATH: &str = "/trefoil/api/v1/deletes";
const TENANTS_PATH: &str = "/trefoil/api/v1/tenants";
/// Time between two requests for the progress.
const PROGRESS_PAUSE: Duration = Duration::from_secs(2);

/// The parameters of a request.
type Form<'a> = Vec<(&'a str, &'a str)>;

pub async fn run(command: DeleteCommand, connection: &ConnectionOptions) -> Result<()> {
    let client = &Client::new(connection)?;
    match command {
        DeleteCommand::Data(options) => delete_data(client, &options).await,
        DeleteCommand::Person { fields, value, approval } => {
            let person = Person::new(&fields, &value)?;
            if !delete(client, form(&person.selections()), approval).await? {
                return Ok(());
            }
            let lines = count(client, vec![("logs", person.mentions().as_str())]).await;
            remains::print(client, connection, &person, lines).await;
            Ok(())
        }
        DeleteCommand::Tenant { name, approval } => remove_tenant(client, &name, approval).await,
        DeleteCommand::List => list(client).await,
        DeleteCommand::Wait { id } => wait(client, &id).await,
        DeleteCommand::Cancel { id } => {
            call(client, Method::DELETE, &path_with(PATH, &[], &[("request_id", &id)])?, None).await?;
            println!("cancelled the delete request {id}");
            Ok(())
        }
    }
}

fn form(selections: &SelectionOptions) -> Form<'_> {
    let SelectionOptions { logs, metrics, traces } = selections;
    let signals = [("logs", logs), ("metrics", metrics), ("traces", traces)];
    signals
        .into_iter()
        .flat_map(|(name, queries)| queries.iter().map(move |query| (name, query.as_str())))
        .collect()
}

async fn delete_data(client: &Client, options: &DeleteDataOptions) -> Result<()> {
    let time = |flag, text: &Option<String>| {
        text.as_deref().map(|text| parse_time(flag, text).map(rfc3339)).transpose()
    };
    let start = time("--from", &options.from)?;
    let end = time("--to", &options.to)?;
    let mut form = form(&options.selections);
    form.extend(
        [("start", &start), ("end", &end)]
            .into_iter()
            .filter_map(|(name, time)| Some((name, time.as_deref()?))),
    );
    form.extend(options.include_errors.then_some(("include_errors", "true")));
    delete(client, form, options.approval).await.map(drop)
}

/// Sends `form` as a dry run, which counts the matching data, and returns the response.
async fn count(client: &Client, mut form: Form<'_>) -> Result<Value> {
    form.push(("dry_run", "true"));
    parse(client, while_waiting("counting", client.post_form(PATH, &form)).await?, PATH)
}

/// Shows the preview, and makes the request. Returns false for a dry run.
async fn delete(client: &Client, form: Form<'_>, approval: ApprovalOptions) -> Result<bool> {
    approval.tolerate(client, count(client, form.clone()).await)?.inspect(print_preview);
    if !approval.approves("Delete this data?")? {
        return Ok(false);
    }
    let response = parse(client, while_waiting("deleting", client.post_form(PATH, &form)).await?, PATH)?;
    let id = visible(text_of(&response["request_id"]));
    println!("made the delete request {id}");
    println!(
        "The data is hidden now, and is removed after the cancel period, by default 24 hours. Until then, `trefoil delete cancel {id}` \
         brings it back."
    );
    Ok(true)
}

/// The number of entries of a selection in the response to a dry run.
pub fn entries_text(selection: &Value) -> String {
    let prefix = if selection["truncated"] == true { "at least " } else { "" };
    format!("{prefix}{}", grouped(selection["rows"].as_u64().unwrap_or(0)))
}

fn print_preview(preview: &Value) {
    let row = |selection: &Value| {
        let streams = grouped(selection["streams"].as_u64().unwrap_or(0));
        vec![
            text_of(&selection["signal"]).to_owned(),
            entries_text(selection),
            streams,
            text_of(&selection["query"]).to_owned(),
        ]
    };
    print_list(
        "selections",
        &["signal", "entries", "streams", "selection"],
        items(&preview["selections"]).iter().map(row).collect(),
    );
}

async fn remove_tenant(client: &Client, name: &str, approval: ApprovalOptions) -> Result<()> {
    let dry_run = path_with(TENANTS_PATH, &[name], &[("dry_run", "true")])?;
    let preview = while_waiting("counting", call(client, Method::DELETE, &dry_run, None)).await;
    approval.tolerate(client, preview)?.inspect(print_preview);
    if !approval.approves(&format!(
        "Remove the tenant {name} with this data and all its rules, dashboards and tokens?"
    ))? {
        return Ok(());
    }
    let path = path_with(TENANTS_PATH, &[name], &[])?;
    let response = while_waiting("removing", call(client, Method::DELETE, &path, None)).await?;
    let id = text_of(&response["request_id"]);
    let documents = response["emptied_documents"].as_u64().unwrap_or(0);
    println!(
        "removed the tenant {name} with {}; the delete request {} removes its data",
        count_text(documents, "document"),
        visible(id)
    );
    for token in items(&response["remaining_tokens"]) {
        client.warn(&format!(
            "The token {} keeps its access to {name} until you edit the token file.",
            quoted(text_of(token))
        ));
    }
    Ok(())
}

async fn list(client: &Client) -> Result<()> {
    let row = |part: &Value| {
        let text = |name: &str| text_of(&part[name]).to_owned();
        let deleted = grouped(part["deleted_rows"].as_u64().unwrap_or(0));
        let created = format!("{:.19}Z", text("created_at").trim_end_matches('Z'));
        vec![text("request_id"), created, text("status"), deleted, text("signal"), text("query")]
    };
    let requests = call(client, Method::GET, PATH, None).await?;
    print_list(
        "delete requests",
        &["request", "created", "status", "deleted", "signal", "selection"],
        items(&requests).iter().map(row).collect(),
    );
    Ok(())
}

async fn wait(client: &Client, id: &str) -> Result<()> {
    let path = path_with(PATH, &[], &[("request_id", id)])?;
    let mut bar = None;
    loop {
        let response = call(client, Method::GET, &path, None).await?;
        let parts = items(&response);
        if parts.is_empty() {
            bail!(
                "there is no delete request {id:?}; it may have been cancelled, or processed more than 30 days ago"
            );
        }
        let done = parts.iter().filter(|part| part["status"] == "processed").count();
        if done == parts.len() {
            drop(bar);
            let deleted =
                parts.iter().filter_map(|part| part["deleted_rows"].as_u64()).fold(0, u64::saturating_add);
            println!("the request {id} is processed; deleted entries: {}", grouped(deleted));
            return Ok(());
        }
        let note = if done == 0 { "the removal begins after the cancel period" } else { "of the selections" };
        bar.get_or_insert_with(|| ProgressBar::new("removing", parts.len() as u64, false))
            .set(done as u64, note);
        tokio::time::sleep(PROGRESS_PAUSE).await;
    }
}
