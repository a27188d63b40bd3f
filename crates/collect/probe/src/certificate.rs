//! The fields of a certificate (RFC 5280) that probes show. Nothing here decides whether it is trusted.

use connect::der::{VERSION, first, values};

/// Tags of DER.
const BOOLEAN: u8 = 0x01;
const UTF8_STRING: u8 = 0x0c;
const PRINTABLE_STRING: u8 = 0x13;
const UTC_TIME: u8 = 0x17;
const EXTENSIONS: u8 = 0xa3;
const DNS_NAME: u8 = 0x82;

/// Identifier of the extension with further names of the subject.
const ALTERNATIVE_NAMES: [u8; 3] = [0x55, 0x1d, 0x11];

/// Parts of a name by the last number of their identifiers `2.5.4.N`, in the order in which Go writes them.
const NAME_PARTS: [(u8, &str); 9] = [
    (5, "SERIALNUMBER"),
    (3, "CN"),
    (11, "OU"),
    (10, "O"),
    (17, "POSTALCODE"),
    (9, "STREET"),
    (7, "L"),
    (8, "ST"),
    (6, "C"),
];

/// A certificate.
#[derive(Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Hexadecimal digits.
    pub serial_number: String,
    /// Name such as `CN=Example,O=Shop`.
    pub issuer: String,
    /// Name in the same form.
    pub subject: String,
    /// End of its validity, Unix seconds.
    pub expiry_seconds: i64,
    pub host_names: Vec<String>,
}

impl Certificate {
    /// Reads a certificate in DER; `None` if it is damaged.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let signed = first(first(bytes)?)?;
        let mut fields = values(signed).skip_while(|(tag, _)| *tag == VERSION);
        let serial_number = fields.next()?.1;
        let (issuer, validity, subject) = (fields.nth(1)?.1, fields.next()?.1, fields.next()?.1);
        let extensions = fields.find(|(tag, _)| *tag == EXTENSIONS).and_then(|(_, content)| first(content));
        let (time_tag, time) = values(validity).nth(1)?;
        Some(Self {
            // A zero before the number only keeps it positive.
            serial_number: base::hex::encode(serial_number.strip_prefix(&[0]).unwrap_or(serial_number)),
            issuer: name_text(issuer),
            subject: name_text(subject),
            expiry_seconds: unix_seconds(time_tag, time)?,
            host_names: extensions.and_then(host_names).unwrap_or_default(),
        })
    }
}

/// The identifier at the beginning of `bytes`, and the value that it names.
fn named_value(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    // An extension may have the boolean `critical` between the identifier and the value.
    let mut parts = values(bytes).filter(|(tag, _)| *tag != BOOLEAN);
    Some((parts.next()?.1, parts.next()?.1))
}

fn name_text(name: &[u8]) -> String {
    let parts = values(name).flat_map(|(_, set)| values(set)).filter_map(|(_, part)| named_value(part));
    let parts: Vec<_> = parts.collect();
    let of_kind = |(number, key): &(u8, &str)| {
        let texts = parts.iter().filter(|(identifier, _)| *identifier == [0x55, 0x04, *number]);
        texts.map(|(_, text)| format!("{key}={}", escaped(text))).collect::<Vec<_>>().join("+")
    };
    let is_known =
        |identifier: &[u8]| NAME_PARTS.iter().any(|(number, _)| identifier == [0x55, 0x04, *number]);
    let others = parts.iter().rev().filter(|(identifier, _)| !is_known(identifier));
    let others =
        others.map(|(identifier, text)| format!("{}=#{}", dotted(identifier), hexadecimal_der(text)));
    NAME_PARTS.iter().map(of_kind).filter(|text| !text.is_empty()).chain(others).collect::<Vec<_>>().join(",")
}

/// An identifier in the form `2.5.4.15`.
fn dotted(identifier: &[u8]) -> String {
    let groups = identifier.split_inclusive(|byte| byte & 0x80 == 0);
    let mut numbers =
        groups.map(|group| group.iter().fold(0u64, |number, byte| number << 7 | u64::from(byte & 0x7f)));
    // The first number encodes the first two components of the identifier.
    let both = numbers.next().unwrap_or_default();
    let root = (both / 40).min(2);
    [root, both - 40 * root]
        .into_iter()
        .chain(numbers)
        .map(|number| number.to_string())
        .collect::<Vec<_>>()
        .join(".")
}

/// The form in which Go shows the parts of a name that it does not know, such as a mail address.
fn hexadecimal_der(text: &[u8]) -> String {
    let is_printable = text.iter().all(|byte| byte.is_ascii_alphanumeric() || b" '()+,-./:=?".contains(byte));
    let tag = if is_printable { PRINTABLE_STRING } else { UTF8_STRING };
    let length = match text.len() {
        length @ 0..0x80 => format!("{length:02x}"),
        length @ 0x80..0x100 => format!("81{length:02x}"),
        length => format!("82{length:04x}"),
    };
    format!("{tag:02x}{length}{}", base::hex::encode(text))
}

/// Escapes a value as RFC 2253 does.
fn escaped(text: &[u8]) -> String {
    let (text, mut out) = (String::from_utf8_lossy(text), String::new());
    for (at, character) in text.char_indices() {
        let is_special = match character {
            ' ' => at == 0 || at + 1 == text.len(),
            '#' => at == 0,
            _ => ",+\"\\<>;".contains(character),
        };
        out.extend(is_special.then_some('\\'));
        out.push(character);
    }
    out
}

fn host_names(extensions: &[u8]) -> Option<Vec<String>> {
    let mut extensions = values(extensions).filter_map(|(_, extension)| named_value(extension));
    let names = first(extensions.find(|(identifier, _)| *identifier == ALTERNATIVE_NAMES)?.1)?;
    let names = values(names).filter(|(tag, _)| *tag == DNS_NAME);
    Some(names.map(|(_, name)| String::from_utf8_lossy(name).into_owned()).collect())
}

/// Reads `YYMMDDhhmmssZ`, or the same with the century.
fn unix_seconds(tag: u8, time: &[u8]) -> Option<i64> {
    let century = match tag {
        UTC_TIME if *time.first()? >= b'5' => "19",
        UTC_TIME => "20",
        _ => "",
    };
    let text = format!("{century}{}", std::str::from_utf8(time).ok()?);
    let time = jiff::civil::DateTime::strptime("%Y%m%d%H%M%SZ", text).ok()?;
    // The end of the year 9999 stands for no end, and is beyond the range of timestamps.
    Some(time.duration_since(jiff::civil::date(1970, 1, 1).at(0, 0, 0, 0)).as_secs())
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_written_as_blackbox_exporter_shows_them() {
        let mail = b"\x31\x14\x30\x12\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x09\x01\x16\x05a@b.c";
        let name = [&mail[..], b"\x31\x0c\x30\x0a\x06\x03\x55\x04\x03\x0c\x03#x "].concat();
        assert_eq!(super::name_text(&name), r"CN=\#x\ ,1.2.840.113549.1.9.1=#0c056140622e63");
    }
}
