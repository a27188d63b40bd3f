//! Commands refuse to add more data than the stored limit on size has room for.

use crate::harness::{Server, run, run_on, trefoil};
use std::path::Path;
use std::process::Command;

fn set_limit(server: &Server, size: &str) {
    run_on(server, &["retention", "set", &format!("{{total: {size}}}"), "--yes"]);
}

/// Runs a command that must fail for lack of room.
fn assert_refused(command: &mut Command) {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && text.contains("are left below retention.total"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_beyond_the_limit_is_refused_until_the_limit_is_raised() {
    let mut old = Server::with_defaults();
    old.start().await;
    old.push_as("fake", "saved").await;
    old.flush().await;
    let folder = old.dir().join("backup");
    run(trefoil(&["backup"]).arg(&folder).arg("--config.file").arg(old.config()));
    old.terminate().await;

    let mut new = Server::with_defaults();
    new.start().await;
    let mut restore = trefoil(&["restore"]);
    restore.arg(&folder).arg("--config.file").arg(new.config());
    set_limit(&new, "10B");
    assert_refused(&mut restore);
    assert_eq!(new.lines_of("fake").await, [] as [String; 0]);

    set_limit(&new, "1GB");
    new.terminate().await;
    run(&mut restore);
    new.start().await;
    assert_eq!(new.lines_of("fake").await, ["saved"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_beyond_the_limit_is_refused_until_the_limit_is_raised() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../app/importer/golden/metric_files");
    let mut server = Server::with_defaults();
    server.start().await;
    let mut import = trefoil(&["import", "--from", "2023-01-01", "--addr", &server.url()]);
    import.args(["--label", "from=old"]);
    import.env("XDG_STATE_HOME", server.dir()).arg(golden.join("victoriametrics/native.bin"));
    let has_samples = async || {
        let query = [("query", r#"sum(count_over_time({from="old"}[3h]))"#), ("time", "1700005000")];
        !server.get("/prometheus/api/v1/query", &query).await["result"][0].is_null()
    };
    set_limit(&server, "10B");
    assert_refused(&mut import);
    assert!(!has_samples().await);

    set_limit(&server, "1GB");
    run(&mut import);
    assert!(has_samples().await);
}
