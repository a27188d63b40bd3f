//! Rejects limits that are invalid or would have no effect.
//!
//! A `retention_stream` or `downsampling` rule that cannot be applied is an error, because the loss would be
//! permanent. Logs that the rule should keep longer would be deleted after `retention_period`, and
//! downsampled samples cannot be restored.

use crate::effect::RefusedKey;
use crate::tree;
use anyhow::Result;
use base::unit::{DAY_NS, MINUTE_NS, Period};
use config::{Config, Limits};
use limits::{DownsamplingRule, StreamRetention};
use model::{DETECTED_LEVEL, Matcher, Signal};
use serde_json::Value;

/// Shortest period of a rule, as in Loki.
const PERIOD_MIN: Period = Period(DAY_NS);

/// Minimum age at which samples may be downsampled, because rules and alerts read the last day.
const AFTER_MIN: Period = Period(DAY_NS);

/// Shortest interval to which samples are downsampled. A shorter interval would keep most samples.
const INTERVAL_MIN: Period = Period(MINUTE_NS);

/// Checks the rules and policies in `limits`, and converts the end times of ingestion blocks to RFC 3339.
///
/// # Errors
/// A [`RefusedKey`] that names the first invalid rule or time.
pub fn check(limits: &mut Limits) -> Result<()> {
    normalize_time("limits_config.block_ingestion_until", &mut limits.block_ingestion_until)?;
    for (policy, until) in &mut limits.block_ingestion_policy_until {
        normalize_time(&format!("limits_config.block_ingestion_policy_until.{policy}"), until)?;
    }
    crate::policies::check(limits)?;
    check_pins(limits)?;
    (1..)
        .zip(&limits.retention_stream)
        .try_for_each(|(number, rule)| check_stream_retention(number, rule))?;
    aggregation::Rules::new(&limits.label_aggregation, &|text| {
        row_selector::parse_row_selector(Signal::Sample, text)
    })
    .map_err(|error| RefusedKey::error("limits_config.label_aggregation", error.to_string()))?;
    (1..).zip(&limits.downsampling).try_for_each(|(number, rule)| check_downsampling(number, rule))
}

/// Checks that the size-based retention limits take effect, which requires `compactor.retention_enabled`.
///
/// # Errors
/// A [`RefusedKey`] that names the first limit without effect.
pub fn check_retention(config: &Config) -> Result<()> {
    let compactor = &config.compactor;
    let sizes = [
        ("blocks_retention_size", compactor.blocks_retention_size),
        ("logs_retention_size", compactor.logs_retention_size),
        ("traces_retention_size", compactor.traces_retention_size),
        ("retention_free_space", compactor.retention_free_space),
    ];
    match sizes.iter().find(|(_, size)| size.0 > 0 && !compactor.retention_enabled) {
        Some((key, size)) => Err(RefusedKey::error(
            format!("compactor.{key}"),
            format!(
                "it is {size}, but nothing is deleted unless compactor.retention_enabled is true; set that, too"
            ),
        )),
        None => Ok(()),
    }
}

/// Parses the limits in `flags` whose values are maps. Mimir's flags give such a map as a JSON string.
///
/// # Errors
/// A [`RefusedKey`] for a value that is no map.
pub fn parse_maps(flags: &mut Value) -> Result<()> {
    let limits = flags.get_mut("limits_config").and_then(Value::as_object_mut);
    for (name, value) in limits.into_iter().flatten() {
        let key = format!("limits_config.{name}");
        let is_map = || tree::at(&Config::default_keys(), &key) == Some(&tree::empty());
        let Some(text) = value.as_str().filter(|_| is_map()) else { continue };
        *value = match config::yaml::parse(text) {
            Ok(map @ (Value::Object(_) | Value::Null)) => map,
            _ => {
                return Err(RefusedKey::error(
                    key,
                    format!("{text:?} is no map; write it as JSON, such as {{\"name\": 10}}"),
                ));
            }
        };
    }
    Ok(())
}

