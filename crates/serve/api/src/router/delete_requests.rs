//! Endpoints that make, list and cancel delete requests.

use super::effect::Effect::{Removes, Stores};
use super::methods::{get, on};
use super::table::Table;
use super::{DELETE, POST, POST_OR_PUT, parameters};
use api_admin::delete::{self, all_signals, series};
use api_common::anonymous::Action::{DeleteLogs, DeleteSeries};
use quota::ObjectKind::DeleteRequest;

/// Requests to delete rows, except for those below Prometheus' paths.
pub fn endpoints() -> Table {
    Table::new()
        .route(
            "/loki/api/v1/delete",
            get(delete::list)
                .and(POST_OR_PUT, delete::add, Stores(DeleteRequest))
                .parameters(&["query", "start", "end", "max_interval", "dry_run", "include_errors"])
                .action(DeleteLogs)
                .and(DELETE, delete::cancel, Removes(DeleteRequest))
                .parameters(parameters::CANCELLATION)
                .action(DeleteLogs),
        )
        .route(
            "/trefoil/api/v1/deletes",
            get(all_signals::list)
                .and(POST, all_signals::add, Stores(DeleteRequest))
                .parameters(&["logs", "metrics", "traces", "start", "end", "dry_run", "include_errors"])
                .and(DELETE, all_signals::cancel, Removes(DeleteRequest))
                .parameters(parameters::CANCELLATION),
        )
}

/// Deletion of series, below the paths of Prometheus.
pub fn series_endpoints() -> Table {
    Table::new()
        .route(
            "/admin/tsdb/delete_series",
            get(series::list)
                .and(POST_OR_PUT, series::add, Stores(DeleteRequest))
                .parameters(&["match[]", "start", "end", "dry_run"])
                .action(DeleteSeries),
        )
        .route(
            "/admin/tsdb/cancel_delete_request",
            on(POST_OR_PUT, series::cancel, Removes(DeleteRequest)).parameters(parameters::CANCELLATION),
        )
        .route(
            "/admin/tsdb/clean_tombstones",
            on(POST_OR_PUT, series::clean, Removes(DeleteRequest)).action(DeleteSeries),
        )
}
