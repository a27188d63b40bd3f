//! Plans the import of Tempo's bucket. A job is a block, and the state records its row groups.
//!
//! All copies of a span are sent, and the server stores identical spans once.

mod block;
mod catalog;
mod job;

use crate::output::Output;
use crate::plan::{Plan, TenantPlan};
use crate::source::{Context, Job, Jobs};
use base::unit::ByteSize;
use base::{Error, Result};
use block::Status;
use catalog::Catalog;
use job::Import;
use parking_lot::Mutex;
use std::sync::Arc;

/// Number of requests per block, for its size, its footer and its small columns.
const REQUESTS_PER_BLOCK: u64 = 3;
/// Blocks above this size may have full row groups, whose dictionaries take hundreds of megabytes.
const LARGE_BLOCK_BYTES: u64 = 64 << 20;
const LARGE_BLOCK_WORKERS: usize = 2;

pub async fn plan(context: &Context) -> Result<(Plan, Jobs)> {
    let bucket = context.bucket();
    let tenants = catalog::tenants(bucket).await?;
    if tenants.is_empty() {
        return Err(Error::invalid(format!(
            "{} has no blocks of Tempo; name the folder or prefix that contains TENANT/BLOCK_ID/meta.json",
            bucket.address()
        )));
    }
    let mut plan = Plan::default();
    let mut queue = Vec::new();
    for target in context.select_tenants(tenants).await? {
        context.report_planning(&format!("reading the blocks of the tenant {:?}", target.source));
        let mut tenant = TenantPlan::new(&target);
        let mut catalog = Catalog::new(target);
        for problem in catalog.update(bucket).await? {
            plan.problems.add(problem);
        }
        plan.notes.extend(catalog.notes());
        let blocks = catalog.claim(|_| true);
        let catalog = Arc::new(Mutex::new(catalog));
        for block in blocks {
            match (block.status(&context.range, &context.state), block.meta.version()) {
                (Status::Outside, _) => {}
                (Status::Done, _) => tenant.done += block.amount(),
                (Status::Expired, _) => tenant.expired += block.amount(),
                (Status::Pending, Err(error)) => {
                    plan.problems.add(format!("block {}: {error}", block.folder));
                }
                (Status::Pending, Ok(_)) => {
                    let times = &block.meta.range;
                    let size_bytes = block.meta.size_bytes;
                    tenant.pending += block.amount();
                    tenant.cover(times.start.max(context.range.start), times.end.min(context.range.end) - 1);
                    plan.requests += REQUESTS_PER_BLOCK + size_bytes / crate::tempo_files::READ_BYTES;
                    if size_bytes > LARGE_BLOCK_BYTES {
                        plan.workers_max = Some(LARGE_BLOCK_WORKERS);
                    }
                    queue.push((block, catalog.clone()));
                }
            }
        }
        plan.tenants.push(tenant);
    }
    if plan.workers_max.is_some() {
        plan.notes.push(format!(
            "Some blocks are large. Depending on their dictionaries, each of at most {LARGE_BLOCK_WORKERS} workers can need about {} of \
             memory; --parallel 1 runs only one.",
            ByteSize(crate::tempo_files::ReadOptions::default().memory_bytes as u64)
        ));
    }
    queue.sort_by_key(|(block, _)| std::cmp::Reverse(block.meta.range.end));
    let import =
        Import { bucket: bucket.clone(), range: context.range.clone(), state: context.state.clone() };
    let jobs = queue.into_iter().map(move |(block, catalog)| {
        let import = import.clone();
        Ok(Box::new(move |output: &mut Output| import.run(block, &catalog, output)) as Job)
    });
    Ok((plan, Box::new(jobs)))
}

#[cfg(test)]
mod tests;
