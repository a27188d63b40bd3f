//! Parses syslog messages, and detects their format from the text.
//!
//! After the priority, `parse` tries RFC 5424 (`new_format`), then Cisco's format (`cisco_format`), and
//! finally RFC 3164 (`old_format`), which accepts any text.

use crate::stage::label_name;
use logfile::time::parse as parse_time;
use model::log_level::{Ambiguity, LogLevel};
use otel_operators::syslog::{Element, Priority, split_structured_data};

/// Names of severities.
const SEVERITIES: [&str; 8] =
    ["emergency", "alert", "critical", "error", "warning", "notice", "informational", "debug"];
/// The only facility whose label differs from the name that the Collector gives it.
const SOLARIS_CRON: u8 = 15;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Message<'m> {
    /// Name of the severity.
    pub severity: &'static str,
    /// Name of the facility.
    pub facility: &'static str,
    /// Time as it was written; empty if there is none.
    pub time: &'m str,
    /// Name of the host.
    pub hostname: &'m str,
    /// Name of the program.
    pub app_name: &'m str,
    /// Number of the process.
    pub proc_id: &'m str,
    /// Kind of the message.
    pub msg_id: &'m str,
    /// Structured data: names such as `example_99999_test` with their values.
    pub data: Vec<(String, String)>,
    pub text: &'m str,
}

/// Parses a message. Text without a priority is accepted too, with the facility `user` and the severity
/// `notice`.
pub fn parse(text: &str) -> Message<'_> {
    let (priority, rest) = Priority::split(text).unwrap_or((Priority::USER_NOTICE, text));
    let mut message = with_priority(priority);
    let known = rest.strip_prefix("1 ").and_then(|rest| new_format(rest, &mut message));
    known.or_else(|| cisco_format(rest, &mut message)).unwrap_or_else(|| old_format(rest, &mut message));
    message
}

/// Reads only the priority, if there is one.
pub fn parse_raw(text: &str) -> Message<'_> {
    match Priority::split(text.trim()) {
        Some((priority, rest)) => Message { text: rest.trim(), ..with_priority(priority) },
        None => Message { text: text.trim(), ..Message::default() },
    }
}

fn with_priority(priority: Priority) -> Message<'static> {
    Message {
        severity: SEVERITIES[priority.severity()],
        facility: if priority.facility() == SOLARIS_CRON { "solaris-cron" } else { priority.facility_name() },
        ..Message::default()
    }
}

/// Cisco's `45: HOST: *Mar  3 13:55:36.123 UTC: %SYS-5-CONFIG_I: TEXT`. Counters, host, year and zone are optional.
fn cisco_format<'m>(rest: &'m str, message: &mut Message<'m>) -> Option<()> {
    let end = rest.find(": %")?;
    let mut fields = rest[..end].rsplit(": ");
    // A star or a dot says that the clock is not synchronised.
    let written = fields.next()?.trim_start_matches(['*', '.', ' ']);
    if fields.clone().any(|field| field.contains(' ')) {
        return None;
    }
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let without_year =
        written.split_once(' ').filter(|(year, _)| year.len() == 4 && is_number(year)).map(|(_, time)| time);
    let time = |text: &'m str| {
        let (time, zone) = text.split_at_checked(parse_time(text.as_bytes())?.1)?;
        // A word after the time is a time zone only if a field precedes the time. Otherwise it is an RFC 3164
        // tag.
        let is_zone = written.len() < end && zone.trim_start().bytes().all(|byte| byte.is_ascii_alphabetic());
        (zone.is_empty() || is_zone).then_some(time)
    };
    message.time = time(written).or_else(|| time(without_year?))?;
    message.hostname = fields.find(|field| !is_number(field)).unwrap_or_default();
    message.text = &rest[end + 2..];
    Some(())
}

