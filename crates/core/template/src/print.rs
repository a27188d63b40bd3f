//! `print`, `println` and `printf` with the rules of the Go package `fmt`.

use super::functions::{Function, TEXT_BYTES_MAX, function, text, too_long};
use super::value::Type::{Any, Text};
use super::value::{ObjectKind, Value};
use crate::go;
use base::Result;

pub(super) const FUNCTIONS: &[Function] = &[
    function("print", &[], Some(Any), |_, args| Ok(Value::text(sprint(args)?))),
    function("println", &[], Some(Any), |_, args| {
        let mut out = String::new();
        for (at, arg) in args.iter().enumerate() {
            if at > 0 {
                out.push(' ');
            }
            arg.write(&mut out);
            check_length(&out)?;
        }
        out.push('\n');
        Ok(Value::text(out))
    }),
    function("printf", &[Text], Some(Any), |_, args| {
        let mut printer =
            Printer { out: String::new(), args: args.get(1..).unwrap_or(&[]), at: 0, reordered: false };
        printer.print(text(args, 0))?;
        Ok(Value::text(printer.out))
    }),
];

/// Formats the arguments as `fmt.Sprint` does, with a space between two operands that are not strings.
///
/// # Errors
/// The text of the error when the result is too long.
pub(super) fn sprint(args: &[Value<'_>]) -> Result<String> {
    let mut out = String::new();
    let mut before_is_text = true;
    for arg in args {
        let is_text = matches!(arg.underlying(), Value::Text(_));
        if !is_text && !before_is_text {
            out.push(' ');
        }
        arg.write(&mut out);
        check_length(&out)?;
        before_is_text = is_text;
    }
    Ok(out)
}

fn check_length(out: &str) -> Result<()> {
    if out.len() > TEXT_BYTES_MAX { Err(too_long()) } else { Ok(()) }
}

/// Largest width and precision, as in Go.
const NUMBER_MAX: i64 = 1_000_000;

/// Flags, width and precision of a verb.
#[derive(Clone, Copy, Debug, Default)]
struct FormatSpec {
    minus: bool,
    plus: bool,
    sharp: bool,
    space: bool,
    zero: bool,
    width: Option<usize>,
    precision: Option<usize>,
}

struct Printer<'p, 'a> {
    out: String,
    args: &'p [Value<'a>],
    /// Index of the next argument.
    at: usize,
    /// Whether the format selects arguments by index. Then unused arguments are not an error.
    reordered: bool,
}

impl Printer<'_, '_> {
    fn print(&mut self, format: &str) -> Result<()> {
        let mut rest = format;
        while let Some(percent) = rest.find('%') {
            self.out.push_str(&rest[..percent]);
            rest = self.verb(&rest[percent + 1..]);
            check_length(&self.out)?;
        }
        self.out.push_str(rest);
        let unused = self.args.get(self.at..).unwrap_or(&[]);
        if !self.reordered && !unused.is_empty() {
            self.out.push_str("%!(EXTRA ");
            for (at, arg) in unused.iter().enumerate() {
                if at > 0 {
                    self.out.push_str(", ");
                }
                if let Value::Nil = arg {
                    self.out.push_str("<nil>");
                    continue;
                }
                self.out.push_str(arg.type_name());
                self.out.push('=');
                arg.write(&mut self.out);
                check_length(&self.out)?;
            }
            self.out.push(')');
        }
        Ok(())
    }

    /// Formats an argument. `rest` is the format after `%`. Returns the format after the verb.
    fn verb<'f>(&mut self, rest: &'f str) -> &'f str {
        let mut spec = FormatSpec::default();
        let flags = rest.bytes().take_while(|c| matches!(c, b'#' | b'0' | b'+' | b'-' | b' ')).count();
        let (flags, mut rest) = rest.split_at(flags);
        for flag in flags.bytes() {
            match flag {
                b'#' => spec.sharp = true,
                b'0' => spec.zero = true,
                b'+' => spec.plus = true,
                b'-' => spec.minus = true,
                _ => spec.space = true,
            }
        }
        let mut is_valid_index = self.argument_number(&mut rest);
        spec.width = self.number(&mut rest, "%!(BADWIDTH)").map(|width| {
            // A negative width means left alignment.
            spec.minus |= width < 0;
            width.unsigned_abs() as usize
        });
        if let Some(tail) = rest.strip_prefix('.') {
            rest = tail;
            is_valid_index &= self.argument_number(&mut rest);
            let precision = self.number(&mut rest, "%!(BADPREC)").unwrap_or(0);
            spec.precision = usize::try_from(precision).ok();
        }
        is_valid_index &= self.argument_number(&mut rest);
        // Zeros are only padded on the left.
        spec.zero &= !spec.minus;
        let Some(verb) = rest.chars().next() else {
            self.out.push_str("%!(NOVERB)");
            return rest;
        };
        let rest = &rest[verb.len_utf8()..];
        if verb == '%' {
            self.out.push('%');
        } else if !is_valid_index {
            self.out.push_str(&format!("%!{verb}(BADINDEX)"));
        } else if let Some(arg) = self.args.get(self.at) {
            self.at += 1;
            print_arg(&mut self.out, arg, verb, spec);
        } else {
            self.out.push_str(&format!("%!{verb}(MISSING)"));
        }
        rest
    }

    /// Reads an argument index `[n]`, if there is one. Returns whether it is valid.
    fn argument_number(&mut self, rest: &mut &str) -> bool {
        let Some(tail) = rest.strip_prefix('[') else { return true };
        self.reordered = true;
        let Some((number, tail)) = tail.split_once(']') else {
            *rest = tail;
            return false;
        };
        *rest = tail;
        match number.parse::<usize>() {
            Ok(number) if number >= 1 && number <= self.args.len() => {
                self.at = number - 1;
                true
            }
            _ => false,
        }
    }

    /// Reads a width or a precision: a number, or `*`, which takes the number from the next argument. If that
    /// argument is not a valid number, `bad` is printed.
    fn number(&mut self, rest: &mut &str, bad: &str) -> Option<i64> {
        if let Some(tail) = rest.strip_prefix('*') {
            *rest = tail;
            let value = self.args.get(self.at).and_then(Value::as_int);
            self.at += 1;
            let number = value.filter(|number| (-NUMBER_MAX..=NUMBER_MAX).contains(number));
            if number.is_none() {
                self.out.push_str(bad);
            }
            return number;
        }
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        let number = rest[..digits].parse::<i64>().ok().filter(|number| *number <= NUMBER_MAX);
        *rest = &rest[digits..];
        number
    }
}

