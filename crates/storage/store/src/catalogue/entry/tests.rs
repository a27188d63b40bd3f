use super::*;
use proptest::prelude::*;

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/catalogue/entry/golden.jsonl");
const GOLDEN_2: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/catalogue/entry/golden-2.jsonl");
const GOLDEN_3: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/catalogue/entry/golden-3.jsonl");
const GOLDEN_PART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/catalogue/entry/golden-part.jsonl");

fn meta(number: i64) -> BlockMeta {
    BlockMeta {
        name: format!("acme/logs/2025-03-10/{number:032x}.block"),
        tenant: Tenant::new("acme").unwrap(),
        signal: Signal::Line,
        min_ns: number,
        max_ns: number + 10,
        received_min_ns: number + 20,
        received_max_ns: number + 30,
        rows: 100,
        streams: 2,
        raw_bytes: 5000,
        size_bytes: 900,
        tail_bytes: 300,
        downsampled: None,
        is_dense: false,
        late: Vec::new(),
    }
}

fn whole() -> (Header, Change) {
    let header = Header::new(ObjectKind::Entry, Signal::Line, 42, &"0f".repeat(16), 7);
    let tenant = Tenant::new("acme").unwrap();
    let change = Change {
        reset: true,
        added: vec![meta(1), meta(-2)],
        removed: vec![Tombstone { tenant: tenant.clone(), name: meta(3).name, at_ns: 99 }],
        deleted: vec![meta(4).name],
        checkpoints: vec![Checkpoint { writer: "ab".repeat(16), tenant, segment: 7, sequence: 1881 }],
        taken: Vec::new(),
    };
    (header, change)
}

/// The same entry with taken records.
fn with_taken() -> (Header, Change) {
    let (header, change) = whole();
    let taken = TakenRecords { writer: "cd".repeat(16), segment: 8, from: 1200, to: 1834, at_ns: 100 };
    (header, Change { taken: vec![taken], ..change })
}

#[test]
fn the_encoding_matches_the_golden_file() {
    let (header, change) = with_taken();
    let bytes = encode(&header, &change).unwrap();
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(GOLDEN_2, &bytes).unwrap();
    }
    let golden = std::fs::read(GOLDEN_2).unwrap();
    assert_eq!(String::from_utf8_lossy(&bytes), String::from_utf8_lossy(&golden));
    assert_eq!(decode(&golden).unwrap(), (header, change));
}

#[test]
fn version_1_stays_readable() {
    let (header, change) = whole();
    let golden = std::fs::read(GOLDEN).unwrap();
    assert_eq!(decode(&golden).unwrap(), (Header { version: 1, ..header }, change));
}

/// The blocks of a part. The first two have replaced one block.
fn part() -> Vec<ListedBlock> {
    let mut state = crate::catalogue::State::default();
    let removed = vec![Tombstone { tenant: meta(1).tenant, name: meta(1).name, at_ns: 0 }];
    state.apply(1, &Change { added: vec![meta(1), meta(2)], ..Change::default() });
    state.apply(2, &Change { added: vec![meta(3), meta(4)], removed, ..Change::default() });
    let blocks = state.blocks_of(&meta(1).tenant).unwrap();
    [3, 4, 2].map(|number| blocks.get(&meta(number).name).unwrap().clone()).to_vec()
}

/// A snapshot of version 3, whose blocks are in that part.
fn with_parts() -> (Header, Change, PartList) {
    let (header, change) = with_taken();
    let bytes = encode_part(&part()).unwrap();
    let tenant = meta(1).tenant;
    let part = PartMeta {
        sequence: 40,
        nonce: u64::MAX,
        size_bytes: bytes.len() as u64,
        xxh3: part_hash(&bytes),
        day: "2025-03-10".to_owned(),
        blocks: 3,
        first_tenant: tenant.clone(),
        last_tenant: tenant.clone(),
        min_ns: 2,
        max_ns: 14,
    };
    let removed = vec![Tombstone { tenant: tenant.clone(), name: meta(1).name, at_ns: 99 }];
    (
        Header { version: VERSION_WITH_PARTS, kind: ObjectKind::Snapshot, ..header },
        Change { added: Vec::new(), removed, deleted: Vec::new(), ..change },
        PartList { parts: vec![part], tenants: vec![tenant] },
    )
}

