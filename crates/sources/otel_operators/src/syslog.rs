//! The syntax of syslog that `syslog_parser` and the agent's source `syslog` share.
//!
//! Each reads the header itself: the operator rejects a message that breaks the configured protocol, as the Collector does, while the
//! source detects the protocol and accepts any text.

const FACILITIES: [&str; 24] = [
    "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp",
    "ntp", "security", "console", "cron2", "local0", "local1", "local2", "local3", "local4", "local5",
    "local6", "local7",
];

/// The number in `<34>`, which combines a facility and a severity.
#[derive(Clone, Copy, Debug)]
pub struct Priority(u8);

impl Priority {
    /// The priority that RFC 3164 gives to a message without one.
    pub const USER_NOTICE: Self = Self(13);

    /// Reads the priority at the start of `text`, and returns it with the text after it.
    pub fn split(text: &str) -> Option<(Self, &str)> {
        let (digits, rest) = text.strip_prefix('<')?.split_once('>')?;
        let priority = Self(digits.parse().ok()?);
        (usize::from(priority.facility()) < FACILITIES.len()).then_some((priority, rest))
    }

    pub fn number(self) -> u8 {
        self.0
    }

    /// The severity, from 0 for an emergency to 7 for debugging.
    pub fn severity(self) -> usize {
        usize::from(self.0 % 8)
    }

    pub fn facility(self) -> u8 {
        self.0 / 8
    }

    /// The Collector's name of the facility.
    pub fn facility_name(self) -> &'static str {
        FACILITIES[usize::from(self.facility())]
    }
}

/// An element of structured data (RFC 5424), such as `[example@99999 test="yes"]`.
pub struct Element<'t> {
    pub id: &'t str,
    /// Names with their unescaped values.
    pub parameters: Vec<(&'t str, String)>,
}

/// Reads the elements at the start of a text, and returns them with the text after them. Returns `None` if there is no element, or a
/// malformed one.
pub fn split_structured_data(mut rest: &str) -> Option<(Vec<Element<'_>>, &str)> {
    let mut elements = Vec::new();
    while let Some(element) = rest.strip_prefix('[') {
        let (id, after_id) = element.split_at(element.find([' ', ']'])?);
        rest = after_id;
        let mut parameters = Vec::new();
        while let Some(parameter) = rest.strip_prefix(' ') {
            let (name, quoted) = parameter.split_once("=\"")?;
            let (value, after_value) = parameter_value(quoted)?;
            parameters.push((name, value));
            rest = after_value;
        }
        rest = rest.strip_prefix(']')?;
        elements.push(Element { id, parameters });
    }
    (!elements.is_empty()).then_some((elements, rest))
}

/// Returns the unescaped text before the closing quote, and the text after it.
fn parameter_value(quoted: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut letters = quoted.chars();
    loop {
        match letters.next()? {
            '"' => return Some((value, letters.as_str())),
            '\\' if letters.as_str().starts_with(['"', '\\', ']']) => value.push(letters.next()?),
            letter => value.push(letter),
        }
    }
}
