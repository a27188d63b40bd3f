//! Commands that change the data and the settings of a running server. Those that destroy something show a preview and ask first.

mod delete;
mod flush;
mod ingest_rules;
mod person;
mod pins;
mod remains;
mod retention;
mod sessions;

pub use flush::flush_installation;
pub use retention::set_retention;

use super::client::{Client, Rejection, refusal};
use crate::args::admin::{AdminCommand, ApprovalOptions};
use crate::output::visible;
use crate::terminal::print_table;
use crate::terminal::prompt::{can_ask, confirm};
use anyhow::{Context as _, Result, bail};
use reqwest::{Method, StatusCode};
use serde_json::Value;

/// Runs one of these commands.
pub async fn run(command: AdminCommand) -> Result<()> {
    match command {
        AdminCommand::Flush(connection) => flush::run(&Client::new(&connection)?).await,
        AdminCommand::Delete(options) => delete::run(options.command, &options.connection).await,
        AdminCommand::IngestRules(options) => ingest_rules::run(options.command, &options.connection).await,
        AdminCommand::Pins(options) => pins::run(options.command, &Client::new(&options.connection)?).await,
        AdminCommand::Sessions(options) => {
            sessions::run(options.command, &Client::new(&options.connection)?).await
        }
    }
}

/// Returns `path` with `segments` appended and `params` as its query string, all percent-encoded.
pub(super) fn path_with(path: &str, segments: &[&str], params: &[(&str, &str)]) -> Result<String> {
    let mut url = reqwest::Url::parse("http://server")?.join(path)?;
    // URL parsing drops such a segment, and the request would then apply to the whole parent path.
    if let Some(segment) = segments.iter().find(|segment| ["", ".", ".."].contains(segment)) {
        bail!("{segment:?} is not a valid name");
    }
    url.path_segments_mut().ok().context("invalid path")?.extend(segments);
    if params.is_empty() {
        return Ok(url.path().to_owned());
    }
    url.query_pairs_mut().extend_pairs(params);
    Ok(format!("{}?{}", url.path(), url.query().unwrap_or_default()))
}

/// Returns the body of a successful response from `path`. Any other response becomes a [`Rejection`].
fn accepted((status, text): (u16, String), path: &str) -> Result<String> {
    let status = StatusCode::from_u16(status)?;
    if status.is_success() {
        return Ok(text);
    }
    // The server's own 404 names the missing object, unlike an HTML page or a generic `404 page not found`.
    // It is passed to `refusal` as a 400, so that its text is shown instead of advice about `--addr`.
    let is_explained = status == StatusCode::NOT_FOUND && !text.is_empty() && !text.starts_with(['<', '4']);
    let path = path.split('?').next().unwrap_or(path);
    Err(Rejection { status, text: refusal(if is_explained { 400 } else { status.as_u16() }, &text, path) }
        .into())
}

/// Parses a successful response as JSON and prints its warnings. An empty body gives null.
fn parse(client: &Client, response: (u16, String), path: &str) -> Result<Value> {
    let text = accepted(response, path)?;
    if text.is_empty() {
        return Ok(Value::Null);
    }
    let json: Value = serde_json::from_str(&text)
        .with_context(|| format!("{} does not answer as Trefoil", client.shown_url()))?;
    items(&json["warnings"]).iter().for_each(|warning| client.warn(text_of(warning)));
    Ok(json)
}

pub(super) async fn call(client: &Client, method: Method, path: &str, body: Option<&Value>) -> Result<Value> {
    parse(client, client.send(method, path, body).await?, path)
}

/// Prints a table of `objects`, whose cells come from the server.
pub(super) fn print_list(objects: &str, heading: &[&str], rows: Vec<Vec<String>>) {
    if rows.is_empty() {
        eprintln!("no {objects}");
    } else {
        print_table(
            heading,
            rows.iter().map(|row| row.iter().map(|cell| visible(cell).to_string()).collect()).collect(),
        );
    }
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl ApprovalOptions {
    /// Returns the `preview`. With `--yes`, a failed preview does not block the change, because previews need read permission and a working
    /// storage. An invalid request always fails.
    fn tolerate(self, client: &Client, preview: Result<Value>) -> Result<Option<Value>> {
        let is_valid = |error: &anyhow::Error| {
            error
                .downcast_ref::<Rejection>()
                .is_some_and(|rejection| rejection.status != StatusCode::BAD_REQUEST)
        };
        match preview {
            Err(error) if self.yes && is_valid(&error) => {
                client.warn(&format!("There is no preview: {error:#}"));
                Ok(None)
            }
            preview => preview.map(Some),
        }
    }

    /// Whether to make the change that the preview has shown.
    fn approves(self, question: &str) -> Result<bool> {
        match (self.dry_run, self.yes) {
            (true, _) => Ok(false),
            (false, true) => Ok(true),
            (false, false) if !can_ask() => bail!("nothing was changed; add --yes to make this change"),
            (false, false) if confirm(question)? => Ok(true),
            (false, false) => bail!("nothing was changed"),
        }
    }
}
