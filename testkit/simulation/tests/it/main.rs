//! The simulator as a whole, with the debug build of the server. `.ci/run` has more seeds.

use std::process::Command;

/// A single server with power cuts.
const SEED: &str = "31";

#[test]
#[cfg_attr(not(all(target_os = "linux", target_env = "gnu")), ignore = "needs Linux with glibc")]
fn a_history_passes_and_repeats_its_trace() {
    let run = || {
        let output =
            Command::new(env!("CARGO_BIN_EXE_simulation")).args(["1", "--first", SEED]).output().unwrap();
        let [report, warnings] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert!(
            output.status.success() && report.starts_with(&format!("seed {SEED} trace ")),
            "{report}{warnings}"
        );
        (report, warnings)
    };
    let (report, warnings) = run();
    // Only the full length repeats the run, because that needs a system call that Docker forbids by default.
    if testkit::campaign(false, true) {
        assert_eq!(run().0, report, "{warnings}");
    }
}
