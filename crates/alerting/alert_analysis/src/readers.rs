//! The diagnosis and the groups of errors, within the limits of a rule.

use crate::Analyzer;
use base::Result;
use base::unit::{Period, SECOND_NS};
use diagnosis_reader::Diagnosis;
use diagnosis_reader::own_changes::ChangeLookup;
use error_groups::{ErrorList, Marks, Subject};
use limits::Limits;
use model::TimeRange;
use rules::engines::{Engines, Scope};
use std::sync::Arc;
use std::time::Duration;

/// Timeout for reading the marks of errors and findings. It is short, because evidence matters most during an
/// outage, which may include the bucket.
const MARKS_TIMEOUT: Duration = Duration::from_millis(500);

impl Analyzer {
    pub(crate) fn reader(&self, engines: &Engines, scope: &Scope) -> diagnosis_reader::Reader {
        let error_groups::Reader { stores, pool, clock, tenants, limits, memory, .. } =
            error_reader(engines, scope);
        let integrations = self.integrations.clone();
        let is_restricted = !engines.policy().is_unrestricted();
        let of_tenants =
            |lookup: &ChangeLookup| tenants.iter().flat_map(|tenant| lookup(tenant, is_restricted)).collect();
        let changes = self.changes.as_ref().map(of_tenants).unwrap_or_default();
        diagnosis_reader::Reader { stores, pool, clock, tenants, limits, memory, integrations, changes }
    }

    pub(crate) async fn diagnose(
        &self,
        engines: &Engines,
        scope: &Scope,
        range: TimeRange,
    ) -> Result<Diagnosis> {
        let request = diagnosis_reader::Request {
            range,
            environment: String::new(),
            namespace: String::new(),
            expected: self.marks_in_time(engines, scope, Subject::Finding).await.into_keys().collect(),
        };
        self.reader(engines, scope).diagnose(&request).await
    }

    /// The errors of `service` in `range`, whatever their state.
    pub(crate) async fn errors(
        &self,
        engines: &Engines,
        scope: &Scope,
        service: &str,
        range: TimeRange,
    ) -> Result<ErrorList> {
        let request =
            error_groups::Request { service: service.to_owned(), ..error_groups::Request::new(range) };
        let marks = self.marks_in_time(engines, scope, Subject::Error).await;
        let mut reader = error_reader(engines, scope);
        // Limit the lookback to `range`. Otherwise the reader would search a week for first occurrences,
        // which an alert does not need and has no time for.
        let age = Period((engines.clock().now_ns() - range.start_ns).max(0) + SECOND_NS);
        if reader.limits.max_query_lookback.is_zero() || reader.limits.max_query_lookback.ns() > age.ns() {
            reader.limits = Arc::new(Limits { max_query_lookback: age, ..Limits::clone(&reader.limits) });
        }
        reader.list(&request, &marks).await
    }

    /// The marks that apply to `scope`. There are none if it has several tenants, or if they cannot be read at once.
    async fn marks_in_time(&self, engines: &Engines, scope: &Scope, subject: Subject) -> Marks {
        let (Some(store), [tenant]) = (&self.marks, scope.tenants.as_slice()) else { return Marks::new() };
        let store = store.of_team(engines.policy().selectors_id());
        let marks = tokio::time::timeout(MARKS_TIMEOUT, store.list_followed(tenant, subject)).await;
        let marks = marks.unwrap_or_else(|_| Err(base::Error::unavailable("the read took too long")));
        let warn = |error: &base::Error| {
            tracing::warn!(%error, %tenant, "cannot read the marks of errors and findings; alerts disregard them");
        };
        marks.inspect_err(warn).unwrap_or_default()
    }
}

pub(crate) fn error_reader(engines: &Engines, scope: &Scope) -> error_groups::Reader {
    let limits = engines.limits(scope);
    error_groups::Reader {
        stores: engines.stores().clone(),
        pool: engines.pool().clone(),
        clock: engines.clock().clone(),
        tenants: scope.tenants.clone(),
        memory: engines.budget(&limits),
        limits,
        cache: None,
    }
}
