//! Request parameters, from the form body and from the URL. If a name is repeated, its first value counts, and the form comes before the
//! URL.

pub mod form;
pub mod prometheus;
mod summary;
mod time;

pub use summary::ParamsSummary;
pub(crate) use time::float_or_duration_ns;
pub use time::{duration_ns, integer, timestamp_ns};

use crate::error::{HttpError, HttpResult};
use crate::long_query::query_of;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use base::unit::{HOUR_NS, SECOND_NS};
use http::{HeaderMap, Method, header};
use model::{Direction, TimeRange};

/// Largest form in a body, in bytes; the limit of Go's server.
const FORM_BYTES_MAX: usize = 10 << 20;

/// Default length of a query's range, used when both `start` and `since` are missing.
const SINCE_DEFAULT_NS: i64 = HOUR_NS;

/// Default of `limit`.
const LIMIT_DEFAULT: usize = 100;

/// Maximum number of steps of a range query.
const STEPS_MAX: i64 = 11_000;

/// Number of steps in a range query that has no `step` parameter.
const STEPS_DEFAULT: i64 = 250;

/// Names and values in order of precedence.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Params {
    pairs: Vec<(String, String)>,
}

impl Params {
    /// Parses the query string of a URL.
    ///
    /// # Errors
    /// 400 with Go's text for an invalid escape.
    pub fn parse(query: &str) -> HttpResult<Self> {
        let mut pairs = Vec::new();
        form::decode(query.as_bytes(), &mut pairs)?;
        Ok(Self { pairs })
    }

