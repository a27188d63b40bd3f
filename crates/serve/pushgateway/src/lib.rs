//! Keeps the groups of the Pushgateway's API, and samples them.
