//! The operators that edit the fields of a single record.

use crate::expr::Expr;
use crate::field::{Field, Root};
use crate::record::LogRecord;
use crate::settings::{choose, optional, require_one_of, required};
use crate::value::{Key, Value, as_string, from_json, intern, text, with_names};
use base::{Error, Result};
use config::keys::Keys;
use model::go_regex::{GoRegex, decode_utf8};
use std::borrow::Cow;

/// A change of a record.
pub type Edit = Box<dyn FnMut(&mut LogRecord) -> Result<()> + Send>;

/// Reads the settings of an operator. Returns `None` after rejecting one of them.
pub type Build = fn(&Keys) -> Option<Edit>;

pub const TYPES: &[(&str, Build)] = &[
    ("add", add),
    ("assign_keys", assign_keys),
    ("copy", |keys| transfer(keys, |from, record| from.require(record).cloned())),
    ("flatten", flatten),
    ("move", |keys| transfer(keys, Field::remove)),
    ("noop", |_| Some(Box::new(|_| Ok(())))),
    ("regex_replace", regex_replace),
    ("remove", remove),
    ("retain", retain),
    ("sanitize_utf8", sanitize_utf8),
    ("unquote", unquote),
];

/// The control sequences of ECMA-48, section 5.4.
const CONTROL_SEQUENCE: &str = r"\x1b\[[0-?]*[ -/]*[@-~]";

fn add(keys: &Keys) -> Option<Edit> {
    let field = required(keys, "field", Field::parse);
    let Some(value) = keys.take("value") else {
        keys.refuse("value", "this key is required");
        return None;
    };
    if let Some(source) = value.as_str().and_then(|text| text.strip_prefix("EXPR(")?.strip_suffix(')')) {
        let (expr, field) = required(keys, "value", |_| Expr::parse(source)).zip(field)?;
        return Some(Box::new(move |record| {
            let value = expr.evaluate(&*record)?;
            field.set(record, value)
        }));
    }
    let field = field?;
    let value = from_json(&value);
    Some(Box::new(move |record| field.set(record, value.clone())))
}

fn assign_keys(keys: &Keys) -> Option<Edit> {
    let names: Vec<Key> = keys.texts("keys").iter().map(|name| intern(name)).collect();
    if names.is_empty() {
        keys.refuse("keys", "name at least one key");
    }
    let field = required(keys, "field", Field::parse)?;
    Some(Box::new(move |record| {
        let Value::Array(row) = field.require(record)? else {
            return Err(Error::invalid("the field is not a list"));
        };
        let map = with_names(&names, row.clone())?;
        field.set(record, map)
    }))
}

fn transfer(keys: &Keys, read: fn(&Field, &mut LogRecord) -> Result<Value>) -> Option<Edit> {
    let (from, to) = required(keys, "from", Field::parse).zip(required(keys, "to", Field::parse))?;
    Some(Box::new(move |record| {
        let value = read(&from, record)?;
        to.set(record, value)
    }))
}

fn flatten(keys: &Keys) -> Option<Edit> {
    let field = required(keys, "field", Field::parse)?;
    let mut parent = field.clone();
    parent.keys.pop();
    Some(Box::new(move |record| {
        if !matches!(field.require(record)?, Value::Map(_)) {
            return Err(Error::invalid("the field is not a map"));
        }
        let Value::Map(mut map) = field.remove(record)? else { return Ok(()) };
        for nested in map.extract_if(.., |pair| matches!(pair.value, Value::Map(_))) {
            let mut sibling = parent.clone();
            sibling.keys.push(nested.key);
            sibling.set(record, nested.value)?;
        }
        parent.set(record, Value::Map(map))
    }))
}

fn remove(keys: &Keys) -> Option<Edit> {
    let field = required(keys, "field", Field::parse_with_roots)?;
    Some(Box::new(move |record| field.remove(record).map(drop)))
}

fn retain(keys: &Keys) -> Option<Edit> {
    let fields: Result<Vec<Field>> = keys.texts("fields").iter().map(|text| Field::parse(text)).collect();
    let fields = fields.map_err(|error| keys.refuse("fields", error.message())).ok()?;
    if fields.is_empty() {
        keys.refuse("fields", "name at least one field");
    }
    Some(Box::new(move |record| {
        let kept: Vec<_> =
            fields.iter().filter_map(|field| Some((field, field.get(record)?.clone()))).collect();
        for root in [Root::Body, Root::Attributes, Root::Resource] {
            if fields.iter().any(|field| field.root == root) {
                Field { root, keys: Vec::new() }.remove(record)?;
            }
        }
        kept.into_iter().try_for_each(|(field, value)| field.set(record, value))
    }))
}

/// Changes the string in `field`, if the record has that field. `change` returns `None` to keep it.
fn edit_string(field: Field, change: impl Fn(&[u8]) -> Result<Option<Value>> + Send + 'static) -> Edit {
    Box::new(move |record| {
        let Some(old) = field.get(record) else { return Ok(()) };
        change(as_string(old)?)?.map_or(Ok(()), |new| field.set(record, new))
    })
}

fn regex_replace(keys: &Keys) -> Option<Edit> {
    require_one_of(keys, "regex", "regex_name");
    let named = |name: &str| GoRegex::new(choose(name, &[("ansi_control_sequences", CONTROL_SEQUENCE)])?);
    let regex = optional(keys, "regex", GoRegex::new).or(optional(keys, "regex_name", named));
    let replacement = keys.text("replace_with").unwrap_or_default();
    let (field, regex) = required(keys, "field", Field::parse).zip(regex)?;
    Some(edit_string(field, move |old| {
        // An invalid byte would otherwise end a match, and leave the rest of a secret unmasked.
        let old = decode_utf8(old);
        Ok(match regex.replace_all(old.as_bytes(), replacement.as_bytes()) {
            Cow::Borrowed(_) => None,
            Cow::Owned(new) => Some(text(new)),
        })
    }))
}

fn sanitize_utf8(keys: &Keys) -> Option<Edit> {
    Some(edit_string(optional(keys, "field", Field::parse).unwrap_or(Field::BODY), |old| {
        if str::from_utf8(old).is_ok() {
            return Ok(None);
        }
        let mut new = String::new();
        for chunk in old.utf8_chunks() {
            new.push_str(chunk.valid());
            // A run of invalid bytes becomes a single character.
            if !chunk.invalid().is_empty() && (new.is_empty() || !chunk.valid().is_empty()) {
                new.push(char::REPLACEMENT_CHARACTER);
            }
        }
        Ok(Some(text(new)))
    }))
}

fn unquote(keys: &Keys) -> Option<Edit> {
    Some(edit_string(required(keys, "field", Field::parse)?, |old| {
        let new = template::go::unquote(&decode_utf8(old));
        Ok(Some(text(new.ok_or_else(|| Error::invalid("the field is not a quoted string"))?)))
    }))
}
