//! Functions on times, and methods of times and durations.

use super::functions::{Function, function, int, text};
use super::layout::{format, parse, zero_time};
use super::value::Type::{self, Any, Duration, Int, Text};
use super::value::Value;
use crate::go;
use base::{Error, Result};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp, ZonedDateTime};
use std::rc::Rc;

const TIME: &[Type] = &[Type::Time];

const RFC3339_NANO: &str = "2006-01-02T15:04:05.999999999Z07:00";

pub(super) const FUNCTIONS: &[Function] = &[
    function("__timestamp__", &[], None, |context, _| Ok(time_value(context.ts_ns))),
    function("now", &[], None, |context, _| Ok(time_value(context.clock.now_ns()))),
    function("unixEpoch", TIME, None, |_, args| number_text(time(args, 0).timestamp().as_second().into())),
    function("unixEpochMillis", TIME, None, |_, args| number_text(unix_ns(args, 0).div_euclid(1_000_000))),
    function("unixEpochNanos", TIME, None, |_, args| number_text(unix_ns(args, 0))),
    function("date", &[Text, Any], None, |context, args| {
        let time = match args.get(1) {
            Some(Value::Time(time)) => time.with_time_zone(TimeZone::UTC),
            Some(Value::Int(seconds) | Value::Int64(seconds)) => time_of_seconds(*seconds),
            _ => utc(context.clock.now_ns()),
        };
        Ok(Value::text(format(&time, text(args, 0))))
    }),
    function("toDate", &[Text, Text], None, |_, args| {
        Ok(parse_time(text(args, 0), text(args, 1), TimeZone::UTC))
    }),
    function("toDateInZone", &[Text, Text, Text], None, |_, args| {
        let zone = time_zone(text(args, 1)).unwrap_or(TimeZone::UTC);
        Ok(parse_time(text(args, 0), text(args, 2), zone))
    }),
    function("unixToTime", &[Text], None, |_, args| unix_to_time(text(args, 0))),
];

/// Methods of `time.Time`. The receiver is `args[0]`, and the declared parameters follow it.
///
/// Go's templates cannot call methods with several results, such as `Date` and `Zone`. The binary encodings
/// are left out.
pub(super) const TIME_METHODS: &[Function] = &[
    function("Year", &[], None, |_, args| Ok(Value::Int(time(args, 0).year().into()))),
    function("Month", &[], None, |_, args| Ok(Value::Month(time(args, 0).month().into()))),
    function("Day", &[], None, |_, args| Ok(Value::Int(time(args, 0).day().into()))),
    function("Hour", &[], None, |_, args| Ok(Value::Int(time(args, 0).hour().into()))),
    function("Minute", &[], None, |_, args| Ok(Value::Int(time(args, 0).minute().into()))),
    function("Second", &[], None, |_, args| Ok(Value::Int(time(args, 0).second().into()))),
    function("Nanosecond", &[], None, |_, args| Ok(Value::Int(time(args, 0).subsec_nanosecond().into()))),
    function("Weekday", &[], None, |_, args| {
        Ok(Value::Weekday(time(args, 0).weekday().to_sunday_zero_offset().into()))
    }),
    function("YearDay", &[], None, |_, args| Ok(Value::Int(time(args, 0).day_of_year().into()))),
    function("Unix", &[], None, |_, args| Ok(Value::Int64(time(args, 0).timestamp().as_second()))),
    function("UnixMilli", &[], None, |_, args| {
        Ok(Value::Int64(unix_ns(args, 0).div_euclid(1_000_000) as i64))
    }),
    function("UnixMicro", &[], None, |_, args| Ok(Value::Int64(unix_ns(args, 0).div_euclid(1_000) as i64))),
    function("UnixNano", &[], None, |_, args| Ok(Value::Int64(unix_ns(args, 0) as i64))),
    function("Format", &[Text], None, |_, args| Ok(Value::text(format(&time(args, 0), text(args, 1))))),
    function("String", &[], None, |_, args| Ok(Value::text(super::layout::default_text(&time(args, 0))))),
    function("IsZero", &[], None, |_, args| {
        Ok(Value::Bool(time(args, 0).timestamp() == zero_time().timestamp()))
    }),
    // Go returns bytes, which are readable only through `printf "%s"`. Returning a string gives the same output there.
    function("MarshalText", &[], None, |_, args| Ok(Value::text(format(&time(args, 0), RFC3339_NANO)))),
    function("MarshalJSON", &[], None, |_, args| {
        Ok(Value::text(go::quote(&format(&time(args, 0), RFC3339_NANO))))
    }),
    function("GoString", &[], None, |_, args| Ok(Value::text(go_syntax(&time(args, 0))))),
    function("IsDST", &[], None, |_, args| {
        let time = time(args, 0);
        Ok(Value::Bool(time.time_zone().to_offset_info(time.timestamp()).dst().is_dst()))
    }),
    function("Location", &[], None, |_, args| Ok(Value::Location(time(args, 0).time_zone().clone()))),
    function("UTC", &[], None, |_, args| Ok(in_zone(args, TimeZone::UTC))),
    function("Local", &[], None, |_, args| Ok(in_zone(args, TimeZone::system()))),
    function("In", &[Type::Location], None, |_, args| match args.get(1) {
        Some(Value::Location(zone)) => Ok(in_zone(args, zone.clone())),
        _ => Ok(Value::Nil),
    }),
    function("Add", &[Duration], None, |_, args| {
        let time = time(args, 0);
        let result = time.checked_add(SignedDuration::from_nanos(int(args, 1))).unwrap_or(time);
        Ok(Value::Time(Rc::new(result)))
    }),
    function("AddDate", &[Int, Int, Int], None, |_, args| {
        let time = time(args, 0);
        let result = add_date(&time, int(args, 1), int(args, 2), int(args, 3)).unwrap_or(time);
        Ok(Value::Time(Rc::new(result)))
    }),
    function("Sub", TIME, None, |_, args| Ok(saturated_duration(unix_ns(args, 0) - unix_ns(args, 1)))),
    function("Before", TIME, None, |_, args| Ok(Value::Bool(unix_ns(args, 0) < unix_ns(args, 1)))),
    function("After", TIME, None, |_, args| Ok(Value::Bool(unix_ns(args, 0) > unix_ns(args, 1)))),
    function("Equal", TIME, None, |_, args| Ok(Value::Bool(unix_ns(args, 0) == unix_ns(args, 1)))),
    function("Compare", TIME, None, |_, args| {
        Ok(Value::Int((unix_ns(args, 0) - unix_ns(args, 1)).signum() as i64))
    }),
    function("Truncate", &[Duration], None, |_, args| Ok(aligned_time(args, truncated))),
    function("Round", &[Duration], None, |_, args| Ok(aligned_time(args, rounded))),
];

