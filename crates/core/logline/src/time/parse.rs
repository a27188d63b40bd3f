//! Parses a time at the start of a text, in the formats that programs write into their logs.
//!
//! `parse` chooses a branch by the first character. `number_first` tells formats apart by the length of the
//! first number and the character after it, such as `2026-` or `20/`. `word_first` handles weekdays, month
//! names and klog headers. The result is a `WrittenTime`, which keeps the numbers of an ambiguous date such
//! as `10/11/12` in their written order.

use super::names;
use super::zone::{self, WrittenZone};
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};

/// Parts that a written date has, and whether their order is clear.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum DateLayout {
    /// Number of seconds, milliseconds, microseconds or nanoseconds since 1970.
    Unix,
    /// Year, month and day in a clear order: `2026-12-20`, `20/Dec/2026`, `Dec 20 2026`.
    Complete,
    /// Month by name, and day: `Dec 20`.
    NoYear,
    /// Three numbers, the last a year of four digits: `12/20/2026`.
    YearLast,
    /// Three numbers of two digits: `26/12/20`.
    ShortYear,
    /// Two numbers, month and day: `12-20`.
    TwoNumbers,
    /// A month name between two numbers. They are the day and year in `20 Dec 26`, but an unrelated number
    /// and the day in `7 Dec 20`.
    NameBetween,
    /// Only the time of day: `10:00:00`.
    NoDate,
}

/// A time as it is written. The calendar of `logfile` adds the missing parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WrittenTime {
    /// Parts of the date.
    pub layout: DateLayout,
    /// Numbers of the date in the order in which they are written. For [`DateLayout::Complete`] and
    /// [`DateLayout::NoYear`] they are year (0 if missing), month and day.
    pub date: [i32; 3],
    /// Character between the numbers of the date.
    pub separator: u8,
    /// Nanoseconds since midnight; for [`DateLayout::Unix`] since 1970.
    pub ns: i64,
    /// The zone, if the text names one.
    pub zone: Option<WrittenZone>,
}

/// A date as a line states it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Date {
    /// `None` if the line leaves the year out.
    pub year: Option<i32>,
    pub month: i32,
    pub day: i32,
}

impl Date {
    /// Takes the numbers of a [`WrittenTime`], in which a missing year is 0.
    pub fn new(year: i32, month: i32, day: i32) -> Self {
        Self { year: (year != 0).then_some(year), month, day }
    }
}

/// Order of the numbers in a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    /// `26/12/20`
    YearMonthDay,
    /// `12/20/2026`
    MonthDayYear,
    /// `20/12/2026`
    DayMonthYear,
}

impl DateOrder {
    /// All orders, the most common first.
    pub const ALL: [Self; 3] = [Self::YearMonthDay, Self::MonthDayYear, Self::DayMonthYear];

    /// The date of `time`, if it is valid in this order.
    pub fn date_of(self, time: &WrittenTime) -> Option<Date> {
        let [first, second, third] = time.date;
        let [year, month, day] = match (time.layout, self) {
            (DateLayout::ShortYear, Self::YearMonthDay) => [full_year(first), second, third],
            (DateLayout::ShortYear, Self::MonthDayYear) => [full_year(third), first, second],
            (DateLayout::ShortYear, Self::DayMonthYear) => [full_year(third), second, first],
            (DateLayout::YearLast | DateLayout::TwoNumbers, Self::MonthDayYear) => [third, first, second],
            (DateLayout::YearLast | DateLayout::TwoNumbers, Self::DayMonthYear) => [third, second, first],
            (DateLayout::NameBetween, Self::DayMonthYear) => [full_year(third), second, first],
            (DateLayout::NameBetween, Self::MonthDayYear) => [0, second, third],
            (DateLayout::YearLast | DateLayout::TwoNumbers | DateLayout::NameBetween, Self::YearMonthDay) => {
                return None;
            }
            _ => time.date,
        };
        is_month_and_day(month, day).then(|| Date::new(year, month, day))
    }

