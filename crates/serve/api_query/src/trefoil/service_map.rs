//! `/trefoil/api/v1/service-map`: requests between services in a range.

use crate::QueryRequest;
use api_common::error::{HttpError, HttpResult};
use api_common::response::json_text;

/// Returns the requests from and to `service`, or between all services without that parameter. `durations=false` leaves out the
/// histograms, which are most of the samples.
pub async fn service_map(request: QueryRequest) -> HttpResult {
    let has_durations = match request.params.get("durations") {
        "" | "true" => true,
        "false" => false,
        _ => return Err(HttpError::bad_request("durations must be true or false")),
    };
    let range = request.params.forward_range(request.now_ns)?;
    let service = request.params.get("service");
    let map = data_summaries::service_map::read(&request, range, service, has_durations).await?;
    request.json_with_warnings(json_text(&map)?)
}
