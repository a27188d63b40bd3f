//! Parses times with Go's layouts, such as `2006-01-02 15:04:05 MST`.
//!
//! `parse` splits the layout into parts, and `parse_part` consumes the text for each part and fills in a
//! `ParsedTime`. `ParsedTime::into_zoned` then checks the date and resolves the offset or zone abbreviation.

use super::{MONTHS, OffsetFormat, Part, WEEKDAYS, parts};
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

/// Maximum number of a zone's transitions that are searched for an abbreviation.
const TRANSITIONS_MAX: usize = 400;

/// Components of a parsed time.
#[derive(Debug)]
struct ParsedTime {
    year: i16,
    month: Option<i8>,
    day: Option<i8>,
    year_day: Option<i16>,
    hour: i8,
    minute: i8,
    second: i8,
    nanosecond: i32,
    afternoon: Option<bool>,
    offset_s: Option<i32>,
    zone_name: Option<String>,
}

/// Parses `text`. A time without an offset is in `zone`. `None` if the text does not match the layout.
pub fn parse(layout: &str, text: &str, zone: &TimeZone) -> Option<ZonedDateTime> {
    let mut parsed = ParsedTime {
        year: 0,
        month: None,
        day: None,
        year_day: None,
        hour: 0,
        minute: 0,
        second: 0,
        nanosecond: 0,
        afternoon: None,
        offset_s: None,
        zone_name: None,
    };
    let mut rest = text;
    let mut parts = parts(layout).peekable();
    while let Some(part) = parts.next() {
        let fraction_follows = matches!(parts.peek(), Some(Part::Fraction(..)));
        rest = parse_part(&mut parsed, rest, part, fraction_follows)?;
    }
    rest.is_empty().then(|| parsed.into_zoned(zone))?
}

/// Reads one `part` of the layout from the start of `text` into `parsed`, and returns the rest of `text`.
/// `fraction_follows` says that the next part of the layout is a fraction of a second.
fn parse_part<'t>(
    parsed: &mut ParsedTime,
    text: &'t str,
    part: Part<'_>,
    fraction_follows: bool,
) -> Option<&'t str> {
    let (value, rest) = match part {
        Part::Literal(literal) => return skip_literal(text, literal),
        Part::LongMonth => name(text, &MONTHS, usize::MAX)?,
        Part::ShortMonth => name(text, &MONTHS, 3)?,
        Part::LongWeekday => return name(text, &WEEKDAYS, usize::MAX).map(|(_, rest)| rest),
        Part::ShortWeekday => return name(text, &WEEKDAYS, 3).map(|(_, rest)| rest),
        Part::LongYear => digits(text, 4, 4)?,
        Part::ShortYear | Part::Month(2) | Part::Hour12(2) | Part::Minute(2) | Part::Second(2) => {
            digits(text, 2, 2)?
        }
        Part::Month(_)
        | Part::Hour24
        | Part::Hour12(_)
        | Part::Minute(_)
        | Part::Second(_)
        | Part::Day(0, _) => digits(text, 1, 2)?,
        Part::Day(_, '_') => digits(text.strip_prefix(' ').unwrap_or(text), 1, 2)?,
        Part::Day(..) => digits(text, 2, 2)?,
        Part::YearDay(pad) => {
            let trimmed = if pad == '_' { text.trim_start_matches(' ') } else { text };
            digits(trimmed, if pad == '_' { 1 } else { 3 }, 3)?
        }
        Part::HalfDay(is_upper) => return parse_half_day(parsed, text, is_upper),
        Part::ZoneName => return parse_zone_name(parsed, text),
        Part::Zone(format) => return parse_offset(parsed, text, format),
        Part::Fraction(_, count, is_optional) => return parse_fraction(parsed, text, count, is_optional),
    };
    match part {
        Part::LongMonth | Part::ShortMonth => parsed.month = Some(value as i8 + 1),
        Part::Month(_) => parsed.month = Some(value as i8),
        Part::LongYear => parsed.year = value as i16,
        // Two-digit years from 69 belong to the 20th century.
        Part::ShortYear => parsed.year = value as i16 + if value >= 69 { 1900 } else { 2000 },
        Part::Day(..) => parsed.day = Some(value as i8),
        Part::YearDay(_) => parsed.year_day = Some(value as i16),
        Part::Hour24 | Part::Hour12(_) => {
            let max = if part == Part::Hour24 { 23 } else { 12 };
            parsed.hour = i8::try_from(value).ok().filter(|hour| *hour <= max)?;
        }
        Part::Minute(_) => parsed.minute = i8::try_from(value).ok().filter(|minute| *minute < 60)?,
        Part::Second(_) => {
            parsed.second = i8::try_from(value).ok().filter(|second| *second < 60)?;
            // A fraction after the seconds is accepted even if the layout has none.
            if !fraction_follows
                && rest.starts_with(['.', ','])
                && rest[1..].starts_with(|c: char| c.is_ascii_digit())
            {
                let count = rest[1..].bytes().take_while(u8::is_ascii_digit).count();
                parsed.nanosecond = nanoseconds(&rest[1..=count])?;
                return Some(&rest[1 + count..]);
            }
        }
        _ => {}
    }
    Some(rest)
}