/// Parses an RFC 5424 message after its version: `TIME HOST APP PROCID MSGID DATA TEXT`, with a dash for a
/// missing value. Returns `None` for other text that merely begins with a 1.
fn new_format<'m>(rest: &'m str, message: &mut Message<'m>) -> Option<()> {
    let mut words = rest.splitn(6, ' ');
    let mut field = || words.next().map(|word| if word == "-" { "" } else { word });
    let header = [field()?, field()?, field()?, field()?, field()?];
    let time = header[0];
    let rest = words.next().filter(|rest| !rest.is_empty())?;
    let without_data = rest.strip_prefix('-').filter(|behind| behind.is_empty() || behind.starts_with(' '));
    // Some senders omit the structured data, and some write the time as Unix seconds. To count as a header,
    // the text needs either a time, or a dash in its place and the structured data field.
    let has_time = time.len() >= 10 && time.bytes().take(4).all(|byte| byte.is_ascii_digit());
    if !(has_time || (time.is_empty() && (without_data.is_some() || rest.starts_with('[')))) {
        return None;
    }
    [message.time, message.hostname, message.app_name, message.proc_id, message.msg_id] = header;
    let behind = without_data.unwrap_or_else(|| structured_data(rest, &mut message.data));
    let text = behind.strip_prefix(' ').unwrap_or(behind);
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    // Some firewalls put the whole message into the structured data, which is then used as the text.
    message.text = if text.is_empty() && rest.starts_with('[') { rest } else { text };
    Some(())
}

/// Reads elements such as `[example@99999 test="yes"]`. Returns the text after them. Elements in any other
/// form count as text.
fn structured_data<'m>(text: &'m str, data: &mut Vec<(String, String)>) -> &'m str {
    let Some((elements, rest)) = split_structured_data(text) else { return text };
    // An unquoted value ends up in the name of the next parameter, so such a name shows that the data is
    // malformed.
    if elements.iter().flat_map(|element| &element.parameters).any(|(name, _)| name.contains([' ', ']', '"']))
    {
        return text;
    }
    for Element { id, parameters } in elements {
        let id = label_name(id);
        data.extend(
            parameters.into_iter().map(|(name, value)| (format!("{id}_{}", label_name(name)), value)),
        );
    }
    rest
}

/// RFC 3164: `Oct 11 22:14:15 HOST APP[PID]: TEXT`. Many devices leave parts out.
fn old_format<'m>(rest: &'m str, message: &mut Message<'m>) {
    message.text = rest.trim_start();
    let Some((_, length)) = parse_time(message.text.as_bytes()) else { return };
    let (time, behind) = message.text.split_at(length.min(message.text.len()));
    let behind = behind.trim_start();
    message.time = time;
    if !begins_header(time, behind) {
        return;
    }
    host_and_tag(behind, message);
    // Application loggers use this time format too, so the following words may belong to the message and are
    // kept in its text.
    if time.starts_with(|c: char| c.is_ascii_digit()) && time.contains(' ') {
        message.text = behind;
    }
}

/// Reads `HOST APP[PID]: TEXT`.
fn host_and_tag<'m>(behind: &'m str, message: &mut Message<'m>) {
    message.text = behind;
    let Some((hostname, tail)) = behind.split_once(' ') else { return };
    // A first word that ends in a colon is the program's tag, and the host name is missing.
    let (hostname, tail) = if hostname.ends_with(':') { ("", behind) } else { (hostname, tail) };
    message.hostname = hostname;
    message.text = tail;
    let Some((word, text)) = tail.split_once(' ') else { return };
    if let Some(tag) = word.strip_suffix(':').or(is_cut_tag(word).then_some(word)) {
        let (name, id) = tag.split_once('[').unwrap_or((tag, ""));
        (message.app_name, message.proc_id, message.text) = (name, id.trim_end_matches(']'), text);
    } else if is_cut_name(word) {
        // The word also stays in the text, because it may just as well be the first word of the message.
        message.app_name = word;
    }
}

/// Whether the text that follows `time` continues a syslog header. Some loggers send no header, but their
/// lines also begin with a time.
fn begins_header(time: &str, behind: &str) -> bool {
    let mut words = behind.split(' ');
    let first = words.next().unwrap_or_default();
    let second = words.next().unwrap_or_default();
    let is_name = first.starts_with(|c: char| c.is_alphanumeric() || matches!(c, ':' | '/' | '(' | '_'));
    let has_tag = [first, second].iter().any(|word| word.ends_with(':') && !is_level(word));
    // Loggers write a comma before the milliseconds, and syslog daemons do not.
    is_name && !is_level(first) && (has_tag || !time.contains(','))
}