fn check_pins(limits: &Limits) -> Result<()> {
    let is_on = limits.max_pinned_size_bytes.0 > 0;
    let lookback = limits.max_query_lookback;
    let age = limits.max_pin_age;
    if is_on && age.is_zero() {
        return Err(RefusedKey::error(
            "limits_config.max_pin_age",
            "it is 0, so pins would keep nothing; set an age such as 365d",
        ));
    }
    if is_on && !lookback.is_zero() && lookback < age {
        let reason = format!(
            "it is {lookback}, which hides the data that pins keep for {age}; raise it, set it to 0, or lower max_pin_age"
        );
        return Err(RefusedKey::error("limits_config.max_query_lookback", reason));
    }
    Ok(())
}

fn normalize_time(key: &str, time: &mut String) -> Result<()> {
    *time = rfc3339(time).ok_or_else(|| {
        RefusedKey::error(key, format!("{time:?} is no time; write it as 2026-12-31 or 2026-12-31T12:00:00Z"))
    })?;
    Ok(())
}

/// Converts the time `text` to RFC 3339. Loki also accepts a date, a UTC time without seconds, and 0 for no time.
fn rfc3339(text: &str) -> Option<String> {
    let forms = ["", ":00Z", "T00:00:00Z"].map(|rest| format!("{text}{rest}"));
    match text {
        "" | "0" => Some(String::new()),
        _ => forms.into_iter().find(|form| model::time::parse_rfc3339(form).is_ok()),
    }
}

fn check_stream_retention(number: usize, rule: &StreamRetention) -> Result<()> {
    let refuse = |reason: String| RefusedKey::error("limits_config.retention_stream", reason);
    let StreamRetention { signal, selector: text, period, .. } = rule;
    let signal = Signal::ALL.into_iter().find(|one| one.name() == signal).ok_or_else(|| {
        refuse(format!("the signal of rule {number} is {signal:?}; it must be logs, metrics or traces"))
    })?;
    let selector = row_selector::parse_row_selector(signal, text).map_err(|error| {
        refuse(format!(
            "the selector of rule {number} is {text:?}, which is invalid for {}: {error}",
            signal.name()
        ))
    })?;
    if signal.has_detected_labels() && selector.streams.iter().any(|matcher| matcher.name == DETECTED_LEVEL) {
        return Err(refuse(format!(
            "the selector of rule {number} is {text:?}, but {DETECTED_LEVEL} is no label of a stream; write it behind the braces, as in \
             {{app=\"shop\"}} | {DETECTED_LEVEL}=\"debug\""
        )));
    }
    let names_metrics = |matcher: &Matcher| matcher.name == "__name__" && !matcher.matches_empty();
    let may_lack_signal = match signal {
        // A rule without `signal` applies to logs.
        Signal::Line => true,
        Signal::Sample | Signal::Span => false,
    };
    if may_lack_signal && selector.streams.iter().any(names_metrics) {
        return Err(refuse(format!(
            "the selector of rule {number} is {text:?}, which selects metrics; add `signal: metrics`"
        )));
    }
    if *period < PERIOD_MIN {
        return Err(refuse(format!("the period of rule {number} is {period}; it must be at least 24h")));
    }
    Ok(())
}

fn check_downsampling(number: usize, rule: &DownsamplingRule) -> Result<()> {
    let refuse = |reason: String| Err(RefusedKey::error("limits_config.downsampling", reason));
    let selector = &rule.selector;
    if !selector.is_empty()
        && let Err(error) = row_selector::parse_row_selector(Signal::Sample, selector)
    {
        return refuse(format!("the selector of rule {number} is {selector:?}, which is invalid: {error}"));
    }
    if rule.after < AFTER_MIN {
        return refuse(format!("`after` of rule {number} is {}; it must be at least 24h", rule.after));
    }
    if rule.interval < INTERVAL_MIN || rule.interval > rule.after {
        return refuse(format!(
            "the interval of rule {number} is {}; it must be at least 1m and at most `after`",
            rule.interval
        ));
    }
    Ok(())
}
