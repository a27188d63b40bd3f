//! Scanner of numbers.
//!
//! Like Loki, this scanner does not support decimal numbers with a `p` exponent. Go would read the size `1PB` as such a number.

use base::{Error, Result};

/// Length of the number at the start of `text`, which must begin with a digit, or a dot and a digit.
///
/// # Errors
/// The error messages of Go's scanner.
pub fn scan(text: &str) -> Result<usize> {
    let is_binary = text.starts_with("0b") || text.starts_with("0B");
    if is_binary && !text[2..].starts_with(['0', '1']) {
        // `0b` without a binary digit is rejected, so `0B` cannot be used as a size of zero bytes.
        return Err(Error::invalid("decimal literal has no digits"));
    }
    let mut number = Number { text, at: 0, base: Base::Decimal, digits: false, bad_digit: None };
    let mut fraction = text.starts_with('.');
    if !fraction {
        number.read_prefix();
        number.read_digits();
        fraction = text[number.at..].starts_with('.');
    }
    if fraction {
        if matches!(number.base, Base::Octal | Base::Binary) {
            return Err(Error::invalid(format!("invalid radix point in {}", number.base.name())));
        }
        number.at += 1;
        number.read_digits();
    }
    if !number.digits {
        return Err(Error::invalid(format!("{} has no digits", number.base.name())));
    }
    let exponent = number.read_exponent()?;
    if fraction && !exponent && number.base == Base::Hexadecimal {
        return Err(Error::invalid("hexadecimal mantissa requires a 'p' exponent"));
    }
    // `09` is an invalid octal integer, but `09.5` and `09e1` are valid decimal floats.
    if let Some(digit) = number.bad_digit.filter(|_| !fraction && !exponent) {
        return Err(Error::invalid(format!("invalid digit {digit:?} in {}", number.base.name())));
    }
    if do_underscores_separate_digits(&text[..number.at]) {
        Ok(number.at)
    } else {
        Err(Error::invalid("'_' must separate successive digits"))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Base {
    Decimal,
    /// Prefix `0x`.
    Hexadecimal,
    /// Prefix `0o`.
    Octal,
    /// Prefix `0b`.
    Binary,
    /// Prefix `0` before other digits.
    LeadingZero,
}

impl Base {
    fn name(self) -> &'static str {
        match self {
            Self::Decimal => "decimal literal",
            Self::Hexadecimal => "hexadecimal literal",
            Self::Octal | Self::LeadingZero => "octal literal",
            Self::Binary => "binary literal",
        }
    }

    fn radix(self) -> u32 {
        match self {
            Self::Decimal => 10,
            Self::Hexadecimal => 16,
            Self::Octal | Self::LeadingZero => 8,
            Self::Binary => 2,
        }
    }
}

struct Number<'t> {
    text: &'t str,
    at: usize,
    base: Base,
    /// Whether the number has a digit.
    digits: bool,
    /// First decimal digit that is too large for the base.
    bad_digit: Option<char>,
}

impl Number<'_> {
    fn read_prefix(&mut self) {
        let bytes = self.text.as_bytes();
        if bytes.first() != Some(&b'0') {
            return;
        }
        (self.base, self.at) = match bytes.get(1).map(u8::to_ascii_lowercase) {
            Some(b'x') => (Base::Hexadecimal, 2),
            Some(b'o') => (Base::Octal, 2),
            Some(b'b') => (Base::Binary, 2),
            _ => (Base::LeadingZero, 1),
        };
        self.digits = self.base == Base::LeadingZero;
    }

    fn read_digits(&mut self) {
        let radix = self.base.radix();
        for c in self.text[self.at..].chars() {
            let is_digit = c.is_digit(radix.max(10));
            if !is_digit && c != '_' {
                return;
            }
            if is_digit && !c.is_digit(radix) {
                self.bad_digit = self.bad_digit.or(Some(c));
            }
            self.digits |= is_digit;
            self.at += 1;
        }
    }

    /// Reads an optional exponent. Returns whether there is one.
    fn read_exponent(&mut self) -> Result<bool> {
        let Some(letter) = self.text[self.at..].chars().next() else { return Ok(false) };
        let decimal = matches!(self.base, Base::Decimal | Base::LeadingZero);
        match letter {
            'e' | 'E' if !decimal => {
                return Err(Error::invalid(format!("{letter:?} exponent requires decimal mantissa")));
            }
            'e' | 'E' => self.at += 1,
            'p' | 'P' if self.base == Base::Hexadecimal => self.at += 1,
            _ => return Ok(false),
        }
        if self.text[self.at..].starts_with(['+', '-']) {
            self.at += 1;
        }
        let digits = self.text[self.at..].bytes().take_while(|b| b.is_ascii_digit() || *b == b'_');
        let (len, has_digits) =
            digits.fold((0, false), |(len, has_digits), b| (len + 1, has_digits || b != b'_'));
        self.at += len;
        if has_digits { Ok(true) } else { Err(Error::invalid("exponent has no digits")) }
    }
}

/// Whether each underscore is between two digits, or between a prefix and a digit.
fn do_underscores_separate_digits(number: &str) -> bool {
    let hexadecimal = number.starts_with("0x") || number.starts_with("0X");
    let prefixed = hexadecimal || number.len() > 1 && number[1..].starts_with(['o', 'O', 'b', 'B']);
    let body = if prefixed { &number[2..] } else { number };
    let is_digit = |b: u8| b.is_ascii_digit() || hexadecimal && b.is_ascii_hexdigit();
    let mut digit_before = prefixed;
    body.bytes().enumerate().all(|(at, b)| {
        let digit_after = body.as_bytes().get(at + 1).is_some_and(|b| is_digit(*b));
        let is_valid = b != b'_' || digit_before && digit_after;
        digit_before = is_digit(b);
        is_valid
    })
}
