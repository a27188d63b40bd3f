//! One call of an MCP tool: its arguments, its access to the HTTP API, and the notes for its response.

use crate::answer::{cut, items, text_of};
use base::unit::{HOUR_NS, Period, SECOND_NS};
use model::time::{parse_rfc3339, rfc3339};
use model::{BoxFuture, TimeRange};
use serde_json::Value;
use std::sync::Mutex;

/// Maximum number of notes in a response.
const NOTES_MAX: usize = 6;
const NOTE_CHARS_MAX: usize = 250;
const ERROR_CHARS_MAX: usize = 1500;

/// Maximum number of reasons why data may be missing in an answer.
const REASONS_MAX: usize = 3;

/// The HTTP API of a server, with the permissions of one caller.
pub trait Api: Send + Sync {
    /// Sends a GET request and returns the JSON response, with structured metadata separated from labels.
    fn get<'a>(
        &'a self,
        path: &'a str,
        params: &'a [(&str, String)],
    ) -> BoxFuture<'a, Result<ApiAnswer, ToolError>>;

    /// Returns the caller's `max_query_lookback`; 0 is no limit.
    fn lookback(&self) -> Period;
}

/// A successful answer of the API.
pub struct ApiAnswer {
    pub json: Value,
    /// Reasons why it may lack data.
    pub missing: Vec<String>,
}

/// Reason why a tool has no answer.
#[derive(Clone, Debug, PartialEq)]
pub struct ToolError {
    /// HTTP status.
    pub status: u16,
    pub text: String,
}

impl ToolError {
    /// Status for an API response that is too large to summarize.
    pub const TOO_LARGE: u16 = 422;

    pub fn new(status: u16, text: &str) -> Self {
        Self { status, text: cut(text.trim(), ERROR_CHARS_MAX) }
    }

    pub fn invalid(text: impl AsRef<str>) -> Self {
        Self::new(400, text.as_ref())
    }
}

pub type ToolResult<T = Value> = Result<T, ToolError>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    Logql,
    Promql,
    Traceql,
}

pub struct Call<'a> {
    api: &'a dyn Api,
    /// The arguments have already been validated.
    arguments: Value,
    pub now_ns: i64,
    notes: Mutex<Vec<String>>,
    /// Reasons why data may be missing. They are kept apart, so that other notes cannot crowd them out.
    missing: Mutex<Vec<String>>,
}

impl<'a> Call<'a> {
    pub fn new(api: &'a dyn Api, arguments: Value, now_ns: i64) -> Self {
        Self { api, arguments, now_ns, notes: Mutex::default(), missing: Mutex::default() }
    }

    /// Returns the string argument `name`, or an empty string if it was omitted.
    pub fn text(&self, name: &str) -> &str {
        text_of(&self.arguments[name])
    }

    pub fn limit(&self) -> usize {
        self.arguments["limit"].as_u64().unwrap_or(1) as usize
    }

    /// The argument `name` in Unix nanoseconds.
    pub fn time(&self, name: &str) -> ToolResult<Option<i64>> {
        let wrong = |text: &str| {
            let text = cut(text, 80);
            let example = rfc3339(self.now_ns / SECOND_NS * SECOND_NS);
            ToolError::invalid(format!(
                "{name} is {text:?}, must be a time in RFC 3339 or such as now-1h; now is {example}"
            ))
        };
        let text = self.text(name);
        let ts_ns = match (text, text.strip_prefix("now-")) {
            ("", _) => return Ok(None),
            ("now", _) => Some(self.now_ns),
            (_, Some(ago)) => ago.parse::<Period>().ok().map(|ago| self.now_ns.saturating_sub(ago.ns())),
            (_, None) => parse_rfc3339(text).ok(),
        };
        ts_ns.filter(|ns| *ns >= 0).map(Some).ok_or_else(|| wrong(text))
    }

    /// The argument `name` in nanoseconds.
    pub fn duration(&self, name: &str) -> ToolResult<Option<i64>> {
        let text = self.text(name);
        let wrong =
            || ToolError::invalid(format!("{name} is {:?}, must be a duration such as 15m", cut(text, 80)));
        let parse = || text.parse::<Period>().ok().map(Period::ns).filter(|ns| *ns > 0).ok_or_else(wrong);
        (!text.is_empty()).then(parse).transpose()
    }

