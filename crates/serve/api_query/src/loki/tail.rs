//! `/loki/api/v1/tail` and `/api/prom/tail`: sends lines over a websocket, first those of the recent past, then new ones as
//! they are pushed.
//!
//! Errors in the parameters are HTTP responses. Errors after the upgrade to a websocket are the reason in its close frame.
//! Frames tell when lines may be missing.

mod filter;
mod limiter;
mod session;

pub use limiter::TailLimiter;

use crate::loki::description;
use crate::loki::query::run_in_row_order;
use crate::{QueryRequest, reader};
use api_common::error::{HttpError, HttpResult};
use api_common::shutdown::ShutdownSignal;
use api_common::token_watch::TokenWatch;
use axum::Extension;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade};
use base::budget::Refusal;
use base::unit::SECOND_NS;
use filter::TailFilter;
use model::{Direction, QueryResult, ResultStream, Tenant};
use query::logql::parse::ast::{Expr, LogExpr};
use query::logql::run::RangeQuery;
use session::{FrameFormat, SessionConfig, TailSession};
use std::time::Duration;
use wire::response::tail::TailLine;

/// Largest value of `delay_for`, in seconds.
const DELAY_MAX_S: i64 = 5;

/// Maximum size of the lines that wait to be sent. Beyond it, the oldest lines are dropped.
const QUEUE_BYTES_MAX: u64 = 64 << 20;

/// Bytes of frames that are buffered for a slow client; then the session waits for it.
const FRAME_BUFFER_BYTES: usize = 1 << 20;

/// The websocket protocol limits the reason in a close frame to this size.
const CLOSE_REASON_BYTES_MAX: usize = 123;

/// Code in close frames for errors of the server.
const INTERNAL_ERROR: u16 = 1011;

type UpgradeResult = Result<WebSocketUpgrade, WebSocketUpgradeRejection>;

/// `/loki/api/v1/tail`
pub async fn tail(
    upgrade: UpgradeResult,
    Extension(shutdown): Extension<ShutdownSignal>,
    Extension(limiter): Extension<TailLimiter>,
    token: Option<Extension<TokenWatch>>,
    request: QueryRequest,
) -> HttpResult {
    open(upgrade, shutdown, limiter, token, request, FrameFormat::Current)
}

/// `/api/prom/tail`
pub async fn tail_legacy(
    upgrade: UpgradeResult,
    Extension(shutdown): Extension<ShutdownSignal>,
    Extension(limiter): Extension<TailLimiter>,
    token: Option<Extension<TokenWatch>>,
    request: QueryRequest,
) -> HttpResult {
    open(upgrade, shutdown, limiter, token, request, FrameFormat::Legacy)
}

fn open(
    upgrade: UpgradeResult,
    shutdown: ShutdownSignal,
    limiter: TailLimiter,
    token: Option<Extension<TokenWatch>>,
    request: QueryRequest,
    format: FrameFormat,
) -> HttpResult {
    let query = TailQuery::new(&request)?;
    let upgrade = upgrade.map_err(|_| HttpError::bad_request("Bad Request"))?;
    let upgrade = upgrade.max_write_buffer_size(FRAME_BUFFER_BYTES).max_message_size(FRAME_BUFFER_BYTES);
    Ok(upgrade.on_upgrade(move |mut socket| async move {
        let session = async {
            let limit = request.limits().max_concurrent_tail_requests;
            let _permit = limiter.acquire(&query.tenant, limit)?;
            start_session(&request, query, format).await?.run(&mut socket, shutdown).await?;
            HttpResult::Ok(())
        };
        let token_ended = async {
            match token {
                Some(Extension(token)) => token.ended().await,
                None => std::future::pending().await,
            }
        };
        let result = tokio::select! {
            result = session => result,
            reason = token_ended => Err(reason),
        };
        if let Err(reason) = result {
            close(&mut socket, reason.text()).await;
        }
    }))
}

