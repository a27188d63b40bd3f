//! Blocks of Tempo. A valid one is longer than the inputs, so an input is a list of changes to a golden block.
#![no_main]

use bytes::Bytes;
use importer::tempo_files::{Block, BlockMeta, ReadOptions};
use std::fs;
use std::sync::LazyLock;

static BLOCKS: LazyLock<Vec<(BlockMeta, Vec<u8>)>> = LazyLock::new(|| {
    let bucket = concat!(env!("CARGO_MANIFEST_DIR"), "/../crates/app/importer/golden/tempo_files/bucket");
    let list =
        |path: std::path::PathBuf| fs::read_dir(path).expect("a folder").flatten().map(|entry| entry.path());
    let mut folders: Vec<_> = list(bucket.into()).flat_map(list).collect();
    folders.sort();
    let blocks = folders.iter().map(|folder| {
        let read = |name| fs::read(folder.join(name)).expect("a golden file");
        (BlockMeta::parse(&read("meta.json")).expect("a valid description"), read("data.parquet"))
    });
    blocks.collect()
});

fn read(meta: &BlockMeta, data: &Bytes) {
    let Ok(block) = Block::open(meta, data) else { return };
    let options = ReadOptions { read_bytes: 500, memory_bytes: 64 << 20, ..ReadOptions::default() };
    for group in 0..block.row_groups() {
        let _ = block.read(group, &options, &mut |_, _| Ok(()));
    }
}

/// Changes the first byte of `data` by `flipped_bits`, and the next four so that a CRC-32 over them stays the
/// same. Such a change passes the checksum of a page, and reaches the decoders.
fn change_behind_checksum(data: &mut [u8], flipped_bits: u8) {
    // A CRC stays the same if a multiple of its polynomial is added to the bytes.
    const POLYNOMIAL: u64 = 0x1_db71_0641;
    let mut multiple = 0;
    for bit in 0..8 {
        if (multiple ^ u64::from(flipped_bits)) & (1 << bit) != 0 {
            multiple ^= POLYNOMIAL << bit;
        }
    }
    for (byte, change) in data.iter_mut().zip(u64::to_le_bytes(multiple)) {
        *byte ^= change;
    }
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let Some((choice, changes)) = bytes.split_first() else { return };
    let (meta, mut data) = BLOCKS[usize::from(*choice) % BLOCKS.len()].clone();
    if let Ok(meta) = BlockMeta::parse(bytes) {
        return read(&meta, &data.into());
    }
    for [low, middle, high, byte] in changes.as_chunks().0 {
        let at = u32::from_le_bytes([*low, *middle, *high & 0x7f, 0]) as usize % data.len();
        // The footer and the headers of pages have no checksum, so single bytes are changed too.
        let keeps_checksum = *high & 0x80 != 0;
        if keeps_checksum {
            change_behind_checksum(&mut data[at..], *byte);
        } else {
            data[at] = *byte;
        }
    }
    read(&meta, &data.into());
});
