//! `trefoil mcp`: the Model Context Protocol on standard input and output. Tools run on the server, with the permissions of the token.

use super::client::{Client, refusal};
use crate::args::{ConnectionOptions, McpOptions};
use crate::output;
use anyhow::Result;
use futures_util::StreamExt as _;
use futures_util::future::{AbortHandle, abortable};
use futures_util::stream::FuturesUnordered;
use mcp::protocol::{Reply, Runner};
use mcp::{REQUEST_BYTES_MAX, Tool, ToolError};
use model::BoxFuture;
use reqwest::Method;
use serde_json::Value;
use std::collections::HashMap;
use std::io::{BufRead as _, Read as _};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::mpsc;

/// Maximum number of messages that are answered at the same time. Further ones are not read meanwhile.
const RUNNING_MAX: usize = 32;

/// Answers messages until standard input ends and all are answered.
pub async fn run(options: McpOptions) -> Result<()> {
    let client = Mutex::new(Arc::new(Client::new(&options.connection)?));
    let server = Server { client, connection: options.connection };
    let (sender, mut messages) = mpsc::channel(1);
    base::task::spawn_thread("stdin", move || read_lines(&sender))?;
    let mut running = FuturesUnordered::new();
    let mut handles = HashMap::<String, AbortHandle>::new();
    loop {
        tokio::select! {
            Some(line) = messages.recv(), if running.len() < RUNNING_MAX => {
                let message: Value = serde_json::from_slice(&line).unwrap_or_default();
                if message["method"] == "notifications/cancelled" {
                    handles.remove(&message["params"]["requestId"].to_string()).inspect(AbortHandle::abort);
                    continue;
                }
                let id = message["id"].to_string();
                let (reply, handle) = abortable(reply(line, &server));
                handles.insert(id.clone(), handle);
                running.push(async move { (id, reply.await) });
            }
            Some((id, reply)) = running.next() => {
                handles.remove(&id);
                if let Ok(Reply { message: Some(message), .. }) = reply {
                    output::print_as_is(&format!("{message}\n"));
                }
            }
            else => return Ok(()),
        }
    }
}

async fn reply(line: Vec<u8>, server: &Server) -> Reply {
    if line.len() > REQUEST_BYTES_MAX {
        Reply::too_large()
    } else {
        mcp::protocol::reply(&line, None, server).await
    }
}

/// Sends each line of standard input. A line that is too long is cut one byte after the limit, so that the receiver can reject
/// it.
fn read_lines(sender: &mpsc::Sender<Vec<u8>>) {
    let mut input = std::io::stdin().lock();
    loop {
        let mut line = Vec::new();
        let Ok(1..) = input.by_ref().take(REQUEST_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line) else {
            return;
        };
        if !line.ends_with(b"\n") && input.skip_until(b'\n').is_err() {
            return;
        }
        if !line.trim_ascii().is_empty() && sender.blocking_send(line).is_err() {
            return;
        }
    }
}

struct Server {
    client: Mutex<Arc<Client>>,
    connection: ConnectionOptions,
}

impl Server {
    fn client(&self) -> Arc<Client> {
        Arc::clone(&self.client.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Posts `arguments`. After status 401 it reads the saved login again, which `trefoil login` may have renewed.
    async fn post(&self, path: &str, arguments: &Value) -> Result<(u16, String)> {
        let answer = self.client().send(Method::POST, path, Some(arguments)).await?;
        if answer.0 != 401 {
            return Ok(answer);
        }
        let client = Arc::new(Client::new(&self.connection)?);
        *self.client.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(&client);
        client.send(Method::POST, path, Some(arguments)).await
    }
}

impl Runner for Server {
    fn run<'a>(
        &'a self,
        tool: &'static Tool,
        arguments: &'a Value,
    ) -> BoxFuture<'a, Result<Value, ToolError>> {
        Box::pin(async move {
            let path = format!("{}/{}", mcp::PATH, tool.name);
            let answer = self.post(&path, arguments).await;
            match answer.map_err(|error| ToolError::new(502, &format!("{error:#}")))? {
                (200, text) => serde_json::from_str(&text).map_err(|_| {
                    ToolError::new(502, &format!("{} does not answer as Trefoil", self.client().shown_url()))
                }),
                // The tool exists, but the object that it was asked for does not.
                (404, text) if !text.starts_with("404") => Err(ToolError::new(404, &text)),
                (status, text) => Err(ToolError::new(status, &refusal(status, &text, &path))),
            }
        })
    }
}
