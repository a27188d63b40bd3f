//! Stores without conditional puts: the check of a late one, `trefoil check --bucket`, and `trefoil.single_writer`.

use crate::harness::{Server, run, trefoil, wait_for, wait_for_text};
use crate::idle_cost::object_store::ObjectStore;
use base::metrics::Registry;
use bucket::Bucket;
use cluster::installation::InstallationRecord;
use std::process::Command;

const TENANT: &str = "fake";
const SINGLE_WRITER: &str = "trefoil: {single_writer: true}\n";
const REFUSAL: &str = "If-None-Match: * is ignored";

fn server_on(store: &ObjectStore) -> Server {
    Server::new(&format!("storage: {{s3: {}}}", store.settings("data")))
}

fn config_of(server: &Server) -> config::Config {
    let source = server::ConfigSource { config_file: Some(server.config()), ..Default::default() };
    source.load().unwrap().config
}

fn config_flag(server: &Server) -> String {
    format!("-config.file={}", server.config().display())
}

/// Standard output and error of a command that must fail.
fn failure(command: &mut Command) -> String {
    let done = command.output().unwrap();
    let text = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    assert!(!done.status.success(), "{text}");
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_that_fails_its_check_late_ends_the_server_and_loses_no_line() {
    let store = ObjectStore::start().await;
    let mut server = server_on(&store);
    server.start().await;
    server.push_as(TENANT, "before").await;
    server.kill();

    store.ignore_conditions();
    store.set_down(true);
    server.start().await;
    server.push_as(TENANT, "during the outage").await;
    store.take_requests();
    store.set_down(false);
    wait_for_text(REFUSAL, async || server.log_tail()).await;
    wait_for("the server ends", async || server.has_ended()).await;
    let puts = store.take_requests().into_keys().filter(|(operation, _)| operation == "PUT");
    assert_eq!(Vec::from_iter(puts.map(|(_, name)| name)), ["data/create-only-check"]);
    server.kill();
    assert!(server.refusal().await.contains(REFUSAL));

    server.add_config(SINGLE_WRITER);
    server.start().await;
    server.flush().await;
    server.terminate().await;
    std::fs::remove_dir_all(server.data()).unwrap();
    server.start().await;
    assert_eq!(server.lines_of(TENANT).await, ["before", "during the outage"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_names_the_setting_that_a_store_needs() {
    let store = ObjectStore::start().await;
    let server = server_on(&store);
    let check = || {
        let mut command = trefoil(&["check", "--bucket"]);
        command.arg(server.config());
        command
    };
    assert!(run(&mut check()).out.contains("A single server or a cluster can use"));
    store.ignore_conditions();
    let text = failure(&mut check());
    assert!(
        text.contains("fails  conditional puts") && text.contains("set trefoil.single_writer: true"),
        "{text}"
    );
    server.add_config(SINGLE_WRITER);
    assert!(run(&mut check()).out.contains("A cluster cannot"));
    server.add_config("memberlist: {join_members: [bucket]}\n");
    assert!(failure(&mut check()).contains("this server is a node of a cluster"));
    assert!(!server.data().exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn no_other_process_writes_beside_a_single_writer() {
    let store = ObjectStore::start().await;
    store.ignore_conditions();
    let [mut server, mut second] = [(); 2].map(|()| server_on(&store));
    [&server, &second].iter().for_each(|one| one.add_config(SINGLE_WRITER));
    server.start().await;
    server.push_as(TENANT, "a line").await;
    server.flush().await;

    let folder = server.dir().join("backup");
    run(trefoil(&["backup"]).arg(&folder).arg(config_flag(&server)));
    let restore = |to: &Server| {
        let mut command = trefoil(&["restore"]);
        command.arg(&folder).arg(config_flag(to));
        command
    };
    run(restore(&server).arg("--dry-run"));
    assert!(failure(&mut restore(&server)).contains("stop the server"));
    assert!(second.refusal().await.contains("is running on"));
    server.terminate().await;
    run(&mut restore(&server));

    let other_store = ObjectStore::start().await;
    other_store.ignore_conditions();
    let mut copy = server_on(&other_store);
    assert!(failure(&mut restore(&copy)).contains(REFUSAL));
    copy.add_config(SINGLE_WRITER);
    run(&mut restore(&copy));
    copy.start().await;
    let storage = Bucket::open(&config_of(&copy), &Registry::default()).unwrap();
    let record = InstallationRecord::open(&storage).await.refresh().await.unwrap();
    let verdict = record.description.store_check.clone().unwrap();
    assert_eq!(verdict, format!("{} is safe for a single writer", storage.address()));
    assert_eq!(copy.lines_of(TENANT).await, ["a line"]);
}
