//! Functions that parse security and web log formats: the Common Event Format (CEF), the Common Log Format
//! (CLF), the W3C Extended Log File Format (ELF) and the Log Event Extended Format (LEEF).

use super::function;
use crate::data::UniquePairs;
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::Value;
use crate::text_budget;
use base::{Error, Result};
use wire::otlp::value::AnyValue;

pub const FUNCTIONS: &[Function] = &[
    function("ParseCEF", "target", |call, ctx| parsed(call, ctx, cef)),
    function("ParseLEEF", "target", |call, ctx| parsed(call, ctx, leef)),
    function("ParseELF", "target", |call, ctx| parsed(call, ctx, elf)),
    function("ParseCLF", "target format?", |call, ctx| match &*call.text_or(1, "clf", ctx)? {
        "clf" => parsed(call, ctx, |text| clf(text, false)),
        "combined" => parsed(call, ctx, |text| clf(text, true)),
        other => Err(Error::invalid(format!("ParseCLF: the format is clf or combined, not {other:?}"))),
    }),
];

type Pairs = UniquePairs<'static>;

fn parsed<'a>(
    call: &'a Call,
    ctx: &mut EvalContext<'_, 'a>,
    parse: impl Fn(&str) -> Result<Pairs>,
) -> Result<Value<'a>> {
    let text = call.text(0, ctx)?;
    let pairs = parse(&text).map_err(|error| Error::invalid(format!("{}: {error}", call.function.name)))?;
    Ok(Value::Any(AnyValue::Map(pairs.build())))
}

fn text(text: &str) -> AnyValue<'static> {
    AnyValue::String(text.as_bytes().to_vec().into())
}

fn set(pairs: &mut Pairs, key: &str, value: AnyValue<'static>) {
    pairs.set(key.as_bytes().to_vec().into(), value);
}

/// Removes the backslash before any of `letters` in `text`. If `letters` includes `=`, as it does for CEF
/// extensions, the escapes for line feed and carriage return are converted too.
fn unescaped(text: &str, letters: &str) -> String {
    let mut out = String::new();
    let mut rest = text.chars();
    while let Some(letter) = rest.next() {
        let next = rest.clone().next().filter(|_| letter == '\\');
        let meant = match next {
            Some(next) if letters.contains(next) => Some(next),
            Some('n') if letters.contains('=') => Some('\n'),
            Some('r') if letters.contains('=') => Some('\r'),
            _ => None,
        };
        if meant.is_some() {
            rest.next();
        }
        out.push(meant.unwrap_or(letter));
    }
    out
}

/// Splits the first `count` fields off `text` at unescaped `|` characters. Returns them with the rest of the text.
fn header(text: &str, count: usize) -> Option<(Vec<&str>, &str)> {
    let mut parts = Vec::new();
    let mut rest = text;
    while parts.len() < count {
        let mut is_escaped = false;
        let end = rest.find(|letter| {
            let is_end = letter == '|' && !is_escaped;
            is_escaped = letter == '\\' && !is_escaped;
            is_end
        });
        parts.push(&rest[..end?]);
        rest = &rest[end? + 1..];
    }
    Some((parts, rest))
}

fn cef(line: &str) -> Result<Pairs> {
    const FIELDS: [&str; 7] = [
        "cef.version",
        "cef.device_vendor",
        "cef.device_product",
        "cef.device_version",
        "cef.device_event_class_id",
        "cef.name",
        "cef.severity",
    ];
    let start = line.find("CEF:").ok_or_else(|| Error::invalid("the text has no \"CEF:\""))?;
    let line = &line[start + 4..];
    // Without extensions, the final `|` may be missing.
    let with_end = format!("{line}|");
    let (parts, rest) = header(line, 7)
        .or_else(|| header(&with_end, 7))
        .ok_or_else(|| Error::invalid("the header has fewer than seven fields"))?;
    if parts[0].trim().parse::<u32>().is_err() {
        return Err(Error::invalid(format!("{:?} is no version", parts[0])));
    }
    let mut pairs = Pairs::default();
    for (name, part) in FIELDS.iter().zip(parts) {
        set(&mut pairs, name, text(&unescaped(part, "|\\")));
    }
    set(&mut pairs, "cef.extensions", AnyValue::Map(extensions(rest).build()));
    Ok(pairs)
}

