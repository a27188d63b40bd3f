//! `/trefoil/api/v1/blind_selectors`: finds the selectors in a query that have stopped matching although their service still sends data.

use super::evidence::engines;
use crate::QueryRequest;
use api_common::error::{HttpError, HttpResult};
use api_common::params::prometheus as params;
use api_common::response::json_text;
use base::unit::MINUTE_NS;
use query::join::Language;
use rules::blind::{BlindSelector, Check, QueryWatch};
use rules::engines::Scope;
use serde_json::json;

/// Checks `query` at `time`. Fails if data may be missing, because that would look like a selector that has
/// stopped matching.
pub async fn list(request: QueryRequest) -> HttpResult {
    let name = request.params.get("language");
    let Some(language) = Language::ALL.iter().copied().find(|language| language.text() == name) else {
        return Err(HttpError::bad_request(format!(
            "language is {name:?}; it must be promql, logql or traceql"
        )));
    };
    let now_ns = params::time(&request.params, "time", request.now_ns)?.max(0).min(request.now_ns);
    let engines = engines(&request);
    let scope = Scope { tenants: request.tenants.all().to_vec(), window_ns: MINUTE_NS };
    let mut watch = QueryWatch::default();
    let analyzer = alert_analysis::Analyzer::default();
    let check = Check {
        deployments: Some(&analyzer),
        engines: &engines,
        scope: &scope,
        now_ns,
        alert: "",
        quotes_lines: true,
    };
    watch.update(language, request.params.get("query"), check).await?;
    request.missing.require_none()?;
    let blind: Vec<_> = watch.blind().iter().map(BlindSelector::to_json).collect();
    request.json_with_warnings(json_text(&json!({"blind": blind}))?)
}