/// Whether `word` begins with a level in capitals, as loggers write it after the time. No host or program is named like this.
fn is_level(word: &str) -> bool {
    let name = word.split(':').next().unwrap_or_default().as_bytes();
    name.iter().all(u8::is_ascii_uppercase) && LogLevel::of_word(name, Ambiguity::Low).is_some()
}

/// Whether `word` looks like a program name that was truncated to the full length of a tag. Hexadecimal ids
/// of that length do not count.
fn is_cut_name(word: &str) -> bool {
    word.len() == TAG_BYTES_MAX
        && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./@".contains(&byte))
        && word.bytes().any(|byte| byte.is_ascii_alphabetic() && !byte.is_ascii_hexdigit())
}

/// Maximum length of a tag in RFC 3164. rsyslog truncates tags to this length.
const TAG_BYTES_MAX: usize = 32;

/// Whether `word` is a tag that was truncated within its process id, and has therefore lost its colon.
fn is_cut_tag(word: &str) -> bool {
    let is_id = |id: &str| id.trim_end_matches(']').bytes().all(|byte| byte.is_ascii_digit());
    word.len() == TAG_BYTES_MAX && word.split_once('[').is_some_and(|(_, id)| is_id(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_that_is_cut_in_its_process_id_names_the_program() {
        for name in (20..32).map(|length| "a".repeat(length)) {
            let line = format!("<13>Oct 11 22:14:15 host {:.32} some: text", format!("{name}[12345]:"));
            assert_eq!((parse(&line).app_name, parse(&line).text), (name.as_str(), "some: text"));
        }
    }

    #[test]
    fn a_name_that_fills_the_tag_names_the_program_and_stays_in_the_text() {
        for (word, is_name) in [
            ("org.freedesktop.thumbnails.Thumb", true),
            ("4bf92f3577b34da6a3ce929d0e0e4736", false),
            ("short", false),
        ] {
            let line = format!("<13>Oct 11 22:14:15 host {word} text");
            assert_eq!(parse(&line).app_name, if is_name { word } else { "" });
            assert_eq!(parse(&line).text, format!("{word} text"));
        }
    }

    #[test]
    fn both_formats_are_read() {
        let new = r#"<165>1 2003-10-11T22:14:15.003Z host.example evntslog 12 ID47 [ex@32473 iut="3" q="a \"b\" \]"][b] text x"#;
        let message = parse(new);
        let data = vec![
            ("ex_32473_iut".to_owned(), "3".to_owned()),
            ("ex_32473_q".to_owned(), "a \"b\" ]".to_owned()),
        ];
        let expected = Message {
            severity: "notice",
            facility: "local4",
            time: "2003-10-11T22:14:15.003Z",
            hostname: "host.example",
            app_name: "evntslog",
            proc_id: "12",
            msg_id: "ID47",
            data,
            text: "text x",
        };
        assert_eq!(message, expected);
        assert_eq!(parse("<34>1 - - - - - - only text").text, "only text");
        assert_eq!(parse("<34>1 - - - - - -").text, "");

        let old = parse("<34>Oct 11 22:14:15 mymachine su[42]: 'su root' failed");
        assert_eq!((old.severity, old.facility, old.time), ("critical", "auth", "Oct 11 22:14:15"));
        assert_eq!((old.hostname, old.app_name, old.proc_id), ("mymachine", "su", "42"));
        assert_eq!(old.text, "'su root' failed");
        assert_eq!(parse("no header at all").text, "no header at all");
        assert_eq!(parse("<13>").text, "");
    }

    #[test]
    fn senders_may_bend_the_new_format() {
        let without_data = parse("<40>1 2012-11-30T06:45:29+00:00 host app web.3 - -5 degrees");
        assert_eq!((without_data.proc_id, without_data.text), ("web.3", "-5 degrees"));
        assert_eq!(parse("<134>1 1380664994.337961231 gate flows a b c").hostname, "gate");
    }

    #[test]
    fn the_line_of_a_logger_has_no_header() {
        for text in [
            "2025-03-03 13:55:36,123 WARNING disk is full",
            "2025-03-03 13:55:36 WARNING shop: disk is full",
            "2025-03-03 13:55:36,123 shop WARNING: disk is full",
            "2025-03-03 13:55:36,123 - shop - WARNING - disk is full",
            "2025-03-03 13:55:36,123 disk is full",
            "Mar  3 13:55:36 [WARNING] disk is full",
            "Mar  3 13:55:36 WARNING:root:disk is full",
            "Mar  3 13:55:36",
        ] {
            let line = format!("<12>{text}");
            let message = parse(&line);
            assert_eq!((message.hostname, message.app_name, message.text), ("", "", text));
            assert!(message.time.contains("13:55:36"), "{text}");
        }
        assert_eq!(
            parse("<12>2025-03-03 13:55:36,123 payment failed: no card").text,
            "payment failed: no card"
        );
        assert_eq!(parse("<12>2025-03-03 13:55:36 not enough memory").text, "not enough memory");
        assert_eq!(parse("<12>2025-03-03 13:55:36,123 web-1 shop: disk is full").hostname, "web-1");
        assert_eq!(parse("<12>2025-03-03 13:55:36 error-pages disk is full").hostname, "error-pages");
    }

    proptest::proptest! {
        #[test]
        fn a_text_without_a_header_is_kept_whole(text in "(1 )?((1|2|of|=|x:|-5|\\[a\\]) ){0,9}(done|-|1)") {
            let line = format!("<14>{text}");
            assert_eq!(parse(&line).text, text);
        }

        /// The only exception is a complete header of RFC 5424 without a text, which the status counts as left out.
        #[test]
        fn no_message_vanishes(
            text in "(1 )?((-|1|a|a:|ERROR|\\[a\\]|Mar  3 13:55:36|2025-03-03T13:55:36Z|2025-03-03 13:55:36,123) ){0,9}end",
        ) {
            let line = format!("<14>{text}");
            assert!(parse(&line).text.ends_with("end"), "{:?}", parse(&line));
        }
    }

    #[test]
    fn a_backslash_that_escapes_nothing_stays_in_structured_data() {
        assert_eq!(parse(r#"<14>1 - - - - - [a path="C:\temp\\x"] text"#).data[0].1, r"C:\temp\x");
    }

    #[test]
    fn headers_of_cisco_are_read() {
        for (header, hostname) in [
            ("45: *Mar  3 13:55:36.123", ""),
            ("46: edge: Mar  3 13:55:36 UTC", "edge"),
            ("edge: 47: .Mar  3 2025 13:55:36", "edge"),
            (": 2025 Mar  3 13:55:36 UTC", ""),
        ] {
            let text = format!("<189>{header}: %SYS-5-CONFIG_I: saved");
            let message = parse(&text);
            assert_eq!((message.hostname, message.text), (hostname, "%SYS-5-CONFIG_I: saved"));
            assert!(message.time.contains("13:55:36"), "{header}");
        }
        assert_eq!(parse("<13>Mar  3 13:55:36 host top: %CPU 9").app_name, "top");
    }

    #[test]
    fn structured_data_is_the_text_where_there_is_no_other() {
        let parse_data = |data: &str| {
            let text = format!("<14>1 - srx RT_FLOW - - {data}");
            let message = parse(&text);
            (message.text.to_owned(), message.data.len())
        };
        let flow = r#"[junos@2636.1.1.1.2.129 source-address="192.0.2.7" service-name="junos-https"]"#;
        assert_eq!(parse_data(flow), (flow.to_owned(), 2));
        assert_eq!(parse_data(&format!("{flow} text")), ("text".to_owned(), 2));
        for odd in [
            r#"[action:"Accept"; flags:"409600"; src:"192.0.2.7"]"#,
            "[x@1 port=7] link is up",
            r#"[x@1 port=7 a="b"] link is up"#,
            r#"[x@1 a="b"#,
            r#"[x@1 a="b" "#,
            "[",
            "[x",
        ] {
            assert_eq!(parse_data(odd), (odd.to_owned(), 0));
        }
    }

    #[test]
    fn a_level_of_any_logger_is_no_host() {
        let time = "2026-01-01T00:00:00Z";
        assert!(!begins_header(time, "SEVERE: out of memory"));
        assert!(!begins_header(time, "WRN disk is slow"));
        assert!(begins_header(time, "info sshd: accepted"), "a host may have such a name in lower case");
    }
}
