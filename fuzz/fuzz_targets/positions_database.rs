//! Databases of bbolt, in which the OpenTelemetry Collector keeps positions. The target makes the first page, whose checksum would refuse
//! all inputs.
#![no_main]

const PAGE_BYTES: usize = 512;

libfuzzer_sys::fuzz_target!(|pages: &[u8]| {
    let mut meta = [0; 64];
    meta[..4].copy_from_slice(&0xed0c_daed_u32.to_le_bytes());
    meta[4] = 2;
    meta[8..12].copy_from_slice(&(PAGE_BYTES as u32).to_le_bytes());
    meta[16] = 1;
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let checksum = meta[..56].iter().fold(0xcbf2_9ce4_8422_2325, step);
    meta[56..].copy_from_slice(&checksum.to_le_bytes());
    let mut file = [&[0; 16][..], &meta].concat();
    file.resize(PAGE_BYTES, 0);
    file.extend_from_slice(pages);
    file.resize(file.len().next_multiple_of(PAGE_BYTES), 0);
    wire::bolt::pairs(&file);
});
