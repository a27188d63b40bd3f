use super::*;
use base::metrics::Registry;
use proptest::prelude::*;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

const PAGE: u64 = PAGE_BYTES as u64;
const CHUNK: u64 = CHUNK_BYTES as u64;
const SIZE: u64 = 10 * PAGE + 1000;

/// A remote object that counts fetches.
struct RemoteObject {
    content: Vec<u8>,
    fetches: AtomicU64,
    bytes: AtomicU64,
}

impl RemoteObject {
    fn new() -> Self {
        let content = (0..SIZE).map(|at| (at * 31 / 7 % 253) as u8).collect();
        Self { content, fetches: AtomicU64::new(0), bytes: AtomicU64::new(0) }
    }

    async fn fetch(&self, range: Range<u64>) -> Result<Bytes> {
        self.fetches.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(range.end - range.start, Ordering::Relaxed);
        tokio::task::yield_now().await;
        Ok(self.bytes(&range))
    }

    fn bytes(&self, range: &Range<u64>) -> Bytes {
        Bytes::copy_from_slice(&self.content[range.start as usize..range.end as usize])
    }

    /// Number of fetches and fetched bytes since the last call.
    fn take_counts(&self) -> (u64, u64) {
        (self.fetches.swap(0, Ordering::Relaxed), self.bytes.swap(0, Ordering::Relaxed))
    }

    /// Reads `ranges` through the cache and compares them with the object.
    async fn check(&self, cache: &DiskCache, ranges: &[Range<u64>]) {
        self.check_rounded(cache, ranges, Rounding::Pages).await;
    }

    async fn check_rounded(&self, cache: &DiskCache, ranges: &[Range<u64>], rounding: Rounding) {
        let found = cache.read("name", SIZE, ranges, rounding, |range| self.fetch(range)).await.unwrap();
        let expected: Vec<_> = ranges.iter().map(|range| self.bytes(range)).collect();
        assert!(found == expected, "{ranges:?}");
    }
}

fn open_cache(dir: &Path, size: u64) -> DiskCache {
    DiskCache::open_empty(dir, size, "test", BucketMetrics::new(&Registry::default())).unwrap()
}

#[tokio::test]
async fn the_cache_yields_to_other_files_on_its_disk_and_grows_again() {
    let dir = tempfile::tempdir().unwrap();
    let remote = RemoteObject::new();
    let cache = open_cache(dir.path(), 1000 * PAGE);
    let cached_bytes = || bytes_on_disk(dir.path());
    for _ in 0..2 {
        remote.check(&cache, &[0..SIZE]).await;
        assert!(cached_bytes() > SIZE);
        // The room that the cache and the free space share shrinks, as it does while the write-ahead log grows.
        for room_bytes in [16 * PAGE, 8 * PAGE, PAGE] {
            cache.files.fit_into(room_bytes.saturating_sub(cached_bytes()));
            assert!(cached_bytes() <= room_bytes / 2 + PAGE, "{} of {room_bytes} bytes", cached_bytes());
        }
        cache.follow_free_space().await;
    }
}

fn bytes_on_disk(dir: &Path) -> u64 {
    files(dir).iter().map(|file| fs::metadata(file).unwrap().len()).sum()
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let groups = fs::read_dir(dir).unwrap().map(|group| group.unwrap().path()).filter(|path| path.is_dir());
    let files = groups.flat_map(|group| fs::read_dir(group).unwrap().map(|file| file.unwrap().path()));
    let mut files: Vec<_> = files.collect();
    files.sort();
    files
}

#[tokio::test]
async fn cached_pages_are_not_fetched_again() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    let object = RemoteObject::new();
    object.check(&cache, &[10..20, PAGE - 5..PAGE + 5]).await;
    assert_eq!(object.take_counts(), (1, 2 * PAGE), "adjacent pages are fetched together");
    object.check(&cache, &[0..2 * PAGE, 7..7]).await;
    assert_eq!(object.take_counts(), (0, 0));
    object.check(&cache, &[0..SIZE]).await;
    assert_eq!(object.take_counts(), (1, SIZE - 2 * PAGE), "the last page is short");
    assert_eq!((cache.metrics.cache_hits.get(), cache.metrics.cache_misses.get()), (4.0, 11.0));
    assert_eq!(cache.metrics.cache_bytes.get(), bytes_on_disk(dir.path()) as f64);
}

