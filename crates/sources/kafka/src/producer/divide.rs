//! Divides a protobuf request into smaller requests, each for one partition.
//!
//! A request is a tree, such as request, resource, scope and span. `Divider::parts` descends it until it
//! reaches a child that stays whole, and hashes that child to a partition. Each part gets a copy of the other
//! fields on the way down, such as the resource or the stream's labels. For example, a resource with spans
//! from two traces can yield two requests, each with that resource and the spans of one trace.

use model::stream::fingerprint;
use std::collections::BTreeMap;
use wire::WireError;
use wire::protobuf::{FieldReader, FieldValue, put_bytes};

/// Maximum size of a field's tag and length, which precede its content.
const FIELD_START_BYTES: usize = 6;

/// Structure of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Streams with entries. A stream stays together.
    Loki,
    /// Series, which stay together, and metadata.
    RemoteWrite,
    /// Resources with scopes with logs or metrics. A resource stays together.
    Otlp,
    /// Resources with scopes with spans. A trace stays together.
    OtlpTraces,
}

/// Messages, each with its partition.
pub type Parts = Vec<(usize, Vec<u8>)>;

/// Divides `request` among `partitions`, into requests of at most `bytes_max`, unless a single row is larger.
pub fn divide(request: &[u8], shape: Shape, partitions: usize, bytes_max: usize) -> Result<Parts, WireError> {
    Divider { shape, partitions: partitions as u64 }.parts(request, 0, 0, bytes_max)
}

struct Divider {
    shape: Shape,
    partitions: u64,
}

/// The length-delimited fields of `message`. Above the level of rows, no other fields matter.
fn fields(message: &[u8]) -> Result<Vec<(u32, &[u8])>, WireError> {
    let mut found = Vec::new();
    let mut reader = FieldReader::new(message, "request");
    while let Some((number, value)) = reader.next_field()? {
        if let FieldValue::Bytes(bytes) = value {
            found.push((number, bytes));
        }
    }
    Ok(found)
}

/// Hash of the fields of `message` with the number 1: the labels of a stream or series, or a resource.
fn identity(message: &[u8]) -> Result<u64, WireError> {
    let parts = fields(message)?.into_iter().filter(|(number, _)| *number == 1);
    Ok(parts.fold(0, |hash: u64, (_, bytes)| hash.rotate_left(5) ^ fingerprint(bytes)))
}

/// Hashes `span`'s trace id as the OpenTelemetry Collector does with `partition_traces_by_id`: FNV-1a over
/// the hexadecimal id.
fn trace_hash(span: &[u8]) -> Result<u64, WireError> {
    let id = fields(span)?.into_iter().find(|(number, _)| *number == 1).map_or(&[][..], |(_, id)| id);
    let digits = id
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .map(|digit| b"0123456789abcdef"[usize::from(digit)]);
    let hash = base::fnv32::fnv1a(digits);
    Ok((hash as i32).unsigned_abs().into())
}

impl Divider {
    /// Splits `message`, which is nested `depth` levels inside the request, into copies that each hold some
    /// of its children. `hash` is that of the enclosing stream or resource.
    fn parts(&self, message: &[u8], depth: usize, hash: u64, bytes_max: usize) -> Result<Parts, WireError> {
        let mut common = Vec::new();
        let mut children = fields(message)?;
        // Below the top level, field 2 holds the children. All other fields are common to all parts.
        if depth > 0 {
            children
                .iter()
                .filter(|(number, _)| *number != 2)
                .for_each(|(number, bytes)| put_bytes(&mut common, *number, bytes));
            children.retain(|(number, _)| *number == 2);
        }
        // Every part repeats the common fields. They may take at most half of a part, or a large resource would be copied for
        // every row.
        let bytes_max = bytes_max.max(2 * common.len());
        let child_bytes_max = bytes_max.saturating_sub(common.len() + FIELD_START_BYTES);
        let mut full = Parts::new();
        let mut open = BTreeMap::<usize, Vec<u8>>::new();
        let mut add = |partition: usize, number: u32, child: &[u8]| {
            let part = open.entry(partition).or_insert_with(|| common.clone());
            if part.len() > common.len() && part.len() + FIELD_START_BYTES + child.len() > bytes_max {
                full.push((partition, std::mem::replace(part, common.clone())));
            }
            put_bytes(part, number, child);
        };
        for (number, child) in children {
            // `hash` chooses the child's partition. A child that is not `is_whole` is divided further.
            let (hash, is_whole) = match (self.shape, depth) {
                (Shape::RemoteWrite, _) => (if number == 1 { identity(child)? } else { 0 }, true),
                (Shape::OtlpTraces, 2) => (trace_hash(child)?, true),
                (Shape::OtlpTraces, _) => (0, false),
                (_, 0) => (identity(child)?, child.len() <= child_bytes_max),
                (Shape::Loki, _) | (_, 2) => (hash, true),
                _ => (hash, false),
            };
            if is_whole {
                add((hash % self.partitions) as usize, number, child);
                continue;
            }
            for (partition, part) in self.parts(child, depth + 1, hash, child_bytes_max)? {
                add(partition, number, &part);
            }
        }
        full.extend(open);
        Ok(full)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use wire::protobuf::put_message;

    /// Resource, scope and content of each row.
    fn rows(request: &[u8]) -> Vec<[Vec<u8>; 3]> {
        let mut all = Vec::new();
        for (_, resource) in fields(request).unwrap() {
            let resource = fields(resource).unwrap();
            for (_, scope) in &resource[1..] {
                let scope = fields(scope).unwrap();
                all.extend(
                    scope[1..].iter().map(|(_, row)| [resource[0].1, scope[0].1, row].map(<[u8]>::to_vec)),
                );
            }
        }
        all
    }

    proptest! {
        #[test]
        fn each_row_is_in_one_small_part_with_its_relatives(
            scopes in prop::collection::vec((0..4u8, prop::collection::vec((0..8u8, 0..60usize), 0..30)), 0..6),
            partitions in 1..5usize,
            is_traces: bool,
        ) {
            let mut request = Vec::new();
            for (at, (name, spans)) in scopes.iter().enumerate() {
                put_message(&mut request, 1, |resource| {
                    put_bytes(resource, 1, &[*name]);
                    put_message(resource, 2, |scope| {
                        put_bytes(scope, 1, &[at as u8]);
                        for (trace, length) in spans {
                            put_message(scope, 2, |span| {
                                put_bytes(span, 1, &[*trace]);
                                put_bytes(span, 5, &vec![b'x'; *length]);
                            });
                        }
                    });
                });
            }
            let shape = if is_traces { Shape::OtlpTraces } else { Shape::Otlp };
            let relative = |row: &[Vec<u8>; 3]| if is_traces { row[2][2] } else { row[0][0] };
            let mut found = Vec::new();
            let mut places = BTreeMap::new();
            for (partition, part) in divide(&request, shape, partitions, 200).unwrap() {
                prop_assert!(part.len() <= 200 && partition < partitions);
                for row in rows(&part) {
                    prop_assert_eq!(*places.entry(relative(&row)).or_insert(partition), partition);
                    found.push(row);
                }
            }
            // The sort is stable, so the order among relatives is compared, too.
            let mut expected = rows(&request);
            found.sort_by_key(relative);
            expected.sort_by_key(relative);
            prop_assert_eq!(found, expected);
        }
    }
}
