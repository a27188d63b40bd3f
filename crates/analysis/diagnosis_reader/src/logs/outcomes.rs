//! Counts the requests in access logs over a short time, in which all of them may have failed.

use super::estimate::{self, SampledRequest};
use super::levels::Reads;
use super::records::Record;
use super::sample::Lines;
use super::{counts, streams_of};
use crate::context::Context;
use crate::inventory::Inventory;
use base::Result;
use diagnosis::observations::{Level, Name, Requests};
use logline::Certainty;
use std::collections::BTreeSet;

/// Fraction of a diagnosis' limits on parsed lines that applies here, because this read repeats every minute.
const LINE_LIMIT_SHARE: f64 = 0.25;

/// Returns the requests that each service has logged, except for the `skipped_services`.
pub async fn read(
    context: &Context<'_>,
    inventory: &Inventory,
    skipped_services: &BTreeSet<Name>,
) -> Result<Vec<Requests>> {
    let streams = streams_of(inventory);
    let Some(counter) = Box::pin(counts::read(context, &streams, usize::MAX)).await? else {
        return Ok(Vec::new());
    };
    let mut line_counts = counter.counts;
    line_counts.retain(|service, _| !skipped_services.contains(service));
    let services: BTreeSet<Name> = line_counts.keys().cloned().collect();

    let reads = Reads { context, streams: &streams, counts: &line_counts, share: LINE_LIMIT_SHARE };
    let mut samples = Box::pin(reads.requests_of_all_levels()).await?;
    // A sample of the info lines can miss rare failures, so those are read by a scan of their own.
    let mut failure_samples = Vec::new();
    for sample in &mut samples {
        if sample.level == Level::Info {
            Box::pin(reads.failures(sample, &services, &mut failure_samples)).await?;
        }
    }
    samples.extend(failure_samples);

    let steps = context.grid.steps;
    let estimate_all =
        move || services.iter().map(|service| estimate_requests(service, &samples, steps)).collect();
    context.reader.pool.run(estimate_all).await
}

/// Estimates all requests of `service` in each of the `steps` from those in the `samples`.
fn estimate_requests(service: &Name, samples: &[Lines], steps: usize) -> Requests {
    let mut requests = sampled_requests(service, samples);
    // A gateway logs only the requests that it forwards, so these count if the service has logged none that
    // it served. Lines of any other certainty may not be requests at all.
    let has_served_requests = requests.iter().any(|request| request.record.certainty == Certainty::Request);
    let counted_certainty = if has_served_requests { Certainty::Request } else { Certainty::Outbound };
    requests.retain(|request| request.record.certainty == counted_certainty);
    Requests { service: service.clone(), ..estimate::series(&requests, steps) }
}

/// Collects the requests of `service` from all `samples`.
fn sampled_requests<'a>(service: &Name, samples: &'a [Lines]) -> Vec<SampledRequest<'a>> {
    let mut requests = Vec::new();
    for sample in samples {
        let Some(lines) = sample.services.get(service) else { continue };
        for record in &lines.requests.all {
            // The durations of failures alone would distort the mean of all requests.
            let seconds = if lines.has_only_failures { None } else { duration_seconds(record) };
            requests.push(SampledRequest { record, level: sample.level, lines, seconds });
        }
    }
    requests
}

/// Returns `None` if the line has no duration, or its unit is unknown.
fn duration_seconds(record: &Record) -> Option<f64> {
    let duration = record.duration?;
    record.layout.unit.map(|unit| duration / f64::from(unit.per_second()))
}
