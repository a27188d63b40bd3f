//! Imports the rule groups, Alertmanager configurations and silences that Loki or Mimir has stored.

use super::destination::Destination;
use super::history::{self, warn};
use crate::args::ImportOptions;
use crate::commands::client::Client;
use crate::output::visible;
use anyhow::{Result, anyhow, bail};
use base::Clock;
use importer::{Options, StoredObjects, TenantChoice, Upload};
use std::path::Path;
use std::sync::Arc;

/// Finds the local copy of Mimir's bucket that contains the tenant directory `path` and has rules or alerts for that tenant. Returns the
/// bucket's path and the tenant's name. Blocks are either at the top of the bucket or below a prefix.
fn bucket_around(path: &Path) -> Option<(String, String)> {
    let path = path.canonicalize().ok()?;
    let tenant = path.file_name()?.to_str()?;
    let has_objects = |root: &&Path| {
        ["rules", "alerts", "alertmanager"].iter().any(|folder| root.join(folder).join(tenant).exists())
    };
    let root = path.ancestors().skip(1).take(2).find(has_objects)?;
    Some((root.to_str()?.to_owned(), tenant.to_owned()))
}

async fn read(args: &ImportOptions) -> Result<Vec<StoredObjects>> {
    if args.rules == "skip" {
        return Ok(Vec::new());
    }
    let client = Arc::new(Client::new(&args.connection)?);
    let mut sources = Vec::new();
    if let Some(location) = args.loki.as_ref().or(args.mimir.as_ref()) {
        sources.push(history::options(args, location)?);
    }
    for (root, source) in args.paths.iter().filter_map(|path| bucket_around(path)) {
        let destination = Destination::ask(&client).await?;
        let tenants = vec![TenantChoice { source, new_name: Some(destination.tenant) }];
        sources.push(Options { tenants, ..history::options(args, &root)? });
    }
    let mut all = Vec::new();
    for options in sources {
        let objects = StoredObjects::read(options, client.clone(), Clock::System.now_ns()).await;
        let advice = if args.mimir.is_some() { "" } else { "; --rules skip leaves them out" };
        all.push(objects.map_err(|error| anyhow!("cannot import the stored rules: {error}{advice}"))?);
    }
    Ok(all)
}

/// Warns that the stored rules were not imported because the data import failed. It stays silent if they cannot be read, which probably has
/// the same cause.
pub async fn warn_of_those_left_out(args: &ImportOptions) {
    if !args.plan && read(args).await.is_ok_and(|all| all.iter().any(|objects| !objects.names().is_empty())) {
        warn(
            "the stored rules are not imported yet, because data is missing; --rules only imports them nevertheless",
        );
    }
}

/// Imports the objects that belong to the sources of `args`.
pub async fn import(args: &ImportOptions) -> Result<()> {
    let all = read(args).await?;
    let mut failures = 0;
    let is_empty = all.iter().all(|objects| objects.names().is_empty() && objects.problems.is_empty());
    if is_empty && (args.mimir.is_some() || args.rules == "only") {
        bail!(
            "no stored rules, receivers or silences were found; name the bucket or folder that has the folder rules, alerts or alertmanager"
        );
    }
    for objects in &all {
        objects.problems.iter().for_each(|problem| warn(problem));
        if args.plan {
            objects.names().iter().for_each(|name| println!("To import: {}", visible(name)));
            continue;
        }
        failures += objects.problems.len();
        let mut report = |name: String, upload| match upload {
            Upload::Added if !args.quiet => eprintln!("imported {}", visible(&name)),
            Upload::Added | Upload::Unchanged => {}
            Upload::Differs => {
                warn(&format!("left out {name}: the server keeps its own version, which differs"))
            }
            Upload::Failed(reason) => {
                failures += 1;
                warn(&format!("cannot import {name}: {reason}"));
            }
        };
        objects.upload(&mut report).await;
    }
    if failures > 0 {
        bail!(
            "{failures} of the stored rule groups, configurations and silences were not imported. The same command retries them"
        );
    }
    Ok(())
}
