use super::*;
use base::Result;
use model::{BoxFuture, Matcher, TimeRange};
use rules::analysis::{ErrorWatch, Evaluation, Explanation, NewAlert, NewError, NewErrorList};
use rules::blind::Deployments;
use rules::engines::Scope;
use std::time::Duration;
use tokio::time::Instant;

#[derive(Clone, Copy, Debug)]
enum Broken {
    Panics,
    Hangs,
}

impl Broken {
    fn answer<T: Send + 'static>(self) -> BoxFuture<'static, T> {
        match self {
            Self::Panics => panic!("the analysis is broken"),
            Self::Hangs => Box::pin(std::future::pending()),
        }
    }
}

impl Analysis for Broken {
    fn explain(&self, _: &Evaluation, _: &[NewAlert], _: Instant) -> BoxFuture<'_, Vec<Explanation>> {
        self.answer()
    }

    fn watch_errors(&self) -> Arc<dyn ErrorWatch> {
        Arc::new(*self)
    }
}

impl ErrorWatch for Broken {
    fn narrow(&self, _: &Evaluation, _: &[Labels]) -> BoxFuture<'_, Vec<NewError>> {
        self.answer()
    }

    fn search(
        &self,
        _: &Evaluation,
        _: &[Matcher],
        _: &[(Labels, i64)],
    ) -> BoxFuture<'_, Result<NewErrorList>> {
        self.answer()
    }
}

impl Deployments for Broken {
    fn deployed_version(
        &self,
        _: &Engines,
        _: &Scope,
        _: &str,
        _: &[Matcher],
        _: TimeRange,
    ) -> BoxFuture<'_, Result<Option<String>>> {
        self.answer()
    }
}

#[tokio::test]
async fn a_broken_analysis_changes_no_message() {
    let group = "{name: g, rules: [{alert: New, expr: trefoil_new_errors}, {alert: Down, expr: vector(1)}]}";
    let messages = async |analysis: Option<Arc<dyn Analysis>>| {
        let limits = Limits { query_timeout: base::unit::Period(2 * S), ..Limits::default() };
        let fixture = Fixture { analysis, limits, ..Fixture::new() };
        let status = tokio::time::timeout(Duration::from_secs(30), fixture.evaluate(group)).await.unwrap();
        assert_eq!([status.rules[0].health(), status.rules[1].health()], ["err", "ok"]);
        Vec::from_iter(
            fixture.inbox.0.lock().drain(..).map(|one| (one.texts, one.starts_ns, one.ends_ns, one.failure)),
        )
    };
    let expected = messages(None).await;
    assert_eq!(expected.len(), 1);
    for broken in [Broken::Panics, Broken::Hangs] {
        assert_eq!(messages(Some(Arc::new(broken))).await, expected, "{broken:?}");
    }
}
