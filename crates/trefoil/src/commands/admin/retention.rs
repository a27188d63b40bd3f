//! `trefoil retention set`: stores a retention after the server's preview.

use super::{call, items, path_with, print_list, text_of};
use crate::args::admin::SetRetentionOptions;
use crate::commands::client::Client;
use crate::terminal::{bytes_text, grouped, time_text};
use anyhow::Result;
use base::unit::{ByteSize, MS_NS};
use reqwest::Method;
use serde_json::Value;

const PATH: &str = "/trefoil/api/v1/retention";

/// Runs `trefoil retention set`.
pub async fn set_retention(options: &SetRetentionOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let path = path_with(PATH, &[], &[("retention", options.value.as_str())])?;
    let preview = call(&client, Method::GET, &path, None).await;
    if let Some(report) = options.approval.tolerate(&client, preview)? {
        print_preview(&client, &report);
    }
    if options.approval.approves("Store this retention? Deleted data cannot be brought back.")? {
        call(&client, Method::PUT, &path, None).await?;
        println!("stored the retention");
    }
    Ok(())
}

fn print_preview(client: &Client, report: &Value) {
    let mut kept = Vec::new();
    let mut deleted = Vec::new();
    for signal in items(&report["signals"]) {
        let name = text_of(&signal["signal"]);
        let stored = bytes_text(signal["stored_bytes"].as_u64().unwrap_or(0));
        kept.push(vec![name.to_owned(), text_of(&signal["retention"]).to_owned(), stored]);
        deleted.extend(items(&signal["expired"]).iter().map(|expired| deleted_row(name, expired)));
    }
    print_list("signals", &["signal", "retention", "stored"], kept);
    if let Some(total_bytes @ 1..) = report["total_bytes"].as_u64() {
        println!("all signals together: at most {}", ByteSize(total_bytes));
    }
    print_list(
        "data would be deleted now",
        &["tenant", "signal", "entries to delete", "oldest", "newest"],
        deleted,
    );
    items(&report["notes"]).iter().for_each(|note| client.warn(text_of(note)));
}

fn deleted_row(signal: &str, expired: &Value) -> Vec<String> {
    let time = |key: &str| time_text(expired[key].as_i64().unwrap_or(0).saturating_mul(MS_NS));
    let entries = grouped(expired["entries"].as_u64().unwrap_or(0));
    vec![
        text_of(&expired["tenant"]).to_owned(),
        signal.to_owned(),
        entries,
        time("oldest_ms"),
        time("newest_ms"),
    ]
}
