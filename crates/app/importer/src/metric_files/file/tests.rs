use super::*;

#[test]
fn a_line_has_a_maximum_length() {
    let read = |content: &[u8]| {
        let path = Path::new("export.jsonl");
        let mut lines = LineReader { path, reader: content, bytes_max: 4, remedy: "write shorter lines" };
        let mut line = Vec::new();
        let mut found = Vec::new();
        while lines.next(&mut line)? > 0 {
            found.push(line.clone());
        }
        Ok::<_, Error>(found)
    };
    assert_eq!(read(b"abc\n\nabcd").unwrap(), [&b"abc\n"[..], b"\n", b"abcd"]);
    let error = read(b"a\nabcd\n").unwrap_err().to_string();
    assert_eq!(error, "export.jsonl has a line of more than 4B; write shorter lines");
}
