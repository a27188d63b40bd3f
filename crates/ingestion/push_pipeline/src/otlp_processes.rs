//! Looks up the names under which Go SDK processes have already stored series, so that all nodes continue the same series.

use crate::context::PushContext;
use crate::push::Push;
use base::unit::HOUR_NS;
use base::{Error, Result};
use model::{Matcher, Signal, StreamQuery, TimeRange};
use push_admission::otlp_senders::UnsettledProcess;
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

/// Time for the search. A slow store must not keep a push from the write-ahead log.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Time around an export in which its process must have a sample to keep its name.
const SEARCHED_NS: i64 = HOUR_NS;

const INSTANCES_PER_QUERY: usize = 2048;

/// Settles the names of `processes`. After a failure they keep their cached names, and their next push searches again.
pub async fn settle(context: &PushContext, push: &Push, processes: &[UnsettledProcess]) {
    let timeout = |_| Err(Error::limit(format!("the series were not read within {TIMEOUT:?}")));
    match tokio::time::timeout(TIMEOUT, stored_rows(context, push, processes)).await.unwrap_or_else(timeout) {
        Ok(rows) => {
            let rows_of = |instance: &str| rows.get(instance).copied().unwrap_or(0);
            context.admission().otlp_processes.settle(processes, rows_of, push.received_ns);
        }
        Err(error) => tracing::warn!(
            tenant = %push.tenant, %error,
            "a Go process without service.instance.id may get a second instance label, which makes its rates inexact for that time"
        ),
    }
}

/// Counts the recent samples for each candidate `instance` that has any.
async fn stored_rows(
    context: &PushContext,
    push: &Push,
    processes: &[UnsettledProcess],
) -> Result<HashMap<String, u64>> {
    let times_ns = || processes.iter().map(|process| process.time_ns);
    let first_ns = times_ns().min().unwrap_or(0);
    let last_ns = times_ns().max().unwrap_or(0);
    let range = TimeRange::new(first_ns.saturating_sub(SEARCHED_NS), last_ns.saturating_add(SEARCHED_NS));
    let candidates = processes.iter().flat_map(|process| &process.candidates);
    let instances =
        Vec::from_iter(candidates.map(|(_, instance)| instance.as_str()).collect::<BTreeSet<_>>());
    let mut rows = HashMap::<String, u64>::new();
    for instances in instances.chunks(INSTANCES_PER_QUERY) {
        let memory = context.parts().query_memory.clone();
        let query = StreamQuery {
            matchers: vec![Matcher::any_of("instance", instances.iter().copied())?],
            ..StreamQuery::new(push.tenant.clone(), Signal::Sample, range, memory)
        };
        for series in context.parts().stored_samples.streams(query).await? {
            let instance = series.stream.labels.get("instance").unwrap_or_default();
            *rows.entry(instance.to_owned()).or_default() +=
                series.runs.iter().map(|run| run.rows).sum::<u64>();
        }
    }
    Ok(rows)
}
