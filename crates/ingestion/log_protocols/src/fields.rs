//! The fields of one item, with the names of nested objects joined by dots.
//!
//! A slot is a role that a field can have: the message, the time, the level, a trace or span id, or one of
//! the labels. The `FieldMapping` gives each known field name a rank for its slots. `Fields::add` keeps, for
//! each slot, the valid field with the lowest rank.

use crate::json::{self, Value};
use crate::mapping::{FIRST_LABEL, FieldMapping, LEVEL, MESSAGE, TIME};
use crate::time;
use base::unit::SECOND_NS;
use model::log_fields::{DOCKER_TAG, LOG4J_NANOSECONDS, LOG4J_SECONDS};
use model::log_level::{self, LogLevel};
use std::borrow::Cow;
use wire::go_json::ValueKind;

/// At most this many fields in an item are kept separately. Beyond that, only fields with a known meaning
/// are.
pub const FIELDS_MAX: usize = 1024;

/// Limits on flattening. An object that is nested deeper, or whose name prefix is too long, is kept as JSON text.
const DEPTH_MAX: usize = 8;
const PREFIX_BYTES_MAX: usize = 256;

/// Added to the rank of a numeric level, so that any textual level takes precedence.
const NUMBER_RANK: usize = usize::MAX / 2;

/// Hexadecimal digits of the short id of a container.
const CONTAINER_ID_DIGITS: usize = 12;

pub struct Field<'a> {
    pub name: Cow<'a, [u8]>,
    pub value: Cow<'a, [u8]>,
}

pub struct Fields<'a> {
    mapping: &'a FieldMapping,
    pub list: Vec<Field<'a>>,
    /// Rank and position in `list` of the field in each slot.
    chosen: Vec<Option<(usize, usize)>>,
    pub ts_ns: Option<i64>,
    pub level: Option<&'static str>,
    /// Whether fields were omitted from `list` because of the limit.
    pub is_cut: bool,
    /// Whether a `source` field was `stdout` or `stderr`. Docker's Splunk driver sends that field before its tag.
    is_from_docker: bool,
}

impl<'a> Fields<'a> {
    /// Creates an empty set of fields. If `ts_ns` is given, no field is taken as the time.
    pub fn new(mapping: &'a FieldMapping, ts_ns: Option<i64>) -> Self {
        let mut chosen = vec![None; FIRST_LABEL + mapping.labels.len()];
        // No field can beat rank 0, and the position `usize::MAX` refers to no field.
        chosen[TIME] = ts_ns.map(|_| (0, usize::MAX));
        Self {
            mapping,
            list: Vec::with_capacity(16),
            chosen,
            ts_ns,
            level: None,
            is_cut: false,
            is_from_docker: false,
        }
    }

    /// Adds a field, and assigns it to every slot for which it is the best-ranked field so far.
    pub fn add(&mut self, name: Cow<'a, [u8]>, value: Cow<'a, [u8]>) {
        self.is_from_docker |= *name == *b"source" && matches!(&*value, b"stdout" | b"stderr");
        if *name == *LOG4J_NANOSECONDS.as_bytes() {
            self.set_log4j_nanoseconds(&value);
        }
        let mut is_chosen = false;
        for &(slot, rank) in self.mapping.slots.get(&*name).into_iter().flatten() {
            // An empty value can fill only the slot of the message, and only if no other field has a message.
            let rank = match slot {
                _ if value.is_empty() => usize::MAX,
                LEVEL if log_level::is_number(&value) => NUMBER_RANK + rank,
                _ => rank,
            };
            let is_better =
                self.chosen[slot].is_none_or(|(best, _)| rank < best) && self.read(slot, &name, &value);
            if is_better {
                self.chosen[slot] = Some((rank, self.list.len()));
                is_chosen = true;
            }
        }
        if !is_chosen && value.is_empty() {
            return;
        }
        if is_chosen || self.list.len() < FIELDS_MAX {
            self.list.push(Field { name, value });
        } else {
            self.is_cut = true;
        }
    }

    /// Whether the field is valid for `slot`. Notes its time or level if so.
    fn read(&mut self, slot: usize, name: &[u8], value: &[u8]) -> bool {
        match slot {
            MESSAGE => true,
            TIME => time::parse_ns(value)
                .filter(|ts_ns| self.mapping.is_plausible_time(name, value, *ts_ns))
                .inspect(|ts_ns| self.ts_ns = Some(*ts_ns))
                .is_some(),
            LEVEL => LogLevel::of_field(name, value)
                .inspect(|stated| self.level = Some(stated.level.name()))
                .is_some(),
            _ if value.is_empty() => false,
            // Docker's default tag is the container id, which would create a new service for every container start.
            _ if Some(slot) == self.mapping.default_service_slot && name == DOCKER_TAG.as_bytes() => {
                let mut numbers = value.split(|byte| !byte.is_ascii_hexdigit());
                self.is_from_docker && numbers.all(|digits| digits.len() < CONTAINER_ID_DIGITS)
            }
            _ => true,
        }
    }

    /// Completes the time if it comes from Log4j's seconds, which precede the nanoseconds.
    fn set_log4j_nanoseconds(&mut self, value: &[u8]) {
        let time_field = self.chosen[TIME].and_then(|(_, at)| self.list.get(at));
        let nanoseconds = std::str::from_utf8(value).ok().and_then(|text| text.parse::<i64>().ok());
        if time_field.is_some_and(|field| *field.name == *LOG4J_SECONDS.as_bytes())
            && let (Some(ts_ns), Some(nanoseconds @ 0..SECOND_NS)) = (self.ts_ns, nanoseconds)
        {
            self.ts_ns = Some((ts_ns - ts_ns % SECOND_NS).saturating_add(nanoseconds));
        }
    }

    /// Adds the members of `object`, which is nested `depth` times and has the name `prefix`.
    ///
    /// # Errors
    /// The errors of [`json::members`].
    pub fn add_object(&mut self, object: &'a [u8], prefix: &[u8], depth: usize) -> base::Result<()> {
        json::members(object, &mut |name, value: Value<'a>| {
            let name = if depth == 0 { name } else { Cow::Owned([prefix, b".", &name].concat()) };
            let is_nested =
                value.kind == ValueKind::Object && depth < DEPTH_MAX && name.len() <= PREFIX_BYTES_MAX;
            if !is_nested || self.add_object(value.raw, &name, depth + 1).is_err() {
                self.add(name, value.text());
            }
        })
    }

    /// Makes the field in `slot` an ordinary one.
    pub fn release(&mut self, slot: usize) {
        self.chosen[slot] = None;
    }

    /// The value in `slot`.
    pub fn get(&self, slot: usize) -> Option<&[u8]> {
        Some(&self.list.get(self.chosen[slot]?.1)?.value)
    }

    /// The name of the field in `slot`.
    pub fn name(&self, slot: usize) -> Option<&[u8]> {
        Some(&self.list.get(self.chosen[slot]?.1)?.name)
    }

    /// Returns the fields among the first `count` that no slot stores. The field with the level is included, so that it is also
    /// kept as it was written.
    pub fn others(&self, count: usize) -> impl Iterator<Item = &Field<'a>> {
        let is_stored = |at: usize| {
            let mut slots = self.chosen.iter().enumerate();
            slots.any(|(slot, chosen)| slot != LEVEL && chosen.is_some_and(|(_, position)| position == at))
        };
        self.list
            .iter()
            .take(count)
            .enumerate()
            .filter(move |(at, _)| !is_stored(*at))
            .map(|(_, field)| field)
    }
}
