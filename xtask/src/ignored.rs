//! `cargo x ignored [NEEDS...]`: runs the tests that `cargo test` leaves out.

use crate::needs::{self, Need};
use crate::test_run::{self, Test};

/// Runs the tests with the needs in `args`, by default those of continuous integration. `--list` runs none.
pub fn run(args: &[String]) -> Result<(), String> {
    let named: Vec<Need> =
        args.iter().filter(|arg| *arg != "--list").map(|arg| Need::find(arg)).collect::<Result<_, _>>()?;
    let mut tests = test_run::tests_of(&[], &[])?;
    tests.retain(|test| test.need.is_some_and(|need| named.is_empty() || named.contains(&need)));
    tests.iter_mut().for_each(|test| test.is_full = true);
    let (chosen, skipped): (Vec<_>, Vec<_>) = tests
        .into_iter()
        .partition(|test| !named.is_empty() || test.need.is_some_and(Need::is_provided_in_ci));
    if named.len() < args.len() {
        let count_by_need = |tests: &[Test]| needs::count(tests.iter().filter_map(|test| test.need));
        println!(
            "These would run:\n{}\nThese would not:\n{}",
            count_by_need(&chosen),
            count_by_need(&skipped)
        );
        return Ok(());
    }
    test_run::run_tests(chosen, skipped)
}
