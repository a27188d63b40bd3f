//! Decides whether an LDAP account may be used. This needs its own check, because searches also return disabled and expired accounts.

use super::values;
use crate::providers::profile::Failure;
use jiff::civil::DateTime;
use ldap3::SearchEntry;

/// Seconds from 1601, the epoch of Active Directory, to the Unix epoch.
const WINDOWS_EPOCH_SECONDS: i64 = 11_644_473_600;

type IsDisabled = fn(&str) -> bool;

/// Attributes by which an administrator disables an account in Active Directory, 389 Directory Server, OpenLDAP, OpenDJ or eDirectory.
const LOCKS: [(&str, IsDisabled); 5] = [
    ("userAccountControl", |flags| flags.parse::<i64>().is_ok_and(|flags| flags & 2 != 0)),
    ("nsAccountLock", is_true),
    ("pwdAccountLockedTime", |time| time == "000001010000Z"),
    ("ds-pwp-account-disabled", is_true),
    ("loginDisabled", is_true),
];

/// Attributes with the expiry time of an account. Password expiry is not included, because the user can set a new password.
const ENDS: [(&str, TimeFormat); 7] = [
    ("accountExpires", TimeFormat::WindowsTicks),
    ("pwdEndTime", TimeFormat::Generalized),
    ("shadowExpire", TimeFormat::UnixDays),
    ("krbPrincipalExpiration", TimeFormat::Generalized),
    ("sambaKickoffTime", TimeFormat::UnixSeconds),
    ("ds-pwp-account-expiration-time", TimeFormat::Generalized),
    ("loginExpirationTime", TimeFormat::Generalized),
];

#[derive(Clone, Copy)]
enum TimeFormat {
    /// Units of 100 ns since 1601.
    WindowsTicks,
    UnixDays,
    UnixSeconds,
    /// The Generalized Time of RFC 4517, such as `20270131120000Z`.
    Generalized,
}

impl TimeFormat {
    /// Parses the time into Unix seconds. Zero and negative numbers mean that the account never expires, and
    /// give `i64::MAX`.
    fn parse(self, text: &str) -> Option<i64> {
        let to_seconds: fn(i64) -> i64 = match self {
            Self::WindowsTicks => |ticks| ticks / 10_000_000 - WINDOWS_EPOCH_SECONDS,
            Self::UnixDays => |days| days.saturating_mul(86_400),
            Self::UnixSeconds => |seconds| seconds,
            Self::Generalized => return parse_generalized_time(text),
        };
        text.parse().ok().map(|number| if number > 0 { to_seconds(number) } else { i64::MAX })
    }
}

/// The attributes that [`check`] reads.
pub fn attributes() -> impl Iterator<Item = &'static str> {
    LOCKS.map(|(name, _)| name).into_iter().chain(ENDS.map(|(name, _)| name))
}

/// Checks that the account is neither disabled nor expired at `now_seconds`, in Unix seconds.
pub fn check(entry: &SearchEntry, now_seconds: i64) -> Result<(), Failure> {
    let rejected = |problem: String| Err(Failure::Rejected(format!("the LDAP account {problem}")));
    for (name, is_disabled) in LOCKS {
        if values(entry, name).iter().any(|value| is_disabled(value)) {
            return rejected(format!("is disabled by {name}"));
        }
    }
    for (name, format) in ENDS {
        for value in values(entry, name) {
            match format.parse(value) {
                Some(end_seconds) if end_seconds > now_seconds => {}
                Some(_) => return rejected(format!("has expired: {name} is {value}")),
                None => return rejected(format!("has {name} {value:?}, which is not a valid time")),
            }
        }
    }
    Ok(())
}

fn is_true(value: &str) -> bool {
    value.eq_ignore_ascii_case("true")
}

/// Parses `YYYYMMDDHH[MM[SS]][.FRACTION]` with `Z` or an offset into Unix seconds. The fraction is ignored.
fn parse_generalized_time(text: &str) -> Option<i64> {
    let (local, zone) = text.split_at(text.find(['Z', '+', '-'])?);
    let digits = format!("{:0<14}", local.split(['.', ',']).next().filter(|digits| digits.len() >= 10)?);
    // Parse as a `DateTime`, because a `Timestamp` cannot hold the last day of 9999, which is often used to mean "never".
    let local = DateTime::strptime("%Y%m%d%H%M%S", digits).ok()?;
    // The offset is read as the number `HHMM`: `+02` gives 200, and `-0530` gives -530.
    let offset: i32 = if zone == "Z" { 0 } else { format!("{zone:0<5}").parse().ok()? };
    let offset_seconds = i64::from(offset / 100) * 3600 + i64::from(offset % 100) * 60;
    Some(local.duration_since(DateTime::constant(1970, 1, 1, 0, 0, 0, 0)).as_secs() - offset_seconds)
}
