//! An agent without `--data` keeps its positions when it is started from another folder, and never sends its own files.

use crate::harness::{Agent, Server, wait_for_text, wait_for_value};
use std::io::Write as _;
use std::path::Path;

/// Starts an agent for `path` in the working directory `folder`, as the user whose state directory is `state`.
fn start(server: &Server, path: &Path, folder: &Path, state: &Path) -> Agent {
    let mut agent =
        Agent::with_args(&["--server", &server.url(), "--label=app=shop", "--set=server.disable=true"]);
    agent.command.arg(path).current_dir(folder).env("XDG_STATE_HOME", state);
    agent.spawn();
    agent
}

#[tokio::test(flavor = "multi_thread")]
async fn the_same_command_continues_from_any_folder() {
    let mut server = Server::with_defaults();
    server.start().await;
    let [logs, other, state] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let mut file = std::fs::File::create(logs.path().join("shop.log")).unwrap();
    let mut expected = Vec::new();
    for (text, folder) in [("first", &logs), ("second", &other), ("third", &logs)] {
        let mut agent = start(&server, logs.path(), folder.path(), state.path());
        wait_for_text("msg=sending", async || agent.log().replace('"', "")).await;
        assert_eq!(agent.log().contains("this data directory is new"), text == "first");
        writeln!(file, "{text}").unwrap();
        expected.push(text.to_owned());
        wait_for_value("each line arrives once", expected.clone(), async || server.lines_of("fake").await)
            .await;
        agent.process_mut().terminate().await;
    }
    assert_eq!(server.lines_of("fake").await, expected);
    assert!(!other.path().join("data").exists());

    let agent = start(&server, &logs.path().join("*.txt"), other.path(), state.path());
    wait_for_text("to continue that agent, name its directory with --data", async || agent.log()).await;
}
