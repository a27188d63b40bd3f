//! What all tests share: servers, agents, commands, ports and waiting.

mod agent;
mod command;
mod config;
mod log;
mod process;
mod requests;
mod server;
mod tokens;
mod wait;

pub use agent::Agent;
pub use command::{program, run, run_on, trefoil};
pub use log::Log;
pub use process::Process;
pub use server::Server;
pub use tokens::Client;
pub use wait::{TIMEOUT, wait_for, wait_for_text, wait_for_value};

use std::time::{SystemTime, UNIX_EPOCH};

/// Ports that are reserved for the calling test, also against tests in other processes.
pub fn free_ports<const COUNT: usize>() -> [u16; COUNT] {
    // Every test with a server comes here before it starts one.
    crate::suite::wait_for_turn();
    testkit::free_ports().unwrap()
}

pub fn now_ns() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as i64
}
