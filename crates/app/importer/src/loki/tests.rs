use super::inventory::{Fact, IndexedChunk, StoredChunk};
use super::listing::Lister;
use super::sorter::{Merge, Sorter};
use crate::loki_files::{ChunkRef, Layout};
use crate::source::work_id;
use bucket::{Bucket, ReadOnlyBucket};

fn random(seed: u64) -> u64 {
    work_id(&[&seed.to_le_bytes()])
}

#[test]
fn the_sorter_agrees_with_sorting_in_memory() {
    let directory = tempfile::tempdir().unwrap();
    for (count, run_records) in [(0, 5), (10, 5), (100, 1), (3000, 1024), (3000, 700), (3000, 5000)] {
        let mut records: Vec<[u64; 7]> = (0..count)
            .map(|at| std::array::from_fn(|word| random(random(at * 7 + word as u64) % 3)))
            .collect();
        let mut sorter = Sorter::new(directory.path(), run_records).unwrap();
        records.iter().for_each(|record| sorter.add(*record).unwrap());
        let mut merge = Merge::new(&sorter.finish().unwrap()).unwrap();
        records.sort_unstable();
        assert_eq!(std::iter::from_fn(|| merge.pop().unwrap()).collect::<Vec<_>>(), records);
    }
}

#[test]
fn facts_survive_their_encoding() {
    for (size, flag, bucket, delimiter) in [(u32::MAX, true, 0, char::MAX), (0, false, u8::MAX, '-')] {
        let layout = Layout { nested: flag, base64: !flag, delimiter };
        let indexed = IndexedChunk { kilobytes: size, is_internal: flag, is_expired: !flag };
        for fact in [Fact::Indexed(indexed), Fact::Stored(StoredChunk { bytes: size, bucket, layout })] {
            assert_eq!(Fact::decode(fact.encode()), fact);
        }
    }
}

#[tokio::test]
async fn a_divided_listing_agrees_with_a_single_one() {
    let bucket = Bucket::memory().with_prefix("loki").unwrap();
    let name = |at: u64| {
        let chunk = ChunkRef { fingerprint: random(at), from_ms: 1, through_ms: 2, checksum: 3 };
        [Layout::V11, Layout::V12][at as usize % 2].name(["a", "a-b", "z"][at as usize % 3], chunk)
    };
    for name in (0..300).map(name).chain(["a/9", "a/g", "a/x", "index/x"].map(String::from)) {
        bucket.put(&name, "x".into()).await.unwrap();
    }
    let bucket = ReadOnlyBucket::from(bucket);
    for (prefix, page_objects) in [("", 1), ("", 7), ("", 1000), ("a", 3)] {
        let mut lister = Lister::new(&bucket, &[prefix], page_objects);
        let mut objects = Vec::new();
        while let Some(page) = lister.next_page().await.unwrap() {
            objects.extend(page);
        }
        objects.sort();
        assert_eq!(objects, bucket.list(prefix).await.unwrap());
    }
}
