//! `cargo x kafka [MINUTES]`: sends rows through Kafka while broker, agents and server are killed in turn, and compares CPU and delay
//! with the direct way.

use crate::command;
use std::path::PathBuf;
use std::process::Command;

/// Runs both with the release binary. The first of `args` is the number of minutes, by default ten.
pub fn run(args: &[String]) -> Result<(), String> {
    let program = match std::env::var_os("TREFOIL_BINARY") {
        Some(program) => PathBuf::from(program),
        None => command::build_release()?,
    };
    command::run(
        Command::new("cargo")
            .args(["test", "-p", "trefoil", "--test", "process", "--", "kafka::soak"])
            .args(["--ignored", "--nocapture", "--test-threads", "1"])
            .env("TREFOIL_KAFKA_MINUTES", args.first().map_or("10", String::as_str))
            .env("TREFOIL_BINARY", program),
    )
}
