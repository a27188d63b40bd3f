//! `/federate`: the latest samples of the selected series in Prometheus' text format, for a higher-level server to scrape.

use crate::QueryRequest;
use crate::prometheus::stored_series::{SeriesByLabels, select};
use api_common::error::{HttpError, HttpResult};
use api_common::params::prometheus as params;
use axum::response::IntoResponse as _;
use http::{HeaderMap, header};
use model::sample::is_stale;
use model::{Labels, LabelsBuilder, Signal};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use wire::exposition::labels::{LabelText, is_legacy_name, write_series};
use wire::prometheus::read::ReadQuery;

/// Content type of the answer.
const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Value and Unix milliseconds of the newest sample of each series, by the name of the metric.
type NewestSamples = BTreeMap<String, BTreeMap<Labels, (f64, i64)>>;

/// How to write metric and label names that contain characters which Prometheus 2 does not allow.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Names {
    Quoted,
    /// Underscores replace those characters. A single quoted name would fail the whole scrape of an older client.
    Escaped,
}

impl Names {
    fn accepted_by(headers: &HeaderMap) -> Self {
        let values = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
        let mut parameters = values.flat_map(|value| value.split([',', ';']));
        if parameters.any(|text| text.trim() == "escaping=allow-utf-8") {
            Self::Quoted
        } else {
            Self::Escaped
        }
    }

    fn of(self, name: &str, is_metric: bool) -> Cow<'_, str> {
        if self == Self::Quoted || is_legacy_name(name, is_metric) {
            return name.into();
        }
        let is_kept = |at: usize, c: char| {
            c.is_ascii_alphabetic() || (at > 0 && c.is_ascii_digit()) || (is_metric && c == ':')
        };
        name.char_indices().map(|(at, c)| if is_kept(at, c) { c } else { '_' }).collect()
    }

    /// Sorts `labels` by their written names. Values whose names become equal are joined by `;`, because a name must not repeat.
    fn of_labels(self, labels: &Labels) -> Vec<LabelText<'_>> {
        let mut pairs: Vec<_> =
            labels.iter().map(|(name, value)| (self.of(name, false), Cow::from(value))).collect();
        pairs.sort_by(|(a, _), (b, _)| a.cmp(b));
        pairs.dedup_by(|(name, value), (kept_name, kept_value)| {
            let is_repeated = name == kept_name;
            if is_repeated {
                *kept_value = format!("{kept_value};{value}").into();
            }
            is_repeated
        });
        pairs
    }
}

/// Returns the newest sample of each series that matches any selector in `match[]`. Native histograms are left out: the text format
/// cannot represent them. Fails if samples may be missing, because a scraper would conclude that their series
/// have ended.
pub async fn federate(request: QueryRequest) -> HttpResult {
    let selectors = params::selectors(&request.params)?;
    if selectors.is_empty() {
        return Err(HttpError::bad_request("no match[] parameter provided"));
    }
    let lookback_ns = request.context.config().querier.lookback_delta.ns();
    let tenant = request.tenants.single()?;
    let store = request.store(Signal::Sample);
    let memory = &request.resources.memory;
    let mut lease = memory.lease(0)?;
    let mut newest = NewestSamples::default();
    for matchers in selectors {
        let start_ns = request.now_ns - lookback_ns;
        let end_ns = request.now_ns;
        let query = ReadQuery { start_ms: start_ns / 1_000_000 + 1, end_ms: end_ns / 1_000_000, matchers };
        add_newest(&mut newest, select(&*store, tenant, query, memory, &mut lease).await?);
    }
    request.missing.require_none()?;
    let external = request.context.reloaded_config().global.external_labels.clone();
    let names = Names::accepted_by(&request.headers);
    let body = request.encode(lease.bytes(), move || text(&newest, &external, names).into_bytes()).await?;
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

fn text(newest: &NewestSamples, external: &BTreeMap<String, String>, names: Names) -> String {
    let mut families = BTreeMap::<_, Vec<_>>::new();
    for (metric, series) in newest {
        families.entry(names.of(metric, true)).or_default().push(series);
    }
    let mut out = String::new();
    for (metric, series) in &families {
        let mut name = String::new();
        write_series(&mut name, metric, &[]);
        // The `# TYPE` line has a quoted name without the braces that `write_series` puts around it. Writing
        // to a string cannot fail.
        let _ = writeln!(out, "# TYPE {} untyped", name.trim_matches(['{', '}']));
        for (labels, (value, ts_ms)) in series.iter().copied().flatten() {
            let mut all = LabelsBuilder::from(labels.as_ref());
            all.remove("__name__");
            for (name, value) in external.iter().filter(|(name, _)| labels.get(name).is_none()) {
                all.set(name, value);
            }
            let all = all.build();
            let mut pairs = names.of_labels(&all);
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
