//! Clients that write each signal. Like agents, they send a push to the next node until one acknowledges it.
//!
//! Rows belong to epochs, one for each fault, so that the check after a fault does not have to read everything again.

use super::client::ClusterClient;
use crate::traffic::QueryTarget;
use crate::traffic::ledger::Ledger;
use crate::traffic::lines::Lines;
use crate::traffic::rows::{self, Request, Row, Traffic};
use crate::traffic::samples::Samples;
use crate::traffic::spans::Spans;
use futures_util::future::join_all;
use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

const ROWS_PER_BATCH: u64 = 20;
const PUSH_PAUSE: Duration = Duration::from_millis(200);
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// Time after which a client tries the next node.
const PUSH_TIMEOUT: Duration = Duration::from_secs(3);
/// Pushes that take longer are printed with their first tries.
const SLOW: Duration = Duration::from_secs(5);
const FAILURES_MAX: usize = 5;

/// Missing rows of each kind that are looked at one by one.
const SAMPLES: usize = 5;

/// Number of epochs that are checked after each fault.
pub const RECENT_EPOCHS: usize = 2;
pub const ALL_EPOCHS: usize = usize::MAX;

/// Kinds of rows that are written and read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    Lines,
    Samples,
    Spans,
}

pub const SIGNALS: [Signal; 3] = [Signal::Lines, Signal::Samples, Signal::Spans];

impl Traffic for Signal {
    fn push(self, rows: &[Row], begin_ns: i64) -> Request {
        match self {
            Self::Lines => Lines.push(rows, begin_ns),
            Self::Samples => Samples.push(rows, begin_ns),
            Self::Spans => Spans.push(rows, begin_ns),
        }
    }

    async fn find(
        self,
        server: &impl QueryTarget,
        expected: &BTreeSet<Row>,
        begin_ns: i64,
    ) -> HashMap<Row, u32> {
        match self {
            Self::Lines => Lines.find(server, expected, begin_ns).await,
            Self::Samples => Samples.find(server, expected, begin_ns).await,
            Self::Spans => Spans.find(server, expected, begin_ns).await,
        }
    }
}

/// Most tenants that get rows in one epoch.
const GROUPS_MAX: u64 = 4;

/// Acknowledged rows of one epoch, signal and tenant.
struct Group {
    signal: Signal,
    /// The writer of these rows. It determines the tenant.
    writer: u64,
    ledger: Ledger,
}

type Epoch = Vec<Group>;

pub struct Load {
    state: Arc<State>,
    writers: Mutex<Vec<JoinHandle<()>>>,
}

struct State {
    server: ClusterClient,
    tenants: u64,
    begin_ns: i64,
    epochs: Mutex<Vec<Arc<Epoch>>>,
    stop: AtomicBool,
    /// Longest time until a push was acknowledged.
    longest: Mutex<Duration>,
}

impl Load {
    /// Starts one client for each signal against the nodes of `server`. The rows belong to `tenants` tenants. Each has one leader for
    /// each signal as long as it is small.
    pub fn start(server: ClusterClient, tenants: u64) -> Self {
        let state = Arc::new(State {
            server,
            tenants,
            begin_ns: rows::begin_ns(),
            epochs: Mutex::default(),
            stop: AtomicBool::new(false),
            longest: Mutex::default(),
        });
        state.begin_epoch();
        let writers = SIGNALS.map(|signal| tokio::spawn(write(signal, state.clone())));
        Self { state, writers: Mutex::new(writers.into()) }
    }

    /// Number of acknowledged rows.
    pub fn acknowledged(&self) -> usize {
        let epochs = self.state.epochs.lock().unwrap();
        epochs.iter().flat_map(|epoch| epoch.iter()).map(|group| group.ledger.count()).sum()
    }

    /// Begins a new epoch.
    pub fn begin_epoch(&self) {
        self.state.begin_epoch();
    }

