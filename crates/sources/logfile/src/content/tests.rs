use super::*;

#[test]
fn content_is_known_by_its_first_bytes() {
    assert_eq!(detect(b""), Content::Text);
    assert_eq!(detect(b"BZip is a word"), Content::Text);
    assert_eq!(detect(b"BZh91AY&SY"), Content::Bzip2);
    assert_eq!(detect(b"\x1f\x8b\x08\x00"), Content::Gzip);
    assert_eq!(detect(b"\x00\x00\x00\x00after a truncation\n"), Content::Text);
    assert_eq!(detect(b"colored \x1b[31mred\x1b[0m\n"), Content::Text);
    assert_eq!(detect(&[7, 0, 0, 0, 1, 2, 0, 0, 3, 0, 0, 0]), Content::Unreadable);
    assert!(matches!(detect(b"LPKSHHRH\x00\x00"), Content::Binary(name) if name.contains("journalctl")));
    let mut tar = vec![0; 512];
    tar[..5].copy_from_slice(b"a.log");
    tar[257..262].copy_from_slice(b"ustar");
    assert_eq!(detect(&tar), Content::Tar);
}

#[test]
fn utf16_needs_a_mark_or_a_setting() {
    let utf16 = Some("utf-16le".parse().unwrap());
    assert_eq!(detect(b"a\0b\0c\0\n\0"), Content::Unreadable);
    assert_eq!(detect(b"\xff\xfea\0b\0c\0\n\0"), Content::Text);
    assert_eq!(detect_with_encoding(b"a\0b\0c\0\n\0", utf16), Content::Text);
    assert_eq!(detect_with_encoding(&[7, 0, 0, 0, 1, 2, 0, 0], utf16), Content::Unreadable);
}

#[test]
fn a_short_line_of_a_pipe_is_enough() {
    assert!(is_clear(b"hi\n") && !is_clear(b""));
    assert!(!is_clear(b"BZ") && !is_clear(b"\x1f") && !is_clear(b"a.log\0\0\0"));
}
