//! The analysis that a server passes to its evaluator.

use crate::new_errors::NewErrors;
use crate::service::{FailureTimes, Service, deployments, place_of_matchers};
use base::Result;
use diagnosis_reader::own_changes::ChangeLookup;
use error_groups::{MarkStore, SummaryCache};
use integrations::Catalog;
use model::{BoxFuture, Matcher, TimeRange};
use rules::analysis::{Analysis, ErrorWatch, Evaluation, Explanation, NewAlert};
use rules::blind::Deployments;
use rules::engines::{Engines, Scope};
use std::sync::Arc;
use tokio::time::Instant;

/// Gives the rule evaluator the results of the diagnosis and the error groups. The default analyzer uses only
/// the stored logs, metrics and traces.
#[derive(Default)]
pub struct Analyzer {
    /// The states that users have given to errors, such as resolved; `None` if all errors count as
    /// unresolved.
    pub(crate) marks: Option<MarkStore>,
    pub(crate) integrations: Catalog,
    /// The changes of the server that explain missing data.
    pub(crate) changes: Option<ChangeLookup>,
    /// Shares a diagnosis among the evaluations of a few seconds.
    pub(crate) cache: Option<Arc<SummaryCache>>,
}

impl Analyzer {
    pub fn new(
        marks: MarkStore,
        integrations: Catalog,
        changes: ChangeLookup,
        cache: Arc<SummaryCache>,
    ) -> Self {
        Self { marks: Some(marks), integrations, changes: Some(changes), cache: Some(cache) }
    }
}

impl Analysis for Analyzer {
    fn explain<'a>(
        &'a self,
        evaluation: &'a Evaluation,
        alerts: &'a [NewAlert],
        deadline: Instant,
    ) -> BoxFuture<'a, Vec<Explanation>> {
        Box::pin(crate::explanation::explain(self, evaluation, alerts, deadline))
    }

    fn watch_errors(&self) -> Arc<dyn ErrorWatch> {
        Arc::new(NewErrors { marks: self.marks.clone(), ..NewErrors::default() })
    }
}

impl Deployments for Analyzer {
    fn deployed_version<'a>(
        &'a self,
        engines: &'a Engines,
        scope: &'a Scope,
        service: &'a str,
        matchers: &'a [Matcher],
        range: TimeRange,
    ) -> BoxFuture<'a, Result<Option<String>>> {
        Box::pin(async move {
            let service =
                Service::at(engines, scope, service, &place_of_matchers(matchers), range.end_ns).await?;
            let times = FailureTimes { since_ns: range.start_ns, until_ns: range.end_ns };
            Ok(deployments::near(engines, scope, &service, times).await?.map(|change| change.version))
        })
    }
}
