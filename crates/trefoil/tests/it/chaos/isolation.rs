//! Runs a test in network and mount namespaces of its own, from which no address outside can be reached.

use super::machine;
use std::process::{Command, Stdio};

/// Set inside of the namespaces.
const INSIDE: &str = "TREFOIL_CHAOS_INSIDE";

/// Returns true inside of the namespaces. Outside, runs the test `chaos::<test>` inside and returns false.
pub fn enter(test: &str) -> bool {
    if std::env::var_os(INSIDE).is_some() {
        machine::hide_others();
        return true;
    }
    crate::suite::wait_for_turn();
    let isolated = |program: &std::ffi::OsStr| {
        // Nothing goes on when this process is killed.
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL", "unshare"]);
        command.args(["--user", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child"]);
        command.arg(program);
        command
    };
    let can_cut = isolated("nft".as_ref()).args(["add", "table", "inet", "probe"]).output();
    assert!(
        can_cut.is_ok_and(|output| output.status.success()),
        "needs Linux with user namespaces and nftables"
    );
    let program = std::env::current_exe().unwrap();
    let output = isolated(program.as_os_str())
        .args(["--exact", &format!("chaos::{test}"), "--ignored", "--nocapture"])
        .env(INSIDE, "1")
        .stderr(Stdio::inherit())
        .output()
        .unwrap();
    let status = output.status;
    let report = String::from_utf8_lossy(&output.stdout);
    // A name that matches no test is a success, too.
    assert!(
        status.success() && report.contains(" 1 passed;"),
        "the test failed in its namespaces: {status}\n{report}"
    );
    false
}
