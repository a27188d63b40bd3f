//! Detects blind selectors. A selector is blind if it matched steadily for a day and has stopped matching,
//! although its service still sends data. Everything is read from the stores, so the result survives restarts
//! and is the same for rules and dashboards. `docs/internals/design/alerts.md#blind-rules` has the reasons.
//!
//! `QueryWatch::update` tries each selector of a query, and then broader forms of it while it stays silent.
//! `SelectorWatch::update` finds the last match. Once the silence is long enough, `examine` compares it with
//! the selector's usual pauses, and looks for a renamed label or metric and for a deployment. The `Verdict`
//! is harmless, blind, or too short to tell yet.

mod pauses;
mod reader;
mod renaming;
mod selector;
mod similarity;

use crate::engines::{Engines, Scope};
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use model::labels::GoQuoted;
use model::time::rfc3339;
use model::{BoxFuture, Matcher, TimeRange};
use pauses::{PAUSE_NS_MAX, Pauses};
use query::join::Language;
use reader::Reader;
use renaming::Change;
use selector::Selector;
use serde::{Deserialize, Serialize};

/// Annotation that makes an alerting rule notify about every blind selector, even if no new name was found.
/// It is not copied to alerts.
pub const NOTIFY_IF_BLIND: &str = "trefoil_notify_if_blind";

/// Minimum time without matches before a selector can count as blind.
const SILENCE_NS_MIN: i64 = 3 * MINUTE_NS;

/// Shortest silence if neither a new name nor a deployment explains it.
const UNEXPLAINED_SILENCE_NS_MIN: i64 = 15 * MINUTE_NS;

/// Time for which a selector is reported after its last match.
const REPORT_NS: i64 = 7 * DAY_NS;

/// Distance between the windows that are probed for an old match. A day of steady matches always covers one
/// window.
const SEARCH_STRIDE_NS: i64 = 23 * HOUR_NS;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlindSelector {
    pub selector: String,
    /// Time of its last match.
    pub since_ns: i64,
    /// Human-readable explanation, which names the deployment and the new name if they are known.
    pub summary: String,
    /// Whether a similar name has replaced the name in the selector. Otherwise the silence may only mean that
    /// an error has stopped.
    pub has_new_name: bool,
}

impl BlindSelector {
    /// Returns the JSON for API responses.
    pub fn to_json(&self) -> serde_json::Value {
        serde_json::json!({"selector": self.selector, "since": rfc3339(self.since_ns), "summary": self.summary})
    }
}

/// Source of the versions that services run.
pub trait Deployments: Send + Sync {
    /// Returns the version of `service` that was deployed around the start of `range`, if any. `matchers`
    /// restrict where the service runs.
    fn deployed_version<'a>(
        &'a self,
        engines: &'a Engines,
        scope: &'a Scope,
        service: &'a str,
        matchers: &'a [Matcher],
        range: TimeRange,
    ) -> BoxFuture<'a, Result<Option<String>>>;
}

/// Stores and settings for a check.
#[derive(Clone, Copy)]
pub struct Check<'a> {
    pub engines: &'a Engines,
    pub scope: &'a Scope,
    pub deployments: Option<&'a dyn Deployments>,
    pub now_ns: i64,
    /// Name of the alert that the query belongs to; empty for other queries.
    pub alert: &'a str,
    /// Whether summaries may quote a log line.
    pub quotes_lines: bool,
}

/// Cached state of the selectors of one query, so that later checks need to read little data.
#[derive(Clone, Debug, Default)]
pub struct QueryWatch {
    /// Three states for each selector: for the selector itself, for [`Selector::with_any_values`] and for
    /// [`Selector::broad`].
    selectors: Vec<[SelectorWatch; 3]>,
    /// Time before which a check would find nothing new.
    next_ns: i64,
}

#[derive(Clone, Debug, Default)]
struct SelectorWatch {
    /// Time up to which matches were searched.
    searched_ns: Option<i64>,
    last_match_ns: Option<i64>,
    verdict: Verdict,
}

/// Meaning of the silence since the last match.
#[derive(Clone, Debug, Default)]
enum Verdict {
    #[default]
    Harmless,
    /// The silence must be examined once it has lasted this many nanoseconds.
    TooShort(i64),
    Blind(BlindSelector),
}

