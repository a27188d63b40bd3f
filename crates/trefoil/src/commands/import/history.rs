//! `trefoil import --loki` and `--tempo`: shows the plan, the progress and the result of the crate `importer`.

use super::positions::state_directory;
use crate::args::ImportOptions;
use crate::commands::client::Client;
use crate::commands::retention::check_fit;
use crate::commands::time::parse_time;
use crate::commands::upload::stop_signal;
use crate::output::visible;
use crate::terminal::{
    Colors, ProgressBar, bytes_text, clear_progress, count_text, duration_text, grouped, print_table,
    time_text,
};
use anyhow::{Context as _, Result, anyhow, bail};
use importer::{
    Amount, DeleteSource, Detection, Import, LokiOptions, Options, Product, Progress, TenantChoice,
    TenantPlan, Totals,
};
use std::io::IsTerminal as _;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// Time between two lines of progress where there is no terminal for a bar.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// Names of a product's objects and rows.
#[derive(Clone, Copy)]
struct Nouns {
    object: &'static str,
    row: &'static str,
}

/// Imports the bucket at `location`.
pub async fn run(args: &ImportOptions, location: &str) -> Result<()> {
    let nouns = match args.loki {
        Some(_) => Nouns { object: "chunk", row: "log line" },
        None => Nouns { object: "block", row: "span" },
    };
    let client = Arc::new(Client::new(&args.connection)?);
    let options = options(args, location)?;
    let progress = Arc::new(Progress::new(Box::new(warn)));
    let display = show(progress.clone(), None, nouns, args.quiet);
    let import = Import::plan(options, client, progress.clone()).await;
    hide(display).await;
    let import = import.map_err(|error| anyhow!("{error}"))?;
    let expired = import.plan.total(|tenant| tenant.expired).objects;
    if args.plan || !args.quiet {
        print_plan(&import, nouns);
    } else if expired > 0 {
        warn(&format!("left out {} beyond the server's retention", count_text(expired, nouns.object)));
    }
    let problems = &import.plan.problems;
    problems.texts.iter().for_each(|text| warn(text));
    if problems.count > problems.texts.len() as u64 {
        warn(&format!(
            "{} more problems are not shown",
            grouped(problems.count - problems.texts.len() as u64)
        ));
    }
    if let Some(room_bytes) = import.plan.tenants.iter().find_map(|tenant| tenant.room_bytes) {
        let pending = import.plan.total(|tenant| tenant.pending);
        check_fit("the data to import takes", pending.stored_bytes, room_bytes)?;
    }
    if args.plan {
        return Ok(());
    }
    let planned_problems = problems.count;
    let started = Instant::now();
    let stopped = progress.clone();
    base::task::spawn_job("import_stop", async move {
        stop_signal().await;
        stopped.stop();
    });
    let display = show(progress.clone(), Some(import.plan.total(|tenant| tenant.pending)), nouns, args.quiet);
    let result = import.run().await;
    hide(display).await;
    let totals = progress.totals();
    if !args.quiet {
        print_summary(&totals, nouns, started.elapsed());
    }
    if totals.server_deleted_rows > 0 {
        let rows = count_text(totals.server_deleted_rows, nouns.row);
        warn(&format!(
            "left out {rows} that the server's delete requests match; --again --restore-deleted overrides them"
        ));
    }
    result.map_err(|error| anyhow!("{error}; the same command resumes the import"))?;
    let mut reasons = Vec::new();
    if planned_problems + totals.problems > 0 {
        reasons.push(format!("see the {} above", count_text(planned_problems + totals.problems, "problem")));
    }
    if totals.rejected_rows > 0 {
        reasons.push(format!("the server rejected {}", count_text(totals.rejected_rows, nouns.row)));
    }
    if !reasons.is_empty() {
        bail!(
            "not everything was imported: {}. The same command retries what is missing",
            reasons.join("; ")
        );
    }
    Ok(())
}

pub fn options(args: &ImportOptions, location: &str) -> Result<Options> {
    let deletes = match args.delete_requests.as_deref() {
        None => DeleteSource::Bucket,
        Some("none") => DeleteSource::None,
        Some(url) if url.contains("://") => DeleteSource::Api(Arc::new(Client::of_other_server(url)?)),
        Some(path) => DeleteSource::File(path.into()),
    };
    let detection = match args.detection.as_str() {
        "off" => Detection::Off,
        "again" => Detection::Again,
        _ => Detection::Missing,
    };
    let loki = LokiOptions {
        list_chunks: args.list_chunks,
        deletes,
        index_prefix: args.index_prefix.clone(),
        detection,
    };
    let from_ns = args.from.as_deref().map_or(Ok(i64::MIN), |text| parse_time("--from", text))?;
    let to_ns = args.to.as_deref().map_or(Ok(i64::MAX), |text| parse_time("--to", text))?;
    if from_ns >= to_ns {
        bail!("--from must be before --to");
    }
    Ok(Options {
        product: match (&args.loki, &args.tempo) {
            (Some(_), _) => Product::Loki(loki),
            (_, Some(_)) => Product::Tempo,
            _ => Product::Mimir,
        },
        location: location.to_owned(),
        expand_env: args.expand_env,
        tenants: args.tenant.iter().map(|text| TenantChoice::from(text.as_str())).collect(),
        org_id: named_tenant(args),
        range: from_ns..to_ns,
        rate_bytes: args.rate.map_or(0, |rate| rate.0),
        workers: usize::from(args.parallel),
        state_directory: args
            .state_dir
            .clone()
            .or_else(state_directory)
            .context("there is no home directory; set --state-dir")?,
        again: args.again,
        restores_deleted: args.restore_deleted,
    })
}