    /// The order that programs use most for dates that look like `time`.
    pub fn usual_for(time: &WrittenTime) -> Self {
        match (time.layout, time.separator) {
            (DateLayout::ShortYear, b'.') => Self::DayMonthYear,
            (DateLayout::ShortYear, _) => Self::YearMonthDay,
            (DateLayout::YearLast, b'/') | (DateLayout::TwoNumbers, _) => Self::MonthDayYear,
            _ => Self::DayMonthYear,
        }
    }
}

/// The range of plausible Unix timestamps. Those before September 2001 have fewer digits, and numbers past 2103 are unlikely to be times.
pub const UNIX_SECONDS: std::ops::Range<i64> = 1_000_000_000..4_200_000_000;
/// The range of plausible years in logs.
const YEARS: std::ops::Range<i32> = 1970..2200;
/// Maximum number of characters between date and time of day, as in `2026-12-20 - 10:00:00`.
const GAP_BYTES_MAX: usize = 3;
/// Longest word that can be the name of a month.
const WORD_BYTES_MAX: usize = 32;
/// The characters that follow the numbers of a date: first in Chinese and Japanese, then in Korean.
const YEAR: [&str; 2] = ["年", "년"];
const MONTH: [&str; 2] = ["月", "월"];
const DAY: [&str; 2] = ["日", "일"];
/// Separators between a date and a time of day that are in separate fields.
const FIELD_BORDERS: [&str; 11] =
    ["\" \"", "','", "' '", "][", "] [", " time=", ",time=", "\" time=\"", " date=", "\" date=\"", "\u{a0}"];

const WEEKDAYS: [&[u8]; 7] =
    [b"monday", b"tuesday", b"wednesday", b"thursday", b"friday", b"saturday", b"sunday"];

/// Parses the time at the start of `text`, and returns it with its length in bytes. A date without a time of
/// day is not accepted.
pub fn parse(text: &[u8]) -> Option<(WrittenTime, usize)> {
    let mut cursor = Cursor { text, at: 0 };
    let time = match cursor.peek() {
        b'0'..=b'9' => cursor.number_first(),
        byte if is_letter(byte) => cursor.word_first(),
        _ => None,
    }?;
    // If a letter or digit follows, the text is the start of an identifier and not a timestamp.
    (!cursor.peek().is_ascii_alphanumeric()).then_some((time, cursor.at))
}

/// Position in a text.
struct Cursor<'a> {
    text: &'a [u8],
    at: usize,
}

/// Time of day with its zone.
struct Clock {
    ns: i64,
    zone: Option<WrittenZone>,
    has_seconds: bool,
}

