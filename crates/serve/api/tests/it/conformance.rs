//! Sends recorded requests to the HTTP service over the in-memory store and compares the responses with those of Loki.
//!
//! The recording and the program that compares are not part of this repository. They are in the directory `TREFOIL_SHARED`,
//! or in `../shared`. The comparison needs Python with PyYAML.

use api::server::Server;
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::task::spawn_blocking;

/// Lowest share of equal responses, in percent. The others are about deletion, rules and ring pages, which are not
/// implemented; limits that the in-memory store does not have; lines out of order, which are accepted here; volumes of tiny
/// streams, which Loki rounds to KiB per hour; and errors of the reference (`index/shards`, a tenant in a sharded sum, a
/// line in an empty range).
const EQUAL_PERCENT: &str = "96";

fn corpus() -> PathBuf {
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared");
    let shared = std::env::var_os("TREFOIL_SHARED").map_or_else(beside, PathBuf::from);
    shared.join("conformance/loki")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the shared test data"]
async fn responses_equal_those_of_loki() {
    let folder = corpus();
    let overrides = folder.join("loki-reference-overrides.yaml");
    let server = Server::bind(crate::reference_server::context(Some(&overrides)).unwrap()).await.unwrap();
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
