use super::*;
use crate::ci::steps::{CHECK, STEPS};

fn step(name: &'static str, needs: &'static [&'static str], kind: Kind) -> Step {
    Step { name, needs, kind, ..CHECK }
}

fn start_all(scheduler: &mut Scheduler) -> Vec<usize> {
    std::iter::from_fn(|| scheduler.start_next()).collect()
}

#[test]
fn suites_wait_for_their_needs_and_for_slots_but_compilers_only_for_their_needs() {
    let steps = [
        step("program", &[], Kind::Compile { niceness: 0 }),
        step("light", &["program"], Kind::Suite { slots: 1 }),
        step("busy", &["program"], Kind::Suite { slots: SUITE_SLOTS }),
        step("also light", &["program"], Kind::Suite { slots: 1 }),
        step("lints", &["program"], Kind::Compile { niceness: 19 }),
    ];
    let mut scheduler = Scheduler::new(steps.into_iter());
    assert_eq!(start_all(&mut scheduler), [0]);
    scheduler.finish(0, true);
    assert_eq!(start_all(&mut scheduler), [1, 3, 4]);
    scheduler.finish(1, true);
    assert_eq!(start_all(&mut scheduler), []);
    scheduler.finish(3, false);
    assert_eq!(start_all(&mut scheduler), [2]);
}

#[test]
fn a_failure_stops_only_the_steps_that_depend_on_it() {
    let steps = [
        step("a", &[], Kind::Check),
        step("b", &[], Kind::Check),
        step("after both", &["a", "b"], Kind::Check),
        step("last", &["after both"], Kind::Check),
        step("after b", &["b"], Kind::Check),
    ];
    let mut scheduler = Scheduler::new(steps.into_iter());
    assert_eq!(start_all(&mut scheduler), [0, 1]);
    assert_eq!(scheduler.finish(0, false), steps[2..4]);
    assert_eq!(scheduler.finish(1, true), []);
    assert_eq!(start_all(&mut scheduler), [4]);
}

#[test]
fn each_step_of_the_table_runs_or_is_reported_as_skipped_whichever_fails() {
    for failing in 0..=STEPS.len() {
        let mut scheduler = Scheduler::new(STEPS.iter().copied());
        let mut running = start_all(&mut scheduler);
        let mut ended = 0;
        while let Some(index) = running.pop() {
            ended += 1 + scheduler.finish(index, index != failing).len();
            running.extend(start_all(&mut scheduler));
        }
        assert_eq!(ended, STEPS.len());
    }
}
