//! The tests of one release. Each works on a copy of its files.

use super::{agent, files, new_server, rows, state, tokens};
use crate::harness::{Server, run, trefoil};

pub async fn rows_are_whole(commit: &str) {
    check_through_flush_and_restart(server_of(commit), rows::check).await;
}

pub async fn state_is_whole(commit: &str) {
    check_through_flush_and_restart(server_of(commit), state::check).await;
}

pub async fn tokens_work(commit: &str) {
    let mut server = server_of(commit);
    tokens::set_required(&server, true);
    server.start().await;
    for name in [tokens::IN_FILE, tokens::IN_BUCKET] {
        tokens::check(&server, &files::token_secrets(commit), name).await;
    }
}

pub async fn backup_is_restored(commit: &str) {
    let mut server = new_server();
    let backup = server.dir().join("backup");
    files::copy(&files::backup(commit), &backup);
    run(trefoil(&["restore", "--replace"]).arg(backup).arg("--config.file").arg(server.config()));
    server.start().await;
    rows::check(&server).await;
    state::check(&server).await;

    server.terminate().await;
    tokens::set_required(&server, true);
    server.start().await;
    // The backups of 0.2.0 do not include the token file.
    tokens::check(&server, &files::token_secrets(commit), tokens::IN_BUCKET).await;
}

pub async fn agent_continues(commit: &str) {
    agent::check(&files::agent_directory(commit)).await;
}

/// A server with the data directory of `commit`. It is not started.
fn server_of(commit: &str) -> Server {
    let server = new_server();
    files::copy(&files::data_directory(commit), &server.data());
    server
}

/// After the flush and the restart, the files of the release lie beside those of this one.
async fn check_through_flush_and_restart(mut server: Server, check: impl AsyncFn(&Server)) {
    server.start().await;
    check(&server).await;
    server.flush().await;
    check(&server).await;
    server.terminate().await;
    server.start().await;
    check(&server).await;
}
