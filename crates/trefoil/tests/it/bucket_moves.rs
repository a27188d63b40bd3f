//! The move of a single server to a bucket. `deploy/tests/scenarios/move.py` moves a cluster between real stores.

use crate::harness::{Server, run, trefoil, wait_for, wait_for_text};
use crate::idle_cost::object_store::ObjectStore;
use serde_json::{Value, json};

const TENANT: &str = "fake";

async fn status(server: &Server) -> String {
    server.get_as(TENANT, "/cluster/status").await.unwrap().to_string()
}

fn check_bucket(server: &Server) -> bool {
    trefoil(&["check", "--bucket"]).arg(server.config()).output().unwrap().status.success()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_moves_and_refuses_each_bucket_that_would_lack_data() {
    let old = ObjectStore::start().await;
    let new = ObjectStore::start().await;
    let old_storage = json!({"s3": old.settings("data"), "object_store": {"storage_prefix": "blue"}});
    let new_storage = json!({"s3": new.settings("data")});
    let mut server = Server::new("storage: STORAGE");
    let template = std::fs::read_to_string(server.config()).unwrap();
    let configure = |server: &Server, storage: &Value, previous: &Value| {
        server.write_config(&template.replace("STORAGE", &storage.to_string()));
        server.add_config(&format!("trefoil: {{previous_storage: {previous}}}\n"));
    };
    let none = json!({});
    configure(&server, &old_storage, &none);
    server.start().await;
    server.push_as(TENANT, "before").await;
    server.flush().await;
    server.terminate().await;

    configure(
        &server,
        &new_storage,
        &json!({"s3": old.settings("data"), "object_store": {"storage_prefix": "bleu"}}),
    );
    assert!(server.refusal().await.contains("with the prefix bleu is empty"));

    assert!(!check_bucket(&server));
    configure(&server, &new_storage, &none);
    assert!(server.refusal().await.contains("name that one in trefoil.previous_storage"));

    configure(&server, &new_storage, &old_storage);
    assert!(check_bucket(&server));
    new.set_down(true);
    server.start().await;
    server.push_as(TENANT, "while the new bucket is down").await;
    server.flush().await;
    assert!(status(&server).await.contains("moving to"));
    run(trefoil(&["backup"])
        .arg(server.dir().join("backup"))
        .arg(format!("-config.file={}", server.config().display())));
    new.set_down(false);
    wait_for_text("the move has ended", async || status(&server).await).await;
    server.push_as(TENANT, "after").await;
    server.flush().await;
    server.terminate().await;
    let all = ["before", "while the new bucket is down", "after"];

    configure(&server, &old_storage, &none);
    assert!(server.refusal().await.contains("has been out of use since its data moved to"));
    assert!(!check_bucket(&server));

    old.set_down(true);
    for previous in [&old_storage, &none] {
        configure(&server, &new_storage, previous);
        server.start().await;
        assert_eq!(server.lines_of(TENANT).await, all);
        run(&mut trefoil(&["cluster", "status", "--addr", &server.url()]));
        server.terminate().await;
    }
    std::fs::remove_dir_all(server.data()).unwrap();
    server.start().await;
    assert_eq!(server.lines_of(TENANT).await, all);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_bucket_that_answers_late_is_refused_and_can_still_take_the_move() {
    let old = ObjectStore::start().await;
    let new = ObjectStore::start().await;
    let old_storage = json!({"s3": old.settings("data")}).to_string();
    let new_storage = json!({"s3": new.settings("data")}).to_string();
    let mut server = Server::new("storage: STORAGE");
    let template = std::fs::read_to_string(server.config()).unwrap();
    server.write_config(&template.replace("STORAGE", &old_storage));
    server.start().await;
    server.push_as(TENANT, "before").await;
    server.flush().await;
    server.terminate().await;

    server.write_config(&template.replace("STORAGE", &new_storage));
    new.set_down(true);
    server.start().await;
    new.set_down(false);
    wait_for("the server ends", async || server.has_ended()).await;
    server.kill();
    assert!(server.refusal().await.contains("name that one in trefoil.previous_storage"));

    server.add_config(&format!("trefoil: {{previous_storage: {old_storage}}}\n"));
    server.start().await;
    wait_for_text("the move has ended", async || status(&server).await).await;
    assert_eq!(server.lines_of(TENANT).await, ["before"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_moves_from_its_directory_by_naming_a_bucket() {
    let store = ObjectStore::start().await;
    let mut server = Server::new("storage: STORAGE");
    let template = std::fs::read_to_string(server.config()).unwrap();
    let on_disk = template.replace("STORAGE", "{}");
    let on_bucket = template.replace("STORAGE", &json!({"s3": store.settings("data")}).to_string());
    server.write_config(&on_disk);
    server.start().await;
    server.push_as(TENANT, "before").await;
    server.flush().await;
    server.terminate().await;

    server.write_config(&on_bucket);
    assert!(check_bucket(&server));
    server.start().await;
    server.push_as(TENANT, "during the move").await;
    assert_eq!(server.lines_of(TENANT).await, ["before", "during the move"]);
    wait_for_text("the move has ended", async || status(&server).await).await;
    server.push_as(TENANT, "after").await;
    server.flush().await;
    server.terminate().await;

    server.write_config(&on_disk);
    assert!(server.refusal().await.contains("s3 bucket data"));

    std::fs::remove_dir_all(server.data().join("bucket")).unwrap();
    server.write_config(&on_bucket);
    server.start().await;
    assert_eq!(server.lines_of(TENANT).await, ["before", "during the move", "after"]);
    run(&mut trefoil(&["cluster", "status", "--addr", &server.url()]));
}
