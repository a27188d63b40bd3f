//! The OTTL editors: functions that modify a field.
//!
//! Each entry of `FUNCTIONS` has a name, a parameter list and an implementation. `Function::parameters`
//! explains the notation, such as `=target` for the modified path and `?` for an optional parameter.
//! Arguments are read by their index in that list.

use super::function;
use crate::data::UniquePairs;
use crate::ottl::call::{Argument, Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{NIL, Value, lossy};
use crate::text_budget;
use base::{Error, Result};
use model::go_regex::GoRegex;
use std::borrow::Cow;
use std::collections::HashMap;
use wire::otlp::value::{AnyValue, KeyValue};

pub const FUNCTIONS: &[Function] = &[
    function("set", "=target value", |call, ctx| {
        let value = call.value(1, ctx)?;
        if value.is_nil() {
            return Ok(NIL);
        }
        call.change(ctx, |_, _| Ok(Some(value)))
    }),
    function("append", "=target value? values?", append),
    function("delete_index", "=target start_index end_index?", delete_index),
    function("delete_key", "=target key", |call, ctx| {
        let key = call.text(1, ctx)?;
        call.retain_keys(ctx, |name| name != key.as_bytes())
    }),
    function("keep_keys", "=target keys", |call, ctx| {
        let keys = call.list(1, ctx)?;
        let is_kept =
            |name: &[u8]| keys.iter().any(|key| matches!(key, AnyValue::String(key) if **key == *name));
        call.retain_keys(ctx, is_kept)
    }),
    function("delete_matching_keys", "=target ~pattern", |call, ctx| {
        let regex = call.regex(1)?;
        call.retain_keys(ctx, |name| !regex.is_match(name))
    }),
    function("keep_matching_keys", "=target ~pattern", |call, ctx| {
        let regex = call.regex(1)?;
        call.retain_keys(ctx, |name| regex.is_match(name))
    }),
    function("limit", "=target limit priority_keys", limit),
    function("merge_maps", "=target source strategy", merge_maps),
    function("flatten", "=target prefix? depth? resolve_conflicts?", flatten),
    function("stringify_all", "=target", |call, ctx| {
        call.change_map(ctx, |map, _| {
            for pair in map.iter_mut().filter(|pair| !matches!(pair.value, AnyValue::String(_))) {
                pair.value = AnyValue::String(pair.value.text().into_owned().into());
            }
            Ok(true)
        })
    }),
    function("truncate_all", "=target limit utf8_safe? truncation_marker?", truncate_all),
    function("replace_pattern", "=target ~regex replacement @function? replacement_format?", |call, ctx| {
        let replacement = Replacement::new(call, 2, ctx)?;
        call.change(ctx, |old, _| Ok(replacement.in_value(call.regex(1)?, old)))
    }),
    function("replace_match", "=target *pattern replacement @function? replacement_format?", |call, ctx| {
        let replacement = Replacement::new(call, 2, ctx)?;
        call.change(ctx, |old, _| Ok(replacement.of_value(call.regex(1)?, old)))
    }),
    function(
        "replace_all_patterns",
        "=target mode ~regex replacement @function? replacement_format?",
        replace_all_patterns,
    ),
    function(
        "replace_all_matches",
        "=target *pattern replacement @function? replacement_format?",
        |call, ctx| {
            let regex = call.regex(1)?;
            let replacement = Replacement::new(call, 2, ctx)?;
            call.change_map(ctx, |map, _| {
                let mut has_changed = false;
                for pair in map {
                    let old = Value::Any(std::mem::take(&mut pair.value));
                    let new = replacement.of_value(regex, old.clone());
                    has_changed |= new.is_some();
                    pair.value = new.unwrap_or(old).into_any();
                }
                Ok(has_changed)
            })
        },
    ),
];

fn append<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let mut new = Vec::new();
    if call.has(1) {
        match call.value(1, ctx)?.into_any() {
            AnyValue::Array(items) => new.extend(items),
            value => new.push(value),
        }
    }
    if call.has(2) {
        new.extend(call.list(2, ctx)?);
    }
    call.change(ctx, |old, _| {
        let mut items = match old.into_any() {
            AnyValue::Array(items) => items,
            AnyValue::Empty => Vec::new(),
            single => vec![single],
        };
        items.extend(new);
        Ok(Some(Value::Any(AnyValue::Array(items))))
    })
}

fn delete_index<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let start = call.int(1, ctx)?;
    let end = if call.has(2) { call.int(2, ctx)? } else { start.saturating_add(1) };
    call.change(ctx, |old, _| {
        let Value::Any(AnyValue::Array(mut items)) = old else {
            return Err(Error::invalid(format!("delete_index: a list is needed, not {}", old.type_name())));
        };
        let range = usize::try_from(start).ok().zip(usize::try_from(end).ok());
        let range = range.filter(|(start, end)| start <= end && *end <= items.len());
        let (start, end) =
            range.ok_or_else(|| Error::invalid(format!("the list has no items {start} to {end}")))?;
        items.drain(start..end);
        Ok(Some(Value::Any(AnyValue::Array(items))))
    })
}