#[tokio::test]
async fn small_reads_fetch_only_their_chunks() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    let object = RemoteObject::new();
    let first = PAGE + 10..PAGE + 20;
    let second = PAGE + 9 * CHUNK - 1..PAGE + 9 * CHUNK + 1;
    for (range, bytes) in [(&first, CHUNK), (&second, 2 * CHUNK)] {
        assert!(!cache.contains("name", std::slice::from_ref(range)));
        object.check_rounded(&cache, std::slice::from_ref(range), Rounding::Chunks).await;
        assert_eq!(object.take_counts(), (1, bytes));
    }
    // Another process finds which chunks the file has.
    let cache = open_cache(dir.path(), 1 << 30);
    let both = [first, second];
    cache.files.load_existing();
    assert!(cache.contains("name", &both) && !cache.contains("name", &[PAGE..PAGE + CHUNK + 1]));
    object.check(&cache, &both).await;
    assert_eq!((object.take_counts(), files(dir.path()).len()), ((0, 0), 1));
    object
        .check_rounded(
            &cache,
            &[PAGE..PAGE + 2 * CHUNK, PAGE + 4 * CHUNK..PAGE + 5 * CHUNK],
            Rounding::Chunks,
        )
        .await;
    assert_eq!(object.take_counts(), (1, 4 * CHUNK), "a small gap is fetched too");
    assert_eq!(cache.metrics.cache_bytes.get(), bytes_on_disk(dir.path()) as f64);
    cache.read("small", PAGE, &[0..10], Rounding::Chunks, |range| object.fetch(range)).await.unwrap();
    assert_eq!(object.take_counts(), (1, PAGE));
}

#[tokio::test]
async fn a_file_of_another_version_is_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let object = RemoteObject::new();
    object.check(&open_cache(dir.path(), 1 << 30), &[0..PAGE]).await;
    let path = files(dir.path()).remove(0);
    let current = fs::read(&path).unwrap();
    fs::write(&path, [&b"TREFPAGE\x01"[..], &current[9..]].concat()).unwrap();

    let cache = open_cache(dir.path(), 1 << 30);
    cache.files.load_existing();
    object.take_counts();
    object.check(&cache, &[5..10]).await;
    assert_eq!(object.take_counts(), (1, PAGE));
    assert!(fs::read(&path).unwrap() == current);
    assert_eq!(cache.metrics.cache_bytes.get(), bytes_on_disk(dir.path()) as f64);
}

#[tokio::test]
async fn pages_of_deleted_objects_leave_the_disk() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    let object = RemoteObject::new();
    object.check(&cache, &[0..SIZE]).await;
    let fetch = |range| object.fetch(range);
    cache.read("deleted", SIZE, std::slice::from_ref(&(0..SIZE)), Rounding::Pages, fetch).await.unwrap();
    let all = files(dir.path()).len();
    cache.retain(["name".to_owned(), "other".to_owned()].into_iter()).await.unwrap();
    assert_eq!(files(dir.path()).len() * 2, all);
    assert_eq!(cache.metrics.cache_bytes.get(), bytes_on_disk(dir.path()) as f64);
    object.take_counts();
    object.check(&cache, &[0..SIZE]).await;
    assert_eq!(object.take_counts(), (0, 0));
}

#[tokio::test]
async fn a_new_process_loads_existing_files() {
    let dir = tempfile::tempdir().unwrap();
    let object = RemoteObject::new();
    object.check(&open_cache(dir.path(), 1 << 30), &[0..SIZE]).await;
    object.take_counts();
    fs::write(dir.path().join("stray"), b"no page").unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    cache.files.load_existing();
    object.check(&cache, &[0..SIZE]).await;
    assert_eq!(object.take_counts(), (0, 0));
    // An object of the same name in another backend is a different one.
    let mut other = open_cache(dir.path(), 1 << 30);
    other.address = "other".to_owned();
    other.files.load_existing();
    object.check(&other, &[0..1]).await;
    assert_eq!(object.take_counts(), (1, PAGE));
    // A smaller budget applies to existing files, too.
    let small = open_cache(dir.path(), 3 * (PAGE + 100));
    small.files.load_existing();
    assert!(files(dir.path()).len() <= 3);
}

#[tokio::test]
async fn the_budget_is_respected() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 4 * (PAGE + 100));
    let object = RemoteObject::new();
    for _ in 0..3 {
        for page in 0..10 {
            object.check(&cache, &[page * PAGE..page * PAGE + 1]).await;
            assert!(files(dir.path()).len() <= 4);
        }
    }
    assert!(!files(dir.path()).is_empty());
}

