//! Blocks and write-ahead logs of Prometheus. The target adds lengths and checksums, so that the input reaches the decoders behind
//! them.
#![no_main]

use importer::metric_files::{Source, SourceKind};
use libfuzzer_sys::arbitrary::{self, Arbitrary};
use model::varint;
use std::cell::LazyCell;
use std::path::Path;
use wire::prometheus::chunk::checksum;

#[derive(Arbitrary, Debug)]
struct Storage<'a> {
    symbols: &'a [u8],
    series: Vec<&'a [u8]>,
    chunks: Vec<(u8, &'a [u8])>,
    tombstones: &'a [u8],
    log_records: Vec<&'a [u8]>,
}

thread_local! {
    static DIRECTORY: LazyCell<tempfile::TempDir> =
        LazyCell::new(|| tempfile::tempdir().expect("there is a directory for temporary files"));
}

/// Appends `content` and its checksum.
fn put_checked(out: &mut Vec<u8>, content: &[u8]) {
    out.extend_from_slice(content);
    out.extend(checksum(content).to_be_bytes());
}

fn index(storage: &Storage<'_>) -> Vec<u8> {
    let mut out = vec![0xba, 0xaa, 0xd7, 0x00, 2];
    out.extend((storage.symbols.len() as u32).to_be_bytes());
    put_checked(&mut out, storage.symbols);
    let series = out.len().next_multiple_of(16) as u64;
    for entry in &storage.series {
        out.resize(out.len().next_multiple_of(16), 0);
        varint::put(&mut out, entry.len() as u64);
        put_checked(&mut out, entry);
    }
    // Symbols, series, and the end of the series, where all other sections begin.
    let end = out.len() as u64;
    put_checked(&mut out, &[5, series, end, end, end, end].map(u64::to_be_bytes).concat());
    out
}

fn chunks(storage: &Storage<'_>) -> Vec<u8> {
    let mut out = vec![0x85, 0xbd, 0x40, 0xdd, 1, 0, 0, 0];
    for (encoding, data) in &storage.chunks {
        varint::put(&mut out, data.len() as u64);
        put_checked(&mut out, &[[encoding % 4].as_slice(), data].concat());
    }
    out
}

fn tombstones(storage: &Storage<'_>) -> Vec<u8> {
    let mut out = vec![0x01, 0x30, 0xba, 0x30, 1];
    put_checked(&mut out, storage.tombstones);
    out
}

/// A segment with each record in one fragment.
fn log_segment(storage: &Storage<'_>) -> Vec<u8> {
    let mut out = Vec::new();
    for record in &storage.log_records {
        let record = &record[..record.len().min(1000)];
        out.push(1);
        out.extend((record.len() as u16).to_be_bytes());
        out.extend(checksum(record).to_be_bytes());
        out.extend_from_slice(record);
    }
    out
}

fn read(path: &Path, kind: SourceKind) {
    let _ = Source { path: path.to_owned(), kind, bytes: 0 }.read(0, &mut |_, _| Ok(()));
}

libfuzzer_sys::fuzz_target!(|storage: Storage<'_>| {
    DIRECTORY.with(|directory| {
        let block = directory.path().join("block");
        let log = directory.path().join("wal");
        for directory in [&block.join("chunks"), &log] {
            std::fs::create_dir_all(directory).expect("the disk has space");
        }
        for (file, content) in [
            (block.join("meta.json"), br#"{"minTime":0,"maxTime":1}"#.to_vec()),
            (block.join("index"), index(&storage)),
            (block.join("chunks/000001"), chunks(&storage)),
            (block.join("tombstones"), tombstones(&storage)),
            (log.join("00000000"), log_segment(&storage)),
        ] {
            std::fs::write(file, content).expect("the disk has space");
        }
        read(&block, SourceKind::Block);
        read(&log, SourceKind::Log { from_ms: i64::MIN });
    });
});
