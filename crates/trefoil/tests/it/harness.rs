//! Parts that all tests share: servers, agents, commands, ports, time and waiting.

mod agent;
mod clock;
mod command;
mod config;
mod files;
mod idle;
mod in_process;
mod log;
mod process;
mod random;
mod requests;
mod server;
pub mod shop;
mod tokens;
mod wait;

pub use agent::Agent;
pub use clock::{DAY, HOUR, MINUTE, TestClock};
pub use command::{Output, program, run, run_on, trefoil, without_user_variables};
pub use files::{file_holds, zstd_frames};
pub use log::Log;
pub use process::Process;
pub use random::Random;
pub use server::Server;
pub use tokens::Client;
pub use wait::{TIMEOUT, wait_for, wait_for_text, wait_for_value};

/// Ports that are reserved for the calling test, also against tests in other processes.
pub fn free_ports<const COUNT: usize>() -> [u16; COUNT] {
    // Every test with a server comes here before it starts one.
    crate::suite::wait_for_turn();
    // The servers in this process need more than the 256 files that shells on macOS allow.
    base::platform::raise_open_files_limit().unwrap();
    testkit::free_ports().unwrap()
}

/// A new client for plain HTTP. `reqwest::Client::new` would first parse the system's certificates, which costs more than most requests.
pub fn http_client() -> reqwest::Client {
    reqwest::Client::builder().tls_certs_only([]).build().unwrap()
}

/// The time of the calling test: that of its [`TestClock`], or else of the system.
pub fn now_ns() -> i64 {
    clock::for_server().now_ns()
}

/// An alert waits three seconds of real time for its evidence, so a server in this process needs the CPU before other tests
/// while alerts begin to fire. This has no effect without root.
pub fn set_priority(is_high: bool) {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let mut renice = std::process::Command::new("renice");
    _ = renice
        .args([if is_high { "-6" } else { "0" }, "-p"])
        .args(threads.map(|thread| thread.file_name()))
        .output();
}
