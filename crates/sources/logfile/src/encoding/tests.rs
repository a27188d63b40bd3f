use super::*;

#[test]
fn only_a_mark_names_the_encoding() {
    let name = |bytes: &[u8]| Encoding::of_mark(bytes).map(Encoding::name);
    assert_eq!(name(b"\xff\xfex\0"), Some("UTF-16LE"));
    assert_eq!(name(b"\xfe\xff\0x"), Some("UTF-16BE"));
    assert_eq!(name(b"\xef\xbb\xbfx"), Some("UTF-8"));
    assert_eq!(name(b"I\0N\0F\0O\0"), None);
    assert_eq!(name(b""), None);
}

#[test]
fn legacy_encodings_are_guessed() {
    let (bytes, _, _) = encoding_rs::WINDOWS_1252.encode("ERROR Müller: Größe falsch\n");
    assert_eq!(guess(&bytes).name(), "windows-1252");
    let (bytes, _, _) = encoding_rs::WINDOWS_1251.encode("Ошибка: соединение с сервером потеряно\n");
    assert_eq!(guess(&bytes).decode(&bytes), "Ошибка: соединение с сервером потеряно\n");
    let (bytes, _, _) = encoding_rs::SHIFT_JIS.encode("エラー: サーバーへの接続が失われました\n");
    assert_eq!(guess(&bytes).name(), "Shift_JIS");
}

#[test]
fn a_reader_converts_in_small_steps() {
    let text = "Grüße 日本語 🦀\r\n".repeat(20_000);
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let mut reader = Encoding(UTF_16LE).reader(utf16.as_slice());
    let mut read = Vec::new();
    reader.read_to_end(&mut read).unwrap();
    assert!(read == text.as_bytes());
}

#[test]
fn unknown_encodings_are_refused_with_examples() {
    let error = "klingon".parse::<Encoding>().unwrap_err().to_string();
    assert!(error.contains("\"klingon\"") && error.contains("windows-1252"), "{error}");
}