    /// The range of `since`, `start` and `end`.
    pub fn range(&self) -> ToolResult<TimeRange> {
        let end_ns = self.time("end")?.unwrap_or(self.now_ns);
        let since_ns = self.duration("since")?.unwrap_or(HOUR_NS);
        let start_ns = self.time("start")?.unwrap_or((end_ns - since_ns).max(0));
        if start_ns >= end_ns {
            let start = rfc3339(start_ns);
            let end = rfc3339(end_ns);
            return Err(ToolError::invalid(format!("the start {start} must lie before the end {end}")));
        }
        Ok(TimeRange::new(start_ns, end_ns))
    }

    /// Language of the argument `query`.
    pub fn language(&self) -> ToolResult<Language> {
        let query = &crate::variables::with_placeholders(self.text("query"));
        match self.text("language") {
            "logql" => return Ok(Language::Logql),
            "promql" => return Ok(Language::Promql),
            "traceql" => return Ok(Language::Traceql),
            _ => {}
        }
        if query.contains("__name__") && promql_syntax::parse(query).is_ok() {
            return Ok(Language::Promql);
        }
        let Err(lines) = logql_syntax::parse(query) else { return Ok(Language::Logql) };
        let Err(metrics) = promql_syntax::parse(query) else { return Ok(Language::Promql) };
        let Err(traces) = traceql_syntax::parse(query) else { return Ok(Language::Traceql) };
        Err(ToolError::invalid(format!(
            "the query is valid in no language.\nAs LogQL: {lines}\nAs PromQL: {metrics}\nAs TraceQL: {traces}"
        )))
    }

    /// Adds a note that tells the caller what the response lacks, or what to try next.
    pub fn note(&self, text: impl AsRef<str>) {
        add_text(&self.notes, NOTES_MAX, text.as_ref());
    }

    /// Tells the caller the `notes` of an answer of the API.
    pub fn pass_on_notes(&self, answer: &Value) {
        items(&answer["notes"]).iter().for_each(|note| self.note(text_of(note)));
    }

    /// Cuts `list` to `limit` items, with a note.
    pub fn keep<T>(&self, list: &mut Vec<T>, limit: usize, what: &str) {
        if list.len() > limit {
            self.note(format!("{limit} of {} {what} are shown", list.len()));
            list.truncate(limit);
        }
    }

    /// The sentence that tells a model that data may be missing; `None` if all answers were complete.
    pub fn incompleteness(&self) -> Option<String> {
        let reasons = self.missing.lock().ok().filter(|reasons| !reasons.is_empty())?.join("; ");
        Some(format!("Data may be missing, so counts may be too low and absence proves nothing: {reasons}"))
    }

    pub fn into_notes(self) -> Vec<String> {
        self.notes.into_inner().unwrap_or_default()
    }

    /// Queries the API. Its warnings and infos become notes, except for those about missing data.
    pub async fn get(&self, path: &str, params: &[(&str, String)]) -> ToolResult {
        let ApiAnswer { json, missing } = self.api.get(path, params).await?;
        missing.iter().for_each(|reason| add_text(&self.missing, REASONS_MAX, reason));
        let warnings = items(&json["warnings"]).iter().chain(items(&json["infos"])).map(text_of);
        warnings.filter(|text| !missing.iter().any(|reason| reason == text)).for_each(|text| self.note(text));
        Ok(json)
    }

    /// Queries the API for `range`.
    pub async fn get_in(&self, path: &str, range: TimeRange, params: &[(&str, String)]) -> ToolResult {
        let lookback = self.api.lookback();
        let is_cut = !lookback.is_zero() && range.start_ns < self.now_ns.saturating_sub(lookback.ns());
        // The APIs of Loki, Prometheus and Tempo cut the range without a warning.
        if is_cut && !path.starts_with("/trefoil/") {
            self.note(format!("Data older than max_query_lookback ({lookback}) was not read."));
        }
        let times = [("start", rfc3339(range.start_ns)), ("end", rfc3339(range.end_ns))];
        self.get(path, &[params, &times].concat()).await
    }

    /// Handles the `result` of an optional part of an answer: an error becomes a note and a default value. Errors of
    /// authorization and rate limits still fail the whole call.
    pub fn part<T: Default>(&self, what: &str, result: ToolResult<T>) -> ToolResult<T> {
        match result {
            Err(error) if !matches!(error.status, 401 | 403 | 429) => {
                self.note(format!("{what} could not be read: {}", error.text));
                Ok(T::default())
            }
            result => result,
        }
    }
}

/// Adds `text`, truncated, to `texts`, unless it is a duplicate or `texts` already has `count_max` entries.
fn add_text(texts: &Mutex<Vec<String>>, count_max: usize, text: &str) {
    let text = cut(text, NOTE_CHARS_MAX);
    if let Ok(mut texts) = texts.lock()
        && texts.len() < count_max
        && !texts.contains(&text)
    {
        texts.push(text);
    }
}