    /// Number of epochs. The last one is still written.
    pub fn epochs(&self) -> usize {
        self.state.epochs.lock().unwrap().len()
    }

    /// Checks that `server` returns each row of the last `epochs` epochs once.
    pub async fn verify(&self, server: &ClusterClient, epochs: usize) {
        for epoch in (0..self.epochs()).rev().take(epochs) {
            self.verify_epoch(server, epoch).await;
        }
    }

    /// Checks that `server` returns each row of the epoch `number` once.
    pub async fn verify_epoch(&self, server: &ClusterClient, number: usize) {
        for group in &*self.state.epoch(number) {
            let server = self.state.of_tenant(server, group.writer);
            group.ledger.verify(group.signal, &server, self.state.begin_ns).await;
        }
    }

    /// Compares what `server` returns of the epoch `number` with what was acknowledged. Missing rows are no longer expected from then
    /// on. Returns their number, after `check` was called with some of them.
    pub async fn forget_missing(
        &self,
        server: &ClusterClient,
        number: usize,
        check: impl AsyncFn(Missing),
    ) -> usize {
        let epoch = self.state.epoch(number);
        let counts = epoch.iter().map(async |group| {
            let server = self.state.of_tenant(server, group.writer);
            let found = group.ledger.compare(group.signal, &server, self.state.begin_ns).await;
            assert!(found.duplicated.is_empty(), "{:?} are duplicated: {:?}", group.signal, found.duplicated);
            let text = format!("{} of {} {:?} are lost", found.missing.len(), found.expected, group.signal);
            for row in found.missing.iter().step_by(found.missing.len().div_ceil(SAMPLES).max(1)) {
                check(Missing { signal: group.signal, row: *row, text: text.clone() }).await;
            }
            group.ledger.forget(&found.missing);
            found.missing.len()
        });
        join_all(counts).await.into_iter().sum()
    }

    /// Number of rows of the last `epochs` epochs that `server` does not return although it gives no warning.
    pub async fn count_silently_missing(&self, server: &ClusterClient, epochs: usize) -> usize {
        let epochs: Vec<_> =
            (0..self.epochs()).rev().take(epochs).map(|number| self.state.epoch(number)).collect();
        // Groups are read side by side, because each query may wait for a bucket that hangs.
        let counts = epochs.iter().flat_map(|epoch| epoch.iter()).map(async |group| {
            let (server, warnings) = self.state.of_tenant(server, group.writer).taking_incomplete();
            let found = group.ledger.compare(group.signal, &server, self.state.begin_ns).await;
            assert!(found.duplicated.is_empty(), "{:?} are duplicated: {:?}", group.signal, found.duplicated);
            if warnings.load(Ordering::Relaxed) == 0 { found.missing.len() } else { 0 }
        });
        join_all(counts).await.into_iter().sum()
    }

    /// The longest time that a push took since the last call.
    pub fn take_longest(&self) -> Duration {
        std::mem::take(&mut self.state.longest.lock().unwrap())
    }

    /// Whether `server` returns the row.
    pub async fn finds(&self, server: &ClusterClient, Missing { signal, row, .. }: &Missing) -> bool {
        let server = self.state.of_tenant(server, row.writer);
        signal.find(&server, &BTreeSet::from([*row]), self.state.begin_ns).await.contains_key(row)
    }

    /// Stops the clients after their current push is acknowledged. Returns the longest time that a push took.
    pub async fn stop(&self) -> Duration {
        self.state.stop.store(true, Ordering::Relaxed);
        let writers = std::mem::take(&mut *self.writers.lock().unwrap());
        for writer in writers {
            writer.await.unwrap();
        }
        *self.state.longest.lock().unwrap()
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.writers.lock().unwrap().iter().for_each(JoinHandle::abort);
    }
}

/// A row that an answer did not have.
pub struct Missing {
    signal: Signal,
    row: Row,
    /// Description of all that are missing with it.
    pub text: String,
}

