//! Entries, snapshots and parts of the catalogue. The target sets the checksum, so that the input reaches the decoder behind it.
#![no_main]

use xxhash_rust::xxh3::xxh3_64;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = store::catalogue::decode(bytes);
    let lines = bytes.strip_suffix(b"\n").unwrap_or(bytes);
    let last = lines.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let trailer = format!("{{\"xxh3\":\"{:016x}\"}}\n", xxh3_64(&lines[..last]));
    let sealed = [&lines[..last], trailer.as_bytes()].concat();
    if let Ok((header, change, list)) = store::catalogue::decode_with_parts(&sealed) {
        let encoded = store::catalogue::encode_with_parts(&header, &change, &list)
            .expect("a decoded snapshot is encoded");
        let (_, _, again) =
            store::catalogue::decode_with_parts(&encoded).expect("an encoded snapshot is valid");
        assert_eq!(again, list);
    }
    if let Ok(blocks) = store::catalogue::decode_part(&sealed) {
        let encoded = store::catalogue::encode_part(&blocks).expect("a decoded part is encoded");
        assert_eq!(store::catalogue::decode_part(&encoded).expect("an encoded part is valid"), blocks);
    }
    if let Ok((header, change)) = store::catalogue::decode(&sealed) {
        let encoded = store::catalogue::encode(&header, &change).expect("a decoded entry is encoded");
        store::catalogue::decode(&encoded).expect("an encoded entry is valid");
    }
});