fn print_arg(out: &mut String, arg: &Value<'_>, verb: char, spec: FormatSpec) {
    match (verb, arg) {
        ('T', _) => pad(out, arg.type_name(), spec),
        ('v', Value::Nil) => pad(out, "<nil>", spec),
        ('v', Value::Text(text)) if spec.sharp => pad(out, &go::quote(text), spec),
        (_, Value::Bool(value)) if matches!(verb, 't' | 'v') => pad(out, &value.to_string(), spec),
        (_, Value::Float(value)) => float(out, *value, verb, spec, arg),
        (_, Value::Text(text)) => string(out, text, verb, spec, arg),
        (_, Value::Int(value) | Value::Int64(value)) => integer(out, *value, verb, spec, arg),
        (
            'v' | 's' | 'q' | 'x' | 'X',
            Value::Duration(_) | Value::Month(_) | Value::Weekday(_) | Value::Time(_),
        ) => {
            string(out, &arg.to_text(), verb, spec, arg);
        }
        (_, Value::Duration(value) | Value::Month(value) | Value::Weekday(value)) => {
            integer(out, *value, verb, spec, arg);
        }
        (_, Value::List(items)) => {
            out.push('[');
            for (at, item) in items.iter().enumerate() {
                // The width applies to each item, so the output can grow quickly. Stop early; the caller rejects output that is too long.
                if out.len() > TEXT_BYTES_MAX {
                    break;
                }
                out.push_str(if at > 0 { " " } else { "" });
                print_arg(out, item, verb, spec);
            }
            out.push(']');
        }
        (_, Value::Map(pairs)) => {
            let pairs: Vec<_> = pairs.iter().map(|(key, value)| (key.as_str(), value.clone())).collect();
            map(out, &pairs, verb, spec);
        }
        (_, Value::Fields(fields)) => {
            let mut pairs: Vec<_> = fields.iter().map(|(key, value)| (*key, Value::text(*value))).collect();
            pairs.sort_unstable_by_key(|(key, _)| *key);
            map(out, &pairs, verb, spec);
        }
        (_, Value::Object(object)) if object.kind != ObjectKind::Struct => {
            print_arg(out, &object.content, verb, spec);
        }
        ('v' | 's', Value::Object(_) | Value::Location(_)) => pad(out, &arg.to_text(), spec),
        _ => bad_verb(out, verb, spec, arg),
    }
}