/// Parameters of a tail.
struct TailQuery {
    tenant: Tenant,
    expr: Expr,
    /// Query for the lines of the recent past.
    history: RangeQuery,
    /// Time by which new lines are held back, so that lines of slow agents can be sent in order.
    delay: Duration,
}

impl TailQuery {
    fn new(request: &QueryRequest) -> HttpResult<Self> {
        let params = &request.params;
        let tenant = request.tenants.single()?.clone();
        let expr = query::logql::parse(params.get("query"))?;
        let limit = params.limit()?;
        let start_ns = params.range(request.now_ns)?.start_ns;
        let history = RangeQuery {
            tenants: vec![tenant.clone()],
            query: params.get("query").to_owned(),
            start_ns,
            end_ns: request.now_ns.saturating_add(1),
            // Log queries have no steps, but the step count is still validated.
            step_ns: request.now_ns.saturating_sub(start_ns).max(SECOND_NS),
            interval_ns: 0,
            limit,
            direction: Direction::Backward,
            categorize: request.has_categorized_labels(),
            align: false,
            cursor: None,
            partial: None,
            now_ns: request.now_ns,
        };
        Ok(Self { tenant, expr, history, delay: delay(params.get("delay_for"))? })
    }
}

/// Parses `delay_for`, a number of seconds.
fn delay(text: &str) -> HttpResult<Duration> {
    let seconds = match text {
        "" => 0,
        text => api_common::params::integer("Atoi", text)?,
    };
    if seconds > DELAY_MAX_S {
        return Err(HttpError::bad_request(format!("delay_for can't be greater than {DELAY_MAX_S}")));
    }
    Ok(Duration::from_secs(u64::try_from(seconds).unwrap_or(0)))
}

/// Subscribes to new lines, then reads the recent past. In this order no line is missed between the two.
async fn start_session(
    request: &QueryRequest,
    query: TailQuery,
    format: FrameFormat,
) -> HttpResult<TailSession> {
    let Expr::Log(LogExpr { matchers, stages }) = query.expr else {
        return Err(HttpError::bad_request("only log selector is supported"));
    };
    let categorize = query.history.categorize;
    let filter = TailFilter::new(matchers, &stages, categorize)?;
    let policy = request.tenants.policy(&query.tenant);
    let subscription = request.context.stores().logs.follow(&query.tenant, policy, &request.resources.pool);
    let history = run_in_row_order(request, query.history).await?;
    let QueryResult::Streams(streams) = history.answer else {
        return Err(HttpError::bad_request("only log selector is supported"));
    };
    let queue_memory = request.resources.memory.part("tail", QUEUE_BYTES_MAX, Refusal::default());
    let config = SessionConfig {
        pool: request.resources.pool.clone(),
        queue_memory: queue_memory.lease(0)?,
        subscription,
        filter,
        format,
        describe: description::requested(request)?,
        shows_only_lines: reader::is_grafana(&request.headers),
        clock: request.context.clock().clone(),
        delay: query.delay,
        duration_max: request.context.config().querier.tail_max_duration.duration(),
    };
    Ok(TailSession::new(
        config,
        single_lines(streams),
        [request.notes.warnings(), request.missing.tell()].concat(),
    ))
}

fn single_lines(streams: Vec<ResultStream>) -> Vec<TailLine> {
    let lines = streams.into_iter().flat_map(|stream| {
        let labels = stream.labels;
        stream.lines.into_iter().map(move |line| TailLine { labels: labels.clone(), line })
    });
    lines.collect()
}

async fn close(socket: &mut WebSocket, reason: &str) {
    let reason = &reason[..reason.floor_char_boundary(CLOSE_REASON_BYTES_MAX)];
    let frame = CloseFrame { code: INTERNAL_ERROR, reason: reason.into() };
    // An error means that the client has closed the connection already.
    let _ = socket.send(Message::Close(Some(frame))).await;
}
