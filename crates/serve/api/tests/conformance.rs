//! Sends recorded requests to the HTTP service over the in-memory store and compares the responses with those of Loki.
//!
//! The recording and the program that compares are not part of this repository. They are in the directory `TREFOIL_SHARED`,
//! or in `../shared`. Without them, or without Python and PyYAML, the test prints that it is skipped.

#![allow(clippy::unwrap_used)] // in tests, also in the functions around them

#[path = "../examples/memory_server.rs"]
#[allow(dead_code)] // `main` is not used.
mod memory_server;

use api::server::Server;
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::task::spawn_blocking;

/// Lowest share of equal responses, in percent. The others are about deletion, rules and ring pages, which are not
/// implemented; limits that the in-memory store does not have; lines out of order, which are accepted here; volumes of tiny
/// streams, which Loki rounds to KiB per hour; and errors of the reference (`index/shards`, a tenant in a sharded sum, a
/// line in an empty range).
const EQUAL_PERCENT: &str = "96";

fn corpus() -> Option<PathBuf> {
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared");
    let shared = std::env::var_os("TREFOIL_SHARED").map_or_else(beside, PathBuf::from);
    let folder = shared.join("conformance/loki");
    folder.join("diff.py").exists().then_some(folder)
}

fn has_python() -> bool {
    Command::new("python3").args(["-c", "import yaml"]).output().is_ok_and(|output| output.status.success())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn responses_equal_those_of_loki() {
    let Some(folder) = corpus() else {
        println!("skipped: no recorded responses of Loki");
        return;
    };
    if !has_python() {
        println!("skipped: no python3 with PyYAML");
        return;
    }
    let overrides = folder.join("loki-reference-overrides.yaml");
    let server = Server::bind(memory_server::context(Some(&overrides)).unwrap()).await.unwrap();
    let url = format!("http://{}", server.addresses()[0].1);
    tokio::spawn(server.run(std::future::pending()));
    let compare = move || {
        Command::new("python3")
            .current_dir(&folder)
            .args(["-B", "diff.py", "--corpus", "visible.jsonl", "--golden", "golden", "--push", "-q"])
            .args(["--filter", "^(api|push)[.]", "--wait", "5", "--require", EQUAL_PERCENT, "--b", &url])
            .output()
    };
    let output = spawn_blocking(compare).await.unwrap().unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    println!("{}", report.lines().last().unwrap_or(""));
    assert!(output.status.success(), "{report}{}", String::from_utf8_lossy(&output.stderr));
}