fn parse_half_day<'t>(parsed: &mut ParsedTime, text: &'t str, is_upper: bool) -> Option<&'t str> {
    let (half, rest) = text.split_at_checked(2)?;
    let is_pm = match (half, is_upper) {
        ("PM", true) | ("pm", false) => true,
        ("AM", true) | ("am", false) => false,
        _ => return None,
    };
    parsed.afternoon = Some(is_pm);
    Some(rest)
}

/// Skips the literal text of a layout. A space matches any number of spaces.
fn skip_literal<'t>(text: &'t str, literal: &str) -> Option<&'t str> {
    let mut text = text;
    let mut literal = literal.chars().peekable();
    while let Some(c) = literal.next() {
        if c != ' ' {
            text = text.strip_prefix(c)?;
            continue;
        }
        while literal.next_if_eq(&' ').is_some() {}
        if !text.is_empty() && !text.starts_with(' ') {
            return None;
        }
        text = text.trim_start_matches(' ');
    }
    Some(text)
}

/// Finds the name, shortened to `length`, that `text` begins with, ignoring case. Returns its index.
fn name<'t>(text: &'t str, names: &[&str], length: usize) -> Option<(i64, &'t str)> {
    names.iter().enumerate().find_map(|(at, name)| {
        let name = &name[..length.min(name.len())];
        let (head, rest) = text.split_at_checked(name.len())?;
        head.eq_ignore_ascii_case(name).then_some((at as i64, rest))
    })
}

/// Parses a number of `min` to `max` digits, and returns it with the rest of `text`.
fn digits(text: &str, min: usize, max: usize) -> Option<(i64, &str)> {
    let count = text.bytes().take(max).take_while(u8::is_ascii_digit).count();
    let (digits, rest) = text.split_at_checked(count)?;
    (count >= min).then_some(())?;
    Some((digits.parse().ok()?, rest))
}

fn nanoseconds(digits: &str) -> Option<i32> {
    let digits = digits.get(..9).unwrap_or(digits);
    format!("{digits:0<9}").parse().ok()
}

/// Parses a fraction of a second. It may follow a point or a comma, regardless of which of them the layout
/// has. A fraction that is not optional has exactly `count` digits.
fn parse_fraction<'t>(
    parsed: &mut ParsedTime,
    text: &'t str,
    count: usize,
    is_optional: bool,
) -> Option<&'t str> {
    let Some(rest) = text.strip_prefix(['.', ',']) else { return is_optional.then_some(text) };
    let available = rest.bytes().take_while(u8::is_ascii_digit).count();
    if is_optional && available == 0 {
        return Some(text);
    }
    let count = if is_optional { available } else { (count <= available).then_some(count)? };
    parsed.nanosecond = nanoseconds(&rest[..count])?;
    Some(&rest[count..])
}

fn parse_offset<'t>(parsed: &mut ParsedTime, text: &'t str, format: OffsetFormat) -> Option<&'t str> {
    if format.z
        && let Some(rest) = text.strip_prefix('Z')
    {
        parsed.offset_s = Some(0);
        return Some(rest);
    }
    let sign = match text.chars().next()? {
        '+' => 1,
        '-' => -1,
        _ => return None,
    };
    let mut rest = &text[1..];
    let mut total = 0;
    // Hours, minutes and seconds: whether the layout has the field, its unit in seconds, and its maximum.
    for (is_present, unit, max) in [(true, 3600, 24), (format.minutes, 60, 60), (format.seconds, 1, 60)] {
        if is_present {
            if format.colons && unit < 3600 {
                rest = rest.strip_prefix(':')?;
            }
            let (value, tail) = digits(rest, 2, 2).filter(|(value, _)| *value <= max)?;
            total += value as i32 * unit;
            rest = tail;
        }
    }
    parsed.offset_s = Some(sign * total);
    Some(rest)
}

fn parse_zone_name<'t>(parsed: &mut ParsedTime, text: &'t str) -> Option<&'t str> {
    let (name, rest) = text.split_at(zone_name_len(text)?);
    parsed.zone_name = Some(name.to_owned());
    Some(rest)
}

