//! Finds the labels that an import lacks. Prometheus adds its external labels to remote write, but not to its data directory.

use crate::commands::client::Client;
use crate::terminal::prompt;
use anyhow::{Result, bail};
use base::unit::{DAY_NS, SECOND_NS};
use base::{Clock, Error};
use importer::metric_files::{Source, SourceKind};
use model::labels::GoQuoted;
use model::{Labels, LabelsBuilder};
use std::collections::BTreeMap;

/// Number of series to look up on the server, each from a different metric.
const PROBES_MAX: usize = 10;

/// Maximum number of series parts that are read to choose those series.
const PARTS_MAX: usize = 20_000;

/// Maximum label size of a probed series, because the labels must fit into a URL.
const LABEL_BYTES_MAX: usize = 1024;

type Pairs = BTreeMap<String, String>;

/// Warns if the server's live copies of the series in `sources` all have extra labels beyond `added`. On a terminal it also prompts the
/// user.
pub async fn check(client: &Client, sources: &[Source], added: &Labels) -> Result<()> {
    // The newest block has the series that are most likely still live, and unlike a WAL it need not be read to its end.
    let newest = sources.iter().rfind(|source| source.kind == SourceKind::Block).or(sources.last());
    let Some(source) = newest.cloned() else { return Ok(()) };
    let added = added.clone();
    let mut missing = None::<Pairs>;
    for probe in base::task::run_blocking(move || probes(&source, &added)).await {
        // A push-only token cannot query, and the import reports any other failure itself.
        let Ok(live) = live_series(client, &probe).await else { return Ok(()) };
        // `missing` becomes the intersection of the extra labels of all live series.
        for mut labels in live {
            labels.retain(|name, _| probe.get(name).is_none());
            missing
                .get_or_insert_with(|| labels.clone())
                .retain(|name, value| labels.get(name) == Some(value));
        }
    }
    let Some(missing) = missing.filter(|labels| !labels.is_empty()) else { return Ok(()) };
    let flags =
        Vec::from_iter(missing.iter().map(|(name, value)| format!("--label {name}={value}"))).join(" ");
    client.warn(&format!(
        "the server receives these series with further labels, as Prometheus adds its external_labels to remote write. Without \
         {flags}, old and new samples form different series, and sums count their overlap twice"
    ));
    if prompt::can_ask() && !prompt::ask("Import without these labels?", "no")?.starts_with(['y', 'Y']) {
        bail!("nothing was imported; run the command again with {flags}");
    }
    Ok(())
}

/// Returns the labels of the first series of each of the first few metrics in `source`, with `added` applied.
fn probes(source: &Source, added: &Labels) -> Vec<Labels> {
    let mut by_metric = BTreeMap::new();
    let mut parts = 0;
    // The import itself reports a damaged source.
    let _ = source.read(0, &mut |part, _| {
        let name = part.labels.get("__name__").unwrap_or_default().to_owned();
        if part.labels.bytes().len() <= LABEL_BYTES_MAX {
            by_metric.entry(name).or_insert(part.labels);
        }
        parts += 1;
        if by_metric.len() < PROBES_MAX && parts < PARTS_MAX {
            Ok(())
        } else {
            Err(Error::limit("enough series"))
        }
    });
    let with_added = |labels: Labels| {
        let mut all = LabelsBuilder::from(labels.as_ref());
        for (name, value) in added.iter() {
            all.set(name, value);
        }
        all.build()
    };
    by_metric.into_values().map(with_added).collect()
}

/// The series of the last day that have all labels of `probe`.
async fn live_series(client: &Client, probe: &Labels) -> Result<Vec<Pairs>> {
    let matchers = probe.iter().map(|(name, value)| format!("{}={}", GoQuoted(name), GoQuoted(value)));
    let selector = format!("{{{}}}", Vec::from_iter(matchers).join(", "));
    let start = (Clock::System.now_ns() - DAY_NS) / SECOND_NS;
    let params = [("match[]", selector), ("start", start.to_string()), ("limit", "100".to_owned())];
    let mut answer = client.get_quietly("/prometheus/api/v1/series", &params).await?;
    Ok(serde_json::from_value(answer.get_mut("data").map(serde_json::Value::take).unwrap_or_default())?)
}
