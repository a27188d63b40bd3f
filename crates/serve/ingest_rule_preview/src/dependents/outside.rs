//! Dashboards and alert rules of other programs, such as Grafana. The server knows them only by their recorded reads.

use super::{Dependents, Kind, out_of_time};
use crate::Preview;
use crate::trial::Trial;
use base::Result;
use base::unit::MS_NS;
use model::time::rfc3339;
use std::sync::Arc;
use tokio::time::timeout_at;

/// Returns a warning for each kind of reader that has read the streams of `trial`, although `found` lists none of that kind.
pub async fn warnings(preview: &Preview, trial: &Arc<Trial>, found: &Dependents) -> Result<Vec<String>> {
    let has_effect = trial.affected_rows > 0 || trial.changed_streams().next().is_some();
    let Some(log) = preview.reads.clone().filter(|_| has_effect) else { return Ok(Vec::new()) };
    let trial = trial.clone();
    let mut lease = preview.memory.lease(0)?;
    let job = preview.pool.run(move || {
        let with_changed_rows = trial.changed.by_rank.values().flat_map(|chunk| chunk.before.streams());
        let with_changed_rows = Vec::from_iter(with_changed_rows.map(|stream| stream.labels.to_owned()));
        let changed = trial.changed_streams().map(|(labels, _)| labels).chain(&with_changed_rows);
        log.reads_of(trial.signal, changed, &mut lease)
    });
    let reads = timeout_at(preview.step_deadline(), job).await.map_err(|_| out_of_time())???;
    let warning = |reader: &str, read_ms: Option<i64>, is_dashboard: bool| {
        let is_listed =
            found.affected.iter().any(|item| (item.place.kind == Kind::Dashboard) == is_dashboard);
        let time = rfc3339(read_ms.filter(|_| !is_listed)?.saturating_mul(MS_NS));
        Some(format!(
            "{reader} last read streams or series that this ingest rule changes at {time}. The preview checks only the dashboards and \
             rules on this server, so check those of a separate Grafana by hand."
        ))
    };
    let both = [
        warning("A dashboard", reads.dashboard_ms, true),
        warning("An alerting or recording rule", reads.rule_ms, false),
    ];
    Ok(both.into_iter().flatten().collect())
}
