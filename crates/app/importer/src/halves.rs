//! Splits a push in half if it is too large for the server or for a proxy in front of it.

use wire::protobuf::{FieldReader, with_bytes};

/// The protobuf field that holds the streams of a Loki push, the series of a remote write request, or the resources of an OTLP request.
const GROUPS: &[u32] = &[1];
/// The protobuf fields of a group that hold its lines, samples or scopes, and its histograms.
const ROWS: &[u32] = &[2, 4];

/// Splits `body`, a Snappy-compressed protobuf push, into two pushes that keep the order of its rows. Returns `None` if it has only one
/// row.
pub fn halves(body: &[u8]) -> Option<[Vec<u8>; 2]> {
    let message = snap::raw::Decoder::new().decompress_vec(body).ok()?;
    let [first, second] = halve(&message, GROUPS).or_else(|| halve_only_group(&message))?;
    let mut encoder = snap::raw::Encoder::new();
    Some([encoder.compress_vec(&first).ok()?, encoder.compress_vec(&second).ok()?])
}

/// Gives the first half of the fields with one of `numbers` to one message, and the second half to another.
/// Both messages get all other fields, such as labels. Returns `None` if there are fewer than two fields to
/// divide, or if `message` is malformed.
fn halve(message: &[u8], numbers: &[u32]) -> Option<[Vec<u8>; 2]> {
    let mut reader = FieldReader::new(message, "push");
    let mut fields = Vec::new();
    let mut rest = message;
    while let Some((number, _)) = reader.next_field().ok()? {
        fields.push((numbers.contains(&number), &rest[..rest.len() - reader.rest().len()]));
        rest = reader.rest();
    }
    let count = fields.iter().filter(|(is_shared, _)| *is_shared).count();
    let mut halves = [Vec::new(), Vec::new()];
    let mut seen = 0;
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

/// Splits a push that has only one group, such as a single stream, by dividing the rows of that group.
fn halve_only_group(message: &[u8]) -> Option<[Vec<u8>; 2]> {
    let mut reader = FieldReader::new(message, "push");
    let (number, group) =
        std::iter::from_fn(|| reader.next_field().ok()?).find(|(number, _)| GROUPS.contains(number))?;
    let [first, second] = halve(group.bytes("group").ok()?, ROWS)?;
    Some([with_bytes(message, number, &first).ok()?, with_bytes(message, number, &second).ok()?])
}

#[cfg(test)]
mod tests;
