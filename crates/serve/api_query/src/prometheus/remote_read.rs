//! `read`: Prometheus' remote read, with which other servers query the samples that are stored here.

use crate::limits::check_blocked_promql;
use crate::prometheus::stored_series::{SeriesByLabels, StoredSeries, select};
use crate::reader;
use crate::resources::QueryResources;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::tenant::Tenants;
use axum::Extension;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use base::{Error, Result};
use http::header;
use model::go_regex::within_total;
use model::{Labels, LabelsBuilder, MatchOp};
use std::collections::BTreeMap;
use wire::WireError;
use wire::decompress::{Encoding, decompress};
use wire::prometheus::read::{ReadQuery, ReadRequest, chunked_response, read_request, read_response};
use wire::series::Series;

/// Maximum request size in bytes, both before and after decompression.
const REQUEST_BYTES_MAX: usize = 10 << 20;

/// Content type of a stream of chunks.
const CHUNKS_CONTENT_TYPE: &str = "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse";

/// Series of a query, sorted by labels as clients expect.
type SortedSeries = Vec<(Labels, StoredSeries)>;

/// `POST /api/v1/read`: returns the samples that each query of the request selects, including the markers of ended series. The
/// external labels of this server are added to the series.
pub async fn read(
    State(context): State<Context>,
    tenants: Tenants,
    Extension(resources): Extension<QueryResources>,
    request: Request,
) -> HttpResult {
    let tenant = tenants.single()?;
    let policy = tenants.policy(tenant);
    let reader = reader::of_request(request.uri().path(), request.headers());
    let body = to_bytes(request.into_body(), REQUEST_BYTES_MAX).await;
    let body = body.map_err(|error| HttpError::bad_request(format!("cannot read the request: {error}")))?;
    let request = within_total(|| decode(&body).map_err(|error| HttpError::bad_request(error.to_string())))?;
    let store = resources.in_turns(
        &reader::recording(
            &context,
            context.stores().metrics.select(policy, &resources.pool),
            reader,
            policy,
        ),
        context.clock().now_ns(),
        model::Completeness::REQUIRED,
    );
    let external = &context.reloaded_config().global.external_labels;
    let mut lease = resources.memory.lease(0)?;
    let mut results = Vec::new();
    for mut query in request.queries {
        remove_external(&mut query, external);
        let selector =
            format!("{{{}}}", Vec::from_iter(query.matchers.iter().map(ToString::to_string)).join(","));
        check_blocked_promql(&selector, &selector, &context.limits()(tenant))?;
        let series = select(&*store, tenant, query, &resources.memory, &mut lease).await?;
        results.push(sorted(series, external));
    }
    // Other servers accept both forms. Histograms are only written as plain samples.
    let has_histograms = results.iter().flatten().any(|(_, samples)| !samples.histograms.is_empty());
    if request.prefers_chunks && !has_histograms {
        let encode = move || Ok(chunked_response(&to_wire(&mut results)));
        let body = resources.try_encode(lease.bytes(), encode).await?;
        // Do not set Content-Encoding, or clients would try to decompress the stream.
        let response = Response::builder().header(header::CONTENT_TYPE, CHUNKS_CONTENT_TYPE);
        let response = response.body(Body::from(body));
        return response.map_err(|error| Error::bug("invalid response").with_source(error).into());
    }
    let encode = move || {
        let body = read_response(&to_wire(&mut results));
        body.map_err(|error| Error::new(error.kind(), error.to_string()))
    };
    let body = resources.try_encode(lease.bytes(), encode).await?;
    let headers = [(header::CONTENT_TYPE, "application/x-protobuf"), (header::CONTENT_ENCODING, "snappy")];
    Ok((headers, body).into_response())
}

fn decode(body: &Bytes) -> Result<ReadRequest, WireError> {
    read_request(&decompress(Encoding::Snappy, body, REQUEST_BYTES_MAX as u64).map_err(|error| error.error)?)
}

/// Removes the matchers that the external labels fulfil. The stored series do not have these labels.
fn remove_external(query: &mut ReadQuery, external: &BTreeMap<String, String>) {
    query.matchers.retain(|matcher| {
        let is_fulfilled = |value: &String| matcher.op == MatchOp::Equal && matcher.matches(value);
        !external.get(&matcher.name).is_some_and(is_fulfilled)
    });
}

/// The series with samples, each with the external labels that it does not have itself.
fn sorted(series: SeriesByLabels, external: &BTreeMap<String, String>) -> SortedSeries {
    let complete = |labels: Labels| {
        if external.is_empty() {
            return labels;
        }
        let mut builder = LabelsBuilder::from(labels.as_ref());
        for (name, value) in external.iter().filter(|(name, _)| labels.get(name).is_none()) {
            builder.set(name, value);
        }
        builder.build()
    };
    let mut series: SortedSeries =
        series.into_iter().map(|(labels, samples)| (complete(labels), samples)).collect();
    series.sort_by(|a, b| a.0.cmp(&b.0));
    series.iter_mut().for_each(|(_, samples)| samples.sort());
    series.retain(|(_, samples)| !samples.floats.is_empty() || !samples.histograms.is_empty());
    series
}

fn to_wire(results: &mut [SortedSeries]) -> Vec<Vec<Series<'_>>> {
    results.iter_mut().map(|result| result.iter_mut().map(series_to_wire).collect()).collect()
}

fn series_to_wire((labels, samples): &mut (Labels, StoredSeries)) -> Series<'_> {
    Series {
        labels: labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect(),
        floats: std::mem::take(&mut samples.floats),
        histograms: std::mem::take(&mut samples.histograms),
        ..Series::default()
    }
}