/// Methods of `time.Duration`.
pub(super) const DURATION_METHODS: &[Function] = &[
    function("Seconds", &[], None, |_, args| Ok(Value::Float(go::seconds(int(args, 0))))),
    function("Minutes", &[], None, |_, args| Ok(Value::Float(int(args, 0) as f64 / 60e9))),
    function("Hours", &[], None, |_, args| Ok(Value::Float(int(args, 0) as f64 / 3600e9))),
    function("Milliseconds", &[], None, |_, args| Ok(Value::Int64(int(args, 0) / 1_000_000))),
    function("Microseconds", &[], None, |_, args| Ok(Value::Int64(int(args, 0) / 1_000))),
    function("Nanoseconds", &[], None, |_, args| Ok(Value::Int64(int(args, 0)))),
    function("Abs", &[], None, |_, args| Ok(Value::Duration(int(args, 0).saturating_abs()))),
    function("Truncate", &[Duration], None, |_, args| Ok(aligned_duration(args, truncated))),
    function("Round", &[Duration], None, |_, args| Ok(aligned_duration(args, rounded))),
    STRING,
];

/// Methods of `time.Month`, `time.Weekday` and `*time.Location`.
pub(super) const NAME_METHODS: &[Function] = &[STRING];

const STRING: Function = function("String", &[], None, |_, args| {
    Ok(Value::text(args.first().map(Value::to_text).unwrap_or_default()))
});

fn utc(ns: i64) -> ZonedDateTime {
    Timestamp::from_nanosecond(ns.into()).unwrap_or_default().to_zoned_datetime(TimeZone::UTC)
}

/// The time `ns` in Unix nanoseconds, in UTC.
pub fn time_value<'a>(ns: i64) -> Value<'a> {
    Value::Time(Rc::new(utc(ns)))
}

/// Returns Go's zero time, which means that a time is unknown.
pub fn zero_time_value<'a>() -> Value<'a> {
    Value::Time(Rc::new(zero_time()))
}

fn time_of_seconds(seconds: i64) -> ZonedDateTime {
    Timestamp::from_second(seconds).map_or_else(|_| zero_time(), |time| time.to_zoned_datetime(TimeZone::UTC))
}

fn time(args: &[Value<'_>], at: usize) -> ZonedDateTime {
    match args.get(at) {
        Some(Value::Time(time)) => (**time).clone(),
        _ => zero_time(),
    }
}

/// Finds a time zone by its name, as Go's `time.LoadLocation` does.
pub fn time_zone(name: &str) -> Option<TimeZone> {
    match name {
        "" => Some(TimeZone::UTC),
        "Local" => Some(TimeZone::system()),
        name => TimeZone::get(name).ok(),
    }
}

fn in_zone<'a>(args: &[Value<'a>], zone: TimeZone) -> Value<'a> {
    Value::Time(Rc::new(time(args, 0).with_time_zone(zone)))
}

