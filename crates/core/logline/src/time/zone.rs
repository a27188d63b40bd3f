//! Parses the time zone after a timestamp: `Z`, `+01:00`, `CET`, `UTC+2`, `Europe/Berlin`.

use std::sync::LazyLock;

/// Zone that a line names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WrittenZone {
    /// Seconds east of UTC.
    Offset(i32),
    /// Seconds east of UTC, written as hours after a space, such as `10:00:00 +07`. It may be a number that belongs to the text.
    Hours(i32),
    /// An abbreviation such as `CET`.
    Abbreviation(&'static Abbreviation),
    /// A region such as `Europe/Berlin`, whose offset depends on the date.
    Region(Region),
}

/// Abbreviation of a zone.
#[derive(Debug, PartialEq)]
pub struct Abbreviation {
    /// In capital letters.
    pub name: &'static str,
    hours: f32,
    /// A region in which the abbreviation means a different offset.
    pub other_region: Option<&'static str>,
}

impl Eq for Abbreviation {}

impl Abbreviation {
    /// Seconds east of UTC in the most common meaning.
    pub fn offset_s(&self) -> i32 {
        (self.hours * 3600.0) as i32
    }
}

/// An index into `REGIONS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Region(u16);

/// Names of all regions, sorted.
static REGIONS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let names = jiff::tz::db().available().map(|name| name.to_string());
    let mut names: Vec<String> = names.filter(|name| name.contains('/')).collect();
    names.sort_unstable();
    names
});

impl Region {
    /// The region that `text` begins with, and the length of its name.
    fn parse(text: &[u8]) -> Option<(Self, usize)> {
        let is_name = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'/' | b'_' | b'-' | b'+');
        let length = text.iter().take_while(is_name).count();
        let name = std::str::from_utf8(&text[..length]).ok().filter(|name| name.contains('/'))?;
        let position = REGIONS.binary_search_by(|region| region.as_str().cmp(name)).ok()?;
        Some((Self(u16::try_from(position).ok()?), length))
    }

    /// Name, such as `Europe/Berlin`.
    pub fn name(self) -> &'static str {
        REGIONS.get(usize::from(self.0)).map_or("", String::as_str)
    }
}

const fn known(name: &'static str, hours: f32) -> Abbreviation {
    Abbreviation { name, hours, other_region: None }
}

/// An abbreviation that `other_region` uses, too.
const fn shared(name: &'static str, hours: f32, other_region: &'static str) -> Abbreviation {
    Abbreviation { name, hours, other_region: Some(other_region) }
}

/// If several zones share an abbreviation, it means the zone that is most common in logs. Words that programs
/// write after times, such as `ART`, are left out.
static ABBREVIATIONS: &[Abbreviation] = &[
    known("UTC", 0.0),
    known("GMT", 0.0),
    known("Z", 0.0),
    known("WET", 0.0),
    known("WEZ", 0.0),
    known("WEST", 1.0),
    known("BST", 1.0),
    known("CET", 1.0),
    known("MEZ", 1.0),
    known("WAT", 1.0),
    known("CEST", 2.0),
    known("MESZ", 2.0),
    known("EET", 2.0),
    known("OEZ", 2.0),
    known("SAST", 2.0),
    known("EEST", 3.0),
    known("OESZ", 3.0),
    known("IDT", 3.0),
    known("MSK", 3.0),
    known("PKT", 5.0),
    shared("IST", 5.5, "Asia/Jerusalem"),
    known("WIB", 7.0),
    known("WITA", 8.0),
    known("HKT", 8.0),
    known("SGT", 8.0),
    known("AWST", 8.0),
    known("JST", 9.0),
    known("KST", 9.0),
    known("ACST", 9.5),
    known("ACDT", 10.5),
    known("AEST", 10.0),
    known("AEDT", 11.0),
    known("NZST", 12.0),
    known("NZDT", 13.0),
    known("AST", -4.0),
    known("ADT", -3.0),
    known("BRT", -3.0),
    known("EST", -5.0),
    known("EDT", -4.0),
    shared("CST", -6.0, "Asia/Shanghai"),
    known("CDT", -5.0),
    known("MST", -7.0),
    known("MDT", -6.0),
    known("PST", -8.0),
    known("PDT", -7.0),
    known("AKST", -9.0),
    known("AKDT", -8.0),
    known("HST", -10.0),
];

