//! Files that releases have written: data directories, backups and the directories of agents. This release must open each of them whole.
//!
//! They are below `tests/fixtures`, under the commit of their release. Nothing in them expires before the year 2200, and they depend on
//! no host name, path or attribute of a file. Record those of a new release with this command, and add its row to the table below:
//!
//! ```sh
//! TREFOIL_BINARY=<program> TREFOIL_RELEASE=<commit> cargo test -p trefoil --test process record_release -- --ignored
//! ```

mod agent;
mod checks;
mod files;
mod recording;
mod rows;
mod state;
mod tokens;

use crate::harness::Server;
use serde_json::json;
use std::collections::BTreeSet;

/// The only tenant of a server without `auth_enabled`.
const TENANT: &str = "fake";

/// Makes a module for each release, with a test for each of its [`checks`].
macro_rules! releases {
    ($($release:ident at $commit:literal: $($check:ident),+;)+) => {
        const COMMITS: &[&str] = &[$($commit),+];

        $(mod $release {
            $(
                #[tokio::test(flavor = "multi_thread")]
                async fn $check() {
                    super::checks::$check($commit).await;
                }
            )+
        })+
    };
}

releases! {
    v0_1_0 at "2422a21": rows_are_whole;
    v0_2_0 at "d8316905": rows_are_whole, state_is_whole, tokens_work, backup_is_restored, agent_continues;
    v0_3_0 at "6c974bc7": rows_are_whole, state_is_whole, tokens_work, backup_is_restored, agent_continues;
}

#[test]
fn each_recorded_release_is_in_the_table() {
    let in_table: BTreeSet<String> = COMMITS.iter().map(|commit| (*commit).to_owned()).collect();
    assert_eq!(files::recorded_commits(), in_table);
}

/// Configures the single server that records the files of a release, or opens them.
fn new_server() -> Server {
    let server = Server::unconfigured();
    let config = json!({
        "server": {
            "http_listen_address": "127.0.0.1", "http_listen_port": server.http_port,
            "grpc_listen_port": 0, "otlp_http_port": 0, "otlp_grpc_port": 0, "log_level": "warn",
        },
        // The default name is that of the host.
        "common": {"path_prefix": server.data(), "ring": {"instance_id": "earlier-host"}},
        // Rows of any age are accepted, a pin does not expire, and a delete request stays pending.
        "limits_config": {"reject_old_samples": false, "max_pinned_size_bytes": "1GB", "max_pin_age": "200y"},
        "compactor": {"delete_request_cancel_period": "200y"},
    });
    // JSON is YAML.
    server.write_config(&config.to_string());
    server
}