/// Reduces a map to `limit` entries. The `priority_keys` are always kept, and any remaining room goes to the
/// first of the other keys.
fn limit<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let len_max =
        usize::try_from(call.int(1, ctx)?).map_err(|_| Error::invalid("limit: the limit is negative"))?;
    let priority_keys = call.list(2, ctx)?;
    call.change_map(ctx, |map, _| {
        if map.len() <= len_max {
            return Ok(false);
        }
        let has_priority = |pair: &KeyValue<'_>| {
            priority_keys.iter().any(|key| matches!(key, AnyValue::String(key) if *key == pair.key))
        };
        let reserved = map.iter().filter(|pair| has_priority(pair)).count();
        let mut left = len_max.saturating_sub(reserved);
        map.retain(|pair| {
            let is_kept = has_priority(pair) || left > 0;
            left -= usize::from(is_kept && !has_priority(pair));
            is_kept
        });
        Ok(true)
    })
}

fn merge_maps<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let source = call.map(1, ctx)?;
    let strategy = call.text(2, ctx)?;
    let (inserts, updates) = match &*strategy {
        "insert" => (true, false),
        "update" => (false, true),
        "upsert" => (true, true),
        other => {
            return Err(Error::invalid(format!(
                "merge_maps: the strategy is insert, update or upsert, not {other:?}"
            )));
        }
    };
    call.change(ctx, |old, _| {
        let map = match old.into_any() {
            AnyValue::Map(map) => map,
            AnyValue::Empty => Vec::new(),
            other => {
                return Err(Error::invalid(format!(
                    "merge_maps: a map is needed, not {}",
                    Value::Any(other).type_name()
                )));
            }
        };
        let mut map = UniquePairs::new(map);
        for pair in source {
            if if map.contains(&pair.key) { updates } else { inserts } {
                map.set(pair.key, pair.value);
            }
        }
        Ok(Some(Value::Any(AnyValue::Map(map.build()))))
    })
}

fn flatten<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let prefix = call.text_or(1, "", ctx)?;
    let depth = if call.has(2) { call.int(2, ctx)? } else { i64::MAX };
    if depth < 0 {
        return Err(Error::invalid("flatten: the depth is negative"));
    }
    let resolves_conflicts = call.flag(3, false, ctx)?;
    call.change_map(ctx, |map, _| {
        text_budget::reserve(map.len(), prefix.len())?;
        let mut flat = Flattener { resolves_conflicts, ..Flattener::default() };
        for pair in std::mem::take(map) {
            let key = lossy(pair.key);
            let key = if prefix.is_empty() { key.into_owned() } else { format!("{prefix}.{key}") };
            flat.add(key, pair.value, depth);
        }
        *map = flat.pairs.build();
        Ok(true)
    })
}

/// Builds a flat map from nested maps and lists, joining their keys with dots. For example, `{"a": {"b": [1,
/// 2]}}` becomes `{"a.b.0": 1, "a.b.1": 2}`.
#[derive(Default)]
struct Flattener<'a> {
    pairs: UniquePairs<'a>,
    resolves_conflicts: bool,
    /// Next numeric suffix for each key that several values share.
    numbers: HashMap<String, usize>,
}

impl<'a> Flattener<'a> {
    /// Adds `value` under `key`, flattening at most `depth` levels. Stops adding once the text budget is used
    /// up.
    fn add(&mut self, key: String, value: AnyValue<'a>, depth: i64) {
        match value {
            _ if !text_budget::spend(key.len()) => {}
            AnyValue::Map(pairs) if depth > 0 => {
                for pair in pairs.into_iter().take_while(|_| text_budget::spend(0)) {
                    self.add(format!("{key}.{}", lossy(pair.key)), pair.value, depth - 1);
                }
            }
            AnyValue::Array(items) if depth > 0 => {
                for (at, item) in items.into_iter().enumerate().take_while(|_| text_budget::spend(0)) {
                    // With `resolves_conflicts`, the items share one key, and get their suffixes when the conflict is resolved.
                    let key = if self.resolves_conflicts { key.clone() } else { format!("{key}.{at}") };
                    self.add(key, item, depth - 1);
                }
            }
            value => {
                let mut name = key.clone();
                while self.resolves_conflicts && self.pairs.contains(name.as_bytes()) {
                    let number = self.numbers.entry(key.clone()).or_default();
                    name = format!("{key}.{number}");
                    *number += 1;
                }
                self.pairs.set(name.into_bytes().into(), value);
            }
        }
    }
}

fn truncate_all<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let len_max = usize::try_from(call.int(1, ctx)?)
        .map_err(|_| Error::invalid("truncate_all: the limit is negative"))?;
    let is_safe = call.flag(2, true, ctx)?;
    let marker = call.text_or(3, "", ctx)?;
    if marker.len() > len_max {
        return Err(Error::invalid("truncate_all: the marker is longer than the limit"));
    }
    call.change_map(ctx, |map, _| {
        let mut has_changed = false;
        for pair in map {
            let AnyValue::String(text) = &mut pair.value else { continue };
            if text.len() <= len_max {
                continue;
            }
            let mut end = len_max - marker.len();
            // Move back over UTF-8 continuation bytes, so that no character is split.
            while is_safe && end > 0 && text[end] & 0xc0 == 0x80 {
                end -= 1;
            }
            *text = Cow::Owned([&text[..end], marker.as_bytes()].concat());
            has_changed = true;
        }
        Ok(has_changed)
    })
}

