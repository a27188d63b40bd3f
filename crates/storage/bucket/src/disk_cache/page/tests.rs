use super::*;
use proptest::prelude::*;

const GOLDEN_V2: &[u8] = include_bytes!("golden/v2.page");

const KEY: PageKey = PageKey { object: 0x0011_2233_4455_6677_8899_aabb_ccdd_eeff, page: 3 };
const TEXT: &[u8] = b"some bytes of an object";

#[test]
fn the_layout_is_the_documented_one() {
    let chunks = Chunks::from([(2, &[7; CHUNK_BYTES][..]), (5, TEXT)]);
    assert_eq!(encode(KEY, &chunks), GOLDEN_V2);
    assert_eq!(decode(GOLDEN_V2), Some((KEY, chunks)));
}

proptest! {
    #[test]
    fn a_range_is_read_if_the_file_has_its_chunks(
        mask in prop_oneof![1u64.., Just(u64::MAX)], start in 0..PAGE_BYTES, length in 1..3 * CHUNK_BYTES,
    ) {
        let page: Vec<u8> = (0..PAGE_BYTES).map(|at| (at % 251) as u8).collect();
        let mut chunks = divide(0, &page);
        chunks.retain(|number, _| mask >> number & 1 == 1);
        let file = encode(KEY, &chunks);
        let within = start..PAGE_BYTES.min(start + length);
        let is_stored = within.clone().all(|at| chunks.contains_key(&(at / CHUNK_BYTES)));
        let header = Header::decode(&file).unwrap();
        let mut read = Vec::new();
        let found = header.locate(&within).and_then(|place| header.extract(&within, &file[place], &mut read));
        prop_assert_eq!(found.map(|()| &read[..]), is_stored.then(|| &page[within]));
        prop_assert_eq!(decode(&file), Some((KEY, chunks)));
    }

    #[test]
    fn damaged_files_are_rejected(
        at in prop_oneof![0..HEADER_BYTES, 0..GOLDEN_V2.len()],
        bits in 1u8..,
    ) {
        let mut file = GOLDEN_V2.to_vec();
        file[at] ^= bits;
        prop_assert_eq!(decode(&file), None);
        prop_assert_eq!(decode(&GOLDEN_V2[..at]), None);
    }

    #[test]
    fn decoding_arbitrary_bytes_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        prop_assert_eq!(decode(&bytes), None);
    }
}
