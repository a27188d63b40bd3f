use super::*;
use base::ErrorKind;
use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
use proptest::prelude::*;
use std::io::Write;

const ALL: [Encoding; 5] =
    [Encoding::Snappy, Encoding::Gzip, Encoding::Deflate, Encoding::Zstd, Encoding::Lz4];

fn compress(encoding: Encoding, data: &[u8]) -> Vec<u8> {
    match encoding {
        Encoding::Snappy => snap::raw::Encoder::new().compress_vec(data).unwrap(),
        Encoding::Gzip => {
            let mut writer = GzEncoder::new(Vec::new(), Compression::fast());
            writer.write_all(data).unwrap();
            writer.finish().unwrap()
        }
        Encoding::Deflate => {
            let mut writer = DeflateEncoder::new(Vec::new(), Compression::fast());
            writer.write_all(data).unwrap();
            writer.finish().unwrap()
        }
        Encoding::Zstd => zstd::stream::encode_all(data, 1).unwrap(),
        Encoding::Lz4 => {
            let mut writer = lz4_flex::frame::FrameEncoder::new(Vec::new());
            writer.write_all(data).unwrap();
            writer.finish().unwrap()
        }
    }
}

fn error(encoding: Encoding, body: &[u8], limit_bytes: u64) -> (ErrorKind, String) {
    let error = decompress(encoding, body, limit_bytes).unwrap_err().error;
    (error.kind(), error.to_string())
}

#[test]
fn larger_outputs_are_refused_and_the_limit_is_named() {
    let data = vec![b'a'; 100_000];
    for encoding in ALL {
        let body = compress(encoding, &data);
        assert_eq!(decompress(encoding, &body, 100_000).unwrap(), data, "{encoding:?}");
        let (kind, text) = error(encoding, &body, 99_999);
        assert_eq!(kind, ErrorKind::Limit, "{encoding:?}");
        assert!(text.ends_with("(100000 vs 99999)"), "{encoding:?}: {text}");
    }
}

#[test]
fn errors_are_those_of_loki() {
    let invalid = |text: &str| (ErrorKind::Invalid, text.to_owned());
    assert_eq!(error(Encoding::Gzip, b"", 9), invalid("EOF"));
    assert_eq!(error(Encoding::Gzip, b"notgzip", 9), invalid("unexpected EOF"));
    assert_eq!(error(Encoding::Gzip, b"not gzip at all", 9), invalid("gzip: invalid header"));
    assert_eq!(error(Encoding::Snappy, b"", 9), invalid("snappy: corrupt input"));
    assert_eq!(error(Encoding::Snappy, b"\xff\xff\xff\xff\x0f", 9).1, "snappy: corrupt input");
    assert_eq!(decompress(Encoding::Snappy, b"\0", 9).unwrap(), b"");
    assert_eq!(decompress(Encoding::Gzip, b"notgzip", 9).unwrap_err().partial_output, None);
    let mut gzip = compress(Encoding::Gzip, b"hello hello hello");
    let crc = gzip.len() - 8;
    gzip[crc] ^= 1;
    assert_eq!(error(Encoding::Gzip, &gzip, 99), invalid("gzip: invalid checksum"));
}

#[test]
fn a_truncated_body_gives_its_partial_output() {
    let data: Vec<u8> = (0..4000u32).flat_map(u32::to_le_bytes).collect();
    for encoding in [Encoding::Gzip, Encoding::Deflate] {
        let body = compress(encoding, &data);
        let failed = decompress(encoding, &body[..body.len() / 2], 1 << 20).unwrap_err();
        assert_eq!(failed.error.to_string(), "unexpected EOF", "{encoding:?}");
        let partial_output = failed.partial_output.unwrap();
        assert!(partial_output.len() > 100 && data.starts_with(&partial_output), "{encoding:?}");
    }
}

#[test]
fn deflate_is_raw_or_zlib_and_gzip_may_have_members() {
    let mut writer = ZlibEncoder::new(Vec::new(), Compression::default());
    writer.write_all(b"zlib text").unwrap();
    assert_eq!(decompress(Encoding::Deflate, &writer.finish().unwrap(), 99).unwrap(), b"zlib text");
    let mut members = compress(Encoding::Gzip, b"one ");
    members.extend(compress(Encoding::Gzip, b"two"));
    assert_eq!(decompress(Encoding::Gzip, &members, 99).unwrap(), b"one two");
}

#[test]
fn snappy_may_be_framed() {
    let data: Vec<u8> = (0..50_000u32).flat_map(u32::to_le_bytes).collect();
    let mut writer = snap::write::FrameEncoder::new(Vec::new());
    writer.write_all(&data).unwrap();
    let mut body = writer.into_inner().unwrap();
    assert_eq!(decompress(Encoding::Snappy, &body, 200_000).unwrap(), data);
    assert_eq!(error(Encoding::Snappy, &body, 199_999).0, ErrorKind::Limit);
    *body.last_mut().unwrap() ^= 1;
    assert_eq!(error(Encoding::Snappy, &body, 200_000).0, ErrorKind::Invalid);
}

proptest! {
    #[test]
    fn gives_back_what_was_compressed(data in proptest::collection::vec(any::<u8>(), 0..3000)) {
        for encoding in ALL {
            prop_assert_eq!(&decompress(encoding, &compress(encoding, &data), 3000).unwrap(), &data);
        }
    }

    #[test]
    fn any_bytes_are_refused_or_stay_below_the_limit(
        body in proptest::collection::vec(any::<u8>(), 0..200),
        cut in 0usize..200,
    ) {
        for encoding in ALL {
            let compressed = compress(encoding, &body);
            for bytes in [&body[..], &compressed[..cut.min(compressed.len())]] {
                if let Ok(out) = decompress(encoding, bytes, 100) {
                    prop_assert!(out.len() <= 100);
                }
            }
        }
    }
}
