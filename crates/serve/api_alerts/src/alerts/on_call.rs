//! `/trefoil/api/v1/on-call`: on-call schedules with their overrides, also as calendars.

use super::{alertmanager, json_response, parse_body, write_json};
use ::alertmanager::schedule::{Override, Shift};
use ::alertmanager::tenant::{Alertmanager, OnCall, OnCallList, ReceiverAccess};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::{ListReply, WritePart};
use api_common::ownership::policy_of;
use api_common::params::Params;
use api_common::tenant::Tenants;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use base::unit::{DAY_NS, SECOND_NS};
use bytes::Bytes;
use http::StatusCode;
use model::time::{parse_rfc3339, rfc3339};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Default length of the time range for which shifts are listed.
const LIST_NS: i64 = 28 * DAY_NS;

/// Time before and after now that a calendar covers.
const CALENDAR_BEFORE_NS: i64 = 30 * DAY_NS;
const CALENDAR_AFTER_NS: i64 = 180 * DAY_NS;

/// Maximum number of bytes in a line of a calendar (RFC 5545).
const CALENDAR_LINE_BYTES_MAX: usize = 75;

/// An override of a schedule.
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
    let schedules =
        alertmanager(&context, &tenants).await?.on_call(start_ns, end_ns, policy_of(&tenants)?)?;
    let reply = ListReply::new(&context, tenants.single()?, schedules.memory_bytes())?;
    reply.parts("application/json", list_parts(schedules)).await
}

#[derive(Serialize)]
struct ShiftJson<'a> {
    cover: &'a str,
    end: String,
    person: &'a str,
    start: String,
}

