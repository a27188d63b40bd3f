//! Computes the next run of a CronJob, by the rules of the Kubernetes controller.
//!
//! `Schedule::parse` turns each of the five cron fields into a bit set. `next_second` then finds the first
//! matching date, and scans its minutes in the schedule's time zone.

use super::metric::{Point, text};
use base::unit::Period;
use jiff::tz::TimeZone;
use jiff::{Timestamp, civil};
use serde_json::Value;

const MONTHS: &str = "jan feb mar apr may jun jul aug sep oct nov dec";
const WEEKDAYS: &str = "sun mon tue wed thu fri sat";
/// The controller stops searching after five years, for example for a schedule on 30 February.
const SEARCH_DAYS: usize = 5 * 366;
/// Marks a field that is `*` or `?`.
const ANY: u64 = 1 << 63;

enum Schedule {
    /// Seconds between runs.
    Every(i64),
    /// One bit for each allowed minute, hour, day, month and weekday.
    Fields([u64; 5], TimeZone),
}

/// Returns the Unix time of the job's next run. There is no point if the job is suspended or has no valid
/// next run.
pub fn next_time(_: &Value, job: &Value) -> Vec<Point> {
    let last = job["status"]["lastScheduleTime"].as_str().or(job["metadata"]["creationTimestamp"].as_str());
    let last = last.filter(|_| job["spec"]["suspend"] != true);
    let next = last.and_then(|last| Schedule::parse(&job["spec"])?.next_second(last.parse().ok()?));
    next.map(|second| Point::new(&[], second as f64)).into_iter().collect()
}

/// Returns a point with the value 1 if the job's schedule cannot be parsed, and otherwise none.
pub fn invalid(_: &Value, job: &Value) -> Vec<Point> {
    Schedule::parse(&job["spec"]).is_none().then(|| Point::new(&[], 1.0)).into_iter().collect()
}

impl Schedule {
    fn parse(spec: &Value) -> Option<Self> {
        let written = text(&spec["schedule"]);
        let (zone, schedule) = match written.strip_prefix("CRON_TZ=").or(written.strip_prefix("TZ=")) {
            Some(rest) => rest.split_once(' ')?,
            None => (spec["timeZone"].as_str().unwrap_or("UTC"), &*written),
        };
        if let Some(period) = schedule.strip_prefix("@every ") {
            return period
                .parse::<Period>()
                .ok()?
                .duration()
                .as_secs()
                .max(1)
                .try_into()
                .ok()
                .map(Self::Every);
        }
        let fields = match schedule.trim() {
            "@yearly" | "@annually" => "0 0 1 1 *",
            "@monthly" => "0 0 1 * *",
            "@weekly" => "0 0 * * 0",
            "@daily" | "@midnight" => "0 0 * * *",
            "@hourly" => "0 * * * *",
            fields => fields,
        };
        let [minute, hour, day, month, weekday] = fields.split_whitespace().collect::<Vec<_>>()[..] else {
            return None;
        };
        let fields = [
            parse_field(minute, 0, 59, "")?,
            parse_field(hour, 0, 23, "")?,
            parse_field(day, 1, 31, "")?,
            parse_field(month, 1, 12, MONTHS)?,
            parse_field(weekday, 0, 6, WEEKDAYS)?,
        ];
        Some(Self::Fields(fields, TimeZone::get(zone).ok()?))
    }

    /// The first run after `last`, in Unix seconds. A local time that daylight saving skips has no run, and a repeated one has two.
    fn next_second(&self, last: Timestamp) -> Option<i64> {
        let ([minutes, hours, days, months, weekdays], zone) = match self {
            Self::Every(seconds) => return last.as_second().checked_add(*seconds),
            Self::Fields(fields, zone) => (*fields, zone),
        };
        let has = |bits: u64, value: i8| (bits >> value) & 1 == 1;
        // As in cron, if both the day of the month and the weekday are restricted, either one may match.
        let is_due = |date: &civil::Date| {
            let day = has(days, date.day());
            let weekday = has(weekdays, date.weekday().to_sunday_zero_offset());
            has(months, date.month())
                && if (days | weekdays) & ANY == 0 { day || weekday } else { day && weekday }
        };
        let dates = std::iter::successors(Some(zone.to_datetime(last).date()), |date| date.tomorrow().ok());
        dates.take(SEARCH_DAYS).filter(is_due).find_map(|date| {
            let start = date.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_second();
            // A day has 25 hours when daylight saving time ends.
            let seconds = (0..25 * 60).map(|minute| start + minute * 60);
            seconds.filter(|second| *second > last.as_second()).find(|second| {
                let local = Timestamp::from_second(*second).map(|time| zone.to_datetime(time));
                local.is_ok_and(|local| {
                    local.date() == date && has(hours, local.hour()) && has(minutes, local.minute())
                })
            })
        })
    }
}

/// Parses a field such as `1-5,*/10` into a set with one bit for each allowed value. `names` lists the names
/// of the values, starting at `min`.
fn parse_field(field: &str, min: usize, max: usize, names: &str) -> Option<u64> {
    let value = |word: &str| {
        let named = names.split_whitespace().position(|name| name.eq_ignore_ascii_case(word));
        named.map(|at| min + at).or(word.parse().ok()).filter(|value| (min..=max).contains(value))
    };
    field.split(',').filter(|part| !part.is_empty()).try_fold(0_u64, |bits, part| {
        let (range, step) = part.split_once('/').unwrap_or((part, "1"));
        let step = step.parse::<usize>().ok().filter(|step| *step > 0)?;
        let is_any = matches!(range, "*" | "?");
        let (first, last) = match range.split_once('-') {
            _ if is_any => (min, max),
            Some((first, last)) => (value(first)?, value(last)?),
            None if part.contains('/') => (value(range)?, max),
            None => (value(range)?, value(range)?),
        };
        let bits = if is_any && step == 1 { bits | ANY } else { bits };
        (first <= last).then(|| (first..=last).step_by(step).fold(bits, |bits, value| bits | (1 << value)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedules_have_the_meaning_of_the_controller() {
        let parse = |schedule: &str| Schedule::parse(&serde_json::json!({"schedule": schedule}));
        for (schedule, expected) in [
            ("* * * * *", "2026-03-28T12:01Z"),
            ("5/20 1-3 * * ?", "2026-03-29T01:05Z"),
            ("0 0 15 * Mon", "2026-03-30T00:00Z"),
            ("0 0 29 * Mon", "2026-03-29T00:00Z"),
            ("0 0 */10 * Mon", "2026-03-30T00:00Z"),
            ("0 0 29 feb *", "2028-02-29T00:00Z"),
            ("0 0 30 2 *", "never"),
            ("@monthly", "2026-04-01T00:00Z"),
            ("@every 1h30m", "2026-03-28T13:30Z"),
            ("TZ=Europe/Berlin 30 2 * * *", "2026-03-30T00:30Z"),
        ] {
            let next = parse(schedule).unwrap().next_second("2026-03-28T12:00Z".parse().unwrap());
            assert_eq!(next, expected.parse().ok().map(Timestamp::as_second), "{schedule}");
        }
        for schedule in ["", "* * * *", "64 * * * *", "*/0 * * * *", "5-1 * * * *", "TZ=None * * * * *"] {
            assert!(parse(schedule).is_none(), "{schedule}");
        }
    }
}
