//! Reads Loki's bucket. `plan` works in these steps:
//!
//! - It reads the delete requests, the index and the listing of objects into an `Inventory`.
//! - The inventory sorts index entries and object names together on disk, which shows whether each chunk has
//!   both an entry and an object.
//! - A `JobPlanner` groups the sorted chunks into jobs. It runs twice: once to count the work for the plan,
//!   and again, lazily, to produce the jobs that `chunks::Reader` runs.

mod chunks;
mod deletes;
mod index;
mod inventory;
mod jobs;
mod lines;
mod listing;
mod sorter;

use crate::Server;
use crate::plan::{Plan, TenantPlan};
use crate::source::{Context, Job, Jobs, work_id};
use base::{Error, Result};
use inventory::Inventory;
use jobs::{JobPlanner, LeftOut, Tenant};
use std::path::PathBuf;
use std::sync::Arc;

/// Settings that concern only Loki.
#[derive(Default)]
pub struct LokiOptions {
    /// Whether chunks without an index entry are imported, too.
    pub list_chunks: bool,
    pub deletes: DeleteSource,
    pub index_prefix: Option<String>,
    pub detection: Detection,
}

/// The place from which delete requests are read.
#[derive(Default)]
pub enum DeleteSource {
    #[default]
    Bucket,
    Api(Arc<dyn Server>),
    File(PathBuf),
    None,
}

/// The server's detection of `service_name` and `detected_level` in imported lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detection {
    /// Loki's values are kept, and missing values are detected as in any push.
    #[default]
    Missing,
    Off,
    /// Loki's levels are replaced, too.
    Again,
}

pub async fn plan(context: &Context, options: &LokiOptions) -> Result<(Plan, Jobs)> {
    // The order matters while Loki runs: it writes a chunk before its index entry, and changes the index before it marks a delete
    // request as processed.
    let mut inventory = Inventory::new(context, options)?;
    inventory.deletes.read_stored().await?;
    index::read_all(&mut inventory).await?;
    listing::read_all(&mut inventory).await?;
    if inventory.tenants.is_empty() && context.options.tenants.is_empty() {
        return Err(Error::invalid(format!(
            "{} has no chunks of Loki; name the bucket, prefix or folder that holds a folder for each tenant and the folder index",
            context.location.address()
        )));
    }
    let mut tenants = Vec::new();
    for target in context.select_tenants(inventory.tenants.keys().cloned().collect()).await? {
        let key = work_id(&[b"detection", target.name.as_bytes()]);
        if context.state.changes_choice(key, &format!("{:?}", options.detection))? {
            return Err(Error::invalid(
                "an earlier run used another --detection, so log lines could be stored twice; use the same value, or delete the \
                 imported logs and add --again --restore-deleted",
            ));
        }
        tenants.push(Arc::new(Tenant { deletes: inventory.deletes.of_tenant(&target.source)?, target }));
    }
    context.report_planning("comparing the index with the chunks");
    let records = inventory.sorter.finish()?;
    let planner =
        || JobPlanner::new(context, options.list_chunks, &tenants, &records, inventory.bolt_days.clone());
    let mut counting = planner()?;
    let mut running = planner()?;
    counting.problems = std::mem::take(&mut inventory.problems);
    while counting.next_job()?.is_some() {}
    let mut plan = Plan { tenants: counting.plans, problems: counting.problems, ..Plan::default() };
    plan.requests = plan.total(|tenant: &TenantPlan| tenant.pending).objects;
    plan.notes = inventory.deletes.notes(tenants.iter().map(|tenant| tenant.deletes.count()).sum());
    explain(&inventory, &counting.left_out, &mut plan);
    let reader = Arc::new(chunks::Reader::new(context, options.detection));
    let jobs = std::iter::from_fn(move || running.next_job().transpose()).map(move |job| {
        let job = job?;
        let reader = reader.clone();
        Ok(Box::new(move |output: &mut _| reader.run(&job, output)) as Job)
    });
    Ok((plan, Box::new(jobs)))
}

/// Adds notes and problems about the chunks that are left out.
fn explain(inventory: &Inventory<'_>, left_out: &LeftOut, plan: &mut Plan) {
    let LeftOut { unindexed, in_bolt_index, missing, internal, expired_in_loki } = *left_out;
    let options = inventory.options;
    let fate = if options.list_chunks {
        "They are imported, and may hold logs that Loki has deleted."
    } else {
        "They are left out, because they may be deleted data; --list-chunks imports them. If Loki has not uploaded its newest \
             index yet, run the command again later."
    };
    for (count, subject, fate) in [
        (unindexed, "Chunks without an index entry", fate),
        (missing, "Index entries without a chunk", "Their log lines are lost, unless a replica has them."),
        (internal, "Chunks of Loki's own streams, such as patterns", "They are left out."),
        (expired_in_loki, "Unindexed chunks beyond Loki's retention", "They are left out."),
    ] {
        if count > 0 {
            plan.notes.push(format!("{subject}: {count}. {fate}"));
        }
    }
    if options.detection != Detection::Off && (inventory.adds_service_name || options.list_chunks) {
        plan.notes.push(
            "The server adds a missing service_name and detected_level, as it does for live logs; --detection off prevents this."
                .to_owned(),
        );
    }
    if options.list_chunks || unindexed == 0 {
        return;
    }
    if let Some(name) = &inventory.unread_index {
        plan.problems.add(format!(
            "the index file {name} was not read; name the folder of its table with --index-prefix"
        ));
    } else if in_bolt_index > 0 {
        plan.problems.add(format!(
            "the index of boltdb-shipper cannot be read; --list-chunks imports the chunks of its days ({in_bolt_index})"
        ));
    } else if inventory.index_files == 0 {
        plan.problems.add(
            "no TSDB index was found; set --index-prefix, or import without it by --list-chunks".to_owned(),
        );
    }
}

#[cfg(test)]
mod tests;