/// Parses CEF extensions such as `src=10.0.0.1 msg=a text with spaces`. A value ends where the next key
/// begins.
fn extensions(line: &str) -> Pairs {
    let mut pairs = Pairs::default();
    // `open` holds the key and the start of the value being read. `word` is the start of the current word,
    // which becomes the next key if an `=` follows.
    let mut open: Option<(&str, usize)> = None;
    let mut is_escaped: bool = false;
    let mut word = 0;
    for (at, letter) in line.char_indices() {
        if letter == '=' && !is_escaped && word < at && !line[word..at].contains('\\') {
            if let Some((key, start)) = open.take() {
                set(&mut pairs, key, text(&unescaped(line[start..word].trim_end(), "\\=")));
            }
            open = Some((&line[word..at], at + 1));
            // The value may contain further `=` signs, so no key can start until after the next space.
            word = line.len();
        } else if letter == ' ' {
            word = at + 1;
        }
        is_escaped = letter == '\\' && !is_escaped;
    }
    if let Some((key, start)) = open {
        set(&mut pairs, key, text(&unescaped(line[start..].trim_end(), "\\=")));
    }
    pairs
}

fn leef(line: &str) -> Result<Pairs> {
    const FIELDS: [&str; 5] =
        ["leef.version", "leef.vendor", "leef.product.name", "leef.product.version", "leef.event.id"];
    let start = line.find("LEEF:").ok_or_else(|| Error::invalid("the text has no \"LEEF:\""))?;
    let mut parts = line[start + 5..].splitn(6, '|');
    let mut pairs = Pairs::default();
    let mut version = "";
    for name in FIELDS {
        let part = parts.next().ok_or_else(|| Error::invalid("the header has fewer than five fields"))?;
        version = if name == FIELDS[0] { part } else { version };
        set(&mut pairs, name, text(part));
    }
    let mut rest = parts.next().unwrap_or_default();
    let mut delimiter = '\t';
    match version {
        "1.0" => {}
        "2.0" => {
            let (mark, behind) = rest.split_once('|').unwrap_or((rest, ""));
            // The delimiter field is optional.
            if !mark.contains('=') {
                rest = behind;
                delimiter = delimiter_of(mark)?;
            }
        }
        other => return Err(Error::invalid(format!("the version is 1.0 or 2.0, not {other:?}"))),
    }
    let mut attributes = Pairs::default();
    for (key, value) in rest.split(delimiter).filter_map(|pair| pair.split_once('=')) {
        if !key.is_empty() {
            set(&mut attributes, key, text(value));
        }
    }
    set(&mut pairs, "leef.attributes", AnyValue::Map(attributes.build()));
    Ok(pairs)
}

/// Parses the delimiter field of LEEF 2.0: a single character or a hexadecimal code such as `0x09`. An empty
/// field means a tab.
fn delimiter_of(mark: &str) -> Result<char> {
    let mut letters = mark.chars();
    match (letters.next(), letters.next()) {
        (None, _) => Ok('\t'),
        (Some(letter), None) => Ok(letter),
        _ => {
            let digits = mark.strip_prefix("0x").or(mark.strip_prefix("0X"));
            let byte = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
            byte.map(char::from).ok_or_else(|| Error::invalid(format!("{mark:?} is no delimiter")))
        }
    }
}

fn elf(block: &str) -> Result<Pairs> {
    const DIRECTIVES: [(&str, &str); 6] = [
        ("version", "elf.version"),
        ("software", "elf.software"),
        ("date", "elf.date"),
        ("start-date", "elf.start_date"),
        ("end-date", "elf.end_date"),
        ("remark", "elf.remark"),
    ];
    let mut pairs = Pairs::default();
    let mut entries = Vec::new();
    let mut names: Vec<String> = Vec::new();
    for line in block.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let Some(directive) = line.strip_prefix('#') else {
            let mut entry = Pairs::default();
            let mut fields = quoted_fields(line).into_iter();
            for name in &names {
                text_budget::reserve(1, name.len() + size_of::<AnyValue<'_>>())?;
                let field: &str = fields.next().unwrap_or("-");
                set(&mut entry, name, text(field));
            }
            entries.push(AnyValue::Map(entry.build()));
            continue;
        };
        let (name, value) = directive.split_once(':').unwrap_or((directive, ""));
        let name = name.trim().to_lowercase();
        if name == "fields" {
            names = value.split_whitespace().map(str::to_owned).collect();
        } else if let Some((_, key)) = DIRECTIVES.iter().find(|(known, _)| *known == name) {
            set(&mut pairs, key, text(value.trim()));
        }
    }
    if !pairs.contains(b"elf.version") {
        return Err(Error::invalid("the text has no #Version"));
    }
    set(&mut pairs, "elf.fields", AnyValue::Array(names.iter().map(|name| text(name)).collect()));
    set(&mut pairs, "elf.entries", AnyValue::Array(entries));
    Ok(pairs)
}

