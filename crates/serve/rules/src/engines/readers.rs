//! The diagnosis and the groups of errors, within the limits of a rule.

use super::{Engines, Scope, with_timeout};
use base::unit::{Period, SECOND_NS};
use base::{ByteBudget, Result};
use diagnosis::Report;
use error_groups::{ErrorList, MarkStore, Marks, News, Subject, Watch};
use model::{Limits, Tenant, TimeRange};
use std::sync::Arc;

impl Engines {
    /// Sets the store that knows which errors are resolved or ignored.
    #[must_use]
    pub fn with_marks(self, marks: MarkStore) -> Self {
        Self { marks: Some(marks), ..self }
    }

    /// Diagnoses all services in `range`.
    pub(crate) async fn diagnose(&self, scope: &Scope, range: TimeRange) -> Result<Report> {
        let error_groups::Reader { stores, pool, clock, tenants, limits, memory } = self.error_reader(scope);
        let reader = diagnosis_reader::Reader { stores, pool, clock, tenants, limits, memory };
        let request = diagnosis_reader::Request {
            range,
            environment: String::new(),
            namespace: String::new(),
            expected: Vec::new(),
        };
        Ok(reader.diagnose(&request).await?.report)
    }

    /// The errors of `service` in `range`, whatever their state.
    pub(crate) async fn errors(&self, scope: &Scope, service: &str, range: TimeRange) -> Result<ErrorList> {
        let request =
            error_groups::Request { service: service.to_owned(), ..error_groups::Request::new(range) };
        let mut reader = self.error_reader(scope);
        // The reader would search a week for the first occurrences, for which an alert has neither use nor time.
        let age = Period((self.clock.now_ns() - range.start_ns).max(0) + SECOND_NS);
        if reader.limits.max_query_lookback.is_zero() || reader.limits.max_query_lookback.ns() > age.ns() {
            reader.limits = Arc::new(Limits { max_query_lookback: age, ..Limits::clone(&reader.limits) });
        }
        reader.list(&request, &Marks::new()).await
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
            let marks = match &self.marks {
                Some(store) => store.list(tenant, Subject::Error).await?,
                None => Marks::new(),
            };
            reader.news(watch, &marks, time_ns).await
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
        }
    }
}
