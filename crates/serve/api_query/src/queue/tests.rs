use super::*;
use ::limits::Limits;
use api_common::shutdown::ShutdownSender;
use axum::Extension;
use axum::response::Response;
use axum::routing::get;
use base::unit::{ByteSize, Period};
use base::{ErrorKind, Pool};
use config::Config;
use model::memory_store::MemoryStore;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tower::ServiceExt as _;

fn context(concurrent: usize, outstanding: usize) -> Context {
    let mut config = Config::for_tests();
    config.auth_enabled = true;
    config.querier.max_concurrent = concurrent;
    config.tuning.max_outstanding_per_tenant = outstanding;
    let mut context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.config = Arc::new(config));
    context
}

/// A running query. It responds when this is dropped.
struct RunningQuery {
    tenant: String,
    resources: QueryResources,
    _end: oneshot::Sender<()>,
}

/// A service with the query queue, and the queries that it runs.
struct App {
    router: axum::Router,
    running: mpsc::UnboundedReceiver<RunningQuery>,
}

impl App {
    fn new(context: &Context) -> Self {
        let (sender, running) = mpsc::unbounded_channel();
        let run = async move |tenants: Tenants, Extension(resources): Extension<QueryResources>| {
            let (end, ended) = oneshot::channel();
            let query = RunningQuery { tenant: tenants.to_string(), resources, _end: end };
            sender.send(query).unwrap();
            let _ = ended.await;
            "done"
        };
        let queue = axum::middleware::from_fn_with_state(QueryQueue::new(context), wait_for_slot);
        let router = axum::Router::new().route("/", get(run)).route_layer(queue);
        Self { router: router.with_state(context.clone()), running }
    }

    /// Sends a request. Aborting the task closes its connection.
    fn ask(&self, tenant: &str) -> JoinHandle<Response> {
        self.ask_until(tenant, ShutdownSignal::never())
    }

    fn ask_until(&self, tenant: &str, shutdown: ShutdownSignal) -> JoinHandle<Response> {
        self.send(tenant, shutdown, Body::empty())
    }

    fn send(&self, tenant: &str, shutdown: ShutdownSignal, body: Body) -> JoinHandle<Response> {
        let request = Request::get("/").header("X-Scope-OrgID", tenant).extension(shutdown);
        let response = self.router.clone().oneshot(request.body(body).unwrap());
        tokio::spawn(async { response.await.unwrap() })
    }

    /// Queries that started since the last call, once nothing moves any more.
    async fn started(&mut self) -> Vec<RunningQuery> {
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        std::iter::from_fn(|| self.running.try_recv().ok()).collect()
    }
}

fn tenants(queries: &[RunningQuery]) -> Vec<&str> {
    queries.iter().map(|query| query.tenant.as_str()).collect()
}

#[tokio::test(start_paused = true)]
async fn waiting_requests_are_bounded_per_tenant() {
    let mut app = App::new(&context(1, 1));
    let requests = [app.ask("a"), app.ask("a")];
    let running = app.started().await;
    assert_eq!(tenants(&running), ["a"]);
    let rejected = app.ask("a").await.unwrap();
    assert_eq!(rejected.status(), 429);
    let body = axum::body::to_bytes(rejected.into_body(), 100).await.unwrap();
    assert_eq!(body, "too many outstanding requests\n");
    drop(running);
    drop(app.started().await);
    for request in requests {
        assert_eq!(request.await.unwrap().status(), 200);
    }
}

#[tokio::test(start_paused = true)]
async fn a_query_ends_at_its_timeout() {
    let mut context = context(1, 1);
    context = context.with(|parts| {
        parts.core.limits = Limits { query_timeout: Period::seconds(3), ..Limits::default() }.fixed();
    });
    let app = App::new(&context);
    let late = app.ask("a").await.unwrap();
    assert_eq!(late.status(), 504);
    let body = axum::body::to_bytes(late.into_body(), 1000).await.unwrap();
    assert!(body.starts_with(b"request timed out, decrease the duration of the request"));
    // The slot of the first query is free again.
    assert_eq!(app.ask("a").await.unwrap().status(), 504);
}

