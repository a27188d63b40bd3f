//! Halves a push that is too large for a server or for a proxy before it.

use wire::protobuf::{FieldReader, with_bytes};

/// Field with the streams of Loki's push, the series of remote write, and the resources of OTLP.
const GROUPS: &[u32] = &[1];
/// Fields of a group with its lines, samples or scopes, and with its histograms.
const ROWS: &[u32] = &[2, 4];

/// Splits `body`, a push in protobuf and Snappy, into two that have its rows in the same order. `None` if it has a single row.
pub fn halves(body: &[u8]) -> Option<[Vec<u8>; 2]> {
    let message = snap::raw::Decoder::new().decompress_vec(body).ok()?;
    let [first, second] = halve(&message, GROUPS).or_else(|| halve_only_group(&message))?;
    let mut encoder = snap::raw::Encoder::new();
    Some([encoder.compress_vec(&first).ok()?, encoder.compress_vec(&second).ok()?])
}

/// Shares the fields with one of `numbers` between two messages. Both get all other fields, such as labels.
fn halve(message: &[u8], numbers: &[u32]) -> Option<[Vec<u8>; 2]> {
    let (mut reader, mut fields) = (FieldReader::new(message, "push"), Vec::new());
    let mut rest = message;
    while let Some((number, _)) = reader.next_field().ok()? {
        fields.push((numbers.contains(&number), &rest[..rest.len() - reader.rest().len()]));
        rest = reader.rest();
    }
    let count = fields.iter().filter(|(is_shared, _)| *is_shared).count();
    let (mut halves, mut seen) = ([Vec::new(), Vec::new()], 0);
    for (is_shared, field) in fields {
        if is_shared {
            halves[usize::from(seen >= count / 2)].extend_from_slice(field);
            seen += 1;
        } else {
            halves.iter_mut().for_each(|half| half.extend_from_slice(field));
        }
    }
    (count > 1).then_some(halves)
}

fn halve_only_group(message: &[u8]) -> Option<[Vec<u8>; 2]> {
    let mut reader = FieldReader::new(message, "push");
    let (number, group) =
        std::iter::from_fn(|| reader.next_field().ok()?).find(|(number, _)| GROUPS.contains(number))?;
    let [first, second] = halve(group.bytes("group").ok()?, ROWS)?;
    Some([with_bytes(message, number, &first).ok()?, with_bytes(message, number, &second).ok()?])
}

#[cfg(test)]
mod tests;
