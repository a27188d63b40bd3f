//! Discovers instances in Amazon EC2. The stand-in (moto) checks the signatures of all requests.

use crate::harness::{Process, Server};
use serde_json::Value;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/amazon.py");

/// Longest wait for the targets.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(60);

/// The stand-in, which ends when this is dropped.
struct Amazon {
    _process: Process,
    /// Its URL, keys and role.
    facts: Value,
}

impl Amazon {
    /// Starts the stand-in.
    fn start() -> Self {
        let python = std::env::var_os("TREFOIL_TEST_PYTHON")
            .expect("TREFOIL_TEST_PYTHON is not set (see .ci/clients)");
        let mut command = Command::new(python);
        command.arg(SCRIPT).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = Process::spawn(&mut command);
        let mut line = String::new();
        BufReader::new(process.stdout()).read_line(&mut line).unwrap();
        Self { _process: process, facts: serde_json::from_str(&line).expect("the stand-in has started") }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Python clients"]
async fn machines_are_found_with_keys_and_with_a_role() {
    let amazon = Amazon::start();
    let fact = |name: &str| amazon.facts[name].as_str().unwrap();
    let keys = format!(
        "endpoint: '{}', region: eu-west-1, access_key: {}, secret_key: '{}', \
         filters: [{{name: 'tag:Name', values: [web]}}]",
        fact("url"),
        fact("access_key"),
        fact("secret_key")
    );
    let mut server = Server::new("");
    server.environment = vec![
        ("AWS_ENDPOINT_URL_STS", fact("url").to_owned()),
        ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9".to_owned()),
    ];
    let target = "relabel_configs: [{target_label: __address__, replacement: '127.0.0.1:1'}]";
    server.add_config(&format!(
        "scrape_configs:\n- {{job_name: keys, ec2_sd_configs: [{{{keys}}}], {target}}}\n\
         - {{job_name: role, ec2_sd_configs: [{{{keys}, role_arn: '{}'}}], {target}}}\n\
         - {{job_name: wrong, ec2_sd_configs: [{{{}}}], {target}}}\n",
        fact("role_arn"),
        keys.replace("secret_key: '", "secret_key: 'x")
    ));
    server.start().await;
    let started = Instant::now();
    let mut jobs = Vec::new();
    let mut is_refused = false;
    while jobs.len() < 2 || !is_refused {
        assert!(started.elapsed() < SEARCH_TIMEOUT, "targets of {jobs:?}, refused: {is_refused}");
        tokio::time::sleep(Duration::from_millis(200)).await;
        is_refused |= server.log_tail().contains("AuthFailure");
        let targets = server.get("/prometheus/api/v1/targets", &[]).await;
        let targets = targets["activeTargets"].as_array().unwrap();
        jobs = targets.iter().map(|target| target["scrapePool"].as_str().unwrap().to_owned()).collect();
        jobs.sort();
        for target in targets {
            let found = &target["discoveredLabels"];
            assert_eq!(
                (&found["__meta_ec2_tag_Name"], &found["__meta_ec2_region"]),
                (&"web".into(), &"eu-west-1".into())
            );
            assert!(found["__meta_ec2_availability_zone_id"].is_string(), "{found}");
        }
    }
    assert_eq!(jobs, ["keys", "role"]);
}
