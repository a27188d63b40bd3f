//! Assumptions made when the timestamps of a file are ambiguous.

use logline::time::zone::Abbreviation;
use std::fmt;

/// An interpretation that was chosen without evidence from the file. Its text completes a sentence about the file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Assumption {
    /// The order of day and month in dates such as `03/04/2026`.
    DateOrder,
    /// The number after the month in `20 Dec 26` is read as the year.
    ShortYear,
    /// The number before the month in `7 Dec 20` is read as not being part of the date.
    NumberBefore,
    /// A time zone abbreviation that has several meanings.
    Zone(&'static Abbreviation),
    /// A number after the time is read as its zone. The field is the offset in seconds east of UTC.
    ZoneHours(i32),
    /// An hour that occurs twice, at the end of daylight saving time.
    RepeatedHour,
    /// Month abbreviations are read as Polish or Czech, although they mean other months in Croatian.
    Months,
    /// Dates whose words are not known.
    UnknownDates,
    /// Times of day without a date, or with one in an unknown form.
    NoDates,
    /// Timestamps inside the messages of a few lines, which may not be the times of those lines.
    Mentions,
    /// The W3C log format is read as UTC, although the user specified another zone.
    FormatInUtc,
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DateOrder => f.write_str(
                "day and month of the dates could be exchanged; --day-first reads 03/04/2026 as 3 April",
            ),
            Self::ShortYear => f.write_str("dates such as 20 Dec 26 were read as day, month and year"),
            Self::NumberBefore => {
                f.write_str("dates such as 7 Dec 20 were read as 20 December, behind a number that is no part of them")
            }
            Self::Zone(zone) => {
                let name = zone.name;
                let hours = f64::from(zone.offset_s()) / 3600.0;
                write!(f, "{name} was read as UTC{hours:+}")?;
                match zone.other_region {
                    Some(other) => write!(f, "; with --timezone {other} it is the zone of that name there"),
                    None => Ok(()),
                }
            }
            Self::ZoneHours(offset_s) => {
                let hours = offset_s / 3600;
                write!(f, "{hours:+03} behind the times was read as their zone")
            }
            Self::RepeatedHour => f.write_str(
                "the clocks passed one hour twice, and lines of that hour were read as those of the first time",
            ),
            Self::Months => f.write_str(
                "lip, srp and lis were read as July, August and November, as in Polish and Czech, not as in Croatian",
            ),
            Self::UnknownDates => f.write_str(
                "the names of the months are not known, so lines have the newest possible day; LC_ALL=C makes most programs \
                 write English dates",
            ),
            Self::NoDates => f.write_str(
                "the times have no date in a known form, so the days were counted back from the last change of the file; a date \
                 such as 2026-12-20 directly before the time is read",
            ),
            Self::Mentions => f.write_str(
                "the lines have no timestamps, so each got the last time that a message before it mentions",
            ),
            Self::FormatInUtc => {
                f.write_str("the times are in UTC, as W3C's format says; --timezone does not change them")
            }
        }
    }
}
