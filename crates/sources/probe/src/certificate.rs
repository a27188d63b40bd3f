//! The fields of a certificate (RFC 5280) that probes show. Nothing here decides whether it is trusted.

use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate, X509Name};

/// Tags of DER.
const UTF8_STRING: u8 = 0x0c;
const PRINTABLE_STRING: u8 = 0x13;

/// The attributes of a distinguished name, in the order in which Go writes them. Each has the last number of
/// its OID `2.5.4.N`, and its key.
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
        let (_, certificate) = X509Certificate::from_der(bytes).ok()?;
        let serial_number = certificate.raw_serial();
        Some(Self {
            // A leading zero byte only keeps the number positive, so strip it.
            serial_number: base::hex::encode(serial_number.strip_prefix(&[0]).unwrap_or(serial_number)),
            issuer: name_text(certificate.issuer()),
            subject: name_text(certificate.subject()),
            expiry_seconds: certificate.validity().not_after.timestamp(),
            host_names: host_names(&certificate).unwrap_or_default(),
        })
    }
}

/// Formats a distinguished name as Go does, such as `CN=Example,O=Shop`. Attributes that `NAME_PARTS` lacks
/// follow in reverse order, as `OID=#hex`. The bytes `0x55, 0x04` encode the OID prefix `2.5.4`.
fn name_text(name: &X509Name<'_>) -> String {
    let parts: Vec<_> =
        name.iter_attributes().map(|part| (part.attr_type().as_bytes(), part.attr_value().data)).collect();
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

/// An identifier in the form `2.5.4.15`. The library prints those from `2.40` upwards wrongly.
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

/// Encodes a value as a DER string in hexadecimal. Go shows the attributes of a name that it does not know,
/// such as an email address, in this form.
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
    let text = String::from_utf8_lossy(text);
    let mut out = String::new();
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

fn host_names(certificate: &X509Certificate<'_>) -> Option<Vec<String>> {
    let extension = certificate.subject_alternative_name().ok()??;
    let names = extension.value.general_names.iter().filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        _ => None,
    });
    Some(names.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_written_as_blackbox_exporter_shows_them() {
        let mail = b"\x31\x14\x30\x12\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x09\x01\x16\x05a@b.c";
        let name = [b"\x30\x24", &mail[..], b"\x31\x0c\x30\x0a\x06\x03\x55\x04\x03\x0c\x03#x "].concat();
        let (_, name) = X509Name::from_der(&name).unwrap();
        assert_eq!(name_text(&name), r"CN=\#x\ ,1.2.840.113549.1.9.1=#0c056140622e63");
    }
}
