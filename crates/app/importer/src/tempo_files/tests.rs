//! Tempo 2.10.8 wrote the blocks in `golden/bucket`, and `golden/*.pb` are its answers for their traces.
//! tests/tempo/compare.py records both.

use super::*;
use base::ErrorKind;
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The start and a description of each span.
type Spans = BTreeSet<(i64, String)>;

fn golden(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/tempo_files").join(name)
}

fn blocks(version: u8) -> Vec<(BlockMeta, Bytes)> {
    let mut blocks = Vec::new();
    for folder in fs::read_dir(golden(&format!("bucket/v{version}"))).unwrap() {
        let read = |name| fs::read(folder.as_ref().unwrap().path().join(name)).unwrap();
        blocks.push((BlockMeta::parse(&read("meta.json")).unwrap(), read("data.parquet").into()));
    }
    blocks.sort_by_key(|(meta, _)| meta.compaction_level);
    blocks
}

fn spans(request: &[u8]) -> Spans {
    let mut found = Spans::new();
    for mut scope in wire::otlp::traces::proto::traces(request).unwrap().scopes {
        scope.origin.resource.attributes.sort_by(|a, b| a.0.cmp(&b.0));
        for mut span in scope.spans {
            span.attributes.sort_by(|a, b| a.0.cmp(&b.0));
            found.insert((span.start_ns, format!("{span:?} {:?}", scope.origin)));
        }
    }
    found
}

fn requests(meta: &BlockMeta, source: &dyn Source, options: &ReadOptions) -> Result<Vec<(Vec<u8>, u64)>> {
    let block = Block::open(meta, source)?;
    let mut found = Vec::new();
    for group in 0..block.row_groups() {
        block.read(group, options, &mut |request, count| {
            found.push((request.to_vec(), count));
            Ok(())
        })?;
    }
    Ok(found)
}

fn compare_with_tempo(options: &ReadOptions) {
    for version in 3..=5 {
        let mut expected = spans(&fs::read(golden(&format!("v{version}.pb"))).unwrap());
        expected.retain(|(start_ns, _)| options.range.contains(start_ns));
        assert!(expected.len() >= 10);
        let mut found = Spans::new();
        for (meta, data) in blocks(version) {
            for (request, count) in requests(&meta, &data, options).unwrap() {
                let spans = spans(&request);
                assert_eq!(spans.len() as u64, count);
                assert!(count as usize <= options.request_bytes);
                assert!(spans.iter().all(|(start_ns, _)| meta.range.contains(start_ns)));
                found.extend(spans);
            }
        }
        let differences: Vec<_> = found.symmetric_difference(&expected).take(2).collect();
        assert!(differences.is_empty(), "version {version}: {differences:#?}");
    }
}

#[test]
fn blocks_have_the_spans_that_tempo_returns() {
    compare_with_tempo(&ReadOptions::default());
}

#[test]
fn small_reads_and_requests_change_nothing() {
    compare_with_tempo(&ReadOptions { request_bytes: 1, read_bytes: 7, ..ReadOptions::default() });
}

#[test]
fn a_range_selects_spans_by_their_start() {
    let starts: Vec<_> = spans(&fs::read(golden("v4.pb")).unwrap()).into_iter().map(|span| span.0).collect();
    compare_with_tempo(&ReadOptions { range: starts[3]..starts[17], ..ReadOptions::default() });
}

#[test]
fn columns_share_the_memory_limit() {
    let (meta, data) = &blocks(4)[0];
    let error =
        requests(meta, data, &ReadOptions { memory_bytes: 20_000, ..ReadOptions::default() }).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Limit, "{error}");
}

#[test]
fn a_truncated_file_or_a_wrong_format_is_an_error() {
    let (meta, data) = &blocks(4)[0];
    for data in
        [Bytes::new(), data.slice(..data.len() - 1), data.slice(data.len() - 8..), blocks(3).remove(0).1]
    {
        assert_eq!(requests(meta, &data, &ReadOptions::default()).unwrap_err().kind(), ErrorKind::Corrupt);
    }
}

#[test]
fn a_footer_may_be_longer_than_the_first_read() {
    const PADDING_BYTES: u32 = 300 << 10;
    let (meta, data) = &blocks(3)[0];
    let (start, end) = data.split_last_chunk::<8>().unwrap();
    let footer_bytes = u32::from_le_bytes(*end.first_chunk().unwrap()) + PADDING_BYTES;
    let mut padded = start.to_vec();
    padded.resize(start.len() + PADDING_BYTES as usize, 0);
    padded.extend(footer_bytes.to_le_bytes());
    padded.extend(b"PAR1");
    let options = ReadOptions::default();
    assert!(
        requests(meta, &Bytes::from(padded), &options).unwrap() == requests(meta, data, &options).unwrap()
    );
}

