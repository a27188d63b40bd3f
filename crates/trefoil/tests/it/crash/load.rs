//! Load on a server. Like agents, writers retry each push until it is acknowledged.

use crate::harness::wait_for;
use crate::traffic::ledger::Ledger;
use crate::traffic::rows::{Request, Row, Traffic};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::task::JoinHandle;

const ROWS_PER_BATCH: u64 = 40;
/// Pause between two pushes. The tests are about kills, and reading everything back takes the most time.
const PUSH_PAUSE: Duration = Duration::from_millis(25);
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// Writers that push until they are stopped.
pub struct Load {
    state: Arc<State>,
    writers: Vec<JoinHandle<()>>,
}

/// State shared by all writers.
struct State {
    /// Servers that take pushes. After a failure the next one is tried.
    urls: Vec<String>,
    ledger: Arc<Ledger>,
    begin_ns: i64,
    stop: AtomicBool,
    /// Text of the last rejected push.
    last_error: Mutex<Option<String>>,
}

impl Load {
    /// Starts `count` writers against the servers at `urls`.
    pub fn start(
        traffic: impl Traffic,
        urls: Vec<String>,
        ledger: Arc<Ledger>,
        begin_ns: i64,
        count: u64,
    ) -> Self {
        let stop = AtomicBool::new(false);
        let state = Arc::new(State { urls, ledger, begin_ns, stop, last_error: Mutex::default() });
        let writers = (0..count).map(|writer| tokio::spawn(write(traffic, writer, state.clone())));
        Self { writers: writers.collect(), state }
    }

    /// Stops the writers after their current push is acknowledged.
    pub async fn stop(self) {
        self.state.stop.store(true, Ordering::Relaxed);
        for writer in self.writers {
            writer.await.unwrap();
        }
    }

    /// Waits until the ledger has this many rows.
    pub async fn wait_until_acknowledged(&self, rows: usize) {
        wait_for(&format!("{rows} acknowledged rows"), async || {
            let acknowledged = self.state.ledger.count();
            if acknowledged >= rows { Ok(()) } else { Err(format!("there are {acknowledged}")) }
        })
        .await;
    }

    /// Waits for the next rejected push and returns its error.
    pub async fn wait_until_rejected(&self) -> String {
        *self.state.last_error.lock().unwrap() = None;
        wait_for("a rejected push", async || self.state.last_error.lock().unwrap().clone()).await
    }
}

async fn write(traffic: impl Traffic, writer: u64, state: Arc<State>) {
    let client = reqwest::Client::builder().timeout(Duration::from_secs(20)).build().unwrap();
    let mut number = 0;
    let mut urls = state.urls.iter().cycle().skip(writer as usize);
    while !state.stop.load(Ordering::Relaxed) {
        let rows: Vec<Row> = (number..number + ROWS_PER_BATCH).map(|number| Row { writer, number }).collect();
        number += ROWS_PER_BATCH;
        let request = traffic.push(&rows, state.begin_ns);
        while let Some(url) = urls.next()
            && !push(&client, url, &request, &state).await
        {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        state.ledger.acknowledge(&rows);
        tokio::time::sleep(PUSH_PAUSE).await;
    }
}

/// Sends `request` once and returns whether the server acknowledged it.
async fn push(client: &reqwest::Client, url: &str, request: &Request, state: &State) -> bool {
    let request_builder = client.post(format!("{url}{}", request.path)).body(request.body.clone());
    let headers = request.headers.iter();
    let request_builder =
        headers.fold(request_builder, |builder, (name, value)| builder.header(*name, *value));
    // Fails while the server is down and when it is killed before it responds.
    let Ok(answer) = request_builder.send().await else { return false };
    let status = answer.status();
    if status.is_success() {
        // If only a part was accepted, the final check finds missing rows.
        return true;
    }
    let text = answer.text().await.unwrap_or_default();
    assert!(status.is_server_error() || status == 429, "{status}: {text}");
    *state.last_error.lock().unwrap() = Some(text);
    false
}
