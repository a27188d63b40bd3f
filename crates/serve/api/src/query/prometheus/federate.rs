//! `/federate`: the newest samples of some series in Prometheus' text format, for servers above this one.

use crate::error::{HttpError, HttpResult};
use crate::query::QueryRequest;
use crate::query::prometheus::params;
use crate::query::prometheus::stored_series::{SeriesByLabels, select};
use axum::response::IntoResponse as _;
use http::header;
use model::sample::is_stale;
use model::{Labels, LabelsBuilder, Signal};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use wire::exposition::labels::write_series;
use wire::prometheus::read::ReadQuery;

/// Content type of the answer.
const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Value and Unix milliseconds of the newest sample of each series, by the name of the metric.
type NewestSamples = BTreeMap<String, BTreeMap<Labels, (f64, i64)>>;

/// Returns the newest sample of each series that matches any selector in `match[]`. Native histograms are left out: the text format
/// has none. Fails if samples may be missing, because a scraper would take their series for ended.
pub async fn federate(request: QueryRequest) -> HttpResult {
    let selectors = params::selectors(&request.params)?;
    if selectors.is_empty() {
        return Err(HttpError::bad_request("no match[] parameter provided"));
    }
    let lookback_ns = request.context.config().querier.lookback_delta.ns();
    let (tenant, store) = (request.tenants.single()?, request.store(Signal::Sample));
    let memory = &request.resources.memory;
    let mut lease = memory.lease(0)?;
    let mut newest = NewestSamples::default();
    for matchers in selectors {
        let (start_ns, end_ns) = (request.now_ns - lookback_ns, request.now_ns);
        let query = ReadQuery { start_ms: start_ns / 1_000_000 + 1, end_ms: end_ns / 1_000_000, matchers };
        add_newest(&mut newest, select(&*store, tenant, query, memory, &mut lease).await?);
    }
    request.missing.require_none()?;
    let external = request.context.config().global.external_labels.clone();
    let body = request.encode(lease.bytes(), move || text(&newest, &external).into_bytes()).await?;
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], body).into_response())
}

fn add_newest(newest: &mut NewestSamples, series: SeriesByLabels) {
    for (labels, mut samples) in series {
        samples.sort();
        let last = samples.floats.last().filter(|(_, value)| !is_stale(*value)).copied();
        if let (Some((ts_ms, value)), Some(metric)) = (last, labels.get("__name__").map(str::to_owned)) {
            newest.entry(metric).or_default().insert(labels, (value, ts_ms));
        }
    }
}

fn text(newest: &NewestSamples, external: &BTreeMap<String, String>) -> String {
    let mut out = String::new();
    for (metric, series) in newest {
        let mut name = String::new();
        write_series(&mut name, metric, &[]);
        // A quoted name stands without braces here. Writing to a string cannot fail.
        let _ = writeln!(out, "# TYPE {} untyped", name.trim_matches(['{', '}']));
        for (labels, (value, ts_ms)) in series {
            let mut all = LabelsBuilder::from(labels.as_ref());
            all.remove("__name__");
            for (name, value) in external.iter().filter(|(name, _)| labels.get(name).is_none()) {
                all.set(name, value);
            }
            let all = all.build();
            let mut pairs: Vec<_> =
                all.iter().map(|(name, value)| (Cow::from(name), Cow::from(value))).collect();
            // Without this label, a scraper with `honor_labels` would name this server as the instance.
            if let Err(at) = pairs.binary_search_by(|(name, _)| (**name).cmp("instance")) {
                pairs.insert(at, ("instance".into(), "".into()));
            }
            write_series(&mut out, metric, &pairs);
            let value = match *value {
                f64::INFINITY => "+Inf".to_owned(),
                f64::NEG_INFINITY => "-Inf".to_owned(),
                value => value.to_string(),
            };
            let _ = writeln!(out, " {value} {ts_ms}");
        }
    }
    out
}

#[cfg(test)]
mod tests;