/// The evidence that is required before a selector is reported as blind.
#[derive(Clone, Copy, PartialEq)]
enum Proof {
    /// A long enough silence is sufficient.
    Silence,
    /// A similar name must have replaced the one in the selector.
    SimilarName,
}

impl QueryWatch {
    pub fn is_due(&self, now_ns: i64) -> bool {
        now_ns >= self.next_ns
    }

    /// Results of the newest check.
    pub fn blind(&self) -> Vec<BlindSelector> {
        let of = |watch: &SelectorWatch| match &watch.verdict {
            Verdict::Blind(blind) => Some(blind.clone()),
            Verdict::Harmless | Verdict::TooShort(_) => None,
        };
        let mut all: Vec<_> = self.selectors.iter().filter_map(|forms| forms.iter().find_map(of)).collect();
        all.sort_by(|a, b| a.selector.cmp(&b.selector));
        all.dedup_by(|a, b| a.selector == b.selector);
        all
    }

    /// Checks the selectors of `query`, which must be the same in each call.
    ///
    /// # Errors
    /// Syntax errors, and errors of the stores. Earlier results stay.
    pub fn update<'a>(
        &'a mut self,
        language: Language,
        query: &'a str,
        check: Check<'a>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.next_ns = check.now_ns + UNEXPLAINED_SILENCE_NS_MIN;
            let selectors = selector::all_of(language, query)?;
            let mut next_ns = check.now_ns + SILENCE_NS_MIN;
            self.selectors.resize_with(selectors.len(), Default::default);
            for (selector, watches) in selectors.iter().zip(&mut self.selectors) {
                // A rule that waits for a rare error seldom matches, but it is also blind if its label, its
                // metric or its stream is gone. The broader forms detect that.
                let forms = [
                    (Some(selector.clone()), Proof::Silence),
                    (selector.with_any_values(), Proof::SimilarName),
                    (selector.broad(), Proof::Silence),
                ];
                let mut is_undecided = true;
                for ((form, proof), watch) in forms.into_iter().zip(watches.iter_mut()) {
                    let (true, Some(form)) = (is_undecided, form) else {
                        *watch = SelectorWatch::default();
                        continue;
                    };
                    watch.update(&form, proof, check).await?;
                    let is_silent = watch.last_match_ns.is_none_or(|ns| check.now_ns - ns >= SILENCE_NS_MIN);
                    is_undecided = is_silent && !matches!(watch.verdict, Verdict::Blind(_));
                    next_ns = next_ns.min(watch.examination_ns());
                }
            }
            self.next_ns = next_ns;
            Ok(())
        })
    }
}

impl SelectorWatch {
    /// Returns when the silence must be examined if it continues; `i64::MAX` if no examination is due.
    fn examination_ns(&self) -> i64 {
        match (self.last_match_ns, &self.verdict) {
            (Some(last_ns), Verdict::TooShort(silence_ns)) => last_ns + silence_ns,
            _ => i64::MAX,
        }
    }

    async fn update(&mut self, selector: &Selector, proof: Proof, check: Check<'_>) -> Result<()> {
        let reader = Reader { engines: check.engines, scope: check.scope };
        let now_ns = check.now_ns;
        let found_ns = match self.searched_ns.filter(|ns| (0..HOUR_NS).contains(&(now_ns - ns))) {
            // The overlap finds rows that arrive late.
            Some(ns) => {
                reader.last_match_ns(selector, TimeRange::new(ns - 2 * SILENCE_NS_MIN, now_ns)).await?
            }
            None => search_last_match_ns(reader, selector, now_ns).await?,
        };
        self.searched_ns = Some(now_ns);
        if found_ns > self.last_match_ns {
            (self.last_match_ns, self.verdict) = (found_ns, Verdict::TooShort(SILENCE_NS_MIN));
        }
        let Some(last_ns) = self.last_match_ns else { return Ok(()) };
        if now_ns - last_ns > REPORT_NS {
            self.verdict = Verdict::Harmless;
        } else if now_ns >= self.examination_ns() {
            self.verdict = examine(selector, proof, last_ns, check).await?;
        }
        Ok(())
    }
}