#[test]
fn parts_and_their_snapshot_match_the_golden_files() {
    let (header, change, list) = with_parts();
    let encoded = [encode_with_parts(&header, &change, &list).unwrap(), encode_part(&part()).unwrap()];
    let [snapshot, golden_part] =
        [(GOLDEN_3, &encoded[0]), (GOLDEN_PART, &encoded[1])].map(|(file, bytes)| {
            if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
                std::fs::write(file, bytes).unwrap();
            }
            let golden = std::fs::read(file).unwrap();
            assert_eq!(String::from_utf8_lossy(bytes), String::from_utf8_lossy(&golden));
            golden
        });
    assert_eq!(decode_with_parts(&snapshot).unwrap(), (header, change, list));
    assert_eq!(decode_part(&golden_part).unwrap(), part());
}

#[test]
fn an_object_with_parts_never_passes_for_one_without_blocks() {
    let (header, change, list) = with_parts();
    let encoded = |change: &Change| encode_with_parts(&header, change, &list).unwrap();
    let errors = [
        decode(&encoded(&change)).unwrap_err(),
        decode(&encode_part(&part()).unwrap()).unwrap_err(),
        decode_part(&encoded(&change)).unwrap_err(),
        decode_with_parts(&encoded(&Change { reset: false, ..change.clone() })).unwrap_err(),
        decode_with_parts(&encoded(&Change { added: vec![meta(9)], ..change.clone() })).unwrap_err(),
    ];
    assert_eq!(errors.map(|error| error.kind()), [base::ErrorKind::Invalid; 5]);
}

/// Entries from before samples were downsampled lack the field, as the golden files do.
#[test]
fn a_block_may_say_how_its_samples_were_thinned_out() {
    let (header, mut change) = whole();
    let downsampled =
        crate::block::Downsampling { interval_ns: 300_000_000_000, rules: u64::MAX, has_segments: false };
    change.added[0].downsampled = Some(downsampled);
    let bytes = encode(&header, &change).unwrap();
    let text = String::from_utf8_lossy(&bytes);
    assert!(text.contains(r#","downsampled":{"interval_ns":300000000000,"rules":18446744073709551615}}"#));
    assert_eq!(decode(&bytes).unwrap(), (header.clone(), change.clone()));
    change.added[0].downsampled = Some(crate::block::Downsampling { has_segments: true, ..downsampled });
    let bytes = encode(&header, &change).unwrap();
    assert!(String::from_utf8_lossy(&bytes).contains(r#","segments":true}}"#));
    assert_eq!(decode(&bytes).unwrap(), (header, change));
}

#[test]
fn a_newer_version_is_not_reported_as_damage() {
    let seal = |body: &str| format!("{body}{{\"xxh3\":\"{}\"}}\n", checksum(body.as_bytes()));
    let (header, change) = whole();
    let text = String::from_utf8(encode(&header, &change).unwrap().to_vec()).unwrap();
    let body = &text[..text.rfind("{\"xxh3\"").unwrap()];
    let kind = |text: &str| decode(text.as_bytes()).unwrap_err().kind();
    assert_eq!(kind(&seal(&body.replace("\"version\":2", "\"version\":4"))), base::ErrorKind::Invalid);
    assert_eq!(kind(&seal(&format!("{body}{{\"merged\":1}}\n"))), base::ErrorKind::Invalid);
    assert_eq!(kind(&text.replace("1881", "1882")), base::ErrorKind::Corrupt);
    assert_eq!(kind(&text[..text.len() - 1]), base::ErrorKind::Corrupt);
    assert_eq!(kind(""), base::ErrorKind::Corrupt);
}

proptest! {
    #[test]
    fn any_damage_is_found(at in 0usize..2000, mask in 1u8..=255) {
        let (header, change) = whole();
        let mut bytes = encode(&header, &change).unwrap().to_vec();
        let at = at % bytes.len();
        bytes[at] ^= mask;
        // The checksum covers all other lines. In the checksum itself, a damaged byte gives another value or
        // an invalid line.
        prop_assert!(decode(&bytes).is_err());
    }

    #[test]
    fn any_bytes_are_refused(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        prop_assert!(decode(&bytes).is_err());
    }
}
