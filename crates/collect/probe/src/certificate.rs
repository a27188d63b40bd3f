//! The fields of a certificate (RFC 5280) that probes show. Nothing here decides whether it is trusted.

use connect::der::{VERSION, first, values};

/// Tags of DER.
const BOOLEAN: u8 = 0x01;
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
    // An extension may say between them whether it is critical.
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
    NAME_PARTS.iter().map(of_kind).filter(|text| !text.is_empty()).collect::<Vec<_>>().join(",")
}

fn escaped(text: &[u8]) -> String {
    let mut out = String::new();
    for character in String::from_utf8_lossy(text).chars() {
        out.extend(",+\"\\<>;".contains(character).then_some('\\'));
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
