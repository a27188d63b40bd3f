//! Measures how often the diagnosis is right. Other seeds than the fixed ones run like this:
//!
//! ```sh
//! SEEDS=1000..1500 cargo test -p diagnosis --test it --config 'profile.dev.package.diagnosis.opt-level=2' incidents -- --nocapture
//! ```
//!
//! `healthy` instead of `incidents` runs healthy hours, and `incidents_with_logs` one shape. A single seed, such as `SEEDS=7`, prints the truth and the findings.

use crate::generator::recording::time_ns;
use crate::generator::telemetry::Shape;
use crate::generator::{Case, END, healthy_hour, incident, scenario_of};
use crate::truth::{cause_of, is_among_first, is_candidate, is_right, is_trivial, names};
use diagnosis::report::{Confidence, Section};
use diagnosis::{Report, diagnose};
use std::collections::BTreeMap;
use std::ops::Range;

pub fn seeds_or(fixed: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("SEEDS") else { return fixed };
    let number = |text: &str| text.parse::<u64>().expect("SEEDS must be a number or a range such as 0..500");
    match text.split_once("..") {
        Some((start, end)) => number(start)..number(end),
        None => number(&text)..number(&text) + 1,
    }
}

/// Prints the truth and the findings, with times in seconds since the start of the grid.
fn describe(case: &Case, report: &Report) {
    let Case { system, faults, observations, .. } = case;
    println!(
        "{} spans, steps of {} s, data from {} until {END}, aggregates: {}, measures: {}, named peers: {}",
        observations.spans.len(),
        observations.grid.step_ns / 1_000_000_000,
        system.start,
        observations.aggregates.is_some(),
        system.has_measures,
        system.names_peers,
    );
    for (index, service) in system.services.iter().enumerate() {
        let calls = service.operations.iter().map(|it| it.calls.iter().map(|call| call.target).collect());
        let calls: Vec<Vec<_>> = calls.collect();
        println!(
            "  {index} {}, deployed at {:.0?}, {:?}, calls {calls:?}",
            service.name, service.deployed_at, service.habits
        );
    }
    for fault in faults {
        println!("truth: {:?}, ongoing: {}, {fault:.2?}", cause_of(fault, system), fault.is_ongoing());
    }
    let seconds = |time_ms: i64| (time_ms - time_ns(0.0) / 1_000_000) / 1000;
    for it in &report.findings {
        let start = seconds(it.start_ms);
        let end = it.end_ms.map(seconds);
        println!(
            "{:?} {:?} {:?} {:.1} from {start} until {end:?}: {}",
            it.section, it.service, it.kind, it.score, it.summary
        );
        it.evidence.iter().for_each(|evidence| println!("    {}", evidence.text));
    }
}

#[derive(Default)]
struct Tally {
    cases: usize,
    among_three: usize,
    /// Right, but only under *Worth a look*.
    played_down: usize,
    /// Right, with more incidents than faults.
    with_extras: usize,
    wrong_seeds: Vec<u64>,
    /// Cases that leave no sign in the data. They count in no other column.
    without_sign: usize,
}

