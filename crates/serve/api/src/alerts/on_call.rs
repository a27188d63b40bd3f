//! `/trefoil/api/v1/on-call`: who is on call, who stands in, and the same as a calendar.

use super::{alertmanager, json_response};
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Tenants;
use ::alertmanager::schedule::{Override, Shift};
use ::alertmanager::tenant::OnCall;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use base::unit::{DAY_NS, SECOND_NS};
use bytes::Bytes;
use http::{StatusCode, header};
use model::time::{parse_rfc3339, rfc3339};
use serde::Deserialize;
use serde_json::{Value, json};

/// Time that a list covers without another range.
const LIST_NS: i64 = 28 * DAY_NS;

/// Time before and after now that a calendar covers.
const CALENDAR_BEFORE_NS: i64 = 30 * DAY_NS;
const CALENDAR_AFTER_NS: i64 = 180 * DAY_NS;

/// Most bytes in a line of a calendar (RFC 5545).
const CALENDAR_LINE_BYTES_MAX: usize = 75;

/// A person who stands in.
#[derive(Deserialize)]
struct OverrideBody {
    person: String,
    start: String,
    end: String,
}

/// `GET /trefoil/api/v1/on-call`: all schedules with their shifts in the next four weeks, or in another range.
pub async fn list(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let now_ns = context.clock().now_ns();
    let (start_ns, end_ns) = match (params.get("start"), params.get("end")) {
        ("", "") => (now_ns, now_ns + LIST_NS),
        _ => {
            let range = params.range(now_ns)?;
            (range.start_ns, range.end_ns)
        }
    };
    let schedules = alertmanager(&context, &tenants).await?.on_call(start_ns, end_ns)?;
    let schedules = schedules.iter().map(|OnCall { name, people, shifts }| {
        json!({"name": name, "people": people, "shifts": shifts.iter().map(shift_json).collect::<Value>()})
    });
    Ok(json_response(&json!({ "schedules": schedules.collect::<Value>() })))
}

fn shift_json(shift: &Shift) -> Value {
    json!({
        "person": shift.person,
        "start": rfc3339(shift.starts_ns),
        "end": rfc3339(shift.ends_ns),
        "cover": shift.override_id,
    })
}

/// `POST /trefoil/api/v1/on-call/{schedule}/covers`: adds an override.
pub async fn add_override(
    State(context): State<Context>,
    tenants: Tenants,
    Path(schedule): Path<String>,
    body: Bytes,
) -> HttpResult {
    let OverrideBody { person, start, end } = serde_json::from_slice(&body)
        .map_err(|error| HttpError::bad_request(format!("cannot read the body as JSON: {error}")))?;
    let (starts_ns, ends_ns) = (parse_rfc3339(&start)?, parse_rfc3339(&end)?);
    let replacement = Override { id: String::new(), schedule, person, starts_ns, ends_ns };
    let id = alertmanager(&context, &tenants).await?.add_override(replacement).await?;
    Ok(json_response(&json!({ "id": id })))
}