impl Cursor<'_> {
    /// The next byte, or 0 at the end.
    fn peek(&self) -> u8 {
        self.peek_at(0)
    }

    fn peek_at(&self, distance: usize) -> u8 {
        self.text.get(self.at + distance).copied().unwrap_or(0)
    }

    /// The text that was not read.
    fn rest(&self) -> &[u8] {
        self.text.get(self.at..).unwrap_or_default()
    }

    /// Reads a run of digits, and returns its value and length. Both are 0 if there are no digits, or more
    /// than 19.
    fn digits(&mut self) -> (i64, usize) {
        let start = self.at;
        let mut value = 0i64;
        while self.peek().is_ascii_digit() {
            value = value.saturating_mul(10).saturating_add(i64::from(self.peek() - b'0'));
            self.at += 1;
        }
        let length = self.at - start;
        if length > 19 { (0, 0) } else { (value, length) }
    }

    /// Reads a number of one or two digits.
    fn short_number(&mut self) -> Option<i32> {
        let (value, length) = self.digits();
        matches!(length, 1 | 2).then_some(value as i32)
    }

    /// Letters from here on.
    fn word(&self) -> &[u8] {
        let rest = self.rest();
        &rest[..rest.iter().take(WORD_BYTES_MAX).take_while(|byte| is_letter(**byte)).count()]
    }

    /// Reads the name of a month and the dot after an abbreviation, and returns the number of the month. Returns `None` if the
    /// rest of a date does not follow the name.
    fn month(&mut self) -> Option<i32> {
        let word = self.word();
        let behind = &self.rest()[word.len()..];
        let is_gap = |byte: &&u8| matches!(byte, b' ' | b'.' | b',' | b'-' | b'/' | b':');
        let gap = behind.iter().take(GAP_BYTES_MAX).take_while(is_gap).count();
        // Spanish has `diciembre de 2026`.
        if !behind.get(gap).is_some_and(|byte| byte.is_ascii_digit() || *byte == b'd') {
            return None;
        }
        let month = names::month(word)?;
        let length = word.len();
        self.at += length;
        if self.peek() == b'.' && !self.peek_at(1).is_ascii_digit() {
            self.at += 1;
        }
        Some(month)
    }

    /// Skips `text` if it is next.
    fn skip(&mut self, text: &str) -> bool {
        let is_next = self.rest().starts_with(text.as_bytes());
        self.at += if is_next { text.len() } else { 0 };
        is_next
    }

    /// Skips the sign for year, month or day that Chinese, Japanese and Korean write after the number.
    fn skip_unit(&mut self, units: [&str; 2]) -> bool {
        let has_unit = units.iter().any(|unit| self.skip(unit));
        if has_unit {
            self.skip(" ");
        }
        has_unit
    }

    /// A time that begins with a digit.
    fn number_first(&mut self) -> Option<WrittenTime> {
        let start = self.at;
        let (first, length) = self.digits();
        match (length, self.peek()) {
            (10 | 13 | 16 | 19, _) => self.unix(first, length),
            // 20261220100000 and 20261220100000123
            (14 | 17, _) => {
                let second = first / 10i64.pow(length as u32 - 14);
                let ns = (first % 10i64.pow(length as u32 - 14)) * 1_000_000;
                let date = packed_date(second / 1_000_000)?;
                let zone = self.zone();
                complete(
                    date,
                    b'-',
                    Clock { ns: packed_clock(second % 1_000_000)? + ns, zone, has_seconds: true },
                )
            }
            (8, _) => {
                let date = packed_date(first)?;
                let clock = self.clock_after_gap(b'-')?;
                complete(date, b'-', clock)
            }
            // 081109 203615, as HDFS and older versions of MySQL write it
            (6, b' ') => {
                let date =
                    packed_date(i64::from(full_year((first / 10_000) as i32)) * 10_000 + first % 10_000)?;
                let clock = self.clock_after_gap(b'-')?;
                complete(date, b'-', clock)
            }
            (4, separator @ (b'-' | b'/' | b'.' | b' ' | b':')) => self.year_first(first as i32, separator),
            (4, _) if self.skip_unit(YEAR) => {
                let month = self.short_number().filter(|_| self.skip_unit(MONTH))?;
                let day = self.short_number().filter(|_| self.skip_unit(DAY))?;
                let clock = self.clock_behind(0)?;
                complete([first as i32, month, day], b'-', clock)
            }
            // 10月 20 10:00:00
            (1 | 2, _) if self.skip_unit(MONTH) => self.day_behind_month(first as i32, b' ', false),
            (1 | 2, b':') => {
                self.at = start;
                let clock = self.clock(b':').filter(|clock| clock.has_seconds)?;
                if let Some(date) = self.date_behind_clock() {
                    return Some(WrittenTime { ns: clock.ns, zone: clock.zone, ..date });
                }
                Some(WrittenTime {
                    layout: DateLayout::NoDate,
                    date: [0; 3],
                    separator: 0,
                    ns: clock.ns,
                    zone: clock.zone,
                })
            }
            (1 | 2, _) => self.day_or_month_first(first as i32),
            _ => None,
        }
    }

    /// Reads a date from the cell that follows a time of day. The time of the result is midnight.
    fn date_behind_clock(&mut self) -> Option<WrittenTime> {
        let border = self.cell_border()?;
        let cell = self.rest().get(border..)?;
        // The value of a field ends at a space, but a cell can have spaces.
        let is_field = self.rest()[..border].ends_with(b"=");
        let is_end = |byte: &u8| b",;|\t\"']:".contains(byte) || (is_field && *byte == b' ');
        let length = cell.iter().take(WORD_BYTES_MAX).take_while(|byte| !is_end(byte)).count();
        let whole = [&cell[..length], b" 00:00:00"].concat();
        let (date, _) = parse(&whole).filter(|(_, parsed)| *parsed == whole.len())?;
        matches!(date.layout, DateLayout::Complete | DateLayout::YearLast | DateLayout::ShortYear).then(
            || {
                self.at += border + length;
                date
            },
        )
    }

    /// If a separator between two cells or fields comes next, returns its length, including their quotes.
    fn cell_border(&self) -> Option<usize> {
        let is_next = |text: &&&str| {
            self.rest().get(..text.len()).is_some_and(|next| next.eq_ignore_ascii_case(text.as_bytes()))
        };
        if let Some(border) = FIELD_BORDERS.iter().find(is_next) {
            return Some(border.len());
        }
        // Otherwise match a delimiter, with an optional closing quote before it, and an optional space and
        // opening quote after it.
        let behind = |at: usize, byte: u8| at + usize::from(self.peek_at(at) == byte);
        let separator = behind(0, b'"');
        b",;|\t".contains(&self.peek_at(separator)).then(|| behind(behind(separator + 1, b' '), b'"'))
    }

    /// Converts `number` into a Unix time. A `length` of 10, 13, 16 or 19 digits means seconds, milliseconds,
    /// microseconds or nanoseconds. Seconds may be followed by a fraction.
    fn unix(&mut self, number: i64, length: usize) -> Option<WrittenTime> {
        let unit_ns = 10i64.pow(19 - length as u32);
        if !UNIX_SECONDS.contains(&(number / (SECOND_NS / unit_ns))) {
            return None;
        }
        let mut ns = number * unit_ns;
        if length == 10 && self.peek() == b'.' && self.peek_at(1).is_ascii_digit() {
            ns += self.decimals();
        }
        let zone = Some(WrittenZone::Offset(0));
        Some(WrittenTime { layout: DateLayout::Unix, date: [0; 3], separator: 0, ns, zone })
    }

    /// Parses the rest of `2026-12-20 …` or `2026. 12. 20. …` after the year.
    fn year_first(&mut self, year: i32, separator: u8) -> Option<WrittenTime> {
        self.separator(separator);
        let month = if self.peek().is_ascii_digit() { self.short_number() } else { self.month() }?;
        if self.peek() != separator {
            return None;
        }
        self.separator(separator);
        let day = self.short_number()?;
        let clock = self.clock_after_gap(separator)?;
        complete([year, month, day], separator, clock)
    }

    /// Skips a separator, and the space that some languages write after a dot.
    fn separator(&mut self, separator: u8) {
        self.at += 1;
        if separator == b'.' {
            self.skip(" ");
        }
    }

    /// Parses the rest of `20/Dec/2026 …`, `12/20/2026 …`, `17/06/09 …` or `12-20 …` after the first number.
    fn day_or_month_first(&mut self, first: i32) -> Option<WrittenTime> {
        let separator = self.peek();
        if matches!(separator, b'/' | b'-' | b' ' | b'.') {
            self.separator(separator);
        } else if !is_letter(separator) {
            return None;
        }
        if is_letter(self.peek()) {
            return self.month_second(first, separator);
        }
        if separator == b' ' {
            return None;
        }
        let second = self.short_number()?;
        let mut layout = DateLayout::TwoNumbers;
        let mut third = 0;
        let has_space = separator == b'.' && self.peek_at(1) == b' ';
        if self.peek() == separator && self.peek_at(1 + usize::from(has_space)).is_ascii_digit() {
            let start = self.at;
            self.separator(separator);
            let (number, length) = self.digits();
            (layout, third) = match length {
                4 => (DateLayout::YearLast, number as i32),
                // `20.12. 10:00:00`
                1 | 2 if has_space && self.peek() == b':' => {
                    self.at = start;
                    (layout, 0)
                }
                2 => (DateLayout::ShortYear, number as i32),
                // `25-10-9`. With dots, this would be a version number.
                1 if separator != b'.' && first > 12 => (DateLayout::ShortYear, number as i32),
                _ => return None,
            };
        }
        let clock = self.clock_after_gap(separator)?;
        let date = [first, second, third];
        let ns = clock.ns;
        let zone = clock.zone;
        let time = WrittenTime { layout, date, separator, ns, zone };
        DateOrder::ALL.iter().any(|order| order.date_of(&time).is_some()).then_some(time)
    }

    /// Parses the rest of `20 Dec 2026 …`, `20 Dec …` or `20 de dezembro de 2026 …` after the day.
    fn month_second(&mut self, day: i32, separator: u8) -> Option<WrittenTime> {
        self.skip("de ");
        let month = self.month()?;
        let start = self.at;
        self.at += usize::from(!self.peek().is_ascii_digit());
        self.skip("de ");
        let (number, length) = self.digits();
        let year = match (length, self.peek()) {
            (4, _) => number as i32,
            (2, next) if next != b':' && separator != b' ' => full_year(number as i32),
            // `7 Dec 5 10:00:00`: the first number is not part of the date.
            (1, next) if next != b':' => {
                let clock = self.clock_after_gap(separator)?;
                return complete([0, month, number as i32], separator, clock);
            }
            (2, next) if next != b':' => {
                let clock = self.clock_after_gap(separator)?;
                let date = [day, month, number as i32];
                let ns = clock.ns;
                let zone = clock.zone;
                let layout = DateLayout::NameBetween;
                let time = WrittenTime { layout, date, separator, ns, zone };
                return DateOrder::ALL.iter().any(|order| order.date_of(&time).is_some()).then_some(time);
            }
            _ => {
                self.at = start;
                0
            }
        };
        // Russian has `2026 г. в 10:00:00`.
        self.skip(" г.");
        self.skip(" в");
        let clock = self.clock_after_gap(separator)?;
        let year = if year == 0 { self.year_behind(&clock, false) } else { year };
        complete([year, month, day], separator, clock)
    }

    /// A time that begins with a letter: a weekday, a month, or the level in logs of Kubernetes.
    fn word_first(&mut self) -> Option<WrittenTime> {
        if matches!(self.peek(), b'I' | b'W' | b'E' | b'F' | b'D') && self.peek_at(1).is_ascii_digit() {
            return self.klog();
        }
        let word = self.word();
        let is_weekday = WEEKDAYS.iter().any(|name| {
            word.eq_ignore_ascii_case(name) || (word.len() == 3 && word.eq_ignore_ascii_case(&name[..3]))
        });
        if !is_weekday {
            return self.month_first(false);
        }
        self.at += word.len();
        while matches!(self.peek(), b',' | b' ' | b'-') {
            self.at += 1;
        }
        if self.peek().is_ascii_digit() { self.number_first() } else { self.month_first(true) }
    }

    /// Parses `Dec 20 …`. The year may follow the day, follow the time of day, or be missing.
    fn month_first(&mut self, has_weekday: bool) -> Option<WrittenTime> {
        let month = self.month()?;
        let separator = self.peek();
        while matches!(self.peek(), b' ' | b'-' | b'/' | b'.') {
            self.at += 1;
        }
        self.day_behind_month(month, separator, has_weekday)
    }

    /// The rest of a time whose month was read.
    fn day_behind_month(&mut self, month: i32, separator: u8, has_weekday: bool) -> Option<WrittenTime> {
        let day = self.short_number()?;
        self.skip_unit(DAY);
        let start = self.at;
        let mut year = 0;
        if self.skip_gap() {
            match self.digits() {
                (number, 4) if self.peek() != b':' => year = number as i32,
                _ => self.at = start,
            }
        }
        let clock = self.clock_behind(separator)?;
        if year == 0 {
            year = self.year_behind(&clock, has_weekday);
        }
        complete([year, month, day], separator, clock)
    }

    /// Reads a year after the time of day, as in `Sun Dec 20 10:00:00 CET 2026`, or returns 0. A number
    /// counts as the year only with a weekday, a zone abbreviation or a closing bracket.
    fn year_behind(&mut self, clock: &Clock, has_weekday: bool) -> i32 {
        let start = self.at;
        if self.skip(" ")
            && let (number, 4) = self.digits()
            && (has_weekday
                || matches!(clock.zone, Some(WrittenZone::Abbreviation(_)))
                || self.peek() == b']')
            && YEARS.contains(&(number as i32))
        {
            return number as i32;
        }
        self.at = start;
        0
    }

    /// `I1220 10:00:00.123456`, as Kubernetes writes it, or `I20261220 10:00:00.123456`.
    fn klog(&mut self) -> Option<WrittenTime> {
        self.at += 1;
        let (date, length) = self.digits();
        let date = match length {
            4 => [0, (date / 100) as i32, (date % 100) as i32],
            8 => packed_date(date)?,
            _ => return None,
        };
        let clock = self.clock_after_gap(b'-')?;
        complete(date, b'-', clock)
    }

    /// Skips the characters between date and time of day. Returns whether there were some, and a digit follows.
    fn skip_gap(&mut self) -> bool {
        let start = self.at;
        let is_gap = |byte| {
            matches!(byte, b' ' | b'T' | b't' | b'-' | b'_' | b':' | b',' | b';' | b'|' | b'\t' | b'@' | b'/')
        };
        while self.at - start < GAP_BYTES_MAX && is_gap(self.peek()) {
            self.at += 1;
        }
        self.at > start && self.peek().is_ascii_digit()
    }

    /// Reads the time of day after a date whose numbers have `date_separator` between them.
    fn clock_after_gap(&mut self, date_separator: u8) -> Option<Clock> {
        // `2026. 12. 20. 10:00:00`, `20.12. 10:00:00`
        if date_separator == b'.' && self.peek() == b'.' && self.peek_at(1) == b' ' {
            self.at += 1;
        }
        if matches!(self.peek(), 0 | b'0'..=b'9') { None } else { self.clock_behind(date_separator) }
    }

    /// Reads the time of day, with an optional gap before it and an optional AM/PM marker.
    fn clock_behind(&mut self, date_separator: u8) -> Option<Clock> {
        // December 20, 2026 at 10:00:00 AM
        self.at += self.cell_border().unwrap_or(0);
        self.skip(" at");
        if self.skip_gap() || self.peek().is_ascii_digit() {
            return self.clock(date_separator);
        }
        let (is_afternoon, length) = names::half_of_day(self.rest())?;
        self.at += length;
        self.skip(" ");
        let mut clock = self.clock(date_separator)?;
        clock.ns = in_half_of_day(clock.ns, is_afternoon);
        Some(clock)
    }

    /// Reads a time of day with its zone.
    fn clock(&mut self, date_separator: u8) -> Option<Clock> {
        let (first, length) = self.digits();
        let separator = self.peek();
        // Dots are accepted only after a date with dashes or dots, and only with seconds. Otherwise
        // `2026-12-20 3.14` would be a time.
        let may_have_dots = matches!(date_separator, b'-' | b'.') && separator == b'.';
        let (mut ns, has_seconds) = match length {
            6 => (packed_clock(first)?, true),
            1 | 2 if separator == b':' || may_have_dots => {
                self.at += 1;
                let minute_start = self.at;
                let minute = self.short_number()?;
                let has_seconds = self.peek() == separator && self.peek_at(1).is_ascii_digit();
                let second = if has_seconds {
                    self.at += 1;
                    self.short_number()?
                } else {
                    0
                };
                if !has_seconds && (may_have_dots || self.at - minute_start != 2) {
                    return None;
                }
                (clock_ns(first, i64::from(minute), i64::from(second))?, has_seconds)
            }
            _ => return None,
        };
        if has_seconds {
            ns += self.fraction();
        }
        if let Some(is_afternoon) = self.half_of_day() {
            ns = in_half_of_day(ns, is_afternoon);
        }
        Some(Clock { ns, zone: self.zone(), has_seconds })
    }

    /// Reads a fraction of a second.
    fn fraction(&mut self) -> i64 {
        let digits = self.text[self.at..].iter().skip(1).take_while(|byte| byte.is_ascii_digit()).count();
        match self.peek() {
            b'.' if digits > 0 => self.decimals(),
            // Other numbers after a comma are the next column of a table.
            b',' if matches!(digits, 3 | 6 | 9) => self.decimals(),
            // Some programs write milliseconds after a colon, without leading zeros.
            b':' if matches!(digits, 1..=3) => {
                self.at += 1;
                self.digits().0 * 1_000_000
            }
            _ => 0,
        }
    }

    /// Reads the digits after a decimal point as nanoseconds.
    fn decimals(&mut self) -> i64 {
        self.at += 1;
        let mut ns = 0;
        let mut unit_ns = SECOND_NS / 10;
        while self.peek().is_ascii_digit() {
            ns += i64::from(self.peek() - b'0') * unit_ns;
            unit_ns /= 10;
            self.at += 1;
        }
        ns
    }

    /// Reads `AM`, `PM` or what other languages write. Returns whether it is the second half of the day.
    fn half_of_day(&mut self) -> Option<bool> {
        // Java and browsers put a non-breaking space before the marker.
        let gap = [" ", "\u{202f}", "\u{a0}"].iter().find(|gap| self.rest().starts_with(gap.as_bytes()));
        let start = self.at + gap.map_or(0, |gap| gap.len());
        let (is_afternoon, length) = self.text.get(start..).and_then(names::half_of_day)?;
        let next = self.text.get(start + length);
        let is_end = zone::is_word_end(next) && !next.is_some_and(|byte| is_letter(*byte));
        is_end.then(|| {
            self.at = start + length;
            is_afternoon
        })
    }

    /// Reads a zone.
    fn zone(&mut self) -> Option<WrittenZone> {
        let (zone, length) = zone::parse(self.rest())?;
        self.at += length;
        Some(zone)
    }
}

