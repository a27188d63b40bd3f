use super::*;

#[test]
fn sizes_and_content_follow_additions_replacements_and_deletions() {
    let mut records = Records::default();
    let frame = Frame::new("<", ",", ">", "none");
    for (changes, count, content) in [
        (vec![Record::deletion("a")], 0, "none"),
        (vec![Record::new("b", "one"), Record::new("a", "two")], 2, "<one,two>"),
        (vec![Record::new("b", "longer")], 2, "<longer,two>"),
        (vec![Record::new("b", "x").under("h:"), Record::new("c", "y").under("h:")], 4, "<longer,two,h:x,y>"),
        (vec![Record::deletion("b"), Record::deletion("c").under("h:")], 2, "<two,h:x>"),
        (vec![Record::new("b", "back")], 3, "<two,back,h:x>"),
    ] {
        let predicted_bytes = records.bytes_after(&changes);
        records.apply(&changes);
        let parts = records.iter().flat_map(|record| [&record.heading, &record.key, &record.content]);
        let bytes: usize = parts.map(Bytes::len).sum();
        assert_eq!((records.count(), records.bytes(), predicted_bytes), (count, bytes, bytes), "{content}");
        assert_eq!(String::from_utf8(records.render(&frame)).unwrap(), content);
    }
}
