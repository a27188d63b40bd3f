//! Rules whose expression is the selector [`NEW_ERRORS`]. No store has that metric: its series are the errors
//! that are new or have returned. Because these are ordinary rules, each runs once in a cluster, is restored
//! after a restart, and supports labels and routing.

use super::GroupEvaluator;
use super::evidence::isolated;
use crate::analysis::{ERROR_ID, ErrorWatch, Evaluation, NewError, NewErrorList};
use crate::engines::with_timeout;
use crate::expand::{AlertTexts, METRIC_NAME, ResultSample};
use crate::expression::{Expression, NEW_ERRORS};
use crate::sources::sources;
use base::{Error, Result};
use model::{Labels, Matcher};
use std::collections::BTreeMap;
use std::sync::Arc;

/// State of such a rule.
pub(super) struct NewErrors {
    watch: Arc<dyn ErrorWatch>,
    newest: NewErrorList,
}

/// Returns a warning if [`NEW_ERRORS`] is only a part of `expression`, where it never has results.
pub(super) fn misuse(expression: &Expression) -> Option<String> {
    let is_name = |matcher: &Matcher| matcher.name == METRIC_NAME && matcher.value == NEW_ERRORS;
    let is_part = expression.text.contains(NEW_ERRORS)
        && expression.new_error_matchers().is_none()
        && sources(expression).iter().flat_map(|source| &source.matchers).any(is_name);
    is_part.then(|| format!("{NEW_ERRORS} has results only as the whole expression; remove the rest"))
}

impl GroupEvaluator {
    /// One sample for each new error that `matchers` of the rule at the position `at` select. The search is the query of this rule, so
    /// its failure is an error of this rule alone.
    pub(super) async fn new_errors(
        &mut self,
        at: usize,
        matchers: &[Matcher],
        data_ns: i64,
    ) -> Result<Vec<ResultSample>> {
        let evaluation =
            Evaluation { engines: self.environment.engines.recording(), ..self.evaluation(data_ns) };
        let limits = evaluation.engines.limits(&self.scope);
        let (Some(rule), Some(analysis)) = (self.rules.get_mut(at), &self.environment.analysis) else {
            return Err(Error::invalid(format!("{NEW_ERRORS} cannot be evaluated here")));
        };
        let new = || Box::new(NewErrors { watch: analysis.watch_errors(), newest: NewErrorList::default() });
        let state = rule.new_errors.get_or_insert_with(new);
        let recorded = rule.alerts.recorded.iter().map(|(labels, record)| (labels.clone(), record.active_ns));
        let active = rule.alerts.active().map(|alert| (alert.texts.labels.clone(), alert.active_ns));
        let alerts = Vec::from_iter(active.chain(recorded));
        let watch = state.watch.clone();
        let matchers = matchers.to_vec();
        let search = async move { watch.search(&evaluation, &matchers, &alerts).await };
        state.newest = with_timeout(&limits, isolated("new_errors", search)).await??;
        let sample = |error: &NewError| ResultSample { labels: error.labels.clone(), value: 1.0.into() };
        Ok(state.newest.errors.iter().map(sample).collect())
    }

    /// Adds the texts of their errors to the `alerts` of the rule at the position `at`, if it is about new errors. The texts depend on
    /// the labels, which are known only after the templates have run.
    pub(super) async fn annotate_new_errors(
        &mut self,
        at: usize,
        alerts: &mut [AlertTexts],
        ts_ns: i64,
    ) -> Result<()> {
        let state = self.rules.get(at).and_then(|rule| rule.new_errors.as_ref());
        let Some(watch) = state.map(|state| state.watch.clone()) else { return Ok(()) };
        let evaluation = self.evaluation(self.data_ns(ts_ns));
        let labels = Vec::from_iter(alerts.iter().map(|alert| alert.labels.clone()));
        let errors = isolated("new_errors", async move { watch.narrow(&evaluation, &labels).await }).await?;
        if let Some(state) = self.rules.get_mut(at).and_then(|rule| rule.new_errors.as_mut()) {
            state.newest.errors = errors;
            alerts.iter_mut().for_each(|alert| state.annotate(alert));
        }
        Ok(())
    }
}

impl NewErrors {
    pub(super) fn warning(&self) -> Option<String> {
        self.newest.warning.clone()
    }

    /// The error that the alert with `labels` is about.
    pub(super) fn of_alert(&self, labels: &Labels) -> Option<&NewError> {
        self.newest.errors.iter().find(|error| error.labels.get(ERROR_ID) == labels.get(ERROR_ID))
    }

    /// Annotates an alert with the title of its error, a link, and a summary unless the rule has one. The
    /// title is not a label, because its wording varies between occurrences, and each change would start a
    /// new alert.
    fn annotate(&self, alert: &mut AlertTexts) {
        let Some(NewError { title, summary, url, .. }) = self.of_alert(&alert.labels).cloned() else {
            return;
        };
        let mut all: BTreeMap<_, _> = alert.annotations.iter().cloned().collect();
        all.entry("summary".to_owned()).or_insert(summary);
        // The Alertmanager escapes the text of `error_title`, also in the summary.
        all.extend([("error_title".to_owned(), title), ("error_url".to_owned(), url)]);
        alert.annotations = all.into_iter().collect();
    }
}