/// Formats `time` as the Go expression that creates it, such as `time.Date(2024, time.March, 5, 0, 0, 0, 0,
/// time.UTC)`.
fn go_syntax(time: &ZonedDateTime) -> String {
    let zone = match time.time_zone().iana_name().unwrap_or_default() {
        "UTC" => "time.UTC".to_owned(),
        name => format!("time.Location({})", go::quote(name)),
    };
    let year = time.year();
    let month_and_day = format(time, "January, 2");
    let clock =
        format!("{}, {}, {}, {}", time.hour(), time.minute(), time.second(), time.subsec_nanosecond());
    format!("time.Date({year}, time.{month_and_day}, {clock}, {zone})")
}

/// Adds to the date. As in Go, days beyond the end of a month count into the next: a month after 31 January is in March.
fn add_date(time: &ZonedDateTime, years: i64, months: i64, days: i64) -> Option<ZonedDateTime> {
    let months = Span::new().try_months(years.checked_mul(12)?.checked_add(months)?).ok()?;
    let days = Span::new().try_days(days.checked_add(i64::from(time.day()) - 1)?).ok()?;
    let date = time.date().first_of_month().checked_add(months).ok()?.checked_add(days).ok()?;
    date.to_datetime(time.time()).to_zoned_datetime(time.time_zone().clone()).ok()
}

/// A function that rounds or truncates nanoseconds to a multiple of a unit. If the unit is not positive, it changes nothing.
type Alignment = fn(i128, i128) -> i128;

fn truncated(ns: i128, unit_ns: i128) -> i128 {
    if unit_ns > 0 { ns - ns.rem_euclid(unit_ns) } else { ns }
}

fn rounded(ns: i128, unit_ns: i128) -> i128 {
    truncated(ns + unit_ns.max(0) / 2, unit_ns)
}

/// Rounds or truncates a time, measured from Go's zero time, so that the time zone makes no difference.
fn aligned_time<'a>(args: &[Value<'a>], align: Alignment) -> Value<'a> {
    let time = time(args, 0);
    let ns = unix_ns(args, 0) - unix_ns_of(&zero_time());
    let change_ns = align(ns, int(args, 1).into()) - ns;
    Value::Time(Rc::new(time.checked_add(SignedDuration::from_nanos(change_ns as i64)).unwrap_or(time)))
}

/// Aligns the magnitude of a duration, and keeps its sign.
fn aligned_duration<'a>(args: &[Value<'a>], align: Alignment) -> Value<'a> {
    let ns = i128::from(int(args, 0));
    saturated_duration(ns.signum() * align(ns.abs(), int(args, 1).into()))
}

fn saturated_duration<'a>(ns: i128) -> Value<'a> {
    Value::Duration(i64::try_from(ns).unwrap_or(if ns < 0 { i64::MIN } else { i64::MAX }))
}

fn unix_ns_of(time: &ZonedDateTime) -> i128 {
    time.timestamp().as_nanosecond()
}

fn unix_ns(args: &[Value<'_>], at: usize) -> i128 {
    unix_ns_of(&time(args, at))
}

fn number_text<'a>(number: i128) -> Result<Value<'a>> {
    Ok(Value::text(number.to_string()))
}

/// Parses a time. The result for an invalid text is the zero time.
fn parse_time<'a>(layout: &str, text: &str, zone: TimeZone) -> Value<'a> {
    Value::Time(Rc::new(parse(layout, text, &zone).unwrap_or_else(zero_time)))
}

/// Converts a Unix time. The number of digits determines its unit: days, seconds, milliseconds, microseconds or
/// nanoseconds.
fn unix_to_time<'a>(text: &str) -> Result<Value<'a>> {
    let error = |cause: &str| Error::invalid(format!("unable to parse time '{text}': {cause}"));
    let number = go::parse_int(text, 10).map_err(|cause| error(cause.message()))?;
    let unit_ns: i128 = match text.len() {
        5 => 86_400_000_000_000,
        10 => 1_000_000_000,
        13 => 1_000_000,
        16 => 1_000,
        19 => 1,
        // Loki formats a nil error here, and this reproduces its output.
        _ => return Err(error("%!w(<nil>)")),
    };
    let time = Timestamp::from_nanosecond(i128::from(number) * unit_ns).unwrap_or_default();
    Ok(Value::Time(Rc::new(time.to_zoned_datetime(TimeZone::UTC))))
}