/// Splits `line` at spaces and tabs, except within double quotes.
fn quoted_fields(line: &str) -> Vec<&str> {
    let mut fields = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let (field, behind) = match rest.strip_prefix('"') {
            Some(inner) => inner.split_once('"').unwrap_or((inner, "")),
            None => rest.split_once([' ', '\t']).unwrap_or((rest, "")),
        };
        fields.push(field);
        rest = behind.trim_start();
    }
    fields
}

fn clf(line: &str, is_combined: bool) -> Result<Pairs> {
    let wrong = || Error::invalid("the text does not have this format");
    let mut rest = line.trim();
    let mut word = || -> Option<&str> {
        let (word, behind) = rest.split_once(' ').unwrap_or((rest, ""));
        rest = behind;
        Some(word).filter(|word| !word.is_empty())
    };
    let mut pairs = Pairs::default();
    for key in ["clf.remote_host", "clf.rfc931", "clf.auth_user"] {
        set(&mut pairs, key, text(word().ok_or_else(wrong)?));
    }
    let (time, behind) = rest.strip_prefix('[').and_then(|rest| rest.split_once("] ")).ok_or_else(wrong)?;
    set(&mut pairs, "clf.timestamp", text(time));
    let (request, behind) = quoted(behind).ok_or_else(wrong)?;
    set(&mut pairs, "clf.request", text(&request));
    if let [method, uri, protocol] = request.split(' ').collect::<Vec<_>>()[..] {
        let parts = [("clf.method", method), ("clf.request_uri", uri), ("clf.protocol", protocol)];
        parts.into_iter().for_each(|(key, part)| set(&mut pairs, key, text(part)));
    }
    let mut parts = behind.trim_start().splitn(3, ' ');
    let status = parts.next().unwrap_or_default();
    let bytes = parts.next().ok_or_else(wrong)?;
    set(&mut pairs, "clf.status", AnyValue::Int(status.parse().map_err(|_| wrong())?));
    if bytes != "-" {
        set(&mut pairs, "clf.bytes", AnyValue::Int(bytes.parse().map_err(|_| wrong())?));
    }
    let mut behind = parts.next().unwrap_or_default();
    if is_combined {
        for key in ["clf.referer", "clf.user_agent"] {
            let (value, next) = quoted(behind.trim_start()).ok_or_else(wrong)?;
            set(&mut pairs, key, text(&value));
            behind = next;
        }
    }
    if behind.trim().is_empty() { Ok(pairs) } else { Err(wrong()) }
}

/// Parses the quoted string at the start of `line`. Returns its unescaped text and the rest of the line.
fn quoted(line: &str) -> Option<(String, &str)> {
    let inner = line.strip_prefix('"')?;
    let mut out = Vec::new();
    let mut letters = inner.bytes().enumerate();
    while let Some((at, byte)) = letters.next() {
        match byte {
            b'"' => return Some((String::from_utf8_lossy(&out).into_owned(), &inner[at + 1..])),
            b'\\' => match letters.next()?.1 {
                b'x' => {
                    let digits = inner.get(at + 2..at + 4)?;
                    out.push(u8::from_str_radix(digits, 16).ok()?);
                    letters.nth(1);
                }
                b'n' => out.push(b'\n'),
                b'r' => out.push(b'\r'),
                b't' => out.push(b'\t'),
                b'b' => out.push(8),
                b'f' => out.push(12),
                b'v' => out.push(11),
                other => out.push(other),
            },
            _ => out.push(byte),
        }
    }
    None
}