#[tokio::test]
async fn damaged_and_missing_files_are_fetched_again() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    let object = RemoteObject::new();
    object.check(&cache, &[0..SIZE]).await;
    object.take_counts();
    let files = files(dir.path());
    let mut damaged = fs::read(&files[0]).unwrap();
    damaged[1000] ^= 1;
    fs::write(&files[0], damaged).unwrap();
    fs::remove_file(&files[1]).unwrap();
    fs::write(&files[2], b"short").unwrap();
    fs::copy(&files[4], &files[3]).unwrap();
    object.check(&cache, &[0..SIZE]).await;
    assert_eq!(object.take_counts().1, 4 * PAGE);
    object.check(&cache, &[0..SIZE]).await;
    assert_eq!(object.take_counts(), (0, 0));
}

#[tokio::test]
async fn concurrent_readers_cause_one_fetch() {
    let dir = tempfile::tempdir().unwrap();
    let cache = Arc::new(open_cache(dir.path(), 1 << 30));
    let object = Arc::new(RemoteObject::new());
    let readers: Vec<_> = (0..50u64)
        .map(|reader| {
            let cache = Arc::clone(&cache);
            let object = Arc::clone(&object);
            tokio::spawn(async move { object.check(&cache, &[reader..3 * PAGE + reader]).await })
        })
        .collect();
    for reader in readers {
        reader.await.unwrap();
    }
    assert_eq!(object.take_counts().1, 4 * PAGE, "every page is fetched once");
}

#[tokio::test]
async fn a_follower_fetches_when_the_leader_fails() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    let object = RemoteObject::new();
    let failing = cache.read("name", SIZE, &[0..10], Rounding::Pages, |_| async {
        tokio::task::yield_now().await;
        Err(Error::unavailable("broken"))
    });
    let waiting = object.check(&cache, &[0..10]);
    let (failed, ()) = futures_util::future::join(failing, waiting).await;
    assert_eq!(failed.unwrap_err().message(), "broken");
    assert_eq!(object.take_counts(), (1, PAGE));

    // A cancelled leader has the same effect.
    let cancelled = cache.read("other", SIZE, &[0..10], Rounding::Pages, |_| std::future::pending());
    let waiting = cache.read("other", SIZE, &[0..10], Rounding::Pages, |range| object.fetch(range));
    let mut cancelled = Box::pin(cancelled);
    assert!(futures_util::poll!(&mut cancelled).is_pending());
    let mut waiting = Box::pin(waiting);
    assert!(futures_util::poll!(&mut waiting).is_pending());
    drop(cancelled);
    assert_eq!(waiting.await.unwrap(), [object.bytes(&(0..10))]);
}

#[tokio::test]
async fn a_failing_disk_only_makes_reads_slower() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open_cache(dir.path(), 1 << 30);
    let object = RemoteObject::new();
    // A file in place of the cache directory.
    fs::remove_dir(dir.path()).unwrap();
    fs::write(dir.path(), b"").unwrap();
    for _ in 0..2 {
        object.check(&cache, &[0..10]).await;
        assert_eq!(object.take_counts(), (1, PAGE));
    }
    fs::remove_file(dir.path()).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn cached_reads_equal_direct_reads(
        reads in proptest::collection::vec(
            (proptest::collection::vec((0..SIZE, prop_oneof![0..3 * CHUNK, 0..3 * PAGE]), 1..4), any::<bool>()),
            1..12),
        pages in 1u64..12,
        damaged_files in proptest::collection::vec(any::<proptest::sample::Index>(), 0..12),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let cache = open_cache(dir.path(), pages * (PAGE + 1000));
        let object = RemoteObject::new();
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let mut damaged_files = damaged_files.into_iter();
        for (ranges, is_exact) in reads {
            let rounding = if is_exact { Rounding::Chunks } else { Rounding::Pages };
            let ranges: Vec<_> =
                ranges.into_iter().map(|(start, length)| start..(start + length).min(SIZE)).collect();
            runtime.block_on(object.check_rounded(&cache, &ranges, rounding));
            let files = files(dir.path());
            prop_assert!(bytes_on_disk(dir.path()) <= pages * (PAGE + 1000));
            if let (Some(damaged), false) = (damaged_files.next(), files.is_empty()) {
                fs::write(damaged.get(&files), b"damaged").unwrap();
            }
        }
    }
}
