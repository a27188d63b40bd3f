//! `regex_parser`, `csv_parser` and `key_value_parser`.

use super::Parser;
use crate::field::{Field, Root};
use crate::settings::{optional, require_one_of, required};
use crate::transformer::Edit;
use crate::value::{Key, Value, as_string, intern, map_of, text, with_names};
use base::{Error, Result};
use config::keys::Keys;
use model::go_regex::{GoRegex, decode_utf8};
use otel_processors::formats::{Quotes, csv_fields, key_value_pairs};

pub fn regex(keys: &Keys) -> Option<Edit> {
    let parser = Parser::new(keys);
    let has_cache = keys.section("cache").read::<u16>("size").is_some_and(|size| size > 0);
    let regex = required(keys, "regex", GoRegex::new)?;
    let names = regex.group_names().iter().enumerate();
    let groups: Vec<(usize, Key)> =
        names.filter_map(|(at, name)| Some((at, intern(name.as_ref()?)))).collect();
    if groups.is_empty() {
        keys.refuse("regex", "name at least one group, as in (?P<message>.*)");
    }
    // Fields other than the body, such as the file path, tend to repeat in consecutive records, so the last
    // match is cached. `matched` is its input, and `locations` still holds its groups.
    let has_cache = has_cache || parser.from.root != Root::Body;
    let mut locations = regex.compiled().capture_locations();
    let mut matched = Vec::new();
    Some(parser.with(move |input, _| {
        let input = decode_utf8(input);
        let input = input.as_bytes();
        if matched.is_empty() || matched != input {
            matched.clear();
            let found = regex.compiled().captures_read(&mut locations, input);
            found.ok_or_else(|| Error::invalid("the regular expression does not match"))?;
            if has_cache {
                matched.extend_from_slice(input);
            }
        }
        let group = |at: usize| text(locations.get(at).map_or(&[][..], |(start, end)| &input[start..end]));
        Ok(Value::Map(map_of(groups.iter().map(|(at, name)| (name.clone(), group(*at))))))
    }))
}

pub fn csv(keys: &Keys) -> Option<Edit> {
    let character = |text: &str| {
        text.parse::<char>().map_err(|_| Error::invalid(format!("{text:?} is not a single character")))
    };
    let delimiter = optional(keys, "delimiter", character).unwrap_or(',');
    let header_delimiter = optional(keys, "header_delimiter", character).unwrap_or(delimiter);
    let quotes = match (keys.flag("lazy_quotes"), keys.flag("ignore_quotes")) {
        (Some(true), Some(true)) => {
            keys.refuse("lazy_quotes", "set either lazy_quotes or ignore_quotes");
            Quotes::Lazy
        }
        (Some(true), _) => Quotes::Lazy,
        (_, Some(true)) => Quotes::Ignored,
        _ => Quotes::Strict,
    };
    require_one_of(keys, "header", "header_attribute");
    let mut names: Vec<Key> =
        keys.text("header").unwrap_or_default().split(header_delimiter).map(intern).collect();
    let header = optional(keys, "header_attribute", |name| Ok(Field::new(Root::Attributes, name)));
    Some(Parser::new(keys).with(move |input, record| {
        if let Some(header) = &header {
            let header = decode_utf8(as_string(header.require(record)?)?);
            names = header.split(header_delimiter).map(|name| Key::Owned(name.into())).collect();
        }
        let row = csv_fields(decode_utf8(input).trim_matches(['\r', '\n']), delimiter, quotes)?;
        with_names(&names, row.into_iter().map(text).collect())
    }))
}

pub fn key_value(keys: &Keys) -> Option<Edit> {
    let read = |key| optional(keys, key, |text| -> Result<String> { Ok(text.to_owned()) });
    let delimiter = read("delimiter").unwrap_or_else(|| "=".to_owned());
    let pair_delimiter = read("pair_delimiter").unwrap_or_else(|| " ".to_owned());
    if delimiter == pair_delimiter {
        keys.refuse("pair_delimiter", "it must differ from delimiter");
    }
    Some(Parser::new(keys).with(move |input, _| {
        key_value_pairs(&decode_utf8(input), &delimiter, &pair_delimiter).map(Value::Map)
    }))
}
