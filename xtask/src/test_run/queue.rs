//! Starts tests whenever the host has room for them.

use super::Test;
use super::load::{Load, SLOTS_PER_CORE};
use super::summary::Summary;
use crate::command;
use std::sync::mpsc;
use std::time::Duration;

/// Tests of servers mostly wait. The remaining slots go to the tests that only compute, so that the cores stay busy.
const SERVER_SLOTS_PER_CORE: usize = 2;

/// Runs all `tests`, adds their results to `summary`, and calls `on_pass` for each that passes.
pub fn run(tests: &[Test], summary: &mut Summary, mut on_pass: impl FnMut(&Test)) {
    let mut waiting: Vec<(Load, &Test)> = tests.iter().map(|test| (Load::of(test), test)).collect();
    waiting.sort_by_key(|(load, _)| *load);
    let mut running: Vec<(Load, &Test)> = Vec::new();
    let cores = command::cores();
    let (sender, results) = mpsc::channel();
    std::thread::scope(|scope| {
        loop {
            while let Some(index) = next_to_start(&waiting, &running, cores) {
                let (load, test) = waiting.remove(index);
                let sender = sender.clone();
                let log = std::env::temp_dir().join(format!(
                    "trefoil-test-{}-{}.log",
                    std::process::id(),
                    waiting.len()
                ));
                running.push((load, test));
                scope.spawn(move || sender.send((test, test.run(&log))));
            }
            let Some((_, oldest)) = running.first() else { return };
            summary.show_progress(oldest);
            if let Ok((test, result)) = results.recv_timeout(Duration::from_secs(1)) {
                running.retain(|(_, other)| !std::ptr::eq(*other, test));
                if result.is_ok() {
                    on_pass(test);
                }
                summary.add(test, result);
            }
        }
    });
}

/// The index of the first waiting test that has room. A test that needs more than the host has runs alone.
fn next_to_start<T>(waiting: &[(Load, T)], running: &[(Load, T)], cores: usize) -> Option<usize> {
    let is_server = |load: Load| matches!(load, Load::BusyServer | Load::Server);
    let loads = || running.iter().map(|(load, _)| *load);
    let slots: usize = loads().map(Load::slots).sum();
    let server_slots: usize = loads().filter(|load| is_server(*load)).map(Load::slots).sum();
    let may_start =
        |load: Load| !is_server(load) || server_slots + load.slots() <= SERVER_SLOTS_PER_CORE * cores;
    let index = waiting.iter().position(|(load, _)| may_start(*load))?;
    (running.is_empty() || slots + waiting[index].0.slots() <= SLOTS_PER_CORE * cores).then_some(index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_test_starts_and_the_host_is_filled_but_never_overloaded() {
        for cores in 1..=8 {
            let loads = [Load::TwoCores, Load::Core, Load::BusyServer, Load::Server, Load::Unit];
            let mut waiting: Vec<_> = loads.iter().flat_map(|load| [(*load, ()); 40]).collect();
            waiting.extend([(Load::Unit, ()); 500]);
            let mut running = Vec::new();
            let mut most_tests = 0;
            while !waiting.is_empty() {
                while let Some(index) = next_to_start(&waiting, &running, cores) {
                    running.push(waiting.remove(index));
                }
                let slots: usize = running.iter().map(|(load, ())| load.slots()).sum();
                assert!(
                    running.len() == 1 || (1..=SLOTS_PER_CORE * cores).contains(&slots),
                    "{cores}: {running:?}"
                );
                most_tests = most_tests.max(running.len());
                running.remove(0);
            }
            assert_eq!(most_tests, SLOTS_PER_CORE * cores);
        }
    }
}
