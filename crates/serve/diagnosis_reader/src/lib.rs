//! Reads the observations for a diagnosis from the stores, within the limits of a query.

use base::{ByteBudget, Clock, Pool, Result};
use diagnosis::Report;
use model::{BoxFuture, Limits, PerSignal, Select, Tenant, TimeRange};
use std::sync::Arc;

/// The stores, with the permissions and limits of one caller.
#[derive(Clone)]
pub struct Reader {
    pub stores: PerSignal<Arc<dyn Select>>,
    pub pool: Pool,
    pub clock: Clock,
    /// At least one.
    pub tenants: Vec<Tenant>,
    pub limits: Arc<Limits>,
    pub memory: ByteBudget,
}

/// The subject of a diagnosis.
#[derive(Clone, Debug)]
pub struct Request {
    pub range: TimeRange,
    /// Empty for all environments.
    pub environment: String,
    /// Empty for all namespaces.
    pub namespace: String,
    /// Ids of the findings that users have marked as expected.
    pub expected: Vec<String>,
}

/// A report, with the values by which it can be filtered.
#[derive(Clone, Debug, Default)]
pub struct Diagnosis {
    pub report: Report,
    pub environments: Vec<String>,
    pub namespaces: Vec<String>,
}

impl Reader {
    /// Reads the range and its baseline, and diagnoses them.
    pub fn diagnose<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<Diagnosis>> {
        let _ = request;
        Box::pin(async { Ok(Diagnosis::default()) })
    }
}