/// Checks that the cause is first in `percent` of the cases that leave a sign.
fn check_incidents(shape: Shape, fixed: Range<u64>, percent: usize) {
    let seeds = seeds_or(fixed);
    let is_single = seeds.clone().count() == 1;
    let mut tallies = BTreeMap::<String, Tally>::new();
    let mut trivial = 0;
    let mut strong = 0;
    let mut overconfident = Vec::new();
    for seed in seeds {
        let case = incident(seed, shape);
        let report = diagnose(&case.observations);
        if is_single {
            describe(&case, &report);
        }
        let is_right = is_right(&case, &report);
        trivial += usize::from(case.has_sign && is_trivial(&case));
        let first = report.findings.first().filter(|it| it.section != Section::WorthALook);
        if let Some(first) = first.filter(|it| case.has_sign && it.confidence == Confidence::Strong) {
            strong += 1;
            let is_wrong = !case.faults.iter().any(|fault| names(first, fault, &case.system));
            overconfident.extend(is_wrong.then_some((seed, first.cause.basis)));
        }
        let incidents = report.findings.iter().filter(|it| it.section != Section::WorthALook).count();
        let is_sample = shape == Shape::Traces && case.observations.aggregates.is_some();
        let names = [format!("{:?}", scenario_of(seed)), "total".into()];
        for name in names.into_iter().chain(is_sample.then(|| "from span metrics".into())) {
            let tally = tallies.entry(name).or_default();
            if !case.has_sign {
                tally.without_sign += 1;
                continue;
            }
            tally.cases += 1;
            tally.among_three += usize::from(is_among_first(3, &case, &report));
            tally.played_down += usize::from(is_right && incidents == 0);
            tally.with_extras += usize::from(is_right && incidents > case.faults.len());
            tally.wrong_seeds.extend((!is_right).then_some(seed));
        }
    }
    println!(
        "{:26} no sign  cases  first  top 3  played down  with extras  wrong seeds",
        format!("{shape:?}")
    );
    for (name, Tally { cases, among_three, played_down, with_extras, wrong_seeds, without_sign }) in &tallies
    {
        let right = cases - wrong_seeds.len();
        let shown = &wrong_seeds[..wrong_seeds.len().min(12)];
        println!(
            "{name:26} {without_sign:7} {cases:6} {right:6} {among_three:6} {played_down:12} {with_extras:12}  {shown:?}"
        );
    }
    println!(
        "The trivial answer is right in {trivial}. Of {strong} strong causes, these are wrong: {overconfident:?}"
    );
    assert!(20 * overconfident.len() <= strong, "Less than 95 % of the strong causes are right.");
    let Tally { cases, wrong_seeds, .. } = &tallies["total"];
    assert!(
        wrong_seeds.len() * 100 <= cases * (100 - percent),
        "The cause is first in less than {percent} % of {cases} cases; wrong: {wrong_seeds:?}"
    );
}

#[test]
fn incidents_with_logs() {
    check_incidents(Shape::Logs, 57..76, 70);
}

#[test]
fn incidents_with_metrics() {
    check_incidents(Shape::Metrics, 57..76, 80);
}

#[test]
fn incidents_with_traces() {
    check_incidents(Shape::Traces, 0..30, 90);
}

/// The law that more telemetry keeps the true cause among the causes and candidates of the incidents.
#[test]
fn more_telemetry_does_not_lose_the_cause() {
    let mut lost = Vec::new();
    for seed in seeds_or(57..69) {
        let is_offered = [Shape::Logs, Shape::Metrics, Shape::Traces].map(|shape| {
            let case = incident(seed, shape);
            is_candidate(&case, &diagnose(&case.observations))
        });
        lost.extend((!is_offered.is_sorted()).then_some((seed, is_offered)));
    }
    assert!(lost.is_empty(), "{} seeds lose their cause: {lost:?}", lost.len());
}

fn check_healthy_hours(shape: Shape) {
    let seeds = seeds_or(0..4);
    let count = seeds.clone().count();
    let mut sections = BTreeMap::<Section, usize>::new();
    for seed in seeds {
        let case = healthy_hour(seed, shape);
        let report = diagnose(&case.observations);
        if count == 1 {
            describe(&case, &report);
        }
        for finding in &report.findings {
            *sections.entry(finding.section).or_default() += 1;
            if finding.section != Section::WorthALook {
                println!("seed {seed}: {:?} {:?}: {}", finding.section, finding.kind, finding.summary);
            }
        }
    }
    println!("Findings in {count} healthy hours with {shape:?}: {sections:?}");
    let now = sections.get(&Section::Now).copied().unwrap_or(0);
    assert!(now * 100 <= count, "{now} findings under Now are more than one in 100 hours.");
}

#[test]
fn healthy_hours_with_logs() {
    check_healthy_hours(Shape::Logs);
}

#[test]
fn healthy_hours_with_metrics() {
    check_healthy_hours(Shape::Metrics);
}

#[test]
fn healthy_hours_with_traces() {
    check_healthy_hours(Shape::Traces);
}
