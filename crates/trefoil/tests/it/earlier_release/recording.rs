//! Records the files of a release with its own program.

use super::{TENANT, agent, files, new_server, rows, state, tokens};
use crate::harness::{Server, run, without_user_variables};
use crate::marker::caller::{Call, Caller};
use reqwest::Method;
use std::path::Path;

/// Records the files of the release `TREFOIL_RELEASE`, whose program is `TREFOIL_BINARY`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the program of a new release"]
async fn record_release() {
    let commit =
        std::env::var("TREFOIL_RELEASE").expect("TREFOIL_RELEASE must name the commit of the release");
    let data_directory = files::data_directory(&commit);
    assert!(!data_directory.exists(), "{commit} is recorded already; to record it again, remove its files");

    let mut server = new_server();
    // The compaction then leaves no replaced blocks behind, which keeps the directory small.
    server.change_config(|config| config["compactor"]["retention_delete_delay"] = "0s".into());
    tokens::create(&mut server, &files::token_secrets(&commit)).await;
    fill(&mut server).await;
    files::copy(&server.data(), &data_directory);
    record_backup(&mut server, &files::backup(&commit)).await;
    agent::record(&files::agent_directory(&commit)).await;
}

/// Leaves half of the rows in compacted blocks, a quarter in flushed ones, and a quarter only in the write-ahead log of a killed server.
async fn fill(server: &mut Server) {
    let quarter = rows::COUNT / 4;
    server.start().await;
    rows::push(server, 0..quarter).await;
    server.flush().await;
    rows::push(server, quarter..2 * quarter).await;
    server.flush().await;
    Caller::administrator(server, TENANT).send_all([Call::new(Method::POST, "/compact")]).await;
    rows::push(server, 2 * quarter..3 * quarter).await;
    state::store(server).await;
    server.flush().await;
    // The metadata of metrics is saved at a shutdown.
    server.terminate().await;
    server.start().await;
    rows::push(server, 3 * quarter..rows::COUNT).await;
    server.kill();
}

async fn record_backup(server: &mut Server, directory: &Path) {
    server.start().await;
    // The command of 0.2.0 does not flush.
    server.flush().await;
    let backup = server.dir().join("backup");
    let mut command = without_user_variables(&server.program);
    run(command.arg("backup").arg(&backup).arg("--config.file").arg(server.config()));
    files::copy(&backup, directory);
}
