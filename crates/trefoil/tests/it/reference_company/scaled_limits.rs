//! The default limits, each reduced by the factor by which the test's company is smaller than the reference in what it limits.

use super::SEED;
use crate::harness::{Server, http_client};
use company::{Company, Scale};
use limits::Limits;

/// The reference company writes 50 GB of logs a day.
const REFERENCE_LINE_BYTES_PER_DAY: usize = 50_000_000_000;

/// The limits that `server` has without any setting.
async fn default_limits(server: &Server) -> Limits {
    let response =
        http_client().get(format!("{}/config/tenant/v1/limits", server.url())).send().await.unwrap();
    config::yaml::from_str(&response.text().await.unwrap()).unwrap()
}

/// The section `limits_config` for `company`. A limit that is turned off stays so.
pub async fn section(server: &Server, company: &Company) -> String {
    let own = super::present::with_all_metrics(company);
    let reference = Company::new(Scale::reference(), SEED, company.end_s);
    let share = |measure: fn(&Company) -> usize| measure(&own) as f64 / measure(&reference) as f64;
    let streams = share(Company::active_streams);
    let series = share(Company::active_series);
    let line_bytes = own.line_bytes_per_day() as f64 / REFERENCE_LINE_BYTES_PER_DAY as f64;
    let defaults = default_limits(server).await;
    let limits = [
        ("max_global_streams_per_user", defaults.max_global_streams_per_user, streams),
        ("max_global_series_per_user", defaults.max_global_series_per_user, series),
        (
            "metrics_generator_max_active_series",
            defaults.metrics_generator_max_active_series as u64,
            share(Company::span_metric_series),
        ),
        ("max_query_memory", defaults.max_query_memory.0, streams),
        ("max_query_bytes_read", defaults.max_query_bytes_read.0, line_bytes),
        ("max_querier_bytes_read", defaults.max_querier_bytes_read.0, line_bytes),
    ];
    let keys = limits.map(|(name, default, factor)| format!("{name}: {}", (default as f64 * factor).ceil()));
    let section = format!("limits_config: {{{}}}\n", keys.join(", "));
    println!("{section}");
    section
}
