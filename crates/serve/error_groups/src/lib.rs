//! Reads exceptions and error lines from the stores, and groups them.
