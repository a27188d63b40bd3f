use super::*;
use std::io::Write as _;

const TEXT: &[u8] = b"2026-12-20 10:00:00 first\n2026-12-20 10:00:01 second\n";
/// `TEXT` compressed by `xz`.
const XZ: &str = "fd377a585a000004e6d6b4460200210116000000742fe5a3e0003400275d00190c0292b2a95e7a0b5d54c0eceaadc75eba4afb939a685a\
                  29cca57d3d067953e830e2f5fa33a00000846ea9f9c2495ce800014335ce6d61ad1fb6f37d010000000004595a";

fn gzip(data: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(data).unwrap();
    encoder.finish().unwrap()
}

fn tar(members: &[(&str, &[u8])]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, data) in members {
        let mut header = tar::Header::new_gnu();
        header.set_size(data.len() as u64);
        header.set_mtime(1_766_214_393);
        header.set_cksum();
        builder.append_data(&mut header, name, *data).unwrap();
    }
    builder.into_inner().unwrap()
}

fn zip(members: &[(&str, &[u8])]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, data) in members {
        writer.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
        writer.write_all(data).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

/// Name and lines of each text in a file with `data`, and what was skipped.
fn read(data: &[u8]) -> (Vec<(String, String)>, Vec<SkippedText>) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    std::fs::write(&path, data).unwrap();
    let mut texts = Vec::new();
    let read_bytes = Arc::default();
    let skipped = open(&path, None, &read_bytes, &mut |mut text| {
        let mut lines = Vec::new();
        while let Some(line) = text.lines.next_line()? {
            lines.push(String::from_utf8(line.to_vec()).unwrap());
        }
        let name = text.name.replace(path.to_str().unwrap(), "file");
        texts.push((name, lines.join("\n") + "\n"));
        Ok(())
    });
    let skipped = skipped.unwrap().into_iter();
    let skipped =
        skipped.map(|text| SkippedText { name: text.name.replace(path.to_str().unwrap(), "file"), ..text });
    assert!(read_bytes.load(Ordering::Relaxed) >= data.len() as u64);
    (texts, skipped.collect())
}

#[test]
fn compression_is_known_by_content() {
    let mut bzip2 = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::best());
    bzip2.write_all(TEXT).unwrap();
    let mut lz4 = lz4_flex::frame::FrameEncoder::new(Vec::new());
    lz4.write_all(TEXT).unwrap();
    let xz: Vec<u8> =
        (0..XZ.len()).step_by(2).map(|at| u8::from_str_radix(&XZ[at..at + 2], 16).unwrap()).collect();
    let text = String::from_utf8(TEXT.to_vec()).unwrap();
    for (name, packed) in [
        ("plain", TEXT.to_vec()),
        ("gzip", gzip(TEXT)),
        ("gzip of gzip", gzip(&gzip(TEXT))),
        ("zstd", zstd::encode_all(TEXT, 1).unwrap()),
        ("bzip2", bzip2.finish().unwrap()),
        ("lz4", lz4.finish().unwrap()),
        ("xz", xz),
    ] {
        assert_eq!(read(&packed), (vec![("file".to_owned(), text.clone())], vec![]), "{name}");
    }
    let two = [gzip(TEXT), gzip(TEXT)].concat();
    assert_eq!(read(&two).0, [("file".to_owned(), text.repeat(2))]);
}

#[test]
fn archives_are_unpacked() {
    let packed = gzip(TEXT);
    let members: [(&str, &[u8]); 3] =
        [("a/app.log", TEXT), ("b.log.gz", &packed), ("program", b"\x7fELF\x02\x01")];
    let text = String::from_utf8(TEXT.to_vec()).unwrap();
    for archive in [tar(&members), gzip(&tar(&members)), zip(&members)] {
        let (texts, skipped) = read(&archive);
        assert_eq!(
            texts,
            [("file/a/app.log".to_owned(), text.clone()), ("file/b.log.gz".to_owned(), text.clone())]
        );
        assert_eq!(skipped, [SkippedText { name: "file/program".into(), reason: "a program".into() }]);
    }
    let nested = tar(&[("logs.zip", &zip(&members))]);
    assert_eq!(read(&nested).1[0].reason, "a zip archive inside another file; unpack it first");
}

#[test]
fn damaged_and_missing_files_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("cut.gz");
    let mut read_all = |mut text: LogText<'_>| -> Result<()> {
        while text.lines.next_line()?.is_some() {}
        Ok(())
    };
    let error = open(&path, None, &Arc::default(), &mut read_all).unwrap_err();
    assert_eq!(
        (error.kind(), error.to_string()),
        (base::ErrorKind::Missing, format!("there is no file {}", path.display()))
    );
    let packed = gzip(
        &(0..100_000u32)
            .flat_map(|n| format!("{}\n", n.wrapping_mul(2_654_435_761)).into_bytes())
            .collect::<Vec<_>>(),
    );
    std::fs::write(&path, &packed[..packed.len() / 2]).unwrap();
    let error = open(&path, None, &Arc::default(), &mut read_all).unwrap_err().to_string();
    assert!(error.contains("cut.gz is cut off"), "{error}");
}

#[test]
fn marks_are_removed_and_utf16_is_converted() {
    let utf16: Vec<u8> = "\u{feff}Größe\r\nfertig\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(read(&utf16).0[0].1, "Größe\nfertig\n");
    assert_eq!(read("\u{feff}Größe\n".as_bytes()).0[0].1, "Größe\n");
}

/// The lines of `data`, and what was skipped.
fn read_as(data: &[u8], encoding: Option<&str>) -> (Vec<String>, Vec<SkippedText>) {
    let encoding = encoding.map(|name| name.parse().unwrap());
    let mut lines = Vec::new();
    let skipped = open_stream("file", encoding, data, &mut |mut text| {
        while let Some(line) = text.lines.next_line()? {
            lines.push(String::from_utf8(line.to_vec()).unwrap());
        }
        Ok(())
    })
    .unwrap();
    (lines, skipped)
}

#[test]
fn utf16_without_a_mark_needs_the_option() {
    let utf16: Vec<u8> = "Größe\r\nfertig\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let (lines, skipped) = read_as(&utf16, None);
    assert!(lines.is_empty(), "{lines:?}");
    assert!(skipped[0].reason.contains("--encoding"), "{skipped:?}");
    assert_eq!(read_as(&utf16, Some("utf-16le")).0, ["Größe", "fertig"]);
}

#[test]
fn a_mark_overrides_the_option() {
    let big_endian: Vec<u8> = "\u{feff}Größe\n".encode_utf16().flat_map(u16::to_be_bytes).collect();
    assert_eq!(read_as(&big_endian, Some("utf-16")).0, ["Größe"]);
    assert_eq!(read_as("\u{feff}Größe\n".as_bytes(), Some("latin1")).0, ["Größe"]);
    assert_eq!(read_as(b"Gr\xf6\xdfe\n", Some("latin1")).0, ["Größe"]);
}
