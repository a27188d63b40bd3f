use super::*;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use xxhash_rust::xxh3::xxh3_64;

/// Objects of parts by their hash.
type Parts = BTreeMap<u128, Vec<u8>>;

fn write(mut merger: KeyMerger, parts: &mut Parts) -> base::Result<Manifest> {
    let mut announced = merger.parts_to_fetch().into_iter();
    loop {
        match merger.step()? {
            MergeStep::Fetch(part) => {
                assert_eq!(announced.next().as_ref(), Some(&part));
                merger.add_part(parts[&part.hash].clone())?;
            }
            MergeStep::Part(part, bytes) => drop(parts.insert(part.hash, bytes)),
            MergeStep::End(manifest) => return Manifest::decode(&manifest.encode()),
        }
    }
}

fn find(index: &Manifest, parts: &Parts, key: u64) -> base::Result<BTreeSet<String>> {
    let mut found = Vec::new();
    for part in index.parts_of(key) {
        let at = |range: std::ops::Range<u64>| &parts[&part.hash][range.start as usize..range.end as usize];
        for segment in Directory::new(part, at(part.directory_range()))?.segments_of(key) {
            segment.find(at(segment.range.clone()), index.blocks.len(), key, &mut found)?;
        }
    }
    Ok(found.into_iter().map(|number| index.blocks[number as usize].name.text()).collect())
}

fn key(number: u64) -> u64 {
    match number {
        0 => 0,
        1 => u64::MAX,
        _ => xxh3_64(&number.to_le_bytes()),
    }
}

/// Numbers of the keys of a block: three that all have, and `count` of which it shares half with the next one.
fn key_numbers(block: u64, count: u64) -> impl Iterator<Item = u64> {
    (0..3).chain(block * count / 2..block * count / 2 + count)
}

fn index_of(blocks: std::ops::Range<u64>, count: u64, parts: &mut Parts) -> Manifest {
    let named = |block: u64| IndexedBlock {
        name: block.to_string().as_str().into(),
        min_ns: -1,
        max_ns: 7,
        missing_classes: 0xf2,
    };
    let entries = (0..)
        .zip(blocks.clone())
        .flat_map(|(at, block)| key_numbers(block, count).map(move |number| entry(key(number), at)));
    write(KeyMerger::of_entries(blocks.map(named).collect(), entries.collect(), 1000), parts).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn merged_indexes_find_what_a_map_finds(
        ranges in prop::collection::vec((0..3000u64, 0..3000u64), 1..4),
        count in 0..6u64,
        dropped in 2..9u64,
    ) {
        let mut parts = Parts::new();
        let ranges: Vec<_> = ranges.into_iter().map(|(start, len)| start..start + len).collect();
        let inputs: Vec<_> = ranges.iter().map(|range| index_of(range.clone(), count, &mut parts)).collect();
        let is_kept = |block: &u64| !block.is_multiple_of(dropped);
        let wanted = |name: &str| is_kept(&name.parse().unwrap());
        let merger = KeyMerger::of_indexes(&inputs.iter().collect::<Vec<_>>(), wanted, 6000).unwrap();
        let merged = write(merger, &mut parts).unwrap();
        let mut expected: BTreeMap<u64, BTreeSet<String>> = BTreeMap::new();
        for block in ranges.into_iter().flatten().filter(is_kept) {
            for number in key_numbers(block, count) {
                expected.entry(number).or_default().insert(block.to_string());
            }
        }
        for number in (0..4).chain((4..20_000).step_by(97)) {
            prop_assert_eq!(find(&merged, &parts, key(number)).unwrap(), expected.remove(&number).unwrap_or_default());
        }
    }

    /// Keys that are far apart beside close ones give the longest codes, and fill the buckets of a sort unevenly.
    #[test]
    fn entries_at_any_distance_are_sorted_and_stored(
        keys in prop::collection::vec((any::<u64>(), 0..41u32, 0..300u32), 1..400),
        are_even in any::<bool>(),
    ) {
        let spread = |(key, shift, block)| entry(if are_even { key } else { key >> shift }, block);
        let mut entries: Vec<u64> = keys.into_iter().map(spread).collect();
        let mut sorted = Vec::new();
        sort::EntrySorter::default().append_sorted(&entries, &mut sorted);
        entries.sort_unstable();
        prop_assert_eq!(&sorted, &entries);
        let mut writer = part::PartWriter::with_capacity(0);
        writer.add_segment(&entries, BLOCKS_MAX);
        let (meta, bytes) = writer.finish().unwrap();
        let directory = Directory::new(&meta, &bytes[meta.directory_start as usize..]).unwrap();
        let segment = directory.segment(0).unwrap();
        let mut read = Vec::new();
        let collect = |entry| {
            read.push(entry);
            true
        };
        segment.decode(&bytes[segment.range.start as usize..segment.range.end as usize], BLOCKS_MAX, collect).unwrap();
        prop_assert_eq!(read, entries);
    }

    #[test]
    fn any_bytes_are_decoded_without_a_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        decode_untrusted(&bytes);
        decode_untrusted(&[b"TFM\x01", &bytes[..]].concat());
        decode_untrusted(&[b"TFL\x01\0\x01a", &bytes[..]].concat());
    }
}

