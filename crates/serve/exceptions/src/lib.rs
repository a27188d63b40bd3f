//! Finds exceptions in log lines and spans, and groups them.