#[test]
fn a_damaged_name_does_not_hide_an_attribute() {
    for (version, name) in [(3, "HttpMethod"), (4, "String01"), (5, "Int01")] {
        let (meta, data) = &blocks(version)[0];
        // The first occurrence is in the schema.
        let position = data.windows(name.len()).position(|bytes| bytes == name.as_bytes()).unwrap();
        let mut damaged = data.to_vec();
        damaged[position] = b'X';
        let error = requests(meta, &Bytes::from(damaged), &ReadOptions::default()).unwrap_err();
        assert!(error.message().contains(&format!("{name} is missing")), "{error}");
    }
}

#[test]
fn a_changed_value_fails_the_checksum() {
    let (meta, data) = &blocks(3)[0];
    let footer = Footer::read(data).unwrap();
    let trace_ids = footer::range_of(footer.metadata.row_group(0).column(0));
    let mut damaged = data.to_vec();
    damaged[trace_ids.end as usize - 1] ^= 1;
    let error = requests(meta, &Bytes::from(damaged), &ReadOptions::default()).unwrap_err();
    assert!(error.message().contains("checksum"), "{error}");
}

/// A file in a bucket that goes down after the footer and the beginnings of the columns were read.
struct FailingFile(Bytes);

impl Source for FailingFile {
    fn size(&self) -> u64 {
        self.0.size()
    }

    fn read(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        match ranges {
            [range] if range.end < self.size() => Err(Error::unavailable("the bucket is down")),
            _ => Source::read(&self.0, ranges),
        }
    }
}

#[test]
fn a_failure_of_the_source_is_no_damage() {
    let (meta, data) = blocks(3).remove(0);
    let options = ReadOptions { read_bytes: 7, ..ReadOptions::default() };
    let error = requests(&meta, &FailingFile(data), &options).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
}

#[test]
fn dedicated_columns_are_numbered_by_scope_and_type() {
    let meta = |format| {
        let json = serde_json::json!({
            "format": format, "startTime": "0001-01-01T00:00:00Z", "endTime": "1970-01-01T01:00:05+01:00",
            "dedicatedColumns": [
                {"n": "a", "o": ["blob"]}, {"n": "b", "t": "int"}, {"n": "c", "s": "resource"},
                {"name": "d", "scope": "span", "type": "string"},
            ],
        });
        BlockMeta::parse(json.to_string().as_bytes()).unwrap()
    };
    assert_eq!(meta("vParquet5").dedicated("span", "string"), ["a", "d"]);
    assert_eq!(meta("vParquet4").dedicated("span", "string"), ["d"]);
    assert_eq!(meta("v2").range, 0..6_000_000_000);
    assert!(meta("vParquet5-preview3").version().is_err());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn damage_is_reported_or_harmless(version in 3u8..=5, at in any::<prop::sample::Index>(), bit in 0..8) {
        let (meta, data) = &blocks(version)[0];
        let mut damaged = data.to_vec();
        *at.get_mut(&mut damaged) ^= 1u8 << bit;
        let damaged = Bytes::from(damaged);
        let options = ReadOptions::default();
        match requests(meta, &damaged, &options) {
            Ok(found) => prop_assert!(found == requests(meta, data, &options).unwrap()),
            Err(error) => {
                prop_assert!(matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Limit), "{error}");
                prop_assert!(!error.message().contains("panicked"), "{error}");
            }
        }
    }

    #[test]
    fn damage_that_checksums_miss_causes_no_panic(
        version in 3u8..=5,
        at in any::<prop::sample::Index>(),
        bit in 0..8,
    ) {
        // A CRC-32 stays the same if a multiple of its polynomial is added to the bytes.
        const POLYNOMIAL: u64 = 0x1_db71_0641;
        let (meta, data) = &blocks(version)[0];
        let mut damaged = data.to_vec();
        let start = at.index(damaged.len());
        for (byte, change) in damaged[start..].iter_mut().zip(u64::to_le_bytes(POLYNOMIAL << bit)) {
            *byte ^= change;
        }
        if let Err(error) = requests(meta, &Bytes::from(damaged), &ReadOptions::default()) {
            prop_assert!(!error.message().contains("panicked"), "{error}");
        }
    }
}