/// Returns the tenant that `--header` or `--org-id` names.
fn named_tenant(args: &ImportOptions) -> Option<String> {
    tenant_of_headers(&args.connection.header).or_else(|| args.connection.org_id.clone())
}

/// Returns the tenant in an `X-Scope-OrgID` header given with `--header`. It is extracted here because each
/// import request sets that header itself, which would override the user's value.
fn tenant_of_headers(headers: &[String]) -> Option<String> {
    let mut pairs = headers.iter().filter_map(|header| header.split_once(':'));
    let (_, tenant) = pairs.rfind(|(name, _)| name.trim().eq_ignore_ascii_case("x-scope-orgid"))?;
    Some(tenant.trim().to_owned())
}

pub fn warn(text: &str) {
    clear_progress();
    eprintln!("{}", Colors::stderr().warning(&visible(text)));
}

/// Starts a task that shows the progress towards `pending`, or the progress of planning if `pending` is
/// `None`.
fn show(progress: Arc<Progress>, pending: Option<Amount>, nouns: Nouns, quiet: bool) -> JoinHandle<()> {
    let title = if pending.is_some() { "importing" } else { "planning" };
    let mut bar = ProgressBar::new(title, pending.map_or(0, |pending| pending.stored_bytes), quiet);
    base::task::spawn_job("import_progress", async move {
        let mut logged = Instant::now();
        loop {
            tokio::time::sleep(Duration::from_millis(200)).await;
            let totals = progress.totals();
            let note = match pending {
                Some(pending) => {
                    format!("{} of {}", grouped(totals.objects), count_text(pending.objects, nouns.object))
                }
                None => totals.planning,
            };
            bar.set(totals.stored_bytes, &note);
            if !quiet && logged.elapsed() >= LOG_INTERVAL && !std::io::stderr().is_terminal() {
                logged = Instant::now();
                eprintln!("{title}: {note}");
            }
        }
    })
}

async fn hide(display: JoinHandle<()>) {
    display.abort();
    // The bar is cleared when its task is dropped.
    let _ = display.await;
}

fn print_plan(import: &Import, nouns: Nouns) {
    let plan = &import.plan;
    let amount = |amount: Amount| {
        format!("{} ({})", count_text(amount.objects, nouns.object), bytes_text(amount.stored_bytes))
    };
    let row = |tenant: &TenantPlan| {
        let (first, last) =
            tenant.range_ns.map(|(first, last)| (time_text(first), time_text(last))).unwrap_or_default();
        vec![visible(&tenant.source), visible(&tenant.name), amount(tenant.pending), first, last]
    };
    println!("Plan for {}", import.source());
    if !plan.tenants.is_empty() {
        print_table(
            &["tenant", "on the server", "to import", "from", "to"],
            plan.tenants.iter().map(row).collect(),
        );
    }
    let pending = plan.total(|tenant| tenant.pending);
    if pending.objects == 0 {
        println!("There is nothing to import.");
    } else {
        let time = duration_text((import.seconds().ceil() * 1e9) as i64);
        let bytes = bytes_text(pending.bytes);
        let requests = count_text(plan.requests, "request");
        println!("The import reads about {bytes} uncompressed in {requests}, and takes roughly {time}.");
    }
    let done = plan.total(|tenant| tenant.done);
    let expired = plan.total(|tenant| tenant.expired);
    if done.objects > 0 {
        println!("Imported by earlier runs: {}. --again imports them once more.", amount(done));
    }
    if expired.objects > 0 {
        println!("Left out, because the server's retention would delete them at once: {}.", amount(expired));
    }
    for note in &plan.notes {
        println!("{}", visible(note));
    }
}

fn print_summary(totals: &Totals, nouns: Nouns, time: Duration) {
    let rows = count_text(totals.rows, nouns.row);
    let objects = count_text(totals.objects, nouns.object);
    let bytes = bytes_text(totals.bytes);
    let time = duration_text(time.as_nanos() as i64);
    eprintln!("{}", Colors::stderr().success(&format!("{rows} ({bytes}) of {objects} imported in {time}")));
    for (count, reason) in [
        (totals.duplicate_rows, "that replicas repeat"),
        (totals.deleted_rows, "that Loki deletes, counting all replicas"),
    ] {
        if count > 0 {
            eprintln!("left out {} {reason}", count_text(count, nouns.row));
        }
    }
}

#[cfg(test)]
mod tests;
