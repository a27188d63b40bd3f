//! The settings of one target.

use crate::endpoint::Endpoint;
use crate::settings::JobSettings;
use network::HttpClient;
use std::sync::Arc;

/// Everything that a reload can change about a target.
pub struct TargetSettings {
    /// Settings of the job.
    pub job: Arc<JobSettings>,
    /// Address and labels.
    pub endpoint: Arc<Endpoint>,
    /// Client for requests.
    pub client: HttpClient,
    /// If set, every scrape fails with this error, because the job has too many targets.
    pub error: Option<String>,
}
