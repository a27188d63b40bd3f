use super::*;
use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use config::cluster::{ConsulConfig, EtcdConfig};
use std::collections::{BTreeMap, HashMap};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

/// Nodes find each other in the store of `config`, until an entry is old.
async fn check_list(config: &KvStoreConfig) {
    let clock = Clock::manual(1_700_000_000_000_000_000);
    let list = |name: &str| {
        let list = KeyValueList::open(config, &name.into(), Clock::System).unwrap().unwrap();
        KeyValueList { clock: clock.clone(), ..list }
    };
    let a = list("a");
    let b = list("b");
    assert!(a.update("a:1").await.unwrap().is_empty());
    assert_eq!(b.update("b:1").await.unwrap(), ["a:1"]);
    assert!(a.update("a:1").await.unwrap().is_empty(), "it looks again after a minute only");
    clock.advance(RENEWAL_NS);
    assert_eq!(a.update("a:2").await.unwrap(), ["b:1"]);
    assert_eq!(b.update("b:1").await.unwrap(), ["a:2"]);
    clock.advance(EXPIRY_NS + 1);
    assert!(b.update("b:1").await.unwrap().is_empty());
    assert_eq!(b.store.list(&b.prefix).await.unwrap().len(), 2);
    clock.advance(DELETION_NS);
    b.update("b:1").await.unwrap();
    assert_eq!(b.store.list(&b.prefix).await.unwrap().len(), 1);
}

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Lists members in a new server of etcd that is started with `options` and speaks `scheme`. Its clients have the settings `client`.
async fn check_etcd(scheme: &str, options: &[String], client: EtcdConfig) {
    let dir = tempfile::tempdir().unwrap();
    let [client_address, peer_address] =
        testkit::free_ports().unwrap().map(|port| format!("127.0.0.1:{port}"));
    let clients = format!("{scheme}://{client_address}");
    let peers = format!("http://{peer_address}");
    let mut command = Command::new("etcd");
    command.arg("--data-dir").arg(dir.path()).args(options).stdout(Stdio::null()).stderr(Stdio::null());
    command.args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients]);
    command.args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers]);
    let server = command
        .args(["--initial-cluster", &format!("default={peers}")])
        .spawn()
        .expect("etcd is not installed");
    let _server = Server(server);
    let etcd = EtcdConfig { endpoints: vec!["127.0.0.1:9".to_owned(), client_address], ..client };
    let config = KvStoreConfig { store: "etcd".to_owned(), etcd, ..KvStoreConfig::default() };
    let list = KeyValueList::open(&config, &"probe".into(), Clock::System).unwrap().unwrap();
    let started = Instant::now();
    while let Err(error) = list.store.list("probe").await {
        assert!(started.elapsed().as_secs() < 30, "{error}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    check_list(&config).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn etcd_has_the_list_without_its_json_gateway() {
    check_etcd("http", &["--enable-grpc-gateway=false".to_owned()], EtcdConfig::default()).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn etcd_can_have_a_certificate_of_a_private_authority() {
    let file =
        |name: &str| format!("{}/../../../tests/fixtures/certificates/{name}", env!("CARGO_MANIFEST_DIR"));
    let options =
        [format!("--cert-file={}", file("server.pem")), format!("--key-file={}", file("server.key"))];
    let client =
        EtcdConfig { tls_enabled: true, tls_ca_path: file("authority.pem"), ..EtcdConfig::default() };
    check_etcd("https", &options, client).await;
}

/// Keys and values in memory.
type Pairs = Arc<Mutex<BTreeMap<String, String>>>;

async fn pairs_below(
    State(pairs): State<Pairs>,
    Path(prefix): Path<String>,
    Query(parameters): Query<HashMap<String, String>>,
) -> Result<String, StatusCode> {
    assert_eq!(parameters["recurse"], "true");
    let pairs = pairs.lock();
    let found = pairs.iter().filter(|(key, _)| key.starts_with(&prefix));
    let found: Vec<_> = found
        .map(|(key, value)| serde_json::json!({"Key": key, "Value": BASE64_STANDARD.encode(value), "Flags": 0}))
        .collect();
    if found.is_empty() { Err(StatusCode::NOT_FOUND) } else { Ok(serde_json::Value::from(found).to_string()) }
}

#[tokio::test]
async fn consul_has_the_list() {
    let put = |State(pairs): State<Pairs>, Path(key): Path<String>, value: String| async move {
        pairs.lock().insert(key, value);
        "true"
    };
    let delete = |State(pairs): State<Pairs>, Path(key): Path<String>| async move {
        pairs.lock().remove(&key);
        "true"
    };
    let router = Router::new().route("/v1/kv/{*key}", get(pairs_below).put(put).delete(delete));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let host = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move { axum::serve(listener, router.with_state(Pairs::default())).await });
    let consul = ConsulConfig { host, ..ConsulConfig::default() };
    check_list(&KvStoreConfig { store: "consul".to_owned(), consul, ..KvStoreConfig::default() }).await;
}

#[test]
fn other_places_have_no_list() {
    for store in ["memberlist", "inmemory"] {
        let config = KvStoreConfig { store: store.to_owned(), ..KvStoreConfig::default() };
        assert!(KeyValueList::open(&config, &"a".into(), Clock::System).unwrap().is_none());
    }
    let config = KvStoreConfig { store: "etcd".to_owned(), ..KvStoreConfig::default() };
    let error = KeyValueList::open(&config, &"a".into(), Clock::System).err().unwrap().to_string();
    assert!(error.contains("common.ring.kvstore.etcd.endpoints"), "{error}");
}