#[test]
fn a_changed_byte_is_an_error_or_changes_no_answer() {
    let mut parts = Parts::new();
    let index = index_of(0..3, 4, &mut parts);
    let hash = index.parts[0].hash;
    let stored = index.encode();
    for at in 0..stored.len() {
        let mut changed = stored.clone();
        changed[at] ^= 4;
        assert!(Manifest::decode(&changed).is_err());
    }
    for at in 0..parts[&hash].len() {
        let mut changed = parts.clone();
        changed.get_mut(&hash).unwrap()[at] ^= 4;
        let found = find(&index, &changed, key(5)).ok();
        assert!(found.is_none_or(|found| found == find(&index, &parts, key(5)).unwrap()));
    }
}

#[test]
fn a_merge_names_the_input_that_is_damaged() {
    let mut parts = Parts::new();
    let inputs = [0..3, 3..6, 6..9].map(|blocks| index_of(blocks, 40, &mut parts));
    parts.get_mut(&inputs[1].parts[0].hash).unwrap()[9] ^= 1;
    let mut merger = KeyMerger::of_indexes(&inputs.each_ref(), |_| true, 1000).unwrap();
    let error = loop {
        match merger.step() {
            Ok(MergeStep::Fetch(part)) => merger.add_part(parts[&part.hash].clone()).unwrap(),
            other => break other.unwrap_err(),
        }
    };
    assert_eq!((error.kind(), merger.last_input()), (base::ErrorKind::Corrupt, 1));
}

#[test]
fn golden_index() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/keys");
    let manifest = folder.join("golden-v1.manifest");
    let part = folder.join("golden-v1.keys");
    let mut parts = Parts::new();
    let index = index_of(0..5, 20, &mut parts);
    let golden = Manifest::decode(&std::fs::read(manifest).unwrap()).unwrap();
    assert_eq!(golden, index);
    let parts = Parts::from([(golden.parts[0].hash, std::fs::read(part).unwrap())]);
    assert_eq!(find(&golden, &parts, key(25)).unwrap(), BTreeSet::from(["1".to_owned(), "2".to_owned()]));
}

fn with_names(names: &[String]) -> Manifest {
    let block = |name: &String| IndexedBlock {
        name: name.as_str().into(),
        min_ns: -1,
        max_ns: 7,
        missing_classes: 2,
    };
    Manifest { written_ns: 5, blocks: names.iter().map(block).collect(), parts: Vec::new() }
}

/// Encodes a `manifest` without parts in version 1, which has whole names.
fn encode_v1(manifest: &Manifest) -> Vec<u8> {
    let mut out = b"TFM\x01".to_vec();
    out.extend(manifest.written_ns.to_le_bytes());
    model::varint::put(&mut out, manifest.blocks.len() as u64);
    for block in &manifest.blocks {
        model::varint::put_bytes(&mut out, block.name.text().as_bytes());
        out.extend(block.min_ns.to_le_bytes());
        out.extend(block.max_ns.to_le_bytes());
        out.push(block.missing_classes ^ 0xf0);
    }
    let checksum = xxh3_64(&out);
    out.extend(checksum.to_le_bytes());
    out
}

proptest::proptest! {
    #[test]
    fn both_versions_keep_every_name(
        names in proptest::collection::vec("[aé]{0,2}/?[+Fé0]?[0-9a-f]{31}(\\.block)?", 0..8),
    ) {
        let manifest = with_names(&names);
        for bytes in [manifest.encode(), encode_v1(&manifest)] {
            let blocks = Manifest::decode(&bytes).unwrap().blocks;
            assert_eq!(Vec::from_iter(blocks.iter().map(|block| block.name.text())), names);
            for (block, own) in blocks.iter().zip(&names) {
                assert!(names.iter().all(|name| block.name.is(name) == (name == own)));
            }
        }
    }
}

#[test]
fn golden_manifest_with_prefixes_and_golden_coverage() {
    let golden = |name: &str, bytes: Vec<u8>| {
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/keys").join(name);
        if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
            std::fs::write(&path, bytes).unwrap();
        }
        std::fs::read(path).unwrap()
    };
    let name = |(day, hash): (u8, u128)| format!("acme/logs/2025-03-{day}/{hash:032x}.block");
    let manifest =
        with_names(&[name((10, 1)), name((11, u128::MAX)), "other".to_owned(), name((10, 1 << 70))]);
    assert_eq!(Manifest::decode(&golden("golden-v2.manifest", manifest.encode())).unwrap(), manifest);
    let coverage =
        Coverage::new(300, vec!["keys/logs/acme/manifests/1_2_0a.manifest".to_owned()], vec![9, 1 << 60]);
    let stored = golden("golden-v1.coverage", coverage.encode());
    assert_eq!(Coverage::decode(&stored).unwrap(), coverage);
    assert!((0..stored.len()).all(|length| Coverage::decode(&stored[..length]).is_err()));
}
