//! Routes of data to servers.

use agent_config::ClientConfig;
pub use stages::route::{Route, Servers};

/// Name by which `send_to` and the records of the outbox call a server.
pub fn server_name(config: &ClientConfig) -> String {
    ::outbox::server_name(known_name(config))
}

/// The name of a server as the configuration has it.
pub fn known_name(config: &ClientConfig) -> &str {
    if config.name.is_empty() { config.server_url() } else { &config.name }
}
