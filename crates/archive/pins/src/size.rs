//! Estimates the size of the data of a pin, and the memory of its selectors.

use crate::pin::Pin;
use crate::selections::compile;
use base::{ByteBudget, Error, Result};
use deletion::deletes::{compile_in_turn, query_memory_bytes};
use futures_util::StreamExt as _;
use model::{MatchOp, PerSignal, PinnedRows, Select, Selection, Signal, Tenant};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

/// Maximum memory of the compiled pins of a tenant.
pub const MEMORY_BYTES_MAX: u64 = 64 << 20;

/// Memory of a matcher, and of the regular expression for a list of services.
const MATCHER_BYTES: u64 = 200;
const REGEX_BYTES: u64 = 4096;

/// Memory charged per stored byte of a pin. This also limits a tenant's pins document to 4 MiB.
const TEXT_FACTOR: u64 = 16;

const TIMEOUT: Duration = Duration::from_secs(60);

/// The unrestricted stores of all signals.
pub type Stores = PerSignal<Arc<dyn Select>>;

/// Sets `bytes` and `memory_bytes` of `pin`.
pub async fn measure(stores: &Stores, budget: &ByteBudget, tenant: &Tenant, pin: &mut Pin) -> Result<()> {
    let compiled = pin.clone();
    let (rows, memory_bytes) = compile_in_turn(tenant, move || compile_within_limit(&compiled)).await?;
    let late =
        |_| Error::unavailable(format!("the pin was not measured within {TIMEOUT:?}; try a shorter range"));
    pin.bytes =
        tokio::time::timeout(TIMEOUT, data_bytes(stores, budget, tenant, &rows)).await.map_err(late)??;
    pin.memory_bytes = memory_bytes;
    Ok(())
}

/// Compiles `pin` into selections, and returns them with their estimated memory. The memory of the queries is
/// checked against the limit before the pin is compiled.
fn compile_within_limit(pin: &Pin) -> Result<(PerSignal<PinnedRows>, u64)> {
    let mut bytes = TEXT_FACTOR * serde_json::json!(pin).to_string().len() as u64;
    for (_, query) in pin.subjects.queries() {
        bytes += query_memory_bytes(query)?;
        if bytes > MEMORY_BYTES_MAX {
            return Err(Error::limit(format!(
                "the queries need {bytes} bytes of memory, but the limit is {MEMORY_BYTES_MAX}; use simpler regular expressions"
            )));
        }
    }
    let rows = compile(pin)?;
    let matchers = || rows.values().into_iter().flat_map(|rows| &rows.0).flat_map(|one| &one.matchers);
    // Copies of a matcher share its regular expression.
    let regexes = matchers().filter(|one| one.op == MatchOp::Regex).map(|one| (&one.name, &one.value));
    bytes += REGEX_BYTES * regexes.collect::<HashSet<_>>().len() as u64;
    bytes += matchers().map(|one| MATCHER_BYTES + one.value.len() as u64).sum::<u64>();
    Ok((rows, bytes))
}

/// Estimates the size of the pinned data. Streams are measured from the index, so that an alert adds little load during an incident. Only
/// the rows of pinned traces are actually read.
async fn data_bytes(
    stores: &Stores,
    budget: &ByteBudget,
    tenant: &Tenant,
    rows: &PerSignal<PinnedRows>,
) -> Result<u64> {
    let mut bytes = 0;
    for signal in Signal::ALL {
        for (at, pinned) in rows[signal].0.iter().enumerate() {
            // Rows that several selections match count once. Selections with a predicate come last.
            let earlier = &rows[signal].0[..at];
            let selection = Selection {
                matchers: pinned.matchers.clone(),
                predicates: Vec::from_iter(pinned.predicate.clone()),
                ..Selection::new(tenant.clone(), signal, pinned.range, budget.clone())
            };
            if pinned.predicate.is_none() {
                let own = PinnedRows(vec![pinned.clone()]);
                for stats in stores[signal].streams(selection.stream_query()).await? {
                    let labels = stats.stream.labels.as_ref();
                    if !earlier.iter().any(|one| one.matches_stream(labels)) {
                        let parts = stats.runs.iter().map(|run| run.bytes as f64 * own.share_of(labels, run));
                        bytes += parts.sum::<f64>().ceil() as u64;
                    }
                    tokio::task::consume_budget().await;
                }
                continue;
            }
            let mut runs = stores[signal].select(selection);
            while let Some(run) = runs.next().await {
                let run = run?;
                let labels = run.stream.labels.as_ref();
                for row in run.rows.rows() {
                    if !earlier.iter().any(|one| one.matches_stream(labels) && one.matches_row(&row)) {
                        bytes += (row.body.len() + row.metadata.bytes().len()) as u64;
                    }
                }
            }
        }
    }
    Ok(bytes)
}