/// Parses the zone that `text` begins with, possibly after a space. Returns it with its length in bytes.
pub fn parse(text: &[u8]) -> Option<(WrittenZone, usize)> {
    let gap = usize::from(text.first() == Some(&b' '));
    let rest = text.get(gap..)?;
    if matches!(rest.first(), Some(b'+' | b'-')) {
        // ` -12` is a number, while PostgreSQL writes zones as ` -03` and ` +07`.
        let is_short = gap == 0 || rest[0] == b'+' || rest.get(1) == Some(&b'0');
        let (offset_s, length) = offset(rest, is_short)?;
        let zone =
            if gap > 0 && length == 3 { WrittenZone::Hours(offset_s) } else { WrittenZone::Offset(offset_s) };
        return Some((zone, gap + length));
    }
    let length = rest.iter().take_while(|byte| byte.is_ascii_alphabetic()).count();
    if rest.get(length) == Some(&b'/') {
        let (region, length) = Region::parse(rest)?;
        return Some((WrittenZone::Region(region), gap + length));
    }
    let name = &rest[..length];
    // `2026-12-20t10:00:00z`
    let name = if name == b"z" { b"Z" } else { name };
    let zone = ABBREVIATIONS.iter().find(|zone| zone.name.as_bytes() == name)?;
    // UTC+02:00, GMT-3
    if matches!(zone.name, "UTC" | "GMT")
        && let Some((offset_s, more)) = offset(&rest[length..], true).or_else(|| hours(&rest[length..]))
    {
        return Some((WrittenZone::Offset(offset_s), gap + length + more));
    }
    is_word_end(rest.get(length)).then_some((WrittenZone::Abbreviation(zone), gap + length))
}

/// Whether a word ends before `next`. A host name such as `est-1` does not end at the hyphen.
pub fn is_word_end(next: Option<&u8>) -> bool {
    next.is_none_or(|byte| !byte.is_ascii_alphanumeric() && !matches!(byte, b'-' | b'_' | b'.' | b'/'))
}

fn sign(text: &[u8]) -> Option<i32> {
    match text.first()? {
        b'+' => Some(1),
        b'-' => Some(-1),
        _ => None,
    }
}

/// Parses `+01:00`, `+0100`, or `+120` in minutes as DB2 writes it, and, if `may_be_short`, `+01`.
fn offset(text: &[u8], may_be_short: bool) -> Option<(i32, usize)> {
    let sign = sign(text)?;
    let number = |range: std::ops::Range<usize>| -> Option<i32> {
        text.get(range)?
            .iter()
            .try_fold(0, |sum, byte| byte.is_ascii_digit().then(|| sum * 10 + i32::from(byte - b'0')))
    };
    let hours = number(1..3)?;
    let (minutes, length) = match (text.get(3), number(3..5), number(4..6)) {
        (Some(b':'), _, Some(minutes)) => (minutes, 6),
        (_, Some(minutes), _) => (minutes, 5),
        // All three digits are minutes. Subtract the part that `hours` adds below.
        (Some(b'0'..=b'9'), ..) if may_be_short => (number(1..4)? - hours * 60, 4),
        _ if may_be_short => (0, 3),
        _ => return None,
    };
    let is_end = text.get(length).is_none_or(|byte| !byte.is_ascii_alphanumeric());
    let offset_s = hours * 3600 + minutes * 60;
    let is_valid = offset_s <= 14 * 3600 && (minutes < 60 || length == 4);
    (is_valid && is_end).then_some((sign * offset_s, length))
}

/// Parses `+2` and `-3`.
fn hours(text: &[u8]) -> Option<(i32, usize)> {
    let digit = text.get(1).filter(|byte| byte.is_ascii_digit())?;
    is_word_end(text.get(2)).then_some((sign(text)? * i32::from(digit - b'0') * 3600, 2))
}
