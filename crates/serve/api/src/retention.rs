//! The report on retention: what is kept, how much space that takes, and what the next round deletes.

use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Administrator;
use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse as _;
use config::retention::Retention;
use http::StatusCode;
use model::BoxFuture;
use serde::Serialize;

/// Longest proposal. One with all keys has about 120 bytes.
const PROPOSAL_BYTES_MAX: usize = 1000;

/// Makes reports on retention.
pub trait ReportRetention: Send + Sync {
    /// Reports on the settings in force, with the values that `proposed` has in their place. Changes nothing.
    ///
    /// # Errors
    /// The bucket does not answer, or too many reports wait.
    fn report<'a>(&'a self, proposed: &'a Retention) -> BoxFuture<'a, base::Result<RetentionReport>>;
}

/// The retention of all tenants.
#[derive(Clone, Debug, Serialize)]
pub struct RetentionReport {
    /// Logs, metrics and traces.
    pub signals: Vec<SignalRetention>,
    /// Space that retention keeps free on the disk of the blocks; 0 for none. [`SignalRetention::expired`] lacks the data that this deletes.
    pub free_space_bytes: u64,
    /// Number of tenants for which the runtime file has other rules.
    pub tenants_with_overrides: usize,
    /// Time between two rounds.
    pub interval_seconds: i64,
    /// Sentences about compactors with other settings.
    pub notes: Vec<String>,
}

/// The retention of one signal.
#[derive(Clone, Debug, Serialize)]
pub struct SignalRetention {
    /// `logs`, `metrics` or `traces`.
    pub signal: &'static str,
    /// The limits of this node, written as in the key `retention`.
    pub retention: String,
    /// Number of its rules in `retention_stream`.
    pub selector_rules: usize,
    /// Size of its blocks.
    pub stored_bytes: u64,
    /// Time of its oldest data in a block, Unix milliseconds.
    pub oldest_ms: Option<i64>,
    /// Estimated size of its blocks in a year; `None` if too little has arrived for an estimate.
    pub bytes_in_a_year: Option<u64>,
    /// The data that the next round deletes, for each tenant that has some.
    pub expired: Vec<ExpiredData>,
}

/// Data of one tenant and signal that is beyond its retention.
#[derive(Clone, Debug, Serialize)]
pub struct ExpiredData {
    /// Its owner.
    pub tenant: String,
    /// Number of log lines, samples or spans.
    pub entries: u64,
    /// Their size before compression.
    pub bytes: u64,
    /// Time of the oldest, Unix milliseconds.
    pub oldest_ms: i64,
    /// Time of the newest, Unix milliseconds.
    pub newest_ms: i64,
    /// Whether the numbers depend on the sizes of blocks that have yet to be rewritten.
    pub is_estimate: bool,
}

/// `GET /trefoil/api/v1/retention`
pub(crate) async fn get(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    let proposed = proposal(params.get("retention"))
        .map_err(|reason| HttpError::bad_request(format!("invalid retention: {reason}")))?;
    let missing = || HttpError::new(StatusCode::NOT_FOUND, "this server has no retention");
    let reporter = context.services().retention.as_ref().ok_or_else(missing)?;
    Ok(Json(reporter.report(&proposed).await?).into_response())
}

/// Reads `text` as the value of the key `retention` in YAML.
fn proposal(text: &str) -> Result<Retention, String> {
    if text.len() > PROPOSAL_BYTES_MAX {
        return Err(format!("it has {} bytes, and the limit is {PROPOSAL_BYTES_MAX}", text.len()));
    }
    Retention::from_value(&config::yaml::parse(text).map_err(|error| error.to_string())?)
}
