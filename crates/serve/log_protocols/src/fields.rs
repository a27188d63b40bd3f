//! The fields of one item, with the names of nested objects joined by dots.

use crate::json::{self, Value};
use crate::mapping::{self, FIRST_LABEL, FieldMapping, LEVEL, MESSAGE, TIME};
use crate::time;
use std::borrow::Cow;
use wire::go_json::ValueKind;

/// Most fields of an item that are kept apart. Beyond them only those with a meaning are.
pub const FIELDS_MAX: usize = 1024;

/// Objects that are nested deeper, or below a longer name, stay JSON.
const DEPTH_MAX: usize = 8;
const PREFIX_BYTES_MAX: usize = 256;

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
    /// Whether `list` lacks fields.
    pub is_cut: bool,
}

impl<'a> Fields<'a> {
    /// With `ts_ns`, no field is taken as the time.
    pub fn new(mapping: &'a FieldMapping, ts_ns: Option<i64>) -> Self {
        let mut chosen = vec![None; FIRST_LABEL + mapping.labels.len()];
        chosen[TIME] = ts_ns.map(|_| (0, usize::MAX));
        Self { mapping, list: Vec::with_capacity(16), chosen, ts_ns, level: None, is_cut: false }
    }

    /// Adds a field, which takes the slots in which it ranks first so far.
    pub fn add(&mut self, name: Cow<'a, [u8]>, value: Cow<'a, [u8]>) {
        let mut is_chosen = false;
        for &(slot, rank) in self.mapping.slots.get(&*name).into_iter().flatten() {
            // An empty value can fill only the slot of the message, and only if no other field has a message.
            let rank = if value.is_empty() { usize::MAX } else { rank };
            let is_better = self.chosen[slot].is_none_or(|(best, _)| rank < best)
                && match slot {
                    TIME => time::parse_ns(&value).inspect(|ts_ns| self.ts_ns = Some(*ts_ns)).is_some(),
                    LEVEL => {
                        mapping::level(&name, &value).inspect(|level| self.level = Some(*level)).is_some()
                    }
                    _ => slot == MESSAGE || !value.is_empty(),
                };
            if is_better {
                self.chosen[slot] = Some((rank, self.list.len()));
                is_chosen = true;
            }
        }
        if !is_chosen && value.is_empty() {
            return;
        }
        match is_chosen || self.list.len() < FIELDS_MAX {
            true => self.list.push(Field { name, value }),
            false => self.is_cut = true,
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

    /// The fields among the first `count` that no slot stores. The level stays as it was written, too.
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
