//! `trefoil pins`: lists, adds and removes pins.

use super::{call, items, path_with, print_list, text_of};
use crate::args::admin::{AddPinOptions, PinsCommand, SelectionOptions};
use crate::commands::client::Client;
use crate::commands::time::parse_duration;
use crate::output::visible;
use crate::terminal::{bytes_text, time_text, while_waiting};
use anyhow::Result;
use base::Clock;
use base::unit::MS_NS;
use reqwest::Method;
use serde_json::{Value, json};

const PATH: &str = "/trefoil/api/v1/pins";

pub async fn run(command: PinsCommand, client: &Client) -> Result<()> {
    match command {
        PinsCommand::List => list(client).await,
        PinsCommand::Add(options) => add(client, &options).await,
        PinsCommand::Remove { id } => {
            call(client, Method::DELETE, &path_with(PATH, &[&id], &[])?, None).await?;
            println!("removed the pin {id}");
            Ok(())
        }
    }
}

fn time(ms: &Value) -> String {
    time_text(ms.as_i64().unwrap_or(0).saturating_mul(MS_NS))
}

fn size(bytes: &Value) -> String {
    bytes_text(bytes.as_u64().unwrap_or(0))
}

async fn list(client: &Client) -> Result<()> {
    let row = |pin: &Value| {
        let subjects = ["services", "logs", "metrics", "traces", "traceIds"]
            .into_iter()
            .flat_map(|name| items(&pin[name]));
        let subjects = Vec::from_iter(subjects.map(text_of)).join(", ");
        let note = [&pin["note"], &pin["alert"]].into_iter().map(text_of).find(|text| !text.is_empty());
        let [start, end, expiry] = ["startMs", "endMs", "expiresMs"].map(|name| time(&pin[name]));
        vec![
            text_of(&pin["id"]).to_owned(),
            start,
            end,
            expiry,
            size(&pin["bytes"]),
            note.unwrap_or_default().to_owned(),
            subjects,
        ]
    };
    let pins = call(client, Method::GET, PATH, None).await?;
    print_list(
        "pins",
        &["pin", "from", "to", "expires", "size", "note", "data"],
        items(&pins["pins"]).iter().map(row).collect(),
    );
    if pins["enabled"] == true {
        println!("{} of {} are used", size(&pins["usedBytes"]), size(&pins["maxBytes"]));
    } else {
        client.warn("Pins are disabled; set limits_config.max_pinned_size_bytes.");
    }
    Ok(())
}

async fn add(client: &Client, options: &AddPinOptions) -> Result<()> {
    let now_ns = Clock::System.now_ns();
    let SelectionOptions { logs, metrics, traces } = &options.selections;
    let (start_ns, end_ns) = options.time_range.resolve(now_ns)?;
    let lifetime = options.expires.as_deref().map(|text| parse_duration("--expires", text)).transpose()?;
    let body = json!({
        "startMs": start_ns / MS_NS, "endMs": end_ns / MS_NS, "note": options.note,
        "expiresMs": lifetime.map(|lifetime| now_ns.saturating_add(lifetime.ns()) / MS_NS),
        "services": options.service, "traceIds": options.trace_id, "logs": logs, "metrics": metrics, "traces": traces,
    });
    let path = format!("{PATH}?dry_run={}", options.dry_run);
    let pin = while_waiting("measuring", call(client, Method::POST, &path, Some(&body))).await?;
    let extent = format!(
        "{} from {} to {}, until {}",
        size(&pin["bytes"]),
        time(&pin["startMs"]),
        time(&pin["endMs"]),
        time(&pin["expiresMs"])
    );
    if options.dry_run {
        println!("the pin would keep {extent}");
    } else {
        println!("the pin {} keeps {extent}", visible(text_of(&pin["id"])));
    }
    if pin["bytes"] == 0 {
        client.warn("No stored data matches the pin; check its names and its time range.");
    }
    Ok(())
}