#[tokio::test(start_paused = true)]
async fn tenants_take_turns() {
    let mut app = App::new(&context(2, 100));
    let _heavy: Vec<_> = (0..20).map(|_| app.ask("heavy")).collect();
    let mut running = app.started().await;
    assert_eq!(tenants(&running), ["heavy", "heavy"]);
    // A tenant without a running query does not wait for the queries of others.
    let _small = [app.ask("small"), app.ask("small"), app.ask("other")];
    let mut more = app.started().await;
    assert_eq!(tenants(&more), ["small", "other"]);
    // There are no more slots than twice as many.
    let _last = app.ask("last");
    assert_eq!(tenants(&app.started().await), [""; 0]);
    running.clear();
    let next = app.started().await;
    assert_eq!(tenants(&next), ["last", "heavy"]);
    more.clear();
    assert_eq!(tenants(&app.started().await), ["small"]);
    drop(next);
}

#[tokio::test(start_paused = true)]
async fn who_leaves_or_is_stopped_frees_the_slot() {
    let mut app = App::new(&context(1, 100));
    let (stop, shutdown) = ShutdownSender::new();
    let first = app.ask("a");
    let running = app.started().await;
    let leaving = app.ask("a");
    let stopped = app.ask_until("a", shutdown);
    let last = app.ask("a");
    assert_eq!(app.started().await.len(), 0);
    leaving.abort();
    stop.send();
    let response = stopped.await.unwrap();
    assert_eq!(response.status(), 503);
    first.abort();
    let next = app.started().await;
    assert_eq!(next.len(), 1, "the last request has the only slot");
    drop((running, next));
    assert_eq!(last.await.unwrap().status(), 200);
}

#[tokio::test(start_paused = true)]
async fn queries_wait_while_their_tenant_is_short_of_memory() {
    let mut context = context(10, 100);
    context =
        context.with(|parts| parts.core.query_memory = base::ByteBudget::new("server's query", 4 << 20));
    let limits = Limits { max_query_memory: ByteSize(1 << 20), ..Limits::default() };
    context = context.with(|parts| parts.core.limits = limits.fixed());
    let mut app = App::new(&context);
    let _first = [app.ask("a"), app.ask("a")];
    let running = app.started().await;
    let lease = |query: &RunningQuery, bytes: u64| query.resources.memory.lease(bytes);
    let _held = running.iter().map(|query| lease(query, 1 << 20).unwrap()).collect::<Vec<_>>();
    let refused = lease(&running[0], 1).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Limit);
    assert!(refused.message().ends_with("max_query_memory sets the limit"), "{refused}");
    let _second = [app.ask("a"), app.ask("b")];
    let others = app.started().await;
    assert_eq!(tenants(&others), ["b"], "two of the three MiB of a are in use");
    drop(running);
    assert_eq!(tenants(&app.started().await), ["a"], "without a running query the next may start");
}

#[tokio::test]
async fn exports_keep_their_slots_and_leave_some_to_queries() {
    let queue = QueryQueue::new(&context(4, 10));
    let export = |tenant: &str| {
        let (sender, mut slot) = oneshot::channel();
        assert!(queue.enqueue(tenant.to_owned(), sender).is_ok());
        queue.start_queries();
        Arc::new(slot.try_recv().unwrap()).keep_for_export().ok()
    };
    let exports = ["a", "a", "b", "c"].map(export);
    assert_eq!(exports.each_ref().map(Option::is_some), [true, false, true, false]);
    assert_eq!(queue.0.state.lock().running, 2);
    drop(exports);
    assert!(export("a").is_some());
}

#[tokio::test(start_paused = true)]
async fn a_stalled_body_holds_no_slot_and_ends_at_the_timeout() {
    let mut app = App::new(&context(1, 100));
    let body = Body::from_stream(futures_util::stream::pending::<Result<Vec<u8>, axum::Error>>());
    let stalled = app.send("a", ShutdownSignal::never(), body);
    assert_eq!(app.started().await.len(), 0);
    let other = app.ask("a");
    assert_eq!(app.started().await.len(), 1);
    assert_eq!(other.await.unwrap().status(), 200);
    assert_eq!(stalled.await.unwrap().status(), 504);
}

#[tokio::test(start_paused = true)]
async fn a_large_body_takes_memory() {
    let memory = base::ByteBudget::new("server's query", 100 << 20);
    let context = context(1, 100).with(|parts| parts.core.query_memory = memory.clone());
    let mut app = App::new(&context);
    let _large = app.send("a", ShutdownSignal::never(), Body::from(vec![0_u8; 2 << 20]));
    let running = app.started().await;
    assert_eq!(running.len(), 1);
    assert!(memory.used_bytes() > 1 << 20);
}
