//! Lines and components of a calendar (RFC 5545, 3.1 and 3.6).

use base::{Error, Result};
use jiff::civil::DateTime;

/// Deepest nesting of components. The standard needs four levels.
const DEPTH_MAX: usize = 16;

/// A line of a calendar: `DTSTART;TZID=Europe/Berlin:20260105T090000`.
pub struct Property<'a> {
    name: &'a str,
    parameters: &'a str,
    pub value: &'a str,
}

/// The lines from a `BEGIN` to its `END`.
#[derive(Default)]
pub struct Component<'a> {
    name: &'a str,
    properties: Vec<Property<'a>>,
    pub children: Vec<Self>,
}

/// Joins folded lines, and removes carriage returns and a byte order mark. A fold may split a multi-byte
/// character, so this is done before UTF-8 decoding.
pub fn unfold(bytes: &[u8]) -> String {
    let mut joined = Vec::with_capacity(bytes.len());
    for &byte in bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).iter().filter(|byte| **byte != b'\r') {
        if matches!(byte, b' ' | b'\t') && joined.last() == Some(&b'\n') {
            joined.pop();
        } else {
            joined.push(byte);
        }
    }
    String::from_utf8_lossy(&joined).into_owned()
}

/// The components of all calendars in the unfolded `text`.
pub fn components(text: &str) -> Result<Vec<Component<'_>>> {
    let invalid = || Error::invalid("a calendar is an .ics file from BEGIN:VCALENDAR to END:VCALENDAR");
    let mut calendars = Vec::new();
    let mut open = Vec::<Component<'_>>::new();
    for property in text.lines().filter_map(Property::parse) {
        if property.name.eq_ignore_ascii_case("BEGIN") {
            if open.len() == DEPTH_MAX {
                return Err(Error::invalid(format!("more than {DEPTH_MAX} BEGIN lines lack their END")));
            }
            open.push(Component { name: property.value, ..Component::default() });
        } else if property.name.eq_ignore_ascii_case("END") {
            let closed = open.pop().ok_or_else(invalid)?;
            open.last_mut().map_or(&mut calendars, |parent| &mut parent.children).push(closed);
        } else {
            open.last_mut().ok_or_else(invalid)?.properties.push(property);
        }
    }
    // Reject a truncated file, which would otherwise silently lose shifts.
    if !open.is_empty() || calendars.is_empty() || !calendars.iter().all(|one| one.is("VCALENDAR")) {
        return Err(invalid());
    }
    Ok(calendars.into_iter().flat_map(|calendar| calendar.children).collect())
}

/// Parses `20260105`, `20260105T090000` or `20260105T090000Z` as a wall-clock time. The `Z` is ignored.
pub fn local_time(text: &str) -> Result<DateTime> {
    let invalid = |_| Error::invalid(format!("{text:?} is no time such as 20260105T090000Z"));
    text.trim_end_matches('Z').parse().map_err(invalid)
}

/// Matches `separator` outside of quotes.
fn unquoted(separator: char) -> impl FnMut(char) -> bool {
    let mut is_quoted = false;
    move |c| {
        is_quoted ^= c == '"';
        c == separator && !is_quoted
    }
}

impl<'a> Property<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (head, value) = line.split_once(unquoted(':'))?;
        let (name, parameters) = head.split_once(';').unwrap_or((head, ""));
        Some(Self { name: name.trim(), parameters, value: value.trim() })
    }

    pub fn parameter(&self, name: &str) -> Option<&'a str> {
        let mut pairs = self.parameters.split(unquoted(';')).filter_map(|pair| pair.split_once('='));
        pairs.find(|pair| pair.0.eq_ignore_ascii_case(name)).map(|pair| pair.1.trim_matches('"'))
    }

    /// The items of a value that is a list.
    pub fn items(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.value.split(',').map(str::trim).filter(|item| !item.is_empty())
    }
}

impl<'a> Component<'a> {
    pub fn is(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
    }

    /// Approximate length of its own lines in bytes.
    pub fn size(&self) -> usize {
        self.properties.iter().map(|one| one.parameters.len() + one.value.len() + 1).sum()
    }

    /// The properties `name` that have a value.
    pub fn all(&self, name: &'static str) -> impl Iterator<Item = &Property<'a>> {
        self.properties.iter().filter(move |one| one.name.eq_ignore_ascii_case(name) && !one.value.is_empty())
    }

    /// The value of the first property `name`; empty without one.
    pub fn value(&self, name: &'static str) -> &'a str {
        self.all(name).next().map_or("", |property| property.value)
    }

    /// Returns the value of the first property `name`, with escaped line breaks replaced by spaces and all
    /// other backslashes removed.
    pub fn text(&self, name: &'static str) -> String {
        self.value(name).replace("\\n", " ").replace('\\', "")
    }
}
