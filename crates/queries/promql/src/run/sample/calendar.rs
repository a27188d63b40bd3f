//! Parts of dates and times in UTC, from Unix seconds.

const DAY_SECONDS: i64 = 86_400;

/// Day of the Gregorian calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Date {
    pub year: i64,
    /// Month, from 1.
    pub month: i64,
    /// Day of the month, from 1.
    pub day: i64,
}

impl Date {
    /// Returns the date of a time in Unix seconds.
    pub fn from_unix(seconds: f64) -> Self {
        // The calculation uses years that begin in March, so that the leap day is the last day of its year. 719,468
        // days lie between the first of March of year 0 and 1970.
        let days = (seconds as i64).div_euclid(DAY_SECONDS) + 719_468;
        // An era is the 400-year cycle of the Gregorian calendar, which has 146,097 days.
        let era = days.div_euclid(146_097);
        let day_of_era = days.rem_euclid(146_097);
        let year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
        let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
        let month_from_march = (5 * day_of_year + 2) / 153;
        let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
        let year = year_of_era + era * 400 + i64::from(month <= 2);
        Self { year, month, day: day_of_year - (153 * month_from_march + 2) / 5 + 1 }
    }

    fn is_leap(self) -> bool {
        self.year % 4 == 0 && self.year % 100 != 0 || self.year % 400 == 0
    }

    /// Number of days in the month.
    pub fn days_in_month(self) -> i64 {
        match self.month {
            2 => 28 + i64::from(self.is_leap()),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        }
    }

    /// Day of the year, from 1.
    pub fn day_of_year(self) -> i64 {
        let before = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];
        let before = usize::try_from(self.month - 1).ok().and_then(|at| before.get(at)).copied().unwrap_or(0);
        before + self.day + i64::from(self.month > 2 && self.is_leap())
    }
}

/// Day of the week of a time in Unix seconds; Sunday is 0.
pub fn day_of_week(seconds: f64) -> i64 {
    // 1 January 1970 was a Thursday, which is day 4.
    ((seconds as i64).div_euclid(DAY_SECONDS) + 4).rem_euclid(7)
}

/// Hour of the day of a time in Unix seconds.
pub fn hour(seconds: f64) -> i64 {
    (seconds as i64).rem_euclid(DAY_SECONDS) / 3600
}

/// Minute of the hour of a time in Unix seconds.
pub fn minute(seconds: f64) -> i64 {
    (seconds as i64).rem_euclid(3600) / 60
}

#[cfg(test)]
mod tests;
