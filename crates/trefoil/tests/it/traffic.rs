//! Rows of all signals that the crash and chaos tests push, and the check that a server still has them.

pub mod ledger;
pub mod lines;
pub mod rows;
pub mod samples;
pub mod spans;

/// A server or a cluster that answers queries.
pub trait QueryTarget: Sync {
    /// JSON response to a GET request. `None` for status 404.
    fn get(
        &self,
        path: &str,
        params: &[(&str, String)],
    ) -> impl Future<Output = Option<serde_json::Value>> + Send;
}