/// The text that replaces a match.
struct Replacement<'a> {
    text: Cow<'a, str>,
    /// A function that is applied to the new text, such as a hash.
    function: Option<fn(&str) -> String>,
    /// Text in which `%s` stands for the result of the function.
    format: Cow<'a, str>,
}

impl<'a> Replacement<'a> {
    /// Reads the arguments from `at` on: the text, the function and its format.
    fn new(call: &'a Call, at: usize, ctx: &mut EvalContext<'_, 'a>) -> Result<Self> {
        let function = match call.arguments.get(at + 1) {
            Some(Argument::Function(function)) => Some(*function),
            _ => None,
        };
        Ok(Self { text: call.text(at, ctx)?, function, format: call.text_or(at + 2, "%s", ctx)? })
    }

    /// Approximate size of the new text, without the groups that it refers to.
    fn bytes(&self) -> usize {
        const HASH_BYTES_MAX: usize = 128;
        self.text.len() + self.function.map_or(0, |_| self.format.len() + HASH_BYTES_MAX)
    }

    fn finish(&self, text: Vec<u8>) -> Vec<u8> {
        match self.function {
            Some(function) => {
                self.format.replacen("%s", &function(&String::from_utf8_lossy(&text)), 1).into_bytes()
            }
            None => text,
        }
    }

    /// Returns `text` with all matches replaced; `None` if there are none, or if the text budget is used up.
    fn in_text(&self, regex: &GoRegex, text: &[u8]) -> Option<Vec<u8>> {
        let mut out = Vec::new();
        let mut end = 0;
        let mut has_match = false;
        // Capturing groups costs several times as much as finding matches, so it is avoided when the replacement needs none.
        if self.function.is_none() && !self.text.contains('$') {
            for whole in regex.find_all(text) {
                has_match = true;
                text_budget::spend(self.text.len()).then_some(())?;
                out.reserve(text.len() - end + self.text.len());
                out.extend_from_slice(&text[end..whole.start()]);
                out.extend_from_slice(self.text.as_bytes());
                end = whole.end();
            }
            return has_match.then(|| {
                out.extend_from_slice(&text[end..]);
                out
            });
        }
        let references = self.text.matches('$').count();
        for captures in regex.captures_all(text) {
            let Some(whole) = captures.get(0) else { continue };
            has_match = true;
            out.extend_from_slice(&text[end..whole.start()]);
            let mut new = Vec::new();
            text_budget::spend(self.bytes() + references * whole.len()).then_some(())?;
            regex.expand(self.text.as_bytes(), &captures, &mut new);
            out.extend(self.finish(new));
            end = whole.end();
        }
        out.extend_from_slice(&text[end..]);
        has_match.then_some(out)
    }

    /// Returns the string `old` with all matches replaced; `None` if it is not a string or has no match.
    fn in_value(&self, regex: &GoRegex, old: Value<'a>) -> Option<Value<'a>> {
        let Value::Any(AnyValue::String(old)) = &old else { return None };
        self.in_text(regex, old).map(|new| Value::Any(AnyValue::String(new.into())))
    }

    /// Returns the replacement if `pattern` matches the whole of `old`.
    fn of_value(&self, pattern: &GoRegex, old: Value<'a>) -> Option<Value<'a>> {
        let Value::Any(AnyValue::String(old)) = &old else { return None };
        let new = || self.finish(self.text.as_bytes().to_vec());
        (pattern.is_match(old) && text_budget::spend(self.bytes()))
            .then(|| Value::Any(AnyValue::String(new().into())))
    }
}

fn replace_all_patterns<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let mode = call.text(1, ctx)?;
    let regex = call.regex(2)?;
    let replacement = Replacement::new(call, 3, ctx)?;
    let of_keys = match &*mode {
        "key" => true,
        "value" => false,
        other => {
            return Err(Error::invalid(format!(
                "replace_all_patterns: the mode is key or value, not {other:?}"
            )));
        }
    };
    call.change_map(ctx, |map, _| {
        let mut has_changed = false;
        let mut new_map = UniquePairs::default();
        for pair in std::mem::take(map) {
            let KeyValue { mut key, mut value } = pair;
            if of_keys {
                if let Some(new) = replacement.in_text(regex, &key) {
                    (key, has_changed) = (new.into(), true);
                }
            } else if let AnyValue::String(text) = &value
                && let Some(new) = replacement.in_text(regex, text)
            {
                (value, has_changed) = (AnyValue::String(new.into()), true);
            }
            new_map.set(key, value);
        }
        *map = new_map.build();
        Ok(has_changed)
    })
}
