//! `syslog_parser`.

use super::Parser;
use super::time::rfc3339_ns;
use crate::settings::{choice, choose, optional, required, time_zone};
use crate::syslog::{Element, Priority, split_structured_data};
use crate::transformer::Edit;
use crate::value::{Attributes, Key, Value, constant, map_of, pair, text};
use base::Error;
use config::keys::Keys;
use jiff::tz::TimeZone;
use model::go_regex::decode_utf8;
use otel_processors::time_layout::unix_ns;

/// The OTLP severity number and the text for each syslog severity from 0 to 7.
const SEVERITIES: [(u8, &str); 8] = [
    (21, "emerg"),
    (19, "alert"),
    (18, "crit"),
    (17, "err"),
    (13, "warning"),
    (10, "notice"),
    (9, "info"),
    (5, "debug"),
];

const TAG_BYTES_MAX: usize = 48;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Rfc3164,
    Rfc5424,
    None,
}

struct Syslog {
    protocol: Protocol,
    location: TimeZone,
    has_octet_count: bool,
    octets_max: usize,
    is_priority_optional: bool,
    trailer: Option<char>,
}

#[derive(Default)]
struct Message {
    fields: Attributes,
    priority: Option<Priority>,
    time_ns: Option<i64>,
}

pub fn parser(keys: &Keys) -> Option<Edit> {
    let mut parser = Parser::new(keys);
    let protocols =
        [("rfc3164", Protocol::Rfc3164), ("rfc5424", Protocol::Rfc5424), ("none", Protocol::None)];
    let syslog = Syslog {
        location: optional(keys, "location", time_zone).unwrap_or(TimeZone::UTC),
        has_octet_count: keys.flag("enable_octet_counting").unwrap_or(false),
        octets_max: keys.read("max_octets").filter(|max| *max > 0).unwrap_or(usize::MAX),
        is_priority_optional: keys.flag("allow_skip_pri_header").unwrap_or(false),
        trailer: choice(keys, "non_transparent_framing_trailer", &[("LF", '\n'), ("NUL", '\0')]),
        protocol: required(keys, "protocol", |name| choose(name, &protocols))?,
    };
    Some(Box::new(move |record| {
        let message = syslog.parse(&decode_utf8(parser.input(record)?), record.observed_ns);
        let message = message
            .ok_or_else(|| Error::invalid("the message does not follow the configured syslog protocol"))?;
        record.time_ns = message.time_ns.unwrap_or(record.time_ns);
        parser.store(record, Value::Map(message.fields))?;
        if let Some(priority) = message.priority {
            let (number, name) = SEVERITIES[priority.severity()];
            (record.severity, record.severity_text) = (number, name.into());
        }
        Ok(())
    }))
}

impl Syslog {
    fn parse(&self, mut line: &str, now_ns: i64) -> Option<Message> {
        if self.has_octet_count
            && let Some((count, rest)) = line.split_once(' ')
            && let Ok(count) = count.parse::<usize>()
        {
            line = (count <= self.octets_max).then_some(rest)?;
        }
        line = self.trailer.and_then(|trailer| line.strip_suffix(trailer)).unwrap_or(line);
        let mut message = Message::default();
        let rest = match message.read_priority(line) {
            Some(rest) => rest,
            None if self.is_priority_optional || self.protocol == Protocol::None => line,
            None => return None,
        };
        match self.protocol {
            Protocol::Rfc3164 => message.read_rfc3164(rest, &self.location, now_ns)?,
            Protocol::Rfc5424 => message.read_rfc5424(rest)?,
            Protocol::None => message.add("message", line),
        }
        Some(message)
    }
}

impl Message {
    fn add(&mut self, key: &'static str, value: &str) {
        if !value.is_empty() {
            self.fields.push(pair(key, text(value)));
        }
    }

    fn read_priority<'t>(&mut self, line: &'t str) -> Option<&'t str> {
        let (priority, rest) = Priority::split(line)?;
        self.fields.extend([
            pair("facility_text", constant(priority.facility_name())),
            pair("facility", Value::Int(priority.facility().into())),
            pair("priority", Value::Int(priority.number().into())),
        ]);
        self.priority = Some(priority);
        Some(rest)
    }

    fn read_rfc3164(&mut self, line: &str, location: &TimeZone, now_ns: i64) -> Option<()> {
        let line = line.trim_start_matches(' ').trim_end_matches('\n');
        let (time, rest) = line.split_at_checked(line.find(':')? + ":04:05".len())?;
        self.time_ns = unix_ns(&template::parse_time("Jan _2 15:04:05", time, location)?, now_ns);
        let mut rest = rest.strip_prefix(' ')?.trim_start_matches(' ');
        if let Some((host, after)) = rest.split_once(' ').filter(|(host, _)| !host.ends_with(':')) {
            self.add("hostname", host);
            rest = after.trim_start_matches(' ');
        }
        if let Some((head, after)) = rest.split_once(": ") {
            let (tag, process) =
                head.strip_suffix(']').and_then(|head| head.split_once('[')).unwrap_or((head, ""));
            if (1..=TAG_BYTES_MAX).contains(&tag.len())
                && !tag.contains([' ', ':', '['])
                && !process.contains(['[', ']'])
            {
                self.add("appname", tag);
                self.add("proc_id", process);
                rest = after;
            }
        }
        self.add("message", rest);
        Some(())
    }

    fn read_rfc5424(&mut self, line: &str) -> Option<()> {
        let mut parts = line.splitn(7, ' ');
        let version = parts.next()?.parse().ok().filter(|version| (1..1000).contains(version))?;
        self.fields.push(pair("version", Value::Int(version)));
        self.time_ns = match parts.next()? {
            "-" => None,
            time => Some(rfc3339_ns(time.as_bytes())?),
        };
        for key in ["hostname", "appname", "proc_id", "msg_id"] {
            match parts.next()? {
                "" => return None,
                "-" => {}
                value => self.add(key, value),
            }
        }
        let rest = parts.next()?;
        let rest = rest.strip_prefix('-').or_else(|| self.read_structured_data(rest))?;
        if !rest.is_empty() {
            self.add("message", rest.strip_prefix(' ')?);
        }
        Some(())
    }

    fn read_structured_data<'t>(&mut self, data: &'t str) -> Option<&'t str> {
        let (elements, rest) = split_structured_data(data)?;
        let elements = elements.into_iter().map(|Element { id, parameters }| {
            let parameters =
                parameters.into_iter().map(|(name, value)| (Key::Owned(name.into()), text(value)));
            (Key::Owned(id.into()), Value::Map(map_of(parameters)))
        });
        self.fields.push(pair("structured_data", Value::Map(map_of(elements))));
        Some(rest)
    }
}