/// `DELETE /trefoil/api/v1/on-call/{schedule}/covers/{id}`
pub async fn delete_override(
    State(context): State<Context>,
    tenants: Tenants,
    Path((_, id)): Path<(String, String)>,
) -> HttpResult {
    alertmanager(&context, &tenants).await?.delete_override(&id).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `GET /trefoil/api/v1/on-call/{schedule}/calendar`: the shifts as iCalendar, of one `person` or of all.
pub async fn calendar(
    State(context): State<Context>,
    tenants: Tenants,
    Path(schedule): Path<String>,
    params: Params,
) -> HttpResult {
    let now_ns = context.clock().now_ns();
    let alertmanager = alertmanager(&context, &tenants).await?;
    let schedules = alertmanager.on_call(now_ns - CALENDAR_BEFORE_NS, now_ns + CALENDAR_AFTER_NS)?;
    let found = schedules.iter().find(|found| found.name == schedule);
    let missing = || HttpError::new(StatusCode::NOT_FOUND, format!("there is no schedule {schedule:?}"));
    let text = calendar_text(found.ok_or_else(missing)?, params.get("person"), now_ns);
    Ok(([(header::CONTENT_TYPE, "text/calendar; charset=utf-8")], text).into_response())
}

/// `PUT /trefoil/api/v1/on-call/{schedule}/calendar`: takes the shifts of a calendar in iCalendar.
pub async fn import_calendar(
    State(context): State<Context>,
    tenants: Tenants,
    Path(schedule): Path<String>,
    body: Bytes,
) -> HttpResult {
    let alertmanager = alertmanager(&context, &tenants).await?;
    let shifts = alertmanager.import_calendar(&schedule, &String::from_utf8_lossy(&body)).await?;
    Ok(json_response(&json!({ "shifts": shifts })))
}

fn calendar_text(OnCall { name, shifts, .. }: &OnCall, person: &str, now_ns: i64) -> String {
    // `20260105T090000Z`
    let time = |ns: i64| rfc3339(ns.div_euclid(SECOND_NS) * SECOND_NS).replace(['-', ':'], "");
    let mut lines = vec![
        "BEGIN:VCALENDAR".to_owned(),
        "VERSION:2.0".to_owned(),
        "PRODID:-//Trefoil//On call//EN".to_owned(),
        format!("X-WR-CALNAME:{}", escaped(&format!("On call: {name}"))),
    ];
    for shift in shifts.iter().filter(|shift| person.is_empty() || shift.person == person) {
        let summary = format!("{} is on call for {name}", shift.person);
        lines.extend([
            "BEGIN:VEVENT".to_owned(),
            format!("UID:{}-{}@trefoil", time(shift.starts_ns), escaped(name)),
            format!("DTSTAMP:{}", time(now_ns)),
            format!("DTSTART:{}", time(shift.starts_ns)),
            format!("DTEND:{}", time(shift.ends_ns)),
            format!("SUMMARY:{}", escaped(&summary)),
            "END:VEVENT".to_owned(),
        ]);
    }
    lines.push("END:VCALENDAR".to_owned());
    lines.iter().map(|line| folded(line)).collect()
}

/// A text in a calendar.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' | ';' | ',' => escaped.extend(['\\', c]),
            '\n' => escaped.push_str("\\n"),
            c if c.is_control() => {}
            c => escaped.push(c),
        }
    }
    escaped
}

/// A line with its end. A long one goes on in lines that begin with a space.
fn folded(line: &str) -> String {
    let (mut folded, mut bytes) = (String::with_capacity(line.len() + 2), 0);
    for c in line.chars() {
        if bytes + c.len_utf8() > CALENDAR_LINE_BYTES_MAX {
            folded.push_str("\r\n ");
            bytes = 1;
        }
        folded.push(c);
        bytes += c.len_utf8();
    }
    folded + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shifts_are_events_of_a_calendar() {
        let shift = |person: &str, starts: i64| Shift {
            person: person.to_owned(),
            starts_ns: starts * DAY_NS,
            ends_ns: (starts + 1) * DAY_NS,
            override_id: String::new(),
        };
        let name = "shop, and everything that belongs to it in the north of the country".to_owned();
        let on_call = OnCall { name, people: Vec::new(), shifts: vec![shift("anna", 1), shift("ben", 2)] };
        let text = calendar_text(&on_call, "ben", 0);
        assert_eq!(text.matches("BEGIN:VEVENT").count(), 1);
        assert!(text.contains("DTSTART:19700103T000000Z\r\nDTEND:19700104T000000Z\r\n"), "{text}");
        assert!(text.lines().all(|line| line.len() <= CALENDAR_LINE_BYTES_MAX), "{text}");
        let unfolded = text.replace("\r\n ", "");
        assert!(unfolded.contains("SUMMARY:ben is on call for shop\\, and everything"), "{unfolded}");
        assert_eq!(calendar_text(&on_call, "", 0).matches("BEGIN:VEVENT").count(), 2);
    }
}
