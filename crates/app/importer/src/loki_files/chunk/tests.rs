use super::decoder::{Damage, Decoder, Entry};
use super::*;
use crate::loki_files::binary::checksum;
use crate::loki_files::symbols::Symbols;
use crate::loki_files::write::{self, Format};
use base::ErrorKind;
use proptest::prelude::*;

const ENTRIES: [Entry<'static>; 3] = [
    Entry { time_ns: 1, line: b"first", metadata: &[] },
    Entry { time_ns: 2, line: b"second \xff", metadata: &[] },
    Entry { time_ns: 3, line: b"", metadata: &[] },
];

/// Writes a chunk with one line in each block.
fn object(entries: &[Entry<'_>], version: u8, encoding: Encoding, offset_error: u64) -> Vec<u8> {
    let data =
        write::chunk_data(entries, Format { version, encoding, block_bytes: 1 }, offset_error).unwrap();
    write::envelope("t", &Labels::from_pairs([("app", "shop")]), &data).unwrap()
}

fn texts(entries: &[Entry<'_>]) -> Vec<String> {
    entries.iter().map(|entry| format!("{entry:?}")).collect()
}

fn read(object: &[u8], checksum: u32) -> Result<(Vec<String>, Option<Damage>)> {
    let mut lines = Vec::new();
    let damage = Decoder::default().read(&Chunk::open(object, checksum)?, &mut |entry| {
        lines.extend(texts(&[entry]));
        Ok(())
    })?;
    Ok((lines, damage))
}

fn read_intact(object: &[u8]) -> Vec<String> {
    let (lines, damage) = read(object, checksum(object)).unwrap();
    assert_eq!(damage, None);
    lines
}

#[test]
fn wrong_offsets_of_blocks_lose_nothing() {
    for version in 1..=4 {
        for offset_error in [1, 1 << 40] {
            assert_eq!(
                read_intact(&object(&ENTRIES, version, Encoding::Snappy, offset_error)),
                texts(&ENTRIES)
            );
        }
    }
}

#[test]
fn the_length_of_the_header_may_exclude_itself() {
    let mut object = object(&ENTRIES, 2, Encoding::Gzip, 0);
    object[3] -= 4;
    assert_eq!(read_intact(&object), texts(&ENTRIES));
}

#[test]
fn a_damaged_block_loses_only_its_own_lines() {
    let mut object = object(&ENTRIES, 4, Encoding::None, 0);
    let checksum = checksum(&object);
    let position = object.windows(6).position(|bytes| bytes == b"second").unwrap();
    object[position] = b'S';
    let (lines, damage) = read(&object, checksum).unwrap();
    assert_eq!(lines, texts(&[ENTRIES[0], ENTRIES[2]]));
    assert_eq!(damage.unwrap().to_string(), "block 2 of 3: the checksum is wrong (lines lost: 1)");
}

#[test]
fn any_damage_is_reported_and_invents_no_line() {
    for version in 1..=4 {
        let sound = object(&ENTRIES, version, Encoding::Gzip, 0);
        for position in 0..sound.len() {
            assert!(Chunk::open(&sound[..position], checksum(&sound)).is_err());
            let mut damaged = sound.clone();
            damaged[position] ^= 1;
            if let Ok((lines, damage)) = read(&damaged, checksum(&sound)) {
                assert!(lines.iter().all(|line| texts(&ENTRIES).contains(line)), "{version} {position}");
                assert_eq!(lines.len() as u64 + damage.unwrap().lost_lines, 3, "{version} {position}");
            }
        }
    }
}

#[test]
fn metadata_are_normalized() {
    let stored = [("z", "a.b"), ("a.b", "old"), ("a_b", "new"), ("empty", ""), ("1", "x"), ("..", "y")];
    let normal = [("a_b", "new"), ("key_", "y"), ("key_1", "x"), ("z", "a.b")];
    let object = object(&[Entry { metadata: &stored, ..ENTRIES[0] }], 4, Encoding::Zstd, 0);
    assert_eq!(read_intact(&object), texts(&[Entry { metadata: &normal, ..ENTRIES[0] }]));
}

#[test]
fn a_line_that_refers_to_a_missing_symbol_is_kept() {
    let metadata = [("a", "b"), ("b", "c"), ("c", "a")];
    let mut data =
        write::chunk_data(&[Entry { metadata: &metadata, ..ENTRIES[0] }], Format::default(), 0).unwrap();
    let (_, end) = section(&data, 2).unwrap();
    // The table now claims two of its three symbols.
    data[6] = 2;
    let new_checksum = checksum(&data[6..end - 4]);
    data[end - 4..end].copy_from_slice(&new_checksum.to_be_bytes());
    let object = write::envelope("t", &Labels::default(), &data).unwrap();
    assert_eq!(read_intact(&object), texts(&[Entry { metadata: &metadata[..1], ..ENTRIES[0] }]));
}

#[test]
fn symbols_are_valid_utf8_each_on_its_own() {
    for bytes in [b"\x01\xc3\x01\xa9\x01a", b"\x01\xff\x01\xff\x01a"] {
        let symbols = Symbols::decode(bytes.to_vec(), 0, 3).unwrap();
        assert_eq!(
            [0, 1, 2, 3].map(|at| symbols.get(at)),
            [Some("\u{fffd}"), Some("\u{fffd}"), Some("a"), None]
        );
    }
}

#[test]
fn metadata_beyond_the_limits_are_reported() {
    let large = "x".repeat(1 << 20);
    for metadata in [vec![("a", "b"); 10_001], vec![("a", &*large); 16]] {
        let object = object(&[Entry { metadata: &metadata, ..ENTRIES[0] }, ENTRIES[1]], 4, Encoding::None, 0);
        let (lines, damage) = read(&object, checksum(&object)).unwrap();
        assert_eq!(lines, texts(&ENTRIES[1..2]));
        assert!(damage.unwrap().reason.contains("the limits are 10000 and 16777216"));
    }
}

#[test]
fn decompression_stops_at_the_limit_and_works_afterwards() {
    let mut decompressor = Decompressor::default();
    let mut out = Vec::new();
    let text = vec![7; 300_000];
    for encoding in Encoding::ALL {
        let compressed = write::compress(encoding, &text).unwrap();
        let error = decompressor.decompress(encoding, &compressed, 1000, &mut out).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Limit);
        decompressor.decompress(encoding, &compressed, text.len(), &mut out).unwrap();
        assert!(out == text, "{encoding:?}");
    }
}

proptest! {
    #[test]
    fn lines_survive_every_format(
        rows in prop::collection::vec((any::<i64>(), any::<Vec<u8>>(), "[a-cé]{1,2}"), 0..12),
        (version, encoding, block_bytes) in (1..=4u8, prop::sample::select(&Encoding::ALL[..]), 1..800usize),
    ) {
        let pairs: Vec<_> = rows.iter().map(|(.., value)| [("a", &**value)]).collect();
        let count = usize::from(version == 4);
        let entries: Vec<_> = (rows.iter().zip(&pairs))
            .map(|((time_ns, line, _), pair)| Entry { time_ns: *time_ns, line, metadata: &pair[..count] })
            .collect();
        let format = Format { version, encoding, block_bytes };
        let (_, object) = write::chunk("t", &Labels::default(), &entries, format).unwrap();
        prop_assert_eq!(read_intact(&object), texts(&entries));
    }
}