/// Searches backwards for the last match without reading the whole week. It probes a window of 15 minutes
/// every 23 hours, and after a hit searches the time up to the next probe.
async fn search_last_match_ns(reader: Reader<'_>, selector: &Selector, now_ns: i64) -> Result<Option<i64>> {
    for at in 0..=REPORT_NS / SEARCH_STRIDE_NS + 1 {
        let end_ns = now_ns - at * SEARCH_STRIDE_NS;
        if let Some(found_ns) =
            reader.last_match_ns(selector, TimeRange::new(end_ns - PAUSE_NS_MAX, end_ns)).await?
        {
            let later = TimeRange::new(end_ns, now_ns.min(end_ns + SEARCH_STRIDE_NS));
            return Ok(reader.last_match_ns(selector, later).await?.or(Some(found_ns)));
        }
    }
    Ok(None)
}

/// Decides what the silence since `last_ns` means. The cheap checks for a harmless silence run first.
async fn examine(selector: &Selector, proof: Proof, last_ns: i64, check: Check<'_>) -> Result<Verdict> {
    let reader = Reader { engines: check.engines, scope: check.scope };
    let silence_ns = check.now_ns - last_ns;
    let mut pauses = Pauses::default();
    for length_ns in [HOUR_NS, DAY_NS] {
        let Some(read) = Pauses::read(reader, &selector.presence(), last_ns, length_ns).await? else {
            return Ok(Verdict::Harmless);
        };
        pauses = read;
        if silence_ns < 2 * pauses.usual_ns {
            return Ok(Verdict::TooShort(2 * pauses.usual_ns));
        }
    }
    let Some(Change { service, renaming }) =
        renaming::find(reader, selector, (last_ns, check.now_ns), check.quotes_lines).await?
    else {
        // The service is down, and may come back with other names.
        return Ok(Verdict::TooShort(silence_ns + silence_ns / 2));
    };
    let silence = TimeRange::new(last_ns, check.now_ns);
    let deployment = match check.deployments {
        Some(deployments) => {
            deployments
                .deployed_version(check.engines, check.scope, &service, &selector.matchers(), silence)
                .await?
        }
        None => None,
    };
    let has_new_name = renaming.as_ref().is_some_and(|renaming| renaming.is_similar);
    if !has_new_name {
        if proof == Proof::SimilarName {
            return Ok(Verdict::Harmless);
        }
        // A counter of rare errors vanishes with each restart, until the next error.
        let events = match selector.increase() {
            Some(increase) => Pauses::read(reader, &increase, last_ns, DAY_NS).await?,
            None => Some(pauses),
        };
        let Some(events) = events else { return Ok(Verdict::Harmless) };
        if was_alerting(reader, check.alert, last_ns).await? {
            return Ok(Verdict::Harmless);
        }
        let is_explained = deployment.is_some() || renaming.is_some();
        let needed_ns =
            (3 * events.longest_ns).max(if is_explained { 0 } else { UNEXPLAINED_SILENCE_NS_MIN });
        if silence_ns < needed_ns {
            return Ok(Verdict::TooShort(needed_ns));
        }
    }
    let time = rfc3339(last_ns / MINUTE_NS * MINUTE_NS);
    let since = deployment.map_or(time.clone(), |version| format!("{service} {version} ({time})"));
    let cause = renaming.map_or(format!("{service} still sends other data"), |renaming| renaming.text);
    let selector = renaming::shortened(&selector.to_string());
    let summary = format!("Since {since}, {selector} matches nothing; {cause}.");
    Ok(Verdict::Blind(BlindSelector { selector, since_ns: last_ns, summary, has_new_name }))
}

/// Whether `alert` was active shortly before `last_ns`. If so, the matches were the problem that the alert reported, and the
/// silence means that the problem has ended.
async fn was_alerting(reader: Reader<'_>, alert: &str, last_ns: i64) -> Result<bool> {
    if alert.is_empty() {
        return Ok(false);
    }
    let query = format!("count(ALERTS{{alertname={}}})", GoQuoted(alert));
    let range = TimeRange::new(last_ns - PAUSE_NS_MAX, last_ns - MINUTE_NS);
    Ok(!reader.active_times_ns(&(Language::PromQl, query), range).await?.is_empty())
}
