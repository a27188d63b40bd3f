//! Reads DER, the encoding of certificates. Unlike the verifier, it accepts every version of X.509.

/// Tag of the optional first field of a certificate.
pub const VERSION: u8 = 0xa0;

/// Identifier of `rsaEncryption`.
const RSA: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, 1];

/// Tag and content of the first value, and the bytes after it.
fn split(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let ([tag, short], rest) = bytes.split_first_chunk()?;
    let (length, rest) = match *short {
        0..=0x7f => (usize::from(*short), rest),
        0x81..=0x83 => {
            let (digits, rest) = rest.split_at_checked(usize::from(short & 0x7f))?;
            (digits.iter().fold(0, |length, digit| length << 8 | usize::from(*digit)), rest)
        }
        _ => return None,
    };
    let (content, rest) = rest.split_at_checked(length)?;
    Some((*tag, content, rest))
}

/// Tags and contents of the values that follow each other in `bytes`, up to a damaged one.
pub fn values(mut bytes: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let (tag, content, rest) = split(bytes)?;
        bytes = rest;
        Some((tag, content))
    })
}

/// The content of the first value.
pub fn first(bytes: &[u8]) -> Option<&[u8]> {
    Some(split(bytes)?.1)
}

/// The `SubjectPublicKeyInfo` of a certificate, with its tag and length.
pub fn public_key(certificate: &[u8]) -> Option<&[u8]> {
    let mut fields = first(first(certificate)?)?;
    // Serial number, algorithm, issuer, validity and subject come before the key.
    let before = 5 + usize::from(fields.first() == Some(&VERSION));
    for _ in 0..before {
        fields = split(fields)?.2;
    }
    fields.get(..fields.len() - split(fields)?.2.len())
}

/// The size of a [`public_key`], if it is an RSA key.
pub fn rsa_bits(public_key: &[u8]) -> Option<usize> {
    let (_, algorithm, rest) = split(first(public_key)?)?;
    // A bit string begins with the number of its unused bits.
    let modulus = first(first(first(rest)?.get(1..)?)?)?;
    let bits = modulus.len() * 8 - modulus.first()?.leading_zeros() as usize;
    (first(algorithm)? == RSA).then_some(bits)
}
