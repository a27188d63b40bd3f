//! Keeps the data of other teams out of the texts about a new error. The alert fires in any case, because a label of its rule may
//! only choose the receiver.

use super::describe;
use crate::Analyzer;
use crate::service::shared_labels::SharedLabels;
use crate::service::{FailureTimes, Service, found};
use base::Result;
use base::unit::MS_NS;
use error_groups::News;
use exceptions::Exception;
use model::{Labels, TimeRange};
use rules::analysis::{ERROR_ID, Evaluation, NewError};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Time for all searches of one evaluation. The next evaluation continues them.
const SEARCH_TIME: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(crate) struct Narrower {
    /// The results of the last search, with the labels of their samples.
    pub found: Vec<(Labels, News)>,
    /// The narrowed news of the current alerts, by their labels.
    known: BTreeMap<Labels, News>,
}

impl Narrower {
    /// Describes each found error that has one of `alerts`, using only the data that agrees with the labels
    /// of that alert.
    pub async fn narrow(&mut self, evaluation: &Evaluation, alerts: &[Labels]) -> Vec<NewError> {
        let deadline = Instant::now() + SEARCH_TIME;
        let mut earlier = std::mem::take(&mut self.known);
        let mut errors = Vec::new();
        for (sample, news) in &self.found {
            let Some(alert) = alerts.iter().find(|alert| alert.get(ERROR_ID) == sample.get(ERROR_ID)) else {
                continue;
            };
            let labels = added_labels(evaluation, alert, sample);
            // Nothing needs narrowing if the rule adds no labels. Otherwise reuse the earlier result, or
            // search while there is time.
            let own = match earlier.remove(alert).filter(|own| own.since_ms == news.since_ms) {
                _ if labels == SharedLabels::default() => Some(news.clone()),
                None if Instant::now() < deadline => {
                    let search = async { own_part(evaluation, news, &labels).await.map(Some) };
                    found("title", timeout_at(deadline, search).await)
                }
                own => own,
            };
            self.known.extend(own.clone().map(|own| (alert.clone(), own)));
            let own =
                own.unwrap_or_else(|| with_only_title(news, "(the title could not be read yet)".to_owned()));
            errors.push(describe(&own, sample.clone(), &evaluation.external_url));
        }
        errors
    }
}

/// The labels of `alert` that neither its `sample` nor the policy of its rule has already applied to the data.
fn added_labels(evaluation: &Evaluation, alert: &Labels, sample: &Labels) -> SharedLabels {
    let policy = evaluation.engines.policy();
    let added = alert.iter().filter(|&(name, value)| {
        sample.get(name) != Some(value) && policy.fixed_labels().all(|(fixed, _)| fixed != name)
    });
    SharedLabels::new(&Labels::from_pairs(added), None)
}

fn with_only_title(news: &News, title: String) -> News {
    News { title, version: String::new(), trace_id: String::new(), ..news.clone() }
}

/// Returns `news` with the texts of the occurrences that agree with `labels`.
async fn own_part(evaluation: &Evaluation, news: &News, labels: &SharedLabels) -> Result<News> {
    let Evaluation { engines, scope, data_ns, .. } = evaluation;
    // The title of an error that has returned can come from an occurrence before its return.
    let times = FailureTimes { since_ns: news.since_ms.saturating_mul(MS_NS), until_ns: *data_ns };
    let range = TimeRange::new(times.before().start_ns, times.during().end_ns);
    let service = Service::at(engines, scope, &news.service.name, &news.service.place, *data_ns).await?;
    let narrowing = labels.narrowing(engines, scope, &service.streams()?, range).await?;
    let Some(label) = narrowing.contradicted_label(engines, scope, &service, range).await? else {
        return Ok(news.clone());
    };
    let engines = service.engines(&narrowing.engines(engines))?;
    let groups = Analyzer::default().errors(&engines, scope, &news.service.name, range).await?.errors;
    let own = groups.into_iter().find(|group| group.aliases.current().any(|id| news.aliases.contains(id)));
    let Some(own) = own else {
        return Ok(with_only_title(news, format!("(data with another value of {label} is left out)")));
    };
    let title = Exception::from_parts(&own.kind, &own.message, "").unwrap_or_default().title();
    Ok(News { title, version: own.last_version, trace_id: own.trace_id, ..news.clone() })
}