/// Returns the length of the zone abbreviation that `text` begins with, such as `CET`, `GMT+8` or `+03`.
fn zone_name_len(text: &str) -> Option<usize> {
    if text.starts_with("UTC") {
        return Some(3);
    }
    if text.starts_with("ChST") || text.starts_with("MeST") {
        return Some(4);
    }
    if let Some(rest) = text.strip_prefix("GMT") {
        return Some(3 + signed_hours_len(rest).unwrap_or(0));
    }
    let capitals = &text[..text.bytes().take_while(u8::is_ascii_uppercase).count()];
    match capitals.len() {
        0 => signed_hours_len(text),
        3 => Some(3),
        4 | 5 if capitals.ends_with('T') || capitals == "WITA" => Some(capitals.len()),
        _ => None,
    }
}

fn signed_hours_len(text: &str) -> Option<usize> {
    let (hours, rest) = digits(text.strip_prefix(['+', '-'])?, 1, usize::MAX)?;
    (hours < 24).then_some(text.len() - rest.len())
}

/// Returns the offset that the abbreviation `name` has in `zone`: the one in force at `local`, or else the latest one.
fn offset_of_name(zone: &TimeZone, name: &str, local: DateTime) -> Option<Offset> {
    let near = Offset::UTC.to_timestamp(local).ok()?;
    // On the day of a transition, the clock can show a time with either offset.
    let in_force = [-24, 24].into_iter().find_map(|hours| {
        let offset = zone.to_offset(near.checked_add(SignedDuration::from_hours(hours)).ok()?);
        let info = zone.to_offset_info(offset.to_timestamp(local).ok()?);
        (info.abbreviation() == name).then_some(info.offset())
    });
    in_force.or_else(|| {
        // The rules of a zone repeat for ever, so the search goes back from a fixed time, 2038.
        let mut transitions = zone.preceding(Timestamp::constant(i32::MAX.into(), 0)).take(TRANSITIONS_MAX);
        transitions.find(|transition| transition.abbreviation() == name).map(|transition| transition.offset())
    })
}

/// Returns the time at which a clock with `offset` shows `local`. The result is in `zone` if the zone has that offset at that time, and
/// otherwise in a fixed-offset zone.
fn at_offset(local: DateTime, offset: Offset, zone: &TimeZone) -> Option<ZonedDateTime> {
    let instant = offset.to_timestamp(local).ok()?;
    let is_same_offset = zone.to_offset(instant) == offset;
    Some(instant.to_zoned_datetime(if is_same_offset { zone.clone() } else { TimeZone::fixed(offset) }))
}

/// Returns the time at which the clocks of `zone` show `local`. For a repeated or skipped hour it chooses the offset that Go does.
fn in_zone(local: DateTime, zone: &TimeZone) -> Option<ZonedDateTime> {
    // Reading `local` as UTC gives a first guess of the offset. The offset at the instant that this guess
    // yields is final.
    let guess = zone.to_offset(Offset::UTC.to_timestamp(local).ok()?);
    let offset = zone.to_offset(guess.to_timestamp(local).ok()?);
    Some(offset.to_timestamp(local).ok()?.to_zoned_datetime(zone.clone()))
}

impl ParsedTime {
    fn into_zoned(self, zone: &TimeZone) -> Option<ZonedDateTime> {
        let hour = match self.afternoon {
            Some(true) if self.hour < 12 => self.hour + 12,
            Some(false) if self.hour == 12 => 0,
            _ => self.hour,
        };
        let time = Time::new(hour, self.minute, self.second, self.nanosecond).ok()?;
        let local = DateTime::from_parts(self.date()?, time);
        let offset = match (self.zone_name.as_deref(), self.offset_s) {
            (Some("UTC"), _) => None,
            (_, Some(offset_s)) => Some(Offset::from_seconds(offset_s).ok()?),
            (Some(name), None) => offset_of_name(zone, name, local),
            (None, None) => return in_zone(local, zone),
        };
        // An abbreviation that the zone lacks counts as UTC, as in Go.
        offset.map_or_else(|| in_zone(local, &TimeZone::UTC), |offset| at_offset(local, offset, zone))
    }

    fn date(&self) -> Option<Date> {
        let Some(year_day) = self.year_day else {
            return Date::new(self.year, self.month.unwrap_or(1), self.day.unwrap_or(1)).ok();
        };
        let date = Date::new(self.year, 1, 1).ok()?.with().day_of_year(year_day).build().ok()?;
        let agrees = |written: Option<i8>, actual: i8| written.is_none_or(|written| written == actual);
        (agrees(self.month, date.month()) && agrees(self.day, date.day())).then_some(date)
    }
}

#[cfg(test)]
mod tests;