/// Whether a byte belongs to a word. Every byte of a non-ASCII character does.
fn is_letter(byte: u8) -> bool {
    byte.is_ascii_alphabetic() || byte >= 0x80
}

/// Converts a 12-hour clock time to nanoseconds since midnight. Some programs write `13:00 PM`, which is accepted.
fn in_half_of_day(ns: i64, is_afternoon: bool) -> i64 {
    let hour = ns / HOUR_NS;
    match is_afternoon {
        true if hour < 12 => ns + 12 * HOUR_NS,
        false if hour == 12 => ns - 12 * HOUR_NS,
        _ => ns,
    }
}

/// A time with a date whose order is clear. The year may be 0, for none.
fn complete(date: [i32; 3], separator: u8, clock: Clock) -> Option<WrittenTime> {
    let [year, month, day] = date;
    let is_valid = (year == 0 || YEARS.contains(&year)) && is_month_and_day(month, day);
    let layout = if year == 0 { DateLayout::NoYear } else { DateLayout::Complete };
    is_valid.then_some(WrittenTime { layout, date, separator, ns: clock.ns, zone: clock.zone })
}

/// Whether there is a month of this number with such a day.
pub fn is_month_and_day(month: i32, day: i32) -> bool {
    let days = match month {
        2 => 29,
        4 | 6 | 9 | 11 => 30,
        1..=12 => 31,
        _ => 0,
    };
    (1..=days).contains(&day)
}

/// Expands a two-digit year.
pub fn full_year(short: i32) -> i32 {
    if short < 70 { 2000 + short } else { 1900 + short }
}

/// Splits `20261220`.
fn packed_date(number: i64) -> Option<[i32; 3]> {
    let date = [(number / 10_000) as i32, (number / 100 % 100) as i32, (number % 100) as i32];
    (YEARS.contains(&date[0]) && is_month_and_day(date[1], date[2])).then_some(date)
}

/// Converts a packed `HHMMSS` number, such as `100000`, to nanoseconds since midnight.
fn packed_clock(number: i64) -> Option<i64> {
    clock_ns(number / 10_000, number / 100 % 100, number % 100)
}

fn clock_ns(hour: i64, minute: i64, second: i64) -> Option<i64> {
    // 60 is a leap second.
    let is_valid = hour < 24 && minute < 60 && second <= 60;
    is_valid.then_some(hour * HOUR_NS + minute * MINUTE_NS + second * SECOND_NS)
}

#[cfg(test)]
mod tests;
