//! The diagnosis and the groups of errors, within the limits of a rule.

use super::{Engines, Scope, with_timeout};
use base::unit::{Period, SECOND_NS};
use base::{ByteBudget, Result};
use diagnosis_reader::Diagnosis;
use diagnosis_reader::own_changes::ChangeLookup;
use error_groups::{ErrorList, MarkStore, Marks, News, Subject, Watch};
use integrations::{Catalog, Recogniser};
use model::{Completeness, Limits, Tenant, TimeRange};
use std::sync::Arc;
use std::time::Duration;

/// Time that evidence waits for marks. It is needed most while something is down, which may be the bucket.
const MARKS_TIMEOUT: Duration = Duration::from_millis(500);
/// Time that a rule for new errors waits until its decisions about former groups are stored.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(3);

impl Engines {
    /// Sets the store that knows which errors are resolved or ignored.
    #[must_use]
    pub fn with_marks(self, marks: MarkStore) -> Self {
        Self { marks: Some(marks), ..self }
    }

    /// Sets the integrations of the server. Without it, there are only the built-in ones.
    #[must_use]
    pub fn with_integrations(self, integrations: Catalog) -> Self {
        Self { integrations, ..self }
    }

    pub fn integrations(&self) -> &Catalog {
        &self.integrations
    }

    /// Looks for integrations in the metrics of `tenant`.
    pub(crate) fn recogniser(&self, tenant: &Tenant) -> Recogniser {
        let scope = Scope { tenants: vec![tenant.clone()], window_ns: 0 };
        let error_groups::Reader { stores, limits, memory, .. } = self.error_reader(&scope);
        let (tenant, now_ns) = (tenant.clone(), self.clock.now_ns());
        Recogniser {
            store: stores.metrics,
            tenant,
            limits,
            now_ns,
            memory,
            completeness: Completeness::REQUIRED,
        }
    }

    /// Sets the source of the server's own changes, which explain missing data.
    #[must_use]
    pub fn with_changes(self, changes: Option<ChangeLookup>) -> Self {
        Self { changes, ..self }
    }

    /// Diagnoses all services in `range`.
    pub(crate) async fn diagnose(&self, scope: &Scope, range: TimeRange) -> Result<Diagnosis> {
        let error_groups::Reader { stores, pool, clock, tenants, limits, memory, .. } =
            self.error_reader(scope);
        let (integrations, is_restricted) = (self.integrations.clone(), !self.policy.is_unrestricted());
        let of_tenants =
            |lookup: &ChangeLookup| tenants.iter().flat_map(|tenant| lookup(tenant, is_restricted)).collect();
        let changes = self.changes.as_ref().map(of_tenants).unwrap_or_default();
        let reader =
            diagnosis_reader::Reader { stores, pool, clock, tenants, limits, memory, integrations, changes };
        let request = diagnosis_reader::Request {
            range,
            environment: String::new(),
            namespace: String::new(),
            expected: self.marks_in_time(scope, Subject::Finding).await.into_keys().collect(),
        };
        reader.diagnose(&request).await
    }

    /// The errors of `service` in `range`, whatever their state.
    pub(crate) async fn errors(&self, scope: &Scope, service: &str, range: TimeRange) -> Result<ErrorList> {
        let request =
            error_groups::Request { service: service.to_owned(), ..error_groups::Request::new(range) };
        let marks = self.marks_in_time(scope, Subject::Error).await;
        let mut reader = self.error_reader(scope);
        // The reader would search a week for the first occurrences, for which an alert has neither use nor time.
        let age = Period((self.clock.now_ns() - range.start_ns).max(0) + SECOND_NS);
        if reader.limits.max_query_lookback.is_zero() || reader.limits.max_query_lookback.ns() > age.ns() {
            reader.limits = Arc::new(Limits { max_query_lookback: age, ..Limits::clone(&reader.limits) });
        }
        reader.list(&request, &marks).await
    }

    /// The marks that apply to `scope`. There are none if it has several tenants, or if they cannot be read at once.
    async fn marks_in_time(&self, scope: &Scope, subject: Subject) -> Marks {
        let (Some(store), [tenant]) = (&self.marks, scope.tenants.as_slice()) else { return Marks::new() };
        let marks = tokio::time::timeout(MARKS_TIMEOUT, store.list_followed(tenant, subject)).await;
        marks.ok().and_then(Result::ok).unwrap_or_default()
    }

    /// The errors that are new at `time_ns`, or have returned after `tenant` resolved them.
    pub(crate) async fn new_errors(
        &self,
        tenant: &Tenant,
        scope: &Scope,
        watch: &mut Watch,
        time_ns: i64,
    ) -> Result<Vec<News>> {
        let reader = self.error_reader(scope);
        let search = async {
            let Some(store) = &self.marks else { return reader.news(watch, &Marks::new(), time_ns).await };
            let mut marks = store.list(tenant, Subject::Error).await?;
            let lacks_upgrade_time = store.add_upgrade_time(&mut marks);
            let news = reader.news(watch, &marks, time_ns).await?;
            if lacks_upgrade_time || !watch.settled().is_empty() {
                // The alerts are correct even if the decisions are not stored, and a later reader makes the same decisions again.
                let _ = tokio::time::timeout(SETTLE_TIMEOUT, store.settle(tenant, watch.settled())).await;
            }
            Ok(news)
        };
        with_timeout(&reader.limits, search).await
    }

    fn error_reader(&self, scope: &Scope) -> error_groups::Reader {
        let limits = self.limits(scope);
        let own = || ByteBudget::new("rule's query", limits.max_query_memory.0);
        error_groups::Reader {
            stores: self.stores.clone(),
            pool: self.pool.clone(),
            clock: self.clock.clone(),
            tenants: scope.tenants.clone(),
            memory: self.memory_part(&limits).unwrap_or_else(own),
            limits,
            cache: None,
        }
    }
}
