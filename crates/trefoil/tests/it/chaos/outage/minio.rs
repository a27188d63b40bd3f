//! A MinIO server inside the namespaces of the test, and the connections of the nodes to it.

use crate::chaos::machine::{ProcessorTime, check_time};
use crate::chaos::network;
use crate::harness::http_client;
use base::metrics::Registry;
use bucket::Bucket;
use serde_json::{Value, json};
use std::cell::Cell;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

const PORT: u16 = 9000;
const BUCKET: &str = "chaos";
const ACCESS_KEY: &str = "trefoil";
const SECRET_KEY: &str = "trefoil-secret";
const START_TIMEOUT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(100);

/// The server. It is killed when this is dropped.
pub struct Minio {
    child: Child,
    /// Number of clusters that have got a part of the bucket.
    clusters: Cell<usize>,
    _dir: TempDir,
}

/// The part of the bucket that belongs to one cluster.
pub struct Storage {
    /// Value of `common.storage` for the nodes.
    pub settings: Value,
    /// Connection of the test, which no fault hits.
    pub bucket: Bucket,
}

impl Minio {
    /// Starts the program in `TREFOIL_TEST_MINIO`, or `minio` on the PATH, with an empty bucket.
    pub async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        // MinIO takes each folder of its drive for a bucket.
        std::fs::create_dir_all(dir.path().join("drive").join(BUCKET)).unwrap();
        let mut command = Command::new(std::env::var_os("TREFOIL_TEST_MINIO").unwrap_or("minio".into()));
        command.args(["server", "drive", "--quiet", "--certs-dir", "certs", "--address", &endpoint()]);
        command.envs([("MINIO_ROOT_USER", ACCESS_KEY), ("MINIO_ROOT_PASSWORD", SECRET_KEY)]);
        command.envs([("MINIO_UPDATE", "off"), ("MINIO_BROWSER", "off")]);
        let child = command.current_dir(dir.path()).stdout(Stdio::null()).spawn();
        let child = child.expect("needs `minio` on the PATH, or its absolute path in TREFOIL_TEST_MINIO");
        let minio = Self { child, clusters: Cell::new(0), _dir: dir };
        let began = ProcessorTime::now();
        let url = format!("http://{}/minio/health/cluster", endpoint());
        while !http_client().get(&url).send().await.is_ok_and(|answer| answer.status() == 200) {
            check_time(began, START_TIMEOUT, || "MinIO is not ready".to_owned());
            tokio::time::sleep(PAUSE).await;
        }
        minio
    }

    /// A part of the bucket that no cluster has used.
    pub fn unused_storage(&self) -> Storage {
        let prefix = format!("cluster-{}", self.clusters.replace(self.clusters.get() + 1));
        let settings = json!({
            "filesystem": null,
            "object_store": {"storage_prefix": prefix},
            "s3": {
                "endpoint": endpoint(), "insecure": true, "s3forcepathstyle": true, "region": "us-east-1", "bucketnames": BUCKET,
                "access_key_id": ACCESS_KEY, "secret_access_key": SECRET_KEY,
            },
        });
        let mut config = config::Config::for_tests();
        config.trefoil.cache_size.0 = 0;
        config.common.storage = config::yaml::from_str(&settings.to_string()).unwrap();
        Storage { settings, bucket: Bucket::open(&config, &Registry::default()).unwrap() }
    }
}

impl Drop for Minio {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Keeps nodes from the server until this is dropped.
pub struct Blockade;

impl Blockade {
    /// Refuses the connections of `node`, or without one of all nodes. With `hangs`, accepts them and never answers.
    pub fn new(node: Option<usize>, hangs: bool) -> Self {
        network::block_host_port(node, PORT, hangs);
        Self
    }
}

impl Drop for Blockade {
    fn drop(&mut self) {
        network::unblock_host();
    }
}

fn endpoint() -> String {
    format!("{}:{PORT}", network::host_address())
}
