//! Estimates the memory of a regular expression from its text. A few characters can compile to many megabytes.

/// Fixed overhead of a compiled regular expression.
const REGEX_PROGRAM_BYTES: u64 = 18_000;

/// Estimated compiled size of one character, of a class that spans all UTF-8 lengths such as `.`, and of a
/// Unicode class such as `\pL`.
const CHARACTER_BYTES: u64 = 80;
const WIDE_CLASS_BYTES: u64 = 1000;
const UNICODE_CLASS_BYTES: u64 = 50_000;

/// Estimates the memory of the compiled `pattern`. Its backslashes may be doubled, as in a string literal.
pub fn regex_bytes(pattern: &[u8]) -> u64 {
    // `sum` is the estimate so far. `last` is the size of the last character, class or group, which a
    // following `{n,m}` multiplies. `outer` and `class_start` hold the value of `sum` at each open `(` and at
    // an open `[`.
    let mut outer = Vec::new();
    let mut sum = 0_u64;
    let mut last = 0_u64;
    let mut previous = b' ';
    let mut class_start = None;
    let mut skipped_to = 0;
    for (at, &byte) in pattern.iter().enumerate() {
        if at < skipped_to {
            continue;
        }
        let is_escaped = std::mem::replace(&mut previous, byte) == b'\\';
        let added = match byte {
            b'p' | b'P' if is_escaped => {
                // A repetition after the name repeats the class.
                skipped_to = at + 1 + name_length(pattern.get(at + 1..).unwrap_or_default());
                UNICODE_CLASS_BYTES
            }
            b'D' | b'S' | b'W' if is_escaped => WIDE_CLASS_BYTES,
            _ if is_escaped => CHARACTER_BYTES,
            // `.` and `^` always count as wide. A non-ASCII byte does so only inside a class.
            b'.' | b'^' | 0x80.. if byte < 0x80 || class_start.is_some() => WIDE_CLASS_BYTES,
            b'[' => {
                class_start.get_or_insert(sum);
                CHARACTER_BYTES
            }
            b']' if class_start.is_some() => {
                last = sum - class_start.take().unwrap_or(0);
                continue;
            }
            _ if class_start.is_some() => CHARACTER_BYTES,
            b'(' => {
                outer.push(sum);
                CHARACTER_BYTES
            }
            b')' => {
                last = sum - outer.pop().unwrap_or(0);
                continue;
            }
            b'{' => last.saturating_mul(repetitions(pattern.get(at + 1..).unwrap_or_default())),
            _ => CHARACTER_BYTES,
        };
        (sum, last) = (sum.saturating_add(added), added);
    }
    sum.saturating_add(REGEX_PROGRAM_BYTES)
}

/// Length of the class name with which `text` starts: 1 for `L`, 7 for `{Greek}`.
fn name_length(text: &[u8]) -> usize {
    let Some(name) = text.strip_prefix(b"{") else { return 1 };
    2 + name.iter().take_while(|byte| byte.is_ascii_alphabetic() || matches!(byte, b'^' | b'_')).count()
}

/// The larger bound of a repetition, given the text after its `{`. For example, `2,5}` gives 5. Returns 0 if
/// `text` does not begin with a bound.
fn repetitions(text: &[u8]) -> u64 {
    let bounds = text.iter().take(10).take_while(|byte| byte.is_ascii_digit() || **byte == b',');
    let add = |(most, number): (u64, u64), byte: &u8| {
        let number = if *byte == b',' { 0 } else { number * 10 + u64::from(byte - b'0') };
        (most.max(number), number)
    };
    bounds.fold((0, 0), add).0
}
