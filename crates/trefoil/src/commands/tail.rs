//! `trefoil tail`: prints new lines as they arrive over a websocket, and resumes after the server was down.

mod catch_up;
mod printed_lines;

use super::client::{Client, ConnectError};
use super::language;
use super::lines::{Line, LinePrinter, parse_lines};
use crate::args::{Language, TailOptions};
use crate::output;
use crate::terminal::Colors;
use anyhow::{Context, Result, anyhow, bail};
use catch_up::{CatchUp, MISSED_LINES_MAX};
use futures_util::StreamExt;
use model::time::rfc3339;
use printed_lines::PrintedLines;
use serde_json::{Value, json};
use std::ops::Range;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

type Socket = WebSocketStream<reqwest::Upgraded>;

const PATH: &str = "/loki/api/v1/tail";
/// Timeout for the query that checks whether a gap contains lines.
const GAP_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause between two attempts to connect again.
const RETRY_PAUSE: Duration = Duration::from_millis(300);
/// If the server closes a connection with a reason within this time, the tail counts as rejected.
const REFUSED_WITHIN: Duration = Duration::from_secs(1);
/// Close reasons after which the tail can be resumed.
const TEMPORARY_REASONS: &[&str] =
    &["", "the server is stopping", "reached tail max duration limit", "all ingesters closed the connection"];

/// End of a connection.
enum Ending {
    /// The connection was lost, and the tail can resume on a new one.
    Lost,
    /// The server gave this reason.
    Closed(String),
}

/// Runs `trefoil tail` until Ctrl-C is pressed.
pub async fn run(options: TailOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let now_ns = base::Clock::System.now_ns();
    let mut printed = PrintedLines::new(now_ns, options.limit);
    let mut printer = LinePrinter::new(options.output, options.no_labels);
    let mut socket = match connect(&client, &options, (options.limit == 0).then_some(now_ns)).await {
        Ok(socket) => socket,
        Err(ConnectError::Refused(reason)) if !language::is_valid(Language::Logql, &options.query) => {
            bail!("{reason}\nAn example: trefoil tail '{{app=\"shop\"}} |= \"error\"'")
        }
        Err(ConnectError::Refused(reason) | ConnectError::Unreachable(reason)) => bail!(reason),
    };
    let mut catch_up = None;
    loop {
        let started = Instant::now();
        match follow(&client, &options.query, &mut socket, &mut printer, &mut printed, catch_up).await? {
            Ending::Closed(reason)
                if started.elapsed() < REFUSED_WITHIN && !TEMPORARY_REASONS.contains(&reason.as_str()) =>
            {
                bail!("the server closed the tail: {reason}")
            }
            Ending::Closed(_) | Ending::Lost => {}
        }
        socket = reconnect(&client, &options, &printed).await?;
        catch_up = Some(CatchUp::new(printed.unprinted_ns()));
    }
}

/// Connects again, however long the server is down.
async fn reconnect(client: &Client, options: &TailOptions, printed: &PrintedLines) -> Result<Socket> {
    let mut is_noted = false;
    loop {
        match connect(client, options, Some(printed.resume_ns())).await {
            Ok(socket) => return Ok(socket),
            Err(ConnectError::Refused(reason)) => bail!(reason),
            Err(ConnectError::Unreachable(_)) => {}
        }
        if !std::mem::replace(&mut is_noted, true) {
            eprintln!("{}", Colors::stderr().dim("the server is down; the tail resumes when it is back"));
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Opens a tail. `resume_ns` is the time from which lines may be missing.
async fn connect(
    client: &Client,
    options: &TailOptions,
    resume_ns: Option<i64>,
) -> std::result::Result<Socket, ConnectError> {
    let limit = if resume_ns.is_some() { MISSED_LINES_MAX } else { options.limit };
    let mut params = vec![
        ("query", options.query.clone()),
        ("limit", limit.to_string()),
        ("delay_for", options.delay_for.to_string()),
    ];
    params.extend(resume_ns.map(|resume_ns| ("start", resume_ns.to_string())));
    client.websocket(PATH, &params).await
}

/// Prints lines until the connection ends.
async fn follow(
    client: &Client,
    query: &str,
    socket: &mut Socket,
    printer: &mut LinePrinter,
    printed: &mut PrintedLines,
    mut catch_up: Option<CatchUp>,
) -> Result<Ending> {
    while let Some(message) = socket.next().await {
        match message {
            Ok(Message::Text(text)) => {
                let lines = print_frame(&text, printer, printed)?;
                for line in &lines {
                    if let Some(gap) = catch_up.as_mut().and_then(|catch_up| catch_up.add(line.ts_ns)) {
                        report_gap(client, query, gap).await;
                    }
                }
            }
            Ok(Message::Close(Some(frame))) => return Ok(Ending::Closed(frame.reason.to_string())),
            Ok(Message::Close(None)) | Err(_) => break,
            Ok(_) => {}
        }
    }
    Ok(Ending::Lost)
}

/// Warns that the lines in `gap` were left out, unless the server says that there are none.
async fn report_gap(client: &Client, query: &str, gap: Range<i64>) {
    let params = [
        ("query", query.to_owned()),
        ("start", gap.start.to_string()),
        ("end", gap.end.to_string()),
        ("limit", "1".to_owned()),
    ];
    let answer = timeout(GAP_TIMEOUT, client.get("/loki/api/v1/query_range", &params)).await;
    if let Ok(Ok(response)) = answer
        && parse_lines(&response["data"]).is_ok_and(|lines| lines.is_empty())
    {
        return;
    }
    client.warn(&format!(
        "lines may be missing, because a new connection catches up on only the newest {MISSED_LINES_MAX}; \
         to see the others, run `trefoil query` with --from {} --to {} --limit 0 --forward",
        rfc3339(gap.start),
        rfc3339(gap.end)
    ));
}

/// Prints the new lines and the warnings of a frame. Returns all of its lines.
fn print_frame(text: &str, printer: &mut LinePrinter, printed: &mut PrintedLines) -> Result<Vec<Line>> {
    let frame: Value = serde_json::from_str(text).context("the server sent a message that is not JSON")?;
    let lines = parse_lines(&json!({ "result": frame["streams"] })).map_err(|error| anyhow!("{error:#}"))?;
    printer.print(&lines.iter().filter(|line| printed.add(line)).cloned().collect::<Vec<_>>());
    let warnings = frame["warnings"].as_array().map_or(&[][..], Vec::as_slice);
    for warning in warnings.iter().filter_map(Value::as_str) {
        eprintln!("{}", Colors::stderr().warning(&output::visible(warning)));
    }
    // The server also lists each warning among the dropped entries, so the warnings are subtracted.
    let dropped = frame["dropped_entries"].as_array().map_or(0, Vec::len).saturating_sub(warnings.len());
    if dropped > 0 {
        let warning = format!("the server dropped {dropped} lines because this client is too slow");
        eprintln!("{}", Colors::stderr().warning(&warning));
    }
    Ok(lines)
}