impl State {
    fn begin_epoch(&self) {
        let mut epochs = self.epochs.lock().unwrap();
        let groups = self.tenants.min(GROUPS_MAX);
        // Each epoch has streams of its own.
        let writers = (0..groups).map(|group| epochs.len() as u64 * groups + group);
        let group = |(writer, signal)| Group { signal, writer, ledger: Ledger::default() };
        let epoch = writers.flat_map(|writer| SIGNALS.map(|signal| (writer, signal))).map(group).collect();
        epochs.push(Arc::new(epoch));
    }

    fn epoch(&self, number: usize) -> Arc<Epoch> {
        self.epochs.lock().unwrap()[number].clone()
    }

    /// The epoch that is being written.
    fn last_epoch(&self) -> Arc<Epoch> {
        let epochs = self.epochs.lock().unwrap();
        epochs[epochs.len() - 1].clone()
    }

    /// `server` as the tenant of `writer` sees it.
    fn of_tenant(&self, server: &ClusterClient, writer: u64) -> ClusterClient {
        server.of_tenant(format!("tenant-{}", writer % self.tenants))
    }

    fn note_duration(&self, duration: Duration) {
        let mut longest = self.longest.lock().unwrap();
        *longest = longest.max(duration);
    }
}

async fn write(signal: Signal, state: Arc<State>) {
    let client = push_client();
    let mut batches: HashMap<u64, u64> = HashMap::new();
    for turn in 0.. {
        if state.stop.load(Ordering::Relaxed) {
            return;
        }
        let epoch = state.last_epoch();
        let groups: Vec<&Group> = epoch.iter().filter(|group| group.signal == signal).collect();
        let group = groups[turn % groups.len()];
        let begin = batches.entry(group.writer).or_default();
        let numbers = *begin..*begin + ROWS_PER_BATCH;
        *begin = numbers.end;
        let rows: Vec<Row> = numbers.map(|number| Row { writer: group.writer, number }).collect();
        let request = signal.push(&rows, state.begin_ns);
        let started = Instant::now();
        let failures = deliver(&client, &state.of_tenant(&state.server, group.writer), &request).await;
        group.ledger.acknowledge(&rows);
        state.note_duration(started.elapsed());
        if started.elapsed() > SLOW {
            eprintln!("a push to {} took {:.1?}:\n{failures}", request.path, started.elapsed());
        }
        tokio::time::sleep(PUSH_PAUSE).await;
    }
}

/// A client that gives up on a node after [`PUSH_TIMEOUT`].
pub fn push_client() -> reqwest::Client {
    reqwest::Client::builder().timeout(PUSH_TIMEOUT).build().unwrap()
}

/// Sends `request` to one node after the other until it is acknowledged. Returns a line for each of the first failures.
pub async fn deliver(client: &reqwest::Client, server: &ClusterClient, request: &Request) -> String {
    let mut failures = String::new();
    loop {
        server.turn();
        let url = server.url();
        let tried = Instant::now();
        let Err(error) = push(client, server, &url, request).await else { return failures };
        if failures.lines().count() < FAILURES_MAX {
            let _ = writeln!(failures, "  {url} after {:.1?}: {}", tried.elapsed(), error.trim_end());
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Sends `request` once. Returns why the node did not acknowledge it.
async fn push(
    client: &reqwest::Client,
    server: &ClusterClient,
    url: &str,
    request: &Request,
) -> Result<(), String> {
    let builder = server.sign(client.post(format!("{url}{}", request.path))).body(request.body.clone());
    let builder =
        request.headers.iter().fold(builder, |builder, (name, value)| builder.header(*name, *value));
    let answer = builder.send().await.map_err(|error| format!("{error:?}"))?;
    let status = answer.status();
    if status.is_success() {
        return Ok(());
    }
    let error = format!("{status}: {}", answer.text().await.unwrap_or_default());
    assert!(status.is_server_error() || status == 429 || server.note_rejection(url, &error), "{error}");
    Err(error)
}
