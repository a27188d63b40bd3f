//! Reads buckets that real Lokis wrote. `tests/loki/trial.py` makes them, with Loki's own answers beside them.

use super::*;
use model::{Labels, LabelsBuilder};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io::{Cursor, Read as _};

const TENANTS: [&str; 2] = ["29", "team-a"];
const ARCHIVES: [&[u8]; 3] = [
    include_bytes!("../../golden/loki_files/loki2-tsdb.tar.gz"),
    include_bytes!("../../golden/loki_files/loki3-tsdb.tar.gz"),
    include_bytes!("../../golden/loki_files/loki2-boltdb.tar.gz"),
];

type Files = BTreeMap<String, Vec<u8>>;

fn unpack(archive: &[u8]) -> Files {
    let mut files = Files::new();
    for entry in tar::Archive::new(flate2::bufread::GzDecoder::new(archive)).entries().unwrap() {
        let mut entry = entry.unwrap();
        let name = entry.path().unwrap().display().to_string();
        entry.read_to_end(files.entry(name).or_default()).unwrap();
    }
    files
}

fn objects(files: &Files) -> impl Iterator<Item = (Object, &[u8])> {
    files.iter().filter_map(|(name, bytes)| Some((Object::parse(name.strip_prefix("bucket/")?), &bytes[..])))
}

fn chunks(files: &Files) -> BTreeMap<(String, ChunkRef), Chunk<'_>> {
    let mut chunks = BTreeMap::new();
    for (object, bytes) in objects(files) {
        assert_ne!(object, Object::Other);
        if let Object::Chunk { tenant, chunk, .. } = object {
            chunks.insert((tenant, chunk), Chunk::open(bytes, chunk.checksum).unwrap());
        }
    }
    chunks
}

#[test]
fn chunks_hold_every_line_that_loki_returns() {
    let mut decoder = Decoder::default();
    for files in ARCHIVES.map(unpack) {
        let chunks = chunks(&files);
        let mut rows = HashSet::new();
        assert!(chunks.values().any(|chunk| chunk.labels.get("__stream_shard__").is_some()));
        for ((_, name), chunk) in &chunks {
            let stream = stream_labels(&chunk.labels).unwrap();
            let mut lines = 0;
            let damage = decoder.read(chunk, &mut |entry| {
                assert!((name.from_ms..=name.through_ms).contains(&(entry.time_ns / 1_000_000)));
                let labels = Labels::from_pairs(stream.iter().chain(entry.metadata.iter().copied()));
                rows.insert((&*chunk.tenant, entry.time_ns.to_string(), entry.line.to_vec(), labels));
                lines += 1;
                Ok(())
            });
            assert_eq!((damage.unwrap(), lines), (None, chunk.lines()));
        }
        for tenant in TENANTS {
            let answer: Vec<(String, String, BTreeMap<String, String>)> =
                serde_json::from_slice(&files[&format!("lines/{tenant}")]).unwrap();
            assert!(answer.len() > 20);
            for (time, line, labels) in answer {
                let labels = Labels::from_pairs(labels.iter().map(|(name, value)| (&**name, &**value)));
                let row = (tenant, time, line.into_bytes(), labels);
                assert!(rows.contains(&row), "{row:?}");
            }
        }
    }
}

#[test]
fn indexes_list_all_chunks_but_those_that_deletes_replaced() {
    for files in ARCHIVES[..2].iter().copied().map(unpack) {
        let chunks = chunks(&files);
        let mut listed = BTreeSet::new();
        let mut owners = BTreeSet::new();
        for (object, bytes) in objects(&files) {
            let Object::Index { tenant, .. } = object else { continue };
            let mut check = |series: Series<'_>| {
                for entry in series.chunks {
                    let key = (series.tenant.xor(tenant.as_deref()).unwrap().to_owned(), entry.chunk);
                    let labels = LabelsBuilder::from(chunks[&key].labels.as_ref()).remove("__name__").build();
                    assert_eq!(series.labels, labels.iter().collect::<Vec<_>>());
                    assert_eq!(u64::from(entry.lines), chunks[&key].lines());
                    listed.insert(key);
                }
                Ok(())
            };
            read_index(Cursor::new(bytes), &mut check).unwrap();
            owners.insert(tenant);
        }
        assert_eq!(owners.len(), 3, "each tenant has compacted files, and some files hold both");
        let unlisted = chunks.iter().filter(|(key, _)| !listed.contains(*key));
        let encodings: BTreeSet<_> = unlisted.map(|(_, chunk)| chunk.labels.get("encoding")).collect();
        assert_eq!(encodings, BTreeSet::from([Some("gzip")]));
    }
}

#[test]
fn databases_hold_the_delete_requests_that_the_api_lists() {
    for files in ARCHIVES.map(unpack) {
        let listed = TENANTS
            .map(|tenant| parse_delete_requests(tenant, &files[&format!("deletes/{tenant}")]).unwrap());
        // SQLite's file sorts after BoltDB's.
        let (_, database) =
            objects(&files).filter(|(object, _)| *object == Object::DeleteRequests).last().unwrap();
        let stored = read_delete_requests(database).unwrap();
        assert_eq!(stored, listed.concat());
        assert_eq!((stored.len(), stored.iter().filter(|request| request.processed).count()), (6, 2));
    }
}

#[test]
fn streams_that_loki_derives_are_left_out() {
    for name in ["__aggregated_metric__", "__pattern__", "__other__"] {
        let labels = [(name, "shop"), ("level", "info")];
        let is_internal = name != "__other__";
        assert_eq!(stream_labels(&Labels::from_pairs(labels)).is_none(), is_internal);
        assert_eq!(Series { tenant: None, labels: &labels, chunks: &[] }.is_internal(), is_internal);
    }
}