    /// The first value of `name`; `""` without one, as in Go's `Form.Get`.
    pub fn get(&self, name: &str) -> &str {
        self.pairs.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// All values of `name`.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The range from `start` to `end`. Without `end` it ends at `now_ns`. The end may lie before the start:
    /// endpoints reject that with different texts.
    ///
    /// # Errors
    /// 400 for an invalid time or duration.
    pub fn range(&self, now_ns: i64) -> HttpResult<TimeRange> {
        let invalid = |name: &str, error: base::Error| {
            HttpError::bad_request(format!("could not parse '{name}' parameter: {error}"))
        };
        let since_ns = match self.get("since") {
            "" => SINCE_DEFAULT_NS,
            text => duration_ns(text).map_err(|error| invalid("since", error))?,
        };
        let end_ns = timestamp_ns(self.get("end"), now_ns).map_err(|error| invalid("end", error))?;
        let start_default_ns = end_ns.min(now_ns).saturating_sub(since_ns);
        let start_ns =
            timestamp_ns(self.get("start"), start_default_ns).map_err(|error| invalid("start", error))?;
        Ok(TimeRange::new(start_ns, end_ns))
    }

    /// Like [`Params::range`], but rejects an end before the start.
    ///
    /// # Errors
    /// Also 400 for such a range.
    pub fn forward_range(&self, now_ns: i64) -> HttpResult<TimeRange> {
        let range = self.range(now_ns)?;
        if range.end_ns < range.start_ns {
            return Err(HttpError::bad_request("end timestamp must not be before or equal to start time"));
        }
        Ok(range)
    }

    /// The parameter `time` in Unix nanoseconds; `now_ns` without one.
    ///
    /// # Errors
    /// 400 for an invalid time.
    pub fn time_ns(&self, now_ns: i64) -> HttpResult<i64> {
        Ok(timestamp_ns(self.get("time"), now_ns)?)
    }

    /// The parameter `name`, a positive whole number; `default` without one.
    ///
    /// # Errors
    /// 400 for any other value.
    pub fn count(&self, name: &str, default: usize) -> HttpResult<usize> {
        let text = self.get(name);
        if text.is_empty() {
            return Ok(default);
        }
        let count = integer("Atoi", text)?;
        match usize::try_from(count) {
            Ok(count) if count > 0 => Ok(count),
            _ => Err(HttpError::bad_request("limit must be a positive value")),
        }
    }

    /// The parameter `limit`.
    ///
    /// # Errors
    /// 400 unless it is a positive whole number.
    pub fn limit(&self) -> HttpResult<usize> {
        self.count("limit", LIMIT_DEFAULT)
    }

    /// The parameter `direction`.
    ///
    /// # Errors
    /// 400 for an unknown direction.
    pub fn direction(&self) -> HttpResult<Direction> {
        match self.get("direction").to_ascii_uppercase().as_str() {
            "" | "BACKWARD" => Ok(Direction::Backward),
            "FORWARD" => Ok(Direction::Forward),
            _ => Err(HttpError::bad_request(format!("invalid direction '{}'", self.get("direction")))),
        }
    }

    /// Returns the `step` parameter in nanoseconds. The default is 1/250 of `range`, and at least one second.
    ///
    /// # Errors
    /// 400 for an invalid duration, or one that is not positive.
    pub fn step_ns(&self, range: TimeRange) -> HttpResult<i64> {
        let step_ns = match self.get("step") {
            "" => (range.length_ns() / SECOND_NS / STEPS_DEFAULT).max(1) * SECOND_NS,
            text => float_or_duration_ns(text)?,
        };
        if step_ns <= 0 {
            let text =
                "zero or negative query resolution step widths are not accepted. Try a positive integer";
            return Err(HttpError::bad_request(text));
        }
        Ok(step_ns)
    }

    /// Returns the `interval` parameter in nanoseconds: the minimum time between two returned log lines.
    ///
    /// # Errors
    /// 400 for an invalid or negative duration.
    pub fn interval_ns(&self) -> HttpResult<i64> {
        let interval_ns = match self.get("interval") {
            "" => 0,
            text => float_or_duration_ns(text)?,
        };
        if interval_ns < 0 {
            return Err(HttpError::bad_request("interval must be >= 0"));
        }
        Ok(interval_ns)
    }
}

/// Rejects range queries with more steps than a graph can show.
///
/// # Errors
/// 400 for more than 11,000 steps.
pub fn check_steps(range: TimeRange, step_ns: i64) -> HttpResult<()> {
    if range.length_ns() / step_ns > STEPS_MAX {
        return Err(HttpError::bad_request(
            "exceeded maximum resolution of 11,000 points per time series. \
             Try increasing the value of the step parameter",
        ));
    }
    Ok(())
}

/// Whether `headers` declare a form as the body.
pub fn is_form(headers: &HeaderMap) -> bool {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = content_type.and_then(|value| value.split(';').next()).unwrap_or("").trim();
    media_type.eq_ignore_ascii_case("application/x-www-form-urlencoded")
}

/// Whether the body of `request` is a form with parameters.
fn has_form(request: &Request) -> bool {
    let method = request.method();
    (method == Method::POST || method == Method::PUT || method == Method::PATCH) && is_form(request.headers())
}

async fn read_form(body: Body) -> HttpResult<bytes::Bytes> {
    let read = axum::body::to_bytes(body, FORM_BYTES_MAX).await;
    read.map_err(|error| HttpError::bad_request(format!("cannot read the form in the body: {error}")))
}

impl<S: Send + Sync> FromRequest<S> for Params {
    type Rejection = HttpError;

    async fn from_request(request: Request, _state: &S) -> Result<Self, HttpError> {
        let mut pairs = Vec::new();
        let query = query_of(request.uri(), request.headers()).to_vec();
        let summary = request.extensions().get::<ParamsSummary>().cloned();
        if has_form(&request) {
            let body = read_form(request.into_body()).await?;
            form::decode(&body, &mut pairs)?;
        }
        form::decode(&query, &mut pairs)?;
        if let Some(summary) = summary {
            summary.record(&pairs);
        }
        Ok(Self { pairs })
    }
}

#[cfg(test)]
mod tests;
