//! The usage of a month as CSV (RFC 4180).

use super::{Ledger, Month, MonthTotals};
use crate::attribution::Dimension;
use crate::source::{Source, Volume};
use base::csv::{Quotes, cell};
use base::unit::SECOND_NS;
use base::{Error, Result};
use model::time::rfc3339;
use model::{BoxFuture, TimeRange};
use std::collections::BTreeMap;

/// Returns the table for `sources`: the saved totals, and the rest of the month from the stores.
///
/// # Errors
/// Errors of the bucket, the stores and the memory; [`base::ErrorKind::Invalid`] for patterns.
pub fn csv<'a>(
    ledger: Option<&'a Ledger>,
    sources: Vec<Source>,
    month: &'a Month,
    by: Dimension,
) -> BoxFuture<'a, Result<String>> {
    Box::pin(async move {
        let columns: &'static [&str] = match by {
            Dimension::Team => &["team"],
            Dimension::Service => &["team", "service"],
            Dimension::Metric => &["team", "service", "metric"],
            Dimension::Pattern => {
                return Err(Error::invalid("monthly usage has no patterns; use by=service, team or metric"));
            }
        };
        let mut text =
            format!("month,signal,{},bytes,rows,peak_series,complete_from,until\r\n", columns.join(","));
        for source in sources {
            let saved = match ledger {
                Some(ledger) => ledger.saved(&source, month).await?,
                None => MonthTotals::default(),
            };
            let range = TimeRange::new(month.range.start_ns, month.range.end_ns.min(source.now_ns));
            let totals = saved.extend(&source, range).await?;
            let prefix = format!("{},{}", month.name, source.signal.name());
            text += &source.pool.run(move || lines(&totals, range.start_ns, &prefix, columns.len())).await?;
        }
        Ok(text)
    })
}

fn lines(totals: &MonthTotals, start_ns: i64, prefix: &str, columns: usize) -> String {
    let unnamed = vec![String::new(); columns];
    let mut sums = BTreeMap::<&[String], Volume>::new();
    for (group, volume) in &totals.groups {
        sums.entry(&group.names[..columns]).or_default().add(*volume);
    }
    // An empty table gets one line, because only lines can show that rows may be missing.
    if sums.is_empty() && totals.complete_from_ns > start_ns {
        sums.insert(&unnamed, Volume::default());
    }
    let [from, until] =
        [totals.complete_from_ns, totals.until_ns].map(|ns| rfc3339(ns / SECOND_NS * SECOND_NS));
    let line = |(names, Volume { bytes, rows, series }): (&[String], Volume)| {
        let cells = names.iter().map(|name| cell(&name.replace(char::is_control, " "), Quotes::Always));
        let cells: Vec<String> = cells.collect();
        format!("{prefix},{},{bytes},{rows},{series},{from},{until}\r\n", cells.join(","))
    };
    sums.into_iter().map(line).collect()
}
