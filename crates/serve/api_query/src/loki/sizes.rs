//! Sizes of streams for `index/stats` and `index/volume`.

use crate::{QueryRequest, StreamList};
use api_common::error::HttpResult;
use base::{ErrorKind, Result};
use futures_util::TryStreamExt as _;
use model::tenant_label::labels_with_tenant;
use model::{Matcher, Projection, Selection, Signal, TimeRange};
use query::logql::volume::{Exactness, Recount};

/// Maximum number of bytes that are read for exact sizes. Grafana asks for sizes while a query is typed, so they must stay cheap.
const READ_BYTES_MAX: u64 = 32 << 20;

const ESTIMATE: &str = "the sizes are estimates: chunks that cross a boundary of the range or of a step count as if their lines were \
    spread evenly; bytes_over_time and count_over_time are exact";

/// Recounts the runs of `streams`, which `matchers` select, so that their sizes are exact in each of `ranges`. Returns a warning
/// instead if that would read too much.
pub async fn make_exact(
    request: &QueryRequest,
    streams: StreamList,
    ranges: &[TimeRange],
    matchers: &[Matcher],
) -> HttpResult<(StreamList, Option<String>)> {
    let ranges = ranges.to_vec();
    let plan = move || (Exactness::of(&streams, &ranges, READ_BYTES_MAX), streams);
    let (exactness, mut streams) = request.resources.pool.run(plan).await?;
    let is_exact = match exactness {
        Exactness::Exact => true,
        Exactness::Estimate => false,
        Exactness::Needs(mut recount) => match count_rows(request, matchers, &mut recount).await {
            Ok(()) => {
                recount.apply(&mut streams);
                true
            }
            Err(error) if error.kind() == ErrorKind::Limit => false,
            Err(error) => return Err(error.into()),
        },
    };
    Ok((streams, (!is_exact).then(|| ESTIMATE.to_owned())))
}

async fn count_rows(request: &QueryRequest, matchers: &[Matcher], recount: &mut Recount) -> Result<()> {
    let store = request.unrecorded_store(Signal::Line);
    for window in recount.windows() {
        for selection in request.selections(Signal::Line, window, matchers) {
            let tenant = selection.tenant.clone();
            let projection = Projection { body: false, metadata: true };
            let mut runs = store.select(Selection { projection, ..selection });
            while let Some(run) = runs.try_next().await? {
                let labels = labels_with_tenant(request.tenants.all(), &tenant, &run.stream.labels);
                recount.add(&labels, &run.rows.into_plain());
            }
        }
    }
    Ok(())
}
