use super::*;
use std::collections::BTreeSet;

fn after(file: &str, turn: usize) -> Plan {
    Plan::for_changes(&[(file, String::new())], turn)
}

#[test]
fn every_run_has_the_tests_the_lints_and_one_more_suite_than_its_changes_select() {
    let first_tier = Plan::first_tier().names();
    for name in ["tests", "lints", "format", "tidy", "licences", "web-lints", "web-types", "script-lints"] {
        assert!(first_tier.contains(&name), "{name}");
    }
    let selected = ["simulation", "outages"];
    let mut in_rotation = BTreeSet::new();
    for turn in 1000..1000 + SUITES.len() {
        let mut names = after("crates/alerting/rules/src/lib.rs", turn).names();
        in_rotation.extend(names.pop());
        assert_eq!(names, [&first_tier[..], &selected].concat());
    }
    assert_eq!(in_rotation.len(), SUITES.len() - selected.len());
}

#[test]
fn suites_of_rust_tests_join_the_test_command() {
    let tasks = |names: &[&str]| {
        Plan::named(&Vec::from_iter(names.iter().map(ToString::to_string))).map(|plan| plan.tasks())
    };
    let plain = &tasks(&["tests"]).unwrap()[0];
    assert_eq!((plain.step.command, plain.args.len()), ("cargo x test --slow", 0));
    let [guides, tests] = &tasks(&["outages", "guides", "host"]).unwrap()[..] else {
        panic!("not two tasks")
    };
    assert_eq!((guides.step.name, tests.step.command), ("guides", ".ci/tests"));
    assert_eq!(tests.args, ["--with=outages", "--with=host"]);
    assert!(tasks(&["outage"]).unwrap_err().contains("outages"));
}

#[test]
fn the_parts_in_the_workflow_together_run_every_step_once() {
    let workflow =
        std::fs::read_to_string(crate::source::root().join(".github/workflows/tests.yml")).unwrap();
    assert!(workflow.contains(&format!("part: [{}]", PARTS.join(", "))));
    let mut tasks = Vec::new();
    for part in PARTS {
        let mut plan = Plan::everything();
        plan.keep_part(part).unwrap();
        assert!(!plan.tasks().is_empty(), "{part}");
        tasks.extend(plan.tasks());
    }
    assert_eq!(tasks.len(), Plan::everything().tasks().len());
    let names: Vec<&str> = steps::with_needs(tasks).unwrap().iter().map(|task| task.step.name).collect();
    assert_eq!(names, Vec::from_iter(STEPS.iter().map(|step| step.name)));
}
