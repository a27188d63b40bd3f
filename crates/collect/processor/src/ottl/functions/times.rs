//! Functions of times and durations.

use super::function;
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::Value;
use base::{Error, Result};
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use template::go;

const SECOND_NS: i64 = 1_000_000_000;

/// Directives of a layout, as Go writes them. Fractions of a second stand behind a point there, too.
const DIRECTIVES: &[(char, &str)] = &[
    ('Y', "2006"),
    ('y', "06"),
    ('m', "01"),
    ('o', "_1"),
    ('q', "1"),
    ('b', "Jan"),
    ('h', "Jan"),
    ('B', "January"),
    ('d', "02"),
    ('e', "_2"),
    ('g', "2"),
    ('a', "Mon"),
    ('A', "Monday"),
    ('H', "15"),
    ('I', "03"),
    ('l', "3"),
    ('p', "PM"),
    ('P', "pm"),
    ('M', "04"),
    ('S', "05"),
    ('L', "000"),
    ('f', "000000"),
    ('s', "000000000"),
    ('z', "-0700"),
    ('Z', "MST"),
    ('i', "-07"),
    ('j', "-07:00"),
    ('k', "-07:00:00"),
    ('w', "-070000"),
    ('D', "01/02/06"),
    ('x', "01/02/06"),
    ('F', "2006-01-02"),
    ('T', "15:04:05"),
    ('X', "15:04:05"),
    ('r', "03:04:05 pm"),
    ('R', "15:04"),
    ('n', "\n"),
    ('t', "\t"),
    ('%', "%"),
    ('c', "Mon Jan 02 15:04:05 2006"),
];

pub const FUNCTIONS: &[Function] = &[
    function("Now", "", |_, ctx| Ok(Value::Time(ctx.now_ns))),
    function("Time", "target format location? locale?", parse_time),
    function("FormatTime", "time format", |call, ctx| {
        let time = zoned(call, ctx)?;
        Ok(Value::text(template::format_time(&time, &layout(&call.text(1, ctx)?)?)))
    }),
    function("TruncateTime", "time duration", |call, ctx| {
        let (time, unit) = (time(call, ctx)?, call.value(1, ctx)?);
        match unit {
            Value::Duration(unit) if unit > 0 => Ok(Value::Time(time - time.rem_euclid(unit))),
            other => {
                Err(Error::invalid(format!("TruncateTime: a duration is needed, not {}", other.type_name())))
            }
        }
    }),
    function("Unix", "seconds nanoseconds?", |call, ctx| {
        let rest = if call.has(1) { call.int(1, ctx)? } else { 0 };
        Ok(Value::Time(call.int(0, ctx)?.wrapping_mul(SECOND_NS).wrapping_add(rest)))
    }),
    function("UnixNano", "value", |call, ctx| Ok(Value::int(time(call, ctx)?))),
    function("UnixMicro", "value", |call, ctx| Ok(Value::int(time(call, ctx)?.div_euclid(1_000)))),
    function("UnixMilli", "value", |call, ctx| Ok(Value::int(time(call, ctx)?.div_euclid(1_000_000)))),
    function("UnixSeconds", "value", |call, ctx| Ok(Value::int(time(call, ctx)?.div_euclid(SECOND_NS)))),
    function("Year", "value", |call, ctx| Ok(Value::int(zoned(call, ctx)?.year().into()))),
    function("Month", "value", |call, ctx| Ok(Value::int(zoned(call, ctx)?.month().into()))),
    function("Day", "value", |call, ctx| Ok(Value::int(zoned(call, ctx)?.day().into()))),
    function("Hour", "value", |call, ctx| Ok(Value::int(zoned(call, ctx)?.hour().into()))),
    function("Minute", "value", |call, ctx| Ok(Value::int(zoned(call, ctx)?.minute().into()))),
    function("Second", "value", |call, ctx| Ok(Value::int(zoned(call, ctx)?.second().into()))),
    function("Nanosecond", "value", |call, ctx| Ok(Value::int(time(call, ctx)?.rem_euclid(SECOND_NS)))),
    function("Weekday", "value", |call, ctx| {
        Ok(Value::int(zoned(call, ctx)?.weekday().to_sunday_zero_offset().into()))
    }),
    function("Duration", "duration", |call, ctx| {
        let text = call.text(0, ctx)?.replace(' ', "");
        go::parse_duration(&text).map(Value::Duration)
    }),
    function("Nanoseconds", "value", |call, ctx| Ok(Value::int(duration(call, ctx)?))),
    function("Microseconds", "value", |call, ctx| Ok(Value::int(duration(call, ctx)? / 1_000))),
    function("Milliseconds", "value", |call, ctx| Ok(Value::int(duration(call, ctx)? / 1_000_000))),
    function("Seconds", "value", |call, ctx| Ok(Value::float(go::seconds(duration(call, ctx)?)))),
    function("Minutes", "value", |call, ctx| Ok(Value::float(go::seconds(duration(call, ctx)?) / 60.0))),
    function("Hours", "value", |call, ctx| Ok(Value::float(go::seconds(duration(call, ctx)?) / 3600.0))),
];

fn time<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<i64> {
    match call.value(0, ctx)? {
        Value::Time(ns) => Ok(ns),
        other => Err(Error::invalid(format!(
            "{}: a time is needed, not {}",
            call.function.name,
            other.type_name()
        ))),
    }
}

fn zoned<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Zoned> {
    let time = Timestamp::from_nanosecond(time(call, ctx)?.into());
    time.map(|time| time.to_zoned(TimeZone::UTC)).map_err(|error| Error::invalid(error.to_string()))
}

fn duration<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<i64> {
    match call.value(0, ctx)? {
        Value::Duration(ns) => Ok(ns),
        other => Err(Error::invalid(format!(
            "{}: a duration is needed, not {}",
            call.function.name,
            other.type_name()
        ))),
    }
}

/// The layout of Go for one with directives such as `%Y`.
fn layout(format: &str) -> Result<String> {
    let (mut out, mut letters) = (String::new(), format.chars());
    while let Some(letter) = letters.next() {
        if letter != '%' {
            out.push(letter);
            continue;
        }
        let directive = letters.next().unwrap_or('%');
        let known = DIRECTIVES.iter().find(|(name, _)| *name == directive);
        out.push_str(known.ok_or_else(|| Error::invalid(format!("there is no directive %{directive}")))?.1);
    }
    Ok(out)
}

fn parse_time<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let (text, format) = (call.text(0, ctx)?, call.text(1, ctx)?);
    let zone = match &*call.text_or(2, "", ctx)? {
        "" => TimeZone::UTC,
        name => TimeZone::get(name).map_err(|error| Error::invalid(error.to_string()))?,
    };
    let locale = call.text_or(3, "en", ctx)?;
    if !locale.is_empty() && !locale.starts_with("en") {
        return Err(Error::invalid(format!(
            "Time: the agent reads only English names of months and days, not {locale:?}"
        )));
    }
    let time = template::parse_time(&layout(&format)?, &text, &zone);
    let time = time.ok_or_else(|| Error::invalid(format!("Time: {text:?} has not the form {format:?}")))?;
    i64::try_from(time.timestamp().as_nanosecond())
        .map(Value::Time)
        .map_err(|error| Error::invalid(error.to_string()))
}
