//! Rules whose expression is the selector [`NEW_ERRORS`]. No store has that metric: its series are the errors that are new or have
//! returned. As an ordinary rule it runs once in a cluster, is restored after a restart, and takes labels and routes.

mod takeover;

use super::GroupEvaluator;
use crate::expand::{AlertTexts, METRIC_NAME, ResultSample};
use crate::expression::{Expression, NEW_ERRORS};
use crate::sources::sources;
use base::Result;
use base::unit::SECOND_NS;
use error_groups::{News, Reason, Watch};
use model::{Labels, MatchOp, Matcher};
use std::collections::BTreeMap;
use takeover::Takeover;
use template::strings::url_encode;

/// Label with the id of the group of errors.
const ERROR_ID: &str = "error_id";
const REASON: &str = "reason";
const SERVICE: &str = "service";

/// State of such a rule.
#[derive(Debug, Default)]
pub(super) struct NewErrors {
    watch: Watch,
    /// Results of the newest evaluation, by the [`ERROR_ID`] of their alerts.
    news: BTreeMap<String, News>,
    /// `Some` after the first evaluation in this process.
    takeover: Option<Takeover>,
}

/// Says so if [`NEW_ERRORS`] is only a part of `expression`, where it never has results.
pub(super) fn misuse(expression: &Expression) -> Option<String> {
    let is_name = |matcher: &Matcher| matcher.name == METRIC_NAME && matcher.value == NEW_ERRORS;
    let is_part = expression.text.contains(NEW_ERRORS)
        && expression.new_error_matchers().is_none()
        && sources(expression).iter().flat_map(|source| &source.matchers).any(is_name);
    is_part.then(|| format!("{NEW_ERRORS} has results only as the whole expression; remove the rest"))
}

/// Sentences about the error itself, and a link to it.
pub(super) fn evidence(news: &News, external_url: &str) -> (String, String) {
    let News { title, version, trace_id, .. } = news;
    let event = if news.reason == Reason::New { "began" } else { "returned" };
    let time = model::time::rfc3339((news.since_ms / 1000).saturating_mul(SECOND_NS));
    let version =
        if version.is_empty() { String::new() } else { format!(", and occurs in version {version}") };
    let trace = if trace_id.is_empty() {
        String::new()
    } else {
        format!("\na trace with it: {external_url}/ui/traces?id={}", url_encode(trace_id))
    };
    (format!("\"{title}\" {event} at {time}{version}{trace}"), error_url(news, external_url))
}

fn error_url(news: &News, external_url: &str) -> String {
    format!("{external_url}/ui/errors?id={}&service={}", news.id, url_encode(&news.service.name))
}

/// The labels of the sample for `news`, with the `id` and those parts of the place for which `has_part` holds.
fn labels_of(news: &News, id: &str, has_part: &dyn Fn(&str) -> bool) -> Labels {
    let own = [
        (METRIC_NAME, NEW_ERRORS),
        (ERROR_ID, id),
        (REASON, news.reason.name()),
        (SERVICE, &news.service.name),
    ];
    let place = news.service.place.parts().map(|(part, value)| (part.name(), value));
    Labels::from_pairs(own.into_iter().chain(place.filter(|(name, _)| has_part(name))))
}

/// Whether `matchers` select `news`. A matcher of [`ERROR_ID`] may name any of its ids.
fn is_selected(news: &News, matchers: &[Matcher]) -> bool {
    let labels = labels_of(news, &news.id, &|_| true);
    matchers.iter().all(|one| match (one.name == ERROR_ID, one.op) {
        (true, MatchOp::Equal | MatchOp::Regex) => news.aliases.iter().any(|id| one.matches(id)),
        (true, _) => news.aliases.iter().all(|id| one.matches(id)),
        (false, _) => one.matches(labels.get(&one.name).unwrap_or_default()),
    })
}

impl GroupEvaluator {
    /// One sample for each new error that `matchers` of the rule at the position `at` select.
    pub(super) async fn new_errors(
        &mut self,
        at: usize,
        matchers: &[Matcher],
        data_ns: i64,
    ) -> Result<Vec<ResultSample>> {
        let Some(rule) = self.rules.get_mut(at) else { return Ok(Vec::new()) };
        let (state, engines) =
            (rule.new_errors.get_or_insert_default(), self.environment.engines.recording());
        let mut found =
            engines.new_errors(&self.group.key.tenant, &self.scope, &mut state.watch, data_ns).await?;
        found.retain(|news| is_selected(news, matchers));
        let takeover = state.takeover.get_or_insert_with(|| {
            let alerts = rule.alerts.active().map(|alert| (&alert.texts.labels, alert.active_ns));
            Takeover::new(&found, &Vec::from_iter(alerts))
        });
        found.retain(|news| !news.is_from_upgrade || takeover.continues(news));
        state.news = found.into_iter().map(|news| (takeover.id_of(&news).to_owned(), news)).collect();
        // The owner's policy adds the labels that it fixes, and would reject another value of them.
        let policy = self.group.definition.policy();
        let samples = state.news.iter().map(|(id, news)| {
            let has_place = news.aliases.is_of_place(id);
            let has_part = |name: &str| has_place && policy.fixed_labels().all(|(fixed, _)| fixed != name);
            ResultSample { labels: labels_of(news, id, &has_part), value: 1.0.into() }
        });
        Ok(samples.collect())
    }
}

impl NewErrors {
    /// Says what the newest evaluation has left out.
    pub(super) fn warning(&self) -> Option<String> {
        Some(self.watch.notes().join(" ")).filter(|notes| !notes.is_empty())
    }

    /// The error that the alert with `labels` is about.
    pub(super) fn news_of(&self, labels: &Labels) -> Option<&News> {
        self.news.get(labels.get(ERROR_ID)?)
    }

    /// Adds the title of its error and a link to an alert, and a summary unless the rule has one. The title is no label,
    /// because another occurrence has other words and would begin another alert.
    pub(super) fn annotate(&self, alert: &mut AlertTexts, external_url: &str) {
        let Some(news @ News { display_name: service, title, reason, .. }) = self.news_of(&alert.labels)
        else {
            return;
        };
        let summary = match reason {
            Reason::New => format!("New error in {service}: {title}"),
            Reason::Regressed => format!("A resolved error has returned in {service}: {title}"),
        };
        let url = error_url(news, external_url);
        let mut all: BTreeMap<_, _> = alert.annotations.iter().cloned().collect();
        all.entry("summary".to_owned()).or_insert(summary);
        // The Alertmanager escapes the text of `error_title`, also in the summary.
        all.extend([("error_title".to_owned(), title.clone()), ("error_url".to_owned(), url)]);
        alert.annotations = all.into_iter().collect();
    }
}
