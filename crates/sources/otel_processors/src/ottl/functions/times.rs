//! Functions of times and durations.

use super::function;
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::Value;
use crate::time_layout::{TimeLayout, go_layout, unix_ns};
use base::{Error, Result};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use template::go;

const SECOND_NS: i64 = 1_000_000_000;

pub const FUNCTIONS: &[Function] = &[
    function("Now", "", |_, ctx| Ok(Value::Time(ctx.now_ns))),
    function("Time", "target format location? locale?", parse_time),
    function("FormatTime", "time format", |call, ctx| {
        let time = zoned(call, ctx)?;
        Ok(Value::text(template::format_time(&time, &go_layout(&call.text(1, ctx)?)?)))
    }),
    function("TruncateTime", "time duration", |call, ctx| {
        let time = time(call, ctx)?;
        let unit = call.value(1, ctx)?;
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
        go::parse_duration_ns(&text).map(Value::Duration)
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

fn zoned<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<ZonedDateTime> {
    let time = Timestamp::from_nanosecond(time(call, ctx)?.into());
    time.map(|time| time.to_zoned_datetime(TimeZone::UTC)).map_err(|error| Error::invalid(error.to_string()))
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

fn parse_time<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let text = call.text(0, ctx)?;
    let format = call.text(1, ctx)?;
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
    let time = TimeLayout::strptime(&format)?.parse(&text, &zone);
    let time = time.ok_or_else(|| Error::invalid(format!("Time: {text:?} has not the form {format:?}")))?;
    unix_ns(&time, ctx.now_ns)
        .map(Value::Time)
        .ok_or_else(|| Error::invalid("Time: the year is not between 1678 and 2261"))
}
