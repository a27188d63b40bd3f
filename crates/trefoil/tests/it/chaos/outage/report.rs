//! Violations and counts of a run, by kind of fault.

use crate::chaos::machine::ProcessorTime;
use futures_util::FutureExt as _;
use futures_util::future::LocalBoxFuture;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Mutex;
use std::time::Duration;

/// Names of the phases before the first and after the last fault.
pub const START: &str = "(start)";
pub const END: &str = "(end)";

/// The error is a violation after which the cluster is unfit for further faults.
pub type Outcome<T = ()> = Result<T, String>;

/// Runs `step`, and turns its panic or the end of `limit` into an error that begins with `problem`.
pub async fn attempt<T>(problem: &str, limit: Duration, step: LocalBoxFuture<'_, T>) -> Outcome<T> {
    let began = ProcessorTime::now();
    match tokio::time::timeout(limit, AssertUnwindSafe(step).catch_unwind()).await {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(panic)) => Err(format!("{problem}: {}", panic.downcast_ref().map_or("", String::as_str))),
        Err(_) => Err(format!("{problem} after {limit:?}; {}", began.explain())),
    }
}

/// Totals of a run.
#[derive(Default)]
pub struct Counts {
    pub rows: usize,
    /// Alerts that the test has made true and false again.
    pub pulses: usize,
    pub firing: usize,
    pub resolved: usize,
    /// Notifications that were repeated because their sender changed at that moment.
    pub repeated: usize,
    /// Notifications that were in time only because a ruler may first confirm a resolution, or because their Alertmanager has moved.
    pub postponed: usize,
    /// Notifications of alerts that the program raises itself.
    pub built_in: usize,
}

/// Results of all faults of one kind.
#[derive(Default)]
pub struct KindResults {
    faults: usize,
    violations: usize,
    pub missing_rows: usize,
    /// Longest time for which the rules of a tenant were frozen without a break.
    pub frozen: Duration,
    /// Longest delay of a notification, without the time in which its rule was frozen or had no owner.
    pub delay: Duration,
}

#[derive(Default)]
struct State {
    kind: &'static str,
    kinds: BTreeMap<&'static str, KindResults>,
    violations: Vec<String>,
    /// Kinds of faults that cannot run, each with its reason.
    skipped: Vec<String>,
    counts: Counts,
}

pub struct Report {
    began: ProcessorTime,
    state: Mutex<State>,
}

impl Report {
    pub fn new() -> Self {
        Self { began: ProcessorTime::now(), state: Mutex::default() }
    }

    /// Counts all that follows for a fault of `kind`.
    pub fn begin(&self, kind: &'static str, title: &str) {
        eprintln!("{} {title}", time_of_day());
        self.state.lock().unwrap().kind = kind;
        self.record(|results| results.faults += 1);
    }

    /// Changes the results of the current kind of fault.
    pub fn record(&self, change: impl FnOnce(&mut KindResults)) {
        let mut state = self.state.lock().unwrap();
        let kind = state.kind;
        change(state.kinds.entry(kind).or_default());
    }

    pub fn count(&self, change: impl FnOnce(&mut Counts)) {
        change(&mut self.state.lock().unwrap().counts);
    }

    pub fn add_violation(&self, problem: String) {
        print_step(&format!("VIOLATION: {problem}"));
        self.record(|results| results.violations += 1);
        let mut state = self.state.lock().unwrap();
        let line = format!("{} {}: {problem}", time_of_day(), state.kind);
        state.violations.push(line);
    }

    pub fn add_skipped(&self, text: String) {
        eprintln!("{text}");
        self.state.lock().unwrap().skipped.push(text);
    }

    /// Returns the number of violations.
    pub fn print_summary(&self, seed: u64) -> usize {
        let State { kinds, violations, skipped, counts, .. } = &*self.state.lock().unwrap();
        eprintln!("\nfault               count  violations  missing rows  longest freeze  longest delay");
        for (kind, KindResults { faults, violations, missing_rows, frozen, delay }) in kinds {
            eprintln!("{kind:<19}{faults:>6}{violations:>12}{missing_rows:>14}{frozen:>16.1?}{delay:>15.1?}");
        }
        for text in skipped {
            eprintln!("{text}");
        }
        let faults = kinds.iter().filter(|(kind, _)| ![START, END].contains(*kind));
        let faults: usize = faults.map(|(_, results)| results.faults).sum();
        let missing: usize = kinds.values().map(|results| results.missing_rows).sum();
        let Counts { rows, pulses, firing, resolved, repeated, postponed, built_in } = counts;
        eprintln!("\n{faults} faults with the seed {seed}; {rows} rows acknowledged, {missing} missing");
        eprintln!(
            "{pulses} alerts made true and false; notifications: {firing} firing, {resolved} resolved, {postponed} postponed after a \
             restart or freeze, {repeated} repeated at a change of their sender, {built_in} of built-in alerts"
        );
        eprintln!("{}\n{} violations", self.began.explain(), violations.len());
        for violation in violations {
            eprintln!("  {violation}");
        }
        violations.len()
    }
}

/// Prints a step of the current fault.
pub fn print_step(text: &str) {
    eprintln!("{}   {text}", time_of_day());
}

/// Time in UTC, as in the logs of the nodes.
fn time_of_day() -> String {
    jiff::Timestamp::now().strftime("%H:%M:%S").to_string()
}
