//! The diagnosis of generated systems whose traces were sampled. `SEEDS` chooses other seeds, as in `accuracy`.

use crate::accuracy::seeds_or;
use crate::generator::telemetry::Shape;
use crate::generator::{Case, healthy_hour, incident};
use crate::truth::is_right;
use diagnosis::diagnose;
use diagnosis::observations::Weight;
use diagnosis::report::{Report, Section};
use std::collections::HashSet;

/// One in so many ordinary traces is kept.
const ONE_IN: u128 = 5;

/// Samples the traces of a case that has all of them. A tail sampler also keeps every trace with a failure.
fn sampled(mut case: Case, is_tail: bool) -> Option<Case> {
    let spans = &mut case.observations.spans;
    let failed: HashSet<u128> =
        spans.iter().filter(|span| is_tail && span.is_failed).map(|span| span.trace_id).collect();
    spans.retain(|span| failed.contains(&span.trace_id) || span.trace_id.is_multiple_of(ONE_IN));
    for span in spans.iter_mut().filter(|span| !failed.contains(&span.trace_id)) {
        span.weight = Weight(ONE_IN as f64);
    }
    case.observations.aggregates.is_none().then_some(case)
}

/// Requests and failures per second of all services, over the whole range. The last minutes alone have too few sampled traces.
fn rates(report: &Report) -> [f64; 2] {
    let rates = report.services.iter().flat_map(|service| {
        let requests = &service.requests_per_second.values;
        let shares = &service.failed_share.values;
        let points = requests.iter().zip(shares).filter(|(_, share)| share.is_finite());
        points.map(|(rate, share)| [*rate, rate * share].map(|value| value / requests.len() as f64))
    });
    rates.fold([0.0; 2], |sum, one| [sum[0] + one[0], sum[1] + one[1]])
}

#[test]
fn tail_sampling_keeps_the_rates_and_most_causes() {
    let mut cases = 0;
    let mut right = 0;
    let mut true_sums = [0.0; 2];
    let mut sums = [0.0; 2];
    for seed in seeds_or(0..8) {
        let whole = incident(seed, Shape::Traces);
        let truth = rates(&diagnose(&whole.observations));
        let Some(case) = sampled(whole, true) else { continue };
        let report = diagnose(&case.observations);
        (cases, right) = (cases + 1, right + usize::from(is_right(&case, &report)));
        for (at, rate) in rates(&report).into_iter().enumerate() {
            (true_sums[at], sums[at]) = (true_sums[at] + truth[at], sums[at] + rate);
        }
    }
    println!(
        "The cause is first in {right} of {cases} cases. Rates: {sums:?}, and without sampling {true_sums:?}."
    );
    assert!(right * 10 >= cases * 7, "{right} of {cases}");
    assert!((0..2).all(|at| (sums[at] / true_sums[at] - 1.0).abs() < 0.05), "{sums:?}, not {true_sums:?}");
}

#[test]
fn sampled_healthy_hours_are_calm() {
    let mut hours = 0;
    let mut alarms = Vec::new();
    for seed in seeds_or(0..6) {
        let Some(case) = sampled(healthy_hour(seed, Shape::Traces), seed.is_multiple_of(2)) else { continue };
        let findings = diagnose(&case.observations).findings.into_iter();
        alarms
            .extend(findings.filter(|one| one.section != Section::WorthALook).map(|one| (seed, one.summary)));
        hours += 1;
    }
    println!("{} incidents in {hours} healthy hours: {alarms:#?}", alarms.len());
    assert!(hours > 0, "no generated hour had all its traces");
    assert!(alarms.len() * 20 <= hours, "{alarms:?}");
}