fn map(out: &mut String, pairs: &[(&str, Value<'_>)], verb: char, spec: FormatSpec) {
    out.push_str("map[");
    for (at, (key, value)) in pairs.iter().enumerate() {
        if out.len() > TEXT_BYTES_MAX {
            break;
        }
        out.push_str(if at > 0 { " " } else { "" });
        print_arg(out, &Value::text(*key), verb, spec);
        out.push(':');
        print_arg(out, value, verb, spec);
    }
    out.push(']');
}

fn bad_verb(out: &mut String, verb: char, spec: FormatSpec, arg: &Value<'_>) {
    out.push_str(&format!("%!{verb}("));
    if let Value::Nil = arg {
        out.push_str("<nil>");
    } else {
        out.push_str(arg.type_name());
        out.push('=');
        print_arg(out, arg, 'v', FormatSpec { sharp: false, ..spec });
    }
    out.push(')');
}

/// Appends `text` with padding to the width.
fn pad(out: &mut String, text: &str, spec: FormatSpec) {
    let missing = spec.width.unwrap_or(0).saturating_sub(text.chars().count());
    let fill = if spec.zero { "0" } else { " " };
    if !spec.minus {
        out.push_str(&fill.repeat(missing));
    }
    out.push_str(text);
    if spec.minus {
        out.push_str(&" ".repeat(missing));
    }
}

fn string(out: &mut String, text: &str, verb: char, spec: FormatSpec, arg: &Value<'_>) {
    let truncated: String;
    let text = match spec.precision {
        Some(precision) if !matches!(verb, 'x' | 'X') => {
            truncated = text.chars().take(precision).collect();
            &truncated
        }
        _ => text,
    };
    match verb {
        'v' | 's' => pad(out, text, spec),
        'q' if spec.sharp && !text.contains(['`', '\n', '\r']) => pad(out, &format!("`{text}`"), spec),
        'q' => pad(out, &go::quote(text), spec),
        'x' | 'X' => {
            let bytes = text.as_bytes();
            let bytes = bytes.get(..spec.precision.unwrap_or(bytes.len())).unwrap_or(bytes);
            let mut hex = String::with_capacity(2 * bytes.len());
            for (at, byte) in bytes.iter().enumerate() {
                let prefix = if verb == 'x' { "0x" } else { "0X" };
                hex.push_str(if spec.space && at > 0 { " " } else { "" });
                hex.push_str(if spec.sharp && (spec.space || at == 0) { prefix } else { "" });
                hex.push_str(&if verb == 'x' { format!("{byte:02x}") } else { format!("{byte:02X}") });
            }
            pad(out, &hex, spec);
        }
        _ => bad_verb(out, verb, spec, arg),
    }
}

fn integer(out: &mut String, value: i64, verb: char, spec: FormatSpec, arg: &Value<'_>) {
    let abs = value.unsigned_abs();
    let (prefix, digits) = match verb {
        'v' | 'd' => ("", abs.to_string()),
        'b' => (if spec.sharp { "0b" } else { "" }, format!("{abs:b}")),
        'o' => (if spec.sharp { "0" } else { "" }, format!("{abs:o}")),
        'O' => ("0o", format!("{abs:o}")),
        'x' => (if spec.sharp { "0x" } else { "" }, format!("{abs:x}")),
        'X' => (if spec.sharp { "0X" } else { "" }, format!("{abs:X}")),
        'U' => ("U+", format!("{abs:04X}")),
        'c' | 'q' => {
            let c = u32::try_from(value).ok().and_then(char::from_u32).unwrap_or(char::REPLACEMENT_CHARACTER);
            let text = if verb == 'c' { c.to_string() } else { quoted_char(c) };
            return pad(out, &text, FormatSpec { zero: false, ..spec });
        }
        _ => return bad_verb(out, verb, spec, arg),
    };
    let sign = match (value < 0, spec.plus, spec.space) {
        (true, ..) => "-",
        (false, true, _) => "+",
        (false, false, true) => " ",
        _ => "",
    };
    // The minimum number of digits, which is reached by adding leading zeros.
    let expected = match (spec.precision, spec.width) {
        (Some(0), _) if value == 0 => return pad(out, "", FormatSpec { zero: false, ..spec }),
        (Some(precision), _) => precision,
        (None, Some(width)) if spec.zero => width.saturating_sub(sign.len() + prefix.len()),
        _ => 0,
    };
    let zeros = "0".repeat(expected.saturating_sub(digits.len()));
    pad(out, &format!("{sign}{prefix}{zeros}{digits}"), FormatSpec { zero: false, ..spec });
}

/// Formats a character as a literal in single quotes.
fn quoted_char(c: char) -> String {
    match c {
        '\'' => "'\\''".to_owned(),
        '"' => "'\"'".to_owned(),
        c => format!("'{}'", go::quote(c.encode_utf8(&mut [0; 4])).trim_matches('"')),
    }
}

fn float(out: &mut String, value: f64, verb: char, spec: FormatSpec, arg: &Value<'_>) {
    let (format, default_precision) = match verb {
        'v' => (b'g', -1),
        'g' | 'G' => (verb as u8, -1),
        'e' | 'E' => (verb as u8, 6),
        'f' | 'F' => (b'f', 6),
        _ => return bad_verb(out, verb, spec, arg),
    };
    let precision = spec.precision.map_or(default_precision, |precision| precision as i32);
    let number = go::format_float(value, format, precision);
    let (sign, digits) = match number.strip_prefix('-') {
        Some(digits) => ("-", digits),
        None => (
            if spec.plus {
                "+"
            } else if spec.space {
                " "
            } else {
                ""
            },
            number.trim_start_matches('+'),
        ),
    };
    // Positive infinity has a sign even without the flag `+`.
    let sign = if value == f64::INFINITY && sign.is_empty() { "+" } else { sign };
    if spec.zero && value.is_finite() {
        let missing = spec.width.unwrap_or(0).saturating_sub(sign.len() + digits.len());
        out.push_str(sign);
        out.push_str(&"0".repeat(missing));
        out.push_str(digits);
        return;
    }
    pad(out, &format!("{sign}{digits}"), FormatSpec { zero: false, ..spec });
}