/// Writes `{"schedules":[{"name":…,"people":[…],"shifts":[…]},…]}`, one shift at a time.
fn list_parts(mut schedules: OnCallList) -> WritePart {
    // The remaining shifts of the schedule being written; `None` before the first schedule.
    let mut open: Option<std::iter::Enumerate<std::vec::IntoIter<Shift>>> = None;
    Box::new(move |buffer| {
        if let Some((at, shift)) = open.as_mut().and_then(Iterator::next) {
            buffer.extend_from_slice(if at > 0 { b"," } else { b"" });
            let start = rfc3339(shift.starts_ns);
            let end = rfc3339(shift.ends_ns);
            write_json(buffer, &ShiftJson { cover: &shift.override_id, end, person: &shift.person, start })?;
            return Ok(true);
        }
        buffer.extend_from_slice(if open.is_some() { b"]}" } else { br#"{"schedules":["# });
        let Some(OnCall { name, people, shifts, is_truncated }) = schedules.next() else {
            buffer.extend_from_slice(b"]}");
            return Ok(false);
        };
        buffer.extend_from_slice(if open.is_some() { br#",{"name":"# } else { br#"{"name":"# });
        write_json(buffer, &name)?;
        buffer.extend_from_slice(br#","people":"#);
        write_json(buffer, &people)?;
        buffer.extend_from_slice(if is_truncated {
            br#","truncated":true,"shifts":["#
        } else {
            br#","shifts":["#
        });
        open = Some(shifts.into_iter().enumerate());
        Ok(true)
    })
}

/// The Alertmanager for a request that changes the shifts of `schedule`.
///
/// # Errors
/// 403 if that could redirect alerts beyond the caller's policy.
async fn for_change(context: &Context, tenants: &Tenants, schedule: &str) -> HttpResult<Arc<Alertmanager>> {
    let alertmanager = alertmanager(context, tenants).await?;
    if !ReceiverAccess::new(&alertmanager.setup(), policy_of(tenants)?).may_change(schedule) {
        let text = format!(
            "{schedule:?} is not a schedule whose alerts are all within your access policy; ask an admin"
        );
        return Err(HttpError::new(StatusCode::FORBIDDEN, text));
    }
    Ok(alertmanager)
}

/// Checks that the caller may put `person` on call. `None` stands for the people of a calendar, who can be any receivers.
///
/// # Errors
/// 403 if a caller with hidden fields would add a receiver to the schedule, because messages are not masked.
fn check_person(
    alertmanager: &Alertmanager,
    tenants: &Tenants,
    schedule: &str,
    person: Option<&String>,
) -> HttpResult<()> {
    let setup = alertmanager.setup();
    let Some(found) = setup.config.schedules.get(schedule) else { return Ok(()) };
    if policy_of(tenants)?.hidden().is_empty() || person.is_some_and(|person| found.people.contains(person)) {
        return Ok(());
    }
    let text = format!(
        "notifications show the fields that are hidden from you, so you can only add overrides for the people of the \
         schedule {schedule:?}; ask an admin"
    );
    Err(HttpError::new(StatusCode::FORBIDDEN, text))
}

/// `POST /trefoil/api/v1/on-call/{schedule}/overrides`: adds an override.
pub async fn add_override(
    State(context): State<Context>,
    tenants: Tenants,
    Path(schedule): Path<String>,
    body: Bytes,
) -> HttpResult {
    let OverrideBody { person, start, end } = parse_body(&body)?;
    let starts_ns = parse_rfc3339(&start)?;
    let ends_ns = parse_rfc3339(&end)?;
    let alertmanager = for_change(&context, &tenants, &schedule).await?;
    check_person(&alertmanager, &tenants, &schedule, Some(&person))?;
    let replacement = Override { id: String::new(), schedule, person, starts_ns, ends_ns, level: None };
    let id = alertmanager.add_override(replacement).await?;
    Ok(json_response(&json!({ "id": id })))
}

/// `DELETE /trefoil/api/v1/on-call/{schedule}/overrides/{id}`
pub async fn delete_override(
    State(context): State<Context>,
    tenants: Tenants,
    Path((schedule, id)): Path<(String, String)>,
) -> HttpResult {
    let alertmanager = for_change(&context, &tenants, &schedule).await?;
    if tenants.is_restricted() && !alertmanager.has_override(&schedule, &id) {
        return Err(HttpError::new(
            StatusCode::NOT_FOUND,
            format!("the schedule {schedule:?} has no override {id:?}"),
        ));
    }
    alertmanager.delete_override(&id).await?;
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
    let mut schedules = alertmanager.on_call(
        now_ns - CALENDAR_BEFORE_NS,
        now_ns + CALENDAR_AFTER_NS,
        policy_of(&tenants)?,
    )?;
    let reply = ListReply::new(&context, tenants.single()?, schedules.memory_bytes())?;
    let found = base::task::run_blocking(move || schedules.schedule(&schedule)).await?;
    reply.parts("text/calendar; charset=utf-8", calendar_parts(found, params.get("person"), now_ns)).await
}

/// `PUT /trefoil/api/v1/on-call/{schedule}/calendar`: takes the shifts of a calendar in iCalendar.
pub async fn import_calendar(
    State(context): State<Context>,
    tenants: Tenants,
    Path(schedule): Path<String>,
    body: Bytes,
) -> HttpResult {
    let alertmanager = for_change(&context, &tenants, &schedule).await?;
    check_person(&alertmanager, &tenants, &schedule, None)?;
    let shifts = alertmanager.import_calendar(&schedule, &body).await?;
    Ok(json_response(&json!({ "shifts": shifts })))
}

/// Writes the shifts of `person`, or of all, as iCalendar, one event at a time.
fn calendar_parts(
    OnCall { name, mut shifts, is_truncated, .. }: OnCall,
    person: &str,
    now_ns: i64,
) -> WritePart {
    // `20260105T090000Z`
    let time = |ns: i64| rfc3339(ns.div_euclid(SECOND_NS) * SECOND_NS).replace(['-', ':'], "");
    let mut head = vec![
        "BEGIN:VCALENDAR".to_owned(),
        "VERSION:2.0".to_owned(),
        "PRODID:-//Trefoil//On call//EN".to_owned(),
        format!("X-WR-CALNAME:{}", escaped(&format!("On call: {name}"))),
    ];
    head.extend(
        is_truncated
            .then(|| "X-WR-CALDESC:The schedule has too many turns. Later ones are left out.".to_owned()),
    );
    shifts.retain(|shift| person.is_empty() || *shift.person == *person);
    let events = shifts.into_iter().map(move |shift| {
        vec![
            "BEGIN:VEVENT".to_owned(),
            // Several overrides can begin at once.
            format!("UID:{}-{}{}@trefoil", time(shift.starts_ns), escaped(&name), shift.override_id),
            format!("DTSTAMP:{}", time(now_ns)),
            format!("DTSTART:{}", time(shift.starts_ns)),
            format!("DTEND:{}", time(shift.ends_ns)),
            format!("SUMMARY:{}", escaped(&format!("{} is on call for {name}", shift.person))),
            "END:VEVENT".to_owned(),
        ]
    });
    let mut parts = [head].into_iter().chain(events).chain([vec!["END:VCALENDAR".to_owned()]]);
    Box::new(move |buffer| {
        let Some(lines) = parts.next() else { return Ok(false) };
        lines.iter().for_each(|line| buffer.extend_from_slice(folded(line).as_bytes()));
        Ok(true)
    })
}

/// Escapes `text` for use as an iCalendar value.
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

/// Formats one iCalendar line with its line break. A long line is folded: each continuation line begins with a space.
fn folded(line: &str) -> String {
    let mut folded = String::with_capacity(line.len() + 2);
    let mut bytes = 0;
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
            person: person.into(),
            starts_ns: starts * DAY_NS,
            ends_ns: (starts + 1) * DAY_NS,
            override_id: String::new(),
        };
        let name = "shop, and everything that belongs to it in the north of the country".to_owned();
        let on_call = OnCall {
            name,
            people: Vec::new(),
            shifts: vec![shift("anna", 1), shift("ben", 2)],
            is_truncated: false,
        };
        let calendar_text = |on_call: &OnCall, person, now_ns| {
            let mut write = calendar_parts(on_call.clone(), person, now_ns);
            let mut text = Vec::new();
            while write(&mut text).unwrap() {}
            String::from_utf8(text).unwrap()
        };
        let text = calendar_text(&on_call, "ben", 0);
        assert_eq!(text.matches("BEGIN:VEVENT").count(), 1);
        assert!(text.contains("DTSTART:19700103T000000Z\r\nDTEND:19700104T000000Z\r\n"), "{text}");
        assert!(text.lines().all(|line| line.len() <= CALENDAR_LINE_BYTES_MAX), "{text}");
        let unfolded = text.replace("\r\n ", "");
        assert!(unfolded.contains("SUMMARY:ben is on call for shop\\, and everything"), "{unfolded}");
        assert_eq!(calendar_text(&on_call, "", 0).matches("BEGIN:VEVENT").count(), 2);
    }
}
